//! Notifications about keys: which event each change is, and of which class.
//!
//! The keyspace records what happens to keys ([`KeyChange`]), and here it gets its name, which depends on the command.
//! Keeps: the order of a real server. A command that reads more than one key may record the same miss more than once, as
//! there. Rules: CM-34.

use rcsim_protocol::Command;

use crate::command_table::find;
use crate::data::Data;
use crate::data::keyspace::{Bytes, KeyChange};

/// The class of an event, by its letter in `notify-keyspace-events`, and its name.
pub(crate) type KeyEvent = (char, &'static str);

/// Something that happened to keys.
#[derive(Clone, Debug)]
pub(crate) enum KeyNotice {
    /// To one key. `event`: what subscribers are told, if anything.
    Key { key: Bytes, event: Option<KeyEvent>, is_changed: bool },
    /// All keys were deleted, of which subscribers are not told.
    Flushed,
}

impl Data {
    /// Clients that cache keys want to know what changes, or do so no longer.
    pub(crate) fn set_cached_by_clients(&mut self, is_cached: bool) {
        self.is_cached_by_clients = is_cached;
        self.note_wish_for_events();
    }

    /// Data are loaded, or are there now: no client is told what happens to keys meanwhile.
    pub(crate) fn set_silent(&mut self, is_silent: bool) {
        if is_silent {
            self.keyspace.keep_journal(false);
        } else {
            self.note_wish_for_events();
        }
    }

    /// Records key events only while keyspace notifications or client tracking need them.
    pub(in crate::data) fn note_wish_for_events(&mut self) {
        let is_wanted = self.settings.notify_keyspace_events.is_any() || self.is_cached_by_clients;
        self.keyspace.keep_journal(is_wanted);
    }

    /// A command has run: what it did to keys gets its names.
    #[inline]
    pub(in crate::data) fn name_events(&mut self, command: &Command) {
        if self.keyspace.has_journal() {
            let records = self.keyspace.take_records();
            if !records.is_empty() {
                self.notices.extend(notices_of(command, records));
            }
        }
    }

    /// Whether keyspace notifications or client tracking need key events.
    #[inline]
    pub(crate) fn has_journal(&self) -> bool {
        self.keyspace.has_journal()
    }

    /// What has happened to keys since this was asked last.
    pub(crate) fn take_notices(&mut self) -> Vec<KeyNotice> {
        // What no command did: keys that expired or were evicted, and slots that were lost.
        let records = self.keyspace.take_records();
        self.notices.extend(records.into_iter().map(|(change, key)| notice(change, key, None)));
        std::mem::take(&mut self.notices)
    }
}

fn notices_of(command: &Command, records: Vec<(KeyChange, Bytes)>) -> Vec<KeyNotice> {
    let name = find::look_up_any(command).map_or("", |declaration| declaration.name);
    let is_upkeep = |change| matches!(change, KeyChange::Expired | KeyChange::Evicted | KeyChange::Missed);
    // These take a key out of the way first, which is no event of its own.
    let replaced = match name {
        "rename" | "renamenx" => vec![(1, ('g', "rename_from")), (2, ('g', "rename_to"))],
        "copy" => vec![(2, ('g', "copy_to"))],
        "restore" | "restore-asking" => vec![(1, ('g', "restore"))],
        _ => Vec::new(),
    };
    let creates = records.iter().any(|(change, _)| *change == KeyChange::Written);
    let Some((target, _)) = replaced.last().filter(|_| creates) else {
        let mut writes = 0;
        let told = |(change, key)| {
            writes += usize::from(change == KeyChange::Written);
            notice(change, key, Some(Author { name, command, is_first: writes <= 1 }))
        };
        return records.into_iter().map(told).collect();
    };
    let told = |(index, event): &(usize, KeyEvent)| KeyNotice::Key {
        key: command.word(*index).unwrap_or_default().into(),
        event: Some(*event),
        is_changed: true,
    };
    let created = notice(KeyChange::Created, command.word(*target).unwrap_or_default().into(), None);
    let upkeep = records.into_iter().filter(|(change, _)| is_upkeep(*change));
    let upkeep = upkeep.map(|(change, key)| notice(change, key, None));
    upkeep.chain([created]).chain(replaced.iter().map(told)).collect()
}

/// The command that changed a key.
#[derive(Clone, Copy)]
struct Author<'a> {
    name: &'static str,
    command: &'a Command,
    /// This is the first value that it writes.
    is_first: bool,
}

/// What is told of a record; `author`: the command that did it.
fn notice(change: KeyChange, key: Bytes, author: Option<Author<'_>>) -> KeyNotice {
    let event = match change {
        KeyChange::Created => Some(('n', "new")),
        KeyChange::Written => author.and_then(written),
        KeyChange::Lengthened | KeyChange::Lost => None,
        KeyChange::Trimmed => Some(('t', "xtrim")),
        KeyChange::ConsumerCreated => Some(('t', "xgroup-createconsumer")),
        KeyChange::Fields(event) => Some(('h', event)),
        KeyChange::Announced(class, event) => Some((class, event)),
        KeyChange::Deleted => Some(('g', "del")),
        KeyChange::Expired => Some(('x', "expired")),
        KeyChange::Evicted => Some(('e', "evicted")),
        KeyChange::Expires => Some(('g', "expire")),
        KeyChange::Persists => Some(('g', "persist")),
        // A look at how a key is kept misses nothing.
        KeyChange::Missed if author.is_some_and(|author| author.name.starts_with("object|")) => None,
        KeyChange::Missed => Some(('m', "keymiss")),
        KeyChange::Flushed => return KeyNotice::Flushed,
    };
    let is_changed = matches!(
        change,
        KeyChange::Written
            | KeyChange::Fields(_)
            | KeyChange::Deleted
            | KeyChange::Expired
            | KeyChange::Evicted
            | KeyChange::Lost
            | KeyChange::Expires
            | KeyChange::Persists
    );
    // Clients that cache a stream are told of its entries and of its creation, not of its groups and counters.
    let is_changed = match author.map(|author| author.name) {
        Some("xgroup|create") if change == KeyChange::Created => true,
        Some(name) if change == KeyChange::Written && name.starts_with('x') => {
            matches!(name, "xadd" | "xdel" | "xtrim")
        }
        _ => is_changed,
    };
    KeyNotice::Key { key, event, is_changed }
}

/// The event of a command that wrote a value; `None`: it is silent about that.
fn written(Author { name, command, is_first }: Author<'_>) -> Option<KeyEvent> {
    let pushed = |is_left| ('l', if is_left { "lpush" } else { "rpush" });
    let popped = |is_left| ('l', if is_left { "lpop" } else { "rpop" });
    Some(match name {
        "set" | "setex" | "psetex" | "setnx" | "getset" | "mset" | "msetnx" | "msetex" | "bitop" => {
            ('$', "set")
        }
        "incr" | "decr" | "incrby" | "decrby" => ('$', "incrby"),
        "setbit" | "bitfield" => ('$', "setbit"),
        "pfadd" | "pfmerge" => ('$', "pfadd"),
        "append" | "incrbyfloat" | "setrange" => ('$', name),
        "lpush" | "lpushx" => pushed(true),
        "rpush" | "rpushx" => pushed(false),
        "lpop" | "blpop" => popped(true),
        "rpop" | "brpop" => popped(false),
        "lmpop" | "blmpop" => popped(command.words().any(|word| word.eq_ignore_ascii_case(b"left"))),
        // What was taken is put into its place first.
        "rpoplpush" | "brpoplpush" if is_first => pushed(true),
        "rpoplpush" | "brpoplpush" => popped(false),
        "lmove" | "blmove" if is_first => pushed(command.is(4, "left")),
        "lmove" | "blmove" => popped(command.is(3, "left")),
        "linsert" | "lrem" | "lset" | "ltrim" => ('l', name),
        "sort" => ('l', "sortstore"),
        "sadd" | "srem" | "spop" | "sdiffstore" | "sinterstore" | "sunionstore" => ('s', name),
        "smove" => ('s', if is_first { "srem" } else { "sadd" }),
        "hset" | "hmset" | "hsetnx" => ('h', "hset"),
        "hdel" | "hincrby" | "hincrbyfloat" => ('h', name),
        "zadd" if (2..command.len()).take(6).any(|index| command.is(index, "incr")) => ('z', "zincr"),
        "zadd" | "geoadd" => ('z', "zadd"),
        "zincrby" => ('z', "zincr"),
        "zpopmin" | "bzpopmin" => ('z', "zpopmin"),
        "zpopmax" | "bzpopmax" => ('z', "zpopmax"),
        "zmpop" | "bzmpop" => {
            let takes_least = command.words().any(|word| word.eq_ignore_ascii_case(b"min"));
            ('z', if takes_least { "zpopmin" } else { "zpopmax" })
        }
        "zrem" | "zremrangebylex" | "zremrangebyrank" | "zremrangebyscore" | "zdiffstore" | "zinterstore"
        | "zunionstore" | "zrangestore" | "geosearchstore" => ('z', name),
        "georadius" | "georadiusbymember" => ('z', "georadiusstore"),
        "xadd" | "xdel" | "xsetid" | "xtrim" => ('t', name),
        "xgroup|create" => ('t', "xgroup-create"),
        "xgroup|createconsumer" => ('t', "xgroup-createconsumer"),
        "xgroup|delconsumer" => ('t', "xgroup-delconsumer"),
        "xgroup|destroy" => ('t', "xgroup-destroy"),
        "xgroup|setid" => ('t', "xgroup-setid"),
        _ => return None,
    })
}
