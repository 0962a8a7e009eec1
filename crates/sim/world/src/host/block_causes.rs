//! What blocked the processes of a host. Short blocks count too, because many of them make clients time out.

use std::ops::Range;

use rcsim_observe::circumstances::{Block, BlockCause};

/// Shorter calls are ordinary work, in ns.
const SHORTEST_CALL_NS: u64 = 5_000_000;
/// Calls of one kind that follow each other within this time are one block, in ns.
const GAP_NS: u64 = 10_000_000;
/// Shorter blocks are dropped, in ns.
const SHORTEST_BLOCK_NS: u64 = 50_000_000;

/// The blocks so far.
#[derive(Clone, Debug, Default)]
pub(super) struct BlockCauses {
    /// The cause of the call that has not returned yet.
    present: BlockCause,
    /// Only the last one may be too short to be kept.
    blocks: Vec<Block>,
}

impl BlockCauses {
    pub(super) fn begin_call(&mut self, cause: BlockCause) {
        self.present = cause;
    }

    /// Notes that the process can take input again; `call` is the period in which it could not, in ns. Returns the cause,
    /// and the start of the operation that the call is a step of.
    #[inline]
    pub(super) fn end_call(&mut self, call: Range<u64>) -> (BlockCause, u64) {
        let cause = std::mem::take(&mut self.present);
        let from_ns = call.start;
        if let Some(last) = self.blocks.last_mut()
            && last.until_ns == call.start
            && is_step_of(last.cause, cause)
        {
            (last.until_ns, last.longest_ns) = (call.end, call.end - last.from_ns);
            return (last.cause, last.from_ns);
        }
        if is_step_of(cause, cause) {
            self.push(cause, call);
        } else if call.start + SHORTEST_CALL_NS <= call.end {
            self.add(cause, call);
        }
        (cause, from_ns)
    }

    /// Notes that a script has run for this period, and continues.
    pub(super) fn note_script(&mut self, script: Range<u64>) {
        // The script's time slices have been noted as calls of their own.
        while self.blocks.pop_if(|last| last.from_ns >= script.start).is_some() {}
        self.push(BlockCause::Script, script);
    }

    pub(super) fn into_blocks(mut self) -> Vec<Block> {
        self.drop_short_block();
        self.blocks
    }

    fn add(&mut self, cause: BlockCause, call: Range<u64>) {
        match self.blocks.last_mut() {
            Some(last) if last.cause == cause && call.start <= last.until_ns + GAP_NS => {
                last.until_ns = call.end;
                last.calls += 1;
                last.longest_ns = last.longest_ns.max(call.end - call.start);
            }
            _ => self.push(cause, call),
        }
    }

    fn push(&mut self, cause: BlockCause, Range { start: from_ns, end: until_ns }: Range<u64>) {
        self.drop_short_block();
        self.blocks.push(Block { cause, from_ns, until_ns, calls: 1, longest_ns: until_ns - from_ns });
    }

    fn drop_short_block(&mut self) {
        self.blocks.pop_if(|last| last.until_ns - last.from_ns < SHORTEST_BLOCK_NS);
    }
}

/// Whether a call that follows an operation without a break belongs to it.
#[inline]
fn is_step_of(operation: BlockCause, call: BlockCause) -> bool {
    match operation {
        BlockCause::BigKey { .. } => {
            call == operation || matches!(call, BlockCause::Migrate(_) | BlockCause::Bulk)
        }
        BlockCause::Flush | BlockCause::Save | BlockCause::LastSave => call == operation,
        _ => false,
    }
}
