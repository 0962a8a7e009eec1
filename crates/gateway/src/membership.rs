//! Orders that add and remove nodes and shards. An added node is the scenario's next extra node: `e1`, `e2` and so on.

use rcsim::internal::Internals;
use rcsim_observe::{NodeView, Place, Process, WorldView};
use rcsim_protocol::NodeIx;
use rcsim_scenario::{
    Action, Awaited, Entry, NodeOverride, PartOf, Predecessor, Span, StepKind, Target, When,
};

use crate::Gateway;
use crate::addresses::place_node;
use crate::control::{Answer, Started};
use crate::operator::{Endpoint, Job};
use crate::origin::MAX_ADDED_NODES;
use crate::ports::Destination;

/// A removed node is killed if it still runs after this time.
const STOP_GRACE: Span = Span::from_secs(1);

/// Nodes that are stopped for good when the operator's program has made all others forget them.
#[derive(Debug)]
pub(crate) struct Removal {
    program: String,
    nodes: Vec<Place>,
}

impl Gateway {
    /// The names that the next added nodes get, in order.
    pub(crate) fn next_node_names(&self) -> impl Iterator<Item = String> + use<> {
        (u32::from(self.scenario.cluster.extra) + 1..).map(|number| format!("e{number}"))
    }

    /// Adds an empty master, or a replica in the shard of a node.
    pub(crate) fn add_node(&mut self, shard: Option<&str>) -> Result<Started, String> {
        let master = shard.map(|target| self.running_master_of(target)).transpose()?;
        let master = master.map(|place| self.name_of(place).to_owned());
        let members = self.members_to_join(1)?;
        let node = self.start_empty_node()?;
        let name = node.name.clone();
        let role = master.as_ref().map(|master| format!(" replica-of {master}"));
        let title = format!("add-node {name}{}", role.unwrap_or_default());
        let id = self.start_job(&title, Job::Join { nodes: vec![(node, master)], members });
        Ok(Started::until_end_of(id, 0).answering(Answer::Created(name)))
    }

    /// Adds an empty master with a replica.
    pub(crate) fn add_shard(&mut self) -> Result<Started, String> {
        let members = self.members_to_join(2)?;
        let master = self.start_empty_node()?;
        let replica = self.start_empty_node()?;
        let (name, title) = (master.name.clone(), format!("add-shard {} {}", master.name, replica.name));
        let nodes = vec![(master, None), (replica, Some(name.clone()))];
        Ok(Started::until_end_of(self.start_job(&title, Job::Join { nodes, members }), 0)
            .answering(Answer::Created(name)))
    }

    /// Removes a node that has neither slots nor replicas.
    pub(crate) fn remove_node(&mut self, target: &str) -> Result<Started, String> {
        let place = self.single_place(target)?;
        let name = self.name_of(place).to_owned();
        let world = self.simulation.look();
        let ids = self.ids_on(place);
        for node in self.members().filter_map(|it| world.node(it)) {
            if ids.iter().any(|id| node.peer(*id).is_some_and(|peer| !peer.slots.is_empty())) {
                return Err(format!(
                    "{name} is a master with slots; fail it over first, or use remove-shard"
                ));
            }
            if master_of(node).is_some_and(|master| ids.contains(&master)) {
                return Err(format!(
                    "{name} is a master with replicas; remove them first, or use remove-shard"
                ));
            }
        }
        drop(world);
        self.start_removal(&format!("remove-node {name}"), None, vec![place])
    }

    /// Moves the slots of a node's shard to the other masters, and removes all its nodes.
    pub(crate) fn remove_shard(&mut self, target: &str) -> Result<Started, String> {
        let master = self.running_master_of(target)?;
        if let Some((slot, to)) = self.open_moves().first() {
            return Err(format!(
                "slot {slot} is half moved to {to}; finish that first: move-slot {slot} {to}"
            ));
        }
        let name = self.name_of(master).to_owned();
        let world = self.simulation.look();
        let view = world.node(master).ok_or(format!("{name} is down"))?;
        let is_replica = |id: &NodeIx| view.peer(*id).is_some_and(|peer| peer.master == Some(view.me()));
        let replicas = view.table().into_iter().filter(is_replica).filter_map(|id| world.place_of(id));
        let nodes: Vec<Place> = std::iter::once(master).chain(replicas).collect();
        let has_slots = |place: &Place| {
            world.node(*place).and_then(|node| node.peer(node.me())).is_some_and(|me| !me.slots.is_empty())
        };
        let is_master = |place: &Place| world.node(*place).is_some_and(|node| master_of(node).is_none());
        let others = self.members().filter(|place| *place != master && self.runs_in_cluster(*place));
        let (owners, empty): (Vec<Place>, Vec<Place>) = others.filter(is_master).partition(has_slots);
        let heirs = self.endpoints_of(if owners.is_empty() { empty } else { owners })?;
        if heirs.is_empty() {
            return Err(format!("{name} is the only running master, so its shard cannot be removed"));
        }
        drop(world);
        self.start_removal(&format!("remove-shard {name}"), Some((self.endpoint_of(master)?, heirs)), nodes)
    }

    /// Stops the nodes that all others have forgotten by now. The order ends with its last step, a mark.
    pub(crate) fn finish_removals(&mut self) {
        let has_ended = |it: &Removal| self.simulation.world().has_entry_ended(&it.program) == Some(true);
        let Some(index) = self.removals.iter().position(has_ended) else { return };
        let Removal { program, nodes } = self.removals.remove(index);
        let end = self.simulation.programs().iter().rfind(|run| run.id == program).and_then(|run| run.ended);
        if end.is_none_or(|end| end.status != 0) {
            return;
        }
        nodes.iter().for_each(|place| self.simulation.world_mut().mark_as_removed(*place));
        let who = Target::List(nodes.iter().map(|it| Target::Node(self.name_of(*it).to_owned())).collect());
        let entry = |step: &str, when, action| Entry {
            part_of: Some(PartOf::new(&program, StepKind::Removal)),
            ..Entry::new(format!("{program}-{step}"), when, action).optional()
        };
        let stop = entry("stop", When::At(self.simulation.now()), Action::Stop { who, grace: STOP_GRACE });
        let since = vec![Predecessor::end_of(&stop.id)];
        let stopped = When::Following { since, awaits: Awaited::Nothing, within: None, after: Span::ZERO };
        let entries = vec![stop, entry("done", stopped, Action::Check(Vec::new()))];
        self.troubles.extend(
            self.simulation.judged_run().act(|world, schedule| world.add_entries(entries, schedule)).err(),
        );
    }

    fn start_removal(
        &mut self,
        title: &str,
        master: Option<(Endpoint, Vec<Endpoint>)>,
        nodes: Vec<Place>,
    ) -> Result<Started, String> {
        self.check_no_bus()?;
        let world = self.simulation.look();
        let ids =
            nodes.iter().flat_map(|place| self.ids_on(*place)).map(|id| world.id(id).to_string()).collect();
        let staying = || self.members().filter(|place| !nodes.contains(place));
        let members = self.endpoints_of(staying().filter(|place| self.runs_in_cluster(*place)).collect())?;
        let is_absent = |place: &Place| world.process(*place) != Process::Running;
        let absent: Vec<&str> = staying().filter(is_absent).map(|place| self.name_of(place)).collect();
        let remark = (!absent.is_empty())
            .then(|| format!("nodes that do not run have not forgotten it: {}", absent.join(", ")));
        drop(world);
        let program = self.start_job(title, Job::Leave { master, ids, members });
        self.removals.push(Removal { program: program.clone(), nodes });
        Ok(Started::until_end_of(program, 0).answering(remark.map_or(Answer::Done, Answer::Remark)))
    }

    /// The running members, if this many nodes can join them.
    fn members_to_join(&self, count: u32) -> Result<Vec<Endpoint>, String> {
        self.check_no_bus()?;
        if u32::from(self.scenario.cluster.extra) + count > MAX_ADDED_NODES {
            return Err(format!("at most {MAX_ADDED_NODES} nodes can be added until the next reset"));
        }
        let members =
            self.endpoints_of(self.members().filter(|place| self.runs_in_cluster(*place)).collect())?;
        if members.is_empty() { Err("no member of a cluster is running".to_owned()) } else { Ok(members) }
    }

    fn start_empty_node(&mut self) -> Result<Endpoint, String> {
        let name = self.next_node_names().next().expect("numbers do not run out");
        if self.simulation.place(&name).is_ok() {
            return Err(format!("the next node would be {name}, but the scenario uses that name"));
        }
        let port = self.ports.open_further(Destination::Node(None), self.poll.registry())?;
        let mut node = NodeOverride { name: name.clone(), ..NodeOverride::default() };
        place_node(&mut node, port, &self.scenario, &self.ports);
        if !self.simulation.add_extra_node(node.clone()) {
            return Err(
                "nodes cannot be added if the scenario has clients or programs; give it \"extra\" nodes, \
                        and add them with redis-cli"
                    .to_owned(),
            );
        }
        let cluster = &mut self.scenario.cluster;
        cluster.extra += 1;
        cluster.nodes.push(node);
        let password = cluster.settings.iter().rfind(|(name, _)| name.eq_ignore_ascii_case("requirepass"));
        Ok(Endpoint { name, port, password: password.map(|(_, value)| value.clone()).unwrap_or_default() })
    }

    fn check_no_bus(&self) -> Result<(), String> {
        match self.real_servers {
            Some(_) => Err("with --bus, use redis-cli to add and remove nodes".to_owned()),
            None => Ok(()),
        }
    }

    /// The master of the shard in which the target is.
    fn running_master_of(&self, target: &str) -> Result<Place, String> {
        let place = self.single_place(target)?;
        let world = self.simulation.look();
        let master = world.node(place).and_then(master_of).and_then(|id| world.place_of(id)).unwrap_or(place);
        match self.runs_in_cluster(master) {
            true => Ok(master),
            false => Err(format!("{} is not running as a member of the cluster", self.name_of(master))),
        }
    }

    fn endpoints_of(&self, places: Vec<Place>) -> Result<Vec<Endpoint>, String> {
        places.into_iter().map(|place| self.endpoint_of(place)).collect()
    }

    /// The node IDs that have run on a host: several if it has lost its disk.
    fn ids_on(&self, place: Place) -> Vec<NodeIx> {
        let world = self.simulation.look();
        (0..world.node_count()).map(NodeIx).filter(|id| world.place_of(*id) == Some(place)).collect()
    }
}

fn master_of(node: &dyn NodeView) -> Option<NodeIx> {
    node.peer(node.me())?.master
}
