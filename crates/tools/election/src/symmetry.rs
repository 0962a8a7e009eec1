//! Hashes of states under each renaming of the voters.
//!
//! The voters differ only in their ID, address, shard ID, slots and config epoch, and an election never compares these
//! between two voters. So two states that differ only by a renaming of the voters have the same futures. The candidates
//! are not renamed: Valkey prefers the candidate with the smaller ID (DV-16).

use rcsim_node::boot::FormedMember;
use rcsim_node::stepwise::{KeyPart, StateKey};
use rcsim_protocol::{AddressIx, Epoch, NodeId, NodeIx, Registry, Slot};
use xxhash_rust::xxh3::xxh3_128;

use crate::setup::Setup;

/// One 128-bit hash for each renaming. The first is that of the identity.
pub(crate) type Hashes = Box<[u128]>;

/// The values that tell a voter from the other voters.
struct Identity {
    node: NodeIx,
    address: AddressIx,
    shard: NodeId,
    config_epoch: Epoch,
    slots: Vec<(Slot, Slot)>,
}

/// The renamings of the voters.
pub(crate) struct Symmetry {
    /// For each renaming, the new index of each node.
    renamings: Vec<Vec<NodeIx>>,
    voters: Vec<Identity>,
}

impl Symmetry {
    /// All renamings, or only the identity if `is_used` is false.
    pub(crate) fn new(
        setup: &Setup,
        members: &[FormedMember],
        is_used: bool,
        registry: &mut Registry,
    ) -> Symmetry {
        let voters = 1..=usize::from(setup.voters);
        let mut renamings = vec![members.iter().map(|member| member.id).collect::<Vec<_>>()];
        if is_used {
            for last in voters.clone() {
                for known in 0..renamings.len() {
                    for other in 1..last {
                        let mut renaming = renamings[known].clone();
                        renaming.swap(other, last);
                        renamings.push(renaming);
                    }
                }
            }
        }
        let identity = |member: &FormedMember| Identity {
            node: member.id,
            address: registry.address(member.address),
            shard: member.shard,
            config_epoch: member.config_epoch,
            slots: member.slots.runs(),
        };
        Symmetry { renamings, voters: members[voters].iter().map(identity).collect() }
    }

    /// The number of renamings.
    pub(crate) fn len(&self) -> usize {
        self.renamings.len()
    }

    /// A node's new index under the renaming with this number.
    pub(crate) fn rename(&self, renaming: usize, node: NodeIx) -> NodeIx {
        self.renamings[renaming][node.index()]
    }

    /// The hashes of a key under all renamings.
    pub(crate) fn hashes(&self, key: &StateKey) -> Hashes {
        (0..self.len()).map(|renaming| self.hash(key, renaming)).collect()
    }

    /// The hash of a key under the renaming with this number.
    pub(crate) fn hash(&self, key: &StateKey, renaming: usize) -> u128 {
        let mut bytes = Vec::with_capacity(2048);
        self.write(&key.own, renaming, &mut bytes);
        let mut order: Vec<usize> = (0..key.records.len()).collect();
        order.sort_by_key(|index| self.renamings[renaming][*index]);
        for index in order {
            self.write(&key.records[index], renaming, &mut bytes);
        }
        xxh3_128(&bytes)
    }

    /// Appends the parts. A value that belongs to a voter is written as the new index of that voter.
    fn write(&self, parts: &[KeyPart], renaming: usize, bytes: &mut Vec<u8>) {
        bytes.extend((parts.len() as u32).to_le_bytes());
        let mut put = |tag: u8, value: &[u8]| {
            bytes.push(tag);
            bytes.extend((value.len() as u16).to_le_bytes());
            bytes.extend_from_slice(value);
        };
        for part in parts {
            let (tag, voter) = self.tag_and_voter(part);
            match (part, voter) {
                (_, Some(voter)) => put(tag | 0x80, &[self.rename(renaming, voter).0 as u8]),
                (KeyPart::Number(number), _) => put(tag, &number.to_le_bytes()),
                (KeyPart::Text(text), _) => put(tag, text.as_bytes()),
                (KeyPart::Member(node), _) => put(tag, node.map(|node| node.0 as u8).as_slice()),
                (KeyPart::Shard(id), _) => put(tag, id.as_ref().map_or(&[][..], |id| id.as_bytes())),
                (KeyPart::Address(address), _) => put(tag, &address.0.to_le_bytes()),
                (KeyPart::ConfigEpoch(epoch), _) => put(tag, &epoch.0.to_le_bytes()),
                (KeyPart::Slots(runs), _) => {
                    let ends = runs.iter().flat_map(|(first, last)| [first.number(), last.number()]);
                    put(tag, &ends.flat_map(u16::to_le_bytes).collect::<Vec<u8>>());
                }
            }
        }
    }

    /// A number for the kind of a part, and the voter that its value belongs to.
    fn tag_and_voter(&self, part: &KeyPart) -> (u8, Option<NodeIx>) {
        let find =
            |is_its: &dyn Fn(&Identity) -> bool| self.voters.iter().find(|it| is_its(it)).map(|it| it.node);
        match part {
            KeyPart::Number(_) => (0, None),
            KeyPart::Text(_) => (1, None),
            KeyPart::Member(node) => (2, find(&|voter| Some(voter.node) == *node)),
            KeyPart::Shard(id) => (3, find(&|voter| Some(voter.shard) == *id)),
            KeyPart::Address(address) => (4, find(&|voter| voter.address == *address)),
            KeyPart::ConfigEpoch(epoch) => (5, find(&|voter| voter.config_epoch == *epoch)),
            KeyPart::Slots(runs) => (6, find(&|voter| voter.slots == *runs)),
        }
    }
}

/// The hash of a sequence of hashes and numbers.
pub(crate) fn hash_of(values: impl IntoIterator<Item = u128>) -> u128 {
    xxh3_128(&values.into_iter().flat_map(u128::to_le_bytes).collect::<Vec<u8>>())
}
