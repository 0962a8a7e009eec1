//! Simulated nodes of one version, in the places of the real ones: made by commands as these were.

use std::collections::BTreeMap;

use rcsim::prelude::*;
use rcsim_client::operator::redis_cli;
use rcsim_protocol::Version;

use super::transcript::{Step, steps, written};
use crate::recorded::{without_descriptions, words};

/// The port of the first node; the others follow.
const FIRST_PORT: u16 = 7540;
/// No program takes longer than this.
const LIMIT: Span = Span::from_secs(600);

/// Six nodes, and one beside the cluster.
pub(super) struct VersionStage {
    pub(super) cluster: Simulation,
    /// The ids of both worlds, of nodes and of shards, with what they are called in comparisons.
    names: BTreeMap<String, String>,
    /// Of each real node's id, the id here.
    ids: Vec<(String, String)>,
    /// For each node, the place of its master; its own if it is one.
    masters: [usize; 6],
}

impl VersionStage {
    /// Nodes made as `--cluster create` does it, with the replicas that the real masters had: `listing` is what CLUSTER
    /// NODES of one of them printed.
    pub(super) fn created(version: Version, listing: &str) -> VersionStage {
        let node = |(name, port): (String, u16)| {
            format!(r#"{{ "name": "{name}", "address": "127.0.0.1", "settings": {{ "port": {port} }} }}"#)
        };
        let names = (1..=6).map(|number| format!("n{number}")).chain(["e1".to_owned()]);
        let nodes: Vec<String> = names.zip(FIRST_PORT..).map(node).collect();
        let text = format!(
            r#"{{ "name": "transcript", "until": "2h", "network": {{ "latency": "100us" }},
                "cluster": {{ "masters": 6, "replicas": 0, "extra": 1, "formed": false, "version": "{version}",
                    "settings": {{ "repl-diskless-sync-delay": 0, "cluster-node-timeout": "2s" }},
                    "nodes": [{}] }} }}"#,
            nodes.join(", ")
        );
        let scenario = rcsim::parse(&text).expect("it is right");
        let mut cluster = Simulation::from_scenario(&scenario, 1);
        cluster.run_for(Span::from_secs(1));
        let mut stage =
            VersionStage { cluster, names: BTreeMap::new(), ids: Vec::new(), masters: [0, 1, 2, 3, 4, 5] };
        stage.meet(listing);
        stage.create();
        stage
    }

    /// Learns the ids of the nodes, and which master each replica follows.
    fn meet(&mut self, listing: &str) {
        let place_of = |line: &str| {
            let port = line.split([':', '@']).nth(1).expect("an address");
            usize::from(port.parse::<u16>().expect("a port") - FIRST_PORT)
        };
        let lines: Vec<(&str, usize)> = listing.lines().map(|line| (&line[..40], place_of(line))).collect();
        for (line, (id, place)) in listing.lines().zip(&lines) {
            let ours = self.said(*place, "CLUSTER MYID").to_string();
            self.names.extend([(ours.clone(), format!("n{place}")), ((*id).to_owned(), format!("n{place}"))]);
            self.ids.push(((*id).to_owned(), ours));
            let master = line.split(' ').nth(3).expect("a master");
            if let Some((_, master)) = lines.iter().find(|(id, _)| *id == master) {
                self.masters[*place] = *master;
            }
        }
        assert_eq!(self.ids.len(), 6, "all nodes are listed");
    }

    fn create(&mut self) {
        let mut ok = |place: usize, command: &str| {
            assert_eq!(self.said(place, command), Reply::ok(), "{place}: {command}");
        };
        for (place, range) in ["0 5460", "5461 10922", "10923 16383"].iter().enumerate() {
            ok(place, &format!("CLUSTER ADDSLOTSRANGE {range}"));
        }
        (0..6).for_each(|place| ok(place, &format!("CLUSTER SET-CONFIG-EPOCH {}", place + 1)));
        (1..6).for_each(|place| ok(place, &format!("CLUSTER MEET 127.0.0.1 {FIRST_PORT}")));
        self.cluster.run_for(Span::from_secs(3));
        for place in 0..6 {
            let master = self.masters[place];
            if master != place {
                let command = format!("CLUSTER REPLICATE id-of:n{}", master + 1);
                assert_eq!(self.said(place, &command), Reply::ok());
            }
        }
        self.cluster.run_for(Span::from_secs(4));
    }

    /// The replica that this master had at first.
    pub(super) fn replica_of(&self, master: usize) -> usize {
        (0..6).find(|place| *place != master && self.masters[*place] == master).expect("each has one")
    }

    pub(super) fn said(&mut self, place: usize, command: &str) -> Reply {
        let argv = words(command);
        let argv: Vec<String> = argv.words().map(|word| String::from_utf8_lossy(word).into_owned()).collect();
        let reply = self.cluster.command(&name(place), argv).expect("there is such a node");
        reply.unwrap_or_else(|| panic!("{} answers {command}", name(place)))
    }

    /// Runs redis-cli, and returns what it printed.
    pub(super) fn run(&mut self, line: &str) -> String {
        let line = self.translated(line);
        let arguments: Vec<String> =
            words(&line).words().map(|word| String::from_utf8_lossy(word).into_owned()).collect();
        let run = self.cluster.run_program(&line, redis_cli(&arguments[1..]), LIMIT);
        assert!(run.ended.is_some(), "{line} ends");
        run.shown()
    }

    /// The first slots of one node go to another one, one by one.
    pub(super) fn reshard(&mut self, slots: u16, from: usize, to: usize) {
        let [from, to] = [from, to].map(|place| self.said(place, "CLUSTER MYID").to_string());
        let options = format!("--cluster-slots {slots} --cluster-yes");
        self.run(&format!(
            "redis-cli --cluster reshard 127.0.0.1:{FIRST_PORT} --cluster-from {from} --cluster-to {to} {options}"
        ));
    }

    /// What the same step gives here, and what it gave there, both without what differs from run to run.
    pub(super) fn both(&mut self, step: &Step) -> Option<(String, String, String)> {
        let (what, command, ours, theirs) = match step {
            Step::Remark(_) => return None,
            // What `--cluster` prints is compared in `operator`.
            Step::Typed { line, .. } if line.contains(" --cluster ") => return None,
            Step::Typed { line, text } => (line.clone(), line.as_str(), self.run(line), text),
            Step::Asked { who, command, reply } => {
                let place = self.place_of(who, reply);
                let answer = written(&self.said(place, &self.translated(command)));
                (format!("[{who}]> {command}"), command.as_str(), answer, reply)
            }
            Step::Seen { who, line } => {
                let place = self.place_of(who, line);
                let listing = self.said(place, "CLUSTER NODES").to_string();
                let mine = listing.lines().find(|line| line.contains("myself")).expect("it knows itself");
                (format!("{who} sees itself"), "", mine.to_owned(), line)
            }
            Step::File { port, text } => {
                let place = usize::from(port - FIRST_PORT);
                let file = self.cluster.file(&name(place), "nodes.conf").expect("there is such a node");
                let file = String::from_utf8(file.expect("it was written")).expect("it is text");
                [&file, text].into_iter().for_each(|file| self.learn_shards(file));
                (format!("nodes.conf of {place}"), "CLUSTER NODES", file, text)
            }
        };
        let [ours, theirs] = [&ours, theirs]
            .map(|text| comparable(command, &self.masked(&without_descriptions(command, text))));
        Some((self.masked(&what), ours, theirs))
    }

    /// The node that gets the command; its `myself` line in a reply identifies it best.
    fn place_of(&self, who: &str, reply: &str) -> usize {
        let itself = reply.lines().find(|line| line.contains("myself"));
        if let Some(known) = itself.and_then(|line| self.names.get(line.get(..40)?)) {
            return known[1..].parse().expect("a place");
        }
        match who {
            "master" | "source" => 0,
            "master1" | "target" => 1,
            "node 2" => 2,
            "replica" | "source replica" => self.replica_of(0),
            "target replica" => self.replica_of(1),
            "lone" => 6,
            _ => panic!("nobody plays {who}"),
        }
    }

    /// The shards of a nodes.conf are called like their nodes; the last one that tells its shard counts.
    fn learn_shards(&mut self, file: &str) {
        for line in file.lines() {
            let Some((_, shard)) = line.split_once("shard-id=") else { continue };
            let master = self.names.get(&line[..40]).map(|name| self.masters[place_named(name)]);
            if let Some(master) = master {
                self.names.insert(shard[..40].to_owned(), format!("shard of n{master}"));
            }
        }
    }

    /// A command with our ids.
    pub(super) fn translated(&self, line: &str) -> String {
        let line = self.ids.iter().fold(line.to_owned(), |line, (theirs, ours)| line.replace(theirs, ours));
        // An empty word has left no quotes in the transcript.
        line.replace("-cli -p", "-cli -h 127.0.0.1 -p").replace("  0 1000 KEYS", " \"\" 0 1000 KEYS")
    }

    /// Names for ids, and words for times and for ids of chance.
    fn masked(&self, text: &str) -> String {
        let line = |line: &str| {
            line.split_inclusive([' ', ',', '=', '"', ']', '-'])
                .map(|word| self.word(word))
                .collect::<String>()
        };
        text.lines().map(line).collect::<Vec<_>>().join("\n")
    }

    fn word(&self, word: &str) -> String {
        let (text, end) = word.split_at(word.trim_end_matches([' ', ',', '=', '"', ']', '-']).len());
        let is_id = text.len() == 40 && text.bytes().all(|letter| letter.is_ascii_hexdigit());
        let digits = text.trim_start_matches(':');
        let is_time = |number: i64| number > 1_700_000_000;
        match self.names.get(text) {
            Some(name) => format!("{name}{end}"),
            None if is_id && text.bytes().any(|letter| letter != b'f') => format!("some id{end}"),
            None if digits.parse().is_ok_and(is_time) => format!("time{end}"),
            None => word.to_owned(),
        }
    }
}

fn place_named(name: &str) -> usize {
    name[1..].parse().expect("n and a number")
}

/// The name of a node in the scenario.
pub(super) fn name(place: usize) -> String {
    if place == 6 { "e1".to_owned() } else { format!("n{}", place + 1) }
}

/// A reply without counts of messages, and what has no order in order: lines of nodes, shards, links, settings, keys.
fn comparable(command: &str, text: &str) -> String {
    let counted = |line: &str| match line.split_once(':') {
        Some((name, _)) if name.starts_with("cluster_stats_") => format!("{name}:count"),
        _ => line.trim_end().to_owned(),
    };
    // Which other kinds there were is chance.
    let is_chance = |line: &&str| {
        let kind = line.strip_prefix("cluster_stats_messages_");
        kind.is_some_and(|kind| {
            !["ping_", "pong_", "sent:", "received:"].iter().any(|known| kind.starts_with(known))
        })
    };
    let lines = text.trim_end().lines().filter(|line| !is_chance(line)).map(counted);
    let is = |name: &str| command.contains(name);
    let begins = |line: &str| -> bool {
        match () {
            () if is("CLUSTER NODES") || is("GETKEYSINSLOT") => true,
            () if is("CLUSTER SHARDS") && is(" -3 ") => line.starts_with("slots "),
            () if is("CLUSTER LINKS") && is(" -3 ") => line.starts_with("direction "),
            () if is("CONFIG GET") => line.contains(") \"cluster-"),
            () if is("CLUSTER SHARDS") || is("CLUSTER LINKS") => {
                line.trim_start().len() + 1 >= line.len() && line.contains(") ")
            }
            () => false,
        }
    };
    let is_numbered = is("CONFIG GET") || is("CLUSTER SHARDS") || is("CLUSTER LINKS");
    let mut blocks: Vec<String> = Vec::new();
    for line in lines {
        let is_new = begins(&line);
        let line = if is_numbered { line.rsplit(") ").next().expect("a part").to_owned() } else { line };
        match blocks.last_mut() {
            Some(block) if !is_new => *block += &format!("\n{line}"),
            _ => blocks.push(line),
        }
    }
    if ["CLUSTER NODES", "GETKEYSINSLOT", "CONFIG GET", "CLUSTER SHARDS", "CLUSTER LINKS"].into_iter().any(is)
    {
        blocks.sort();
    }
    blocks.join("\n")
}

/// What CLUSTER NODES of the first node printed.
pub(super) fn listing(transcript: &str) -> String {
    let listed = steps(transcript).into_iter().find_map(|step| match step {
        Step::Typed { line, text } if line.ends_with("CLUSTER NODES") => Some(text),
        _ => None,
    });
    listed.expect("it is in the transcript")
}
