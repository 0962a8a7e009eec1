//! The runs of the tests, by subject. `records` explains how they are written.

use super::Case;
use super::records::{HANGS, PASSES};
use crate::fault::Fault::{self, *};

pub(super) const CHECK: &str = "AssertionError: no";
pub(super) const ERROR: &str = "ConnectionError: no";
const CRASH: &str = "TypeError: no";
pub(super) const TIMEOUT: &str = "Error: Test timed out in 5000ms.";
const UNKNOWN: &str = "it did not work";

pub(super) fn all() -> Vec<Case> {
    [failed_requests(), redirects(), lasting_errors(), workers(), subscribers(), ttls(), repeats()]
        .into_iter()
        .chain([lost_writes(), expiries_and_replicas(), delays(), client_defaults(), timeouts()])
        .flatten()
        .collect()
}

/// Each row has a record, an output and its rule. A control run passes.
fn with(fault: Fault, calm: &'static str, rows: &[(&'static str, &'static str, &'static str)]) -> Vec<Case> {
    let case = |&(record, output, rule)| Case { fault, calm, record, output, control: (calm, PASSES), rule };
    rows.iter().map(case).collect()
}

#[rustfmt::skip]
fn failed_requests() -> Vec<Case> {
    let calm = "XGROUP CREATE s g 0 = BUSYGROUP; SET a 1 = OK; GET b = 1; DEL a = :1";
    [
        with(Reset, calm, &[
            ("SET a 1 = reset hit", ERROR, "gave-up"),
            ("SET a 1 = reset hit", CHECK, "failed-check"),
            ("SET a 1 = reset hit", CRASH, "failed-check"),
            ("SET a 1 = reset hit", UNKNOWN, "failed-check"),
            ("SET a 1 = reset hit", PASSES, "passed"),
            ("SET a 1 = reset hit", HANGS, "never-ends"),
            ("SET a 1 = reset hit; GET b = 1", ERROR, "went-on"),
            ("SET a 1 = reset hit; DEL a = :0", ERROR, "gave-up"),
            ("SET a 1 = reset hit; end = ok +20000", ERROR, "went-on"),
            ("SET a 1 = reset hit; SET a 1 = OK direct", CHECK, "after-retry"),
            ("SET a 1 = reset hit; SET a 1 = OK direct; connect = refused", ERROR, "gave-up"),
        ]),
        with(SlotMoved, calm, &[
            ("SET a 1 = MOVED hit; SET a 1 = OK direct @1", CHECK, "nothing-to-cope"),
            ("SET a 1 = MOVED hit; SET a 1 = OK direct @1", ERROR, "nothing-to-cope"),
            ("SET a 1 = OK hit; XGROUP CREATE s g 0 = BUSYGROUP", CHECK, "nothing-to-cope"),
            ("SET a 1 = OK hit; GET b = ends", CHECK, "nothing-to-cope"),
            ("SET a 1 = OK hit; GET b = given-up ~500", ERROR, "gave-up"),
            ("SET a 1 = TRYAGAIN hit; SET a 1 = OK direct", CHECK, "after-retry"),
        ]),
        with(BriefCrash, calm, &[("SET a 1 = OK hit @1", CHECK, "after-retry")]),
        with(MemoryFull, calm, &[("EVAL caught 1 a = :0 hit", CHECK, "after-retry")]),
        with(Killed, calm, &[("SET a 1 = OK hit; GET b = given-up ~500; GET c = 1", CHECK, "nothing-to-cope")]),
    ].concat()
}

#[rustfmt::skip]
fn redirects() -> Vec<Case> {
    with(Failover, "GET a = MOVED; GET a = 1 direct @1; EVALSHA f 1 a = 1", &[
        ("GET a = MOVED hit", ERROR, "not-followed"),
        ("GET a = MOVED hit; end = ok +2000", PASSES, "not-followed"),
        ("GET a = MOVED hit", PASSES, "open-redirect"),
        ("GET a = MOVED hit; GET a = MOVED direct", ERROR, "not-followed"),
        ("GET a = MOVED hit; GET a = ASK direct @1", ERROR, "not-followed"),
        ("GET a = MOVED hit; GET a = MOVED direct @1", ERROR, "gave-up"),
        ("GET a = CLUSTERDOWN hit; GET a = MOVED direct", ERROR, "gave-up"),
        ("GET a = MOVED hit ~200", ERROR, "gave-up"),
        ("GET b = reset hit; GET a = MOVED", ERROR, "gave-up"),
        ("GET b = 1 hit ~8000; GET a = MOVED", ERROR, "gave-up"),
        ("GET b = 1 hit ~1000; GET a = MOVED", ERROR, "not-followed"),
        ("GET b = 1 hit ~8000; GET a = MOVED; end = ok +20000", ERROR, "not-followed"),
        ("EVALSHA f 1 a = NOSCRIPT hit", CHECK, "not-followed"),
        ("EVALSHA f 1 a = NOSCRIPT hit; EVAL text 1 a = 1; end = ok", PASSES, "passed"),
        ("EVALSHA f 1 a = NOSCRIPT; SCRIPT LOAD text = f; EVALSHA f 1 a = NOSCRIPT hit @1", ERROR, "gave-up"),
        ("SCRIPT LOAD text = f; EVALSHA f 1 a = NOSCRIPT hit @1", ERROR, "not-followed"),
        ("EVALSHA f 1 a = NOSCRIPT hit; SCRIPT LOAD text = f @1; EVALSHA f 1 a = NOSCRIPT", ERROR, "gave-up"),
    ])
}

#[rustfmt::skip]
fn lasting_errors() -> Vec<Case> {
    let ten = |error: &str, gap: &str| -> &'static str {
        format!("GET a = 1 hit{}", format!("; LLEN q = {error} {gap}").repeat(10)).leak()
    };
    let recovers: &str = format!("{}; LLEN q = :1", ten("WRONGTYPE", "+10")).leak();
    let locked: &str = format!("SET a 1 EX 30 = OK hit a:30000{}", "; EVAL lock 1 a = LOCKED +10".repeat(10)).leak();
    with(Reset, "GET a = 1; LLEN q = :1", &[
        (locked, PASSES, "passed"),
        (locked.replace(" a:30000", "").leak(), PASSES, "errors-go-on"),
        (ten("WRONGTYPE", "+10"), PASSES, "errors-go-on"),
        (recovers, PASSES, "passed"),
        (ten("CLUSTERDOWN", "+10"), PASSES, "passed"),
        (ten("CLUSTERDOWN", "+2000"), PASSES, "errors-go-on"),
        ("GET a = 1 hit; LLEN q = reset +60000", ERROR, "gave-up"),
    ])
}

#[rustfmt::skip]
fn workers() -> Vec<Case> {
    let polls = "LLEN q = :0; LLEN q = :0; LLEN q = :0";
    [
        with(Reset, polls, &[
            ("LLEN q = :0; LLEN q = reset hit; end = ok +15000", PASSES, "not-resumed"),
            ("LLEN q = :0; LLEN q = reset hit; end = ok +5000", PASSES, "passed"),
            ("LLEN q = :0; LLEN q = reset hit; LLEN q = :0 direct; end = ok +15000", PASSES, "passed"),
            ("LLEN q = :1; DEL job = reset hit +1; end = ok +15000", PASSES, "passed"),
            ("LLEN q = :1; GET a = 1 hit +1; connect = refused +1; end = ok +15000", PASSES, "not-resumed"),
            ("LLEN q = :0; LLEN q = reset hit; connect = refused +14000; end = ok", PASSES, "passed"),
        ]),
        with(Reset, "LLEN q = :0; LLEN q = :0; LLEN q = :0; GET a = 1 +15000", &[
            ("LLEN q = :0; LLEN q = reset hit; GET a = 1 +15000", PASSES, "passed"),
        ]),
        // The set-up of each test is no poller.
        with(Reset, "LLEN q = :0; LLEN q = :0 +300; LLEN q = :0 +900", &[
            ("LLEN q = :0; LLEN q = reset hit; end = ok +15000", PASSES, "passed"),
        ]),
        with(Reset, "LLEN q = :0 #1; LLEN q = :0 #2; LLEN q = :0 #3", &[
            ("LLEN q = :0 #1; LLEN q = reset hit #2; end = ok +15000", PASSES, "passed"),
        ]),
        // Nor is a loop that ends long before its program.
        with(Reset, "LLEN q = :0; LLEN q = :0; LLEN q = :0; close = ok +15000", &[
            ("LLEN q = :0; LLEN q = :0; LLEN q = reset hit; close = ok +15000", PASSES, "passed"),
        ]),
        with(Reset, "GET a = 1; BLPOP q 0 = waits", &[
            ("GET a = 1; BLPOP q 0 = reset hit; end = ok +15000", PASSES, "not-resumed"),
        ]),
    ].concat()
}

#[rustfmt::skip]
fn subscribers() -> Vec<Case> {
    let calm = "SUBSCRIBE a b = :2 #1; PUBLISH a x = :1; push = x #1";
    [
        with(SubscriberReset, calm, &[
            ("SUBSCRIBE a b = :2 #1 hit; idle = reset #1; end = ok +15000", PASSES, "not-resumed"),
            ("SUBSCRIBE a b = :2 #1 hit; idle = reset #1; SUBSCRIBE a = :1 #2; end = ok +15000", PASSES, "not-resumed"),
            ("SUBSCRIBE a b = :2 #1 hit; idle = reset #1; SUBSCRIBE b a = :2 #2; end = ok +15000", PASSES, "passed"),
            ("SUBSCRIBE a b = :2 #1 hit; QUIT = OK #1; idle = reset #1; end = ok +15000", PASSES, "passed"),
            ("SUBSCRIBE a b = :2 #1 hit; idle = reset #1; PUBLISH a x = :0 +5000", CHECK, "subscription-lost"),
            ("SUBSCRIBE a b = :2 #1 hit; idle = reset #1; PUBLISH a x = :0 +1", CHECK, "missed-message"),
            ("SUBSCRIBE a b = :2 #1 hit; idle = reset #1; PUBLISH a x = :0; SUBSCRIBE a b = :2 #2", CHECK, "missed-message"),
            ("SUBSCRIBE a b = :2 #1 hit; idle = reset #1; PUBLISH c x = :0; SUBSCRIBE a b = :2 #2", CHECK, "after-retry"),
        ]),
        with(Freeze, calm, &[
            ("SUBSCRIBE a b = :2 #1 @1; PUBLISH a x = :0 hit", CHECK, "missed-message"),
            ("SUBSCRIBE a b = :2 #1 @1; PUBLISH a x = :0 hit; push = x #1", CHECK, "after-retry"),
        ]),
    ].concat()
}

#[rustfmt::skip]
fn ttls() -> Vec<Case> {
    let calm = "INCR a = :1 a>1; EXPIRE a 9 = :1 +0 a>1!";
    let cleaned = "INCR a = :1 a>1; EXPIRE a 9 = :1 +0 a>1!; DEL a = :1 a>-";
    [
        with(Reset, calm, &[
            ("INCR a = :1 a>1; EXPIRE a 9 = reset hit", PASSES, "ttl-lost"),
            ("INCR a = :1 a>1; EXPIRE a 9 = reset hit", ERROR, "ttl-lost"),
            ("INCR a = :1 a>1; EXPIRE a 9 = reset hit; EXPIRE a 9 = :1 direct a>1!", PASSES, "passed"),
            ("INCR a = :1 a>1; EXPIRE a 9 = reset hit; DEL a = :1 a>-", ERROR, "gave-up"),
            ("INCR b = :1 b>1; EXPIRE b 9 = reset hit", ERROR, "gave-up"),
        ]),
        with(Reset, cleaned, &[("INCR a = :1 a>1; EXPIRE a 9 = reset hit; DEL a = :1 a>-", ERROR, "ttl-until-deleted")]),
        // Redis has lost this INCR, so the key may not exist at all.
        with(WriteLost, calm, &[("INCR a = :1 hit a>1; EXPIRE a 9 = :0 @1", PASSES, "passed")]),
        // Only the error path has this SET.
        with(Reset, "SET a 1 EX 9 = OK a>1!", &[("SET a 1 EX 9 = reset hit; SET a 2 = OK a>2", PASSES, "passed")]),
        // A job has no TTL until it is done.
        with(Reset, "SET j 1 = OK j>1; LPUSH q j = :1 +0; EXPIRE j 9 = :1 +0 j>1!", &[
            ("SET j 1 = OK j>1; LPUSH q j = reset hit", ERROR, "gave-up"),
        ]),
    ].concat()
}

#[rustfmt::skip]
fn repeats() -> Vec<Case> {
    let twice = "INCR a = unseen hit a>1; INCR a = :2 direct a>2";
    let cases = with(ReplyLost, "INCR a = :1 a>1", &[
        (twice, CHECK, "ran-twice-failed"),
        (twice, ERROR, "ran-twice-failed"),
        (twice, PASSES, "ran-twice"),
        ("INCR a = unseen hit a>1; INCR a = :1 direct", PASSES, "passed"),
        ("SETNX a 1 = unseen hit a>1; SETNX a 1 = :0 direct", CHECK, "after-retry"),
    ]);
    let others = [
        // It also fails if the write runs once.
        Case { control: ("INCR a = :1 a>1", CHECK), rule: "ran-twice", ..cases[0] },
        // The value holds a time, so it differs in the control run too.
        Case { control: ("INCR a = :1 a>7", PASSES), rule: "passed", ..cases[2] },
        // The second INCR is the next one of a loop.
        Case { calm: "INCR a = :1 a>1; INCR a = :2 a>2", rule: "passed", ..cases[2] },
    ];
    let pops = with(ReplyLost, "LPOP q = a q>b; LPOP q = b q>-", &[
        ("LPOP q = unseen-data hit q>b; LPOP q = b direct q>-", PASSES, "ran-twice"),
        ("LPOP q = unseen-data hit q>b; LPOP q = b direct q>-; GET copy = data", PASSES, "passed"),
    ]);
    [&cases[..], &others, &pops].concat()
}

#[rustfmt::skip]
fn lost_writes() -> Vec<Case> {
    with(WriteLost, "SET a 1 = OK; GET a = 1", &[
        ("SET a 1 = OK hit; GET a = nil @1", CHECK, "lost-write"),
        ("SET a 1 = OK hit; GET a = nil @1", CRASH, "crash-after-loss"),
        ("SET a 1 = OK hit; GET b = nil @1", CHECK, "after-retry"),
        ("SET a 1 = OK hit; GET a = 1 @1", CHECK, "after-retry"),
        ("SET a 1 = OK hit; GET a = CLUSTERDOWN @1", CHECK, "failed-check"),
        ("SET a 1 = OK hit; SET a 2 NX = OK @1", CHECK, "lost-write"),
        ("SET a 1 = OK hit; SET a 2 = OK @1", CHECK, "after-retry"),
        ("SET a 1 = OK hit; DBSIZE = :0 @1", CHECK, "lost-write"),
        ("SET a 1 = OK hit; EVALSHA f 1 {a}b = :0 @1", CHECK, "lost-write"),
        ("SET a 1 = OK hit; EVALSHA f 1 b = :0 @1", CHECK, "after-retry"),
        ("EVALSHA f 1 a = 1 hit; GET {a}b = nil @1", CHECK, "lost-write"),
        ("EVALSHA f 1 a = 1 hit lost; GET {a}b = nil @1", CHECK, "after-retry"),
        ("LPUSH q 1 = 1 hit; BLPOP q 0 = waits @1", HANGS, "never-ends"),
    ])
}

#[rustfmt::skip]
fn expiries_and_replicas() -> Vec<Case> {
    [
        with(PausedAfter, "SET a 1 PX 1500 = OK a:1500; GET a = 1", &[
            ("SET a 1 PX 1500 = OK hit a:1500; GET a = nil +2000", CHECK, "expired-key"),
            ("SET a 1 PX 1500 = OK hit a:1500; KEYS * = none +2000", CHECK, "expired-key"),
            ("SET a 1 PX 1500 = OK hit a:1500; GET b = nil +2000", CHECK, "timing"),
            ("SET a 1 PX 1500 = OK hit a:1500; DEL a = :1 +1; GET a = nil +2000", CHECK, "timing"),
        ]),
        with(Killed, "SET a 1 NX PX 9000 = OK a:9000", &[
            ("SET a 1 NX PX 9000 = OK hit a:9000; SET a 2 NX PX 9000 = :0", ERROR, "expired-key"),
            ("SET a 1 NX = OK hit; SET a 2 NX = :0", ERROR, "nothing-to-cope"),
            ("SET a 1 NX PX 9000 = OK hit a:9000; SET a 2 NX PX 9000 = :0", HANGS, "waits-for-ttl"),
            ("SET a 1 NX = OK hit; SET a 2 NX = :0", HANGS, "never-ends"),
            ("SET a 1 NX PX 800 = OK hit a:800; GET a = nil", CHECK, "expired-key"),
        ]),
        with(SlotHalfMoved, "SET a 1 = OK; WAIT 1 9 = :1; GET a = 1 @2", &[
            ("SET a 1 = OK hit; WAIT 1 9 = :0", ERROR, "replica-behind"),
            ("SET a 1 = OK hit; WAIT 1 9 = :1", ERROR, "nothing-to-cope"),
            ("SET a 1 = OK hit; GET a = nil @2", CHECK, "replica-behind"),
            ("SET a 1 = OK hit; GET a = 1 @2", CHECK, "after-retry"),
            ("SET a 1 = OK hit; GET a = nil @1", CHECK, "nothing-to-cope"),
        ]),
    ].concat()
}

fn delays() -> Vec<Case> {
    let passes = with(Freeze, "GET a = 1", &[("GET a = 1 hit ~8000", CHECK, "after-retry")])[0];
    let fails = Case { control: ("GET a = 1", CHECK), rule: "timing", ..passes };
    vec![fails, passes, Case { fault: SlotMoved, record: "GET a = 1 hit ~3", ..fails }]
}

#[rustfmt::skip]
fn client_defaults() -> Vec<Case> {
    [
        with(Silence, "GET a = 1", &[
            ("GET a = waits hit; end = ok +300000", HANGS, "silent-host"),
            ("GET a = given-up hit ~1000; GET a = 1 direct @1; end = ok +300000", HANGS, "never-ends"),
            ("SUBSCRIBE a = :1 #1; GET a = given-up hit ~1000; end = ok +300000", HANGS, "silent-host"),
            ("GET a = ends hit ~30000", ERROR, "silent-host"),
            ("GET a = given-up hit ~5000", ERROR, "gave-up"),
            ("GET a = given-up hit ~30000; GET a = 1 direct @1", PASSES, "passed"),
        ]),
        // Advice hides no harm.
        with(Silence, "SET a 1 = OK a>1; EXPIRE a 9 = :1 +0 a>1!", &[
            ("SET a 1 = OK a>1; EXPIRE a 9 = ends hit ~30000", PASSES, "ttl-lost"),
            ("SET a 1 = ends hit ~30000", PASSES, "silent-host"),
        ]),
        with(NewAddresses, "GET a = 1", &[
            ("GET a = reset hit; connect = ends @- ~5000; connect = ends @- ~5000", ERROR, "old-addresses"),
            ("GET a = reset hit; connect = ends @- ~5000", ERROR, "gave-up"),
            ("GET a = reset hit; connect = ends @- ~5000; GET a = 1 direct @1", PASSES, "passed"),
            ("GET a = reset hit", ERROR, "gave-up"),
        ]),
    ].concat()
}

/// The freeze and the pause last for a second.
#[rustfmt::skip]
fn timeouts() -> Vec<Case> {
    [
        with(Freeze, "GET a = 1", &[
            ("GET a = ends hit ~500", TIMEOUT, "cut-short"),
            ("GET a = ends hit ~500", UNKNOWN, "cut-short"),
            ("GET a = ends hit ~500", CHECK, "after-retry"),
            ("GET a = given-up hit ~500", ERROR, "gave-up"),
            ("GET a = ends hit ~500", ERROR, "stopped-waiting"),
            ("GET a = 1 hit ~500", ERROR, "after-retry"),
            ("GET a = 1 hit ~1000; end = ok +5000", TIMEOUT, "after-retry"),
        ]),
        with(PausedAfter, "GET a = 1", &[
            ("GET a = 1 hit; end = ok +1000", TIMEOUT, "cut-short"),
            ("GET a = 1 hit; end = ok +5000", TIMEOUT, "timing"),
        ]),
        with(Reset, "GET a = 1", &[
            ("GET a = reset hit; end = ok +2000", TIMEOUT, "hidden-error"),
            ("GET a = reset hit; end = ok +2000", ERROR, "gave-up"),
        ]),
    ].concat()
}
