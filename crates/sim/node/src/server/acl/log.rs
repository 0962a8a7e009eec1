//! ACL LOG: the recent denied commands and failed logins.
//!
//! Equal denials within a minute are merged into one entry. Rules: CM-36.

use std::collections::VecDeque;

use rcsim_protocol::{Change, Reply, Version};

use crate::data::keyspace::Bytes;
use crate::text::numbers::seconds;

/// Equal denials are merged if they are at most this many ms apart.
const JOINED_MS: i64 = 60_000;
/// The number of recent entries that are searched for an equal denial.
const COMPARED: usize = 10;

/// A denied command or a failed login.
#[derive(Clone, Debug)]
pub(crate) struct Refusal {
    /// The kind of denial: `command`, `key`, `channel` or `auth`.
    pub(crate) reason: &'static str,
    /// Where the command ran: `toplevel`, `multi` or `lua`.
    pub(crate) context: &'static str,
    /// The denied command name, key or channel.
    pub(crate) object: Bytes,
    /// The name of the user who was denied, or who failed to log in.
    pub(crate) user: Bytes,
    /// The client's line from CLIENT LIST.
    pub(crate) client: String,
}

#[derive(Clone, Debug)]
struct AclLogEntry {
    refusal: Refusal,
    count: i64,
    id: i64,
    /// The Unix time in ms of the first refusal; `at_ms` is the time of the latest.
    created_ms: i64,
    at_ms: i64,
}

/// The refusals, the latest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct AclLog {
    entries: VecDeque<AclLogEntry>,
    next_id: i64,
}

impl AclLog {
    /// Adds a refusal, and drops the oldest entries above `most`.
    pub(crate) fn add(&mut self, refusal: Refusal, at_ms: i64, most: i64) {
        let is_same = |entry: &AclLogEntry| {
            let known = &entry.refusal;
            let new = &refusal;
            (known.reason, known.context, &known.object, &known.user)
                == (new.reason, new.context, &new.object, &new.user)
                && at_ms - entry.at_ms <= JOINED_MS
        };
        let known =
            self.entries.iter().take(COMPARED).position(is_same).and_then(|place| self.entries.remove(place));
        let (count, id, created_ms) = known.map_or_else(
            || {
                self.next_id += 1;
                (1, self.next_id - 1, at_ms)
            },
            |entry| (entry.count + 1, entry.id, entry.created_ms),
        );
        self.entries.push_front(AclLogEntry { refusal, count, id, created_ms, at_ms });
        self.entries.truncate(usize::try_from(most).unwrap_or(usize::MAX));
    }

    pub(crate) fn clear(&mut self) {
        self.entries.clear();
    }

    /// The latest `count` entries, as ACL LOG shows them.
    pub(crate) fn show(&self, count: usize, now_ms: i64, version: Version) -> Reply {
        let entry = |AclLogEntry { refusal, count, id, created_ms, at_ms }: &AclLogEntry| {
            let mut fields = vec![
                ("count", Reply::Integer(*count)),
                ("reason", Reply::bulk(refusal.reason)),
                ("context", Reply::bulk(refusal.context)),
                ("object", Reply::bulk(&refusal.object)),
                ("username", Reply::bulk(&refusal.user)),
                ("age-seconds", Reply::Double(seconds(now_ms - at_ms).into())),
                ("client-info", Reply::bulk(&refusal.client)),
            ];
            if version.has(Change::AclKeepsRules) {
                let later =
                    [("entry-id", id), ("timestamp-created", created_ms), ("timestamp-last-updated", at_ms)];
                fields.extend(later.map(|(name, number)| (name, Reply::Integer(*number))));
            }
            Reply::Map(fields.into_iter().map(|(name, value)| (Reply::bulk(name), value)).collect())
        };
        Reply::Array(self.entries.iter().take(count).map(entry).collect())
    }
}
