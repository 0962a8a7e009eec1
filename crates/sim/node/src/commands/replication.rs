//! REPLCONF, SYNC and PSYNC. A full sync can start at once, and then reads the cluster's open slots. Rules: RP-17, DV-104.

use rcsim_protocol::{Command, Reply};

use crate::context::Context;
use crate::input::ConnectionId;
use crate::node::Node;

/// Runs a command of a replica's handshake. Returns `None` if no reply is due now.
pub(crate) fn replication_command(
    node: &mut Node,
    connection: ConnectionId,
    command: &Command,
    cx: &mut Context<'_>,
) -> Option<Reply> {
    let ip = node.server.ip_of_client(connection);
    let (data, host) = &mut node.split_data();
    data.run_replconf_or_psync(connection, ip, command, host, cx)
}
