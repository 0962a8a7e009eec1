//! Turns the answers of all expectations into results, each with its evidence, and into findings.

use std::mem::take;

use rcsim_observe::summary::ExpectationResult;
use rcsim_observe::{Examined, ExpectationOutcome, FaultLedger, Finding, Subject, Unjudged};

use super::evaluation::Answer;
use super::miss::{Miss, MissedExpectation};
use super::{Expectations, Judged, Progress, REPLY_ID, RunEnd, TrackedExpectation};
use super::{cut_short, exec, shortfall, unobservable};

/// The results of all expectations of a run.
#[derive(Default)]
pub(crate) struct ExpectationResults {
    /// One entry for each expectation.
    pub(crate) results: Vec<ExpectationResult>,
    pub(crate) missed: Vec<MissedExpectation>,
    pub(crate) unjudged: Vec<Unjudged>,
    /// Whether one of `unjudged` keeps the run from passing.
    pub(crate) is_inconclusive: bool,
    /// Whether an expectation had nothing to check.
    pub(crate) has_empty_test: bool,
    /// The first `check` entry of the user that had to run and never did.
    pub(crate) unreached_entry: Option<String>,
    /// Whether an expectation that was met speaks of [`RunEnd::lasting_outage`].
    pub(crate) expects_outage: bool,
    /// Whether one accepts that a master is not replaced.
    pub(crate) accepts_no_failover: bool,
}

/// Why a miss does not count, given whether more time could have undone it.
pub(super) type MissExcuse<'a> = &'a dyn Fn(bool) -> Option<String>;

impl Expectations {
    /// Returns all results. It follows [`Expectations::evaluate`].
    pub(crate) fn finish(self, end: &RunEnd<'_>) -> ExpectationResults {
        let mut all = ExpectationResults::default();
        // Without that entry the run was not the one that the scenario describes, so no miss counts.
        let derailed = unobservable::stalled_entry(end).map(|(id, reason)| {
            let derailed = format!("{id} never started, because {reason}");
            all.add_stalled(&id, reason, end.faults, &|id| {
                end.world.plan().entry(id).is_some_and(|it| it.origin.is_drawn())
            });
            derailed
        });
        let excuse = |is_open: bool| {
            let abort = if is_open { self.abort } else { None };
            derailed.clone().or(abort.map(str::to_owned))
        };
        for item in self.items {
            all.add_item(item, &excuse, end);
        }
        exec::judge(end, &mut all);
        self.audits.finish(end.world, end.now_ns, &excuse, &mut all);
        for reply in self.replies {
            all.add_reply(reply, &excuse, end);
        }
        let mut checks = (0..).zip(end.world.plan().iter()).filter(|(_, entry)| entry.checks().is_some());
        let unreached = checks.find(|(index, entry)| {
            entry.must_fire && !entry.origin.is_drawn() && !self.reached_checks.contains(index)
        });
        all.unreached_entry = unreached.map(|(_, entry)| entry.id.clone());
        all
    }
}

impl ExpectationResults {
    /// Moves the misses to the findings, and returns the results and the reasons for those that are open.
    pub(crate) fn take_into(
        &mut self,
        findings: &mut Vec<Finding>,
    ) -> (Vec<ExpectationResult>, Vec<Unjudged>) {
        findings.extend(MissedExpectation::into_findings(take(&mut self.missed)));
        (take(&mut self.results), take(&mut self.unjudged))
    }

    fn add_item(&mut self, item: TrackedExpectation, excuse: MissExcuse<'_>, end: &RunEnd<'_>) {
        let text = item.sentence();
        let obstacle = unobservable::obstacle_to_expectation(&item.spec, item.seen, end);
        if let Some(reason) = obstacle.or(item.unknown_losses.map(str::to_owned)) {
            return self.add_unjudged(&item.label, text, reason);
        }
        let examined = match item.evidence() {
            Ok(examined) => examined,
            Err(lack) => return self.add_empty(&item.label, text, lack.to_owned()),
        };
        let (miss, seen) = match item.answer.clone().expect("each expectation has been evaluated") {
            Answer::Missed(miss, seen) => (miss, seen),
            Answer::CutShort(reason) => return self.add_unjudged(&item.label, text, reason),
            Answer::Held(seen) => {
                self.expects_outage |= end.lasting_outage.is_some_and(|outage| item.expects(outage));
                self.accepts_no_failover |= item.accepts_no_failover();
                return self.add_met(text, seen, examined);
            }
        };
        let is_open =
            item.checked_ns.is_none() && cut_short::may_still_hold(&item.spec, miss, item.tally.number);
        if let Some(reason) = excuse(is_open) {
            return self.add_unjudged(&item.label, text, reason);
        }
        if let Some(cause) = item.known_cause {
            return self.add_spoilt(&item.label, text, cause);
        }
        let id = format!("{}{}", item.label, miss.suffix());
        let mut found = MissedExpectation::new(id, item.missed_ns(end.now_ns), &text, &seen, miss);
        if let Some(loss) = item.first_loss(end) {
            let limit = item.spec.lost_writes().and_then(|it| it.count.at_most);
            found.trace_to(
                &loss,
                limit.is_some_and(|most| (1..item.tally.number - item.lost_data_keys).contains(&most)),
            );
        }
        found.describe(shortfall::of(&item, &seen));
        found.finding.facts.expectation = Some(item.position);
        self.add_missed(text, seen, examined, found);
    }

    fn add_reply(&mut self, reply: Judged, excuse: MissExcuse<'_>, end: &RunEnd<'_>) {
        let Judged {
            entry, text, at_ns, ended_ns, verdict, known_cause, shortfall, progress, subject, ..
        } = reply;
        let examined = Examined::one(subject);
        let seen = match verdict {
            Ok(seen) => return self.add_met(text, seen, examined),
            Err(seen) => seen,
        };
        if let Some(reason) = excuse(ended_ns == end.now_ns) {
            return self.add_unjudged(REPLY_ID, text, reason);
        }
        // A drawn step fails to begin only if the servers have failed to do something.
        let is_drawn = end.world.plan().entry(&entry).is_some_and(|it| it.origin.is_drawn());
        match (progress, known_cause) {
            (_, Some(cause)) => self.add_spoilt(REPLY_ID, text, cause),
            (Progress::Unstarted, _) if !is_drawn || end.has_fixed_end => {
                self.add_empty(REPLY_ID, text, seen)
            }
            (Progress::Unfinished, _) if end.has_fixed_end && ended_ns == end.now_ns => {
                self.add_unjudged(REPLY_ID, text, format!("the run ended before {entry} did"));
            }
            _ => {
                let mut found =
                    MissedExpectation::new(REPLY_ID.to_owned(), at_ns, &text, &seen, Miss::Broken);
                found.finding.facts.entry = Some(entry);
                found.finding.facts.shortfall = shortfall;
                self.add_missed(text, seen, examined, found);
            }
        }
    }

    pub(super) fn add_met(&mut self, text: String, seen: String, examined: Examined) {
        self.results.push(ExpectationResult { text, outcome: ExpectationOutcome::Met(examined), seen });
    }

    pub(super) fn add_missed(
        &mut self,
        text: String,
        seen: String,
        examined: Examined,
        missed: MissedExpectation,
    ) {
        let outcome = match missed.miss {
            Miss::Broken | Miss::Late => ExpectationOutcome::Missed(examined),
            Miss::Unseen => ExpectationOutcome::NothingToCheck,
            Miss::Undecided => ExpectationOutcome::CutShort,
        };
        self.results.push(ExpectationResult { text, outcome, seen });
        self.missed.push(missed);
    }

    /// Adds an expectation about a program that has begun.
    pub(super) fn add_program_met(&mut self, text: String, seen: String) {
        self.add_met(text, seen, Examined::one(Subject::Programs));
    }

    /// An empty test is no finding, or shrinking would remove what the expectation is about.
    fn add_empty(&mut self, id: &str, text: String, reason: String) {
        self.has_empty_test = true;
        self.add_open(id, text, reason, ExpectationOutcome::NothingToCheck);
    }

    pub(super) fn add_unjudged(&mut self, id: &str, text: String, reason: String) {
        self.is_inconclusive = true;
        self.add_spoilt(id, text, reason);
    }

    /// Reports an entry whose trigger may have come unseen. A drawn plan is complete without it, because many of its
    /// triggers never fire. But if no drawn entry has started, as may happen after shrinking, the plan was not tried.
    pub(super) fn add_stalled(
        &mut self,
        id: &str,
        reason: String,
        faults: &[FaultLedger],
        is_drawn: &dyn Fn(&str) -> bool,
    ) {
        let is_tried = faults.iter().any(|it| is_drawn(&it.id) && !it.executions.is_empty());
        self.is_inconclusive |= !(is_drawn(id) && is_tried);
        self.add_spoilt(id, format!("the trigger of {id} fires"), reason);
    }

    /// Like an invariant that was not judged, it is reported and does not change the verdict.
    pub(super) fn add_spoilt(&mut self, id: &str, text: String, reason: String) {
        self.add_open(id, text, reason, ExpectationOutcome::CutShort);
    }

    fn add_open(&mut self, id: &str, text: String, reason: String, outcome: ExpectationOutcome) {
        let seen = format!("not checked: {reason}");
        self.unjudged.push(Unjudged::new(id, &text, reason));
        self.results.push(ExpectationResult { text, outcome, seen });
    }
}
