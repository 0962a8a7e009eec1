//! External clients: code outside the simulation that uses the cluster over simulated connections.
//!
//! An external client has a terminal as its host. It can do what a program can do, and what arrives for it is kept
//! until it is taken. It gets no access that an ordinary client lacks.

use std::net::IpAddr;

use rcsim_client::program::{ProgramEffect, ProgramInput};
use rcsim_devices::{Degradation, End, HostIx};
use rcsim_engine::{DurationSampler, Schedule, Span};
use rcsim_protocol::Command;

use crate::payload::Payload;
use crate::world::World;
use crate::world_event::WorldEvent;

/// A client outside the simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ExternalClient(pub(crate) usize);

impl World {
    /// Adds an external client, which occupies the terminal with this name. Programs that are typed there never
    /// start.
    pub fn add_external_client(&mut self, name: &str) -> ExternalClient {
        let terminal = self.terminal_of(name);
        self.terminals[terminal].external_client.get_or_insert_default();
        ExternalClient(terminal)
    }

    /// The same for a new name, at an address of its choice.
    pub fn add_external_client_at(&mut self, name: &str, ip: IpAddr) -> ExternalClient {
        let terminal = self.add_terminal(name, Some(ip));
        self.terminals[terminal].external_client.get_or_insert_default();
        ExternalClient(terminal)
    }

    /// Gives the paths between an external client and the nodes this latency instead of that of the scenario. Faults of
    /// these paths still apply.
    pub fn set_latency_of(&mut self, external_client: ExternalClient, latency: Span) {
        let nodes: Vec<HostIx> = self.hosts.iter().map(|host| host.ix).collect();
        let latency = Some(DurationSampler::Constant(latency));
        let near = Degradation { latency, ..Degradation::default() };
        self.network.degrade(&[self.terminals[external_client.0].ix], &nodes, near);
    }

    /// Executes a request of an external client: connect, send or close. The client chooses the numbers of its
    /// connections and must not use one twice.
    pub fn perform_for(
        &mut self,
        external_client: ExternalClient,
        effect: ProgramEffect,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        if let Some(input) = self.apply_program_effect(external_client.0, effect, schedule) {
            self.terminals[external_client.0].external_client.get_or_insert_default().push(input);
        }
    }

    /// Sends commands of an external client as one message.
    pub fn send_pipeline(
        &mut self,
        external_client: ExternalClient,
        connection: u32,
        commands: Vec<Command>,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        match self.terminals[external_client.0].conns.get(&connection) {
            Some(&conn) if commands.len() > 1 => {
                self.transmit(conn, End::Opener, Payload::Pipeline(commands.into()), schedule);
            }
            _ => commands.into_iter().for_each(|command| {
                self.perform_for(
                    external_client,
                    ProgramEffect::Send { conn: connection, command },
                    schedule,
                );
            }),
        }
    }

    /// Everything that arrived for the client since the last call.
    pub fn take_received(&mut self, external_client: ExternalClient) -> Vec<ProgramInput> {
        let unread = self.terminals[external_client.0].external_client.as_mut();
        // The list keeps its memory for the next replies.
        unread.filter(|unread| !unread.is_empty()).map(|unread| unread.split_off(0)).unwrap_or_default()
    }
}
