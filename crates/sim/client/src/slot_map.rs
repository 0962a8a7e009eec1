//! The client's slot map: the owner of each slot, from CLUSTER SLOTS, CLUSTER NODES and redirections (CM-7, RD-16).

use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;

use rcsim_protocol::{Reply, SLOT_COUNT, Slot};

/// Marks a slot without an owner.
const NO_OWNER: u16 = u16::MAX;

/// The client's view of the cluster: the owners of the slots with their replicas, and all known nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlotMap {
    /// Addresses of masters and replicas, without duplicates, in the order of the reply.
    nodes: Vec<SocketAddr>,
    /// Ranges of slots with one owner, ascending: the first slot, and the owner as an index into `nodes`. A range
    /// ends where the next one begins. A table with all slots would take 32 kB for each of a thousand clients.
    owners: Vec<(u16, u16)>,
    /// For each owner, the indexes of its replicas.
    replicas: Vec<Vec<u16>>,
}

impl Default for SlotMap {
    fn default() -> SlotMap {
        SlotMap { nodes: Vec::new(), owners: vec![(0, NO_OWNER)], replicas: Vec::new() }
    }
}

impl SlotMap {
    /// Parses a reply to CLUSTER SLOTS. `asked` is the node that sent it; it replaces endpoints that are empty or
    /// null. Returns `None` if the reply has another shape or names no owner.
    pub fn parse(reply: &Reply, asked: SocketAddr) -> Option<SlotMap> {
        let Reply::Array(ranges) = reply else { return None };
        let mut map = SlotMap::default();
        for range in ranges {
            map.add_range(range, asked)?;
        }
        (!map.nodes.is_empty()).then_some(map)
    }

    /// Parses a reply to CLUSTER NODES. The map also has the nodes that have failed or serve no slot.
    pub fn parse_nodes(reply: &Reply, asked: SocketAddr) -> Option<SlotMap> {
        let lines: Vec<NodeLine<'_>> =
            text(Some(reply))?.lines().filter_map(|it| NodeLine::read(it, asked)).collect();
        let mut map = SlotMap::default();
        for line in &lines {
            let replicas = lines.iter().filter(|it| it.master == line.id && !it.has_failed);
            map.add_owner(&line.slots, Some(line.address), replicas.map(|it| it.address).collect());
        }
        lines.iter().any(|line| !line.slots.is_empty()).then_some(map)
    }

    /// Whether a reply to CLUSTER SLOTS gives a master's endpoint as a host name, or as `?` for lack of one.
    pub(crate) fn has_host_names(reply: &Reply) -> bool {
        let Reply::Array(ranges) = reply else { return false };
        ranges.iter().any(|range| {
            let Reply::Array(parts) = range else { return false };
            let [Reply::Integer(_), _, Reply::Array(master), ..] = parts.as_slice() else { return false };
            text(master.first()).is_some_and(|host| !host.is_empty() && host.parse::<IpAddr>().is_err())
        })
    }

    /// The owner of a slot, if known.
    pub fn owner(&self, slot: Slot) -> Option<SocketAddr> {
        self.nodes.get(self.owner_index(slot.number())).copied()
    }

    /// The replicas of a slot's owner.
    pub fn replicas(&self, slot: Slot) -> impl ExactSizeIterator<Item = SocketAddr> {
        let replicas =
            self.replicas.get(self.owner_index(slot.number())).map(Vec::as_slice).unwrap_or_default();
        replicas.iter().map(|replica| self.nodes[usize::from(*replica)])
    }

    /// Sets the owner of a slot, after MOVED.
    pub fn set_owner(&mut self, slot: Slot, owner: SocketAddr) {
        let owner = self.index(owner);
        self.give(slot.number(), slot.number(), owner);
    }

    /// All nodes of the map, including replicas, without duplicates.
    pub fn nodes(&self) -> &[SocketAddr] {
        &self.nodes
    }

    /// The owners of slots, without duplicates; all nodes if no owner is known.
    pub(crate) fn masters(&self) -> Vec<SocketAddr> {
        let mut owns = vec![false; self.nodes.len()];
        for (_, owner) in self.owners.iter().filter(|(_, owner)| *owner != NO_OWNER) {
            owns[usize::from(*owner)] = true;
        }
        let has_owners = owns.contains(&true);
        self.nodes.iter().zip(owns).filter(|(_, owns)| *owns || !has_owners).map(|(node, _)| *node).collect()
    }

    /// Adds one entry of CLUSTER SLOTS: first slot, last slot, master, replicas …
    fn add_range(&mut self, range: &Reply, asked: SocketAddr) -> Option<()> {
        let Reply::Array(parts) = range else { return None };
        let [Reply::Integer(first), Reply::Integer(last), nodes @ ..] = parts.as_slice() else { return None };
        let slots = slot(*first)?..=slot(*last)?;
        // A node whose endpoint is no IP address (`?`, a host name) cannot be reached and is left out.
        let master = nodes.first().and_then(|node| node_address(node, asked));
        let replicas = nodes.iter().skip(1).filter_map(|node| node_address(node, asked));
        self.add_owner(&[slots], master, replicas.collect());
        Some(())
    }

    fn add_owner(
        &mut self,
        slots: &[RangeInclusive<Slot>],
        master: Option<SocketAddr>,
        replicas: Vec<SocketAddr>,
    ) {
        let owner = master.map(|master| self.index(master));
        let replicas: Vec<u16> = replicas.into_iter().map(|replica| self.index(replica)).collect();
        let Some(owner) = owner else { return };
        for range in slots {
            let first = range.start().number();
            let last = range.end().number();
            self.give(first, last.max(first), owner);
        }
        self.replicas.resize(self.nodes.len(), Vec::new());
        self.replicas[usize::from(owner)] = replicas;
    }

    /// The owner of a slot as an index into `nodes`; out of range if it has none.
    fn owner_index(&self, slot: u16) -> usize {
        let behind = self.owners.partition_point(|(first, _)| *first <= slot);
        usize::from(self.owners[behind - 1].1)
    }

    /// Sets the owner of the slots from `first` to `last`.
    fn give(&mut self, first: u16, last: u16, owner: u16) {
        let next = last + 1;
        let follower = (next < SLOT_COUNT).then(|| (next, self.owner_index(next) as u16));
        let start = self.owners.partition_point(|(at, _)| *at < first);
        let end = self.owners.partition_point(|(at, _)| *at <= next);
        let continues = start > 0 && self.owners[start - 1].1 == owner;
        let run = (!continues).then_some((first, owner));
        let follower = follower.filter(|(_, other)| *other != owner);
        self.owners.splice(start..end, run.into_iter().chain(follower));
    }

    fn index(&mut self, node: SocketAddr) -> u16 {
        let known = self.nodes.iter().position(|known| *known == node);
        known.unwrap_or_else(|| {
            self.nodes.push(node);
            self.nodes.len() - 1
        }) as u16
    }
}

fn slot(number: i64) -> Option<Slot> {
    u16::try_from(number).ok().and_then(Slot::new)
}

/// One line of CLUSTER NODES.
struct NodeLine<'a> {
    id: &'a str,
    address: SocketAddr,
    has_failed: bool,
    /// The ID of its master, or `-`.
    master: &'a str,
    slots: Vec<RangeInclusive<Slot>>,
}

impl<'a> NodeLine<'a> {
    /// `None` for a node without an address.
    fn read(line: &'a str, asked: SocketAddr) -> Option<NodeLine<'a>> {
        let words: Vec<&str> = line.split(' ').collect();
        let [id, address, flags, master, _, _, _, _, slots @ ..] = words.as_slice() else { return None };
        let (ip, port) = address.split('@').next()?.rsplit_once(':')?;
        let port = port.parse().ok().filter(|port| *port != 0)?;
        // The marks of a slot that is being moved are no numbers, and so are left out.
        let range = |word: &&str| {
            let (first, last) = word.split_once('-').unwrap_or((word, word));
            Some(slot(first.parse().ok()?)?..=slot(last.parse().ok()?)?)
        };
        Some(NodeLine {
            id,
            address: SocketAddr::new(endpoint_ip(ip, asked)?, port),
            has_failed: flags.split(',').any(|flag| flag == "fail"),
            master,
            slots: slots.iter().filter_map(range).collect(),
        })
    }
}

fn text(reply: Option<&Reply>) -> Option<&str> {
    match reply? {
        Reply::Bulk(bytes) => std::str::from_utf8(bytes).ok(),
        Reply::Simple(text) | Reply::Verbatim(text) => Some(text),
        _ => None,
    }
}

/// The address in `[endpoint, port, id, …]`.
fn node_address(node: &Reply, asked: SocketAddr) -> Option<SocketAddr> {
    let Reply::Array(fields) = node else { return None };
    let [endpoint, Reply::Integer(port), ..] = fields.as_slice() else { return None };
    let ip = match endpoint {
        Reply::Null => asked.ip(),
        Reply::Bulk(text) => endpoint_ip(std::str::from_utf8(text).ok()?, asked)?,
        _ => return None,
    };
    Some(SocketAddr::new(ip, u16::try_from(*port).ok().filter(|port| *port != 0)?))
}

/// Parses an endpoint. An empty one means the node that was asked.
pub(crate) fn endpoint_ip(text: &str, asked: SocketAddr) -> Option<IpAddr> {
    if text.is_empty() { Some(asked.ip()) } else { text.parse().ok() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(endpoint: Reply, port: i64) -> Reply {
        Reply::Array(vec![endpoint, Reply::Integer(port), Reply::bulk("id"), Reply::Array(Vec::new())])
    }

    fn address(text: &str) -> SocketAddr {
        text.parse().expect("a socket address")
    }

    #[test]
    fn cm_7_masters_own_and_replicas_are_known() {
        let range = vec![
            Reply::Integer(5),
            Reply::Integer(7),
            node(Reply::bulk("10.0.0.1"), 7001),
            node(Reply::bulk("10.0.0.2"), 7002),
        ];
        let map = SlotMap::parse(&Reply::Array(vec![Reply::Array(range)]), address("10.0.0.9:7009"))
            .expect("a map");
        let owner = |slot| Slot::new(slot).and_then(|slot| map.owner(slot));
        assert_eq!([owner(4), owner(5), owner(7), owner(8)], [None, owner(5), owner(5), None]);
        assert_eq!(owner(5), Some(address("10.0.0.1:7001")));
        assert_eq!(map.nodes(), [address("10.0.0.1:7001"), address("10.0.0.2:7002")]);
        let replicas: Vec<SocketAddr> =
            Slot::new(6).map(|slot| map.replicas(slot).collect()).unwrap_or_default();
        assert_eq!(replicas, [address("10.0.0.2:7002")]);
    }

    #[test]
    fn runs_of_slots_say_the_same_as_a_table_by_slot() {
        let mut map = SlotMap::default();
        let mut table = vec![NO_OWNER; usize::from(SLOT_COUNT)];
        let mut state = 1u64;
        let mut draw = |below: u16| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            ((state >> 33) % u64::from(below)) as u16
        };
        for _ in 0..2_000 {
            let first = draw(SLOT_COUNT);
            let longest = 1 + 3_000 * draw(2);
            let last = first + draw((SLOT_COUNT - first).min(longest));
            let owner = draw(4);
            map.give(first, last, owner);
            table[usize::from(first)..=usize::from(last)].fill(owner);
            assert!(map.owners.windows(2).all(|pair| pair[0].0 < pair[1].0 && pair[0].1 != pair[1].1));
        }
        let by_slot: Vec<u16> = (0..SLOT_COUNT).map(|slot| map.owner_index(slot) as u16).collect();
        assert!(by_slot == table);
    }

    #[test]
    fn a_map_from_cluster_nodes_keeps_a_master_that_has_failed() {
        let lines = "a :7001@17001 myself,master - 0 0 3 connected 0-4 9 [5-<-b]\n\
                     b 10.0.0.2:7002@17002 master,fail - 0 0 1 disconnected\n\
                     c 10.0.0.3:7003@17003,name slave a 0 0 3 connected\n\
                     d :0@0 master,noaddr - 0 0 2 disconnected 6\n";
        let map = SlotMap::parse_nodes(&Reply::bulk(lines), address("10.0.0.9:7009")).expect("a map");
        let owner = |slot| Slot::new(slot).and_then(|slot| map.owner(slot));
        assert_eq!([owner(0), owner(4), owner(9)], [Some(address("10.0.0.9:7001")); 3]);
        assert_eq!([owner(5), owner(6)], [None; 2]);
        assert_eq!(map.masters(), [address("10.0.0.9:7001")]);
        assert_eq!(map.nodes(), ["10.0.0.9:7001", "10.0.0.3:7003", "10.0.0.2:7002"].map(address));
        assert_eq!(SlotMap::parse_nodes(&Reply::ok(), address("10.0.0.9:7009")), None);
    }

    #[test]
    fn rd_16_an_unnamed_endpoint_is_the_node_that_was_asked() {
        for unnamed in [Reply::Null, Reply::bulk("")] {
            let range = vec![Reply::Integer(0), Reply::Integer(0), node(unnamed, 7001)];
            let reply = Reply::Array(vec![Reply::Array(range)]);
            let map = SlotMap::parse(&reply, address("10.0.0.9:7009")).expect("a map");
            assert_eq!(map.nodes(), [address("10.0.0.9:7001")]);
        }
    }

    #[test]
    fn an_answer_without_owners_is_no_map() {
        let asked = address("10.0.0.9:7009");
        assert_eq!(SlotMap::parse(&Reply::Array(Vec::new()), asked), None);
        assert_eq!(SlotMap::parse(&Reply::err("unknown command"), asked), None);
        let beyond = Reply::Array(vec![Reply::Integer(0), Reply::Integer(16384), node(Reply::Null, 1)]);
        assert_eq!(SlotMap::parse(&Reply::Array(vec![beyond]), asked), None);
    }
}
