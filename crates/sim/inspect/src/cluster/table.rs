//! A copy of a server's node table.

use litemap::LiteMap;
use rcsim_observe::reason::SlotMark;
use rcsim_protocol::bus::{Body, Message};
use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::{
    AddressIx, Change, Epoch, NodeAddress, NodeFlags, NodeHost, NodeIx, Registry, Series, SharedSort, Slot,
    SlotSet,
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
    /// The stored epoch of a replica that has kept its slots, if it is known from the time when it was a master.
    kept_epoch: Option<Epoch>,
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

    /// The config epoch that the server has stored for a node, if it is known. A replica's own line shows its master's
    /// epoch (EP-8), and only the line of a node that follows it shows the stored one.
    pub(super) fn stored_epoch(&self, entry: &Entry) -> Option<Epoch> {
        if entry.master.is_none() {
            return Some(entry.config_epoch);
        }
        let follows = |other: &&Entry| other.master == Some(entry.node) && other.flags.any(NodeFlags::SLAVE);
        self.entries().find(follows).map(|follower| follower.config_epoch).or(entry.kept_epoch)
    }

    /// Whether a node owns slots at an epoch that is not known.
    pub(super) fn hides_an_owners_epoch(&self) -> bool {
        self.entries().any(|entry| !entry.slots.is_empty() && self.stored_epoch(entry).is_none())
    }

    /// Takes from the previous table the epochs of the peers that own slots as replicas (DV-8).
    pub(super) fn keep_epochs_of(&mut self, before: &NodeTable) {
        for (node, entry) in self.entries.iter_mut() {
            if *node != self.me && entry.master.is_some() && !entry.slots.is_empty() {
                entry.kept_epoch = before.get(*node).and_then(|it| before.stored_epoch(it));
            }
        }
    }

    /// Follows the kept epochs through a packet that the server has read.
    pub(super) fn read_epochs_in(&mut self, message: &Message, series: Series) {
        let header = &message.header;
        if header.master.is_none() || !series.has(Change::EpochsComeFromMasters) {
            self.change_kept_epoch(header.sender, &|kept| Some(kept.max(header.config_epoch)));
        }
        match (&message.body, header.master) {
            (Body::Update(update), _) => {
                self.change_kept_epoch(update.node, &|kept| Some(kept.max(update.config_epoch)));
            }
            // Whether a follower's packet overwrites the epoch depends on shard IDs and on the release (DV-8).
            (_, Some(master)) => {
                self.change_kept_epoch(master, &|kept| (kept == header.config_epoch).then_some(kept));
            }
            _ => (),
        }
    }

    fn change_kept_epoch(&mut self, node: NodeIx, change: &dyn Fn(Epoch) -> Option<Epoch>) {
        if let Some(entry) = self.entries.get_mut(&node) {
            entry.kept_epoch = entry.kept_epoch.and_then(change);
        }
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
        kept_epoch: None,
        address: registry.address(NodeAddress { ip, port: line.port, cport: line.cport, pport: 0 }),
        slots: line.slots,
    }
}
