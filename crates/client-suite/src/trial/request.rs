//! The requests of each workload, and whether an answer is theirs.
//!
//! A stored value names its key, and a write adds a number of its own to a new key. So a reply shows whose it is, and how
//! often a write was executed.

use serde_json::{Value, json};

use super::data::{SMALL_ENTRIES, STORED_PATTERN, TAGS, stored_key, stored_keys, unusual_entry, value_of};
use crate::Workload;
use crate::adapter::{shortened, text};

/// Added to each increment, so that a multiple of one is never another.
const LEAST_INCREMENT: u64 = 1_000_000_000;
const SCRIPT: &str = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
/// The timeout of BLPOP. Some libraries only take whole seconds.
pub(super) const BLOCK_SECONDS: u64 = 1;

/// A request for the adapter.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) fields: Value,
    /// What it is, for the story.
    pub(super) title: String,
    expected: Expected,
}

#[derive(Debug)]
enum Expected {
    Value(String),
    /// The same, or nothing: a replica does not redirect for a key that its master has moved away.
    ValueOfReplica(String),
    Nothing,
    /// An error reply. A library may end the whole request with it.
    Refusal,
    Increment(u64),
    List(Vec<Expected>),
    /// The element that the suite pushes to this key, or nothing after the timeout.
    Element(String),
    /// The stored keys.
    Scan,
}

/// What an answer shows. Of the parts of a list, the last variant counts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Answer {
    Right,
    /// Nothing, or an error that was asked for. That is allowed, but no success.
    Empty,
    /// A scan lacks keys with these tags.
    Incomplete(Vec<&'static str>),
    Error(String),
    /// A write was executed this many times.
    Repeated(u64),
    Wrong(String),
}

impl Request {
    /// The request with the number `id`, which is the `turn`th on these tags. Only pipelines and scans have several tags.
    pub(super) fn new(workload: Workload, tags: &[&str], id: u64, turn: u64) -> Request {
        let (tag, increment) = (tags[0], LEAST_INCREMENT + id);
        let key = new_key(tag, id);
        let request = |title: &str, fields, expected| Request { fields, title: title.to_owned(), expected };
        match workload {
            Workload::Commands | Workload::Mixed | Workload::NewClients => match turn % 2 {
                1 => command(write(tag, id)),
                _ => command(read(tag, turn / 2, Expected::Value)),
            },
            Workload::ReplicaReads => command(read(tag, turn, Expected::ValueOfReplica)),
            // Only a command with a key can tell a client that its slot has moved.
            Workload::Scans if tags.len() == 1 || turn.is_multiple_of(2) => {
                command(read(tag, turn / 2, Expected::Value))
            }
            Workload::Scans => {
                request("a scan", json!({ "op": "scan", "match": STORED_PATTERN }), Expected::Scan)
            }
            Workload::Pipelines => {
                let reads = rotated(tags, turn).map(|tag| read(tag, turn, Expected::Value));
                pipeline(tags, rotated(tags, turn).map(|tag| write(tag, id)).chain(reads))
            }
            Workload::Transactions => {
                let fields =
                    json!({ "op": "transaction", "key": key, "commands": [write(tag, id).0, ["GET", key]] });
                let expected =
                    Expected::List(vec![Expected::Increment(increment), Expected::Increment(increment)]);
                request(&format!("a transaction on {tag}"), fields, expected)
            }
            Workload::Scripts => {
                let fields =
                    json!({ "op": "script", "script": SCRIPT, "key": key, "arg": increment.to_string() });
                request(&format!("a script on {tag}"), fields, Expected::Increment(increment))
            }
            Workload::BlockingReads => {
                let fields = json!({ "op": "blpop", "key": key, "seconds": BLOCK_SECONDS });
                request(&format!("BLPOP on {tag}"), fields, Expected::Element(key))
            }
            Workload::PubSub | Workload::ShardedPubSub | Workload::Varied => {
                unreachable!("it has no requests of its own")
            }
        }
    }

    /// The same for the workload `varied`, in which a request is like those of `kind`, but reads unusual values.
    pub(super) fn varied(kind: Workload, tags: &[&str], id: u64, turn: u64) -> Request {
        let is_refused = turn % 3 == 2;
        match kind {
            Workload::Commands if is_refused => command(refused_write(tags[0])),
            Workload::Commands => command(unusual_read(tags[0], id)),
            Workload::Pipelines => {
                let commands = |tag| {
                    let refused = is_refused.then(|| refused_write(tag));
                    refused.into_iter().chain([write(tag, id), unusual_read(tag, id % SMALL_ENTRIES)])
                };
                pipeline(tags, rotated(tags, turn).flat_map(commands))
            }
            _ => Request::new(kind, tags, id, turn),
        }
    }

    /// INCRBY on a key that does not exist yet.
    pub(super) fn increment(key: &str, by: u64) -> Request {
        command((vec!["INCRBY".to_owned(), key.to_owned(), by.to_string()], Expected::Increment(by)))
    }

    /// The list on which it blocks.
    pub(super) fn awaited_key(&self) -> Option<&str> {
        if let Expected::Element(key) = &self.expected { Some(key) } else { None }
    }

    pub(super) fn judge(&self, result: Result<Value, String>) -> Answer {
        match result {
            Ok(reply) => self.expected.compare(&reply),
            Err(error) if self.expected.has_refusal() && !names_redirect(&error) => Answer::Empty,
            Err(error) => Answer::Error(error),
        }
    }
}

/// The key that the request `id` changes, if it writes to this tag.
pub(super) fn new_key(tag: &str, id: u64) -> String {
    format!("{tag}:new:{id}")
}

/// What the value of such a key shows.
pub(super) fn judge_new_value(id: u64, value: &str) -> Answer {
    Expected::Increment(LEAST_INCREMENT + id).compare(&value.into())
}

/// Whether an error text speaks of MOVED or ASK, also as in `MovedError`.
pub(super) fn names_redirect(error: &str) -> bool {
    let mut words = error.split(|letter: char| !letter.is_ascii_alphabetic()).map(str::to_ascii_lowercase);
    words.any(|word| ["moved", "movederror", "ask", "askerror"].contains(&word.as_str()))
}

impl Expected {
    fn has_refusal(&self) -> bool {
        match self {
            Expected::List(parts) => parts.iter().any(Expected::has_refusal),
            _ => matches!(self, Expected::Refusal),
        }
    }

    fn compare(&self, reply: &Value) -> Answer {
        let is_asked_for =
            |error: &Value| matches!(self, Expected::Refusal) && !names_redirect(&error.to_string());
        if let Some(error) = reply.get("error").filter(|error| !is_asked_for(error)) {
            return Answer::Error(shortened(&text(error).unwrap_or_else(|| error.to_string())));
        }
        let wrong =
            |right: &str| Answer::Wrong(format!("{} instead of {right}", shortened(&reply.to_string())));
        let (word, list) = (text(reply), reply.as_array());
        match self {
            Expected::ValueOfReplica(_) | Expected::Element(_) if reply.is_null() => Answer::Empty,
            Expected::Nothing if reply.is_null() => Answer::Right,
            Expected::Nothing => wrong("null"),
            Expected::Refusal if reply.get("error").is_some() => Answer::Right,
            Expected::Refusal => wrong("an error"),
            Expected::Value(value) | Expected::ValueOfReplica(value) => match word.as_ref() == Some(value) {
                true => Answer::Right,
                false => wrong(&shortened(&json!(value).to_string())),
            },
            Expected::Increment(increment) => match word.and_then(|word| word.parse::<u64>().ok()) {
                Some(sum) if sum == *increment => Answer::Right,
                Some(sum) if sum > 0 && sum % increment == 0 => Answer::Repeated(sum / increment),
                _ => wrong(&increment.to_string()),
            },
            Expected::List(parts) => match list.filter(|list| list.len() == parts.len()) {
                Some(list) => parts
                    .iter()
                    .zip(list)
                    .map(|(part, reply)| part.compare(reply))
                    .max()
                    .unwrap_or(Answer::Right),
                None => wrong(&format!("a list of {} replies", parts.len())),
            },
            Expected::Element(key) => match json!([key, value_of(key)]) {
                right if *reply == right => Answer::Right,
                right => wrong(&right.to_string()),
            },
            Expected::Scan => {
                list.and_then(|keys| compare_scan(keys)).unwrap_or_else(|| wrong("the stored keys"))
            }
        }
    }
}

/// `None` if there is a key that does not match. SCAN may return a key twice.
fn compare_scan(keys: &[Value]) -> Option<Answer> {
    let stored: Vec<Value> = TAGS.into_iter().flat_map(stored_keys).map(Value::from).collect();
    let lacks = |tag: &&str| stored_keys(tag).any(|key| !keys.contains(&key.into()));
    let lacking: Vec<&str> = TAGS.into_iter().filter(lacks).collect();
    let answer = if lacking.is_empty() { Answer::Right } else { Answer::Incomplete(lacking) };
    keys.iter().all(|key| stored.contains(key)).then_some(answer)
}

fn read(tag: &str, turn: u64, expected: fn(String) -> Expected) -> (Vec<String>, Expected) {
    let key = stored_key(tag, turn);
    (vec!["GET".to_owned(), key.clone()], expected(value_of(&key)))
}

fn write(tag: &str, id: u64) -> (Vec<String>, Expected) {
    let increment = LEAST_INCREMENT + id;
    (vec!["INCRBY".to_owned(), new_key(tag, id), increment.to_string()], Expected::Increment(increment))
}

fn unusual_read(tag: &str, number: u64) -> (Vec<String>, Expected) {
    let (key, value) = unusual_entry(tag, number);
    (vec!["GET".to_owned(), key], value.map_or(Expected::Nothing, Expected::Value))
}

/// The stored value is no number.
fn refused_write(tag: &str) -> (Vec<String>, Expected) {
    (vec!["INCRBY".to_owned(), stored_key(tag, 0), "1".to_owned()], Expected::Refusal)
}

/// Each shard comes first in turn, because what a client does after an error depends on what it has sent before.
fn rotated<'a>(tags: &[&'a str], turn: u64) -> impl Iterator<Item = &'a str> {
    tags.iter().copied().cycle().skip(turn as usize % tags.len()).take(tags.len())
}

fn pipeline(tags: &[&str], commands: impl Iterator<Item = (Vec<String>, Expected)>) -> Request {
    let (commands, expected): (Vec<_>, _) = commands.unzip();
    let title = format!("a pipeline on {}", tags.join(" "));
    Request {
        fields: json!({ "op": "pipeline", "commands": commands }),
        title,
        expected: Expected::List(expected),
    }
}

fn command((words, expected): (Vec<String>, Expected)) -> Request {
    let tag = words[1].split(':').next().unwrap_or_default();
    let title = format!("{} on {tag}", words[0]);
    Request { fields: json!({ "op": "command", "key": words[1], "args": words }), title, expected }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(workload: Workload, tags: &[&str], reply: Value) -> Answer {
        Request::new(workload, tags, 7, 1).judge(Ok(reply))
    }

    #[test]
    fn the_reply_to_a_write_shows_whose_it_is_and_how_often_it_ran() {
        let of = |reply| answer(Workload::Commands, &["{b}"], reply);
        assert_eq!([of(json!(1_000_000_007)), of(json!("1000000007"))], [Answer::Right, Answer::Right]);
        assert_eq!(of(json!(2_000_000_014)), Answer::Repeated(2));
        for reply in [json!(1_000_000_006), json!(0), json!(null), json!("QUEUED")] {
            assert!(matches!(of(reply.clone()), Answer::Wrong(_)), "{reply}");
        }
    }

    #[test]
    fn an_error_in_a_pipeline_hides_no_wrong_reply() {
        let of = |reply| answer(Workload::Pipelines, &["{b}"], reply);
        assert_eq!(of(json!([1_000_000_007, "value of {b}:stored:1"])), Answer::Right);
        assert_eq!(of(json!([{ "error": "MOVED" }, "value of {b}:stored:1"])), Answer::Error("MOVED".into()));
        assert!(matches!(of(json!([{ "error": "MOVED" }, "value of {b}:stored:2"])), Answer::Wrong(_)));
        assert!(matches!(of(json!([1_000_000_007])), Answer::Wrong(_)));
    }

    #[test]
    fn an_error_that_was_asked_for_must_come_at_its_place() {
        let of = |result| Request::varied(Workload::Pipelines, &["{b}"], 3, 2).judge(result);
        let error = json!({ "error": "ERR value is not an integer" });
        assert_eq!(of(Ok(json!([error, 1_000_000_003, null]))), Answer::Right);
        assert_eq!(of(Err("the pipeline has an error".to_owned())), Answer::Empty);
        for redirect in [Err("MOVED".to_owned()), Ok(json!([{ "error": "MOVED" }, 1_000_000_003, null]))] {
            assert_eq!(of(redirect), Answer::Error("MOVED".to_owned()));
        }
        for replies in [json!([1_000_000_003, error, null]), json!([error, 1_000_000_003, ""])] {
            assert!(matches!(of(Ok(replies.clone())), Answer::Wrong(_)), "{replies}");
        }
    }

    #[test]
    fn only_a_replica_may_miss_a_stored_key() {
        assert_eq!(answer(Workload::ReplicaReads, &["{b}"], json!(null)), Answer::Empty);
        assert!(matches!(answer(Workload::Scans, &["{b}"], json!(null)), Answer::Wrong(_)));
    }

    #[test]
    fn a_scan_may_repeat_keys_but_not_lack_or_invent_any() {
        let of = |keys: Vec<String>| answer(Workload::Scans, &TAGS, keys.into());
        let all: Vec<String> = TAGS.into_iter().flat_map(stored_keys).collect();
        assert_eq!(of([all.clone(), all.clone()].concat()), Answer::Right);
        assert_eq!(of(all[1..].to_vec()), Answer::Incomplete(vec!["{b}"]));
        assert!(matches!(of([all, vec!["other".to_owned()]].concat()), Answer::Wrong(_)));
    }
}
