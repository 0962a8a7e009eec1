//! Derives the events about slots that begin or cease to be migrating or importing.

use rcsim_observe::Event;
use rcsim_observe::reason::{CloseCause, OpenCause, SlotMark};
use rcsim_protocol::{NodeIx, Slot};

use super::command::ClusterCommand;
use super::evidence::{EventSink, Evidence};
use super::membership::was_reset;

/// Emits the changes of open slots. `is_starting` is true until the server has read from the bus.
pub(super) fn compare_tables(evidence: &Evidence<'_>, is_starting: bool, sink: &mut EventSink) {
    let before = evidence.before;
    let after = evidence.after;
    for (slot, mark, other) in
        before.open_slots().filter(|(slot, mark, _)| after.other_end(*slot, *mark).is_none())
    {
        sink.emit(Event::SlotClosed { slot, mark, other, cause: cause_of_closing(slot, other, evidence) });
    }
    for (slot, mark, other) in after.open_slots() {
        let previous = before.other_end(slot, mark);
        if previous == Some(other) {
            continue;
        }
        let was_promoted = after.myself().is_master() && !before.myself().is_master();
        let cause = if evidence.has_command(&ClusterCommand::OpenSlot(slot)) && after.myself().is_master() {
            OpenCause::Command
        } else if previous.is_some() && evidence.packets().next().is_some() {
            OpenCause::Failover
        } else if mark == SlotMark::Importing && (is_starting || was_promoted) {
            OpenCause::KeysFound
        } else if !after.myself().is_master() {
            OpenCause::Replicated
        } else {
            // Some versions delay the command.
            OpenCause::Command
        };
        sink.emit(Event::SlotOpened { slot, mark, other, cause });
    }
}

fn cause_of_closing(slot: Slot, other: NodeIx, evidence: &Evidence<'_>) -> CloseCause {
    let before = evidence.before;
    let after = evidence.after;
    if was_reset(evidence) {
        CloseCause::Reset
    } else if evidence.has_command(&ClusterCommand::CloseSlot(slot)) {
        CloseCause::Stable
    } else if evidence.has_command(&ClusterCommand::GiveSlot(slot)) {
        CloseCause::Given
    } else if evidence.commands.iter().any(|command| command.assigns(slot)) {
        CloseCause::Assigned
    } else if !after.knows(other) {
        CloseCause::Forgotten
    } else if after.myself().master.is_some() && after.myself().master != before.myself().master {
        CloseCause::Demoted
    } else if evidence.packets().next().is_some() {
        CloseCause::Elsewhere
    } else if before.owner(slot) == after.owner(slot) {
        CloseCause::Stable
    } else {
        CloseCause::Given
    }
}
