//! The servers without cluster mode that a user's program gets, beside the cluster or in place of one.

use super::container::{Container, ContainerServer, Project};
use super::startup::data_folder;
use super::{Import, mounts};

impl Project<'_> {
    /// Whether the file is about standalone servers: it has one, and nothing suggests that a cluster was meant.
    pub(super) fn has_only_standalone_servers(&self, import: &Import<'_>) -> bool {
        self.nodes.is_empty()
            && import.possible_nodes.is_empty()
            && import.held_errors.is_empty()
            && !self.containers.iter().flat_map(Container::calls).any(|call| call.forms_a_cluster())
            && self.others.iter().any(|other| self.is_simulated(other))
            && self.others.iter().all(|other| other.configured.missing.is_none())
    }

    /// Whether one of the `others` is simulated. One whose redis.conf is missing was probably meant to be a node.
    pub(super) fn is_simulated(&self, other: &ContainerServer) -> bool {
        self.has_standalone_servers && !other.configured.is_replica && other.configured.missing.is_none()
    }

    /// The nodes, and then the standalone servers.
    pub(super) fn simulated_servers(&self) -> impl Iterator<Item = &ContainerServer> {
        self.nodes.iter().chain(self.others.iter().filter(|other| self.is_simulated(other)))
    }

    /// A server's container ends with it, and so does a tmpfs. So its restart finds nothing of what it has saved there.
    pub(super) fn switch_off_saving_to_memory(&mut self, import: &mut Import<'_>) {
        if !self.has_standalone_servers {
            return;
        }
        for server in &mut self.others {
            if mounts::is_in_memory(&self.containers[server.container].start.mounts, &data_folder(server)) {
                server.configured.settings.save.clear();
                server.configured.settings.appendonly = false;
                import.note(format!(
                    "{} has its data on a tmpfs, so it is simulated without saving them",
                    server.name
                ));
            }
        }
    }

    /// Notes the scripts of a file without a cluster, which are not run.
    pub(super) fn note_left_out_scripts(&self, import: &mut Import<'_>) {
        for container in self.containers.iter().filter(|it| it.calls().next().is_some()) {
            let name = &container.service.name;
            import.note(format!("the script of {name} is not run, so the server lacks what it writes"));
        }
    }
}
