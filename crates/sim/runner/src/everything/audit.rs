//! The end of a shift: its repairs, and an audit, which checks what no invariant looks at.

pub(super) use rcsim_scenario::AuditDemand as Demand;
use rcsim_scenario::{Action, AuditShutdown, Awaited, Origin, State};

use super::actions::{command, event, host, pause, restart, states};
use super::script::Script;
use super::tunables;

const SETTLED: [State; 4] =
    [State::Converged, State::ClusterOk, State::ReplicasAttached, State::EpochsDistinct];

/// The time between two rounds of the audit, and the most that one round takes for each node, in ms.
const ROUND_MS: u64 = 2000;
const NODE_MS: u64 = 1000;

/// The default of `cluster-manual-failover-timeout`, which no plan changes.
const MANUAL_FAILOVER_MS: u64 = 5000;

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
    // This is longer than the time limits of the invariants, which the audit would make begin again.
    script.start_when(states(&SETTLED), 4 * script.setup.heartbeat_round_ms() + 20 * script.setup.timeout_ms);
    let nodes = script.setup.node_names();
    let rounds = script.setup.heartbeat_round_ms() / ROUND_MS + 5;
    let shutdown = match script.dice.one_in(3) {
        true => AuditShutdown::None,
        false if script.setup.has_aof() => AuditShutdown::NoSave,
        false => AuditShutdown::Save,
    };
    script.origin = Origin::Audit;
    // A user's settings or versions might rightly change the result.
    let demand = if script.setup.is_standard { demand } else { Demand::Nothing };
    let id =
        script.add_program(|terminal| Action::Audit { demand, rounds: rounds as u32, shutdown, terminal });
    let settling_ms = rounds * (ROUND_MS + NODE_MS * nodes.len() as u64);
    if shutdown != AuditShutdown::None {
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
