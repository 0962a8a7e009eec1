//! Why a running node refused requests, or let them wait.

use rcsim_observe::reason::{StateCause, StateHold};
use rcsim_observe::{ActionKind, Event, Place};
use rcsim_report::answer::link_backlogs;
use rcsim_report::reason_text;

use super::quotes::{self, settings};
use super::takeover::Vacancy;
use super::{Cause, links, silence};
use crate::causality::{Causality, Execution, Role, Silence, role_of};
use crate::node_states::RecordedRun;

/// The longest wait of a master that has reached the majority (ST-7), in ns.
const LONGEST_HOLD_NS: u64 = 5_000_000_000;

/// Why a node answered CLUSTERDOWN at a time.
pub(super) fn cluster_down(run: RecordedRun<'_>, place: Place, at_ns: u64) -> Option<Cause> {
    let changes_state =
        |event: &Event| matches!(event, Event::StateFail { .. } | Event::StateOk | Event::Started { .. });
    let name = run.names.place(place);
    let change = run.last_at(place, 0..run.count_until(at_ns), changes_state)?;
    let coverage = settings(run, place, at_ns, &["cluster-require-full-coverage"]);
    // The state stays `fail` without a new event when its reason changes.
    let since = change..run.count_until(at_ns);
    let binding = run.last_at(place, since.clone(), |it| {
        matches!(it, Event::SlotsMoved { to: None, .. } | Event::SlotsMoved { from: None, .. })
    });
    let needs_coverage = run.states.settings(place, at_ns).is_some_and(|it| it.cluster_require_full_coverage);
    if needs_coverage
        && let Some(&Event::SlotsMoved { to: None, first, cause, .. }) =
            binding.map(|it| &run.records[it].event)
    {
        let text =
            format!("{name} answered CLUSTERDOWN, because slot {first} had no owner in its view{coverage}");
        return Some(Cause::new(format!("{text}: {}", reason_text::bind(cause)), binding));
    }
    if let Event::StateFail { cause: StateCause::SlotOwnerFailed(slot) } = run.records[change].event
        && run
            .last_at(place, since, |it| matches!(it, Event::SlotsMoved { slots, .. } if slots.contains(slot)))
            .is_some()
    {
        return None;
    }
    let held = run.last_at(place, change..run.count_until(at_ns), |it| {
        *it == Event::StateHeld { why: StateHold::Rejoin }
    });
    let is_held = held.is_some_and(|held| at_ns - run.records[held].at_ns <= LONGEST_HOLD_NS);
    let reason = match run.records[change].event {
        Event::StateFail { cause: StateCause::Minority { reachable, needed } } => {
            format!("it reached {reachable} of the {needed} masters that it needs")
        }
        Event::StateFail { cause: StateCause::SlotOwnerFailed(slot) } => {
            format!("the master of slot {slot} was marked FAIL{coverage}")
        }
        Event::StateFail { cause: StateCause::SlotUnassigned(slot) } => {
            format!("slot {slot} had no owner{coverage}")
        }
        Event::Started { fresh: true, .. } if is_held => {
            "it had only just joined, and a new master waits up to 5s before it serves".to_owned()
        }
        Event::Started { .. } => "it had not seen the cluster up since its start".to_owned(),
        _ => return None,
    };
    let suspects_master = |step: &&usize| match run.records[**step].event {
        Event::Pfail { subject } => {
            run.place_of(subject).is_some_and(|it| role_of(run, it, **step) == Role::Master)
        }
        _ => false,
    };
    let behind = match run.records[change].event {
        Event::StateFail { cause: StateCause::Minority { .. } | StateCause::SlotOwnerFailed(_) } => {
            let steps = Causality::behind(run, &[change]);
            steps
                .indexes()
                .iter()
                .rfind(suspects_master)
                .and_then(|pfail| Silence::behind_suspicion(run, *pfail))
        }
        _ => None,
    };
    let refusal = Cause::new(format!("{name} answered CLUSTERDOWN, because {reason}"), [change]);
    Some(refusal.after(behind.map(|it| silence::in_words(run, it))))
}

/// Why a master answered NOREPLICAS from a time on (RP-23).
pub(super) fn no_replicas(run: RecordedRun<'_>, master: Place, at_ns: u64) -> Cause {
    let name = run.names.place(master);
    let replicas = links::replicas_of(run, master, at_ns);
    let behind = replicas.iter().find_map(|replica| links::why_behind(run, *replica, master, at_ns));
    let names = ["min-replicas-to-write", "min-replicas-max-lag"];
    let limits = settings(run, master, at_ns, &names[..if replicas.is_empty() { 1 } else { 2 }]);
    let behind = behind.or_else(|| Vacancy { run, master, from_ns: at_ns, until_ns: at_ns }.predecessor());
    Cause::new(format!("{name} answered NOREPLICAS, with too few good replicas{limits}"), [])
        .join("; ", behind)
}

/// Why a master answered MISCONF from a time on (AO-11, RB-3).
pub(super) fn disk_error(run: RecordedRun<'_>, master: Place, at_ns: u64) -> Option<Cause> {
    let failed = run.last_at(master, 0..run.count_until(at_ns), |it| {
        matches!(it, Event::AofError | Event::RdbSaveFailed)
    })?;
    let what = match run.records[failed].event {
        Event::AofError => "write its AOF".to_owned(),
        _ => format!("save{}", settings(run, master, at_ns, &["stop-writes-on-bgsave-error"])),
    };
    let text = format!("{} could not {what}, and answered MISCONF", run.names.place(master));
    Some(Cause::new(text, [failed]).join("; ", links::failed_save(run, master, at_ns)))
}

/// That a master was over its memory limit at a time.
pub(super) fn over_maxmemory(run: RecordedRun<'_>, master: Place, at_ns: u64) -> Cause {
    let limits = settings(run, master, at_ns, &["maxmemory", "maxmemory-policy"]);
    let reached =
        run.last_at(master, 0..run.count_until(at_ns), |it| matches!(it, Event::MaxmemoryReached { .. }));
    let backlogs = &run.circumstances.link_backlogs;
    let backlog = backlogs.iter().find(|it| it.node == master && (it.from_ns..=it.until_ns).contains(&at_ns));
    let queued = backlog.map(|backlog| {
        let limit = settings(run, master, at_ns, &["cluster-link-sendbuf-limit"]);
        let name = run.names.place(master);
        let silent = backlog.peer.and_then(|peer| silence::of(run, peer, &name, at_ns..=at_ns));
        Cause::new(link_backlogs::in_words(&run, backlog) + &limit, []).join("; ", silent)
    });
    Cause::new(format!("{} was over its memory limit{limits}", run.names.place(master)), reached)
        .join("; ", queued)
}

/// Why a master held requests back in a period.
pub(super) fn client_pause(Vacancy { run, master, from_ns, until_ns }: Vacancy<'_>) -> Option<Cause> {
    let pauses = |event: &Event| {
        matches!(
            event,
            Event::ManualFailoverPaused { .. } | Event::ShutdownWaits | Event::SlotMigration { .. }
        )
    };
    let command = Execution::last(run, from_ns, &|it| it.sends(master, &["pause"]));
    let since = command.map_or(0, |command| command.record);
    let Some(paused) = run.last_at(master, since..run.count_until(from_ns), pauses) else {
        return command.map(Execution::cause);
    };
    let lag = |replica: Place| links::why_behind(run, replica, master, from_ns.midpoint(until_ns));
    let (purpose, behind) = match run.records[paused].event {
        Event::ManualFailoverPaused { replica } => (
            format!("for the manual failover of {}", run.names.node(replica)),
            run.place_of(replica).and_then(lag),
        ),
        Event::ShutdownWaits => (
            format!(
                "while its shutdown waited for replicas{}",
                settings(run, master, from_ns, &["shutdown-timeout"])
            ),
            links::replicas_of(run, master, from_ns)
                .into_iter()
                .find_map(lag)
                .or_else(|| quotes::fault_at(run, ActionKind::Stop, master, from_ns..=from_ns)),
        ),
        _ => ("for a slot migration".to_owned(), None),
    };
    Some(
        Cause::new(format!("{} paused writes {purpose}", run.names.place(master)), [paused])
            .join("; ", behind),
    )
}
