//! Do slots move whole between nodes of Valkey 9 as between real ones, and does nothing get lost on the way?
//!
//! The order of the steps, the states and all texts were compared with a running 9.1.2.

use rcsim_observe::{Event, LossCause, Summary};
use rcsim_runner::Options;

use crate::versions::ask;

/// Two masters with a replica each, and clients that write all the time, while `timeline` acts.
fn run(timeline: &str, until: &str) -> Summary {
    let text = format!(
        r#"{{ "name": "a check", "process": {{ "save-per-key": "2ms" }},
            "cluster": {{ "masters": 3, "replicas": 1, "version": "valkey-9.1",
                          "settings": {{ "cluster-node-timeout": "2s" }} }},
            "clients": [ {{ "name": "c1", "keys": 2000, "rate": "1000/s" }} ],
            "timeline": [ {timeline} ], "until": "{until}" }}"#
    );
    rcsim_runner::run(&crate::committed::parse(&text, "check"), &Options::seeded(3))
}

fn move_to(target: &str) -> String {
    let argv = format!("CLUSTER MIGRATESLOTS SLOTSRANGE 0 4000 NODE id-of:{target}");
    ask("5s", "n1", &argv, r#""OK""#)
}

/// The stages and failures that a place told, in order.
pub(crate) fn told(summary: &Summary, place: u32) -> Vec<&'static str> {
    let here = summary.records.iter().filter(|record| record.place.is_some_and(|it| it.0 == place));
    let word = |event: &Event| match event {
        Event::SlotMigration { stage, .. } => Some(stage.word()),
        Event::SlotMigrationFailed { why, .. } => Some(why.word()),
        _ => None,
    };
    here.filter_map(|record| word(&record.event)).collect()
}

fn lost(summary: &Summary, cause: LossCause) -> usize {
    summary.losses.iter().filter(|loss| loss.cause == cause).count()
}

fn assert_sound(summary: &Summary) {
    let findings: Vec<_> = summary.findings.iter().map(|finding| (&finding.id, &finding.text)).collect();
    assert!(findings.is_empty(), "{findings:#?}");
}

#[test]
#[ignore = "slow"]
fn dv_58_slots_move_whole_under_writes_and_nothing_is_lost() {
    let summary = run(&move_to("n2"), "20s");
    assert_sound(&summary);
    assert!(summary.losses.is_empty());
    assert_eq!(told(&summary, 0), ["started", "streaming", "paused", "granted", "succeeded"]);
    assert_eq!(told(&summary, 1), ["started", "succeeded"]);
    // The replica of the target watches, and that of the source hears nothing.
    assert_eq!(
        (told(&summary, 4).as_slice(), told(&summary, 3).len()),
        (["started", "succeeded"].as_slice(), 0)
    );
}

#[test]
#[ignore = "slow"]
fn dv_59_whichever_end_dies_in_the_middle_the_slots_stay_with_their_shard() {
    for (victim, other, why) in [("n2", 0, "connection-lost"), ("n1", 1, "connection-lost")] {
        let crash = format!(r#"{}, {{ "at": "5600ms", "crash": "{victim}" }}"#, move_to("n2"));
        let summary = run(&crash, "25s");
        assert_sound(&summary);
        assert_eq!(told(&summary, other).last(), Some(&why), "{victim}");
        // A crash may lose what had not reached the replica, but the move loses nothing.
        assert_eq!(lost(&summary, LossCause::ReplicationWindow), summary.losses.len(), "{victim}");
    }
}

#[test]
#[ignore = "slow"]
fn dv_59_a_replica_that_takes_over_from_the_target_deletes_what_had_come() {
    let crash = format!(r#"{}, {{ "at": "5600ms", "crash": "n2" }}"#, move_to("n2"));
    let summary = run(&crash, "25s");
    assert_eq!(told(&summary, 4), ["started", "role-changed"]);
}

#[test]
#[ignore = "slow"]
fn dv_59_a_target_that_cannot_tell_that_it_has_the_slots_costs_writes() {
    // The source lets the target take the slots, and hears no more of it: when its pause is over it serves them again.
    let cut = r#"{ "when": { "event": "slot-migration", "node": "n1", "nth": 4 },
                   "partition": [["n2", "n5"], ["*"]], "for": "14s" }"#;
    let summary = run(&format!("{}, {cut}", move_to("n2")), "50s");
    assert_eq!(told(&summary, 0).last(), Some(&"unconfirmed"));
    assert!(lost(&summary, LossCause::UnconfirmedMove) > 0, "{:?}", summary.losses.first());
    assert_eq!(lost(&summary, LossCause::CleanMigration) + lost(&summary, LossCause::Unknown), 0);
}

#[test]
fn dv_61_errors_have_the_words_of_valkey() {
    let error = |text: &str| format!(r#"{{ "error": "ERR {text}" }}"#);
    let timeline = [
        ask("2s", "n1", "CLUSTER MIGRATESLOTS SLOTSRANGE 0", &error("No end slot for final slot range")),
        ask(
            "2s",
            "n1",
            "CLUSTER MIGRATESLOTS SLOTSRANGE 5 1 NODE id-of:n2",
            &error("Start slot number 5 is greater than end slot number 1."),
        ),
        ask(
            "2s",
            "n1",
            "CLUSTER MIGRATESLOTS SLOTSRANGE 9000 9001 NODE id-of:n2",
            &error("Slots are not served by this node."),
        ),
        ask(
            "2s",
            "n1",
            "CLUSTER MIGRATESLOTS SLOTSRANGE 0 1 0 2 NODE id-of:n2",
            &error("Slot range 0-2 overlaps with previous range 0-1."),
        ),
        ask(
            "2s",
            "n1",
            "CLUSTER MIGRATESLOTS SLOTSRANGE 0 1 NODE id-of:n1",
            &error("Target node can not be this node."),
        ),
        ask(
            "2s",
            "n4",
            "CLUSTER MIGRATESLOTS SLOTSRANGE 0 1 NODE id-of:n2",
            &error("Slot migration can only be used on primary nodes."),
        ),
        ask("2s", "n1", "CLUSTER CANCELSLOTMIGRATIONS", &error("No migrations ongoing")),
        move_to("n2"),
        ask(
            "5100ms",
            "n1",
            "CLUSTER MIGRATESLOTS SLOTSRANGE 50 120 NODE id-of:n3",
            &error("I am already migrating slot 50."),
        ),
        ask("5100ms", "n1", "CLUSTER SETSLOT 60 STABLE", &error("Slot export in progress.")),
        ask("5100ms", "n2", "CLUSTER SETSLOT 60 STABLE", &error("Slot import in progress.")),
        ask("5200ms", "n1", "CLUSTER CANCELSLOTMIGRATIONS", r#""OK""#),
        // A replica refuses, and the source hears it only then.
        ask("6s", "n1", "CLUSTER MIGRATESLOTS SLOTSRANGE 0 1 NODE id-of:n5", r#""OK""#),
    ];
    let summary = run(&timeline.join(", "), "8s");
    assert_sound(&summary);
    assert_eq!(told(&summary, 0), ["started", "cancelled", "started", "refused"]);
}

#[test]
#[ignore = "slow"]
fn dv_58_a_paused_target_takes_the_slots_only_after_the_pause() {
    for pause_at in ["4900ms", "5200ms"] {
        let pause = ask(pause_at, "n2", "CLIENT PAUSE 4000 WRITE", r#""OK""#);
        let summary = run(&format!("{}, {pause}", move_to("n2")), "12s");
        assert_sound(&summary);
        let moved = summary.records.iter().find(|record| matches!(record.event, Event::SlotsMoved { .. }));
        assert!(moved.is_some_and(|record| record.at_ns > 8_900_000_000), "{pause_at}: {moved:?}");
    }
}

#[test]
fn dv_59_a_cancellation_after_the_grant_costs_writes() {
    let late = r#"{ "at": "4s", "network": { "between": ["n1", "*"], "latency": "900ms", "messages": "pong" }, "for": "5s" }"#;
    let cancel = r#"{ "when": { "event": "slots-moved" }, "after": "10ms",
                      "command": { "node": "n1", "argv": ["CLUSTER", "CANCELSLOTMIGRATIONS"] }, "reply": "OK" }"#;
    let summary = run(&format!("{late}, {}, {cancel}", move_to("n2")), "12s");
    assert_sound(&summary);
    assert!(lost(&summary, LossCause::UnconfirmedMove) > 0);
}
