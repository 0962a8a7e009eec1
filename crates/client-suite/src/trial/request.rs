//! The requests of each workload.
//!
//! A stored value names its key, and a write adds a number of its own to a new key. So a reply shows whose it is, and how
//! often a write was executed.

use std::time::Duration;

use rcsim_protocol::Command;
use serde_json::{Value, json};

use super::answer::{Answer, Expected, names_redirect};
use super::data::{SMALL_ENTRIES, STORED_PATTERN, TAGS, stored_key, unusual_entry, value_of};
use crate::Workload;

/// Added to each increment, so that a multiple of one is never another.
const LEAST_INCREMENT: u64 = 1_000_000_000;
const SCRIPT: &str = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
/// The timeout of BLPOP. Some libraries only take whole seconds.
pub(super) const BLOCK_SECONDS: u64 = 1;
/// BLPOP gets its element after this time, and again whenever it has passed, because a fault may lose a push.
const PUSH_DELAY: Duration = Duration::from_millis(60);
/// The application computes this long between reading a watched key and MULTI. The suite sets the key halfway through.
const WATCH_PAUSE_MS: u64 = 50;
/// The application gives up before a command is sent, or during one of the first two round trips of a slow network.
const CANCEL_AFTER_MS: [u64; 5] = [0, 1, 3, 15, 45];
/// More than the 16 KiB of many clients' write buffers.
const LARGE_WRITE_BYTES: usize = 20_000;

/// A request for the adapter.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) fields: Value,
    /// What it is, for the story.
    pub(super) title: String,
    expected: Expected,
}

/// What another client does while a request is open.
pub(super) struct Interference {
    pub(super) command: Command,
    pub(super) delay: Duration,
    pub(super) repeats: bool,
}

impl Request {
    /// The request with the number `id`, which is the `turn`th on these tags. Most workloads have only one tag.
    pub(super) fn new(workload: Workload, tags: &[&str], id: u64, turn: u64) -> Request {
        let tag = tags[0];
        let increment = LEAST_INCREMENT + id;
        let key = new_key(tag, id);
        let request = |title: &str, fields, expected| Request { fields, title: title.to_owned(), expected };
        match workload {
            Workload::Commands | Workload::Mixed | Workload::NewClients | Workload::Password => {
                match turn % 2 {
                    1 => command(write(tag, id)),
                    _ => command(read(tag, turn / 2, Expected::Value)),
                }
            }
            Workload::ReplicaReads => command(read(tag, turn, Expected::ValueOfReplica)),
            // Only a command with a key can tell a client that its slot has moved.
            Workload::Scans if tags.len() == 1 || turn.is_multiple_of(2) => {
                command(read(tag, turn / 2, Expected::Value))
            }
            Workload::Scans => {
                request("a scan", json!({ "op": "scan", "match": STORED_PATTERN }), Expected::Scan)
            }
            Workload::ReplicaPipelines => {
                let tags = &pipeline_tags(tags, turn);
                let reads = || rotated(tags, turn).map(|tag| read(tag, turn, Expected::ValueOfReplica));
                let mut writes = Vec::new();
                if turn % 4 >= 2 {
                    writes.extend(rotated(tags, turn).map(|tag| write(tag, id)));
                }
                pipeline(tags, reads().chain(writes).chain(reads()))
            }
            Workload::Pipelines => {
                let tags = &pipeline_tags(tags, turn);
                let reads = rotated(tags, turn).map(|tag| read(tag, turn, Expected::Value));
                pipeline(tags, rotated(tags, turn).map(|tag| write(tag, id)).chain(reads))
            }
            Workload::Transactions => {
                let fields = json!({ "op": "transaction", "key": key, "commands": [write(tag, id).words, ["GET", key]] });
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
            Workload::Watches => watch(tag, id, turn),
            Workload::MultiKey => multi_get(tags, id, turn),
            Workload::RawCommands => raw_command(tags, id, turn),
            _ => unreachable!("{workload:?} has no requests of its own"),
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
            Workload::Transactions if is_refused => {
                let (commands, expected): (Vec<_>, _) =
                    [refused_write(tags[0]), read(tags[0], 0, Expected::Value)]
                        .into_iter()
                        .map(|it| (it.words, it.expected))
                        .unzip();
                let fields = json!({ "op": "transaction", "key": commands[0][1], "commands": commands });
                Request { fields, expected: Expected::List(expected), ..Request::new(kind, tags, id, turn) }
            }
            _ => Request::new(kind, tags, id, turn),
        }
    }

    /// INCRBY on a key that does not exist yet.
    pub(super) fn increment(key: &str, by: u64) -> Request {
        command(PlannedCommand {
            words: vec!["INCRBY".to_owned(), key.to_owned(), by.to_string()],
            expected: Expected::Increment(by),
        })
    }

    /// The same request, but the application gives it up after a moment. Any number selects that.
    pub(super) fn cancelled(mut self, number: u64) -> Request {
        self.fields["cancel_ms"] = CANCEL_AFTER_MS[number as usize % CANCEL_AFTER_MS.len()].into();
        self
    }

    pub(super) fn interference(&self) -> Option<Interference> {
        let (name, key, delay, repeats) = match &self.expected {
            Expected::Element(key) => ("RPUSH", key, PUSH_DELAY, true),
            // In a half-moved slot, a second SET could put the key on both shards.
            Expected::Unchanged(key) => ("SET", key, Duration::from_millis(WATCH_PAUSE_MS / 2), false),
            _ => return None,
        };
        Some(Interference { command: Command::new([name, key, &value_of(key)]), delay, repeats })
    }

    pub(super) fn judge(&self, result: Result<Value, String>) -> Answer {
        match result {
            Ok(reply) => match self.expected.compare(&reply) {
                Answer::Error(_) if self.is_cancelled() => Answer::Empty,
                answer => answer,
            },
            Err(_) if self.is_cancelled() => Answer::Empty,
            Err(error) if self.expected.has_refusal() && !names_redirect(&error) => Answer::Empty,
            Err(error) => Answer::Error(error),
        }
    }

    /// Whether this reply shows a watched key that changed before EXEC, be the transaction aborted or not. A key
    /// that was set before WATCH is no conflict, and an abandoned transaction has no EXEC.
    pub(super) fn has_met_conflict(&self, reply: &Value) -> bool {
        let Expected::Unchanged(key) = &self.expected else { return false };
        let has_exec = self.fields["commands"] != json!([]);
        has_exec && [json!([null, null]), json!([null, [value_of(key)]])].contains(reply)
    }

    /// Whether null would be a wrong reply.
    pub(super) fn needs_result(&self) -> bool {
        matches!(self.expected.compare(&Value::Null), Answer::Wrong(_))
    }

    pub(super) fn is_cancelled(&self) -> bool {
        self.fields.get("cancel_ms").is_some()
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

/// Every second one has a conflict, and half of those are abandoned. A WATCH that such a one leaves on its connection
/// aborts a later transaction.
fn watch(tag: &str, id: u64, turn: u64) -> Request {
    let key = new_key(tag, id);
    let PlannedCommand { words: write, expected: written } = write(tag, id);
    let (commands, pause_ms, expected) = match turn % 4 {
        0 => (json!([["GET", key]]), WATCH_PAUSE_MS, Expected::Unchanged(key.clone())),
        2 => (json!([]), WATCH_PAUSE_MS, Expected::Unchanged(key.clone())),
        _ => (json!([write]), 0, Expected::Committed(vec![written])),
    };
    let fields = json!({ "op": "watch", "key": key, "pause_ms": pause_ms, "commands": commands });
    Request { fields, title: format!("a watched transaction on {tag}"), expected }
}

/// The keys of a slot are not next to each other, one is missing, and one is repeated. The slot that moves gets only the
/// repeated one, because two keys would get TRYAGAIN, which a client may pass on.
fn multi_get(tags: &[&str], id: u64, turn: u64) -> Request {
    let stored = |tag| (stored_key(tag, turn), Expected::Value(value_of(&stored_key(tag, turn))));
    // Some libraries take a hash tag in the first key for a promise that all keys share it.
    let untagged = (tags.len() > 1).then(|| ("untagged".to_owned(), Expected::Nothing));
    let missing = tags.iter().filter(|tag| **tag != TAGS[0]).map(|tag| (new_key(tag, id), Expected::Nothing));
    let (keys, values): (Vec<_>, _) = untagged
        .into_iter()
        .chain(rotated(tags, turn).map(stored))
        .chain(missing)
        .chain([stored(tags[0])])
        .unzip();
    let title = format!("MGET on {}", tags.join(" "));
    Request { fields: json!({ "op": "mget", "keys": keys }), title, expected: Expected::List(values) }
}

/// A command without a key may go to any shard, so only a lane with all tags has those. It also has the only large
/// request, which keeps the adapter's pipe from filling up.
fn raw_command(tags: &[&str], id: u64, turn: u64) -> Request {
    let key = new_key(tags[0], id);
    let increment = LEAST_INCREMENT + id;
    let text = format!("text {id}");
    let (key, args, expected) = match if tags.len() > 1 { turn % 4 } else { 0 } {
        0 => (
            Some(&key),
            json!(["EVAL", SCRIPT, "1", key, increment.to_string()]),
            Expected::Increment(increment),
        ),
        1 => (None, json!(["ECHO", text]), Expected::Value(text)),
        2 => {
            let args = json!(["APPEND", key, "x".repeat(LARGE_WRITE_BYTES)]);
            (Some(&key), args, Expected::Increment(LARGE_WRITE_BYTES as u64))
        }
        _ => (None, json!(["EVAL", "return ARGV[1]", "0", text]), Expected::Value(text)),
    };
    let place = key.map_or("without a key".to_owned(), |_| format!("on {}", tags[0]));
    let title = format!("{} {place}", args[0].as_str().unwrap_or_default());
    Request { fields: json!({ "op": "call", "key": key, "args": args }), title, expected }
}

/// The words of a command, and the result that it must have.
struct PlannedCommand {
    words: Vec<String>,
    expected: Expected,
}

fn read(tag: &str, turn: u64, expected: fn(String) -> Expected) -> PlannedCommand {
    let key = stored_key(tag, turn);
    PlannedCommand { words: vec!["GET".to_owned(), key.clone()], expected: expected(value_of(&key)) }
}

fn write(tag: &str, id: u64) -> PlannedCommand {
    let increment = LEAST_INCREMENT + id;
    PlannedCommand {
        words: vec!["INCRBY".to_owned(), new_key(tag, id), increment.to_string()],
        expected: Expected::Increment(increment),
    }
}

fn unusual_read(tag: &str, number: u64) -> PlannedCommand {
    let (key, value) = unusual_entry(tag, number);
    PlannedCommand {
        words: vec!["GET".to_owned(), key],
        expected: value.map_or(Expected::Nothing, Expected::Value),
    }
}

/// The stored value is no number.
fn refused_write(tag: &str) -> PlannedCommand {
    PlannedCommand {
        words: vec!["INCRBY".to_owned(), stored_key(tag, 0), "1".to_owned()],
        expected: Expected::Refusal,
    }
}

/// Libraries have another path for a pipeline that goes to one node. So every third one keeps to the shard that is hit,
/// with only the slot that moves, or also with the one that stays.
fn pipeline_tags<'a>(tags: &[&'a str], turn: u64) -> Vec<&'a str> {
    match (tags, turn % 6) {
        ([first, ..], 2) => vec![first],
        ([first, .., last], 5) => vec![first, last],
        _ => tags.to_vec(),
    }
}

/// Each shard comes first in turn, because what a client does after an error depends on what it has sent before.
fn rotated<'a>(tags: &[&'a str], turn: u64) -> impl Iterator<Item = &'a str> {
    tags.iter().copied().cycle().skip(turn as usize % tags.len()).take(tags.len())
}

fn pipeline(tags: &[&str], commands: impl Iterator<Item = PlannedCommand>) -> Request {
    let (commands, expected): (Vec<_>, _) = commands.map(|it| (it.words, it.expected)).unzip();
    let title = format!("a pipeline on {}", tags.join(" "));
    Request {
        fields: json!({ "op": "pipeline", "commands": commands }),
        title,
        expected: Expected::List(expected),
    }
}

fn command(planned: PlannedCommand) -> Request {
    let PlannedCommand { words, expected } = planned;
    let tag = words[1].split(':').next().unwrap_or_default();
    let title = format!("{} on {tag}", words[0]);
    Request { fields: json!({ "op": "command", "key": words[1], "args": words }), title, expected }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trial::data::stored_keys;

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
    fn a_watched_transaction_is_aborted_or_sees_the_value_that_was_read() {
        let of = |turn, reply| Request::new(Workload::Watches, &["{b}"], 7, turn).judge(Ok(reply));
        let value = "value of {b}:new:7";
        for reply in [json!([null, null]), json!([null, [null]]), json!([value, [value]])] {
            assert_eq!(of(0, reply.clone()), Answer::Empty, "{reply}");
        }
        for reply in [json!([null, [value]]), json!([value, [null]]), json!(["OK", null]), json!(null)] {
            assert!(matches!(of(0, reply.clone()), Answer::Wrong(_)), "{reply}");
        }
        assert_eq!(of(1, json!([null, [1_000_000_007]])), Answer::Right);
        assert_eq!(of(1, json!([null, null])), Answer::Aborted);
        assert_eq!(of(1, json!(["1000000007", [2_000_000_014]])), Answer::Repeated(2));
    }

    #[test]
    fn a_cancelled_request_may_end_with_any_error_but_not_with_the_reply_of_another() {
        let of = |result| Request::new(Workload::Pipelines, &["{b}"], 7, 1).cancelled(0).judge(result);
        assert_eq!(of(Err("cancelled".to_owned())), Answer::Empty);
        assert_eq!(of(Ok(json!([1_000_000_007, { "error": "cancelled" }]))), Answer::Empty);
        assert!(matches!(of(Ok(json!([1_000_000_006, { "error": "cancelled" }]))), Answer::Wrong(_)));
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
        assert_eq!(of([&all, &all[1..4]].concat()), Answer::Right);
        assert_eq!(of([&all, &all[..4]].concat()), Answer::Doubled(vec!["{b}"]));
        assert_eq!(of(all[1..].to_vec()), Answer::Incomplete(vec!["{b}"]));
        assert!(matches!(of([all, vec!["other".to_owned()]].concat()), Answer::Wrong(_)));
    }

    #[test]
    fn a_result_may_be_left_out_only_where_null_is_right() {
        let needs = |workload| Request::new(workload, &["{b}"], 7, 0).needs_result();
        assert_eq!([Workload::Commands, Workload::Pipelines, Workload::Watches].map(needs), [true; 3]);
        assert_eq!([Workload::BlockingReads, Workload::ReplicaReads].map(needs), [false; 2]);
        assert!(
            !command(PlannedCommand {
                words: vec!["GET".to_owned(), "missing".to_owned()],
                expected: Expected::Nothing
            })
            .needs_result()
        );
    }

    #[test]
    fn only_a_change_between_watch_and_exec_is_a_conflict() {
        let met = |turn, reply| Request::new(Workload::Watches, &["{b}"], 7, turn).has_met_conflict(&reply);
        let value = "value of {b}:new:7";
        assert!(met(0, json!([null, null])) && met(0, json!([null, [value]])));
        assert!(!met(0, json!([null, [null]])) && !met(0, json!([value, [value]])));
        assert!(!met(1, json!([null, null])) && !met(2, json!([null, null])));
    }
}
