//! Counts the requests of an application, and notes when it last felt a fault.
//!
//! The application's own operations are invisible, so a request is one command or one failed attempt to connect, and
//! each retry counts. A redirection does not.

use rcsim_observe::impact::Requests;
use rcsim_observe::{ClientFailure, ClientFailureKind, EventKind, Place};
use rcsim_protocol::Reply;

use super::conversation::Request;
use crate::clients::ClientFailures;
use crate::io::Io;

/// The errors with which a node refuses a correct command, because of its own state or that of the cluster.
const REFUSALS: [&str; 10] = [
    "CLUSTERDOWN",
    "TRYAGAIN",
    "LOADING",
    "MASTERDOWN",
    "READONLY",
    "NOREPLICAS",
    "BUSY",
    "OOM",
    "MISCONF",
    "UNBLOCKED",
];

/// The requests of one application so far.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    client: u32,
    served: u64,
    misses: Vec<(u64, Requests)>,
    failures: ClientFailures,
    troubled_ns: Option<u64>,
}

impl Tally {
    pub(super) fn new(client: u32) -> Tally {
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

    /// The same by reason.
    pub fn failures(&self) -> Vec<ClientFailure> {
        self.failures.clone().into_sorted_groups()
    }

    /// The last time, in ns, at which the application fared worse than it would on a healthy cluster.
    pub fn troubled_ns(&self) -> Option<u64> {
        self.troubled_ns
    }

    pub(super) fn note_trouble(&mut self, now_ns: u64) {
        self.troubled_ns = Some(now_ns);
    }

    pub(super) fn count_reply(
        &mut self,
        request: &Request,
        reply: &Reply,
        node: Option<Place>,
        now_ns: u64,
        io: &Io,
    ) {
        let Reply::Error(text) = reply else { return self.served += 1 };
        match text.split(' ').next().unwrap_or_default() {
            // Until a slot moves, it only means that the application has no slot map yet.
            "MOVED" if !io.journal.coverage.has(EventKind::SlotsMoved) => {}
            "MOVED" | "ASK" => self.note_trouble(now_ns),
            // Libraries provoke these errors to learn what the server has.
            "NOSCRIPT" | "BUSYGROUP" | "NOPROTO" => self.served += 1,
            "ERR" if request.name == "CLIENT" => self.served += 1,
            code => {
                if REFUSALS.contains(&code) {
                    self.note_trouble(now_ns);
                }
                self.count_failures(1, ClientFailureKind::Failed, node, text, (now_ns, now_ns));
            }
        }
    }

    pub(super) fn count_failures(
        &mut self,
        count: u64,
        kind: ClientFailureKind,
        node: Option<Place>,
        why: &str,
        (first_ns, last_ns): (u64, u64),
    ) {
        let requests = match kind {
            ClientFailureKind::Failed => Requests { failed: count, ..Requests::default() },
            _ => Requests { unanswered: count, ..Requests::default() },
        };
        self.misses.push((last_ns, requests));
        let (client, why) = (self.client, why.into());
        self.failures.add_to_group(ClientFailure { client, node, why, kind, count, first_ns, last_ns });
    }
}
