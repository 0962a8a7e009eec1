//! Operations in progress.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::net::SocketAddr;
use std::sync::Arc;

use rcsim_observe::OperationOutcome;

use crate::error_reply::ErrorReply;
use crate::exchange::FailureReason;
use crate::libraries::{MapUse, Reaction, Route, Tries};
use crate::planned_operation::PlannedOperation;
use crate::pool::{ConnectionTarget, Ticket};

/// The error text of an operation that was sent once and has no reply yet.
const NO_REPLY: &str = "no answer";

/// An operation in progress.
#[derive(Clone, Debug)]
pub(super) struct Attempt {
    /// The operation and its commands.
    pub(super) plan: PlannedOperation,
    /// When the operation was first sent, in ns.
    pub(super) invoked_ns: Option<u64>,
    /// What happens when its pause is over.
    pub(super) next: Reaction,
    /// Whether the present attempt begins with ASKING.
    pub(super) is_asking: bool,
    /// Whether the present attempt was sent, and waits for replies.
    pub(super) is_sent: bool,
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
    /// The number of nodes that its WAITAOF has returned.
    pub(super) fsyncs: u16,
    /// Whether the master was one of them.
    pub(super) is_fsynced_by_master: bool,
    /// The node that replied last.
    pub(super) answered_by: Option<SocketAddr>,
    /// The connection to which it was sent last.
    pub(super) target: Option<ConnectionTarget>,
    /// The node for which it has used up its dials, and which it does not dial again.
    pub(super) unreachable: Option<SocketAddr>,
    /// Why the operation was last retried.
    pub(super) failure: Option<FailureReason>,
    /// Its setbacks so far.
    pub(super) tries: Tries,
    /// A write that was sent at least once without getting a reply.
    pub(super) may_have_effect: bool,
}

impl Attempt {
    pub(super) fn new(plan: PlannedOperation) -> Attempt {
        Attempt {
            plan,
            invoked_ns: None,
            next: Reaction { route: Route::ByMap, pause_ns: 0, map: MapUse::Keep },
            is_asking: false,
            is_sent: false,
            replies: 0,
            refusal: None,
            outcome: None,
            told_ns: None,
            replicas: None,
            fsyncs: 0,
            is_fsynced_by_master: false,
            answered_by: None,
            target: None,
            unreachable: None,
            failure: None,
            tries: Tries::default(),
            may_have_effect: false,
        }
    }

    /// Forgets the replies to the previous attempt.
    pub(super) fn begin(&mut self, peer: ConnectionTarget, is_asking: bool) {
        self.target = Some(peer);
        self.is_asking = is_asking;
        self.replies = 0;
        self.refusal = None;
        self.outcome = None;
        self.replicas = None;
        self.fsyncs = 0;
        self.is_fsynced_by_master = false;
        self.told_ns = None;
    }

    /// Stops waiting for replies. Returns the outcome if the decisive reply has arrived, and only that to WAIT is missing.
    pub(super) fn abandon_replies(&mut self) -> Option<OperationOutcome> {
        let was_sent = std::mem::take(&mut self.is_sent);
        if self.refusal.is_some() {
            return None;
        }
        self.may_have_effect |= was_sent && self.outcome.is_none() && self.plan.kind.is_write();
        self.outcome.take()
    }

    /// The node to which it was sent last.
    pub(super) fn asked(&self) -> Option<SocketAddr> {
        self.target.map(|target| target.address)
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

/// Why an operation is looked at again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Timer {
    /// Its time limit is over.
    Expire,
    /// Its pause is over.
    Resume,
}

/// All operations in progress.
#[derive(Clone, Debug, Default)]
pub(super) struct Attempts {
    /// Each with the serial number of its latest ticket. Boxed, because they are large and move in and out.
    places: Vec<(u32, Option<Box<Attempt>>)>,
    free: Vec<u32>,
    /// The first belongs to an operation in progress; later ones may outlive theirs.
    timers: BinaryHeap<Reverse<(u64, Ticket, Timer)>>,
}

impl Attempts {
    #[inline(always)]
    pub(super) fn add(&mut self, attempt: Attempt) -> Ticket {
        let place = self.free.pop().unwrap_or_else(|| {
            self.places.push((0, None));
            (self.places.len() - 1) as u32
        });
        let (serial, held) = &mut self.places[place as usize];
        *serial = serial.wrapping_add(1);
        *held = Some(Box::new(attempt));
        Ticket { place, serial: *serial }
    }

    #[inline]
    pub(super) fn get_mut(&mut self, ticket: Ticket) -> Option<&mut Attempt> {
        let (serial, held) = &mut self.places[ticket.place as usize];
        if *serial == ticket.serial { held.as_deref_mut() } else { None }
    }

    pub(super) fn contains(&self, ticket: Ticket) -> bool {
        let (serial, held) = &self.places[ticket.place as usize];
        *serial == ticket.serial && held.is_some()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Attempt> {
        self.places.iter().filter_map(|(_, held)| held.as_deref())
    }

    #[inline(always)]
    pub(super) fn remove(&mut self, ticket: Ticket) -> Option<Box<Attempt>> {
        self.get_mut(ticket)?;
        let attempt = self.places[ticket.place as usize].1.take();
        self.free.push(ticket.place);
        self.drop_ended_timers();
        attempt
    }

    pub(super) fn len(&self) -> usize {
        self.places.len() - self.free.len()
    }

    /// Schedules what the library has decided for an operation.
    pub(super) fn resume_at(&mut self, ticket: Ticket, next: Reaction, now_ns: u64) {
        if let Some(attempt) = self.get_mut(ticket) {
            attempt.next = next;
            self.set_timer(ticket, Timer::Resume, now_ns + next.pause_ns);
        }
    }

    pub(super) fn set_timer(&mut self, ticket: Ticket, timer: Timer, at_ns: u64) {
        if self.contains(ticket) {
            self.timers.push(Reverse((at_ns, ticket, timer)));
        }
    }

    /// When the next timer is due, in ns.
    #[inline]
    pub(super) fn next_timer_ns(&self) -> Option<u64> {
        self.timers.peek().map(|Reverse((at_ns, ..))| *at_ns)
    }

    /// Takes a timer that is due.
    #[inline]
    pub(super) fn due_timer(&mut self, now_ns: u64) -> Option<(Ticket, Timer)> {
        if self.next_timer_ns()? > now_ns {
            return None;
        }
        let Reverse((_, ticket, timer)) = self.timers.pop()?;
        self.drop_ended_timers();
        Some((ticket, timer))
    }

    #[inline]
    fn drop_ended_timers(&mut self) {
        while self.timers.peek().is_some_and(|Reverse((_, ticket, _))| !self.contains(*ticket)) {
            self.timers.pop();
        }
    }
}
