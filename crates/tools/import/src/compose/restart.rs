//! The restart policies of the servers' containers.

use rcsim_scenario::{NodeOverride, RestartPolicy};

use super::Import;
use super::container::{ContainerServer, Project};

impl Project<'_> {
    /// A node that has nothing but the restart policy of its service.
    pub(super) fn with_restart_policy(&self, server: &ContainerServer) -> NodeOverride {
        let (restart_policy, most_restarts) = match self.ends_with_container(server) {
            true => policy(&self.containers[server.container].service.restart),
            false => (RestartPolicy::No, None),
        };
        NodeOverride { restart_policy, most_restarts, ..NodeOverride::default() }
    }

    /// Notes the restart policies that do not reach a server.
    pub(super) fn note_restart_policies(&self, import: &mut Import<'_>) {
        for server in self.simulated_servers().filter(|server| !self.ends_with_container(server)) {
            let service = self.containers[server.container].service;
            if policy(&service.restart).0 != RestartPolicy::No {
                import.note(format!(
                    "the restart policy of {} is not simulated, because its servers run in the background",
                    service.name
                ));
            }
        }
    }

    /// Docker sees only the end of a container's first process.
    fn ends_with_container(&self, server: &ContainerServer) -> bool {
        let start = &self.containers[server.container].start;
        start.servers.iter().filter(|it| !it.is_restart).count() == 1
            && (start.is_ready_made || !server.started.is_in_background)
    }
}

/// The policy for a value of `restart`, and its limit. `unless-stopped` differs from `always` only when Docker itself starts.
fn policy(restart: &str) -> (RestartPolicy, Option<u32>) {
    let (word, most) = restart.split_once(':').unwrap_or((restart, ""));
    match word {
        "always" | "unless-stopped" => (RestartPolicy::Always, None),
        "on-failure" => {
            (RestartPolicy::OnFailure, most.parse().ok().filter(|most| (1..=1_000_000).contains(most)))
        }
        _ => (RestartPolicy::No, None),
    }
}
