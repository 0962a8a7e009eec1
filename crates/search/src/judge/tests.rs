//! Each excuse, and twins with another bug in the same place.
//!
//! A record is written as `COMMAND = END MARKS`, with semicolons between the requests, which are a second apart. The marks are
//! `hit` by the fault, `lost`, `#` with a connection, `@` with a node, `KEY:MS` for a new TTL, `field` if that is a field's, and `direct`, `later` or `overdue`
//! for a resend.

mod delays;
mod expiries;

use rcsim_node::{key_words_of, may_change_keys};
use rcsim_observe::impact::Impact;
use rcsim_observe::request::Resend;
use rcsim_observe::summary::{self, FaultLedger, Millis, Names};
use rcsim_observe::{Judgement, Place, RequestEnd, RequestSubject, Verdict};
use rcsim_protocol::{Command, Reply};

use super::*;
use crate::result::{Failure, Outcome};
use Fault::*;

const CHECK: &str = "AssertionError: no";
const OTHER_CHECK: &str = "AssertionError: something else";
const PASSES: &str = "passed";
const TIMEOUT: &str = "TimeoutError: no";
const RESET: &str = "ConnectionError: reset";
const WRONG: &str = "wrong result";
const LOST: &str = "depends on a write that Redis may lose";
const EXPIRED: &str = "depends on a key that may expire";
const TIMING: &str = "depends on timing";

fn application(record: &str) -> Application {
    let mut application = Application::default();
    application.name = "app".to_owned();
    for (second, line) in (1..).zip(record.split("; ")) {
        let (words, marks) = line.split_once(" = ").unwrap();
        let (command, marks) = (Command::new(words.split(' ')), Vec::from_iter(marks.split(' ')));
        let number = |sign| marks.iter().find_map(|it| it.strip_prefix(sign)?.parse().ok()).unwrap_or(0);
        let (log, sent_ns) = (&mut application.requests, second * 1_000_000_000);
        let equal = log.all().iter().rfind(|it| it.command() == Some(&command)).map(|it| it.number);
        if marks[0] == "given-up" {
            log.give_up_until(sent_ns + 1000);
        }
        let subject = match words {
            "idle" => RequestSubject::Disconnect,
            "push" => RequestSubject::Push,
            _ => RequestSubject::Command(command.clone()),
        };
        let request = log.begin(subject, (number('#'), Some(Place(number('@')))), sent_ns, 99);
        (request.end, request.reply) = match marks[0] {
            "waits" => (RequestEnd::Waiting, None),
            "ends" | "given-up" => (RequestEnd::Abandoned, None),
            "reset" => (RequestEnd::Reset, None),
            "unseen" => (RequestEnd::Reset, Some(Reply::ok())),
            "NOSCRIPT" | "CLUSTERDOWN" | "ERR" => {
                (RequestEnd::Answered, Some(Reply::error(format!("{} for now", marks[0]))))
            }
            text if words == "push" => {
                (RequestEnd::Answered, Some(Reply::Array(vec![Reply::Bulk(text.into())])))
            }
            number if number.starts_with(':') => {
                (RequestEnd::Answered, Some(Reply::Integer(number[1..].parse().unwrap())))
            }
            reply => (RequestEnd::Answered, Some(Reply::Bulk(reply.into()))),
        };
        request.ended_ns = (marks[0] != "waits").then_some(sent_ns + 1000);
        request.key_words = key_words_of(&command);
        request.has_changed_data = Some(request.has_run() && may_change_keys(&command));
        let of_command = words.strip_prefix("PSETEX a ").and_then(|it| Some(("a", it.split(' ').next()?)));
        for (key, ms) in of_command.into_iter().chain(marks[1..].iter().filter_map(|it| it.split_once(':'))) {
            request.note_ttl((key.as_bytes().into(), ms.parse().unwrap()));
        }
        request.has_set_field_ttl = marks.contains(&"field");
        (request.fault, request.is_lost) = (marks.contains(&"hit").then_some(0), marks.contains(&"lost"));
        for (mark, resend) in
            [("direct", Resend::Direct), ("later", Resend::AfterOtherWork), ("overdue", Resend::WhileWaiting)]
        {
            equal
                .filter(|_| marks.contains(&mark))
                .into_iter()
                .for_each(|it| request.set_resend((it, resend)));
        }
    }
    application
}

/// Only the first fault starts. Without an output the program hangs.
pub(crate) fn observed(faults: &[Fault], record: &str, output: &str) -> Observed {
    let application = application(record);
    let lost = application.requests.all().iter().filter(|it| it.is_lost);
    let lost_writes = lost.map(|it| (it.keys().next().unwrap().to_vec(), it.ended_ns.unwrap())).collect();
    let entry = |(index, fault): (usize, &Fault)| FaultLedger {
        id: format!("{}-{index}", fault.word()),
        kind: if *fault == WriteLost { "lose-write" } else { "pause" }.to_owned(),
        targets: Vec::new(),
        says: None,
        started_ns: Vec::from_iter((index == 0).then_some(0)),
        must_fire: true,
        effect: Default::default(),
    };
    let judgement = Some(Judgement::default().of_applications(vec![application]).into());
    let summary = Summary {
        scenario: "x".to_owned(),
        seed: 1,
        verdict: Verdict::Violated,
        fingerprint: String::new(),
        sim_ns: 99_000_000_000,
        events: 0,
        messages: 0,
        findings: Vec::new(),
        faults: faults.iter().enumerate().map(entry).collect(),
        coverage: Default::default(),
        programs: Vec::new(),
        clients: Default::default(),
        availability: Vec::new(),
        client_failures: Vec::new(),
        losses: Vec::new(),
        ending: Default::default(),
        consistency: None,
        failovers: Vec::new(),
        nodes: Vec::new(),
        expectations: Vec::new(),
        records: Vec::new(),
        operations: Vec::new(),
        names: Names { judgement, places: vec!["n1".to_owned(), "n2".to_owned()], ..Names::default() },
    };
    let ending = match output {
        "" => Ending::Hangs,
        PASSES => Ending::Passed,
        _ => Ending::Failed(output.to_owned()),
    };
    Observed { summary, ending, lost_writes }
}

fn on_binary(mut run: Observed) -> Observed {
    let impact = Impact { why_losses_are_unknown: Some("a binary".to_owned()), ..Impact::default() };
    run.summary.names.judgement = Some(impact.attach_to(run.summary.judgement().clone()).into());
    run
}

fn with_fault_met(mut run: Observed) -> Observed {
    let mut applications = run.summary.judgement().applications().to_vec();
    (applications[0].has_met_fault, run.summary.faults[0].must_fire) = (true, false);
    run.summary.names.judgement = Some(Judgement::default().of_applications(applications).into());
    run
}

/// Adds the entry that changes a key, unless the run has it.
fn with_key_change(mut run: Observed, kind: ActionKind, has_fired: bool) -> Observed {
    let entry = FaultLedger {
        id: "control-0".to_owned(),
        kind: kind.word().to_owned(),
        must_fire: false,
        effect: [("commands", u64::from(has_fired))].into(),
        ..run.summary.faults[0].clone()
    };
    if run.summary.faults.iter().all(|it| it.id != entry.id) {
        run.summary.faults.push(entry);
    }
    run
}

fn is_checked(failure: &Failure) -> bool {
    assert_eq!(failure.is_unchecked, failure.requests.concat().contains("could show"));
    !failure.is_unchecked
}

fn failure(faults: &[Fault], calm: &str, run: &Observed) -> Failure {
    with_controls(faults, calm, run, Vec::new())
}

/// The further runs are the `controls`, in turn. By default a session has changed the key, whose replies are unknown.
fn with_controls(faults: &[Fault], calm: &str, run: &Observed, controls: Vec<Observed>) -> Failure {
    judged(true, faults, calm, run, controls)
}

fn judged(can_pause: bool, faults: &[Fault], calm: &str, run: &Observed, controls: Vec<Observed>) -> Failure {
    let (scenario, mut controls) = (Scenario::named("x"), controls.into_iter());
    let judge = Judge {
        faults: faults.to_vec(),
        calm: &[application(calm)],
        without_faults: &scenario,
        can_pause,
        keeping_writes: Some(Scenario::named("kept")),
    };
    let mut rerun = |_| controls.next().map(|run| with_key_change(run, ActionKind::Session, true));
    judge.result(&scenario, run, &mut rerun).failure().unwrap().clone()
}

/// Each case has a record, an output and its outcome.
#[track_caller]
fn assert_outcomes(faults: &[Fault], calm: &str, cases: &[(&str, &str, &str)]) {
    for (record, output, expected) in cases {
        let found = failure(faults, calm, &observed(faults, record, output));
        assert_eq!(found.outcome.title(&found.occasion), *expected, "{faults:?}: {record}: {output}");
    }
}

fn in_test(line: u32, error: &str) -> String {
    let (double, single) = ("=".repeat(70), "-".repeat(70));
    format!(
        "{double}\nERROR: test_a (T.test_a)\n{single}\nTraceback (most recent call last):\n  \
         File \"a.py\", line {line}, in test_a\n    work()\n{error}\n\n{single}\nRan 2 tests in 0.001s\n"
    )
}

#[test]
fn a_lost_write_excuses_only_a_program_that_has_seen_it() {
    assert_outcomes(
        &[WriteLost],
        "SET a 1 = OK; GET a = 1",
        &[
            ("SET a 1 = OK hit; GET a = nil @1", CHECK, LOST),
            ("SET a 1 = OK hit; GET b = nil @1", CHECK, WRONG),
            ("SET a 1 = OK hit; GET a = 1 @1", CHECK, WRONG),
            ("SET a 1 = OK hit; GET a = CLUSTERDOWN @1", CHECK, WRONG),
            ("SET a 1 = OK hit; SET a 2 NX = OK @1", CHECK, LOST),
            ("SET a 1 = OK hit; SET a 2 = OK @1", CHECK, WRONG),
            ("SET a 1 = OK hit; DBSIZE = 0 @1", CHECK, LOST),
            ("SET a 1 = OK hit; EVALSHA f 1 {a}b = 0 @1", CHECK, LOST),
            ("SET a 1 = OK hit; EVALSHA f 1 b = 0 @1", CHECK, WRONG),
            ("SET a 1 = OK hit; EVALSHA f 1 a = NOSCRIPT @1", CHECK, WRONG),
            ("EVALSHA f 1 a = 1 hit; GET {a}b = nil @1", CHECK, LOST),
            ("EVALSHA f 1 a = 1 hit lost; GET {a}b = nil @1", CHECK, WRONG),
            ("LPUSH q 1 = 1 hit; BLPOP q 0 = waits @1", "", LOST),
            ("LPUSH q 1 = 1 hit; BLPOP r 0 = waits @1", "", "never recovers"),
        ],
    );
    let long = "SET a 1 = OK hit; GET a = long… @1";
    let lines = failure(&[WriteLost], long, &observed(&[WriteLost], long, CHECK)).requests;
    assert!(lines.last().unwrap().starts_with("evidence: GET a came to a master"), "{lines:?}");
}

#[test]
fn a_lost_write_excuses_no_failure_that_stays_if_it_is_kept() {
    let (calm, kept) = ("SET a 1 = OK; GET a = 1", "SET a 1 = OK hit; GET a = 1 @1");
    let run = observed(&[WriteLost], "SET a 1 = OK hit; GET a = nil @1", CHECK);
    for (control, output, expected, scenario) in [
        (kept, CHECK, WRONG, "kept"),
        (kept, PASSES, LOST, "x"),
        (kept, OTHER_CHECK, LOST, "x"),
        ("SET a 1 = OK hit lost; GET a = nil @1", CHECK, LOST, "x"),
    ] {
        // Its entries have another kind than `lose-write`.
        let found = with_controls(&[WriteLost], calm, &run, vec![observed(&[Failover], control, output)]);
        assert_eq!(found.outcome.title(&found.occasion), expected, "{control}: {output}");
        assert_eq!(found.scenario, Scenario::named(scenario).to_json());
        let result = InjectionResult::Failed(Box::new(found));
        let stored = InjectionResult::from_json(&result.to_json()).unwrap();
        assert_eq!(stored.failure().unwrap().keeps_writes, scenario == "kept");
    }
}

#[test]
fn on_a_binary_only_the_replies_show_that_a_write_was_kept() {
    let (calm, lost) = ("SET a 1 = OK; GET a = 1", "SET a 1 = OK hit; GET a = nil @1");
    for (control, expected) in
        [("SET a 1 = OK hit; GET a = 1 @1", Outcome::WrongResult), (lost, Outcome::Depends)]
    {
        let (run, control) =
            (observed(&[WriteLost], lost, CHECK), on_binary(observed(&[Failover], control, CHECK)));
        assert_eq!(with_controls(&[WriteLost], calm, &on_binary(run), vec![control]).outcome, expected);
    }
}

#[test]
fn a_write_that_ran_twice_is_blamed_for_a_missed_message_only_as_the_single_fault() {
    let record = "SUBSCRIBE a = 1; SADD s x = unseen hit; SADD s x = 0 direct; idle = reset; PUBLISH a x = 0 #1; \
                  SUBSCRIBE a = 1 #2";
    for (second_ns, expected) in [(vec![4_000_000_000], Outcome::Depends), (Vec::new(), Outcome::WrongResult)]
    {
        let mut run = observed(&[ReplyLost, BriefCrash], record, CHECK);
        run.summary.faults[1].started_ns = second_ns;
        assert_eq!(failure(&[ReplyLost, BriefCrash], "SUBSCRIBE a = 1", &run).outcome, expected);
    }
}

#[test]
fn a_lost_connection_is_no_late_reply() {
    let record = "GET a = reset hit; GET a = ends direct";
    let aborted = "AbortError: Command aborted due to connection close";
    let cases = [
        (record, RESET, "gave up on a lost connection"),
        (record, aborted, "gave up on a lost connection"),
        (record, TIMEOUT, "gave up on a late reply"),
    ];
    assert_outcomes(&[Reset], "GET a = 1", &cases);
}

#[test]
fn a_lost_write_is_worded_as_checked_only_if_the_program_passes_without_the_loss() {
    let run = observed(&[WriteLost], "SET a 1 = OK hit; GET a = nil @1", CHECK);
    for (output, expected) in [(Some(PASSES), true), (Some(OTHER_CHECK), false), (None, false)] {
        let control =
            output.map(|it| with_fault_met(observed(&[Failover], "SET a 1 = OK hit; GET a = 1 @1", it)));
        let found = with_controls(&[WriteLost], "SET a 1 = OK; GET a = 1", &run, Vec::from_iter(control));
        assert_eq!((found.outcome, is_checked(&found)), (Outcome::Depends, expected), "{output:?}");
    }
}

#[test]
fn an_inferred_loss_is_not_worded_as_certain() {
    let record = "SET a 1 = OK hit; EVALSHA f 1 {a}b = 0 @1";
    let lines = failure(&[WriteLost], "SET a 1 = OK", &observed(&[WriteLost], record, CHECK)).requests;
    assert!(lines.last().unwrap().starts_with("evidence: EVALSHA {a}b may have missed an"), "{lines:?}");
}

#[test]
fn a_killed_program_has_swallowed_no_timeout() {
    for (fault, is_blamed) in [(Killed, false), (Reset, true)] {
        let run = observed(&[fault], "SET a 1 = OK hit; DEL a = given-up; GET a = 1", CHECK);
        let found = failure(&[fault], "SET a 1 = OK; DEL a = 1", &run);
        assert_eq!(found.requests.concat().contains("was given up"), is_blamed, "{fault:?}");
    }
}

#[test]
fn a_request_that_is_closed_after_the_mark_of_a_failed_test_was_not_given_up() {
    for (printed, expected) in [
        ("t.py .F  [ 50%]\n", TIMING),
        ("test_a ... FAIL\n", TIMING),
        ("t.py .\n", WRONG),
        ("login: FAILED\n", WRONG),
    ] {
        let output = printed.to_owned() + &in_test(1, CHECK);
        let mut run = observed(&[Freeze], "GET a = given-up hit", &output);
        let mut application = application("GET a = given-up hit");
        application.requests.note_close(0, printed.len());
        run.summary.names.judgement = Some(Judgement::default().of_applications(vec![application]).into());
        let found = failure(&[Freeze], "GET a = 1", &run);
        assert_eq!(found.outcome.title(&found.occasion), expected, "{printed}");
    }
}

#[test]
fn a_teardown_does_not_cover_a_timeout_in_the_same_instant() {
    let mut log = application("GET a = given-up hit").requests;
    let ended_ns = log.all()[0].ended_ns.unwrap();
    // An earlier timeout, the last one, and the teardown after the mark of the failed test.
    for (ns, printed) in [(1, 5), (ended_ns, 5), (ended_ns, 6)] {
        log.note_close(ns, printed);
    }
    assert_eq!(log.printed_before_close(&log.all()[0]), Some(5));
}

#[test]
fn a_lost_write_needs_a_change_of_master() {
    for (faults, outcome) in [
        (&[BriefCrash][..], LOST),
        (&[Failover], LOST),
        (&[SlotMoved], WRONG),
        (&[SlotMoved, WriteLost], WRONG),
    ] {
        assert_outcomes(
            faults,
            "SET a 1 = OK; GET a = 1",
            &[("SET a 1 = OK lost; GET a = nil hit @1", CHECK, outcome)],
        );
    }
}

#[test]
fn a_frozen_binary_loses_only_what_it_acknowledges_after_it_was_replaced() {
    for (record, promoted_ns, outcome) in [
        ("SET a 1 = OK hit; GET a = nil @1", Some(1_000_000_000), Outcome::Depends),
        ("SET a 1 = OK hit; GET a = nil @1", Some(1_500_000_000), Outcome::WrongResult),
        ("SET a 1 = OK hit; GET a = nil", None, Outcome::WrongResult),
        ("SET a 1 = given-up hit; GET a = nil @1", Some(1_000_000_000), Outcome::WrongResult),
    ] {
        let mut run = on_binary(observed(&[Freeze], record, CHECK));
        let (master, promoted_ms) = ("n1".to_owned(), promoted_ns.map(Millis::from_ns));
        run.summary.failovers.push(summary::Failover { master, promoted_ms, ..Default::default() });
        assert_eq!(failure(&[Freeze], "SET a 1 = OK; GET a = 1", &run).outcome, outcome, "{record}");
    }
}

#[test]
fn a_command_of_the_scenario_can_see_a_loss_only_afterwards() {
    for (started_ns, outcome) in [(2_000_000_000, Outcome::Depends), (0, Outcome::WrongResult)] {
        let mut run = observed(&[WriteLost, Reset], "SET a 1 = OK hit", CHECK);
        (run.summary.faults[1].kind, run.summary.faults[1].started_ns) =
            ("command".to_owned(), vec![started_ns]);
        assert_eq!(failure(&[WriteLost], "SET a 1 = OK", &run).outcome, outcome);
    }
}

#[test]
fn a_missed_message_needs_its_channel_and_a_subscriber_that_was_away() {
    let missed = "depends on a message that Redis may lose";
    assert_outcomes(
        &[SubscriberReset],
        "SUBSCRIBE a = 1",
        &[
            ("SUBSCRIBE a = 1 hit; idle = reset; PUBLISH a x = 0 #1; SUBSCRIBE a = 1 #2", CHECK, missed),
            (
                "PSUBSCRIBE a* = 1 hit; idle = reset; PUBLISH ab x = 0 #1; PSUBSCRIBE a* = 1 #2",
                TIMEOUT,
                missed,
            ),
            ("SUBSCRIBE a = 1 hit; idle = reset; PUBLISH b x = 0 #1; SUBSCRIBE a = 1 #2", CHECK, WRONG),
            ("SUBSCRIBE a = 1 hit; idle = reset; SUBSCRIBE a = 1 #2; PUBLISH a x = 1 #1", CHECK, WRONG),
            ("SUBSCRIBE a = 1 hit; PUBLISH a x = 1 #1; SUBSCRIBE a = 1 #2", CHECK, WRONG),
            ("SUBSCRIBE a = 1 hit; idle = reset; PUBLISH a x = 0 #1", TIMEOUT, WRONG),
        ],
    );
}

#[test]
fn a_message_is_dropped_only_on_the_bus_and_until_the_frozen_node_has_its_links_again() {
    let dropped = "depends on a message that Redis may lose";
    for (fault, record, expected) in [
        (Freeze, "SUBSCRIBE a = 1 hit; PUBLISH a x = 0 #1 @1", dropped),
        (Freeze, "SUBSCRIBE a = 1 @1; PUBLISH a x = 0 #1 hit", dropped),
        (Reset, "SUBSCRIBE a = 1 hit; PUBLISH a x = 0 #1 @1", WRONG),
        (Freeze, "SUBSCRIBE a = 1 hit; PUBLISH a x = 0 #1", WRONG),
        (Freeze, "SUBSCRIBE a = 1 hit; PUBLISH b x = 0 #1 @1", WRONG),
        (Freeze, "SUBSCRIBE a = 1 hit; GET b = 1; PUBLISH a x = 0 #1 @1", WRONG),
        (Freeze, "SUBSCRIBE a = 1 hit; PUBLISH a x = 0 #1 @1; push = x", WRONG),
        (Freeze, "SUBSCRIBE a = 1 hit; PUBLISH a xyz = 0 #1 @1; push = xy…", WRONG),
        (Freeze, "SUBSCRIBE a = 1 hit; PUBLISH a xyz = 0 #1 @1; push = xy", dropped),
    ] {
        assert_outcomes(&[fault], "SUBSCRIBE a = 1", &[(record, CHECK, expected)]);
    }
}

#[test]
fn a_read_that_ends_before_a_lost_write_has_not_missed_it() {
    let record = "GET a = nil hit; SET a 1 = OK lost";
    assert_outcomes(&[Freeze], "GET a = 1; SET a 1 = OK", &[(record, CHECK, WRONG)]);
}

#[test]
fn a_program_that_stays_alive_after_a_failed_test_has_failed() {
    assert_eq!(Ending::of_unfinished(in_test(1, CHECK)), Ending::Failed(in_test(1, CHECK)));
    assert_eq!(Ending::of_unfinished(format!("logged: {RESET}\n")), Ending::Hangs);
}

#[test]
fn a_delay_excuses_no_swallowed_error_and_no_other_reply() {
    assert_outcomes(
        &[Freeze],
        "GET a = 1",
        &[
            ("GET a = 1 hit", CHECK, TIMING),
            ("GET a = 2 hit", CHECK, WRONG),
            ("GET a = ends hit", CHECK, TIMING),
            ("GET a = given-up hit", CHECK, WRONG),
            ("BLPOP q 0 = waits #1; GET a = given-up hit", CHECK, TIMING),
            ("GET a = 1 hit", TIMEOUT, "gave up on a late reply"),
            ("GET a = CLUSTERDOWN hit", TIMEOUT, WRONG),
        ],
    );
}

#[test]
fn a_possible_retry_counts_if_it_runs_more_often_than_without_faults() {
    for run in ["INCR a = 1 hit; INCR a = 2 overdue", "INCR a = unseen hit; INCR a = 2 later"] {
        assert_outcomes(&[Freeze], "INCR a = 1", &[(run, TIMEOUT, WRONG)]);
        assert_outcomes(&[Freeze], "INCR a = 1; INCR a = 2", &[(run, TIMEOUT, "gave up on a late reply")]);
    }
}

#[test]
fn a_test_gives_up_although_the_next_sends_an_equal_command() {
    let (gave_up, again) = ("gave up on a lost connection", "INCR a = unseen hit; INCR a = 2 direct");
    assert_outcomes(
        &[ReplyLost],
        "INCR a = 1",
        &[
            ("INCR a = unseen hit", RESET, gave_up),
            ("INCR a = unseen hit", CHECK, WRONG),
            (again, RESET, WRONG),
            (again, &in_test(1, RESET), gave_up),
            (again, &in_test(1, CHECK), WRONG),
            (again, &in_test(1, TIMEOUT), WRONG),
        ],
    );
}

#[test]
fn failures_are_one_finding_at_one_place_or_after_an_ignored_error() {
    let group = |record, line, error| {
        failure(&[Reset], "GET a = 1", &observed(&[Reset], record, &in_test(line, error))).group
    };
    let (other, ignored, twice) =
        ("GET a = 2 hit", "GET a = reset hit", "INCR a = unseen hit; INCR a = 2 direct; GET a = reset");
    assert_eq!(group(other, 1, CHECK), group(other, 1, "AssertionError: other words"));
    assert_ne!(group(other, 1, CHECK), group(other, 2, CHECK));
    assert_eq!(group(ignored, 1, CHECK), group(ignored, 2, CHECK));
    assert_ne!(group(ignored, 1, CHECK), group(other, 1, CHECK));
    assert_ne!(group(twice, 1, CHECK), group(twice, 2, CHECK));
}
