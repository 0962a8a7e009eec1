//! Whether a cluster has settled: all node tables agree, and all links are up.

use rcsim_observe::audit::{AuditCheck, Flaw};
use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::{Epoch, NodeFlags, NodeId, Slot};

use super::AuditedNode;
use crate::program::Shell;

/// The lines of CLUSTER NODES from all nodes.
pub(super) struct Tables<'a> {
    rows: Vec<Row<'a>>,
}

/// One line, and the node that has returned it.
pub(super) struct Row<'a> {
    pub(super) viewer: &'a AuditedNode,
    /// The listed node, without the flag `myself`.
    pub(super) listed: SavedNode,
    is_own: bool,
    is_connected: bool,
}

impl<'a> Row<'a> {
    fn parse(viewer: &'a AuditedNode, line: &str) -> Option<Row<'a>> {
        let mut listed = SavedNode::parse(line.as_bytes()).ok()?;
        let is_own = listed.flags.any(NodeFlags::MYSELF);
        listed.flags.set(NodeFlags::MYSELF, false);
        Some(Row { viewer, listed, is_own, is_connected: line.split(' ').nth(7) == Some("connected") })
    }

    pub(super) fn is_master(&self) -> bool {
        self.listed.flags.any(NodeFlags::MASTER)
    }

    fn is_healthy(&self) -> bool {
        let troubles = NodeFlags::PFAIL | NodeFlags::FAIL | NodeFlags::HANDSHAKE | NodeFlags::NOADDR;
        self.is_connected && !self.listed.flags.any(troubles)
    }

    /// Compares all but the address, the times and the epoch.
    pub(super) fn agrees_with(&self, other: &Row<'_>) -> bool {
        let one = &self.listed;
        let other = &other.listed;
        (one.id, one.flags, one.master, &one.slots) == (other.id, other.flags, other.master, &other.slots)
            && (&one.migrating, &one.importing) == (&other.migrating, &other.importing)
    }

    /// The lowest slot that is open, or that only one of two lines has.
    pub(super) fn disputed_slot(&self, other: &Row<'_>) -> Option<Slot> {
        let own = &self.listed.slots;
        let others = &other.listed.slots;
        own.difference(others)
            .chain(others.difference(own))
            .chain(self.open_slots())
            .chain(other.open_slots())
            .min()
    }

    fn open_slots(&self) -> impl Iterator<Item = Slot> {
        self.listed.migrating.iter().chain(&self.listed.importing).map(|(slot, _)| *slot)
    }
}

impl<'a> Tables<'a> {
    /// Reads the table of each node, and also returns the signs that the cluster has not settled.
    pub(super) async fn read(shell: &Shell, nodes: &'a [AuditedNode]) -> (Tables<'a>, Vec<Flaw>) {
        let mut tables = Tables { rows: Vec::new() };
        let mut flaws = Vec::new();
        for node in nodes {
            let reply = node.ask(shell, "CLUSTER NODES").await.to_string();
            let rows: Option<Vec<_>> = reply.lines().map(|line| Row::parse(node, line)).collect();
            match rows.filter(|rows| rows.iter().filter(|row| row.is_own).count() == 1) {
                Some(rows) => tables.rows.extend(rows),
                None => {
                    flaws.push(node.flaw(AuditCheck::NoTable, &format!("returns no node table: {reply:?}")))
                }
            }
            if node.read_info(shell).await.field("master_link_status") == "down" {
                flaws.push(node.flaw(AuditCheck::LinkDown, "has no link to its master"));
            }
        }
        // The ID of a node without a table would be unknown too.
        if tables.own_rows().count() == nodes.len() {
            let unknown = tables.rows.iter().find(|row| tables.node_with(row.listed.id).is_none());
            flaws.extend(unknown.map(|row| {
                row.viewer.flaw(
                    AuditCheck::UnknownNode,
                    &format!("lists an unknown node: {}", tables.describe(row)),
                )
            }));
        }
        flaws.extend(tables.own_rows().filter_map(|own| tables.compare_with(own)));
        (tables, flaws)
    }

    /// Each node's line about itself.
    pub(super) fn own_rows(&self) -> impl Iterator<Item = &Row<'a>> {
        self.rows.iter().filter(|row| row.is_own)
    }

    /// A node's config epoch, if all tables agree on it.
    pub(super) fn agreed_epoch(&self, own: &Row<'_>) -> Option<Epoch> {
        let epoch = own.listed.config_epoch;
        self.rows_about(own.listed.id).all(|row| row.listed.config_epoch == epoch).then_some(epoch)
    }

    /// A line for users, with names instead of IDs.
    pub(super) fn describe(&self, row: &Row<'_>) -> String {
        let SavedNode { id, flags, master, config_epoch: Epoch(epoch), slots, .. } = &row.listed;
        let link = if row.is_connected { "connected" } else { "disconnected" };
        let master = master.map_or("-".to_owned(), |id| id.to_string());
        let mut words = vec![format!("{id} {flags} {master} {epoch} {link}")];
        words.extend((!slots.is_empty()).then(|| slots.to_string()));
        words.extend(row.open_slots().map(|slot| format!("[{slot} open]")));
        self.with_names(&words.join(" "))
    }

    /// Quotes a text, and replaces the node IDs in it.
    pub(super) fn with_names(&self, text: &str) -> String {
        self.own_rows()
            .fold(format!("`{text}`"), |text, own| text.replace(&own.listed.id.to_string(), &own.viewer.name))
    }

    fn node_with(&self, id: NodeId) -> Option<&'a AuditedNode> {
        self.own_rows().find(|own| own.listed.id == id).map(|own| own.viewer)
    }

    fn rows_about(&self, id: NodeId) -> impl Iterator<Item = &Row<'a>> {
        self.rows.iter().filter(move |row| row.listed.id == id)
    }

    /// The gravest way in which a table deviates from a node's own line.
    fn compare_with(&self, own: &Row<'_>) -> Option<Flaw> {
        let rows = || self.rows_about(own.listed.id);
        let lowest = rows().map(|row| row.listed.config_epoch).min()?;
        let find =
            |check, is_wrong: &dyn Fn(&Row<'_>) -> bool| Some((check, rows().find(|row| is_wrong(row))?));
        let (check, row) = find(AuditCheck::UnhealthyNode, &|row| !row.is_healthy())
            .or_else(|| find(AuditCheck::TablesDiffer, &|row| !row.agrees_with(own)))
            .or_else(|| {
                find(AuditCheck::EpochsDiffer(lowest), &|row| {
                    row.listed.config_epoch != own.listed.config_epoch
                })
            })?;
        let text =
            format!("lists {}, and {} lists {}", self.describe(own), row.viewer.name, self.describe(row));
        let mut flaw = own.viewer.flaw(check, &text);
        flaw.places.push(row.viewer.place);
        flaw.slot = own.disputed_slot(row);
        Some(flaw)
    }
}
