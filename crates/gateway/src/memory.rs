//! How much data and how many replies the machine can hold. The nodes refuse commands beyond that with OOM.
//!
//! Only Linux tells its limits in files; elsewhere there is no limit.

use std::fs;

use rcsim_protocol::{Command, Reply};

/// The size of the process is read once in this many turns, and after this many bytes of input.
const TURNS_PER_LOOK: u32 = 64;
const INPUT_PER_LOOK: usize = 4 << 20;
/// A client that sends no more than this at once is read even by a full process, so that it can delete keys.
const SHORT_INPUT: usize = 4096;
/// The bytes that a client may leave unread however many the others do.
const SHORT_OUTPUT: u64 = 64 << 10;
/// The memory that each word of a command may cause, as an element or in the reply.
const WORD_OVERHEAD: u64 = 100;
/// An allocation of this many bytes gets pages of its own.
const LARGE_BLOCK: usize = 16 << 20;

/// A node's data are also in its RDB file, in the base and the tail of its AOF, in the files that will replace these, and
/// in the buffers that they are written from. Up to eight copies were measured.
const COPIES_WITH_FILES: i64 = 10;

const NO_ROOM_FOR_INPUT: &str =
    "OOM rcsim has no memory for this request on this machine; connect again, and send less at once";

/// The limits of one gateway, in bytes.
#[derive(Debug)]
pub(crate) struct MemoryLimits {
    /// For the data of all masters together.
    pub(crate) data: i64,
    /// For the replies that wait to be sent, again for incomplete commands, and twice for scripts.
    pub(crate) buffers: i64,
    /// Above this size of the process no data is added. It covers what the nodes do not count, such as their files.
    process: i64,
    /// How many times a value can be in memory at once.
    copies: i64,
    resident: i64,
    turns: u32,
    /// The bytes that were read since the last look at the process.
    input: usize,
}

impl MemoryLimits {
    /// The limits for a cluster with this many replicas for each master; `None` if the machine's memory is unknown.
    pub(crate) fn of_machine(replicas: u16) -> Option<MemoryLimits> {
        let limits = [
            number_after("/proc/meminfo", "MemTotal:").map(|kib| kib * 1024),
            number_after("/sys/fs/cgroup/memory.max", ""),
            number_after("/sys/fs/cgroup/memory/memory.limit_in_bytes", ""),
        ];
        let mappable =
            ["Max address space", "Max data size"].map(|label| number_after("/proc/self/limits", label));
        let bytes = limits.into_iter().chain(mappable).flatten().min()?;
        // A growing buffer maps up to twice what it fills.
        let fillable = mappable.into_iter().flatten().map(|limit| limit / 2).fold(bytes, i64::min);
        // Each node has a value and its command. A command that edits the value, and a reply, copy it on its way.
        let copies = 2 * (1 + i64::from(replicas)) + 6;
        Some(MemoryLimits {
            data: fillable / (COPIES_WITH_FILES * (1 + i64::from(replicas))),
            buffers: bytes / copies,
            process: bytes / 2,
            copies,
            resident: 0,
            turns: 0,
            input: 0,
        })
    }

    /// The bytes by which the data may grow in this turn.
    pub(crate) fn growth(&mut self) -> i64 {
        if self.turns.is_multiple_of(TURNS_PER_LOOK) {
            self.look_at_process();
        }
        self.turns = self.turns.wrapping_add(1);
        (self.process - self.resident) / (self.copies / 2)
    }

    /// Whether a client may continue after so many bytes in one turn. Input piles up in many places: transactions, the
    /// queues of blocked clients, subscriptions, cached scripts.
    pub(crate) fn admits_input(&mut self, bytes: usize) -> bool {
        self.input += bytes;
        if self.input >= INPUT_PER_LOOK {
            self.look_at_process();
        }
        bytes <= SHORT_INPUT || self.resident <= self.process + self.process / 10
    }

    /// The limit for [`footprint`].
    pub(crate) fn largest_command(&self) -> u64 {
        self.buffers.unsigned_abs() / 2
    }

    /// The bytes that one client may leave unread, while all clients together leave `unread`.
    pub(crate) fn most_unread(&self, unread: u64) -> u64 {
        let most = self.buffers.unsigned_abs() / 2 * 3;
        if unread > most { SHORT_OUTPUT } else { most }
    }

    fn look_at_process(&mut self) {
        if self.resident > self.process / 2 {
            // mimalloc returns old free memory to the system only when it frees more. A process that refuses all
            // writes would look full for ever.
            let mut block = Vec::<u8>::new();
            _ = block.try_reserve_exact(LARGE_BLOCK);
            drop(std::hint::black_box(block));
        }
        self.resident = number_after("/proc/self/status", "VmRSS:").unwrap_or(0) * 1024;
        self.input = 0;
    }
}

/// The memory that a command may need, in bytes.
pub(crate) fn footprint(command: &Command) -> u64 {
    command.resp_len() + WORD_OVERHEAD * command.len() as u64
}

/// The last reply to a client whose input does not fit.
pub(crate) fn input_refusal() -> Reply {
    Reply::error(NO_ROOM_FOR_INPUT)
}

/// The number after a label in a file of the kernel; `None` also for `unlimited` and `max`.
fn number_after(path: &str, label: &str) -> Option<i64> {
    let text = fs::read_to_string(path).ok()?;
    text.lines().find_map(|line| line.strip_prefix(label))?.split_whitespace().next()?.parse().ok()
}
