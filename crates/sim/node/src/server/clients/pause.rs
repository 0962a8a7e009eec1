//! Client pauses: which commands wait, why, and until when.
//!
//! Rules: MF-11, MF-12, MF-14, MF-16. Each purpose has its own pause, whose end can only move later. The strictest kind
//! and the latest end among them apply.

use crate::context::Clock;
use crate::data::Data;
use crate::server::Server;

/// The reason for a client pause. The pauses of different purposes end independently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PausePurpose {
    /// A client sent CLIENT PAUSE.
    Command,
    /// A manual failover is in progress (MF-11).
    Failover,
    /// A shutdown waits for replicas to catch up (RB-7).
    Shutdown,
    /// A slot migration is handing slots over to its target (DV-58).
    SlotMigration,
}

/// The names of the purposes in INFO, in the order of the variants.
const REASONS: [&str; 4] =
    ["client_pause", "failover_in_progress", "shutdown_in_progress", "slot_migration_in_progress"];

/// The commands that a client pause holds back, ordered from mild to strict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Paused {
    /// Only commands that may write are paused.
    Writes,
    /// All commands are paused.
    All,
}

/// The client pause that one purpose has requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct PauseRequest {
    what: Paused,
    /// The Unix time in ms at which the pause ends.
    until: i64,
}

/// The client pauses of all purposes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Pause {
    asked: [Option<PauseRequest>; 4],
    /// The combined pause in force: the strictest kind and the latest end.
    now: Option<PauseRequest>,
    /// The number of pauses so far, without those of slot migrations.
    interruptions: u32,
}

impl Pause {
    /// Starts a pause. An existing pause with the same purpose can only become stricter and longer (MF-14).
    pub(super) fn begin(&mut self, purpose: PausePurpose, what: Paused, until: i64, now_ms: i64) {
        self.interruptions = self.interruptions.wrapping_add((purpose != PausePurpose::SlotMigration).into());
        let asked = &mut self.asked[purpose as usize];
        let (before, end) = asked.map_or((what, until), |asked| (asked.what, asked.until));
        *asked = Some(PauseRequest { what: what.max(before), until: until.max(end) });
        self.recompute_combined_pause(now_ms);
    }

    /// Ends the pause for a purpose.
    pub(super) fn end(&mut self, purpose: PausePurpose, now_ms: i64) {
        self.asked[purpose as usize] = None;
        self.recompute_combined_pause(now_ms);
    }

    /// Removes the pauses whose end time has passed.
    pub(super) fn expire(&mut self, now_ms: i64) {
        if self.now.is_some_and(|pause| pause.until < now_ms) {
            self.recompute_combined_pause(now_ms);
        }
    }

    fn recompute_combined_pause(&mut self, now_ms: i64) {
        for asked in &mut self.asked {
            *asked = asked.filter(|asked| asked.until >= now_ms);
        }
        self.now = self.asked.into_iter().flatten().reduce(|one, other| PauseRequest {
            what: one.what.max(other.what),
            until: one.until.max(other.until),
        });
    }

    /// The kind of client pause in force, if any.
    pub(crate) fn now(&self) -> Option<Paused> {
        self.now.map(|pause| pause.what)
    }

    pub(super) fn assert_bookkeeping(&self) {
        let asked = self.asked.iter().flatten();
        let combined = asked.clone().map(|pause| pause.what).max().zip(asked.map(|pause| pause.until).max());
        assert_eq!(self.now.map(|pause| (pause.what, pause.until)), combined, "the combined client pause");
    }
}

impl Server {
    /// For INFO: the reason and the kind of the strictest pause, and the ms until its end (DV-118).
    pub(in crate::server) fn describe_pause(&self, clock: Clock) -> (&'static str, &'static str, i64) {
        let asked = REASONS.into_iter().zip(self.clients.pause.asked);
        let asked = asked.filter_map(|(reason, pause)| Some((reason, pause?)));
        asked.max_by_key(|(_, pause)| (pause.what, pause.until)).map_or(
            ("none", "none", 0),
            |(reason, pause)| {
                let kind = if pause.what == Paused::All { "all" } else { "write" };
                (reason, kind, (pause.until - clock.cached_ms).max(0))
            },
        )
    }

    /// The number of client pauses so far, without those of slot migrations.
    pub(crate) fn count_interrupting_pauses(&self) -> u32 {
        self.clients.pause.interruptions
    }

    /// Pauses clients until this Unix time in ms. Key expiry and eviction stop meanwhile.
    pub(crate) fn pause_clients(
        &mut self,
        purpose: PausePurpose,
        what: Paused,
        until: i64,
        data: &mut Data,
        clock: Clock,
    ) {
        self.clients.pause.begin(purpose, what, until, clock.cached_ms);
        data.set_paused(self.clients.paused().is_some());
    }

    /// Pauses writes for a manual failover, until this Unix time in ms (MF-11).
    pub(crate) fn pause_for_failover(&mut self, until: i64, data: &mut Data, clock: Clock) {
        self.pause_clients(PausePurpose::Failover, Paused::Writes, until, data, clock);
    }

    /// Ends the write pause of a manual failover that has succeeded or was aborted (MF-3).
    pub(crate) fn end_pause_for_failover(&mut self, data: &mut Data, clock: Clock) {
        self.unpause_clients(PausePurpose::Failover, data, clock);
    }

    /// Ends the client pause that has this purpose (MF-12).
    pub(crate) fn unpause_clients(&mut self, purpose: PausePurpose, data: &mut Data, clock: Clock) {
        self.clients.pause.end(purpose, clock.cached_ms);
        data.set_paused(self.clients.paused().is_some());
    }

    /// Ends the client pause if its time has run out by the cached clock (CK-2).
    pub(crate) fn expire_pause(&mut self, data: &mut Data, clock: Clock) {
        self.clients.pause.expire(clock.cached_ms);
        data.set_paused(self.clients.paused().is_some());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mf_14_the_strictest_and_the_last_pause_hold_and_each_ends_by_itself() {
        let mut pause = Pause::default();
        pause.begin(PausePurpose::Failover, Paused::Writes, 100, 0);
        pause.begin(PausePurpose::Failover, Paused::Writes, 50, 0);
        pause.expire(100);
        assert_eq!(pause.now(), Some(Paused::Writes), "the end only moves forward");
        pause.begin(PausePurpose::Command, Paused::All, 300, 0);
        pause.begin(PausePurpose::Command, Paused::Writes, 10, 0);
        assert_eq!(pause.now(), Some(Paused::All), "nor does it get milder");
        pause.end(PausePurpose::Command, 90);
        assert_eq!(pause.now(), Some(Paused::Writes));
        pause.expire(101);
        assert_eq!(pause.now(), None);
    }
}
