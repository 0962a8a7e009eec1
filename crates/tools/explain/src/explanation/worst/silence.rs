//! Words why a node did not answer: its process had ended, was loading or blocked, or the network did not reach it.

use std::ops::RangeInclusive;

use rcsim_observe::circumstances::{BlockCause, ServerFile};
use rcsim_observe::reason::ExitCause;
use rcsim_observe::{ActionKind, Event, Place, Record};
use rcsim_report::blocks::BlockGroup;
use rcsim_report::loops::Setback;
use rcsim_report::reason_text;
use rcsim_report::time::{length, rounded};

use super::quotes::{self, settings, values};
use super::{Cause, SECOND_NS};
use crate::causality::{Execution, Silence, down, end_of_load_ns, ends_process};
use crate::node_states::RecordedRun;

/// With less time for each key, the amount of data decides how long a node loads. In ns.
const SLOW_KEY_NS: u64 = 10_000;

/// Why a node did not answer a host in a period, in ns.
pub(in crate::explanation) fn of(
    run: RecordedRun<'_>,
    place: Place,
    host: &str,
    period: RangeInclusive<u64>,
) -> Option<Cause> {
    Silence::of(run, place, host, period).map(|it| in_words(run, it))
}

pub(super) fn in_words(run: RecordedRun<'_>, silence: Silence<'_>) -> Cause {
    match silence {
        Silence::Stopped(place, stop) => of_stop(run, place, stop),
        Silence::Blocked(blocks) => blocked(run, &blocks),
        Silence::Entry(entry) => entry.cause(),
        Silence::Loading(place, began) => {
            let at_ns = run.records[began].at_ns;
            let name = run.names.place(place);
            let took = rounded(end_of_load_ns(run, place, began) - at_ns);
            Cause::new(format!("{name} was loading its data for {took}"), [began])
                .after(run.last_at(place, 0..began, ends_process).map(|end| of_stop(run, place, end)))
                .join("; ", load_time(run, place, at_ns))
        }
    }
}

pub(in crate::explanation) fn new_address(run: RecordedRun<'_>, place: Place, at_ns: u64) -> Option<Cause> {
    Execution::new_address(run, place, at_ns).map(Execution::cause)
}

/// Why a process was down or paused at a time, if it was.
pub(super) fn stopped(run: RecordedRun<'_>, place: Place, at_ns: u64) -> Option<Cause> {
    down(run, place, at_ns).map(|stop| of_stop(run, place, stop))
}

/// Why a process ended or was paused with this record.
pub(in crate::explanation) fn of_stop(run: RecordedRun<'_>, place: Place, stop: usize) -> Cause {
    let Record { at_ns, ref event, .. } = run.records[stop];
    if let Event::Exited { why } = *event
        && why != ExitCause::Shutdown
    {
        return of_exit(run, place, stop, why);
    }
    let started = run.last_at(place, 0..stop, |event| matches!(event, Event::Started { .. })).unwrap_or(0);
    let probe =
        run.last_at(place, started..stop, |event| matches!(event, Event::ProbeFailed { restarts: true, .. }));
    let is_behind = |it: Execution<'_>| match (it.kind, event) {
        (ActionKind::Pause, Event::Paused)
        | (ActionKind::LoseWrite, Event::Crashed)
        | (ActionKind::PowerOff, Event::PoweredOff)
        | (ActionKind::Stop, Event::Crashed | Event::Exited { .. }) => it.hits(place),
        (ActionKind::Crash, Event::Crashed) => it.hits(place) && !it.ledger.hits_child,
        (_, Event::Exited { .. }) => it.sends(place, &["shutdown"]),
        _ => false,
    };
    match (Execution::last(run, at_ns, &|it| it.record >= started && is_behind(it)), probe) {
        (Some(entry), _) if entry.kind == ActionKind::Stop => of_shutdown(run, place, entry),
        (Some(entry), _) => entry.cause(),
        (None, Some(probe)) => of_probe(run, place, probe),
        (None, None) => {
            Cause::new(format!("{} stopped at {}", run.names.place(place), run.time(at_ns)), [stop])
        }
    }
}

/// A shutdown, what held it up, and the kill at the end of its grace period.
fn of_shutdown(run: RecordedRun<'_>, place: Place, stop: Execution<'_>) -> Cause {
    let end = run.first_at(place, stop.record..run.records.len(), ends_process);
    let from_ns = stop.start_ns();
    let end_ns = end.map_or(run.sim_ns, |it| run.records[it].at_ns);
    let blocks =
        BlockGroup::largest(&run, &|it| it == place, from_ns..=end_ns).filter(|it| it.total_ns >= SECOND_NS);
    let crash = Execution::last(run, end_ns, &|it| {
        it.kind == ActionKind::Crash && it.hits(place) && it.start_ns() == end_ns
    });
    let killed = end.filter(|it| run.records[*it].event == Event::Crashed && crash.is_none()).map(|it| {
        let name = run.names.place(place);
        let grace = rounded(end_ns - from_ns);
        Cause::new(format!("{name} was killed when its grace period of {grace} ended"), [it])
    });
    stop.cause().join("; ", blocks.map(|it| Cause::new(it.in_words(&run), []))).join("; ", killed)
}

fn of_exit(run: RecordedRun<'_>, place: Place, exit: usize, why: ExitCause) -> Cause {
    let damage = run.last_at(place, 0..exit, |event| matches!(event, Event::DataDamaged { .. }));
    let reason = match damage.map(|it| &run.records[it].event) {
        Some(Event::DataDamaged { why: damage }) if why == ExitCause::DataCorrupt => {
            reason_text::damage(*damage)
        }
        _ => reason_text::exit(why),
    };
    Cause::new(format!("{} exited, because {reason}", run.names.place(place)), [exit])
}

/// Why the liveness probe restarted a node with this record.
pub(super) fn of_probe(run: RecordedRun<'_>, place: Place, failed: usize) -> Cause {
    let Record { at_ns, ref event, .. } = run.records[failed];
    let setback = Setback::of(run.history(), failed).expect("the probe restarts the node with this record");
    let keys = values(run).map(|it| format!(" ({})", quotes::listed(&it.probe))).unwrap_or_default();
    let rejected = run.last_at(place, 0..failed, |event| matches!(event, Event::ProbeRejected { .. }));
    let (reply, behind) = match (event, rejected.map(|it| &run.records[it].event)) {
        _ if setback == (Setback::Probe { is_loading: true }) => {
            (String::new(), load_time(run, place, at_ns))
        }
        (Event::ProbeFailed { answered: true, .. }, Some(Event::ProbeRejected { reply })) => {
            let code = reply.split(' ').next().unwrap_or_default();
            (format!(", which answered {code}"), None)
        }
        _ => {
            let blocks =
                BlockGroup::largest(&run, &|it| it == place, at_ns..=at_ns).map(|it| blocked(run, &it));
            (
                ", which did not answer".to_owned(),
                blocks.or_else(|| quotes::fault_at(run, ActionKind::Pause, place, at_ns..=at_ns)),
            )
        }
    };
    Cause::new(format!("{}{reply}{keys}", setback.in_words(&run, place)), [failed]).join("; ", behind)
}

/// That a node was loading its files at a time, if it was.
pub(super) fn loading(run: RecordedRun<'_>, place: Place, at_ns: u64) -> Option<Cause> {
    Silence::loading(run, place, at_ns).map(|it| in_words(run, it))
}

/// The value that decides how long a node loads.
fn load_time(run: RecordedRun<'_>, place: Place, at_ns: u64) -> Option<Cause> {
    let text = match (run.states.settings(place, at_ns)?.key_load_delay, values(run)?.load_per_key_ns) {
        (delay @ 1.., per_key_ns) if u64::from(delay.unsigned_abs()) * 1000 > per_key_ns => {
            format!("key-load-delay is {delay}")
        }
        (_, ..SLOW_KEY_NS) => return None,
        (_, per_key_ns) => format!("process.load-per-key is {}", length(per_key_ns)),
    };
    Some(Cause::new(text, []))
}

/// Blocks, with the entry or the value behind them.
pub(super) fn blocked(run: RecordedRun<'_>, blocks: &BlockGroup) -> Cause {
    let place = blocks.places[0];
    let mut text = blocks.in_words(&run);
    if matches!(blocks.cause, BlockCause::Fsync(ServerFile::Aof) | BlockCause::Write(ServerFile::Aof)) {
        text += &settings(run, place, blocks.from_ns, &["appendfsync"]);
    }
    // Nobody has asked for a fork, so its length is the whole surprise.
    if blocks.cause == BlockCause::Fork
        && blocks.longest_ns > quotes::node_timeout_ns(run, place, blocks.from_ns)
    {
        text += &format!(
            ", longer than the node timeout{}",
            settings(run, place, blocks.from_ns, &["cluster-node-timeout"])
        );
    }
    let entry = Silence::Blocked(blocks.clone()).beginning(run).and_then(|it| Execution::of(run, it));
    let behind = match (entry, blocks.cause) {
        (Some(stop), _) if stop.kind == ActionKind::Stop && stop.hits(place) => {
            return of_shutdown(run, place, stop);
        }
        (Some(entry), _) => Some(entry.cause()),
        (_, BlockCause::Fsync(_)) => {
            values(run).map(|it| Cause::new(format!("disk.fsync is {}", it.fsync), []))
        }
        (_, BlockCause::Fork) => values(run)
            .map(|it| Cause::new(format!("process.fork-per-gib is {}", length(it.fork_per_gib_ns)), [])),
        (_, BlockCause::Migrate(Some(target))) => {
            let at_ns = blocks.from_ns.midpoint(blocks.until_ns);
            // Two nodes may wait for each other, so the chain ends at the target.
            Silence::of(run, target, &run.names.place(place), at_ns..=at_ns).map(|it| match it {
                Silence::Blocked(its) => Cause::new(its.in_words(&run), []),
                other => in_words(run, other),
            })
        }
        _ => None,
    };
    Cause::new(text, []).join("; ", behind)
}
