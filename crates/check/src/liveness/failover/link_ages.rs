//! Tracks the age of each replica's data: its bound, which follows from the replication link, and whether the replica has
//! found it too old.

use litemap::LiteMap;
use rcsim_observe::reason::CannotFailover;
use rcsim_observe::{Event, Place};

use crate::scene::Scene;

#[derive(Clone, Default)]
pub(super) struct LinkAges {
    /// The last time at which each replica's link to its present master was certainly up, in ns of the replica's clock.
    up_ns: LiteMap<Place, i64>,
    /// The replicas that have found their data too old, each with the time in ns and its limit in ms. The event is not repeated.
    refusals: LiteMap<Place, (u64, i64)>,
}

impl LinkAges {
    pub(super) fn begin(&mut self, scene: Scene<'_>) {
        let linked = scene.all_running().filter(|(_, node)| node.replication_up());
        linked.for_each(|(place, _)| _ = self.up_ns.insert(place, scene.local_ns(place)));
    }

    pub(super) fn observe(&mut self, place: Place, event: &Event, scene: Scene<'_>) {
        match event {
            Event::CannotFailover { why: CannotFailover::DataAge { limit_ms, .. } } => {
                self.refusals.insert(place, (scene.now_ns, *limit_ms));
            }
            Event::CannotFailover { .. }
            | Event::ElectionStarted { .. }
            | Event::ReplicationUp { .. }
            | Event::ReplicationDown { .. }
            | Event::Started { .. } => _ = self.refusals.remove(&place),
            _ => (),
        }
        match event {
            Event::ReplicationUp { .. } => _ = self.up_ns.insert(place, scene.local_ns(place)),
            // After a pause or a stall, the server notes an earlier time from its cached clock.
            Event::ReplicationDown { .. } if scene.has_run_freely(place, 0) => {
                self.up_ns.get_mut(&place).into_iter().for_each(|up_ns| *up_ns = scene.local_ns(place));
            }
            Event::Started { .. }
            | Event::Promoted { .. }
            | Event::Reconfigured { .. }
            | Event::ClockJumped { .. } => _ = self.up_ns.remove(&place),
            _ => (),
        }
    }

    /// The replicas that have found their data too old since this time, each with its limit in ms.
    pub(super) fn too_old_since(&self, since_ns: u64) -> Vec<(Place, i64)> {
        let recent = self.refusals.iter().filter(|(_, (at_ns, _))| *at_ns >= since_ns);
        recent.map(|(place, (_, limit_ms))| (*place, *limit_ms)).collect()
    }

    /// The greatest possible age of the replica's data, in ms; `None` if there is no bound.
    pub(super) fn greatest_age_ms(&self, place: Place, scene: Scene<'_>) -> Option<i64> {
        self.up_ns.get(&place).map(|up_ns| (scene.local_ns(place) - up_ns) / 1_000_000)
    }
}
