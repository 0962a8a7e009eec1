//! Quotes timeline entries and settings with their values, and finds the entries that were active at a time.

use std::ops::RangeInclusive;

use rcsim_observe::circumstances::{Circumstances, ScenarioValues};
use rcsim_observe::summary::FaultLedger;
use rcsim_observe::{ActionKind, ActionSubject, Event, Place};
use rcsim_protocol::Settings;
use rcsim_protocol::phrases::{agreeing, enumerated};

use super::{Cause, SECOND_NS};
use crate::causality::{Causality, SIGNS};
use crate::fault::beginning;
use crate::node_states::RecordedRun;
use crate::time::length;

/// The most names in a list, and the most entries in a clause.
const LISTED: usize = 3;

/// One execution of a timeline entry.
#[derive(Clone, Copy)]
pub(super) struct Execution<'a> {
    run: RecordedRun<'a>,
    /// The record of its start.
    pub(super) record: usize,
    pub(super) number: u32,
    pub(super) ledger: &'a FaultLedger,
    pub(super) kind: ActionKind,
}

impl<'a> Execution<'a> {
    /// The one that begins with this record.
    pub(super) fn of(run: RecordedRun<'a>, record: usize) -> Option<Execution<'a>> {
        let Event::FaultStarted { fault: number } = run.records[record].event else { return None };
        let ledger = run.summary.faults.get(number as usize)?;
        Some(Execution { run, record, number, ledger, kind: ledger.action_kind()? })
    }

    /// The last matching one that began up to a time.
    pub(super) fn last(
        run: RecordedRun<'a>,
        until_ns: u64,
        is_it: &dyn Fn(Execution<'a>) -> bool,
    ) -> Option<Execution<'a>> {
        (0..run.count_until(until_ns))
            .rev()
            .filter_map(|index| Execution::of(run, index))
            .find(|it| is_it(*it))
    }

    /// The last matching one that was active at some time of a period, in ns.
    pub(super) fn active(
        run: RecordedRun<'a>,
        period: RangeInclusive<u64>,
        is_it: &dyn Fn(Execution<'a>) -> bool,
    ) -> Option<Execution<'a>> {
        Execution::last(run, *period.end(), &|it| is_it(it) && it.end_ns() >= *period.start())
    }

    pub(super) fn start_ns(self) -> u64 {
        self.run.records[self.record].at_ns
    }

    /// The end of a fault that lasts, or of a program.
    pub(super) fn end_ns(self) -> u64 {
        let ends = |event: &Event| match event {
            Event::FaultEnded { fault } | Event::ProgramEnded { fault, .. } => *fault == self.number,
            _ => *event == Event::Healed && self.kind.is_fault(),
        };
        self.run.records[self.record..]
            .iter()
            .find(|it| ends(&it.event))
            .map_or(self.run.sim_ns, |end| end.at_ns)
    }

    pub(super) fn hits(self, place: Place) -> bool {
        self.targets().contains(&self.run.names.place(place))
    }

    /// Whether it is a network fault between two hosts. A host on both sides is listed only on the first.
    pub(super) fn separates(self, one: &str, other: &str) -> bool {
        let sides = self.sides();
        let side_of = |host: &str| sides.iter().position(|side| side.iter().any(|name| name == host));
        self.kind.is_network_fault()
            && side_of(one)
                .zip(side_of(other))
                .is_some_and(|(one, other)| one != other || sides.iter().any(|side| side.is_empty()))
    }

    /// Whether it sends a command with one of these words to a node, or is a program that has the word in its line.
    pub(super) fn sends(self, place: Place, words: &[&str]) -> bool {
        let mut said = self
            .ledger
            .says
            .iter()
            .flat_map(|says| says.split(|it: char| it.is_whitespace() || ";&|()\"'".contains(it)));
        (self.is_program() || (self.kind.subject() == ActionSubject::Command && self.hits(place)))
            && said.any(|it| words.iter().any(|word| it.eq_ignore_ascii_case(word)))
    }

    pub(super) fn is_program(self) -> bool {
        matches!(self.kind, ActionKind::Cli | ActionKind::Script)
    }

    /// `[disk-1: fsync stall, for 6s]`.
    pub(super) fn tag(self) -> String {
        match values(self.run).and_then(|it| it.faults.get(self.number as usize)).filter(|it| !it.is_empty())
        {
            Some(keys) => format!("[{}: {}]", self.ledger.id, listed(keys)),
            None => format!("[{}]", self.ledger.id),
        }
    }

    /// What it did, with its tag.
    pub(super) fn cause(self) -> Cause {
        let targets = self.targets();
        let (who, was) = (self.hosts(targets), agreeing(targets.len(), "was", "were"));
        let says = self.ledger.says.as_deref().map(beginning);
        let sides: Vec<String> =
            self.sides().into_iter().filter(|it| !it.is_empty()).map(|it| self.hosts(it)).collect();
        let what = match self.kind {
            ActionKind::Crash if says.is_some() => format!("the forked child of {who} was killed"),
            ActionKind::Crash => format!("{who} {was} killed"),
            ActionKind::PowerOff => format!("{who} lost power"),
            ActionKind::Stop => format!("{who} {was} shut down"),
            ActionKind::Restart => format!("{who} {was} restarted"),
            ActionKind::Backup => format!("{who} {was} backed up"),
            ActionKind::Pause => format!("{who} {was} paused"),
            ActionKind::Resume => format!("{who} {was} resumed"),
            ActionKind::Clock => format!("{who} had a wrong clock"),
            ActionKind::Disk => format!("{who} had a faulty disk"),
            ActionKind::Slow => format!("{who} {was} slowed down"),
            ActionKind::Partition => format!("a partition cut {}", sides.join(" off from ")),
            ActionKind::Cut => format!("packets were blocked one way, from {}", sides.join(" to ")),
            ActionKind::Network => {
                let messages = says.map(|says| format!(" for {says}")).unwrap_or_default();
                format!("the links of {} were degraded{messages}", sides.join(" to "))
            }
            ActionKind::Command | ActionKind::Session => format!("{who} got {}", says.unwrap_or_default()),
            ActionKind::Cli | ActionKind::Script => format!("the operator ran {}", says.unwrap_or_default()),
            ActionKind::Heal => "the network was healed".to_owned(),
            ActionKind::Check => "expectations were checked".to_owned(),
            other => format!("{who} {was} hit by `{}`", other.word()),
        };
        Cause::new(format!("{what} {}", self.tag()), [self.record])
    }

    pub(super) fn targets(self) -> &'a [String] {
        self.run.summary.names.targets.at(self.number, self.ledger, self.start_ns())
    }

    fn sides(self) -> Vec<&'a [String]> {
        self.targets().split(|target| SIGNS.contains(&target.as_str())).collect()
    }

    /// Names hosts, with their zone if they are all of it.
    fn hosts(self, names: &[String]) -> String {
        let zones =
            || values(self.run).into_iter().flat_map(|it| it.zones.iter().zip(&self.run.names.places));
        let zone = zones().find(|(_, name)| names.contains(name)).and_then(|(zone, _)| zone.as_ref());
        let is_whole = zones().all(|(other, name)| (other.as_ref() == zone) == names.contains(name));
        match zone.filter(|_| is_whole) {
            Some(zone) => format!("{} (zone {zone})", few(names)),
            None => few(names),
        }
    }
}

/// `n1, n2 and 29 more`.
fn few(names: &[String]) -> String {
    match names.len() {
        ..=LISTED => enumerated(names, "and"),
        count => format!("{} and {} more", names[..LISTED - 1].join(", "), count + 1 - LISTED),
    }
}

pub(super) fn few_nodes(run: RecordedRun<'_>, places: &[Place]) -> String {
    few(&places.iter().map(|place| run.names.place(*place)).collect::<Vec<_>>())
}

/// The last timeline entries from which these records follow.
pub(super) fn entries_behind(run: RecordedRun<'_>, records: &[usize]) -> Option<Cause> {
    let causality = Causality::behind(run, records);
    let entries: Vec<Execution<'_>> =
        causality.indexes().iter().filter_map(|it| Execution::of(run, *it)).collect();
    let last = entries[entries.len().saturating_sub(LISTED)..].iter().map(|entry| entry.cause());
    last.reduce(|earlier, later| earlier.join(", then ", Some(later)))
}

/// The fault of a kind that a node had in a period.
pub(super) fn fault_at(
    run: RecordedRun<'_>,
    kind: ActionKind,
    place: Place,
    period: RangeInclusive<u64>,
) -> Option<Cause> {
    Execution::active(run, period, &|it| it.kind == kind && it.hits(place)).map(Execution::cause)
}

/// The network fault between a node and another host in a period.
pub(super) fn fault_between(
    run: RecordedRun<'_>,
    place: Place,
    host: &str,
    period: RangeInclusive<u64>,
) -> Option<Cause> {
    let name = run.names.place(place);
    Execution::active(run, period, &|it| it.separates(&name, host)).map(Execution::cause)
}

/// The last entry up to a time that sent a command with one of these words to a node.
pub(super) fn command(run: RecordedRun<'_>, place: Place, words: &[&str], until_ns: u64) -> Option<Cause> {
    Execution::last(run, until_ns, &|it| it.sends(place, words)).map(Execution::cause)
}

pub(super) fn values(run: RecordedRun<'_>) -> Option<&ScenarioValues> {
    Circumstances::of(run.summary).values.as_ref()
}

/// The network of the scenario, unless it is the default one.
pub(super) fn network(run: RecordedRun<'_>) -> Option<Cause> {
    let keys = Some(&values(run)?.network).filter(|keys| !keys.is_empty())?;
    Some(Cause::new(format!("the network has {}", listed(keys)), []))
}

/// `every 5s, failures 3`.
pub(super) fn listed(keys: &[(&str, String)]) -> String {
    keys.iter().map(|(key, value)| format!("{key} {value}")).collect::<Vec<_>>().join(", ")
}

/// Settings of a node at a time, to be appended to a clause: ` (cluster-node-timeout 5s)`. Empty if they were not recorded.
pub(super) fn settings(run: RecordedRun<'_>, place: Place, at_ns: u64, names: &[&str]) -> String {
    let Some(settings) = run.states.settings(place, at_ns).filter(|_| !names.is_empty()) else {
        return String::new();
    };
    format!(" ({})", listed(&names.iter().map(|name| (*name, value(settings, name))).collect::<Vec<_>>()))
}

/// The node timeout of a node, in ns.
pub(super) fn node_timeout_ns(run: RecordedRun<'_>, place: Place, at_ns: u64) -> u64 {
    let default_ms = || Settings::default().cluster_node_timeout.unsigned_abs();
    let timeout_ms = run.states.at(place, at_ns).map_or_else(default_ms, |state| state.node_timeout_ms);
    // Callers multiply it, and no run is this long.
    timeout_ms.saturating_mul(1_000_000).min(SECOND_NS * SECOND_NS)
}

fn value(settings: &Settings, name: &str) -> String {
    let limit = settings.client_output_buffer_limit.replica;
    match name {
        "cluster-node-timeout" => {
            length(settings.cluster_node_timeout.unsigned_abs().saturating_mul(1_000_000))
        }
        "client-output-buffer-limit" => {
            format!("replica {} {} {}", memory(limit.hard), memory(limit.soft), limit.soft_seconds)
        }
        "repl-backlog-size" => memory(settings.repl_backlog_size),
        "maxmemory" => memory(settings.maxmemory),
        "save" => format!("\"{}\"", settings.get(name).unwrap_or_default()),
        _ => settings.get(name).expect("only known settings are quoted"),
    }
}

/// An amount of memory as in redis.conf.
fn memory(bytes: u64) -> String {
    let fits = |(shift, _): &(u32, &str)| bytes > 0 && bytes.trailing_zeros() >= *shift;
    let (shift, unit) = [(30, "gb"), (20, "mb"), (10, "kb")].into_iter().find(fits).unwrap_or((0, ""));
    format!("{}{unit}", bytes >> shift)
}
