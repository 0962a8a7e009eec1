//! A copy of a server's node table.

use litemap::LiteMap;
use rcsim_observe::reason::SlotMark;
use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::{
    AddressIx, Epoch, NodeAddress, NodeFlags, NodeHost, NodeIx, Registry, SharedSort, Slot, SlotSet,
};

/// The flags of a node that is suspected or has failed.
pub(super) const SILENT: NodeFlags = NodeFlags(NodeFlags::PFAIL.0 | NodeFlags::FAIL.0);

/// One line of CLUSTER NODES.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub node: NodeIx,
    pub flags: NodeFlags,
    pub master: Option<NodeIx>,
    /// The line of a replica shows its master's epoch (EP-8).
    pub config_epoch: Epoch,
    pub address: AddressIx,
    pub slots: SlotSet,
}

impl Entry {
    pub(crate) fn is_master(&self) -> bool {
        self.flags.any(NodeFlags::MASTER)
    }

    /// Whether the node is a master with slots.
    pub(super) fn is_voter(&self) -> bool {
        self.is_master() && !self.slots.is_empty()
    }

    pub(super) fn is_in_handshake(&self) -> bool {
        self.flags.any(NodeFlags::HANDSHAKE)
    }
}

/// The node table at one moment.
#[derive(Clone, Debug)]
pub(crate) struct NodeTable {
    me: NodeIx,
    entries: LiteMap<NodeIx, Entry>,
    /// The ranges of slots that have an owner, in ascending order.
    ranges: Vec<(Slot, Slot, NodeIx)>,
    /// The migrating and importing slots, each with the node at the other end.
    open_slots: LiteMap<(Slot, SlotMark), NodeIx>,
}

impl NodeTable {
    /// Parses the output of CLUSTER NODES, or a nodes.conf; `None` if the text is neither.
    pub(super) fn parse(text: &[u8], registry: &mut Registry) -> Option<NodeTable> {
        let saved = rcsim_protocol::nodes_conf::parse(text).ok()?;
        let myself = saved.nodes.iter().find(|line| line.flags.any(NodeFlags::MYSELF))?;
        let mut table = NodeTable {
            me: registry.node(myself.id),
            entries: LiteMap::new(),
            ranges: Vec::new(),
            open_slots: LiteMap::new(),
        };
        for (mark, slots) in
            [(SlotMark::Migrating, &myself.migrating), (SlotMark::Importing, &myself.importing)]
        {
            for (slot, other) in slots {
                table.open_slots.insert((*slot, mark), registry.node(*other));
            }
        }
        for line in saved.nodes {
            let entry = intern(line, registry);
            table
                .ranges
                .extend(entry.slots.runs().into_iter().map(|(first, last)| (first, last, entry.node)));
            table.entries.insert(entry.node, entry);
        }
        table.ranges.shared_sort();
        Some(table)
    }

    pub(crate) fn me(&self) -> NodeIx {
        self.me
    }

    pub(crate) fn myself(&self) -> &Entry {
        &self.entries[&self.me]
    }

    pub(crate) fn get(&self, node: NodeIx) -> Option<&Entry> {
        self.entries.get(&node)
    }

    pub(super) fn knows(&self, node: NodeIx) -> bool {
        self.entries.contains_key(&node)
    }

    /// Whether the node is known and has any of these flags.
    pub(super) fn is_flagged(&self, node: NodeIx, flags: NodeFlags) -> bool {
        self.get(node).is_some_and(|entry| entry.flags.any(flags))
    }

    pub(crate) fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.entries.values()
    }

    /// All entries but the node's own.
    pub(super) fn peers(&self) -> impl Iterator<Item = &Entry> {
        self.entries().filter(|entry| entry.node != self.me)
    }

    /// The config epoch that the server has stored for a node. If the node is a replica, its own line shows its master's
    /// epoch (EP-8), and only the line of a node that follows it shows the stored one. Without such a line, the result is
    /// the master's epoch.
    pub(super) fn stored_epoch(&self, entry: &Entry) -> Epoch {
        let follower = entry.master.and_then(|_| {
            self.entries().find(|other| other.master == Some(entry.node) && other.flags.any(NodeFlags::SLAVE))
        });
        follower.unwrap_or(entry).config_epoch
    }

    /// The entry of this node's master.
    pub(super) fn my_master(&self) -> Option<&Entry> {
        self.get(self.myself().master?)
    }

    pub(crate) fn owner(&self, slot: Slot) -> Option<NodeIx> {
        let after = self.ranges.partition_point(|(first, ..)| *first <= slot);
        self.ranges[..after].last().filter(|(_, last, _)| slot <= *last).map(|(.., owner)| *owner)
    }

    /// The slots that have an owner.
    pub(crate) fn assigned_slots(&self) -> SlotSet {
        let mut slots = SlotSet::empty();
        self.ranges.iter().for_each(|(first, last, _)| slots.insert_range(*first, *last));
        slots
    }

    /// The number of masters with slots.
    pub(crate) fn size(&self) -> u32 {
        self.entries().filter(|entry| entry.is_voter()).count() as u32
    }

    /// A majority of the masters with slots.
    pub(super) fn majority(&self) -> u32 {
        self.size() / 2 + 1
    }

    /// The migrating and importing slots in ascending order, each with the node at the other end.
    pub(crate) fn open_slots(&self) -> impl Iterator<Item = (Slot, SlotMark, NodeIx)> {
        self.open_slots.iter().map(|((slot, mark), other)| (*slot, *mark, *other))
    }

    /// The node to which a slot is migrating, or from which it is being imported.
    pub(super) fn other_end(&self, slot: Slot, mark: SlotMark) -> Option<NodeIx> {
        self.open_slots.get(&(slot, mark)).copied()
    }
}

fn intern(line: SavedNode, registry: &mut Registry) -> Entry {
    let ip = NodeHost::from_bytes(line.ip.as_bytes());
    Entry {
        node: registry.node(line.id),
        flags: line.flags,
        master: line.master.map(|master| registry.node(master)),
        config_epoch: line.config_epoch,
        address: registry.address(NodeAddress { ip, port: line.port, cport: line.cport, pport: 0 }),
        slots: line.slots,
    }
}
