//! The threads of a server and its children, and the choice of the one that runs next.
//!
//! A thread runs until it blocks or is charged for being busy. Then the oldest thread that can continue runs.

use std::mem::{replace, take};
use std::net::IpAddr;

use rcsim_preload::channel::{CallHeader, Delivery, Order, THREADS, request};
use rcsim_process_api::{BinaryError, FileAnswer, FileError, Output, RequestId, Task, Wait};

use super::Kernel;
use super::call::{Blocker, Call, CallResult, Calls, Stop};
use super::pacing::{Pacing, Subject, ThreadPace};
use super::signals::ThreadSignals;
use super::waits::waits_for_wall_clock;

/// After this many calls at one instant, a thread is charged [`BUSY_NS`], so that no loop of calls stops virtual time.
const CALLS_PER_INSTANT: u32 = 20_000;
const BUSY_NS: u64 = 10_000_000;

/// The name of jemalloc's thread. Its timers depend on the state of the heap, which queries change, so they never wake
/// the process; they fire when it runs anyway.
const ALLOCATOR_THREAD: &[u8] = b"jemalloc_bg_thd";

const NO_THREAD: usize = usize::MAX;

/// No run reaches this time (146 years), and the host can add to any earlier one without an overflow.
const NEVER_NS: u64 = 1 << 62;

#[derive(Clone)]
pub(super) struct Thread {
    pub(super) id: i32,
    /// The slot of its process.
    pub(super) slot: usize,
    /// The thread's index in the library's table.
    pub(super) index: usize,
    pub(super) name: Vec<u8>,
    pub(super) signals: ThreadSignals,
    /// The futex that is woken when the thread ends.
    pub(super) exit_futex: u64,
    /// The bytes that its blocked write has passed on so far.
    pub(super) written: usize,
    state: State,
    pub(super) pace: ThreadPace,
    /// The encoded call in which the thread is blocked.
    call: Vec<u8>,
    /// The time at which that call times out.
    deadline: Option<u64>,
    /// The host's answer to that call.
    answer: Option<Answer>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// The thread has not run yet, so it cannot handle a signal.
    New,
    Running,
    /// The thread's call has this result.
    Ready(i64),
    /// The thread's call is executed at this time.
    Delayed(u64),
    /// The thread's call is executed when no other thread can run.
    Yielding,
    Blocked(Blocker, Option<u64>),
}

#[derive(Clone)]
pub(super) enum Answer {
    File(Result<FileAnswer, FileError>),
    Address(Option<IpAddr>),
    Forked,
}

/// The next step of the server.
pub(in crate::linux) struct Turn {
    pub(in crate::linux) slot: usize,
    pub(super) order: Order,
}

impl Turn {
    pub(in crate::linux) fn is_main_thread(&self) -> bool {
        self.slot == 0 && self.order.thread == 0
    }
}

#[derive(Clone)]
pub(super) struct Threads {
    /// All threads, in the order of their creation.
    all: Vec<Thread>,
    /// The position of the thread whose call is being executed, or [`NO_THREAD`].
    current: usize,
    last_id: i32,
    last_request: u32,
    futex_waits: u64,
    calls_at_this_instant: u32,
    /// `None` for a server.
    pacing: Option<Pacing>,
}

impl Thread {
    fn new(id: i32, slot: usize, index: usize, name: Vec<u8>, signals: ThreadSignals, state: State) -> Self {
        Self {
            id,
            slot,
            index,
            name,
            signals,
            exit_futex: 0,
            written: 0,
            state,
            pace: ThreadPace::default(),
            call: Vec::new(),
            deadline: None,
            answer: None,
        }
    }

    pub(super) fn task(&self) -> Task {
        match (self.slot, self.index) {
            (0, 0) => Task::MainThread,
            (0, _) => Task::BackgroundThread,
            _ => Task::Child,
        }
    }

    pub(super) fn is_allocator(&self) -> bool {
        self.name == ALLOCATOR_THREAD
    }

    /// What the thread is blocked on, and until when.
    pub(super) fn blocker(&self) -> Option<(Blocker, Option<u64>)> {
        match self.state {
            State::Blocked(blocker, until) => Some((blocker, until)),
            _ => None,
        }
    }

    pub(super) fn blocked_call(&self) -> Option<Call<'_>> {
        self.blocker().and_then(|_| Calls::new(&self.call).next())
    }

    fn finish_call(&mut self, result: i64) {
        (self.state, self.deadline, self.answer, self.written) = (State::Ready(result), None, None, 0);
    }
}

impl Threads {
    pub(super) fn new(server_id: i32, program: &str) -> Self {
        let main = Thread::new(server_id, 0, 0, program.into(), ThreadSignals::default(), State::Running);
        let all = vec![main];
        Self {
            all,
            current: 0,
            last_id: server_id,
            last_request: 0,
            futex_waits: 0,
            calls_at_this_instant: 0,
            pacing: None,
        }
    }

    /// Lets the seed decide when time slices end, and how late timers fire.
    pub(super) fn schedule_at_random(&mut self, seed: u64) {
        self.pacing = Some(Pacing::new(seed));
    }

    pub(super) fn current(&self) -> &Thread {
        &self.all[self.current]
    }

    pub(super) fn current_mut(&mut self) -> &mut Thread {
        &mut self.all[self.current]
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Thread> {
        self.all.iter()
    }

    pub(super) fn find_mut(&mut self, id: i32) -> Option<&mut Thread> {
        self.all.iter_mut().find(|thread| thread.id == id)
    }

    /// An unused index in the library's table of the current process.
    pub(super) fn free_index(&self) -> Option<usize> {
        let slot = self.current().slot;
        (1..THREADS).find(|&index| !self.iter().any(|thread| (thread.slot, thread.index) == (slot, index)))
    }

    /// Adds a thread that inherits the name and the signal mask of the current one.
    pub(super) fn create(&mut self, slot: usize, index: usize) -> &mut Thread {
        self.last_id += 1;
        let name = self.current().name.clone();
        let signals = self.current().signals.inherit();
        self.all.push(Thread::new(self.last_id, slot, index, name, signals, State::New));
        self.all.last_mut().expect("a thread was just added")
    }

    /// Removes threads. If the current one is among them, its call must end with [`Stop::Ended`].
    pub(super) fn remove(&mut self, is_ended: impl Fn(&Thread) -> bool) {
        let current_id = self.all.get(self.current).map(|thread| thread.id);
        self.all.retain(|thread| !is_ended(thread));
        self.current = self.all.iter().position(|thread| Some(thread.id) == current_id).unwrap_or(NO_THREAD);
    }

    /// Makes the main thread the current one, because a query runs in its name.
    pub(super) fn enter_query(&mut self) {
        self.current = 0;
    }

    pub(super) fn leave_current(&mut self) {
        self.current = NO_THREAD;
    }

    pub(super) fn has_current_ended(&self) -> bool {
        self.current >= self.all.len()
    }

    pub(super) fn note_that_time_passed(&mut self) {
        self.calls_at_this_instant = 0;
    }

    /// The time in ns for which the current thread loses the processor before its call, if it does.
    fn pick_delay(&mut self, subject: Subject) -> Option<u64> {
        match &mut self.pacing {
            Some(pacing) => pacing.pick_delay(&mut self.all[self.current].pace, subject),
            None => (self.calls_at_this_instant > CALLS_PER_INSTANT).then_some(BUSY_NS),
        }
    }

    /// Returns whether any thread was yielding.
    fn end_yielding(&mut self) -> bool {
        let mut has_any = false;
        for thread in self.all.iter_mut().filter(|thread| thread.state == State::Yielding) {
            (thread.state, has_any) = (State::Delayed(0), true);
        }
        has_any
    }

    fn note_that_none_can_run(&mut self) {
        let waits = |thread: &Thread| thread.blocker().is_some_and(|(blocker, _)| blocker != Blocker::Work);
        if let Some(pacing) = self.pacing.as_mut()
            && self.all.iter().all(waits)
        {
            pacing.note_that_all_wait();
        }
    }

    /// After `execve` the caller is the main thread of its process.
    pub(super) fn make_current_the_only_one(&mut self, process_id: i32, name: Vec<u8>) {
        let id = self.current().id;
        let slot = self.current().slot;
        self.remove(|thread| thread.slot == slot && thread.id != id);
        let thread = self.current_mut();
        (thread.id, thread.index, thread.name, thread.exit_futex) = (process_id, 0, name, 0);
        thread.pace.note_wait();
    }

    /// Moves the waits for a time of day, because the wall clock was set forward or back.
    pub(super) fn follow_wall_clock(&mut self, step_ns: i64) {
        for thread in &mut self.all {
            if let Some((blocker, Some(until))) = thread.blocker()
                && thread.blocked_call().is_some_and(|call| waits_for_wall_clock(&call))
            {
                thread.deadline = Some(until.saturating_add_signed(-step_ns));
                thread.state = State::Blocked(blocker, thread.deadline);
            }
        }
    }

    pub(super) fn new_request(&mut self) -> RequestId {
        self.last_request = self.last_request.wrapping_add(1);
        RequestId(self.last_request)
    }

    /// Passes an answer to the thread that waits for it, or returns it if there is none.
    pub(super) fn deliver(&mut self, request: RequestId, answer: Answer) -> Option<Answer> {
        match self.all.iter_mut().find(|thread| thread.state == State::Blocked(Blocker::Host(request), None))
        {
            Some(thread) => thread.answer.replace(answer),
            None => Some(answer),
        }
    }

    /// The host's answer, if the current call is being executed again because of it.
    pub(super) fn take_answer(&mut self) -> Option<Answer> {
        self.current_mut().answer.take()
    }

    /// The deadline of the current call, which is fixed when the call is executed for the first time.
    pub(super) fn deadline(&mut self, now: u64, timeout_ns: Option<u64>) -> Option<u64> {
        let thread = &mut self.all[self.current];
        if let (None, Some(timeout)) = (thread.deadline, timeout_ns) {
            thread.deadline = Some(match &self.pacing {
                Some(pacing) => pacing.pick_deadline(thread.id, &mut thread.pace, now, timeout),
                None => now.saturating_add(timeout),
            });
        }
        thread.deadline
    }

    /// Makes `epoll_wait` fail with EINTR, as it does after SIGSTOP and SIGCONT.
    pub(super) fn interrupt_polling(&mut self) {
        for thread in
            self.all.iter_mut().filter(|it| matches!(it.state, State::Blocked(Blocker::EventLoop, _)))
        {
            thread.finish_call((-libc::EINTR).into());
        }
    }

    pub(super) fn futex_blocker(&mut self, address: u64) -> Blocker {
        self.futex_waits += 1;
        Blocker::Futex(address, self.futex_waits)
    }

    /// Wakes the threads that have waited longest on a futex, and returns their number.
    pub(super) fn wake_futex(&mut self, slot: usize, address: u64, limit: usize) -> usize {
        let place_in_queue = |thread: &Thread| match thread.state {
            State::Blocked(Blocker::Futex(at, place), _) if (thread.slot, at) == (slot, address) => {
                Some(place)
            }
            _ => None,
        };
        let wake_first = || {
            let waiters = self.all.iter_mut().filter(|thread| place_in_queue(thread).is_some());
            waiters.min_by_key(|thread| place_in_queue(thread)).map(|thread| thread.finish_call(0))
        };
        std::iter::from_fn(wake_first).take(limit).count()
    }
}

impl Kernel {
    /// Executes a call of the thread that has run last.
    pub(in crate::linux) fn execute(&mut self, call: &Call<'_>) -> Result<(), BinaryError> {
        self.threads.calls_at_this_instant += 1;
        self.count_sleeps(call);
        if call.predicted != CallHeader::WAITS {
            return self.execute_predicted(call);
        }
        self.deliver_on_loopback();
        let subject = if self.is_user_program() { self.subject_of(call) } else { Subject::Other };
        let picked_ns = self.threads.pick_delay(subject);
        let delay_ns = if call.number == request::COMPUTE { None } else { picked_ns };
        // The copy of a futex word is true only now, so a later start of the wait could miss its wake-up. If the call does
        // not block, it has no effect and can be repeated.
        let is_futex_wait = call.number == libc::SYS_futex && !call.inputs[0].is_empty();
        if self.yields_before(call) {
            self.threads.current_mut().state = State::Yielding;
        } else if delay_ns.is_none() || is_futex_wait {
            self.attempt(call)?;
        }
        if let Some(ns) = delay_ns
            && self.threads.current().blocker().is_none()
        {
            self.threads.current_mut().state = State::Delayed(self.now() + ns);
        }
        if let Some(thread) = self.threads.all.get_mut(self.threads.current)
            && !matches!(thread.state, State::Ready(_))
        {
            call.encode_into(&mut thread.call);
        }
        Ok(())
    }

    fn execute_predicted(&mut self, call: &Call<'_>) -> Result<(), BinaryError> {
        let outcome = self.dispatch(call);
        self.stores.clear();
        match outcome {
            Ok(result) if result == call.predicted => Ok(()),
            Err(Stop::Errno(errno)) if i64::from(-errno) == call.predicted => Ok(()),
            Err(Stop::Refused(error)) => Err(error),
            _ => Err(BinaryError::System(format!(
                "system call {} returned {} in the server, but {outcome:?} in the simulation; unless the server has \
                 overwritten memory, please report this",
                call.number, call.predicted
            ))),
        }
    }

    fn attempt(&mut self, call: &Call<'_>) -> Result<(), BinaryError> {
        match self.dispatch(call) {
            Ok(result) => self.threads.current_mut().finish_call(result),
            Err(Stop::Errno(errno)) => self.threads.current_mut().finish_call((-errno).into()),
            Err(Stop::Blocked(blocker, until)) => {
                let thread = self.threads.current_mut();
                thread.state = State::Blocked(blocker, until);
                if blocker != Blocker::Work {
                    thread.pace.note_wait();
                }
            }
            Err(Stop::Ended) => self.stores.clear(),
            Err(Stop::Refused(error)) => return Err(error),
        }
        Ok(())
    }

    /// Chooses the thread that runs next; `None` if all are blocked.
    pub(in crate::linux) fn next_turn(&mut self) -> Result<Option<Turn>, BinaryError> {
        self.fire_alarms();
        self.fire_timers();
        self.deliver_on_loopback();
        loop {
            let is_ready = |thread: &Thread| matches!(thread.state, State::Ready(_));
            if !self.threads.all.get(self.threads.current).is_some_and(is_ready) && !self.wake_oldest()? {
                if self.deliver_on_loopback() || self.threads.end_yielding() {
                    continue;
                }
                self.threads.note_that_none_can_run();
                return Ok(None);
            }
            // A signal can end the thread instead, and then another one is chosen.
            if let Some(order) = self.prepare_order() {
                return Ok(Some(Turn { slot: self.threads.current().slot, order }));
            }
            self.stores.clear();
        }
    }

    /// Makes the oldest thread that can continue the current one, and returns whether there is any.
    fn wake_oldest(&mut self) -> Result<bool, BinaryError> {
        let mut position = 0;
        while position < self.threads.all.len() {
            self.threads.current = position;
            let written = self.threads.current().written;
            self.try_to_wake()?;
            match self.threads.all.get(self.threads.current) {
                Some(Thread { state: State::New | State::Ready(_), .. }) => return Ok(true),
                Some(thread) if thread.written == written => position = self.threads.current + 1,
                // The call has written to a pipe or ended the thread, which may have unblocked an older one.
                _ => position = 0,
            }
        }
        self.threads.leave_current();
        Ok(false)
    }

    fn try_to_wake(&mut self) -> Result<(), BinaryError> {
        let thread = self.threads.current();
        let now = self.now();
        let is_due = |until: Option<u64>| until.is_some_and(|until| until <= now);
        let is_signalled = thread.signals.has_deliverable();
        let must_retry = match thread.state {
            State::New | State::Running | State::Ready(_) | State::Yielding => false,
            State::Delayed(until) => until <= now,
            State::Blocked(Blocker::Host(_), _) => thread.answer.is_some(),
            State::Blocked(Blocker::Work, until) => is_due(until),
            // A result comes before a signal: `wait4` returns the child whose end has raised SIGCHLD.
            State::Blocked(Blocker::Transfer | Blocker::Poll | Blocker::EventLoop, _)
                if self.is_user_program() =>
            {
                true
            }
            State::Blocked(blocker, until) if is_signalled => {
                self.interrupt(blocker, until);
                false
            }
            State::Blocked(Blocker::Futex(..), until) if is_due(until) => {
                self.threads.current_mut().finish_call((-libc::ETIMEDOUT).into());
                false
            }
            State::Blocked(Blocker::Futex(..), _) => false,
            State::Blocked(Blocker::Sleep, until) => is_due(until),
            State::Blocked(Blocker::Transfer | Blocker::Poll | Blocker::EventLoop, _) => true,
        };
        if must_retry {
            let bytes = take(&mut self.threads.current_mut().call);
            self.attempt(&Calls::new(&bytes).next().expect("a blocked thread has a call"))?;
            if let Some(thread) = self.threads.all.get_mut(self.threads.current) {
                thread.call = bytes;
                if let Some((blocker, until)) = thread.blocker()
                    && thread.signals.has_deliverable()
                    && !matches!(blocker, Blocker::Work | Blocker::Host(_))
                    && self.is_user_program()
                {
                    self.interrupt(blocker, until);
                }
            }
        }
        Ok(())
    }

    /// Ends the blocked call of the current thread because of a signal.
    fn interrupt(&mut self, blocker: Blocker, until: Option<u64>) {
        if blocker == Blocker::Sleep {
            let bytes = take(&mut self.threads.current_mut().call);
            let call = Calls::new(&bytes).next().expect("a blocked thread has a call");
            self.store_remaining_sleep(&call, until.unwrap_or_default());
        }
        let can_restart = matches!(blocker, Blocker::Transfer | Blocker::Futex(..)) && until.is_none();
        let result = match self.threads.current().written {
            0 if can_restart && self.next_signal_restarts() => Order::RESTART,
            0 => (-libc::EINTR).into(),
            written => written as i64,
        };
        self.threads.current_mut().finish_call(result);
    }

    fn prepare_order(&mut self) -> Option<Order> {
        let is_replaced = self.process().load.is_some();
        let thread = self.threads.current_mut();
        let index = thread.index;
        let (result, signal) = match replace(&mut thread.state, State::Running) {
            // After `clone` the library must first create the thread or the process.
            State::Ready(result) if is_replaced || result > u32::MAX.into() => (result, Delivery::default()),
            State::Ready(result) => (result, self.take_signal().ok()?),
            _ => (0, Delivery::default()),
        };
        Some(Order { query: 0, thread: index, result, signal })
    }

    /// The state of the server when [`Kernel::next_turn`] has found nothing to run.
    pub(in crate::linux) fn wait(&self) -> Wait {
        let wake_times = self.threads.iter().filter_map(|thread| match thread.state {
            State::Blocked(_, Some(_)) if thread.is_allocator() => None,
            State::Blocked(_, until) => until,
            State::Delayed(until) => Some(until),
            _ => None,
        });
        let main = self.threads.iter().find(|thread| thread.task() == Task::MainThread);
        Wait {
            until_ns: wake_times
                .chain(self.next_alarm())
                .chain(self.timers.next_due_ns())
                .chain(self.next_probe())
                .min()
                .filter(|&ns| ns < NEVER_NS),
            is_polling: main.is_some_and(|main| matches!(main.state, State::Blocked(Blocker::EventLoop, _))),
        }
    }

    /// Sends a request to the host, and blocks the current thread until the answer.
    pub(super) fn ask_host<T>(&mut self, output: impl FnOnce(RequestId) -> Output) -> CallResult<T> {
        let request = self.threads.new_request();
        self.outputs.push(output(request));
        Err(Stop::Blocked(Blocker::Host(request), None))
    }

    /// Blocks the current thread, or returns `Ok` if the timeout of its call has expired.
    pub(super) fn block_for(&mut self, blocker: Blocker, timeout_ns: Option<u64>) -> CallResult<()> {
        match self.threads.deadline(self.clock.monotonic_ns, timeout_ns) {
            Some(deadline) if deadline <= self.now() => Ok(()),
            deadline => Err(Stop::Blocked(blocker, deadline)),
        }
    }
}
