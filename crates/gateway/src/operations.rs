//! Orders for the work of an operator: `failover`, `reshard`, `move-slot` and `reboot`. Each is answered when it is done.

use rcsim::prelude::{Connection, Program, Shell};
use rcsim_observe::{EventKind, Process, WorldView};
use rcsim_protocol::{Command, Reply, Slot};
use rcsim_scenario::{Action, Script, Span};
use serde_json::json;

use crate::Gateway;
use crate::control::Started;
use crate::order::Goal;

/// The terminal on which these operations run, one after the other.
const TERMINAL: &str = "operator";
/// A replica gives up a manual failover after 5 s (MF-2).
const FAILOVER_LIMIT: Span = Span::from_secs(6);
/// The number of keys in one MIGRATE, and its timeout in ms, as with `redis-cli --cluster reshard`.
const KEYS_PER_MIGRATE: &str = "10";
const MIGRATE_TIMEOUT_MS: &str = "60000";

/// One end of a slot migration.
#[derive(Clone)]
struct Endpoint {
    name: String,
    port: u16,
    password: String,
}

impl Gateway {
    /// Starts an operation; `None` if the words are no such order.
    pub(crate) fn start_operation(&mut self, words: &[&str]) -> Option<Result<Started, String>> {
        let usage = |usage: &str| Err(format!("usage: {usage}"));
        Some(match (words.first()?.to_ascii_lowercase().as_str(), &words[1..]) {
            ("failover", [node, mode @ ..]) if mode.len() <= 1 => self.fail_over(node, mode.first().copied()),
            ("failover", _) => usage("failover <node> [force|takeover]"),
            ("reshard", [from, to, count]) => self.reshard(from, to, count),
            ("reshard", _) => usage("reshard <from node> <to node> <number of slots>"),
            ("move-slot", [slot, to]) => self.move_slot(slot, to),
            ("move-slot", _) => usage("move-slot <slot> <to node>"),
            ("reboot", nodes @ [_, ..]) => self.reboot(nodes),
            ("reboot", []) => usage("reboot <node> …"),
            _ => return None,
        })
    }

    /// Makes a replica the master; for a master, its first replica.
    fn fail_over(&mut self, target: &str, mode: Option<&str>) -> Result<Started, String> {
        let mut node = self.single_node(target)?;
        if !self.simulation.nodes().iter().any(|other| other.name == node && other.role == "replica") {
            let replicas = self.nodes_of(&[&format!("replica-of:{node}")])?;
            node = replicas
                .into_iter()
                .next()
                .ok_or(format!("{node} has no running replica that could take over"))?;
        }
        self.timed_orders.note_fault(&self.simulation);
        let words = ["CLUSTER", "FAILOVER"].into_iter().chain(mode);
        match self.simulation.command(&node, words).map_err(|error| error.to_string())? {
            Some(Reply::Error(why)) => Err(format!("{node} refuses the failover: {why}")),
            Some(_) => Ok(Started::until(Goal::Event(EventKind::Promoted.name()), FAILOVER_LIMIT)),
            None => Err(format!("{node} does not answer")),
        }
    }

    fn reshard(&mut self, from: &str, to: &str, count: &str) -> Result<Started, String> {
        let count: u16 = count.parse().map_err(|_| format!("\"{count}\" is not a number of slots"))?;
        let (from, to) = (self.endpoint(from)?, self.endpoint(to)?);
        let id_of = |node: &Endpoint| format!("$(redis-cli -h {} cluster myid)", node.name);
        let (from_id, to_id) = (id_of(&from), id_of(&to));
        let text = format!(
            "redis-cli --cluster reshard {} --cluster-from {from_id} --cluster-to {to_id} --cluster-slots {count} --cluster-yes",
            from.name
        );
        let title = format!("a reshard of {count} slots from {} to {}", from.name, to.name);
        let script = Script::on_node(&from.name, &title, &text).map_err(|error| error.message)?;
        let id = self.simulation.next_entry_id("sh");
        self.simulation.act(Action::Script {
            script,
            terminal: TERMINAL.to_owned(),
            exit: None,
            prints: Vec::new(),
        });
        Ok(Started::until_end_of(id, 0))
    }

    fn move_slot(&mut self, slot: &str, to: &str) -> Result<Started, String> {
        let number = slot
            .parse()
            .ok()
            .and_then(Slot::new)
            .ok_or(format!("\"{slot}\" is not a slot: slots are 0 to 16383"))?;
        let (from, to) = (self.endpoint(&format!("master-of:{}", number.number()))?, self.endpoint(to)?);
        if from.name == to.name {
            return Ok(Started::with_remark(format!(
                "nothing has changed: {} has slot {number} already",
                to.name
            )));
        }
        let (id, title) = (self.simulation.next_entry_id("cli"), format!("move-slot {number} {}", to.name));
        let ip = self.ip().to_string();
        let program = Program::new(move |shell| {
            let (from, to, ip) = (from.clone(), to.clone(), ip.clone());
            Box::pin(async move {
                let moved = migrate_slot(&shell, &number.to_string(), &ip, &from, &to).await;
                moved.map_err(|why| shell.print_error(&format!("{why}\n"))).map_or(1, |()| 0)
            })
        });
        self.simulation.start_program(TERMINAL, &title, program);
        Ok(Started::until_end_of(id, 0))
    }

    /// Starts the nodes that are down; the others are stopped first.
    fn reboot(&mut self, targets: &[&str]) -> Result<Started, String> {
        let nodes = self.nodes_of(targets)?;
        let has_process = |node: &String| {
            let process = self.simulation.place(node).map(|place| self.simulation.look().process(place));
            matches!(process, Ok(Process::Running | Process::Paused))
        };
        let (running, down): (Vec<String>, Vec<String>) = nodes.into_iter().partition(has_process);
        let mut started = Started::with_remark("nothing has changed: the target matches no node".to_owned());
        if !down.is_empty() {
            started = self.add_entry(json!({ "restart": down }))?;
        }
        if !running.is_empty() {
            let id = self.simulation.next_entry_id("stop");
            self.add_entry(json!({ "stop": running, "for": "0s", "id": id }))?;
            started = Started::until_end_of(id, 0);
        }
        Ok(started)
    }

    fn endpoint(&self, target: &str) -> Result<Endpoint, String> {
        let (name, world) = (self.single_node(target)?, self.simulation.look());
        let node = self.simulation.place(&name).ok().and_then(|place| world.node(place));
        let settings = node.ok_or(format!("{name} is down"))?.settings();
        Ok(Endpoint { port: settings.port, password: settings.requirepass.clone(), name })
    }

    fn single_node(&self, target: &str) -> Result<String, String> {
        match <[String; 1]>::try_from(self.nodes_of(&[target])?) {
            Ok([node]) => Ok(node),
            Err(nodes) => Err(format!("\"{target}\" must be one node, but matches {}", nodes.len())),
        }
    }

    /// The names of the nodes that these targets select now.
    fn nodes_of(&self, targets: &[&str]) -> Result<Vec<String>, String> {
        let addition = self.read_entry(json!({ "restart": targets }))?;
        let targets = addition.entries.iter().flat_map(|entry| entry.action.targets());
        Ok(targets.flat_map(|target| self.simulation.nodes_of(target)).collect())
    }
}

/// Moves a slot with its keys, in the steps of `redis-cli --cluster reshard`. All nodes listen at `ip`.
async fn migrate_slot(
    shell: &Shell,
    slot: &str,
    ip: &str,
    from: &Endpoint,
    to: &Endpoint,
) -> Result<(), String> {
    let (mut source, mut target) = (connect(shell, from).await?, connect(shell, to).await?);
    let source_id = ask(&mut source, from, Command::new(["CLUSTER", "MYID"])).await?.to_string();
    let target_id = ask(&mut target, to, Command::new(["CLUSTER", "MYID"])).await?.to_string();
    let set_slot = |how: &str, id: &str| Command::new(["CLUSTER", "SETSLOT", slot, how, id]);
    ask(&mut target, to, set_slot("IMPORTING", &source_id)).await?;
    ask(&mut source, from, set_slot("MIGRATING", &target_id)).await?;
    let port = to.port.to_string();
    let auth = if to.password.is_empty() { Vec::new() } else { vec!["AUTH", &to.password] };
    let head = [vec!["MIGRATE", ip, &port, "", "0", MIGRATE_TIMEOUT_MS], auth, vec!["KEYS"]].concat();
    let list_keys = Command::new(["CLUSTER", "GETKEYSINSLOT", slot, KEYS_PER_MIGRATE]);
    while let Reply::Array(keys) = ask(&mut source, from, list_keys.clone()).await?
        && !keys.is_empty()
    {
        let keys =
            keys.iter().filter_map(|key| if let Reply::Bulk(key) = key { Some(&key[..]) } else { None });
        let migrate = Command::new(head.iter().map(|word| word.as_bytes()).chain(keys));
        ask(&mut source, from, migrate).await?;
    }
    ask(&mut target, to, set_slot("NODE", &target_id)).await?;
    // A source that has given away its last slot may be a replica by now, which refuses this.
    match ask(&mut source, from, set_slot("NODE", &target_id)).await {
        Err(why) if !why.contains("SETSLOT only with") => Err(why),
        _ => Ok(()),
    }
}

async fn connect(shell: &Shell, node: &Endpoint) -> Result<Connection, String> {
    let connected = shell.connect(&node.name, node.port).await;
    let mut connection = connected.map_err(|why| format!("cannot connect to {}: {why}", node.name))?;
    if !node.password.is_empty() {
        ask(&mut connection, node, Command::new(["AUTH", &node.password])).await?;
    }
    Ok(connection)
}

async fn ask(connection: &mut Connection, node: &Endpoint, command: Command) -> Result<Reply, String> {
    match connection.ask(command).await {
        Ok(Reply::Error(why)) => Err(format!("{} replies: {why}", node.name)),
        Ok(reply) => Ok(reply),
        Err(why) => Err(format!("{}: {why}", node.name)),
    }
}
