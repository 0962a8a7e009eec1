//! The MIGRATE commands of a server: the keys that it sends to the target, and the target's replies.

use std::collections::{BTreeMap, VecDeque};

use litemap::LiteMap;
use rcsim_observe::Event;
use rcsim_observe::reason::MigrateStage;
use rcsim_process_api::SocketId;
use rcsim_protocol::resp::{CommandDecoder, CommandLimits, ReplyDecoder};
use rcsim_protocol::{Command, Reply, key_slot};

use crate::context::Context;

/// The index of the first option of MIGRATE.
const FIRST_OPTION: usize = 6;

#[derive(Clone, Debug, Default)]
pub(super) struct MigrateCommands {
    /// The MIGRATE commands that have arrived and are unanswered, in order.
    unanswered: Vec<Migrate>,
    targets: LiteMap<SocketId, Target>,
    /// The keys that the running command has sent. The server runs one MIGRATE at a time.
    keys: BTreeMap<Vec<u8>, KeyTransfer>,
    /// A connection to a target has failed or ended while a command was unanswered.
    has_connection_failed: bool,
}

#[derive(Clone, Debug)]
struct Migrate {
    client: SocketId,
    command: Command,
    /// The number of keys that were sent and that the target has not answered.
    unsure: u32,
}

/// What the target has answered to the RESTORE of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum KeyTransfer {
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
    unread_bytes: u64,
}

impl MigrateCommands {
    /// Notes a MIGRATE that has arrived on a client connection.
    pub(super) fn expect(&mut self, client: SocketId, command: &Command) {
        self.unanswered.push(Migrate { client, command: command.clone(), unsure: 0 });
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
            let key = if is_restore { command.word(1).map(<[u8]>::to_vec) } else { None };
            self.keys.extend(key.clone().map(|key| (key, KeyTransfer::Unanswered)));
            target.unanswered.push_back(key);
        }
    }

    pub(super) fn receive(&mut self, socket: SocketId, bytes: &[u8]) {
        let Some(target) = self.targets.get_mut(&socket) else { return };
        target.unread_bytes += bytes.len() as u64;
        target.replies.feed(bytes);
        while let Ok(Some(reply)) = target.replies.decode() {
            if let Some(key) = target.unanswered.pop_front().flatten() {
                self.keys
                    .insert(key, if reply.is_error() { KeyTransfer::Refused } else { KeyTransfer::Accepted });
            }
        }
    }

    /// Notes that a connection which the server has opened was refused, reset or closed by the other end.
    pub(super) fn note_connection_failure(&mut self) {
        self.has_connection_failed |= !self.unanswered.is_empty();
    }

    /// The server deletes the keys as soon as it has read the last reply, and may die before it answers its client.
    pub(super) fn read(&mut self, socket: SocketId, count: u64, cx: &mut Context<'_>) {
        let Some(target) = self.targets.get_mut(&socket) else { return };
        target.unread_bytes = target.unread_bytes.saturating_sub(count);
        if target.unread_bytes == 0 && target.unanswered.is_empty() {
            self.report_keys(cx);
        }
    }

    pub(super) fn close(&mut self, socket: SocketId, cx: &mut Context<'_>) {
        let target = self.targets.remove(&socket);
        if target.is_some_and(|target| target.unread_bytes > 0 || !target.unanswered.is_empty()) {
            self.report_keys(cx);
        }
        self.unanswered.retain(|migrate| migrate.client != socket);
    }

    /// Reports the keys of the running command, now that no further reply of the target counts (MG-5).
    fn report_keys(&mut self, cx: &mut Context<'_>) {
        let keys = std::mem::take(&mut self.keys);
        let Some(key) = keys.keys().next() else { return };
        let has_key = |migrate: &&mut Migrate| {
            (cx.command_keys.keys_of)(&migrate.command).is_some_and(|it| it.contains(&&key[..]))
        };
        let Some(migrate) = self.unanswered.iter_mut().find(has_key) else { return };
        let count = |outcome| keys.values().filter(|it| **it == outcome).count() as u32;
        migrate.unsure = count(KeyTransfer::Unanswered);
        let sent = keys.len() as u32;
        if migrate.unsure < sent {
            let left = if copies(&migrate.command) { 0 } else { count(KeyTransfer::Accepted) };
            cx.emit(Event::KeysMigrated { slot: key_slot(key), left, stay: sent - left });
        }
    }

    /// Reports the failure of a MIGRATE that the server has answered (MG-8).
    pub(super) fn report_reply(&mut self, client: SocketId, reply: &Reply, cx: &mut Context<'_>) {
        let Some(index) = self.unanswered.iter().position(|migrate| migrate.client == client) else { return };
        let Migrate { command, unsure, .. } = self.unanswered.remove(index);
        let timed_out = !std::mem::take(&mut self.has_connection_failed);
        let Some(slot) = (cx.command_keys.keys_of)(&command).and_then(|keys| Some(key_slot(keys.first()?)))
        else {
            return;
        };
        let stage = match reply {
            Reply::Error(text) if text.starts_with("IOERR") && text.contains("connecting") => {
                MigrateStage::Connect
            }
            Reply::Error(text) if text.starts_with("IOERR") && text.contains("writing") => {
                MigrateStage::Write
            }
            Reply::Error(text) if text.starts_with("IOERR") || unsure > 0 => MigrateStage::Read,
            _ => return,
        };
        let unsure = if stage == MigrateStage::Read { unsure } else { 0 };
        cx.emit(Event::MigrateFailed { slot, stage, timed_out, unsure });
    }
}

/// Whether a MIGRATE has the option COPY.
fn copies(command: &Command) -> bool {
    let options = (FIRST_OPTION..command.len()).take_while(|index| !command.is(*index, "keys"));
    options.into_iter().any(|index| command.is(index, "copy"))
}
