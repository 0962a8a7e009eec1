//! Compares the model's links, packets, saves and state with those of the server.

use std::net::{IpAddr, SocketAddr};

use rcsim_node::{DiskStep, Effect, LinkId};
use rcsim_process_api::SocketId;
use rcsim_protocol::bus::{Header, Message};

use super::{Link, Replay};
use crate::lockstep::transcript::{Save, State, Turn};
use crate::lockstep::{Stop, text};

impl Replay<'_> {
    /// Finds the counterpart of an effect of the model.
    pub(super) fn apply(&mut self, effect: Effect) -> Result<(), Stop> {
        let socket_of = |id| self.links.iter().find(|(_, link)| link.id == id).map(|(socket, _)| *socket);
        match effect {
            Effect::Connect(id, to) => {
                let position = self.connects.iter().position(|(_, address)| *address == to);
                let position = position
                    .ok_or_else(|| Stop::differs("links", format!("only the model connects to {to}")))?;
                let (socket, _) = self.connects.remove(position);
                self.add_link(socket, id, false);
            }
            Effect::Close(id) => {
                let socket = socket_of(id).expect("each link of the model has a socket");
                self.links.remove(&socket);
                let position = self.closes.iter().position(|closed| *closed == socket);
                self.closes
                    .remove(position.ok_or_else(|| {
                        Stop::differs("links", format!("only the model closes {socket:?}"))
                    })?);
            }
            Effect::Send(id, message) => {
                self.compare_packet(socket_of(id).expect("each link of the model has a socket"), &message)?;
            }
            Effect::Disk(request) => self.saves.push(save_of(&request.steps)),
            Effect::Event(event) => self.events.push(event),
            _ => {}
        }
        Ok(())
    }

    pub(super) fn add_link(&mut self, socket: SocketId, id: LinkId, is_connected: bool) {
        self.links
            .insert(socket, Link { id, packets: 0, heartbeats: 0, unwritten_since: None, is_connected });
        self.choices.heartbeats.retain(|other, _| other.slot != id.slot);
        self.choices.heartbeats.insert(id, (socket, 0));
    }

    /// Compares a packet that the model queues with the packet that the server has written in its place.
    fn compare_packet(&mut self, socket: SocketId, message: &Message) -> Result<(), Stop> {
        let link = self.links.get_mut(&socket).expect("the link exists");
        let written = self.server.sent.get(&socket).and_then(|messages| messages.get(link.packets));
        link.packets += 1;
        link.heartbeats += usize::from(message.heartbeat().is_some());
        // A heartbeat of a node that knows no third node picks no gossip, and must count all the same.
        self.choices.heartbeats.insert(link.id, (socket, link.heartbeats));
        let Some(written) = written else {
            link.unwritten_since.get_or_insert(self.choices.turn);
            return Ok(());
        };
        let written =
            written.as_ref().ok_or_else(|| Stop::differs("packets", "the model cannot read one".into()))?;
        self.counts.packets += 1;
        let with_offset = Header { offset: written.header.offset, ..message.header.clone() };
        if with_offset == written.header && message.body == written.body {
            return Ok(());
        }
        let [model, server] = [message, written].map(|message| text::packet_lines(message, &self.registry));
        self.compare_lines("packet", || format!("{} on {socket:?}", message.kind()), model, server)
    }

    pub(super) fn compare_turn(&mut self, turn: &Turn, index: usize) -> Result<(), Stop> {
        if let Some(state) = &turn.state {
            self.compare_state(state)?;
        }
        self.compare_saves(turn)?;
        if let Some((_, to)) = self.connects.first() {
            return Err(Stop::differs("links", format!("only the server connects to {to}")));
        }
        if let Some(socket) = self.closes.iter().find(|socket| self.links.contains_key(socket)) {
            return Err(Stop::differs("links", format!("only the server closes {socket:?}")));
        }
        for (socket, link) in &mut self.links {
            let next = self.server.transcript.sent.get(socket).and_then(|packets| packets.get(link.packets));
            if next.is_some_and(|packet| packet.turn <= index) {
                let kind = self.server.sent[socket][link.packets].as_ref().map(Message::kind);
                return Err(Stop::differs(
                    "packets",
                    format!("only the server sends {kind:?} on {socket:?}"),
                ));
            }
            // A server writes a queued packet in the first turn after the link has come up.
            match &mut link.unwritten_since {
                Some(since) if !link.is_connected => *since = index + 1,
                Some(since) if *since + 1 < index => {
                    return Err(Stop::differs("packets", format!("only the model sends one on {socket:?}")));
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn compare_state(&self, state: &State) -> Result<(), Stop> {
        let model = self.model.as_ref().expect("the model has booted");
        let table = state.table.lines().map(str::to_owned).collect();
        self.compare_lines("node table", String::new, model.node_lines(&self.registry), table)?;
        let resolve = |host: &str| host.parse::<IpAddr>().ok().or(self.registry.ip_of_name(host));
        let master =
            state.master.as_ref().and_then(|(host, port)| Some(SocketAddr::new(resolve(host)?, *port)));
        if model.master_address() == master {
            return Ok(());
        }
        let text =
            format!("the model replicates {:?}, the server {:?}", model.master_address(), state.master);
        Err(Stop::differs("replication", text))
    }

    fn compare_saves(&mut self, turn: &Turn) -> Result<(), Stop> {
        let describe = |saves: &[Save]| {
            let kinds: Vec<_> = saves
                .iter()
                .map(|save| if save.is_synced { "with fsync" } else { "without fsync" })
                .collect();
            format!("[{}]", kinds.join(", "))
        };
        if !self.saves.iter().map(|save| save.is_synced).eq(turn.saves.iter().map(|save| save.is_synced)) {
            let text =
                format!("the model saves {}, the server {}", describe(&self.saves), describe(&turn.saves));
            return Err(Stop::differs("nodes.conf", text));
        }
        self.counts.saves += self.saves.len() as u64;
        self.saves.iter().zip(&turn.saves).try_for_each(|(model, server)| {
            let [model, server] = [model, server].map(|save| save.text.lines().map(str::to_owned).collect());
            self.compare_lines("nodes.conf", String::new, model, server)
        })
    }

    pub(super) fn compare_lines(
        &self,
        subject: &'static str,
        title: impl FnOnce() -> String,
        model: Vec<String>,
        server: Vec<String>,
    ) -> Result<(), Stop> {
        text::difference(model, server, &self.registry)
            .map_or(Ok(()), |lines| Err(Stop::differs(subject, title() + &lines)))
    }
}

/// The write of nodes.conf that these steps of the model make.
fn save_of(steps: &[DiskStep]) -> Save {
    let content = steps.iter().find_map(|step| match step {
        DiskStep::WriteOver { content, .. } => Some(&content[..]),
        _ => None,
    });
    let text = String::from_utf8_lossy(content.unwrap_or_default()).into_owned();
    Save { at_ms: 0, text, is_synced: steps.iter().any(|step| matches!(step, DiskStep::Fsync { .. })) }
}
