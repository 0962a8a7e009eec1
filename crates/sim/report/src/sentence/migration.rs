//! Sentences for slot migrations: marks and migrated keys.

use rcsim_observe::reason::{CloseCause, MigrateStage, OpenCause, SlotMark};
use rcsim_observe::{Event, Names};
use rcsim_protocol::phrases::counted;

use super::{Interest, Sentence, Symbol, say};

/// The sentence for an event of this topic. A reshard causes thousands of them, so the story only shows problems.
pub(super) fn migration(event: &Event, names: &Names) -> Sentence {
    use Interest::{Detail, Story, Trace};
    use Symbol::{Down, Rest};
    match event {
        Event::SlotOpened { slot, mark, other, cause } => {
            let (interest, why) = match cause {
                OpenCause::Command => (Detail, "CLUSTER SETSLOT"),
                OpenCause::Replicated => (Detail, "its master has this mark"),
                OpenCause::KeysFound => (Story, "it has keys in that slot, but another master owns the slot"),
                OpenCause::Failover => (Story, "the other shard of the migration has a new master"),
            };
            say(Rest, interest, "marks", format!("slot {slot} as {}", end(*mark, &names.node(*other))), why)
        }
        Event::SlotClosed { slot, mark, other, cause } => {
            let rest = format!("marking slot {slot} as {}", end(*mark, &names.node(*other)));
            let (interest, why) = match cause {
                CloseCause::Stable => (Detail, "CLUSTER SETSLOT STABLE"),
                CloseCause::Given => (Detail, "CLUSTER SETSLOT NODE"),
                CloseCause::Assigned => (Detail, "ADDSLOTS or DELSLOTS"),
                CloseCause::Demoted => (Story, "it became a replica"),
                CloseCause::Forgotten => (Story, "that node was removed from the node table"),
                CloseCause::Reset => (Detail, "CLUSTER RESET"),
                CloseCause::Elsewhere => (Detail, "the slot has reached the target, or went to another node"),
            };
            say(Rest, interest, "stops", rest, why)
        }
        Event::KeysMigrated { slot, left, stay } => {
            let why =
                if *stay > 0 { format!("{stay} of the sent keys also remain here") } else { String::new() };
            say(
                Rest,
                Detail,
                "migrates",
                format!("{} of slot {slot} to another node", counted(*left as usize, "key")),
                why,
            )
        }
        Event::MigrateFailed { slot, stage, timed_out, unsure } => {
            let rest = format!("keys of slot {slot} ({unsure} may now be on both nodes)");
            let why = match (stage, timed_out) {
                (MigrateStage::Connect, _) => "connecting to the target timed out",
                (_, true) => "the target did not reply in time",
                (_, false) => "the connection failed",
            };
            say(Down, Story, "fails to migrate", rest, why)
        }
        Event::KeyArrived { slot } => {
            say(Rest, Trace, "gets", format!("a key in slot {slot}"), "migrated with RESTORE-ASKING")
        }
        Event::KeysChanged { slot: None, gone, .. } => {
            say(Down, Story, "deletes", format!("all {gone} keys"), "by a command")
        }
        Event::KeysChanged { slot: Some(slot), gone: 0, .. } => {
            say(Rest, Detail, "changes", format!("a key in slot {slot}"), "by a command")
        }
        Event::KeysChanged { slot: Some(slot), gone, .. } => say(
            Down,
            Story,
            "deletes",
            format!("{} in slot {slot}", counted(*gone as usize, "key")),
            "by a command",
        ),
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    }
}

fn end(mark: SlotMark, other: &str) -> String {
    match mark {
        SlotMark::Migrating => format!("migrating to {other}"),
        SlotMark::Importing => format!("importing from {other}"),
    }
}
