//! Tracks the age of each replica's data: its bound, which follows from the replication link, and whether the replica has
//! found it too old.

use litemap::LiteMap;
use rcsim_observe::reason::CannotFailover;
use rcsim_observe::{Event, EventKind, Place, Record};

use crate::scene::Scene;

/// A replica's report that its data is too old. The event is not repeated.
#[derive(Clone)]
pub(crate) struct Refusal {
    pub(crate) record: Record,
    pub(super) limit_ms: i64,
    /// For how long the cluster had been undisturbed, in ns.
    pub(crate) quiet_ns: u64,
}

impl Refusal {
    /// The refusal that a replica has made since the cluster became quiet, if it still stands.
    pub(super) fn since(place: Place, quiet_since_ns: u64, scene: Scene<'_>) -> Option<Refusal> {
        let kinds = [EventKind::CannotFailover, EventKind::ElectionStarted, EventKind::ReplicationUp];
        let record =
            scene.records_since(place, quiet_since_ns).find(|it| kinds.contains(&it.event.kind()))?;
        let Event::CannotFailover { why: CannotFailover::DataAge { limit_ms, .. } } = record.event else {
            return None;
        };
        Some(Refusal { record: record.clone(), limit_ms, quiet_ns: record.at_ns - quiet_since_ns })
    }
}

#[derive(Clone, Default)]
pub(super) struct LinkAges {
    /// The earliest time from which each replica may count the age of its present master's data, in ns of its clock.
    up_ns: LiteMap<Place, i64>,
    refusals: LiteMap<Place, Refusal>,
}

impl LinkAges {
    pub(super) fn begin(&mut self, scene: Scene<'_>) {
        for (place, node) in scene.all_running().filter(|(_, node)| node.replication_up()) {
            // The age counts from the master's last data (EL-3), which a binary has read during its warm-up.
            let now_ns = scene.now_ns.cast_signed();
            let heard_ns = node.master_heard_ms().map_or(now_ns, |ms| scene.world.virtual_ns(place, ms));
            self.up_ns.insert(place, heard_ns.saturating_add(scene.world.clock_error_ns(place)));
        }
    }

    pub(super) fn observe(&mut self, place: Place, record: &Record, scene: Scene<'_>) {
        let local_ns = scene.local_ns(place);
        let disturbances = &scene.facts.disturbances;
        match record.event {
            Event::CannotFailover { why: CannotFailover::DataAge { limit_ms, .. } } => {
                let quiet_since_ns =
                    if disturbances.is_quiet() { disturbances.disturbed_ns() } else { u64::MAX };
                let quiet_ns = record.at_ns.saturating_sub(quiet_since_ns);
                self.refusals.insert(place, Refusal { record: record.clone(), limit_ms, quiet_ns });
            }
            Event::CannotFailover { .. } | Event::ElectionStarted { .. } => _ = self.refusals.remove(&place),
            Event::ReplicationUp { .. } => {
                self.refusals.remove(&place);
                self.up_ns.insert(place, local_ns);
            }
            // After a pause, a stall or a jump, the server notes an earlier time from its cached clock.
            Event::ReplicationDown { .. }
                if scene.has_run_freely(place, 0) && !has_just_jumped(place, scene) =>
            {
                self.up_ns.entry(place).and_modify(|up_ns| *up_ns = local_ns);
            }
            Event::ClockJumped { .. } => {
                _ = self.up_ns.entry(place).and_modify(|up_ns| *up_ns = local_ns.min(*up_ns))
            }
            Event::Started { .. } | Event::Promoted { .. } => {
                self.refusals.remove(&place);
                self.up_ns.remove(&place);
            }
            Event::Reconfigured { .. } => _ = self.up_ns.remove(&place),
            _ => (),
        }
    }

    pub(super) fn refusal(&self, place: Place) -> Option<&Refusal> {
        self.refusals.get(&place)
    }

    /// The greatest possible age of the replica's data, in ms; `None` if there is no bound.
    pub(super) fn greatest_age_ms(&self, place: Place, scene: Scene<'_>) -> Option<i64> {
        self.up_ns.get(&place).map(|up_ns| (scene.local_ns(place) - up_ns) / 1_000_000)
    }
}

fn has_just_jumped(place: Place, scene: Scene<'_>) -> bool {
    let since_ns = scene.now_ns.saturating_sub(2 * scene.facts.timing.cron_ns);
    scene.records_since(place, since_ns).any(|it| matches!(it.event, Event::ClockJumped { .. }))
}
