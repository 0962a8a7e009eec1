//! Evaluates one expectation at the end of the scenario's period.

use rcsim_observe::{ExpectationPosition, Loss};
use rcsim_scenario::{Count, Expectation};

use super::counts::{counted, lost, number_of, seen_often, share, shown, stale};
use super::{Evaluation, Miss, RunEnd, Tally, TimeLimit, TrackedExpectation};
use super::{instant, order, readable, sentence, unobservable};
use crate::clients::answered;

impl TrackedExpectation {
    /// `check` is the id of its entry, unless it is in the list `expect`.
    pub(super) fn new(spec: &Expectation, check: Option<&str>, index: usize) -> TrackedExpectation {
        let events = spec.events().map(|(wanted, _)| wanted);
        TrackedExpectation {
            spec: spec.clone(),
            position: ExpectationPosition { check: check.map(str::to_owned), index },
            label: format!("{}-{}", check.unwrap_or("expect"), index + 1),
            events,
            seen: 0,
            tally: Tally::default(),
            bound: TimeLimit::default(),
            judged: None,
            miss: Miss::Broken,
            checked_ns: None,
            closed: None,
            unknown_losses: None,
            dependence: None,
            known_cause: None,
        }
    }

    pub(super) fn sentence(&self) -> String {
        let sentence = sentence::of(&self.spec);
        match self.checked_ns {
            Some(at_ns) => format!("at {}: {sentence}", readable(at_ns)),
            None => sentence,
        }
    }

    pub(super) fn arm_after_last_fault(&mut self, at_ns: u64) {
        if let Expectation::Eventually { within, of: None, .. } = &self.spec {
            self.bound.disarm();
            self.bound.arm(at_ns + within.as_nanos());
        }
    }

    /// The first write to which it refers, if it is about lost writes.
    pub(super) fn first_loss(&self, end: &RunEnd<'_>) -> Option<Loss> {
        let wanted = self.spec.lost_writes()?;
        let losses = end.ledger.losses().into_iter();
        losses.filter(|loss| wanted.counts(loss)).min_by_key(|loss| loss.noticed_ns)
    }

    /// Evaluates it for the last time.
    pub(super) fn close(&mut self, end: &RunEnd<'_>) -> Evaluation {
        if self.checked_ns.is_none() {
            self.unknown_losses = unobservable::obstacle_to_losses(&self.spec, end.ledger);
            self.tally = end.tally_for(&self.spec);
        }
        self.bound.close(&self.spec, end.world, end.now_ns);
        self.evaluate(end)
    }

    fn evaluate(&self, end: &RunEnd<'_>) -> Evaluation {
        let now = self.checked_ns.unwrap_or(end.now_ns);
        let evaluation = |miss, result| Evaluation { at_ns: now, miss, result };
        let plain = |result| evaluation(Miss::Broken, result);
        if let Some(judged) = &self.judged {
            return evaluation(self.miss, judged.clone());
        }
        match &self.spec {
            Expectation::Eventually { .. } => match self.bound.outcome() {
                None => evaluation(
                    Miss::Unseen,
                    Err("the event that starts the time limit did not happen in time".to_owned()),
                ),
                Some(Ok(seen)) => plain(Ok(seen)),
                Some(Err((at_ns, seen))) => Evaluation { at_ns, miss: Miss::Late, result: Err(seen) },
            },
            Expectation::Event { count, .. } | Expectation::Seen { count, .. } => {
                let miss = if self.seen < count.at_least { Miss::Unseen } else { Miss::Broken };
                evaluation(miss, seen_often(*count, self.seen))
            }
            Expectation::Never { .. } => plain(seen_often(Count::NONE, self.seen)),
            Expectation::Finding(id) => plain(shown(id, end.findings)),
            Expectation::LostAcknowledgedWrites(wanted) => plain(counted(wanted.count, self.tally.number)),
            Expectation::Answered { count, .. } | Expectation::StaleReads { count, .. } => {
                plain(counted(*count, self.tally.number))
            }
            Expectation::Linearizable(wanted) => {
                let consistency = end.consistency.expect("it is judged where something is expected of it");
                let (miss, judged) = order::judge(*wanted, consistency);
                evaluation(miss, judged)
            }
            Expectation::Availability { at_least, .. } => plain(share(self.tally, *at_least)),
            Expectation::Now { .. } | Expectation::Owner { .. } | Expectation::Role { .. } => {
                let judged = instant::judge(&self.spec, end.world, now);
                plain(judged.unwrap_or_else(|| Err("it was not checked".to_owned())))
            }
        }
    }
}

impl RunEnd<'_> {
    /// The operations that an expectation counts.
    fn tally_for(&self, spec: &Expectation) -> Tally {
        match spec {
            Expectation::LostAcknowledgedWrites(wanted) => Tally::of(lost(*wanted, self.ledger)),
            Expectation::Answered { client, .. } | Expectation::Availability { client, .. } => {
                let (number, out_of) = self.answered(client.as_deref());
                Tally { number, out_of }
            }
            Expectation::StaleReads { client, .. } => {
                Tally::of(stale(client.as_deref(), self.clients, self.operations, self.ledger))
            }
            _ => Tally::default(),
        }
    }

    fn answered(&self, client: Option<&str>) -> (u64, u64) {
        let client = number_of(client, self.clients);
        answered(client, self.operations, &self.world.client_failures(self.now_ns))
    }
}
