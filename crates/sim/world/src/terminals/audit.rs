//! Sets up the program of an `audit` entry.

use rcsim_client::Program;
use rcsim_client::audit::{Audit, AuditedNode};
use rcsim_scenario::{AuditShutdown, ConfigFile};

use crate::io::host_of;
use crate::timeline::ClusterContext;

/// An audit of all nodes.
pub(super) fn audit_as_program(rounds: u32, shutdown: AuditShutdown, cx: &ClusterContext<'_>) -> Program {
    let node = |place| AuditedNode {
        place,
        name: cx.io.directory.name(host_of(place)).to_owned(),
        address: cx.io.addresses.client_address(place),
        password: cx.hosts[place].machine().settings().requirepass.clone(),
    };
    let shutdown = match shutdown {
        AuditShutdown::None => None,
        AuditShutdown::Save => Some("SHUTDOWN SAVE NOW FORCE"),
        AuditShutdown::NoSave => Some("SHUTDOWN NOSAVE NOW FORCE"),
    };
    let rewrites_config = cx.io.scenario.cluster.config_file != ConfigFile::ReadOnly;
    Audit { nodes: cx.io.directory.places().map(node).collect(), rounds, shutdown, rewrites_config }
        .into_program()
}
