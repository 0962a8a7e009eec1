//! The mailbox between a program and its executor: one request and its answer, and notes for actions that need no
//! answer.
//!
//! A task of a program waits for only one answer at a time. Most programs have one task; a script has one for each
//! command in the background.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

use litemap::LiteMap;
use rcsim_observe::audit::AuditReport;
use rcsim_protocol::{Command, Reply, Version};

use super::shell::{ConnectError, ConnectionClosed};
use super::{HostRequest, Outlet, ProcessState};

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
}

/// The lock is never contended: a run has one thread, and only the executor polls the program.
#[derive(Debug, Default)]
pub(super) struct Mailbox(Mutex<MailboxState>);

#[derive(Debug, Default)]
struct MailboxState {
    /// The requests that the executor has not seen, each with its task.
    requests: VecDeque<(u32, ProgramRequest)>,
    answers: LiteMap<u32, ProgramAnswer>,
    notes: Vec<Note>,
    last_task: u32,
}

impl Mailbox {
    fn state(&self) -> MutexGuard<'_, MailboxState> {
        // If the program panicked, the data is still consistent.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A number for a further task.
    pub(super) fn new_task(&self) -> u32 {
        let mut state = self.state();
        state.last_task += 1;
        state.last_task
    }

    pub(super) fn take_request(&self) -> Option<(u32, ProgramRequest)> {
        self.state().requests.pop_front()
    }

    pub(super) fn put_answer(&self, task: u32, answer: ProgramAnswer) {
        self.state().answers.insert(task, answer);
    }

    pub(super) fn take_notes(&self) -> Vec<Note> {
        std::mem::take(&mut self.state().notes)
    }

    pub(super) fn note(&self, note: Note) {
        self.state().notes.push(note);
    }

    /// Submits a request and waits for its answer.
    pub(super) fn wait_for(self: &Arc<Mailbox>, task: u32, request: ProgramRequest) -> AnswerFuture {
        AnswerFuture { mailbox: Arc::clone(self), task, request: Some(request) }
    }
}

/// The future of one answer.
pub(super) struct AnswerFuture {
    mailbox: Arc<Mailbox>,
    task: u32,
    /// The request, until it is submitted.
    request: Option<ProgramRequest>,
}

impl Future for AnswerFuture {
    type Output = ProgramAnswer;

    fn poll(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<ProgramAnswer> {
        let mailbox = Arc::clone(&self.mailbox);
        let mut state = mailbox.state();
        if let Some(request) = self.request.take() {
            let before = state.requests.iter().find(|(task, _)| *task == self.task);
            assert!(
                before.is_none(),
                "a program waits for one thing at a time, and not for {before:?} as well"
            );
            state.requests.push_back((self.task, request));
            return Poll::Pending;
        }
        state.answers.remove(&self.task).map_or(Poll::Pending, Poll::Ready)
    }
}
