//! Changes against lost writes and keys, by the class of the loss.

use rcsim_observe::impact::DownCause;
use rcsim_observe::{EventKind, LossCause};
use rcsim_scenario::{Expectation, StepKind};

use super::{Candidate, CandidateList, ELECTION_MS, time};

/// A backlog that holds minutes of heavy writes, in bytes.
const LARGE_BACKLOG: u64 = 1 << 30;
/// Half of a shorter node timeout would cause failovers without a fault, in ms.
const LEAST_HALVED_MS: u64 = 2_000;

impl CandidateList<'_> {
    pub(super) fn add_for_losses(&mut self) {
        use LossCause::{
            EmptySuccessor, ForcedFailover, ForeignSuccessor, FullResync, IsolatedMaster, LastWords,
            NoCopyLeft, OldSnapshot, ReplicationWindow, StaleSuccessor,
        };
        let has_lost_data = !self.run.impact.data_losses.is_empty();
        let has_bad_successor = self.has_loss(&[StaleSuccessor, ForeignSuccessor])
            || (has_lost_data && self.has_event(EventKind::Promoted));

        if has_lost_data || self.has_loss(&[EmptySuccessor, FullResync, NoCopyLeft, OldSnapshot]) {
            self.add_setting(
                "appendonly",
                "yes",
                "each write also goes to the disk, and a restart has to load the AOF",
            );
            if !has_bad_successor {
                let away = time(self.timeout_ms().saturating_mul(2).saturating_add(ELECTION_MS));
                let price = format!("whatever restarts a dead master has to wait {away} first");
                self.add(self.in_expanded_entries(StepKind::Restart, "for", &away), price);
            }
        }
        self.add_for_living_master();
        if has_bad_successor {
            self.add_for_bad_successor();
        }
        self.add_for_aof();
        if self.has_loss(&[ReplicationWindow, IsolatedMaster, LastWords, StaleSuccessor, ForcedFailover])
            && !has_lost_data
        {
            self.add_wait();
        }
    }

    fn has_loss(&self, causes: &[LossCause]) -> bool {
        self.run.losses.iter().any(|loss| causes.contains(&loss.cause))
    }

    /// Against the writes that a master accepts although it is being replaced.
    fn add_for_living_master(&mut self) {
        use LossCause::{IsolatedMaster, LastWords, StaleSuccessor};
        let stall_ms = self.longest_stall_ms();
        if stall_ms >= self.timeout_ms() {
            let timeout = time(stall_ms.saturating_mul(2).next_multiple_of(1_000));
            let price = format!("a dead master is replaced only after more than {timeout}");
            self.add_setting("cluster-node-timeout", &timeout, price);
        }
        if self.has_loss(&[IsolatedMaster, LastWords, StaleSuccessor])
            && self.settings.min_replicas_to_write <= 1
        {
            // A lag of 0 switches the protection off (RP-23).
            let overrides =
                [self.setting("min-replicas-to-write", "1"), self.setting("min-replicas-max-lag", "1")];
            self.add(overrides.concat(), "a master refuses writes while it has no replica in sync");
        }
        if self.has_loss(&[IsolatedMaster]) && self.timeout_ms() >= LEAST_HALVED_MS {
            self.add_shorter_timeout(self.timeout_ms() / 2);
        }
    }

    fn add_for_bad_successor(&mut self) {
        let has_long_syncs = self.run.impact.has_background_writes && self.has_event(EventKind::FullResync);
        if has_long_syncs && self.settings.repl_backlog_size < LARGE_BACKLOG {
            self.add_setting("repl-backlog-size", "1gb", "each node needs up to 1 GB more memory");
        }
        let price = "a shard stays down if its replicas have been out of touch for a little while";
        self.add_setting("cluster-replica-validity-factor", "1", price);
        if self.has_loss(&[LossCause::ForeignSuccessor]) {
            let price = "no spare replica moves to a master that has lost its own";
            self.add_setting("cluster-allow-replica-migration", "no", price);
        }
    }

    fn add_for_aof(&mut self) {
        if self.has_loss(&[LossCause::AofPolicy, LossCause::UnkeptFsync]) {
            self.add_setting("appendfsync", "always", "each write waits for the disk");
        }
        if self.has_loss(&[LossCause::AofPolicy]) {
            self.add_setting(
                "no-appendfsync-on-rewrite",
                "no",
                "an fsync may block the server during a rewrite",
            );
        }
    }

    /// WAIT for all replicas, because any of them may take over. Expectations must then count only the confirmed writes.
    fn add_wait(&mut self) {
        let replicas = u32::from(self.scenario.cluster.replicas.max(1));
        let clients = self.scenario.clients.iter();
        let waits =
            clients.map(|client| (format!("clients.{}.wait.replicas", client.name), replicas.to_string()));
        let counts_all =
            |it: &Expectation| it.lost_writes().is_some_and(|it| it.confirmed_by < Some(replicas));
        let expectations = self.scenario.expect.iter().enumerate().filter(|(_, it)| counts_all(it));
        let limits =
            expectations.map(|(index, _)| (format!("expect.{index}.confirmed-by"), replicas.to_string()));
        self.all.push(Candidate {
            overrides: waits.chain(limits).collect(),
            awaited_replicas: Some(replicas),
            price: "each write waits for the replicas".to_owned(),
        });
    }

    /// The longest block of a master that was down for it.
    fn longest_stall_ms(&self) -> u64 {
        let run = self.run;
        let shards = || {
            run.impact.downtimes.iter().flat_map(|it| &it.shards).filter(|it| it.cause == DownCause::Blocked)
        };
        let blocks = run.circumstances.blocks.iter().filter(|(place, block)| {
            shards()
                .any(|it| it.master == Some(*place) && (block.from_ns..block.until_ns).contains(&it.from_ns))
        });
        blocks.map(|(_, block)| block.longest_ns / 1_000_000).max().unwrap_or(0)
    }
}
