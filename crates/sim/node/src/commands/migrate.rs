//! The second half of MIGRATE: the command, transaction or script that it has suspended continues. Rules: MG-1.

use super::dispatch::finish_suspended_command;
use super::scripts::continue_script;
use crate::context::Context;
use crate::data::migration::exchange::Exchanged;
use crate::node::Node;

/// Continues a MIGRATE whose target has answered, failed or timed out.
pub(crate) fn continue_migrate(node: &mut Node, exchanged: Exchanged, cx: &mut Context<'_>) {
    if !node.data.migration().is_running() {
        return;
    }
    let began_ms = node.clock().cached_ms;
    node.set_cached_ms(cx.now_ms, cx);
    match node.data.end_migrate(&exchanged, cx) {
        Some((_, reply)) if node.server.has_waiting_script() => continue_script(node, Some(reply), cx),
        Some((connection, reply)) => finish_suspended_command(node, connection, reply, began_ms, cx),
        None => {}
    }
}
