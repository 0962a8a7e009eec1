//! Where the keys are of an open slot. A mark may name a node that has since been replaced: the new master has its
//! keys, but may have no mark.

use rcsim_protocol::SlotSet;

use super::{ClusterState, OpenSlot};
use crate::view::Source;

impl ClusterState {
    /// The masters that may have these keys; several if the input does not show which one has.
    pub(crate) fn targets_of(&self, mark: &OpenSlot) -> Vec<usize> {
        if !mark.is_source {
            return vec![mark.node];
        }
        let named = self.named_target(mark);
        let is_in_office = |node: &usize| {
            let node = &self.nodes[*node];
            node.runs() && !node.is_replica || !node.slots.is_empty()
        };
        let of_shard = || {
            self.index_of(self.nodes[named?].master?)
                .filter(|master| *master != mark.node && is_in_office(master))
        };
        if let Some(target) =
            named.filter(is_in_office).or_else(|| self.counted_target(mark)).or_else(of_shard)
        {
            return vec![target];
        }
        // No table shows which replica has replaced a failed master, but it has a greater epoch. A failed master without
        // slots may also never have had any, and then has the keys itself.
        let failed = named.filter(|node| !self.nodes[*node].is_replica);
        let mut targets = self.select(|node| {
            !node.is_outside && failed.is_none_or(|failed| node.epoch > self.nodes[failed].epoch)
        });
        targets.retain(|node| *node != mark.node && is_in_office(node) && self.may_have_keys_of(*node, mark));
        targets.extend(failed);
        targets
    }

    /// Whether the keys that have left the slot may be on none of [`ClusterState::targets_of`]: the named target is not
    /// listed, or is a replica and may have changed shards.
    pub(crate) fn is_target_inferred(&self, mark: &OpenSlot) -> bool {
        mark.is_source
            && self.named_target(mark).is_none_or(|target| self.nodes[target].is_replica)
            && self.counted_target(mark).is_none()
    }

    /// The imported slots whose source seems to have failed over, if only the importer gave a table. It ignores claims to
    /// such slots, so it keeps the old master as their owner, or has none once that is a replica.
    pub(crate) fn slots_of_unseen_owner(&self) -> SlotSet {
        if self.member_views().count() > 1 || self.views.iter().any(|view| view.source == Source::Check) {
            return SlotSet::empty();
        }
        let marks = || self.open_slots.iter().filter(|mark| !mark.is_source);
        let imported = marks().map(|mark| mark.slot).collect::<SlotSet>();
        let unowned = self.unowned_slots();
        let is_replaced = |owner: &usize| {
            let owner = &self.nodes[*owner];
            owner.slots.without(&imported).is_empty()
                && self
                    .nodes
                    .iter()
                    .any(|it| it.view.is_none() && !it.slots.is_empty() && it.epoch > owner.epoch)
        };
        let replaced = self.missing_masters().into_iter().filter(is_replaced);
        replaced.fold(imported.intersection(&unowned), |all, owner| all.union(&self.nodes[owner].slots))
    }

    /// `--cluster check` names only the nodes that have a mark.
    fn named_target(&self, mark: &OpenSlot) -> Option<usize> {
        let has_table = self.view_of(mark.node).is_some_and(|view| view.source != Source::Check);
        let is_checked = !has_table && self.views.iter().any(|view| view.source == Source::Check);
        self.index_of(mark.peer).filter(|target| !is_checked || self.imports(*target, mark))
    }

    fn counted_target(&self, mark: &OpenSlot) -> Option<usize> {
        self.stray_keys.iter().find(|stray| stray.counts.contains_key(&mark.slot)).map(|stray| stray.node)
    }

    fn imports(&self, node: usize, mark: &OpenSlot) -> bool {
        self.open_slots.iter().any(|it| (it.node, it.slot, it.is_source) == (node, mark.slot, false))
    }

    /// The key count of the collect script can rule that out.
    fn may_have_keys_of(&self, node: usize, mark: &OpenSlot) -> bool {
        self.info(node).and_then(|info| info.foreign_keys()).is_none()
            || self.stray_keys.iter().any(|stray| stray.node == node && stray.hidden > 0)
            || self.imports(node, mark)
    }
}
