//! The random choices of a real server, read from its transcript and given to the model.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use rcsim_node::view::View;
use rcsim_node::{Chance, IdPurpose, LinkId};
use rcsim_process_api::SocketId;
use rcsim_protocol::bus::Message;
use rcsim_protocol::{NodeFlags, NodeId, NodeIx, Registry, SharedSort};

use super::transcript::{State, Transcript, Turn};

/// The choices in the packets of a process. They are read ahead, because a packet is written after the turn that builds it.
#[derive(Debug, Default)]
pub(super) struct PacketChoices {
    /// For each link and each of its heartbeats, the randomly picked nodes.
    gossip: BTreeMap<SocketId, Vec<Vec<NodeIx>>>,
    /// The greatest secret that the server sent: its own, unless it had learned a smaller one before its first packet.
    secret: Option<NodeId>,
}

impl PacketChoices {
    pub(super) fn add(&mut self, socket: SocketId, message: &Message, registry: &Registry) {
        let Some(heartbeat) = message.heartbeat() else { return };
        let cards = heartbeat.gossip.iter().map(|entry| registry.card_of(entry.card));
        let picked = cards.filter(|card| !card.flags.any(NodeFlags::PFAIL)).map(|card| card.node);
        self.gossip.entry(socket).or_default().push(picked.collect());
        let secret = heartbeat.extensions.as_ref().and_then(|extensions| extensions.secret);
        self.secret = self.secret.max(secret);
    }
}

/// The facts about a run of the cluster cron that a transcript leaves open.
#[derive(Clone, Copy, Debug)]
pub(super) struct CronGuess {
    /// Its time, in Unix ms. The server cron may have been blocked before it, and the turn after it.
    pub at_ms: i64,
    /// The receiver of the random PING, if this run sends one. It cannot be told from nodes whose PING was due.
    pub pinged: Option<NodeId>,
}

impl CronGuess {
    /// The guesses that fit a turn: at least one, and the most likely first.
    pub(super) fn all(turn: &Turn, follows_loading: bool) -> Vec<CronGuess> {
        let first_ms = if follows_loading { turn.times_ms.first().copied() } else { None };
        let Some(tick_ms) = first_ms.or(turn.tick_ms()) else {
            return vec![CronGuess { at_ms: 0, pinged: None }];
        };
        let mut guesses = Vec::new();
        for &at_ms in turn.times_ms.iter().skip_while(|ms| **ms != tick_ms) {
            let now = at_ms.to_string();
            let mut rows: Vec<_> =
                turn.state.iter().flat_map(State::rows).filter(|row| row[4] == now).collect();
            // The node with the latest PONG is the least likely to have been due.
            rows.shared_sort_by(|one, other| other[5].cmp(one[5]));
            guesses.extend(rows.iter().map(|row| CronGuess { at_ms, pinged: row[0].parse().ok() }));
            guesses.push(CronGuess { at_ms, pinged: None });
        }
        guesses.shared_sort_by_key(|guess| guess.pinged.is_none());
        guesses
    }
}

/// The source of the model's random choices.
#[derive(Clone, Debug)]
pub(super) struct Choices<'a> {
    transcript: &'a Transcript,
    packets: &'a PacketChoices,
    /// The index of the current turn.
    pub turn: usize,
    /// The server's table order.
    pub order: Vec<NodeIx>,
    /// The node that the server's random PING went to in this turn, if that can have happened.
    pub pinged: Option<NodeIx>,
    /// The temporary IDs that the server has picked in this turn, each with its address as CLUSTER NODES shows it.
    pub handshakes: Vec<(String, NodeId)>,
    /// The nodes with their bus addresses, in table order, if the server has opened links in this turn.
    pub bus_addresses: Vec<(NodeIx, SocketAddr)>,
    /// For each link, its socket and the number of heartbeats that the model has built for it.
    pub heartbeats: BTreeMap<LinkId, (SocketId, usize)>,
    /// An explanation if the model cannot make a choice that the server has made.
    pub impossible: Option<String>,
    /// Selects one way to assign temporary IDs to the handshakes that one turn starts with one address. No table shows
    /// which of them came first. Each choice uses up a digit of this number.
    handshake_order: usize,
    /// The number of such ways so far.
    pub handshake_orders: usize,
    made_up_ids: u64,
}

impl<'a> Choices<'a> {
    pub(super) fn new(
        transcript: &'a Transcript,
        packets: &'a PacketChoices,
        handshake_order: usize,
    ) -> Choices<'a> {
        Choices {
            transcript,
            packets,
            turn: 0,
            order: Vec::new(),
            pinged: None,
            handshakes: Vec::new(),
            bus_addresses: Vec::new(),
            heartbeats: BTreeMap::new(),
            impossible: None,
            handshake_order,
            handshake_orders: 1,
            made_up_ids: 0,
        }
    }

    /// Pairs the links that the running cron has opened with the server's new sockets. Of several nodes with one address,
    /// the first in the table is dialled first.
    fn add_new_links(&mut self, table: &View) {
        let mut sockets = self.transcript.turns[self.turn].connects.clone();
        for (node, address) in &self.bus_addresses {
            if let Some(link) = table.outbound_link(*node).filter(|link| !self.heartbeats.contains_key(link))
                && let Some(position) = sockets.iter().position(|(_, to)| to == address)
            {
                self.heartbeats.insert(link, (sockets.remove(position).0, 0));
            }
        }
    }

    /// One of the temporary IDs that the server has picked for this address in this turn.
    fn take_handshake_id(&mut self, address: &str) -> Option<NodeId> {
        let positions: Vec<usize> =
            (0..self.handshakes.len()).filter(|position| self.handshakes[*position].0 == address).collect();
        let position = positions[self.handshake_order.checked_rem(positions.len())?];
        self.handshake_order /= positions.len();
        self.handshake_orders = self.handshake_orders.saturating_mul(positions.len());
        Some(self.handshakes.remove(position).1)
    }

    /// The server's own line in the first nodes.conf from this turn on.
    fn next_saved_line(&self) -> Option<&'a str> {
        let save = self.transcript.turns[self.turn..].iter().flat_map(|turn| turn.saves.last()).next()?;
        save.text.lines().find(|line| line.contains(" myself"))
    }
}

impl Chance for Choices<'_> {
    /// Only the shuffling of a new table asks for this, and the server's order replaces the result.
    fn below(&mut self, _: u32) -> u32 {
        0
    }

    /// Bits for an ID that the server has never shown.
    fn bits(&mut self) -> u64 {
        self.made_up_ids += 1;
        self.made_up_ids
    }

    fn pick_id(&mut self, purpose: IdPurpose) -> NodeId {
        let parse = |text: &str| text.get(..40)?.parse().ok();
        let shown = match purpose {
            IdPurpose::Myself => self.next_saved_line().and_then(parse),
            IdPurpose::Shard => {
                self.next_saved_line().and_then(|line| parse(line.split_once("shard-id=")?.1))
            }
            IdPurpose::Secret => self.packets.secret,
            IdPurpose::Handshake(address) => {
                self.take_handshake_id(&format!("{}:{}@{}", address.ip_text(), address.port, address.cport))
            }
        };
        shown.unwrap_or_else(|| NodeId::from_random(self.id_bits()))
    }

    fn pick_ping_candidate(&mut self, table: &View) -> NodeIx {
        self.pinged.filter(|node| table.knows(*node)).unwrap_or(table.me())
    }

    fn pick_gossip_candidates(&mut self, table: &View, link: LinkId, is_first: bool, nodes: &mut [u32]) {
        // The model never gossips about itself, so this pick is no entry.
        nodes.fill(table.me().0);
        if !self.heartbeats.contains_key(&link) {
            self.add_new_links(table);
        }
        let Some((socket, count)) = self.heartbeats.get(&link) else { return };
        if !is_first {
            return;
        }
        let picked = self.packets.gossip.get(socket).and_then(|heartbeats| heartbeats.get(*count));
        let known = picked.into_iter().flatten().filter(|node| table.knows(**node));
        nodes.iter_mut().zip(known).for_each(|(place, node)| *place = node.0);
        self.heartbeats.entry(link).and_modify(|(_, count)| *count += 1);
    }

    fn pick_election_jitter_ms(&mut self, fixed_ms: i64, bound_ms: u32) -> u32 {
        let log = &self.transcript.turns[self.turn].log;
        let logged =
            log.split_once("Start of election delayed for ").and_then(|(_, rest)| rest.split_once(' '));
        let delay_ms = logged.and_then(|(number, _)| number.parse::<i64>().ok());
        match delay_ms.map(|delay_ms| u32::try_from(delay_ms - fixed_ms)) {
            Some(Ok(jitter_ms)) if jitter_ms < bound_ms => return jitter_ms,
            // An election without delay has no random part.
            _ if delay_ms == Some(0) || log.contains("initiate the election immediately") => {}
            _ => {
                let server = delay_ms.map_or("none".to_owned(), |delay_ms| format!("one in {delay_ms} ms"));
                let last_ms = fixed_ms + i64::from(bound_ms) - 1;
                self.impossible = Some(format!(
                    "the model schedules an election in {fixed_ms} to {last_ms} ms, the server {server}"
                ));
            }
        }
        0
    }

    fn order_nodes(&mut self, nodes: &mut [NodeIx]) {
        nodes.shared_sort_by_key(|node| self.order.iter().position(|other| other == node));
    }
}
