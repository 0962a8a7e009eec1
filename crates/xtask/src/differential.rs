//! `differential`: random commands for a real server and for a simulated node, whose replies have to be equal.
//!
//! | module | contents |
//! |---|---|
//! | `commands` | random commands, made from forms; some are malformed |
//! | `forms` | the forms of these commands |
//! | `coverage` | the commands that are never sent, and why |
//! | `settings` | CONFIG GET and CONFIG SET of every directive, for 7.0.15 |
//! | `table` | COMMAND INFO of every command |
//! | `real` | a real server, which this process starts and ends |
//! | `simulated` | the simulated node, its connections and its disk |
//! | `stream` | what both propagate to a replica |
//! | `nature` | differences that cannot be avoided, and are not compared |
//! | `decompressed` | DUMP payloads without their compression |
//!
//! Both are a master with all slots, or both have no cluster mode.
//! The node uses the server's clock: TIME is sent to the server before each command.

mod commands;
mod coverage;
#[path = "../../../tests/golden/decompressed.rs"]
mod decompressed;
mod forms;
mod nature;
mod real;
#[path = "../../../tests/support/real_server.rs"]
mod real_server;
mod settings;
mod simulated;
mod stream;
mod table;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::Args;
use rcsim_engine::Streams;
use rcsim_protocol::{Command, Reply, Version};

use commands::{CONNECTIONS, Sequence, Topic};
use real::{RedisClient, ServerProgram};
use real_server::RealServer;
use simulated::Simulated;
use stream::Propagated;

/// The default number of sequences, and of commands in each.
const SEEDS: u64 = 300;
const COMMANDS: u32 = 80;

/// The number of commands that are printed before a difference.
const LAST: usize = 400;
/// The maximum length of a printed difference, in characters.
const SHOWN: usize = 400;

/// The number of databases, in the versions that can have several.
const DATABASES: i32 = 3;

/// How long the node runs before the first command, so that it has finished its start.
const HEAD_START_MS: i64 = 2_000;

/// Options of the comparison.
#[derive(Debug, Args)]
pub(crate) struct DifferentialArguments {
    /// Sequences, each with a seed of its own
    #[arg(long, default_value_t = SEEDS)]
    seeds: u64,
    /// Send only the commands of one topic of later versions
    #[arg(long)]
    only: Option<Topic>,
    /// The first seed
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Commands, or steps, of each sequence
    #[arg(long, default_value_t = COMMANDS, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    commands: u32,
    /// Compare two servers without cluster mode
    #[arg(long)]
    standalone: bool,
    /// Fail if there is no redis-server 7.0.15
    #[arg(long)]
    required: bool,
    /// The program of another server: the simulated node is of the version that it tells
    #[arg(long, value_name = "PATH")]
    server: Option<PathBuf>,
}

impl DifferentialArguments {
    fn path(&self) -> &Path {
        self.server.as_deref().unwrap_or(Path::new("redis-server"))
    }
}

/// Compares; fails if something differs.
pub(crate) fn differential(arguments: &DifferentialArguments) -> Result<(), String> {
    let program = match (ServerProgram::find(arguments.path()), &arguments.server) {
        (Ok(program), Some(_)) => program,
        (Ok(program), None) if program.version == Version::Redis70 => program,
        (Err(reason), Some(_)) => return Err(reason),
        (found, None) => {
            let reason = found.err().unwrap_or_else(|| "redis-server is not 7.0.15".to_owned());
            if arguments.required {
                return Err(reason);
            }
            println!("skipped: {reason}");
            return Ok(());
        }
    };
    let program = ServerProgram { is_standalone: arguments.standalone, ..program };
    let seeds = arguments.seeds;
    let mut differences: BTreeMap<String, u64> = BTreeMap::new();
    let mut compared = 0;
    let server = real::start_master(&program)?;
    let mut control = RedisClient::connect(server.port)?;
    let defaults = settings::of_server(&mut control)?;
    for seed in arguments.seed..arguments.seed + seeds {
        let mut sides = CommandSides::new(&server, &program)?;
        let mut sequence = Sequence::new(&Streams::new(seed), program.version, arguments.only);
        if program.is_standalone {
            sequence.leave_cluster_mode();
        }
        let done = sides.play(sequence, arguments.commands);
        compared += sides.compared;
        if let Err(difference) = done {
            println!("seed {seed}: {difference}\n");
            *differences.entry(difference.about).or_default() += 1;
        }
        settings::restore(&mut control, &defaults)?;
    }
    let (commands, different) = table::compare(&mut CommandSides::new(&server, &program)?)?;
    for difference in different {
        println!("command table: {difference}\n");
        *differences.entry("command table".to_owned()).or_default() += 1;
    }
    println!("COMMAND INFO of {commands} commands was compared");
    let mut not_sent = coverage::NOT_SENT.to_vec();
    if program.is_standalone {
        not_sent.extend(coverage::STANDALONE_NOT_SENT);
    }
    // Later versions have many directives that a node does not know.
    if program.version == Version::Redis70 {
        for difference in settings::compare(&mut CommandSides::new(&server, &program)?, &defaults) {
            println!("settings: {difference}\n");
            *differences.entry("settings".to_owned()).or_default() += 1;
        }
        println!("{} settings were compared", defaults.len() - settings::OWN.len());
    } else {
        not_sent.extend(coverage::LATER_NOT_SENT);
    }
    not_sent.iter().for_each(|(name, reason)| println!("never sent: {name}: {reason}"));
    println!("{compared} commands of {} sequences were compared", seeds);
    if differences.is_empty() {
        return Ok(());
    }
    let counts: Vec<String> = differences.iter().map(|(about, count)| format!("{about}: {count}")).collect();
    Err(format!("sequences that ended with a difference: {}", counts.join(", ")))
}

/// Where the two sides went different ways.
struct ReplyDifference {
    /// The command, by its name.
    about: String,
    text: String,
}

impl ReplyDifference {
    fn new(about: &Command, text: impl Into<String>) -> ReplyDifference {
        ReplyDifference { about: String::from_utf8_lossy(about.name()).to_uppercase(), text: text.into() }
    }
}

impl std::fmt::Display for ReplyDifference {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.text)
    }
}

/// A real server and a simulated node, and the connections to both.
struct CommandSides {
    real: Vec<RedisClient>,
    /// For what is not compared.
    control: RedisClient,
    replica: Propagated,
    simulated: Simulated,
    server_port: u16,
    is_standalone: bool,
    /// What each connection has said, and may have queued, in a transaction.
    queued: Vec<Vec<Command>>,
    /// All that each has said: an array that lacks a part takes in later replies.
    before: Vec<Vec<Command>>,
    compared: u64,
    /// What was said last.
    trail: Vec<String>,
}

impl CommandSides {
    fn new(server: &RealServer, program: &ServerProgram) -> Result<CommandSides, String> {
        let mut control = RedisClient::connect(server.port)?;
        for command in ["FLUSHALL", "FUNCTION FLUSH", "SCRIPT FLUSH", "ACL LOG RESET", "CONFIG RESETSTAT"] {
            control.ask(&Command::new(command.split(' ')))?;
        }
        if let Reply::Array(users) = control.ask(&Command::new(["ACL", "USERS"]))? {
            for user in users {
                // The server refuses to delete `default`.
                let Reply::Bulk(name) = user else { continue };
                control.ask(&Command::new([&b"ACL"[..], b"DELUSER", &name]))?;
            }
        }
        let mut simulated = Simulated::new(program, control.now_ms()? - HEAD_START_MS);
        let real = (0..CONNECTIONS).map(|_| RedisClient::connect(server.port)).collect::<Result<_, _>>()?;
        (0..CONNECTIONS).for_each(|connection| simulated.open(connection));
        let replica = Propagated::begin(server, &mut control, &mut simulated)?;
        Ok(CommandSides {
            real,
            control,
            replica,
            simulated,
            server_port: server.port,
            is_standalone: program.is_standalone,
            queued: vec![Vec::new(); CONNECTIONS as usize],
            before: vec![Vec::new(); CONNECTIONS as usize],
            compared: 0,
            trail: Vec::new(),
        })
    }

    /// A whole sequence, and at its end what is there, what was propagated, and what was counted.
    fn play(&mut self, mut sequence: Sequence, length: u32) -> Result<(), ReplyDifference> {
        for (connection, command) in sequence.opening() {
            self.say(connection, &command)?;
        }
        // HELLO is compared loosely, and would excuse any later message to its connection.
        self.before.iter_mut().for_each(Vec::clear);
        for _ in 0..length {
            let (connection, command) = sequence.next();
            self.say(connection, &command)?;
        }
        for connection in 0..CONNECTIONS {
            for command in [&["CLIENT", "REPLY", "ON"][..], &["RESET"], &["PING", "it is over"]] {
                self.say(connection, &Command::new(command))?;
            }
        }
        for command in sequence.inspection() {
            self.say(0, &command)?;
        }
        // A standalone server has no replica in rcsim, and the model does not propagate its PUBLISH.
        if self.is_standalone {
            return Ok(());
        }
        let propagated = self.replica.compare(&mut self.control, &mut self.simulated);
        propagated
            .map_err(|text| ReplyDifference { about: "propagation".to_owned(), text: self.with_trail(&text) })
    }

    /// A command for both sides, and what both say on all connections.
    fn say(&mut self, connection: u32, command: &Command) -> Result<(), ReplyDifference> {
        let broken = |text| ReplyDifference::new(command, text);
        self.trail.push(format!("{connection}> {}", nature::shown(command)));
        let now_ms = self.control.now_ms().map_err(broken)?;
        let real = &mut self.real[connection as usize];
        real.send(command).map_err(broken)?;
        let said = self.simulated.say(connection, command, now_ms);
        for (to, ours) in &said {
            let theirs = self.real[*to as usize].read();
            let theirs = theirs.map_err(|trouble| {
                let text = format!("{ours} is what the node says, but of the server {trouble}");
                ReplyDifference::new(command, self.with_trail(&text))
            })?;
            let before = &self.before[*to as usize];
            let may_lack = before.iter().any(|it| it.is(0, "client") && it.is(1, "reply"));
            let is_whole = command.is(0, "exec") && !may_lack;
            let queued = if is_whole { &self.queued[connection as usize] } else { before };
            // Another client may have waited, and then is answered to all that it said meanwhile.
            let is_of_other =
                *to != connection && before.iter().any(|it| nature::alike(it, &[], ours, &theirs));
            if !is_of_other && !nature::alike(command, queued, ours, &theirs) {
                let [ours, theirs] = around_difference(ours, &theirs);
                let text = format!("the node:   {ours}\nthe server: {theirs}");
                return Err(ReplyDifference::new(command, self.with_trail(&text)));
            }
        }
        self.compared += 1;
        self.note_queued(connection, command);
        self.renew_closed(command)
    }

    /// The replies of the node and of the server to a command on the first connection.
    fn ask_both(&mut self, command: &Command) -> Result<[Reply; 2], String> {
        let ours = self.simulated.say(0, command, self.control.now_ms()?).pop();
        Ok([ours.ok_or("the node does not reply")?.1, self.real[0].ask(command)?])
    }

    /// All commands since MULTI, because a client with CLIENT REPLY OFF does not learn which of them were queued.
    fn note_queued(&mut self, connection: u32, command: &Command) {
        self.before[connection as usize].push(command.clone());
        let queued = &mut self.queued[connection as usize];
        let is_open = queued.first().is_some_and(|first| first.is(0, "multi"));
        let opens = command.is(0, "multi") && !is_open;
        if opens || ["exec", "discard", "reset"].iter().any(|name| command.is(0, name)) {
            queued.clear();
        }
        queued.push(command.clone());
    }

    /// What one side has closed the other one has closed, and both are opened anew.
    fn renew_closed(&mut self, command: &Command) -> Result<(), ReplyDifference> {
        for connection in self.simulated.closed() {
            // The node may drop the replica, which sends no ACKs, while `repl-timeout` is being compared.
            let Some(real) = self.real.get_mut(connection as usize) else { continue };
            // One that does not want the reply to QUIT stays open in 7.0.15, and is not listened to any more.
            if command.is(0, "quit") {
                real.wait_after_quit().map_err(|text| ReplyDifference::new(command, text))?;
            } else if !real.is_closed() {
                let text = self.with_trail(&format!("only the node has closed connection {connection}"));
                return Err(ReplyDifference::new(command, text));
            }
            *real =
                RedisClient::connect(self.server_port).map_err(|text| ReplyDifference::new(command, text))?;
            self.simulated.open(connection);
        }
        Ok(())
    }

    fn with_trail(&self, text: &str) -> String {
        let last = &self.trail[self.trail.len().saturating_sub(LAST)..];
        format!("{}\n{text}", last.join("\n"))
    }
}

/// Two replies as far as it matters.
fn around_difference(ours: &Reply, theirs: &Reply) -> [String; 2] {
    let texts = [ours, theirs].map(|reply| match reply {
        Reply::Bulk(bytes) => format!("Bulk({})", bytes.escape_ascii()),
        Reply::Array(_) | Reply::Map(_) | Reply::Set(_) | Reply::Push(_) => reply.to_string(),
        single => format!("{single:?}"),
    });
    let same = texts[0].chars().zip(texts[1].chars()).take_while(|(ours, theirs)| ours == theirs).count();
    texts.map(|text| text.chars().skip(same.saturating_sub(SHOWN / 2)).take(SHOWN).collect())
}
