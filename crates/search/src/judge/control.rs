//! Control runs, which show whether a lost write or an expiry has caused a failure.
//!
//! The wire does not show whether a program minds a reply: a clean-up and a check send the same DEL.

use rcsim_observe::request::CUT_MARK;
use rcsim_protocol::key_slot;
use rcsim_report::secrets::Secrets;
use rcsim_scenario::{RequestMoment, Scenario};
use serde_json::json;

use super::dependence::evidence_line;
use super::evidence::{Evidence, work_of};
use super::expiries::Expired;
use super::losses::{Loss, Reach};
use super::reading::{Expiry, Reading};
use super::{Ending, Judge, Rerun};
use crate::kinds::Call;
use crate::plan::append_entry;
use crate::result::{Failure, Outcome};

/// Each is an entry that looks at every request.
const MOST_EXPIRED_KEYS: usize = 500;
const NOT_CHECKED: &str = "; further runs could not show whether that matters";

impl Judge<'_> {
    /// If the same failure occurs when the fault loses no write, that run is the finding. A real cluster can do all that
    /// it does, so it is judged like any other.
    pub(super) fn despite_kept_writes(&self, seen: &Reading<'_>, rerun: Rerun<'_>) -> Option<Failure> {
        let Some(Loss::Writes(keys)) = seen.loss() else { return None };
        let scenario = self.keeping_writes.as_ref()?;
        let run = rerun(scenario.clone())?;
        let control = self.read(&run, Expiry::Excuses).filter(|it| it.fails_like(seen))?;
        let is_kept = !matches!(control.loss(), Some(Loss::Writes(_)))
            && (run.summary.judgement().why_losses_are_unknown().is_none()
                || keys.have_other_replies(&control.evidence.calls, &seen.evidence.calls));
        let mut failure = is_kept.then(|| self.with_checked_expiry(&control, scenario, rerun))?;
        // Its own failover takes time, in which the same key can expire instead.
        (control.loss().is_none() || failure.outcome != Outcome::Depends).then_some(())?;
        failure.requests.insert(0, "it also fails if no write is lost, as in this run:".to_owned());
        Some(failure)
    }

    /// The finding of a run, after the control runs for an expiry that it seems to depend on.
    pub(super) fn with_checked_expiry(
        &self,
        seen: &Reading<'_>,
        scenario: &Scenario,
        rerun: Rerun<'_>,
    ) -> Failure {
        let mut failure = seen.failure(scenario);
        let Some(Loss::Expiry(keys, expired)) = seen.loss() else { return failure };
        let evidence = &seen.evidence;
        let longer = evidence.with_longer_ttls(scenario.clone(), expired).and_then(&mut *rerun);
        if longer.as_ref().is_some_and(|it| it.ending == Ending::Passed && it.has_met_faults()) {
            return failure;
        }
        if !evidence.is_held_up() {
            return self.read(seen.run, Expiry::IsIgnored).map_or(failure, |it| it.failure(scenario));
        }
        let control = longer.as_ref().and_then(|it| self.read(it, Expiry::IsIgnored));
        let control = control.filter(|it| keys.have_other_replies(&it.evidence.calls, &evidence.calls));
        let is_cause = control.as_ref().and_then(|control| match control.fails_like(seen) {
            // A program that also looks at its clock fails in the same way if its keys live longer.
            true => self.fails_by_deletion(seen, (keys, expired), scenario, rerun),
            false => Some(true),
        });
        match (is_cause, control) {
            (Some(false), Some(control)) => {
                let remark = (
                    seen.witness(),
                    "came after the key's TTL had ended, but it also fails with a longer TTL",
                );
                let mut requests = seen.requests();
                requests.push(evidence_line(remark, &Secrets::of(&seen.run.summary)));
                requests.extend(control.remark());
                Failure { requests, line: failure.line, ..control.failure(scenario) }
            }
            (Some(_), _) => failure,
            (None, _) => {
                failure.requests.last_mut().into_iter().for_each(|it| it.push_str(NOT_CHECKED));
                failure
            }
        }
    }

    /// Whether the loss of the keys is enough for the failure, without any fault; `None` if the run does not show that.
    fn fails_by_deletion(
        &self,
        seen: &Reading<'_>,
        (keys, expired): (&Reach, &[Expired<'_>]),
        scenario: &Scenario,
        rerun: Rerun<'_>,
    ) -> Option<bool> {
        let without_faults = Scenario { timeline: self.without_faults.timeline.clone(), ..scenario.clone() };
        let run = rerun(seen.evidence.with_keys_deleted(without_faults, expired)?)?;
        let calls = work_of(run.summary.judgement().applications());
        keys.have_other_replies(&calls, &seen.evidence.calm).then(|| seen.may_recur_in(&run))
    }
}

impl Evidence<'_> {
    /// Deletes each key after the last request that it has outlived.
    fn with_keys_deleted(&self, mut scenario: Scenario, expired: &[Expired<'_>]) -> Option<Scenario> {
        for Expired { key, setter, end_ns } in expired {
            let is_in_life = |call: &&Call<'_>| {
                call.request.sent_ns > setter.request.sent_ns
                    && call.request.ended_ns.is_some_and(|ns| ns <= *end_ns)
                    && call.has_result()
                    && call.kind(&Secrets::default()).is_some()
            };
            let last = self.calls.iter().rfind(is_in_life).unwrap_or(setter);
            self.add_command(&mut scenario, last, &["DEL", exact_name(key)?])?;
        }
        Some(scenario)
    }

    /// Adds to each TTL the time from the fault to the last reply.
    fn with_longer_ttls(&self, mut scenario: Scenario, expired: &[Expired<'_>]) -> Option<Scenario> {
        (expired.len() <= MOST_EXPIRED_KEYS).then_some(())?;
        let added_ms = (self.last_reply_ns() - self.start_ns).div_ceil(1_000_000);
        for Expired { key, setter, .. } in expired {
            let ttl_ms = setter.ttl_ms()? + added_ms;
            let words = ["PEXPIRE", exact_name(key)?, &ttl_ms.to_string(), "XX"];
            self.add_command(&mut scenario, setter, &words)?;
        }
        Some(scenario)
    }

    /// It runs before the reply to `call`. The second word is the key.
    fn add_command(&self, scenario: &mut Scenario, call: &Call<'_>, words: &[&str]) -> Option<()> {
        let number = call.request.number;
        let sender = self
            .applications
            .iter()
            .find(|it| it.requests.get(number).is_some_and(|it| std::ptr::eq(it, call.request)))?;
        let mut when = call.kind(&Secrets::default())?.trigger(
            &sender.requests,
            number,
            RequestMoment::BeforeReply,
            false,
        );
        when["host"] = sender.name.clone().into();
        let command =
            json!({ "node": format!("master-of:{}", key_slot(words[1].as_bytes())), "argv": words });
        append_entry(scenario, "control", json!({ "when": when, "must-fire": false, "command": command }))
    }
}

/// `None` if the record has only a part of the key, or a scenario cannot name it.
fn exact_name(key: &[u8]) -> Option<&str> {
    str::from_utf8(key).ok().filter(|name| !name.ends_with(CUT_MARK))
}
