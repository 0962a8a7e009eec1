//! Nodes whose mounted folders hold the nodes.conf of an earlier start. The disk of a simulated node starts empty, so a
//! script builds the cluster of these files again.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_scenario::cli_call::host_and_port;
use rcsim_scenario::{absolute, code};

use super::container::{Container, ContainerServer, Project};
use super::creation::{self, NodeCommands};
use super::startup::data_folder;
use super::{Import, network};

/// The index of the first slot range among the fields of a line of nodes.conf.
const FIRST_SLOTS: usize = 8;

/// The nodes.conf of one node.
struct NodesFile {
    path: String,
    /// The fields of each line about a node.
    rows: Vec<Vec<String>>,
}

impl NodesFile {
    fn myself(&self) -> Option<&[String]> {
        self.rows.iter().map(Vec::as_slice).find(|row| row[2].contains("myself"))
    }
}

impl Project<'_> {
    /// The script that builds the cluster of the mounted nodes.conf files again, if nothing else creates a cluster.
    /// Reports the files that such a script cannot stand for.
    pub(super) fn earlier_cluster(&self, import: &mut Import<'_>) -> Option<String> {
        let files: Vec<Option<NodesFile>> =
            self.nodes.iter().map(|node| self.nodes_file(node, import)).collect();
        let with_files =
            || self.nodes.iter().zip(&files).filter_map(|(node, file)| Some((node, file.as_ref()?)));
        let (node, file) = with_files().next().filter(|_| !import.diagnostics.has_errors())?;
        let is_stale = with_files().any(|(node, file)| self.has_stale_address(node, file));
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
            let message = format!(
                "\"{}\" starts from the {} that lies there, which is not simulated",
                node.name, file.path
            );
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
        let rows = text.lines().map(|line| line.split_whitespace().map(str::to_owned).collect::<Vec<_>>());
        Some(NodesFile { path, rows: rows.filter(|row| row.len() >= FIRST_SLOTS).collect() })
    }

    /// Whether the file has a peer at an address that leads to no node, or that Docker may give to another container.
    fn has_stale_address(&self, node: &ContainerServer, file: &NodesFile) -> bool {
        file.rows.iter().filter(|row| !row[2].contains("myself")).any(|row| {
            let (host, port) = host_and_port(row[1].split('@').next().unwrap_or_default());
            let is_dynamic = host
                .parse()
                .is_ok_and(|ip| network::is_in_networks(self.file, ip) && !network::is_fixed(self.file, ip));
            is_dynamic || self.node_at(&self.containers[node.container], host, port.unwrap_or(0)).is_none()
        })
    }

    /// `None` unless every node has a file, all files know exactly these nodes, and no slot is being moved.
    fn rebuilding_script(&self, files: &[Option<NodesFile>]) -> Option<String> {
        let own_rows: Vec<&[String]> =
            files.iter().map(|file| file.as_ref()?.myself()).collect::<Option<_>>()?;
        let commands = NodeCommands::of(self);
        let by_id: BTreeMap<&str, &ContainerServer> =
            own_rows.iter().map(|row| row[0].as_str()).zip(&self.nodes).collect();
        let knows_all = |file: &NodesFile| {
            BTreeSet::from_iter(file.rows.iter().map(|row| row[0].as_str())).iter().eq(by_id.keys())
        };
        if by_id.len() != self.nodes.len() || !files.iter().flatten().all(knows_all) {
            return None;
        }
        let (mut masters, mut meetings, mut replicas) = (String::new(), String::new(), String::new());
        for (index, (node, row)) in self.nodes.iter().zip(own_rows).enumerate() {
            let cli = commands.cli_for(node);
            for range in &row[FIRST_SLOTS..] {
                let (first, last) = range.split_once('-').unwrap_or((range, range));
                let (first, last) = first.parse::<u16>().ok().zip(last.parse::<u16>().ok())?;
                masters += &format!("{cli} CLUSTER ADDSLOTSRANGE {first} {last}\n");
            }
            masters += &format!("{cli} CLUSTER SET-CONFIG-EPOCH {}\n", index + 1);
            if index > 0 {
                meetings += &format!("{cli} CLUSTER MEET {}\n", commands.ip_and_port(&self.nodes[0]));
            }
            if row[3] != "-" {
                let master = commands.cli_for(by_id.get(row[3].as_str())?);
                replicas += &format!(
                    "until {cli} CLUSTER REPLICATE $({master} CLUSTER MYID) | grep -q OK; do sleep 1; done\n"
                );
            }
        }
        Some(masters + &meetings + &replicas)
    }
}
