//! Whether an answer is the one that a request must get.

use serde_json::{Value, json};

use super::data::{TAGS, stored_keys, value_of};
use crate::adapter::{shortened, text};

/// The right reply to a request.
#[derive(Clone, Debug)]
pub(super) enum Expected {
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
    /// The replies of a transaction whose watched key nobody changes.
    Committed(Vec<Expected>),
    /// The suite sets this watched key at some moment. A transaction that reads it is aborted, or sees it unchanged.
    Unchanged(String),
}

/// What an answer shows. Of the parts of a list, the last variant counts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Answer {
    Right,
    /// Nothing, or an error that was asked for. That is allowed, but no success.
    Empty,
    /// A scan has all keys, and each of those with these tags more than once. SCAN allows that, so it is a success.
    Doubled(Vec<&'static str>),
    /// A scan lacks keys with these tags.
    Incomplete(Vec<&'static str>),
    /// A transaction was aborted without a conflict. An application would try again, so that only has to end.
    Aborted,
    Error(String),
    /// A write was executed this many times.
    Repeated(u64),
    Wrong(String),
}

/// Whether an error text speaks of MOVED or ASK, also as in `MovedError`.
pub(super) fn names_redirect(error: &str) -> bool {
    let mut words = error.split(|letter: char| !letter.is_ascii_alphabetic()).map(str::to_ascii_lowercase);
    words.any(|word| ["moved", "movederror", "ask", "askerror"].contains(&word.as_str()))
}

impl Expected {
    pub(super) fn has_refusal(&self) -> bool {
        match self {
            Expected::List(parts) => parts.iter().any(Expected::has_refusal),
            _ => matches!(self, Expected::Refusal),
        }
    }

    pub(super) fn compare(&self, reply: &Value) -> Answer {
        let is_asked_for =
            |error: &Value| matches!(self, Expected::Refusal) && !names_redirect(&error.to_string());
        if let Some(error) = reply.get("error").filter(|error| !is_asked_for(error)) {
            return Answer::Error(shortened(&text(error).unwrap_or_else(|| error.to_string())));
        }
        let wrong =
            |right: &str| Answer::Wrong(format!("{} instead of {right}", shortened(&reply.to_string())));
        let word = text(reply);
        let list = reply.as_array();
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
            Expected::Committed(_) | Expected::Unchanged(_) => match list.map(Vec::as_slice) {
                Some([read, replies]) => self.compare_watch(read, replies),
                _ => wrong("a list of the value and the replies"),
            },
        }
    }

    /// `read` is the value that the client got after WATCH.
    fn compare_watch(&self, read: &Value, replies: &Value) -> Answer {
        match self {
            Expected::Unchanged(key) => {
                let is_its = |it: &Value| it.is_null() || *it == value_of(key);
                let before = if read.is_null() { Expected::Nothing } else { Expected::Value(value_of(key)) };
                match replies.as_array().map(Vec::as_slice) {
                    _ if !is_its(read) => before.compare(read),
                    _ if replies.is_null() => Answer::Empty,
                    Some([inside]) if is_its(inside) && inside != read => Answer::Wrong(format!(
                        "{inside} inside MULTI, but {read} after WATCH: it ran although its watched key had changed"
                    )),
                    _ => Expected::List(vec![before]).compare(replies).max(Answer::Empty),
                }
            }
            _ if replies.is_null() => Answer::Aborted,
            // After a lost reply, a second attempt reads what the first has written. The replies show that, too.
            Expected::Committed(parts) => Expected::List(parts.clone()).compare(replies),
            _ => unreachable!("{self:?} has no WATCH"),
        }
    }
}

/// `None` if there is a key that does not match.
fn compare_scan(keys: &[Value]) -> Option<Answer> {
    let stored: Vec<Value> = TAGS.into_iter().flat_map(stored_keys).map(Value::from).collect();
    let lacks = |tag: &&str| stored_keys(tag).any(|key| !keys.contains(&key.into()));
    let lacking: Vec<&str> = TAGS.into_iter().filter(lacks).collect();
    let is_repeated = |key: String| keys.iter().filter(|it| **it == key).count() > 1;
    let doubled: Vec<&str> = TAGS.into_iter().filter(|tag| stored_keys(tag).all(is_repeated)).collect();
    let answer = match (lacking.is_empty(), doubled.is_empty()) {
        (false, _) => Answer::Incomplete(lacking),
        (true, false) => Answer::Doubled(doubled),
        (true, true) => Answer::Right,
    };
    keys.iter().all(|key| stored.contains(key)).then_some(answer)
}
