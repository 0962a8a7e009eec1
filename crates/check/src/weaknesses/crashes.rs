//! Assertions that real servers are known to fail (S21).

use rcsim_observe::reason::ExitCause;
use rcsim_observe::{Event, EventKind};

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
    weakness(
        "X-50",
        &["S21"],
        "the server died in a key lookup outside of a command, while it routed a command or woke a blocked client",
        lookup_outside_command,
    ),
    weakness(
        "X-51",
        &["S21"],
        "the master died at the timeout of a blocked client, while its shutdown waited for replicas",
        timeout_in_shutdown,
    ),
    weakness(
        "X-52",
        &["S21"],
        "the server failed the assertion on a key's slot while EXEC checked whether a watched key had expired",
        watched_key_in_other_slot,
    ),
];

/// A binary shows no flag of a client, so the evidence is the place of the crash and its caller.
fn lookup_outside_command(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let report = scene.world.crash_report(violation.places[0])?;
    let is_outside =
        |name: &String| ["getNodeByQuery", "handleClientsBlockedOnKeys"].contains(&name.as_str());
    let is_it = report.signature == "SIGSEGV in lookupKey" && report.stack.iter().take(4).any(is_outside);
    exit(ExitCause::Signal, violation, scene).filter(|_| is_it)
}

fn timeout_in_shutdown(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    let report = scene.world.crash_report(place)?;
    let last = scene
        .last_of(place, &[EventKind::Started, EventKind::ShutdownWaits, EventKind::ShutdownCancelled])?;
    let is_it = report.signature.contains("Unknown btype in replyToBlockedClientTimedOut")
        && last.event == Event::ShutdownWaits;
    exit(ExitCause::Assertion, violation, scene).filter(|_| is_it)
}

fn watched_key_in_other_slot(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let report = scene.world.crash_report(violation.places[0])?;
    let is_it = report.signature.contains("== server.current_client->slot")
        && report.stack.iter().any(|name| name == "isWatchedKeyExpired");
    exit(ExitCause::Assertion, violation, scene).filter(|_| is_it)
}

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

    #[test]
    fn x_50_explains_no_crash_of_a_lookup_inside_a_command_or_in_a_fixed_version() {
        for (version, caller, expected) in [
            (Version::Valkey81, "getNodeByQuery", Some("X-50")),
            (Version::Valkey81, "getCommand", None),
            (Version::Valkey91, "getNodeByQuery", None),
        ] {
            let mut bench = CheckBench::of_version(3, 0, version);
            let mut report = CrashReport::new("SIGSEGV in lookupKey");
            report.stack = ["lookupKey", "lookupKeyReadWithFlags", caller].map(str::to_owned).into();
            bench.world.places[0].crash_report = Some(report);
            bench.event(0, Event::Exited { why: ExitCause::Signal });
            assert_eq!(bench.known("S21"), [expected], "{version} {caller}");
        }
    }

    #[test]
    fn x_52_explains_its_assertion_for_a_watched_key_and_not_for_the_key_of_a_command() {
        for (caller, expected) in [("isWatchedKeyExpired", Some("X-52")), ("getCommand", None)] {
            let mut bench = CheckBench::of_version(3, 0, Version::Valkey91);
            let mut report = CrashReport::new("assertion 'slot == server.current_client->slot' at db.c:254");
            report.stack = ["getKeySlot", "keyIsExpired", caller, "execCommand"].map(str::to_owned).into();
            bench.world.places[0].crash_report = Some(report);
            bench.event(0, Event::Exited { why: ExitCause::Assertion });
            assert_eq!(bench.known("S21"), [expected], "{caller}");
        }
    }

    #[test]
    fn x_51_explains_its_panic_only_while_a_shutdown_waits() {
        for (last, expected) in [(Event::ShutdownWaits, Some("X-51")), (Event::ShutdownCancelled, None)] {
            let mut bench = CheckBench::new(3, 0);
            bench.event(0, Event::ShutdownWaits);
            bench.event(0, last);
            let signature = "panic 'Unknown btype in replyToBlockedClientTimedOut().' at blocked.c:230";
            bench.world.places[0].crash_report = Some(CrashReport::new(signature));
            bench.event(0, Event::Exited { why: ExitCause::Assertion });
            assert_eq!(bench.known("S21"), [expected]);
        }
    }
}
