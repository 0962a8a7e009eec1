//! Passes the commands of clients to the parts that report changes of keys.

use rcsim_observe::{Event, Reconfiguration};
use rcsim_process_api::SocketId;
use rcsim_protocol::{Command, Reply, Slot, SlotSet, key_slot};

use super::eviction::Evictions;
use super::key_changes::{DroppedKeys, RecordedWrites};
use super::migrate::MigrateCommands;
use super::slot_migration::SlotMigrations;
use super::state::DataState;
use crate::commands::{ClientConnections, Progress, apply_config_set};
use crate::context::Context;

/// The parts that follow the commands of clients.
#[derive(Clone, Debug, Default)]
pub(super) struct KeyInspectors {
    pub(super) writes: RecordedWrites,
    pub(super) dropped: DroppedKeys,
    pub(super) migrate: MigrateCommands,
    pub(super) evictions: Evictions,
    pub(super) slot_migrations: SlotMigrations,
    /// A CLUSTER RESET has arrived and is unanswered.
    expects_reset: bool,
    /// A CONFIG SET with a `maxmemory` directive has arrived and is unanswered.
    expects_memory_limit: bool,
    /// The server has answered DEBUG DIGEST, which asks for a mark in the stream.
    pub(super) is_mark_requested: bool,
}

impl KeyInspectors {
    /// Notes a command that has arrived.
    pub(super) fn expect(&mut self, socket: SocketId, command: &Command) {
        if command.is(0, "migrate") {
            self.migrate.expect(socket, command);
        } else if command.is(0, "cluster") {
            self.expects_reset |= command.is(1, "reset");
        } else if command.is(0, "config") {
            self.expects_memory_limit |= sets_memory_limit(command);
        }
    }

    /// Looks at the keys before a run in which the server may delete some without naming them.
    pub(super) fn prepare(&mut self, claimed: Option<&SlotSet>, state: &DataState, cx: &Context<'_>) {
        if self.expects_reset {
            self.dropped.count_keys(&SlotSet::range(Slot::FIRST, Slot::LAST), state, cx.process);
        } else if let Some(claimed) = claimed {
            self.dropped.count_keys(claimed, state, cx.process);
        }
        if self.expects_memory_limit {
            self.evictions.track(state, cx.process);
        }
    }

    pub(super) fn follow(
        &mut self,
        socket: SocketId,
        progress: Progress<'_>,
        state: &mut DataState,
        cx: &mut Context<'_>,
    ) {
        match progress {
            Progress::AdministrationRead(command) if command.is(0, "client") => {
                cx.report_reconfiguration(Reconfiguration::ClientPause)
            }
            Progress::AdministrationRead(command) => {
                // DEBUG can reload or populate the data set.
                if command.is(0, "debug") {
                    state.snapshots.distrust_counters();
                }
                cx.report_command(&command.words().map(<[u8]>::to_vec).collect::<Vec<_>>());
            }
            Progress::Answered { command, reply, is_recorded_write } => {
                self.evictions.note_answer(command, reply, cx);
                if is_recorded_write {
                    self.writes.report_answered(command, reply, state, cx);
                }
                self.follow_answer(socket, command, reply, state, cx);
            }
        }
    }

    /// Reports the changes of a run. They cannot wait for the end of the iteration, because the process may die before.
    #[inline]
    pub(super) fn end_run(
        &mut self,
        is_iteration_over: bool,
        clients: &mut ClientConnections,
        state: &DataState,
        cx: &mut Context<'_>,
    ) {
        self.dropped.end_run(is_iteration_over, state, cx);
        if !is_iteration_over {
            self.writes.report_in_progress(clients, state, cx);
            self.evictions.note_writes(clients.commands_in_progress(), cx.command_keys);
        }
        self.evictions.end_run(state, cx);
    }

    fn follow_answer(
        &mut self,
        socket: SocketId,
        command: &Command,
        reply: &Reply,
        state: &mut DataState,
        cx: &mut Context<'_>,
    ) {
        let has_succeeded = !reply.is_error();
        if command.is(0, "migrate") {
            self.migrate.report_reply(socket, reply, cx);
        } else if command.is(0, "debug") {
            self.is_mark_requested |= command.is(1, "digest") && has_succeeded;
        } else if command.is(0, "restore-asking") && has_succeeded {
            cx.emit(Event::KeyArrived { slot: key_slot(command.word(1).unwrap_or_default()) });
        } else if command.is(0, "cluster") {
            self.expects_reset &= !command.is(1, "reset");
            let starts_job =
                command.is(1, "migrateslots") || (command.is(1, "migration") && command.is(2, "import"));
            if starts_job && has_succeeded {
                self.slot_migrations.expect_job();
            }
        } else if command.is(0, "config") {
            // CONFIG RESETSTAT sets the counters back.
            state.snapshots.distrust_counters();
            self.expects_memory_limit &= !sets_memory_limit(command);
            if command.is(1, "set") && has_succeeded {
                apply_config_set(command, cx.settings);
                cx.report_reconfiguration(Reconfiguration::Settings);
            }
        } else if command.is(0, "client") && command.is(1, "pause") && has_succeeded {
            cx.report_reconfiguration(Reconfiguration::ClientPause);
        }
    }
}

fn sets_memory_limit(command: &Command) -> bool {
    let is_limit = |index| command.is(index, "maxmemory") || command.is(index, "maxmemory-policy");
    command.is(1, "set") && (2..command.len()).any(is_limit)
}
