//! Notes when a simulated node does something in which it is known to differ from a real server.

use std::mem::discriminant;

use rcsim_devices::HostIx;
use rcsim_engine::Span;
use rcsim_node::BulkTask;
use rcsim_node::keyspace::Keyspace;
use rcsim_observe::circumstances::KnownDifference;
use rcsim_observe::{Event, NodeView, Place};
use rcsim_protocol::Change;
use rcsim_protocol::bulk::Weight;

use super::ModelProcess;
use super::bulk::flush_duration;
use crate::host::HostContext;

/// Freeing that a real server finishes sooner is unlikely to change a run.
const NOTABLE_FREEING: Span = Span::from_millis(100);
/// From this one-way latency on, the round trips that the model lacks take a noticeable time.
const SLOW_LINK: Span = Span::from_millis(50);
/// Empty real nodes used 1.7 to 2.8 MB, so a smaller limit than this leaves them much less room than the model, in bytes.
const TINY_MAXMEMORY: u64 = 4_000_000;
/// The memory of an empty simulated node, in bytes.
const EMPTY_NODE: u64 = Keyspace::EMPTY_MEMORY;

impl ModelProcess {
    /// Notes the difference that an event touches, if any.
    #[inline]
    pub(super) fn note_difference_of_event(&self, event: &Event, cx: &mut HostContext<'_>) {
        match *event {
            // A limit that the empty model exceeds too only makes a scenario refuse writes, as a real server would.
            Event::MaxmemoryReached { limit, .. } if (EMPTY_NODE..TINY_MAXMEMORY).contains(&limit) => {
                note(KnownDifference::TinyMaxmemory { node: cx.place(), limit }, cx);
            }
            Event::SlotMigration { other, .. }
                if self.node.observed().series().has(Change::TargetsFetchSlots) =>
            {
                if let Some(other) = cx.io.node_ids.place_of(other) {
                    note_fetch(other, cx);
                }
            }
            _ => {}
        }
    }
}

/// Notes work on bulk that took no time here, if a real server needs long for it.
pub(super) fn note_untimed_work(task: BulkTask, bulk: Weight, cx: &mut HostContext<'_>) {
    let node = cx.place();
    let needs = flush_duration(bulk);
    match task {
        _ if needs < NOTABLE_FREEING => {}
        BulkTask::AwaitedFlush => note(KnownDifference::InstantFlush { node, needs_ns: needs.0 }, cx),
        BulkTask::Discard => note(KnownDifference::InstantDeletion { node, keys: bulk.keys }, cx),
        _ => {}
    }
}

fn note_fetch(other: Place, cx: &mut HostContext<'_>) {
    let latency = cx.io.network.mean_latency(HostIx(cx.place().0), HostIx(other.0));
    if latency >= SLOW_LINK {
        note(KnownDifference::FetchOverSlowLink { latency_ns: latency.0 }, cx);
    }
}

fn note(difference: KnownDifference, cx: &mut HostContext<'_>) {
    let known = &mut cx.io.journal.differences;
    if known.iter().all(|other| discriminant(other) != discriminant(&difference)) {
        known.push(difference);
    }
}
