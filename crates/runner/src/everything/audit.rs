//! The end of a shift: its repairs, and a script that checks what no invariant looks at.
//!
//! The script is `audit.sh`. In a settled cluster, all nodes must give the same CLUSTER SLOTS and one shard for each
//! master with slots, replicas must have the history, keys and functions of their masters, and no save may be stuck. A
//! restart of all nodes must then change neither the node table, the data nor the rewritten settings. The script
//! names its exceptions: and DV-15.

use rcsim_scenario::{Action, Awaited, Origin, State};

use super::actions::{command, event, host, pause, restart, states};
use super::script::Script;
use super::tunables;

const SETTLED: [State; 4] =
    [State::Converged, State::ClusterOk, State::ReplicasAttached, State::EpochsDistinct];

/// The time between two attempts of the script, and the most that one attempt takes for each node, in ms.
const ROUND_MS: u64 = 2000;
const NODE_MS: u64 = 1000;

/// The default of `cluster-manual-failover-timeout`, which no plan changes.
const MANUAL_FAILOVER_MS: u64 = 5000;

/// The output of an audit without a finding.
pub(super) const CLEAN: &str = "audit: nothing found;";

/// What the audit demands.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Demand {
    /// The cluster settles, and is consistent.
    Health,
    /// A cluster that settles is consistent. Whether it had to settle is left to the invariants, which know the
    /// weaknesses that can keep it from doing so.
    Consistency,
}

/// Adds the repairs and the audit, and ends the timeline.
pub(super) fn run(script: &mut Script<'_, '_>, demand: Demand) {
    script.send_repairs();
    for (name, value) in tunables::draw_awkward(script.setup, script.dice) {
        script.add(command(host("all"), &["CONFIG", "SET", name, value]));
    }
    let clients = script.clients();
    if let Some(clients) = &clients {
        script.add(pause(clients.clone()));
    }
    // A replica can repeat a lost election until its manual failover times out, while the cluster looks settled.
    // No random command can begin one, because an audited theme is orderly and gets none.
    if script.has_manual_failover() {
        script.wait(MANUAL_FAILOVER_MS);
        script.mark();
    }
    // This is longer than the time limits of the invariants, which the script would make begin again.
    script.start_when(states(&SETTLED), 4 * script.setup.heartbeat_round_ms() + 20 * script.setup.timeout_ms);
    let nodes = script.setup.node_names();
    let rounds = script.setup.heartbeat_round_ms() / ROUND_MS + 5;
    let shutdown = match script.dice.one_in(3) {
        true => "",
        false if script.setup.has_aof() => "NOSAVE NOW FORCE",
        false => "SAVE NOW FORCE",
    };
    script.origin = Origin::Audit;
    let id = script.shell(&source(&nodes, rounds, demand, shutdown));
    script.expect_result(None, vec![CLEAN.to_owned()]);
    let settling_ms = rounds * (ROUND_MS + NODE_MS * nodes.len() as u64);
    if !shutdown.is_empty() {
        let mut all_exits = event("exited", None, None);
        if let Awaited::Event { nth, .. } = &mut all_exits {
            *nth = nodes.len() as u32;
        }
        script.start_when(all_exits, settling_ms);
        script.wait(10);
        script.add(restart(host("all")));
    }
    script.start_after_end_of(&id, 2 * settling_ms);
    if let Some(clients) = clients {
        script.add(Action::Resume(clients));
    }
    script.origin = Origin::Nemesis;
    script.end_with_timeline();
}

/// The script for these nodes. `shutdown` has the options of SHUTDOWN; if it is empty, the masters reload their data instead.
pub(super) fn source(nodes: &[String], rounds: u64, demand: Demand, shutdown: &str) -> String {
    let is_strict = if demand == Demand::Health { "yes" } else { "" };
    let lines = include_str!("audit.sh").lines().map(str::trim_start).filter(|line| !line.starts_with('#'));
    let (nodes, body) = (nodes.join(" "), Vec::from_iter(lines).join("\n"));
    format!("nodes='{nodes}' rounds={rounds} is_strict={is_strict} shutdown='{shutdown}'\n{body}")
}
