//! The excuse that only time has passed, and twins that stay bugs.

use super::*;

#[test]
fn a_pause_changes_only_the_time_unless_a_request_or_a_ttl_is_harmed() {
    assert_outcomes(
        &[PausedAfter],
        "PSETEX a 500 1 = OK; XGROUP CREATE s g 0 = ERR; SADD b 1 = 1",
        &[
            ("PSETEX a 500 1 = OK hit; SADD c 1 = 1", CHECK, TIMING),
            ("PSETEX a 500 1 = OK hit; SADD c 1 = 1", TIMEOUT, TIMING),
            ("PSETEX a 500 1 = OK hit; XGROUP CREATE s g 0 = ERR; SADD c 1 = 1", CHECK, TIMING),
            ("PSETEX a 500 1 = OK hit; SADD c 1 = CLUSTERDOWN", CHECK, WRONG),
            ("PSETEX a 500 1 = OK hit; SADD c 1 = given-up; GET c = 1", CHECK, WRONG),
            ("PSETEX a 500 1 = OK hit; INCR c = unseen; INCR c = 2 direct", CHECK, WRONG),
            ("PSETEX a 500 1 = OK hit; INCR a = 1; TTL a = :-1", CHECK, WRONG),
        ],
    );
}

#[test]
fn another_reply_after_a_delay_is_excused_only_if_a_mere_pause_fails_alike() {
    let (late, twice) = ("INCR b = reset hit; INCR b = 7 direct", "INCR b = unseen hit; INCR b = 7 direct");
    let paused = "INCR b = 7 hit";
    for (fault, record, control, expected) in [
        (Crash, late, (paused, CHECK), TIMING),
        (Reset, late, (paused, CHECK), TIMING),
        (Crash, late, (paused, PASSES), WRONG),
        (Crash, late, (paused, OTHER_CHECK), WRONG),
        (Crash, late, (twice, CHECK), TIMING),
        (Crash, "INCR b = 7 hit", (paused, CHECK), WRONG),
        (Crash, "GET c = reset hit; INCR b = 7", (paused, CHECK), WRONG),
        (PausedBefore, twice, (paused, CHECK), TIMING),
        (PausedBefore, twice, (twice, CHECK), WRONG),
        (ReplyLost, twice, (paused, CHECK), WRONG),
        (Killed, late, (paused, CHECK), WRONG),
    ] {
        let controls = vec![observed(&[PausedAfter], control.0, control.1)];
        let found = with_controls(&[fault], "INCR b = 1", &observed(&[fault], record, CHECK), controls);
        assert_eq!(found.outcome.title(&found.occasion), expected, "{fault:?}: {record}, {control:?}");
    }
}

#[test]
fn a_pause_that_fails_only_by_an_expiry_excuses_nothing() {
    let run = observed(&[Crash], "GET b = reset hit; GET b = 7 direct", CHECK);
    let paused = |value, output| {
        observed(&[PausedAfter], &format!("PSETEX a 500 1 = OK hit; GET a = {value}"), output)
    };
    for (longer, expected) in [(PASSES, WRONG), (CHECK, TIMING)] {
        let found =
            with_controls(&[Crash], "GET b = 1", &run, vec![paused("nil", CHECK), paused("1", longer)]);
        assert_eq!(found.outcome.title(&found.occasion), expected);
    }
}

#[test]
fn a_retry_with_a_new_id_is_no_matter_of_timing() {
    for (second, expected) in
        [("HSET p y 1 = 1", WRONG), ("HSET p x 1 = 0", TIMING), ("SADD log y = 1", TIMING)]
    {
        let record = format!("HSET p x 1 = 1 hit; {second}; HLEN p = 2");
        assert_outcomes(&[PausedAfter], "HSET p x 1 = 1; HLEN p = 1", &[(&record, CHECK, expected)]);
    }
}

#[test]
fn a_failed_request_is_excused_only_if_the_failure_also_comes_while_it_waits() {
    let mut run = observed(&[Crash], "SET a 1 = reset hit; SET a 1 = CLUSTERDOWN direct", CHECK);
    run.summary.faults[0].kind = "crash".to_owned();
    for (record, output, expected) in [
        ("SET a 1 = waits hit", CHECK, TIMING),
        ("SET a 1 = waits hit", OTHER_CHECK, WRONG),
        ("SET a 1 = given-up hit", CHECK, WRONG),
        ("SET a 1 = OK hit", CHECK, WRONG),
        ("SET a 1 = OK hit", PASSES, WRONG),
    ] {
        let found = with_controls(&[Crash], "SET a 1 = OK", &run, vec![observed(&[Freeze], record, output)]);
        assert_eq!(found.outcome.title(&found.occasion), expected, "{record}: {output}");
    }
}

#[test]
fn a_deadline_during_retries_is_excused_only_if_it_comes_at_the_same_time_in_another_outage() {
    let run = |fault, (record, ms, output): (&str, u64, &str)| {
        let mut run = observed(&[fault], record, output);
        run.summary.faults[0].kind = if fault == Crash { "crash" } else { "pause" }.to_owned();
        run.summary.sim_ns = ms * 1_000_000;
        run
    };
    let refused = "SET a 1 = reset hit; SET a 1 = CLUSTERDOWN direct";
    let timed_out = "SET a 1 = given-up hit; SET a 1 = given-up direct";
    for (fault, own, other) in [(Crash, refused, timed_out), (Freeze, timed_out, refused)] {
        let (once, moved_on) = (own.split(';').next().unwrap(), format!("{own}; GET a = nil"));
        for (seen, control, expected) in [
            ((own, 3500, CHECK), (other, 3500, CHECK), TIMING),
            ((own, 3500, CHECK), (other, 3600, CHECK), WRONG),
            ((own, 3500, CHECK), (other, 3500, OTHER_CHECK), WRONG),
            ((own, 3500, CHECK), (other, 3500, PASSES), WRONG),
            // The deadline itself has closed the connection, and its error was swallowed.
            ((own, 2001, CHECK), (other, 2001, CHECK), WRONG),
            ((own, 4500, CHECK), (other, 4500, CHECK), WRONG),
            ((once, 1500, CHECK), (other, 1500, CHECK), WRONG),
            ((&moved_on, 3500, CHECK), (other, 3500, CHECK), WRONG),
        ] {
            let control = run(if fault == Crash { Freeze } else { Crash }, control);
            let found = with_controls(&[fault], "SET a 1 = OK", &run(fault, seen), vec![control; 3]);
            assert_eq!(found.outcome.title(&found.occasion), expected, "{fault:?}: {seen:?}");
        }
    }
}

#[test]
fn in_real_time_a_client_may_be_retrying_while_it_looks_for_a_master_or_there_is_none() {
    let (silent, looking) = ("SET a 1 = reset hit", "SET a 1 = reset hit; CLUSTER SLOTS = x");
    for (is_real_time, record, promoted_ms, (ms, control_ms), expected) in [
        (true, silent, None, (3000, 3040), TIMING),
        (true, silent, Some(3100), (3000, 3040), TIMING),
        (true, looking, Some(2500), (3000, 3040), TIMING),
        (true, silent, Some(2500), (3000, 3040), WRONG),
        (true, looking, Some(2500), (4500, 4500), WRONG),
        (true, looking, None, (3000, 3100), WRONG),
        (false, looking, None, (3000, 3000), WRONG),
    ] {
        let mut run = observed(&[Crash], record, CHECK);
        let mut control = observed(&[Freeze], "SET a 1 = given-up hit", CHECK);
        run.summary.faults[0].kind = "crash".to_owned();
        (run.summary.sim_ns, control.summary.sim_ns) = (ms * 1_000_000, control_ms * 1_000_000);
        let promoted_ms = promoted_ms.map(|ms: u64| Millis::from_ns(ms * 1_000_000));
        run.summary.failovers.push(summary::Failover { promoted_ms, ..Default::default() });
        let found = judged(!is_real_time, &[Crash], "SET a 1 = OK", &run, vec![control; 3]);
        assert_eq!(found.outcome.title(&found.occasion), expected, "{record}, {promoted_ms:?}, {ms}");
    }
}
