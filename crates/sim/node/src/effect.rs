//! A node's effects: the I/O that a real server process would perform, in order.

use std::net::SocketAddr;
use std::sync::Arc;

use rcsim_observe::reason::ExitCause;
use rcsim_observe::{Event, KeyWrite, Reconfiguration};
use rcsim_protocol::bulk::Weight;
use rcsim_protocol::bus::Message;
use rcsim_protocol::{Command, Reply, Settings, Slot};

use crate::cluster::link::LinkId;
use crate::data::disk::DiskRequest;
use crate::data::migration::exchange::{Exchange, TargetId};
use crate::data::replication::{Feed, StreamChunk};
use crate::data::slot_channel::SlotConnectionId;
use crate::drafts::Drafts;
use crate::input::ConnectionId;

/// An action that a node asks its environment to perform.
#[derive(Clone, Debug)]
pub enum Effect {
    /// Open a link to a peer's bus port.
    Connect(LinkId, SocketAddr),
    /// Close a bus link in both directions. Unsent messages are lost (LK-7).
    Close(LinkId),
    /// Send a message on a bus link. If the link is still connecting, the message is queued (LK-4).
    Send(LinkId, Arc<Message>),
    /// Open the replication link to the master's client port. Any earlier replication link is already closed.
    ConnectMaster(SocketAddr),
    /// Close the connection to the master.
    CloseMaster,
    /// Send a command to the master.
    SendMaster(Command),
    /// Send MIGRATE's commands to another node, and block the process. Later effects and inputs must wait until
    /// [`Input::Exchanged`](crate::Input::Exchanged) is handled.
    Exchange(Exchange),
    /// Close a cached MIGRATE connection.
    CloseTarget(TargetId),
    /// Output on the connection of an atomic slot migration that this node has opened.
    SlotConnection(SlotConnectionId, SlotConnectionOutput),
    /// Output for a client connection; replicas connect as clients too.
    Client(ConnectionId, ClientOutput),
    /// A disk request, answered by [`Input::Disk`](crate::Input::Disk). If the process waits for it, later effects and
    /// inputs must wait until the answer is handled.
    Disk(DiskRequest),
    /// Block the process while it works on bulk. Later effects and inputs must wait.
    Bulk(BulkTask, Weight),
    /// Kill the forked child process.
    KillChild,
    /// Fork a child. The process is blocked for a time that grows with its memory; later effects and inputs must wait.
    Fork {
        /// Memory in use, in bytes.
        memory: u64,
    },
    /// Block the process for a time. Later effects and inputs must wait.
    Sleep {
        /// The duration in microseconds.
        micros: u64,
    },
    /// Deliver [`Input::Script`](crate::Input::Script) before any other input, to resume a script after the preceding
    /// [`Effect::Sleep`].
    ContinueScript,
    /// Deliver [`Input::Script`](crate::Input::Script) after this time; until then the node answers BUSY.
    /// [`Node::busy_script_client`](crate::Node::busy_script_client) lists the inputs that must wait.
    BusyScript {
        /// The time in microseconds.
        micros: u64,
    },
    /// CONFIG SET has changed this directive, which has no effect in a simulation.
    SettingWithoutEffect(&'static str),
    /// Let the forked child produce part of a snapshot. [`Input::Child`](crate::Input::Child) reports when it is done.
    Child {
        /// The number of the forked child.
        child: u32,
        /// The size of the snapshot part that the child produces.
        work: Work,
    },
    /// Load a data set. [`Input::Loaded`](crate::Input::Loaded) reports when it is done; meanwhile the node accepts
    /// inputs (LP-9).
    Load {
        /// The number of this load, which `Input::Loaded` repeats.
        load: u32,
        /// The size of the data set.
        work: Work,
        /// The number of old keys that were deleted before loading.
        old_keys: u64,
    },
    /// The checkers have to know of this command.
    Reconfiguration(Reconfiguration),
    /// CONFIG REWRITE: redis.conf has these settings now, and the next process starts with them.
    ConfigRewritten(Box<Settings>),
    /// CONFIG SET port: the process accepts clients at another port. Its connections and its bus port stay (DV-107).
    MoveClientPort {
        /// The port to close.
        from: u16,
        /// The port to open.
        to: u16,
    },
    /// An event that records a decision or a refusal, for checkers and reports.
    Event(Event),
    /// A client whose writes are recorded has changed a key.
    KeyWritten(ConnectionId, Box<WrittenKey>),
    /// The process ends.
    Exit(ExitCause),
}

/// A change of a key, with a digest that shows whether the value is new.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrittenKey {
    /// The change.
    pub write: KeyWrite,
    /// A digest of the new value without its TTL; 0 if the key is gone.
    pub value_digest: u64,
}

/// Output on a connection that this node opens to another master for an atomic slot migration.
#[derive(Clone, Debug)]
pub enum SlotConnectionOutput {
    /// Connect to the other master's client port.
    Connect(SocketAddr),
    /// Send a command that expects a reply.
    Command(Command),
    /// Send keys and control commands, which get no reply.
    Stream(Arc<StreamChunk>),
    /// Close the connection, if it is still open.
    Close,
}

/// Output on a client connection.
#[derive(Clone, Debug)]
pub enum ClientOutput {
    /// The answer to a command.
    Reply(Reply),
    /// Snapshot data or replication stream for a replica.
    Feed(Feed),
    /// Deliver [`ClientInput::Writable`](crate::ClientInput::Writable) when the socket can take more data.
    TellWhenWritable,
    /// Close the connection.
    Close,
}

/// The size of a snapshot or a part of it, from which the time to save or load it is computed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Work {
    /// The size in bytes.
    pub bytes: u64,
    /// The number of keys.
    pub keys: u64,
}

/// What the main thread does with [bulk](rcsim_protocol::bulk).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BulkTask {
    /// Serialises it for MIGRATE. With the slot and the memory of its largest big key.
    Dump(Option<(Slot, u64)>),
    /// Runs the RESTORE of a MIGRATE, with the same.
    Restore(Option<(Slot, u64)>),
    /// Writes it to the disk, as a part of its master's snapshot.
    Store,
    /// Loads it straight from a socket.
    Load,
    /// Frees its memory after a MIGRATE.
    Free,
    /// Frees a part of the old data before a full sync.
    Flush,
    /// Frees it for FLUSHALL, FLUSHDB or CLUSTER FLUSHSLOT.
    FlushCommand,
    /// Frees it because a replica becomes an empty master.
    Reset,
    /// Has a background thread free it. A real server keeps the client waiting meanwhile, and the model does not (DV-135).
    AwaitedFlush,
    /// Deletes it because its slots are not this node's. The model takes no time for that.
    Discard,
}

/// The effects of one input.
///
/// Socket writes wait in an outbox and come last, because Redis writes to sockets only after `beforeSleep` has saved
/// nodes.conf. That makes a vote durable before it is sent (LP-3, LP-4); LP-10 is the exception.
#[derive(Clone, Debug, Default)]
pub struct Effects {
    done: Vec<Effect>,
    outbox: Vec<Effect>,
    pub(crate) drafts: Drafts,
}

impl Effects {
    /// An empty list.
    pub fn new() -> Effects {
        Effects::default()
    }

    /// Takes the effects out, in order.
    pub fn drain(&mut self) -> std::vec::Drain<'_, Effect> {
        debug_assert!(self.outbox.is_empty(), "what waits for the end of a turn stays with its node");
        self.done.drain(..)
    }

    /// Moves the list of effects out, so that the caller can run other nodes while it applies them.
    #[inline]
    pub fn lend(&mut self) -> Vec<Effect> {
        debug_assert!(self.outbox.is_empty(), "what waits for the end of a turn stays with its node");
        std::mem::take(&mut self.done)
    }

    /// Takes back the emptied list from [`Effects::lend`], to reuse its allocation.
    #[inline]
    pub fn give_back(&mut self, emptied: Vec<Effect>) {
        self.done = emptied;
    }

    /// Removes and returns the effect if there is exactly one, as after most inputs.
    #[inline]
    pub fn take_only(&mut self) -> Option<Effect> {
        if self.done.len() == 1 { self.done.pop() } else { None }
    }

    /// The effects so far, in order.
    #[inline]
    pub fn as_slice(&self) -> &[Effect] {
        &self.done
    }

    /// Adds an effect that happens at once.
    pub(crate) fn push(&mut self, effect: Effect) {
        self.done.push(effect);
    }

    /// Adds a socket write to the outbox, where it waits until the end of the turn.
    #[inline(always)]
    pub(crate) fn post(&mut self, effect: Effect) {
        self.outbox.push(effect);
    }

    /// Releases all socket writes in the outbox; returns whether there were any.
    #[inline(always)]
    pub(crate) fn flush(&mut self) -> bool {
        let any = !self.outbox.is_empty();
        move_all(&mut self.outbox, &mut self.done);
        any
    }

    /// Moves the outbox to the end of `kept`, for a turn that continues later.
    #[inline(always)]
    pub(crate) fn move_outbox(&mut self, kept: &mut Vec<Effect>) {
        move_all(&mut self.outbox, kept);
    }

    /// Releases the messages in the outbox whose bus link is writable.
    pub(crate) fn flush_links(&mut self, is_writable: &dyn Fn(LinkId) -> bool) {
        let leaves = |effect: &mut Effect| matches!(effect, Effect::Send(link, _) if is_writable(*link));
        self.done.extend(self.outbox.extract_if(.., leaves));
    }

    /// Discards the bus messages in the outbox.
    pub(crate) fn discard_bus_messages(&mut self) {
        self.outbox.retain(|effect| !matches!(effect, Effect::Send(..)));
    }

    /// Puts the writes in `kept` back at the front of the outbox.
    #[cold]
    pub(crate) fn restore_outbox(&mut self, kept: &mut Vec<Effect>) {
        kept.append(&mut self.outbox);
        std::mem::swap(&mut self.outbox, kept);
    }

    /// Opens a replication link, and discards the unsent commands for the previous master.
    pub(crate) fn connect_master(&mut self, address: SocketAddr) {
        self.outbox.retain(|effect| !matches!(effect, Effect::SendMaster(_)));
        self.push(Effect::ConnectMaster(address));
    }

    /// Discards a client's unsent replies, because its connection is closed at once.
    pub(crate) fn discard_replies(&mut self, client: ConnectionId) {
        self.outbox
            .retain(|effect| !matches!(effect, Effect::Client(to, ClientOutput::Reply(_)) if *to == client));
    }

    /// Discards the unsent messages of a bus link that is closed (LK-7).
    pub(crate) fn discard(&mut self, link: LinkId) {
        self.outbox.retain(|effect| !matches!(effect, Effect::Send(to, _) if *to == link));
    }
}

/// Moves all effects to the end of another list. Usually one list is empty, so nothing is copied.
#[inline(always)]
fn move_all(from: &mut Vec<Effect>, to: &mut Vec<Effect>) {
    match (from.is_empty(), to.is_empty()) {
        (true, _) => {}
        (false, true) => std::mem::swap(from, to),
        (false, false) => append(from, to),
    }
}

#[cold]
fn append(from: &mut Vec<Effect>, to: &mut Vec<Effect>) {
    to.append(from);
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU32;

    use rcsim_protocol::bus::{Body, Header};
    use rcsim_protocol::{AddressIx, Epoch, NodeFlags, NodeIx, Offset, SlotSet};

    use super::*;

    fn message() -> Arc<Message> {
        let header = Header {
            sender: NodeIx(0),
            address: AddressIx::BLANK,
            current_epoch: Epoch::ZERO,
            config_epoch: Epoch::ZERO,
            offset: Offset::ZERO,
            slots: SlotSet::default(),
            master: None,
            flags: NodeFlags::MASTER,
            cluster_failed: false,
            paused: false,
            force_ack: false,
            extensions: false,
            is_short: false,
        };
        Arc::new(Message { header, body: Body::MfStart })
    }

    #[test]
    fn what_was_written_for_one_master_does_not_go_to_the_next() {
        let mut effects = Effects::new();
        let address = SocketAddr::from(([10, 0, 0, 1], 6379));
        effects.post(Effect::SendMaster(Command::new(["PING"])));
        effects.connect_master(address);
        effects.flush();
        assert!(matches!(effects.as_slice(), [Effect::ConnectMaster(to)] if *to == address));
    }

    #[test]
    fn lk_7_what_a_cut_turn_kept_for_a_link_is_lost_with_it_too() {
        let closed = LinkId { slot: 1, generation: NonZeroU32::MIN };
        let open = LinkId { slot: 2, generation: NonZeroU32::MIN };
        let mut effects = Effects::new();
        effects.post(Effect::Send(closed, message()));
        effects.post(Effect::Send(open, message()));
        // The turn is interrupted by a disk wait, and closes a link after it resumes.
        let mut kept = Vec::new();
        effects.move_outbox(&mut kept);
        effects.restore_outbox(&mut kept);
        effects.post(Effect::Send(closed, message()));
        effects.discard(closed);
        effects.flush();
        let to: Vec<LinkId> = effects
            .as_slice()
            .iter()
            .filter_map(|effect| match effect {
                Effect::Send(link, _) => Some(*link),
                _ => None,
            })
            .collect();
        assert_eq!(to, [open]);
    }
}
