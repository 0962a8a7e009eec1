//! The state of a running script. It can be suspended: until virtual time has passed, or until the target of a MIGRATE
//! answers.
//!
//! Rules: CM-32, MG-1. While a script waits no other command touches the data, and nothing of it is propagated.

use std::sync::Arc;

use rcsim_protocol::{Reply, Slot, Version, key_slot};

use super::clock::ScriptClock;
use super::memory::ScriptMemory;
use super::requests::{Answer, AnswerRecord, Request};
use super::run::{self, Compiled};
use super::shebang::Shebang;
use super::stack_store::{StackStore, StackTicket};
use super::{LoadedScript, LuaState, ScriptArguments};
use crate::command_table::CommandTable;
use crate::context::{Clock, Context};
use crate::data::Data;
use crate::data::keyspace::DatabaseId;
use crate::effect::Effect;
use crate::input::ConnectionId;
use crate::server::clients::Blocked;
use crate::server::{SentCommand, Server};

/// The Lua code that a client has called.
#[derive(Clone, Debug)]
#[cfg_attr(target_family = "wasm", expect(dead_code, reason = "a web page runs no scripts"))]
pub(super) enum Code {
    Script(Arc<LoadedScript>),
    /// A library, and the name of a function in it.
    Function(Compiled, String),
}

/// A script or function that has started.
#[derive(Clone, Debug)]
#[cfg_attr(target_family = "wasm", expect(dead_code, reason = "a web page runs no scripts"))]
pub(crate) struct RunningScript {
    /// The client that called the script.
    pub(crate) connection: ConnectionId,
    pub(super) version: Version,
    pub(super) memory: ScriptMemory,
    /// Keeps the script's stack while it waits; `None`: the script is replayed after each wait.
    pub(super) stacks: Option<StackStore>,
    /// The first slice has ended without a reply.
    has_waited: bool,
    pub(super) code: Code,
    pub(super) arguments: ScriptArguments,
    pub(super) only_reads: bool,
    /// All keys must be in `slot`, the slot of the first key.
    pub(super) requires_single_slot: bool,
    pub(super) slot: Option<Slot>,
    /// The data exceeded `maxmemory` when the script started.
    pub(super) lacks_memory: bool,
    /// After its first write a script cannot be killed or refused for lack of memory, so it is never left half done.
    pub(super) has_written: bool,
    pub(super) is_killed: bool,
    /// The script has passed `busy-reply-threshold`: other clients are served again, mostly with BUSY.
    pub(super) is_busy: bool,
    /// The data's memory when the script started, and the bytes of its writes that are not propagated yet.
    pub(super) memory_before: u64,
    pub(super) unpropagated: u64,
    /// The cached time when the script started, in ms. TTLs are checked against this time throughout (CK-2).
    pub(crate) began_ms: i64,
    /// The uncached time when the script started, in ms; it may be later than `began_ms`.
    pub(super) began_at_ms: i64,
    pub(super) clock: ScriptClock,
    pub(super) record: AnswerRecord,
    /// The result of a busy script that has run ahead to its end. The node answers BUSY until that time has come.
    #[cfg(not(target_family = "wasm"))]
    pub(super) early_result: Option<super::own_stack::ScriptResult>,
    /// The reply of the MIGRATE that the script has waited for.
    pub(super) migrate_reply: Option<Reply>,
    /// READONLY, ASKING and the database that are swapped out: the script's while it waits, the client's while it runs.
    session_flags: (bool, bool, DatabaseId),
    pub(super) stack: StackTicket,
}

impl Server {
    /// Whether a script is suspended between two slices.
    #[inline]
    pub(crate) fn has_waiting_script(&self) -> bool {
        self.scripts.waiting.is_some()
    }

    /// Swaps the client's READONLY, ASKING and database with the script's, so that the script cannot change the client's.
    fn swap_session_flags(&mut self, script: &mut RunningScript) {
        if let Some(session) = self.clients.session_mut(script.connection) {
            let flags = (session.read_only, session.asking, session.database);
            (session.read_only, session.asking, session.database) =
                std::mem::replace(&mut script.session_flags, flags);
        }
    }

    /// Sets up a script or function for a client, if its flags allow the call.
    pub(super) fn prepare_script(
        &mut self,
        connection: ConnectionId,
        code: Code,
        flags: Shebang,
        arguments: ScriptArguments,
        data: &Data,
        cx: &Context<'_>,
    ) -> Result<RunningScript, Reply> {
        let only_reads = arguments.command.name().to_ascii_lowercase().ends_with(b"_ro");
        if let Some(refusal) = flags.refuse_call(only_reads, &self.settings) {
            return Err(refusal);
        }
        self.note_script_keys(arguments.keys());
        let session = self.clients.session(connection);
        let slot = arguments.keys().next().map(key_slot);
        Ok(RunningScript {
            connection,
            version: self.version(),
            memory: self.scripts.memory,
            stacks: self.scripts.stacks,
            has_waited: false,
            code,
            arguments,
            only_reads: only_reads || flags.no_writes(),
            requires_single_slot: flags.requires_single_slot() && self.settings.cluster_enabled,
            slot,
            lacks_memory: data.exceeds_maxmemory() && !flags.allow_oom(),
            has_written: false,
            is_killed: false,
            is_busy: false,
            memory_before: data.keyspace().memory(),
            unpropagated: 0,
            began_ms: cx.clock.cached_ms,
            began_at_ms: cx.now_ms,
            clock: ScriptClock::default(),
            record: AnswerRecord::default(),
            #[cfg(not(target_family = "wasm"))]
            early_result: None,
            migrate_reply: None,
            session_flags: session.map_or_else(Default::default, |session| {
                (session.read_only, session.asking, session.database)
            }),
            stack: StackTicket::default(),
        })
    }

    /// Lends the Lua state to a script for one slice: until the script ends or has to wait.
    pub(crate) fn begin_script_slice(&mut self, script: &mut RunningScript) -> LuaState {
        self.swap_session_flags(script);
        std::mem::take(&mut self.scripts.lua)
    }

    /// Takes the Lua state back and lets the slice's virtual time pass. An unfinished script blocks its client.
    pub(crate) fn end_script_slice(
        &mut self,
        script: &mut RunningScript,
        lua: LuaState,
        is_finished: bool,
        data: &Data,
        cx: &mut Context<'_>,
    ) {
        (self.scripts.lua, self.scripts.protocol) = (lua, None);
        self.swap_session_flags(script);
        if is_finished {
            if !script.clock.is_instant() {
                cx.effects.push(Effect::Sleep { micros: script.clock.take_due_micros() });
            }
            return;
        }
        self.clients.block(script.connection, Blocked::Script);
        let threshold = self.settings.busy_reply_threshold;
        script.is_busy =
            threshold > 0 && script.clock.elapsed_virtual_ms() >= threshold && !data.migration().is_running();
        if script.is_busy {
            cx.effects.push(Effect::BusyScript { micros: script.clock.take_due_micros() });
        } else if !data.migration().is_running() {
            cx.effects.push(Effect::Sleep { micros: script.clock.take_due_micros() });
            cx.effects.push(Effect::ContinueScript);
        }
    }

    /// Keeps an unfinished script until its next slice.
    pub(crate) fn suspend_script(&mut self, script: RunningScript) {
        self.scripts.waiting = Some(Box::new(RunningScript { has_waited: true, ..script }));
    }

    /// Returns the suspended script for its next slice, with the reply of the MIGRATE that it has waited for, if any.
    pub(crate) fn take_suspended_script(&mut self, migrate_reply: Option<Reply>) -> Option<RunningScript> {
        self.scripts.waiting.take().map(|script| RunningScript { migrate_reply, ..*script })
    }

    /// Records a finished script's duration for INFO, the slow log and the latency monitor.
    pub(crate) fn record_script_duration(&mut self, script: &RunningScript, clock: Clock) {
        if script.clock.is_instant() {
            return;
        }
        let command = &script.arguments.command;
        let micros = script.clock.elapsed_micros();
        if !script.has_waited {
            // EVAL itself is still running, and records this as its own duration.
            self.slept_us = micros;
        } else if let Ok(declaration) = CommandTable::of(self.version()).look_up_name(command) {
            let sent = SentCommand { connection: script.connection, declaration, command };
            self.record_duration(sent, micros, clock);
        }
    }
}

/// One slice of a script, as the Lua interpreter sees it.
#[cfg_attr(target_family = "wasm", expect(dead_code, reason = "a web page runs no scripts"))]
pub(super) struct ScriptRun<'a> {
    pub(super) script: &'a mut RunningScript,
    pub(super) lua: &'a mut LuaState,
    /// Passes a request of the script to the node.
    pub(super) ask: &'a mut dyn FnMut(&mut RunningScript, &Request) -> Answer,
}

impl RunningScript {
    /// Runs Lua code until the script ends, or has to wait (`None`). `ask` answers its requests, such as `redis.call`.
    pub(crate) fn run_slice(
        &mut self,
        lua: &mut LuaState,
        ask: &mut dyn FnMut(&mut RunningScript, &Request) -> Answer,
    ) -> Option<Reply> {
        let step = if self.has_waited { run::resume } else { run::start };
        step(&mut ScriptRun { script: self, lua, ask })
    }
}
