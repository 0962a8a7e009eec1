//! Resolves the targets of a timeline entry, such as `master-of:5460`, to hosts at the moment when the entry runs.
//!
//! Random targets come from the entry's own random stream, so adding or removing another entry does not change them.
//! Targets that name a role include real servers; `all` and `one` mean only simulated nodes.

use rcsim_devices::HostIx;
use rcsim_engine::Stream;
use rcsim_observe::Place;
use rcsim_protocol::{SharedSort, Slot, key_slot};
use rcsim_scenario::{ActionKind, SlotRef, Target};

use super::Members;
use crate::io::{HostRole, Io, host_of};

/// One execution of a timeline entry.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EntryRun {
    /// Index of the entry in the timeline.
    pub(crate) entry: usize,
    /// The number of earlier executions of a repeating (`every`) entry.
    pub(crate) round: u32,
    /// The host on which the triggering event happened; scenarios refer to this host as `it`.
    pub(crate) trigger_host: Option<HostIx>,
}

impl EntryRun {
    /// A placeholder for resolving targets that belong to no timeline entry.
    const NO_ENTRY: EntryRun = EntryRun::first(usize::MAX);

    /// The first execution of an entry, without a triggering event.
    pub(crate) const fn first(entry: usize) -> EntryRun {
        EntryRun { entry, round: 0, trigger_host: None }
    }

    /// The random stream of this execution. Each call starts the same stream from its beginning.
    pub(crate) fn random_stream(self, io: &Io) -> Stream {
        let id = io.plan.get(self.entry).map_or("", |entry| entry.id.as_str());
        io.streams.stream("timeline", &[id, &self.round.to_string()])
    }
}

impl Members<'_> {
    /// The hosts that a target selects now. `*` selects none here; it only has a meaning in a partition.
    pub(crate) fn resolve_target(self, target: &Target, run: EntryRun) -> Vec<HostIx> {
        let directory = &self.io().directory;
        let resolve = |inner: &Target| self.resolve_target(inner, run);
        let named = |name: &str, is_wanted: fn(HostRole) -> bool| {
            Vec::from_iter(directory.find_host(name, is_wanted))
        };
        let pick_one = |hosts: &[HostIx]| Vec::from_iter(run.random_stream(self.io()).pick(hosts).copied());
        match target {
            Target::Node(name) => named(name, |it| matches!(it, HostRole::Node(_) | HostRole::RealServer(_))),
            Target::TargetsOf(id) => self.io().last_targets.get(id).cloned().unwrap_or_default(),
            Target::Sender => Vec::from_iter(self.io().requests.hit(run.entry).map(|hit| hit.host)),
            Target::Client(name) => named(name, |it| matches!(it, HostRole::Client(_))),
            Target::Terminal(name) => {
                named(name, |it| matches!(it, HostRole::Terminal(_) | HostRole::RealServer(_)))
            }
            Target::List(targets) => sorted_and_distinct(targets.iter().flat_map(resolve)),
            Target::MasterOf(slot) => {
                Vec::from_iter(to_slot(slot).and_then(|slot| self.master_of_slot(slot)))
            }
            Target::MasterOfNode(nodes) => {
                sorted_and_distinct(resolve(nodes).into_iter().map(|node| self.master_of_host(node)))
            }
            Target::ReplicaOf(masters) => {
                let first_replica = |master| self.replicas_of_host(master).first().copied();
                sorted_and_distinct(resolve(masters).into_iter().filter_map(first_replica))
            }
            Target::ReplicasOf(masters) => match &**masters {
                Target::MasterOf(slot) => {
                    to_slot(slot).map(|slot| self.replicas_of_slot(slot)).unwrap_or_default()
                }
                masters => {
                    sorted_and_distinct(resolve(masters).into_iter().flat_map(|it| self.replicas_of_host(it)))
                }
            },
            Target::OneOf(nodes) => {
                let mut nodes = resolve(nodes);
                nodes.retain(|node| self.is_live(*node));
                pick_one(&nodes)
            }
            Target::Expendable(nodes) => self.pick_nodes_safe_to_lose(&resolve(nodes)),
            Target::One => {
                let mut nodes = self.live_nodes(|_| true);
                nodes.retain(|node| !directory.only_serves(Place(node.0)));
                pick_one(&nodes)
            }
            Target::Minority => self.pick_random_masters(run, |masters| masters.saturating_sub(1) / 2),
            Target::Majority => self.pick_random_masters(run, |masters| masters / 2 + 1),
            Target::Masters => self.live_masters(),
            Target::Replicas => self.live_replicas(),
            Target::All => {
                let is_member =
                    |place: &Place| !directory.is_removed(*place) && !directory.only_serves(*place);
                directory.places().filter(is_member).map(host_of).collect()
            }
            Target::Rest => Vec::new(),
            Target::It => Vec::from_iter(run.trigger_host),
        }
    }

    /// The simulated nodes that a target selects now. A random target selects the same nodes in every call.
    pub(crate) fn resolve_to_nodes(self, target: &Target) -> Vec<Place> {
        let hosts = self.resolve_target(target, EntryRun::NO_ENTRY);
        hosts.into_iter().filter_map(|host| self.io().directory.place_of(host)).collect()
    }

    /// The hosts on each side of a partition. `*` selects all hosts that no other side names. A client that no side
    /// names is on the side of the node that it is `near`.
    pub(crate) fn resolve_sides(self, sides: &[Vec<Target>], run: EntryRun) -> Vec<Vec<HostIx>> {
        let directory = &self.io().directory;
        let named =
            |side: &Vec<Target>| sorted_and_distinct(side.iter().flat_map(|it| self.resolve_target(it, run)));
        let mut resolved: Vec<Vec<HostIx>> = sides.iter().map(named).collect();
        let clients = directory.hosts().filter(|host| matches!(directory.role(*host), HostRole::Client(_)));
        for (spec, client) in self.io().scenario.clients.iter().zip(clients) {
            let near = spec.near.as_ref().and_then(|near| directory.find_node(near)).map(host_of);
            let Some(near) = near else {
                continue;
            };
            if resolved.iter().flatten().any(|host| *host == client) {
                continue;
            }
            for side in resolved.iter_mut().filter(|side| side.contains(&near)) {
                side.push(client);
            }
        }
        let is_named = |host: &HostIx| resolved.iter().flatten().any(|named| named == host);
        let rest: Vec<HostIx> = directory.hosts().filter(|host| !is_named(host)).collect();
        for (side, targets) in resolved.iter_mut().zip(sides) {
            if targets.contains(&Target::Rest) {
                side.extend(&rest);
            }
        }
        resolved
    }

    /// Checks that all real servers which a network fault names have joined the cluster.
    pub(crate) fn check_real_servers_joined(
        self,
        kind: ActionKind,
        targets: &[&Target],
    ) -> Result<(), String> {
        let targets = if kind.is_network_fault() { targets } else { &[] };
        match targets.iter().find_map(|target| self.find_absent_real_server(target)) {
            Some(name) => Err(format!("no real server \"{name}\" has joined the cluster")),
            None => Ok(()),
        }
    }

    fn find_absent_real_server(self, target: &Target) -> Option<&str> {
        match target {
            Target::Node(name) | Target::Terminal(name) if name.starts_with("real-") => {
                self.resolve_target(target, EntryRun::NO_ENTRY).is_empty().then_some(name.as_str())
            }
            Target::List(members) => members.iter().find_map(|member| self.find_absent_real_server(member)),
            Target::MasterOfNode(inner)
            | Target::ReplicaOf(inner)
            | Target::ReplicasOf(inner)
            | Target::OneOf(inner)
            | Target::Expendable(inner) => self.find_absent_real_server(inner),
            _ => None,
        }
    }

    /// Picks running masters at random; `count` computes how many from the number of running masters.
    fn pick_random_masters(self, run: EntryRun, count: impl FnOnce(usize) -> usize) -> Vec<HostIx> {
        let mut masters = self.live_masters();
        run.random_stream(self.io()).shuffle(&mut masters);
        masters.truncate(count(masters.len()));
        masters.shared_sort();
        masters
    }
}

fn to_slot(slot: &SlotRef) -> Option<Slot> {
    match slot {
        SlotRef::Key(key) => Some(key_slot(key.as_bytes())),
        SlotRef::Slot(number) => Slot::new(*number),
    }
}

fn sorted_and_distinct(hosts: impl Iterator<Item = HostIx>) -> Vec<HostIx> {
    let mut hosts: Vec<HostIx> = hosts.collect();
    hosts.shared_sort();
    hosts.dedup();
    hosts
}
