//! The periods in which the processes of a host were blocked for so long that they count as down.

use std::ops::Range;

use rcsim_engine::Nanos;
use rcsim_observe::circumstances::{Block, BlockCause};

use super::block_causes::BlockCauses;

/// Shorter blocks only count as latency, in ns.
const SHORTEST_NS: u64 = 1_000_000_000;
/// Time slices that follow each other within this time belong to one script, in ns.
const SCRIPT_GAP_NS: u64 = 10_000_000;

/// The long blocks so far, in ns.
#[derive(Clone, Debug, Default)]
pub(super) struct LongBlocks {
    ended: Vec<Range<u64>>,
    /// From the first to the latest time slice of the last long script.
    script: Range<u64>,
    causes: BlockCauses,
}

impl LongBlocks {
    /// Notes the cause of the block that begins now.
    pub(super) fn begin(&mut self, cause: BlockCause) {
        self.causes.begin_call(cause);
    }

    /// Notes the end of a block, if the process was blocked.
    pub(super) fn note(&mut self, blocked_since: Option<Nanos>, now: Nanos) {
        let (cause, from_ns) = self.causes.end_call(blocked_since.unwrap_or(now).0..now.0);
        let Some(since) = blocked_since else { return };
        if !self.script.is_empty() && since.0 == self.script.end {
            // The block is a script's time slice, which may be the last one of a process that is killed.
            self.script.end = now.0;
            // An fsync directly after the script keeps its own cause.
            if cause == BlockCause::Unknown {
                self.causes.note_script(self.script.clone());
            }
        } else {
            self.ended.pop_if(|earlier_steps| earlier_steps.start == from_ns);
            self.ended.extend(Some(from_ns..now.0).filter(is_long));
        }
    }

    /// Notes the end of a script's time slice.
    pub(super) fn note_script_slice(&mut self, since: Nanos, now: Nanos) {
        if self.script.end + SCRIPT_GAP_NS < since.0 {
            self.ended.extend(Some(std::mem::replace(&mut self.script, since.0..now.0)).filter(is_long));
        }
        self.script.end = now.0;
        self.causes.note_script(self.script.clone());
    }

    /// The blocks with their causes, including shorter ones and the present one.
    pub(super) fn with_causes(&self, blocked_since: Option<Nanos>, now: Nanos) -> Vec<Block> {
        let mut all = self.clone();
        all.note(blocked_since, now);
        all.causes.into_blocks()
    }

    /// All of them, with the present one.
    pub(super) fn until(&self, blocked_since: Option<Nanos>, now: Nanos) -> Vec<Range<u64>> {
        let mut all = self.clone();
        all.note(blocked_since, now);
        all.ended.extend(Some(all.script).filter(is_long));
        all.ended
    }
}

fn is_long(block: &Range<u64>) -> bool {
    block.start + SHORTEST_NS <= block.end
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_that_is_cut_short_includes_its_last_time_slice() {
        let [start, slice_end, cut] = [1_000, 1_500, 1_800].map(|ms| Nanos(ms * 1_000_000));
        let mut running = LongBlocks::default();
        running.note_script_slice(start, slice_end);
        let mut killed = running.clone();
        killed.note(Some(slice_end), cut);

        for blocks in [running.with_causes(Some(slice_end), cut), killed.with_causes(None, cut)] {
            let periods: Vec<_> =
                blocks.iter().map(|block| (block.cause, block.from_ns, block.until_ns)).collect();
            assert_eq!(periods, [(BlockCause::Script, start.0, cut.0)]);
        }
    }
}
