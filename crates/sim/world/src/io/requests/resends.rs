//! Finds the earlier command that a command of the same host may repeat.

use std::collections::BTreeMap;

use rcsim_node::keys_of;
use rcsim_observe::request::Resend;
use rcsim_observe::{RequestEnd, RequestLog};
use rcsim_protocol::Command;
use rcsim_protocol::key_hash::{digest, mix};

use super::sender::WithQueued;

/// The failed requests whose retry is awaited, and also the overdue ones.
const MOST_AWAITED: usize = 100_000;

/// The hashes of a request's first key, and of all its words.
type Content = (u64, u64);

#[derive(Clone, Debug, Default)]
pub(super) struct Resends {
    /// By content and number: the value of `work` when the request failed.
    failed: BTreeMap<(Content, u64), u64>,
    /// The number of the last overdue request with each content. It may have ended since.
    overdue: BTreeMap<Content, u64>,
    /// Counts the commands with keys that repeat nothing, while a retry is awaited.
    work: u64,
}

impl Resends {
    pub(super) fn add_failed(&mut self, number: u64, request: WithQueued<'_>) {
        if self.failed.len() >= MOST_AWAITED {
            self.failed.retain(|(_, other), _| other.abs_diff(number) < MOST_AWAITED as u64 / 4);
        }
        self.failed.insert((content(request), number), self.work);
    }

    pub(super) fn add_overdue(&mut self, number: u64, request: WithQueued<'_>) {
        if self.overdue.len() >= MOST_AWAITED {
            self.overdue.retain(|_, other| other.abs_diff(number) < MOST_AWAITED as u64 / 4);
        }
        let last = self.overdue.entry(content(request)).or_default();
        *last = number.max(*last);
    }

    /// Returns the command that this one may repeat. One that is only queued, or never leaves, is no work.
    pub(super) fn link(
        &mut self,
        request: WithQueued<'_>,
        is_work: bool,
        log: &RequestLog,
    ) -> Option<(u64, Resend)> {
        if self.failed.is_empty() && self.overdue.is_empty() {
            return None;
        }
        let content = content(request);
        if let Some((&oldest, &work)) = self.failed.range((content, 0)..=(content, u64::MAX)).next() {
            self.failed.remove(&oldest);
            return Some((oldest.1, if work == self.work { Resend::Direct } else { Resend::AfterOtherWork }));
        }
        let waits = |number: &u64| log.get(*number).is_some_and(|it| it.end == RequestEnd::Waiting);
        while let Some(ended) = self.overdue.first_entry().filter(|it| !waits(it.get())) {
            ended.remove();
        }
        let overdue = self.overdue.get(&content).copied().filter(waits);
        if overdue.is_none() && is_work {
            request.1.iter().chain([request.0]).for_each(|command| self.note_work(command));
        }
        Some((overdue?, Resend::WhileWaiting))
    }

    /// A host that deletes a key begins anew with it, as the next test of a suite does.
    fn note_work(&mut self, command: &Command) {
        let keys = keys_of(command).unwrap_or_default();
        self.work += u64::from(!keys.is_empty());
        if command.is_any(&["FLUSHALL", "FLUSHDB"]) {
            *self = Resends::default();
        } else if command.is_any(&["DEL", "UNLINK"]) {
            for key in keys.into_iter().map(digest) {
                while let Some((&stale, _)) =
                    self.failed.range(((key, 0), 0)..=((key, u64::MAX), u64::MAX)).next()
                {
                    self.failed.remove(&stale);
                }
            }
        }
    }
}

fn content((command, queued): WithQueued<'_>) -> Content {
    let all = || queued.iter().chain([command]);
    let key = all().find_map(|it| keys_of(it)?.first().copied());
    (key.map_or(0, digest), all().fold(0, add_words))
}

/// On a new connection, ioredis sends the text of a script that it has called by its hash.
fn add_words(hash: u64, command: &Command) -> u64 {
    let add = |hash, word: &[u8]| mix(hash ^ digest(word));
    let script = match command.word(1) {
        Some(text) if command.is(0, "EVAL") => sha1_smol::Sha1::from(text).digest().to_string().into_bytes(),
        Some(sha) if command.is(0, "EVALSHA") => sha.to_ascii_lowercase(),
        _ => return command.words().fold(hash, add),
    };
    command.words().skip(2).fold(add(hash, &script), add)
}
