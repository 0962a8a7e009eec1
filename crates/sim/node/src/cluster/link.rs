//! Cluster bus links: each pair of nodes has two, one opened by each side.
//!
//! My outbound link carries my PING, MEET, FAIL, UPDATE, vote requests, votes and broadcasts, and the peer's PONGs. The
//! inbound link carries the same messages from the peer, and my PONGs. Rules: LK-1 … LK-9.

use litemap::LiteMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::num::NonZeroU32;

use rcsim_observe::Event;
use rcsim_observe::reason::LinkDown;
use rcsim_protocol::{Change, NodeFlags, NodeIx};

use super::view::View;
use crate::cluster::{Cluster, DataView};
use crate::context::Context;
use crate::effect::Effect;

/// The ID of a bus link: an index into the node's link table, and a generation that detects stale IDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LinkId {
    /// The index in the link table; it is reused after the link closes.
    pub slot: u32,
    /// Counts the uses of this index, so that the ID of a closed link matches no later link.
    pub generation: NonZeroU32,
}

/// One bus link (LK-1). The struct is packed, because aligning `ctime` to eight bytes would enlarge every table entry.
#[derive(Clone, Copy, Debug)]
#[repr(C, packed(4))]
pub(crate) struct Link {
    pub(crate) ctime: i64,
    /// The peer at the other end; `None` on an inbound link until a known node sends on it (LK-5).
    pub(crate) node: Option<NodeIx>,
    pub(crate) inbound: bool,
    pub(crate) connected: bool,
    /// Whether any message on this link has announced support for extensions (DV-2).
    pub(crate) knows_extensions: bool,
    /// The peer's IP; 0.0.0.0 if it is unknown.
    remote: Ipv4Addr,
    /// My own IP; 0.0.0.0 until the link is connected.
    local: Ipv4Addr,
}

impl Link {
    /// The peer's IP according to the socket.
    pub(crate) fn remote(&self) -> Option<IpAddr> {
        known_ip(self.remote)
    }

    /// My own IP according to the socket (HS-10).
    pub(crate) fn local(&self) -> Option<IpAddr> {
        known_ip(self.local)
    }
}

/// All links of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Links {
    places: Vec<(NonZeroU32, Option<Link>)>,
    free: Vec<u32>,
    /// The bytes in each link's send buffer, by table index. Kept apart, because nearly all of them are empty.
    unsent: LiteMap<u32, u32>,
}

impl Links {
    pub(crate) fn get(&self, id: LinkId) -> Option<&Link> {
        match self.places.get(id.slot as usize) {
            Some((generation, link)) if *generation == id.generation => link.as_ref(),
            _ => None,
        }
    }

    pub(crate) fn get_mut(&mut self, id: LinkId) -> Option<&mut Link> {
        match self.places.get_mut(id.slot as usize) {
            Some((generation, link)) if *generation == id.generation => link.as_mut(),
            _ => None,
        }
    }

    /// Prefetches a link's record into the CPU cache.
    #[inline]
    pub(crate) fn prefetch(&self, id: LinkId) {
        prefetch_index::prefetch_index(&self.places, id.slot as usize);
    }

    /// Reserves capacity for this many additional links.
    pub(crate) fn reserve(&mut self, links: usize) {
        self.places.reserve_exact(links);
    }

    pub(crate) fn insert(&mut self, link: Link) -> LinkId {
        let slot = self.free.pop().unwrap_or_else(|| {
            self.places.push((NonZeroU32::MIN, None));
            self.places.len() as u32 - 1
        });
        let place = &mut self.places[slot as usize];
        place.1 = Some(link);
        LinkId { slot, generation: place.0 }
    }

    pub(crate) fn remove(&mut self, id: LinkId) -> Option<Link> {
        let place = self.places.get_mut(id.slot as usize)?;
        if place.0 != id.generation {
            return None;
        }
        let link = place.1.take()?;
        place.0 = place.0.checked_add(1).unwrap_or(NonZeroU32::MIN);
        self.free.push(id.slot);
        self.unsent.remove(&id.slot);
        Some(link)
    }

    /// Moves all links of the node `from` to the node `to`.
    pub(crate) fn rename(&mut self, from: NodeIx, to: NodeIx) {
        let links = self.places.iter_mut().filter_map(|(_, link)| link.as_mut());
        links.filter(|link| link.node == Some(from)).for_each(|link| link.node = Some(to));
    }

    /// The number of bytes in a link's send buffer.
    pub(crate) fn unsent(&self, id: LinkId) -> u32 {
        self.unsent.get(&id.slot).copied().unwrap_or(0)
    }

    /// All links with their IDs, in table order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (LinkId, &Link)> {
        self.places.iter().enumerate().filter_map(|(slot, (generation, link))| {
            Some((LinkId { slot: slot as u32, generation: *generation }, link.as_ref()?))
        })
    }

    pub(super) fn assert_bookkeeping(&self, view: &View) {
        let mut is_free = vec![false; self.places.len()];
        for &index in &self.free {
            assert!(!std::mem::replace(&mut is_free[index as usize], true), "link {index} is free twice");
        }
        assert!(self.unsent.keys().all(|index| !is_free[*index as usize]), "a closed link has unsent bytes");
        assert!(self.places.iter().map(|(_, link)| link.is_none()).eq(is_free), "the list of free links");
        let mut assigned = 0;
        for &node in view.order() {
            for (id, inbound) in [(view.outbound_link(node), false), (view.inbound_link(node), true)] {
                let Some(id) = id else { continue };
                assert_eq!(
                    self.get(id).map(|link| (link.node, link.inbound)),
                    Some((Some(node), inbound)),
                    "the peer of {id:?}"
                );
                assigned += 1;
            }
        }
        assert_eq!(
            self.iter().filter(|(_, link)| { link.node }.is_some()).count(),
            assigned,
            "the links with a peer"
        );
    }
}

impl Cluster {
    /// Accepts a link that a peer has opened, and returns its ID. `remote` and `local` are the socket's IPs (HS-4,
    /// HS-10).
    pub(crate) fn accept_link(&mut self, remote: IpAddr, local: IpAddr, now_ms: i64) -> LinkId {
        self.links.insert(Link {
            ctime: now_ms,
            node: None,
            inbound: true,
            connected: true,
            knows_extensions: false,
            remote: ipv4(remote),
            local: ipv4(local),
        })
    }

    /// Records the number of bytes in a link's send buffer. The cron compares it with the limit (LK-9).
    pub(crate) fn note_unsent(&mut self, link: LinkId, bytes: u64) {
        let links = &mut self.links;
        if links.get(link).is_some() {
            links.unsent.remove(&link.slot);
            if bytes > 0 {
                links.unsent.insert(link.slot, u32::try_from(bytes).unwrap_or(u32::MAX));
            }
        }
    }

    /// The memory of the messages in all send buffers, in bytes (LK-9). Nearly all of them are broadcasts, so where links
    /// share their messages, the longest queue holds those of the others (DV-134).
    pub(crate) fn link_memory(&self) -> u64 {
        let queues = self.links.unsent.values().copied().map(u64::from);
        if self.has(Change::LinksShareMessages) { queues.max().unwrap_or(0) } else { queues.sum() }
    }

    /// Opens the outbound link to a node (CR-3). Messages can be queued on the link while it connects (LK-4).
    pub(super) fn open_link(&mut self, node: NodeIx, cx: &mut Context<'_>) {
        let address = cx.registry.address_of(self.view.address(node));
        let Some(ip) = address.ip.and_then(|host| cx.registry.resolve(host)) else {
            // The address cannot be resolved. Pretend that a PING was sent, so that the node times out (CR-3).
            if self.view.peer(node).ping_sent() == 0 {
                self.view.set_ping_sent(node, cx.now_ms);
            }
            return;
        };
        let id = self.links.insert(Link {
            ctime: cx.now_ms,
            node: Some(node),
            inbound: false,
            connected: false,
            knows_extensions: false,
            remote: ipv4(ip),
            local: Ipv4Addr::UNSPECIFIED,
        });
        self.view.set_link(node, Some(id));
        cx.effects.push(Effect::Connect(id, SocketAddr::new(ip, address.cport)));
    }

    /// Handles a successful connect: sends the first MEET or PING on the link (HS-2, CR-13).
    pub(crate) fn link_connected(
        &mut self,
        id: LinkId,
        local: IpAddr,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        let Some(link) = self.links.get_mut(id) else { return };
        link.connected = true;
        link.local = ipv4(local);
        let Some(node) = link.node.filter(|node| self.view.knows(*node)) else { return };
        let pending = self.view.peer(node).ping_sent();
        let meet = self.view.flags(node).any(NodeFlags::MEET);
        self.send_ping_or_meet(node, id, meet, data, cx);
        if pending != 0 {
            self.view.set_ping_sent(node, pending);
        }
        // Later versions keep the MEET flag, and repeat the MEET on each new link until it is answered (DV-9).
        if !self.has(Change::MeetIsRepeated) {
            self.view.set_flags(node, NodeFlags::MEET, false);
        }
        cx.emit(Event::LinkUp { peer: node });
    }

    /// Removes a link that has failed or that the peer has closed.
    pub(crate) fn link_lost(&mut self, id: LinkId, cx: &mut Context<'_>) {
        let Some(link) = self.links.get(id) else { return };
        let why = if link.connected { LinkDown::Broken } else { LinkDown::ConnectFailed };
        self.forget_link(id, why, cx);
    }

    /// Closes a link. Unsent messages are lost, and a pending PING stays pending (LK-7).
    pub(super) fn free_link(&mut self, id: LinkId, why: LinkDown, cx: &mut Context<'_>) {
        if self.links.get(id).is_some() {
            self.forget_link(id, why, cx);
            cx.effects.push(Effect::Close(id));
        }
    }

    fn forget_link(&mut self, id: LinkId, why: LinkDown, cx: &mut Context<'_>) {
        cx.effects.discard(id);
        let Some(link) = self.links.remove(id) else { return };
        let Some(node) = link.node.filter(|node| self.view.knows(*node)) else { return };
        if self.view.peer(node).link() == Some(id) {
            self.view.set_link(node, None);
        }
        if self.view.inbound_link(node) == Some(id) {
            self.view.set_inbound_link(node, None);
            if self.has(Change::MeetIsRepeated) {
                self.view.peer_mut(node).details_mut().inbound_lost_time = cx.now_ms;
            }
        }
        // A refused connect is retried every 100 ms (CR-4), so an event for each would flood the run.
        if why != LinkDown::ConnectFailed {
            cx.emit(Event::LinkDown { peer: node, why });
        }
    }

    /// Drops the outbound link of a node, if it has one.
    pub(super) fn free_outbound_link(&mut self, node: NodeIx, why: LinkDown, cx: &mut Context<'_>) {
        if let Some(id) = self.view.peer(node).link() {
            self.free_link(id, why, cx);
        }
    }

    /// Assigns an inbound link to the known node that has sent on it, and closes that node's older inbound link (LK-5).
    pub(super) fn assign_inbound_link(&mut self, id: LinkId, node: NodeIx, cx: &mut Context<'_>) {
        if let Some(older) = self.view.inbound_link(node) {
            self.free_link(older, LinkDown::Replaced, cx);
        }
        if let Some(link) = self.links.get_mut(id) {
            link.node = Some(node);
            self.view.set_inbound_link(node, Some(id));
        }
    }
}

/// Simulated hosts use IPv4. An IPv6 address is treated as unknown.
fn ipv4(ip: IpAddr) -> Ipv4Addr {
    match ip {
        IpAddr::V4(ip) => ip,
        IpAddr::V6(_) => Ipv4Addr::UNSPECIFIED,
    }
}

fn known_ip(ip: Ipv4Addr) -> Option<IpAddr> {
    (!ip.is_unspecified()).then_some(IpAddr::V4(ip))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A cluster of a thousand nodes has two million link records, and every message reads one.
    #[test]
    fn two_links_fit_into_a_cache_line() {
        assert_eq!(size_of::<(NonZeroU32, Option<Link>)>(), 32);
    }
}
