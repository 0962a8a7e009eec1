//! What of two outputs has to be equal.
//!
//! Ids and addresses are names by then. Masked are times, counts of messages, offsets of streams, epochs, and the order of
//! tables: those are chance, or of another life, in both worlds. Everything else has to be the same, letter by letter.

use super::stage::Stage;

/// No server listens on these ports.
pub(super) const NOBODY: [u16; 4] = [22290, 31999, 7599, 32190];

/// The first line of the repair of one slot.
const REPAIR: &str = ">>> Fixing open slot ";

impl Stage {
    /// What has to be equal: lines, each node with what is told of it below; sorted where nodes are gone through.
    pub(super) fn comparable(&self, text: &str) -> Vec<String> {
        let text = NOBODY.iter().fold(self.masked(text.trim_end()), |text, port| {
            text.replace(&format!("127.0.0.1:{port}"), "nobody")
                .replace(&format!("{}:{port}", self.cast[0].our_ip), "nobody")
        });
        let text = self.with_parts_of_addresses(&without_measures(&text));
        if let Some(table) = unordered_table(&text) {
            return table;
        }
        let lines = text.lines().filter(|line| !line.starts_with("cluster_stats_messages"));
        let mut items: Vec<String> = Vec::new();
        let chance = text.contains("no keys across the cluster");
        for line in lines.map(|line| self.line(line.trim_end(), chance)) {
            if self.hides_masters && line.starts_with("   replicates ") {
                continue;
            }
            match items.last_mut() {
                // A dot for each second.
                Some(item)
                    if item == "Waiting for the cluster to join" && line.trim_matches('.').is_empty() => {}
                // The empty line behind an error.
                Some(item) if line.is_empty() && kind(item) == Some("of a node") => {}
                Some(item) if is_told_of(item, &line) => item.push_str(&format!("\n{line}")),
                _ => items.push(line),
            }
        }
        // What goes to standard error comes first where both ends are one file.
        items.sort_by_key(|item| !item.starts_with("Could not connect to "));
        for group in items.chunk_by_mut(|one, other| kind(one).is_some() && kind(one) == kind(other)) {
            group.sort();
        }
        with_sorted_repairs(items)
    }

    /// Addresses that are told as an IP and a port, without both: the id beside them identifies the node.
    fn with_parts_of_addresses(&self, text: &str) -> String {
        let ports = self.cast.iter().map(|actor| actor.port).chain([6379]);
        let text = self.cast.iter().fold(text.to_owned(), |text, actor| {
            text.replace(&format!("\"{}\"", actor.our_ip), "ip")
                .replace(&format!("ip={}", actor.our_ip), "ip")
                .replace(&format!("master_host:{}", actor.our_ip), "master_host")
        });
        let text = text.replace("\"127.0.0.1\"", "ip").replace("ip=127.0.0.1", "ip");
        let text = text.replace("master_host:127.0.0.1", "master_host");
        ports.fold(text, |text, port| {
            text.replace(&format!("(integer) {port}"), "port")
                .replace(&format!("\"{port}\""), "port")
                .replace(&format!("port={port}"), "port")
                .replace(&format!(" :{port}@"), " :port@")
                .replace(&format!("master_port:{port}"), "master_port")
        })
    }

    /// A line without times, epochs of nodes, nodes that were taken by chance, and, if that is wanted, keys.
    fn line(&self, line: &str, chance: bool) -> String {
        // CLUSTER REPLICAS has the same lines in a list.
        let line = line.strip_prefix("1) \"").map_or(line, |line| line.trim_end_matches('"'));
        let words: Vec<&str> = line.split(' ').collect();
        if words.len() >= 8 && ["connected", "disconnected"].contains(&words[7]) {
            let address = words[1].split('@').next().unwrap_or_default();
            return [&[words[0], address, words[2], words[3], words[7]], &words[8..]].concat().join(" ");
        }
        if let Some((warning, slots)) = line.split_once(" slots are open: ") {
            let mut slots: Vec<&str> = slots.trim_end_matches('.').split(',').collect();
            slots.sort_unstable();
            return format!("{warning} slots are open: {slots:?}");
        }
        // A dot for each question.
        if let Some((before, after)) = line.split_once(" via atomic slot migration") {
            let after = self.line(after.trim_start_matches('.'), chance);
            return format!("{before} via atomic slot migration {after}");
        }
        let counts = ["cluster_current_epoch:", "cluster_my_epoch:"];
        if chance && line.starts_with(">>> Covering slot ") {
            return line.split(" with ").next().unwrap_or_default().to_owned();
        }
        let keys = line.split_once(" -> ");
        let other = counts.iter().find(|count| line.starts_with(**count));
        match (keys, other) {
            (_, Some(count)) => (*count).to_owned(),
            (Some((node, rest)), _) if self.hides_keys && rest.contains(" keys | ") => {
                format!("{node} -> {}", rest.split_once(" | ").expect("slots follow").1)
            }
            _ if self.hides_keys && line.ends_with("per slot on average.") => "keys per slot".to_owned(),
            _ if self.hides_keys && line.starts_with("[OK] ") && line.contains(" keys in ") => {
                "keys".to_owned()
            }
            _ => line.to_owned(),
        }
    }
}

/// The real tool repairs open slots in the order of a hash table.
fn with_sorted_repairs(items: Vec<String>) -> Vec<String> {
    let mut sections: Vec<&[String]> =
        items.chunk_by(|_, next| !next.starts_with(REPAIR) && !next.starts_with(">>> Check ")).collect();
    for repairs in
        sections.chunk_by_mut(|one, next| one[0].starts_with(REPAIR) && next[0].starts_with(REPAIR))
    {
        repairs.sort();
    }
    sections.concat()
}

/// Whether a line tells more of the node that an item begins with.
fn is_told_of(item: &str, line: &str) -> bool {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let first = item.lines().next().unwrap_or_default();
    let is_node = ["M: ", "S: "].iter().any(|role| first.trim_start().starts_with(role));
    is_node && indent(line) == indent(first) + 3
}

/// The kind of a line that is printed once for each node or slot, in the order of a table.
fn kind(item: &str) -> Option<&'static str> {
    let kinds = [
        ("Could not connect to ", "connection"),
        ("M: ", "node"),
        ("S: ", "node"),
        ("    M: ", "source"),
        ("[WARNING] Node ", "warning"),
        ("*** Found keys about", "keys"),
        ("*** New timeout set", "timeout"),
        (">>> Covering slot ", "cover"),
    ];
    let known = kinds.into_iter().find(|(beginning, _)| item.starts_with(beginning)).map(|(_, kind)| kind);
    let name = item.split([' ', ':']).next().unwrap_or_default();
    let is_name = name.len() == 2 && name.starts_with(['n', 'e']);
    known.or_else(|| is_name.then_some("of a node"))
}

/// What is measured in a run: the line behind its name in a list, or the rest of its line in INFO.
const MEASURES: [&str; 4] =
    ["replication-offset", "create-time", "send-buffer-allocated", "send-buffer-used"];
const MEASURES_OF_INFO: [&str; 8] = [
    "master_repl_offset:",
    "slave_repl_offset:",
    "slave_read_repl_offset:",
    "repl_backlog_histlen:",
    "repl_backlog_first_byte_offset:",
    "master_last_io_seconds_ago:",
    "master_replid:",
    "slave0:",
];

fn without_measures(text: &str) -> String {
    let is_role = ["1) \"master\"", "1) \"slave\""].iter().any(|role| text.starts_with(role));
    let mut lines = Vec::new();
    let mut is_measure = false;
    for line in text.lines() {
        let info = MEASURES_OF_INFO.iter().find(|name| line.starts_with(**name));
        let offset = line.split_once("(integer) ").filter(|_| is_measure || is_role);
        let offset = offset.or_else(|| line.split_once("3) \"").filter(|_| is_role));
        lines.push(info.copied().or(offset.map(|(name, _)| name)).unwrap_or(line));
        is_measure = MEASURES.iter().any(|name| line.trim_end().ends_with(&format!("\"{name}\"")));
    }
    lines.join("\n")
}

/// The parts of CLUSTER SHARDS and CLUSTER LINKS, which come in the order of a table.
fn unordered_table(text: &str) -> Option<Vec<String>> {
    let column = |line: &str| line.find(") ");
    let first = text.lines().next()?;
    let is_table = ["1) \"slots\"", "1) \"direction\""].iter().any(|name| first.ends_with(name));
    let outer = column(first)?;
    if !is_table {
        return None;
    }
    let mut parts: Vec<String> = Vec::new();
    for line in text.lines() {
        let is_next = column(line) == Some(outer);
        let rest = line.get(outer + 2..).unwrap_or_default();
        match parts.last_mut() {
            Some(part) if !is_next => part.push_str(&format!("\n{rest}")),
            _ => parts.push(rest.to_owned()),
        }
    }
    parts.sort();
    Some(parts)
}
