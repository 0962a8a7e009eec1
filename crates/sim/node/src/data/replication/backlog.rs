//! The replication backlog: the tail of the replication stream, for replicas that reconnect or are slow (RP-6, RP-17).
//!
//! Since Redis 7 the backlog and all replica output buffers share one copy of the stream. A replica's output buffer is
//! the part of the backlog after its offset, so the backlog keeps all that any replica still needs.

use std::collections::VecDeque;

use rcsim_protocol::{Command, Offset};

/// The backlog is trimmed in blocks of about this many bytes (RP-6).
const BLOCK: u64 = 16 * 1024;
/// The minimum backlog size in bytes, whatever `repl-backlog-size` says (CF-19).
const LEAST: u64 = 16 * 1024;
/// Offsets within this many bytes of the end are found by a linear search backwards, not by a binary search.
const NEAR: i64 = 4096;

/// The replication backlog: the most recent commands of the replication stream.
#[derive(Clone, Debug)]
pub(crate) struct Backlog {
    /// The replication offset before the first command in the backlog.
    start: Offset,
    /// The replication offset after the last command.
    end: Offset,
    /// The commands in the backlog, each with the replication offset at its end.
    commands: VecDeque<(Offset, Command)>,
    /// The end offsets of the full blocks, oldest first.
    blocks: VecDeque<Offset>,
}

impl Backlog {
    /// Creates an empty backlog at this replication offset.
    pub(crate) fn starting_at(offset: Offset) -> Backlog {
        Backlog { start: offset, end: offset, commands: VecDeque::new(), blocks: VecDeque::new() }
    }

    /// Appends a command that ends at the replication offset `end`.
    pub(crate) fn push(&mut self, end: Offset, command: Command) {
        self.end = end;
        self.commands.push_back((end, command));
        let block_start = self.blocks.back().copied().unwrap_or(self.start);
        if bytes_between(block_start, end) >= BLOCK {
            self.blocks.push_back(end);
        }
    }

    /// Drops old blocks while at least `limit` bytes remain. Keeps everything after `needed`, the offset of the slowest
    /// replica (RP-6).
    pub(crate) fn trim(&mut self, limit: u64, needed: Offset) {
        while let Some(block) = self.blocks.front().copied() {
            if block > needed || bytes_between(block, self.end) < limit.max(LEAST) {
                return;
            }
            self.blocks.pop_front();
            let dropped = self.count_commands_up_to(block);
            self.commands.drain(..dropped);
            self.start = block;
        }
    }

    /// Whether the backlog holds everything after `offset`, so that a partial resync is possible (RP-17).
    pub(crate) fn covers(&self, offset: Offset) -> bool {
        (self.start..=self.end).contains(&offset)
    }

    /// Returns the commands after `offset` that fit into `room` bytes (at least one, if there is any), and their end
    /// offset. The backlog must cover `offset`.
    pub(crate) fn commands_after(&self, offset: Offset, room: u64) -> (Vec<Command>, Offset) {
        let first = self.count_commands_up_to(offset);
        let mut to = offset;
        let mut commands = Vec::with_capacity(self.commands.len() - first);
        for (end, command) in self.commands.range(first..) {
            if !commands.is_empty() && bytes_between(offset, *end) > room {
                break;
            }
            commands.push(command.clone());
            to = *end;
        }
        (commands, to)
    }

    /// The number of commands in the backlog that end at or before `offset`.
    fn count_commands_up_to(&self, offset: Offset) -> usize {
        if self.end.0 - offset.0 > NEAR {
            return self.commands.partition_point(|(end, _)| *end <= offset);
        }
        let behind = self.commands.iter().rev().take_while(|(end, _)| *end > offset).count();
        self.commands.len() - behind
    }

    /// The replication offset of the first byte in the backlog.
    pub(crate) fn first_byte_offset(&self) -> i64 {
        self.start.0 + 1
    }

    /// The size of the backlog, in bytes.
    pub(crate) fn len(&self) -> u64 {
        bytes_between(self.start, self.end)
    }

    /// Returns the number of items recounted.
    pub(super) fn assert_bookkeeping(&self, offset: Offset) -> usize {
        let mut recounted = self.start;
        let mut blocks = self.blocks.iter().peekable();
        for (end, command) in &self.commands {
            recounted = recounted.plus(command.resp_len());
            assert_eq!(*end, recounted, "the offset of a command in the backlog");
            blocks.next_if_eq(&end);
        }
        assert_eq!(blocks.next(), None, "a block of the backlog ends with no command");
        assert_eq!([self.end, offset], [recounted; 2], "the end of the backlog and the replication offset");
        self.commands.len()
    }
}

/// The number of bytes between two replication offsets; zero if `to` comes first.
pub(super) fn bytes_between(from: Offset, to: Offset) -> u64 {
    u64::try_from(to.0 - from.0).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filled(commands: u32) -> (Backlog, i64) {
        let mut backlog = Backlog::starting_at(Offset(100));
        let command = Command::new(["SET", "key", &"v".repeat(1000)]);
        let length = command.resp_len() as i64;
        for number in 1..=i64::from(commands) {
            backlog.push(Offset(100 + number * length), command.clone());
        }
        (backlog, length)
    }

    #[test]
    fn rp_6_whole_blocks_go_and_never_less_than_the_limit_stays() {
        let (mut backlog, length) = filled(200);
        let end = backlog.end;
        backlog.trim(50_000, end);
        let kept = backlog.len();
        assert!((50_000..50_000 + BLOCK + length as u64).contains(&kept), "{kept} bytes are kept");
        assert!(!backlog.covers(Offset(100)) && backlog.covers(end));
        backlog.trim(0, end);
        assert!((LEAST..LEAST + BLOCK + length as u64).contains(&backlog.len()), "CF-19: at least 16 KiB");
    }

    #[test]
    fn rp_6_what_a_slow_replica_still_needs_is_kept() {
        let (mut backlog, length) = filled(200);
        let slow = Offset(100 + 20 * length);
        backlog.trim(16_384, slow);
        assert!(backlog.covers(slow) && !backlog.covers(Offset(100)));
        let (commands, to) = backlog.commands_after(slow, u64::MAX);
        assert_eq!((commands.len(), to), (180, backlog.end));
    }

    #[test]
    fn a_piece_is_as_long_as_the_socket_takes_but_has_one_command_at_least() {
        let (backlog, length) = filled(10);
        let (commands, to) = backlog.commands_after(Offset(100), 2 * length as u64 + 5);
        assert_eq!((commands.len(), to), (2, Offset(100 + 2 * length)));
        assert_eq!(backlog.commands_after(to, 1).0.len(), 1);
        assert_eq!(backlog.commands_after(backlog.end, u64::MAX), (vec![], backlog.end));
    }
}
