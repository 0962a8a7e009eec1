//! Quotes timeline entries and settings with their values.

use std::ops::RangeInclusive;

use rcsim_observe::circumstances::ScenarioValues;
use rcsim_observe::{ActionKind, Place};
use rcsim_protocol::Settings;
use rcsim_protocol::phrases::{agreeing, enumerated};
use rcsim_report::fault::beginning;
use rcsim_report::time::length;

use super::{Cause, SECOND_NS};
use crate::causality::Execution;
use crate::node_states::RecordedRun;

/// The most names in a list.
const LISTED: usize = 3;

impl Execution<'_> {
    /// `[disk-1: fsync stall, for 6s]`.
    pub(in crate::explanation) fn tag(self) -> String {
        format!("[{}{}]", self.ledger.id, self.values())
    }

    /// What it did, with its tag.
    pub(in crate::explanation) fn cause(self) -> Cause {
        Cause::of_entry(self, &self.deed())
    }

    /// `n1 was paused: for 6s`.
    pub(in crate::explanation) fn with_values(self) -> String {
        self.deed() + &self.values()
    }

    /// Whether it starts a node with its old disk, address and version.
    pub(in crate::explanation) fn is_plain_restart(self) -> bool {
        self.kind == ActionKind::Restart && self.values().is_empty()
    }

    fn values(self) -> String {
        let keys =
            values(self.run).and_then(|it| it.faults.get(self.number as usize)).filter(|it| !it.is_empty());
        keys.map(|keys| format!(": {}", listed(keys))).unwrap_or_default()
    }

    fn deed(self) -> String {
        let targets = self.targets();
        let who = self.hosts(targets);
        let was = agreeing(targets.len(), "was", "were");
        let says = self.ledger.says.as_deref().map(beginning);
        let sides: Vec<String> =
            self.sides().iter().filter(|it| !it.is_empty()).map(|it| self.hosts(it)).collect();
        match self.kind {
            kind if self.facts.obstacle.is_some() => format!("{} was tried and given up", kind.word()),
            ActionKind::LoseReply => format!("a reply of {} was lost", sides.join(" to ")),
            ActionKind::LoseWrite => format!("{who} was killed before it had replicated a write"),
            ActionKind::ResetConnection => format!("a connection between {} was reset", sides.join(" and ")),
            ActionKind::MoveSlot => {
                format!("{} was moved from {}", says.unwrap_or_default(), targets.join(" to "))
            }
            ActionKind::LagReplicas => {
                format!("replication lagged {} from {}", says.unwrap_or_default(), sides.join(" to "))
            }
            ActionKind::Crash if self.ledger.hits_child => format!("the forked child of {who} was killed"),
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
            ActionKind::Command | ActionKind::Session | ActionKind::Failover => {
                format!("{who} got {}", says.unwrap_or_default())
            }
            ActionKind::Cli | ActionKind::Script => format!("the operator ran {}", says.unwrap_or_default()),
            ActionKind::Heal => "the network was healed".to_owned(),
            ActionKind::Check => "expectations were checked".to_owned(),
            other => format!("{who} {was} hit by `{}`", other.word()),
        }
    }

    /// Names hosts, with their zone if they are all of it.
    fn hosts(self, names: &[String]) -> String {
        let zones =
            || values(self.run).into_iter().flat_map(|it| it.zones.iter().zip(&self.run.names.places));
        let zone = zones().find(|(_, name)| names.contains(name)).and_then(|(zone, _)| zone.as_ref());
        let is_whole = zones().all(|(other, name)| (other.as_ref() == zone) == names.contains(name));
        match zone {
            Some(zone) if is_whole => format!("{} (zone {zone})", few(names)),
            _ => few(names),
        }
    }
}

/// `n1, n2 and 29 more`.
pub(in crate::explanation) fn few(names: &[String]) -> String {
    match names.len() {
        ..=LISTED => enumerated(names, "and"),
        count => format!("{} and {} more", names[..LISTED - 1].join(", "), count + 1 - LISTED),
    }
}

pub(super) fn few_nodes(run: RecordedRun<'_>, places: &[Place]) -> String {
    few(&places.iter().map(|place| run.names.place(*place)).collect::<Vec<_>>())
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
pub(in crate::explanation) fn command(
    run: RecordedRun<'_>,
    place: Place,
    words: &[&str],
    until_ns: u64,
) -> Option<Cause> {
    Execution::last(run, until_ns, &|it| it.sends(place, words)).map(Execution::cause)
}

pub(super) fn values(run: RecordedRun<'_>) -> Option<&ScenarioValues> {
    run.summary.circumstances.values.as_ref()
}

/// The network of the scenario, unless it is the default one.
pub(in crate::explanation) fn network(run: RecordedRun<'_>) -> Option<Cause> {
    let keys = Some(&values(run)?.network).filter(|keys| !keys.is_empty())?;
    Some(Cause::new(format!("the network has {}", listed(keys)), []))
}

/// `every 5s, failures 3`.
pub(super) fn listed(keys: &[(&str, String)]) -> String {
    keys.iter().map(|(key, value)| format!("{key} {value}")).collect::<Vec<_>>().join(", ")
}

/// Settings of a node at a time, to be appended to a clause: ` (cluster-node-timeout 5s)`. Empty if they were not recorded.
pub(in crate::explanation) fn settings(
    run: RecordedRun<'_>,
    place: Place,
    at_ns: u64,
    names: &[&str],
) -> String {
    let Some(settings) = run.states.settings(place, at_ns) else {
        return String::new();
    };
    if names.is_empty() {
        return String::new();
    }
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
