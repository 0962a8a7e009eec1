//! The SHUTDOWN command. Rules: RB-7.

use rcsim_protocol::{Command, Reply};

use crate::context::Context;
use crate::input::ConnectionId;
use crate::node::Node;
use crate::server::shutdown::ShutdownRequest;

/// Starts or aborts a shutdown. A client that starts one gets a reply only if the shutdown fails.
pub(crate) fn shutdown_command(
    node: &mut Node,
    connection: ConnectionId,
    command: &Command,
    cx: &mut Context<'_>,
) -> Option<Reply> {
    match node.server.parse_shutdown(command) {
        Ok(ShutdownRequest::Start(options)) => {
            if node.server.begin_shutdown(Some(connection), options, &mut node.data, cx) {
                node.save_for_shutdown(cx);
            }
            None
        }
        Ok(ShutdownRequest::Abort) => {
            Some(if node.abort_shutdown(cx) { Reply::ok() } else { Reply::err("No shutdown in progress.") })
        }
        Err(error) => Some(error),
    }
}
