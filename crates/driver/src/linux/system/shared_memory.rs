//! The mapping of a [`Channel`], and files that exist only in memory.

use std::ffi::CStr;
use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, FromRawFd};
use std::ptr::null_mut;

use rcsim_preload::channel::{Batons, Channel, Mailbox};

#[derive(Debug)]
pub(super) struct SharedMemory(*mut Channel);

// SAFETY: the mapping belongs to no thread.
unsafe impl Send for SharedMemory {}
// SAFETY: a shared reference gives access to atomics only.
unsafe impl Sync for SharedMemory {}

impl SharedMemory {
    /// Returns a zeroed channel, and the file from which a process can map it.
    pub(super) fn create() -> io::Result<(Self, File)> {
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
        // SAFETY: the memory is mapped, and other processes change this part only atomically.
        unsafe { &(*self.0).batons }
    }

    pub(super) fn mailbox(&mut self) -> &mut Mailbox {
        // SAFETY: the memory is mapped, and all bit patterns are valid. Other processes use it only while `Processes`
        // waits for the baton, which excludes this borrow.
        unsafe { &mut (*self.0).mailbox }
    }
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
