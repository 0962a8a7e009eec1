//! Nodes in the state from which a transcript begins, and what stands for them in both worlds.

use rcsim::prelude::*;
use rcsim_client::operator::{CliEnvironment, redis_cli_at_terminal, redis_cli_piped};
use rcsim_observe::summary::ProgramRun;
use rcsim_protocol::Version;
use rcsim_scenario::Distribution;

use super::same::NOBODY;
use crate::recorded::{CastMember, RecordedOutput, TranscriptPiece, without_descriptions, words};

/// No program takes longer than this.
const LIMIT: Span = Span::from_secs(600);

/// Nodes, and what stands for them in both worlds.
pub(super) struct Stage {
    pub(super) cluster: Simulation,
    pub(super) cast: Vec<Actor>,
    /// The node that a command goes to whose transcript does not say it.
    pub(super) asked: &'static str,
    /// The next command comes behind ASKING.
    asking: bool,
    /// Numbers of keys are not compared.
    pub(super) hides_keys: bool,
    /// Which master a replica follows is not compared.
    pub(super) hides_masters: bool,
    pub(super) compared: usize,
    /// The version of the tool, if it is not that of the nodes.
    pub(super) tool: Option<Version>,
}

/// A node in both worlds.
pub(super) struct Actor {
    pub(super) name: String,
    pub(super) port: u16,
    pub(super) their_id: String,
    pub(super) our_id: String,
    pub(super) our_ip: String,
    our_port: u16,
}

impl Actor {
    /// What stands for it, in both worlds.
    fn words(&self) -> [String; 4] {
        let Actor { port, their_id, our_id, our_ip, our_port, .. } = self;
        [their_id.clone(), our_id.clone(), format!("127.0.0.1:{port}"), format!("{our_ip}:{our_port}")]
    }
}

impl Stage {
    /// Three masters with a replica each, and as many nodes beside the cluster as the cast has names for. The first lists
    /// others in these orders, as in the transcript.
    pub(super) fn formed(cast: &[CastMember], orders: &[&[&str]]) -> Stage {
        Stage::all_formed(cast, orders).next().expect("the order of a table is chance")
    }

    /// All of them, for what is decided by chance later.
    pub(super) fn all_formed(cast: &[CastMember], orders: &[&[&str]]) -> impl Iterator<Item = Stage> {
        Stage::all_with_file(cast, "none", orders)
    }

    /// The same with a configuration file like this, for tests that rewrite it.
    pub(super) fn all_with_file(
        cast: &[CastMember],
        file: &str,
        orders: &[&[&str]],
    ) -> impl Iterator<Item = Stage> {
        let extra = cast.iter().filter(|(_, _, name)| name.starts_with('e')).count();
        let cluster = format!(r#""masters": 3, "replicas": 1, "extra": {extra}, "config-file": "{file}""#);
        let stages = (1..1000).map(move |seed| Stage::new(cast, &cluster, seed));
        stages.filter(|stage| orders.iter().all(|order| stage.listing_has_order(order)))
    }

    /// The same cluster a moment after it was made of bare nodes: its streams have not begun (RP-3).
    pub(super) fn created(cast: &[CastMember], orders: &[&[&str]]) -> Stage {
        let settings = r#""settings": { "repl-diskless-sync-delay": 0, "cluster-node-timeout": "2s" }"#;
        let cluster = format!(r#""masters": 6, "replicas": 0, "formed": false, {settings}"#);
        let mut stages = (1..1000).map(|seed| {
            let mut stage = Stage::after(Span::from_secs(1), cast, &cluster, seed);
            stage.create();
            stage
        });
        let has_orders = |stage: &Stage| orders.iter().all(|order| stage.listing_has_order(order));
        stages.find(has_orders).expect("the order of a table is chance")
    }

    /// Makes a cluster of six bare nodes as `redis-cli --cluster create` does it; n4 follows n1, n5 n2 and n6 n3.
    fn create(&mut self) {
        let mut say = |node: &str, command: &str| {
            assert_eq!(said(&mut self.cluster, node, command), Reply::ok(), "{node}: {command}");
        };
        for (node, range) in [("n1", "0 5460"), ("n2", "5461 10922"), ("n3", "10923 16383")] {
            say(node, &format!("CLUSTER ADDSLOTSRANGE {range}"));
        }
        for epoch in 1..=6 {
            say(&format!("n{epoch}"), &format!("CLUSTER SET-CONFIG-EPOCH {epoch}"));
        }
        for node in ["n2", "n3", "n4", "n5", "n6"] {
            say(node, "CLUSTER MEET ip-of:n1 port-of:n1");
        }
        self.cluster.run_for(Span::from_secs(3));
        for (replica, master) in [("n4", "n1"), ("n5", "n2"), ("n6", "n3")] {
            let command = format!("CLUSTER REPLICATE id-of:{master}");
            assert_eq!(said(&mut self.cluster, replica, &command), Reply::ok());
        }
        self.cluster.run_for(Span::from_secs(2));
    }

    pub(super) fn new(cast: &[CastMember], cluster: &str, seed: u64) -> Stage {
        let settings = r#""settings": { "cluster-node-timeout": "2s", "enable-debug-command": "yes" }"#;
        Stage::with_settings(cast, &format!("{cluster}, {settings}"), seed)
    }

    pub(super) fn with_settings(cast: &[CastMember], cluster: &str, seed: u64) -> Stage {
        Stage::after(Span::from_secs(3), cast, cluster, seed)
    }

    /// One node that knows no other and has just started: it has not looked at the state of its cluster yet (ST-2).
    pub(super) fn bare(cast: &[CastMember]) -> Stage {
        Stage::after(Span::from_millis(500), cast, r#""masters": 1, "replicas": 0, "formed": false"#, 1)
    }

    fn after(start: Span, cast: &[CastMember], cluster: &str, seed: u64) -> Stage {
        let network = r#""network": { "latency": "100us" }"#;
        let text =
            format!(r#"{{ "name": "transcript", "until": "2h", {network}, "cluster": {{ {cluster} }} }}"#);
        let mut scenario = rcsim::parse(&text).expect("it is right");
        if scenario.cluster.assumes_version() {
            // Most transcripts were recorded with this release.
            scenario.cluster.set_version(Version::Redis70);
        }
        let mut cluster = Simulation::from_scenario(&scenario, seed);
        cluster.run_for(start);
        let actor = |(port, their_id, name): &CastMember| Actor {
            name: (*name).to_owned(),
            port: *port,
            their_id: (*their_id).to_owned(),
            our_id: said(&mut cluster, name, "CLUSTER MYID").to_string(),
            our_ip: said(&mut cluster, name, &format!("ECHO ip-of:{name}")).to_string(),
            our_port: said(&mut cluster, name, &format!("ECHO port-of:{name}"))
                .to_string()
                .parse()
                .expect("a port"),
        };
        let cast = cast.iter().map(actor).collect();
        Stage {
            cluster,
            cast,
            asked: "n1",
            asking: false,
            hides_keys: false,
            hides_masters: false,
            compared: 0,
            tool: None,
        }
    }

    pub(super) fn listing_has_order(&self, names: &[&str]) -> bool {
        let listing = said(&mut self.cluster.clone(), "n1", "CLUSTER NODES").to_string();
        let id = |name: &&str| self.cast.iter().find(|actor| actor.name == **name).map(|actor| &actor.our_id);
        names.iter().filter_map(id).map(|id| listing.find(id)).is_sorted()
    }

    fn actor(&self, port: u16) -> &Actor {
        self.cast
            .iter()
            .find(|actor| actor.port == port)
            .unwrap_or_else(|| panic!("nobody listens on {port}"))
    }

    /// A line with our ids and addresses.
    pub(super) fn translated(&self, line: &str) -> String {
        let line = self.cast.iter().fold(line.to_owned(), |line, actor| {
            let Actor { port, their_id, our_id, our_ip, our_port, .. } = actor;
            let line = line.replace(their_id, our_id).replace(&their_id[..10], &our_id[..10]);
            let line = line.replace(&format!("127.0.0.1:{port}"), &format!("{our_ip}:{our_port}"));
            let line = line.replace(&format!("127.0.0.1 {port}"), &format!("{our_ip} {our_port}"));
            line.replace(&format!("-p {port}"), &format!("-h {our_ip} -p {our_port}"))
        });
        let here = &self.cast[0].our_ip;
        let line = line.replace("127.0.0.1:", &format!("{here}:"));
        NOBODY
            .iter()
            .fold(line, |line, port| line.replace(&format!("-p {port}"), &format!("-h {here} -p {port}")))
    }

    /// Replays a piece of a transcript; remarks are for the caller.
    pub(super) fn play(&mut self, piece: &TranscriptPiece) {
        match piece {
            TranscriptPiece::Remark(_) => {}
            TranscriptPiece::Wire { command, reply } => self.play_command(self.asked, command, reply),
            TranscriptPiece::At { port, command, reply } => {
                let node = self.actor(*port).name.clone();
                self.play_command(&node, command, reply);
            }
            TranscriptPiece::Shell { line, output } => {
                let [ours, theirs] = self.outputs(line, output);
                assert_eq!(ours, theirs, "{line}");
                self.compared += 1;
            }
        }
    }

    /// What a shell command prints here and what it printed there, each with the exit status, if there is one.
    pub(super) fn outputs(&mut self, line: &str, output: &RecordedOutput) -> [String; 2] {
        let (line, typed) = line.split_once("[pty, typed: ").unwrap_or((line, "]"));
        let typed: Vec<String> = listed(typed).iter().map(|line| self.translated(line)).collect();
        let line = self.translated(line.trim_end());
        let run = self.run(&line, &typed);
        let status = run.ended.unwrap_or_else(|| panic!("{line} does not end")).status;
        let ends = output.status.map(|theirs| [status, theirs].map(|status| format!("[exit {status}]")));
        let [our_end, their_end] = ends.unwrap_or_default();
        let text = |text: &str, end: String| {
            [self.comparable(&without_descriptions(&line, text)), vec![end]].concat().join("\n")
        };
        [text(&run.shown(), our_end), text(&output.text, their_end)]
    }

    /// Waits until what happened before is known everywhere, as the recording did.
    pub(super) fn play_later(&mut self, piece: &TranscriptPiece) {
        self.cluster.run_for(Span::from_secs(3));
        self.play(piece);
    }

    fn play_command(&mut self, node: &str, command: &str, reply: &Reply) {
        let command = self.translated(command);
        if command == "ASKING" {
            self.asking = true;
            return;
        } else if std::mem::take(&mut self.asking) {
            return self.play_asking(node, &command, reply);
        }
        let ours = said(&mut self.cluster, node, &command);
        let [ours, theirs] = [&ours, reply].map(|reply| self.comparable(&reply.to_string()));
        assert_eq!(ours, theirs, "{node}: {command}");
    }

    /// A command behind ASKING, on the same connection.
    fn play_asking(&mut self, node: &str, command: &str, reply: &Reply) {
        let port = self.cast.iter().find(|actor| actor.name == node).map_or(6379, |actor| actor.our_port);
        let run = self.run(&format!("-h {node} -p {port}"), &["ASKING".to_owned(), command.to_owned()]);
        assert!(run.shown().ends_with(&format!("\n{reply}\n")), "{node}: {command}: {}", run.shown());
    }

    /// A slot without keys changes its owner, as a reshard does it: the importing node takes a new epoch and tells
    /// all nodes (MIG-8).
    pub(super) fn give_slot(&mut self, slot: &str, from: &str, to: &str) {
        let steps = [(to, "IMPORTING", from), (from, "MIGRATING", to), (to, "NODE", to), (from, "NODE", to)];
        for (node, what, whom) in steps {
            let command = format!("CLUSTER SETSLOT {slot} {what} id-of:{whom}");
            assert_eq!(said(&mut self.cluster, node, &command), Reply::ok(), "{node}: {command}");
        }
    }

    /// From now on masters are heard by replicas 45 ms later, as over loopback, which holds small segments back.
    pub(super) fn delay_what_replicas_hear(&mut self) {
        self.cluster.act(Action::Network {
            between: (Target::Masters, Target::Replicas),
            latency: Some(Distribution::Constant(Span::from_millis(45))),
            loss: None,
            drop: Vec::new(),
            refuse: false,
            reset: false,
            bandwidth: None,
            one_way: true,
            length: None,
        });
    }

    /// Sets this number of keys on each node, whatever their names.
    pub(super) fn fill(&mut self, counts: &[(&str, usize)]) {
        for (node, count) in counts {
            let set =
                |number: &u32| said(&mut self.cluster, node, &format!("SET key:{number} v")) == Reply::ok();
            let all = (0..10_000).filter(set).take(*count).count();
            assert_eq!(all, *count, "{node}");
        }
    }

    pub(super) fn set_keys(&mut self, keys: &[(&str, &str)]) {
        for (node, keys) in keys {
            for key in keys.split(' ') {
                assert_eq!(said(&mut self.cluster, node, &format!("SET {key} v")), Reply::ok(), "{key}");
            }
        }
    }

    pub(super) fn run(&mut self, line: &str, typed: &[String]) -> ProgramRun {
        let program = match self.tool {
            None => redis_cli_at_terminal(&split(line), typed),
            Some(version) => tool_of(version, split(line)),
        };
        self.cluster.run_program(line, program, LIMIT)
    }

    /// Names for ids and addresses.
    pub(super) fn masked(&self, text: &str) -> String {
        self.cast.iter().fold(text.to_owned(), |text, actor| {
            let ids = [&actor.our_id, &actor.their_id].map(|id| format!("({}...)", &id[..8]));
            let text = actor.words().iter().fold(text, |text, word| text.replace(word, &actor.name));
            ids.iter().fold(text, |text, id| text.replace(id, &format!("({})", actor.name)))
        })
    }
}

/// The tool of this version, whatever the nodes are.
fn tool_of(version: Version, words: Vec<String>) -> Program {
    Program::new(move |shell| {
        let words = words.clone();
        let mut environment = CliEnvironment::default();
        environment.install(version);
        Box::pin(async move { redis_cli_piped(&shell, &words, &environment, "").await })
    })
}

pub(super) fn said(cluster: &mut Simulation, node: &str, command: &str) -> Reply {
    let reply = cluster.command(node, split(command)).expect("there is such a node");
    reply.unwrap_or_else(|| panic!("{node} answers {command}"))
}

/// The words of a line, as a shell splits it.
pub(super) fn split(line: &str) -> Vec<String> {
    words(line).words().map(|word| String::from_utf8_lossy(word).into_owned()).collect()
}

/// The lines in `['3', 'yes']]`.
fn listed(list: &str) -> Vec<String> {
    let list = list.trim_end_matches(']').trim_start_matches('[');
    let item = |item: &str| item.trim_matches('\'').to_owned();
    if list.is_empty() { Vec::new() } else { list.split("', '").map(item).collect() }
}
