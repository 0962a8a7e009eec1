//! Nodes whose mounted folders hold the nodes.conf of an earlier start. The disk of a simulated node starts empty, so a
//! script builds the cluster of these files again.

use std::collections::BTreeSet;

use rcsim_protocol::nodes_conf::{self, CorruptConfig, SavedNode};
use rcsim_protocol::{Gather, NodeFlags, NodeId};
use rcsim_scenario::code;
use rcsim_shell::absolute;

use super::container::{Container, ContainerServer, Project};
use super::creation::{self, NodeCommands};
use super::startup::data_folder;
use super::{Import, network};

/// The nodes.conf of one node.
struct NodesFile {
    path: String,
    /// Its lines about nodes; none if the file is damaged, so that a server would not start with it.
    rows: Vec<SavedNode>,
    damage: Option<CorruptConfig>,
}

fn is_myself(row: &SavedNode) -> bool {
    row.flags.any(NodeFlags::MYSELF)
}

impl Project<'_> {
    /// The script that builds the cluster of the mounted nodes.conf files again, if nothing else creates a cluster.
    /// Reports the files that such a script cannot stand for.
    pub(super) fn earlier_cluster(&self, import: &mut Import<'_>) -> Option<String> {
        let files: Vec<Option<NodesFile>> =
            self.nodes.iter().map(|node| self.nodes_file(node, import)).collect();
        let with_files =
            || self.nodes.iter().zip(&files).filter_map(|(node, file)| Some((node, file.as_ref()?)));
        let (node, file) = with_files().next()?;
        if import.diagnostics.has_errors() {
            return None;
        }
        let is_stale =
            with_files().any(|(node, file)| file.rows.is_empty() || self.has_stale_address(node, file));
        let may_reset = |it: &Container<'_>| {
            it.script_with_files().contains("rm ") || it.calls().any(|call| call.has_word("reset"))
        };
        let is_renewed =
            self.containers[node.container].start.is_ready_made || self.containers.iter().any(may_reset);
        if import.creates || (creation::by_hand(self).is_none() && (is_renewed || !is_stale)) {
            import.note("a mounted folder has the nodes.conf of an earlier start; the simulation starts with empty disks".to_owned());
            return None;
        }
        let script = self.rebuilding_script(&files).filter(|_| !is_stale && !is_renewed);
        if script.is_some() {
            import.note("the nodes start from their mounted nodes.conf; here a script gives them the same slots and masters, \
                         with new node IDs and without data".to_owned());
        } else {
            let (node, file) = with_files().find(|(_, file)| file.damage.is_some()).unwrap_or((node, file));
            let name = &node.name;
            let path = &file.path;
            let message = match &file.damage {
                Some(damage) => format!("\"{name}\" would not start with its {path}: {damage}"),
                None => format!("\"{name}\" starts from the {path} that lies there, which is not simulated"),
            };
            import
                .error(code::NOT_SIMULATED, self.containers[node.container].service.place, message)
                .help("delete that file, or add --create for a new cluster of these nodes");
        }
        script
    }

    fn nodes_file(&self, node: &ContainerServer, import: &Import<'_>) -> Option<NodesFile> {
        let start = &self.containers[node.container].start;
        let path = absolute(&data_folder(node), &node.configured.settings.cluster_config_file);
        let text = start
            .system
            .read(&start.mounts, &path, import.surroundings)
            .filter(|text| !text.trim().is_empty())?;
        Some(match nodes_conf::parse(text.as_bytes()) {
            Ok(saved) => NodesFile { path, rows: saved.nodes, damage: None },
            Err(damage) => NodesFile { path, rows: Vec::new(), damage: Some(damage) },
        })
    }

    /// Whether the file has a peer at an address that leads to no node, or that Docker may give to another container.
    fn has_stale_address(&self, node: &ContainerServer, file: &NodesFile) -> bool {
        file.rows.iter().filter(|row| !is_myself(row)).any(|row| {
            let is_dynamic = row
                .ip
                .parse()
                .is_ok_and(|ip| network::is_in_networks(self.file, ip) && !network::is_fixed(self.file, ip));
            is_dynamic || self.node_at(&self.containers[node.container], &row.ip, row.port).is_none()
        })
    }

    /// `None` unless every node has a file, all files know exactly these nodes, and no slot is being moved.
    fn rebuilding_script(&self, files: &[Option<NodesFile>]) -> Option<String> {
        let own_rows: Vec<&SavedNode> = files
            .iter()
            .map(|file| file.as_ref()?.rows.iter().find(|row| is_myself(row)))
            .collect::<Option<_>>()?;
        let commands = NodeCommands::of(self);
        let ids: BTreeSet<NodeId> = own_rows.iter().map(|row| row.id).gather();
        let knows_all = |file: &NodesFile| file.rows.iter().map(|row| row.id).gather::<BTreeSet<_>>() == ids;
        let moves_slots = own_rows.iter().any(|row| !row.migrating.is_empty() || !row.importing.is_empty());
        if moves_slots || ids.len() != self.nodes.len() || !files.iter().flatten().all(knows_all) {
            return None;
        }
        let mut masters = String::new();
        let mut meetings = String::new();
        let mut replicas = String::new();
        for (index, (node, row)) in self.nodes.iter().zip(&own_rows).enumerate() {
            let cli = commands.cli_for(node);
            for (first, last) in row.slots.runs() {
                let first = first.number();
                let last = last.number();
                masters += &format!("{cli} CLUSTER ADDSLOTSRANGE {first} {last}\n");
            }
            masters += &format!("{cli} CLUSTER SET-CONFIG-EPOCH {}\n", index + 1);
            if index > 0 {
                meetings += &format!("{cli} CLUSTER MEET {}\n", commands.ip_and_port(&self.nodes[0]));
            }
            if let Some(master) = row.master {
                let master = commands.cli_for(&self.nodes[own_rows.iter().position(|row| row.id == master)?]);
                replicas += &format!(
                    "until {cli} CLUSTER REPLICATE $({master} CLUSTER MYID) | grep -q OK; do sleep 1; done\n"
                );
            }
        }
        Some(masters + &meetings + &replicas)
    }
}
