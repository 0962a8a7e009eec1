//! DEBUG: hands each subcommand to the part that it concerns. Rules: CM-37, DV-127.

use rcsim_protocol::{Command, Reply};

use crate::context::Context;
use crate::node::Node;
use crate::text::arguments::ReplyResult;

pub(crate) fn debug_command(node: &mut Node, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
    let (migrations, parts) = &mut node.split_takeover();
    if migrations.set_debug_switch(command, parts, cx) {
        return Ok(Reply::ok());
    }
    node.server.debug_command(command, &mut node.data, &mut node.cluster, cx)
}
