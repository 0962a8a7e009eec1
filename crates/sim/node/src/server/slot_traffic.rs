//! Attributes the bytes and the time of commands to their slots, for CLUSTER SLOT-STATS.
//!
//! Rules: DV-30. The cluster part keeps the totals, because a new owner of a slot resets them.

use rcsim_protocol::resp::RespVersion;
use rcsim_protocol::{Change, Command, Reply, Slot, key_slot};

use crate::cluster::SlotUsage;
use crate::command_table::Declaration;
use crate::data::Data;
use crate::input::ConnectionId;
use crate::server::clients::{Blocked, KeyWait};
use crate::server::{SentCommand, Server};

/// The size of MULTI in RESP. It has no slot yet, so it is counted with EXEC.
const MULTI_BYTES: u64 = 15;

/// The usage that the cluster part has not collected yet.
#[derive(Clone, Debug, Default)]
pub(super) struct SlotTraffic {
    running: Option<Running>,
    finished: Vec<(Slot, SlotUsage)>,
}

/// A command with a slot, while it runs.
#[derive(Clone, Debug)]
struct Running {
    connection: ConnectionId,
    slot: Slot,
    usage: SlotUsage,
    /// The bytes that had been sent to replicas before the command.
    replicated_before: u64,
    /// The command is SPUBLISH, whose messages to subscribers count too.
    is_publish: bool,
}

impl Server {
    /// Whether the usage of slots is counted now.
    #[inline]
    pub(crate) fn counts_slot_usage(&self) -> bool {
        self.settings.cluster_slot_stats_enabled && self.has(Change::SlotUsageIsCounted)
    }

    /// Starts counting for a command that is about to run.
    pub(crate) fn begin_slot_usage(&mut self, sent: SentCommand<'_>, data: &Data) {
        let SentCommand { connection, declaration, command } = sent;
        let transaction = self.clients.session(connection).and_then(|session| session.transaction.as_ref());
        let (slot, extra) = match transaction {
            Some(transaction) if declaration.name == "exec" => {
                (transaction.queued().iter().find_map(|(row, queued)| slot_of(row, queued)), MULTI_BYTES)
            }
            _ => (slot_of(declaration, command), 0),
        };
        self.slot_traffic.running = slot.map(|slot| Running {
            connection,
            slot,
            usage: SlotUsage { bytes_in: command.resp_len() + extra, ..SlotUsage::default() },
            replicated_before: data.replication().replicated_bytes(),
            is_publish: declaration.name == "spublish",
        });
    }

    /// Ends the counting for a command. One that waits for keys is counted when it gets its reply.
    pub(crate) fn end_slot_usage(&mut self, data: &Data) {
        let Some(Running { connection, slot, mut usage, replicated_before, .. }) =
            self.slot_traffic.running.take()
        else {
            return;
        };
        if self.clients.session(connection).is_none_or(|session| session.blocked != Some(Blocked::ForKeys)) {
            usage.bytes_out += data.replication().replicated_bytes() - replicated_before;
            self.slot_traffic.finished.push((slot, usage));
        }
    }

    /// Takes the usage of the commands that have ended since the last call.
    pub(crate) fn take_slot_usage(&mut self) -> Vec<(Slot, SlotUsage)> {
        std::mem::take(&mut self.slot_traffic.finished)
    }

    /// Counts the request of a command that MULTI queues, or that comes from the master.
    #[inline]
    pub(super) fn count_request_for_slot(&mut self, declaration: &Declaration, command: &Command) {
        if let Some(slot) = self.counts_slot_usage().then(|| slot_of(declaration, command)).flatten() {
            let usage = SlotUsage { bytes_in: command.resp_len(), ..SlotUsage::default() };
            self.slot_traffic.finished.push((slot, usage));
        }
    }

    /// Counts the request and the reply of a command that has waited for keys.
    pub(super) fn count_unblocked_for_slot(&mut self, connection: ConnectionId, reply: &Reply) {
        let is_it = |wait: &&KeyWait| wait.connection == connection;
        let wait =
            self.counts_slot_usage().then(|| self.clients.key_waits.all().iter().find(is_it)).flatten();
        if let Some(wait) = wait
            && let Some(slot) = slot_of(wait.declaration, &wait.command)
        {
            let bytes_out = reply.resp_len(self.resp_version(connection));
            let usage = SlotUsage { bytes_in: wait.command.resp_len(), bytes_out, cpu_us: 0 };
            self.slot_traffic.finished.push((slot, usage));
        }
    }

    /// Counts a reply or a message that the running command causes.
    #[inline]
    pub(super) fn count_reply_for_slot(&mut self, to: ConnectionId, reply: &Reply, protocol: RespVersion) {
        if let Some(running) = &mut self.slot_traffic.running
            && (running.connection == to || running.is_publish)
        {
            running.usage.bytes_out += reply.resp_len(protocol);
        }
    }

    /// Counts the virtual time of the running command; only scripts take any.
    pub(super) fn count_duration_for_slot(&mut self, micros: u64) {
        if let Some(running) = &mut self.slot_traffic.running {
            running.usage.cpu_us += micros;
        }
    }

    pub(super) fn resp_version(&self, connection: ConnectionId) -> RespVersion {
        match self.clients.session(connection).map(|session| session.protocol) {
            Some(3) => RespVersion::Resp3,
            _ => RespVersion::Resp2,
        }
    }
}

fn slot_of(declaration: &Declaration, command: &Command) -> Option<Slot> {
    declaration.keys.of(command).next().map(key_slot)
}
