//! Reads `CLUSTER SHARDS` in the forms that redis-cli prints: nested lists, maps, raw lines and JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::{Epoch, NodeFlags, NodeId, SLOT_COUNT, SlotSet};

use super::text::{Line, id, slot_range};
use crate::view::{ID_START, RecordedView, Source, summary_line};

/// The names of the fields of shards and nodes. They tell a name from a value, because the raw form drops empty values.
const NAMES: [&str; 12] = [
    "slots",
    "nodes",
    "id",
    "port",
    "tls-port",
    "ip",
    "endpoint",
    "hostname",
    "role",
    "replication-offset",
    "health",
    "availability-zone",
];

#[derive(Default)]
struct Shard<'a> {
    /// The first and last slot of each range.
    bounds: Vec<&'a str>,
    nodes: Vec<BTreeMap<&'a str, &'a str>>,
}

/// The last reply in the text; `None` if there is none.
pub(super) fn view(lines: &mut [Line]) -> Option<RecordedView> {
    let unused = lines.iter().filter(|line| !line.is_used);
    let words: Vec<&str> = unused.flat_map(|line| words(&line.text)).collect();
    let mut view = RecordedView { source: Source::Shards, ..RecordedView::default() };
    let mut listed = BTreeSet::new();
    for shard in shards(&words) {
        add_shard(&shard, &mut view, &mut listed);
    }
    if view.nodes.is_empty() {
        return None;
    }
    // Some releases list a failed master without its slots.
    let has_failed_master =
        view.nodes.iter().any(|node| node.flags.any(NodeFlags::FAIL) && node.master.is_none());
    view.is_partial |= has_failed_master && view.assigned().len() < SLOT_COUNT;
    let is_of_reply = |line: &Line| {
        let words: Vec<&str> = self::words(&line.text).collect();
        words.contains(&"id") || matches!(words[..], [only] if id(only).is_some())
    };
    lines.iter_mut().for_each(|line| line.is_used |= is_of_reply(line));
    Some(view)
}

/// The values of a line, without list numbers, types and punctuation.
fn words(line: &str) -> impl Iterator<Item = &str> {
    let is_decoration = |word: &&str| {
        let is_index = word.strip_suffix([')', '#']).is_some_and(|number| number.parse::<u32>().is_ok());
        word.is_empty() || is_index || matches!(*word, "(integer)" | "(empty" | "array)" | "=>" | ":")
    };
    line.split(|letter: char| letter.is_whitespace() || "\"'[]{},".contains(letter))
        .filter(move |word| !is_decoration(word))
        .map(|word| word.strip_prefix(':').filter(|rest| rest.parse::<u64>().is_ok()).unwrap_or(word))
}

fn shards<'a>(words: &[&'a str]) -> Vec<Shard<'a>> {
    let mut shards: Vec<Shard<'a>> = Vec::new();
    for (index, name) in words.iter().enumerate() {
        let rest = &words[index + 1..];
        if *name == "slots" {
            let numbers = rest.iter().take_while(|word| word.parse::<u16>().is_ok()).count();
            if rest.get(numbers) == Some(&"nodes") {
                shards.push(Shard { bounds: rest[..numbers].to_vec(), nodes: Vec::new() });
            }
        }
        let value = rest.first().filter(|value| NAMES.contains(name) && !NAMES.contains(value));
        let (Some(shard), Some(value)) = (shards.last_mut(), value) else { continue };
        if *name == "id" {
            shard.nodes.push(BTreeMap::new());
        }
        if let Some(node) = shard.nodes.last_mut() {
            node.entry(name).or_insert(value);
        }
    }
    shards
}

fn add_shard(shard: &Shard<'_>, view: &mut RecordedView, listed: &mut BTreeSet<NodeId>) {
    let mut nodes: Vec<SavedNode> = shard.nodes.iter().filter_map(|fields| node(fields, view)).collect();
    // The replies of several nodes may follow each other.
    if nodes.iter().any(|node| listed.contains(&node.id)) {
        view.nodes.clear();
        Arc::make_mut(&mut view.shards).clear();
        listed.clear();
    }
    Arc::make_mut(&mut view.shards).push(shard.nodes.iter().filter_map(offset).collect());
    listed.extend(nodes.iter().map(|node| node.id));
    // After a failover the shard also lists its failed old master.
    let masters = nodes.iter_mut().filter(|node| node.flags.any(NodeFlags::MASTER));
    let master = masters.min_by_key(|node| node.flags.any(NodeFlags::FAIL)).map(|master| {
        let ranges = shard.bounds.chunks(2).filter_map(|bounds| slot_range(&bounds.join("-")));
        master.slots = ranges.fold(SlotSet::empty(), |all, range| all.union(&range));
        view.current_epoch = Epoch(view.current_epoch.0 + 1);
        master.config_epoch = view.current_epoch;
        master.id
    });
    view.is_partial |= master.is_none() && !shard.bounds.is_empty();
    for replica in nodes.iter_mut().filter(|node| node.flags.any(NodeFlags::SLAVE)) {
        (replica.master, replica.config_epoch) = (master, view.current_epoch);
    }
    view.nodes.extend(nodes);
}

fn offset(fields: &BTreeMap<&str, &str>) -> Option<(String, u64)> {
    Some((fields.get("id")?.get(..ID_START)?.to_owned(), fields.get("replication-offset")?.parse().ok()?))
}

/// The shards in the line to which the collect script has cut CLUSTER SHARDS down: `;id=offset,id=offset,;…`.
pub(super) fn collected_offsets(line: &str) -> Vec<Vec<(String, u64)>> {
    let node = |pair: &str| {
        let (id, offset) = pair.split_once('=')?;
        Some((id.to_owned(), offset.parse().ok()?))
    };
    line.split(';').map(|shard| shard.split(',').filter_map(node).collect()).collect()
}

/// `None` for the id of the shard itself, which has no role.
fn node(fields: &BTreeMap<&str, &str>, view: &mut RecordedView) -> Option<SavedNode> {
    let mut flags = match *fields.get("role")? {
        "master" | "primary" => NodeFlags::MASTER,
        _ => NodeFlags::SLAVE,
    };
    let number =
        |name: &str| fields.get(name).and_then(|port| port.parse::<u16>().ok()).filter(|port| *port != 0);
    let port = number("port").or(number("tls-port"));
    view.is_tls_only |= number("port").is_none() && port.is_some();
    view.is_partial |= !fields.contains_key("health");
    flags.set(NodeFlags::FAIL, fields.get("health").is_some_and(|health| health.starts_with("fail")));
    flags.set(NodeFlags::NOADDR, port.is_none());
    let host = fields.get("ip").or(fields.get("endpoint")).filter(|host| **host != "?");
    Some(summary_line(id(fields.get("id")?)?, host.copied().unwrap_or_default(), port.unwrap_or(0), flags))
}
