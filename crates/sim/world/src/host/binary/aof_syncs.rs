//! Notices when a binary syncs its append-only file later than `appendfsync` says, or never.
//!
//! Such a server loses writes only if the power fails at the right moment, which few runs arrange. But the missing fsync
//! shows in every run.

use rcsim_engine::{Nanos, Span};
use rcsim_process_api::FileId;
use rcsim_protocol::Settings;
use rcsim_protocol::settings::AppendFsync;

/// The most that one wait of the event loop counts: two periods of serverCron. In a longer one the server could not act.
const LONGEST_STEP: Span = Span::from_millis(200);

/// The time that a write may wait under `everysec`: a second, and a step before and after it, with a margin.
const EVERYSEC_LIMIT: Span = Span::from_millis(1500);

/// The writes of one process to its AOF for which it has not begun an fsync.
#[derive(Clone, Debug, Default)]
pub(super) struct AofSyncs {
    /// Each file with such writes, and how long the oldest has waited while the server could have synced it.
    waiting: Vec<(FileId, Span)>,
    /// The files that have been overdue since their last fsync. If further writes counted again, the number would
    /// measure how long the node takes writes.
    overdue: Vec<FileId>,
    last_step: Nanos,
}

impl AofSyncs {
    /// Notes a write to any file.
    pub(super) fn note_write(&mut self, file: FileId, path: &str) {
        // While the AOF is being switched on, the writes go to a temporary file that is renamed later.
        let is_aof = path.ends_with(".incr.aof") || path.ends_with(".incr");
        if is_aof && !self.overdue.contains(&file) && self.waiting.iter().all(|(other, _)| *other != file) {
            self.waiting.push((file, Span::ZERO));
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Keeps the files that still need an fsync.
    pub(super) fn retain(&mut self, is_dirty: &dyn Fn(FileId) -> bool) {
        self.waiting.retain(|(file, _)| is_dirty(*file));
    }

    /// Forgets a file that is synced or closed. Returns whether it had writes that waited and were not yet overdue.
    pub(super) fn remove(&mut self, file: FileId) -> bool {
        self.overdue.retain(|other| *other != file);
        let index = self.waiting.iter().position(|(other, _)| *other == file);
        index.map(|index| self.waiting.remove(index)).is_some()
    }

    /// Lets the writes wait until now, unless there is no limit. Returns the number of files that newly exceed it.
    pub(super) fn take_overdue(&mut self, now: Nanos, limit: Option<Span>) -> u64 {
        let step = Span(now.0.saturating_sub(self.last_step.0)).min(LONGEST_STEP);
        self.last_step = now;
        let (Some(limit), before) = (limit, self.waiting.len()) else { return 0 };
        self.waiting.retain_mut(|(file, waited)| {
            *waited += step;
            if *waited > limit {
                self.overdue.push(*file);
            }
            *waited <= limit
        });
        (before - self.waiting.len()) as u64
    }
}

/// The time within which a server with these settings begins the fsync of a write; `None` if it need not.
pub(super) fn limit_of(settings: &Settings) -> Option<Span> {
    match settings.appendfsync {
        _ if settings.no_appendfsync_on_rewrite => None,
        AppendFsync::No => None,
        AppendFsync::EverySec => Some(EVERYSEC_LIMIT),
        AppendFsync::Always => Some(LONGEST_STEP),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AOF: FileId = FileId(1);

    fn after_write() -> AofSyncs {
        let mut syncs = AofSyncs::default();
        syncs.note_write(AOF, "/data/appendonlydir/appendonly.aof.2.incr.aof");
        syncs
    }

    /// The times at which a write is overdue, if the event loop runs every 100 ms for 3 s.
    fn overdue_ms(name: &str, value: &str) -> Vec<u64> {
        let mut syncs = after_write();
        let mut settings = Settings::default();
        assert_eq!(settings.set(name, value), Ok(()));
        let times = (1..=30).map(|step| 100 * step);
        times.filter(|ms| syncs.take_overdue(Nanos::from_millis(*ms), limit_of(&settings)) > 0).collect()
    }

    #[test]
    fn a_write_is_overdue_once_and_only_if_the_settings_demand_an_fsync() {
        assert_eq!(overdue_ms("appendfsync", "always"), [300]);
        assert_eq!(overdue_ms("appendfsync", "everysec"), [1600]);
        assert!(overdue_ms("appendfsync", "no").is_empty());
        assert!(overdue_ms("no-appendfsync-on-rewrite", "yes").is_empty());
    }

    #[test]
    fn a_pause_does_not_count_and_a_further_write_does_not_begin_the_wait_again() {
        let mut syncs = after_write();
        let limit = Some(LONGEST_STEP);
        assert_eq!(syncs.take_overdue(Nanos::from_secs(60), limit), 0);
        syncs.note_write(AOF, "/data/appendonlydir/appendonly.aof.2.incr.aof");
        assert_eq!(syncs.take_overdue(Nanos::from_secs(61), limit), 1);
        assert!(syncs.is_empty());
    }

    #[test]
    fn a_file_counts_once_until_its_next_fsync_however_long_the_writes_continue() {
        let mut syncs = AofSyncs::default();
        for first in [1, 101] {
            let mut missed = 0;
            for step in first..first + 100 {
                syncs.note_write(AOF, "/data/appendonlydir/appendonly.aof.2.incr.aof");
                missed += syncs.take_overdue(Nanos::from_millis(100 * step), Some(EVERYSEC_LIMIT));
                // The kernel writes the pages back by itself, which is no fsync.
                syncs.retain(&|_| step != first + 50);
            }
            assert_eq!(missed, 1);
            assert!(!syncs.remove(AOF));
        }
    }

    #[test]
    fn only_an_aof_that_is_still_dirty_is_closed_too_early() {
        let mut syncs = after_write();
        syncs.note_write(FileId(2), "/data/temp-7.rdb");
        syncs.note_write(FileId(3), "/data/appendonlydir/temp-appendonly.aof.incr");
        syncs.retain(&|file| file != AOF);
        assert_eq!([1, 2, 3, 3].map(|number| syncs.remove(FileId(number))), [false, false, true, false]);
    }
}
