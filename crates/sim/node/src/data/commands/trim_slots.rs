//! TRIMSLOTS, which deletes the keys of slots that the node does not serve.
//!
//! Rules: DV-130. A real Redis master sends it to its replicas and its AOF after an atomic slot migration.

use rcsim_protocol::{Command, Reply, SharedSort, Slot, SlotSet};

use super::KeyContext;
use crate::text::arguments::{ReplyResult, parse_slot_argument, required_integer};

/// The number of slots. Redis has one error for more ranges than this, and another for exactly as many.
const SLOTS: i64 = 16384;

/// `TRIMSLOTS RANGES count first last …` from a client. `is_served` tells the slots that must keep their keys.
pub(crate) fn trimslots(
    cx: &mut KeyContext<'_>,
    command: &Command,
    is_served: impl Fn(Slot) -> bool,
) -> ReplyResult {
    let slots = parse_slots(command)?;
    if let Some(slot) = slots.iter().find(|slot| is_served(*slot)) {
        return Err(Reply::err(format_args!("the slot {slot} is served by this node")));
    }
    trim_slots(cx, &slots);
    // A replica may have keys that its master lacks, so the command is propagated even if it deleted nothing.
    cx.queue_propagation_as_sent(command.clone());
    Ok(Reply::ok())
}

/// TRIMSLOTS from the master or the AOF. It applies to any slot, because this node may learn of the new owner later.
pub(in crate::data) fn replay_trimslots(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    trim_slots(cx, &parse_slots(command)?);
    Ok(Reply::ok())
}

/// Deletes the keys without keyspace events, and without counting them for save points.
fn trim_slots(cx: &mut KeyContext<'_>, slots: &SlotSet) {
    cx.keyspace.delete_lost_slots(&slots.iter().collect::<Vec<_>>(), true);
}

fn parse_slots(command: &Command) -> Result<SlotSet, Reply> {
    if !command.is(1, "ranges") {
        return Err(Reply::err("missing ranges argument"));
    }
    let count = required_integer(command, 2)?;
    if !(1..=SLOTS).contains(&count) || command.len() as i64 != 3 + 2 * count {
        return Err(Reply::err("invalid number of ranges"));
    }
    let range = |index| Ok((parse_slot_argument(command, index)?, parse_slot_argument(command, index + 1)?));
    let ranges: Vec<_> = (3..command.len()).step_by(2).map(range).collect::<Result<_, Reply>>()?;
    if count == SLOTS {
        return Err(Reply::err(format_args!("invalid number of slot ranges: {count}")));
    }
    let mut slots = SlotSet::empty();
    for (first, last) in join_adjacent(ranges) {
        if first > last {
            return Err(Reply::err(format_args!(
                "start slot number {first} is greater than end slot number {last}"
            )));
        }
        if let Some(slot) = SlotSet::range(first, last).iter().find(|slot| !slots.insert(*slot)) {
            return Err(Reply::err(format_args!("Slot {slot} specified multiple times")));
        }
    }
    Ok(slots)
}

/// Sorts ranges and joins those that touch. This precedes the checks, so Redis takes `1 6 7 3` for the slots 1 to 3.
fn join_adjacent(mut ranges: Vec<(Slot, Slot)>) -> Vec<(Slot, Slot)> {
    ranges.shared_sort_by_key(|(first, _)| *first);
    ranges.dedup_by(|next, kept| {
        let touches = kept.1.index() + 1 == next.0.index();
        if touches {
            kept.1 = next.1;
        }
        touches
    });
    ranges
}
