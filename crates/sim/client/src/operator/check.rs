//! The subcommands `check`, `info` and `fix`.
//!
//! Rules: CL-7, CL-17 … CL-22.

use litemap::LiteMap;
use rcsim_protocol::{SLOT_COUNT, Slot, SlotSet};

use super::listing::{Endpoint, lines};
use super::manager::{Manager, Reported, integer, text_of};
use super::render;
use super::signature::signature;
use super::tool::Words;

const SECOND_NS: u64 = 1_000_000_000;

impl Manager {
    /// `--cluster info`.
    pub(crate) async fn info(&mut self, words: &[String]) -> Result<(), Reported> {
        let entry = self.entry(words)?;
        self.load(entry).await?;
        self.show_summary().await;
        Ok(())
    }

    /// `--cluster check`, and with `mends` `--cluster fix`.
    pub(crate) async fn check(&mut self, words: &[String]) -> Result<(), Reported> {
        let entry = self.entry(words)?;
        self.load(entry).await?;
        self.show_summary().await;
        self.check_cluster(true).await
    }

    /// Prints the number of keys and slots of the masters (CL-7).
    async fn show_summary(&mut self) {
        let mut masters = 0;
        let mut keys = 0;
        for place in self.masters() {
            let Ok(reply) = self.request_or_print(place, "DBSIZE").await else { return };
            let node = &self.nodes[place];
            let replicas = self.nodes.iter().filter(|other| other.is_replica);
            let replicas = replicas.filter(|other| other.replicates.as_ref() == Some(&node.id)).count();
            self.terminal.print(&render::summary(node, integer(&reply), replicas, self.tool.words));
            masters += 1;
            keys += integer(&reply);
        }
        self.terminal.line(&format!("[OK] {keys} keys in {masters} {}.", self.tool.words.masters));
        self.terminal.line(&format!("{} keys per slot on average.", render::keys_per_slot(keys)));
    }

    /// Prints every node.
    pub(crate) fn show_nodes(&self) {
        self.nodes.iter().for_each(|node| self.terminal.line(&render::node(node, 0)));
    }

    /// Checks the cluster and repairs it if requested (CL-20). Returns an error if a problem remains.
    pub(crate) async fn check_cluster(&mut self, shows_nodes: bool) -> Result<(), Reported> {
        self.terminal.line(&format!(">>> Performing Cluster Check (using node {})", self.address(0)));
        if shows_nodes {
            self.show_nodes();
        }
        let mut result = Ok(());
        if self.is_consistent().await {
            self.terminal.line("[OK] All nodes agree about slots configuration.");
        } else {
            self.report_problem("[ERR] Nodes don't agree about configuration!");
            result = Err(Reported);
        }
        result = self.check_open_slots(result).await?;
        result = self.check_coverage(result).await?;
        if self.options.search_multiple_owners {
            result = self.check_owners(result).await;
        }
        result
    }

    /// Whether all nodes have the same signature (CL-5). A single node always agrees with itself.
    pub(crate) async fn is_consistent(&mut self) -> bool {
        if self.nodes.len() <= 1 {
            return true;
        }
        let mut first = None;
        for place in self.places().collect::<Vec<_>>() {
            let Ok(listing) = self.request_or_print(place, "CLUSTER NODES").await else { return false };
            let signature = signature(&text_of(&listing));
            if *first.get_or_insert_with(|| signature.clone()) != signature {
                return false;
            }
        }
        true
    }

    /// Checks for migrating and importing slots, which remain if a reshard was interrupted.
    async fn check_open_slots(
        &mut self,
        result: Result<(), Reported>,
    ) -> Result<Result<(), Reported>, Reported> {
        self.terminal.line(">>> Check for open slots...");
        let mut open = SlotSet::empty();
        for place in self.places() {
            let holdings = self.nodes[place].holdings.clone();
            for (state, slots) in [("migrating", holdings.migrating), ("importing", holdings.importing)] {
                if slots.is_empty() {
                    continue;
                }
                slots.iter().for_each(|(slot, _)| _ = open.insert(*slot));
                let slots = slots.into_iter().map(|(slot, _)| slot).collect();
                let address = self.address(place);
                self.report_problem(&format!(
                    "[WARNING] Node {address} has slots in {state} state {}.",
                    list(slots)
                ));
            }
        }
        let open: Vec<Slot> = open.iter().collect();
        if open.is_empty() {
            return Ok(result);
        }
        self.terminal.line(&format!("[WARNING] The following slots are open: {}.", list(open.clone())));
        let mut result = Err(Reported);
        if !self.mends {
            return Ok(result);
        }
        for slot in open {
            self.require_all_masters("open slots")?;
            result = self.fix_open_slot(slot).await;
            if result.is_err() {
                break;
            }
        }
        Ok(result)
    }

    /// Checks for slots without an owner.
    async fn check_coverage(
        &mut self,
        result: Result<(), Reported>,
    ) -> Result<Result<(), Reported>, Reported> {
        self.terminal.line(">>> Check slots coverage...");
        let covered = self.nodes.iter().fold(SlotSet::empty(), |all, node| all.union(node.slots()));
        if covered.len() == SLOT_COUNT {
            self.terminal.line("[OK] All 16384 slots covered.");
            return Ok(result);
        }
        self.report_problem("[ERR] Not all 16384 slots are covered by nodes.\n");
        if !self.mends {
            return Ok(Err(Reported));
        }
        self.require_all_masters("slots coverage")?;
        let uncovered = Slot::all().filter(|slot| !covered.contains(*slot)).collect();
        Ok(self.fix_coverage(uncovered).await)
    }

    /// Checks for slots with several owners, or whose keys are on several nodes (CL-21).
    async fn check_owners(&mut self, mut result: Result<(), Reported>) -> Result<(), Reported> {
        self.terminal.line(">>> Check for multiple slot owners...");
        let mut contested = 0;
        for slot in Slot::all() {
            let owners = self.owners_or_holders(slot).await;
            if owners.len() < 2 {
                continue;
            }
            self.terminal.line(&format!("[WARNING] Slot {slot} has {} owners:", owners.len()));
            owners.iter().for_each(|place| self.terminal.line(&format!("    {}", self.address(*place))));
            result = Err(Reported);
            contested += 1;
            if self.mends {
                result = self.fix_owners(slot, &owners).await;
                if result.is_err() {
                    self.terminal.line(&format!("Failed to fix multiple owners for slot {slot}"));
                    break;
                }
                contested -= 1;
            }
        }
        if contested == 0 {
            self.terminal.line("[OK] No multiple owners found.");
        }
        result
    }

    async fn owners_or_holders(&mut self, slot: Slot) -> Vec<usize> {
        let mut owners = Vec::new();
        for place in self.masters() {
            if self.nodes[place].owns(slot) || self.count_keys(place, slot).await.is_ok_and(|keys| keys > 0) {
                owners.push(place);
            }
        }
        owners
    }

    /// Refuses to repair if a master is unreachable, unless the options allow it (CL-22).
    fn require_all_masters(&self, what: &str) -> Result<(), Reported> {
        let unreachable = self.unreachable_masters;
        if unreachable == 0 || self.options.fix_with_unreachable_masters {
            return Ok(());
        }
        let Words { program, masters, .. } = self.tool.words;
        self.terminal.line(&format!(
            "*** Fixing {what} with {unreachable} unreachable {masters} is dangerous: {program} will assume that slots \
             about {masters} that are not reachable are not covered, and will try to reassign them to the reachable \
             nodes. This can cause data loss and is rarely what you want to do. If you really want to proceed use the \
             --cluster-fix-with-unreachable-{masters} option."
        ));
        Err(Reported)
    }

    /// Waits until all nodes agree. If that takes long, prints which links are missing (CL-17).
    pub(crate) async fn wait_for_join(&mut self) {
        self.terminal.shell().sleep(SECOND_NS).await;
        self.terminal.line("Waiting for the cluster to join");
        let mut rounds = 0;
        let patience = 20 + self.nodes.len() * 15 / 100;
        while !self.is_consistent().await {
            self.terminal.print(".");
            self.terminal.shell().sleep(SECOND_NS).await;
            rounds += 1;
            if rounds > patience {
                self.print_missing_links().await;
                rounds = 0;
            }
        }
        self.terminal.line("");
    }

    async fn print_missing_links(&mut self) {
        let mut links: LiteMap<String, Vec<String>> = LiteMap::new();
        for place in self.places() {
            let Ok(listing) = self.request_or_print(place, "CLUSTER NODES").await else { continue };
            for line in lines(&text_of(&listing)).filter(|line| line.flags[0] != "myself") {
                if line.link_state == "disconnected" || line.flags.contains(&"handshake") {
                    links.entry(line.address_text.to_owned()).or_default().push(self.address(place));
                }
            }
        }
        if links.is_empty() {
            return;
        }
        self.terminal.line(&format!("\nWarning: {} node(s) may be unreachable", links.len()));
        for (address, sources) in links {
            self.terminal.line(&match Endpoint::read(&address).filter(|endpoint| endpoint.bus_port != 0) {
                Some(Endpoint { host, bus_port, .. }) => {
                    format!(" - The port {bus_port} of node {host} may be unreachable from:")
                }
                None => format!(" - Node {address} may be unreachable from:"),
            });
            sources.iter().for_each(|source| self.terminal.line(&format!("   {source}")));
        }
        self.terminal.print(
            "Cluster bus ports must be reachable by every node.\nRemember that cluster bus ports are different from \
             standard instance ports.\n",
        );
    }
}

/// Formats slots as `5,6`.
fn list(slots: Vec<Slot>) -> String {
    slots.iter().map(Slot::to_string).collect::<Vec<_>>().join(",")
}
