//! Zones: sets the latency between them, and reports each zone whose loss would stop the cluster.
//!
//! Roles change during a run, so the zones are compared with a node's view of the cluster at short intervals.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use litemap::LiteMap;
use rcsim_devices::{Degradation, HostIx};
use rcsim_engine::Span;
use rcsim_observe::{Event, NodeView, Place};
use rcsim_protocol::{NodeFlags, NodeIx, SharedSort};

use crate::event::WorldEvent;
use crate::io::{HostRole, Io, host_of};
use crate::quantities::duration_sampler;
use crate::timeline::ClusterContext;

/// The interval at which the zones are compared with the roles.
const CHECK_INTERVAL: Span = Span::from_millis(500);

/// The zones of the nodes, and which of them were last reported to be at risk.
#[derive(Clone, Debug, Default)]
pub(crate) struct Zones {
    /// The zone of each node, indexed by `Place`.
    zone_of_node: Vec<Option<Arc<str>>>,
    at_risk: LiteMap<Arc<str>, Risk>,
    /// The number of events that the run had recorded at the last check.
    checked_events: Option<u64>,
}

/// The share of one zone in the cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Risk {
    /// The masters with slots in this zone, and in all zones.
    masters: u32,
    all_masters: u32,
    /// The first master in this zone that has replicas, all of them in this zone.
    whole_shard: Option<NodeIx>,
}

impl Zones {
    /// Sets the latency between the zones, and schedules the first check. Call this after the clients have their hosts.
    pub(crate) fn start(cx: &mut ClusterContext<'_>) -> Zones {
        let zones = cx.io.scenario.cluster.zone_of_each_node();
        if zones.iter().all(Option::is_none) {
            return Zones::default();
        }
        let zone_of_node = zones.into_iter().map(|zone| zone.map(Arc::from)).collect();
        let zones = Zones { zone_of_node, ..Zones::default() };
        zones.set_latency(cx.io);
        cx.schedule.after(Span::ZERO, WorldEvent::CheckZones);
        zones
    }

    /// Records an event for each zone whose risk has begun, changed or ended.
    pub(crate) fn check(&mut self, cx: &mut ClusterContext<'_>) {
        cx.schedule.after(CHECK_INTERVAL, WorldEvent::CheckZones);
        // A check reads the whole table of every node, and no role or slot changes without an event.
        let events = Some(cx.io.journal.coverage.total());
        if std::mem::replace(&mut self.checked_events, events) == events {
            return;
        }
        let nodes = cx.hosts.as_read_only_list().running_nodes().map(|(_, node)| node);
        // The node that knows the newest owners of the slots. A cluster that is down has its own lines in the story.
        let Some(view) = nodes.filter(|node| node.state_ok()).max_by_key(|node| newest_claim(*node)) else {
            return;
        };
        let at_risk = self.find_risks(view, cx.io);
        for zone in self.at_risk.keys().filter(|zone| !at_risk.contains_key(*zone)) {
            cx.record(None, Event::ZoneRiskEnded { zone: Arc::clone(zone) });
        }
        for (zone, risk) in at_risk.iter().filter(|(zone, risk)| self.at_risk.get(*zone) != Some(risk)) {
            let Risk { masters, all_masters, whole_shard } = *risk;
            cx.record(None, Event::ZoneAtRisk { zone: Arc::clone(zone), masters, all_masters, whole_shard });
        }
        self.at_risk = at_risk;
    }

    fn find_risks(&self, view: &dyn NodeView, io: &Io) -> LiteMap<Arc<str>, Risk> {
        let zone_of = |node: NodeIx| self.zone(io.node_ids.place_of(node)?);
        let mut masters = Vec::new();
        let mut replica_zones: BTreeMap<NodeIx, BTreeSet<Option<&Arc<str>>>> = BTreeMap::new();
        for (node, peer) in view.table().into_iter().filter_map(|node| Some((node, view.peer(node)?))) {
            match peer.master {
                Some(master) => _ = replica_zones.entry(master).or_default().insert(zone_of(node)),
                None if peer.flags.any(NodeFlags::MASTER) && !peer.slots.is_empty() => masters.push(node),
                None => {}
            }
        }
        masters.shared_sort();
        let mut risks: LiteMap<Arc<str>, Risk> = LiteMap::new();
        for (master, zone) in masters.iter().filter_map(|master| Some((*master, zone_of(*master)?))) {
            let risk = risks.entry(Arc::clone(zone)).or_default();
            (risk.masters, risk.all_masters) = (risk.masters + 1, masters.len() as u32);
            let is_whole = replica_zones.get(&master).is_some_and(|zones| zones.iter().eq([&Some(zone)]));
            risk.whole_shard = risk.whole_shard.or(is_whole.then_some(master));
        }
        risks.retain(|_, risk| 2 * risk.masters >= risk.all_masters || risk.whole_shard.is_some());
        risks
    }

    fn set_latency(&self, io: &mut Io) {
        let Some(latency) = io.scenario.network.between_zones.as_ref().map(duration_sampler) else { return };
        let clients =
            io.directory.hosts().filter(|host| matches!(io.directory.role(*host), HostRole::Client(_)));
        let near = io.scenario.clients.iter().map(|client| io.directory.find_node(client.near.as_ref()?));
        let nodes = io.directory.places().map(|place| (host_of(place), Some(place)));
        let mut hosts: BTreeMap<&Arc<str>, Vec<HostIx>> = BTreeMap::new();
        for (host, place) in nodes.chain(clients.zip(near)) {
            if let Some(zone) = place.and_then(|place| self.zone(place)) {
                hosts.entry(zone).or_default().push(host);
            }
        }
        let mut earlier = Vec::new();
        for zone in hosts.into_values() {
            io.network.degrade(
                &zone,
                &earlier,
                Degradation { latency: Some(latency.clone()), ..Degradation::default() },
            );
            earlier.extend(zone);
        }
    }

    fn zone(&self, place: Place) -> Option<&Arc<str>> {
        self.zone_of_node.get(place.index())?.as_ref()
    }
}

/// The greatest config epoch of a master in a node's view.
fn newest_claim(view: &dyn NodeView) -> Option<rcsim_protocol::Epoch> {
    view.table().into_iter().filter_map(|node| Some(view.peer(node)?.config_epoch)).max()
}
