//! What blocked the nodes, in words. Needs only the records of the story.

use std::ops::RangeInclusive;

use litemap::LiteMap;
use rcsim_observe::circumstances::{Block, BlockCause, ServerFile};
use rcsim_observe::{Event, Place, Summary};
use rcsim_protocol::phrases::{agreeing, with_commas};

use crate::answer::size_in_words;
use crate::narration::named;
use crate::time::rounded;

/// Blocks with the same cause.
#[derive(Clone, Debug)]
pub struct BlockGroup {
    /// What the processes waited for.
    pub cause: BlockCause,
    /// The nodes that were blocked.
    pub places: Vec<Place>,
    /// The start of the first block.
    pub from_ns: u64,
    /// The end of the last block.
    pub until_ns: u64,
    /// The longest single call.
    pub longest_ns: u64,
    /// The time of all blocks within the period that was asked for.
    pub total_ns: u64,
    calls: u64,
}

impl BlockGroup {
    /// The blocks of the cause that took the most time at these places in a period, in ns.
    pub fn largest(
        run: &Summary,
        is_meant: &dyn Fn(Place) -> bool,
        period: RangeInclusive<u64>,
    ) -> Option<BlockGroup> {
        BlockGroup::all(run, &|place, _| is_meant(place), period)
            .into_iter()
            .max_by_key(|group| group.total_ns)
    }

    /// A group for each cause of the selected blocks.
    pub(crate) fn all(
        run: &Summary,
        is_meant: &dyn Fn(Place, &Block) -> bool,
        period: RangeInclusive<u64>,
    ) -> Vec<BlockGroup> {
        let mut groups: LiteMap<BlockCause, BlockGroup> = LiteMap::new();
        for (place, block) in &run.circumstances.blocks {
            let Block { from_ns, until_ns, calls, longest_ns, .. } = *block;
            let Some(total_ns) = until_ns.min(*period.end()).checked_sub(from_ns.max(*period.start())) else {
                continue;
            };
            let Some(cause) = is_meant(*place, block).then(|| cause_of(run, *place, block)).flatten() else {
                continue;
            };
            let empty = BlockGroup {
                cause,
                places: Vec::new(),
                from_ns,
                until_ns,
                longest_ns,
                total_ns: 0,
                calls: 0,
            };
            let group = groups.entry(cause).or_insert(empty);
            if group.places.last() != Some(place) {
                group.places.push(*place);
            }
            group.from_ns = group.from_ns.min(from_ns);
            group.until_ns = group.until_ns.max(until_ns);
            group.longest_ns = group.longest_ns.max(longest_ns);
            group.total_ns += total_ns;
            group.calls += calls;
        }
        groups.values().cloned().collect()
    }

    /// `n1 was blocked for 20s in MIGRATE, waiting for n2`.
    pub fn in_words(&self, run: &Summary) -> String {
        let count = self.places.len();
        let longest = rounded(self.longest_ns);
        let who = if count > 3 { format!("{count} nodes") } else { named(&self.places, &run.names) };
        let was = agreeing(count, "was", "were");
        let by = activity(run, self.cause);
        match self.calls {
            1 => format!("{who} {was} blocked for {longest} {by}"),
            calls if calls == count as u64 => format!("{who} {was} blocked for up to {longest} {by}"),
            calls => format!("{who} {was} blocked {by}, {} times for up to {longest}", with_commas(calls)),
        }
    }
}

/// The cause of a block; `None` if SIGSTOP has prolonged it, so that its length says nothing about the call.
pub(crate) fn cause_of(run: &Summary, place: Place, block: &Block) -> Option<BlockCause> {
    let first = run.records.partition_point(|record| record.at_ns < block.from_ns);
    let during = run.records[first..].iter().take_while(|record| record.at_ns <= block.until_ns);
    let mut cause = block.cause;
    for record in during.filter(|record| record.place == Some(place)) {
        match record.event {
            Event::Paused | Event::Resumed => return None,
            // A server binary shows only the end of its MIGRATE.
            Event::KeysMigrated { .. } | Event::MigrateFailed { .. }
                if cause == BlockCause::Unknown && record.at_ns == block.until_ns =>
            {
                cause = BlockCause::Migrate(None)
            }
            _ => {}
        }
    }
    Some(cause)
}

fn activity(run: &Summary, cause: BlockCause) -> String {
    match cause {
        BlockCause::Migrate(Some(target)) => {
            return format!("in MIGRATE, waiting for {}", run.names.place(target));
        }
        BlockCause::Migrate(None) => "in MIGRATE",
        BlockCause::Fsync(ServerFile::NodesConf) => "in the fsync of nodes.conf",
        BlockCause::Fsync(ServerFile::Aof) => "in the fsync of the AOF",
        BlockCause::Fsync(ServerFile::Other) => "in an fsync",
        BlockCause::Write(ServerFile::NodesConf) => "in a write to nodes.conf",
        BlockCause::Write(ServerFile::Aof) => "in a write to the AOF",
        BlockCause::Write(ServerFile::Other) => "in a write to the disk",
        BlockCause::Fork => "in a fork",
        BlockCause::Bulk => "in sending or receiving data",
        BlockCause::BigKey { slot, bytes } => {
            return format!("in moving the {} key of slot {slot}", size_in_words(bytes));
        }
        BlockCause::Flush => "in flushing the old data for a full sync (replica-lazy-flush no)",
        BlockCause::FlushCommand => "in flushing the data without ASYNC",
        BlockCause::Reset => "in flushing the data for a reset",
        BlockCause::Save => "in a foreground save",
        BlockCause::LastSave => "in the final save of a shutdown",
        BlockCause::Script => "by a script",
        BlockCause::Command => "by a slow command",
        BlockCause::SlowLoop => "by a slow event loop",
        BlockCause::Unknown => "inside the event loop",
    }
    .to_owned()
}
