//! Compares the replies that the two builds give to the same `command` entries.
//!
//! Runs are deterministic, so up to the first effect of the patch both builds have the same history. Another reply to a
//! command with that history is the patch's doing, without any trial. Whether the patch means it, only its author knows.

use rcsim_observe::binaries::Exchange;
use rcsim_protocol::{Command, Reply};
use rcsim_report::escape::in_line;
use serde_json::{Value, json};

/// The time within which one of the builds must have replied, in ns. A later reply may depend on what happened after the
/// runs diverged.
const PROMPT_NS: u64 = 10_000_000;

/// The longest command or reply that is kept, in characters.
const SHOWN: usize = 160;

/// A command with one of these words describes the build, its memory or its secrets, also inside a script. Of its reply,
/// only an error's code counts, and its arguments are not shown.
const PRIVATE_WORDS: &str = "acl auth auth2 command commandlog config debug hello info latency links list lolwut memory slowlog stats";

/// The commands whose second word belongs to their name.
const CONTAINERS: &str = "acl client cluster command config debug function latency memory object pubsub script slowlog xgroup xinfo";

/// How the replies of a pair of runs compare.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ReplyComparison {
    /// The number of commands that the patched build got.
    pub(super) sent: u64,
    /// The number of those whose replies were compared.
    pub(super) compared: u64,
    /// The first difference. Later ones may only be its consequences.
    pub(super) changed: Option<ChangedReply>,
}

/// A command to which the builds reply differently.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedReply {
    /// The command's name in capitals, with its subcommand.
    pub name: String,
    /// The beginning of the command.
    pub command: String,
    /// The node that got it.
    pub node: String,
    /// The virtual time at which it was sent, in ns.
    pub at_ns: u64,
    /// The beginning of the patched build's reply, or the part of it that differs.
    pub patched: String,
    /// The same for the base.
    pub base: String,
}

impl ReplyComparison {
    pub(super) fn of(patched: &[Exchange], base: &[Exchange]) -> ReplyComparison {
        let mut comparison = ReplyComparison { sent: patched.len() as u64, ..ReplyComparison::default() };
        let is_same_request = |(one, other): &(&Exchange, &Exchange)| {
            (one.history, &one.node, &one.command) == (other.history, &other.node, &other.command)
        };
        for (index, (one, other)) in patched.iter().zip(base).take_while(is_same_request).enumerate() {
            if !is_prompt(one) && !is_prompt(other) {
                continue;
            }
            comparison.compared += 1;
            let is_private = is_private(&one.command) || executes_private_command(&patched[..=index]);
            if let Some(replies) = difference([one, other].map(reply_of), is_private) {
                comparison.changed = Some(ChangedReply::new(one, replies));
                break;
            }
        }
        comparison
    }

    pub(super) fn to_json(&self) -> Value {
        let changed = self.changed.as_ref().map(ChangedReply::to_json);
        json!({ "sent": self.sent, "compared": self.compared, "changed": changed })
    }

    /// `null`, as in the folders of earlier releases, is a pair without commands.
    pub(super) fn from_json(value: &Value) -> Option<ReplyComparison> {
        if value.is_null() {
            return Some(ReplyComparison::default());
        }
        let changed = match &value["changed"] {
            Value::Null => None,
            changed => Some(ChangedReply::from_json(changed)?),
        };
        Some(ReplyComparison {
            sent: value["sent"].as_u64()?,
            compared: value["compared"].as_u64()?,
            changed,
        })
    }
}

impl ChangedReply {
    fn new(exchange: &Exchange, [patched, base]: [String; 2]) -> ChangedReply {
        let command = &exchange.command;
        let length = if is_among(command.name(), CONTAINERS) { 2 } else { 1 };
        let name = shortened(&Command::new(command.words().take(length)).to_string().to_ascii_uppercase());
        ChangedReply {
            command: if is_private(command) { name.clone() } else { shortened(&command.to_string()) },
            name,
            node: exchange.node.clone(),
            at_ns: exchange.sent_ns,
            patched,
            base,
        }
    }

    pub(super) fn to_json(&self) -> Value {
        let ChangedReply { name, command, node, at_ns, patched, base } = self;
        json!({ "name": name, "command": command, "node": node, "at_ns": at_ns, "patched": patched, "base": base })
    }

    fn from_json(value: &Value) -> Option<ChangedReply> {
        let text = |key: &str| value[key].as_str().map(str::to_owned);
        Some(ChangedReply {
            name: text("name")?,
            command: text("command")?,
            node: text("node")?,
            at_ns: value["at_ns"].as_u64()?,
            patched: text("patched")?,
            base: text("base")?,
        })
    }
}

fn is_prompt(exchange: &Exchange) -> bool {
    exchange.reply.as_ref().is_some_and(|(at_ns, _)| at_ns.saturating_sub(exchange.sent_ns) <= PROMPT_NS)
}

fn reply_of(exchange: &Exchange) -> Option<&Reply> {
    exchange.reply.as_ref().map(|(_, reply)| reply)
}

fn is_among(word: &[u8], words: &str) -> bool {
    words.split(' ').any(|known| known.as_bytes().eq_ignore_ascii_case(word))
}

fn is_private(command: &Command) -> bool {
    command.words().any(|word| is_among(word, PRIVATE_WORDS))
}

/// Whether the last command is the EXEC of a transaction with a private command.
fn executes_private_command(exchanges: &[Exchange]) -> bool {
    let Some((last, earlier)) = exchanges.split_last().filter(|(last, _)| last.command.is(0, "exec")) else {
        return false;
    };
    let is_begin = |it: &Exchange| it.command.is(0, "multi") && !reply_of(it).is_some_and(Reply::is_error);
    let on_connection =
        earlier.iter().rev().filter(|it| it.connection == last.connection && it.node == last.node);
    on_connection.take_while(|it| !is_begin(it)).any(|it| is_private(&it.command))
}

/// The two replies, or their first items that differ, as texts; `None` if a client would treat them alike.
fn difference(replies: [Option<&Reply>; 2], is_private: bool) -> Option<[String; 2]> {
    let code = |reply: &Reply| reply.to_string().split(' ').next().map(str::to_owned);
    match replies {
        [Some(one @ Reply::Error(_)), Some(other @ Reply::Error(_))] if code(one) == code(other) => None,
        [Some(one), Some(other)] if one == other || (is_private && !one.is_error() && !other.is_error()) => {
            None
        }
        [Some(Reply::Array(one)), Some(Reply::Array(other))] if one.len() == other.len() => {
            let of_item = |(one, other)| difference([Some(one), Some(other)], false);
            let (number, texts) =
                (1..).zip(one.iter().zip(other)).find_map(|(it, both)| Some((it, of_item(both)?)))?;
            Some(texts.map(|text| format!("item {number}: {text}")))
        }
        _ => Some(replies.map(|reply| match reply {
            None => "no reply".to_owned(),
            Some(error @ Reply::Error(_)) if is_private => code(error).unwrap_or_default(),
            Some(_) if is_private => "a result".to_owned(),
            Some(reply) => shortened(&format!("{}{reply}", type_of(reply))),
        })),
    }
}

/// Replies of different types can have the same text.
const fn type_of(reply: &Reply) -> &'static str {
    match reply {
        Reply::Integer(_) => "(integer) ",
        Reply::Double(_) => "(double) ",
        Reply::Map(_) => "(map) ",
        Reply::Set(_) => "(set) ",
        Reply::NullArray => "(array) ",
        Reply::Bulk(_) => "(string) ",
        _ => "",
    }
}

fn shortened(text: &str) -> String {
    let beginning: String = text.chars().take(SHOWN).collect();
    format!("{}{}", in_line(&beginning), if beginning.len() < text.len() { "…" } else { "" })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Commands of one connection with the same history, each answered at once.
    fn run(lines: &[(&str, Reply)]) -> Vec<Exchange> {
        let exchange = |(line, reply): &(&str, Reply)| {
            let mut exchange = Exchange::new("n1".to_owned(), 1, 0, 7, Command::new(line.split(' ')));
            exchange.reply = Some((0, reply.clone()));
            exchange
        };
        lines.iter().map(exchange).collect()
    }

    fn told(patched: &[Exchange], base: &[Exchange]) -> Option<String> {
        let changed = ReplyComparison::of(patched, base).changed?;
        Some(format!("{} / {} / {}", changed.command, changed.patched, changed.base))
    }

    fn told_of_one(line: &str, patched: Reply, base: Reply) -> Option<String> {
        told(&run(&[(line, patched)]), &run(&[(line, base)]))
    }

    #[test]
    fn another_value_or_error_code_is_a_change_but_another_wording_is_none() {
        let changed = told_of_one("GET k", Reply::error("MOVED 1 a:1"), Reply::bulk("v"));
        assert_eq!(changed.as_deref(), Some("GET k / -MOVED 1 a:1 / (string) v"));
        assert!(told_of_one("GET k", Reply::error("ASK 1 a:1"), Reply::error("MOVED 1 a:1")).is_some());
        assert_eq!(told_of_one("GET", Reply::err("too few"), Reply::err("not enough")), None);
        let results = |error, count| Reply::Array(vec![Reply::err(error), Reply::Integer(count)]);
        assert_eq!(told_of_one("EXEC", results("a", 1), results("b", 1)), None);
        let changed = told_of_one("EXEC", results("a", 1), results("b", 2));
        assert_eq!(changed.as_deref(), Some("EXEC / item 2: (integer) 1 / item 2: (integer) 2"));
    }

    #[test]
    fn nothing_is_compared_after_the_histories_differ() {
        let patched = run(&[("PING", Reply::ok()), ("GET k", Reply::Null)]);
        let mut base = run(&[("PING", Reply::ok()), ("GET k", Reply::bulk("v"))]);
        assert!(told(&patched, &base).is_some());
        base[1].history += 1;
        assert_eq!(
            ReplyComparison::of(&patched, &base),
            ReplyComparison { sent: 2, compared: 1, changed: None }
        );
    }

    #[test]
    fn a_late_or_missing_reply_counts_only_beside_a_prompt_one() {
        let (mut patched, mut base) =
            (run(&[("WAIT 1 0", Reply::Null)]), run(&[("WAIT 1 0", Reply::Integer(1))]));
        patched[0].reply = None;
        assert_eq!(told(&patched, &base).as_deref(), Some("WAIT 1 0 / no reply / (integer) 1"));
        base[0].reply = Some((PROMPT_NS + 1, Reply::Integer(1)));
        assert_eq!(told(&patched, &base), None);
    }

    #[test]
    fn descriptions_of_the_build_are_not_compared_and_passwords_are_not_shown() {
        assert_eq!(told_of_one("info server", Reply::bulk("sha 1"), Reply::bulk("sha 2")), None);
        let transaction = |line, text: &str| {
            let results = Reply::Array(vec![Reply::bulk(text)]);
            run(&[("MULTI", Reply::ok()), (line, Reply::simple("QUEUED")), ("EXEC", results)])
        };
        assert_eq!(told(&transaction("INFO", "1"), &transaction("INFO", "2")), None);
        assert!(told(&transaction("GET k", "1"), &transaction("GET k", "2")).is_some());
        let changed = told_of_one("config set masterauth secret", Reply::err("bad: secret"), Reply::ok());
        assert_eq!(changed.as_deref(), Some("CONFIG SET / -ERR / a result"));
    }

    #[test]
    fn a_comparison_is_read_as_it_was_written_and_may_be_missing() {
        let comparison =
            ReplyComparison::of(&run(&[("GET k", Reply::Null)]), &run(&[("GET k", Reply::ok())]));
        assert_eq!(ReplyComparison::from_json(&comparison.to_json()), Some(comparison));
        assert_eq!(ReplyComparison::from_json(&Value::Null), Some(ReplyComparison::default()));
    }
}
