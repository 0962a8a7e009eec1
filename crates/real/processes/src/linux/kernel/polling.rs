//! `epoll`, `poll` and `select`, and the pace of the event loop.

mod watches;

use libc::{EPOLLERR, EPOLLHUP, EPOLLIN, EPOLLOUT};
use rcsim_process_api::Task;

use super::Kernel;
use super::call::{Blocker, Call, CallResult, Stop, fail, field};
use super::descriptors::{Handle, Object};
use watches::Watches;

const EVENT_DATA: usize = std::mem::offset_of!(libc::epoll_event, u64);

/// A loop that polls with a timeout of 0 would stop virtual time, as a script does after the busy threshold. After this
/// many such polls in a row, each further one waits [`BUSY_POLL_STEP_NS`] longer than the one before.
const FREE_BUSY_POLLS: u64 = 16;
const BUSY_POLL_STEP_NS: u64 = 2000;
const LONGEST_BUSY_POLL_NS: u64 = 10_000_000;

/// An epoll instance.
#[derive(Clone, Default)]
pub(super) struct Poller {
    watches: Watches,
}

#[derive(Clone, Copy)]
struct Watch {
    descriptor: i32,
    handle: Handle,
    events: i32,
    data: [u8; 8],
    /// The `edges` of the file when it was last reported.
    reported_at: Option<u64>,
}

impl Poller {
    pub(super) fn forget(&mut self, handle: Handle) {
        self.watches.remove_file(handle);
    }

    pub(super) fn wake(&mut self, handle: Handle) {
        self.watches.wake(handle);
    }

    /// The watched files, in the order of their descriptors.
    pub(super) fn watched(&self) -> impl Iterator<Item = (i32, Handle)> {
        self.watches.iter().map(|watch| (watch.descriptor, watch.handle))
    }
}

/// The calls of `epoll_wait` by the main thread.
#[derive(Clone, Default)]
pub(super) struct EventLoop {
    /// The epoll descriptor of the last call.
    descriptor: Option<i32>,
    iteration_ns: u64,
    last_return_ns: u64,
    busy_polls: u64,
    /// The files that the last call has reported, with their ranks and events.
    reported: Vec<(u64, Watch)>,
    /// The last connection that was accepted since that call.
    accepted: Option<i32>,
}

impl EventLoop {
    pub(super) fn set_iteration_duration(&mut self, ns: u64) {
        self.iteration_ns = ns;
    }

    pub(super) fn note_descriptor(&mut self, descriptor: i32) {
        self.descriptor = Some(descriptor);
    }

    pub(super) fn note_accepted(&mut self, descriptor: i32) {
        self.accepted = Some(descriptor);
    }

    pub(super) fn has_started(&self) -> bool {
        self.descriptor.is_some()
    }

    pub(super) fn descriptor(&self) -> Option<i32> {
        self.descriptor
    }

    /// The descriptors that the last call has reported as readable, and the one that was just accepted.
    pub(super) fn readable(&self) -> impl Iterator<Item = i32> {
        let watches = self.reported.iter().map(|(_, watch)| watch);
        watches.filter(|watch| watch.events & EPOLLIN != 0).map(|watch| watch.descriptor).chain(self.accepted)
    }

    fn busy_poll_ns(&self) -> u64 {
        (self.busy_polls.saturating_sub(FREE_BUSY_POLLS) * BUSY_POLL_STEP_NS).min(LONGEST_BUSY_POLL_NS)
    }
}

impl Kernel {
    /// The events that a file has now. `poll` and `epoll` use the same bits.
    fn readiness(&self, handle: Handle) -> i32 {
        match &self.open_files[handle].object {
            Object::Socket(socket) => socket.readiness(),
            Object::Unix(socket) => self.unix_readiness(socket),
            Object::PipeReader(pipe) => pipe.readiness(),
            Object::PipeWriter(reader) => self.pipe_writer_readiness(*reader),
            Object::EventCounter(counter) => counter.readiness(),
            Object::Log | Object::ErrorLog | Object::Pseudo(_) | Object::File(_) => EPOLLIN | EPOLLOUT,
            Object::Poller(poller) if poller.watches.iter().any(|watch| self.new_events(watch) != 0) => {
                EPOLLIN
            }
            Object::Poller(_) => 0,
        }
    }

    fn ready_events(&self, handle: Handle, wanted: i32) -> i32 {
        self.readiness(handle) & (wanted | EPOLLERR | EPOLLHUP)
    }

    /// The events that `epoll_wait` would report now.
    fn new_events(&self, watch: &Watch) -> i32 {
        match watch.reported_at {
            Some(_) if watch.events & libc::EPOLLONESHOT != 0 => 0,
            Some(edges) if watch.events & libc::EPOLLET != 0 && edges == self.edges(watch.handle) => 0,
            _ => self.ready_events(watch.handle, watch.events),
        }
    }

    /// An epoll instance has the edges of the files that it watches.
    fn edges(&self, handle: Handle) -> u64 {
        match &self.open_files[handle].object {
            Object::Poller(poller) => poller.watched().map(|(_, inner)| 1 + self.edges(inner)).sum(),
            _ => self.open_files[handle].edges,
        }
    }

    /// Whether a file is an epoll instance that watches another, perhaps through further ones.
    fn watches(&self, handle: Handle, other: Handle) -> bool {
        matches!(&self.open_files[handle].object, Object::Poller(poller)
            if poller.watched().any(|(_, inner)| inner == other || self.watches(inner, other)))
    }

    /// Whether a server's event loop watches this epoll instance. Valkey 9.2 keeps its urgent connections in one, and polls
    /// it in the middle of an iteration.
    pub(super) fn is_inner_poller(&self, descriptor: i32) -> bool {
        let outer =
            self.event_loop.descriptor.filter(|outer| *outer != descriptor && !self.is_user_program());
        let handles = outer.and_then(|outer| self.handle(outer).ok().zip(self.handle(descriptor).ok()));
        handles.is_some_and(|(outer, inner)| self.watches(outer, inner))
    }

    fn poller_mut(&mut self, descriptor: i32) -> CallResult<&mut Poller> {
        let handle = self.handle(descriptor)?;
        match &mut self.open_files[handle].object {
            Object::Poller(poller) => Ok(poller),
            _ => fail(libc::EINVAL),
        }
    }

    pub(super) fn epoll_ctl(&mut self, call: &Call<'_>) -> CallResult {
        let descriptor = call.int(2);
        let event = call.inputs[0];
        let handle = self.handle(descriptor)?;
        let watch = Watch {
            descriptor,
            handle,
            events: i32::from_ne_bytes(field(event, 0)),
            data: field(event, EVENT_DATA),
            reported_at: None,
        };
        if matches!(self.open_files[handle].object, Object::File(_)) {
            return fail(libc::EPERM);
        }
        if handle == self.handle(call.int(0))? {
            return fail(libc::EINVAL);
        }
        if call.int(1) == libc::EPOLL_CTL_ADD && self.watches(handle, self.handle(call.int(0))?) {
            return fail(libc::ELOOP);
        }
        let watches = &mut self.poller_mut(call.int(0))?.watches;
        match (call.int(1), watches.get_mut((descriptor, handle)).copied()) {
            (libc::EPOLL_CTL_ADD, None) | (libc::EPOLL_CTL_MOD, Some(_)) => watches.set(watch),
            (libc::EPOLL_CTL_DEL, Some(_)) => {
                watches.remove((descriptor, handle));
                self.open_files[handle].ready_rank = None;
                return Ok(0);
            }
            (libc::EPOLL_CTL_ADD, Some(_)) => return fail(libc::EEXIST),
            (libc::EPOLL_CTL_MOD | libc::EPOLL_CTL_DEL, None) => return fail(libc::ENOENT),
            _ => return fail(libc::EINVAL),
        }
        if self.ready_events(handle, watch.events) != 0 {
            self.open_files.mark_ready(handle);
        }
        Ok(0)
    }

    pub(super) fn epoll_wait(&mut self, call: &Call<'_>) -> CallResult {
        if call.int(2) <= 0 {
            return fail(libc::EINVAL);
        }
        let now = self.now();
        let timeout_ms = call.int(3);
        let is_inner = self.is_inner_poller(call.int(0));
        let is_main = self.threads.current().task() == Task::MainThread && !is_inner;
        let timeout_ns = match timeout_ms {
            0 if is_inner => Some(0),
            0 if self.is_user_program() => Some(self.threads.current().pace.busy_poll_ns()),
            0 => Some(self.event_loop.busy_poll_ns()),
            _ => milliseconds(timeout_ms),
        };
        let deadline = self.threads.deadline(now, timeout_ns);
        if is_main {
            self.event_loop.note_descriptor(call.int(0));
            let earliest = self.event_loop.last_return_ns + self.event_loop.iteration_ns;
            if now < earliest {
                return Err(Stop::Blocked(Blocker::EventLoop, Some(earliest)));
            }
        }
        self.collect_ready_watches(call.int(0), call.int(2) as usize)?;
        let count = self.event_loop.reported.len();
        if count == 0 && deadline.is_none_or(|deadline| now < deadline) {
            return Err(Stop::Blocked(Blocker::EventLoop, deadline));
        }
        for (index, (_, watch)) in self.event_loop.reported.iter().enumerate() {
            let mut event = [0; size_of::<libc::epoll_event>()];
            event[..4].copy_from_slice(&watch.events.to_ne_bytes());
            event[EVENT_DATA..].copy_from_slice(&watch.data);
            self.stores.put(call.arguments[1].wrapping_add((index * event.len()) as u64), &event);
        }
        if is_main {
            let event_loop = &mut self.event_loop;
            event_loop.last_return_ns = now;
            event_loop.busy_polls = if timeout_ms == 0 { event_loop.busy_polls + 1 } else { 0 };
        }
        self.threads.current_mut().pace.note_poll(timeout_ms == 0);
        Ok(count as i64)
    }

    /// Fills `reported` with the ready files of a poller, in the order in which they became ready.
    fn collect_ready_watches(&mut self, descriptor: i32, capacity: usize) -> CallResult<()> {
        self.open_files.wake_watches();
        let mut watches = std::mem::take(&mut self.poller_mut(descriptor)?.watches);
        self.event_loop.reported.clear();
        self.event_loop.accepted = None;
        watches.retain_awake(|watch| match self.new_events(watch) {
            0 => !self.open_files.note_idle(watch.handle),
            events => {
                let rank = self.open_files.mark_ready(watch.handle);
                self.event_loop.reported.push((rank, Watch { events, ..*watch }));
                true
            }
        });
        self.event_loop.reported.sort_by_key(|(rank, _)| *rank);
        self.event_loop.reported.truncate(capacity);
        for (_, reported) in &self.event_loop.reported {
            if let Some(watch) = watches.get_mut((reported.descriptor, reported.handle)) {
                watch.reported_at = Some(self.edges(watch.handle));
            }
        }
        self.poller_mut(descriptor)?.watches = watches;
        Ok(())
    }

    pub(super) fn poll(&mut self, address: u64, entries: &[u8], timeout_ns: Option<u64>) -> CallResult {
        let mut entries = entries.to_vec();
        let mut count = 0;
        for entry in entries.as_chunks_mut::<{ size_of::<libc::pollfd>() }>().0 {
            let descriptor = i32::from_ne_bytes(field(entry, 0));
            let wanted = i16::from_ne_bytes(field(entry, 4));
            let events = match self.handle(descriptor) {
                Ok(handle) => self.ready_events(handle, wanted.into()) as i16,
                Err(_) if descriptor < 0 => 0,
                Err(_) => libc::POLLNVAL,
            };
            entry[6..].copy_from_slice(&events.to_ne_bytes());
            count += i64::from(events != 0);
        }
        if count == 0 {
            self.block_for(Blocker::Poll, timeout_ns)?;
        }
        self.stores.put(address, &entries);
        Ok(count)
    }

    /// The input has the set for reading, and then that for writing. No file ever has an exception.
    pub(super) fn select(&mut self, call: &Call<'_>, timeout_ns: Option<u64>) -> CallResult {
        let (reading, writing) = call.inputs[0].split_at(call.inputs[0].len() / 2);
        let mut results = [(); 3].map(|()| vec![0; writing.len()]);
        let mut count = 0;
        let wanted = [(reading, EPOLLIN | EPOLLERR | EPOLLHUP), (writing, EPOLLOUT | EPOLLERR)];
        for ((set, events), result) in wanted.into_iter().zip(&mut results) {
            for descriptor in members(set) {
                if self.readiness(self.handle(descriptor as i32)?) & events != 0 {
                    result[descriptor / 8] |= 1 << (descriptor % 8);
                    count += 1;
                }
            }
        }
        if count == 0 {
            self.block_for(Blocker::Poll, timeout_ns)?;
        }
        call.arguments[1..]
            .iter()
            .zip(&results)
            .for_each(|(&address, result)| self.stores.put(address, result));
        Ok(count)
    }
}

/// The descriptors in an `fd_set`.
pub(super) fn members(set: &[u8]) -> impl Iterator<Item = usize> {
    (0..set.len() * 8).filter(|index| set[index / 8] & 1 << (index % 8) != 0)
}

/// A timeout in ns; a negative number of milliseconds means none.
pub(super) fn milliseconds(timeout_ms: i32) -> Option<u64> {
    u64::try_from(timeout_ms).ok().map(|ms| ms * 1_000_000)
}
