//! Commands, waits and outages that many drills use.

use rcsim_protocol::bus::MessageKind::{AuthAck, AuthRequest, Fail, Ping, Pong, Update};
use rcsim_scenario::Traffic::{Bus, Replication};
use rcsim_scenario::{Action, Address, Awaited, ReplyPattern, State};

use crate::everything::actions::{
    LinkFault, command, contains, equals, event, fails_with, host, hosts, is_in, isolate, partition, pause,
    restart_at, states, stop,
};
use crate::everything::script::Script;

/// The time that a healthy node gets for a reply, including an fsync and a round trip to its replicas.
pub(super) const REPLY_MS: u64 = 60;

/// The time in which a node writes a snapshot of the few keys of the drills.
pub(super) const SNAPSHOT_MS: u64 = 900;

/// The client port of every node, except during one drill.
pub(super) const PORT: &str = "6379";

const SETTLED: [State; 4] =
    [State::Converged, State::ClusterOk, State::ReplicasAttached, State::EpochsDistinct];

/// Delays the next entry until the cluster is healthy. It can look healthy for a moment before the nodes have noticed
/// a change, so the wait is repeated.
pub(super) fn settle(script: &mut Script<'_, '_>) {
    for pause_ms in [300, 1000] {
        script.wait(pause_ms);
        script.mark();
        wait_until(script, states(&SETTLED));
    }
    script.check(SETTLED.map(|state| is_in(state, None)).into());
    // After a diskless sync, the replication stream starts only with the replica's next ACK (RP-20).
    script.wait(1200);
}

/// Delays the next entry until a trigger fires, but no longer than a correct cluster can need.
pub(super) fn wait_until(script: &mut Script<'_, '_>, trigger: Awaited) {
    let limit_ms = 20_000 + 10 * script.setup.timeout_ms + 2000 * script.setup.members();
    script.start_when(trigger, limit_ms);
}

/// Delays the next entry by a random time between these bounds, in ms.
pub(super) fn wait_between(script: &mut Script<'_, '_>, least_ms: u64, most_ms: u64) {
    let length_ms = script.dice.between(least_ms, most_ms);
    script.wait(length_ms);
}

/// Sends a command that must get this reply, and waits for it.
pub(super) fn demand(script: &mut Script<'_, '_>, node: &str, line: &str, reply: ReplyPattern) {
    script.command(node, line);
    script.expect_reply(reply);
    script.wait(REPLY_MS);
}

/// Like [`demand`], for several nodes at the same time.
pub(super) fn demand_of_all(script: &mut Script<'_, '_>, nodes: &[String], line: &str, reply: ReplyPattern) {
    if !nodes.is_empty() {
        script.add(command(hosts(nodes), &Vec::from_iter(line.split(' '))));
        script.expect_reply(reply);
        script.wait(REPLY_MS);
    }
}

pub(super) fn demand_ok(script: &mut Script<'_, '_>, node: &str, line: &str) {
    demand(script, node, line, equals("OK"));
}

/// Demands an error that begins with this text.
pub(super) fn demand_error(script: &mut Script<'_, '_>, node: &str, line: &str, error: &str) {
    demand(script, node, line, fails_with(error));
}

/// Demands that a section of INFO has this `name:value` line.
pub(super) fn demand_info(script: &mut Script<'_, '_>, node: &str, section: &str, field: &str) {
    demand(script, node, &format!("INFO {section}"), contains(&format!("\n{field}\r\n")));
}

/// Sends commands on one connection. The last reply, as redis-cli prints it, must match `last_reply` as in
/// [`demand_output`].
pub(super) fn demand_in_session(script: &mut Script<'_, '_>, node: &str, lines: &[&str], last_reply: &str) {
    let session = format!("printf '{}\\n' | redis-cli -h {node} | grep . | tail -n 1", lines.join("\\n"));
    demand_output(script, &session, last_reply);
    script.wait(REPLY_MS * lines.len() as u64);
}

/// Demands this reply, as in [`demand_output`], to a command with one key. `first` are earlier commands of its
/// connection. A binary gets the command alone, in a transaction or in a script, which must make no difference.
pub(super) fn demand_in_any_form(
    script: &mut Script<'_, '_>,
    node: &str,
    first: &[&str],
    [name, key]: [&str; 2],
    reply: &str,
) {
    let plain = format!("{name} {key}");
    let is_error = reply.ends_with(' ');
    let eval = if name == "GET" { "EVAL_RO" } else { "EVAL" };
    let in_script = format!("{eval} \"return redis.call(ARGV[1], KEYS[1])\" 1 {key} {name}");
    let lines = match script.setup.has_binaries().then(|| script.dice.between(0, 2)) {
        // A transaction refuses a command at once, instead of queueing it.
        Some(1) if is_error => vec!["MULTI", &plain],
        Some(1) => vec!["MULTI", &plain, "EXEC"],
        // A node that still serves reads starts the script, and refuses its write in other words.
        Some(2) if name == "GET" || !(reply.starts_with("MOVED") || reply.starts_with("CLUSTERDOWN")) => {
            vec![&*in_script]
        }
        _ => vec![&*plain],
    };
    demand_in_session(script, node, &[first, &lines].concat(), reply);
}

/// Starts a shell command, whose output must be this text. If the text ends with a space, anything may follow.
pub(super) fn demand_output(script: &mut Script<'_, '_>, command: &str, output: &str) {
    let echo = rcsim_scenario::Script::new(&format!("echo \"output: $({command});\""))
        .expect("drills write valid scripts");
    script.add(Action::Script { script: echo, terminal: "sh".to_owned(), exit: None, prints: Vec::new() });
    let end = if output.ends_with(' ') { "" } else { ";" };
    script.expect_result(None, vec![format!("output: {output}{end}")]);
}

/// Reads a key at a node, which must answer with `redirection`, such as `ASK 0`, and the address of the target.
pub(super) fn demand_redirection(
    script: &mut Script<'_, '_>,
    node: &str,
    key: &str,
    redirection: &str,
    target: (&str, &str),
) {
    let (host, port) = target;
    let address = format!("$(getent hosts {host} | cut -d ' ' -f 1):{port}");
    let command = format!("redis-cli -h {node} GET '{key}' | sed s/{address}/{host}/");
    demand_output(script, &command, &format!("{redirection} {host}"));
    script.wait(REPLY_MS);
}

/// Sends a command that blocks or is postponed. It must end with an error that begins with this text.
pub(super) fn demand_late_error(script: &mut Script<'_, '_>, node: &str, arguments: &str, error: &str) {
    script.redis_cli(&format!("-h {node} {arguments}"));
    script.expect_result(None, vec![error.to_owned()]);
    script.wait(REPLY_MS);
}

pub(super) fn configure(script: &mut Script<'_, '_>, node: &str, setting: &str, value: &str) {
    script.add(command(host(node), &["CONFIG", "SET", setting, value]));
    script.expect_reply(equals("OK"));
    script.wait(REPLY_MS);
}

/// Allows or forbids automatic failovers of these replicas.
pub(super) fn allow_failovers(script: &mut Script<'_, '_>, replicas: &[String], is_allowed: bool) {
    let line = format!("CONFIG SET cluster-replica-no-failover {}", if is_allowed { "no" } else { "yes" });
    demand_of_all(script, replicas, &line, equals("OK"));
}

/// Cuts one node off from some others until the next heal.
pub(super) fn separate(script: &mut Script<'_, '_>, node: &str, others: &[impl AsRef<str>]) {
    script.add(partition(vec![host(node)], others.iter().map(|other| host(other.as_ref())).collect()));
}

pub(super) fn heal(script: &mut Script<'_, '_>) {
    script.add(Action::Heal);
}

/// Makes all links between the nodes slow until the next heal, but leaves them fast enough for the node timeout.
pub(super) fn slow_down_network(script: &mut Script<'_, '_>) {
    let latency_ms = script.dice.between(script.setup.timeout_ms / 16, script.setup.timeout_ms / 8);
    // Commands stay fast, so that they keep their order.
    let messages =
        [Bus(Ping), Bus(Pong), Bus(Fail), Bus(AuthRequest), Bus(AuthAck), Bus(Update), Replication];
    script.add(LinkFault::delay(latency_ms).only(&messages).between("all", "*"));
}

/// Makes sure that these nodes have their present keys after a crash.
pub(super) fn save_keys(script: &mut Script<'_, '_>, nodes: &[String]) {
    if !script.setup.has_aof() {
        demand_of_all(script, nodes, "BGSAVE", ReplyPattern::StartsWith("Background saving".to_owned()));
    }
    // After a full sync, the append-only file has the data only when its rewrite has ended (AO-14).
    script.wait(2 * SNAPSHOT_MS);
}

/// Kills and restarts a master, and waits until it serves again.
pub(super) fn restart_at_once(script: &mut Script<'_, '_>, master: &str) {
    // A write that met a running fsync reaches the append-only file only in the next iteration of the event loop (AO-7).
    script.command(master, "PING");
    script.wait(5);
    Outage::Crash.begin(script, master);
    script.wait(10);
    Outage::Crash.end(script, master);
    wait_for_service(script, master);
}

/// Waits until a restarted master serves again.
pub(super) fn wait_for_service(script: &mut Script<'_, '_>, master: &str) {
    wait_until(script, event("state-ok", Some(master), None));
    script.mark();
}

/// A way in which a node is absent for a while.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Outage {
    Crash,
    Shutdown,
    Pause,
    Partition,
}

impl Outage {
    pub(super) fn draw(script: &mut Script<'_, '_>) -> Outage {
        script.dice.pick(&[Outage::Crash, Outage::Shutdown, Outage::Pause, Outage::Partition])
    }

    pub(super) fn begin(self, script: &mut Script<'_, '_>, node: &str) {
        script.add(match self {
            Outage::Crash => Action::Crash(host(node)),
            Outage::Shutdown => stop(host(node)),
            Outage::Pause => pause(host(node)),
            Outage::Partition => isolate(node),
        });
    }

    /// A new process may get another address.
    pub(super) fn end(self, script: &mut Script<'_, '_>, node: &str) {
        let address = script.dice.pick(&[Address::Same, Address::Same, Address::New]);
        script.add(match self {
            Outage::Crash | Outage::Shutdown => restart_at(host(node), address),
            Outage::Pause => Action::Resume(host(node)),
            Outage::Partition => Action::Heal,
        });
    }
}
