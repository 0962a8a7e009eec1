//! One client connection: matches each reply with its command.

use std::collections::VecDeque;

use rcsim_protocol::conversation::{Asked, Conversation, Paired, is_subscription};
use rcsim_protocol::resp::{CommandDecoder, CommandLimits, ReplyDecoder};
use rcsim_protocol::settings::RenamedCommands;
use rcsim_protocol::{Command, Reply};

use super::Progress;

#[derive(Clone, Debug, Default)]
pub(super) struct Connection {
    /// Whether the connection's writes appear in no client history.
    pub(super) is_recorded: bool,
    commands: CommandDecoder,
    replies: ReplyDecoder,
    arrived_bytes: u64,
    read_bytes: u64,
    /// The commands for [`Progress::AdministrationRead`], each with the number of bytes after which the server has read it.
    unread: VecDeque<(u64, Command)>,
    /// The administrative commands since a MULTI whose EXEC has not arrived.
    deferred: Option<Vec<Command>>,
    /// Each command has a flag for a recorded write.
    conversation: Conversation<bool>,
    /// The commands that the server has answered with QUEUED, with the same flag.
    queued: Vec<(Command, bool)>,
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
        // A server under test may push anything after these, so that no later pair could be trusted.
        self.is_streaming = self.is_streaming
            || is_subscription(&command)
            || command.is(0, "monitor")
            || !self.conversation.ask(&command, is_recorded_write);
        !self.is_streaming
    }

    fn note_administration(&mut self, command: &Command) {
        let is_silent_pause = self.is_streaming && command.is(0, "client") && command.is(1, "pause");
        if is_silent_pause || ["cluster", "debug", "shutdown"].iter().any(|name| command.is(0, name)) {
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
        if self.is_streaming && self.conversation.waiting().is_empty() {
            return 0;
        }
        let mut writes = 0;
        self.replies.feed(bytes);
        while let Ok(Some(reply)) = self.replies.decode() {
            if let Paired::Complete(Asked { command, note: is_write, .. }) = self.conversation.answer(&reply)
            {
                writes += usize::from(is_write);
                self.answer(command, is_write, &reply, &mut on_progress);
            }
        }
        writes
    }

    fn answer(
        &mut self,
        command: Command,
        is_recorded_write: bool,
        reply: &Reply,
        on_progress: &mut impl FnMut(Progress<'_>),
    ) {
        match reply {
            Reply::Simple(text) if text == "QUEUED" => self.queued.push((command, is_recorded_write)),
            Reply::Array(replies) if command.is(0, "exec") => {
                for ((command, is_recorded_write), reply) in self.queued.drain(..).zip(replies) {
                    on_progress(Progress::Answered { command: &command, reply, is_recorded_write });
                }
            }
            _ if ["exec", "discard", "reset"].iter().any(|name| command.is(0, name)) => self.queued.clear(),
            _ => on_progress(Progress::Answered { command: &command, reply, is_recorded_write }),
        }
    }

    /// The commands that the server may have executed without having answered them.
    pub(super) fn commands_in_progress(&self) -> impl Iterator<Item = &Command> {
        let has_read_all = self.read_bytes == self.arrived_bytes;
        let unanswered = self.conversation.waiting().iter().map(|asked| &asked.command);
        self.queued.iter().map(|(command, _)| command).chain(unanswered).filter(move |_| has_read_all)
    }

    /// The only command in progress, if it is a recorded write. Its reply is not recorded any more.
    pub(super) fn take_sole_write(&mut self) -> Option<Command> {
        let is_sole = self.commands_in_progress().count() == 1;
        let asked = self.conversation.waiting_mut().front_mut().filter(|asked| is_sole && asked.note)?;
        asked.note = false;
        Some(asked.command.clone())
    }

    pub(super) fn unanswered_writes(&self) -> usize {
        self.conversation.waiting().iter().filter(|asked| asked.note).count()
    }
}
