//! Forks a copy of a user's program that continues on another channel.

use core::sync::atomic::AtomicU32;

use super::baton::{self, FORK_FLAGS, with_mailbox};
use super::linux::{self, system_call};
use super::memory::MAP_SHARED;
use crate::channel::CHANNEL_DESCRIPTOR;

/// The folder of the one `openat` that the filter allows. Linux ignores it, because the path is absolute.
pub(super) const NO_FOLDER: u64 = 0x7263_7369;
const MOST_MAPPINGS: usize = 256;

/// Address, length, access and offset. The parent's mailbox changes after the fork, and a stack may be too small for them.
static mut MAPPINGS: [[u8; 32]; MOST_MAPPINGS] = [[0; 32]; MOST_MAPPINGS];

/// Returns `true` in the copy. If there is none, `real_id` stays as it is.
#[cold]
pub(super) fn fork(real_id: &AtomicU32) -> bool {
    const O_RDWR: u64 = 2;
    const MAP_FIXED: u64 = 0x10;
    // SAFETY: the process has one real thread, and only this function uses the array.
    let room =
        unsafe { core::slice::from_raw_parts_mut((&raw mut MAPPINGS).cast::<[u8; 32]>(), MOST_MAPPINGS) };
    let opened = with_mailbox(|mailbox| {
        let text = mailbox.text.bytes();
        let (mappings, _) = text[text.iter().position(|&byte| byte == 0)? + 1..].as_chunks();
        room.get_mut(..mappings.len())?.copy_from_slice(mappings);
        // SAFETY: the text begins with a string.
        let file = unsafe { system_call(linux::OPENAT, [NO_FOLDER, text.as_ptr() as u64, O_RDWR]) };
        Some((u64::try_from(file).ok()?, mappings.len()))
    });
    let Some((file, count)) = opened else { return false };
    // SAFETY: Linux writes the ID to an atomic. The new mappings have the contents of those that they replace, except for
    // the channel, whose mailbox is not lent.
    unsafe {
        let is_copy = system_call(linux::CLONE, [FORK_FLAGS, 0, real_id.as_ptr() as u64]) == 0;
        if is_copy {
            baton::die_with_driver();
            let mut has_failed = system_call(linux::DUP3, [file, CHANNEL_DESCRIPTOR as u64]) < 0;
            for mapping in &room[..count] {
                let [address, length, access, offset] =
                    core::array::from_fn(|index| u64::from_ne_bytes(mapping.as_chunks().0[index]));
                let arguments =
                    [address, length, access, MAP_SHARED | MAP_FIXED, CHANNEL_DESCRIPTOR as u64, offset];
                has_failed |= system_call(linux::MMAP, arguments) < 0;
            }
            if has_failed {
                linux::fail(super::memory::NO_MEMORY);
            }
        }
        system_call(linux::CLOSE, [file]);
        is_copy
    }
}
