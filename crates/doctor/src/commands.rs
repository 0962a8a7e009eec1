//! Prints calls of redis-cli so that they can be pasted into a shell.

use std::net::IpAddr;

use rcsim_protocol::SlotSet;
use rcsim_report::shell;

use crate::cluster_state::ClusterState;
use crate::step::{Call, Step};

/// Writes command lines with the real addresses of the nodes.
#[derive(Clone, Copy)]
pub(crate) struct Commands<'a>(pub(crate) &'a ClusterState);

impl Commands<'_> {
    /// The lines of a step.
    pub(crate) fn of_step(self, step: &Step) -> Vec<String> {
        step.calls(self.0, &|node| self.address(node)).iter().map(|call| self.line(call)).collect()
    }

    /// A command for one node.
    pub(crate) fn at(self, node: usize, command: &str) -> String {
        let (host, port, _) = self.address(node);
        format!("{} -h {} -p {port} {command}", self.tool(), shell::quoted(&host)).trim_end().to_owned()
    }

    /// A command for one node, once for each slot in the place of `%s`.
    pub(crate) fn for_each_slot(self, node: usize, slots: &SlotSet, command: &str) -> String {
        format!("printf '{command}\\n' {} | {}", numbers(slots), self.at(node, ""))
    }

    /// Prints the number of a master's keys that are not in its own slots. Some releases count no keys in other slots.
    pub(crate) fn stray_keys(self, master: usize) -> String {
        let slots = &self.0.nodes[master].slots;
        if slots.is_empty() {
            return self.at(master, "DBSIZE");
        }
        format!(
            "{{ printf 'CLUSTER COUNTKEYSINSLOT %s\\n' {}; echo DBSIZE; }} | {} | awk '{{ own += $1 }} END {{ print 2 * $1 - own }}'",
            numbers(slots),
            self.at(master, "")
        )
    }

    /// `redis-cli --cluster` with these arguments.
    pub(crate) fn manager(self, arguments: &str) -> String {
        format!("{} --cluster {arguments}", self.tool())
    }

    /// `host:port`, quoted.
    pub(crate) fn host_and_port(self, node: usize) -> String {
        let (host, port, _) = self.address(node);
        shell::quoted(&format!("{host}:{port}"))
    }

    /// A host that is unknown, or is neither an IP nor a host name, becomes a word for the user to replace.
    fn address(self, node: usize) -> (String, u16, u16) {
        let node = &self.0.nodes[node];
        let is_name = node.host.starts_with(|first: char| first.is_ascii_alphanumeric())
            && node.host.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_.".contains(letter));
        let is_usable = is_name || node.host.parse::<IpAddr>().is_ok();
        let host = if is_usable { node.host.clone() } else { format!("IP-OF-{}", node.name) };
        (host, node.port, node.cport)
    }

    fn tool(self) -> &'static str {
        if self.0.views.iter().any(|view| view.is_tls_only) { "redis-cli --tls" } else { "redis-cli" }
    }

    fn line(self, call: &Call) -> String {
        match call {
            Call::Command(node, words) => self.at(*node, &shell::command(words)),
            Call::AddSlots(node, slots) => self.at(*node, &format!("CLUSTER ADDSLOTS {}", numbers(slots))),
            Call::SetSlots(node, slots, subcommand, id) if slots.len() == 1 => {
                self.at(*node, &format!("CLUSTER SETSLOT {} {subcommand} {id}", numbers(slots)))
            }
            Call::SetSlots(node, slots, subcommand, id) => {
                format!(
                    "{} | uniq -c",
                    self.for_each_slot(*node, slots, &format!("CLUSTER SETSLOT %s {subcommand} {id}"))
                )
            }
            // redis-cli reads key names back in the quoted form in which it prints them, so any name is safe.
            Call::Migrate(node, slots, host, port) => format!(
                "{} --no-raw | sed -n 's/^ *[0-9]*) \\(.*\\)/MIGRATE {host} {port} \\1 0 60000/p' | {} | uniq -c",
                self.for_each_slot(*node, slots, "CLUSTER GETKEYSINSLOT %s 1000000000"),
                self.at(*node, "")
            ),
            Call::Manager(words, false) => self.manager(&shell::command(words)),
            // It asks before it assigns slots, whatever --cluster-yes says (CL-8).
            Call::Manager(words, true) => format!("yes yes | {}", self.manager(&shell::command(words))),
        }
    }
}

/// Shell words that expand to the numbers of the slots.
pub(crate) fn numbers(slots: &SlotSet) -> String {
    let word = |(first, last): (rcsim_protocol::Slot, rcsim_protocol::Slot)| match first == last {
        true => first.number().to_string(),
        false => format!("$(seq {} {})", first.number(), last.number()),
    };
    slots.runs().into_iter().map(word).collect::<Vec<_>>().join(" ")
}
