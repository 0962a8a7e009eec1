//! Data of real size, which are [counted and not stored](rcsim_protocol::bulk): their first keys and background writes.

use std::ops::Range;
use std::sync::Arc;

use rcsim_protocol::SlotSet;
use rcsim_protocol::bulk::WriteRates;

use crate::context::Context;
use crate::data::Data;
use crate::data::keyspace::DatabaseId;

const SECOND_NS: u64 = 1_000_000_000;

/// The background writes of a period.
#[derive(Clone, Debug)]
pub struct BulkWrites {
    /// The rates of all slots.
    pub rates: Arc<WriteRates>,
    /// The period, in ns from any fixed time.
    pub period: Range<u64>,
}

impl Data {
    /// Gives a long-running node its bulk keys.
    pub(crate) fn start_with_bulk(&mut self, keys: &[String]) {
        keys.iter().for_each(|key| self.keyspace.insert_string(key.as_bytes(), b""));
        let log = &mut self.persistence.log;
        if log.is_open() {
            log.base_size = self.keyspace.bulk().bytes;
            log.current_size = log.base_size;
        }
    }

    /// Propagates the background writes to these slots. They overwrite keys, so the data keep their size.
    pub(crate) fn write_bulk(&mut self, writes: &BulkWrites, slots: &SlotSet, cx: &mut Context<'_>) {
        let Some((rate, slot)) = writes.rates.of_slots(slots, cx.chance.bits()) else { return };
        if self.exceeds_maxmemory() && !self.evict_keys(cx) {
            return;
        }
        // Rounding the totals, not each period, keeps a low rate exact.
        let weight = rate.share(writes.period.end, SECOND_NS) - rate.share(writes.period.start, SECOND_NS);
        self.execution.dirty += weight.keys;
        self.select(DatabaseId::FIRST);
        for command in weight.writes(slot) {
            let bytes = command.resp_len();
            self.propagate(self.settings.rename_command.with_present_name(command).padded_to(bytes), cx);
        }
    }
}
