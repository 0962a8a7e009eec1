//! Tracks slots that a Redis target imported while it had too few replicas to accept writes: the evidence for W-X-36.

use rcsim_observe::reason::SlotMark;
use rcsim_observe::{Event, Loss, NodeView, Place, Record, WorldView};
use rcsim_protocol::{SlotSet, key_slot};

use crate::known;

#[derive(Clone, Debug, Default)]
pub(super) struct RefusedImports {
    /// The target and the slots of each such import.
    imports: Vec<(Place, SlotSet)>,
}

impl RefusedImports {
    /// Looks at the target at each stage of a migration, on either end.
    pub(super) fn note(&mut self, record: &Record, world: &dyn WorldView) {
        let Event::SlotMigration { mark, other, slots, .. } = &record.event else { return };
        let target = if *mark == SlotMark::Importing { record.place } else { world.place_of(*other) };
        let import = target.filter(|target| refuses_writes(*target, world)).map(|it| (it, slots.0.clone()));
        self.imports.extend(import.filter(|import| !self.imports.contains(import)));
    }

    /// Whether a write is missing on the target of such an import of its slot.
    pub(super) fn explains(&self, loss: &Loss) -> bool {
        let slot = key_slot(loss.key.as_bytes());
        self.imports.iter().any(|(target, slots)| *target == loss.owner && slots.contains(slot))
    }
}

/// Whether a master that has the weakness is connected to fewer replicas than `min-replicas-to-write`.
fn refuses_writes(target: Place, world: &dyn WorldView) -> bool {
    let master_of = |node: &dyn NodeView| node.peer(node.me())?.master;
    let Some(node) = world.node(target).filter(|node| master_of(*node).is_none()) else { return false };
    let replicas = (0..world.place_count()).map(Place).filter(|place| {
        world.reaches(*place, target)
            && world.node(*place).is_some_and(|it| it.replication_up() && master_of(it) == Some(node.me()))
    });
    (replicas.count() as i64) < i64::from(node.settings().min_replicas_to_write)
        && known::is_in(known::REFUSED_IMPORT, node.version())
}
