//! The cluster's part in the start of a process, before the data is loaded.
//!
//! Rules: BT-1, BT-10, NC-5, HS-10, CF-13.

use rcsim_observe::Event;
use rcsim_protocol::nodes_conf::SavedConfig;
use rcsim_protocol::{Change, NodeFlags, NodeIx};

use super::Cluster;
use crate::context::{Context, IdPurpose};

impl Cluster {
    /// The ID and the flags for [`Cluster::new`]: the ID in nodes.conf (BT-10), or without that file a new ID as a master
    /// (NC-5).
    pub(crate) fn find_or_pick_identity(
        saved: Option<&SavedConfig>,
        cx: &mut Context<'_>,
    ) -> (NodeIx, NodeFlags) {
        let (id, flags) = match saved {
            Some(saved) => {
                let myself = saved.nodes.iter().find(|node| node.flags.any(NodeFlags::MYSELF));
                (myself.expect("the file was checked for the flag myself").id, NodeFlags::NONE)
            }
            None => (cx.chance.pick_id(IdPurpose::Myself), NodeFlags::MYSELF | NodeFlags::MASTER),
        };
        (cx.registry.node(id), flags)
    }

    /// Fills the new table from nodes.conf; without that file, this node is alone in a new shard.
    pub(crate) fn fill_table(&mut self, saved: Option<&SavedConfig>, cx: &mut Context<'_>) {
        match saved {
            Some(saved) => self.restore_from_config(saved, cx),
            None => self.start_new_shard(cx),
        }
        self.generate_secret(cx);
    }

    /// Applies the settings to my own record. A `fresh` node, which has found no nodes.conf, first saves its new ID.
    pub(crate) fn start(&mut self, fresh: bool, cx: &mut Context<'_>) {
        if fresh {
            // The file is saved before the ports are set, so its first version has the address `:0@0` (HS-10).
            self.save_config(true, cx);
        }
        self.apply_configured_ports(cx);
        if self.announces_ip() {
            self.apply_configured_ip(cx);
        }
        self.apply_configured_no_failover();
        // My capability flags are not in the file, so setting them counts as a change (DV-73).
        if self.has(Change::PublishIsShort) {
            self.defer_save_and_state_update();
        }
        self.shuffle(cx.chance);
        cx.emit(Event::Started { node: self.me(), fresh });
    }

    /// Takes the place of [`Cluster::start`] in a server without cluster mode, which serves from its first moment.
    pub(crate) fn start_dormant(&mut self, cx: &mut Context<'_>) {
        self.state_ok = self.slots.first_unassigned().is_none();
        cx.emit(Event::Started { node: self.me(), fresh: false });
    }
}
