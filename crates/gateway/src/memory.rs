//! How much data and how many replies the machine can hold. The nodes refuse commands beyond that with OOM.
//!
//! Only Linux tells its limits in files; elsewhere there is no limit.

use std::fs;

/// The size of the process is read once in this many turns.
const TURNS_PER_LOOK: u32 = 64;

/// The limits of one gateway, in bytes.
#[derive(Debug)]
pub(crate) struct MemoryLimits {
    /// For the data of all masters together, and again for the replies that wait to be sent.
    pub(crate) data: i64,
    /// Above this size of the process no data is added. It covers what the nodes do not count, such as their files.
    process: i64,
    /// How many times a value can be in memory at once.
    copies: i64,
    resident: i64,
    turns: u32,
}

impl MemoryLimits {
    /// The limits for a cluster with this many replicas for each master; `None` if the machine's memory is unknown.
    pub(crate) fn of_machine(replicas: u16) -> Option<MemoryLimits> {
        let limits = [
            number_after("/proc/meminfo", "MemTotal:").map(|kib| kib * 1024),
            number_after("/proc/self/limits", "Max address space"),
            number_after("/proc/self/limits", "Max data size"),
            number_after("/sys/fs/cgroup/memory.max", ""),
            number_after("/sys/fs/cgroup/memory/memory.limit_in_bytes", ""),
        ];
        let bytes = limits.into_iter().flatten().min()?;
        // Each node has a value and its command. A command that edits the value, and a reply, copy it on its way.
        let copies = 2 * (1 + i64::from(replicas)) + 6;
        Some(MemoryLimits { data: bytes / copies, process: bytes / 4 * 3, copies, resident: 0, turns: 0 })
    }

    /// The bytes by which the data may grow in this turn.
    pub(crate) fn growth(&mut self) -> i64 {
        if self.turns.is_multiple_of(TURNS_PER_LOOK) {
            self.resident = number_after("/proc/self/status", "VmRSS:").unwrap_or(0) * 1024;
        }
        self.turns = self.turns.wrapping_add(1);
        (self.process - self.resident) / (self.copies / 2)
    }
}

/// The number after a label in a file of the kernel; `None` also for `unlimited` and `max`.
fn number_after(path: &str, label: &str) -> Option<i64> {
    let text = fs::read_to_string(path).ok()?;
    text.lines().find_map(|line| line.strip_prefix(label))?.split_whitespace().next()?.parse().ok()
}
