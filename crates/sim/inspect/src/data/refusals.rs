//! What a master would refuse, by the results of its own checks before a command.
//!
//! A query costs a round trip to the process, so a master is asked once in a cron period, and after each sign of a change.

use rcsim_observe::impact::{DownCause, Refusals};
use rcsim_process_api::Query;
use rcsim_protocol::settings::MaxmemoryPolicy;
use rcsim_protocol::{Command, Reply};

use super::info::KeyTotals;
use crate::context::Context;

/// Just below the default period of the cron, so that no tick is skipped; in ns.
const PERIOD_NS: u64 = 95_000_000;

#[derive(Clone, Debug, Default)]
pub(super) struct RefusalChecks {
    latest: Refusals,
    due_ns: u64,
    /// Whether the present pause includes a CLIENT PAUSE ALL. Redis 7.0 tells only that there is a pause.
    was_told_to_pause_all: bool,
    has_gap: bool,
}

impl RefusalChecks {
    /// The latest answer, without the cluster's state and loading.
    pub(super) fn latest(&self) -> Refusals {
        self.latest
    }

    /// Whether the server has ever failed to answer.
    pub(super) fn has_gap(&self) -> bool {
        self.has_gap
    }

    /// Asks again at the end of this iteration.
    pub(super) fn expire(&mut self) {
        self.due_ns = 0;
    }

    pub(super) fn note_answer(&mut self, command: &Command, reply: &Reply) {
        let is_client = command.is(0, "client");
        self.was_told_to_pause_all |=
            is_client && command.is(1, "pause") && !command.is(3, "write") && !reply.is_error();
        if is_client || command.is(0, "config") || reply.is_error() {
            self.expire();
        }
    }

    pub(super) fn end_iteration(&mut self, cx: &Context<'_>) {
        let now_ns = cx.clock.monotonic_ns;
        let is_due = now_ns >= self.due_ns || self.latest.write.is_some();
        if is_due && (cx.cluster.is_master || self.was_told_to_pause_all) {
            self.due_ns = now_ns + PERIOD_NS;
            let answer = self.ask(cx);
            self.has_gap |= answer.is_none();
            self.latest = answer.unwrap_or_default();
        }
    }

    fn ask(&mut self, cx: &Context<'_>) -> Option<Refusals> {
        let answer: [u8; 6] = cx.process.query(Query::Refusals)?.try_into().ok()?;
        let [is_full, has_disk_error, lacks_replicas, is_busy, pauses_writes, pauses_all] =
            answer.map(|result| (result != b'?').then_some(result == b'1'));
        let is_paused = pauses_writes? || pauses_all == Some(true);
        self.was_told_to_pause_all &= is_paused;
        let busy = is_busy?.then_some(DownCause::BusyScript);
        // EV-1: the limit does not apply during a pause or a script.
        let lacks_memory = is_full? && !is_paused && busy.is_none() && !has_key_to_evict(cx)?;
        Some(Refusals {
            read: busy.or(pauses_all.unwrap_or(self.was_told_to_pause_all).then_some(DownCause::ClientPause)),
            write: lacks_memory
                .then_some(DownCause::OutOfMemory)
                .or(has_disk_error?.then_some(DownCause::DiskError))
                .or(lacks_replicas?.then_some(DownCause::NoReplicas))
                .or(busy)
                .or(is_paused.then_some(DownCause::ClientPause)),
        })
    }
}

fn has_key_to_evict(cx: &Context<'_>) -> Option<bool> {
    use MaxmemoryPolicy::{AllkeysLfu, AllkeysLrm, AllkeysLru, AllkeysRandom, NoEviction};
    Some(match cx.settings.maxmemory_policy {
        NoEviction => false,
        AllkeysLru | AllkeysLrm | AllkeysLfu | AllkeysRandom => KeyTotals::query(cx.process)?.keys > 0,
        _ => KeyTotals::query(cx.process)?.keys_with_ttl > 0,
    })
}
