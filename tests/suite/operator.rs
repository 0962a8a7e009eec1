//! Transcripts of `redis-cli` and `valkey-cli`, replayed inside the simulation.
//!
//! Each line that was typed runs as a program against simulated nodes, from the state that the real ones were in; what it
//! prints has to be equal, line by line, and so has its exit status. Ids and addresses become names. The order in which a
//! node lists the others is chance, in both worlds: where redis-cli goes through nodes, lines are sorted.

mod failover;
mod same;
mod stage;
mod versions;

use rcsim::prelude::*;
use rcsim_client::operator::{redis_cli, redis_cli_at_terminal};

use crate::recorded::{CAST, CastMember, TranscriptPiece, transcript};
use stage::{Stage, said, split};

/// The order that matters in most transcripts.
const MASTERS: &[&[&str]] = &[&["n2", "n3"]];

#[test]
fn cl_20_a_whole_cluster_is_checked() {
    let mut stage = Stage::formed(&CAST[..6], MASTERS);
    transcript("04_check_info").iter().for_each(|piece| stage.play(piece));
    assert_eq!(stage.compared, 4);
}

/// Where transcript 00 was taken.
const ALONE: [CastMember; 1] = [(22206, "4cb0da76efe03a32f411536011148f4fb5aec017", "n1")];

#[test]
fn cm_a_node_that_is_in_no_cluster_prints_what_a_real_one_does() {
    let mut stage = Stage::bare(&ALONE);
    // The file is compared in the tests of the node.
    let transcript = transcript("00_node_before_cluster");
    transcript.iter().filter(|piece| piece.asks_for("redis-cli")).for_each(|piece| stage.play(piece));
    assert_eq!(stage.compared, 11);
}

#[test]
fn cm_reading_commands_print_what_they_print_for_a_real_cluster() {
    let mut stage = Stage::created(&CAST[..6], MASTERS);
    // The bytes of replies are compared in `conformance`, and files in the tests of the node.
    let transcript = transcript("05_cluster_cmds");
    transcript.iter().filter(|piece| piece.asks_for("redis-cli")).for_each(|piece| stage.play(piece));
    assert_eq!(stage.compared, 21);
}

#[test]
fn el_a_failover_shows_as_it_does_between_real_nodes() {
    let mut stage = Stage::formed(&CAST[..6], MASTERS);
    for (slot, from, to) in [("5461", "n2", "n1"), ("6827", "n2", "n3"), ("11826", "n3", "n2")] {
        stage.give_slot(slot, from, to);
    }
    stage.fill(&[("n1", 114), ("n2", 53), ("n3", 108)]);
    for piece in &transcript("11_nodesconf_failover") {
        match piece {
            piece if piece.is_remark("# kill -9") => {
                stage.cluster.crash("n2").expect("there is such a node");
                stage.cluster.run_for(Span::from_secs(10));
            }
            piece if piece.is_remark("# restart") => {
                stage.cluster.restart("n2").expect("it is down");
                stage.cluster.run_for(Span::from_secs(5));
            }
            // Files are compared in the tests of the node.
            piece if piece.asks_for("redis-cli") => stage.play(piece),
            _ => {}
        }
    }
    assert_eq!(stage.compared, 8);
}

/// Where transcript 17 was taken.
const WITHOUT_DEBUG: [CastMember; 3] = [
    (41021, "e505e310908205ff051dabe8c6b5489a06e8352f", "n1"),
    (41022, "cbafd190380e69b6767bb8a1727cf5720443e1a6", "n2"),
    (41023, "734ce3d925b906967884c080d8a507c6ca3ccd39", "n3"),
];

#[test]
fn cl_27_values_cannot_be_compared_where_debug_is_not_allowed() {
    let cluster = r#""masters": 3, "replicas": 0, "settings": { "cluster-node-timeout": "2s" }"#;
    let mut stage = Stage::with_settings(&WITHOUT_DEBUG, cluster, 1);
    for piece in &transcript("17_without_debug") {
        match piece {
            TranscriptPiece::At { .. } => stage.play(piece),
            piece => stage.play_later(piece),
        }
    }
    assert_eq!(stage.compared, 4);
}

/// What redis-cli printed, into a pipe and at a terminal, until it was killed.
const HEARD: [(&str, &str); 2] = [
    ("SUBSCRIBE a b", "subscribe\na\n1\nsubscribe\nb\n2\nmessage\na\nhello\n"),
    (
        "--no-raw SUBSCRIBE a",
        "Reading messages... (press Ctrl-C to quit)\n1) \"subscribe\"\n2) \"a\"\n3) (integer) 1\n1) \"message\"\n2) \
         \"a\"\n3) \"hello\"\n",
    ),
];

#[test]
#[ignore = "slow"]
fn a_subscriber_stays_and_prints_what_comes_until_its_connection_breaks() {
    for (line, heard) in HEARD {
        let mut stage = Stage::formed(&CAST[..6], &[]);
        let program = redis_cli(&split(&format!("-h n1 {line}")));
        stage.cluster.start_program("listener", line, program);
        stage.cluster.run_for(Span::from_secs(1));
        assert_eq!(said(&mut stage.cluster, "n1", "PUBLISH a hello"), Reply::Integer(1));
        stage.cluster.run_for(Span::from_secs(600));
        let run = stage.cluster.programs().last().expect("it has begun").clone();
        assert_eq!((run.shown().as_str(), run.ended.is_none()), (heard, true), "{line}");
        said(&mut stage.cluster, "n1", "CLIENT KILL TYPE pubsub");
        stage.cluster.run_for(Span::from_secs(1));
        let run = stage.cluster.programs().last().expect("it has begun").clone();
        assert_eq!(run.shown(), format!("{heard}Error: Server closed the connection\n"), "{line}");
        assert_eq!(run.ended.map(|end| end.status), Some(1), "{line}");
    }
}

#[test]
fn a_subscribed_session_comes_back_from_an_error_only() {
    let mut stage = Stage::formed(&CAST[..6], &[]);
    let typed = ["SUBSCRIBE", "PING", "SUBSCRIBE a", "PING"].map(str::to_owned);
    stage.cluster.start_program("session", "session", redis_cli_at_terminal(&split("-h n1"), &typed));
    stage.cluster.run_for(Span::from_secs(60));
    let run = stage.cluster.programs().last().expect("it has begun").clone();
    let prompt = "n1:6379> ";
    let reading = "Reading messages... (press Ctrl-C to quit)\n";
    let error = "(error) ERR wrong number of arguments for 'subscribe' command\n";
    let expected = format!(
        "{prompt}SUBSCRIBE\n{reading}{error}{prompt}PING\nPONG\n{prompt}SUBSCRIBE a\n{reading}1) \"subscribe\"\n2) \
         \"a\"\n3) (integer) 1\n"
    );
    assert_eq!((run.shown(), run.ended.is_none()), (expected, true));
}

#[test]
fn cl_3_what_create_refuses() {
    let mut stage = Stage::new(&CAST[..6], r#""masters": 6, "replicas": 0, "formed": false"#, 1);
    transcript("01_create_errors").iter().take(5).for_each(|piece| stage.play(piece));
    assert_eq!(stage.compared, 5);
}

#[test]
fn cl_9_to_18_a_cluster_is_created() {
    let mut stage = Stage::new(&CAST[..6], r#""masters": 6, "replicas": 0, "formed": false"#, 1);
    for piece in transcript("02_create").iter().chain(&transcript("03_create_again_on_existing")) {
        let TranscriptPiece::Shell { line, output } = piece else { continue };
        let line = stage.translated(line.strip_prefix("redis-cli ").expect("it is redis-cli"));
        let run = stage.run(&line, &[]);
        let comparable = |text: &str| {
            let items = stage.comparable(text).into_iter();
            // Here every node has a host of its own, and nothing is left to chance.
            let items =
                items.filter(|item| !item.contains("anti-affinity") && !item.contains("in the same host"));
            let items = items.filter(|item| !item.trim_matches('.').is_empty()).map(without_master);
            items.collect::<Vec<_>>().join("\n")
        };
        assert_eq!(comparable(&run.shown()), comparable(&output.text), "{line}");
        assert_eq!(run.ended.map(|end| end.status), output.status);
        stage.cluster.run_for(Span::from_secs(3));
    }
}

/// A node, without the master that it replicates.
fn without_master(item: String) -> String {
    item.split("   replicates ").next().unwrap_or_default().trim_end().to_owned()
}

#[test]
#[ignore = "slow"]
fn cl_23_a_move_that_stopped_half_way_is_mended() {
    let transcript = transcript("08_interrupted_migration_fix");
    let (last, before) = transcript.split_last().expect("it is not empty");
    let play = |mut stage: Stage| {
        stage.give_slot("11826", "n3", "n2");
        stage.set_keys(&[("n1", "k2 k3"), ("n2", "k0 k4 k8 k13"), ("n3", "k1")]);
        for piece in before {
            match piece {
                TranscriptPiece::Remark(text) if text.contains("case 2") => stage.asked = "n3",
                TranscriptPiece::Remark(text) if text.contains("case 3") => stage.asked = "n1",
                // The transcript does not name the node, but the command identifies it.
                TranscriptPiece::Wire { command, .. } if command.contains("SETSLOT 5 IMPORTING") => {
                    stage.asked = "n2"
                }
                TranscriptPiece::Wire { command, .. } if command.contains("SETSLOT 5 MIGRATING") => {
                    stage.asked = "n1"
                }
                TranscriptPiece::Wire { command, reply } if command.contains("COUNTKEYS") => {
                    stage.asked = if *reply == Reply::Integer(0) { "n2" } else { "n1" };
                }
                _ => {}
            }
            stage.play_later(piece);
        }
        stage
    };
    // A slot without keys is covered by any node; here it has to be the same one.
    let is_covered = |stage: &mut Stage| said(&mut stage.cluster, "n1", "SET {41432}x v") == Reply::ok();
    let stages = Stage::all_formed(&CAST[..6], MASTERS).map(play);
    let mut stage =
        stages.take(20).find_map(|mut stage| is_covered(&mut stage).then_some(stage)).expect("one in three");
    said(&mut stage.cluster, "n1", "DEL {41432}x");
    stage.play(last);
    assert_eq!(stage.compared, 13);
}

#[test]
#[ignore = "slow"]
fn cl_31_to_42_slots_and_nodes_come_and_go() {
    let mut stage = Stage::formed(&CAST, &[&["n4", "n2", "n3"], &["n4", "n5"], &["n4", "n6"]]);
    stage.give_slot("11826", "n3", "n2");
    let keys: Vec<String> = (0..10).map(|number| format!("{{t69068}}{number}")).collect();
    stage.set_keys(&[("n1", &keys.join(" "))]);
    // How many keys there are was changed in between.
    stage.hides_keys = true;
    let transcript = transcript("09_reshard_rebalance_addnode");
    let play_settled = |stage: &mut Stage, pieces: &[TranscriptPiece]| {
        pieces.iter().filter(|piece| !piece.asks_for("DBSIZE")).for_each(|piece| stage.play_later(piece));
    };
    let is_at_once = |piece: &TranscriptPiece| piece.is_remark("# reshard started immediately");
    let remark = transcript.iter().position(is_at_once).expect("it is in there");
    play_settled(&mut stage, &transcript[..remark - 1]);
    // The last reshard, and the one that comes before replicas have heard the end of it.
    stage.cluster.run_for(Span::from_secs(3));
    stage.delay_what_replicas_hear();
    stage.play(&transcript[remark - 1]);
    stage.play(&transcript[remark + 1]);
    stage.cluster.heal();
    play_settled(&mut stage, &transcript[remark + 2..]);
    assert_eq!(stage.compared, 43);
}

/// Where transcript 15 was taken.
const FIXED: [CastMember; 6] = [
    (31000, "181444bd2fae2c3634b8116e8f62f30ed591d1aa", "n1"),
    (31001, "7c98a64ccf4c3ca1299b04e4fba784a1aeefe2c3", "n2"),
    (31002, "678d616e84788bb26c111d8fb1dae7bdb1ece69a", "n3"),
    (31003, "1f1e077cb4e7332459bec98a16518af1a3f8a114", "n4"),
    (31004, "331ea97e1c6575fe7f0fbcfd91aacf2da8bb8f2e", "n5"),
    (31005, "17f279b8cc49522bac1ad25d31b99b107b75289f", "n6"),
];

#[test]
#[ignore = "slow"]
fn cl_23_to_26_every_repair_is_that_of_a_real_redis_cli() {
    let mut stage = Stage::formed(&FIXED, MASTERS);
    let transcript = transcript("15_fix_cases");
    // The first piece created the cluster.
    let last = "# uncovered slots with keys";
    for piece in transcript[1..].iter().take_while(|piece| !piece.is_remark(last)) {
        match piece {
            TranscriptPiece::At { .. } => stage.play(piece),
            piece => stage.play_later(piece),
        }
    }
    assert_eq!(stage.compared, 20);
    // Chance covered slots without keys. In the transcript it was always the same node.
    for slot in ["100", "101", "102", "104"] {
        for node in ["n1", "n2", "n3"] {
            let command = format!("CLUSTER SETSLOT {slot} NODE id-of:n1");
            assert_eq!(said(&mut stage.cluster, node, &command), Reply::ok());
        }
    }
    said(&mut stage.cluster, "n1", "CLUSTER BUMPEPOCH");
    stage.cluster.run_for(Span::from_secs(3));
    for piece in transcript.iter().skip_while(|piece| !piece.is_remark(last)) {
        match piece {
            TranscriptPiece::Shell { .. } => stage.play_later(piece),
            piece => stage.play(piece),
        }
    }
    assert_eq!(stage.compared, 22);
}

/// Where transcript 16 was taken.
const SERVED: [CastMember; 8] = [
    (31000, "511396b9ceabb8c99054d88a6456851878561f6e", "n1"),
    (31001, "3d5f6ffbcd8341509d9b3a3ab8427978db68c6b5", "n2"),
    (31002, "415bd9f0779f3006f4ec92822eb769a828412491", "n3"),
    (31003, "5c0e42d52a672e557ebaa3bb3c2157504c2ddcdc", "n6"),
    (31004, "eadedd077c343c0c7a19a463a954d162aead3822", "n5"),
    (31005, "ae0ec5238cd25ac70f9a75c2ff44eab9798a389a", "e1"),
    (31006, "46e8ba72cee8407a31ac48855f9fce65fe8bd6d1", "n4"),
    (31007, "9757dca6db7821938b5600800002153f797a1207", "e2"),
];

#[test]
#[ignore = "slow"]
fn cl_38_to_42_members_and_sessions_are_those_of_a_real_redis_cli() {
    let mut stages = Stage::all_with_file(&SERVED, "writable", MASTERS);
    let mut stage = stages.next().expect("the order of a table is chance");
    // The first piece created the cluster, in which the first master got a second replica.
    let join = "--cluster add-node e1:6379 n1:6379 --cluster-slave --cluster-master-id";
    let run = stage.run(&format!("{join} {}", stage.cast[0].our_id.clone()), &[]);
    assert_eq!(run.ended.map(|end| end.status), Some(0), "{}", run.shown());
    let mut is_down = false;
    for piece in &transcript("16_members_and_sessions")[1..] {
        match piece {
            TranscriptPiece::At { command, .. } if command == "DEBUG SLEEP 0" => {
                stage.cluster.crash("n2").expect("there is such a node");
                is_down = true;
            }
            TranscriptPiece::At { .. } => stage.play(piece),
            // Before others notice it.
            piece if is_down => stage.play(piece),
            piece => stage.play_later(piece),
        }
    }
    assert_eq!(stage.compared, 27);
}
