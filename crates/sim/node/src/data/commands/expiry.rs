//! Commands that set and read the TTL of keys.
//!
//! Rules: RP-32. Expiry is always propagated as an absolute time (PEXPIREAT), or as DEL if the time has already passed.

use rcsim_protocol::{Behaviour, Change, Command, Reply, Settings};

use super::KeyContext;
use crate::data::keyspace::KeyChange;
use crate::text::arguments::{ReplyResult, argument_for_error, required_integer, word};

/// An expiry argument of a command: its index, its unit, and whether it is relative.
#[derive(Clone, Copy)]
pub(crate) struct Expiry {
    pub(super) index: usize,
    pub(super) seconds: bool,
    pub(super) relative: bool,
}

impl Expiry {
    /// Parses the option EX, PX, EXAT or PXAT at `index`, if a value follows it.
    pub(crate) fn parse_option(command: &Command, index: usize) -> Option<Expiry> {
        let forms = [("ex", true, true), ("px", false, true), ("exat", true, false), ("pxat", false, false)];
        let (_, seconds, relative) = forms.into_iter().find(|(name, ..)| command.is(index, name))?;
        (index + 1 < command.len()).then_some(Expiry { index: index + 1, seconds, relative })
    }

    /// Whether both are the same option, such as EX and EX. Repeating the same option is allowed.
    pub(super) fn is_same_option(self, other: Expiry) -> bool {
        (self.seconds, self.relative) == (other.seconds, other.relative)
    }

    /// The command's arguments, with this option rewritten as `PXAT at_ms`.
    pub(super) fn rewrite_as_pxat(self, command: &Command, at_ms: i64) -> Vec<Vec<u8>> {
        let mut words: Vec<Vec<u8>> = command.words().map(<[u8]>::to_vec).collect();
        (words[self.index - 1], words[self.index]) = (b"PXAT".to_vec(), at_ms.to_string().into_bytes());
        words
    }

    /// Whether an argument belongs to an earlier use of this option that is not propagated (DV-156). Options begin at `first`.
    pub(super) fn drops_argument(
        self,
        command: &Command,
        first: usize,
        index: usize,
        behaviour: Behaviour,
    ) -> bool {
        let is_earlier_use =
            |at| (first..self.index - 1).contains(&at) && Expiry::parse_option(command, at).is_some();
        behaviour.has(Change::RepeatedExpiryIsDropped)
            && (index.saturating_sub(1)..=index).any(is_earlier_use)
    }

    /// The expiry as Unix time in ms. The argument must be positive.
    pub(crate) fn time(self, command: &Command, now_ms: i64) -> Result<i64, Reply> {
        let number = required_integer(command, self.index)?;
        match self.to_unix_ms(number, now_ms) {
            Some(at_ms) if number > 0 => Ok(at_ms),
            _ => Err(invalid_expire_time(command)),
        }
    }

    pub(super) fn to_unix_ms(self, number: i64, now_ms: i64) -> Option<i64> {
        let ms = if self.seconds { number.checked_mul(1000)? } else { number };
        if self.relative { ms.checked_add(now_ms) } else { Some(ms) }
    }
}

pub(super) fn invalid_expire_time(command: &Command) -> Reply {
    let name = String::from_utf8_lossy(command.name()).to_ascii_lowercase();
    Reply::err(format_args!("invalid expire time in '{name}' command"))
}

/// The conditions of EXPIRE.
#[derive(Clone, Copy, Default)]
pub(super) struct Conditions {
    none_yet: bool,
    some_already: bool,
    greater: bool,
    less: bool,
}

impl Conditions {
    /// Parses the options NX, XX, GT and LT from the arguments at these indexes.
    pub(super) fn parse(
        command: &Command,
        indexes: impl IntoIterator<Item = usize>,
    ) -> Result<Conditions, Reply> {
        let mut read = Conditions::default();
        for index in indexes {
            let flags = [
                ("nx", &mut read.none_yet),
                ("xx", &mut read.some_already),
                ("gt", &mut read.greater),
                ("lt", &mut read.less),
            ];
            let Some((_, flag)) = flags.into_iter().find(|(name, _)| command.is(index, name)) else {
                return Err(Reply::err(format_args!(
                    "Unsupported option {}",
                    argument_for_error(command, index)
                )));
            };
            *flag = true;
        }
        if read.none_yet && (read.some_already || read.greater || read.less) {
            return Err(Reply::err("NX and XX, GT or LT options at the same time are not compatible"));
        }
        if read.greater && read.less {
            return Err(Reply::err("GT and LT options at the same time are not compatible"));
        }
        Ok(read)
    }

    pub(super) fn are_met(self, before: Option<i64>, new: i64) -> bool {
        let Some(before) = before else { return !self.some_already && !self.greater };
        !(self.none_yet || self.greater && new <= before || self.less && new >= before)
    }
}

/// The command that is propagated for a key that has expired (CF-42).
pub(in crate::data) fn expiry_delete_command(settings: &Settings) -> &'static [u8] {
    if settings.lazyfree_lazy_expire { b"UNLINK" } else { b"DEL" }
}

/// The command that is propagated for a key that another command deletes as a side effect.
pub(in crate::data) fn server_delete_command(settings: &Settings, behaviour: Behaviour) -> &'static [u8] {
    let unlinks = settings.lazyfree_lazy_server_del && behaviour.has(Change::SideEffectsUnlink);
    if unlinks { b"UNLINK" } else { b"DEL" }
}

pub(crate) fn expire_command(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    expire(cx, command, Expiry { index: 2, seconds: true, relative: true })
}

pub(crate) fn pexpire(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    expire(cx, command, Expiry { index: 2, seconds: false, relative: true })
}

pub(crate) fn expireat(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    expire(cx, command, Expiry { index: 2, seconds: true, relative: false })
}

pub(crate) fn pexpireat(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    expire(cx, command, Expiry { index: 2, seconds: false, relative: false })
}

fn expire(cx: &mut KeyContext<'_>, command: &Command, expiry: Expiry) -> ReplyResult {
    let key = word(command, 1);
    let conditions = Conditions::parse(command, 3..command.len())?;
    let number = required_integer(command, expiry.index)?;
    let until = expiry.to_unix_ms(number, cx.clock.key_ms()).ok_or_else(|| invalid_expire_time(command))?;
    let Some(entry) = cx.look_up(key) else { return Ok(Reply::Integer(0)) };
    if !conditions.are_met(entry.expires_at_ms, until) {
        return Ok(Reply::Integer(0));
    }
    let options: Vec<&[u8]> = command.words().skip(3).collect();
    set_expiry_or_delete(cx, key, until, &options);
    Ok(Reply::Integer(1))
}

/// Sets the expiry time of an existing key; a master deletes the key if that time has passed. Options such as NX are
/// propagated too, although they were already checked.
pub(in crate::data) fn set_expiry_or_delete(
    cx: &mut KeyContext<'_>,
    key: &[u8],
    until: i64,
    options: &[&[u8]],
) {
    cx.add_dirty(1);
    if cx.expires_immediately(until) {
        if cx.behaviour.has(Change::PastExpiryDeletes) {
            cx.keyspace.remove_with_reason(KeyChange::Expired, key);
            cx.counts.expired_keys += 1;
        } else {
            cx.keyspace.remove(key);
        }
        return cx.propagate_as(&[expiry_delete_command(cx.settings), key]);
    }
    cx.keyspace.set_expiry(key, Some(until));
    let until = until.to_string();
    cx.propagate_as(&[&[b"PEXPIREAT", key, until.as_bytes()], options].concat());
}

pub(crate) fn ttl(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let now = cx.clock.key_ms();
    expiry_reply(cx, command, |until| ((until - now).max(0) + 500) / 1000)
}

pub(crate) fn pttl(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let now = cx.clock.key_ms();
    expiry_reply(cx, command, |until| (until - now).max(0))
}

pub(crate) fn expiretime(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    expiry_reply(cx, command, |until| until.saturating_add(500) / 1000)
}

pub(crate) fn pexpiretime(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    expiry_reply(cx, command, |until| until)
}

/// Replies with a key's expiry time, converted by `form`; -1 if it has no TTL, -2 if it does not exist.
fn expiry_reply(cx: &mut KeyContext<'_>, command: &Command, form: impl Fn(i64) -> i64) -> ReplyResult {
    let time = match cx.peek(word(command, 1)) {
        None => -2,
        Some(entry) => entry.expires_at_ms.map_or(-1, form),
    };
    Ok(Reply::Integer(time))
}

pub(crate) fn persist(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let ends = cx.look_up(key).is_some_and(|entry| entry.expires_at_ms.is_some());
    if ends {
        cx.keyspace.set_expiry(key, None);
        cx.add_dirty(1);
    }
    Ok(Reply::Integer(i64::from(ends)))
}
