//! Many connection requests that a host sends to closed ports at the same instant.
//!
//! Every node dials every dead peer ten times a second (CR-4). Such a burst has one latency for all its requests, and one
//! for all refusals, so it takes two events. Each packet still meets the ports and rules of its arrival; one that meets
//! anything new continues alone. See decision 010.

use rcsim_engine::{Schedule, Span};

use super::capture::TcpAction;
use super::connection::{ConnId, End, Phase};
use super::network_event::{Delivery, NetworkEvent, Signal};
use super::{Network, transit};
use crate::hosts::HostIx;

/// The connections of a burst, all with the same opener.
#[derive(Clone, Debug)]
pub struct Burst(Vec<ConnId>);

impl<P: Clone> Network<P> {
    /// Whether a request would meet nothing but the usual latency, in both directions, and a closed port.
    #[inline]
    pub fn leads_to_closed_port(&self, from: HostIx, to: HostIx, port: u16) -> bool {
        self.is_up(to)
            && !self.is_listening(to, port)
            && self.rules.only_latency(from, to).is_some()
            && self.rules.only_latency(to, from).is_some()
    }

    /// [`Network::connect`] for hosts and ports that all pass [`Network::leads_to_closed_port`].
    pub fn connect_in_burst<E: From<NetworkEvent<P>>>(
        &mut self,
        opener: HostIx,
        targets: impl Iterator<Item = (HostIx, u16)>,
        schedule: &mut Schedule<E>,
    ) -> Vec<ConnId> {
        let open = |(to, port)| self.connections.open(opener, to, port, [Phase::Connecting, Phase::Absent]);
        let conns: Vec<ConnId> = targets.map(open).collect();
        conns.iter().for_each(|conn| self.record(schedule.now(), *conn, End::Opener, || TcpAction::Syn));
        if let Some(latency) = self.burst_latency(&conns, End::Opener, schedule) {
            schedule.after(latency, NetworkEvent(Signal::Syns(Box::new(Burst(conns.clone())))).into());
        }
        conns
    }

    pub(super) fn syns_arrive<E: From<NetworkEvent<P>>>(
        &mut self,
        mut burst: Box<Burst>,
        schedule: &mut Schedule<E>,
    ) {
        burst.0.retain(|&conn| {
            let Some(it) = self.connections.get(conn) else { return false };
            let is_refused = self.leads_to_closed_port(it.host(End::Opener), it.host(End::Acceptor), it.port);
            match is_refused {
                true => self.record(schedule.now(), conn, End::Acceptor, || TcpAction::Reset),
                false => _ = self.syn_arrives(conn, 0, schedule),
            }
            is_refused
        });
        if let Some(latency) = self.burst_latency(&burst.0, End::Acceptor, schedule) {
            schedule.after(latency, NetworkEvent(Signal::Refusals(burst)).into());
        }
    }

    /// Handles the [`NetworkEvent::refusals`] that are due, in the place of [`Network::pass`].
    pub fn pass_refusals<E: From<NetworkEvent<P>>>(
        &mut self,
        burst: &Burst,
        schedule: &mut Schedule<E>,
    ) -> Vec<Delivery<P>> {
        let mut refusals = Vec::with_capacity(burst.0.len());
        refusals.extend(burst.0.iter().filter_map(|conn| self.syn_answer_arrives(*conn, 0, None, schedule)));
        refusals
    }

    /// The latency that the first packet would have alone.
    fn burst_latency<E>(&self, conns: &[ConnId], from: End, schedule: &Schedule<E>) -> Option<Span> {
        let (source, target) = self.hosts_of(*conns.first()?, from);
        let latency = self.rules.only_latency(source, target).expect("no rule affects the path");
        Some(latency.sample(self.latency.draw(transit::lane(source, target, from), schedule.now().0)))
    }
}
