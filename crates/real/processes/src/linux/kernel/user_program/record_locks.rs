//! The locks of `fcntl` on ranges of a file, which belong to a process or to an open file.

use std::collections::BTreeMap;

use libc::*;
use rcsim_process_api::FileRequest;

use crate::linux::kernel::Kernel;
use crate::linux::kernel::call::{Blocker, Call, CallResult, Stop, fail, field, word};
use crate::linux::kernel::descriptors::Handle;
use crate::linux::kernel::inodes::Inode;

#[derive(Clone, Default)]
pub(super) struct RecordLocks {
    held: Vec<Lock>,
    /// The lock for which each thread waits, by thread ID.
    awaited: BTreeMap<i32, Lock>,
}

#[derive(Clone, Copy)]
struct Lock {
    inode: Inode,
    owner: Owner,
    kind: Kind,
    first: i64,
    /// [`i64::MAX`] for the end of the file, however it grows.
    last: i64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Owner {
    Process(i32),
    OpenFile(Handle),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Read = F_RDLCK as isize,
    Write = F_WRLCK as isize,
    Unlock = F_UNLCK as isize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Operation {
    Test,
    Try,
    Wait,
}

/// The arguments of `fcntl`, with the fields of its `flock`.
pub(super) struct LockRequest {
    descriptor: i32,
    operation: Operation,
    is_for_open_file: bool,
    address: u64,
    /// `None` if it is invalid.
    kind: Option<Kind>,
    whence: i32,
    start: i64,
    length: i64,
}

impl LockRequest {
    /// `None` for other commands.
    pub(super) fn of(call: &Call<'_>) -> Option<Self> {
        let command = call.int(1);
        let input = call.inputs[0];
        let [kind, whence] = [0, 2].map(|offset| i32::from(i16::from_ne_bytes(field(input, offset))));
        Some(Self {
            descriptor: call.int(0),
            operation: match command {
                F_GETLK | F_OFD_GETLK => Operation::Test,
                F_SETLK | F_OFD_SETLK => Operation::Try,
                F_SETLKW | F_OFD_SETLKW => Operation::Wait,
                _ => return None,
            },
            is_for_open_file: command >= F_OFD_GETLK,
            address: call.arguments[2],
            kind: [Kind::Read, Kind::Write, Kind::Unlock].into_iter().find(|it| *it as i32 == kind),
            whence,
            start: word(input, 1) as i64,
            length: word(input, 2) as i64,
        })
    }
}

impl RecordLocks {
    fn obstacle(&self, wanted: &Lock) -> Option<Lock> {
        let excludes = |held: &&Lock| {
            (held.inode == wanted.inode && held.owner != wanted.owner)
                && (held.first <= wanted.last && wanted.first <= held.last)
                && matches!((held.kind, wanted.kind), (Kind::Write, Kind::Read) | (_, Kind::Write))
        };
        self.held.iter().filter(excludes).min_by_key(|held| held.first).copied()
    }

    /// Whether the process would wait, through others, for itself.
    fn would_deadlock(&self, wanted: &Lock) -> bool {
        let next = |held: &Lock| self.obstacle(self.awaited.values().find(|it| it.owner == held.owner)?);
        let mut chain = std::iter::successors(self.obstacle(wanted), next).take(self.awaited.len() + 1);
        matches!(wanted.owner, Owner::Process(_)) && chain.any(|held| held.owner == wanted.owner)
    }

    /// Replaces the owner's locks in a range, and joins neighbours of one kind.
    fn set(&mut self, new: Lock) {
        let mut joined = new;
        for old in std::mem::take(&mut self.held) {
            if (old.inode, old.owner) != (new.inode, new.owner)
                || old.last < new.first - 1
                || new.last < old.first - 1
            {
                self.held.push(old);
            } else if old.kind == new.kind {
                (joined.first, joined.last) = (joined.first.min(old.first), joined.last.max(old.last));
            } else {
                self.held.extend((old.first < new.first).then(|| Lock { last: new.first - 1, ..old }));
                self.held.extend((old.last > new.last).then(|| Lock { first: new.last + 1, ..old }));
            }
        }
        self.held.extend((new.kind != Kind::Unlock).then_some(joined));
    }
}

impl Kernel {
    pub(super) fn lock_records(&mut self, request: &LockRequest) -> CallResult {
        let wanted = self.wanted_lock(request)?;
        let thread = self.threads.current().id;
        let locks = self.current_locks();
        match (request.operation, wanted.and_then(|it| Some((it, locks.obstacle(&it)?)))) {
            (Operation::Test, None) => self.stores.put(request.address, &(Kind::Unlock as i16).to_ne_bytes()),
            (Operation::Test, Some((_, Lock { owner, kind, first, last, .. }))) => {
                let length = if last == i64::MAX { 0 } else { last - first + 1 };
                let process = if let Owner::Process(id) = owner { id } else { -1 };
                self.stores.put_words(
                    request.address,
                    [kind as u64, first as u64, length as u64, (process as u32).into()],
                );
            }
            (_, None) => wanted.into_iter().for_each(|lock| locks.set(lock)),
            (Operation::Try, _) => return fail(EAGAIN),
            (Operation::Wait, Some((wanted, _))) if locks.would_deadlock(&wanted) => return fail(EDEADLK),
            (Operation::Wait, Some((wanted, _))) => {
                locks.awaited.insert(thread, wanted);
                return Err(Stop::Blocked(Blocker::Transfer, None));
            }
        }
        Ok(0)
    }

    /// A process loses its locks on a file when it closes any descriptor of that file.
    pub(in crate::linux::kernel) fn unlock_on_close(&mut self, handle: Handle) {
        let owner = Owner::Process(self.process().id);
        if let Ok(inode) = self.disk_file(handle).map(|file| file.inode)
            && let Some(program) = &mut self.user_program
        {
            program.locks.held.retain(|lock| (lock.inode, lock.owner) != (inode, owner));
        }
    }

    pub(in crate::linux::kernel) fn unlock_open_file(&mut self, handle: Handle) {
        if let Some(program) = &mut self.user_program {
            program.locks.held.retain(|lock| lock.owner != Owner::OpenFile(handle));
        }
    }

    /// The locks, without those of processes and waits that have ended.
    fn current_locks(&mut self) -> &mut RecordLocks {
        let locks = &mut self.user_program.as_mut().expect("only a user's program has record locks").locks;
        locks
            .held
            .retain(|lock| !matches!(lock.owner, Owner::Process(id) if self.processes.slot_of(id).is_none()));
        locks.awaited.retain(|&id, _| {
            self.threads
                .iter()
                .any(|it| it.id == id && it.blocked_call().is_some_and(|call| call.number == SYS_fcntl))
        });
        locks
    }

    /// `None` for a file that is not on the disk, such as the standard output. Its locks exclude nobody.
    fn wanted_lock(&mut self, request: &LockRequest) -> CallResult<Option<Lock>> {
        let handle = self.handle(request.descriptor)?;
        let Ok((file, inode, offset)) = self.disk_file(handle).map(|it| (it.id, it.inode, it.offset)) else {
            return Ok(None);
        };
        let base = match (request.whence, offset) {
            (SEEK_SET, _) => 0,
            (SEEK_CUR, Some(offset)) => offset,
            (SEEK_CUR | SEEK_END, _) => self.ask_status(FileRequest::FileStatus { file })?.length,
            _ => return fail(EINVAL),
        };
        let start = request.start.checked_add_unsigned(base).ok_or(Stop::Errno(EOVERFLOW))?;
        let (first, last) = match request.length {
            length if start.saturating_add(length.min(0)) < 0 => return fail(EINVAL),
            0 => (start, i64::MAX),
            length @ ..0 => (start + length, start - 1),
            length => (start, start.checked_add(length - 1).ok_or(Stop::Errno(EOVERFLOW))?),
        };
        let kind = match (request.operation, request.kind) {
            (_, None) | (Operation::Test, Some(Kind::Unlock)) => return fail(EINVAL),
            (Operation::Test, Some(kind)) => kind,
            (_, Some(Kind::Read)) if !self.open_files[handle].is_readable() => return fail(EBADF),
            (_, Some(Kind::Write)) if !self.open_files[handle].is_writable() => return fail(EBADF),
            (_, Some(kind)) => kind,
        };
        let owner = if request.is_for_open_file {
            Owner::OpenFile(handle)
        } else {
            Owner::Process(self.process().id)
        };
        Ok(Some(Lock { inode, owner, kind, first, last }))
    }
}
