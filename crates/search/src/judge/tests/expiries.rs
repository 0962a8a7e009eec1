//! The excuses that rest on a TTL, their control runs, and twins that stay bugs.

use super::*;

#[test]
fn a_key_that_expires_in_the_control_run_leaves_the_lost_write_as_the_cause() {
    let record = "PSETEX a 500 1 = OK hit; GET a = nil @1";
    let (run, control) = (observed(&[WriteLost], record, CHECK), observed(&[Failover], record, CHECK));
    let found = with_controls(&[WriteLost], "PSETEX a 500 1 = OK; GET a = 1", &run, vec![control]);
    assert_eq!(found.outcome.title(&found.occasion), LOST);
}

#[test]
fn an_expiry_is_no_excuse_if_it_is_neither_enough_nor_needed() {
    let (there, gone) = ("PSETEX a 500 1 = OK hit; GET a = 1", "PSETEX a 500 1 = OK hit; GET a = nil");
    let run = |(record, output)| observed(&[PausedAfter], record, output);
    for (deleted, longer, expected) in [
        ((gone, PASSES), (there, CHECK), TIMING),
        ((gone, CHECK), (there, CHECK), EXPIRED),
        ((there, PASSES), (there, CHECK), EXPIRED),
        ((gone, PASSES), (there, PASSES), EXPIRED),
        ((gone, PASSES), (there, OTHER_CHECK), EXPIRED),
        ((gone, PASSES), (gone, CHECK), EXPIRED),
    ] {
        let found =
            with_controls(&[PausedAfter], there, &run((gone, CHECK)), vec![run(longer), run(deleted)]);
        assert_eq!(found.outcome.title(&found.occasion), expected, "{deleted:?}, then {longer:?}");
    }
}

#[test]
fn a_later_check_of_an_expired_key_does_not_excuse_an_earlier_failure() {
    let (there, gone) = ("PSETEX a 500 1 = OK hit; GET a = 1", "PSETEX a 500 1 = OK hit; GET a = nil");
    let run = |record, line, error| observed(&[PausedAfter], record, &in_test(line, error));
    for (line, expected) in [(2, TIMING), (1, EXPIRED)] {
        let controls = vec![run(there, 1, "AssertionError: 2"), run(gone, line, OTHER_CHECK)];
        let found = with_controls(&[PausedAfter], there, &run(gone, 1, "AssertionError: 1"), controls);
        assert_eq!((&*found.outcome.title(&found.occasion), &*found.line), (expected, "AssertionError: 1"));
    }
}

#[test]
fn an_expiry_during_a_back_off_counts_unless_further_runs_rule_it_out() {
    let (there, gone) = ("PSETEX a 500 1 = OK hit; GET a = 1", "PSETEX a 500 1 = OK hit; GET a = nil");
    for (fault, controls, expected) in [
        (Reset, &[(there, PASSES)][..], (Outcome::Depends, true)),
        (Reset, &[(there, CHECK), (gone, PASSES)], (Outcome::WrongResult, true)),
        (Reset, &[(there, CHECK), (gone, CHECK)], (Outcome::Depends, true)),
        (Reset, &[(there, OTHER_CHECK), (gone, CHECK)], (Outcome::Depends, true)),
        (Reset, &[(there, OTHER_CHECK), (gone, PASSES)], (Outcome::WrongResult, true)),
        (Reset, &[(there, OTHER_CHECK)], (Outcome::Depends, false)),
        (Reset, &[(gone, CHECK)], (Outcome::Depends, false)),
        (Reset, &[], (Outcome::Depends, false)),
        (PausedAfter, &[], (Outcome::Depends, false)),
        (Killed, &[(there, PASSES)], (Outcome::WrongResult, true)),
    ] {
        let runs = controls.iter().map(|(record, output)| with_fault_met(observed(&[fault], record, output)));
        let found = with_controls(&[fault], there, &observed(&[fault], gone, CHECK), runs.collect());
        assert_eq!((found.outcome, is_checked(&found)), expected, "{fault:?}: {controls:?}");
    }
}

#[test]
fn a_deletion_shows_something_only_if_it_has_happened() {
    let (there, gone) = ("PSETEX a 500 1 = OK hit; GET a = 1", "PSETEX a 500 1 = OK hit; GET a = nil");
    let run = |record, output| observed(&[Reset], record, output);
    for (record, kind, has_fired, expected) in [
        (there, ActionKind::Command, true, (Outcome::WrongResult, true)),
        (there, ActionKind::Command, false, (Outcome::Depends, false)),
        (there, ActionKind::Session, true, (Outcome::Depends, false)),
        (gone, ActionKind::Session, false, (Outcome::Depends, false)),
    ] {
        let controls = vec![run(there, OTHER_CHECK), with_key_change(run(record, PASSES), kind, has_fired)];
        let found = with_controls(&[Reset], there, &run(gone, CHECK), controls);
        assert_eq!((found.outcome, is_checked(&found)), expected, "{record}, {kind:?}, {has_fired}");
    }
}

#[test]
fn a_program_that_has_seen_the_longer_ttl_is_not_accused_of_failing_with_it() {
    for (query, longer, expected) in [
        ("PTTL a", "900", Outcome::Depends),
        ("EVALSHA f 1 a", "900", Outcome::Depends),
        ("EVALSHA f 1 a", "499", Outcome::WrongResult),
        ("GET a", "900", Outcome::WrongResult),
    ] {
        let record = |reply| format!("PSETEX a 500 1 = OK hit; {query} = {reply}");
        let run = |reply, output| observed(&[Reset], &record(reply), output);
        let controls = vec![run(longer, CHECK), run("-2", PASSES)];
        let found = with_controls(&[Reset], &record("499"), &run("-2", CHECK), controls);
        assert_eq!(found.outcome, expected, "{query} = {longer}");
    }
}

#[test]
fn a_write_that_ran_twice_is_not_blamed_for_an_expiry() {
    let calm = "PSETEX a 1500 1 = OK; SADD s x = 1; GET a = 1";
    let run = |value, output| {
        let record =
            format!("PSETEX a 1500 1 = OK; SADD s x = unseen hit; SADD s x = 0 direct; GET a = {value}");
        with_fault_met(observed(&[ReplyLost], &record, output))
    };
    for (longer, expected) in [
        (run("1", PASSES), Outcome::Depends),
        (run("1", CHECK), Outcome::WrongResult),
        (run("nil", CHECK), Outcome::WrongResult),
    ] {
        let found = with_controls(&[ReplyLost], calm, &run("nil", CHECK), vec![longer]);
        assert_eq!((found.outcome, is_checked(&found)), (expected, true));
    }
}

#[test]
fn each_key_of_a_script_has_its_own_ttl() {
    let script = "EVALSHA f 2 {a}1 {a}2 = 1 hit {a}1:500 {a}2:90000 {a}3:500";
    for (read, expected) in [
        ("GET {a}1", EXPIRED),
        ("GET {a}2", WRONG),
        ("GET {a}3", EXPIRED),
        ("EVALSHA g 1 {a}2", EXPIRED),
        ("EVALSHA g 1 b", WRONG),
    ] {
        let record = |reply| format!("{script}; {read} = {reply}");
        assert_outcomes(&[Crash], &record("1"), &[(&record("nil"), CHECK, expected)]);
    }
}

#[test]
fn a_time_of_expiry_may_have_passed_during_the_fault() {
    for (write, expected) in [("SET a 1 EXAT 99", EXPIRED), ("PEXPIREAT a 99", EXPIRED), ("SET a 1", WRONG)] {
        let record = |reply| format!("{write} = OK hit; GET a = {reply}");
        assert_outcomes(&[Crash], &record("1"), &[(&record("nil"), CHECK, expected)]);
    }
}

#[test]
fn after_a_pause_a_key_may_be_set_up_again_but_not_lose_its_ttl() {
    for (after, expected) in [
        ("INCR a = 1; PEXPIRE a 500 = 1 a:500", EXPIRED),
        ("SET a 0 NX PX 9000 = OK a:9000; INCR a = 1", EXPIRED),
        ("GET a = nil; SET a 0 PX 9000 = OK a:9000; SADD b 1 = 1", EXPIRED),
        ("INCR a = 1; GET a = 1", EXPIRED),
        ("EVALSHA f 1 a = unseen; EVALSHA f 1 a = 1 direct", EXPIRED),
        ("INCR a = 1; GET b = 1; GET a = 1", WRONG),
        ("RPUSH a x = 1; LPOP a = x; LLEN a = :0", EXPIRED),
        ("RPUSH a x = 1; GET b = 1; LLEN a = :1", WRONG),
        ("INCR a = 1; TTL a = :-1", WRONG),
        ("EVALSHA f 1 a = :-1", WRONG),
        ("EVALSHA f 2 a {a}misses = :-1", EXPIRED),
        ("EVALSHA f 2 a {a}b = 1; TTL a = :-2; SADD b 1 = 1", EXPIRED),
        ("INCR a = 1; TTL a = :-1; SET a 0 PX 9000 = OK a:9000", WRONG),
        ("INCR a = 1; TTL a = :-1; PEXPIRE a 500 = 1 a:500", EXPIRED),
    ] {
        let record = format!("SET a 0 PX 1500 = OK hit a:1500; GET b = 1; {after}");
        assert_outcomes(&[PausedAfter], "SET a 0 PX 1500 = OK; DEL a = 1", &[(&record, CHECK, expected)]);
    }
}

#[test]
fn a_lock_or_an_idempotency_key_that_is_taken_twice_depends_on_its_ttl() {
    for (take, end) in [("SET a 0 NX", "GET a"), ("SET a 0 NX", "DEL a"), ("EVALSHA f 1 a", "EVALSHA g 1 a")]
    {
        let record = |second| format!("{take} = 1 hit a:500; {take} = {second}; SADD b 1 = 1; {end} = 1");
        let run = |second, output| with_fault_met(observed(&[PausedAfter], &record(second), output));
        let found =
            with_controls(&[PausedAfter], &record("0"), &run("1 a:9000", CHECK), vec![run("0", PASSES)]);
        assert_eq!(
            (&*found.outcome.title(&found.occasion), is_checked(&found)),
            (EXPIRED, true),
            "{take}, {end}"
        );
    }
}

#[test]
fn a_missed_renewal_does_not_hide_that_the_next_request_got_another_reply() {
    for (renewal, usual, late, expected) in [
        ("EVALSHA f 1 a A", "EVALSHA g 1 a B", "EVALSHA g 1 a B", EXPIRED),
        ("EVALSHA f 1 a A", "EVALSHA f 1 a B", "EVALSHA f 1 a B", EXPIRED),
        ("SET a A XX", "SET a B NX", "SET a C NX", EXPIRED),
        ("EVALSHA f 1 a A", "EVALSHA f 1 a B", "EVALSHA f 1 a A", WRONG),
    ] {
        let calm = format!("{renewal} = 1 a:1500; {renewal} = 1 a:1500; {usual} = 0");
        let record = format!("{renewal} = 1 a:1500; {renewal} = reset hit; {late} = 1");
        assert_outcomes(&[Crash], &calm, &[(&record, CHECK, expected)]);
    }
}

#[test]
fn arguments_that_change_in_each_run_make_no_other_request() {
    let record = |time| format!("PSETEX a 500 1 = OK hit; SET b 1 = reset; EVALSHA f 1 a {time} = 1");
    for (record, expected) in [(record(2), WRONG), (record(2).replace(" f ", " g "), EXPIRED)] {
        assert_outcomes(&[Crash], "PSETEX a 500 1 = OK; EVALSHA f 1 a 1 = 1", &[(&record, CHECK, expected)]);
    }
}

#[test]
fn a_resend_is_not_blamed_if_its_time_of_expiry_has_passed() {
    for (ttl, expected) in [("", (Outcome::Depends, false)), ("a:500", (Outcome::WrongResult, true))] {
        let record =
            format!("SET a 1 PXAT 9 = unseen hit a:500; SET a 1 PXAT 9 = OK direct {ttl}; GET a = nil");
        let run = || observed(&[ReplyLost], &record, CHECK);
        let mut longer = with_key_change(run(), ActionKind::Session, true);
        longer
            .summary
            .faults
            .push(FaultLedger { id: "control-1".to_owned(), ..longer.summary.faults[1].clone() });
        let found = with_controls(&[ReplyLost], "SET a 1 PXAT 9 = OK; GET a = 1", &run(), vec![longer]);
        assert_eq!((found.outcome, is_checked(&found)), expected, "{ttl}");
    }
}

#[test]
fn an_error_can_show_that_a_key_has_expired() {
    for (rename, expected) in
        [("RENAME a b = ERR", EXPIRED), ("RENAME a b = CLUSTERDOWN", WRONG), ("RENAME c b = ERR", WRONG)]
    {
        let record = format!("PSETEX a 500 1 = OK hit; {rename}; GET b = nil");
        assert_outcomes(
            &[Crash],
            "PSETEX a 500 1 = OK; RENAME a b = OK; GET b = 1",
            &[(&record, CHECK, expected)],
        );
    }
}

#[test]
fn the_other_fields_of_a_hash_may_outlive_the_first() {
    for (mark, expected) in [("field", EXPIRED), ("key", WRONG)] {
        let record = |value| format!("EVALSHA f 1 a = 1 a:500 {mark}; HGET a x = {value} hit");
        assert_outcomes(&[Crash], &record("1"), &[(&record("nil"), CHECK, expected)]);
    }
}

#[test]
fn a_write_to_a_hash_does_not_bring_back_an_expired_field() {
    for (mark, expected) in [("field", EXPIRED), ("key", WRONG)] {
        let record = |value| {
            format!("EVALSHA f 1 a = 1 hit a:500 {mark}; HSETNX a y 1 = 1; HGET a x = {value}; TTL a = :-1")
        };
        assert_outcomes(&[PausedAfter], &record("1"), &[(&record("nil"), CHECK, expected)]);
    }
}

#[test]
fn the_request_at_a_pause_has_run_on_its_own_side_of_it() {
    for (fault, record) in [
        (PausedAfter, "PSETEX a 1500 1 = OK; PEXPIRE a 1500 = 1 hit a:1500; SADD b 1 = 1; GET a = nil"),
        (PausedBefore, "PSETEX a 1500 1 = OK; HSET a x 1 = 1 hit; GET b = 1; HGET a y = nil"),
    ] {
        let mut application = application(record);
        application.requests.get_mut(1).unwrap().ended_ns = Some(2_900_000_000);
        let mut run = observed(&[fault], record, CHECK);
        run.summary.names.judgement = Some(Judgement::default().of_applications(vec![application]).into());
        assert_eq!(
            failure(&[fault], &record.replace("nil", "1"), &run).outcome,
            Outcome::Depends,
            "{record}"
        );
    }
}

#[test]
fn a_resend_that_runs_twice_only_with_the_longer_ttl_does_not_rule_out_the_expiry() {
    let record = |first| format!("PSETEX a 1500 1 = OK; DEL a = {first} hit; DEL a = 0 direct");
    let run = |record: &str| observed(&[PausedBefore], record, CHECK);
    for (after_deletion, expected) in [(CHECK, true), (PASSES, false)] {
        let longer = with_key_change(run(&record("unseen")), ActionKind::Command, true);
        let controls =
            vec![longer, observed(&[PausedBefore], "PSETEX a 1500 1 = OK; DEL a = 0", after_deletion)];
        let found = with_controls(
            &[PausedBefore],
            "PSETEX a 1500 1 = OK; DEL a = 1",
            &run(&record("reset")),
            controls,
        );
        assert_eq!((found.outcome, is_checked(&found)), (Outcome::Depends, expected));
    }
}

#[test]
fn a_shorter_ttl_excuses_no_other_reply() {
    assert_outcomes(
        &[Crash],
        "TTL a = :60; GET b = 1",
        &[
            ("TTL a = :56 hit; GET b = 1", CHECK, TIMING),
            ("TTL a = :56 hit; GET b = 2", CHECK, WRONG),
            ("TTL a = :56 hit; GET b = CLUSTERDOWN", CHECK, WRONG),
            ("TTL a = :-1 hit", CHECK, WRONG),
            ("TTL a = :90 hit", CHECK, WRONG),
        ],
    );
}

#[test]
fn a_number_from_a_script_is_a_ttl_only_if_it_has_fallen_by_the_delay() {
    let record =
        |value| format!("{}EVALSHA f 1 a = :{value}", "EVALSHA f 1 a = CLUSTERDOWN hit direct; ".repeat(3));
    for (value, expected) in [(59_997, TIMING), (57_000, TIMING), (59_999, WRONG), (58_000, WRONG)] {
        assert_outcomes(
            &[Crash],
            "EVALSHA f 1 a = :60000",
            &[(&format!("{} direct", record(value)), CHECK, expected)],
        );
    }
}

#[test]
fn a_script_that_counts_twice_is_not_excused_by_an_expiry_in_its_slot() {
    let record = |first, total, count| {
        format!("PSETEX a 1500 1 = OK; {first}EVALSHA f 1 {{a}}b = {total} direct; DEL a = {count}")
    };
    let run = |count| observed(&[ReplyLost], &record("EVALSHA f 1 {a}b = unseen hit; ", 2, count), CHECK);
    assert_eq!(
        with_controls(&[ReplyLost], &record("", 1, 1), &run(0), vec![run(1)]).outcome,
        Outcome::WrongResult
    );
}

#[test]
fn an_expiry_that_goes_unnoticed_excuses_no_swallowed_error() {
    let run = |second, value, output| {
        observed(
            &[Crash],
            &format!("PSETEX a 1500 1 = OK; SET a 2 XX = {second} hit; GET a = {value}"),
            output,
        )
    };
    let calm = "PSETEX a 1500 1 = OK; SET a 2 XX = OK; GET a = 2";
    for (second, expected) in [("reset", Outcome::WrongResult), ("OK", Outcome::Depends)] {
        let deleted = with_key_change(run("OK", "2", PASSES), ActionKind::Command, true);
        let found =
            with_controls(&[Crash], calm, &run(second, "nil", CHECK), vec![run(second, "1", CHECK), deleted]);
        assert_eq!(found.outcome, expected);
    }
}

#[test]
fn a_reply_that_differs_before_an_expiry_is_not_excused_by_it() {
    let record = |value, last| format!("PSETEX a 1500 1 = OK hit; GET a = {value}; {last}");
    for (last, expected) in [("SET a 2 = OK", WRONG), ("GET a = nil", EXPIRED)] {
        assert_outcomes(&[Reset], &record(1, "GET a = 1"), &[(&record(2, last), CHECK, expected)]);
    }
}

#[test]
fn an_expiry_counts_only_if_it_has_changed_a_reply() {
    let (calm, run) = ("PSETEX a 500 1 = OK; GET a = 1", "PSETEX a 500 1 = OK hit; GET a = nil");
    assert_outcomes(
        &[PausedAfter],
        calm,
        &[(run, CHECK, EXPIRED), ("PSETEX a 500 1 = OK hit; GET b = nil", CHECK, TIMING)],
    );
    assert_outcomes(
        &[PausedAfter],
        "PSETEX a 500 1 = OK; KEYS * = a",
        &[
            ("PSETEX a 500 1 = OK hit; KEYS * = none", CHECK, EXPIRED),
            ("PSETEX a 500 1 = OK hit; KEYS * = a", CHECK, TIMING),
            ("PSETEX a 500 1 = OK hit; WAIT 1 0 = 0", CHECK, TIMING),
        ],
    );
    for (between, expected) in [("GET b", EXPIRED), ("SET a 2", TIMING), ("FLUSHALL", TIMING)] {
        let record = |keys| format!("PSETEX a 1500 1 = OK hit; {between} = OK; KEYS * = {keys}");
        assert_outcomes(&[PausedAfter], &record("some"), &[(&record("others"), CHECK, expected)]);
    }
    assert_outcomes(&[PausedAfter], run, &[(run, CHECK, TIMING)]);
    // The pause has not come, so this is only a reset.
    let pair = |record, output| observed(&[Reset, PausedAfter], record, output);
    let controls = vec![pair("PSETEX a 500 1 = OK hit; GET a = 1", OTHER_CHECK), pair(run, PASSES)];
    assert_eq!(
        with_controls(&[Reset, PausedAfter], calm, &pair(run, CHECK), controls).outcome,
        Outcome::WrongResult
    );
}
