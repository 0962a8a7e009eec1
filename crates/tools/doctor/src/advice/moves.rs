//! The text of the steps that move keys. Each ends in a guard, and says how to go on or back if that stops.

use rcsim_protocol::SlotSet;

use super::Adviser;
use super::steps::StepText;
use crate::view::Source;
use crate::words::slots_text;

const GUARD: &str = "Continue only if the last command prints just 0";
const REFUSALS: &str = "Otherwise remove the cause that MIGRATE has printed, and repeat the step. If the nodes have a \
                        password, add AUTH and the password (or AUTH2, user and password) after 60000. OOM, MISCONF or \
                        NOREPLICAS: one of the two nodes refuses writes, and doctor says why.";

impl Adviser<'_> {
    pub(super) fn drain(self, source: usize, target: usize, slots: &SlotSet) -> StepText {
        let text = format!(
            "{}Make sure that no reshard is still running. Then move the remaining keys of {} from {} to {}.{} {GUARD}: \
             `--cluster fix` can delete keys that are left.",
            self.guessed_target(source, target, slots).unwrap_or_default(),
            slots_text(slots),
            self.0.name(source),
            self.0.name(target),
            self.room(target),
        );
        let busy = "BUSYKEY: both nodes have the key, and clients see the sender's; add REPLACE after 60000 to overwrite \
                    the receiver's. To go back instead, run doctor again, and take the repair that undoes the migration.";
        StepText { text, advice: vec![REFUSALS, busy] }
    }

    pub(super) fn return_keys(self, holder: usize, owner: usize, slots: &SlotSet, undoes: bool) -> StepText {
        let mut marks = self.0.open_slots.iter().filter(|mark| slots.contains(mark.slot));
        let is_search = undoes && marks.any(|mark| self.0.targets_of(mark).len() > 1);
        let (before, instead) = match undoes {
            true if is_search => (
                "Stop any reshard, and the clients of these slots, until the repair ends.",
                "Do all further steps too: after this one, no mark points to the keys on other nodes.",
            ),
            true => (
                "Stop any reshard, and the clients of these slots: until this step ends, they miss the keys that have moved.",
                "To go on with the migration instead, run doctor again, and take the repair that finishes it.",
            ),
            false => (
                "A key that clients have deleted meanwhile comes back in this step.",
                "To give up instead, do the next step all the same: the keys that are left stay where they were.",
            ),
        };
        let text = format!(
            "{}{}{before} Move the keys of {} from {} to their owner {}.{} {GUARD}.",
            if is_search {
                String::new()
            } else {
                self.guessed_target(owner, holder, slots).unwrap_or_default()
            },
            if is_search { self.search(holder) } else { String::new() },
            slots_text(slots),
            self.0.name(holder),
            self.0.name(owner),
            self.room(owner),
        );
        let busy = "BUSYKEY: both nodes have the key, and clients see the owner's; to drop the sender's, send it ASKING and \
                    DEL over one connection, or add REPLACE after 60000, which destroys what clients have written to it.";
        StepText { text, advice: vec![REFUSALS, busy, instead] }
    }

    fn search(self, holder: usize) -> String {
        let as_replica = match self.0.nodes[holder].runs() {
            true => "",
            false => "If it has returned as a replica, it refuses SETSLOT, which does no harm. ",
        };
        format!(
            "The input does not show which master has the keys that have moved; {} may. {as_replica}",
            self.0.name(holder)
        )
    }

    fn room(self, receiver: usize) -> String {
        match self.0.info(receiver).and_then(|info| info.field("maxmemory")) {
            Some(_) => String::new(),
            None => format!(
                " If {} has a maxmemory, it must have room for them, or it may evict other keys.",
                self.0.name(receiver)
            ),
        }
    }

    /// A warning if the input does not name the target of a migration: a check lists only the nodes that have a mark.
    fn guessed_target(self, source: usize, target: usize, slots: &SlotSet) -> Option<String> {
        let state = self.0;
        let is_check = state.views.iter().all(|view| view.source == Source::Check);
        let imported: SlotSet =
            state.open_slots.iter().filter(|mark| !mark.is_source).map(|mark| mark.slot).collect();
        (is_check && !slots.without(&imported).is_empty()).then(|| {
            format!(
                "The target {} is a guess, because the output of `--cluster check` does not name it. If \
                 CLUSTER NODES on {} shows another target, give doctor that output instead: keys that \
                 were already moved there would be lost. ",
                state.name(target),
                state.name(source)
            )
        })
    }
}
