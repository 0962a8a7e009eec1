//! COMMANDLOG of Valkey: the slow log, and the logs of large requests and large replies.
//!
//! Rules: DV-95.

use rcsim_protocol::{Command, Reply, RespVersion};

use super::monitoring::parse_entry_count;
use crate::command_table::flags::Flags;
use crate::context::Clock;
use crate::server::slow_log::{LoggedCall, SlowLog};
use crate::server::{SentCommand, Server};
use crate::text::arguments::ReplyResult;

pub(crate) const HELP: &[&str] = &[
    "COMMANDLOG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "GET <count> <type>",
    "    List the newest <count> entries of a log, or all with -1. <type> is slow, large-request or large-reply.",
    "    An entry has: ID, Unix time, microseconds or bytes, arguments, client address, client name.",
    "LEN <type>",
    "    Count the entries of a log.",
    "RESET <type>",
    "    Empty a log.",
];

impl Server {
    /// Adds a client's command to the logs of large requests and replies if it reaches their thresholds.
    pub(super) fn record_sizes(&mut self, sent: SentCommand<'_>, reply: Option<&Reply>, clock: Clock) {
        let SentCommand { connection, declaration, command } = sent;
        let is_exempt = declaration.flags.any(Flags::SKIP_SLOWLOG) || self.scripts.protocol().is_some();
        let Some(session) = self.clients.session(connection) else { return };
        if is_exempt {
            return;
        }
        let protocol = if session.protocol == 3 { RespVersion::Resp3 } else { RespVersion::Resp2 };
        // A queued command was received earlier, so Valkey does not count its size when EXEC runs it.
        let request_bytes = if self.is_in_exec_or_script() { 0 } else { command.resp_len() };
        let settings = &self.settings;
        let now_s = clock.cached_s();
        let record = |log: &mut SlowLog, bytes: u64, threshold: i64, most: i64| {
            if threshold >= 0 && bytes.cast_signed() >= threshold && most > 0 {
                let client = session.remote.to_string();
                let client_name = session.name.clone();
                log.add(LoggedCall { command, client, client_name, at_s: now_s, amount: bytes }, most);
            }
        };
        record(
            &mut self.large_requests,
            request_bytes,
            settings.commandlog_request_larger_than,
            settings.commandlog_large_request_max_len,
        );
        record(
            &mut self.large_replies,
            reply.map_or(0, |reply| reply.resp_len(protocol)),
            settings.commandlog_reply_larger_than,
            settings.commandlog_large_reply_max_len,
        );
    }

    pub(crate) fn commandlog_get(&mut self, command: &Command) -> ReplyResult {
        let count = parse_entry_count(command, 2)?;
        Ok(self.find_command_log(command, 3)?.show(count))
    }

    pub(crate) fn commandlog_len(&mut self, command: &Command) -> ReplyResult {
        Ok(Reply::Integer(self.find_command_log(command, 2)?.len() as i64))
    }

    pub(crate) fn commandlog_reset(&mut self, command: &Command) -> ReplyResult {
        self.find_command_log(command, 2)?.clear();
        Ok(Reply::ok())
    }

    /// The log that the argument at `index` names.
    fn find_command_log(&mut self, command: &Command, index: usize) -> Result<&mut SlowLog, Reply> {
        match () {
            () if command.is(index, "slow") => Ok(&mut self.slow_log),
            () if command.is(index, "large-request") => Ok(&mut self.large_requests),
            () if command.is(index, "large-reply") => Ok(&mut self.large_replies),
            () => Err(Reply::err("type should be one of the following: slow, large-request, large-reply")),
        }
    }
}
