//! Sentences for what only versions after Redis 7.0 do.

use rcsim_observe::reason::{SlotMark, SlotMigrationStage};
use rcsim_observe::{Event, Names};

use super::{Interest, Sentence, Symbol, say};
use crate::reason_text;

pub(super) fn later(event: &Event, names: &Names) -> Sentence {
    match event {
        Event::ElectionHastened { rank, saved_ms } => {
            let why = format!("it has rank {rank} now, so it need not wait for another replica");
            say(
                Symbol::Rest,
                Interest::Story,
                "brings",
                format!("its election forward by {saved_ms} ms"),
                why,
            )
        }
        Event::HandedOver { replica } => say(
            Symbol::Rest,
            Interest::Story,
            "hands over",
            format!("its master role to {}", names.node(*replica)),
            "it is shutting down",
        ),
        Event::SlotMigration { mark, other, count, first, stage, .. } => {
            let slots = slots_from(*count, *first);
            let other = names.node(*other);
            let interest = if *mark == SlotMark::Migrating || *stage == SlotMigrationStage::Succeeded {
                Interest::Story
            } else {
                Interest::Detail
            };
            let way = if *mark == SlotMark::Migrating { "to" } else { "from" };
            let (verb, rest) = match stage {
                SlotMigrationStage::Started => ("starts migrating", format!("{slots} {way} {other}")),
                SlotMigrationStage::Streaming => ("has sent", format!("the snapshot of {slots} to {other}")),
                SlotMigrationStage::Paused => {
                    ("pauses", format!("all writes, to send {other} the last changes to {slots}"))
                }
                SlotMigrationStage::Granted => ("lets", format!("{other} take over {slots}")),
                SlotMigrationStage::Succeeded => ("has migrated", format!("{slots} {way} {other}")),
            };
            say(Symbol::Rest, interest, verb, rest, "atomic slot migration")
        }
        Event::SlotMigrationFailed { mark, other, count, first, why, .. } => {
            let way = if *mark == SlotMark::Migrating { "to" } else { "from" };
            let rest = format!("{} {way} {}", slots_from(*count, *first), names.node(*other));
            say(Symbol::Down, Interest::Story, "fails to migrate", rest, reason_text::slot_migration(*why))
        }
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    }
}

fn slots_from(count: u32, first: u16) -> String {
    if count == 1 { format!("slot {first}") } else { format!("{count} slots (the first is {first})") }
}
