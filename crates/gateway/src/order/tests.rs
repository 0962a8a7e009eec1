//! Tests of how orders are parsed and printed.

use rcsim::internal::Internals;
use rcsim_scenario::{ActionKind, Span, State};

use super::*;
use crate::{Gateway, Pace, Situation, default_cluster};

fn gateway() -> Gateway {
    Gateway::open(&default_cluster(), 1, 0, Pace::on_demand()).expect("there are free ports")
}

#[test]
fn orders_are_told_from_commands() {
    let order = |words: &[&str]| Order::of(&Command::new(words));
    assert_eq!(order(&["GET", "a"]), None);
    assert_eq!(order(&["rcsim", "advance", "10s"]), Some(Ok(Order::Advance { length: Length::seconds(10) })));
    assert_eq!(order(&["RCSIM", "crash", "n1"]), order(&["RCSIM", " KILL n1 "]));
    assert!(matches!(order(&["RCSIM"]), Some(Err(Reply::Array(_)))));
}

#[test]
fn a_client_waits_for_events_and_states_by_name() {
    assert_eq!(
        Order::parse("UNTIL promoted"),
        Ok(Order::Until { goal: Goal::Event("promoted"), limit: None })
    );
    let Ok(Order::Until { goal, limit }) = Order::parse("until slots-covered within 2 min") else { panic!() };
    assert_eq!(
        (goal, limit.map(|it| it.span())),
        (Goal::State(State::SlotsCovered), Some(Span::from_secs(120)))
    );
}

#[test]
fn a_printed_order_means_the_same() {
    for line in [
        "crash n1 n2 for 5s",
        "cut from n1 n2 to n3 for 1s",
        "redis-cli -h n1 PING",
        "valkey-cli -h n1 PING",
        "failover n1 takeover",
        "rollout listed",
        "send n1,n2 CONFIG SET masterauth ''",
        "add-node replica-of n1",
        "seed any",
        "kill-connections n1 n2 rst",
        "drop-connections n1 n2 3",
        r"inject-reply n1 2 $4\r\na  b",
        "lose-reply * cart:",
        r#"{"rollout":"all","order":"listed","away":"1s"}"#,
        r#"{"when":{"command":"GET","key":"k","nth":2},"count":1,"reply":":1","only-open":true}"#,
        r#"{"crash":"it","when":{"command":"EXEC"},"lose-reply":true}"#,
        r#"{"sh":"/bin/redis-cli ping"}"#,
        "until end-of:Mine within 20min",
        "announce [::1]:7,8",
        "announce localhost",
        "nodes",
    ] {
        assert_eq!(Order::parse(line).expect(line).to_string(), line);
    }
}

#[test]
fn every_order_of_every_situation_can_be_read() {
    let gateway = gateway();
    let steps = Situation::all().iter().flat_map(|it| gateway.steps(it, "b").expect(it.name));
    for line in steps.flat_map(|step| step.orders) {
        assert_eq!(Order::parse(&line).expect(&line).to_string(), line);
    }
}

#[test]
fn every_later_action_is_an_order_without_a_row() {
    let mut gateway = gateway();
    for kind in
        ActionKind::ALL.into_iter().filter(|kind| *kind > ActionKind::Check && *kind != ActionKind::Exec)
    {
        let mut example: Value = serde_json::from_str(kind.help().example).expect("it is JSON");
        example.as_object_mut().expect("an entry").remove("at");
        gateway.order(&example.to_string()).expect("the example is valid");
        let ledger = gateway.simulation().last_fault().expect("it was added");
        let starts = usize::from(example["when"]["command"].is_null());
        assert_eq!((ledger.kind, ledger.executions.len()), (Some(kind), starts));
    }
}

#[test]
fn no_order_runs_a_program_of_the_machine() {
    for when in ["", r#", "when": { "event": "promoted" }"#, r#", "when": { "command": "GET" }"#] {
        let error = gateway().order(&format!(r#"{{ "exec": ["true"]{when} }}"#)).expect_err(when);
        assert!(error.to_string().contains("--allow-exec"), "{error}");
    }
}

#[test]
fn a_remark_is_told_from_output_that_looks_like_one() {
    let mut gateway = gateway();
    let mut remark = |order| gateway.order_for_remark(order).expect(order);
    assert_eq!(remark("resume n1").as_deref(), Some("nothing has changed: n1 runs already"));
    assert_eq!(remark(r#"{ "sh": "echo OK, but no", "id": "echo" }"#), None);
    assert_eq!(remark("until end-of:echo"), None);
}

#[test]
fn the_id_of_another_entry_does_not_hide_that_a_program_fails() {
    for other in [r#"{ "sh": "true", "id": "job-done" }"#, r#"{ "restart": "n4", "id": "job-restart" }"#] {
        let mut gateway = gateway();
        gateway.order(other).expect(other);
        let error = gateway.order(r#"{ "sh": "sleep 1; exit 3", "id": "job", "exit": 0 }"#).expect_err(other);
        assert!(error.to_string().contains("job exited with 3"), "{error}");
    }
}

#[test]
fn a_wrong_order_is_told_what_is_wrong() {
    for (line, why) in [
        ("until promotd", "did you mean \"promoted\""),
        (
            "until promoted 5s",
            "\"5s\" is not expected here; usage: UNTIL <event or state> [WITHIN <duration>]",
        ),
        ("until promoted within 5", "unit"),
        ("advance", "the duration is missing; usage: ADVANCE <duration>"),
        ("time n1", "usage: TIME"),
        ("failover n1 gently", "usage: failover <node> [force|takeover]"),
        ("add-node replica-of", "the node is missing"),
        ("send n1", "the command is missing"),
        ("move-slot 16384 n1", "slots are 0 to 16383"),
        ("move-slot 1 n1 halb", "\"halb\" is not expected here"),
        ("reshard n1 n2 70000", "too large"),
        ("{ \"crash\": ", "not JSON"),
        ("explode n1", "unknown order"),
    ] {
        let reply = Order::parse(line).expect_err(line).to_string();
        assert!(reply.contains(why), "{line}: {reply}");
    }
}

#[test]
fn the_manual_has_every_order() {
    let manual =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/serve/serve.md"));
    let manual = manual.expect("it is committed");
    for word in Change::ROWS.iter().map(|it| it.word).chain(Order::ROWS.iter().map(|it| it.word)) {
        let word = word.to_lowercase();
        assert!([' ', '`'].iter().any(|end| manual.contains(&format!("`{word}{end}"))), "{word}");
    }
}
