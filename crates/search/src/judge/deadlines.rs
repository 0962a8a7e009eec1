//! Whether a program has only run out of time while its client was retrying.
//!
//! The wire does not show whether a client has given up or would have retried once more, so a further run has to.

use rcsim_observe::summary::Millis;
use rcsim_scenario::{ActionKind, RequestMoment, Scenario, Span};

use super::evidence::Evidence;
use super::losses::slot_of;
use super::reading::{Expiry, Reading};
use super::{Judge, Observed, Rerun, SHORTEST_DELAY_NS};
use crate::fault::Fault;
use crate::kinds::Call;
use crate::plan::outage;

/// How much the same wait varies between two runs in real time, in ns.
const JITTER_NS: u64 = 50_000_000;

/// The request at which a node has gone down.
struct Hit<'a> {
    call: &'a Call<'a>,
    moment: RequestMoment,
    /// The kind of outage that it has not met.
    other: Fault,
}

impl Judge<'_> {
    /// The evidence that the failure also occurs if the node only stands still, as long as the client was retrying.
    pub(super) fn evidence_of_freeze(
        &self,
        seen: &Reading<'_>,
        scenario: &Scenario,
        rerun: Rerun<'_>,
    ) -> Option<String> {
        let evidence = &seen.evidence;
        let hit = Hit::of(seen).filter(|it| it.other == Fault::Freeze && !evidence.has_run_twice())?;
        let retried_ns = hit.time_of_retries_ns(evidence.ends_of_failed_attempts_ns())?;
        let length = Span::from_millis(retried_ns.div_ceil(1_000_000)).min(outage(scenario));
        let run = self.with_other_outage(seen, (&hit, length), scenario, rerun)?;
        let judge = self.of_control(hit.other);
        let control = judge.read(&run, Expiry::IsIgnored).filter(|it| it.fails_like(seen))?.evidence;
        (control.still_waiting().is_some() && !control.has_new_failed_request() && !control.has_run_twice())
            .then(|| format!("it also fails, without an error, if the node only stands still for {length}"))
    }

    /// The same for a client whose own timeout turns a freeze into errors. A program that swallows an error fails
    /// when that comes, which differs between two kinds of outage; a deadline comes at the same time in both.
    pub(super) fn evidence_of_deadline(
        &self,
        seen: &Reading<'_>,
        scenario: &Scenario,
        rerun: Rerun<'_>,
    ) -> Option<String> {
        let (hit, length) = (Hit::of(seen)?, outage(scenario));
        let waited_ns = wait_ns(seen).filter(|ns| ns / 1_000_000 <= length.as_millis())?;
        self.may_still_retry(seen, &hit, waited_ns).then_some(())?;
        let run = self.with_other_outage(seen, (&hit, length), scenario, rerun)?;
        let judge = self.of_control(hit.other);
        let control = judge.read(&run, Expiry::IsIgnored).filter(|it| it.fails_like(seen))?;
        let margin_ns = if self.can_pause { SHORTEST_DELAY_NS } else { JITTER_NS };
        (wait_ns(&control)?.abs_diff(waited_ns) <= margin_ns).then(|| {
            "it fails at the same time whether the node dies or stands still, and may still have been retrying"
                .to_owned()
        })
    }

    /// In real time the record has no refused connections. What is left to see is that a client asks for the slot map,
    /// and a client that does not is given the time until there is a master again.
    fn may_still_retry(&self, seen: &Reading<'_>, hit: &Hit<'_>, waited_ns: u64) -> bool {
        let (evidence, failed_ns, is_real_time) = (&seen.evidence, failure_ns(seen), !self.can_pause);
        let mut ends_ns = evidence.ends_of_failed_attempts_ns();
        ends_ns.extend(evidence.ends_of_waits_ns(hit.call).map(|ns| ns.unwrap_or(failed_ns)));
        if ends_ns.first().is_none_or(|ns| hit.is_served_after(evidence, *ns)) {
            return false;
        }
        ends_ns.extend(evidence.times_of_asking_for_slots_ns().filter(|_| is_real_time));
        let lacks_master = seen
            .run
            .summary
            .failovers
            .iter()
            .any(|it| it.promoted_ms.or(it.back_ms).is_none_or(|at| at > Millis::from_ns(failed_ns)));
        hit.time_of_retries_ns(ends_ns) >= Some(waited_ns) || is_real_time && lacks_master
    }

    fn with_other_outage(
        &self,
        seen: &Reading<'_>,
        (hit, length): (&Hit<'_>, Span),
        scenario: &Scenario,
        rerun: Rerun<'_>,
    ) -> Option<Observed> {
        let mut entry = hit.other.actions(length).pop()?;
        entry["when"] = hit.call.trigger(seen.evidence.sender_of(hit.call)?, hit.moment)?;
        rerun(self.with_only(scenario.clone(), hit.other, entry)?)
    }
}

impl<'a> Hit<'a> {
    fn of(seen: &'a Reading<'a>) -> Option<Hit<'a>> {
        seen.evidence.calls.iter().find_map(|call| {
            let (moment, other) =
                match seen.run.summary.faults.get(call.request.fault? as usize)?.action_kind()? {
                    ActionKind::Crash => (RequestMoment::Before, Fault::Freeze),
                    ActionKind::LoseWrite => (RequestMoment::After, Fault::Freeze),
                    ActionKind::Pause if seen.evidence.faults == [Fault::Freeze] => {
                        (RequestMoment::Before, Fault::Crash)
                    }
                    _ => return None,
                };
            Some(Hit { call, moment, other })
        })
    }

    /// How long after it the client may have been retrying, whose attempts have ended at these times, in order.
    fn time_of_retries_ns(&self, ends_ns: impl IntoIterator<Item = u64>) -> Option<u64> {
        let ends_ns = Vec::from_iter(ends_ns);
        let back_off_ns = ends_ns.windows(2).map(|pair| pair[1] - pair[0]).max()?;
        Some(ends_ns.last()?.saturating_sub(self.call.request.sent_ns) + 2 * back_off_ns)
    }

    fn is_served_after(&self, evidence: &Evidence<'_>, ns: u64) -> bool {
        let mut later = evidence.calls.iter().filter(|it| it.request.ended_ns > Some(ns));
        later.any(|it| it.is_answered() && slot_of(it) == slot_of(self.call))
    }
}

/// The time from the outage to the failure. `None` if more than time has gone wrong: a write has run twice, or a
/// timeout has closed a connection just before the failure, which does not name it.
fn wait_ns(run: &Reading<'_>) -> Option<u64> {
    let failed_ns = failure_ns(run);
    let just_before = failed_ns.saturating_sub(SHORTEST_DELAY_NS)..=failed_ns;
    if run.evidence.has_run_twice()
        || run.evidence.times_of_giving_up_ns().any(|ns| just_before.contains(&ns))
    {
        return None;
    }
    failed_ns.checked_sub(Hit::of(run)?.call.request.sent_ns)
}

/// A run without programs ends with the failure.
fn failure_ns(run: &Reading<'_>) -> u64 {
    let summary = &run.run.summary;
    let last_end_ns = || summary.programs.iter().filter_map(|it| Some(it.ended?.at_ns)).max();
    run.evidence.failed_ns.or_else(last_end_ns).unwrap_or(summary.sim_ns)
}
