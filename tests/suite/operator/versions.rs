//! Transcripts of the tools of all versions, replayed by nodes of these versions.
//!
//! The nodes run on one machine and have the ports of the transcript, as the real ones had. Ids are masked, and the order
//! of nodes; replicas find their masters by chance.

use rcsim::prelude::*;
use rcsim_protocol::Version;

use super::same::NOBODY;
use super::stage::Stage;
use crate::recorded::{CastMember, TranscriptPiece, transcript};
use crate::repository::read;

/// The folder of the transcripts, the version of the nodes, and that of the tool.
const RECORDED: [(&str, Version, Version); 5] = [
    ("redis-7.0.15", Version::Redis70, Version::Redis70),
    ("redis-8.6.3", Version::Redis8, Version::Redis8),
    ("valkey-8.1.1", Version::Valkey81, Version::Valkey81),
    ("valkey-9.0.0", Version::Valkey90, Version::Valkey91),
    ("valkey-9.1.2", Version::Valkey91, Version::Valkey91),
];

/// What differs for a reason: the transcript, how its command begins, and the reason.
const DIFFERENT: [(&str, &str, &str); 3] = [
    ("redis-8.0.6/12_small_clusters", "redis-cli --version", "the simulated Redis 8 is 8.6.2"),
    ("valkey-9.1.2/12_small_clusters", "valkey-cli --version", "the simulated Valkey 9.1 is 9.1.0"),
    (
        "redis-7.0.15/07_reshard_rebalance",
        "redis-cli --cluster rebalance",
        "it came before the replicas had heard of the reshard",
    ),
];

/// Nodes that a transcript names, in the order of their ports: port, id, and the id of the master, if it shows one.
fn nodes(text: &str) -> Vec<(u16, String, Option<String>)> {
    let mut nodes: Vec<(u16, String, Option<String>)> = Vec::new();
    let lines: Vec<&str> = text.lines().map(str::trim).collect();
    for (place, line) in lines.iter().enumerate() {
        let words: Vec<&str> = line.split(' ').collect();
        let ["M:" | "S:", id, address] = words[..] else { continue };
        let port = address.rsplit(':').next().and_then(|port| port.parse().ok()).expect("a port");
        // Behind a replica stand its master, or its slots and its master.
        let below = lines[place + 1..].iter().take(2).take_while(|line| !line.starts_with(['M', 'S']));
        let master = below.filter_map(|line| line.strip_prefix("replicates ")).next().map(str::to_owned);
        if nodes.iter().all(|(known, ..)| *known != port) {
            nodes.push((port, id.to_owned(), master));
        }
    }
    // Nodes that only stand in a command have no id there.
    for word in text.lines().filter(|line| line.starts_with("$ ")).flat_map(|line| line.split(' ')) {
        let port = word.strip_prefix("127.0.0.1:").and_then(|port| port.parse().ok());
        let is_new = |port: &u16| !NOBODY.contains(port) && nodes.iter().all(|(known, ..)| known != port);
        nodes.extend(port.filter(is_new).map(|port| (port, format!("{port:040}"), None)));
    }
    nodes.sort();
    nodes
}

/// Nodes as a transcript shows them first: three masters, their replicas, and others beside the cluster.
fn formed(text: &str) -> Vec<CastMember> {
    let nodes = nodes(text);
    let master = |id: &String| nodes.iter().position(|(_, master, _)| master == id);
    let name = |(place, (port, id, follows)): (usize, &(u16, String, Option<String>))| {
        let name = match follows.as_ref().and_then(master) {
            _ if place > 5 => format!("e{}", place - 5),
            Some(master) => format!("n{}", master + 4),
            None => format!("n{}", place + 1),
        };
        (*port, &*id.clone().leak(), &*name.leak())
    };
    nodes.iter().enumerate().map(name).collect()
}

/// Bare nodes, numbered by their ports.
fn bare(text: &str) -> Vec<CastMember> {
    let party = |(place, (port, id, _)): (usize, (u16, String, _))| {
        (port, &*id.leak(), &*format!("n{}", place + 1).leak())
    };
    nodes(text).into_iter().enumerate().map(party).collect()
}

/// These nodes on one machine, in a cluster of this shape.
fn stage(parties: &[CastMember], shape: &str, version: Version, debug: &str) -> Stage {
    let node = |(port, _, name): &CastMember| {
        format!(r#"{{ "name": "{name}", "address": "127.0.0.1", "settings": {{ "port": {port} }} }}"#)
    };
    let nodes = parties.iter().map(node).collect::<Vec<_>>().join(", ");
    let settings =
        format!(r#""settings": {{ "cluster-node-timeout": "2s", "enable-debug-command": "{debug}" }}"#);
    let cluster = format!(r#"{shape}, "version": "{version}", "nodes": [{nodes}], {settings}"#);
    // Where masters have equally many slots, their order decides which gives first.
    let mut stages = (1..1000).map(|seed| Stage::with_settings(parties, &cluster, seed));
    stages.find(|stage| stage.listing_has_order(&["n2", "n3"])).expect("the order of a table is chance")
}

impl Stage {
    /// Replays these pieces of a transcript. What is known to be different has to be so.
    fn replay(&mut self, name: &str, pieces: &[TranscriptPiece]) {
        assert!(pieces.iter().any(|piece| piece.asks_for("-cli")), "{name} is empty");
        for piece in pieces {
            let different = DIFFERENT.iter().find(|(file, start, _)| {
                *file == name
                    && matches!(piece, TranscriptPiece::Shell { line, .. } if line.starts_with(start))
            });
            let (Some((.., reason)), TranscriptPiece::Shell { line, output }) = (different, piece) else {
                self.play_later(piece);
                continue;
            };
            self.cluster.run_for(Span::from_secs(3));
            let [ours, theirs] = self.outputs(line, output);
            assert_ne!(ours, theirs, "{name}: {line} is the same now, and the reason is gone: {reason}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn dv_66_67_clusters_are_created_with_the_words_of_each_version() {
    for (folder, version, tool) in RECORDED {
        let name = format!("{folder}/01_create");
        let parties = bare(&read(&format!("tests/data/golden/{name}.txt")));
        let shape = format!(r#""masters": {}, "replicas": 0, "formed": false"#, parties.len());
        let mut stage = stage(&parties, &shape, version, "yes");
        stage.tool = Some(tool);
        stage.hides_masters = true;
        stage.replay(&name, &transcript(&name));
    }
}

#[test]
fn dv_67_check_info_and_help_have_the_words_of_each_version() {
    for (folder, version, tool) in RECORDED {
        let name = format!("{folder}/04_check_info");
        let parties = formed(&read(&format!("tests/data/golden/{name}.txt")));
        let mut stage = stage(&parties, r#""masters": 3, "replicas": 1"#, version, "yes");
        stage.tool = Some(tool);
        stage.replay(&name, &transcript(&name));
    }
}

#[test]
fn dv_62_slots_move_as_the_tool_of_each_version_moves_them() {
    for (folder, version, tool) in RECORDED {
        let name = format!("{folder}/07_reshard_rebalance");
        let parties = formed(&read(&format!("tests/data/golden/{name}.txt")));
        let mut stage = stage(&parties, r#""masters": 3, "replicas": 1"#, version, "yes");
        stage.tool = Some(tool);
        // So the transcripts before it left the cluster.
        stage.give_slot("3387", "n1", "n2");
        stage.cluster.run_for(Span::from_secs(3));
        stage.set_keys(&[("n1", "{06S}a"), ("n2", "{q0}0 {q0}1 {q0}2")]);
        stage.replay(&name, &transcript(&name));
    }
}

#[test]
#[ignore = "slow"]
fn dv_62_66_67_valkey_cli_mends_moves_and_removes() {
    for (folder, version) in [("valkey-8.1.1", Version::Valkey81), ("valkey-9.1.2", Version::Valkey91)] {
        let name = format!("{folder}/11_manager");
        let parties = formed(&read(&format!("tests/data/golden/{name}.txt")));
        let mut stage = stage(&parties, r#""masters": 3, "replicas": 1, "extra": 2"#, version, "no");
        let pieces = transcript(&name);
        let down =
            pieces.iter().position(|piece| piece.is_remark("# a master and a replica")).expect("it is there");
        stage.replay(&name, &pieces[..down]);
        for node in ["n2", "n4"] {
            stage.cluster.crash(node).expect("it runs");
        }
        // Before others notice it.
        pieces[down..].iter().for_each(|piece| stage.play(piece));
    }
}

#[test]
fn dv_66_only_valkey_creates_small_clusters() {
    for (folder, version) in [
        ("redis-8.0.6", Version::Redis8),
        ("valkey-8.1.1", Version::Valkey81),
        ("valkey-9.1.2", Version::Valkey91),
    ] {
        let name = format!("{folder}/12_small_clusters");
        let parties = bare(&read(&format!("tests/data/golden/{name}.txt")));
        let shape = format!(r#""masters": {}, "replicas": 0, "formed": false"#, parties.len());
        let mut stage = stage(&parties, &shape, version, "yes");
        stage.replay(&name, &transcript(&name));
    }
}
