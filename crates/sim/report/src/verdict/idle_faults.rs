//! Finds the cause and the remedy for each timeline entry that had to have an effect and had none.
//!
//! The ledger of each kind of fault stays empty under few conditions (`crates/sim/world/src/faults`). Where there are
//! several, the state of the target at the start of the fault decides.

use std::collections::BTreeMap;

use rcsim_observe::{
    ActionKind, ActionSubject, Event, FaultLedger, Place, Process, Record, Summary, Verdict,
};
use rcsim_protocol::phrases::enumerated;

use crate::narration::named;
use crate::reason_text;
use crate::requests::RunRequests;

/// Maximum number of entries that get a line of their own.
const LINES_SHOWN: usize = 5;
/// The kinds of commands that are listed for an entry whose request never came.
const COMMANDS_SHOWN: usize = 12;

const NO_EFFECT: &str = "had no effect";
/// An entry that was given up may have disturbed the cluster meanwhile.
const GIVEN_UP: &str = "did not succeed";
const UNFINISHED: &str = "did not finish";

/// A timeline entry without effect.
pub(super) struct IdleFault {
    id: String,
    outcome: &'static str,
    cause: String,
    remedy: &'static str,
    needs_time: bool,
}

/// The entries that had to have an effect and had none.
pub(super) fn of(run: &Summary) -> Vec<IdleFault> {
    let mut idle = Vec::new();
    let mut stalled = Vec::new();
    for (number, fault) in (0..).zip(&run.faults).filter(|(_, fault)| fault.must_fire && !fault.fired()) {
        let stalled_rollout = if fault.executions.is_empty() { fault.rollout() } else { None };
        match stalled_rollout {
            Some(rollout) if stalled.contains(&rollout) => {}
            Some(rollout) => {
                stalled.push(rollout);
                idle.push(unfinished_rollout(run, rollout));
            }
            None if fault.kind.is_none() => idle.push(IdleFault {
                id: "the nemesis".to_owned(),
                outcome: "drew no fault",
                cause: "its limits leave no victim or no time".to_owned(),
                remedy: "check `keep-majority`, which needs three masters or zones, and `nodes`, `from` and `to`",
                needs_time: false,
            }),
            None => {
                // A diagnosis reads the whole run, and the later entries are only counted.
                let is_shown = idle.len() < LINES_SHOWN;
                let (cause, remedy) =
                    if is_shown { diagnose(run, number, fault) } else { Default::default() };
                let is_given_up = fault.executions.iter().any(|it| it.obstacle.is_some());
                let outcome = if is_given_up && fault.kind == Some(ActionKind::Failover) { GIVEN_UP } else { NO_EFFECT };
                idle.push(IdleFault { id: fault.id.clone(), outcome, cause, remedy, needs_time: false });
            }
        }
    }
    idle
}

fn unfinished_rollout(run: &Summary, rollout: &str) -> IdleFault {
    let has_begun = |fault: &&FaultLedger| !fault.executions.is_empty() && fault.rollout() == Some(rollout);
    let last_restart =
        run.faults.iter().filter(has_begun).rfind(|fault| fault.kind == Some(ActionKind::Restart));
    let last_restart = last_restart.and_then(|restart| {
        let first = restart.executions.first()?;
        Some((first.targets.first()?, first.start_ns))
    });
    let stalled = |cause, remedy| IdleFault {
        id: rollout.to_owned(),
        outcome: UNFINISHED,
        cause,
        remedy,
        needs_time: false,
    };
    if let Some((node, at_ns)) = last_restart
        && let Some(why) = exit_since(run, node, at_ns)
    {
        if was_stopped_by_probe(run, node, at_ns) {
            return stalled(
                format!("the liveness probe stopped {node} after its restart"),
                "relax the probe",
            );
        }
        let cause = format!("{node} exited after its restart ({why})");
        return stalled(cause, "check that its new version and settings fit the data on its disk");
    }
    let cause = match last_restart {
        Some((node, at_ns)) => {
            let before = crate::time::length((run.sim_ns - at_ns) / 100_000_000 * 100_000_000);
            format!("it last restarted {node}, {before} before the end of the run")
        }
        None => "it had restarted no node at the end of the run".to_owned(),
    };
    let remedy = "set a later `until`, or see in the story why the node did not become ready";
    IdleFault { needs_time: true, ..stalled(cause, remedy) }
}

/// Whether the liveness probe has ended the last process of a node, after `since_ns`.
fn was_stopped_by_probe(run: &Summary, node: &String, since_ns: u64) -> bool {
    let place = places(run, std::slice::from_ref(node)).first().copied();
    let here = run.records.iter().rev().filter(|record| record.place == place && record.at_ns >= since_ns);
    let mut last_life = here.take_while(|record| !matches!(record.event, Event::Started { .. }));
    last_life.any(|record| matches!(record.event, Event::ProbeFailed { restarts: true, .. }))
}

/// The cause of the exit of a node that is down at the end, if it exited after `since_ns`.
fn exit_since(run: &Summary, node: &String, since_ns: u64) -> Option<String> {
    let place = *places(run, std::slice::from_ref(node)).first()?;
    let here = run.records.iter().filter(|record| record.place == Some(place) && record.at_ns >= since_ns);
    let mut why = None;
    for record in here {
        match record.event {
            Event::Started { .. } => why = None,
            // The damage is more telling than the exit that follows it.
            Event::DataDamaged { why: damage, .. } => why = Some(reason_text::damage(damage).to_string()),
            Event::Exited { why: cause } => {
                why.get_or_insert_with(|| reason_text::exit(cause).to_string());
            }
            _ => {}
        }
    }
    let why = why?;
    (process_at(run, place, run.records.len()) == Process::Down).then_some(why)
}

/// The clause for the verdict.
pub(super) fn clause(idle: &[IdleFault]) -> Option<String> {
    match idle {
        [] => None,
        [only] => Some(only.statement()),
        _ => Some(format!("{} faults had no effect", idle.len())),
    }
}

/// The next step that follows their [`lines`].
pub(super) fn next_step(idle: &[IdleFault], verdict: Verdict) -> Option<String> {
    // That would not save a run which has failed for another reason.
    (verdict == Verdict::Vacuous && idle.iter().any(|fault| [NO_EFFECT, GIVEN_UP].contains(&fault.outcome)))
        .then(|| "if it is fine for a fault to have no effect, give it `\"must-fire\": false`".to_owned())
}

/// Whether the remedy of one is a longer run.
pub(super) fn advise_waiting(idle: &[IdleFault]) -> bool {
    idle.iter().take(LINES_SHOWN).any(|fault| fault.needs_time)
}

/// The lines below the verdict.
pub(super) fn lines(idle: &[IdleFault], verdict: Verdict) -> Vec<String> {
    // A run that was cut short leaves later faults without effect, which is no mistake of the scenario.
    if idle.is_empty() || verdict == Verdict::Unknown {
        return Vec::new();
    }
    let mut lines: Vec<String> = idle.iter().take(LINES_SHOWN).map(IdleFault::statement).collect();
    lines.extend((idle.len() > LINES_SHOWN).then(|| format!("… and {} more", idle.len() - LINES_SHOWN)));
    // The verdict of a vacuous run has named its only fault.
    lines.split_off(usize::from(idle.len() == 1 && verdict == Verdict::Vacuous))
}

impl IdleFault {
    fn statement(&self) -> String {
        format!("{} {}, because {}: {}", self.id, self.outcome, self.cause, self.remedy)
    }
}

fn diagnose(run: &Summary, number: u32, fault: &FaultLedger) -> (String, &'static str) {
    let is_start = |event: &Event| *event == Event::FaultStarted { fault: number };
    let start = run.records.iter().position(|record| is_start(&record.event));
    let plain = |cause: &str, remedy| (cause.to_owned(), remedy);
    let started_kind = if fault.executions.is_empty() { None } else { fault.kind };
    let Some(kind) = started_kind else {
        return missing_request(run, fault).unwrap_or_else(|| {
            plain(
                "the run ended before its start time or its trigger",
                "check its trigger, or run for longer",
            )
        });
    };
    let overall = fault.overall();
    if let Some(obstacle) = &overall.obstacle {
        return plain(obstacle, "change the cluster or the earlier faults, or choose another fault");
    }
    match kind.subject() {
        ActionSubject::Network if kind.needs_request() => {
            plain("the connection was closed already", "choose another request")
        }
        _ if kind == ActionKind::LagReplicas => plain(
            "no replication was delayed",
            "choose a shard that has a running replica and gets writes meanwhile",
        ),
        _ if kind.needs_request() || kind == ActionKind::Failover => {
            plain("the run ended before it was in place", "run for longer")
        }
        ActionSubject::Network if kind.is_fault() => network_fault(run, fault, start),
        ActionSubject::Network => {
            plain("no network fault was active", "schedule it during a partition, cut or network fault")
        }
        ActionSubject::Program => {
            plain("its terminal was still busy with an earlier program", "give it another terminal with `as`")
        }
        _ if overall.targets.is_empty() => {
            plain("its target matched no node at that time", "name another target")
        }
        ActionSubject::Process if fault.hits_child => plain(
            "no target had a forked child at that time",
            "schedule it during a save, a rewrite or a full sync",
        ),
        ActionSubject::Process
        | ActionSubject::Device
        | ActionSubject::Command
        | ActionSubject::Expectations => match places(run, &overall.targets).as_slice() {
            [] => other_host(run, kind, &overall.targets[0]),
            places => node_fault(run, kind, places, start),
        },
    }
}

/// An entry whose request never came. Libraries send other commands than their methods' names suggest.
fn missing_request(run: &Summary, fault: &FaultLedger) -> Option<(String, &'static str)> {
    let (_, awaited, nth) = run.circumstances.awaited_requests.iter().find(|(id, ..)| *id == fault.id)?;
    let mut cause = match nth {
        ..=1 => format!("no request matched `{awaited}` while it waited"),
        _ => format!("fewer than {nth} requests matched `{awaited}` while it waited"),
    };
    let requests = RunRequests::of(run);
    let mut kinds = BTreeMap::new();
    for request in requests.all() {
        if let Some((name, key)) = request.name_and_key() {
            kinds.entry((request.is_handshake(), name)).or_insert((key, 0)).1 += 1;
        }
    }
    let mut sent = Vec::from_iter(kinds.iter().take(COMMANDS_SHOWN).map(
        |((is_handshake, name), (key, count))| match (key, count) {
            (Some(key), 1) => format!("{name} {key}"),
            (Some(key), _) => format!("{name} ({count} times, first for {key})"),
            _ if *is_handshake || *count == 1 => name.clone(),
            _ => format!("{name} ({count} times)"),
        },
    ));
    sent.extend((kinds.len() > COMMANDS_SHOWN).then(|| format!("{} more", kinds.len() - COMMANDS_SHOWN)));
    if sent.is_empty() {
        return Some((
            cause,
            "send it from a program, a Rust host or a served client; simulated clients do not count",
        ));
    }
    cause += &format!("; the commands sent were {}", enumerated(&sent, "and"));
    Some((cause, "name one of them in `when`"))
}

/// A fault whose targets are clients or terminals.
fn other_host(run: &Summary, kind: ActionKind, target: &String) -> (String, &'static str) {
    let is_application = run.applications.iter().any(|it| it.name == *target);
    match kind {
        ActionKind::Restart if is_application => {
            (format!("{target} had not been killed"), "add `crash` first")
        }
        ActionKind::Slow if is_application => {
            (format!("{target} got no input"), "schedule it while it sends requests")
        }
        ActionKind::Clock if is_application => (
            format!("no program was running on {target}"),
            "schedule it while one runs; a Rust host has no clock to shift",
        ),
        ActionKind::Stop | ActionKind::Pause | ActionKind::Crash if is_application => {
            (format!("{target} was not running"), "schedule it while the application runs")
        }
        ActionKind::Pause => (format!("{target} was already paused"), "add `resume` first"),
        ActionKind::Resume => (format!("{target} was not paused"), "add `pause` first"),
        ActionKind::Crash if run.names.clients.contains(target) => {
            (format!("{target} is a client"), "use `pause` or `partition`")
        }
        ActionKind::Crash => {
            (format!("no program was running on {target}"), "schedule it while a program runs")
        }
        _ => (format!("{target} is not a node"), "name a node"),
    }
}

fn node_fault(
    run: &Summary,
    kind: ActionKind,
    places: &[Place],
    start: Option<usize>,
) -> (String, &'static str) {
    let nodes = named(places, &run.names);
    let were = |state: &str| format!("{nodes} {} {state}", if places.len() == 1 { "was" } else { "were" });
    let all_are = |states: &[Process]| {
        start.is_some_and(|start| places.iter().all(|place| states.contains(&process_at(run, *place, start))))
    };
    let is_down = all_are(&[Process::Down, Process::Off]);
    match kind {
        ActionKind::Restart if is_down => (were("already being restarted"), "remove one of the two restarts"),
        ActionKind::Restart if all_are(&[Process::Paused]) => {
            (were("paused, not down"), "use `resume`, or add `crash` first")
        }
        ActionKind::Restart
            if start.is_some_and(|start| places.iter().all(|place| was_told_to_stop(run, *place, start))) =>
        {
            (
                were("still shutting down"),
                "restart later, because a shutdown waits for replicas and saves the data",
            )
        }
        ActionKind::Restart => (were("running"), "add `stop` first"),
        ActionKind::Crash | ActionKind::Stop | ActionKind::PowerOff => {
            (were("already down"), "add `restart` first")
        }
        ActionKind::Resume => (were("not paused"), "add `pause` first"),
        ActionKind::Backup => (format!("{nodes} had no snapshot on disk"), "send `SAVE` first"),
        ActionKind::Pause if all_are(&[Process::Paused]) => (were("already paused"), "add `resume` first"),
        ActionKind::Pause if !is_down => (were("down or already paused"), "add `restart` or `resume` first"),
        _ if is_down => (were("down"), "add `restart` first"),
        _ if kind.subject() == ActionSubject::Command => (were("down"), "add `restart` first"),
        ActionKind::Disk => (
            format!("{nodes} did no disk operation that it affects"),
            "make it last longer, or give the node something to write: `appendonly yes` and a client",
        ),
        ActionKind::Pause | ActionKind::Clock | ActionKind::Slow => (
            format!("it delayed no work of {nodes}"),
            "make it last longer, and let it end before the run does",
        ),
        _ => (format!("it changed nothing on {nodes}"), "choose another time or target"),
    }
}

fn network_fault(run: &Summary, fault: &FaultLedger, start: Option<usize>) -> (String, &'static str) {
    let sides = fault.overall().sides;
    if fault.kind == Some(ActionKind::Partition) && sides.iter().filter(|side| !side.is_empty()).count() < 2 {
        return (
            "it has hosts on one side only".to_owned(),
            "put other hosts on a second side, such as `[\"*\"]`",
        );
    }
    let powerless = sides.iter().find_map(|side| {
        let places = places(run, side);
        let start = start?;
        let is_down = |place: &Place| matches!(process_at(run, *place, start), Process::Down | Process::Off);
        (places.len() == side.len() && !places.is_empty() && places.iter().all(is_down)).then_some(places)
    });
    match (powerless, &fault.says) {
        (Some(places), _) => {
            let were = if places.len() == 1 { "was" } else { "were" };
            (format!("{} {were} down", named(&places, &run.names)), "add `restart` first")
        }
        // Packets may have crossed a link with a low rate of loss, and none was dropped. The ledger counts only those hit.
        (None, Some(messages)) => {
            (format!("it did not hit {messages}"), "make it longer or stronger, or name other messages")
        }
        (None, None) if fault.kind == Some(ActionKind::Network) => {
            ("it hit no packet while it lasted".to_owned(), "make it longer or stronger")
        }
        (None, None) => ("no packet crossed it while it lasted".to_owned(), "make it last longer"),
    }
}

/// The nodes among these hosts.
fn places(run: &Summary, hosts: &[String]) -> Vec<Place> {
    let all = (0..).map(Place).zip(&run.names.places);
    all.filter(|(_, name)| hosts.contains(name)).map(|(place, _)| place).collect()
}

/// Whether the process that runs at a place before the record at this index has got a SIGTERM.
fn was_told_to_stop(run: &Summary, place: Place, before: usize) -> bool {
    let is_new_process = |record: &Record| {
        record.place == Some(place)
            && matches!(record.event, Event::Started { .. } | Event::ShutdownCancelled)
    };
    let stops_it = |fault: &FaultLedger| {
        fault.kind == Some(ActionKind::Stop) && fault.targets().contains(&run.names.place(place))
    };
    let mut life = run.records[..before].iter().rev().take_while(|record| !is_new_process(record));
    life.any(|record| matches!(record.event, Event::FaultStarted { fault } if run.faults.get(fault as usize).is_some_and(stops_it)))
}

/// The state of a process before the record at this index.
fn process_at(run: &Summary, place: Place, before: usize) -> Process {
    let here = run.records[..before].iter().rev().filter(|record| record.place == Some(place));
    let mut states = here.filter_map(|record| match record.event {
        Event::Crashed | Event::Exited { .. } => Some(Process::Down),
        Event::PoweredOff => Some(Process::Off),
        Event::Paused => Some(Process::Paused),
        Event::Started { .. } | Event::Resumed => Some(Process::Running),
        _ => None,
    });
    states.next().unwrap_or(Process::Running)
}
