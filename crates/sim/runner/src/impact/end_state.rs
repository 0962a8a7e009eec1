//! Finds what is still wrong at the end of a run although the slots may have masters: open slots and failing clients.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use rcsim_observe::impact::{FailingClient, OpenSlot};
use rcsim_observe::{ClientFailure, Operation, Place, WorldView};
use rcsim_protocol::{NodeFlags, Slot, SlotSet, key_slot};

use super::Results;
use crate::verdict::CLIENT_GRACE_NS;

/// A request that ended earlier than this before its client stopped says nothing about the end; in ns.
const RECENT_NS: u64 = 10_000_000_000;

/// The slots that a master has as migrating or importing. The replicas of later versions only copy these marks.
pub(crate) fn open_slots(view: &dyn WorldView) -> Vec<OpenSlot> {
    let mut open: BTreeMap<Slot, OpenSlot> = BTreeMap::new();
    let unmarked = |slot: &Slot| OpenSlot { slot: *slot, migrating: Vec::new(), importing: Vec::new() };
    for place in (0..view.place_count()).map(Place) {
        let Some(node) = view.node(place) else { continue };
        if node.peer(node.me()).is_some_and(|me| me.flags.any(NodeFlags::MASTER)) {
            for (slot, _) in node.migrating() {
                open.entry(slot).or_insert_with_key(unmarked).migrating.push(place);
            }
            for (slot, _) in node.importing() {
                open.entry(slot).or_insert_with_key(unmarked).importing.push(place);
            }
        }
    }
    open.into_values().collect()
}

/// The clients that are stuck at `end_ns`, or whose latest read or write failed for one of the `shards`. A slot belongs to
/// the first shard that has it, and those in none form a further one. A request from before `recovered_ns` met an outage
/// that has ended.
///
/// A client that fails only now and then counts too, if it was served and then failed again in a calm cluster. Otherwise
/// the luck of its last request would decide.
pub(super) fn failing_clients(
    results: &Results<'_>,
    shards: &[SlotSet],
    Range { start: recovered_ns, end: end_ns }: Range<u64>,
) -> Vec<FailingClient> {
    // The outage in which the clients stopped has ended since.
    if recovered_ns >= end_ns {
        return Vec::new();
    }
    let Results { operations, client_failures: failures, faults, .. } = results;
    let changes = faults.iter().filter(|it| !it.only_reads).flat_map(|it| &it.executions);
    let changed_ns = changes.map(|it| it.end_ns.unwrap_or(u64::MAX)).max().unwrap_or(0);
    let calm_ns = changed_ns.max(recovered_ns).saturating_add(CLIENT_GRACE_NS);
    let mut latest_failures: BTreeMap<u32, &ClientFailure> = BTreeMap::new();
    for failure in failures.iter().filter(|failure| failure.last_ns + RECENT_NS >= end_ns) {
        let latest = latest_failures.entry(failure.client).or_insert(failure);
        if latest.last_ns < failure.last_ns {
            *latest = failure;
        }
    }
    let mut latest_requests: BTreeMap<_, &Operation> = BTreeMap::new();
    let recent = operations.since(end_ns.saturating_sub(RECENT_NS));
    let recent: Vec<_> = recent.filter(|operation| latest_failures.contains_key(&operation.client)).collect();
    let mut first_served_ns = BTreeMap::new();
    let mut relapsed = BTreeSet::new();
    for operation in &recent {
        let slot = key_slot(operation.key.as_bytes());
        let shard = shards.iter().position(|slots| slots.contains(slot));
        let group = (operation.client, shard, operation.kind.is_write());
        let latest = latest_requests.entry(group).or_insert(operation);
        if latest.invoked_ns <= operation.invoked_ns {
            *latest = operation;
        }
        if operation.outcome.is_ok() {
            first_served_ns.entry(group).or_insert(operation.ended_ns);
        } else if first_served_ns.get(&group).is_some_and(|ns| operation.invoked_ns >= calm_ns.max(*ns)) {
            relapsed.insert(operation.client);
        }
    }
    let is_failing = |failure: &&ClientFailure| {
        (failure.kind.is_unanswered() && failure.last_ns == end_ns)
            || relapsed.contains(&failure.client)
            || latest_requests
                .values()
                .any(|it| it.client == failure.client && !it.outcome.is_ok() && it.invoked_ns >= recovered_ns)
    };
    let failing = latest_failures.into_values().filter(is_failing);
    failing
        .map(|failure| FailingClient {
            client: failure.client,
            why: failure.why.clone(),
            age_ns: end_ns.saturating_sub(failure.last_ns),
        })
        .collect()
}
