//! Decides when operations start, and counts those that were due but could not start.
//!
//! An operation counts as unanswered if it was due and could not start because of operations that failed or outlasted
//! the client's patience: its user got nothing. A client that does not catch up on lost time
//! reports such operations when it continues ([`ClientEffect::Skipped`]); those still waiting are in
//! [`Client::unanswered`].

use std::sync::Arc;

use super::attempts::Attempt;
use super::{Client, ClientContext};
use crate::exchange::{ClientEffect, ClientEffects, FailureReason, Unanswered};
use crate::setup::OperationPace;

/// The reason for operations that were due while the client process was stopped.
fn stopped() -> FailureReason {
    FailureReason { why: "the client was paused".into(), asked: None, since_ns: 0 }
}

/// The schedule of a client.
#[derive(Clone, Debug, Default)]
pub(super) struct Pacing {
    /// When the client started, in ns.
    began_ns: u64,
    /// When the next operation is due; `None` until the client may start to work.
    due_ns: Option<u64>,
    /// How many operations of the present burst have not started yet.
    burst_left: u32,
    /// Why there is no slot map yet, and since when this is the reason, in ns.
    no_map: Option<(Arc<str>, u64)>,
    /// When the client process continued after a pause, in ns.
    resumed_ns: Option<u64>,
}

impl Pacing {
    pub(super) fn begin(&mut self, now_ns: u64) {
        self.began_ns = now_ns;
    }

    /// When the next operation is due, in ns.
    pub(super) fn due_ns(&self) -> Option<u64> {
        self.due_ns
    }

    /// Notes that a node had no slot map to offer.
    pub(super) fn wait_for_map(&mut self, why: &str, now_ns: u64) {
        if self.due_ns.is_none() && self.no_map.as_ref().is_none_or(|(known, _)| **known != *why) {
            self.no_map = Some((why.into(), now_ns));
        }
    }

    fn map_failure(&self) -> FailureReason {
        let (why, since_ns) =
            self.no_map.as_ref().map_or(("no answer", 0), |(why, since_ns)| (why, *since_ns));
        FailureReason { why: format!("no slot map: {why}").into(), asked: None, since_ns }
    }
}

impl OperationPace {
    /// How many operations have been due since `due_ns` and waited longer than the client's patience at `now_ns`.
    fn overdue(&self, due_ns: u64, now_ns: u64) -> u64 {
        match now_ns.checked_sub(due_ns + self.patience_ns) {
            Some(late_ns) if self.interval_ns > 0 => {
                (late_ns / self.interval_ns + 1) * u64::from(self.burst.max(1))
            }
            _ => 0,
        }
    }

    /// The number of operations that have been due since `due_ns`, without the first ones, which start at `now_ns`.
    fn missed(&self, due_ns: u64, now_ns: u64) -> u64 {
        let beats = now_ns.saturating_sub(due_ns).checked_div(self.interval_ns).unwrap_or(0);
        beats * u64::from(self.burst.max(1))
    }

    fn is_overdue(&self, since_ns: u64, now_ns: u64) -> bool {
        since_ns + self.patience_ns <= now_ns
    }
}

impl Client {
    /// Notes that the client process continues after a pause. The inputs that arrived meanwhile follow.
    pub fn resumed(&mut self, now_ns: u64) {
        self.pacing.resumed_ns = Some(now_ns);
    }

    /// The operations that are overdue: those without a reply, and those that could not start because of them.
    pub fn unanswered(&self, now_ns: u64) -> Vec<Unanswered> {
        let pace = &self.setup.pace;
        let hanging = self.attempts.iter().filter_map(|attempt| {
            let since_ns = attempt.invoked_ns.filter(|since| since + pace.patience_ns <= now_ns)?;
            Some(Unanswered { count: 1, is_sent: true, since_ns, failure: attempt.waits_for() })
        });
        let mut found: Vec<Unanswered> = hanging.collect();
        let since_ns = self.pacing.due_ns.unwrap_or(self.pacing.began_ns);
        let mut count = pace.overdue(since_ns, now_ns);
        if self.pacing.due_ns.is_none() && since_ns + pace.patience_ns <= now_ns {
            // A closed loop without a slot map waits to start its first operation.
            count = count.max(1);
        }
        if count > 0 {
            let oldest = self.attempts.iter().min_by_key(|attempt| attempt.invoked_ns.unwrap_or(u64::MAX));
            let failure = match self.pacing.due_ns {
                None => self.pacing.map_failure(),
                Some(_) => oldest.map_or_else(stopped, Attempt::waits_for),
            };
            found.push(Unanswered { count, is_sent: false, since_ns, failure });
        }
        found
    }

    /// Starts the schedule. Clients that start together get a random offset, to stay out of step.
    pub(super) fn start_working(&mut self, turn: &mut ClientContext<'_, impl ClientEffects>) {
        if self.pacing.due_ns.is_some() {
            return;
        }
        let pace = &self.setup.pace;
        if pace.due_from_start {
            let since_ns = self.pacing.began_ns;
            turn.skip(since_ns, pace.overdue(since_ns, turn.now_ns), || self.pacing.map_failure());
        }
        let phase_us = u32::try_from(pace.interval_ns / 1000).unwrap_or(u32::MAX);
        self.pacing.due_ns = Some(turn.now_ns + u64::from((turn.draw)(phase_us.max(1))) * 1000);
        self.pacing.burst_left = pace.burst.max(1);
    }

    /// Starts the operations that are due, up to the concurrency limit.
    pub(super) fn start_due(&mut self, turn: &mut ClientContext<'_, impl ClientEffects>) {
        while let Some(due_ns) = self.pacing.due_ns.filter(|due| *due <= turn.now_ns && self.has_room()) {
            self.pacing.burst_left -= 1;
            if self.pacing.burst_left == 0 {
                self.pacing.due_ns = Some(self.next_due_ns(due_ns, turn));
                self.pacing.burst_left = self.setup.pace.burst.max(1);
            }
            let plan = self.workload.next(turn.now_ns, turn.draw);
            let ticket = self.attempts.add(Attempt::new(plan));
            self.send(ticket, turn);
        }
    }

    /// When the next operation is due, after one that was due at `due_ns` and starts now.
    fn next_due_ns(&self, due_ns: u64, turn: &mut ClientContext<'_, impl ClientEffects>) -> u64 {
        let pace = &self.setup.pace;
        if pace.interval_ns == 0 {
            // Without an interval, the next operation starts as soon as the previous one ends.
            return turn.now_ns;
        }
        let is_late = !pace.open && turn.now_ns - due_ns >= pace.interval_ns;
        if !is_late {
            return due_ns + pace.interval_ns;
        }
        if pace.is_overdue(due_ns, turn.now_ns) {
            turn.skip(due_ns, pace.missed(due_ns, turn.now_ns), stopped);
        }
        turn.now_ns + pace.interval_ns
    }

    pub(super) fn has_room(&self) -> bool {
        self.attempts.len() < self.setup.pace.concurrency.max(1) as usize
    }

    /// Handles the end of an operation. Unless it is an open loop, the client pauses, and skips what was due
    /// meanwhile.
    pub(super) fn rest_after(
        &mut self,
        ended: &Attempt,
        has_failed: bool,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let Some(due_ns) = self.pacing.due_ns else { return };
        if self.setup.pace.open {
            return;
        }
        let thought_ns = turn.now_ns + self.setup.pace.think_ns;
        if due_ns < thought_ns {
            let missed = self.setup.pace.missed(due_ns, turn.now_ns);
            if missed > 0
                && let Some(failure) = self.held_up_by(ended, has_failed, due_ns, turn.now_ns)
            {
                turn.skip(due_ns, missed, || failure);
            }
            self.pacing.due_ns = Some(thought_ns);
        }
    }

    /// The reason for the beats missed since `due_ns`. `None` if the client is merely slower than its rate.
    fn held_up_by(
        &self,
        ended: &Attempt,
        has_failed: bool,
        due_ns: u64,
        now_ns: u64,
    ) -> Option<FailureReason> {
        let pace = &self.setup.pace;
        let is_overdue =
            |attempt: &&Attempt| attempt.invoked_ns.is_some_and(|at| pace.is_overdue(at, now_ns));
        if self.pacing.resumed_ns == Some(now_ns) {
            pace.is_overdue(due_ns, now_ns).then(stopped)
        } else if has_failed || is_overdue(&ended) || pace.is_overdue(due_ns, now_ns) {
            Some(ended.waits_for())
        } else {
            self.attempts.iter().find(is_overdue).map(Attempt::waits_for)
        }
    }
}

impl<E: ClientEffects> ClientContext<'_, E> {
    /// Reports operations that were due and are skipped.
    fn skip(&mut self, since_ns: u64, count: u64, failure: impl FnOnce() -> FailureReason) {
        if count > 0 {
            let skipped = Unanswered { count, is_sent: false, since_ns, failure: failure() };
            self.effects.push(ClientEffect::Skipped(skipped));
        }
    }
}
