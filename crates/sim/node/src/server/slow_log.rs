//! The slow log: the latest slow commands, or all commands if `slowlog-log-slower-than` is 0.
//!
//! Only DEBUG SLEEP and scripts take time in the simulation. The logs of large requests and replies in Valkey have the same
//! form, with bytes instead of microseconds.

use std::collections::VecDeque;

use rcsim_protocol::{Command, Reply};

/// A slow log entry keeps at most this many arguments, and `LONGEST_WORD` bytes of each.
const MOST_WORDS: usize = 32;
const LONGEST_WORD: usize = 128;
/// The CONFIG SET directives whose values are redacted.
const SECRET: [&str; 3] = ["masterauth", "masteruser", "requirepass"];

/// A call that was slow or large enough to be logged.
pub(crate) struct LoggedCall<'a> {
    pub(crate) command: &'a Command,
    /// The client's address.
    pub(crate) client: String,
    pub(crate) client_name: String,
    pub(crate) at_s: i64,
    /// The duration in µs, or the size in bytes.
    pub(crate) amount: u64,
}

/// One entry of SLOWLOG GET.
#[derive(Clone, Debug)]
struct SlowLogEntry {
    id: i64,
    at_s: i64,
    /// The duration in µs, or the size in bytes.
    amount: u64,
    words: Vec<Vec<u8>>,
    client: String,
    client_name: String,
}

/// The slow log entries, newest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct SlowLog {
    entries: VecDeque<SlowLogEntry>,
    next_id: i64,
}

impl SlowLog {
    /// Adds an entry, and drops the oldest entries beyond `most`.
    pub(crate) fn add(&mut self, call: LoggedCall<'_>, most: i64) {
        let LoggedCall { command, client, client_name, at_s, amount } = call;
        let id = self.next_id;
        let words = abbreviate_arguments(command);
        self.entries.push_front(SlowLogEntry { id, at_s, amount, words, client, client_name });
        self.next_id += 1;
        self.entries.truncate(usize::try_from(most).unwrap_or(usize::MAX));
    }

    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn clear(&mut self) {
        self.entries.clear();
    }

    /// The latest `count` entries, as SLOWLOG GET shows them.
    pub(crate) fn show(&self, count: usize) -> Reply {
        let entry = |entry: &SlowLogEntry| {
            Reply::Array(vec![
                Reply::Integer(entry.id),
                Reply::Integer(entry.at_s),
                Reply::Integer(entry.amount.cast_signed()),
                Reply::Array(entry.words.iter().map(Reply::bulk).collect()),
                Reply::bulk(&entry.client),
                Reply::bulk(&entry.client_name),
            ])
        };
        Reply::Array(self.entries.iter().take(count).map(entry).collect())
    }
}

/// A command's arguments for the slow log: limited in number and length, with passwords redacted.
fn abbreviate_arguments(command: &Command) -> Vec<Vec<u8>> {
    let shown = if command.len() > MOST_WORDS { MOST_WORDS - 1 } else { command.len() };
    let word = |(index, word): (usize, &[u8])| match word.len().checked_sub(LONGEST_WORD) {
        _ if is_secret(command, index) => b"(redacted)".to_vec(),
        Some(more @ 1..) => [&word[..LONGEST_WORD], format!("... ({more} more bytes)").as_bytes()].concat(),
        _ => word.to_vec(),
    };
    let mut words: Vec<Vec<u8>> = command.words().enumerate().take(shown).map(word).collect();
    if shown < command.len() {
        words.push(format!("... ({} more arguments)", command.len() - shown).into_bytes());
    }
    words
}

/// Whether the argument at `index` is a password or user name that logs must redact.
pub(super) fn is_secret(command: &Command, index: usize) -> bool {
    let behind = |name: &str, distance: usize| {
        index.checked_sub(distance).is_some_and(|before| before > 1 && command.is(before, name))
    };
    match () {
        () if command.is(0, "AUTH") => index > 0,
        () if command.is(0, "ACL") && command.is(1, "SETUSER") => index > 1,
        () if command.is(0, "HELLO") => behind("AUTH", 1) || behind("AUTH", 2),
        () if command.is(0, "MIGRATE") => behind("AUTH", 1) || behind("AUTH2", 1) || behind("AUTH2", 2),
        () if command.is(0, "CONFIG") && command.is(1, "SET") => {
            index % 2 == 1 && SECRET.iter().any(|name| behind(name, 1))
        }
        () => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(line: &str) -> String {
        let words = abbreviate_arguments(&Command::new(line.split(' ')));
        words.iter().map(|word| String::from_utf8_lossy(word)).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn entries_are_short_and_have_no_passwords() {
        for (line, expected) in [
            ("AUTH me secret", "AUTH (redacted) (redacted)"),
            ("hello 3 auth me secret setname x", "hello 3 auth (redacted) (redacted) setname x"),
            ("CONFIG SET masterauth a hz 5", "CONFIG SET masterauth (redacted) hz 5"),
            ("CONFIG SET dir masterauth hz 5", "CONFIG SET dir masterauth hz 5"),
            ("SET auth x", "SET auth x"),
        ] {
            assert_eq!(shown(line), expected);
        }
        let long = shown(&format!("SET k {}", "x".repeat(200)));
        assert_eq!(long, format!("SET k {}... (72 more bytes)", "x".repeat(128)));
        assert_eq!(shown(&["k"; 32].join(" ")), ["k"; 32].join(" "));
        assert_eq!(shown(&["k"; 41].join(" ")), format!("{} ... (10 more arguments)", ["k"; 31].join(" ")));
    }
}
