//! The faults of the measured clusters as scenarios, and the figures of a run.
//!
//! Figures have the names of the columns of the reference; their zero is the moment of the fault or of the command.

use std::collections::BTreeMap;

use rcsim_engine::Streams;
use rcsim_observe::summary::{Failover, Millis, Summary};
use rcsim_observe::{Event, EventKind, OperationOutcome, Place};
use rcsim_protocol::Version;
use rcsim_runner::{Keep, Options, ServerError, Servers};
use rcsim_scenario::{
    Action, Address, Argument, ClientSpec, DiskContents, Distribution, Entry, Rate, Ratio, Scenario, Span,
    Target, When,
};

/// When the first fault may fall: the cluster stands, and no figure depends on how it came about.
const SETTLED: Span = Span::from_secs(20);
/// The fault falls at any moment of these three seconds, so that it meets every phase of all timers.
const PHASE_US: u64 = 3_000_000;
/// A key of this client lies in the slots of the first master: its hash tag has slot 3300.
const CLIENT: &str = "{b}";

/// More keys than a run has writes: a write that was lost is not hidden by a later one to the same key.
const KEYS: u32 = 10_000_000;

/// A fault that was measured on real clusters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MeasuredFault {
    /// `kill -9` of a master.
    Kill9,
    /// The same with two masters at once, of five with two replicas each.
    Kill9Twice,
    /// `kill -9` of a master under 500 writes per second to it.
    Kill9UnderLoad,
    /// SIGSTOP of a master.
    Sigstop,
    /// A black hole around a master and its client, for a time between these two.
    Partition(Span, Span),
    /// CLUSTER FAILOVER on a replica, under 500 writes per second.
    ManualFailover,
}

/// A fault in a cluster of three masters with a replica each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FaultCase {
    /// The fault.
    pub(crate) fault: MeasuredFault,
    /// The version of all nodes.
    pub(crate) version: Version,
    /// The node timeout in ms.
    pub(crate) node_timeout_ms: u64,
    /// The `hz` of every node.
    pub(crate) hz: u32,
    /// All processes start within a tenth of a second, as a script starts them: with a slow timer it matters that their
    /// ticks come together.
    pub(crate) start_together: bool,
    /// The mean one-way time of a message, if it is not that of the default network.
    pub(crate) one_way: Option<Span>,
}

impl FaultCase {
    /// With the default `hz`, and processes that started at any time.
    pub(crate) fn new(fault: MeasuredFault, node_timeout_ms: u64) -> FaultCase {
        FaultCase {
            fault,
            version: Version::Redis70,
            node_timeout_ms,
            hz: 10,
            start_together: false,
            one_way: None,
        }
    }
}

/// The figures of one run, by name; a figure is missing if its event did not happen.
pub(crate) type Figures = BTreeMap<&'static str, f64>;

impl FaultCase {
    /// Runs the case and reads its figures.
    pub(crate) fn run(self, seed: u64, servers: &Servers) -> Result<Figures, ServerError> {
        let mut chance = Streams::new(seed).stream("fidelity", &["phase"]);
        let at = SETTLED.saturating_add(Span::from_micros(chance.below_u64(PHASE_US)));
        let length = match self.fault {
            MeasuredFault::Partition(low, high) => Some(chance.between(low.as_nanos(), high.as_nanos())),
            _ => None,
        };
        let length = length.map(Span::from_nanos);
        let options = Options { keep: Keep::All, operations: true, ..Options::seeded(seed) };
        let scenario = self.scenario(at, length);
        let (summary, _) = rcsim_runner::run_with_servers(&scenario, &options, servers, &|| true, &mut ())?;
        let mut figures = Figures::new();
        let is_of_the_fault = |failover: &&Failover| {
            failover.down_at_ms.is_none_or(|Millis(us)| us + 1_000 >= at.as_nanos() / 1_000)
        };
        if let Some(failover) = summary.failovers.iter().find(is_of_the_fault) {
            add_stages(failover, &mut figures);
        }
        add_events(&summary, at.as_nanos(), &mut figures);
        match self.fault {
            MeasuredFault::Partition(..) => {
                add_isolation(&summary, at, at.saturating_add(length.unwrap_or_default()), &mut figures);
            }
            MeasuredFault::ManualFailover => {
                add_handover(&summary, at.as_nanos(), "write_pause_ms", &mut figures)
            }
            MeasuredFault::Kill9UnderLoad => {
                add_handover(&summary, at.as_nanos(), "unavailable_ms", &mut figures)
            }
            MeasuredFault::Kill9Twice => add_both(&summary, &mut figures),
            MeasuredFault::Kill9 | MeasuredFault::Sigstop => {}
        }
        Ok(figures)
    }

    fn scenario(self, at: Span, length: Option<Span>) -> Scenario {
        let mut scenario = Scenario::named("fidelity");
        scenario.cluster.settings = vec![
            ("cluster-node-timeout".to_owned(), self.node_timeout_ms.to_string()),
            ("repl-diskless-sync-delay".to_owned(), "0".to_owned()),
            ("hz".to_owned(), self.hz.to_string()),
        ];
        let master = || Target::Node("n1".to_owned());
        let action = match self.fault {
            MeasuredFault::Kill9 | MeasuredFault::Kill9UnderLoad | MeasuredFault::Kill9Twice => {
                Action::Crash(master())
            }
            MeasuredFault::Sigstop => Action::Pause { who: master(), length: None },
            MeasuredFault::Partition(..) => {
                Action::Partition { groups: vec![vec![master()], vec![Target::Rest]], length }
            }
            MeasuredFault::ManualFailover => Action::Command {
                node: Target::ReplicaOf(Box::new(master())),
                argv: ["CLUSTER", "FAILOVER"].map(Argument::from_text).to_vec(),
                reply: None,
            },
        };
        scenario.cluster.set_version(self.version);
        if let Some(mean) = self.one_way {
            scenario.network.latency = Distribution::Exponential { mean, min: Span::from_micros(100) };
        }
        if self.fault == MeasuredFault::Kill9Twice {
            (scenario.cluster.masters, scenario.cluster.replicas) = (5, 2);
            let id = "other".to_owned();
            let action = Action::Crash(Target::Node("n2".to_owned()));
            scenario.timeline.push(Entry::new(id, When::At(at), action));
        }
        if !matches!(self.fault, MeasuredFault::Kill9 | MeasuredFault::Kill9Twice | MeasuredFault::Sigstop) {
            scenario.clients = vec![writer()];
        }
        if self.start_together {
            scenario.timeline = start_together();
        }
        scenario.timeline.push(Entry::new("fault".to_owned(), When::At(at), action));
        let after = Span::from_millis(5 * self.node_timeout_ms + 5_000);
        scenario.until = at.saturating_add(after);
        scenario.set_end(rcsim_scenario::RunEnd::Until);
        scenario
    }
}

/// All nodes end, and start again one after the other.
fn start_together() -> Vec<Entry> {
    let entry = |at, id: String, action| Entry::new(id, When::At(at), action);
    let mut entries = vec![entry(Span::from_secs(1), "end".to_owned(), Action::Crash(Target::All))];
    for node in 1..=6 {
        let who = Target::Node(format!("n{node}"));
        let action = Action::Restart { who, disk: DiskContents::Kept, address: Address::Same };
        entries.push(entry(Span::from_millis(2_000 + 15 * node), format!("start-{node}"), action));
    }
    entries
}

fn writer() -> ClientSpec {
    ClientSpec {
        rate: Rate { count: 500, per: Span::from_secs(1) },
        reads: Ratio::ZERO,
        keys: KEYS,
        near: Some("n1".to_owned()),
        // It holds its rate, as the measuring client did: a round trip takes longer here than over loopback.
        concurrency: Some(64),
        ..ClientSpec::named(CLIENT)
    }
}

/// The first and the last stages of two failovers.
fn add_both(summary: &Summary, figures: &mut Figures) {
    let of = |at: fn(&Failover) -> Option<Millis>| {
        let times = summary.failovers.iter().filter_map(at).map(|Millis(micros)| micros as f64 / 1000.0);
        times.collect::<Vec<f64>>()
    };
    let promoted = of(|failover| failover.promoted_ms);
    if promoted.len() == 2 {
        figures.insert(
            "fail_first_ms",
            of(|failover| failover.first_fail_ms).into_iter().fold(f64::MAX, f64::min),
        );
        figures.insert("promoted_ms", promoted.iter().copied().fold(f64::MAX, f64::min));
        figures.insert("promoted_all_ms", promoted.into_iter().fold(0.0, f64::max));
    }
}

fn add_stages(failover: &Failover, figures: &mut Figures) {
    let stages = [
        ("pfail_first_ms", failover.first_pfail_ms),
        ("fail_first_ms", failover.first_fail_ms),
        ("fail_known_all_ms", failover.fail_known_by_all_ms),
        ("election_scheduled_ms", failover.election_scheduled_ms),
        ("election_started_ms", failover.election_started_ms),
        ("promoted_ms", failover.promoted_ms),
        ("slots_reowned_all_ms", failover.slots_agreed_ms),
        ("state_ok_last_ms", failover.cluster_ok_ms),
    ];
    figures.extend(stages.into_iter().filter_map(|(name, at)| {
        let Millis(micros) = at?;
        Some((name, micros as f64 / 1000.0))
    }));
}

/// Figures that are the time of an event at the old master, or of the last PFAIL of it before FAIL.
fn add_events(summary: &Summary, fault_ns: u64, figures: &mut Figures) {
    let known = figures.get("fail_known_all_ms").copied().unwrap_or(f64::MAX);
    for record in summary.records.iter().filter(|record| record.at_ns >= fault_ns) {
        let at = (record.at_ns - fault_ns) as f64 / 1e6;
        let at_old_master = record.place == Some(Place(0));
        match record.event.kind() {
            EventKind::StateFail if at_old_master => _ = figures.entry("min_state_fail_ms").or_insert(at),
            // The reference counts the other masters only, because the state depends on them (ST-5).
            EventKind::Pfail if at_old_master && is_of_a_master(&record.event, summary) => {
                _ = figures.entry("min_pfail_first_ms").or_insert(at);
            }
            EventKind::Pfail if !at_old_master && at <= known => _ = figures.insert("pfail_last_ms", at),
            EventKind::Reconfigured if at_old_master => {
                _ = figures.entry("old_master_reconf_ms").or_insert(at);
            }
            _ => {}
        }
    }
}

/// Whether a PFAIL is one of `n2` or `n3`.
fn is_of_a_master(event: &Event, summary: &Summary) -> bool {
    matches!(event, Event::Pfail { subject } if ["n2", "n3"].contains(&summary.names.node(*subject).as_str()))
}

/// The side of the isolated master.
fn add_isolation(summary: &Summary, at: Span, healed: Span, figures: &mut Figures) {
    for (ours, theirs) in [("pfail_first_ms", "maj_pfail_first_ms"), ("fail_first_ms", "maj_fail_first_ms")] {
        if let Some(time) = figures.remove(ours) {
            figures.insert(theirs, time);
        }
    }
    if let Some(reconfigured) = figures.remove("old_master_reconf_ms") {
        figures.insert(
            "h_reconf_as_replica_ms",
            reconfigured - (healed.as_nanos() - at.as_nanos()) as f64 / 1e6,
        );
    }
    let acknowledged = summary.operations.iter().filter(|it| it.outcome == OperationOutcome::Written);
    let healed_ns = healed.as_nanos();
    let cut_off = acknowledged.filter(|it| it.ended_ns >= at.as_nanos() && it.ended_ns < healed_ns);
    let by_master = cut_off.filter(|it| it.answered_by == Some(Place(0)));
    figures.insert("min_acked_after_cut", by_master.clone().count() as f64);
    if let Some(last) = by_master.map(|it| it.ended_ns).max() {
        figures.insert("min_last_ok_ms", (last - at.as_nanos()) as f64 / 1e6);
    }
    let before = summary.losses.iter().filter(|loss| loss.acknowledged_ns < at.as_nanos()).count();
    figures.insert("lost_acked_total", summary.clients.lost_acknowledged as f64);
    figures.insert("lost_acked_before_cut", before as f64);
}

/// The time until all nodes knew the new owner, and the longest time without an acknowledged write.
fn add_handover(summary: &Summary, at_ns: u64, pause: &'static str, figures: &mut Figures) {
    figures.insert("lost_acked", summary.clients.lost_acknowledged as f64);
    let moves = summary.records.iter().filter(|it| it.event.kind() == EventKind::SlotsMoved);
    if let Some(last) = moves.map(|it| it.at_ns).max().filter(|last| *last >= at_ns) {
        figures.insert("owner_seen_all_ms", (last - at_ns) as f64 / 1e6);
    }
    let written = || summary.operations.iter().filter(|it| it.outcome == OperationOutcome::Written);
    let old = written().filter(|it| it.answered_by == Some(Place(0))).map(|it| it.ended_ns).max();
    let new = written().filter(|it| it.answered_by != Some(Place(0)) && it.ended_ns >= at_ns);
    if let (Some(old), Some(new)) = (old, new.map(|it| it.ended_ns).min()) {
        figures.insert(pause, new.saturating_sub(old) as f64 / 1e6);
    }
}
