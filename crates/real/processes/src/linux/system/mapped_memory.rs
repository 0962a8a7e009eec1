//! The memory of a program's mapped files. It lies in the channel's file, in windows of [`FILE_WINDOW`] bytes, of which
//! the channel has the first. Only the pages in use take room.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use rcsim_preload::channel::FILE_WINDOW;

use super::Processes;
use super::limits::check_file_length;

#[derive(Clone)]
pub(in crate::linux) struct MappedMemory(Arc<File>);

impl MappedMemory {
    /// Returns the number of a new window, which is full of zeros.
    pub(in crate::linux) fn add_window(&self) -> io::Result<u32> {
        let number = self.0.metadata()?.len().div_ceil(FILE_WINDOW) as u32;
        check_file_length(start(number + 1) as usize)?;
        self.0.set_len(start(number + 1)).map(|()| number)
    }

    pub(in crate::linux) fn read(&self, window: u32, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        self.0.read_exact_at(bytes, start(window) + offset)
    }

    pub(in crate::linux) fn write(&self, window: u32, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.0.write_all_at(bytes, start(window) + offset)
    }

    /// Frees the rest of a window, which then reads as zeros.
    pub(in crate::linux) fn clear_from(&self, window: u32, offset: u64) -> io::Result<()> {
        let mode = libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE;
        let from = (start(window) + offset) as i64;
        let length = (FILE_WINDOW - offset) as i64;
        // SAFETY: the descriptor is open, and rcsim itself maps no window of a file.
        match unsafe { libc::fallocate(self.0.as_raw_fd(), mode, from, length) } {
            0 => Ok(()),
            _ => Err(io::Error::last_os_error()),
        }
    }
}

impl Processes {
    /// `None` for a server.
    pub(in crate::linux) fn mapped_memory(&self) -> Option<MappedMemory> {
        self.channel.clone().map(MappedMemory)
    }

    /// The windows that the processes in these slots have mapped; `None` if one of them has not run yet.
    pub(in crate::linux) fn mapped_windows(&self, slots: &[usize]) -> Option<BTreeSet<u32>> {
        let mut windows = BTreeSet::new();
        for id in slots.iter().map(|&slot| self.family.id(slot)).collect::<Option<Vec<_>>>()? {
            let maps = fs::read(format!("/proc/{}/maps", id.get())).ok()?;
            // No other file is mapped at such an offset.
            for line in String::from_utf8_lossy(&maps).lines() {
                windows.insert((u64::from_str_radix(line.split(' ').nth(2)?, 16).ok()? / FILE_WINDOW) as u32);
            }
        }
        Some(windows)
    }
}

fn start(window: u32) -> u64 {
    u64::from(window) * FILE_WINDOW
}
