//! Warnings for the user where the simulation cannot do with a real server what it does with a node.

use std::collections::BTreeSet;

use rcsim_devices::HostIx;
use rcsim_protocol::Command;
use rcsim_scenario::{Action, Target};

use crate::world::World;

/// The warnings that were not taken out yet.
#[derive(Clone, Debug, Default)]
pub(super) struct RealServerWarnings {
    pending: Vec<String>,
    /// Each unknown command is reported once.
    unknown_commands: BTreeSet<String>,
}

impl World {
    /// Removes and returns the warnings about real servers since the last call, each in one line.
    pub fn take_real_server_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.real_servers.warnings.pending)
    }

    /// Checks that the real servers named by a network fault have joined.
    ///
    /// # Errors
    /// The first one that has not, in one line.
    pub fn check_real_servers_of(&self, action: &Action) -> Result<(), String> {
        let targets = match action {
            Action::Partition { groups, .. } => groups.iter().flatten().collect(),
            Action::Cut { from, to, .. } => vec![from, to],
            Action::Network { between, .. } | Action::Messages { between, .. } => {
                vec![&between.0, &between.1]
            }
            _ => Vec::new(),
        };
        match targets.into_iter().find_map(|target| self.absent_server(target)) {
            Some(name) => Err(format!("no real server \"{name}\" has joined the cluster")),
            None => Ok(()),
        }
    }

    /// Warns if a timeline entry that acts now names a real server that has not joined.
    pub(crate) fn warn_of_absent_server(&mut self, entry: usize) {
        let entry = &self.scenario.timeline[entry];
        if let Err(why) = self.check_real_servers_of(&entry.action) {
            self.real_servers.warnings.pending.push(format!("{why}; {} acts without it", entry.id));
        }
    }

    /// Removes real servers from the targets of an action on processes or machines, with a warning for each.
    pub(crate) fn skip_real_servers(&mut self, hosts: &mut Vec<HostIx>) {
        hosts.retain(|host| {
            let Some(server) = self.real_server_on(*host) else { return true };
            let warning = format!(
                "{} is a real server and was left out: kill or signal its process yourself",
                server.name
            );
            self.real_servers.warnings.pending.push(warning);
            false
        });
    }

    /// Warns of the commands in the stream of a real master that its simulated replicas skip.
    pub(super) fn warn_of_unknown_commands(&mut self, server: usize, commands: &[Command]) {
        let (master, warnings) = (&self.real_servers.servers[server].name, &mut self.real_servers.warnings);
        for command in commands.iter().filter(|command| !rcsim_node::is_known_in_stream(command)) {
            let name = command.name().to_ascii_uppercase().escape_ascii().to_string();
            if warnings.unknown_commands.insert(name.clone()) {
                warnings.pending.push(format!(
                    "{master} replicates {name}, which simulated nodes do not know: its simulated replicas skip \
                     this command, so their data differ from its own"
                ));
            }
        }
    }

    fn absent_server<'a>(&self, target: &'a Target) -> Option<&'a str> {
        match target {
            Target::Node(name) | Target::Terminal(name) if name.starts_with("real-") => {
                self.resolve(target, usize::MAX, 0, None).is_empty().then_some(name.as_str())
            }
            Target::List(members) => members.iter().find_map(|member| self.absent_server(member)),
            Target::MasterOfNode(inner)
            | Target::ReplicaOf(inner)
            | Target::ReplicasOf(inner)
            | Target::OneOf(inner)
            | Target::Expendable(inner) => self.absent_server(inner),
            _ => None,
        }
    }
}
