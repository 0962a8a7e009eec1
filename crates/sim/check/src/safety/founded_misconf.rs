//! S39: a master refuses writes with MISCONF only for a reason.
//!
//! The events give the periods in which a master has no reason. At the end of the run, those are compared with the
//! history of its refusals, so nothing has to be asked in between.

use litemap::LiteMap;
use rcsim_observe::impact::{DownCause, Refusals};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, Observable, Place, Reconfiguration, Record};

use crate::facts::own_role::is_master;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S39",
    name: "MISCONF only for a reason",
    kind: FindingKind::Safety,
    sentence: "A master refuses writes with MISCONF for more than 5 cron periods only if its last save has failed, or \
        if the process has used an AOF and its disk has had a fault.",
    rules: &["RB-3", "AO-11"],
    cost: Cost::PerEvent,
    needs: &[Observable::Fact(Fact::NodeTable), Observable::Fact(Fact::Refusals)],
    events: &[
        EventKind::Started,
        EventKind::Paused,
        EventKind::Resumed,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::RdbSaved,
        EventKind::RdbSaveFailed,
        EventKind::AofError,
    ],
    examines: Examines::Nodes,
    scope: Scope::SingleNodes,
    effect: "a master refused writes with MISCONF without a reason",
    evidence: Evidence::Last(&[&[EventKind::RdbSaved], &[EventKind::RdbSaveFailed]]),
    section: "Refusing only for a reason",
    manual: MANUAL,
};

const MANUAL: &str = "\
A master refuses writes with MISCONF after a failed save, but only until the next one succeeds
([RB-3](../rules/16-persistence-and-startup.md#RB-3)). It may take five cron periods longer. The other reason is an error of
the AOF, which can outlast the disk's fault ([AO-11](../rules/16-persistence-and-startup.md#AO-11)). A failed fsync in the
background has no event. So if a process has used an AOF and its disk has had a fault, a refusal without a visible reason leaves
S39 not judged.

S39 is judged at the end of the run, and the finding names the time of the refusal. rcsim cannot see how a server binary
rates the result of each save, so such a refusal by a binary leaves S39 not judged too.";

const CRON_PERIODS: u64 = 5;

/// A time in which a master had no reason for MISCONF, in ns.
#[derive(Clone, Copy)]
struct Period {
    from_ns: u64,
    until_ns: u64,
    /// Whether it may have had a reason that no event shows.
    may_hide_reason: bool,
}

/// The reasons of one process.
#[derive(Clone, Copy, Default)]
struct Reasons {
    started_ns: u64,
    has_save_failed: bool,
    has_used_aof: bool,
    has_had_aof_error: bool,
}

#[derive(Clone, Default)]
struct Host {
    reasons: Reasons,
    /// The start of the present period without a reason, in ns.
    since_ns: Option<u64>,
    periods: Vec<Period>,
}

#[derive(Clone, Default)]
pub(crate) struct FoundedMisconf {
    hosts: LiteMap<Place, Host>,
}

impl Invariant for FoundedMisconf {
    fn begin(&mut self, scene: Scene<'_>) {
        for place in scene.facts.places() {
            self.hosts.entry(place).or_default().update(place, scene);
        }
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        let host = self.hosts.entry(place).or_default();
        match record.event {
            // The next process may already run when the end of the last one is recorded.
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } => {
                return host.end_period(place, scene);
            }
            Event::Started { .. } => {
                host.reasons = Reasons { started_ns: record.at_ns, ..Reasons::default() }
            }
            Event::RdbSaved { .. } => host.reasons.has_save_failed = false,
            Event::RdbSaveFailed => host.reasons.has_save_failed = true,
            Event::AofError => host.reasons.has_had_aof_error = true,
            _ => (),
        }
        host.update(place, scene);
    }

    fn observe_reconfiguration(&mut self, place: Place, _: Reconfiguration, scene: Scene<'_>) {
        self.hosts.entry(place).or_default().note_settings(place, scene);
    }

    fn observe_refusals(
        &mut self,
        place: Place,
        changes: &[(u64, Refusals)],
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) {
        let Some(host) = self.hosts.get_mut(&place) else { return };
        host.end_period(place, scene);
        let allowed_ns = CRON_PERIODS * scene.facts.timing.cron_ns;
        let Some(refusal) = first_unfounded_refusal(&host.periods, changes, allowed_ns) else { return };
        let what = format!(
            "{} refused writes with MISCONF from {} ms to {} ms",
            scene.place_name(place),
            refusal.from_ns / 1_000_000,
            refusal.until_ns / 1_000_000
        );
        if refusal.may_hide_reason {
            return findings.not_judged(&DESCRIPTION, format!("rcsim could not see why {what}"));
        }
        let text = format!("{what}, although neither its last save nor its AOF had failed.");
        findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text));
    }
}

impl Host {
    /// Begins or ends a period without a reason.
    fn update(&mut self, place: Place, scene: Scene<'_>) {
        self.note_settings(place, scene);
        let has_reason = self.reasons.has_save_failed || self.reasons.has_had_aof_error;
        if !has_reason && scene.running(place).is_some_and(is_master) {
            self.since_ns.get_or_insert(scene.now_ns);
        } else {
            self.end_period(place, scene);
        }
    }

    fn note_settings(&mut self, place: Place, scene: Scene<'_>) {
        self.reasons.has_used_aof |= scene.world.last_settings(place).is_some_and(|it| it.appendonly);
    }

    fn end_period(&mut self, place: Place, scene: Scene<'_>) {
        let Some(since_ns) = self.since_ns.take() else { return };
        self.note_settings(place, scene);
        let troubled_ns = scene.world.disk_troubled_until_ns(place);
        // A failed fsync in the background has no event.
        if self.reasons.has_used_aof && troubled_ns > self.reasons.started_ns {
            return self.periods.push(Period {
                from_ns: since_ns,
                until_ns: scene.now_ns,
                may_hide_reason: true,
            });
        }
        // A blocked process may have a reason whose event is still to come.
        let from_ns = since_ns.max(troubled_ns).max(scene.world.stalled_until_ns(place));
        let may_hide_reason = scene.facts.blind_spots.has_run_binary(place);
        self.periods.push(Period { from_ns, until_ns: scene.now_ns, may_hide_reason });
    }
}

/// The first part of a period in which writes were refused with MISCONF for longer than is allowed.
fn first_unfounded_refusal(
    periods: &[Period],
    changes: &[(u64, Refusals)],
    allowed_ns: u64,
) -> Option<Period> {
    for (index, (start_ns, refusals)) in changes.iter().enumerate() {
        if refusals.write != Some(DownCause::DiskError) {
            continue;
        }
        let end_ns = changes.get(index + 1).map_or(u64::MAX, |(at_ns, _)| *at_ns);
        for period in periods {
            let from_ns = period.from_ns.max(*start_ns);
            let until_ns = period.until_ns.min(end_ns);
            if until_ns.saturating_sub(from_ns) > allowed_ns {
                return Some(Period { from_ns, until_ns, ..*period });
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    const SAVED_RDB: Event = Event::RdbSaved { size: 1 };

    /// n1 has one of these events in each second, and answers MISCONF from the first second until this time.
    fn violations(bench: &mut CheckBench, events: &[Event], until_ms: u64) -> usize {
        for event in events {
            bench.advance(SECOND);
            bench.event(0, event.clone());
        }
        bench.advance(10 * SECOND);
        let misconf = Refusals { read: None, write: Some(DownCause::DiskError) };
        let changes = [(SECOND, misconf), (until_ms * MS, Refusals::default())];
        bench.checks.observe_refusals(Place(0), &changes, &bench.world);
        bench.broken_after(0, "S39")
    }

    #[test]
    fn rb_3_misconf_lasts_from_a_failed_save_to_a_successful_one() {
        for (events, until_ms, broken) in [
            (vec![Event::RdbSaveFailed], 9000, 0),
            (vec![Event::RdbSaveFailed, SAVED_RDB], 2400, 0),
            (vec![Event::RdbSaveFailed, SAVED_RDB], 2600, 1),
            (vec![Event::RdbSaveFailed, SAVED_RDB, Event::RdbSaveFailed], 9000, 1),
            (vec![], 9000, 1),
        ] {
            let found = violations(&mut CheckBench::new(3, 1), &events, until_ms);
            assert_eq!(found, broken, "{events:?} {until_ms}");
        }
    }

    #[test]
    fn rb_3_a_failed_save_is_no_reason_for_the_next_process() {
        let started = Event::Started { node: node(0), fresh: false };
        let events = [Event::RdbSaveFailed, Event::Crashed, started];
        assert_eq!(violations(&mut CheckBench::new(3, 1), &events, 3000), 0);
        assert_eq!(violations(&mut CheckBench::new(3, 1), &events, 9000), 1);
    }

    #[test]
    fn ao_11_an_aof_is_a_reason_only_after_a_fault_of_the_disk() {
        for (appendonly, troubled_ns, broken) in [(true, SECOND, 0), (true, 0, 1), (false, SECOND, 1)] {
            let mut bench = CheckBench::new(3, 1);
            bench.world.places[0].node.settings.appendonly = appendonly;
            bench.world.places[0].disk_troubled_until_ns = troubled_ns;
            assert_eq!(violations(&mut bench, &[SAVED_RDB], 9000), broken, "{appendonly} {troubled_ns}");
            let is_left_out = bench.checks.not_judged("", &bench.world).iter().any(|it| it.id == "S39");
            assert_eq!(is_left_out, broken == 0, "{appendonly} {troubled_ns}");
        }
    }

    #[test]
    fn a_binary_without_a_visible_reason_is_not_judged() {
        let mut bench = CheckBench::new(3, 1);
        bench.run_binary(0);
        assert_eq!(violations(&mut bench, &[Event::RdbSaveFailed, SAVED_RDB], 9000), 0);
        assert!(bench.checks.not_judged("", &bench.world).iter().any(|it| it.id == "S39"));
    }
}
