//! The steps before and after each command's handler, and the server's own commands.
//!
//! | file | what is in it |
//! |---|---|
//! | `admission` | the checks before a command, in their order |
//! | all others | the handlers, except for key commands (`data/commands`) and CLUSTER (`cluster/commands`) |
//!
//! Rules: CM-1, RD-12, RD-13, RD-14. Texts were compared with a running 7.0.15. The writes of a command or
//! transaction are propagated before the next command runs.

pub(crate) mod acl;
mod admission;

pub(crate) mod client;
pub(crate) mod command;
pub(crate) mod command_log;
pub(crate) mod config;
pub(crate) mod connection;
mod debug;
mod greeting;
pub(crate) mod hot_keys;
pub(crate) mod info;
pub(crate) mod key_waits;
mod latency_reports;
pub(crate) mod memory;
mod migrate;
pub(crate) mod module;
mod monitor;
pub(crate) mod monitoring;
pub(crate) mod pubsub;
pub(crate) mod transactions;
pub(crate) mod wait;

use rcsim_observe::Event;
use rcsim_protocol::bulk::Weight;
use rcsim_protocol::{Change, Command, Reply, Rule, key_slot};

use crate::command_table::flags::Flags;
use crate::command_table::{CommandTable, Declaration, find};
use crate::context::Context;
use crate::data::Data;
use crate::data::keyspace::DatabaseId;
use crate::effect::BulkTask;
use crate::input::ConnectionId;
use crate::server::key_writes::KeysBefore;
use crate::server::{LowerParts, SentCommand, Server};
use admission::Admission;

/// A command that is executing, with the counts from which its effect on the data is derived afterwards.
pub(crate) struct Call<'a> {
    sent: SentCommand<'a>,
    keys_before: u64,
    changes_before: u64,
    states_before: KeysBefore,
}

impl Server {
    /// Looks up a command and checks it. Returns it if it is to run now; otherwise it has been rejected, queued or postponed.
    #[inline]
    pub(crate) fn accept_command(
        &mut self,
        connection: ConnectionId,
        command: Command,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> Option<(&'static Declaration, Command)> {
        // The master may have changed the function libraries. A load error has no client to go to.
        let _ = self.refresh_functions(parts.data);
        let (declaration, command) = self.look_up_or_reject(connection, command, parts, cx)?;
        self.limit_tracked_keys(parts, cx);
        let session = self.clients.session(connection)?;
        let sent = SentCommand { connection, declaration, command: &command };
        let mut admission = self.admit(sent, session, parts, cx);
        if matches!(admission, Admission::Evict) {
            let is_enough = parts.data.evict_keys(cx);
            let session = self.clients.session(connection)?;
            admission = self.run_checks_after_eviction(sent, session, is_enough, parts.data);
        }
        match admission {
            Admission::Evict => panic!("keys were evicted, and it is known whether that is enough"),
            Admission::Run => {
                let session = self.clients.session_mut(connection)?;
                (session.last_command, session.offset_before_command) =
                    (declaration.name, parts.data.replication().offset());
                self.hold_own_messages(connection);
                return Some((declaration, command));
            }
            Admission::Queue => self.queue_command(connection, declaration, command, parts, cx),
            Admission::Postpone => {
                let as_sent = self.settings.rename_command.with_present_name(command);
                self.clients.postpone(connection, as_sent);
                return None;
            }
            Admission::Redirect(reply) => {
                self.stats.count_rejection(declaration.name);
                self.reject_with_redirect(connection, declaration, reply, parts, cx);
            }
            Admission::Forbid(denial) => {
                self.stats.count_rejection(declaration.name);
                self.log_acl_denial(sent, &denial, parts, cx);
                self.reject_command(connection, declaration.name == "exec", denial.reply(), parts, cx);
            }
            Admission::Refuse(error) => {
                self.stats.count_rejection(declaration.name);
                self.reject_command(connection, declaration.name == "exec", error, parts, cx);
            }
        }
        self.finish_command(connection, declaration, parts, cx);
        None
    }

    /// Finds a command in the table, under its usual name. If that fails, the client gets an error or is disconnected.
    #[inline(always)]
    fn look_up_or_reject(
        &mut self,
        connection: ConnectionId,
        command: Command,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> Option<(&'static Declaration, Command)> {
        let command = match find::with_usual_name(command, &self.settings.rename_command, self.version()) {
            Ok(command) => command,
            Err(error) => {
                self.reject_command(connection, false, error, parts, cx);
                self.reset_per_command_state(connection, false, parts, cx);
                return None;
            }
        };
        match CommandTable::of(self.version()).look_up(&command) {
            Ok(declaration) => Some((declaration, command)),
            // As in Redis, close a connection that speaks HTTP: a web page may be attacking through a local browser.
            Err(_) if command.is(0, "post") || command.is(0, "host:") => {
                self.drop_client(connection, parts, cx);
                None
            }
            Err(error) => {
                self.reject_malformed_command(connection, &command, error, parts, cx);
                self.reset_per_command_state(connection, command.is(0, "asking"), parts, cx);
                None
            }
        }
    }

    /// The last step for a known command, whether it ran, was queued or was rejected.
    #[inline]
    pub(crate) fn finish_command(
        &mut self,
        connection: ConnectionId,
        declaration: &Declaration,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        self.reset_client_caching_flag(connection, declaration.name);
        self.reset_per_command_state(connection, declaration.name == "asking", parts, cx);
    }

    /// Prepares the data for a command's handler: its database, its random numbers, the RESP version, and whether it
    /// touches keys.
    #[inline]
    pub(crate) fn begin_call<'a>(
        &self,
        sent: SentCommand<'a>,
        data: &mut Data,
        cx: &mut Context<'_>,
    ) -> Call<'a> {
        let SentCommand { connection, declaration, command } = sent;
        let keys_before = data.keyspace().total_keys_with_bulk();
        let changes_before = data.changes();
        data.seed_lfu_increments(cx);
        if declaration.flags.any(Flags::CHANCE) {
            data.seed_random_picks(cx.chance.bits());
        }
        let session = self.clients.session(connection);
        data.select(session.map_or(DatabaseId::FIRST, |session| session.database));
        let (protocol, is_untouched) = session.map_or((2, false), |it| (it.protocol, it.leaves_untouched));
        data.set_import_source(session.is_some_and(|it| it.is_import_source));
        data.set_protocol(self.scripts.protocol().unwrap_or(protocol));
        if declaration.flags.any(Flags::KEY_PATTERNS) {
            data.set_may_read_all_keys(session.is_none_or(|it| {
                self.acl.may_read_all_keys(it.user(), self.selection(it.database), declaration, command)
            }));
        }
        let is_no_use =
            self.settings.maxmemory_policy.counts_only_writes() && !declaration.flags.any(Flags::WRITE);
        data.leave_untouched(is_no_use || is_untouched && declaration.name != "touch");
        let states_before = self.read_keys_before(sent, data);
        Call { sent, keys_before, changes_before, states_before }
    }

    /// Follows a command's handler: sends keyspace notifications, and updates tracking, statistics and monitors.
    #[inline]
    pub(crate) fn end_call(
        &mut self,
        call: Call<'_>,
        reply: Option<&Reply>,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let Call { sent, keys_before, changes_before, states_before } = call;
        let SentCommand { connection, declaration, command } = sent;
        self.report_key_writes(sent, states_before, parts.data, cx);
        let has_failed = reply.is_some_and(Reply::is_error);
        // Commands from the replication stream always touch their keys.
        parts.data.leave_untouched(false);
        parts.data.set_import_source(false);
        self.notify_key_changes(Some(connection), parts, cx);
        self.track_keys_if_read(sent);
        self.stats.count_call(declaration.name, has_failed);
        let slept_us = std::mem::take(&mut self.slept_us);
        self.record_duration(sent, slept_us, cx.clock);
        if self.has(Change::CommandLogs) {
            self.record_sizes(sent, reply, cx.clock);
        }
        if self.hot_keys.is_some() {
            self.count_call_for_hot_keys(sent, reply, parts.data, cx);
        }
        self.queue_for_monitors(sent, cx.clock);
        if declaration.flags.any(Flags::ASKING) && !has_failed {
            let slot = key_slot(command.word(1).unwrap_or_default());
            cx.emit(Event::KeyArrived { slot });
        }
        if parts.data.changes() > changes_before
            && declaration.is_data_write()
            && self.clients.are_writes_recorded(connection)
        {
            let key = declaration.keys.of(command).next();
            let keyspace = parts.data.keyspace();
            let gone = keys_before.saturating_sub(keyspace.total_keys_with_bulk());
            let ends = key.and_then(|key| keyspace.get(key)?.expires_at_ms).is_some();
            cx.emit(Event::KeysChanged { slot: key.map(key_slot), gone, ends });
        }
        if declaration.flags.any(Flags::ASKING) && !has_failed {
            let big_key = command.word(1).and_then(Weight::of_big_key);
            cx.work_on_bulk(BulkTask::Restore(big_key), Weight::of_command(command).unwrap_or_default());
        }
    }

    /// Propagates the writes of a finished command or transaction, sends its reply, and serves clients blocked on its
    /// keys.
    pub(crate) fn propagate_and_reply(
        &mut self,
        connection: ConnectionId,
        reply: Option<Reply>,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        parts.data.end_execution(cx);
        let offset = parts.data.replication().offset();
        let reads_count = !self.has(Change::WaitCountsOwnWrites);
        if let Some(session) = self.clients.session_mut(connection)
            && (reads_count || offset != session.offset_before_command)
        {
            session.wrote_until = offset;
        }
        if let Some(reply) = reply {
            self.answer(connection, reply, parts, cx);
        }
        self.send_own_invalidations(connection, parts, cx);
        self.release_own_messages(parts, cx);
        parts.data.evict_if_over_maxmemory(cx);
        self.serve_key_waits(parts, cx);
    }

    /// Feeds monitors, clears the one-command flags, and closes a client that is marked for it. ASKING lasts for a
    /// whole transaction (RD-14); CLIENT REPLY SKIP lasts until the command is answered.
    fn reset_per_command_state(
        &mut self,
        connection: ConnectionId,
        is_asking: bool,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        if self.monitored_bytes > 0 {
            self.feed_monitors(cx);
        }
        let counts_once = self.keeps(Rule::AskingIsForOneCommand);
        let Some(session) = self.clients.session_mut(connection) else { return };
        if !is_asking && session.transaction.is_none() && counts_once {
            session.asking = false;
        }
        if session.blocked.is_none() {
            session.replies.end_command();
        }
        if session.is_closing {
            self.drop_client(connection, parts, cx);
        }
    }

    /// Counts a command from the master's replication stream in `commandstats`, for its slot and for its keys.
    pub(crate) fn count_replicated_command(&mut self, command: &Command, cx: &mut Context<'_>) {
        if let Ok(declaration) = CommandTable::of(self.version()).look_up_name(command) {
            self.stats.count_call(declaration.name, false);
            self.count_request_for_slot(declaration, command);
            self.count_replicated_for_hot_keys(declaration, command, cx);
        }
    }
}
