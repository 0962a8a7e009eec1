//! The mapping of a [`Channel`], and files that exist only in memory.
//!
//! A server with a bug can write to the mapping at any time, so Rust's rules for references do not hold for the mailbox.
//! It is only copied, with volatile accesses, and each length is read once.

use std::ffi::CStr;
use std::fs::File;
use std::io;
use std::mem::transmute;
use std::os::fd::{AsRawFd, FromRawFd};
use std::ptr::null_mut;

use rcsim_preload::channel::{
    AREA, Area, Batons, COUNTER_SPANS, Channel, Mailbox, SHORTCUTS, Setup, Shortcut, Span,
};

use super::limits::check_file_length;
use crate::linux::letter::Letter;

/// The unit in which bytes are copied. An [`Area`] holds a whole number of them, and is aligned for them.
type Block = [u64; 8];
const BLOCK: usize = size_of::<Block>();
const _: () = assert!(AREA.is_multiple_of(BLOCK) && std::mem::offset_of!(Area, bytes).is_multiple_of(8));

#[derive(Debug)]
pub(super) struct SharedMemory(*mut Channel);

// SAFETY: the mapping belongs to no thread.
unsafe impl Send for SharedMemory {}
// SAFETY: a shared reference only reads the mailbox; the batons are atomics.
unsafe impl Sync for SharedMemory {}

impl SharedMemory {
    /// Returns a zeroed channel, and the file from which a process can map it.
    pub(super) fn create() -> io::Result<(Self, File)> {
        // The other files in memory are smaller, and are created later.
        check_file_length(size_of::<Channel>())?;
        let file = create_file(c"rcsim-channel")?;
        file.set_len(size_of::<Channel>() as u64)?;
        let access = libc::PROT_READ | libc::PROT_WRITE;
        // SAFETY: the kernel chooses a free address.
        let address = unsafe {
            libc::mmap(null_mut(), size_of::<Channel>(), access, libc::MAP_SHARED, file.as_raw_fd(), 0)
        };
        if address == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        Ok((Self(address.cast()), file))
    }

    pub(super) fn batons(&self) -> &Batons {
        // SAFETY: the memory is mapped, and consists of atomics, which may change at any time and have any value.
        unsafe { &(*self.0).batons }
    }

    pub(super) fn write_setup(&mut self, setup: Setup) {
        // SAFETY: the field is mapped.
        unsafe { (&raw mut (*self.mailbox()).setup).write_volatile(setup) };
    }

    pub(super) fn write_counter_spans(&mut self, spans: &[Span]) {
        assert!(spans.len() <= COUNTER_SPANS, "{} spans do not fit into {COUNTER_SPANS}", spans.len());
        // SAFETY: the field is mapped, and has room for the spans.
        unsafe {
            let list = &raw mut (*self.mailbox()).counter_spans;
            (&raw mut (*list).count).write_volatile(spans.len());
            for (index, &span) in spans.iter().enumerate() {
                (&raw mut (*list).spans).cast::<Span>().add(index).write_volatile(span);
            }
        }
    }

    pub(super) fn write_counts(&mut self, counts: &[u64]) {
        let bytes: Vec<u8> = counts.iter().flat_map(|count| count.to_ne_bytes()).collect();
        // SAFETY: the area is mapped.
        unsafe { write_area(&raw mut (*self.mailbox()).counts, &bytes) };
    }

    /// Prepares the mailbox for the next turn, and removes the calls of the last one.
    pub(super) fn write_letter(&mut self, letter: &Letter) {
        let mailbox = self.mailbox();
        let count = letter.shortcuts.len().min(SHORTCUTS);
        // SAFETY: the fields are mapped, and no index or length comes from the shared memory.
        unsafe {
            (&raw mut (*mailbox).order).write_volatile(letter.order);
            (&raw mut (*mailbox).monotonic_ns).write_volatile(letter.monotonic_ns);
            (&raw mut (*mailbox).wall_ns).write_volatile(letter.wall_ns);
            (&raw mut (*mailbox).process_id).write_volatile(letter.process_id);
            (&raw mut (*mailbox).wants_node_flags).write_volatile(letter.wants_node_flags.into());
            (&raw mut (*mailbox).reports_steps).write_volatile(letter.reports_steps.into());
            (&raw mut (*mailbox).poller).write_volatile(letter.poller);
            (&raw mut (*mailbox).descriptor_limit).write_volatile(letter.descriptor_limit);
            (&raw mut (*mailbox).shortcut_count).write_volatile(count);
            for (index, &shortcut) in letter.shortcuts[..count].iter().enumerate() {
                (&raw mut (*mailbox).shortcuts).cast::<Shortcut>().add(index).write_volatile(shortcut);
            }
            write_area(&raw mut (*mailbox).calls, &[]);
            write_area(&raw mut (*mailbox).stores, &letter.stores);
            write_area(&raw mut (*mailbox).read_ahead, &letter.read_ahead);
        }
    }

    pub(super) fn write_text(&mut self, text: &[u8]) {
        // SAFETY: the area is mapped.
        unsafe { write_area(&raw mut (*self.mailbox()).text, text) };
    }

    pub(super) fn read_text(&self) -> Vec<u8> {
        let mut text = Vec::new();
        // SAFETY: the area is mapped.
        unsafe { read_area(&raw const (*self.mailbox()).text, &mut text) };
        text
    }

    pub(super) fn read_calls(&self, calls: &mut Vec<u8>) {
        // SAFETY: the area is mapped.
        unsafe { read_area(&raw const (*self.mailbox()).calls, calls) };
    }

    fn mailbox(&self) -> *mut Mailbox {
        // SAFETY: the field lies in the mapping, and no reference is created.
        unsafe { &raw mut (*self.0).mailbox }
    }
}

/// Replaces `bytes` with the content of an area.
///
/// # Safety
/// The area must be mapped.
unsafe fn read_area(area: *const Area, bytes: &mut Vec<u8>) {
    bytes.clear();
    // SAFETY: the length is limited to the area, and all bit patterns are valid.
    unsafe {
        let length = (&raw const (*area).length).read_volatile().min(AREA);
        for index in 0..length.div_ceil(BLOCK) {
            let block = (&raw const (*area).bytes).cast::<Block>().add(index).read_volatile();
            bytes.extend_from_slice(&transmute::<Block, [u8; BLOCK]>(block));
        }
        bytes.truncate(length);
    }
}

/// # Safety
/// The area must be mapped.
unsafe fn write_area(area: *mut Area, bytes: &[u8]) {
    assert!(bytes.len() <= AREA, "{} bytes do not fit into an area of {AREA}", bytes.len());
    for (index, chunk) in bytes.chunks(BLOCK).enumerate() {
        let mut block = [0; BLOCK];
        block[..chunk.len()].copy_from_slice(chunk);
        // SAFETY: the block lies in the area, and all bit patterns are valid.
        unsafe {
            let block = transmute::<[u8; BLOCK], Block>(block);
            (&raw mut (*area).bytes).cast::<Block>().add(index).write_volatile(block);
        }
    }
    // SAFETY: the field is mapped.
    unsafe { (&raw mut (*area).length).write_volatile(bytes.len()) };
}

impl Drop for SharedMemory {
    fn drop(&mut self) {
        // SAFETY: this is the mapping of `create`, and no borrow of it is left.
        unsafe { libc::munmap(self.0.cast(), size_of::<Channel>()) };
    }
}

/// Creates an empty file without a path. The name appears in `/proc` only.
pub(super) fn create_file(name: &CStr) -> io::Result<File> {
    // SAFETY: the name is a string.
    match unsafe { libc::memfd_create(name.as_ptr(), libc::MFD_CLOEXEC) } {
        ..0 => Err(io::Error::last_os_error()),
        // SAFETY: the descriptor is new, so nothing else owns it.
        descriptor => Ok(unsafe { File::from_raw_fd(descriptor) }),
    }
}
