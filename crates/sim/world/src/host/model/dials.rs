//! Opens the cluster bus links that one cron run asks for, in a burst if many peers are dead (CR-4).

use std::net::SocketAddr;

use rcsim_devices::{ConnId, Delivery, End};
use rcsim_node::{Effect, LinkId};

use super::ModelProcess;
use crate::host::{HostContext, ServerProcess};
use crate::io::{SocketUse, host_of};
use crate::payload::Payload;

/// With fewer dials to closed ports, each has its own latency and events. Fingerprints depend on this number.
const SMALLEST_BURST: usize = 16;

impl ModelProcess {
    /// Opens a link, and those of the effects that follow directly. Returns the next other effect.
    #[inline(never)]
    pub(super) fn open_links(
        &mut self,
        first: (LinkId, SocketAddr),
        effects: &mut impl Iterator<Item = Effect>,
        cx: &mut HostContext<'_>,
    ) -> Option<Effect> {
        let mut dials = Vec::with_capacity(1 + effects.size_hint().0);
        dials.push(first);
        let next = effects.find_map(|effect| match effect {
            Effect::Connect(link, to) => {
                dials.push((link, to));
                None
            }
            other => Some(other),
        });
        if dials.len() >= SMALLEST_BURST && !cx.io.real_hosts.are_admitted() {
            self.open_burst(&mut dials, cx);
        }
        for (link, to) in dials {
            // If no host has this address, the node closes the link after its timeout (CR-6.2).
            if let Some(conn) = cx.connect(to, SocketUse::Link(link)) {
                self.add_connecting_link(link, conn);
            }
        }
        next
    }

    /// Takes the dials to closed ports out and sends them together, if there are enough.
    fn open_burst(&mut self, dials: &mut Vec<(LinkId, SocketAddr)>, cx: &mut HostContext<'_>) {
        let host = host_of(cx.place());
        let ip = cx.own_ip();
        let mut burst = Vec::with_capacity(dials.len());
        let mut others = Vec::new();
        for &(link, to) in dials.iter() {
            match cx.io.addresses.route_connection(ip, to) {
                Some((target, port)) if cx.io.network.leads_to_closed_port(host, target, port) => {
                    burst.push((link, (target, port)))
                }
                _ => others.push((link, to)),
            }
        }
        if burst.len() >= SMALLEST_BURST {
            let conns = cx.io.network.connect_in_burst(host, burst.iter().map(|it| it.1), cx.schedule);
            for ((link, _), conn) in burst.into_iter().zip(conns) {
                cx.io.network.set_label(conn, End::Opener, SocketUse::Link(link).to_label());
                self.add_connecting_link(link, conn);
            }
            *dials = others;
        }
    }

    fn add_connecting_link(&mut self, link: LinkId, conn: ConnId) {
        self.sockets.set_link(link, conn, End::Opener);
        self.sockets.set_connecting(link, true);
    }

    /// An idle process reads all refusals of a burst in one turn.
    pub(in crate::host) fn receive_refusals(
        &mut self,
        refusals: Vec<Delivery<Payload>>,
        cx: &mut HostContext<'_>,
    ) {
        if !self.is_idle(cx) {
            return refusals.into_iter().for_each(|refusal| self.receive(refusal, cx));
        }
        let mut links = Vec::with_capacity(refusals.len());
        for refusal in &refusals {
            if let Some(SocketUse::Link(link)) = SocketUse::from_label(refusal.label) {
                self.remove_link(link);
                links.push(link);
            }
        }
        self.run_loop_iteration_for_input(cx, |node, out| node.handle_closed_links(&links, out));
    }
}
