//! The distinct states of the cluster protocol, and the remembered turns between them.
//!
//! Only this file runs the node's code. The first node that has a key stands for all nodes with that key.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use rcsim_node::boot::FormedTable;
use rcsim_node::stepwise::{KeyPart, StateKey, Stepwise, Timer, TurnInput, TurnOutput};
use rcsim_observe::reason::ExitCause;
use rcsim_observe::{Event, PeerView};
use rcsim_protocol::bus::{Body, Extensions, Header, Heartbeat, Message, Update};
use rcsim_protocol::{NodeIx, Registry};

use crate::setup::{FAILED_MASTER, Setup};
use crate::symmetry::{Hashes, Symmetry};

/// The index of a distinct state of one node's cluster protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ProtocolId(u32);

/// The index of a distinct message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct MessageId(u32);

/// An input of the cluster protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Input {
    Expire(Timer),
    Cron,
    /// The node learns that the failed master is FAIL.
    Fail,
    Receive {
        message: MessageId,
        has_queued_output: bool,
    },
    Heartbeat(NodeIx),
}

/// An effect of a turn.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Output {
    Send(NodeIx, MessageId),
    /// nodes.conf is written. Only a restart reads the file, so the state after a restart stands for its content.
    Save {
        restarted: ProtocolId,
        is_synced: bool,
    },
    Event(Event),
    Exit(ExitCause),
}

/// The result of an input.
#[derive(Debug, PartialEq)]
pub(crate) struct Turn {
    pub(crate) after: ProtocolId,
    pub(crate) outputs: Vec<Output>,
}

/// A state of one node's cluster protocol.
pub(crate) struct ProtocolState {
    pub(crate) node: Stepwise,
    /// The node table, by node index.
    pub(crate) table: Vec<PeerView>,
    pub(crate) hashes: Hashes,
}

impl ProtocolState {
    /// The node's record of itself.
    pub(crate) fn myself(&self) -> &PeerView {
        &self.table[self.node.me().index()]
    }
}

/// All states, messages and turns that the search has met.
pub(crate) struct Protocols {
    pub(crate) symmetry: Symmetry,
    registry: Registry,
    states: Vec<ProtocolState>,
    state_ids: BTreeMap<u128, ProtocolId>,
    messages: Vec<(Arc<Message>, Hashes)>,
    message_ids: BTreeMap<u128, MessageId>,
    /// The state after a restart, for each content of nodes.conf.
    files: BTreeMap<Vec<u8>, ProtocolId>,
    turns: BTreeMap<(ProtocolId, Input), Rc<Turn>>,
}

impl Protocols {
    /// Also returns, for each running node, its first state and its state after a restart from its first nodes.conf.
    pub(crate) fn new(setup: &Setup, uses_symmetry: bool) -> (Protocols, Vec<(ProtocolId, ProtocolId)>) {
        let mut registry = Registry::new();
        let members = setup.members(&mut registry);
        let mut protocols = Protocols {
            symmetry: Symmetry::new(setup, &members, uses_symmetry, &mut registry),
            registry,
            states: Vec::new(),
            state_ids: BTreeMap::new(),
            messages: Vec::new(),
            message_ids: BTreeMap::new(),
            files: BTreeMap::new(),
            turns: BTreeMap::new(),
        };
        let table = FormedTable::from(members);
        let settings = Arc::new(Setup::settings());
        let first = |me| {
            let settings = Arc::clone(&settings);
            let epoch = setup.first_epoch();
            let node =
                Stepwise::formed(&table, me, epoch, settings, setup.behaviour, &mut protocols.registry);
            let restarted = protocols.restart(&node, node.nodes_conf(&protocols.registry));
            (protocols.intern_state(node), restarted)
        };
        let first_states = setup.running_nodes().map(first).collect();
        (protocols, first_states)
    }

    pub(crate) fn state(&self, id: ProtocolId) -> &ProtocolState {
        &self.states[id.0 as usize]
    }

    pub(crate) fn message(&self, id: MessageId) -> &Message {
        &self.messages[id.0 as usize].0
    }

    pub(crate) fn message_hashes(&self, id: MessageId) -> &[u128] {
        &self.messages[id.0 as usize].1
    }

    /// The result of an input in a state. The node's code runs only the first time.
    pub(crate) fn turn(&mut self, state: ProtocolId, input: Input) -> Rc<Turn> {
        if let Some(turn) = self.turns.get(&(state, input)) {
            return Rc::clone(turn);
        }
        let turn = Rc::new(self.run(&mut self.state(state).node.clone(), input));
        self.turns.insert((state, input), Rc::clone(&turn));
        turn
    }

    /// Runs the node's code. Messages to the failed master are left out.
    pub(crate) fn run(&mut self, node: &mut Stepwise, input: Input) -> Turn {
        let registry = &mut self.registry;
        let effects = match input {
            Input::Expire(timer) => {
                node.expire(timer);
                Vec::new()
            }
            Input::Cron => node.run_turn(TurnInput::Cron, registry),
            Input::Fail => node.run_turn(TurnInput::Fail(FAILED_MASTER), registry),
            Input::Heartbeat(to) => node.run_turn(TurnInput::Heartbeat(to), registry),
            Input::Receive { message, has_queued_output } => {
                let message = &self.messages[message.0 as usize].0;
                node.run_turn(TurnInput::Message { message, has_queued_output }, registry)
            }
        };
        let output = |effect| match effect {
            TurnOutput::Send(FAILED_MASTER, _) => None,
            TurnOutput::Send(to, message) => Some(Output::Send(to, self.intern_message(message))),
            TurnOutput::Save { text, is_synced } => {
                Some(Output::Save { restarted: self.restart(node, text), is_synced })
            }
            // The key omits whether these were emitted before.
            TurnOutput::Event(Event::CannotFailover { .. } | Event::StateHeld { .. }) => None,
            TurnOutput::Event(event) => Some(Output::Event(event)),
            TurnOutput::Exit(why) => Some(Output::Exit(why)),
        };
        let outputs = effects.into_iter().filter_map(output).collect();
        Turn { after: self.intern_state(node.clone()), outputs }
    }

    /// The inputs that the search has given to a state.
    #[cfg(test)]
    pub(crate) fn inputs_of(&self, state: ProtocolId) -> Vec<Input> {
        let first = (state, Input::Expire(Timer::ElectionDelay));
        self.turns
            .range(first..)
            .map(|(key, _)| *key)
            .take_while(|key| key.0 == state)
            .map(|key| key.1)
            .collect()
    }

    fn restart(&mut self, node: &Stepwise, file: Vec<u8>) -> ProtocolId {
        if let Some(known) = self.files.get(&file) {
            return *known;
        }
        let restarted =
            node.restarted(&file, &mut self.registry).expect("a node can load its own nodes.conf");
        let id = self.intern_state(restarted);
        self.files.insert(file, id);
        id
    }

    fn intern_state(&mut self, node: Stepwise) -> ProtocolId {
        let key = node.key();
        *self.state_ids.entry(self.symmetry.hash(&key, 0)).or_insert_with(|| {
            self.states.push(ProtocolState { table: node.table(), node, hashes: self.symmetry.hashes(&key) });
            ProtocolId(self.states.len() as u32 - 1)
        })
    }

    fn intern_message(&mut self, message: Arc<Message>) -> MessageId {
        let key = message_key(&message);
        *self.message_ids.entry(self.symmetry.hash(&key, 0)).or_insert_with(|| {
            self.messages.push((message, self.symmetry.hashes(&key)));
            MessageId(self.messages.len() as u32 - 1)
        })
    }
}

/// The key of a message, with every field.
fn message_key(message: &Message) -> StateKey {
    let Header {
        sender,
        address,
        current_epoch,
        config_epoch,
        offset,
        slots,
        master,
        flags,
        cluster_failed,
        paused,
        force_ack,
        extensions,
        is_short,
    } = &message.header;
    let numbers = [message.kind() as i64, current_epoch.0 as i64, offset.0, i64::from(flags.0)];
    let bits = [cluster_failed, paused, force_ack, extensions, is_short].map(|bit| i64::from(*bit));
    let mut own: Vec<KeyPart> = numbers.into_iter().chain(bits).map(KeyPart::Number).collect();
    own.extend([KeyPart::Member(Some(*sender)), KeyPart::Member(*master), KeyPart::Address(*address)]);
    own.extend([KeyPart::ConfigEpoch(*config_epoch), KeyPart::Slots(slots.runs())]);
    match &message.body {
        Body::AuthRequest | Body::AuthAck => {}
        Body::AuthNack(refusal) => {
            own.extend([refusal.epoch.0 as i64, refusal.reason.into()].map(KeyPart::Number))
        }
        Body::Update(Update { node, config_epoch, slots }) => {
            own.extend([
                KeyPart::Member(Some(*node)),
                KeyPart::ConfigEpoch(*config_epoch),
                KeyPart::Slots(slots.runs()),
            ]);
        }
        Body::Pong(Heartbeat { gossip, hostname, extensions }) if gossip.is_empty() => {
            own.push(KeyPart::Text(format!("{hostname:?}")));
            if let Some(Extensions { shard, forgotten, secret, names }) = extensions.as_deref() {
                own.extend([KeyPart::Shard(*shard), KeyPart::Shard(*secret)]);
                own.push(KeyPart::Text(format!("{forgotten:?} {names:?}")));
            }
        }
        other => panic!("a node with a stopped clock has no reason to send {other:?}"),
    }
    StateKey { own, records: Vec::new() }
}
