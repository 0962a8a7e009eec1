//! Refuses the commands of a served cluster for which the machine has no memory: all nodes share one process, which a
//! failed allocation would abort.
//!
//! Most commands need no more than their own size plus that of the data, so they are counted after they have run. Those
//! that can ask for any amount in a few bytes are estimated before, or count while they run.

use rcsim_protocol::served::Room;
use rcsim_protocol::{Command, Reply, RespVersion};

use super::Data;
use super::commands::{KeyContext, parse_id_argument};
use super::keyspace::{OVERHEAD, Value};
use crate::command_table::Declaration;
use crate::command_table::flags::Flags;
use crate::data::limits::max_string_length;
use crate::text::arguments::{integer, word};

/// The memory for compiling Lua code, as a multiple of its length; and for a compressed library.
const COMPILING: u64 = 16;
const RESTORING_CODE: u64 = 88 * COMPILING;
/// The bytes in which COMMAND describes a command with many subcommands.
const DESCRIPTION: u64 = 32 << 10;
/// The overhead of a pending entry covers names up to this length.
const SHORT_NAME: usize = 256;
/// These commands have short replies, and a connection would be out of step without them.
const NEVER_REFUSED: [&str; 9] =
    ["multi", "exec", "discard", "reset", "quit", "ping", "replconf", "psync", "sync"];
/// These commands add pending entries, although `maxmemory` does not stop them.
const DELIVERING: [&str; 3] = ["xreadgroup", "xclaim", "xautoclaim"];
pub(super) const NO_ROOM_FOR_DATA: &str =
    "OOM rcsim has no memory for more data on this machine; delete keys, or send RCSIM RESET";
const NO_ROOM_FOR_REPLY: &str =
    "OOM rcsim has no memory for this reply on this machine; ask for less at once, and read earlier replies";

impl Data {
    /// The error for a command that does not fit into the room.
    pub(crate) fn refuse_beyond(
        &mut self,
        room: Room,
        declaration: &Declaration,
        command: &Command,
    ) -> Option<Reply> {
        let exceeds = |bytes: u64, room: i64| bytes > u64::try_from(room).unwrap_or(0);
        self.execution.room = Some(room);
        if exceeds(self.foreseen_reply(declaration.name, command).max(1), room.replies)
            && !NEVER_REFUSED.contains(&declaration.name)
        {
            return Some(Reply::error(NO_ROOM_FOR_REPLY));
        }
        let grows = declaration.flags.any(Flags::DENY_OOM)
            || DELIVERING.contains(&declaration.name)
            || (declaration.name == "debug" && command.is(1, "populate"));
        let own = command.resp_len() + OVERHEAD * command.len() as u64;
        let bytes = || self.foreseen_growth(declaration.name, command).saturating_add(own);
        (grows && exceeds(bytes(), room.data)).then(|| Reply::error(NO_ROOM_FOR_DATA))
    }

    fn value_at(&self, command: &Command, index: usize) -> Option<&Value> {
        self.keyspace.get(word(command, index)).map(|entry| &entry.value)
    }

    fn size_at(&self, command: &Command, index: usize) -> u64 {
        self.value_at(command, index).map_or(0, Value::footprint)
    }

    /// The bytes that a command may add beside its own arguments.
    fn foreseen_growth(&self, name: &str, command: &Command) -> u64 {
        let number = |index| integer(command, index).and_then(|it| u64::try_from(it).ok()).unwrap_or(0);
        // A longer string is refused by the command itself, with the error of a real server.
        let padding_to = |len: u64| {
            let is_allowed = len < max_string_length(&self.settings, self.execution.replayed) as u64;
            if is_allowed { len.saturating_sub(self.size_at(command, 1)) } else { 0 }
        };
        match name {
            "setrange" => padding_to(number(2)),
            "setbit" => padding_to(number(2) / 8),
            "bitfield" => {
                let writes =
                    (2..command.len()).filter(|at| command.is(*at, "set") || command.is(*at, "incrby"));
                writes.filter_map(|at| field_offset(command, at)).map(padding_to).max().unwrap_or(0)
            }
            "copy" => self.size_at(command, 1),
            "sunionstore" | "zunionstore" => {
                (2..command.len()).map(|index| self.size_at(command, index)).sum()
            }
            _ if DELIVERING.contains(&name) => {
                // Each delivery repeats the names, in the pending list and in its XCLAIM.
                let names = command.words().map(<[u8]>::len).filter(|len| *len > SHORT_NAME).sum::<usize>();
                let entries =
                    (1..command.len()).filter_map(|index| self.value_at(command, index)).map(Value::parts);
                (names as u64).saturating_mul(entries.sum::<u64>() + command.len() as u64)
            }
            "bitop" => (3..command.len()).map(|index| self.size_at(command, index)).max().unwrap_or(0),
            "debug" => number(2).saturating_mul(number(4).saturating_add(3 * OVERHEAD + command.resp_len())),
            _ => 0,
        }
    }

    /// The size of a reply that can repeat a value any number of times, or of compiled code; 0 for other commands.
    fn foreseen_reply(&self, name: &str, command: &Command) -> u64 {
        match name {
            "mget" => {
                (1..command.len()).filter_map(|index| self.value_at(command, index)).map(Value::bytes).sum()
            }
            "hmget" | "hgetex" => {
                let Some(Value::Hash(hash)) = self.value_at(command, 1) else { return 0 };
                command.words().skip(2).filter_map(|field| hash.get(field)).map(|it| it.len() as u64).sum()
            }
            "eval" | "eval_ro" => COMPILING * word(command, 1).len() as u64,
            "script|load" | "function|load" => COMPILING * command.resp_len(),
            "function|restore" => RESTORING_CODE * command.resp_len(),
            "command|docs" | "command|info" => DESCRIPTION * command.len() as u64,
            "xclaim" => {
                let Some(Value::Stream(stream)) = self.value_at(command, 1) else { return 0 };
                let entries =
                    (5..command.len()).filter_map(|at| stream.get(parse_id_argument(command, at).ok()?));
                entries.flat_map(|entry| &entry.fields).map(|it| it.len() as u64 + OVERHEAD).sum()
            }
            "srandmember" | "hrandfield" | "zrandmember" => {
                let len = match self.value_at(command, 1) {
                    Some(Value::Set(set)) => set.len(),
                    Some(Value::Hash(hash)) => hash.len(),
                    Some(Value::SortedSet(set)) => set.len(),
                    _ => return 0,
                };
                let draws = integer(command, 2).filter(|count| *count < 0).map_or(0, i64::unsigned_abs);
                // More draws are refused by the command itself, with the error of a real server.
                let draws = if draws > super::commands::MOST_DRAWS { 0 } else { draws };
                draws.saturating_mul(self.size_at(command, 1) / len.max(1) as u64)
            }
            _ => 0,
        }
    }
}

impl KeyContext<'_> {
    /// The bytes by which the data may grow. A replayed command has no limit, because a master has accepted it.
    pub(super) fn data_room(&self) -> u64 {
        let room = if self.execution.replayed { None } else { self.execution.room };
        room.map_or(u64::MAX, |room| room.data.max(0).cast_unsigned())
    }

    /// Whether the replies since the last command of a client have exceeded the room.
    pub(crate) fn has_refused_reply(&self) -> bool {
        self.execution.room.is_some_and(|room| room.replies < 0)
    }

    /// Counts a part of a reply; an error once the reply does not fit.
    pub(super) fn take_reply_room(&mut self, bytes: impl FnOnce() -> u64) -> Result<(), Reply> {
        let Some(room) = self.execution.room.as_mut() else {
            return Ok(());
        };
        if self.execution.replayed {
            return Ok(());
        }
        room.replies -= bytes().cast_signed();
        if room.replies < 0 { Err(Reply::error(NO_ROOM_FOR_REPLY)) } else { Ok(()) }
    }
}

/// The memory of a reply, in bytes.
pub(crate) fn reply_footprint(reply: &Reply) -> u64 {
    let inner = match reply {
        Reply::Array(items) | Reply::Set(items) | Reply::Push(items) => {
            items.iter().map(reply_footprint).sum()
        }
        Reply::Map(pairs) => {
            pairs.iter().map(|(key, value)| reply_footprint(key) + reply_footprint(value)).sum()
        }
        _ => reply.resp_len(RespVersion::Resp2),
    };
    size_of::<Reply>() as u64 + inner
}

/// The byte at which the BITFIELD operation at this index begins.
fn field_offset(command: &Command, at: usize) -> Option<u64> {
    let parse = |digits: &[u8]| std::str::from_utf8(digits).ok()?.parse::<u64>().ok();
    let offset = command.word(at + 2)?;
    let bit = match offset.strip_prefix(b"#") {
        Some(fields) => parse(fields)?.saturating_mul(parse(command.word(at + 1)?.get(1..)?)?),
        None => parse(offset)?,
    };
    Some(bit / 8)
}

/// Takes a command's reply, and the growth of the data since there was the room `before`, from the room.
pub(crate) fn take_room(room: &mut Room, before: Room, growth: i64, reply: Option<&Reply>) {
    // A script or a transaction contains other commands, whose growth must not count twice.
    room.data = before.data - growth;
    room.replies -= reply.map_or(0, reply_footprint).cast_signed();
}
