//! Notes whether WAIT has confirmed any write. If none was, "no confirmed write is lost" says nothing about a run.

use std::collections::BTreeSet;

/// A served cluster may run for days, so its oldest connections are forgotten.
const MOST_CONNECTIONS: usize = 65_536;

#[derive(Clone, Debug, Default)]
pub(super) struct Confirmations {
    /// The largest number of replicas that WAIT has reported for a write; `None` before the first acknowledged write.
    best: Option<u32>,
    /// The acknowledged writes whose loss would be noticed.
    writes: u64,
    /// The connections of applications that have written. WAIT on any other connection confirms nothing.
    writers: BTreeSet<u32>,
}

impl Confirmations {
    pub(super) fn best(&self) -> Option<u32> {
        self.best
    }

    pub(super) fn writes(&self) -> u64 {
        self.writes
    }

    /// Counts a write of a simulated client, or one that a node has executed for an application.
    pub(super) fn count_write(&mut self) {
        self.writes += 1;
    }

    /// Notes an acknowledged write, with the result of its WAIT if it had one.
    pub(super) fn note_acknowledged(&mut self, replicas: Option<u32>) {
        self.best = self.best.max(Some(replicas.unwrap_or(0)));
    }

    /// Notes that a node has executed a write of an application.
    pub(super) fn note_writer(&mut self, connection: u32) {
        self.count_write();
        self.writers.insert(connection);
        if self.writers.len() > MOST_CONNECTIONS {
            self.writers.pop_first();
        }
    }

    /// Notes a reply that an application has received, with its number if it is that of WAIT.
    pub(super) fn note_reply(&mut self, connection: u32, replicas: Option<u32>) {
        if self.writers.contains(&connection) {
            self.note_acknowledged(replicas);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_confirms_only_the_writes_of_its_own_connection() {
        let mut confirmations = Confirmations::default();
        confirmations.note_writer(1);
        confirmations.note_reply(2, Some(1));
        assert_eq!(confirmations.best(), None);
        confirmations.note_reply(1, None);
        assert_eq!(confirmations.best(), Some(0));
        confirmations.note_reply(1, Some(1));
        confirmations.note_reply(1, Some(0));
        assert_eq!(confirmations.best(), Some(1));
    }
}
