//! Finds the commands that concern the cluster protocol, on client connections and on the replication link.

use rcsim_protocol::Command;
use rcsim_protocol::conversation::{Asked, Conversation, Paired};
use rcsim_protocol::resp::{CommandDecoder, CommandLimits, ReplyDecoder};

use crate::lockstep::transcript::{ClientCommand, Event, Transcript};

const LIMITS: CommandLimits = CommandLimits { bulk: u32::MAX as u64, buffer: u64::MAX, authenticated: true };
const RECORDED: [&str; 5] = ["cluster", "config", "debug", "publish", "spublish"];

/// A client's connection.
#[derive(Debug, Default)]
pub(super) struct Client {
    commands: CommandDecoder,
    replies: ReplyDecoder,
    /// For each unanswered command, its index in the transcript if it is recorded.
    conversation: Conversation<Option<usize>>,
}

impl Client {
    pub(super) fn read(&mut self, bytes: &[u8], transcript: &mut Transcript, mut record: impl FnMut(Event)) {
        self.commands.feed(bytes);
        while let Ok(Some(command)) = self.commands.decode(&LIMITS) {
            let index = RECORDED.iter().any(|name| command.is(0, name)).then_some(transcript.commands.len());
            self.conversation.ask(&command, index);
            transcript.commands.extend(index.map(|_| ClientCommand { command, reply: None }));
            record(index.map_or(Event::OtherCommand, Event::Command));
        }
    }

    pub(super) fn write(&mut self, bytes: &[u8], transcript: &mut Transcript) {
        if self.conversation.is_unpaired() && self.conversation.waiting().is_empty() {
            return;
        }
        self.replies.feed(bytes);
        while let Ok(Some(reply)) = self.replies.decode() {
            if let Paired::Complete(Asked { note: Some(index), .. }) = self.conversation.answer(&reply) {
                transcript.commands[index].reply = Some((transcript.turns.len(), reply));
            }
        }
    }
}

/// The link to a master. Its bytes are searched, not parsed, because a snapshot precedes the commands.
#[derive(Debug, Default)]
pub(super) struct MasterLink {
    /// The end of the bytes so far, in which a command may have begun.
    tail: Vec<u8>,
}

impl MasterLink {
    /// A CLUSTER command from a master is shorter than this, in bytes.
    const LONGEST_COMMAND: usize = 256;

    pub(super) fn read(&mut self, bytes: &[u8], mut record: impl FnMut(Event)) {
        record(Event::OtherCommand);
        self.tail.extend_from_slice(bytes);
        while let Some(command) = self.take_cluster_command() {
            record(Event::MasterCommand(command));
        }
        self.tail.drain(..self.tail.len().saturating_sub(Self::LONGEST_COMMAND));
    }

    fn take_cluster_command(&mut self) -> Option<Command> {
        const NAME: &[u8] = b"\r\n$7\r\ncluster\r\n";
        let name = self.tail.windows(NAME.len()).position(|bytes| bytes.eq_ignore_ascii_case(NAME))?;
        let start = self.tail[..name].iter().rposition(|byte| *byte == b'*')?;
        let mut decoder = CommandDecoder::default();
        decoder.feed(&self.tail[start..]);
        let command = decoder.decode(&LIMITS).ok()??;
        self.tail.drain(..start + command.resp_len() as usize);
        Some(command)
    }
}
