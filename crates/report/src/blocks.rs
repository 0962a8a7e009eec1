//! What blocked the nodes, in words. Needs only the records of the story.

use std::ops::RangeInclusive;

use litemap::LiteMap;
use rcsim_observe::circumstances::{Block, BlockCause, Circumstances, ServerFile};
use rcsim_observe::impact::DownCause;
use rcsim_observe::{Event, Impact, Place, Summary};
use rcsim_protocol::phrases::{agreeing, with_commas};

use crate::answer::AnswerRow;
use crate::narration::named;
use crate::paint::Style;
use crate::time::rounded;

/// The closing line about what blocked the masters that were down for it, or else the nodes at which requests failed.
pub(crate) fn row(run: &Summary) -> Option<AnswerRow> {
    let downtimes = Impact::of(run).downtimes.iter();
    let phases = downtimes.flat_map(|it| it.shards.iter().flat_map(|shard| shard.phases(it.until_ns)));
    let mut places: Vec<Place> =
        phases.filter(|it| it.cause == DownCause::Blocked).filter_map(|it| it.master).collect();
    if places.is_empty() {
        let has_failure = |(place, block): &&(Place, Block)| {
            run.client_failures.iter().any(|it| {
                it.node == Some(*place) && it.first_ns <= block.until_ns && block.from_ns <= it.last_ns
            })
        };
        places.extend(Circumstances::of(run).blocks.iter().filter(has_failure).map(|(place, _)| *place));
        places.dedup();
    }
    let blocks = BlockGroup::largest(run, &|place| places.contains(&place), 0..=run.sim_ns)?;
    (blocks.cause != BlockCause::Unknown)
        .then(|| AnswerRow::new("blocked", Style::Down, blocks.in_words(run)))
}

/// Blocks with the same cause.
#[derive(Clone, Debug)]
pub(crate) struct BlockGroup {
    pub(crate) cause: BlockCause,
    pub(crate) places: Vec<Place>,
    /// The start of the first block.
    pub(crate) from_ns: u64,
    /// The end of the last one.
    pub(crate) until_ns: u64,
    /// The longest single call.
    pub(crate) longest_ns: u64,
    /// The time of all blocks within the period that was asked for.
    pub(crate) total_ns: u64,
    calls: u64,
}

impl BlockGroup {
    /// The blocks of the cause that took the most time at these places in a period, in ns.
    pub(crate) fn largest(
        run: &Summary,
        is_meant: &dyn Fn(Place) -> bool,
        period: RangeInclusive<u64>,
    ) -> Option<BlockGroup> {
        let mut groups: LiteMap<BlockCause, BlockGroup> = LiteMap::new();
        for (place, block) in &Circumstances::of(run).blocks {
            let Block { from_ns, until_ns, calls, longest_ns, .. } = *block;
            let Some(total_ns) = until_ns.min(*period.end()).checked_sub(from_ns.max(*period.start())) else {
                continue;
            };
            let Some(cause) = is_meant(*place).then(|| cause_of(run, *place, block)).flatten() else {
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
        groups.values().max_by_key(|group| group.total_ns).cloned()
    }

    /// `n1 was blocked for 20s in MIGRATE, waiting for n2`.
    pub(crate) fn in_words(&self, run: &Summary) -> String {
        let (count, longest) = (self.places.len(), rounded(self.longest_ns));
        let who = if count > 3 { format!("{count} nodes") } else { named(&self.places, &run.names) };
        let (was, by) = (agreeing(count, "was", "were"), activity(run, self.cause));
        match self.calls {
            1 => format!("{who} {was} blocked for {longest} {by}"),
            calls => format!("{who} {was} blocked {by}, {} times for up to {longest}", with_commas(calls)),
        }
    }
}

/// The cause of a block; `None` if SIGSTOP has prolonged it, so that its length says nothing about the call.
fn cause_of(run: &Summary, place: Place, block: &Block) -> Option<BlockCause> {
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
        BlockCause::Bulk => "in serialising, loading or freeing data",
        BlockCause::Script => "by a script",
        BlockCause::Command => "by a slow command",
        BlockCause::SlowLoop => "by a slow event loop",
        BlockCause::Unknown => "inside the event loop",
    }
    .to_owned()
}
