//! What real clients have done at each node: connections, commands, errors and requests for the topology.

use std::collections::BTreeMap;

use rcsim_protocol::Command;
use serde_json::{Value, json};

use crate::Gateway;

/// The commands that are counted with their subcommand.
const CONTAINERS: [&str; 17] = [
    "ACL",
    "CLIENT",
    "CLUSTER",
    "COMMAND",
    "COMMANDLOG",
    "CONFIG",
    "FUNCTION",
    "HOTKEYS",
    "LATENCY",
    "MEMORY",
    "MODULE",
    "OBJECT",
    "PUBSUB",
    "SCRIPT",
    "SLOWLOG",
    "XGROUP",
    "XINFO",
];
const TOPOLOGY_REQUESTS: [&str; 3] = ["CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES"];
/// A table with this many names takes only commands that exist. Everything else is counted as [`OTHER`], and so is a
/// longer word than [`MAX_WORD`].
const MAX_NAMES: usize = 100;
const MAX_WORD: usize = 32;
const OTHER: &str = "(other)";

/// What real clients have done at one node since the last reset. Orders are not counted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeActivity {
    /// The name of the node.
    pub node: String,
    /// The connections that were opened, also through the seed port. Attempts that were refused or got no answer never
    /// reach rcsim.
    pub connections: u64,
    /// Those of them that neither side has closed.
    pub open_connections: u64,
    /// The commands that were sent, by their names in upper case, such as `GET` or `CLUSTER SLOTS`. Floods of unknown
    /// names are counted as `(other)`.
    pub commands: BTreeMap<String, u64>,
    /// The error replies by their first word, such as `MOVED`, with the injected ones. Errors inside the reply to EXEC are
    /// not counted.
    pub errors: BTreeMap<String, u64>,
    /// CLUSTER SLOTS, CLUSTER SHARDS and CLUSTER NODES together.
    pub topology_requests: u64,
    /// How often `lose-reply` has struck.
    pub lost_replies: u64,
}

impl Gateway {
    /// What real clients have done at each node since the last reset, including the nodes that were removed.
    pub fn activity(&self) -> Vec<NodeActivity> {
        let of_node = |place| {
            let counted = self.client_log.activity(place);
            let topology_requests =
                TOPOLOGY_REQUESTS.iter().filter_map(|name| counted.commands.get(*name)).sum();
            NodeActivity { node: self.name_of(place).to_owned(), topology_requests, ..counted }
        };
        let mut nodes: Vec<NodeActivity> = self.places().map(of_node).collect();
        for (connection, _) in self.clients.of_nodes().filter(|(_, client)| client.is_held()) {
            nodes[self.client_log.place_of(connection).index()].open_connections += 1;
        }
        nodes
    }
}

impl NodeActivity {
    pub(crate) fn count_commands(&mut self, commands: &[Command]) {
        let has_subcommand = |command: &Command| CONTAINERS.iter().any(|name| command.is(0, name));
        // Pipelines often repeat one command.
        for run in commands.chunk_by(|one, next| one.name() == next.name() && !has_subcommand(one)) {
            let command = &run[0];
            let mut buffer = [b' '; 2 * MAX_WORD + 1];
            let words = command.words().take(1 + usize::from(has_subcommand(command)));
            let name = join_in_upper_case(words, &mut buffer).unwrap_or(OTHER);
            count(&mut self.commands, name, run.len() as u64, &|| {
                rcsim::internal::keys_of(command).is_some()
            });
        }
    }

    pub(crate) fn count_error(&mut self, text: &str) {
        let code = text.split(' ').next().filter(|code| code.len() <= MAX_WORD);
        count(&mut self.errors, code.unwrap_or(OTHER), 1, &|| false);
    }

    /// The element of the reply to `RCSIM activity`.
    pub(crate) fn to_json(&self) -> Value {
        json!({
            "node": self.node,
            "connections": self.connections,
            "open_connections": self.open_connections,
            "commands": self.commands,
            "errors": self.errors,
            "topology_requests": self.topology_requests,
            "lost_replies": self.lost_replies,
        })
    }

    /// The counterpart of [`NodeActivity::to_json`].
    pub(crate) fn from_json(json: &Value) -> Option<NodeActivity> {
        let table = |key: &str| {
            json[key]
                .as_object()?
                .iter()
                .map(|(name, count)| Some((name.clone(), count.as_u64()?)))
                .collect::<Option<_>>()
        };
        Some(NodeActivity {
            node: json["node"].as_str()?.to_owned(),
            connections: json["connections"].as_u64()?,
            open_connections: json["open_connections"].as_u64()?,
            commands: table("commands")?,
            errors: table("errors")?,
            topology_requests: json["topology_requests"].as_u64()?,
            lost_replies: json["lost_replies"].as_u64()?,
        })
    }
}

/// Joins at most two words in a buffer of blanks. `None` if one is too long, or not printable ASCII.
fn join_in_upper_case<'a, 'b>(
    words: impl Iterator<Item = &'a [u8]>,
    buffer: &'b mut [u8],
) -> Option<&'b str> {
    let mut start = 0;
    for word in words {
        if word.len() > MAX_WORD || !word.iter().all(u8::is_ascii_graphic) {
            return None;
        }
        buffer[start..].iter_mut().zip(word).for_each(|(to, from)| *to = from.to_ascii_uppercase());
        start += word.len() + 1;
    }
    str::from_utf8(&buffer[..start.checked_sub(1)?]).ok()
}

fn count(table: &mut BTreeMap<String, u64>, name: &str, times: u64, exists: &dyn Fn() -> bool) {
    if let Some(count) = table.get_mut(name) {
        return *count += times;
    }
    let name = if table.len() < MAX_NAMES || exists() { name } else { OTHER };
    *table.entry(name.to_owned()).or_default() += times;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn junk_names_neither_fill_the_table_nor_crowd_out_commands() {
        let mut activity = NodeActivity::default();
        let junk = (0..1_000)
            .map(|number| format!("junk{number} x"))
            .chain((0..1_000).map(|it| format!("cluster {it}")));
        let lines =
            junk.chain(["x".repeat(100), "get a".to_owned(), "get b".to_owned(), "Cluster slots".to_owned()]);
        activity.count_commands(&lines.map(|line| Command::new(line.split(' '))).collect::<Vec<_>>());
        assert_eq!((activity.commands["GET"], activity.commands["CLUSTER SLOTS"]), (2, 1));
        assert_eq!((activity.commands.len(), activity.commands[OTHER]), (MAX_NAMES + 3, 1_901));
    }
}
