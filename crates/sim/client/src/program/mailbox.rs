//! The mailbox between a program and its executor: requests with their answers and wakers, and notes for actions that
//! need no answer.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Wake, Waker};

use litemap::LiteMap;
use rcsim_observe::audit::AuditReport;
use rcsim_protocol::{Command, Reply, Version};

use super::shell::{ConnectError, ConnectionClosed};
use super::{HostRequest, Outlet, ProcessState, SkippedBatches};

/// Identifies a request. Timers that are due together fire in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RequestId {
    pub(super) task: u32,
    /// Counts the requests of the whole program.
    pub(super) number: u64,
}

/// A request for which the program waits.
#[derive(Clone, Debug)]
pub(super) enum ProgramRequest {
    Now,
    Draw { below: u32 },
    Sleep { span_ns: u64 },
    Connect { host: String, port: u16 },
    Ask { conn: u32, command: Command, limit_ns: Option<u64> },
    NextReply { conn: u32 },
    Version { host: String, port: u16 },
    Host(HostRequest),
    Batches(SkippedBatches),
}

/// The answer to a request.
#[derive(Clone, Debug)]
pub(super) enum ProgramAnswer {
    Done,
    Number(u64),
    Connected(Result<(u32, IpAddr), ConnectError>),
    Replied(Result<Reply, ConnectionClosed>),
    /// The reply did not arrive in time.
    Late,
    Version(Version),
    Process(ProcessState),
}

/// An action that needs no answer.
#[derive(Clone, Debug)]
pub(super) enum Note {
    Said(Outlet, String),
    Audited(AuditReport),
    /// The program dropped a connection.
    Dropped {
        conn: u32,
    },
    /// A connection was opened for a request that has been cancelled.
    Unwanted {
        conn: u32,
    },
    /// A reply was taken for a read that has been cancelled. The next read gets it.
    Unread {
        conn: u32,
        reply: Reply,
    },
}

/// The lock is never contended: a run has one thread, and only the executor polls the program.
#[derive(Debug, Default)]
pub(super) struct Mailbox {
    state: Mutex<MailboxState>,
    woken: Arc<WakeFlag>,
}

/// The waker of the whole program.
#[derive(Debug, Default)]
struct WakeFlag(AtomicBool);

impl Wake for WakeFlag {
    fn wake(self: Arc<WakeFlag>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// A request whose future still exists.
#[derive(Debug, Default)]
struct OpenRequest {
    answer: Option<ProgramAnswer>,
    /// `None` for the waker of the whole program, which is polled after each answer anyway.
    waker: Option<Waker>,
}

#[derive(Debug, Default)]
struct MailboxState {
    /// The requests that the executor has not seen.
    requests: VecDeque<(RequestId, ProgramRequest)>,
    open: LiteMap<RequestId, OpenRequest>,
    request_count: u64,
    notes: Vec<Note>,
    last_task: u32,
}

impl Mailbox {
    fn state(&self) -> MutexGuard<'_, MailboxState> {
        // If the program panicked, the data is still consistent.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A number for a further task.
    pub(super) fn new_task(&self) -> u32 {
        let mut state = self.state();
        state.last_task += 1;
        state.last_task
    }

    pub(super) fn take_request(&self) -> Option<(RequestId, ProgramRequest)> {
        self.state().requests.pop_front()
    }

    pub(super) fn put_answer(&self, id: RequestId, answer: ProgramAnswer) {
        let mut state = self.state();
        let Some(request) = state.open.get_mut(&id) else { return state.discard(answer, None) };
        request.answer = Some(answer);
        let waker = request.waker.take();
        drop(state);
        waker.into_iter().for_each(Waker::wake);
    }

    pub(super) fn is_cancelled(&self, id: RequestId) -> bool {
        !self.state().open.contains_key(&id)
    }

    /// Forgets earlier wake-ups, and returns the waker for the next poll.
    pub(super) fn begin_poll(&self) -> Waker {
        self.woken.0.store(false, Ordering::Relaxed);
        Waker::from(Arc::clone(&self.woken))
    }

    pub(super) fn is_woken(&self) -> bool {
        self.woken.0.load(Ordering::Relaxed)
    }

    /// Whether something other than the shell, such as a channel, has kept the program's waker.
    pub(super) fn is_waker_shared(&self) -> bool {
        Arc::strong_count(&self.woken) > 1
    }

    pub(super) fn take_notes(&self) -> Vec<Note> {
        std::mem::take(&mut self.state().notes)
    }

    pub(super) fn note(&self, note: Note) {
        self.state().notes.push(note);
    }

    /// Submits a request and waits for its answer. Dropping the future cancels the request.
    pub(super) async fn wait_for(&self, task: u32, request: ProgramRequest) -> ProgramAnswer {
        let reads = if let ProgramRequest::NextReply { conn } = request { Some(conn) } else { None };
        let id = self.state().submit(task, request);
        AnswerFuture { mailbox: self, id, reads }.await
    }
}

impl MailboxState {
    fn submit(&mut self, task: u32, request: ProgramRequest) -> RequestId {
        self.request_count += 1;
        let id = RequestId { task, number: self.request_count };
        self.requests.push_back((id, request));
        self.open.insert(id, OpenRequest::default());
        id
    }

    /// Gives back what the answer to a cancelled request holds.
    fn discard(&mut self, answer: ProgramAnswer, reads: Option<u32>) {
        match (answer, reads) {
            (ProgramAnswer::Connected(Ok((conn, _))), _) => self.notes.push(Note::Unwanted { conn }),
            (ProgramAnswer::Replied(Ok(reply)), Some(conn)) => self.notes.push(Note::Unread { conn, reply }),
            _ => {}
        }
    }
}

/// The future of one answer.
struct AnswerFuture<'a> {
    mailbox: &'a Mailbox,
    id: RequestId,
    /// The connection of a [`ProgramRequest::NextReply`].
    reads: Option<u32>,
}

impl Future for AnswerFuture<'_> {
    type Output = ProgramAnswer;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<ProgramAnswer> {
        // The result of `Waker::will_wake` depends on the build.
        let is_of_program = std::ptr::addr_eq(context.waker().data(), Arc::as_ptr(&self.mailbox.woken));
        let mut state = self.mailbox.state();
        let request = state.open.get_mut(&self.id).expect("a request is open until its future is dropped");
        request.waker = (!is_of_program).then(|| context.waker().clone());
        request.answer.take().map_or(Poll::Pending, Poll::Ready)
    }
}

impl Drop for AnswerFuture<'_> {
    fn drop(&mut self) {
        let mut state = self.mailbox.state();
        if self.reads.is_some() {
            state.requests.retain(|(id, _)| *id != self.id);
        }
        if let Some(answer) = state.open.remove(&self.id).and_then(|request| request.answer) {
            state.discard(answer, self.reads);
        }
    }
}
