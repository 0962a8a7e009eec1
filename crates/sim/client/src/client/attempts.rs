//! Operations in progress.

use std::net::SocketAddr;
use std::sync::Arc;

use rcsim_observe::OperationOutcome;

use crate::error_reply::ErrorReply;
use crate::exchange::FailureReason;
use crate::planned_operation::PlannedOperation;
use crate::policy::Policy;
use crate::pool::ConnectionTarget;

/// The error text of an operation that was sent once and has no reply yet.
const NO_REPLY: &str = "no answer";

/// An operation in progress.
#[derive(Clone, Debug)]
pub(super) struct Attempt {
    /// The operation and its commands.
    pub(super) plan: PlannedOperation,
    /// When the operation was first sent, in ns.
    pub(super) invoked_ns: Option<u64>,
    /// During a pause: when it is to be sent (again), in ns.
    resume_ns: Option<u64>,
    /// The number of replies to the present attempt.
    pub(super) replies: usize,
    /// The first error reply of the present attempt.
    pub(super) refusal: Option<ErrorReply>,
    /// The outcome according to the decisive reply of the present attempt.
    pub(super) outcome: Option<OperationOutcome>,
    /// When the decisive reply arrived, in ns.
    pub(super) told_ns: Option<u64>,
    /// The reply to WAIT.
    pub(super) replicas: Option<u32>,
    /// The node that replied last.
    pub(super) answered_by: Option<SocketAddr>,
    /// The connection to which it was sent last.
    pub(super) target: Option<ConnectionTarget>,
    /// Why the operation was last retried.
    pub(super) failure: Option<FailureReason>,
    /// The number of retries.
    pub(super) retries: u32,
    /// The number of redirections.
    pub(super) redirects: u32,
    /// A write that was sent at least once without getting a reply.
    pub(super) may_have_effect: bool,
}

impl Attempt {
    pub(super) fn new(plan: PlannedOperation) -> Attempt {
        Attempt {
            plan,
            invoked_ns: None,
            resume_ns: None,
            replies: 0,
            refusal: None,
            outcome: None,
            told_ns: None,
            replicas: None,
            answered_by: None,
            target: None,
            failure: None,
            retries: 0,
            redirects: 0,
            may_have_effect: false,
        }
    }
}

impl Attempt {
    /// The node to which it was sent last.
    pub(super) fn asked(&self) -> Option<SocketAddr> {
        self.target.map(|target| target.address)
    }

    /// When the operation has waited too long in the queue of its node, in ns; `None` if the policy has no such limit.
    pub(super) fn queue_deadline_ns(&self, policy: &Policy) -> Option<u64> {
        if !policy.queues_per_node {
            return None;
        }
        self.invoked_ns.map(|at_ns| at_ns + policy.connect_timeout_ns)
    }

    /// What the operation is waiting for, or was waiting for until now.
    pub(super) fn waits_for(&self) -> FailureReason {
        let silence = || FailureReason { why: NO_REPLY.into(), asked: self.asked(), since_ns: 0 };
        self.failure.clone().unwrap_or_else(silence)
    }

    /// Notes why the present attempt failed. A repeated reason keeps its first time.
    pub(super) fn note_failure(&mut self, why: &Arc<str>, now_ns: u64) {
        if self.failure.as_ref().is_none_or(|known| known.why != *why || known.asked != self.asked()) {
            self.failure =
                Some(FailureReason { why: Arc::clone(why), asked: self.asked(), since_ns: now_ns });
        }
    }
}

/// All operations in progress. Numbers are reused.
#[derive(Clone, Debug, Default)]
pub(super) struct Attempts {
    /// Boxed, because they are large and move in and out.
    places: Vec<Option<Box<Attempt>>>,
    free: Vec<u32>,
    /// No operation resumes before this, in ns.
    resume_ns: Option<u64>,
}

impl Attempts {
    #[inline(always)]
    pub(super) fn add(&mut self, attempt: Attempt) -> u32 {
        let attempt = Box::new(attempt);
        match self.free.pop() {
            Some(number) => {
                self.places[number as usize] = Some(attempt);
                number
            }
            None => {
                self.places.push(Some(attempt));
                (self.places.len() - 1) as u32
            }
        }
    }

    pub(super) fn get_mut(&mut self, number: u32) -> Option<&mut Attempt> {
        self.places.get_mut(number as usize)?.as_deref_mut()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Attempt> {
        self.places.iter().flatten().map(Box::as_ref)
    }

    #[inline(always)]
    pub(super) fn remove(&mut self, number: u32) -> Option<Box<Attempt>> {
        let attempt = self.places.get_mut(number as usize)?.take()?;
        self.free.push(number);
        Some(attempt)
    }

    pub(super) fn len(&self) -> usize {
        self.places.len() - self.free.len()
    }

    /// Schedules the operation to be sent (again).
    pub(super) fn resume_at(&mut self, number: u32, at_ns: u64) {
        if let Some(attempt) = self.get_mut(number) {
            attempt.resume_ns = Some(at_ns);
            self.resume_ns = Some(self.resume_ns.map_or(at_ns, |known| known.min(at_ns)));
        }
    }

    /// No operation resumes before this, in ns.
    pub(super) fn resume_ns(&self) -> Option<u64> {
        self.resume_ns
    }

    /// Takes an operation whose pause is over.
    pub(super) fn resumed(&mut self, now_ns: u64) -> Option<u32> {
        if self.resume_ns.is_none_or(|at| at > now_ns) {
            return None;
        }
        let over = |attempt: &Option<Box<Attempt>>| {
            attempt.as_ref().is_some_and(|attempt| attempt.resume_ns.is_some_and(|at| at <= now_ns))
        };
        match self.places.iter().position(over) {
            Some(place) => {
                self.get_mut(place as u32).and_then(|attempt| attempt.resume_ns.take());
                Some(place as u32)
            }
            None => {
                self.resume_ns = self.places.iter().flatten().filter_map(|attempt| attempt.resume_ns).min();
                None
            }
        }
    }
}
