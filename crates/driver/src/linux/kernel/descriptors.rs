//! Descriptor tables, the open files that they share, and the calls that work on any descriptor.

use std::ops::{Index, IndexMut};

use rcsim_binary::Output;
use rcsim_preload::channel::LARGEST_TRANSFER;

use super::Kernel;
use super::call::{Blocker, Call, Outcome, Stop, fail, field};
use super::files::DiskFile;
use super::pipes::{EventCounter, Pipe};
use super::polling::Poller;
use super::pseudo_files::PseudoFile;
use super::sockets::Socket;

/// The limit on descriptors that a server sees.
pub(super) const DESCRIPTOR_LIMIT: u64 = 1 << 20;

/// Identifies an open file, in the sense of POSIX: the thing that duplicated and inherited descriptors share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Handle(usize);

pub(super) enum Object {
    /// Standard output and standard error.
    Log,
    Pseudo(PseudoFile),
    File(DiskFile),
    Socket(Socket),
    PipeReader(Pipe),
    /// Refers to the reading end while that is open.
    PipeWriter(Option<Handle>),
    EventCounter(EventCounter),
    Poller(Poller),
}

pub(super) struct OpenFile {
    pub(super) object: Object,
    pub(super) is_nonblocking: bool,
    /// The position in the order in which epoll reports ready files; `None` while the file is not known to be ready.
    pub(super) ready_rank: Option<u64>,
    references: usize,
}

#[derive(Default)]
pub(super) struct OpenFiles {
    all: Vec<Option<OpenFile>>,
    last_rank: u64,
}

/// The descriptors of one process.
#[derive(Clone, Default)]
pub(super) struct Descriptors(Vec<Option<Handle>>);

impl OpenFiles {
    /// Opens descriptors 0, 1 and 2.
    pub(super) fn standard_descriptors(&mut self) -> Descriptors {
        let objects = [Object::Pseudo(PseudoFile::Null), Object::Log, Object::Log];
        Descriptors(objects.into_iter().map(|object| Some(self.insert(object, false))).collect())
    }

    /// Opens a file with one reference.
    pub(super) fn insert(&mut self, object: Object, is_nonblocking: bool) -> Handle {
        let file = OpenFile { object, is_nonblocking, ready_rank: None, references: 1 };
        Handle(fill_first_gap(&mut self.all, 0, file))
    }

    pub(super) fn inherit(&mut self, descriptors: &Descriptors) -> Descriptors {
        descriptors.0.iter().flatten().for_each(|&handle| self[handle].references += 1);
        descriptors.clone()
    }

    /// Notes that a file may have become ready, so that epoll reports files in the order of their events.
    pub(super) fn mark_ready(&mut self, handle: Handle) -> u64 {
        self.last_rank += 1;
        let rank = self.last_rank;
        *self[handle].ready_rank.get_or_insert(rank)
    }

    fn objects_mut(&mut self) -> impl Iterator<Item = &mut Object> {
        self.all.iter_mut().flatten().map(|file| &mut file.object)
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
        self.all[handle.0].as_mut().expect("a handle refers to an open file")
    }
}

impl Descriptors {
    pub(super) fn as_slice(&self) -> &[Option<Handle>] {
        &self.0
    }

    pub(super) fn into_handles(self) -> impl Iterator<Item = Handle> {
        self.0.into_iter().flatten()
    }
}

fn fill_first_gap<T>(table: &mut Vec<Option<T>>, lowest: usize, entry: T) -> usize {
    let index = (lowest..).find(|&index| table.get(index).is_none_or(Option::is_none)).unwrap_or(lowest);
    table.resize_with(table.len().max(index + 1), || None);
    table[index] = Some(entry);
    index
}

impl Kernel {
    pub(super) fn handle(&self, descriptor: i32) -> Outcome<Handle> {
        self.process()
            .descriptors
            .0
            .get(descriptor as usize)
            .copied()
            .flatten()
            .ok_or(Stop::Errno(libc::EBADF))
    }

    /// Gives the lowest free descriptor to an existing reference.
    pub(super) fn install(&mut self, handle: Handle) -> i64 {
        fill_first_gap(&mut self.process_mut().descriptors.0, 0, handle) as i64
    }

    /// Opens an object; `flags` may contain O_NONBLOCK.
    pub(super) fn open_object(&mut self, object: Object, flags: i32) -> Outcome {
        let handle = self.open_files.insert(object, flags & libc::O_NONBLOCK != 0);
        Ok(self.install(handle))
    }

    pub(super) fn close(&mut self, descriptor: i32) -> Outcome {
        if self.threads.take_answer().is_some() {
            return Ok(0);
        }
        let handle = self.handle(descriptor)?;
        self.process_mut().descriptors.0[descriptor as usize] = None;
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
        for other in self.open_files.objects_mut() {
            match other {
                Object::Poller(poller) => poller.forget(handle),
                Object::PipeWriter(reader) if *reader == Some(handle) => *reader = None,
                _ => {}
            }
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

    pub(super) fn duplicate(&mut self, descriptor: i32, lowest: i32) -> Outcome {
        let handle = self.handle(descriptor)?;
        if lowest as u64 >= DESCRIPTOR_LIMIT {
            return fail(libc::EINVAL);
        }
        self.open_files[handle].references += 1;
        Ok(fill_first_gap(&mut self.process_mut().descriptors.0, lowest as usize, handle) as i64)
    }

    pub(super) fn duplicate_to(&mut self, descriptor: i32, target: i32) -> Outcome {
        self.handle(descriptor)?;
        if descriptor == target {
            return Ok(target.into());
        }
        if let Some(old) = self.process_mut().descriptors.0.get_mut(target as usize).and_then(Option::take) {
            self.release(old);
        }
        self.duplicate(descriptor, target)
    }

    pub(super) fn fcntl(&mut self, call: &Call<'_>) -> Outcome {
        let handle = self.handle(call.int(0))?;
        let file = &mut self.open_files[handle];
        match (call.int(1), &mut file.object) {
            // Nothing is ever executed, so FD_CLOEXEC has no effect.
            (libc::F_GETFD, _) => Ok(libc::FD_CLOEXEC.into()),
            (libc::F_SETFD, _) => Ok(0),
            (libc::F_GETFL, _) => {
                Ok((libc::O_RDWR | if file.is_nonblocking { libc::O_NONBLOCK } else { 0 }).into())
            }
            (libc::F_SETFL, _) => self.set_nonblocking(handle, call.int(2) & libc::O_NONBLOCK != 0),
            (libc::F_DUPFD | libc::F_DUPFD_CLOEXEC, _) => self.duplicate(call.int(0), call.int(2)),
            (command, _) => Err(Stop::unsimulated(format!("fcntl (command {command})"))),
        }
    }

    pub(super) fn ioctl(&mut self, call: &Call<'_>) -> Outcome {
        let handle = self.handle(call.int(0))?;
        match u64::from(call.arguments[1] as u32) {
            libc::TCGETS | libc::TIOCGWINSZ => fail(libc::ENOTTY),
            libc::FIONBIO => self.set_nonblocking(handle, field(call.inputs[0], 0) != [0; 4]),
            request => Err(Stop::unsimulated(format!("ioctl (request {request:#x})"))),
        }
    }

    fn set_nonblocking(&mut self, handle: Handle, is_nonblocking: bool) -> Outcome {
        self.open_files[handle].is_nonblocking = is_nonblocking;
        Ok(0)
    }

    pub(super) fn read(&mut self, descriptor: i32, address: u64, length: u64) -> Outcome {
        let handle = self.handle(descriptor)?;
        let length = LARGEST_TRANSFER.min(length as usize);
        let outcome = match &mut self.open_files[handle].object {
            Object::Socket(socket) => socket.read(address, length, &mut self.stores, &mut self.outputs),
            Object::PipeReader(pipe) => pipe.read(address, length, &mut self.stores),
            Object::EventCounter(counter) => counter.read(address, &mut self.stores),
            Object::Pseudo(file) => file.read(address, length, &mut self.machine, &mut self.stores),
            Object::File(_) => self.read_file(handle, address, length, None),
            Object::Log | Object::PipeWriter(_) | Object::Poller(_) => fail(libc::EBADF),
        };
        self.report_if_lost(handle, &outcome);
        self.block_if_necessary(handle, outcome, libc::SO_RCVTIMEO)
    }

    pub(super) fn write(&mut self, descriptor: i32, bytes: &[u8]) -> Outcome {
        let handle = self.handle(descriptor)?;
        let outcome = match &mut self.open_files[handle].object {
            Object::Log => {
                self.outputs.push(Output::Log(bytes.to_vec()));
                Ok(bytes.len() as i64)
            }
            Object::Socket(socket) => socket.write(bytes, &mut self.outputs),
            &mut Object::PipeWriter(reader) => self.write_pipe(reader, bytes),
            Object::EventCounter(counter) => counter.write(bytes),
            Object::Pseudo(_) => Ok(bytes.len() as i64),
            Object::File(_) => self.write_file(handle, bytes, None),
            Object::PipeReader(_) | Object::Poller(_) => fail(libc::EBADF),
        };
        self.report_if_lost(handle, &outcome);
        self.block_if_necessary(handle, outcome, libc::SO_SNDTIMEO)
    }

    /// Turns EAGAIN into waiting, unless the file is non-blocking or the timeout in the socket option has expired.
    pub(super) fn block_if_necessary(&mut self, handle: Handle, outcome: Outcome, option: i32) -> Outcome {
        let file = &self.open_files[handle];
        if outcome == fail(libc::EAGAIN) && !file.is_nonblocking {
            let timeout_ns =
                if let Object::Socket(socket) = &file.object { socket.timeout_ns(option) } else { None };
            self.block_for(Blocker::Transfer, timeout_ns)?;
        }
        outcome
    }
}
