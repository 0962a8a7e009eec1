//! Applies the master's commands on a replica, and forwards them to its own replicas.
//!
//! Rules: RP-4, RP-14, RP-34, CF-44. Every command is forwarded and counted in the offset, even if the replica skips it.

use rcsim_observe::Event;
use rcsim_observe::reason::ExitCause;
use rcsim_protocol::bulk::Weight;
use rcsim_protocol::{Command, Reply, Rule, key_slot};

use super::StreamChunk;
use crate::command_table::find::keys_of;
use crate::context::Context;
use crate::data::{Data, ReplicaHost};
use crate::effect::BulkTask;

impl Data {
    /// Applies the master's commands, and forwards them unchanged to sub-replicas (RP-4). A transaction is applied only
    /// when its EXEC has arrived.
    pub(super) fn apply_replication_stream(
        &mut self,
        chunk: &StreamChunk,
        host: &mut impl ReplicaHost,
        cx: &mut Context<'_>,
    ) {
        self.replication.last_io_s = cx.clock.cached_s();
        for command in &chunk.commands {
            let in_transaction = !self.replication.transaction.is_empty()
                || command.is(0, "multi") && self.is_known_command(command);
            if in_transaction && self.keeps(Rule::TransactionsAreWhole) {
                self.replication.transaction.push(command.clone());
                if !command.is(0, "exec") || !self.is_known_command(command) {
                    continue;
                }
                let has_memory = self.has_memory_for_replicated_write(None, cx);
                let transaction = std::mem::take(&mut self.replication.transaction);
                // An unknown command discards the whole transaction.
                let runs = has_memory && transaction.iter().all(|command| self.is_known_command(command));
                transaction
                    .into_iter()
                    .for_each(|command| self.apply_replicated_command(command, runs, host, cx));
            } else {
                let has_memory = self.has_memory_for_replicated_write(Some(command), cx);
                self.apply_replicated_command(command.clone(), has_memory, host, cx);
            }
            self.emit_digest_if_sampled(cx);
        }
    }

    /// Whether this node knows a replicated command's name, which `rename-command` may have removed (CF-44).
    fn is_known_command(&self, command: &Command) -> bool {
        self.settings.rename_command.usual_name(command.name()).is_some()
    }

    /// Applies one replicated command; a write is skipped unless `may_write`. As in Redis, GETACK is answered with the
    /// offset before it (RP-14).
    fn apply_replicated_command(
        &mut self,
        sent: Command,
        may_write: bool,
        host: &mut impl ReplicaHost,
        cx: &mut Context<'_>,
    ) {
        if host.has_exited() {
            return;
        }
        let renamed;
        let command = if self.settings.rename_command.is_empty() {
            &sent
        } else {
            // CF-44: the replica skips a command that it does not know by this name, and so diverges from its master.
            renamed = self.settings.rename_command.with_usual_name(&sent);
            let Some(usual) = &renamed else {
                report_error(&sent, "ERR unknown command", host, cx);
                return self.append_to_stream(sent);
            };
            usual
        };
        host.count_command(command, cx);
        let name = command.name();
        let is = |other: &str| name.len() == other.len() && command.is(0, other);
        if is("replconf") {
            if command.is(1, "getack") {
                self.send_ack_to_master(cx);
            }
        } else if is("cluster") && !command.is(1, "flushslot") {
            host.apply_cluster_command(command, self, cx);
        } else if is("select") {
            self.replication.database = self.selected_by(command).unwrap_or(self.replication.database);
        } else if !is("ping") {
            if self.persistence_error().is_some() && !self.settings.replica_ignore_disk_write_errors {
                // A replica that cannot persist its master's writes crashes on an assertion in Redis.
                return host.exit(ExitCause::ReplicaCannotPersist, cx);
            }
            if may_write {
                self.seed_lfu_increments(cx);
                self.select(self.replication.database);
                if let Some(Reply::Error(error)) = self.apply_write(command, cx.clock) {
                    report_error(command, &error, host, cx);
                }
                self.execution.spend_time_on_freed(cx);
                self.persistence.append_to_aof(&sent, self.replication.database);
                if let Some(bulk) = Weight::of_command(command) {
                    self.execution.dirty += bulk.keys;
                    // Background writes add no memory, and take no time, as on the master.
                    if bulk.memory > 0 {
                        cx.work_on_bulk(BulkTask::Load, bulk);
                    }
                }
            }
        }
        self.append_to_stream(sent);
    }
}

/// Records the error that a real replica logs, because its master reads no replies (RP-34).
#[cold]
fn report_error(command: &Command, error: &str, host: &impl ReplicaHost, cx: &mut Context<'_>) {
    let slot = keys_of(command).and_then(|keys| keys.first().map(|key| key_slot(key)));
    let command = String::from_utf8_lossy(command.name()).to_lowercase().into();
    cx.emit(Event::ReplicationError { master: host.master(), command, slot, error: error.into() });
}
