//! PUBLISH and SPUBLISH: a message goes to the local subscribers, and over the cluster bus to other nodes.
//!
//! No node acknowledges a message, and none is kept for later subscribers. Rules: CM-29, PK-20.

use rcsim_protocol::bus::Body;
use rcsim_protocol::{Command, Reply};

use crate::context::Context;
use crate::data::keyspace::Bytes;
use crate::node::Node;
use crate::text::arguments::{ReplyResult, word};

/// PUBLISH: the message goes to every linked node. The reply counts only the local receivers.
pub(crate) fn publish_command(node: &mut Node, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
    let channel = Bytes::from(word(command, 1));
    let message = Bytes::from(word(command, 2));
    let receivers =
        node.with_server(|server, parts| server.deliver_to_subscribers(&channel, &message, parts, cx));
    node.cluster.broadcast(Body::Publish(channel, message), false, &node.data, cx);
    Ok(Reply::Integer(receivers))
}

/// SPUBLISH: the message goes to the nodes of this shard. The reply counts only the local receivers.
pub(crate) fn spublish_command(node: &mut Node, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
    let channel = Bytes::from(word(command, 1));
    let message = Bytes::from(word(command, 2));
    let receivers =
        node.with_server(|server, parts| server.deliver_to_shard_subscribers(&channel, &message, parts, cx));
    node.cluster.broadcast_to_shard(Body::PublishShard(channel, message), &node.data, cx);
    Ok(Reply::Integer(receivers))
}
