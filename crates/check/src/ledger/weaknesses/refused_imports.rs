//! Tracks slots that a Redis target imported while it had too few replicas to accept writes: the evidence for W-X-36.

use litemap::LiteMap;
use rcsim_observe::reason::{SlotMark, SlotMigrationStage};
use rcsim_observe::{Event, Loss, NodeView, Place, Process, Record, WorldView};
use rcsim_protocol::{SlotSet, key_slot};

use crate::facts::own_role::master_of;
use crate::facts::time_limits::SECOND_NS;
use crate::known;

#[derive(Clone, Debug, Default)]
pub(super) struct RefusedImports {
    /// The target and the slots of each such import.
    imports: Vec<(Place, SlotSet)>,
    /// The slots of each target's import in flight. A Redis node runs one import at a time (DV-60).
    in_flight: LiteMap<Place, SlotSet>,
    /// When each node was last paused, in ns.
    paused_ns: LiteMap<Place, u64>,
}

impl RefusedImports {
    /// Looks at the targets after every record: keys arrive between the stages of a migration, without an event.
    pub(super) fn note(&mut self, record: &Record, world: &dyn WorldView) {
        let Some(place) = record.place else { return self.look_at_targets(world) };
        if record.event == Event::Paused {
            self.paused_ns.insert(place, record.at_ns);
        }
        if let Event::SlotMigration { mark: SlotMark::Importing, slots, .. } = &record.event {
            self.in_flight.insert(place, slots.0.clone());
        }
        self.look_at_targets(world);
        if let Event::SlotMigration {
            mark: SlotMark::Importing, stage: SlotMigrationStage::Succeeded, ..
        }
        | Event::SlotMigrationFailed { mark: SlotMark::Importing, .. }
        | Event::Started { .. } = record.event
        {
            self.in_flight.remove(&place);
        }
    }

    /// Whether a write is missing on the target of such an import of its slot.
    pub(super) fn explains(&self, loss: &Loss) -> bool {
        let slot = key_slot(loss.key.as_bytes());
        self.imports.iter().any(|(target, slots)| *target == loss.owner && slots.contains(slot))
    }

    fn look_at_targets(&mut self, world: &dyn WorldView) {
        let is_refusing = |target: Place| refuses_writes(target, &self.paused_ns, world);
        for (target, slots) in self.in_flight.iter().filter(|(target, _)| is_refusing(**target)) {
            let import = (*target, slots.clone());
            if !self.imports.contains(&import) {
                self.imports.push(import);
            }
        }
    }
}

/// Whether a master that has the weakness is connected to fewer good replicas than `min-replicas-to-write`.
fn refuses_writes(target: Place, paused_ns: &LiteMap<Place, u64>, world: &dyn WorldView) -> bool {
    let Some(node) = world.node(target).filter(|node| master_of(*node).is_none()) else { return false };
    let lacks_replicas =
        node.lacks_good_replicas().unwrap_or_else(|| seems_to_lack_replicas(target, node, paused_ns, world));
    lacks_replicas && known::is_in(known::REFUSED_IMPORT, node.version())
}

/// Estimates from the state of its replicas whether a server binary lacks good replicas.
fn seems_to_lack_replicas(
    target: Place,
    node: &dyn NodeView,
    paused_ns: &LiteMap<Place, u64>,
    world: &dyn WorldView,
) -> bool {
    // The last ACK of a paused replica may be a second older than its pause (RP-14, RP-23).
    let allowed_ns = (node.settings().min_replicas_max_lag.max(1) - 1).cast_unsigned() * SECOND_NS;
    let lags = |place: &Place| {
        world.process(*place) == Process::Paused
            && paused_ns.get(place).is_some_and(|since_ns| world.now_ns() - since_ns > allowed_ns)
    };
    let replicas = (0..world.place_count()).map(Place).filter(|place| {
        !lags(place)
            && world.reaches(*place, target)
            && world.node(*place).is_some_and(|it| it.replication_up() && master_of(it) == Some(node.me()))
    });
    (replicas.count() as i64) < i64::from(node.settings().min_replicas_to_write)
}
