//! DEBUG: hands each subcommand to the part that it concerns. Rules: CM-37, DV-127.

use rcsim_protocol::{Command, Reply};

use crate::context::Context;
use crate::node::Node;
use crate::text::arguments::ReplyResult;

pub(crate) fn debug_command(node: &mut Node, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
    let Node { server, data, cluster, migrations, .. } = node;
    if migrations.set_debug_switch(command, cluster, data, server, cx) {
        return Ok(Reply::ok());
    }
    server.debug_command(command, data, cluster, cx)
}
