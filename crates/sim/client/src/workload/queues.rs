//! Queues, streams and locks: work that several clients share.
//!
//! Producers and consumers are the same clients; the share of reads is that of the consumers' operations.

use rcsim_observe::{CONSUMER_GROUP, OperationKind, OperationOutcome};
use rcsim_protocol::Command;

use super::{Workload, lifetime};
use crate::planned_operation::PlannedOperation;

/// How long BLPOP and XREADGROUP wait for an element, in ms.
pub(crate) const BLOCK_MS: u64 = 1000;

/// Deletes the lock if it still has the caller's token, and says whether it did.
const UNLOCK: &str = "local token = redis.call('GET', KEYS[1]) \
                      return token == ARGV[1] and redis.call('DEL', KEYS[1]) or 0";

impl Workload {
    /// BLPOP, or RPUSH of a new element.
    pub(super) fn queue(&mut self, number: u32, is_read: bool) -> PlannedOperation {
        if !is_read {
            return self.list(number, false);
        }
        let seconds = (BLOCK_MS / 1000).to_string();
        self.single(number, OperationKind::Pop, &["BLPOP"], &[&seconds]).waiting_for_elements()
    }

    /// XADD of a new entry, or what a consumer does: it creates the group, reads the next entry, and takes over one of ten
    /// times what others have left undone.
    pub(super) fn stream(
        &mut self,
        number: u32,
        is_read: bool,
        draw: &mut dyn FnMut(u32) -> u32,
    ) -> PlannedOperation {
        if !is_read {
            let entry = self.next_element();
            let words = ["*", "n", &entry.to_string()];
            let plan = self.single(number, OperationKind::AddEntry(entry), &["XADD"], &words);
            return plan.followed_by(self.wait.as_ref());
        }
        if !self.groups.contains(&number) {
            let words = [CONSUMER_GROUP, "0", "MKSTREAM"];
            return self.single(number, OperationKind::CreateGroup, &["XGROUP", "CREATE"], &words);
        }
        let consumer = self.consumer.clone();
        if draw(10) == 0 {
            let idle_ms = self.load.for_ms.to_string();
            let words = [CONSUMER_GROUP, &*consumer, &idle_ms, "0-0", "COUNT", "1"];
            return self.single(number, OperationKind::ClaimEntry, &["XAUTOCLAIM"], &words);
        }
        let block_ms = BLOCK_MS.to_string();
        let words =
            ["XREADGROUP", "GROUP", CONSUMER_GROUP, &*consumer, "COUNT", "1", "BLOCK", &block_ms, "STREAMS"];
        self.single(number, OperationKind::ReadGroup, &words, &[">"]).waiting_for_elements()
    }

    /// What follows in a consumer group: an entry that was read is acknowledged, and a group that is gone is created
    /// again by the next read.
    pub(super) fn consume(
        &mut self,
        plan: &PlannedOperation,
        outcome: &OperationOutcome,
    ) -> Option<PlannedOperation> {
        match (&plan.kind, outcome) {
            (OperationKind::CreateGroup, OperationOutcome::Counted(_)) => _ = self.groups.insert(plan.number),
            (OperationKind::ReadGroup | OperationKind::ClaimEntry, OperationOutcome::Failed(why))
                if why.starts_with("NOGROUP") =>
            {
                self.groups.remove(&plan.number);
            }
            (_, OperationOutcome::Delivered(Some(entry))) => {
                let kind = OperationKind::AcknowledgeEntry(entry.clone());
                let words = [CONSUMER_GROUP, &entry.id];
                let plan = self.single(plan.number, kind, &["XACK"], &words);
                return Some(plan.followed_by(self.wait.as_ref()));
            }
            _ => {}
        }
        None
    }

    /// Tries to take a lock.
    pub(super) fn lock(&mut self, number: u32) -> PlannedOperation {
        let token = self.next_element();
        let for_ms = self.load.for_ms;
        let (unit, life) = lifetime(for_ms);
        let words = [&*token.to_string(), "NX", unit, &life];
        let plan = self.single(number, OperationKind::Lock { token, for_ms }, &["SET"], &words);
        plan.followed_by(self.wait.as_ref())
    }

    /// Releases a lock that was taken.
    pub(super) fn unlock(&self, locked: &PlannedOperation, token: u64) -> PlannedOperation {
        let command = Command::new(["EVAL", UNLOCK, "1", &locked.key, &token.to_string()]);
        let kind = OperationKind::Unlock(token);
        PlannedOperation::single(locked.number, &locked.key, locked.slot, kind, command)
            .followed_by(self.wait.as_ref())
    }
}
