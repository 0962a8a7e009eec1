//! Copies the processes of a user's program. Each has one real thread, so a fork copies all its simulated ones.
//!
//! The copies get a channel of their own, with a copy of the mapped files, and map that wherever the old one was.

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use rcsim_preload::channel::query::{BRANCH, SNAPSHOT_SLOT};
use rcsim_preload::channel::{FILE_WINDOW, Order, SLOTS};

use super::family::{Family, ProcessId};
use super::real::{self, Linux};
use super::{Letter, Placement, Processes, create_channel, shared_memory};

/// What the processes of a program cost.
#[derive(Clone, Copy, Default)]
pub(in crate::linux) struct Usage {
    pub(in crate::linux) processor_time: Duration,
    /// Pages that a fork shares count in full.
    pub(in crate::linux) bytes: u64,
}

impl Processes {
    /// `None` for a server, for a program with shared memory that is no file, and if Linux refuses.
    pub(in crate::linux) fn fork(&mut self) -> Option<Processes> {
        let (memory, channel) = create_channel(&self.executable, false).ok()?;
        let channel = Arc::new(channel);
        let errors = shared_memory::create_file(c"rcsim-errors").ok()?;
        copy_windows(self.channel.as_ref()?, &channel)?;
        let mut copy = Processes {
            family: Family::new(Linux, self.fork_slot(0, &channel, None)?),
            memory,
            channel: Some(Arc::clone(&channel)),
            has_strays: false,
            calls: Vec::new(),
            errors,
            placement: Placement::default(),
            executable: Arc::clone(&self.executable),
            has_counts: [false; SLOTS],
        };
        for slot in 1..SLOTS {
            if self.memory.batons().claimed_ids[slot].load(Ordering::Relaxed) != 0 {
                self.identify(slot)?;
            }
            if self.family.id(slot).is_some() {
                let id = self.fork_slot(slot, &channel, Some(copy.family.group()))?;
                copy.family.adopt(slot, id.get() as u32).then_some(())?;
            }
        }
        Some(copy)
    }

    pub(in crate::linux) fn usage(&self) -> Usage {
        let mut usage = Usage::default();
        for id in (0..SLOTS).filter_map(|slot| self.family.id(slot)) {
            let status = fs::read_to_string(format!("/proc/{}/status", id.get())).unwrap_or_default();
            let kib = status.split_whitespace().skip_while(|word| *word != "RssAnon:").nth(1);
            usage.bytes += kib.and_then(|it| it.parse::<u64>().ok()).unwrap_or(0) << 10;
            usage.processor_time += real::processor_time(id);
        }
        usage
    }

    fn fork_slot(&mut self, slot: usize, channel: &File, group: Option<ProcessId>) -> Option<ProcessId> {
        let path = format!("/proc/{}/fd/{}\0", std::process::id(), channel.as_raw_fd());
        let mappings = shared_mappings(self.family.id(slot)?, self.channel.as_ref()?)?;
        self.set_text(&[path.as_bytes(), &mappings].concat());
        let letter = Letter { order: Order { query: BRANCH, ..Order::default() }, ..Letter::default() };
        let outcome = self.resume(slot, &letter);
        self.placement.release_thread();
        let claim = self.memory.batons().claimed_ids[SNAPSHOT_SLOT].swap(0, Ordering::Relaxed);
        let id = outcome.ok().and_then(|()| self.family.give_away(claim, group));
        if id.is_none() && claim != 0 {
            self.family.remove_strays();
        }
        id
    }
}

/// The mappings of the channel's file, as [`BRANCH`] takes them. `None` if the process shares other memory.
fn shared_mappings(id: ProcessId, channel: &File) -> Option<Vec<u8>> {
    let maps = fs::read(format!("/proc/{}/maps", id.get())).ok()?;
    let inode = channel.metadata().ok()?.ino();
    let hex = |text: &str| u64::from_str_radix(text, 16).ok();
    let mut all = Vec::new();
    let maps = String::from_utf8_lossy(&maps);
    for line in maps.lines() {
        let mut fields = line.split(' ');
        let (range, Some(rights)) = (fields.next()?, fields.next()?.strip_suffix('s')) else { continue };
        let (start, end) = range.split_once('-')?;
        let offset = fields.next()?;
        (fields.nth(1)?.parse() == Ok(inode)).then_some(())?;
        let access = rights.bytes().zip(0..).map(|(letter, bit)| u64::from(letter != b'-') << bit).sum();
        let words = [hex(start)?, hex(end)? - hex(start)?, access, hex(offset)?];
        all.extend_from_slice(words.map(u64::to_ne_bytes).as_flattened());
    }
    Some(all)
}

/// Copies the pages in use of the mapped files.
fn copy_windows(from: &File, to: &File) -> Option<()> {
    const PART: u64 = 1 << 20;
    to.set_len(from.metadata().ok()?.len()).ok()?;
    // SAFETY: the descriptor is open, and nothing uses its position.
    let seek = |at: u64, what| u64::try_from(unsafe { libc::lseek(from.as_raw_fd(), at as i64, what) }).ok();
    let mut end = FILE_WINDOW;
    let mut buffer = Vec::new();
    while let Some(start) = seek(end, libc::SEEK_DATA) {
        end = seek(start, libc::SEEK_HOLE)?;
        for at in (start..end).step_by(PART as usize) {
            buffer.resize(PART.min(end - at) as usize, 0);
            from.read_exact_at(&mut buffer, at).and_then(|()| to.write_all_at(&buffer, at)).ok()?;
        }
    }
    Some(())
}
