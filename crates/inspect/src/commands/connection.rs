//! One client connection: matches each reply with its command.

use std::collections::VecDeque;

use rcsim_protocol::resp::{CommandDecoder, CommandLimits, ReplyDecoder};
use rcsim_protocol::settings::RenamedCommands;
use rcsim_protocol::{Command, Reply};

use super::Progress;

/// After these commands the server no longer sends one reply for each command.
const STREAMING_COMMANDS: [&str; 6] = ["subscribe", "psubscribe", "ssubscribe", "monitor", "psync", "sync"];

#[derive(Clone, Debug, Default)]
pub(super) struct Connection {
    /// Whether its writes appear in no client history.
    pub(super) is_recorded: bool,
    commands: CommandDecoder,
    replies: ReplyDecoder,
    arrived_bytes: u64,
    read_bytes: u64,
    /// CLUSTER, DEBUG and SHUTDOWN commands, each with the number of bytes after which the server has read it.
    unread: VecDeque<(u64, Command)>,
    /// The CLUSTER, DEBUG and SHUTDOWN commands since a MULTI whose EXEC has not arrived.
    deferred: Option<Vec<Command>>,
    /// The unanswered commands, each with a flag for a recorded write.
    unanswered: VecDeque<(Command, bool)>,
    /// The commands that the server has answered with QUEUED.
    queued: Vec<Command>,
    /// Replies to later commands cannot be matched.
    is_streaming: bool,
}

impl Connection {
    pub(super) fn feed(&mut self, bytes: &[u8]) {
        self.arrived_bytes += bytes.len() as u64;
        self.commands.feed(bytes);
    }

    /// The next complete command. After a protocol error the server closes the connection, so no command follows.
    pub(super) fn decode(&mut self, renamed: &RenamedCommands) -> Option<Command> {
        let limits = CommandLimits { bulk: u64::from(u32::MAX), buffer: u64::MAX, authenticated: true };
        let command = self.commands.decode(&limits).ok()??;
        if renamed.is_empty() {
            return Some(command);
        }
        Some(renamed.with_usual_name(&command).unwrap_or_else(|| Command::new(["disabled"])))
    }

    /// Adds a decoded command; returns whether its reply will be seen.
    pub(super) fn enqueue(&mut self, command: Command, is_recorded_write: bool) -> bool {
        self.note_administration(&command);
        self.is_streaming |= starts_streaming(&command);
        if !self.is_streaming {
            self.unanswered.push_back((command, is_recorded_write));
        }
        !self.is_streaming
    }

    fn note_administration(&mut self, command: &Command) {
        if ["cluster", "debug", "shutdown"].iter().any(|name| command.is(0, name)) {
            match &mut self.deferred {
                Some(deferred) => deferred.push(command.clone()),
                None => self.unread.push_back((self.arrived_bytes, command.clone())),
            }
        } else if command.is(0, "multi") {
            self.deferred.get_or_insert_default();
        } else if command.is(0, "exec") {
            let deferred = self.deferred.take().into_iter().flatten();
            self.unread.extend(deferred.map(|command| (self.arrived_bytes, command)));
        } else if command.is(0, "discard") || command.is(0, "reset") {
            self.deferred = None;
        }
    }

    pub(super) fn read(&mut self, count: u64, mut on_progress: impl FnMut(Progress<'_>)) {
        self.read_bytes += count;
        while let Some((end, command)) = self.unread.front()
            && *end <= self.read_bytes
        {
            on_progress(Progress::AdministrationRead(command));
            self.unread.pop_front();
        }
    }

    /// Matches replies with their commands; returns the number of recorded writes among those commands.
    pub(super) fn send(&mut self, bytes: &[u8], mut on_progress: impl FnMut(Progress<'_>)) -> usize {
        if self.is_streaming && self.unanswered.is_empty() {
            return 0;
        }
        let mut writes = 0;
        self.replies.feed(bytes);
        while let Ok(Some(reply)) = self.replies.decode() {
            if !matches!(reply, Reply::Push(_))
                && let Some((command, is_write)) = self.unanswered.pop_front()
            {
                writes += usize::from(is_write);
                self.answer(command, &reply, &mut on_progress);
            }
        }
        writes
    }

    fn answer(&mut self, command: Command, reply: &Reply, on_progress: &mut impl FnMut(Progress<'_>)) {
        let is_recorded = self.is_recorded;
        match reply {
            Reply::Simple(text) if text == "QUEUED" => self.queued.push(command),
            Reply::Array(replies) if command.is(0, "exec") => {
                for (command, reply) in self.queued.drain(..).zip(replies) {
                    on_progress(Progress::Answered { command: &command, reply, is_recorded });
                }
            }
            _ if ["exec", "discard", "reset"].iter().any(|name| command.is(0, name)) => self.queued.clear(),
            _ => on_progress(Progress::Answered { command: &command, reply, is_recorded }),
        }
    }

    pub(super) fn unanswered_writes(&self) -> usize {
        self.unanswered.iter().filter(|(_, is_write)| *is_write).count()
    }
}

fn starts_streaming(command: &Command) -> bool {
    STREAMING_COMMANDS.iter().any(|name| command.is(0, name))
        || (command.is(0, "client") && command.is(1, "reply") && !command.is(2, "on"))
        || (command.is(0, "cluster") && command.is(1, "syncslots"))
}
