//! Spreads the scenario's `data` over the slots, as [bulk keys](rcsim_protocol::bulk) and rates of background writes.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_node::SMALL_PIECE;
use rcsim_node::replication::SOCKET_ROOM;
use rcsim_protocol::bulk::{Weight, WriteRates};
use rcsim_protocol::{Gather, SLOT_COUNT, Slot};
use rcsim_scenario::{ActionKind, DataSpec, Member, MemberRole, Scenario};

/// The memory that one bulk key stands for, at most. It is moved or evicted in one step.
const BYTES_PER_KEY: u64 = 4_000_000;
/// Bulk keys get larger if all nodes together would otherwise have many more than these.
const MOST_KEYS: u64 = 500_000;
/// If a shard's data are only ever kept or lost as a whole, so many bulk keys are enough for it.
const KEYS_OF_WHOLE_SHARD: u64 = 32;
/// Even those stand for no more memory than this, because their names hold 32-bit numbers.
const MOST_BYTES_PER_KEY: u64 = 500_000_000;
/// A large piece of a snapshot takes at most this part of a second at each stage, which no timeout notices.
const PIECES_PER_SECOND: u64 = 40;

/// These actions treat the data of a shard as a whole. They neither move a slot nor look into one.
const ON_WHOLE_SHARDS: [ActionKind; 17] = {
    use ActionKind::*;
    [
        Crash,
        PowerOff,
        Stop,
        Restart,
        Backup,
        Pause,
        Resume,
        Partition,
        Cut,
        Heal,
        Network,
        Clock,
        Disk,
        Slow,
        Check,
        Failover,
        LagReplicas,
    ]
};

/// The bulk keys of each shard, by the name of its master. Each of them costs as much processor time as a real key, so
/// every slot gets one only if something may notice.
pub(super) fn keys_by_master<'a>(
    scenario: &Scenario,
    data: &DataSpec,
    members: &'a [Member],
) -> BTreeMap<&'a str, Vec<String>> {
    let fills_every_slot =
        scenario.is_steered || scenario.timeline.iter().any(|entry| !ON_WHOLE_SHARDS.contains(&entry.kind()));
    let total: u64 = members.iter().filter_map(master_of).map(|master| data.weight_of(master).memory).sum();
    let bytes_per_key = BYTES_PER_KEY.max(total / MOST_KEYS);
    let settings =
        scenario.cluster.nodes.iter().flat_map(|node| &node.settings).chain(&scenario.cluster.settings);
    let may_evict = settings.into_iter().any(|(name, _)| name == "maxmemory");
    let stays_whole = !fills_every_slot && !may_evict && has_steady_devices(scenario);

    let keys_of = |master: &str, slots: &[Slot]| -> Vec<String> {
        let weight = data.weight_of(master);
        let slot_count = slots.len() as u64;
        let step = if fills_every_slot { slot_count } else { 1 };
        let mut count = weight.memory.div_ceil(bytes_per_key).next_multiple_of(step).min(weight.keys);
        if stays_whole {
            let largest = weight.memory.max(weight.bytes).max(weight.keys);
            count = count.min(KEYS_OF_WHOLE_SHARD.max(largest.div_ceil(MOST_BYTES_PER_KEY)));
        }
        let spread =
            weight.split(count).zip((0..count).map(|index| slots[(index * slot_count / count) as usize]));
        let big = data.big_keys.iter().filter_map(|key| Some((key.weight(), Slot::new(key.slot)?)));
        let all = spread.chain(big.filter(|(_, slot)| slots.contains(slot)));
        all.zip(1..).map(|((weight, slot), number)| weight.key(slot, number)).collect()
    };
    shards(members).map(|(master, slots)| (master, keys_of(master, &slots))).gather()
}

/// Whether links, disks and processes work as the scenario describes them for the whole run.
fn has_steady_devices(scenario: &Scenario) -> bool {
    use ActionKind::{Disk, Exec, Network, Slow};
    let is_steady = |kind| !matches!(kind, Network | Disk | Slow | Exec);
    !scenario.is_steered
        && scenario.controller.is_none()
        && scenario.timeline.iter().all(|it| is_steady(it.kind()))
}

/// The size of a snapshot's pieces. Each piece costs several events, so they are as large as the slowest stage allows.
pub(super) fn snapshot_piece(scenario: &Scenario, members: &[Member]) -> u64 {
    let data = match &scenario.data {
        Some(data) if has_steady_devices(scenario) => data,
        _ => return SMALL_PIECE,
    };
    let stages = [Some(data.rates.save), Some(data.rates.load), data.rates.disk, scenario.network.bandwidth];
    let mut slowest = stages.into_iter().flatten().fold(u64::MAX, |slowest, rate| slowest.min(rate.0));

    // Many small keys take longer than their bytes do.
    let key_ns = scenario.process.save_per_key.max(scenario.process.load_per_key).as_nanos();
    let keys_per_second = 1_000_000_000 / key_ns.max(1);
    for weight in members.iter().filter_map(master_of).map(|master| data.weight_of(master)) {
        slowest = slowest.min((weight.bytes / weight.items.max(1)).saturating_mul(keys_per_second));
    }

    // With two pieces in a socket, the link stays busy while the next one is made.
    (slowest / PIECES_PER_SECOND).clamp(SMALL_PIECE, SOCKET_ROOM / 2)
}

/// `None` if there are no background writes.
pub(super) fn write_rates(data: &DataSpec, members: &[Member]) -> Option<Arc<WriteRates>> {
    let mut rates = vec![Weight::default(); SLOT_COUNT.into()];
    for (master, slots) in shards(members) {
        for (slot, rate) in slots.iter().zip(data.writes_of(master).split(slots.len() as u64)) {
            rates[slot.index()] = rate;
        }
    }
    rates.iter().any(|rate| !rate.is_zero()).then(|| Arc::new(WriteRates::new(&rates)))
}

/// The master of a node's shard.
pub(super) fn master_of(member: &Member) -> Option<&str> {
    match &member.role {
        MemberRole::Master(_) => Some(&member.name),
        MemberRole::Replica(master) => Some(master),
        MemberRole::Bare => None,
    }
}

/// The masters that have slots.
fn shards(members: &[Member]) -> impl Iterator<Item = (&str, Vec<Slot>)> {
    members.iter().filter_map(|member| {
        let MemberRole::Master(ranges) = &member.role else { return None };
        let slots = ranges.iter().flat_map(|range| range.first..=range.last).filter_map(Slot::new);
        (!ranges.is_empty()).then(|| (member.name.as_str(), slots.collect()))
    })
}
