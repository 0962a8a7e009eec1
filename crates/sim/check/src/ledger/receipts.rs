//! The replies that applications have received: they tell which missing writes were acknowledged, and what WAIT said.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{Loss, MissingWrite, Receipt, WorldView};

use super::history::History;
use super::trail::Trail;

/// The replies that acknowledge no write are dropped after this many, plus one for each write.
const REPLIES_PER_PRUNING: usize = 4096;

#[derive(Clone, Debug, Default)]
pub(super) struct Receipts {
    /// The replies of each connection, by its number.
    connections: BTreeMap<u32, Replies>,
    /// The number of replies since the last pruning, and when the last one was added, in ns.
    added: usize,
    added_ns: u64,
}

#[derive(Clone, Debug, Default)]
struct Replies {
    client: u32,
    /// The number of earlier replies, and the time of arrival in ns; both ascending.
    arrivals: Vec<(u64, u64)>,
    /// In order, without those that a later one makes redundant.
    waits: Vec<Wait>,
}

/// A reply to WAIT. It covers all earlier writes of its connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wait {
    earlier_replies: u64,
    /// Except those before this time, in ns: their node has been a replica since, and got another's data.
    covers_from_ns: u64,
    pub(super) replicas: u32,
    pub(super) is_on_all_replicas: bool,
}

impl Receipts {
    pub(super) fn is_empty(&self) -> bool {
        self.connections.is_empty()
    }

    pub(super) fn has_connection(&self, connection: u32) -> bool {
        self.connections.contains_key(&connection)
    }

    pub(super) fn add(&mut self, receipt: Receipt, history: &History, world: &dyn WorldView) {
        let Receipt { client, connection, earlier_replies, node, sent_ns, received_ns, replicas, .. } =
            receipt;
        (self.added, self.added_ns) = (self.added + 1, world.now_ns());
        let replies =
            self.connections.entry(connection).or_insert_with(|| Replies { client, ..Replies::default() });
        replies.arrivals.push((earlier_replies, received_ns));
        let Some(replicas) = replicas else { return };
        let Trail { is_on_all_replicas, .. } =
            Trail::new(Some(node), sent_ns, received_ns, Some(replicas), history, world);
        let covers_from_ns =
            Some(history.hosts[node].link.up_ns).filter(|up_ns| *up_ns <= sent_ns).unwrap_or(0);
        replies.waits.retain(|wait| wait.replicas > replicas || wait.covers_from_ns < covers_from_ns);
        replies.waits.push(Wait { earlier_replies, covers_from_ns, replicas, is_on_all_replicas });
    }

    /// Whether it is time for [`Receipts::prune`]. Within one instant, a reply can be noted before its write.
    pub(super) fn needs_pruning(&self, writes: usize, now_ns: u64) -> bool {
        self.added >= REPLIES_PER_PRUNING + writes && self.added_ns < now_ns
    }

    /// Keeps only the replies that acknowledge these writes, each a connection with a number of earlier replies.
    pub(super) fn prune(&mut self, writes: &BTreeSet<(u32, u64)>) {
        self.added = 0;
        self.connections.retain(|&connection, replies| {
            let first_write = |from| writes.range((connection, from)..=(connection, u64::MAX)).next();
            let mut from = 0;
            replies.arrivals.retain(|&(number, _)| {
                first_write(std::mem::replace(&mut from, number + 1)).is_some_and(|write| write.1 <= number)
            });
            first_write(0).is_some()
        });
    }

    /// The best reply to a WAIT that covers a write.
    pub(super) fn wait_after(&self, connection: u32, earlier_replies: u64, executed_ns: u64) -> Option<Wait> {
        let covers =
            |wait: &Wait| wait.earlier_replies > earlier_replies && wait.covers_from_ns <= executed_ns;
        self.connections
            .get(&connection)?
            .waits
            .iter()
            .copied()
            .filter(covers)
            .max_by_key(|wait| wait.replicas)
    }

    /// The loss that a missing write is; `None` unless an application got its reply.
    pub(super) fn loss_of(&self, write: MissingWrite) -> Option<Loss> {
        let Replies { client, arrivals, .. } = self.connections.get(&write.connection)?;
        let (_, acknowledged_ns) =
            *arrivals.get(arrivals.partition_point(|it| it.0 < write.earlier_replies))?;
        let wait = self.wait_after(write.connection, write.earlier_replies, write.executed_ns);
        Some(Loss {
            client: *client,
            key: String::from_utf8_lossy(&write.key).into(),
            field: None,
            command: write.command,
            value: 0,
            is_removal: false,
            acknowledged_by: Some(write.executed_by),
            acknowledged_ns,
            replicas: wait.map(|wait| wait.replicas),
            fsyncs: 0,
            owner: write.owner,
            noticed_ns: write.noticed_ns,
            cause: write.cause,
            remedies: write.remedies,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_reply_at_or_after_each_write_is_kept() {
        let replies = Replies { arrivals: (0..100).map(|it| (2 * it, it)).collect(), ..Replies::default() };
        let mut receipts =
            Receipts { connections: [(1, replies.clone()), (2, replies)].into(), ..Receipts::default() };
        receipts.prune(&[(1, 4), (1, 7), (1, 8), (1, 11), (1, 500)].into());
        assert_eq!(receipts.connections[&1].arrivals, [(4, 2), (8, 4), (12, 6)]);
        assert!(!receipts.has_connection(2));
    }
}
