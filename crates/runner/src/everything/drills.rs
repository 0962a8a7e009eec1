//! An episode of *drills*: procedures and faults with a known outcome, one at a time in a healthy cluster.
//!
//! The invariants allow much, because they must hold under any mix of faults. A drill knows exactly what must come out,
//! so it notices a server that breaks no invariant and still does the wrong thing. A model follows the roles, the
//! owners of the busy slots and their keys. After each drill the cluster must settle, and then agree with the model.
//!
//! | Module | Contents |
//! |---|---|
//! | [`model`] | the expected cluster, and its comparison with the real one |
//! | [`failovers`], [`restarts`], [`topology`], [`mistakes`] | the drills |

mod failovers;
mod mistakes;
mod model;
mod restarts;
mod topology;

use serde_json::{Value, json};

use super::dice::Dice;
use super::script::Script;
use model::Model;

/// A drill adds its entries, and updates the model. It adds nothing if the cluster lacks what it needs.
type Drill = fn(&mut Script<'_, '_>, &mut Model);

const DRILLS: &[Drill] = &[
    failovers::hand_over,
    failovers::hand_over_at_second_attempt,
    failovers::lose_master,
    failovers::lose_master,
    failovers::lose_master,
    failovers::lose_shard,
    restarts::interrupt_replica,
    restarts::restart_master,
    restarts::interrupt_shard,
    restarts::shut_down_master,
    restarts::disconnect_replicas,
    restarts::resync_replicas,
    restarts::reuse_address,
    topology::move_slot,
    topology::move_slot,
    topology::cancel_slot_move,
    topology::change_master,
    topology::rejoin,
    topology::reassign_empty_slot,
    mistakes::make_mistakes,
];

/// Settings whose usual values would make an outcome uncertain or a drill idle, and their values here.
const SETTINGS: &[(&str, &[&str])] = &[
    ("cluster-migration-barrier", &["9"]),
    ("cluster-replica-validity-factor", &["10", "10", "0"]),
    ("min-replicas-to-write", &["0"]),
    ("repl-backlog-size", &["16384"]),
    ("repl-backlog-ttl", &["3600", "1"]),
    ("repl-diskless-load", &["disabled", "disabled", "swapdb"]),
    ("repl-diskless-sync", &["yes", "no"]),
];

/// Adapts a drawn cluster to the drills.
pub(super) fn adapt(scenario: &mut Value, dice: &mut Dice<'_>) {
    for (name, values) in SETTINGS {
        scenario["cluster"]["settings"][name] = json!(dice.pick(values));
    }
    // No message overtakes its cause on another path, as in W-X-5.
    scenario["network"] = json!({ "latency": { "uniform": ["400us", "700us"] } });
    // A snapshot lasts long enough for writes and further replicas to arrive meanwhile.
    scenario["process"] = json!({ "save-per-key": "100ms" });
}

pub(super) fn run_drills(script: &mut Script<'_, '_>) {
    let mut model = Model::fill(script);
    for _ in 0..script.dice.between(1, 4) {
        if script.dice.one_in(2) {
            model.write_expiring_key(script);
        }
        let (drill, before) = (script.dice.pick(DRILLS), script.entry_count());
        drill(script, &mut model);
        if script.entry_count() > before {
            settle(script);
            model.verify(script);
            model.write(script);
        }
    }
    // The run is long enough for every wait to reach its limit. Dead nodes cost nothing for the rest of that time.
    script.add(json!({ "crash": "all" }));
}

const SETTLED: [&str; 4] = ["converged", "cluster-ok", "replicas-attached", "epochs-distinct"];

/// Delays the next entry until the cluster is healthy. It can look healthy for a moment before the nodes have noticed
/// a change, so the wait is repeated.
fn settle(script: &mut Script<'_, '_>) {
    for pause_ms in [300, 1000] {
        script.wait(pause_ms);
        script.mark();
        wait_until(script, json!({ "states": SETTLED }));
    }
    script.check(SETTLED.iter().map(|state| json!({ "state": state })).collect());
    // After a diskless sync, the replication stream starts only with the replica's next ACK (RP-20).
    script.wait(1200);
}

/// Delays the next entry until a trigger fires, but no longer than a correct cluster can need.
fn wait_until(script: &mut Script<'_, '_>, trigger: Value) {
    let limit_ms = 20_000 + 10 * script.setup.timeout_ms + 2000 * script.setup.members();
    script.start_when(trigger, limit_ms);
}

/// Sends a command that must get this reply, and waits for it.
fn demand(script: &mut Script<'_, '_>, node: &str, line: &str, reply: Value) {
    script.command(node, line);
    script.expect("reply", reply);
    script.wait(REPLY_MS);
}

fn configure(script: &mut Script<'_, '_>, node: &str, setting: &str, value: &str) {
    demand(script, node, &format!("CONFIG SET {setting} {value}"), json!("OK"));
}

/// Sends commands on one connection. The last reply, as redis-cli prints it, must begin with `last_reply`.
fn demand_in_session(script: &mut Script<'_, '_>, node: &str, lines: &[&str], last_reply: &str) {
    let session = format!("printf '{}\\n' | redis-cli -h {node}", lines.join("\\n"));
    script.add(json!({ "sh": format!("echo \"last reply: $({session} | grep . | tail -n 1)\"") }));
    script.expect("prints", json!([format!("last reply: {last_reply}")]));
    script.wait(3 * REPLY_MS);
}

/// The time that a healthy node gets for a reply, including an fsync and a round trip to its replicas.
const REPLY_MS: u64 = 60;

/// A way in which a node is absent for a while.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outage {
    Crash,
    Shutdown,
    Pause,
    Partition,
}

impl Outage {
    fn draw(script: &mut Script<'_, '_>) -> Outage {
        script.dice.pick(&[Outage::Crash, Outage::Shutdown, Outage::Pause, Outage::Partition])
    }

    fn begin(self, script: &mut Script<'_, '_>, node: &str) {
        script.add(match self {
            Outage::Crash => json!({ "crash": node }),
            Outage::Shutdown => json!({ "stop": node }),
            Outage::Pause => json!({ "pause": node }),
            Outage::Partition => json!({ "partition": [[node], ["*"]] }),
        });
    }

    /// A new process may get another address.
    fn end(self, script: &mut Script<'_, '_>, node: &str) {
        let address = script.dice.pick(&["same", "same", "new"]);
        script.add(match self {
            Outage::Crash | Outage::Shutdown => json!({ "restart": node, "address": address }),
            Outage::Pause => json!({ "resume": node }),
            Outage::Partition => json!({ "heal": true }),
        });
    }
}
