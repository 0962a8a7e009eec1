//! Turns packets, tables and replies into lines of text, and compares these.

use rcsim_protocol::bus::{Body, Heartbeat, Message};
use rcsim_protocol::{Command, NodeId, Registry, Reply, RespVersion};

const ID_LENGTH: usize = 40;

/// A packet as lines. The replication offset is left out, because the model gets it from the server.
pub(super) fn packet_lines(message: &Message, registry: &Registry) -> Vec<String> {
    let header = &message.header;
    let address = registry.address_of(header.address);
    let mut lines = vec![
        format!("type {}", message.kind()),
        format!(
            "sender {} {}:{}@{}",
            registry.id(header.sender),
            address.ip_text(),
            address.port,
            address.cport
        ),
        format!("flags {} ({})", header.flags, header.flags.0),
        format!("master {:?}", header.master.map(|master| registry.id(master).to_string())),
        format!("current epoch {}", header.current_epoch),
        format!("config epoch {}", header.config_epoch),
        format!("slots {}", header.slots),
        format!("cluster state {}", if header.cluster_failed { "fail" } else { "ok" }),
        format!("paused {}", header.paused),
        format!("forced vote {}", header.force_ack),
        format!("extension flag {}", header.extensions),
        format!("short header {}", header.is_short),
    ];
    match &message.body {
        Body::Ping(heartbeat) | Body::Pong(heartbeat) | Body::Meet(heartbeat) => {
            lines.extend(heartbeat_lines(heartbeat, registry));
        }
        Body::Fail(node) => lines.push(format!("about {}", registry.id(*node))),
        Body::Update(update) => lines.push(format!(
            "about {}, epoch {}, slots {}",
            registry.id(update.node),
            update.config_epoch,
            update.slots
        )),
        body => lines.push(format!("{body:?}")),
    }
    lines
}

fn heartbeat_lines(heartbeat: &Heartbeat, registry: &Registry) -> Vec<String> {
    let entries = heartbeat.gossip.iter().map(|entry| {
        let card = registry.card_of(entry.card);
        let id = registry.id(card.node);
        let address = registry.address_of(card.address);
        let ip = address.ip_text();
        let port = address.port;
        let cport = address.cport;
        let flags = card.flags;
        let ping = entry.ping_sent;
        let pong = entry.pong_received;
        format!("gossip {id} {ip}:{port}@{cport} {flags} ({}) ping {ping} pong {pong}", flags.0)
    });
    let mut lines: Vec<String> = entries.collect();
    lines.extend(
        heartbeat.hostname.iter().filter(|name| !name.is_empty()).map(|name| format!("hostname {name}")),
    );
    if let Some(extensions) = &heartbeat.extensions {
        lines.extend(extensions.shard.map(|shard| format!("shard-id={shard}")));
        lines.extend(extensions.secret.map(|secret| format!("secret {secret}")));
        lines.extend(extensions.names.as_ref().map(|names| format!("{names:?}")));
        lines.extend(
            extensions.forgotten.iter().map(|(id, seconds)| format!("forgotten {id} for {seconds} s")),
        );
    }
    lines
}

/// Parts of the names of the CLUSTER INFO fields that are not compared (DV-65). The model counts the bytes of a packet when it
/// is queued, and a server when it is written. It does not have the other statistics.
const UNCOMPARED_FIELDS: [&str; 5] = [
    "_bytes_sent:",
    "cluster_config_save_status:",
    "cluster_config_last_save_time:",
    "_links_established_",
    "cluster_io_",
];

/// A reply as lines, in the form of RESP2; `None` if the reply depends on keys or socket buffers.
pub(super) fn reply_lines(command: &Command, reply: &Reply) -> Option<Vec<String>> {
    if ["getkeysinslot", "countkeysinslot", "slot-stats", "links"].iter().any(|name| command.is(1, name)) {
        return None;
    }
    Some(match reply.clone().as_received(RespVersion::Resp2) {
        Reply::Bulk(text) => {
            let text = String::from_utf8_lossy(&text);
            let is_compared = |line: &&str| !UNCOMPARED_FIELDS.iter().any(|name| line.contains(name));
            text.lines().filter(is_compared).map(str::to_owned).collect()
        }
        Reply::Array(items) => items.iter().map(|item| item.to_string().replace('\n', " ")).collect(),
        other => vec![other.to_string()],
    })
}

/// The lines that only one side has, in any order; `None` if there are none. A provisional shard ID of the model stands for
/// any ID, because the server picks its own at random (DV-1).
pub(super) fn difference(
    mut model: Vec<String>,
    mut server: Vec<String>,
    registry: &Registry,
) -> Option<String> {
    if model == server {
        return None;
    }
    model.retain(|line| {
        let position =
            server.iter().position(|other| line == other || is_same_but_for_shard(line, other, registry));
        position.map(|position| server.remove(position)).is_none()
    });
    let list = |side: &str, lines: Vec<String>| -> String {
        lines.iter().map(|line| format!("\n  {side} {line}")).collect()
    };
    let text = list("model: ", model) + &list("server:", server);
    (!text.is_empty()).then_some(text)
}

fn is_same_but_for_shard(model: &str, server: &str, registry: &Registry) -> bool {
    let Some(start) = model.find("shard-id=").map(|at| at + "shard-id=".len()) else { return false };
    let end = start + ID_LENGTH;
    let is_provisional = |shard: NodeId| {
        (0..registry.node_count()).any(|node| registry.id(rcsim_protocol::NodeIx(node)).derived() == shard)
    };
    (model.get(..start), model.get(end..)) == (server.get(..start), server.get(end..))
        && model[start..end].parse().is_ok_and(is_provisional)
}
