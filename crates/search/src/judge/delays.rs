//! Whether a failure needs only that time passes, as that of a rate limiter's test does if its window ends.

use rcsim_observe::Application;
use rcsim_report::secrets::Secrets;
use rcsim_scenario::{Scenario, Span};
use serde_json::json;

use super::evidence::{Evidence, work_of};
use super::losses::Loss;
use super::reading::{Expiry, Reading};
use super::{Judge, Rerun};
use crate::fault::Fault;
use crate::kinds::Call;
use crate::plan::append_entry;

/// Latency alone varies by less, in ns.
const SHORTEST_DELAY_NS: u64 = 10_000_000;

impl Judge<'_> {
    /// The evidence that a failure depends on timing, if it does.
    pub(super) fn evidence_of_timing(
        &self,
        seen: &Reading<'_>,
        scenario: &Scenario,
        rerun: Rerun<'_>,
    ) -> Option<String> {
        let (evidence, has_run_twice) = (&seen.evidence, seen.evidence.has_run_twice());
        // A client times out and resends if it is held up. What that does by itself shows in the run with a lost reply.
        let is_other_harm = evidence.has_lost_request_or_ttl() || has_run_twice && !evidence.is_held_up();
        if !self.can_pause || evidence.faults.contains(&Fault::Killed) || is_other_harm {
            return None;
        }
        // If another host runs meanwhile, a pause can also show a race.
        if !has_run_twice
            && evidence.faults.iter().all(|it| it.is_pause())
            && evidence.applications.len() == 1
        {
            return Some("no request failed or ran twice, so the pause has changed only the time".to_owned());
        }
        let delay = self.longest_delay(evidence)?;
        let judge = Judge { faults: vec![Fault::PausedAfter], keeping_writes: None, ..*self };
        let mut pauses = delay.after.iter().filter_map(|call| self.with_pause(scenario, call, &delay));
        pauses.find_map(|paused| judge.fails_of_time_alone(seen, paused, rerun))?;
        Some(format!("it also fails if the application is only paused, for {}", delay.length))
    }

    /// `Some` if it fails in the same way, also if its keys outlive the pause.
    fn fails_of_time_alone(&self, seen: &Reading<'_>, paused: Scenario, rerun: Rerun<'_>) -> Option<()> {
        // The pause makes a request of another thread time out, and its resend must not explain a write that ran twice.
        let is_alike = |it: &Reading<'_>| {
            it.fails_like(seen)
                && !it.evidence.has_lost_request_or_ttl()
                && !(it.evidence.has_run_twice() && seen.evidence.has_run_twice())
        };
        let run = rerun(paused.clone())?;
        let control = self.read(&run, Expiry::Excuses).filter(is_alike)?;
        let Some(Loss::Expiry(_, expired)) = control.loss() else { return Some(()) };
        let longer = rerun(control.evidence.with_longer_ttls(paused, expired)?)?;
        self.read(&longer, Expiry::IsIgnored).filter(|it| it.fails_like(seen)).map(drop)
    }

    /// The scenario without faults, in which all applications stand still after a call.
    fn with_pause(&self, scenario: &Scenario, call: &Call<'_>, delay: &Delay<'_>) -> Option<Scenario> {
        let mut paused = Scenario { timeline: self.without_faults.timeline.clone(), ..scenario.clone() };
        let (kind, Application { name, requests, .. }) = (call.kind(&Secrets::default())?, delay.sender);
        let mut when = kind.trigger(requests, call.request.number, Fault::PausedAfter.moment(), false);
        when["host"] = name.clone().into();
        let hosts = Vec::from_iter(self.calm.iter().map(|it| &it.name));
        hosts.iter().for_each(|host| paused.add_host(host));
        let entry = json!({ "when": when, "pause": hosts, "for": delay.length.to_string() });
        append_entry(&mut paused, Fault::PausedAfter.word(), entry).map(|()| paused)
    }

    fn longest_delay(&self, evidence: &Evidence<'_>) -> Option<Delay<'_>> {
        let delays = self.calm.iter().filter_map(|sender| {
            Delay::of(sender, evidence.applications.iter().find(|it| it.name == sender.name)?)
        });
        delays.max_by_key(|it| it.length)
    }
}

/// How far an application has fallen behind its run without faults.
struct Delay<'a> {
    /// As it was in that run.
    sender: &'a Application,
    length: Span,
    /// The calls after which a pause can stand for it: the last on time, and the first late one, whose retry may have
    /// sent the old time again.
    after: Vec<Call<'a>>,
}

impl<'a> Delay<'a> {
    fn of(sender: &'a Application, late: &Application) -> Option<Delay<'a>> {
        let (usual, late) = (answered(sender), answered(late));
        let lateness = Vec::from_iter(usual.iter().zip(&late).map(|(usual, late)| {
            late.request.ended_ns.unwrap_or(0).saturating_sub(usual.request.ended_ns.unwrap_or(0))
        }));
        let longest_ns = lateness.iter().copied().max().filter(|ns| *ns >= SHORTEST_DELAY_NS)?;
        let first_late = lateness.iter().position(|ns| *ns > longest_ns / 2)?;
        let after = usual[first_late.saturating_sub(1)..=first_late].to_vec();
        Some(Delay { sender, length: Span::from_millis(longest_ns.div_ceil(1_000_000)), after })
    }
}

impl Evidence<'_> {
    fn has_lost_request_or_ttl(&self) -> bool {
        self.has_new_failed_request() || !self.keys_that_lost_their_ttl().is_empty()
    }
}

fn answered(application: &Application) -> Vec<Call<'_>> {
    let mut calls = work_of(std::slice::from_ref(application));
    calls.retain(|it| it.has_result() && it.request.received().is_some());
    calls
}
