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
