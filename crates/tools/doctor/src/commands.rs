//! Prints calls of redis-cli so that they can be pasted into a shell.

use std::net::IpAddr;

use rcsim_protocol::{NodeId, SlotSet};
use rcsim_report::shell::posix;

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

    /// A line with a word for the user to replace in place of each ID that the input has only in part.
    pub(crate) fn without_made_up_ids(self, line: &str) -> String {
        let hide = |line: String, id: &NodeId| {
            line.replace(&id.to_string(), &format!("ID-OF-{}", self.0.name_of(*id)))
        };
        self.0.short_ids.keys().fold(line.to_owned(), hide)
    }

    /// A command for one node.
    pub(crate) fn at(self, node: usize, command: &str) -> String {
        let (host, port, _) = self.address(node);
        format!("{} -h {} -p {port} {command}", self.tool(), posix::quoted(&host)).trim_end().to_owned()
    }

    /// Prints the number of a master's keys that are not in its own slots. Some releases count no keys in other slots.
    pub(crate) fn stray_keys(self, master: usize) -> String {
        let slots = &self.0.nodes[master].slots;
        if slots.is_empty() {
            return self.at(master, "INFO keyspace");
        }
        self.for_each_database(master, |cli, _| {
            format!(
                "{{ printf 'CLUSTER COUNTKEYSINSLOT %s\\n' {}; echo DBSIZE; }} | {cli} | awk '{{ own += $1 }} END {{ print 2 * $1 - own }}'",
                numbers(slots)
            )
        })
    }

    /// Prints the different numbers of keys that a node has in each of the slots and databases.
    pub(crate) fn count_keys(self, node: usize, slots: &SlotSet) -> String {
        let count = |cli: &str, _: &str| for_each_slot(slots, "CLUSTER COUNTKEYSINSLOT %s", cli);
        self.for_each_database(node, count) + " | sort -u"
    }

    /// Writes all databases of a node to a file. A replica whose link is down refuses `--rdb`.
    pub(crate) fn backup(self, node: usize) -> Vec<String> {
        match self.0.nodes[node].is_replica {
            true => ["SAVE", "CONFIG GET dir", "CONFIG GET dbfilename"].map(|it| self.at(node, it)).to_vec(),
            false => vec![
                self.at(node, &format!("--rdb backup-{}-$(date +%s).rdb", self.0.nodes[node].id.short())),
            ],
        }
    }

    /// `redis-cli --cluster` with these arguments.
    pub(crate) fn manager(self, arguments: &str) -> String {
        format!("{} --cluster {arguments}", self.tool())
    }

    /// `host:port`, quoted.
    pub(crate) fn host_and_port(self, node: usize) -> String {
        let (host, port, _) = self.address(node);
        posix::quoted(&format!("{host}:{port}"))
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

    /// Repeats a command, which gets the call of redis-cli and the number of the database. The node is asked for its
    /// databases when the command runs; if it does not answer, nothing is printed, so no guard passes.
    fn for_each_database(self, node: usize, command: impl Fn(&str, &str) -> String) -> String {
        if !self.0.may_have_databases() {
            return command(&self.at(node, ""), "0");
        }
        format!(
            "for db in $({} | sed -n 's/^# Keyspace.*/0/p; s/^db\\([1-9][0-9]*\\):.*/\\1/p'); do {}; done",
            self.at(node, "INFO keyspace"),
            command(&self.at(node, "-n $db"), "$db")
        )
    }

    fn tool(self) -> &'static str {
        if self.0.views.iter().any(|view| view.is_tls_only) { "redis-cli --tls" } else { "redis-cli" }
    }

    fn line(self, call: &Call) -> String {
        match call {
            Call::Command(node, words) => self.at(*node, &posix::command(words)),
            Call::AddSlots(node, slots) => self.at(*node, &format!("CLUSTER ADDSLOTS {}", numbers(slots))),
            Call::SetSlots(node, slots, words) if slots.len() == 1 => {
                self.at(*node, &format!("CLUSTER SETSLOT {} {words}", numbers(slots)))
            }
            Call::SetSlots(node, slots, words) => {
                for_each_slot(slots, &format!("CLUSTER SETSLOT %s {words}"), &self.at(*node, ""))
                    + " | uniq -c"
            }
            // redis-cli reads key names back in the quoted form in which it prints them, so any name is safe.
            Call::Migrate(node, slots, host, port) => {
                let migrate = |cli: &str, database: &str| {
                    format!(
                        "{} --no-raw | sed -n \"s/^ *[0-9]*) \\(.*\\)/MIGRATE {host} {port} \\1 {database} 60000/p\" | {cli}",
                        for_each_slot(slots, "CLUSTER GETKEYSINSLOT %s 1000000000", cli)
                    )
                };
                self.for_each_database(*node, migrate) + " | sort | uniq -c"
            }
            Call::Manager(words, false) => self.manager(&posix::command(words)),
            // It asks before it assigns slots, whatever --cluster-yes says (CL-8).
            Call::Manager(words, true) => format!("yes yes | {}", self.manager(&posix::command(words))),
        }
    }
}

/// Sends a command once for each slot in the place of `%s`.
fn for_each_slot(slots: &SlotSet, command: &str, cli: &str) -> String {
    format!("printf '{command}\\n' {} | {cli}", numbers(slots))
}

/// Shell words that expand to the numbers of the slots.
pub(crate) fn numbers(slots: &SlotSet) -> String {
    let word = |(first, last): (rcsim_protocol::Slot, rcsim_protocol::Slot)| match first == last {
        true => first.number().to_string(),
        false => format!("$(seq {} {})", first.number(), last.number()),
    };
    slots.runs().into_iter().map(word).collect::<Vec<_>>().join(" ")
}
