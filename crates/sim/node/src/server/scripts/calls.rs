//! `redis.call`: the checks before a script's command runs, and the limits of a script. Rules: RD-17.

use rcsim_protocol::{Change, Command, Reply, RespVersion, key_slot};

use crate::command_table::flags::Flags;
use crate::command_table::{CommandTable, Declaration};
use crate::context::Context;
use crate::data::Data;
use crate::data::execution::Reach;
use crate::server::acl::denial::Denial;
use crate::server::scripts::requests::{Answer, Request};
use crate::server::scripts::running::RunningScript;
use crate::server::scripts::wording;
use crate::server::{LowerParts, SentCommand, Server};

/// The memory that a write uses in addition to its own bytes: the command, its event and its MONITOR lines.
const WRITE_OVERHEAD: u64 = 200;
/// The script of a simulated client ends after this much computation, so that a run ends in reasonable time.
const MAX_SECONDS: u64 = 20;

/// The next step for a request of a script.
pub(crate) enum RequestStep {
    /// The answer is complete: it comes from the replay record, or the script has to wait or to fail.
    Answered(Answer),
    /// The reply is known without running a command. It goes to [`RunningScript::record_reply`].
    Reply(Reply),
    /// This command has passed all checks and is to be run. Its reply goes to [`RunningScript::record_reply`].
    Run {
        declaration: &'static Declaration,
        command: Command,
        /// The targets to which its writes are propagated.
        reach: Reach,
        /// The time that the command sees, in ms.
        now_ms: i64,
    },
}

impl RunningScript {
    /// Records the reply to a request for a replay, and charges the request's time. A MIGRATE has no reply yet.
    pub(crate) fn record_reply(&mut self, request: &Request, reply: Reply, data: &Data) -> Answer {
        if data.migration().is_running() {
            return Answer::Wait;
        }
        let bytes = reply.resp_len(RespVersion::Resp2);
        self.record.add_reply(&reply);
        match request {
            Request::Run { command, .. } | Request::Check(command) if !command.is(0, "time") => {
                self.clock.count_command(command.resp_len() + bytes);
            }
            _ => self.clock.count_poll(),
        }
        Answer::Reply(reply)
    }
}

impl Server {
    /// Decides the next step for a request of a script. A replayed script is answered from its record.
    pub(crate) fn handle_script_request(
        &mut self,
        script: &mut RunningScript,
        request: &Request,
        parts: &LowerParts<'_>,
        cx: &Context<'_>,
    ) -> RequestStep {
        if let Some(reply) = script.record.replay(request) {
            return RequestStep::Answered(Answer::Reply(reply));
        }
        if let Some(reply) = script.migrate_reply.take() {
            return RequestStep::Reply(reply);
        }
        if let Some(failure) = self.find_fatal_script_error(script, parts.data) {
            return RequestStep::Answered(Answer::Fail(failure));
        }
        if self.is_time_slice_over(script) {
            return RequestStep::Answered(Answer::Wait);
        }
        RequestStep::Reply(match request {
            Request::Portions(batches) => {
                script.clock.count_instruction_batches(*batches);
                script.record.add_instruction_batch();
                return RequestStep::Answered(Answer::Reply(Reply::Null));
            }
            Request::Clock => Reply::Integer(script.clock.elapsed_micros().cast_signed()),
            Request::Check(command) => match self.look_up_script_command(command) {
                Ok((declaration, command)) => {
                    Reply::Boolean(self.check_script_acl(script, declaration, &command).is_none())
                }
                Err(error) => error,
            },
            Request::Run { command, protocol, reach } => {
                self.scripts.protocol = Some(*protocol);
                return self
                    .admit_script_command(script, command, *reach, parts, cx)
                    .unwrap_or_else(RequestStep::Reply);
            }
        })
    }

    fn is_time_slice_over(&self, script: &RunningScript) -> bool {
        let clock = &script.clock;
        let settings = &self.settings;
        if script.stacks.is_some() {
            return clock.is_time_slice_over();
        }
        // The node must become busy on time, and then answer the bus before others suspect it (CM-39).
        let busy_ms = Some(settings.busy_reply_threshold).filter(|ms| *ms > 0 && !script.is_busy);
        let longest_ms = if script.is_busy { settings.cluster_node_timeout / 3 } else { i64::MAX };
        clock.is_replayed_time_slice_over(busy_ms, longest_ms)
    }

    /// The error that ends the script now, if any.
    fn find_fatal_script_error(&self, script: &RunningScript, data: &Data) -> Option<String> {
        if script.is_killed {
            return Some(wording::KILLED.of(self.version()).replace('@', script.kind()));
        }
        let growth = data.keyspace().memory().saturating_sub(script.memory_before);
        if growth + script.unpropagated > script.memory.output() as u64 {
            return Some(format!(
                "rcsim ends a script whose writes take more than {} MiB",
                script.memory.output() >> 20
            ));
        }
        if script.record.is_full() {
            return Some("rcsim ends a script whose commands have returned more than 1 GiB".to_owned());
        }
        let is_endless =
            script.clock.worked_seconds() >= MAX_SECONDS && !self.is_real_client(script.connection);
        is_endless.then(|| format!("rcsim ends the script of a simulated client after {MAX_SECONDS} s"))
    }

    /// Runs all checks on the command of a `redis.call`, and counts its writes against the script's limits.
    fn admit_script_command(
        &mut self,
        script: &mut RunningScript,
        command: &Command,
        reach: Reach,
        parts: &LowerParts<'_>,
        cx: &Context<'_>,
    ) -> Result<RequestStep, Reply> {
        let (declaration, command) = self.look_up_script_command(command)?;
        let sent = SentCommand { connection: script.connection, declaration, command: &command };
        if let Some(error) = self.refuse_script_command(script, sent, parts, cx) {
            return Err(error);
        }
        script.has_written |= declaration.flags.any(Flags::WRITE);
        if declaration.flags.any(Flags::MAY_REPLICATE) {
            script.unpropagated += command.resp_len() + WRITE_OVERHEAD;
        }
        let now_ms = if declaration.name == "time" { self.script_time_ms(script, cx) } else { cx.now_ms };
        Ok(RequestStep::Run { declaration, command, reach, now_ms })
    }

    /// The time that TIME returns in a script. In later versions it is frozen until the node answers BUSY (CM-32).
    fn script_time_ms(&self, script: &RunningScript, cx: &Context<'_>) -> i64 {
        match self.version().has(Change::ScriptTimeIsFrozen) && !script.is_busy {
            true => script.began_at_ms,
            false => cx.now_ms + script.clock.ms_ahead_of_node_clock(),
        }
    }

    /// Returns a command's table row, and the command with any `rename-command` undone (CF-44).
    fn look_up_script_command(&self, command: &Command) -> Result<(&'static Declaration, Command), Reply> {
        let usual = self.settings.rename_command.with_usual_name(command);
        let usual = usual.ok_or_else(|| Reply::err(wording::UNKNOWN_COMMAND.of(self.version())))?;
        Ok((self.look_up_by_usual_name(&usual)?, usual))
    }

    fn look_up_by_usual_name(&self, command: &Command) -> Result<&'static Declaration, Reply> {
        let table = CommandTable::of(self.version());
        table.look_up(command).map_err(|error| {
            let said = match table.look_up_name(command) {
                Ok(_) => wording::WRONG_NUMBER,
                // Valkey 9.1 names the unknown subcommand.
                Err(_)
                    if self.version().has(Change::ScriptEnginesAreModules)
                        && table.find(command.name()).is_some() =>
                {
                    return error;
                }
                Err(_) => wording::UNKNOWN_COMMAND,
            };
            Reply::err(said.of(self.version()))
        })
    }

    /// Returns the ACL denial if the client's user may not run the command.
    fn check_script_acl(
        &self,
        script: &RunningScript,
        declaration: &Declaration,
        command: &Command,
    ) -> Option<Denial> {
        let session = self.clients.session(script.connection)?;
        self.acl.denial(session.user(), self.selection(session.database), declaration, command)
    }

    fn refuse_script_command(
        &mut self,
        script: &mut RunningScript,
        sent: SentCommand<'_>,
        parts: &LowerParts<'_>,
        cx: &Context<'_>,
    ) -> Option<Reply> {
        let SentCommand { declaration, command, .. } = sent;
        let may_wait = self.version().has(Change::ScriptsMayWait);
        if declaration.flags.any(Flags::NO_SCRIPT) {
            return Some(Reply::err(wording::NOT_ALLOWED.of(self.version())));
        }
        if let Some(denial) = self.check_script_acl(script, declaration, command) {
            self.log_acl_denial(sent, &denial, parts, cx);
            return Some(denial.reply_in_script());
        }
        if script.only_reads && declaration.flags.any(Flags::WRITE) {
            return Some(Reply::err("Write commands are not allowed from read-only scripts."));
        }
        if !may_wait
            && ["xread", "xreadgroup"].contains(&declaration.name)
            && command.words().take_while(|word| !word.eq_ignore_ascii_case(b"streams")).any(is_block)
        {
            let name = declaration.name;
            return Some(Reply::err(format_args!(
                "{name} command is not allowed with BLOCK option from scripts"
            )));
        }
        let lacks_memory = script.lacks_memory && !script.has_written;
        self.refuse_in_script(sent, lacks_memory, parts.data)
            .or_else(|| self.refuse_if_keys_not_local(script, sent, parts, cx))
    }

    /// Returns an error if this node does not serve a key, or if the key is in another slot than the script's.
    fn refuse_if_keys_not_local(
        &self,
        script: &mut RunningScript,
        sent: SentCommand<'_>,
        parts: &LowerParts<'_>,
        cx: &Context<'_>,
    ) -> Option<Reply> {
        let SentCommand { declaration, command, .. } = sent;
        if let Some(Reply::Error(told)) = self.redirect_for_inner_command(sent, parts, cx) {
            return Some(Reply::err(match &*told {
                "CLUSTERDOWN The cluster is down" => {
                    "Script attempted to execute a command while the cluster is down"
                }
                "CLUSTERDOWN The cluster is down and only accepts read commands" => {
                    "Script attempted to execute a write command while the cluster is down and readonly"
                }
                _ => "Script attempted to access a non local key in a cluster node",
            }));
        }
        let slot = key_slot(declaration.keys.of(command).next()?);
        let strays = script.requires_single_slot && *script.slot.get_or_insert(slot) != slot;
        strays.then(|| Reply::err("Script attempted to access keys that do not hash to the same slot"))
    }
}

fn is_block(word: &[u8]) -> bool {
    word.eq_ignore_ascii_case(b"block")
}
