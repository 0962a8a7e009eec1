//! A script that has run for longer than `busy-reply-threshold`: BUSY, SCRIPT KILL and FUNCTION KILL.
//!
//! Rules: CM-39. The node reads its clients and the bus again, but its timer does not run.

use rcsim_protocol::{Command, Reply};

use super::running::{Code, RunningScript};
use super::wording;
use crate::input::ConnectionId;
use crate::server::Server;
use crate::text::arguments::ReplyResult;

impl RunningScript {
    /// `SCRIPT` or `FUNCTION`: the command whose KILL subcommand can stop this script.
    pub(super) fn kind(&self) -> &'static str {
        match self.code {
            Code::Script(_) => "SCRIPT",
            Code::Function(..) => "FUNCTION",
        }
    }
}

impl Server {
    /// Whether a script has run for so long that other clients get BUSY.
    #[inline]
    pub(crate) fn is_busy(&self) -> bool {
        self.scripts.waiting.as_ref().is_some_and(|script| script.is_busy)
    }

    /// The field `running_script` of FUNCTION STATS.
    pub(super) fn describe_running_function(&self) -> Reply {
        let Some(script) = &self.scripts.waiting else { return Reply::Null };
        let Code::Function(_, name) = &script.code else { return Reply::Null };
        Reply::Map(vec![
            (Reply::bulk("name"), Reply::bulk(name)),
            (
                Reply::bulk("command"),
                Reply::Array(script.arguments.command.words().map(Reply::bulk).collect()),
            ),
            (Reply::bulk("duration_ms"), Reply::Integer(script.clock.elapsed_virtual_ms())),
        ])
    }

    /// The client whose script makes the node answer BUSY.
    #[inline]
    pub(crate) fn busy_script_client(&self) -> Option<ConnectionId> {
        self.scripts.waiting.as_ref().filter(|script| script.is_busy).map(|script| script.connection)
    }

    /// The BUSY error for a command that arrives while a script is suspended; `None` if no script is.
    #[inline]
    pub(crate) fn busy_error(&self) -> Option<Reply> {
        let kind = self.scripts.waiting.as_ref()?.kind();
        let server = wording::BUSY_SERVER;
        Some(Reply::error(format!(
            "BUSY {} is busy running a script. You can only call {kind} KILL or SHUTDOWN NOSAVE.",
            server.of(self.version())
        )))
    }

    /// SCRIPT KILL and FUNCTION KILL.
    pub(crate) fn script_kill(&mut self, command: &Command) -> ReplyResult {
        let busy = self.busy_error();
        let (Some(script), Some(busy)) = (&mut self.scripts.waiting, busy) else {
            return Err(Reply::error("NOTBUSY No scripts in execution right now."));
        };
        if script.has_written {
            return Err(Reply::error(wording::UNKILLABLE));
        }
        if !command.is(0, script.kind()) {
            return Err(busy);
        }
        script.is_killed = true;
        Ok(Reply::ok())
    }
}
