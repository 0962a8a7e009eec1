//! What the reader of a lesson can type.

use rcsim_lab::lesson::question::ReaderQuestion;
use rcsim_observe::{Aspect, Names};
use rcsim_protocol::version::ServerFamily;
use rcsim_scenario::typed_entry;

/// What can be typed, with what it does.
pub(super) const HELP: &[(&str, &str)] = &[
    ("[Enter]", "continue; b goes back, q ends the lesson"),
    ("1, 2, …", "answer the question"),
    ("slots", "show which node owns which slots; also: nodes, beliefs, epochs"),
    (
        "why",
        "explain the last event. You can also ask: why did n4 win, why is n1 down, what is FAIL, who is master",
    ),
    ("crash n1", "inject a fault, and see what happens; also: stop, pause, resume, restart, power-off"),
    (
        "partition n1",
        "block all traffic to and from n1, until you type heal. With a duration: partition n1 for 5s",
    ),
    ("undo", "undo your last change"),
    (
        "GET a",
        "run any Redis command; n4 CLUSTER FAILOVER sends it to n4, and redis-cli … accepts its usual options",
    ),
    (
        "{ … }",
        "any timeline entry of a scenario, such as { \"slow\": { \"node\": \"n2\", \"loop\": \"80ms\" } }",
    ),
];

/// Commands for a Redis server. The node itself checks their arguments.
const REDIS: &[&str] = &[
    "append",
    "asking",
    "auth",
    "bgrewriteaof",
    "bgsave",
    "client",
    "cluster",
    "command",
    "config",
    "dbsize",
    "debug",
    "decr",
    "decrby",
    "del",
    "discard",
    "dump",
    "echo",
    "exec",
    "exists",
    "expire",
    "expireat",
    "failover",
    "flushall",
    "flushdb",
    "get",
    "getdel",
    "getex",
    "getrange",
    "getset",
    "hello",
    "hget",
    "hset",
    "incr",
    "incrby",
    "info",
    "keys",
    "lastsave",
    "lindex",
    "llen",
    "lpop",
    "lpush",
    "lrange",
    "lset",
    "ltrim",
    "mget",
    "migrate",
    "monitor",
    "mset",
    "msetnx",
    "multi",
    "object",
    "persist",
    "pexpire",
    "ping",
    "psetex",
    "pttl",
    "publish",
    "randomkey",
    "readonly",
    "readwrite",
    "replicaof",
    "reset",
    "restore",
    "role",
    "rpop",
    "rpush",
    "sadd",
    "save",
    "scan",
    "select",
    "set",
    "setex",
    "setnx",
    "setrange",
    "shutdown",
    "slaveof",
    "strlen",
    "time",
    "touch",
    "ttl",
    "type",
    "unlink",
    "wait",
    "zadd",
];

/// A command of the reader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum LessonCommand {
    /// Go to the next step.
    On,
    /// Go to the previous step.
    Back,
    /// Answer the question with this number.
    Answer(usize),
    /// Answer a question of the reader.
    Ask(ReaderQuestion),
    /// Show an aspect of the state.
    Show(Aspect),
    /// Execute an action in the cluster.
    Do(String),
    /// Send a command to this node, or to any.
    Redis(Option<String>, String),
    /// Undo the last action.
    Undo,
    /// Show the list of commands.
    Help,
    /// Another command of rcsim, with its words.
    Rcsim(Vec<String>),
    /// End the lesson.
    End,
    /// Something else, in lower case.
    Unknown(String),
}

impl LessonCommand {
    pub(super) fn from_line(line: &str, names: &Names) -> LessonCommand {
        let line = line.trim();
        let lower = line.to_lowercase();
        match lower.as_str() {
            "" | "n" | "next" | "on" | "go on" | "continue" => return LessonCommand::On,
            "b" | "back" | "p" | "previous" => return LessonCommand::Back,
            "undo" | "u" => return LessonCommand::Undo,
            "help" | "h" | "?" | "man" | "commands" => return LessonCommand::Help,
            "q" | "quit" | "exit" | "end" | ":q" | "bye" => return LessonCommand::End,
            _ => {}
        }
        if let Ok(number) = lower.parse() {
            return LessonCommand::Answer(number);
        }
        if let Some(aspect) = Aspect::from_word(&lower) {
            return LessonCommand::Show(aspect);
        }
        let question = if lower == "w" { "why" } else { &lower };
        if let Some(question) = ReaderQuestion::of(question, names) {
            return LessonCommand::Ask(question);
        }
        let (first, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        if first == "rcsim"
            && let Ok(words) = shell_words::split(line)
        {
            return LessonCommand::Rcsim(words);
        }
        if let Some(command) = redis(first, rest.trim(), line, names) {
            return command;
        }
        match typed_entry(line) {
            Ok(None) => LessonCommand::Unknown(lower),
            Ok(Some(_)) | Err(_) => LessonCommand::Do(line.to_owned()),
        }
    }
}

/// `GET a`, `n4 CLUSTER NODES`, or `redis-cli` with or without a node.
fn redis(first: &str, rest: &str, line: &str, names: &Names) -> Option<LessonCommand> {
    let node = first.trim_end_matches([':', '>']).to_lowercase();
    let is_redis = |text: &str| {
        let word = text.split_whitespace().next().unwrap_or_default().to_lowercase();
        REDIS.contains(&&*word)
    };
    if ServerFamily::of_tool(&first.to_lowercase()).is_some() {
        let has_target = rest
            .split_whitespace()
            .any(|word| ["-h", "-u", "--cluster", "--help", "--version"].contains(&word));
        return (!has_target).then(|| LessonCommand::Redis(None, rest.to_owned()));
    }
    if names.places.contains(&node) && is_redis(rest) {
        return Some(LessonCommand::Redis(Some(node), rest.to_owned()));
    }
    is_redis(line).then(|| LessonCommand::Redis(None, line.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_lines_are_parsed_to_commands() {
        let names = Names { places: vec!["n1".to_owned(), "n4".to_owned()], ..Names::default() };
        let act = |line: &str| LessonCommand::Do(line.to_owned());
        let redis =
            |node: Option<&str>, line: &str| LessonCommand::Redis(node.map(str::to_owned), line.to_owned());
        let commands = [
            ("\n", LessonCommand::On),
            ("b\n", LessonCommand::Back),
            ("2\n", LessonCommand::Answer(2)),
            ("Help", LessonCommand::Help),
            ("QUIT", LessonCommand::End),
            ("slots\n", LessonCommand::Show(Aspect::Slots)),
            ("who is master?", LessonCommand::Ask(ReaderQuestion::State(Aspect::Nodes))),
            ("heal\n", act("heal")),
            ("kill n1", act("kill n1")),
            ("stop n1", act("stop n1")),
            ("{ \"crash\": ", act("{ \"crash\":")),
            ("redis-cli -h n4 PING", act("redis-cli -h n4 PING")),
            ("redis-cli PING", redis(None, "PING")),
            ("GET user:42", redis(None, "GET user:42")),
            ("n4> cluster nodes", redis(Some("n4"), "cluster nodes")),
            (
                "rcsim learn 6",
                LessonCommand::Rcsim(vec!["rcsim".to_owned(), "learn".to_owned(), "6".to_owned()]),
            ),
            ("kill", LessonCommand::Unknown("kill".to_owned())),
            ("Dance!", LessonCommand::Unknown("dance!".to_owned())),
        ];
        for (line, command) in commands {
            assert_eq!(LessonCommand::from_line(line, &names), command, "{line}");
        }
    }
}
