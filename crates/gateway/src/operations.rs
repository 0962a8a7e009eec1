//! Orders for the work of an operator, such as `failover`, `move-slot` and `reboot`. Each is answered when it is done.

use rcsim::internal::Internals;
use rcsim_observe::{EventKind, NodeStatus, Place, Process, WorldView};
use rcsim_protocol::{Reply, Slot};
use rcsim_scenario::{Action, ActionKind, Script, Span, TypedAction};

use crate::Gateway;
use crate::control::Started;
use crate::operator::{Endpoint, Job};
use crate::order::{Defaults, FailoverMode, Goal, OrderedEntry, Selector};

/// The terminal on which these operations run, one after the other.
const TERMINAL: &str = "operator";
/// A replica gives up a manual failover after 5 s (MF-2).
const FAILOVER_LIMIT: Span = Span::from_secs(6);

impl Gateway {
    /// Makes a replica the master; for a master, its first replica.
    pub(crate) fn fail_over(&mut self, target: &str, mode: Option<FailoverMode>) -> Result<Started, String> {
        let mut node = self.single_node(target)?;
        if !self
            .simulation
            .nodes()
            .iter()
            .any(|other| other.name == node && other.role == NodeStatus::Replica)
        {
            let replicas = self.nodes_of(&[format!("replica-of:{node}")])?;
            node = replicas
                .into_iter()
                .next()
                .ok_or(format!("{node} has no running replica that could take over"))?;
        }
        self.timed_orders.note_fault(&self.simulation);
        let words =
            ["CLUSTER", "FAILOVER"].map(str::to_owned).into_iter().chain(mode.map(FailoverMode::word));
        // A node's console works in any partition, but has no password.
        let replica = self.endpoint(&node)?;
        if !replica.password.is_empty() {
            let job = Job::FailOver { replica, words: words.collect() };
            return Ok(Started::until_end_of(self.start_job(&format!("failover {node}"), job), 0));
        }
        match self.simulation.command(&node, words).map_err(|error| error.to_string())? {
            Some(Reply::Error(why)) => Err(format!("{node} refuses the failover: {why}")),
            Some(_) => Ok(Started::until(Goal::Event(EventKind::Promoted.name()), FAILOVER_LIMIT)),
            None => Err(format!("{node} does not answer")),
        }
    }

    /// Sends a command to those of the targets that run, each with its password.
    pub(crate) fn send_as_operator(
        &mut self,
        targets: &[Selector],
        words: Vec<String>,
    ) -> Result<Started, String> {
        let mut places = self.places_of(targets)?;
        let targets = targets.join(",");
        places.retain(|place| self.simulation.look().process(*place) == Process::Running);
        if places.is_empty() {
            return Err(format!("{targets} selects no running node"));
        }
        let nodes = places.into_iter().map(|place| self.endpoint_of(place)).collect::<Result<_, _>>()?;
        // The story shows the title, and an argument may be a password.
        let title = format!("send {targets} {}", words[0]);
        Ok(Started::until_end_of(self.start_job(&title, Job::Send { nodes, words }), 0))
    }

    pub(crate) fn reshard(&mut self, from: &str, to: &str, count: u16) -> Result<Started, String> {
        let from = self.endpoint(from)?;
        let to = self.endpoint(to)?;
        let id_of = |node: &Endpoint| format!("$(redis-cli -h {} cluster myid)", node.name);
        let from_id = id_of(&from);
        let to_id = id_of(&to);
        let text = format!(
            "redis-cli --cluster reshard {} --cluster-from {from_id} --cluster-to {to_id} --cluster-slots {count} --cluster-yes",
            from.name
        );
        let title = format!("a reshard of {count} slots from {} to {}", from.name, to.name);
        let script = Script::on_node(&from.name, &title, &text).map_err(|error| error.message)?;
        let id = self.simulation.world_mut().next_entry_id("sh");
        self.simulation.act(Action::Script {
            script,
            terminal: TERMINAL.to_owned(),
            exit: None,
            prints: Vec::new(),
        });
        Ok(Started::until_end_of(id, 0))
    }

    pub(crate) fn move_slot(&mut self, slot: Slot, to: &str, stops_halfway: bool) -> Result<Started, String> {
        let from = self.endpoint(&format!("master-of:{slot}"))?;
        let to = self.endpoint(to)?;
        if let Some((_, other)) =
            self.open_moves().into_iter().find(|(it, other)| *it == slot && *other != to.name)
        {
            return Err(format!(
                "slot {slot} is half moved to {other}; finish that first: move-slot {slot} {other}"
            ));
        }
        if from.name == to.name {
            return Ok(Started::with_remark(format!(
                "nothing has changed: {} has slot {slot} already",
                to.name
            )));
        }
        let title = format!("move-slot {slot} {}{}", to.name, if stops_halfway { " half" } else { "" });
        let id = self.start_job(&title, Job::MoveSlot { slot, from, to, stops_halfway });
        Ok(Started::until_end_of(id, 0))
    }

    /// The slots that running masters are migrating, each with the name of the node that it goes to.
    pub(crate) fn open_moves(&self) -> Vec<(Slot, String)> {
        let world = self.simulation.look();
        let moves = self.members().filter_map(|place| world.node(place)).flat_map(|node| {
            node.migrating().into_iter().filter(|(slot, _)| node.owner(*slot) == Some(node.me()))
        });
        moves.filter_map(|(slot, to)| Some((slot, self.name_of(world.place_of(to)?).to_owned()))).collect()
    }

    /// Starts a job of the operator, and returns the id of its entry.
    pub(crate) fn start_job(&mut self, title: &str, job: Job) -> String {
        let id = self.simulation.world_mut().next_entry_id("cli");
        self.simulation.start_program(TERMINAL, title, job.into_program());
        id
    }

    /// Starts the nodes that are down; the others are stopped first.
    pub(crate) fn reboot(&mut self, targets: &[Selector]) -> Result<Started, String> {
        let nodes = self.nodes_of(targets)?;
        let has_process = |node: &String| {
            let process = self.simulation.place(node).map(|place| self.simulation.look().process(place));
            matches!(process, Ok(Process::Running | Process::Paused))
        };
        let (running, down): (Vec<String>, Vec<String>) = nodes.into_iter().partition(has_process);
        let mut started = Started::without_target();
        if !down.is_empty() {
            started = self.add_entry(OrderedEntry::on_nodes(ActionKind::Restart, down))?;
        }
        if !running.is_empty() {
            let id = self.simulation.world_mut().next_entry_id(ActionKind::Stop.word());
            let length = Some(Span::ZERO.to_string());
            self.add_entry(OrderedEntry::Words(TypedAction::OnNodes {
                action: ActionKind::Stop,
                nodes: running,
                length,
            }))?;
            started = Started::until_end_of(id, 0);
        }
        Ok(started)
    }

    fn endpoint(&self, target: &str) -> Result<Endpoint, String> {
        self.endpoint_of(self.single_place(target)?)
    }

    pub(crate) fn endpoint_of(&self, place: Place) -> Result<Endpoint, String> {
        let name = self.name_of(place).to_owned();
        let world = self.simulation.look();
        let password = world.node(place).ok_or(format!("{name} is down"))?.settings().requirepass.clone();
        Ok(Endpoint { port: self.simulation.world().address_of(place).port(), password, name })
    }

    pub(crate) fn single_place(&self, target: &str) -> Result<Place, String> {
        self.simulation.place(&self.single_node(target)?).map_err(|error| error.to_string())
    }

    pub(crate) fn places_of(&self, targets: &[Selector]) -> Result<Vec<Place>, String> {
        Ok(self.nodes_of(targets)?.iter().filter_map(|name| self.simulation.place(name).ok()).collect())
    }

    fn single_node(&self, target: &str) -> Result<String, String> {
        // Reading a target means reading the whole scenario, and an operation names nodes many times.
        if self.real_servers.is_none() && self.members().any(|place| self.name_of(place) == target) {
            return Ok(target.to_owned());
        }
        match <[String; 1]>::try_from(self.nodes_of(&[target.to_owned()])?) {
            Ok([node]) => Ok(node),
            Err(nodes) => Err(format!("\"{target}\" must be one node, but matches {}", nodes.len())),
        }
    }

    /// The names of the nodes that these targets select now.
    pub(crate) fn nodes_of(&self, targets: &[Selector]) -> Result<Vec<String>, String> {
        let entry = OrderedEntry::on_nodes(ActionKind::Restart, targets.to_vec());
        let addition = self.read_entry(&entry, Defaults::default())?;
        let targets = addition.iter().flat_map(|entry| entry.action.targets());
        Ok(targets.flat_map(|target| self.simulation.nodes_of(target)).collect())
    }
}
