//! Interning: small integers represent nodes, addresses and gossip cards.
//!
//! One registry serves a whole simulated world. Messages and views hold [`NodeIx`] and [`AddressIx`]; the 40
//! characters and the IP live here, once. Indices are given in order of first use and never reused, so they are
//! as deterministic as the run that asks for them.
//!
//! It also knows the host names of that world, which IP is behind them, and whether real clients use it.

use std::collections::BTreeMap;
use std::fmt;
use std::net::IpAddr;

use crate::address::{NodeAddress, NodeHost};
use crate::flags::NodeFlags;
use crate::node_id::NodeId;
use crate::served::Served;

/// A node id, interned.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeIx(pub u32);

impl NodeIx {
    /// The node's number as an index into tables by node.
    #[inline]
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

impl fmt::Debug for NodeIx {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}", self.0)
    }
}

/// An address, interned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AddressIx(pub u32);

impl AddressIx {
    /// The blank address: no IP, all ports 0.
    pub const BLANK: AddressIx = AddressIx(0);
}

/// The contents of a gossip entry, except for times (rule WR-4). They rarely change, and all other nodes usually send
/// the same ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Card {
    /// The node.
    pub node: NodeIx,
    /// The node's address.
    pub address: AddressIx,
    /// All flags that the sender has for it (rule FL-12).
    pub flags: NodeFlags,
}

/// A card, interned. Nearly all gossip entries about a node have the same card, its usual one: the number of that is the
/// node's own, so it is read without the registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CardIx(u32);

/// The numbers of other cards begin here.
const OTHERS: u32 = 1 << 31;
/// Flags that no usual card has.
const SILENT: NodeFlags = NodeFlags(NodeFlags::PFAIL.0 | NodeFlags::FAIL.0);

impl CardIx {
    /// The usual card of a node, which has one.
    #[inline]
    pub const fn usual(node: NodeIx) -> CardIx {
        CardIx(node.0)
    }

    /// The node, if this is its usual card: then the flags say that it answers.
    #[inline]
    pub fn usual_of(self) -> Option<NodeIx> {
        (self.0 < OTHERS).then_some(NodeIx(self.0))
    }

    pub(crate) const fn number(self) -> u32 {
        self.0
    }

    pub(crate) const fn numbered(number: u32) -> CardIx {
        CardIx(number)
    }
}

/// All node ids, addresses and cards of one simulated world.
#[derive(Clone, Debug)]
pub struct Registry {
    ids: Vec<NodeId>,
    by_id: BTreeMap<NodeId, NodeIx>,
    addresses: Vec<NodeAddress>,
    by_address: BTreeMap<NodeAddress, AddressIx>,
    /// By node: the first card of it that does not say that it is silent.
    usual_cards: Vec<Option<Card>>,
    other_cards: Vec<Card>,
    by_card: BTreeMap<Card, CardIx>,
    host_names: BTreeMap<String, IpAddr>,
    served: Option<Served>,
}

impl Default for Registry {
    fn default() -> Registry {
        Registry::new()
    }
}

impl Registry {
    /// A registry with only the blank address.
    pub fn new() -> Registry {
        let blank = NodeAddress::default();
        Registry {
            ids: Vec::new(),
            by_id: BTreeMap::new(),
            addresses: vec![blank],
            by_address: BTreeMap::from([(blank, AddressIx::BLANK)]),
            usual_cards: Vec::new(),
            other_cards: Vec::new(),
            by_card: BTreeMap::new(),
            host_names: BTreeMap::new(),
            served: None,
        }
    }

    /// The machine on which real clients reach the nodes; `None` if all clients are simulated.
    #[inline]
    pub fn served(&self) -> Option<&Served> {
        self.served.as_ref()
    }

    /// As [`Registry::served`], to set or change it.
    pub fn served_mut(&mut self) -> &mut Option<Served> {
        &mut self.served
    }

    /// The index of this id, new or known.
    pub fn node(&mut self, id: NodeId) -> NodeIx {
        let next = NodeIx(self.ids.len() as u32);
        let index = *self.by_id.entry(id).or_insert(next);
        if index == next {
            self.ids.push(id);
        }
        index
    }

    /// The index of this id, if it was interned before.
    pub fn find(&self, id: &NodeId) -> Option<NodeIx> {
        self.by_id.get(id).copied()
    }

    /// The id behind an index. Panics if the index comes from another registry.
    pub fn id(&self, node: NodeIx) -> NodeId {
        self.ids[node.index()]
    }

    /// How many ids are interned; every index is below it.
    pub fn node_count(&self) -> u32 {
        self.ids.len() as u32
    }

    /// How many addresses are interned, the blank one included; every index is below it.
    pub fn address_count(&self) -> u32 {
        self.addresses.len() as u32
    }

    /// The index of this address, new or known.
    pub fn address(&mut self, address: NodeAddress) -> AddressIx {
        let next = AddressIx(self.addresses.len() as u32);
        let index = *self.by_address.entry(address).or_insert(next);
        if index == next {
            self.addresses.push(address);
        }
        index
    }

    /// The address behind an index. Panics if the index comes from another registry.
    #[inline]
    pub fn address_of(&self, address: AddressIx) -> NodeAddress {
        self.addresses[address.0 as usize]
    }

    /// Whether `known` has the IP and the two ports of `told`. If that has no IP, `socket` stands in for it (HS-9).
    #[inline]
    pub fn is_same_place(&self, known: AddressIx, told: AddressIx, socket: Option<IpAddr>) -> bool {
        let known = &self.addresses[known.0 as usize];
        let told = &self.addresses[told.0 as usize];
        let has_ip = match (&known.ip, &told.ip) {
            (Some(NodeHost::Ip(ip)), None) => Some(*ip) == socket,
            (known, told) => told.is_some() && known == told,
        };
        has_ip && (known.port, known.cport) == (told.port, told.cport)
    }

    /// Sets the host names of the world, each with its IP.
    pub fn set_host_names(&mut self, names: BTreeMap<String, IpAddr>) {
        self.host_names = names;
    }

    /// The host names of the world, each with its IP.
    pub fn host_names(&self) -> &BTreeMap<String, IpAddr> {
        &self.host_names
    }

    /// The IP behind a host name, or behind an IP as text; `None` for a name that no host has.
    pub fn ip_of_name(&self, name: &str) -> Option<IpAddr> {
        self.host_names.get(name).copied().or_else(|| name.parse().ok())
    }

    /// The IP address for an address or a host name; `None` for an unknown name.
    #[inline]
    pub fn resolve(&self, host: NodeHost) -> Option<IpAddr> {
        host.ip().or_else(|| self.ip_of_name(&host.to_string()))
    }

    /// The index of this card, new or known.
    pub fn card(&mut self, card: Card) -> CardIx {
        let place = card.node.index();
        if self.usual_cards.len() <= place {
            self.usual_cards.resize(place + 1, None);
        }
        let usual = &mut self.usual_cards[place];
        if usual.is_none() && !card.flags.any(SILENT) {
            *usual = Some(card);
        }
        if *usual == Some(card) {
            return CardIx::usual(card.node);
        }
        let next = CardIx(OTHERS + self.other_cards.len() as u32);
        let index = *self.by_card.entry(card).or_insert(next);
        if index == next {
            self.other_cards.push(card);
        }
        index
    }

    /// The indices of all cards, the usual ones first.
    pub fn cards(&self) -> impl Iterator<Item = CardIx> {
        let usual = self.usual_cards.iter().flatten().map(|card| CardIx::usual(card.node));
        usual.chain((OTHERS..).take(self.other_cards.len()).map(CardIx))
    }

    /// The card behind an index. Panics if the index comes from another registry.
    #[inline]
    pub fn card_of(&self, card: CardIx) -> Card {
        match card.usual_of() {
            Some(node) => self.usual_cards[node.index()].expect("a usual card is interned before it is used"),
            None => self.other_cards[(card.0 - OTHERS) as usize],
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn id(number: u64) -> NodeId {
        NodeId::from_random([number, 0, 0])
    }

    proptest! {
        #[test]
        fn an_id_has_one_index_and_an_index_one_id(numbers in vec(0_u64..20, 0..60)) {
            let mut registry = Registry::new();
            let mut first_uses = Vec::new();
            for number in numbers {
                prop_assert_eq!(registry.find(&id(number)).is_some(), first_uses.contains(&number));
                let index = registry.node(id(number));
                if !first_uses.contains(&number) {
                    first_uses.push(number);
                }
                prop_assert_eq!(registry.id(index), id(number));
                prop_assert_eq!(registry.find(&id(number)), Some(index));
                prop_assert_eq!(first_uses[index.index()], number, "in the order of first use");
                prop_assert_eq!(registry.node_count() as usize, first_uses.len());
            }
        }

        #[test]
        fn an_address_has_one_index(ports in vec(0_u16..20, 0..60)) {
            let mut registry = Registry::new();
            for port in ports {
                let address = NodeAddress { port, ..NodeAddress::default() };
                let index = registry.address(address);
                prop_assert_eq!(registry.address_of(index), address);
                prop_assert_eq!(registry.address(address), index);
                prop_assert_eq!(index == AddressIx::BLANK, port == 0);
                prop_assert!(index.0 < registry.address_count());
            }
        }
    }
}
