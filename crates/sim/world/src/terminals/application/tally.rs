//! Counts the requests of an application.
//!
//! The application's own operations are invisible, so a request is one command or one failed attempt to connect, and
//! each retry counts. A redirection does not, unless nothing else follows for its slot.

use std::collections::BTreeMap;

use rcsim_observe::impact::Requests;
use rcsim_observe::{ClientFailure, ClientFailureKind, PendingRequest, Place};
use rcsim_protocol::conversation::Rejection;
use rcsim_protocol::{Command, Reply, key_slot};

use crate::clients::ClientFailures;

/// The requests of one application so far.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    client: u32,
    served: u64,
    misses: Vec<(u64, Requests)>,
    failures: ClientFailures,
    troubled_ns: Option<u64>,
    /// By slot, those since its last other reply.
    redirections: BTreeMap<u16, Redirections>,
    only_redirected: u64,
    stuck_on: Option<PendingRequest>,
}

#[derive(Clone, Copy, Debug)]
struct Redirections {
    count: u64,
    node: Option<Place>,
    first_ns: u64,
    last_ns: u64,
}

impl Tally {
    /// The tally of an application without requests, which has this number among the clients.
    pub fn new(client: u32) -> Tally {
        Tally { client, ..Tally::default() }
    }

    /// The application's number among the clients.
    pub fn client(&self) -> u32 {
        self.client
    }

    /// All requests.
    pub fn requests(&self) -> Requests {
        let mut total = Requests { served: self.served, ..Requests::default() };
        self.misses.iter().for_each(|(_, requests)| total += *requests);
        total
    }

    /// The requests that were not served, each after its time in ns.
    pub fn misses(&self) -> &[(u64, Requests)] {
        &self.misses
    }

    /// The requests that were not served, grouped by reason.
    pub fn failures(&self) -> Vec<ClientFailure> {
        self.failures.clone().into_sorted_groups()
    }

    /// The last time, in ns, at which the application fared worse than it would on a healthy cluster.
    pub fn troubled_ns(&self) -> Option<u64> {
        self.troubled_ns
    }

    /// The number of requests that got nothing but a redirection. They count as failed.
    pub fn only_redirected(&self) -> u64 {
        self.only_redirected
    }

    /// The longest wait for an answer that is overdue or cannot come.
    pub fn stuck_on(&self) -> Option<&PendingRequest> {
        self.stuck_on.as_ref()
    }

    pub(super) fn note_stuck(&mut self, request: Option<PendingRequest>) {
        self.stuck_on = self.stuck_on.take().into_iter().chain(request).min_by_key(|it| it.since_ns);
    }

    /// Notes a request that a node has not redirected. Any of its arguments may be the key.
    pub(super) fn note_arrival(&mut self, command: &Command) {
        if !self.redirections.is_empty() {
            command.words().skip(1).for_each(|word| _ = self.redirections.remove(&key_slot(word).number()));
        }
    }

    /// Forgets the redirections since this time, which the application has had no time to follow.
    pub(super) fn excuse_redirections(&mut self, since_ns: u64) {
        self.redirections.retain(|_, it| it.first_ns < since_ns);
    }

    /// Counts the remaining redirections as failures.
    pub(super) fn count_redirections(&mut self) {
        for Redirections { count, node, first_ns, last_ns } in
            std::mem::take(&mut self.redirections).into_values()
        {
            self.only_redirected += count;
            self.count_failures(count, ClientFailureKind::Failed, node, "only redirected", first_ns, last_ns);
        }
    }

    pub(super) fn note_trouble(&mut self, now_ns: u64) {
        self.troubled_ns = Some(now_ns);
    }

    pub(super) fn count_reply(&mut self, command: &Command, reply: &Reply, node: Option<Place>, now_ns: u64) {
        if let Some(slot) = Rejection::of(reply).and_then(Rejection::slot) {
            let first = Redirections { count: 0, node, first_ns: now_ns, last_ns: now_ns };
            let known = self.redirections.entry(slot).or_insert(first);
            (known.count, known.last_ns) = (known.count + 1, now_ns);
        } else {
            self.note_arrival(command);
        }
        let Reply::Error(text) = reply else { return self.served += 1 };
        match text.split(' ').next().unwrap_or_default() {
            "MOVED" | "ASK" => {}
            // Libraries provoke these errors to learn what the server has.
            "NOSCRIPT" | "BUSYGROUP" | "NOPROTO" => self.served += 1,
            "ERR" if command.is(0, "CLIENT") => self.served += 1,
            _ => {
                self.count_failures(1, ClientFailureKind::Failed, node, text, now_ns, now_ns);
            }
        }
    }

    pub(super) fn count_failures(
        &mut self,
        count: u64,
        kind: ClientFailureKind,
        node: Option<Place>,
        why: &str,
        first_ns: u64,
        last_ns: u64,
    ) {
        let requests = match kind {
            ClientFailureKind::Failed => Requests { failed: count, ..Requests::default() },
            _ => Requests { unanswered: count, ..Requests::default() },
        };
        self.misses.push((last_ns, requests));
        let client = self.client;
        let why = why.into();
        self.failures.add_to_group(ClientFailure { client, node, why, kind, count, first_ns, last_ns });
    }
}
