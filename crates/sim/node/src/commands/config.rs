//! CONFIG SET: new settings take effect in every part at once. Rules: CF-3 … CF-26.

use rcsim_observe::Reconfiguration;
use rcsim_protocol::{Command, Reply};

use crate::context::Context;
use crate::effect::Effect;
use crate::input::ConnectionId;
use crate::node::Node;

pub(crate) fn config_set(
    node: &mut Node,
    connection: ConnectionId,
    command: &Command,
    cx: &mut Context<'_>,
) -> Option<Reply> {
    let settings = match node.server.accept_config_set(connection, command, node.data.is_loading(), cx) {
        Ok(settings) => settings,
        Err(error) => return Some(error),
    };
    let before = node.set_settings(settings);
    node.cluster.apply_settings(&before, cx);
    node.data.apply_settings(&before, cx);
    cx.effects.push(Effect::Reconfiguration(Reconfiguration::Settings));
    Some(Reply::ok())
}
