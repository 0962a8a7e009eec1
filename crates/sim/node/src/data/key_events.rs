//! Maps key changes to keyspace notification events and their classes.
//!
//! The keyspace records each [`KeyChange`]; the event name also depends on the command. Events come in the same order
//! as on a real server. As there, a command that reads several keys may record the same miss more than once. Rules:
//! CM-34, DV-132.

use rcsim_protocol::Command;

use crate::command_table::CommandTable;
use crate::data::Data;
use crate::data::keyspace::{Bytes, DatabaseId, KeyChange, Keyspace};

/// A keyspace event: its class letter in `notify-keyspace-events`, and its name.
pub(crate) type KeyEvent = (char, &'static str);

/// A change to keys that subscribers or tracking clients must be notified of.
#[derive(Clone, Debug)]
pub(crate) enum KeyNotice {
    /// One key was affected. `event` is its keyspace notification, if any; `is_changed` invalidates cached copies.
    Key { database: DatabaseId, key: Bytes, event: Option<KeyEvent>, is_changed: bool },
    /// All keys were deleted. This invalidates client caches, but sends no keyspace notification.
    Flushed,
}

impl Data {
    /// Records whether any client has tracking on, and therefore needs invalidations.
    pub(crate) fn set_has_tracking_clients(&mut self, is_cached: bool) {
        self.is_cached_by_clients = is_cached;
        self.refresh_key_event_recording();
    }

    /// Suppresses key events while data are loaded, or enables them again.
    pub(crate) fn suppress_key_events(&mut self, is_silent: bool) {
        if is_silent {
            self.keyspace.set_journal_enabled(false);
        } else {
            self.refresh_key_event_recording();
        }
    }

    /// Records key events only while keyspace notifications or client tracking need them.
    pub(in crate::data) fn refresh_key_event_recording(&mut self) {
        let is_wanted = self.settings.notify_keyspace_events.is_any() || self.is_cached_by_clients;
        self.keyspace.set_journal_enabled(is_wanted);
    }

    /// Turns the key changes of the command that just ran into named keyspace events.
    #[inline]
    pub(in crate::data) fn collect_key_events(&mut self, command: &Command) {
        if self.keyspace.has_journal() {
            let records = self.keyspace.take_key_events();
            if !records.is_empty() {
                let row = CommandTable::of(self.behaviour.version).look_up_name(command);
                let name = row.map_or("", |row| row.name);
                self.notices.extend(build_key_notices(name, command, self.keyspace.id(), records));
            }
        }
    }

    /// Whether keyspace notifications or client tracking need key events.
    #[inline]
    pub(crate) fn has_journal(&self) -> bool {
        self.keyspace.has_journal()
    }

    /// Takes the key events since the last call.
    pub(crate) fn take_key_notices(&mut self) -> Vec<KeyNotice> {
        collect_key_events_without_command(&mut self.keyspace, &mut self.notices);
        std::mem::take(&mut self.notices)
    }
}

/// Selects a database. The journal does not say to which database a key belongs, so it is emptied first.
#[inline]
pub(super) fn select_database(keyspace: &mut Keyspace, notices: &mut Vec<KeyNotice>, database: DatabaseId) {
    if database != keyspace.id() {
        collect_key_events_without_command(keyspace, notices);
        keyspace.select(database);
    }
}

/// Turns key changes into events whose names depend on no command, such as expired keys, evicted keys and lost slots.
fn collect_key_events_without_command(keyspace: &mut Keyspace, notices: &mut Vec<KeyNotice>) {
    let database = keyspace.id();
    let records = keyspace.take_key_events();
    notices.extend(records.into_iter().map(|(change, key)| build_key_notice(change, database, key, None)));
}

fn build_key_notices(
    name: &'static str,
    command: &Command,
    database: DatabaseId,
    records: Vec<(KeyChange, Bytes)>,
) -> Vec<KeyNotice> {
    let is_upkeep = |change| matches!(change, KeyChange::Expired | KeyChange::Evicted | KeyChange::Missed);
    // These commands delete the destination key first, which raises no event of its own.
    let replaced = match name {
        "rename" | "renamenx" => vec![(1, ('g', "rename_from")), (2, ('g', "rename_to"))],
        "copy" => vec![(2, ('g', "copy_to"))],
        "restore" | "restore-asking" => vec![(1, ('g', "restore"))],
        _ => Vec::new(),
    };
    let creates = records.iter().any(|(change, _)| *change == KeyChange::Written);
    let target = if creates { replaced.last() } else { None };
    let Some((target, _)) = target else {
        let mut writes = 0;
        let told = |(change, key)| {
            writes += usize::from(change == KeyChange::Written);
            build_key_notice(change, database, key, Some(Author { name, command, is_first: writes <= 1 }))
        };
        return records.into_iter().map(told).collect();
    };
    let told = |(index, event): &(usize, KeyEvent)| KeyNotice::Key {
        database,
        key: command.word(*index).unwrap_or_default().into(),
        event: Some(*event),
        is_changed: true,
    };
    let created = build_key_notice(
        KeyChange::Created,
        database,
        command.word(*target).unwrap_or_default().into(),
        None,
    );
    let notices = |is_wanted: fn(KeyChange) -> bool| {
        let wanted = records.iter().filter(move |(change, _)| is_wanted(*change));
        wanted.map(|(change, key)| build_key_notice(*change, database, Bytes::clone(key), None))
    };
    // Unlike other commands, these announce an overwrite after their own events (DV-132).
    let overwrites = notices(|change| matches!(change, KeyChange::Announced('o' | 'c', _)));
    notices(is_upkeep).chain([created]).chain(replaced.iter().map(told)).chain(overwrites).collect()
}

/// The command that changed a key.
#[derive(Clone, Copy)]
struct Author<'a> {
    name: &'static str,
    command: &'a Command,
    /// The change is the first write of this command.
    is_first: bool,
}

/// Builds the notice for one key change. `author` is the command that caused it, if any.
fn build_key_notice(
    change: KeyChange,
    database: DatabaseId,
    key: Bytes,
    author: Option<Author<'_>>,
) -> KeyNotice {
    let event = match change {
        KeyChange::Created => Some(('n', "new")),
        KeyChange::Written => author.and_then(event_for_write),
        KeyChange::Lengthened | KeyChange::Lost => None,
        KeyChange::Trimmed => Some(('t', "xtrim")),
        KeyChange::ConsumerCreated => Some(('t', "xgroup-createconsumer")),
        KeyChange::Fields(event) => Some(('h', event)),
        KeyChange::Announced(class, event) => Some((class, event)),
        KeyChange::Transferred(event) => Some(('g', event)),
        KeyChange::Deleted => Some(('g', "del")),
        KeyChange::Expired => Some(('x', "expired")),
        KeyChange::Evicted => Some(('e', "evicted")),
        KeyChange::Expires => Some(('g', "expire")),
        KeyChange::Persists => Some(('g', "persist")),
        // OBJECT raises no `keymiss` event.
        KeyChange::Missed if author.is_some_and(|author| author.name.starts_with("object|")) => None,
        KeyChange::Missed => Some(('m', "keymiss")),
        KeyChange::Flushed => return KeyNotice::Flushed,
    };
    let is_changed = matches!(
        change,
        KeyChange::Written
            | KeyChange::Fields(_)
            | KeyChange::Transferred(_)
            | KeyChange::Deleted
            | KeyChange::Expired
            | KeyChange::Evicted
            | KeyChange::Lost
            | KeyChange::Expires
            | KeyChange::Persists
    );
    // A stream key is invalidated when it is created or its entries change, but not when its groups or counters change.
    let is_changed = match author.map(|author| author.name) {
        Some("xgroup|create") if change == KeyChange::Created => true,
        Some(name) if change == KeyChange::Written && name.starts_with('x') => {
            matches!(name, "xadd" | "xdel" | "xdelex" | "xackdel" | "xtrim")
        }
        _ => is_changed,
    };
    KeyNotice::Key { database, key, event, is_changed }
}

/// The keyspace event for a command that wrote a value; `None` if the command raises no event.
fn event_for_write(Author { name, command, is_first }: Author<'_>) -> Option<KeyEvent> {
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
        // The element is pushed to the destination before it is popped from the source.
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
        "xdelex" | "xackdel" => ('t', "xdel"),
        "xgroup|create" => ('t', "xgroup-create"),
        "xgroup|createconsumer" => ('t', "xgroup-createconsumer"),
        "xgroup|delconsumer" => ('t', "xgroup-delconsumer"),
        "xgroup|destroy" => ('t', "xgroup-destroy"),
        "xgroup|setid" => ('t', "xgroup-setid"),
        _ => return None,
    })
}
