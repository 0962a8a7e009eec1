//! Control runs, which show whether a lost write or an expiry has caused a failure.
//!
//! The wire does not show whether a program minds a reply: a clean-up and a check send the same DEL. If the runs show
//! nothing, the finding still depends on the loss, and says that this is unchecked.

use rcsim_report::secrets::Secrets;
use rcsim_scenario::Scenario;

use super::dependence::evidence_line;
use super::evidence::work_of;
use super::expiries::Expired;
use super::key_changes::{have_changed_keys, have_fired};
use super::losses::{Loss, Reach};
use super::reading::{Expiry, Reading};
use super::{Ending, Judge, Observed, Rerun};
use crate::result::{Failure, Outcome};

const NOT_CHECKED: &str = "; no further run could show whether that matters";

/// What the runs with changed keys have shown of an expiry.
enum ExpiryRole {
    Cause,
    /// With the finding that remains.
    NoCause(Box<Failure>),
}

/// What has come of deleting the expired keys in the run without faults.
#[derive(Clone, Copy, PartialEq, Eq)]
enum AfterDeletion {
    /// The program has failed at the same place.
    Fails,
    /// It has got other replies, and has not minded them there.
    Copes,
    /// The keys are gone, and no reply has changed.
    Unnoticed,
}

impl Judge<'_> {
    /// The finding of a run, after the control runs for the loss that it seems to depend on.
    pub(super) fn checked(&self, seen: &Reading<'_>, scenario: &Scenario, rerun: Rerun<'_>) -> Failure {
        let found = match seen.loss() {
            None => Some(seen.failure(scenario)),
            Some(Loss::Writes(keys)) => self.with_kept_writes(seen, keys, scenario, rerun),
            Some(Loss::Expiry(keys, expired)) => {
                self.role_of_expiry(seen, (keys, expired), scenario, rerun).map(|role| match role {
                    ExpiryRole::Cause => seen.failure(scenario),
                    ExpiryRole::NoCause(failure) => *failure,
                })
            }
        };
        // A run that keeps its writes has had these checks itself.
        if found.as_ref().is_some_and(|it| it.outcome == Outcome::WrongResult && !it.keeps_writes)
            && let Some(evidence) = self.evidence_of_timing(seen, scenario, rerun)
        {
            return seen.failure_of_timing(scenario, &evidence);
        }
        found.unwrap_or_else(|| {
            let mut failure = seen.failure(scenario);
            failure.requests.last_mut().into_iter().for_each(|evidence| evidence.push_str(NOT_CHECKED));
            Failure { is_unchecked: true, ..failure }
        })
    }

    /// If the same failure occurs when the fault loses no write, that run is the finding. A real cluster can do all that
    /// it does, so it is judged like any other. `None` if the run shows nothing.
    fn with_kept_writes(
        &self,
        seen: &Reading<'_>,
        keys: &Reach,
        scenario: &Scenario,
        rerun: Rerun<'_>,
    ) -> Option<Failure> {
        let keeping_writes = self.keeping_writes.as_ref()?;
        let run = rerun(keeping_writes.clone())?;
        if has_withstood_faults(&run) {
            return Some(seen.failure(scenario));
        }
        let control = self.read(&run, Expiry::Excuses).filter(|it| it.fails_like(seen))?;
        let is_kept = !matches!(control.loss(), Some(Loss::Writes(_)))
            && (run.summary.judgement().why_losses_are_unknown().is_none()
                || keys.have_other_replies(&control.evidence.calls, &seen.evidence.calls));
        let failure = is_kept.then(|| self.checked(&control, keeping_writes, rerun))?;
        // Its own failover takes time, in which the same key can expire instead.
        (control.loss().is_none() || failure.outcome != Outcome::Depends)
            .then_some(Failure { keeps_writes: true, ..failure })
    }

    /// `None` if the runs show nothing.
    fn role_of_expiry(
        &self,
        seen: &Reading<'_>,
        (keys, expired): (&Reach, &[Expired<'_>]),
        scenario: &Scenario,
        rerun: Rerun<'_>,
    ) -> Option<ExpiryRole> {
        let evidence = &seen.evidence;
        let with_longer_ttls = evidence.with_longer_ttls(scenario.clone(), expired)?;
        let longer = rerun(with_longer_ttls.clone())?;
        if has_withstood_faults(&longer) {
            return Some(ExpiryRole::Cause);
        }
        let control = self.read(&longer, Expiry::IsIgnored)?;
        let calls = &control.evidence.calls;
        let is_ttl_shown = keys.may_have_shown_new_ttl(calls, [&evidence.calm, &evidence.calls]);
        // A request that came too late for its key, and was sent again, may now run twice and get the same reply.
        let has_new_resend = control.evidence.has_run_twice() && !evidence.has_run_twice();
        let may_blame_resend = evidence.has_run_twice() && !expired.iter().any(Expired::was_never_there);
        let is_cause = if !has_new_resend && !keys.have_other_replies(calls, &evidence.calls) {
            let changes = &with_longer_ttls.timeline[scenario.timeline.len()..];
            let have_worked = if may_blame_resend { have_fired } else { have_changed_keys };
            (have_worked(changes, &longer.summary) && control.fails_like(seen)).then_some(false)?
        } else if evidence.is_held_up() && !control.fails_like(seen) {
            true
        } else if may_blame_resend && control.fails_like(seen) && !is_ttl_shown {
            false
        } else {
            // A longer TTL can itself fail a program, which may look at the TTL or its clock, or wait for the expiry.
            match self.after_deletion(seen, (keys, expired), scenario, rerun)? {
                AfterDeletion::Fails => true,
                AfterDeletion::Unnoticed if evidence.is_held_up() && !evidence.has_failed_request() => {
                    return None;
                }
                _ if is_ttl_shown || has_new_resend => return None,
                AfterDeletion::Copes | AfterDeletion::Unnoticed => false,
            }
        };
        Some(match is_cause {
            true => ExpiryRole::Cause,
            false => ExpiryRole::NoCause(Box::new(self.despite_expiry(seen, &control, scenario)?)),
        })
    }

    /// `None` if a key may not have been deleted.
    fn after_deletion(
        &self,
        seen: &Reading<'_>,
        (keys, expired): (&Reach, &[Expired<'_>]),
        scenario: &Scenario,
        rerun: Rerun<'_>,
    ) -> Option<AfterDeletion> {
        let calm = Scenario { timeline: self.without_faults.timeline.clone(), ..scenario.clone() };
        let deleting = seen.evidence.with_keys_deleted(calm, expired)?;
        let run = rerun(deleting.clone())?;
        let deletions = &deleting.timeline[self.without_faults.timeline.len()..];
        if seen.may_recur_in(&run) {
            Some(AfterDeletion::Fails)
        } else if keys
            .have_other_replies(&work_of(run.summary.judgement().applications()), &seen.evidence.calm)
        {
            have_fired(deletions, &run.summary).then_some(AfterDeletion::Copes)
        } else {
            have_changed_keys(deletions, &run.summary).then_some(AfterDeletion::Unnoticed)
        }
    }

    /// `control` is the run with longer TTLs.
    fn despite_expiry(
        &self,
        seen: &Reading<'_>,
        control: &Reading<'_>,
        scenario: &Scenario,
    ) -> Option<Failure> {
        if !seen.evidence.is_held_up() {
            return Some(self.read(seen.run, Expiry::IsIgnored)?.failure(scenario));
        }
        let remark =
            (seen.witness(), "came after the key's TTL had ended, but it also fails with a longer TTL");
        let mut requests = seen.requests();
        requests.push(evidence_line(remark, &Secrets::of(&seen.run.summary)));
        requests.extend(control.remark());
        Some(Failure { requests, line: seen.failure(scenario).line, ..control.failure(scenario) })
    }
}

fn has_withstood_faults(run: &Observed) -> bool {
    run.ending == Ending::Passed && run.has_met_faults()
}
