//! Assertions that real servers are known to fail (S21).

use rcsim_observe::Event;
use rcsim_observe::reason::ExitCause;

use super::detector::{Detector, Mark, Scene, Violation, weakness};

pub(super) const DETECTORS: &[Detector] = &[
    weakness(
        "X-29",
        &["S21"],
        "the master died while it deleted the keys of a lost slot, and its writes were paused",
        |violation, scene| exit(ExitCause::DeletionWhilePaused, violation, scene),
    ),
    weakness(
        "X-30",
        &["S21"],
        "the master died in EXEC, at a command that has to wait for replicas",
        |violation, scene| exit(ExitCause::WaitInTransaction, violation, scene),
    ),
    weakness(
        "X-31",
        &["S21"],
        "the target died at the start of an atomic slot migration, and had a key in one of the slots",
        |violation, scene| exit(ExitCause::ImportIntoUsedSlot, violation, scene),
    ),
    weakness(
        "X-35",
        &["S21"],
        "the target died while it told its replicas of a failed slot import, and its writes were paused",
        |violation, scene| exit(ExitCause::ImportFailedWhilePaused, violation, scene),
    ),
];

/// The present event, if it is an exit for this reason.
fn exit(why: ExitCause, violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let record = scene.records(violation.places[0]).next()?;
    (record.event == Event::Exited { why }).then(|| Mark::of(record))
}

#[cfg(test)]
mod tests {
    use rcsim_observe::CrashReport;
    use rcsim_protocol::{Series, Version};

    use super::*;
    use crate::testing::CheckBench;

    #[test]
    fn a_known_assertion_explains_no_other_crash_and_none_in_another_version() {
        for (why, id) in [
            (ExitCause::DeletionWhilePaused, "X-29"),
            (ExitCause::WaitInTransaction, "X-30"),
            (ExitCause::ImportIntoUsedSlot, "X-31"),
            (ExitCause::ImportFailedWhilePaused, "X-35"),
        ] {
            let mut versions = Version::ALL.iter().map(|(version, ..)| *version);
            let affected = versions.find(|it| crate::bug(id).is_some_and(|bug| bug.is_in(*it))).expect(id);
            for (version, expected) in [(affected, Some(id)), (Version::Redis70, None)] {
                let mut bench = CheckBench::of_version(3, 0, version);
                bench.event(0, Event::Exited { why });
                bench.world.places[0].crash_report = Some(CrashReport::new("SIGSEGV in f"));
                bench.event(0, Event::Exited { why: ExitCause::Signal });
                assert_eq!(bench.known("S21"), [expected, None]);
            }
        }
    }

    #[test]
    fn a_release_is_judged_by_its_own_changes_and_not_by_those_of_the_closest_version() {
        for (release, expected) in [("8.0.1", Some("X-29")), ("8.1.1", None)] {
            let mut bench = CheckBench::of_version(3, 0, Version::Valkey81);
            bench.world.places[0].node.series = Some(Series::of_server("Valkey", release));
            bench.restart(0);
            bench.event(0, Event::Exited { why: ExitCause::DeletionWhilePaused });
            assert_eq!(bench.known("S21"), [expected]);
        }
    }
}
