//! Tests of all records, and of their reader.

use std::collections::BTreeSet;

use rcsim_observe::{CrashReport, Event};
use rcsim_protocol::Series;
use rcsim_protocol::settings::Releases;

use super::releases::parse_release;
use super::*;
use crate::testing::CheckBench;
use crate::{describe, weakness_names};

fn release(name: &str) -> Series {
    parse_release(name).expect(name)
}

#[test]
fn records_have_unique_names_and_name_existing_findings() {
    let mut names = BTreeSet::new();
    for bug in bugs() {
        assert!(bug.names().all(|it| names.insert(it.to_lowercase())), "{} repeats a name", bug.id);
        assert!(bug.breaks.iter().all(|id| describe(id).is_some()), "{}: breaks", bug.id);
        let is_finding = |id: &&str| describe(id).is_some() || weakness_names().contains(id);
        assert!(bug.finds.iter().all(is_finding), "{}: finds", bug.id);
        assert!(!bug.title.ends_with('.'), "{}: the title has a full stop", bug.id);
        assert!(!bug.is_weakness() || bug.presence() != Presence::No, "{} needs affects or seen", bug.id);
        assert!(bug.report.is_none() || !bug.trials.in_real_time.is_empty(), "{} needs seen", bug.id);
    }
}

#[test]
fn a_bug_is_found_by_any_of_its_names() {
    for (name, id) in [("w-el-05", "EL-05"), ("W-X-1", "X-1"), ("h-1", "X-14"), ("Cycle-Hang", "X-71")] {
        assert_eq!(bug(name).map(|bug| bug.id), Some(id));
    }
    assert!(bug("ZZ-99").is_none() && bug("").is_none() && bug("é").is_none());
}

#[test]
fn no_bug_is_in_a_release_that_has_its_fix() {
    for bug in bugs() {
        for range in &bug.fixed.0 {
            let vendor = range.first.vendor();
            let [major, minor, patch] = range.first.numbers();
            for name in [patch, patch + 10].map(|patch| format!("{vendor} {major}.{minor}.{patch}")) {
                assert!(!bug.is_in(release(&name)), "{} in {name}", bug.id);
            }
        }
        let is_fixed = bug.report.as_ref().is_some_and(|it| it.state == UpstreamState::Fixed);
        let names_a_release = bug.fix.starts_with("Redis ") || bug.fix.starts_with("Valkey ");
        let needs_releases = is_fixed || names_a_release && bug.presence() == Presence::Yes;
        assert!(!needs_releases || !bug.fixed.is_empty(), "{} needs the key \"fixed\"", bug.id);
    }
}

#[test]
fn a_server_that_has_shown_a_bug_has_it() {
    for bug in bugs() {
        for server in bug.trials.seen().into_iter().map(release) {
            // A script may show another symptom in the other family, as that of X-52 does.
            let is_covered = bug.affects.0.iter().any(|it| it.first.vendor() == server.vendor());
            assert!(bug.is_in(server) || !is_covered && bug.report.is_some(), "{}: {server:?}", bug.id);
        }
    }
}

#[test]
fn a_fix_reaches_only_its_own_releases_and_a_missed_trial_is_no_fix() {
    for (id, name, expected) in [
        ("X-57", "Valkey 8.0.4", Presence::Yes),
        ("X-57", "Valkey 8.0.5", Presence::No),
        ("X-57", "Valkey 8.1.3", Presence::Yes),
        ("X-57", "Valkey 8.1.10", Presence::No),
        ("FD-01", "Valkey 255.255.255", Presence::No),
        ("FD-01", "Redis 8.8.0", Presence::Yes),
        ("X-9", "Redis 8.8.0", Presence::Yes),
        ("dropped-ttl", "Redis 7.4.7", Presence::NotSeen),
        ("silent-bitfield", "Redis 8.6.2", Presence::NotTried),
    ] {
        assert_eq!(bug(id).expect(id).presence_in(release(name)), expected, "{id} in {name}");
    }
}

#[test]
fn a_recorded_crash_explains_only_its_own_cause_text_frames_and_releases() {
    let known = |series: Series, why, text: &str, frames: &[&str]| {
        let mut bench = CheckBench::of_version(3, 0, series.version());
        bench.world.places[0].node.series = Some(series);
        bench.restart(0);
        let mut report = CrashReport::new(text);
        report.stack = frames.iter().map(|it| (*it).to_owned()).collect();
        bench.world.places[0].crash_report = Some(report);
        bench.event(0, Event::Exited { why });
        bench.known("S21")[0]
    };
    for bug in bugs() {
        let Some(Crash { cause, text, frames, .. }) = &bug.crash else { continue };
        let edges = bug.affects.0.iter().chain(&bug.fixed.0).map(|it| it.first);
        for series in Releases::ALL.iter().map(Series::from).chain(edges) {
            assert_eq!(
                known(series, *cause, text, frames),
                bug.is_in(series).then_some(bug.id),
                "{series:?}"
            );
            if !bug.is_in(series) {
                continue;
            }
            let others = [
                known(series, ExitCause::Watchdog, text, frames),
                known(series, *cause, "another crash", frames),
                known(series, *cause, text, &frames[1..]),
            ];
            assert_eq!(others, [None; 3], "{}", bug.id);
        }
    }
}

#[test]
fn only_a_crash_hang_or_leak_that_upstream_does_not_know_is_confidential() {
    let is_confidential = |id| bug(id).and_then(|it| it.report.as_ref()).expect(id).is_confidential();
    assert_eq!(["X-31", "X-63", "failed-fork"].map(is_confidential), [true; 3]);
    assert_eq!(["X-50", "replica-with-slot", "tied-sort"].map(is_confidential), [false; 3]);
}

#[test]
fn a_wrong_record_is_refused_with_its_reason() {
    for (line, reason) in [
        ("title: again", "\"title\" is unknown, repeated"),
        ("avoid-on: Redis", "without effect"),
        ("fixed: Valkey 8.1+", "\"fix\" is missing"),
        ("affects: redis 7.2", "is not like Redis"),
        ("affects: Redis 8", "is not like Redis"),
        ("seen: Redis 7.0.15, 7.4.7", "\"7.4.7\" is not a release"),
        ("crash: panic", "allowed are assertion, signal"),
    ] {
        let text = format!("```text\ntitle: A\nscenario: b\n{line}\n```\n").leak();
        let error = record::read("X-0", text).expect_err(line);
        assert!(error.contains(reason), "{error}");
    }
}
