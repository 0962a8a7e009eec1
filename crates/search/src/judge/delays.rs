//! Whether a failure needs only that time passes, as that of a rate limiter's test does if its window ends.

use rcsim_observe::Application;
use rcsim_report::secrets::Secrets;
use rcsim_scenario::{RequestMoment, Scenario, Span};
use serde_json::json;

use super::evidence::{Evidence, work_of};
use super::losses::Loss;
use super::reading::{Expiry, Reading};
use super::{Judge, Rerun, SHORTEST_DELAY_NS};
use crate::fault::Fault;
use crate::kinds::Call;

impl Judge<'_> {
    /// The evidence that a failure depends on timing, if it does.
    pub(super) fn evidence_of_timing(
        &self,
        seen: &Reading<'_>,
        scenario: &Scenario,
        rerun: Rerun<'_>,
    ) -> Option<String> {
        let evidence = &seen.evidence;
        if evidence.faults.contains(&Fault::Killed)
            || evidence.has_lost_ttl()
            || evidence.has_retried_with_new_arguments()
        {
            return None;
        }
        self.evidence_of_pause(seen, scenario, rerun)
            .or_else(|| self.evidence_of_freeze(seen, scenario, rerun))
            .or_else(|| self.evidence_of_deadline(seen, scenario, rerun))
    }

    fn evidence_of_pause(&self, seen: &Reading<'_>, scenario: &Scenario, rerun: Rerun<'_>) -> Option<String> {
        let (evidence, has_run_twice) = (&seen.evidence, seen.evidence.has_run_twice());
        // A client times out and resends if it is held up. What that does by itself shows in the run with a lost reply.
        if evidence.has_new_failed_request() || has_run_twice && !evidence.is_held_up() {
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
        let judge = self.of_control(Fault::PausedAfter);
        // A pause comes after the last call on time, or after the first late one, whose retry may have sent the old time
        // again. A cut comes before the next.
        let first = delay.first_late + usize::from(!self.can_pause);
        let calls = (first.saturating_sub(1)..=first).filter_map(|at| delay.calls.get(at));
        let mut pauses = calls.filter_map(|call| self.with_pause(scenario, call, &delay));
        pauses.find_map(|paused| judge.fails_of_time_alone(seen, paused, rerun))?;
        Some(format!("it also fails if the application is only held up, for {}", delay.length))
    }

    /// `Some` if it fails in the same way, also if its keys outlive the pause.
    fn fails_of_time_alone(&self, seen: &Reading<'_>, paused: Scenario, rerun: Rerun<'_>) -> Option<()> {
        // The pause makes a request of another thread time out, and its resend must not explain a write that ran twice.
        let is_alike = |it: &Reading<'_>| {
            let have_both_run_twice = it.evidence.has_run_twice() && seen.evidence.has_run_twice();
            it.fails_like(seen)
                && !it.evidence.has_new_failed_request()
                && !it.evidence.has_lost_ttl()
                && !have_both_run_twice
        };
        let run = rerun(paused.clone())?;
        let control = self.read(&run, Expiry::Excuses).filter(is_alike)?;
        let Some(Loss::Expiry(_, expired)) = control.loss() else { return Some(()) };
        let longer = rerun(control.evidence.with_longer_ttls(paused, expired)?)?;
        self.read(&longer, Expiry::IsIgnored).filter(|it| it.fails_like(seen)).map(drop)
    }

    /// The scenario without faults, in which all applications stand still after a call. One in real time has to
    /// wait for the call instead.
    fn with_pause(&self, scenario: &Scenario, call: &Call<'_>, delay: &Delay<'_>) -> Option<Scenario> {
        if !self.can_pause {
            let mut when = call.trigger(delay.sender, RequestMoment::Before)?;
            when.as_object_mut()?.remove("host");
            let entry = json!({ "when": when, "cut": { "from": "host-of:it", "to": "it" }, "for": delay.length.to_string() });
            return self.with_only(scenario.clone(), Fault::PausedAfter, entry);
        }
        let (mut paused, hosts) = (scenario.clone(), Vec::from_iter(self.calm.iter().map(|it| &it.name)));
        hosts.iter().for_each(|host| paused.add_host(host));
        let when = call.trigger(delay.sender, Fault::PausedAfter.moment())?;
        let entry = json!({ "when": when, "pause": hosts, "for": delay.length.to_string() });
        self.with_only(paused, Fault::PausedAfter, entry)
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
    /// Its answered calls in that run.
    calls: Vec<Call<'a>>,
    first_late: usize,
}

impl<'a> Delay<'a> {
    fn of(sender: &'a Application, late: &Application) -> Option<Delay<'a>> {
        let (usual, late) = (answered(sender), answered(late));
        let lateness = Vec::from_iter(usual.iter().zip(&late).map(|(usual, late)| {
            late.request.ended_ns.unwrap_or(0).saturating_sub(usual.request.ended_ns.unwrap_or(0))
        }));
        let longest_ns = lateness.iter().copied().max().filter(|ns| *ns >= SHORTEST_DELAY_NS)?;
        let first_late = lateness.iter().position(|ns| *ns > longest_ns / 2)?;
        Some(Delay {
            sender,
            length: Span::from_millis(longest_ns.div_ceil(1_000_000)),
            calls: usual,
            first_late,
        })
    }
}

impl Evidence<'_> {
    fn has_lost_ttl(&self) -> bool {
        !self.keys_that_lost_their_ttl().is_empty()
    }

    /// Whether the first departure from the run without faults is a further write of the same kind, as with a new ID after
    /// a timeout of the program's own.
    fn has_retried_with_new_arguments(&self) -> bool {
        let kind = |call: &Call<'_>| call.kind(&Secrets::default());
        let [calls, calm] =
            [&self.calls, &self.calm].map(|all| Vec::from_iter(all.iter().filter(|it| it.is_answered())));
        let same = calls
            .iter()
            .zip(&calm)
            .take_while(|(it, usual)| kind(it) == kind(usual) && it.request.reply == usual.request.reply)
            .count();
        let Some(&[last, next]) = same.checked_sub(1).and_then(|at| calls.get(at..=same)) else {
            return false;
        };
        next.is_write()
            && kind(next) == kind(last)
            && calm.get(same).is_none_or(|usual| kind(usual) != kind(next))
            && !next.commands().eq(last.commands())
    }
}

fn answered(application: &Application) -> Vec<Call<'_>> {
    let mut calls = work_of(std::slice::from_ref(application));
    calls.retain(Call::is_answered);
    calls
}
