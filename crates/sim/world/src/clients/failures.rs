//! Counts failed client operations and groups them by cause, so that memory stays small however many fail.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_client::{FailureReason, Unanswered};
use rcsim_observe::{ClientFailure, ClientFailureKind, Place};
use rcsim_protocol::SharedSort;

use crate::event::ClientIx;
use crate::io::Io;

/// A failure starts a new group if the last similar failure is more than this long ago.
const GROUP_GAP_NS: u64 = 10_000_000_000;

/// Failures with the same key belong to one group: client, kind, node and error text.
type FailureKey = (u32, ClientFailureKind, Option<Place>, Arc<str>);

/// Requests of one client that were overdue: sent and without a reply, or due and never sent.
#[derive(Clone, Copy, Debug)]
pub struct OverdueRequests {
    /// The number of the client, from 0.
    pub client: u32,
    /// How many.
    pub count: u64,
    /// Whether the requests were sent.
    pub is_sent: bool,
    /// When the first was due, in ns.
    pub since_ns: u64,
    /// When the requests were counted, in ns.
    pub until_ns: u64,
}

impl OverdueRequests {
    pub(super) fn of(client: u32, operations: &Unanswered, until_ns: u64) -> OverdueRequests {
        let Unanswered { count, is_sent, since_ns, .. } = *operations;
        OverdueRequests { client, count, is_sent, since_ns, until_ns }
    }
}

/// All failed client operations so far, grouped by cause.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClientFailures {
    groups: Vec<ClientFailure>,
    /// Index of the newest group for each key.
    newest: BTreeMap<FailureKey, usize>,
    /// The unanswered ones with their exact times, which a group does not keep.
    overdue: Vec<OverdueRequests>,
}

impl ClientFailures {
    /// Counts an operation that ended with an error or with an unknown outcome.
    pub(super) fn count_failure(
        &mut self,
        client: ClientIx,
        kind: ClientFailureKind,
        reason: FailureReason,
        at_ns: u64,
        io: &Io,
    ) {
        let client = client.0;
        let node = addressed_node(&reason, io);
        let why = reason.why;
        self.add_to_group(ClientFailure {
            client,
            node,
            why,
            kind,
            count: 1,
            first_ns: at_ns,
            last_ns: at_ns,
        });
    }

    /// Counts operations whose reply is overdue, or that were due but never sent.
    pub(super) fn count_unanswered(
        &mut self,
        client: ClientIx,
        operations: Unanswered,
        now_ns: u64,
        io: &Io,
    ) {
        self.overdue.push(OverdueRequests::of(client.0, &operations, now_ns));
        self.add_to_group(ClientFailure {
            client: client.0,
            node: addressed_node(&operations.failure, io),
            why: operations.failure.why,
            kind: if operations.is_sent { ClientFailureKind::Hanging } else { ClientFailureKind::NotSent },
            count: operations.count,
            // The group begins no earlier than its error, even if the operations were due before that error.
            first_ns: operations.since_ns.max(operations.failure.since_ns),
            last_ns: now_ns,
        });
    }

    pub(super) fn overdue(&self) -> &[OverdueRequests] {
        &self.overdue
    }

    /// The groups, sorted by the time of their first failure.
    pub(crate) fn into_sorted_groups(mut self) -> Vec<ClientFailure> {
        self.groups.shared_sort_by_key(|group| group.first_ns);
        self.groups
    }

    pub(crate) fn add_to_group(&mut self, failure: ClientFailure) {
        let key = (failure.client, failure.kind, failure.node, Arc::clone(&failure.why));
        let newest = self.newest.get(&key).map(|index| &mut self.groups[*index]);
        match newest.filter(|group| failure.first_ns <= group.last_ns + GROUP_GAP_NS) {
            Some(group) => {
                group.count += failure.count;
                group.first_ns = group.first_ns.min(failure.first_ns);
                group.last_ns = group.last_ns.max(failure.last_ns);
            }
            None => {
                self.newest.insert(key, self.groups.len());
                self.groups.push(failure);
            }
        }
    }

    /// Returns the number of items recounted.
    pub(super) fn assert_bookkeeping(&self) -> usize {
        let mut newest = BTreeMap::new();
        for (index, group) in self.groups.iter().enumerate() {
            newest.insert((group.client, group.kind, group.node, Arc::clone(&group.why)), index);
        }
        assert_eq!(self.newest, newest, "the newest groups of client failures");
        self.groups.len()
    }
}

/// The node to which the failed operation was sent.
fn addressed_node(reason: &FailureReason, io: &Io) -> Option<Place> {
    io.addresses.host_at(reason.asked?).map(|host| Place(host.0))
}
