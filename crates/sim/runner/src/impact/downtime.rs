//! Finds the periods in which slots were down, by replaying what the masters offered and refused.
//!
//! This happens after the run, because a blocked process causes no event: the world only knows the block afterwards.

use litemap::LiteMap;
use rcsim_observe::impact::{DownCause, Downtime, Refusals, ShardDowntime};
use rcsim_observe::{Place, WorldView};
use rcsim_protocol::{SLOT_COUNT, SharedSort, Slot, SlotSet};
use rcsim_world::At;

use super::service_log::{Change, ServiceLog};

/// The periods up to `end_ns` without reads or without writes, as `refusal` selects.
pub(super) fn find(
    log: &ServiceLog,
    view: At<'_>,
    refusal: fn(Refusals) -> Option<DownCause>,
    end_ns: u64,
) -> Vec<Downtime> {
    let (initial, later) = log.changes();
    let mut initial = steps_of(initial);
    let mut steps = steps_of(later);
    for place in (0..view.place_count()).map(Place) {
        for (at_ns, refusals) in view.refusals(place) {
            let list = if *at_ns == 0 { &mut initial } else { &mut steps };
            list.push((*at_ns, place, Step::Refuse(refusal(*refusals))));
        }
    }
    for (place, block) in &view.blocked_periods() {
        steps.push((block.start, *place, Step::Block));
        steps.extend((block.end < end_ns).then_some((block.end, *place, Step::Unblock)));
    }
    steps.shared_sort_by_key(|(at_ns, ..)| *at_ns);
    let mut replay = Replay::default();
    replay.apply(0, &initial);
    if log.starts_formed() {
        replay.go_down_unless_served(SlotSet::range(Slot::FIRST, Slot::LAST), None, DownCause::FromStart, 0);
        initial.iter().for_each(|(_, place, _)| replay.update_causes(*place, 0));
    }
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
    Refuse(Option<DownCause>),
    Block,
    Unblock,
}

#[derive(Default)]
struct Master {
    slots: SlotSet,
    /// The slots that another master has served since. A master that is blocked does not learn of that.
    outdated: SlotSet,
    /// Why it lacks the slots that it had earlier.
    absence: Option<DownCause>,
    refusal: Option<DownCause>,
    blocks: u32,
}

impl Master {
    /// Why it does not serve the slots that it has. A busy script blocks the process too, but lets it answer.
    fn obstacle(&self) -> Option<DownCause> {
        let is_silent =
            self.blocks > 0 && !matches!(self.refusal, Some(DownCause::BusyScript | DownCause::Loading));
        if is_silent { Some(DownCause::Blocked) } else { self.refusal }
    }

    fn serving(&self) -> SlotSet {
        if self.obstacle().is_some() { SlotSet::empty() } else { self.slots.clone() }
    }

    fn apply(&mut self, step: &Step<'_>) {
        match step {
            Step::Change(change) => {
                self.slots = self.slots.without(&set_of(&change.lost)).union(&set_of(&change.gained));
                self.outdated = self.outdated.intersection(&self.slots);
                self.absence = Some(change.cause);
            }
            Step::Refuse(cause) => self.refusal = *cause,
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
        let mut served_before: LiteMap<Place, SlotSet> = LiteMap::new();
        for (_, place, step) in instant {
            let master = self.masters.entry(*place).or_default();
            served_before.entry(*place).or_insert_with(|| master.serving());
            master.apply(step);
        }
        served_before.keys().for_each(|place| self.serve_again(*place, now_ns));
        for (place, before) in served_before.iter() {
            let master = &self.masters[place];
            let refused = master.obstacle().map(|cause| match cause {
                // These are also the states of a cluster that is being formed, whose slots are not down yet.
                DownCause::ClusterDown | DownCause::Loading | DownCause::Blocked => {
                    (before.intersection(&master.slots), cause)
                }
                _ => (master.slots.clone(), cause),
            });
            let lost = master.absence.map(|cause| (before.without(&master.slots), cause));
            for (slots, cause) in lost.into_iter().chain(refused).filter(|(slots, _)| !slots.is_empty()) {
                self.go_down_unless_served(slots, Some(*place), cause, now_ns);
            }
        }
        served_before.keys().for_each(|place| self.update_causes(*place, now_ns));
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
        let masters = &mut self.masters;
        self.down.retain_mut(|(index, slots)| {
            let shard = &mut last.shards[*index];
            if let Some(old) = shard.last_cause().0.and_then(|old| masters.get_mut(&old)) {
                old.outdated = old.outdated.union(&slots.intersection(&serving));
            }
            *slots = slots.without(&serving);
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
        if let Some(master) = masters.get_mut(&place) {
            master.outdated = master.outdated.without(&serving);
        }
    }

    /// Notes what keeps slots down after a change of a master that has them or had them.
    fn update_causes(&mut self, place: Place, now_ns: u64) {
        let Some(last) = self.downtimes.last_mut() else { return };
        for (index, slots) in &self.down {
            let shard = &mut last.shards[*index];
            let has_most = |place: &Place| {
                let master = &self.masters[place];
                master.slots.intersection(slots).without(&master.outdated).len() > slots.len() / 2
            };
            let holder = match has_most(&place) {
                true => Some(place),
                false if shard.last_cause().0 == Some(place) => self.masters.keys().copied().find(has_most),
                false => continue,
            };
            let (master, cause) = match holder {
                Some(holder) => (holder, self.masters[&holder].obstacle()),
                None => (place, self.masters[&place].absence),
            };
            let change = cause.filter(|cause| shard.last_cause() != (Some(master), *cause));
            shard.later_causes.extend(change.map(|cause| (now_ns, master, cause)));
        }
    }

    fn go_down_unless_served(
        &mut self,
        slots: SlotSet,
        master: Option<Place>,
        cause: DownCause,
        now_ns: u64,
    ) {
        let unserved = self.masters.values().fold(slots, |slots, master| slots.without(&master.serving()));
        let slots = self.down.iter().fold(unserved, |slots, (_, down)| slots.without(down));
        if slots.is_empty() {
            return;
        }
        if self.downtimes.last().is_none_or(|last| last.has_ended) {
            let from_ns = now_ns;
            let until_ns = now_ns;
            let shards = Vec::new();
            self.downtimes.push(Downtime { from_ns, until_ns, has_ended: false, all_slots_ns: 0, shards });
        }
        let shards = &mut self.downtimes.last_mut().expect("a downtime has begun").shards;
        self.down.push((shards.len(), slots.clone()));
        shards.push(ShardDowntime {
            slots,
            master,
            cause,
            later_causes: Vec::new(),
            from_ns: now_ns,
            until_ns: None,
            successor: None,
        });
    }

    fn finish(mut self, end_ns: u64) -> Vec<Downtime> {
        self.pass_time(end_ns);
        if let Some(last) = self.downtimes.last_mut() {
            // A smaller part of a shard may be served again.
            self.down.into_iter().for_each(|(index, slots)| last.shards[index].slots = slots);
        }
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
