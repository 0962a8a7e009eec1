//! Runs the commands on keys, and propagates their writes to replicas and the append-only file (AOF).
//!
//! Rules: RP-3, RP-5. A write is propagated as it was sent, unless its handler rewrites it, for example to make a TTL
//! absolute. Several propagated commands of one execution are wrapped in MULTI and EXEC.

use rcsim_protocol::bulk::Weight;
use rcsim_protocol::served::Room;
use rcsim_protocol::{Change, Command, Reply, Version};

use crate::command_table::{CommandHandler, CommandTable, DataHandler};
use crate::context::{Clock, Context};
use crate::data::Data;
use crate::data::chance::Chooser;
use crate::data::commands::{KeyContext, functions, trim_slots};
use crate::data::eviction::frequency_rules;
use crate::data::keyspace::DatabaseId;
use crate::effect::BulkTask;
use crate::text::arguments::ReplyResult;

/// The destinations of a propagated command. A script can change them with `redis.set_repl`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(target_family = "wasm", expect(dead_code, reason = "a web page runs no scripts"))]
pub(crate) enum Reach {
    /// Into the append-only file and to the replicas.
    #[default]
    All,
    Log,
    Replicas,
    Nowhere,
}

/// The state of the command or transaction that is running.
#[derive(Clone, Debug, Default)]
pub(crate) struct Execution {
    /// Changes to the data since the start of the process, as Redis counts them for save points (RB-1).
    pub(crate) dirty: u64,
    /// Whether the command is replayed from the replication stream or the AOF.
    pub(super) replayed: bool,
    /// Whether key lookups count as keyspace hits and misses.
    pub(super) reads: bool,
    /// The commands to propagate instead of the running command.
    pub(super) instead: Option<Vec<Command>>,
    /// The commands to propagate when the command or transaction ends.
    pub(super) pending: Vec<(Command, DatabaseId, Reach)>,
    /// The random generator for commands such as SPOP.
    pub(super) chooser: Chooser,
    /// Whether the client uses RESP3.
    pub(super) speaks_resp3: bool,
    /// Whether the ACL keeps the client from reading some keys, which rules out the patterns of SORT.
    pub(super) has_unreadable_keys: bool,
    /// The command has flushed keys, which concerns more than the keyspace.
    pub(super) flush: Option<Flush>,
    /// The bulk that the command or transaction has deleted. The time for that passes when it ends.
    pub(super) freed: Vec<(BulkTask, Weight)>,
    /// In a served cluster, the memory for the last command and for the blocked clients that it wakes.
    pub(super) room: Option<Room>,
}

impl Execution {
    /// Blocks the process for the bulk that has been deleted.
    #[inline]
    pub(super) fn spend_time_on_freed(&mut self, cx: &mut Context<'_>) {
        while let Some((task, weight)) = self.freed.pop() {
            cx.work_on_bulk(task, weight);
        }
    }
}

/// The databases that a command has emptied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Flush {
    Selected,
    All,
}

/// Whether Redis propagates this rewritten command under the name that the client used. Other rewritten commands get
/// their original name, regardless of `rename-command` (CF-44).
fn keeps_client_command_name(propagated: &Command, sent: &Command, version: Version) -> bool {
    let is = |name: &str| sent.is(0, name) && propagated.is(0, name);
    if is("set") {
        return !propagated.is(3, "pxat") || version.has(Change::SetExpiryKeepsName);
    }
    ["xadd", "xtrim", "restore", "restore-asking"].into_iter().any(is)
}

impl Data {
    /// Lends the keys to a command handler.
    #[inline]
    pub(crate) fn keys(&mut self, clock: Clock) -> KeyContext<'_> {
        KeyContext {
            expiry_now_ms: self.expiry_now_ms(clock),
            may_delete_expired: self.may_delete_expired(),
            is_replicating: self.is_replicating(),
            is_in_import_mode: self.is_in_import_mode(),
            has_child: self.has_child(),
            hash_seed: self.hash_seed,
            keyspace: &mut self.keyspace,
            execution: &mut self.execution,
            counts: &mut self.counts,
            notices: &mut self.notices,
            imports: &self.imports,
            settings: &self.settings,
            behaviour: self.behaviour,
            clock,
        }
    }

    /// Runs a handler, and then what its changes mean for slot migrations, the RDB file and key events.
    #[inline]
    fn run_handler(&mut self, run: DataHandler, command: &Command, clock: Clock) -> ReplyResult {
        self.keyspace.set_access_clock(clock.cached_s(), frequency_rules(&self.settings));
        let reply = run(&mut self.keys(clock), command);
        self.execution.reads = false;
        if let Some(flush) = self.execution.flush.take() {
            // A flush fails the running slot migrations (DV-59).
            self.was_flushed = !self.exports.is_empty() || self.imports.has_slots();
            if flush == Flush::All {
                self.note_flush(clock);
            }
        }
        self.collect_key_events(command);
        reply
    }

    /// Sets the RESP version (2 or 3) of the client whose commands run next.
    pub(crate) fn set_protocol(&mut self, version: i64) {
        self.execution.speaks_resp3 = version > 2;
    }

    /// Records whether the ACL lets the client of the next command read all keys.
    pub(crate) fn set_may_read_all_keys(&mut self, may_read: bool) {
        self.execution.has_unreadable_keys = !may_read;
    }

    /// Seeds the random choices of the next command.
    pub(crate) fn seed_random_picks(&mut self, seed: u64) {
        self.execution.chooser.seed(seed);
    }

    /// Runs a client's data command. Its writes are queued until [`Data::end_execution`] propagates them.
    pub(crate) fn execute(
        &mut self,
        run: DataHandler,
        reads: bool,
        command: &Command,
        clock: Clock,
    ) -> Reply {
        let dirty = self.execution.dirty;
        let pending = self.execution.pending.len();
        self.execution.reads = reads;
        let reply = self.run_handler(run, command, clock).unwrap_or_else(|error| error);
        let instead = self.execution.instead.take();
        // Deletions of expired keys count as changes too, but are already queued for propagation.
        let expired = self.execution.pending.len() - pending;
        if self.execution.dirty - dirty != expired as u64 {
            let mut keys = self.keys(clock);
            match instead {
                Some(written) => written.into_iter().for_each(|written| {
                    match keeps_client_command_name(&written, command, keys.behaviour.version) {
                        true => keys.queue_propagation_as_sent(written),
                        false => keys.queue_propagation(written),
                    }
                }),
                None => keys.queue_propagation_as_sent(command.clone()),
            }
        }
        reply
    }

    /// Propagates the writes of the command or transaction that just ended.
    pub(crate) fn end_execution(&mut self, cx: &mut Context<'_>) {
        self.execution.spend_time_on_freed(cx);
        if self.execution.pending.is_empty() {
            return;
        }
        let mut pending = std::mem::take(&mut self.execution.pending);
        let bracketed = pending.len() > 1;
        let first = pending[0].1;
        let last = pending[pending.len() - 1].1;
        if bracketed {
            self.propagate_to(Command::new(["MULTI"]), first, Reach::All, cx);
        }
        pending
            .drain(..)
            .for_each(|(command, database, reach)| self.propagate_to(command, database, reach, cx));
        self.execution.pending = pending;
        if bracketed {
            self.propagate_to(Command::new(["EXEC"]), last, Reach::All, cx);
        }
    }

    /// Replays a command from the replication stream or the AOF: without checks, reply or propagation. Commands that do
    /// not touch data are ignored. Returns the error, if the command has failed.
    pub(super) fn apply_write(&mut self, command: &Command, clock: Clock) -> Option<Reply> {
        let run: DataHandler =
            match CommandTable::of(self.behaviour.version).look_up(command).map(|found| found.run) {
                Ok(CommandHandler::Data(run)) => run,
                Ok(_) if command.is(0, "function") => functions::replay_function,
                Ok(_) if command.is(0, "trimslots") => trim_slots::replay_trimslots,
                Ok(_) => return None,
                Err(error) => return Some(error),
            };
        self.execution.replayed = true;
        let (Ok(reply) | Err(reply)) = self.run_handler(run, command, clock);
        self.execution.replayed = false;
        self.execution.instead = None;
        self.execution.pending.clear();
        reply.is_error().then_some(reply)
    }

    /// Replays the commands of one AOF file, which begins in database 0.
    pub(super) fn apply_writes<'a>(&mut self, commands: impl IntoIterator<Item = &'a Command>, clock: Clock) {
        self.select(DatabaseId::FIRST);
        for command in commands {
            match self.selected_by(command) {
                Some(database) => self.select(database),
                None => _ = self.apply_write(command, clock),
            }
        }
        // The time of a load depends only on the size of its files.
        self.execution.freed.clear();
    }

    /// The number of commands that are queued for propagation.
    pub(crate) fn queued_propagation_len(&self) -> usize {
        self.execution.pending.len()
    }

    /// The sizes of the pieces in which Redis would append the queued commands to the replication stream: a whole
    /// SELECT, and the headers, arguments and line ends of other commands. Empty if this node produces no stream.
    pub(crate) fn queued_replication_pieces(&self) -> Vec<u64> {
        let pending = &self.execution.pending;
        if pending.is_empty() || self.is_replicating() || self.replication.backlog.is_none() {
            return Vec::new();
        }
        let header = |number: usize| number.to_string().len() as u64 + 3;
        let brackets = ["MULTI", "EXEC"].map(|name| Command::new([name]));
        let sent = pending.iter().filter(|(.., reach)| matches!(reach, Reach::All | Reach::Replicas));
        let mut pieces = Vec::new();
        let brackets = if pending.len() > 1 { &brackets[..] } else { &[] };
        for command in sent.map(|(command, ..)| command).chain(brackets) {
            pieces.push(header(command.len()));
            pieces.extend(command.words().flat_map(|word| [header(word.len()), word.len() as u64, 2]));
        }
        if !pieces.is_empty() && self.is_select_due() {
            pieces.push(self.keyspace.id().select_command().resp_len());
        }
        pieces
    }

    /// Restricts the destinations of all queued commands after the first `length`.
    pub(crate) fn restrict_pending_propagation(&mut self, length: usize, reach: Reach) {
        match reach {
            Reach::Nowhere => self.execution.pending.truncate(length),
            _ => self.execution.pending[length..].iter_mut().for_each(|(.., to)| *to = reach),
        }
    }
}
