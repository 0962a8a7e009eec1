//! Does a master of Redis 8 get slots whole as a real one does, and does nothing get lost on the way?
//!
//! `tests/data/golden/redis-8.6.3` has what a real 8.6.3 answered. Rules: DV-60, DV-61.

use rcsim::Simulation;
use rcsim_observe::{Event, Summary, Verdict};
use rcsim_protocol::{Reply, RespVersion};
use rcsim_runner::Options;
use rcsim_scenario::Span;

use crate::repository::read;
use crate::slot_migrations::told;

/// The ids of the transcript, and their nodes here.
const CAST: [(&str, &str); 6] = [
    ("f09e8aa70bb5782e1d2547b018ed1ddead711682", "n1"),
    ("818b47838bbcb9f3a87e0e7f9d7b07b63ffcaa7e", "n2"),
    ("40dfbddfbdde1741dac1b195c7f05e1509f05377", "n3"),
    ("284c1424a63991215515a503c8b06113c6e37f64", "n4"),
    ("826816c78ef325c26142ae26d0b24ae17bfb57d1", "n5"),
    ("b0618bcf6b586e6a75bcb80ccfabf6e60f2a2f2e", "n6"),
];

/// The transcript's tasks, in its order.
const TASKS: [&str; 2] =
    ["9782288ff715808efb375d6f5534bbb8f954d3cf", "87411a8dac094ec9a63908ff500e797bfd4e1c8d"];

/// Where the lines of CLUSTER MIGRATION STATUS have the state of the first task.
const STATE: usize = 13;

/// A cluster of three masters with a replica each.
struct TranscriptCluster {
    cluster: Simulation,
    /// An id of the transcript, the one here, and a name for both.
    ids: Vec<(String, String, String)>,
}

impl TranscriptCluster {
    fn new() -> TranscriptCluster {
        let text = r#"{ "name": "a check", "until": "1h", "cluster": {
            "masters": 3, "replicas": 1, "version": "redis-8",
            "nodes": [{ "name": "n1", "slots": "0-5462" }, { "name": "n2", "slots": "5463-10922" }] } }"#;
        let mut cluster = Simulation::from_scenario(&rcsim::parse(text).expect("a scenario"), 1);
        cluster.run_for(Span::from_secs(5));
        let mut stage = TranscriptCluster { cluster, ids: Vec::new() };
        for (theirs, name) in CAST {
            let ours = lines(&stage.reply(name, "CLUSTER MYID")).concat();
            stage.ids.push((theirs.to_owned(), ours, name.to_owned()));
        }
        stage
    }

    fn reply(&mut self, node: &str, command: &str) -> Reply {
        let reply = self.cluster.command(node, command.split(' ')).expect("the node is there");
        reply.expect("it answers").as_received(RespVersion::Resp2)
    }

    /// Lets time pass until the newest task is as far as that of the transcript was.
    fn wait_for(&mut self, state: &str) {
        for _ in 0..20_000 {
            let reply = lines(&self.reply("n2", "CLUSTER MIGRATION STATUS ALL"));
            if reply.get(STATE).is_some_and(|line| line.trim() == state) {
                return;
            }
            self.cluster.run_for(Span::from_micros(50));
        }
        panic!("no task came to {state}");
    }

    /// Names for ids; no times, epochs, addresses and counts of messages, for those are of another life.
    fn comparable(&self, command: &str, lines: &[String]) -> Vec<String> {
        let is_time =
            |word: &str| word.trim_start_matches(':').parse().is_ok_and(|it: i64| it > 1_000_000_000_000);
        let word = |word: &str| match word {
            word if word.contains('@') => "address".to_owned(),
            word if is_time(word) => "time".to_owned(),
            word => word.to_owned(),
        };
        let of_this_life = |line: &&String| !line.contains("_stats_messages_") && !line.contains("_epoch:");
        let mut comparable: Vec<String> = Vec::new();
        for line in lines.iter().filter(of_this_life) {
            let named = |line: String, (theirs, ours, name): &(String, String, String)| {
                line.replace(theirs, name).replace(ours, name)
            };
            let mut words: Vec<String> =
                self.ids.iter().fold(line.clone(), named).split(' ').map(word).collect();
            if command == "CLUSTER NODES" {
                // Ping, pong and epoch.
                words.drain(4..7);
            }
            let is_pause = comparable.last().is_some_and(|line| line.trim() == "write_pause_ms");
            comparable.push(if is_pause { "a pause".to_owned() } else { words.join(" ") });
        }
        if command == "CLUSTER NODES" {
            comparable.sort();
        }
        comparable
    }
}

/// A reply as the transcript has it.
fn lines(reply: &Reply) -> Vec<String> {
    match reply {
        Reply::Array(items) => {
            let count = items.len();
            let items = items.iter().flat_map(lines).map(|line| format!("  {line}"));
            std::iter::once(format!("*{count}")).chain(items).collect()
        }
        Reply::Integer(number) => vec![format!(":{number}")],
        Reply::Error(text) => vec![format!("-{text}")],
        Reply::Bulk(bytes) => {
            let text = String::from_utf8_lossy(bytes).replace("\r\n", "\n");
            text.trim_end().split('\n').map(str::to_owned).collect()
        }
        other => vec![other.to_string()],
    }
}

#[test]
fn dv_60_every_reply_is_that_of_a_real_master() {
    let transcript = read("tests/data/golden/redis-8.6.3/atomic_migration.txt");
    let mut stage = TranscriptCluster::new();
    let mut compared = 0;
    let mut tasks = TASKS.into_iter();
    let mut transcript = transcript.lines().peekable();
    while let Some(line) = transcript.next() {
        if line.starts_with("# owner changed") {
            stage.cluster.run_for(Span::from_secs(1));
        }
        let Some((asked, command)) = line.strip_prefix('[').and_then(|line| line.split_once("]> ")) else {
            continue;
        };
        let is_reply = |line: &&str| !line.starts_with(['[', '#']) && !line.is_empty();
        let theirs: Vec<String> =
            std::iter::from_fn(|| transcript.next_if(is_reply)).map(str::to_owned).collect();
        match theirs.get(STATE) {
            Some(state) if command.contains("STATUS") => stage.wait_for(state.trim()),
            _ if command.contains(&format!("CANCEL ID {}", TASKS[1])) => stage.wait_for("handshake-reply"),
            _ => {}
        }
        let here =
            stage.ids.iter().fold(command.to_owned(), |it, (theirs, ours, _)| it.replace(theirs, ours));
        let ours = lines(&stage.reply(if asked == "source" { "n1" } else { "n2" }, &here));
        if command.contains("IMPORT") && ours[0].len() == TASKS[0].len() {
            let task = tasks.next().expect("a task of the transcript");
            stage.ids.push((task.to_owned(), ours[0].clone(), format!("task of {command}")));
        }
        let [ours, theirs] = [ours, theirs].map(|lines| stage.comparable(command, &lines));
        assert_eq!(ours, theirs, "{asked}: {command}");
        compared += 1;
    }
    assert_eq!(compared, 24, "every command is there");
}

/// Three masters with a replica each, and clients that write all the time, while slots of n1 come to n2.
fn run(timeline: &str, until: &str) -> Summary {
    let text = format!(
        r#"{{ "name": "a check", "process": {{ "save-per-key": "2ms" }},
            "cluster": {{ "masters": 3, "replicas": 1, "version": "redis-8",
                          "settings": {{ "cluster-node-timeout": "2s" }} }},
            "clients": [ {{ "name": "c1", "keys": 2000, "rate": "1000/s" }} ],
            "timeline": [
              {{ "at": "5s", "command": {{ "node": "n2", "argv": ["CLUSTER", "MIGRATION", "IMPORT", "0", "4000"] }} }}
              {timeline}
            ], "until": "{until}" }}"#
    );
    let summary = rcsim_runner::run(&crate::committed::parse(&text, "check"), &Options::seeded(3));
    let findings: Vec<_> = summary.findings.iter().map(|finding| (&finding.id, &finding.text)).collect();
    assert!(findings.is_empty(), "{findings:#?}");
    summary
}

const SOURCE: [&str; 5] = ["started", "streaming", "paused", "granted", "succeeded"];

#[test]
#[ignore = "slow"]
fn dv_60_slots_come_whole_under_writes_and_nothing_is_lost() {
    let summary = run("", "20s");
    assert!(summary.losses.is_empty());
    assert_eq!(
        (told(&summary, 0).as_slice(), told(&summary, 1).as_slice()),
        (&SOURCE[..], &["started", "succeeded"][..])
    );
    assert_eq!(told(&summary, 4), ["started", "succeeded"], "the replica of the target watches");
}

#[test]
#[ignore = "slow"]
fn dv_60_a_task_is_tried_again_until_it_is_cancelled_at_the_target() {
    let cancel = |at: &str, node: &str| {
        format!(
            r#", {{ "at": "{at}", "command": {{ "node": "{node}", "argv": ["CLUSTER", "MIGRATION", "CANCEL", "ALL"] }}, "reply": "1" }}"#
        )
    };
    let summary = run(&cancel("5200ms", "n1"), "20s");
    assert_eq!(told(&summary, 0), [&["started", "cancelled"], &SOURCE[..]].concat());
    assert_eq!(told(&summary, 1), ["started", "connection-lost", "started", "succeeded"]);
    assert!(summary.losses.is_empty());
    let summary = run(&cancel("5200ms", "n2"), "20s");
    assert_eq!(
        (told(&summary, 0).last(), told(&summary, 1).last()),
        (Some(&"connection-lost"), Some(&"cancelled"))
    );
    assert!(summary.losses.is_empty());
}

#[test]
#[ignore = "slow"]
fn dv_61_a_failover_of_the_source_ends_the_task() {
    let summary = run(r#", { "at": "5200ms", "crash": "n1" }"#, "25s");
    assert_eq!(told(&summary, 1).last(), Some(&"owner-changed"), "{:?}", told(&summary, 1));
}

#[test]
fn dv_60_a_pause_keeps_an_import_from_starting_and_cancels_one_that_runs() {
    let pause = |at: &str| {
        format!(
            r#", {{ "at": "{at}", "command": {{ "node": "n2", "argv": ["CLIENT", "PAUSE", "2000", "WRITE"] }} }}"#
        )
    };
    let summary = run(&pause("4900ms"), "10s");
    let moved = summary.records.iter().find(|record| matches!(record.event, Event::SlotsMoved { .. }));
    assert!(moved.is_some_and(|record| record.at_ns > 6_900_000_000), "{moved:?}");
    assert_eq!(told(&run(&pause("5200ms"), "10s"), 1), ["started", "cancelled"]);
}

#[test]
fn dv_60_a_node_runs_one_task_at_a_time() {
    let import = |node: &str, slot: &str, reply: &str| {
        format!(
            r#", {{ "at": "5200ms", "command": {{ "node": "{node}", "argv": ["CLUSTER", "MIGRATION", "IMPORT", "{slot}", "{slot}"] }} {reply} }}"#
        )
    };
    let refused = r#", "reply": "ERR another ASM task is already in progress""#;
    let summary = run(
        &[import("n1", "16000", refused), import("n2", "16000", refused), import("n3", "5000", "")].concat(),
        "10s",
    );
    assert_eq!(summary.verdict, Verdict::Passed);
    let third = told(&summary, 2);
    assert_eq!((&third[..2], third.last()), (&["started", "refused"][..], Some(&"succeeded")));
}

#[test]
fn dv_60_a_failed_import_gives_way_to_a_new_task() {
    let timeline = r#", { "at": "4s", "crash": "n1" },
        { "at": "5500ms", "command": { "node": "n2", "argv": ["CLUSTER", "MIGRATION", "IMPORT", "16000", "16000"] } }"#;
    let summary = run(timeline, "6s");
    let told = told(&summary, 1);
    assert!(told.ends_with(&["connect-failed", "cancelled", "started", "succeeded"]), "{told:?}");
}

#[test]
fn dv_60_a_source_with_a_higher_epoch_keeps_the_slots_and_their_keys() {
    let late = r#", { "at": "4s", "network": { "between": ["n1", "*"], "latency": "900ms", "messages": "pong" }, "for": "5s" },
        { "when": { "event": "slots-moved" }, "command": { "node": "n1", "argv": ["CLUSTER", "BUMPEPOCH"] } },
        { "at": "1s", "command": { "node": "n2", "argv": ["CLUSTER", "BUMPEPOCH"] } }"#;
    let summary = run(late, "12s");
    let has_dropped_keys = |place| {
        let mut here = summary.records.iter().filter(|record| record.place.is_some_and(|it| it.0 == place));
        here.any(|record| matches!(record.event, Event::KeysDropped { .. }))
    };
    assert_eq!([0, 1].map(has_dropped_keys), [false, true]);
}
