//! Pipes and event counters (`eventfd`).

use std::collections::VecDeque;

use libc::{EPOLLERR, EPOLLHUP, EPOLLIN, EPOLLOUT, PIPE_BUF};

use super::Kernel;
use super::call::{CallResult, Stop, Stores, fail, word};
use super::descriptors::{Handle, Object};

/// The default of Linux.
const CAPACITY: usize = 64 << 10;
/// Linux frees the room in a pipe in pages of this many bytes.
const PAGE: usize = 4096;

/// The content of a pipe, which its reading end owns.
#[derive(Clone, Default)]
pub(super) struct Pipe {
    bytes: VecDeque<u8>,
    /// The number of bytes that have been read from the first page, and still take room.
    read_of_page: usize,
    is_writer_closed: bool,
}

impl Pipe {
    pub(super) fn read(&mut self, address: u64, length: usize, stores: &mut Stores) -> CallResult {
        if self.bytes.is_empty() && !self.is_writer_closed && length > 0 {
            return fail(libc::EAGAIN);
        }
        let length = move_bytes(&mut self.bytes, address, length, stores);
        self.read_of_page = if self.bytes.is_empty() { 0 } else { (self.read_of_page + length) % PAGE };
        Ok(length as i64)
    }

    pub(super) fn readiness(&self) -> i32 {
        (if self.bytes.is_empty() { 0 } else { EPOLLIN }) | if self.is_writer_closed { EPOLLHUP } else { 0 }
    }

    pub(super) fn unread_bytes(&self) -> usize {
        self.bytes.len()
    }

    fn room(&self) -> usize {
        CAPACITY - self.read_of_page - self.bytes.len()
    }
}

/// Moves at most `length` bytes from a queue to the memory of the process, and returns their number.
pub(super) fn move_bytes(
    queue: &mut VecDeque<u8>,
    address: u64,
    length: usize,
    stores: &mut Stores,
) -> usize {
    let length = length.min(queue.len());
    let (front, back) = queue.as_slices();
    let from_front = length.min(front.len());
    stores.put(address, &front[..from_front]);
    stores.put(address.wrapping_add(from_front as u64), &back[..length - from_front]);
    queue.drain(..length);
    length
}

#[derive(Clone)]
pub(super) struct EventCounter {
    count: u64,
    /// The ID of the timer whose expirations it counts.
    timer: Option<i32>,
}

impl EventCounter {
    pub(super) fn of_timer(id: i32) -> Self {
        Self { count: 0, timer: Some(id) }
    }

    pub(super) fn timer(&self) -> Option<i32> {
        self.timer
    }

    pub(super) fn add(&mut self, count: u64) {
        self.count = self.count.saturating_add(count);
    }

    pub(super) fn read(&mut self, address: u64, length: usize, stores: &mut Stores) -> CallResult {
        if length < 8 {
            return fail(libc::EINVAL);
        }
        if self.count == 0 {
            return fail(libc::EAGAIN);
        }
        stores.put_words(address, [std::mem::take(&mut self.count)]);
        Ok(8)
    }

    pub(super) fn write(&mut self, bytes: &[u8]) -> CallResult {
        if bytes.len() < 8 || word(bytes, 0) == u64::MAX || self.timer.is_some() {
            return fail(libc::EINVAL);
        }
        self.add(word(bytes, 0));
        Ok(8)
    }

    pub(super) fn readiness(&self) -> i32 {
        (if self.count == 0 { 0 } else { EPOLLIN }) | if self.timer.is_some() { 0 } else { EPOLLOUT }
    }
}

impl Kernel {
    pub(super) fn create_pipe(&mut self, address: u64, flags: i32) -> CallResult {
        self.free_descriptor(self.free_descriptor(0)? + 1)?;
        let reader = self.open_object(Object::PipeReader(Pipe::default()), flags)? as i32;
        let writer = self.open_object(Object::PipeWriter(Some(self.handle(reader)?)), flags)? as i32;
        self.stores.put(address, [reader, writer].map(i32::to_ne_bytes).as_flattened());
        Ok(0)
    }

    pub(super) fn create_event_counter(&mut self, value: u32, flags: i32) -> CallResult {
        if flags & libc::EFD_SEMAPHORE != 0 {
            return Err(Stop::unsimulated("eventfd (with EFD_SEMAPHORE)"));
        }
        self.open_object(Object::EventCounter(EventCounter { count: value.into(), timer: None }), flags)
    }

    pub(super) fn pipe_capacity(&self, descriptor: i32) -> CallResult {
        match self.open_files[self.handle(descriptor)?].object {
            Object::PipeReader(_) | Object::PipeWriter(_) => Ok(CAPACITY as i64),
            _ => fail(libc::EBADF),
        }
    }

    /// Takes as many bytes as fit.
    pub(super) fn write_pipe(&mut self, reader: Option<Handle>, bytes: &[u8]) -> CallResult {
        if bytes.is_empty() {
            return Ok(0);
        }
        let reader = reader.ok_or(Stop::Errno(libc::EPIPE))?;
        let pipe = self.pipe_mut(reader);
        if pipe.room() < bytes.len().min(PIPE_BUF) {
            return fail(libc::EAGAIN);
        }
        let length = bytes.len().min(pipe.room());
        pipe.bytes.extend(&bytes[..length]);
        self.open_files.note_event(reader);
        Ok(length as i64)
    }

    pub(super) fn close_pipe_writer(&mut self, reader: Handle) {
        self.pipe_mut(reader).is_writer_closed = true;
        self.open_files.note_event(reader);
    }

    pub(super) fn pipe_writer_readiness(&self, reader: Option<Handle>) -> i32 {
        match reader.map(|reader| &self.open_files[reader].object) {
            Some(Object::PipeReader(pipe)) if pipe.room() < PIPE_BUF => 0,
            Some(_) => EPOLLOUT,
            None => EPOLLOUT | EPOLLERR,
        }
    }

    fn pipe_mut(&mut self, reader: Handle) -> &mut Pipe {
        match &mut self.open_files[reader].object {
            Object::PipeReader(pipe) => pipe,
            _ => unreachable!("the writing end of a pipe refers to its reading end"),
        }
    }
}
