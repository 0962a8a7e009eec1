//! Does the event loop of a simulated process turn as Redis' does? Compared with figures of a real 7.0.15.

use rcsim_observe::{Event, Summary};
use rcsim_runner::{Keep, Options};

use crate::committed::parse;

/// `text`: a scenario without its name.
fn run(text: &str, seed: u64) -> Summary {
    let text = text.replacen('{', r#"{ "name": "the event loop","#, 1);
    let options = Options { keep: Keep::All, ..Options::seeded(seed) };
    rcsim_runner::run(&parse(&text, "event-loop.json"), &options)
}

/// How many writes a single master answers in ten seconds, with this many clients that wait for each answer.
fn synced_writes(concurrency: u32) -> u64 {
    let text = format!(
        r#"{{ "cluster": {{ "version": "redis-7.0", "masters": 1, "replicas": 0, "settings": {{ "appendonly": "yes", "appendfsync": "always" }} }},
             "disk": {{ "fsync": "11ms" }}, "network": {{ "latency": "20us" }},
             "clients": [{{ "name": "c1", "pacing": "closed", "concurrency": {concurrency}, "reads": "0%", "timeout": "5s" }}],
             "until": "10s" }}"#
    );
    run(&text, 1).clients.ok
}

/// A disk with an fsync of 11 ms let a real server answer 88 writes a second to one client, and 1,034 to twenty.
#[test]
fn lp_6_one_fsync_is_for_all_replies_of_a_turn() {
    let one = synced_writes(1);
    let twenty = synced_writes(20);
    assert!((850..=920).contains(&one), "{one} writes in 10 s");
    assert!((880 * 10..=1_190 * 10).contains(&twenty), "{twenty} writes in 10 s");
}

/// Medians of FAIL and of the promotion of a real cluster at `hz 1`: 2.8 s and 3.9 s, instead of 1.4 s and 2.4 s.
#[test]
#[ignore = "slow"]
fn lp_8_a_timer_that_ticks_once_a_second_makes_everything_late() {
    let medians = |hz: u32| {
        let text = format!(
            r#"{{ "cluster": {{ "version": "redis-7.0", "settings": {{ "cluster-node-timeout": "1s", "hz": {hz} }} }},
                 "timeline": [{{ "at": "20s", "crash": "n1" }}], "until": "40s" }}"#
        );
        let mut failed = Vec::new();
        let mut promoted = Vec::new();
        for seed in 1..=40 {
            let run = run(&text, seed);
            let first = |wanted: fn(&Event) -> bool| {
                let record = run.records.iter().find(|record| wanted(&record.event));
                record.map_or(u64::MAX, |record| record.at_ns / 1_000_000 - 20_000)
            };
            failed.push(first(|event| matches!(event, Event::Fail { .. })));
            promoted.push(first(|event| matches!(event, Event::Promoted { .. })));
        }
        failed.sort_unstable();
        promoted.sort_unstable();
        (failed[20], promoted[20])
    };
    let (fail_10, promoted_10) = medians(10);
    let (fail_1, promoted_1) = medians(1);
    assert!((1_190..=1_610).contains(&fail_10), "FAIL after {fail_10} ms");
    assert!((2_040..=2_760).contains(&promoted_10), "promotion after {promoted_10} ms");
    assert!((2_380..=3_220).contains(&fail_1), "hz 1: FAIL after {fail_1} ms");
    assert!((3_315..=4_485).contains(&promoted_1), "hz 1: promotion after {promoted_1} ms");
}

/// In how many of ten runs a vote left before it was saved. `blocks` acts on the voter n1 right before it is asked.
fn early_votes(blocks: &str) -> usize {
    let text = format!(
        r#"{{ "cluster": {{ "version": "redis-7.0", "settings": {{ "cluster-node-timeout": "1s", "enable-debug-command": "yes" }} }},
             "timeline": [
               {{ "at": "10s", {blocks} }},
               {{ "at": "10100ms", "command": {{ "node": "n5", "argv": ["CLUSTER", "FAILOVER", "FORCE"] }} }}
             ], "until": "15s" }}"#
    );
    let is_early = |seed: &u64| {
        let run = run(&text, *seed);
        assert!(run.coverage.contains_key("election-won"), "n5 was not elected with seed {seed}");
        run.coverage.contains_key("vote-unsaved")
    };
    (1..=10).filter(is_early).count()
}

/// A quiet voter saves first; one that was blocked for longer than half the node timeout never does. Measured on real
/// servers: 0 of 220, and 14 of 14.
#[test]
#[ignore = "slow"]
fn lp_10_a_vote_leaves_before_it_is_saved_where_the_link_is_writable_already() {
    let sleep =
        |time: &str| format!(r#""command": {{ "node": "n1", "argv": ["DEBUG", "SLEEP", "{time}"] }}"#);
    assert_eq!((early_votes(&sleep("0")), early_votes(&sleep("0.7"))), (0, 10));
}

/// SIGCONT ends the poll in which a process was stopped, without a look at its sockets: its timer queues a PING for
/// every node, and the vote leaves with one of them.
#[test]
fn lp_11_the_timer_of_a_stopped_process_comes_before_its_sockets() {
    assert_eq!(early_votes(r#""pause": "n1", "for": "700ms""#), 10);
}
