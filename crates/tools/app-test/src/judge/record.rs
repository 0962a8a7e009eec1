//! One run with a fault, with the times and the requests that most facts need.

use std::cell::OnceCell;

use rcsim_observe::{Application, LoggedRequest, Summary};
use rcsim_report::secrets::Secrets;
use rcsim_scenario::{Action, ActionKind, Entry, Plan, RequestMoment, Scenario};

use super::Baseline;
use super::attempts::{Attempts, Setback};
use super::endings::end_of_tests_ns;
use super::output::Output;
use crate::fault::{Fault, next_id};
use crate::kinds::Call;
use crate::plan::outage;
use crate::{Backend, Ending, Observed, Search};

/// The time that an application gets to recover after the cluster has, in ns. It exceeds the usual back-offs.
pub(super) const RECOVERY_NS: u64 = 10_000_000_000;

pub(super) struct Record<'a> {
    pub(super) run: &'a Observed,
    pub(super) output: Output<'a>,
    /// The faults that have started.
    pub(super) faults: Vec<Fault>,
    pub(super) attempts: Attempts<'a>,
    /// From when on all slots were served and no fault was active, in ns; `None` if the run has ended before that.
    pub(super) healthy_ns: Option<u64>,
    /// When the tests have ended, in ns, if only an open connection has kept the command alive since.
    pub(super) end_of_tests_ns: Option<u64>,
    pub(super) secrets: Secrets,
    search: &'a Search,
    /// The index of the first call that has triggered a fault, unless the record has dropped it.
    hit: Option<usize>,
    calm: OnceCell<Attempts<'a>>,
}

impl<'a> Record<'a> {
    /// `None` if no request has triggered a fault.
    pub(super) fn of(search: &'a Search, run: &'a Observed) -> Option<Record<'a>> {
        let summary = &run.summary;
        let plan = Plan::of(&run.scenario);
        let started = Fault::all_in(&plan)
            .into_iter()
            .filter_map(|(fault, entry)| Some((start_ns(entry, summary)?, fault)));
        let started = Vec::from_iter(started);
        let mut attempts = Attempts::of(&summary.applications);
        let hit = attempts.calls.iter().position(|call| call.request.fault.is_some());
        attempts.start_ns = match hit {
            Some(index) => attempts.calls[index].request.sent_ns,
            None => started.iter().map(|(ns, _)| *ns).min()?,
        };
        let faults = Vec::from_iter(started.into_iter().map(|(_, fault)| fault));
        let output = Output::of(run);
        Some(Record {
            run,
            end_of_tests_ns: end_of_tests_ns(run, &output),
            output,
            healthy_ns: healthy_ns(run, &plan, &faults),
            faults,
            attempts,
            secrets: Secrets::of(summary),
            search,
            hit,
            calm: OnceCell::new(),
        })
    }

    pub(super) fn hit(&self) -> Option<&Call<'a>> {
        Some(&self.attempts.calls[self.hit?])
    }

    pub(super) fn has(&self, fault: Fault) -> bool {
        self.faults.contains(&fault)
    }

    /// Whether the command has ended with a wrong exit status, or is only left open after a failed test.
    pub(super) fn has_failed(&self) -> bool {
        matches!(self.run.ending, Ending::Failed(_) | Ending::ReturnedError(_))
            || self.end_of_tests_ns.is_some()
    }

    /// The length of the longest outage that a search causes in this cluster, in ns.
    pub(super) fn longest_outage_ns(&self) -> u64 {
        outage(&self.run.scenario).as_nanos()
    }

    pub(super) fn is_node_down(&self) -> bool {
        self.faults.iter().any(|fault| fault.takes_node_down())
    }

    /// Whether some slots had no master at this time.
    pub(super) fn is_down_at(&self, ns: u64) -> bool {
        self.run.summary.impact.downtimes.iter().any(|it| (it.from_ns..it.until_ns).contains(&ns))
    }

    pub(super) fn backend(&self) -> Backend {
        self.search.backend()
    }

    pub(super) fn baseline(&self) -> &'a Baseline {
        self.search.baseline()
    }

    pub(super) fn calm_applications(&self) -> &'a [Application] {
        self.search.calm_applications()
    }

    /// The calls of the run without faults.
    pub(super) fn calm(&self) -> &[Call<'a>] {
        &self.calm.get_or_init(|| Attempts::of(self.calm_applications())).calls
    }

    /// The last attempts of the requests that have got no result, apart from those that get none without faults either.
    pub(super) fn failed_for_good(&self) -> Vec<(&Call<'a>, Setback)> {
        let mut failed = self.attempts.failed_for_good();
        failed.retain(|(call, setback)| {
            let was_killed = *setback == Setback::Unanswered && self.has(Fault::Killed);
            !was_killed && !self.baseline().has_failure(call, setback)
        });
        failed
    }

    /// When the application or its tests have ended, or else the run, in ns.
    pub(super) fn end_ns(&self, application: &Application) -> u64 {
        let summary = &self.run.summary;
        let program = summary.programs.iter().rfind(|it| it.terminal == application.name);
        program
            .and_then(|it| it.ended)
            .map(|end| end.at_ns)
            .or(self.end_of_tests_ns)
            .unwrap_or(summary.sim_ns)
    }

    /// How long an application has kept a connection after this time, while the cluster was healthy, in ns. One that has
    /// closed all its connections is shutting down.
    pub(super) fn healthy_time_after_ns(&self, application: &Application, ns: u64) -> u64 {
        let until_ns = application.requests.connected_until_ns().min(self.end_ns(application));
        self.healthy_ns.map_or(0, |healthy_ns| until_ns.saturating_sub(healthy_ns.max(ns)))
    }

    /// The attempts to reach a node that have failed since the fault.
    pub(super) fn failed_connects(&self) -> impl Iterator<Item = (&'a Application, &'a LoggedRequest)> {
        self.attempts.recent_requests().filter(|(_, request)| {
            Setback::of(request) == Some(Setback::Unreachable) && !self.baseline().has_mishap(request)
        })
    }

    /// Whether an application was trying to reach a node this close to its end. Its client may then hold commands back.
    pub(super) fn is_still_connecting(&self, application: &Application, within_ns: u64) -> bool {
        let until_ns = application.requests.connected_until_ns().min(self.end_ns(application));
        self.failed_connects().any(|(sender, request)| {
            sender.client == application.client && request.ended_ns.is_none_or(|ns| ns + within_ns > until_ns)
        })
    }

    /// A call in a sentence: its command and its first key.
    pub(super) fn name(&self, call: &Call<'_>) -> String {
        let command = String::from_utf8_lossy(call.command.name()).to_ascii_uppercase();
        match call.subject() {
            Some(key) => format!("{command} {}", self.key(key)),
            None => command,
        }
    }

    /// A key or a channel in a sentence.
    pub(super) fn key(&self, key: &[u8]) -> String {
        String::from_utf8_lossy(&self.secrets.masked_word(key)).into_owned()
    }

    /// A call in an ID, as the table of the report has it.
    pub(super) fn label(&self, call: &Call<'_>) -> String {
        call.masked_kind(&self.secrets).map_or_else(|| self.name(call), |kind| kind.label())
    }

    /// The scenario of this run without its faults.
    pub(super) fn scenario_without_faults(&self) -> Scenario {
        Scenario {
            timeline: self.search.scenario_without_faults().timeline.clone(),
            ..self.run.scenario.clone()
        }
    }

    /// The next entry for the scenario of a control run. It waits for this call.
    pub(super) fn control_entry(
        &self,
        scenario: &Scenario,
        call: &Call<'_>,
        moment: RequestMoment,
        action: Action,
    ) -> Option<Entry> {
        let mut trigger = call.trigger(moment)?;
        if self.attempts.applications.len() > 1 {
            trigger.filter.host = Some(call.sender.name.clone());
        }
        Some(Entry::new(next_id(scenario, "control"), trigger.when(), action))
    }
}

fn start_ns(entry: &Entry, summary: &Summary) -> Option<u64> {
    summary.faults.iter().find(|it| it.id == entry.id)?.last_start_ns()
}

fn healthy_ns(run: &Observed, plan: &Plan, faults: &[Fault]) -> Option<u64> {
    let entries = plan.iter().filter(|entry| entry.kind() != ActionKind::Exec);
    let ends = entries.filter_map(|entry| {
        Some(start_ns(entry, &run.summary)? + entry.action.length().map_or(0, |length| length.as_nanos()))
    });
    let faults_end_ns = ends.max().unwrap_or(0);
    let impact = &run.summary.impact;
    if impact.why_downtime_is_unknown.is_some() {
        let has_outage = faults.iter().any(|fault| fault.is_outage());
        return Some(faults_end_ns + if has_outage { outage(&run.scenario).as_nanos() } else { 0 });
    }
    match impact.downtimes.last() {
        Some(downtime) => downtime.has_ended.then_some(downtime.until_ns.max(faults_end_ns)),
        None => Some(faults_end_ns),
    }
}
