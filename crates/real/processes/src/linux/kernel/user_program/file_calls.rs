//! Shared mappings, `sendfile`, and the table of the further calls on a program's files.

use std::collections::BTreeSet;

use libc::*;
use rcsim_preload::channel::FILE_WINDOW;
use rcsim_process_api::{FileAnswer, FileRequest};

use super::record_locks::LockRequest;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::call::{Blocker, Call, CallResult, Stop, fail, word};
use crate::linux::kernel::descriptors::Object;
use crate::linux::system::page_size;

/// `sendfile` reads this many bytes at a time.
const PART: u64 = 64 << 10;

/// The arguments of `mmap` with MAP_SHARED.
struct Mapping {
    descriptor: i32,
    offset: u64,
    length: u64,
    writes: bool,
}

/// The arguments of `sendfile`.
struct Transfer {
    to: i32,
    from: i32,
    /// `None` for the file's own offset.
    position: Option<u64>,
    position_address: u64,
    length: u64,
}

impl Kernel {
    pub(super) fn further_file_call(&mut self, call: &Call<'_>) -> Option<CallResult> {
        let [first, second, third, fourth, _, sixth] = call.arguments;
        Some(match call.number {
            SYS_fcntl => self.lock_records(&LockRequest::of(call)?),
            SYS_mmap => self.map_shared(&Mapping {
                descriptor: call.int(4),
                offset: sixth,
                length: second,
                writes: call.int(2) & PROT_WRITE != 0,
            }),
            SYS_futex if matches!(call.int(1), FUTEX_WAKE | FUTEX_WAKE_BITSET) => {
                Ok(self.wake_shared(first, call.int(2) as usize))
            }
            // A shared mapping is the file.
            SYS_msync if first.is_multiple_of(page_size()) => Ok(0),
            SYS_msync => fail(EINVAL),
            SYS_sendfile => self.send_file(&Transfer {
                to: call.int(0),
                from: call.int(1),
                position: (third != 0).then(|| word(call.inputs[0], 0)),
                position_address: third,
                length: fourth,
            }),
            _ => return None,
        })
    }

    /// Returns the number of the window that the library then maps.
    fn map_shared(&mut self, &Mapping { descriptor, offset, length, writes }: &Mapping) -> CallResult {
        let open = &self.open_files[self.handle(descriptor)?];
        let file = match &open.object {
            _ if length == 0 || !offset.is_multiple_of(page_size()) => return fail(EINVAL),
            _ if offset.saturating_add(length) > FILE_WINDOW => return fail(ENOMEM),
            _ if !open.is_readable() || writes && !open.is_writable() => return fail(EACCES),
            Object::File(file) => file.id,
            _ => return fail(ENODEV),
        };
        Ok(self.disk().map(file, writes)?.into())
    }

    /// All mappings of a word agree only in its offset in the page. A needless wake-up is allowed.
    fn wake_shared(&mut self, address: u64, limit: usize) -> i64 {
        let words = BTreeSet::from_iter(self.threads.iter().filter_map(|thread| {
            let (Blocker::Futex(at, _), _) = thread.blocker()? else { return None };
            let is_shared = thread.blocked_call()?.int(1) & FUTEX_PRIVATE_FLAG == 0;
            (is_shared && at % page_size() == address % page_size()).then_some((thread.slot, at))
        }));
        words.into_iter().map(|(slot, at)| self.threads.wake_futex(slot, at, limit)).sum::<usize>().min(limit)
            as i64
    }

    /// Sends as much as fits, and waits only if nothing does.
    fn send_file(&mut self, transfer: &Transfer) -> CallResult {
        let to = self.handle(transfer.to)?;
        let from = self.handle(transfer.from)?;
        if !self.open_files[from].is_readable() || !self.open_files[to].is_writable() {
            return fail(EBADF);
        }
        if self.open_files[to].appends || transfer.position.is_some_and(|it| (it as i64) < 0) {
            return fail(EINVAL);
        }
        let source = self.disk_file(from)?;
        let (file, Some(start)) = (source.id, transfer.position.or(source.offset)) else { return Ok(0) };
        // A file that is sent to its own end must not grow for ever.
        let rest = self.ask_status(FileRequest::FileStatus { file })?.length.saturating_sub(start);
        let mut sent = 0;
        let length = transfer.length.min(rest);
        while sent < length {
            let request = FileRequest::Read { file, offset: start + sent, length: PART.min(length - sent) };
            let FileAnswer::Bytes(bytes) = self.ask_disk(request)? else { return fail(EIO) };
            match self.with_flags(to, MSG_DONTWAIT, &|kernel| kernel.write(transfer.to, &bytes, 0)) {
                Ok(taken @ 1..) => sent += taken as u64,
                Ok(_) => break,
                Err(Stop::Errno(EAGAIN)) if sent == 0 => {
                    return self.block_if_necessary(to, fail(EAGAIN), SO_SNDTIMEO);
                }
                Err(Stop::Errno(errno)) if sent > 0 && errno != ENOSPC => break,
                failure => return failure,
            }
        }
        self.stores.put_words(transfer.position_address, [start + sent]);
        self.advance(from, sent as usize, transfer.position)
    }
}
