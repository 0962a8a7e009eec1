//! What an order that waits for a command has beyond a timeline entry.

use super::stage::Stage;

#[test]
fn until_counts_from_the_command_and_not_from_its_order() {
    let stage = Stage::new();
    stage.play(&["crash n2", "advance 5s", "lose-reply DECR", "until promoted within 1s"]);
    stage.play(&[r#"{ "when": { "command": "INCR" }, "crash": "it" }"#, "crash n3", "advance 5s"]);
    assert_eq!(stage.client("n1").ask("INCR b"), "1");
    stage.play(&["until promoted"]);
    assert!(stage.client("n4").has_info("role:master"));
}

#[test]
fn it_can_stand_where_an_entry_needs_a_name() {
    let stage = Stage::new();
    stage.assert_refused(r#"{ "when": { "command": "INCR" }, "rollout": "n77" }"#, "n77");
    stage.play(&[
        r#"{ "when": { "command": "DECR" }, "restart": "n2", "old-address-of": "it" }"#,
        r#"{ "when": { "command": "INCR" }, "rollout": "it" }"#,
    ]);
    let mut n1 = stage.client("n1");
    let mut n3 = stage.client("n3");
    assert_eq!(n3.ask("INCR a"), "1");
    stage.play(&["advance 2s"]);
    assert_eq!((n1.ask("PING").as_str(), n3.read_reply()), ("PONG", None));
}

#[test]
fn a_lost_reply_can_come_with_another_fault() {
    let stage = Stage::new();
    stage.play(&[r#"{ "when": { "command": "INCR" }, "lose-reply": true, "crash": "it" }"#]);
    assert_eq!(stage.client("n1").ask("INCR b"), "closed");
    stage.play(&["until promoted", "until cluster-ok"]);
    assert_eq!(stage.client("n4").ask("INCR b"), "2");
    assert!(stage.order("story").contains("executed twice"));
}
