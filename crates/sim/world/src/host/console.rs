//! The console of a host: `command` entries of the timeline reach the process directly, not over the network.
//!
//! A blocked process takes such a command when it continues, and the reply waits for the disk like any other (LP-4).

use rcsim_node::ConnectionId;
use rcsim_observe::Place;
use rcsim_protocol::{Command, Reply, Settings};

use super::{HostContext, Machine};
use crate::io::{CommandResult, Io, host_of};
use crate::servers::{Act, Transcript};

/// The IDs of console connections start here, far above the IDs of network connections.
const FIRST_CONSOLE_CONNECTION: u32 = 1 << 31;

/// The IDs of the console connections of liveness probes start here.
const FIRST_PROBE_CONNECTION: u32 = 3 << 30;

/// A console command that waits for its reply.
#[derive(Clone, Copy, Debug)]
pub(super) struct PendingCommand {
    /// Index of the timeline entry that sent the command.
    pub(super) entry: u32,
    pub(super) sent_ns: u64,
}

/// The connection ID for the console command with this serial number. Each command gets its own connection.
pub(super) fn console_connection(serial: u32) -> ConnectionId {
    ConnectionId(FIRST_CONSOLE_CONNECTION + serial)
}

pub(super) fn probe_connection(attempt: u32) -> ConnectionId {
    ConnectionId(FIRST_PROBE_CONNECTION + attempt)
}

#[inline]
pub(super) fn is_console_connection(connection: ConnectionId) -> bool {
    connection.0 >= FIRST_CONSOLE_CONNECTION
}

impl PendingCommand {
    /// Adds the command and its reply to the journal. `None` means that the node never answered.
    pub(super) fn report_result(self, reply: Option<Reply>, place: Place, io: &mut Io) {
        let node = io.directory.name(host_of(place)).to_owned();
        let result = CommandResult { entry: self.entry, node, at_ns: self.sent_ns, reply };
        match io.journal.awaited_results.iter_mut().find(|(entry, _)| *entry == self.entry) {
            Some((_, awaited)) => *awaited = Some(result),
            None => io.journal.command_results.push(result),
        }
    }
}

impl Machine {
    /// Takes the reply to this attempt of the liveness probe, if it has come.
    pub(crate) fn take_probe_reply(&mut self, attempt: u32) -> Option<Reply> {
        let (connection, reply) = *self.probe_reply.take()?;
        (connection == probe_connection(attempt)).then_some(reply)
    }

    /// Reports all console commands that still wait for a reply as unanswered.
    pub(crate) fn abandon_console_commands(&mut self, place: Place, io: &mut Io) {
        for (_, command) in std::mem::take(&mut self.console_commands) {
            command.report_result(None, place, io);
        }
    }
}

impl HostContext<'_> {
    /// Whether the next reply on a connection is that to an AUTH. Like redis-cli, its sender continues whatever
    /// that reply is.
    pub(super) fn skip_login_reply(&mut self, connection: ConnectionId) -> bool {
        let logins = &mut self.machine.probe_logins;
        logins.iter().position(|it| *it == connection).map(|index| logins.remove(index)).is_some()
    }

    /// Reports the reply to a console command. Returns `false` if the command was already answered.
    pub(super) fn answer_console(&mut self, connection: ConnectionId, reply: Reply) -> bool {
        if connection.0 >= FIRST_PROBE_CONNECTION {
            self.machine.probe_reply = Some(Box::new((connection, reply)));
            return true;
        }
        let Some(command) = self.machine.console_commands.remove(&connection) else { return false };
        if self.io.binaries.binary_of(self.place()).is_none() {
            self.transcribe(|_| Act::Reply(reply.clone()));
        }
        command.report_result(Some(reply), self.place(), self.io);
        true
    }

    /// Adds an output of this host's server to the transcript, if the run keeps one.
    pub(super) fn transcribe(&mut self, act: impl FnOnce(&mut Transcript) -> Act) {
        let place = self.place();
        let now = self.now();
        if let Some(transcript) = self.io.binaries.transcript_mut() {
            let act = act(transcript);
            transcript.add(place, now, act);
        }
    }

    /// Reports a console command as unanswered.
    pub(super) fn abandon_console_command(&mut self, connection: ConnectionId) {
        if let Some(command) = self.machine.console_commands.remove(&connection) {
            command.report_result(None, self.place(), self.io);
        }
    }
}

/// The AUTH for the default user. If that user is off or its password is hashed, the first other user with a known
/// password is taken.
pub(crate) fn login(settings: &Settings) -> Option<Command> {
    let users: Vec<Vec<&str>> = settings.user.0.iter().map(|line| line.split(' ').collect()).collect();
    let Some(default) = users.iter().find(|rules| rules[0] == "default") else {
        return (!settings.requirepass.is_empty()).then(|| Command::new(["AUTH", &settings.requirepass]));
    };
    if default.contains(&"on") && default.contains(&"nopass") {
        return None;
    }
    std::iter::once(default).chain(&users).filter(|rules| rules.contains(&"on")).find_map(|rules| {
        let password = rules.iter().rev().find_map(|rule| rule.strip_prefix('>'))?;
        Some(Command::new(["AUTH", rules[0], password]))
    })
}
