//! The replies that applications have received: they tell which missing writes were acknowledged, and what WAIT said.

use std::collections::BTreeMap;

use rcsim_observe::{Loss, MissingWrite, Receipt, WorldView};

use super::history::History;
use super::trail::Trail;

/// The replies of each connection, by its number.
#[derive(Clone, Debug, Default)]
pub(super) struct Receipts(BTreeMap<u32, Replies>);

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
        self.0.is_empty()
    }

    pub(super) fn has_connection(&self, connection: u32) -> bool {
        self.0.contains_key(&connection)
    }

    pub(super) fn add(&mut self, receipt: Receipt, history: &History, world: &dyn WorldView) {
        let Receipt { client, connection, earlier_replies, node, sent_ns, received_ns, replicas, .. } =
            receipt;
        let replies = self.0.entry(connection).or_insert_with(|| Replies { client, ..Replies::default() });
        replies.arrivals.push((earlier_replies, received_ns));
        let Some(replicas) = replicas else { return };
        let Trail { is_on_all_replicas, .. } =
            Trail::new(Some(node), (sent_ns, received_ns), Some(replicas), history, world);
        let covers_from_ns =
            Some(history.hosts[node].link.up_ns).filter(|up_ns| *up_ns <= sent_ns).unwrap_or(0);
        replies.waits.retain(|wait| wait.replicas > replicas || wait.covers_from_ns < covers_from_ns);
        replies.waits.push(Wait { earlier_replies, covers_from_ns, replicas, is_on_all_replicas });
    }

    /// The best reply to a WAIT that covers a write.
    pub(super) fn wait_after(&self, connection: u32, earlier_replies: u64, executed_ns: u64) -> Option<Wait> {
        let covers =
            |wait: &Wait| wait.earlier_replies > earlier_replies && wait.covers_from_ns <= executed_ns;
        self.0.get(&connection)?.waits.iter().copied().filter(covers).max_by_key(|wait| wait.replicas)
    }

    /// The loss that a missing write is; `None` unless an application got its reply.
    pub(super) fn loss_of(&self, write: MissingWrite) -> Option<Loss> {
        let Replies { client, arrivals, .. } = self.0.get(&write.connection)?;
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
            owner: write.owner,
            noticed_ns: write.noticed_ns,
            cause: write.cause,
            remedies: write.remedies,
        })
    }
}
