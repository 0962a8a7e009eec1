//! Combines slots that are migrated one after the other into one line of the story.
//!
//! A reshard moves thousands of slots, and each node records each of them. The story has a single line with source,
//! target and number, and the nodes that saw it. With details, every slot has its own line.

use litemap::LiteMap;
use rcsim_observe::reason::BindCause;
use rcsim_observe::{Event, Names, Place, Record};
use rcsim_protocol::NodeIx;

use crate::narration::StoryLine;
use crate::reason_text;
use crate::sentence::{Interest, Sentence, Symbol, say};

/// Maximum time between two slots of a batch, in ns.
const APART_NS: u64 = 1_000_000_000;

/// Slots that change from one owner to another; either may be missing.
#[derive(Clone, Debug)]
struct SlotBatch {
    from: Option<NodeIx>,
    to: Option<NodeIx>,
    /// The index of its line in the story.
    line: usize,
    /// The number of slots in the view of each node.
    seen: LiteMap<Option<Place>, u64>,
}

/// The batches of a story, the latest for each pair of nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct SlotBatches(Vec<SlotBatch>);

impl SlotBatches {
    /// Adds a record to a batch. Returns whether it needs no line of its own.
    pub(crate) fn take(&mut self, record: &Record, names: &Names, lines: &mut [StoryLine]) -> bool {
        let Event::SlotsMoved { from, to, count, .. } = record.event else { return false };
        if from == to {
            // The command of the operator repeats what some nodes learned from a packet of the new owner.
            return true;
        }
        let mut batches = self.0.iter_mut();
        let Some(slot_batches) =
            batches.find(|slot_batches| (slot_batches.from, slot_batches.to) == (from, to))
        else {
            return false;
        };
        let line = &mut lines[slot_batches.line];
        if line.last_ns + APART_NS < record.at_ns {
            return false;
        }
        *slot_batches.seen.entry(record.place).or_insert(0) += u64::from(count);
        line.last_ns = record.at_ns;
        let who = record.place.map(|place| names.place(place));
        if let Some(who) = who.filter(|who| !line.who.contains(who)) {
            line.who.push(who);
        }
        let most = slot_batches.seen.values().copied().max().unwrap_or(0);
        if most > 1 {
            line.sentence = of_many(most, from, to, names);
        }
        true
    }

    /// Starts a batch with a record that has its own line, in case more slots follow.
    pub(crate) fn begin(&mut self, record: &Record, line: usize) {
        let Event::SlotsMoved { from, to, count: 1, cause: BindCause::Command, .. } = record.event else {
            return;
        };
        self.0.retain(|slot_batches| (slot_batches.from, slot_batches.to) != (from, to));
        let seen = LiteMap::from_sorted_store_unchecked(vec![(record.place, 1)]);
        self.0.push(SlotBatch { from, to, line, seen });
    }
}

fn of_many(count: u64, from: Option<NodeIx>, to: Option<NodeIx>, names: &Names) -> Sentence {
    let of = from.map(|from| format!(" of {}", names.node(from))).unwrap_or_default();
    let where_to =
        to.map_or("have no owner now".to_owned(), |to| format!("now belong to {}", names.node(to)));
    let why = format!("{}, slot by slot", reason_text::bind(BindCause::Command));
    say(Symbol::Rest, Interest::Story, "sees", format!("that {count} slots{of} {where_to}"), why)
}

#[cfg(test)]
mod tests {
    use rcsim_observe::MovedSlots;
    use rcsim_protocol::{Epoch, Slot};

    use crate::example;
    use crate::narration::narrate;

    use super::*;

    type Owners = (Option<u32>, Option<u32>);

    /// From n1 to n2.
    const WAY: Owners = (Some(0), Some(1));

    fn moved(at_ms: u64, place: u32, (from, to): Owners, slot: u16, cause: BindCause) -> Record {
        let event = Event::SlotsMoved {
            from: from.map(NodeIx),
            to: to.map(NodeIx),
            slots: MovedSlots(Slot::new(slot).into_iter().collect()),
            count: 1,
            first: slot,
            from_epoch: Epoch(1),
            to_epoch: Epoch(2),
            abandoned: false,
            cause,
        };
        Record { at_ns: at_ms * 1_000_000, place: Some(Place(place)), event }
    }

    fn told(records: &[Record], level: Interest) -> Vec<String> {
        let lines = narrate(records, &example::names(), &[], level);
        lines.iter().map(|line| format!("{} {} | {}", line.subjects(), line.what(), line.why())).collect()
    }

    use BindCause::{Claim, Command};

    #[test]
    fn slots_that_go_one_after_the_other_are_one_line() {
        let records = [
            moved(0, 1, WAY, 0, Command),
            moved(1, 2, WAY, 0, Claim),
            moved(2, 2, (Some(1), Some(1)), 0, Command),
            moved(900, 1, WAY, 1, Command),
            moved(901, 2, WAY, 1, Claim),
            moved(1500, 1, WAY, 2, Command),
        ];
        let line = "n2 n3 see that 3 slots of n1 now belong to n2 | set by an operator's command, slot by slot; these events span 1.5s";
        assert_eq!(told(&records, Interest::Story), [line]);
        assert_eq!(told(&records, Interest::Detail).len(), 6, "with details every slot has its line");
    }

    #[test]
    fn a_slot_alone_is_told_by_its_number() {
        let records = [moved(0, 1, WAY, 7, Command), moved(1, 2, WAY, 7, Claim)];
        let told = told(&records, Interest::Story);
        assert_eq!(
            told,
            [
                "n2 n3 see that slot 7 of n1 now belongs to n2 | set by an operator's command; these events span 1ms"
            ]
        );
    }

    #[test]
    fn a_slot_that_is_assigned_to_its_owner_does_not_move() {
        let told = told(&[moved(0, 2, (Some(1), Some(1)), 7, Command)], Interest::Detail);
        assert_eq!(told, ["n3 sees that slot 7 still belongs to n2 | set by an operator's command"]);
    }

    #[test]
    fn slots_without_an_owner_march_too() {
        let gone = (0..3).map(|slot| moved(2 * u64::from(slot), 1, (Some(0), None), slot, Command));
        let covered = (0..3).map(|slot| moved(2 * u64::from(slot) + 1, 1, (None, Some(1)), slot, Command));
        let mut records: Vec<Record> = gone.chain(covered).collect();
        records.sort_by_key(|record| record.at_ns);
        let why = "set by an operator's command, slot by slot; these events span 4ms";
        let lines = [
            format!("n2 sees that 3 slots of n1 have no owner now | {why}"),
            format!("n2 sees that 3 slots now belong to n2 | {why}"),
        ];
        assert_eq!(told(&records, Interest::Story), lines);
    }

    #[test]
    fn another_way_another_time_and_a_claim_by_itself_are_lines_of_their_own() {
        let later = [moved(0, 1, WAY, 0, Command), moved(1001, 1, WAY, 1, Command)];
        assert_eq!(told(&later, Interest::Story).len(), 2);
        let elsewhere = [moved(0, 1, WAY, 0, Command), moved(1, 1, (Some(2), Some(1)), 9, Command)];
        assert_eq!(told(&elsewhere, Interest::Story).len(), 2);
        let claimed = [moved(0, 1, WAY, 0, Claim), moved(1, 1, WAY, 1, Claim)];
        assert_eq!(told(&claimed, Interest::Story).len(), 2);
    }
}
