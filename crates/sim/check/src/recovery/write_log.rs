//! The writes that S17 looks for. In a long run, a restart costs only those of the last process.

use std::borrow::Cow;
use std::sync::Arc;

use indexmap::IndexSet;
use rcsim_observe::{Operation, OperationKind};
use rcsim_protocol::key_hash::KeyHash;

use crate::change::parts;
use crate::operation_log::OperationLog;

#[derive(Clone, Default)]
pub(super) struct WriteLog {
    /// The run's log when it was last packed.
    packed: OperationLog,
    /// The writes since then.
    recent: Vec<Operation>,
    /// The packed writes that matter to later processes: those without a reply, and the first of each use.
    lasting: Vec<Operation>,
    /// Key, client and command.
    uses: IndexSet<(Arc<str>, u32, &'static str), KeyHash>,
}

impl WriteLog {
    pub(super) fn is_empty(&self) -> bool {
        self.recent.is_empty() && self.lasting.is_empty()
    }

    pub(super) fn add(&mut self, operations: &[Operation]) {
        self.recent.extend(operations.iter().filter(|it| it.kind.is_write()).cloned());
    }

    /// Replaces the writes so far by a log that has them all.
    pub(super) fn share(&mut self, log: &OperationLog) {
        self.packed = log.clone();
        for write in self.recent.drain(..) {
            let known = self.uses.len();
            self.uses
                .extend(parts(&write).map(|(key, kind, _)| (Arc::clone(key), write.client, kind.name())));
            if write.unanswered || self.uses.len() > known {
                self.lasting.push(write);
            }
        }
    }

    /// The completed writes that matter to a process with this start, and then the operations `in_flight`.
    pub(super) fn for_process<'a>(
        &'a self,
        started_ns: u64,
        in_flight: &'a [Operation],
    ) -> impl Iterator<Item = Cow<'a, Operation>> + Clone {
        let unpacked = self.recent.iter().chain(in_flight);
        // A pop without a reply may have taken the head of a list, which can have any age.
        let is_stray_pop =
            |it: &Operation| it.unanswered && it.kind == OperationKind::Pop && it.ended_ns >= started_ns;
        let since_ns =
            if self.lasting.iter().chain(unpacked.clone()).any(is_stray_pop) { 0 } else { started_ns };
        let earlier = &self.lasting[..self.lasting.partition_point(|it| it.ended_ns < since_ns)];
        let packed = self.packed.since(since_ns).filter(|it| it.kind.is_write());
        earlier.iter().map(Cow::Borrowed).chain(packed).chain(unpacked.map(Cow::Borrowed))
    }
}
