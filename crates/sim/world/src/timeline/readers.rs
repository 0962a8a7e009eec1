//! Tells which timeline entries only read. Such an entry is no fault: it has no cost, excuses no failure, and may
//! find its node down.
//!
//! Only what is known to read counts, so a shell script or an unknown command or option does not.

use rcsim_node::only_reads_keys;
use rcsim_protocol::Command;
use rcsim_protocol::version::ServerFamily;
use rcsim_scenario::{Action, Argument, Entry};

use crate::io::is_administration;

/// The commands without keys that only report something.
const QUERIES: [&str; 7] = ["COMMAND", "ECHO", "INFO", "LASTSAVE", "PING", "ROLE", "TIME"];
/// Of these commands, the subcommands that are no administration only report something.
const CONTAINERS: [&str; 3] = ["CLUSTER", "CONFIG", "DEBUG"];
const OTHER_SUBCOMMANDS: [(&str, &str); 6] = [
    ("CLIENT", "INFO"),
    ("CLIENT", "LIST"),
    ("LATENCY", "LATEST"),
    ("MEMORY", "STATS"),
    ("SLOWLOG", "GET"),
    ("SLOWLOG", "LEN"),
];
/// The options of redis-cli that only say where and how to send a command, or how to print its reply.
const PLAIN_FLAGS: [&str; 8] = ["-2", "-3", "-c", "-e", "--csv", "--no-auth-warning", "--no-raw", "--raw"];
const PLAIN_OPTIONS: [&str; 9] = ["-a", "-h", "-i", "-n", "-p", "-r", "-u", "--pass", "--user"];

/// Whether an entry does nothing but read keys or the state of nodes.
pub fn only_reads(entry: &Entry) -> bool {
    match &entry.action {
        Action::Check(_) => true,
        Action::Command { argv, .. } => is_read(&Vec::from_iter(argv.iter().map(Argument::to_string))),
        Action::Session(session) => {
            let lines = Vec::from_iter(session.commands().flatten());
            !lines.is_empty() && lines.iter().all(|line| is_read(&texts(line.words())))
        }
        Action::Cli { line, typed, .. } => typed.is_empty() && is_reading_call(&texts(line.words())),
        _ => false,
    }
}

fn is_reading_call(words: &[String]) -> bool {
    match words {
        [first, rest @ ..] if ServerFamily::of_tool(first).is_some() || PLAIN_FLAGS.contains(&&**first) => {
            is_reading_call(rest)
        }
        [option, _value, rest @ ..] if PLAIN_OPTIONS.contains(&&**option) => is_reading_call(rest),
        [option, task, ..] if option == "--cluster" => task == "check" || task == "info",
        command => is_read(command),
    }
}

fn is_read(words: &[String]) -> bool {
    let Some(name) = words.first() else { return false };
    let subcommand = words.get(1).map_or("", String::as_str);
    let command = Command::new(words);
    command.is_any(&QUERIES)
        || (command.is_any(&CONTAINERS) && !is_administration(name.as_bytes(), subcommand.as_bytes()))
        || OTHER_SUBCOMMANDS.iter().any(|(name, subcommand)| command.is(0, name) && command.is(1, subcommand))
        || only_reads_keys(&command)
}

fn texts(words: &[Vec<Argument>]) -> Vec<String> {
    words.iter().map(|pieces| pieces.iter().map(Argument::to_string).collect()).collect()
}
