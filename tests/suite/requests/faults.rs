//! Each fault at a request, as its sender sees it.

use rcsim::binaries::Servers;
use rcsim::internal::Internals;
use rcsim::prelude::Verdict;
use rcsim_observe::LoggedRequest;

use super::{Client, all_binaries, parse};

/// An entry, and then lines of `NODE: COMMANDS => REPLIES`, each of which takes 300 ms.
const STORIES: &[&str] = &[
    r#"{ "when": { "command": "INCR", "key": "b", "nth": 2 }, "lose-reply": true }
        n2: INCR b; INCR c => -MOVED 1
        n1: INCR b; PING; INCR b; PING => 1 PONG -Reset
        n1: INCR b => 3"#,
    r#"{ "when": { "command": "*", "key-pattern": "{b}*:x" }, "lose-reply": true }
        n1: LPOP {b}1:x; SET {b}1:y 1; GET {b}1:x => (nil) OK (nil)
        n1: MULTI; INCR {b}1:x; EXEC => OK QUEUED -Reset
        n1: GET {b}1:x => 1"#,
    r#"{ "when": { "command": "SET", "key": "b" }, "lose-write": true, "for": "1s" }
        n1: SET {b}safe 1; SET b 0 XX => OK (nil)
        n1: SET b 1; WAIT 1 0 => OK -End
        n4: GET b; GET {b}safe => (nil) 1
        n1: PING => -Refused
        n2: GET b => -MOVED
        n1: PING => PONG"#,
    r#"{ "when": { "command": "EXEC" }, "reset-connection": true }
        n1: SET b 1; MULTI; INCR b; EXEC => OK OK QUEUED -Reset
        n1: GET b => 1"#,
    r#"{ "when": { "command": "SUBSCRIBE", "moment": "after" }, "after": "100ms", "reset-connection": true }
        n1: SUBSCRIBE news => [subscribe -Reset"#,
    r#"{ "when": { "command": "GET" }, "move-slot": true }
        n1: MSET b 1 {b}2 2; GET b => OK -MOVED
        n2: GET b; GET {b}2 => 1 2"#,
    r#"{ "when": { "command": "MGET" }, "move-slot": true, "half": true, "for": "500ms" }
        n1: MSET b 1 {b}2 2; MGET b {b}2; GET b; GET {b}2 => OK -TRYAGAIN -ASK 2
        n2: GET b; ASKING; GET b => -MOVED OK 1
        n2: GET b; GET {b}2 => 1 2"#,
    r#"{ "when": { "command": "GET" }, "failover": "it" }
        n1: SET b 1; GET b => OK -MOVED
        n4: GET b => 1"#,
    r#"{ "when": { "command": "SET", "nth": 2 }, "lag-replicas": "it", "by": "500ms", "for": "1s" }
        n1: SET b 1; SET b 2 => OK OK
        n4: READONLY; GET b => OK 1
        n4: READONLY; GET b => OK 2"#,
    r#"{ "when": { "command": "INCR", "moment": "before" }, "crash": "it" }
        n1: SET b 1; INCR b => OK -End
        n4: READONLY; GET b => OK 1"#,
    r#"{ "when": { "command": "INCR", "moment": "before-reply" }, "crash": "it" }
        n1: SET b 1; INCR b => OK -End
        n4: READONLY; GET b => OK 2"#,
    r#"{ "when": { "command": "INCR" }, "crash": "it" }
        n1: INCR b => 1 -End
        n1: GET b => -Refused"#,
    r#"{ "when": { "command": "INCR", "moment": "before-reply" }, "pause": "it", "for": "700ms" }
        n1: PING; INCR b => PONG
        n4: READONLY; GET b => OK 1
        n1: GET b => 1"#,
    r#"{ "when": { "command": "INCR", "host": "app" }, "crash": "host-of:it", "for": "100ms" }
        n1: INCR b => -Killed -Restarted
        n1: GET b => 1"#,
    r#"{ "when": { "command": "INCR", "moment": "before" }, "stop": "host-of:it", "for": "100ms" }
        n1: INCR b => -Killed -Restarted
        n1: GET b => (nil)"#,
    r#"{ "when": { "command": "GET", "moment": "before" }, "pause": "host-of:it", "for": "200ms" }
        n1: SET b 1 PX 100; GET b => -Paused OK (nil)"#,
    r#"{ "id": "a", "at": "200ms", "crash": "n5" }, { "when": { "command": "CLUSTER KEYSLOT", "since": ["a"] }, "lose-reply": true }
        n1: CLUSTER KEYSLOT b => 3300
        n1: CLUSTER COUNTKEYSINSLOT 1; cluster keyslot b => 0 -Reset"#,
];

fn play(story: &str, servers: Option<&Servers>) -> Client {
    let (entry, steps) = story.split_once('\n').unwrap();
    let saved = parse(entry).unwrap();
    let mut client = Client::of(&rcsim::parse(&saved.to_json()).unwrap(), servers);
    for step in steps.lines() {
        let (node, rest) = step.trim().split_once(": ").unwrap();
        let (commands, replies) = rest.split_once(" => ").unwrap();
        assert_eq!(client.ask(node, commands), replies, "{step} in {entry}");
    }
    let run = client.cluster.summary();
    assert!(run.applications[0].has_met_fault, "{entry}");
    assert_eq!(run.verdict, Verdict::Passed, "{entry}: {}", rcsim::verdict_line(&run));
    client
}

#[test]
fn the_cluster_does_what_each_entry_says() {
    STORIES.iter().for_each(|story| _ = play(story, None));
}

#[test]
#[ignore = "needs server binaries"]
fn binaries_do_the_same() {
    for servers in all_binaries() {
        STORIES.iter().for_each(|story| _ = play(story, Some(&servers)));
    }
}

#[test]
fn an_earlier_write_is_lost_too_only_if_the_replica_is_far_behind() {
    for (latency, deletion, left) in
        [("50ms", "DEL b", "1"), ("50ms", "MULTI; DEL b; EXEC", "1"), ("900ms", "DEL b", "(nil)")]
    {
        let timeline = format!(
            r#"{{ "at": "0s", "network": {{ "between": ["n1", "n4"], "latency": "{latency}" }} }},
               {{ "when": {{ "command": "*", "key": "b", "nth": 2 }}, "lose-write": true }}"#
        );
        let mut client = Client::new(&timeline, None);
        let stream = client.connect("n1");
        for commands in ["SET b 1", deletion] {
            client.write(stream, commands);
            client.read(stream, 10);
        }
        client.read(stream, 300);
        assert_eq!(client.ask("n4", "GET b"), left, "{latency}, {deletion}");
    }
}

#[test]
fn the_record_marks_the_fault_the_second_execution_and_the_loss() {
    let numbers = |client: &Client, has: &dyn Fn(&LoggedRequest) -> bool| {
        Vec::from_iter(client.log().all().iter().filter(|it| has(it)).map(|it| it.number))
    };
    let twice = play(STORIES[0], None);
    let lost = play(STORIES[2], None);
    assert_eq!(numbers(&twice, &|it| it.fault.is_some()), [4]);
    assert_eq!(numbers(&twice, &|it| it.previous_attempt().is_some()), [2, 6]);
    assert_eq!(numbers(&twice, &|it| twice.log().earlier_execution(it).is_some()), [6]);
    assert_eq!(numbers(&twice, &|it| it.has_changed_data == Some(true)), [1, 2, 4, 6]);
    assert_eq!((numbers(&twice, &|it| it.is_lost), numbers(&lost, &|it| it.is_lost)), (vec![], vec![2]));
}

#[test]
fn the_record_has_the_ttl_of_each_key() {
    let mut client = Client::new("", None);
    client.ask("n1", "MULTI; SET b 1 PX 500; SET {b}2 1; SET {b}3 1 EX 7776000; EXEC");
    let log = client.log();
    let ttls = log.all().back().unwrap().ttls().iter().map(|(key, ms)| (&**key, *ms));
    assert_eq!(Vec::from_iter(ttls), [(&b"b"[..], 500), (b"{b}3", u32::MAX)]);
}

#[test]
fn a_command_that_runs_after_its_sender_has_left_is_recorded() {
    let mut client = Client::new(r#"{ "at": "50ms", "pause": "n1", "for": "200ms" }"#, None);
    let stream = client.connect("n1");
    client.read(stream, 100);
    client.write(stream, "INCR b");
    client.cluster.with_hosts(|hosts| hosts.close(client.host, stream));
    assert_eq!(client.ask("n1", "INCR b"), "2");
    let log = client.log();
    assert_eq!(
        log.earlier_execution(&log.all()[1]).map(|(first, _)| first.has_changed_data),
        Some(Some(true))
    );
}

/// For the last request: `None` if it has not run before, and else whether it is a direct retry.
fn second_execution(client: &Client) -> Option<bool> {
    let log = client.log();
    log.earlier_execution(log.all().back()?).map(|(_, is_direct)| is_direct)
}

#[test]
fn an_equal_command_after_other_work_need_not_be_a_retry() {
    for (between, expected) in
        [("PING", Some(true)), ("DEL {b}2", Some(false)), ("DEL b", None), ("FLUSHALL", None)]
    {
        for (last, write) in [("INCR", "INCR b"), ("EXEC", "MULTI; INCR b; EXEC")] {
            let entry = format!(r#"{{ "when": {{ "command": "{last}" }}, "lose-reply": true }}"#);
            let mut client = Client::new(&entry, None);
            client.ask("n1", write);
            client.ask("n1", &format!("{between}; {write}"));
            assert_eq!(second_execution(&client), expected, "{between}; {write}");
        }
    }
}

#[test]
fn an_equal_command_may_be_a_retry_while_the_first_is_overdue() {
    for (wait_ms, next, expected) in
        [(100, "INCR b", Some(false)), (100, "DECR b", None), (1, "INCR b", None), (400, "INCR b", None)]
    {
        for is_same_connection in [true, false] {
            let mut client = Client::new(r#"{ "at": "50ms", "pause": "n1", "for": "300ms" }"#, None);
            let stream = client.connect("n1");
            let other = client.connect("n1");
            client.read(stream, 100);
            client.write(stream, "INCR b");
            client.read(stream, wait_ms);
            client.write(if is_same_connection { stream } else { other }, next);
            client.read(stream, 300);
            assert_eq!(second_execution(&client), expected, "{next} after {wait_ms} ms");
        }
    }
}

#[test]
fn a_slot_moves_and_a_master_fails_over_despite_a_password() {
    for action in [r#""move-slot": true"#, r#""failover": "it""#] {
        let mut scenario = parse(&format!(r#"{{ "when": {{ "command": "GET" }}, {action} }}"#)).unwrap();
        scenario
            .cluster
            .settings
            .extend(["requirepass", "masterauth"].map(|name| (name.into(), "word".into())));
        assert_eq!(
            Client::of(&scenario, None).ask("n1", "AUTH word; SET b 1; GET b"),
            "OK OK -MOVED",
            "{action}"
        );
    }
}

#[test]
fn a_slot_with_an_expired_key_moves_unless_its_master_keeps_the_key() {
    for (setup, reply, verdict) in [
        ("DEBUG SET-ACTIVE-EXPIRE 0", "-MOVED", Verdict::Passed),
        ("CONFIG SET import-mode yes", "-ASK", Verdict::Vacuous),
    ] {
        let text = r#"{ "name": "x", "hosts": ["app"], "until": "9s",
            "cluster": { "version": "valkey-9.1", "settings": { "enable-debug-command": "yes" } },
            "timeline": [{ "when": { "command": "GET" }, "move-slot": true }] }"#;
        let mut client = Client::of(&rcsim::parse(text).unwrap(), None);
        assert_eq!(client.ask("n1", &format!("{setup}; SET {{b}}old 1 PX 1")), "OK OK");
        assert_eq!((&*client.ask("n1", "GET b"), client.cluster.summary().verdict), (reply, verdict));
    }
}

#[test]
fn an_entry_without_its_request_or_its_replica_makes_the_run_inconclusive() {
    for timeline in [
        r#"{ "when": { "command": "INCRBY" }, "lose-reply": true }"#,
        r#"{ "when": { "command": "INCR", "host": "other" }, "lose-reply": true }"#,
        r#"{ "at": "0s", "crash": "n4" }, { "when": { "command": "INCR" }, "lose-write": true }"#,
        r#"{ "at": "0s", "crash": "n4" }, { "when": { "command": "INCR" }, "failover": "it" }"#,
    ] {
        let mut client = Client::new(timeline, None);
        assert_eq!(
            (&*client.ask("n1", "INCR b"), client.cluster.summary().verdict),
            ("1", Verdict::Vacuous),
            "{timeline}"
        );
    }
}

#[test]
fn entries_that_cannot_act_as_written_are_refused() {
    for (entry, cause) in [
        (r#"{ "at": "1s", "lose-reply": true }"#, "needs a request"),
        (r#"{ "at": "1s", "crash": "host-of:it" }"#, "no request triggers"),
        (r#"{ "when": { "command": "GET" }, "power-off": "host-of:it" }"#, "expected a node"),
        (
            r#"{ "when": { "command": "SET", "moment": "after" }, "lose-write": true }"#,
            "just before the reply",
        ),
        (r#"{ "when": { "command": "SET" }, "after": "1s", "lose-reply": true }"#, "just before the reply"),
        (r#"{ "when": { "command": "SET", "within": "1s" }, "crash": "it" }"#, "cannot be combined"),
        (r#"{ "when": { "command": " " }, "crash": "it" }"#, "is empty"),
        (r#"{ "when": { "states": ["cluster-ok"], "nth": 2 }, "crash": "n1" }"#, "\"nth\" needs"),
        (r#"{ "when": { "command": "SET" }, "move-slot": true, "for": "1s" }"#, "half move"),
    ] {
        assert!(parse(entry).is_err_and(|error| error.contains(cause)), "{entry}");
    }
}

#[test]
fn an_action_that_is_false_gets_advice() {
    let error = parse(r#"{ "when": { "command": "INCR" }, "lose-reply": false }"#).unwrap_err();
    assert!(error.contains("can only be true") && error.contains("remove its whole entry"), "{error}");
}
