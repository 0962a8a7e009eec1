//! The two *busy slots*, which clients write to and episodes move, and the slots of each master at the start.
//!
//! The busy slots are at different places from scenario to scenario, so that a server cannot pass by handling only the
//! first slot or the first range of a claim.

use rcsim_protocol::{SLOT_COUNT, Slot, SlotSet, key_slot};

use super::dice::Dice;

/// Two slots in ascending order, each with the number of a key prefix whose first hash tag is in that slot.
type Pair = [(u16, u32); 2];

const LOWEST: Pair = [(0, 7259), (1, 12060)];

/// The last slots, two neighbours in different words of a bitmap, and two slots far from each other.
const OTHERS: [Pair; 3] =
    [[(16382, 12310), (16383, 323)], [(8191, 6730), (8192, 1788)], [(6400, 8584), (12351, 27705)]];

/// The busy slots, which the first shard owns at first. Methods take the index of a busy slot, 0 or 1.
#[derive(Clone, Copy)]
pub(super) struct BusySlots {
    pair: Pair,
    /// Whether `n1` has no other slots, so that it can be emptied in a moment.
    are_alone: bool,
}

impl BusySlots {
    /// The slots that `n1` has in any new cluster.
    pub(super) const USUAL: BusySlots = BusySlots { pair: LOWEST, are_alone: false };

    pub(super) fn draw(dice: &mut Dice<'_>, may_be_alone: bool) -> BusySlots {
        let pair = if dice.one_in(2) { dice.pick(&OTHERS) } else { LOWEST };
        BusySlots { pair, are_alone: may_be_alone && dice.one_in(3) }
    }

    /// These slots of a given cluster.
    pub(super) fn at(slots: [u16; 2]) -> BusySlots {
        let with_prefix = |slot: u16| {
            let fits = |prefix: &u32| key_slot(key(*prefix, "").as_bytes()).number() == slot;
            (slot, (0..).find(fits).expect("every slot has keys"))
        };
        let [one, other] = slots;
        BusySlots { pair: [one.min(other), one.max(other)].map(with_prefix), are_alone: false }
    }

    pub(super) fn number(&self, index: usize) -> u16 {
        self.pair[index].0
    }

    pub(super) fn prefix(&self, index: usize) -> String {
        format!("k{}", self.pair[index].1)
    }

    /// The name of a key in a busy slot.
    pub(super) fn key(&self, index: usize, name: impl std::fmt::Display) -> String {
        key(self.pair[index].1, name)
    }

    /// The target that selects the present owner of the first busy slot.
    pub(super) fn master(&self) -> String {
        format!("master-of:{}", self.number(0))
    }

    /// Some thousand further slots that `n1` has at first, with up to five masters; none if the busy slots are alone.
    pub(super) fn idle_slots_of_owner(&self) -> std::ops::Range<u16> {
        if self.are_alone { 0..0 } else { 100..3000 }
    }

    /// Whether `redis-cli --cluster reshard` takes these slots first.
    pub(super) fn are_lowest_of_owner(&self) -> bool {
        self.are_alone || self.pair == LOWEST
    }

    /// The slots of each master; empty if the masters have their default shares.
    pub(super) fn shares(&self, masters: u64) -> Vec<SlotSet> {
        if masters == 1 || (self.pair == LOWEST && !self.are_alone) {
            return Vec::new();
        }
        let first_sharer = u64::from(self.are_alone);
        let share = u64::from(SLOT_COUNT).div_ceil(masters - first_sharer);
        let slots_of = |shard: u64| {
            let mut slots = SlotSet::empty();
            if let Some(rank) = shard.checked_sub(first_sharer) {
                let last = ((rank + 1) * share).min(SLOT_COUNT.into()) - 1;
                slots.insert_range(slot((rank * share) as u16), slot(last as u16));
            }
            for (number, _) in self.pair {
                match shard {
                    0 => _ = slots.insert(slot(number)),
                    _ => _ = slots.remove(slot(number)),
                }
            }
            slots
        };
        (0..masters).map(slots_of).collect()
    }
}

fn key(prefix: u32, name: impl std::fmt::Display) -> String {
    format!("{{k{prefix}:0}}:{name}")
}

fn slot(number: u16) -> Slot {
    Slot::new(number).expect("the number is below the slot count")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_in_their_slots() {
        for pair in OTHERS.into_iter().chain([LOWEST, BusySlots::at([9000, 77]).pair]) {
            let busy = BusySlots { pair, are_alone: false };
            for index in 0..2 {
                assert_eq!(key_slot(busy.key(index, "a").as_bytes()), slot(busy.number(index)));
            }
        }
    }

    #[test]
    fn the_first_master_gets_the_busy_slots_out_of_any_share() {
        let text = |slots: &SlotSet| slots.to_string().replace(' ', ",");
        let shares =
            |are_alone| Vec::from_iter(BusySlots { pair: OTHERS[2], are_alone }.shares(3).iter().map(text));
        assert_eq!(shares(false), ["0-5461,6400,12351", "5462-6399,6401-10923", "10924-12350,12352-16383"]);
        assert_eq!(shares(true), ["6400,12351", "0-6399,6401-8191", "8192-12350,12352-16383"]);
    }
}
