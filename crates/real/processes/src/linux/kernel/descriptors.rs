//! Descriptor tables, the open files that they share, and the calls that work on any descriptor.

use std::collections::BTreeSet;
use std::ops::{Index, IndexMut};

use rcsim_preload::channel::LARGEST_TRANSFER;
use rcsim_process_api::Output;

use super::Kernel;
use super::call::{Blocker, Call, CallResult, Stop, fail, field};
use super::files::DiskFile;
use super::pipes::{EventCounter, Pipe};
use super::polling::Poller;
use super::pseudo_files::PseudoFile;
use super::sockets::Socket;
use super::unix::UnixSocket;
use crate::linux::processor::LARGE_FILE;

/// The limit on descriptors with which a server starts.
pub(super) const DESCRIPTOR_LIMIT: u64 = 1 << 20;

/// Identifies an open file, in the sense of POSIX: the thing that duplicated and inherited descriptors share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Handle(usize);

#[expect(clippy::large_enum_variant, reason = "most descriptors are sockets")]
#[derive(Clone)]
pub(super) enum Object {
    /// Standard output and a server's standard error.
    Log,
    /// The standard error of a user's program.
    ErrorLog,
    Pseudo(PseudoFile),
    File(DiskFile),
    Socket(Socket),
    /// A Unix socket of a user's program.
    Unix(Box<UnixSocket>),
    PipeReader(Pipe),
    /// Refers to the reading end while that is open.
    PipeWriter(Option<Handle>),
    EventCounter(EventCounter),
    Poller(Poller),
}

#[derive(Clone)]
pub(super) struct OpenFile {
    pub(super) object: Object,
    pub(super) is_nonblocking: bool,
    pub(super) appends: bool,
    /// O_RDONLY, O_WRONLY or O_RDWR.
    access: i32,
    /// The position in the order in which epoll reports ready files; `None` while the file is not known to be ready.
    pub(super) ready_rank: Option<u64>,
    /// Counts the events after which edge-triggered epoll reports the file again.
    pub(super) edges: u64,
    references: usize,
    /// Whether a poller has set it aside until it changes.
    is_idle: bool,
}

#[derive(Clone, Default)]
pub(super) struct OpenFiles {
    all: Vec<Option<OpenFile>>,
    last_rank: u64,
    /// The gaps in `all`.
    free: BTreeSet<usize>,
    /// The files that refer to others: pollers, and the writing ends of pipes.
    referrers: BTreeSet<usize>,
    /// The idle files that may have changed since the last poll.
    touched: Vec<Handle>,
}

/// The descriptors of one process.
#[derive(Clone, Default)]
pub(super) struct Descriptors {
    handles: Vec<Option<Handle>>,
    /// All descriptors below this one are in use.
    first_unused: usize,
    /// The descriptors that have the flag FD_CLOEXEC.
    closed_on_exec: BTreeSet<usize>,
}

impl OpenFile {
    pub(super) fn is_readable(&self) -> bool {
        self.access != libc::O_WRONLY
    }

    pub(super) fn is_writable(&self) -> bool {
        self.access != libc::O_RDONLY
    }

    pub(super) fn is_shared(&self) -> bool {
        self.references > 1
    }

    fn status_flags(&self) -> i32 {
        let only_if = |condition: bool, flag: i32| if condition { flag } else { 0 };
        self.access
            | only_if(self.is_nonblocking, libc::O_NONBLOCK)
            | only_if(self.appends, libc::O_APPEND)
            | only_if(matches!(self.object, Object::File(_) | Object::Pseudo(_)), LARGE_FILE)
    }
}

impl OpenFiles {
    /// Opens descriptors 0, 1 and 2.
    pub(super) fn standard_descriptors(&mut self) -> Descriptors {
        let objects = [Object::Pseudo(PseudoFile::Null), Object::Log, Object::Log];
        let handles = objects.into_iter().map(|object| Some(self.insert(object, libc::O_RDWR))).collect();
        Descriptors { handles, ..Descriptors::default() }
    }

    /// Opens a file with one reference. `flags` are those of `open`.
    pub(super) fn insert(&mut self, object: Object, flags: i32) -> Handle {
        let access = match object {
            Object::File(_) | Object::Pseudo(_) => flags & libc::O_ACCMODE,
            Object::PipeReader(_) => libc::O_RDONLY,
            Object::PipeWriter(_) | Object::Log | Object::ErrorLog => libc::O_WRONLY,
            Object::Socket(_) | Object::Unix(_) | Object::EventCounter(_) | Object::Poller(_) => libc::O_RDWR,
        };
        let is_nonblocking = flags & libc::O_NONBLOCK != 0;
        let appends = flags & libc::O_APPEND != 0;
        let file = OpenFile {
            object,
            is_nonblocking,
            appends,
            access,
            ready_rank: None,
            edges: 0,
            references: 1,
            is_idle: false,
        };
        let index = self.free.pop_first().unwrap_or(self.all.len());
        if matches!(file.object, Object::Poller(_) | Object::PipeWriter(_)) {
            self.referrers.insert(index);
        }
        put(&mut self.all, index, file);
        Handle(index)
    }

    pub(super) fn get_mut(&mut self, handle: Handle) -> Option<&mut OpenFile> {
        let file = self.all[handle.0].as_mut()?;
        if std::mem::take(&mut file.is_idle) {
            self.touched.push(handle);
        }
        Some(file)
    }

    pub(super) fn inherit(&mut self, descriptors: &Descriptors) -> Descriptors {
        descriptors.handles.iter().flatten().for_each(|&handle| self[handle].references += 1);
        descriptors.clone()
    }

    /// Adds a reference that no descriptor has yet.
    pub(super) fn hold(&mut self, handle: Handle) {
        self[handle].references += 1;
    }

    /// The open files of all processes, except one.
    pub(super) fn others(&self, except: Handle) -> impl Iterator<Item = &Object> {
        let others = self.all.iter().enumerate().filter(move |(index, _)| *index != except.0);
        others.filter_map(|(_, file)| Some(&file.as_ref()?.object))
    }

    /// Notes that a file may have become ready, so that epoll reports files in the order of their events.
    pub(super) fn mark_ready(&mut self, handle: Handle) -> u64 {
        self.last_rank += 1;
        let rank = self.last_rank;
        *self[handle].ready_rank.get_or_insert(rank)
    }

    /// Like [`OpenFiles::mark_ready`], for a file to which something has happened.
    pub(super) fn note_event(&mut self, handle: Handle) {
        self[handle].edges += 1;
        self.mark_ready(handle);
    }

    /// Notes that a poll has found no event. Returns whether none can come without a change of the file itself.
    pub(super) fn note_idle(&mut self, handle: Handle) -> bool {
        let Some(file) = &mut self.all[handle.0] else { return false };
        (file.ready_rank, file.is_idle) = (None, matches!(file.object, Object::Socket(_)));
        file.is_idle
    }

    /// Makes all pollers look at the idle files that may have changed.
    pub(super) fn wake_watches(&mut self) {
        while let Some(handle) = self.touched.pop() {
            for &index in &self.referrers {
                if let Some(OpenFile { object: Object::Poller(poller), .. }) = &mut self.all[index] {
                    poller.wake(handle);
                }
            }
        }
    }
}

impl Index<Handle> for OpenFiles {
    type Output = OpenFile;

    fn index(&self, handle: Handle) -> &OpenFile {
        self.all[handle.0].as_ref().expect("a handle refers to an open file")
    }
}

impl IndexMut<Handle> for OpenFiles {
    fn index_mut(&mut self, handle: Handle) -> &mut OpenFile {
        self.get_mut(handle).expect("a handle refers to an open file")
    }
}

impl Descriptors {
    pub(super) fn as_slice(&self) -> &[Option<Handle>] {
        &self.handles
    }

    pub(super) fn closed_on_exec(&self) -> Vec<usize> {
        self.closed_on_exec.iter().copied().collect()
    }

    pub(super) fn into_handles(self) -> impl Iterator<Item = Handle> {
        self.handles.into_iter().flatten()
    }

    fn take(&mut self, descriptor: usize) -> Option<Handle> {
        self.first_unused = self.first_unused.min(descriptor);
        self.handles.get_mut(descriptor)?.take()
    }

    fn set_close_on_exec(&mut self, descriptor: usize, is_set: bool) {
        if is_set {
            self.closed_on_exec.insert(descriptor);
        } else {
            self.closed_on_exec.remove(&descriptor);
        }
    }
}

fn first_gap<T>(table: &[Option<T>], lowest: usize) -> usize {
    (lowest..).find(|&index| table.get(index).is_none_or(Option::is_none)).unwrap_or(lowest)
}

fn put<T>(table: &mut Vec<Option<T>>, index: usize, entry: T) {
    table.resize_with(table.len().max(index + 1), || None);
    table[index] = Some(entry);
}

impl Kernel {
    pub(super) fn handle(&self, descriptor: i32) -> CallResult<Handle> {
        let handles = &self.process().descriptors.handles;
        handles.get(descriptor as usize).copied().flatten().ok_or(Stop::Errno(libc::EBADF))
    }

    /// The first unused descriptor from a number on.
    pub(super) fn free_descriptor(&self, lowest: usize) -> CallResult<usize> {
        let descriptors = &self.process().descriptors;
        let descriptor = first_gap(&descriptors.handles, lowest.max(descriptors.first_unused));
        if (descriptor as u64) < self.process().descriptor_limit() {
            Ok(descriptor)
        } else {
            fail(libc::EMFILE)
        }
    }

    /// Gives an unused descriptor to an existing reference; `flags` may contain O_CLOEXEC.
    pub(super) fn install(&mut self, descriptor: usize, handle: Handle, flags: i32) -> i64 {
        let descriptors = &mut self.process_mut().descriptors;
        put(&mut descriptors.handles, descriptor, handle);
        descriptors.first_unused = first_gap(&descriptors.handles, descriptors.first_unused);
        descriptors.set_close_on_exec(descriptor, flags & libc::O_CLOEXEC != 0);
        descriptor as i64
    }

    /// Opens an object with the flags of `open`, which the calls for other objects share.
    pub(super) fn open_object(&mut self, object: Object, flags: i32) -> CallResult {
        let descriptor = self.free_descriptor(0).inspect_err(|_| {
            if let Object::File(file) = &object {
                self.tell_disk(file.close_request());
            }
        })?;
        let handle = self.open_files.insert(object, flags);
        Ok(self.install(descriptor, handle, flags))
    }

    pub(super) fn close(&mut self, descriptor: i32) -> CallResult {
        if self.threads.take_answer().is_some() {
            return Ok(0);
        }
        let handle = self.handle(descriptor)?;
        self.process_mut().descriptors.take(descriptor as usize);
        self.unlock_on_close(handle);
        self.report_close(handle);
        match self.drop_reference(handle) {
            Some(Object::File(file)) => self.ask_disk(file.close_request()).map(|_| 0),
            Some(object) => {
                self.destroy(object);
                Ok(0)
            }
            None => Ok(0),
        }
    }

    /// Drops a reference without blocking the current thread.
    pub(super) fn release(&mut self, handle: Handle) {
        if let Some(object) = self.drop_reference(handle) {
            self.destroy(object);
        }
    }

    /// Returns the object if this was its last reference.
    fn drop_reference(&mut self, handle: Handle) -> Option<Object> {
        self.open_files[handle].references -= 1;
        let file = self.open_files.all[handle.0].take_if(|file| file.references == 0)?;
        self.open_files.free.insert(handle.0);
        self.open_files.referrers.remove(&handle.0);
        for &index in &self.open_files.referrers {
            let Some(OpenFile { object: other, .. }) = &mut self.open_files.all[index] else { continue };
            match other {
                Object::Poller(poller) => poller.forget(handle),
                Object::PipeWriter(reader) if *reader == Some(handle) => *reader = None,
                _ => {}
            }
        }
        match &file.object {
            Object::File(_) => self.unlock_open_file(handle),
            Object::Unix(socket) => self.unlink_unix_socket(handle, socket),
            _ => {}
        }
        Some(file.object)
    }

    fn destroy(&mut self, object: Object) {
        match object {
            Object::File(file) => self.tell_disk(file.close_request()),
            Object::Socket(socket) => self.destroy_socket(socket),
            Object::PipeWriter(Some(reader)) => self.close_pipe_writer(reader),
            _ => {}
        }
    }

    pub(super) fn duplicate(&mut self, descriptor: i32, lowest: i32, flags: i32) -> CallResult {
        let handle = self.handle(descriptor)?;
        if lowest as u64 >= self.process().descriptor_limit() {
            return fail(libc::EINVAL);
        }
        let copy = self.free_descriptor(lowest as usize)?;
        self.open_files[handle].references += 1;
        Ok(self.install(copy, handle, flags))
    }

    pub(super) fn duplicate_to(&mut self, descriptor: i32, target: i32, flags: i32) -> CallResult {
        self.handle(descriptor)?;
        if descriptor == target {
            return Ok(target.into());
        }
        if target as u64 >= self.process().descriptor_limit() {
            return fail(libc::EBADF);
        }
        if let Some(old) = self.process_mut().descriptors.take(target as usize) {
            self.unlock_on_close(old);
            self.release(old);
        }
        self.duplicate(descriptor, target, flags)
    }

    pub(super) fn fcntl(&mut self, call: &Call<'_>) -> CallResult {
        let descriptor = call.int(0);
        let argument = call.int(2);
        let handle = self.handle(descriptor)?;
        match call.int(1) {
            libc::F_GETFD => {
                Ok(self.process().descriptors.closed_on_exec.contains(&(descriptor as usize)).into())
            }
            libc::F_SETFD => self.set_close_on_exec(descriptor, argument & libc::FD_CLOEXEC != 0),
            libc::F_GETFL => Ok(self.open_files[handle].status_flags().into()),
            libc::F_SETFL => {
                self.open_files[handle].appends = argument & libc::O_APPEND != 0;
                self.set_nonblocking(handle, argument & libc::O_NONBLOCK != 0)
            }
            libc::F_DUPFD => self.duplicate(descriptor, argument, 0),
            libc::F_DUPFD_CLOEXEC => self.duplicate(descriptor, argument, libc::O_CLOEXEC),
            command => Err(Stop::unsimulated(format!("fcntl (command {command})"))),
        }
    }

    pub(super) fn ioctl(&mut self, call: &Call<'_>) -> CallResult {
        let handle = self.handle(call.int(0))?;
        match u64::from(call.arguments[1] as u32) {
            libc::TCGETS | libc::TIOCGWINSZ => fail(libc::ENOTTY),
            libc::FIONBIO => self.set_nonblocking(handle, field(call.inputs[0], 0) != [0; 4]),
            libc::FIONREAD => {
                let unread = match &self.open_files[handle].object {
                    Object::Socket(socket) => socket.connection().map_or(0, |it| it.unread().len()),
                    Object::Unix(socket) => socket.unread_bytes(),
                    Object::PipeReader(pipe) => pipe.unread_bytes(),
                    _ => return Err(Stop::unsimulated("ioctl (FIONREAD of a file)")),
                };
                self.stores.put_int(call.arguments[2], unread as i32);
                Ok(0)
            }
            request => Err(Stop::unsimulated(format!("ioctl (request {request:#x})"))),
        }
    }

    pub(super) fn set_close_on_exec(&mut self, descriptor: i32, is_set: bool) -> CallResult {
        self.handle(descriptor)?;
        self.process_mut().descriptors.set_close_on_exec(descriptor as usize, is_set);
        Ok(0)
    }

    fn set_nonblocking(&mut self, handle: Handle, is_nonblocking: bool) -> CallResult {
        self.open_files[handle].is_nonblocking = is_nonblocking;
        Ok(0)
    }

    pub(super) fn read(&mut self, descriptor: i32, address: u64, length: u64) -> CallResult {
        let handle = self.handle(descriptor)?;
        if !self.open_files[handle].is_readable() {
            return fail(libc::EBADF);
        }
        let length = LARGEST_TRANSFER.min(length as usize);
        let outcome = match &mut self.open_files[handle].object {
            Object::Socket(socket) => socket.read(address, length, &mut self.stores, &mut self.outputs),
            Object::Unix(_) => return self.read_unix(handle, address, length),
            Object::PipeReader(pipe) => pipe.read(address, length, &mut self.stores),
            Object::EventCounter(counter) => counter.read(address, length, &mut self.stores),
            Object::Pseudo(file) => file.read(address, length, &mut self.machine, &mut self.stores),
            Object::File(_) => self.read_file(handle, address, length, None),
            Object::Log | Object::ErrorLog | Object::PipeWriter(_) | Object::Poller(_) => fail(libc::EINVAL),
        };
        self.report_if_lost(handle, &outcome);
        if length > 0 {
            self.slow_down_spinning(handle, &outcome)?;
        }
        self.block_if_necessary(handle, outcome, libc::SO_RCVTIMEO)
    }

    /// `write`, and `send` with its flags. A blocking write returns when all bytes are taken.
    pub(super) fn write(&mut self, descriptor: i32, bytes: &[u8], flags: i32) -> CallResult {
        let handle = self.handle(descriptor)?;
        let earlier = self.threads.current().written;
        let file = &self.open_files[handle];
        if matches!(file.object, Object::Unix(_)) {
            return self.write_unix(handle, bytes, flags);
        }
        let takes_all =
            !file.is_nonblocking && matches!(file.object, Object::Socket(_) | Object::PipeWriter(_));
        let outcome = match self.write_what_fits(handle, &bytes[earlier..]) {
            Ok(length) if takes_all && earlier + (length as usize) < bytes.len() => {
                self.threads.current_mut().written += length as usize;
                fail(libc::EAGAIN)
            }
            Ok(length) => return Ok(earlier as i64 + length),
            failure => failure,
        };
        self.report_if_lost(handle, &outcome);
        self.slow_down_spinning(handle, &outcome)?;
        if outcome == fail(libc::EPIPE) && flags & libc::MSG_NOSIGNAL == 0 {
            self.kill_thread(self.threads.current().id, libc::SIGPIPE)?;
        }
        match (self.block_if_necessary(handle, outcome, libc::SO_SNDTIMEO), self.threads.current().written) {
            (Err(Stop::Errno(_)), written @ 1..) => Ok(written as i64),
            (outcome, _) => outcome,
        }
    }

    fn write_what_fits(&mut self, handle: Handle, bytes: &[u8]) -> CallResult {
        let file = &mut self.open_files[handle];
        if !file.is_writable() {
            return fail(libc::EBADF);
        }
        match &mut file.object {
            Object::Log => {
                self.count_output(bytes)?;
                self.outputs.push(Output::Log(bytes.to_vec()));
                Ok(bytes.len() as i64)
            }
            Object::ErrorLog => {
                self.count_output(bytes)?;
                self.outputs.push(Output::ErrorLog(bytes.to_vec()));
                Ok(bytes.len() as i64)
            }
            Object::Socket(socket) => {
                socket.write(bytes, self.network.pick_short_write(bytes.len()), &mut self.outputs)
            }
            &mut Object::PipeWriter(reader) => {
                let outcome = self.write_pipe(reader, bytes);
                // A full pipe is reported again as soon as it has room.
                self.open_files[handle].edges += u64::from(outcome != Ok(bytes.len() as i64));
                outcome
            }
            Object::EventCounter(counter) => {
                file.edges += 1;
                counter.write(bytes)
            }
            Object::Pseudo(PseudoFile::Report) => self.write_report(bytes),
            Object::Pseudo(PseudoFile::Esbuild) => self.run_esbuild(bytes),
            Object::Pseudo(_) => Ok(bytes.len() as i64),
            Object::File(_) => self.write_file(handle, bytes, None),
            Object::Unix(_) | Object::PipeReader(_) | Object::Poller(_) => fail(libc::EINVAL),
        }
    }

    /// Turns EAGAIN into waiting, unless the file is non-blocking or the timeout in the socket option has expired.
    pub(super) fn block_if_necessary(
        &mut self,
        handle: Handle,
        outcome: CallResult,
        option: i32,
    ) -> CallResult {
        let file = &self.open_files[handle];
        if outcome == fail(libc::EAGAIN) && !file.is_nonblocking {
            let timeout_ns = match &file.object {
                Object::Socket(socket) => socket.timeout_ns(option),
                Object::Unix(socket) => socket.timeout_ns(option),
                _ => None,
            };
            self.block_for(Blocker::Transfer, timeout_ns)?;
        }
        outcome
    }
}
