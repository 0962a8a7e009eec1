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
use super::losses::{Expired, Loss};
use super::reading::{Expiry, Reading};
use super::{Judge, Rerun};
use crate::kinds::Call;
use crate::plan::append_entry;
use crate::result::Failure;

/// Each is an entry that looks at every request.
const MOST_EXPIRED_KEYS: usize = 500;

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
        is_kept.then(|| {
            let found = self.despite_kept_keys(&control, scenario, rerun);
            let mut failure = found.unwrap_or_else(|| control.failure(scenario));
            failure.requests.insert(0, "it also fails if no write is lost, as in this run:".to_owned());
            failure
        })
    }

    /// The outcome without the expiry, if that is neither enough for the failure nor needed for it. One run cannot tell:
    /// a program that also looks at its clock fails in the same way if its keys live longer.
    pub(super) fn despite_kept_keys(
        &self,
        seen: &Reading<'_>,
        scenario: &Scenario,
        rerun: Rerun<'_>,
    ) -> Option<Failure> {
        let Some(Loss::Expiry(keys, expired)) = seen.loss() else { return None };
        let evidence = &seen.evidence;
        (expired.len() <= MOST_EXPIRED_KEYS).then_some(())?;

        let without_faults = Scenario { timeline: self.without_faults.timeline.clone(), ..scenario.clone() };
        let run = rerun(evidence.with_keys_deleted(without_faults, expired)?)?;
        let calls = work_of(run.summary.judgement().applications());
        (run.failures().is_none() && keys.have_other_replies(&calls, &evidence.calm)).then_some(())?;

        let run = rerun(evidence.with_longer_ttls(scenario.clone(), expired)?)?;
        let control = self.read(&run, Expiry::WasPostponed).filter(|it| it.fails_like(seen))?;
        keys.have_other_replies(&control.evidence.calls, &evidence.calls).then(|| {
            let remark =
                (seen.witness(), "came after the key's TTL had ended, but it also fails with a longer TTL");
            let mut requests = seen.requests();
            requests.push(evidence_line(remark, &Secrets::of(&run.summary)));
            requests.extend(control.remark());
            Failure { requests, ..control.failure(scenario) }
        })
    }
}

impl Evidence<'_> {
    /// Deletes each key in place of the fault, or as soon as it is set.
    fn with_keys_deleted(&self, mut scenario: Scenario, expired: &[Expired<'_>]) -> Option<Scenario> {
        let hit = self.calls.iter().find(|call| call.request.fault.is_some())?;
        for Expired { key, setter } in expired {
            let when = match setter.request.sent_ns < self.start_ns {
                true => (hit, RequestMoment::Before),
                false => (setter, RequestMoment::BeforeReply),
            };
            self.add_command(&mut scenario, when, &["DEL", exact_name(key)?])?;
        }
        Some(scenario)
    }

    /// Adds to each TTL the time from the fault to the last reply.
    fn with_longer_ttls(&self, mut scenario: Scenario, expired: &[Expired<'_>]) -> Option<Scenario> {
        let added_ms = (self.last_reply_ns() - self.start_ns).div_ceil(1_000_000);
        for Expired { key, setter } in expired {
            let ttl_ms = setter.ttl_ms()? + added_ms;
            let words = ["PEXPIRE", exact_name(key)?, &ttl_ms.to_string(), "XX"];
            self.add_command(&mut scenario, (setter, RequestMoment::BeforeReply), &words)?;
        }
        Some(scenario)
    }

    /// The second word is the key.
    fn add_command(
        &self,
        scenario: &mut Scenario,
        (call, moment): (&Call<'_>, RequestMoment),
        words: &[&str],
    ) -> Option<()> {
        let number = call.request.number;
        let sender = self
            .applications
            .iter()
            .find(|it| it.requests.get(number).is_some_and(|it| std::ptr::eq(it, call.request)))?;
        let mut when = call.kind(&Secrets::default())?.trigger(&sender.requests, number, moment, false);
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
