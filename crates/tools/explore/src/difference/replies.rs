//! Compares the contents of the replies to `command` entries, for as long as two runs have the same history.

use std::mem::discriminant;

use rcsim_observe::binaries::Exchange;
use rcsim_protocol::{Command, Reply};
use rcsim_report::difference::{Divergence, signed_stamp};
use rcsim_report::escape::in_line;
use serde::Deserialize;
use serde_json::{Value, json};

use super::counters;

/// The time within which one of the builds must have replied, in ns. A later reply may depend on what happened after the
/// runs diverged.
const PROMPT_NS: u64 = 10_000_000;

/// The longest command or reply that is kept, in characters.
const SHOWN: usize = 160;

/// The characters of two long replies that are kept before their first difference.
const LEAD: usize = 40;

/// The commands that describe the build or its memory, or may hold a password. Of their replies only an error's code
/// counts, and their arguments are not shown.
const PRIVATE: &str =
    "acl auth command commandlog config debug hello info latency lolwut memory migrate slowlog";
/// The subcommands of CLIENT, CLUSTER and FUNCTION of that kind.
const PRIVATE_SUBCOMMANDS: &str = "info links list slot-stats stats";

/// The commands that may call others.
const SCRIPTING: &str = "eval eval_ro evalsha evalsha_ro fcall fcall_ro";

/// The commands whose second word belongs to their name.
const CONTAINERS: &str = "acl client cluster command config debug function latency memory object pubsub script slowlog xgroup xinfo";

/// How the replies of a pair of runs compare.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub(crate) struct ReplyComparison {
    /// The number of commands that the patched build got.
    pub(crate) sent: u64,
    /// The number of those whose replies were compared.
    pub(crate) compared: u64,
    /// The first difference, because later ones may only be its consequences. A changed counter of INFO is kept only if
    /// no other reply differs.
    pub(crate) changed: Option<ChangedReply>,
}

/// A command to which the builds reply differently.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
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
    /// The histories are the same until `deviation_ns`.
    pub(super) fn of([patched, base]: [&[Exchange]; 2], deviation_ns: i64) -> ReplyComparison {
        let mut comparison = ReplyComparison { sent: patched.len() as u64, ..ReplyComparison::default() };
        let is_same_request = |(one, other): &(&Exchange, &Exchange)| {
            one.sent_ns as i64 <= deviation_ns
                && (one.sent_ns, &one.node, &one.command) == (other.sent_ns, &other.node, &other.command)
        };
        for (index, (one, other)) in patched.iter().zip(base).take_while(is_same_request).enumerate() {
            if !is_prompt(one, deviation_ns) && !is_prompt(other, deviation_ns) {
                continue;
            }
            comparison.compared += 1;
            let executed = executed_commands(&patched[..=index]);
            let is_private = executed.iter().any(|command| is_private(command));
            if let Some(replies) = difference([one, other].map(reply_of), is_private) {
                comparison.changed = Some(ChangedReply::new(one, replies));
                break;
            }
            if comparison.changed.is_none() {
                comparison.changed = changed_counter(one, other).map(|lines| ChangedReply::new(one, lines));
            }
        }
        comparison
    }

    pub(crate) fn to_json(&self) -> Value {
        let changed = self.changed.as_ref().map(ChangedReply::to_json);
        json!({ "sent": self.sent, "compared": self.compared, "changed": changed })
    }
}

impl ChangedReply {
    fn new(exchange: &Exchange, [patched, base]: [String; 2]) -> ChangedReply {
        let command = &exchange.command;
        let name = name_of(command);
        ChangedReply {
            command: if is_private(command) { name.clone() } else { shortened(&command.to_string()) },
            name,
            node: exchange.node.clone(),
            at_ns: exchange.sent_ns,
            patched,
            base,
        }
    }

    pub(crate) fn to_divergence(&self) -> Divergence {
        let at_ns = self.at_ns as i64;
        let line = |reply| {
            vec![format!("{} {} replies to {}: {reply}", signed_stamp(at_ns), self.node, self.command)]
        };
        Divergence {
            subject: format!("reply to {}", self.name),
            only_in: None,
            at_ns,
            lines: [&self.patched, &self.base].map(line),
        }
    }

    pub(crate) fn to_json(&self) -> Value {
        let ChangedReply { name, command, node, at_ns, patched, base } = self;
        json!({ "name": name, "command": command, "node": node, "at_ns": at_ns, "patched": patched, "base": base })
    }
}

pub(super) fn name_of(command: &Command) -> String {
    let length = if is_among(command.name(), CONTAINERS) { 2 } else { 1 };
    shortened(&Command::new(command.words().take(length)).to_string().to_ascii_uppercase())
}

fn is_prompt(exchange: &Exchange, deviation_ns: i64) -> bool {
    let limit_ns = deviation_ns.max((exchange.sent_ns + PROMPT_NS) as i64);
    exchange.reply.as_ref().is_some_and(|(at_ns, _)| *at_ns as i64 <= limit_ns)
}

fn reply_of(exchange: &Exchange) -> Option<&Reply> {
    exchange.reply.as_ref().map(|(_, reply)| reply)
}

fn is_among(word: &[u8], words: &str) -> bool {
    words.split(' ').any(|known| known.as_bytes().eq_ignore_ascii_case(word))
}

/// Whether the command is one of these, or a script that names one.
fn calls(command: &Command, names: &str) -> bool {
    let mut words = command.words().flat_map(|it| it.split(|byte| b" '\"(),".contains(byte)));
    match is_among(command.name(), SCRIPTING) {
        true => words.any(|word| is_among(word, names)),
        false => is_among(command.name(), names),
    }
}

fn is_private(command: &Command) -> bool {
    let has_private_subcommand = || command.words().any(|word| is_among(word, PRIVATE_SUBCOMMANDS));
    calls(command, PRIVATE) || (calls(command, "client cluster function") && has_private_subcommand())
}

/// The last command, and if that is EXEC, those of its transaction.
fn executed_commands(exchanges: &[Exchange]) -> Vec<&Command> {
    let Some((last, earlier)) = exchanges.split_last() else { return Vec::new() };
    let mut commands = vec![&last.command];
    if last.command.is(0, "exec") {
        let is_begin =
            |it: &Exchange| it.command.is(0, "multi") && !reply_of(it).is_some_and(Reply::is_error);
        let on_connection =
            earlier.iter().rev().filter(|it| it.connection == last.connection && it.node == last.node);
        commands.extend(on_connection.take_while(|it| !is_begin(it)).map(|it| &it.command));
    }
    commands
}

/// The two replies, or their first items that differ, as texts; `None` if they are alike.
fn difference(replies: [Option<&Reply>; 2], is_private: bool) -> Option<[String; 2]> {
    if let [Some(one), Some(other)] = replies {
        if one == other || is_private && gist(one) == gist(other) {
            return None;
        }
        let items = items_of(one);
        let others = items_of(other);
        if !items.is_empty() && items.len() == others.len() && discriminant(one) == discriminant(other) {
            return (1..).zip(items.into_iter().zip(others)).find_map(|(number, (one, other))| {
                Some(
                    difference([Some(one), Some(other)], false)?.map(|text| format!("item {number}: {text}")),
                )
            });
        }
    }
    Some(excerpts(replies.map(|reply| match reply {
        None => "no reply".to_owned(),
        Some(reply) if is_private => gist(reply),
        Some(reply) => with_type(reply),
    })))
}

/// The first field in which two replies to INFO or CLUSTER INFO differ, although these commands are private.
fn changed_counter(patched: &Exchange, base: &Exchange) -> Option<[String; 2]> {
    if !counters::has_counters(&patched.command) {
        return None;
    }
    let [patched, base] = [patched, base].map(|it| reply_of(it).filter(|reply| !reply.is_error()));
    let texts = counters::first_change(&patched?.to_string(), &base?.to_string())?;
    Some(texts.map(|text| shortened(&text)))
}

/// Whether it is an error, and with which code.
pub(super) fn gist(reply: &Reply) -> String {
    let Reply::Error(text) = reply else { return "a result".to_owned() };
    format!("-{}", text.split(' ').next().unwrap_or_default())
}

fn items_of(reply: &Reply) -> Vec<&Reply> {
    match reply {
        Reply::Array(items) | Reply::Set(items) => items.iter().collect(),
        Reply::Map(pairs) => pairs.iter().flat_map(|(key, value)| [key, value]).collect(),
        _ => Vec::new(),
    }
}

/// Replies of different types can have the same text.
fn with_type(reply: &Reply) -> String {
    let name = match reply {
        Reply::Bulk(bytes) => return format!("\"{}\"", bytes.escape_ascii()),
        Reply::Integer(_) => "integer",
        Reply::Double(_) => "double",
        Reply::Verbatim(_) => "text",
        Reply::Map(_) => "map",
        Reply::Set(_) => "set",
        Reply::NullArray => "array",
        _ => return reply.to_string(),
    };
    format!("({name}) {reply}")
}

/// Both texts, from shortly before their first difference if that would be cut off.
pub(super) fn excerpts(texts: [String; 2]) -> [String; 2] {
    let common = texts[0].chars().zip(texts[1].chars()).take_while(|(one, other)| one == other).count();
    texts.map(|text| match common.checked_sub(LEAD) {
        Some(skipped) if common + LEAD > SHOWN => {
            format!("…{}", shortened(&String::from_iter(text.chars().skip(skipped))))
        }
        _ => shortened(&text),
    })
}

pub(super) fn shortened(text: &str) -> String {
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
        let changed = ReplyComparison::of([patched, base], 0).changed?;
        Some(format!("{} / {} / {}", changed.command, changed.patched, changed.base))
    }

    fn told_of_one(line: &str, patched: Reply, base: Reply) -> Option<String> {
        told(&run(&[(line, patched)]), &run(&[(line, base)]))
    }

    #[test]
    fn another_value_or_error_is_a_change() {
        let changed = told_of_one("GET k", Reply::error("MOVED 1 a:1"), Reply::bulk("v"));
        assert_eq!(changed.as_deref(), Some(r#"GET k / -MOVED 1 a:1 / "v""#));
        assert!(told_of_one("GET", Reply::err("too few"), Reply::err("not enough")).is_some());
        let results = |count| Reply::Array(vec![Reply::ok(), Reply::Integer(count)]);
        let changed = told_of_one("EXEC", results(1), results(2));
        assert_eq!(changed.as_deref(), Some("EXEC / item 2: (integer) 1 / item 2: (integer) 2"));
    }

    #[test]
    fn long_replies_are_shown_where_they_differ() {
        let [one, other] = ["1", "2"].map(|end| Reply::bulk("x".repeat(999) + end));
        let lead = "x".repeat(LEAD);
        assert_eq!(told_of_one("GET k", one, other), Some(format!(r#"GET k / …{lead}1" / …{lead}2""#)));
    }

    #[test]
    fn nothing_is_compared_after_the_histories_differ() {
        let patched = run(&[("PING", Reply::ok()), ("GET k", Reply::Null)]);
        let base = run(&[("PING", Reply::ok()), ("GET k", Reply::bulk("v"))]);
        assert!(told(&patched, &base).is_some());
        assert_eq!(
            ReplyComparison::of([&patched, &base], -1),
            ReplyComparison { sent: 2, compared: 0, changed: None }
        );
    }

    #[test]
    fn a_late_or_missing_reply_counts_only_beside_a_prompt_one() {
        let mut patched = run(&[("WAIT 1 0", Reply::Null)]);
        let mut base = run(&[("WAIT 1 0", Reply::Integer(1))]);
        patched[0].reply = None;
        assert_eq!(told(&patched, &base).as_deref(), Some("WAIT 1 0 / no reply / (integer) 1"));
        base[0].reply = Some((PROMPT_NS + 1, Reply::Integer(1)));
        assert_eq!(told(&patched, &base), None);
    }

    #[test]
    fn descriptions_of_the_build_are_not_compared_and_passwords_are_not_shown() {
        assert_eq!(told_of_one("info server", Reply::bulk("sha 1"), Reply::bulk("sha 2")), None);
        assert_eq!(told_of_one("EVAL redis.call('INFO') 0", Reply::bulk("1"), Reply::bulk("2")), None);
        assert!(told_of_one("LRANGE list 0 -1", Reply::bulk("1"), Reply::bulk("2")).is_some());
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
    fn counters_are_compared_only_in_replies_to_info_and_cluster_info() {
        let told_of = |line| told_of_one(line, Reply::bulk("sent:6"), Reply::bulk("sent:7"));
        assert_eq!(told_of("INFO all").as_deref(), Some("INFO / sent:6 / sent:7"));
        assert_eq!(told_of("cluster info").as_deref(), Some("CLUSTER INFO / sent:6 / sent:7"));
        assert_eq!(told_of("CONFIG GET x"), None);
    }

    #[test]
    fn the_first_changed_counter_is_reported_only_if_no_later_reply_changes() {
        let told_with = |last: &str| {
            let [patched, base] = [1, 2].map(|number| {
                let info = |clients: i64| Reply::bulk(format!("blocked_clients:{clients}"));
                run(&[("INFO", info(number)), ("INFO", info(number + 2)), (last, Reply::Integer(number))])
            });
            told(&patched, &base)
        };
        assert_eq!(told_with("LLEN k").as_deref(), Some("LLEN k / (integer) 1 / (integer) 2"));
        assert_eq!(
            told_with("MEMORY USAGE k").as_deref(),
            Some("INFO / blocked_clients:1 / blocked_clients:2")
        );
    }

    #[test]
    fn a_comparison_is_read_as_it_was_written_and_may_be_missing() {
        let comparison =
            ReplyComparison::of([&run(&[("GET k", Reply::Null)]), &run(&[("GET k", Reply::ok())])], 0);
        assert_eq!(crate::stored::decode::<ReplyComparison>(&comparison.to_json()), Some(comparison));
    }
}
