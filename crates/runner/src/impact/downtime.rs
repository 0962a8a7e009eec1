//! Finds the periods in which slots were down, by replaying the log of the masters.
//!
//! This happens after the run, because a blocked process causes no event: the world only knows the block afterwards.

use std::ops::Range;

use litemap::LiteMap;
use rcsim_observe::Place;
use rcsim_observe::impact::{DownCause, Downtime, ShardDowntime};
use rcsim_protocol::{SLOT_COUNT, SharedSort, Slot, SlotSet};

use super::service_log::{Change, ServiceLog};

/// The periods up to `end_ns`. `blocks` are the times in which a process was blocked.
pub(super) fn find(log: &ServiceLog, blocks: &[(Place, Range<u64>)], end_ns: u64) -> Vec<Downtime> {
    let (initial, later) = log.changes();
    let mut steps = steps_of(later);
    for (place, block) in blocks {
        steps.push((block.start, *place, Step::Block));
        steps.extend((block.end < end_ns).then_some((block.end, *place, Step::Unblock)));
    }
    steps.shared_sort_by_key(|(at_ns, ..)| *at_ns);
    let mut replay = Replay::default();
    if log.starts_formed() {
        let all = SlotSet::range(Slot::FIRST, Slot::LAST);
        replay.go_down(all, None, DownCause::FromStart, 0);
    }
    replay.apply(0, &steps_of(initial));
    // All steps of one instant count together, so a slot that changes hands in it is never down.
    for instant in steps.chunk_by(|one, other| one.0 == other.0) {
        replay.apply(instant[0].0, instant);
    }
    replay.finish(end_ns)
}

fn steps_of(changes: &[Change]) -> Vec<(u64, Place, Step<'_>)> {
    changes.iter().map(|change| (change.at_ns, change.master, Step::Change(change))).collect()
}

enum Step<'a> {
    Change(&'a Change),
    Block,
    Unblock,
}

#[derive(Default)]
struct Master {
    slots: SlotSet,
    blocks: u32,
}

impl Master {
    fn serving(&self) -> SlotSet {
        if self.blocks > 0 { SlotSet::empty() } else { self.slots.clone() }
    }

    fn apply(&mut self, step: &Step<'_>) {
        match step {
            Step::Change(change) => {
                self.slots = self.slots.without(&set_of(&change.lost)).union(&set_of(&change.gained));
            }
            Step::Block => self.blocks += 1,
            Step::Unblock => self.blocks -= 1,
        }
    }
}

#[derive(Default)]
struct Replay {
    masters: LiteMap<Place, Master>,
    /// Only the last one may not have ended. Its `until_ns` is then the time of the last step.
    downtimes: Vec<Downtime>,
    /// The slots that are down, by the index of their shard in the last downtime.
    down: Vec<(usize, SlotSet)>,
}

impl Replay {
    fn apply(&mut self, now_ns: u64, instant: &[(u64, Place, Step<'_>)]) {
        self.pass_time(now_ns);
        let mut losses = Vec::new();
        for (_, place, step) in instant {
            let master = self.masters.entry(*place).or_default();
            let before = master.serving();
            master.apply(step);
            let cause = if let Step::Change(change) = step { change.cause } else { DownCause::Blocked };
            losses.push((before.without(&master.serving()), *place, cause));
        }
        instant.iter().for_each(|(_, place, _)| self.serve_again(*place, now_ns));
        for (lost, place, cause) in losses.into_iter().filter(|(lost, ..)| !lost.is_empty()) {
            let unserved = self.masters.values().fold(lost, |slots, master| slots.without(&master.serving()));
            let new = self.down.iter().fold(unserved, |slots, (_, down)| slots.without(down));
            if !new.is_empty() {
                self.go_down(new, Some(place), cause, now_ns);
            }
        }
        if let Some(last) = self.downtimes.last_mut() {
            last.has_ended = self.down.is_empty();
        }
    }

    fn pass_time(&mut self, now_ns: u64) {
        let Some(last) = self.downtimes.last_mut().filter(|last| !last.has_ended) else { return };
        if self.down.iter().map(|(_, slots)| slots.len()).sum::<u16>() == SLOT_COUNT {
            last.all_slots_ns += now_ns - last.until_ns;
        }
        last.until_ns = now_ns;
    }

    fn serve_again(&mut self, place: Place, now_ns: u64) {
        let (Some(master), Some(last)) = (self.masters.get(&place), self.downtimes.last_mut()) else {
            return;
        };
        let serving = master.serving();
        self.down.retain_mut(|(index, slots)| {
            *slots = slots.without(&serving);
            let shard = &mut last.shards[*index];
            // Slots that return one by one would give thousands of parts, so only a greater part gets its own end.
            if slots.len() < shard.slots.len().div_ceil(2)
                || (shard.from_ns == now_ns && *slots != shard.slots)
            {
                let mut back =
                    ShardDowntime { until_ns: Some(now_ns), successor: Some(place), ..shard.clone() };
                back.slots = shard.slots.without(slots);
                shard.slots = slots.clone();
                last.shards.push(back);
            }
            !slots.is_empty()
        });
    }

    fn go_down(&mut self, slots: SlotSet, master: Option<Place>, cause: DownCause, now_ns: u64) {
        if self.downtimes.last().is_none_or(|last| last.has_ended) {
            let (from_ns, until_ns, shards) = (now_ns, now_ns, Vec::new());
            self.downtimes.push(Downtime { from_ns, until_ns, has_ended: false, all_slots_ns: 0, shards });
        }
        let shards = &mut self.downtimes.last_mut().expect("a downtime has begun").shards;
        self.down.push((shards.len(), slots.clone()));
        shards.push(ShardDowntime { slots, master, cause, from_ns: now_ns, until_ns: None, successor: None });
    }

    fn finish(mut self, end_ns: u64) -> Vec<Downtime> {
        self.pass_time(end_ns);
        for downtime in &mut self.downtimes {
            downtime.shards.retain(|shard| !shard.slots.is_empty() && shard.until_ns != Some(shard.from_ns));
            downtime.shards.shared_sort_by_key(|shard| (shard.from_ns, shard.master));
        }
        self.downtimes.retain(|downtime| !downtime.shards.is_empty());
        self.downtimes
    }
}

fn set_of(ranges: &[(Slot, Slot)]) -> SlotSet {
    let mut slots = SlotSet::empty();
    ranges.iter().for_each(|(first, last)| slots.insert_range(*first, *last));
    slots
}
