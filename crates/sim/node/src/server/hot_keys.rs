//! Attributes the bytes and the time of commands to their keys, while HOTKEYS tracks them.
//!
//! Rules: DV-133. The counts are exact, whereas Redis estimates the top keys in a table of fixed size. The subcommands
//! are in `commands/hot_keys`.

use std::collections::BTreeMap;

use rcsim_protocol::{Command, Reply, SlotSet, key_slot};

use crate::command_table::Declaration;
use crate::command_table::flags::Flags;
use crate::context::{Clock, Context};
use crate::data::Data;
use crate::data::keyspace::Bytes;
use crate::input::ConnectionId;
use crate::server::{SentCommand, Server};

/// The size of EXEC in RESP, which Redis charges to each command of a transaction in place of its own request.
const EXEC_BYTES: u64 = 14;

/// The arguments of HOTKEYS START.
#[derive(Clone, Debug)]
pub(super) struct HotKeyOptions {
    pub(super) tracks_cpu: bool,
    pub(super) tracks_net: bool,
    /// The number of keys that HOTKEYS GET lists for each metric.
    pub(super) count: usize,
    pub(super) duration_s: Option<i64>,
    /// One in this many commands is attributed to its keys.
    pub(super) sample_ratio: u32,
    /// The slots whose keys are tracked; `None` for all.
    pub(super) slots: Option<SlotSet>,
}

/// The cost of one or more commands.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Cost {
    /// Virtual time; among the commands with keys, only scripts take any.
    pub(super) micros: u64,
    pub(super) bytes: u64,
}

impl Cost {
    fn add(&mut self, other: Cost) {
        self.micros += other.micros;
        self.bytes += other.bytes;
    }
}

/// What one command has used.
struct Usage<'a> {
    micros: u64,
    /// The command's bytes. Redis divides each piece among the keys separately, and drops the remainders.
    pieces: &'a [u64],
}

/// A tracking session, from HOTKEYS START to HOTKEYS RESET or the next START.
#[derive(Clone, Debug)]
pub(super) struct HotKeys {
    pub(super) options: HotKeyOptions,
    pub(super) started_ms: i64,
    /// The Unix time in ms at which the tracking has stopped or will stop.
    pub(super) ends_ms: i64,
    pub(super) of_all_slots: Cost,
    pub(super) of_selected_slots: Cost,
    pub(super) of_samples: Cost,
    pub(super) by_key: BTreeMap<Bytes, Cost>,
    running: RunningCommand,
}

/// The facts about the running command that are gathered before it ends.
#[derive(Clone, Debug, Default)]
struct RunningCommand {
    micros: u64,
    /// The command is a script that has called a command.
    has_called: bool,
    /// The size of EXEC and of its reply so far.
    exec_bytes: u64,
    /// The replication stream is between MULTI and EXEC.
    is_in_replicated_transaction: bool,
    /// The script or MIGRATE whose reply is still to come.
    suspended: Option<(&'static Declaration, Command)>,
}

impl HotKeys {
    pub(super) fn new(options: HotKeyOptions, now_ms: i64) -> HotKeys {
        HotKeys {
            started_ms: now_ms,
            ends_ms: options.duration_s.map_or(i64::MAX, |seconds| now_ms + 1000 * seconds),
            options,
            of_all_slots: Cost::default(),
            of_selected_slots: Cost::default(),
            of_samples: Cost::default(),
            by_key: BTreeMap::new(),
            running: RunningCommand::default(),
        }
    }

    /// Adds the cost of a command to the totals, and in equal shares to its keys. Commands without keys do not count.
    fn count(
        &mut self,
        declaration: &Declaration,
        command: &Command,
        usage: Usage<'_>,
        cx: &mut Context<'_>,
    ) {
        let Usage { micros, pieces } = usage;
        // Redis forgets the slot of a script that calls a command, so SLOTS never selects such a script.
        let has_slot = !std::mem::take(&mut self.running.has_called);
        let keys: Vec<&[u8]> = declaration.keys.of(command).collect();
        let Some(first) = keys.first() else { return };
        if declaration.flags.any(Flags::PUBSUB) {
            return;
        }
        let cost = Cost { micros, bytes: pieces.iter().sum() };
        self.of_all_slots.add(cost);
        if self.options.slots.as_ref().is_some_and(|slots| !(has_slot && slots.contains(key_slot(first)))) {
            return;
        }
        self.of_selected_slots.add(cost);
        if self.options.sample_ratio > 1 && cx.chance.below(self.options.sample_ratio) != 0 {
            return;
        }
        self.of_samples.add(cost);
        let count = keys.len() as u64;
        let share = Cost { micros: micros / count, bytes: pieces.iter().map(|piece| piece / count).sum() };
        keys.into_iter().for_each(|key| self.by_key.entry(key.into()).or_default().add(share));
    }
}

impl Server {
    /// The tracking session, unless it has stopped.
    #[inline]
    pub(super) fn active_hot_keys(&mut self, clock: Clock) -> Option<&mut HotKeys> {
        self.hot_keys.as_deref_mut().filter(|session| clock.cached_ms < session.ends_ms)
    }

    /// Notes the virtual time of the running command.
    pub(super) fn count_duration_for_hot_keys(&mut self, micros: u64, clock: Clock) {
        if let Some(session) = self.active_hot_keys(clock) {
            session.running.micros += micros;
        }
    }

    /// Notes that EXEC has begun its reply, an array of `length` elements.
    pub(super) fn begin_exec_for_hot_keys(&mut self, connection: ConnectionId, length: usize, clock: Clock) {
        if self.hot_keys.is_some() {
            let header = if self.gets_replies(connection) { format!("*{length}\r\n").len() } else { 0 };
            if let Some(session) = self.active_hot_keys(clock) {
                session.running.exec_bytes = EXEC_BYTES + header as u64;
            }
        }
    }

    /// Counts a client's command whose handler has returned. As in Redis, a command that blocks is never counted.
    #[inline(never)]
    pub(super) fn count_call_for_hot_keys(
        &mut self,
        sent: SentCommand<'_>,
        reply: Option<&Reply>,
        data: &Data,
        cx: &mut Context<'_>,
    ) {
        let SentCommand { connection, declaration, command } = sent;
        let is_in_exec = self.transaction.is_some();
        let is_in_script = self.scripts.protocol().is_some();
        let is_suspended = self.is_suspended(data);
        let gets_replies = self.gets_replies(connection);
        let protocol = self.resp_version(connection);
        let Some(session) = self.active_hot_keys(cx.clock) else { return };
        let reply_bytes = reply.map_or(0, |reply| reply.resp_len(protocol));
        if is_in_script {
            // Redis counts the calls of a script by themselves only inside a transaction, and without a request.
            if is_in_exec {
                session.running.has_called = false;
                session.count(declaration, command, Usage { micros: 0, pieces: &[reply_bytes] }, cx);
            }
            session.running.has_called = true;
        } else if reply.is_some() {
            let reply_bytes = if gets_replies { reply_bytes } else { 0 };
            session.running.exec_bytes += reply_bytes;
            // A transaction is propagated after its commands have been counted.
            let pieces = match is_in_exec {
                true => vec![session.running.exec_bytes],
                false => [vec![command.resp_len() + reply_bytes], data.queued_replication_pieces()].concat(),
            };
            let micros = std::mem::take(&mut session.running.micros);
            session.count(declaration, command, Usage { micros, pieces: &pieces }, cx);
        } else if is_suspended {
            session.running.suspended = Some((declaration, command.clone()));
        }
    }

    /// Counts a script or a MIGRATE that was suspended, and now has its reply.
    pub(crate) fn count_resumed_for_hot_keys(
        &mut self,
        connection: ConnectionId,
        reply: &Reply,
        data: &Data,
        cx: &mut Context<'_>,
    ) {
        if let Some((declaration, command)) =
            self.active_hot_keys(cx.clock).and_then(|it| it.running.suspended.take())
        {
            let sent = SentCommand { connection, declaration, command: &command };
            self.count_call_for_hot_keys(sent, Some(reply), data, cx);
        }
    }

    /// Counts a command from the master, which gets no reply.
    #[inline]
    pub(super) fn count_replicated_for_hot_keys(
        &mut self,
        declaration: &Declaration,
        command: &Command,
        cx: &mut Context<'_>,
    ) {
        let Some(session) = self.active_hot_keys(cx.clock) else { return };
        let is_in_transaction = &mut session.running.is_in_replicated_transaction;
        *is_in_transaction = declaration.name == "multi" || *is_in_transaction && declaration.name != "exec";
        let bytes = if *is_in_transaction { EXEC_BYTES } else { command.resp_len() };
        session.count(declaration, command, Usage { micros: 0, pieces: &[bytes] }, cx);
    }

    fn gets_replies(&self, connection: ConnectionId) -> bool {
        self.clients.session(connection).is_some_and(|session| session.replies.are_replies_enabled())
    }
}
