//! Refuses the commands of a served cluster for which the machine has no memory: all nodes share one process, which a
//! failed allocation would abort.
//!
//! Most commands need no more than their own size plus that of the data, so they are counted after they have run. Those
//! that can ask for any amount in a few bytes are estimated before.

use rcsim_protocol::served::Room;
use rcsim_protocol::{Command, Reply, RespVersion};

use super::Data;
use super::keyspace::Value;
use crate::command_table::Declaration;
use crate::command_table::flags::Flags;
use crate::data::limits::max_string_length;
use crate::text::arguments::{integer, word};

/// The memory of one key or one element of a reply, beside its own bytes.
const OVERHEAD: u64 = 72;
const NO_ROOM_FOR_DATA: &str =
    "OOM rcsim has no memory for more data on this machine; delete keys, or send RCSIM RESET";
const NO_ROOM_FOR_REPLY: &str =
    "OOM rcsim has no memory for this reply on this machine; ask for less at once, and read earlier replies";

impl Data {
    /// The error for a command that does not fit into the room.
    pub(crate) fn refuse_beyond(
        &self,
        room: Room,
        declaration: &Declaration,
        command: &Command,
    ) -> Option<Reply> {
        let exceeds = |bytes: u64, room: i64| bytes > u64::try_from(room).unwrap_or(0);
        if declaration.flags.any(Flags::READONLY) {
            let bytes = self.foreseen_reply(declaration.name, command).max(1);
            return exceeds(bytes, room.replies).then(|| Reply::error(NO_ROOM_FOR_REPLY));
        }
        let grows = declaration.flags.any(Flags::DENY_OOM)
            || (declaration.name == "debug" && command.is(1, "populate"));
        let bytes = || self.foreseen_growth(declaration.name, command).saturating_add(command.resp_len());
        (grows && exceeds(bytes(), room.data)).then(|| Reply::error(NO_ROOM_FOR_DATA))
    }

    fn value_at(&self, command: &Command, index: usize) -> Option<&Value> {
        self.keyspace.get(word(command, index)).map(|entry| &entry.value)
    }

    fn size_at(&self, command: &Command, index: usize) -> u64 {
        self.value_at(command, index).map_or(0, Value::bytes)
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
            "bitop" => (3..command.len()).map(|index| self.size_at(command, index)).max().unwrap_or(0),
            "debug" => number(2).saturating_mul(number(4).saturating_add(OVERHEAD + command.resp_len())),
            _ => 0,
        }
    }

    /// The size of a reply that can repeat a value any number of times; 0 for other commands.
    fn foreseen_reply(&self, name: &str, command: &Command) -> u64 {
        match name {
            "mget" => (1..command.len()).map(|index| self.size_at(command, index)).sum(),
            "hmget" => {
                let Some(Value::Hash(hash)) = self.value_at(command, 1) else { return 0 };
                command.words().skip(2).filter_map(|field| hash.get(field)).map(|it| it.len() as u64).sum()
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
                draws.saturating_mul(self.size_at(command, 1) / len.max(1) as u64 + OVERHEAD)
            }
            _ => 0,
        }
    }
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
    room.replies -= reply.map_or(0, |reply| reply.resp_len(RespVersion::Resp2)).cast_signed();
}
