//! The MIGRATE commands of a server: the keys that it sends to the target, and the target's replies.

use std::collections::{BTreeMap, VecDeque};

use rcsim_binary::SocketId;
use rcsim_observe::Event;
use rcsim_observe::reason::MigrateStage;
use rcsim_protocol::resp::{CommandDecoder, CommandLimits, ReplyDecoder};
use rcsim_protocol::{Command, Reply, key_slot};

use crate::context::Context;

/// The index of the first option of MIGRATE.
const FIRST_OPTION: usize = 6;

#[derive(Clone, Debug, Default)]
pub(super) struct MigrateCommands {
    /// The number of unanswered MIGRATE commands on each client connection.
    unanswered: BTreeMap<SocketId, usize>,
    targets: BTreeMap<SocketId, Target>,
    /// The keys that unanswered commands have sent.
    keys: BTreeMap<Vec<u8>, Outcome>,
    /// A connection to a target has failed or ended while a command was unanswered.
    has_connection_failed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Unanswered,
    Accepted,
    Refused,
}

/// A connection that the server has opened to a target.
#[derive(Clone, Debug, Default)]
struct Target {
    commands: CommandDecoder,
    replies: ReplyDecoder,
    /// The key of each unanswered command; `None` for AUTH and SELECT.
    unanswered: VecDeque<Option<Vec<u8>>>,
}

impl MigrateCommands {
    /// Notes a MIGRATE that has arrived on a client connection.
    pub(super) fn expect(&mut self, client: SocketId) {
        *self.unanswered.entry(client).or_default() += 1;
    }

    /// Handles bytes that the server writes to a connection that it has opened.
    pub(super) fn send(&mut self, socket: SocketId, bytes: &[u8]) {
        if self.unanswered.is_empty() {
            return;
        }
        let target = self.targets.entry(socket).or_default();
        target.commands.feed(bytes);
        while let Ok(Some(command)) = target.commands.decode(&CommandLimits::default()) {
            let is_restore = command.is(0, "restore-asking") || command.is(0, "restore");
            let key = command.word(1).filter(|_| is_restore).map(<[u8]>::to_vec);
            self.keys.extend(key.clone().map(|key| (key, Outcome::Unanswered)));
            target.unanswered.push_back(key);
        }
    }

    pub(super) fn receive(&mut self, socket: SocketId, bytes: &[u8]) {
        let Some(target) = self.targets.get_mut(&socket) else { return };
        target.replies.feed(bytes);
        while let Ok(Some(reply)) = target.replies.decode() {
            if let Some(key) = target.unanswered.pop_front().flatten() {
                self.keys.insert(key, if reply.is_error() { Outcome::Refused } else { Outcome::Accepted });
            }
        }
    }

    /// Notes that a connection which the server has opened was refused, reset or closed by the other end.
    pub(super) fn note_connection_failure(&mut self) {
        self.has_connection_failed |= !self.unanswered.is_empty();
    }

    pub(super) fn close(&mut self, socket: SocketId) {
        self.targets.remove(&socket);
        self.unanswered.remove(&socket);
    }

    /// Reports the result of a MIGRATE that the server has answered (MG-5, MG-8).
    pub(super) fn report(
        &mut self,
        client: SocketId,
        command: &Command,
        reply: &Reply,
        cx: &mut Context<'_>,
    ) {
        self.unanswered.entry(client).and_modify(|count| *count -= 1);
        self.unanswered.retain(|_, count| *count > 0);
        let timed_out = !std::mem::take(&mut self.has_connection_failed);
        let keys = rcsim_node::keys_of(command).unwrap_or_default();
        let Some(slot) = keys.first().map(|key| key_slot(key)) else { return };
        let outcomes: Vec<Outcome> = keys.iter().filter_map(|key| self.keys.remove(*key)).collect();
        let count = |outcome| outcomes.iter().filter(|it| **it == outcome).count() as u32;
        let (sent, unanswered) = (outcomes.len() as u32, count(Outcome::Unanswered));
        if unanswered < sent {
            let left = if copies(command) { 0 } else { count(Outcome::Accepted) };
            cx.emit(Event::KeysMigrated { slot, left, stay: sent - left });
        }
        let stage = match reply {
            Reply::Error(text) if text.starts_with("IOERR") && text.contains("connecting") => {
                MigrateStage::Connect
            }
            Reply::Error(text) if text.starts_with("IOERR") && text.contains("writing") => {
                MigrateStage::Write
            }
            Reply::Error(text) if text.starts_with("IOERR") || unanswered > 0 => MigrateStage::Read,
            _ => return,
        };
        let unsure = if stage == MigrateStage::Read { unanswered } else { 0 };
        cx.emit(Event::MigrateFailed { slot, stage, timed_out, unsure });
    }
}

/// Whether a MIGRATE has the option COPY.
fn copies(command: &Command) -> bool {
    let options = (FIRST_OPTION..command.len()).take_while(|index| !command.is(*index, "keys"));
    options.into_iter().any(|index| command.is(index, "copy"))
}
