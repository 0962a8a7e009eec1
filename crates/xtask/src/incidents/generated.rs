//! Generates an incident: a cluster with one or two faults, and the logs that its operator has collected.

mod troubles;

use rcsim_engine::{Stream, Streams};
use serde_json::{Value, json};

use crate::random::pick;

/// An incident, as a seed determines it.
pub(super) struct GeneratedIncident {
    pub scenario: Value,
    pub nodes: Vec<String>,
    /// The faults, the causes before their ends.
    pub faults: Vec<RealFault>,
    /// The nodes whose logs were collected.
    pub logged: Vec<String>,
    /// Whether the logs have the level `verbose`; otherwise they have the default level.
    pub is_verbose: bool,
    /// For each incident, the virtual times in ms at which it begins and at which the cluster has recovered.
    pub windows_ms: Vec<(u64, u64)>,
}

/// A fault in the words of `rcsim import logs --format json`.
#[derive(Clone, Debug)]
pub(super) struct RealFault {
    pub kind: &'static str,
    pub nodes: Vec<String>,
    /// Whether this is the incident itself. A restart after a crash is not, and need not be found.
    pub is_cause: bool,
    /// Its row in the table of results.
    pub row: &'static str,
    /// An end that comes sooner after its start is a recovery that did not happen; `u64::MAX` if it never ends.
    pub least_ms: u64,
    /// Words that name the cause of a loop of syncs.
    pub cause: &'static str,
}

impl RealFault {
    fn side_effect(kind: &'static str, node: &str) -> RealFault {
        RealFault { kind, nodes: vec![node.to_owned()], is_cause: false, row: kind, least_ms: 0, cause: "" }
    }
}

/// The kinds of incidents; common ones are listed twice.
const KINDS: [&str; 14] = [
    "crash",
    "crash",
    "power-off",
    "stop",
    "pause",
    "pause",
    "isolation",
    "isolation",
    "partition",
    "link-cut",
    "replication-cut",
    "failover",
    "failover",
    "disk",
];

impl GeneratedIncident {
    pub(super) fn generate(seed: u64) -> GeneratedIncident {
        let random = &mut Streams::new(seed).stream("night", &[]);
        let (masters, replicas) = pick(random, &[(3, 1), (3, 1), (3, 1), (3, 1), (3, 2), (4, 1), (3, 0)]);
        let timeout_ms = pick(random, &[1_000, 1_000, 2_000, 2_000, 3_000, 5_000]);
        let nodes: Vec<String> = (1..=masters * (replicas + 1)).map(|number| format!("n{number}")).collect();
        let mut plan = Plan { nodes: &nodes, masters, timeout_ms, ..Plan::default() };
        let mut windows_ms = Vec::new();
        let troubles = &mut Streams::new(seed).stream("night-trouble", &[]);
        let has_trouble = replicas > 0 && troubles.below(5) < 2;
        if has_trouble {
            let from_ms = troubles.between(2_000, 5_000);
            plan.at_ms = from_ms;
            plan.add_trouble(pick(troubles, &troubles::KINDS), troubles);
            windows_ms.push((from_ms, plan.at_ms));
        }
        for number in 0..if has_trouble { 0 } else { pick(random, &[1, 1, 1, 2]) } {
            plan.at_ms += random.between(2_000, 5_000);
            // After the first incident the roles may have changed.
            let needs_roles = |kind: &&str| matches!(*kind, "failover" | "replication-cut");
            let kinds: Vec<&str> = KINDS
                .into_iter()
                .filter(|kind| !needs_roles(kind) || (replicas > 0 && number == 0))
                .collect();
            let from_ms = plan.at_ms;
            plan.add(pick(random, &kinds), random);
            windows_ms.push((from_ms, plan.at_ms));
        }
        let Plan { timeline, faults, at_ms, settings, .. } = plan;
        let offset = pick(random, &["+0s", "+0s", "+0s", "+0s", "+300ms", "-2s", "+1h"]);
        let has_full_disk = faults.iter().any(|fault| fault.row == "disk" && fault.is_cause);
        let mut scenario = json!({
            "name": format!("generated night, seed {seed}"),
            "cluster": {
                "version": "redis-7.0",
                "masters": masters,
                "replicas": replicas,
                "settings": {
                    "cluster-node-timeout": format!("{timeout_ms}ms"),
                    "appendonly": if has_full_disk { "yes" } else { pick(random, &["no", "no", "yes"]) },
                    "repl-diskless-sync-delay": "1",
                },
                "nodes": [{ "name": pick(random, &nodes), "clock": { "offset": offset } }],
            },
            "clients": [{ "name": "c1", "rate": if has_full_disk { "20/s" } else { "3/s" } }],
            "timeline": timeline,
            "until": format!("{at_ms}ms"),
            "end": "until",
        });
        for (name, value) in settings {
            scenario["cluster"]["settings"][name] = json!(value);
        }
        let logged = match random.below(10) {
            0 => nodes.iter().filter(|node| **node != faults[0].nodes[0]).cloned().collect(),
            1 => nodes
                .iter()
                .filter(|node| faults[0].nodes.contains(node) || random.below(2) == 0)
                .cloned()
                .collect(),
            // Only the log of the replica, or of the master.
            number @ 2..=5 if faults[0].kind == "sync-loop" => {
                vec![faults[0].nodes[number as usize % 2].clone()]
            }
            _ => nodes.clone(),
        };
        GeneratedIncident { scenario, nodes, faults, logged, is_verbose: random.below(8) == 0, windows_ms }
    }
}

/// The timeline so far.
#[derive(Default)]
struct Plan<'a> {
    nodes: &'a [String],
    masters: usize,
    timeout_ms: u64,
    /// The time of the next entry.
    at_ms: u64,
    timeline: Vec<Value>,
    faults: Vec<RealFault>,
    /// Settings of all nodes that the incident needs.
    settings: Vec<(&'static str, &'static str)>,
}

impl Plan<'_> {
    /// Adds an incident that lasts long enough to be noticed, and the time to recover from it.
    fn add(&mut self, kind: &'static str, random: &mut Stream) {
        let length_ms = random.between(2 * self.timeout_ms + 500, 4 * self.timeout_ms + 2_000);
        let length = format!("{length_ms}ms");
        let index = random.below(self.nodes.len() as u32) as usize;
        let node = self.nodes[index].clone();
        let other = self.nodes
            [(index + 1 + random.below(self.nodes.len() as u32 - 1) as usize) % self.nodes.len()]
        .clone();
        match kind {
            "crash" | "power-off" | "stop" => {
                self.add_fault(kind, &[&node], json!({ kind: node }));
                self.at_ms += pick(random, &[length_ms, length_ms, length_ms, 600]);
                let disk = pick(random, &["kept", "kept", "kept", "kept", "empty"]);
                self.add_entry(json!({ "restart": node, "disk": disk }));
                self.faults.push(RealFault::side_effect("restart", &node));
            }
            "pause" => self.add_fault(kind, &[&node], json!({ "pause": node, "for": length })),
            "isolation" => {
                self.add_fault("partition", &[&node], json!({ "partition": [node, "*"], "for": length }))
            }
            "partition" => {
                self.add_fault(
                    kind,
                    &[&node, &other],
                    json!({ "partition": [[node, other], "*"], "for": length }),
                );
            }
            "link-cut" => {
                self.add_fault(kind, &[&node, &other], json!({ "partition": [node, other], "for": length }))
            }
            "disk" => {
                let master = &self.nodes[index % self.masters];
                self.add_fault(
                    kind,
                    &[master],
                    json!({ "disk": { "node": master, "full": true }, "for": length }),
                );
                // A server that cannot save nodes.conf ends itself.
                self.faults.push(RealFault::side_effect("crash", master));
            }
            _ => self.add_command(kind, random),
        }
        if matches!(kind, "pause" | "isolation" | "partition" | "link-cut" | "disk") {
            self.at_ms += length_ms;
        }
        self.at_ms += 3 * self.timeout_ms + 3_000;
    }

    fn add_command(&mut self, kind: &'static str, random: &mut Stream) {
        let replica = &pick(random, &self.nodes[self.masters..]);
        let (kind, command) = match kind {
            "failover" => pick(
                random,
                &[
                    ("failover", "CLUSTER FAILOVER"),
                    ("failover-force", "CLUSTER FAILOVER FORCE"),
                    ("failover-takeover", "CLUSTER FAILOVER TAKEOVER"),
                ],
            ),
            _ => (kind, "CLIENT KILL TYPE master"),
        };
        let argv: Vec<&str> = command.split(' ').collect();
        self.add_fault(kind, &[replica], json!({ "command": { "node": replica, "argv": argv } }));
    }

    fn add_fault(&mut self, kind: &'static str, nodes: &[&String], entry: Value) {
        self.add_entry(entry);
        let nodes = nodes.iter().copied().cloned().collect();
        self.faults.push(RealFault { kind, nodes, is_cause: true, row: kind, least_ms: 0, cause: "" });
    }

    fn add_entry(&mut self, mut entry: Value) {
        entry["at"] = json!(format!("{}ms", self.at_ms));
        entry["must-fire"] = json!(false);
        self.timeline.push(entry);
    }
}
