//! Decides where one node's table ends and the next one begins: a table names each node once, and has one `myself`.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::{NodeFlags, NodeId, SLOT_COUNT};

use super::node_lines::{NodeRecord, Record};
use crate::view::{RecordedView, Source, assigned, names_only_listed_masters};

/// The tables in the order of the text.
pub(super) fn views(records: Vec<Record>) -> Vec<RecordedView> {
    let mut views = Vec::new();
    let mut blocks: Vec<Vec<NodeRecord>> = vec![Vec::new()];
    for record in records {
        match record {
            Record::Node(node) => blocks.last_mut().expect("there is always a block").push(*node),
            Record::Gap => blocks.push(Vec::new()),
            Record::Epochs(current, last_vote) => {
                let mut found = tables(std::mem::replace(&mut blocks, vec![Vec::new()]));
                if let Some(file) = found.last_mut() {
                    file.source = Source::File;
                    (file.current_epoch, file.last_vote_epoch) = (file.current_epoch.max(current), last_vote);
                }
                views.extend(found);
            }
        }
    }
    views.extend(tables(blocks));
    views
}

/// A block is a run of lines without a gap. Blocks are joined as long as they can be one table.
fn tables(blocks: Vec<Vec<NodeRecord>>) -> Vec<RecordedView> {
    let mut tables: Vec<Vec<NodeRecord>> = Vec::new();
    let mut last = TableKeys::default();
    for part in blocks.into_iter().flat_map(split) {
        if tables.is_empty() || part.iter().any(|record| last.is_foreign(record)) {
            tables.push(Vec::new());
            last = TableKeys::default();
        }
        part.iter().for_each(|record| last.add(record));
        tables.last_mut().expect("there is a table").extend(part);
    }
    tables.into_iter().map(view).collect()
}

/// The ids of a table, and whether it has its `myself`.
#[derive(Default)]
struct TableKeys {
    ids: BTreeSet<NodeId>,
    has_myself: bool,
}

impl TableKeys {
    fn add(&mut self, record: &NodeRecord) {
        self.ids.insert(record.node.id);
        self.has_myself |= is_myself(record);
    }

    fn is_foreign(&self, record: &NodeRecord) -> bool {
        self.ids.contains(&record.node.id) || (self.has_myself && is_myself(record))
    }
}

fn is_myself(record: &NodeRecord) -> bool {
    record.node.flags.any(NodeFlags::MYSELF)
}

/// Splits tables that follow each other without a gap.
fn split(block: Vec<NodeRecord>) -> Vec<Vec<NodeRecord>> {
    let mut tables = Vec::new();
    let mut rest = &block[..];
    let mut counts: BTreeMap<NodeId, usize> = BTreeMap::new();
    block.iter().for_each(|record| *counts.entry(record.node.id).or_default() += 1);
    while !rest.is_empty() {
        let (table, after) = rest.split_at(first_length(rest, &counts));
        tables.push(table.to_vec());
        rest = after;
    }
    tables
}

/// The length of the first table. The next one may begin with nodes that the first does not know. If either is incomplete,
/// the first ends earlier: where both are complete, or after a node that no other line mentions.
fn first_length(records: &[NodeRecord], counts: &BTreeMap<NodeId, usize>) -> usize {
    let longest = longest_table(records);
    let names_listed_masters =
        |table: &[NodeRecord]| table.iter().any(is_myself) && names_only_listed_masters(&lines(table));
    let next = longest_table(&records[longest.len()..]);
    if !next.is_empty() && !names_listed_masters(next) {
        let fits = |length: &usize| {
            names_listed_masters(&records[..*length])
                && names_listed_masters(longest_table(&records[*length..]))
        };
        if let Some(length) = (1..longest.len()).rev().find(fits) {
            return length;
        }
    }
    if next.is_empty() || is_complete(longest) {
        return longest.len();
    }
    let is_unknown = |id: NodeId| counts[&id] == 1;
    let fits = |length: &usize| {
        let (first, rest) = records.split_at(*length);
        is_complete(first)
            && (is_complete(longest_table(rest)) || (*length == 1 && is_unknown(first[0].node.id)))
    };
    (1..longest.len()).rev().find(fits).unwrap_or(longest.len())
}

fn longest_table(records: &[NodeRecord]) -> &[NodeRecord] {
    let mut keys = TableKeys::default();
    let end = records.iter().position(|record| {
        let is_foreign = keys.is_foreign(record);
        keys.add(record);
        is_foreign
    });
    &records[..end.unwrap_or(records.len())]
}

fn is_complete(table: &[NodeRecord]) -> bool {
    let lines = lines(table);
    table.iter().any(is_myself)
        && names_only_listed_masters(&lines)
        && (lines.len() == 1 || assigned(&lines).len() == SLOT_COUNT)
}

fn lines(table: &[NodeRecord]) -> Vec<SavedNode> {
    table.iter().map(|record| record.node.clone()).collect()
}

fn view(table: Vec<NodeRecord>) -> RecordedView {
    let mut view = RecordedView::default();
    for NodeRecord { node, is_connected, is_tls_only, host_name, is_cut_short } in table {
        if node.flags.any(NodeFlags::HANDSHAKE) {
            view.handshakes.push(format!("{}:{}", node.ip, node.port));
            continue;
        }
        if !is_connected {
            view.disconnected.insert(node.id);
        }
        if !host_name.is_empty() {
            view.host_names.insert(node.id, host_name);
        }
        view.is_tls_only |= is_tls_only;
        view.is_partial |= is_cut_short;
        view.current_epoch = view.current_epoch.max(node.config_epoch);
        view.nodes.push(node);
    }
    let lacks_myself = view.me().is_none() && view.assigned().len() < SLOT_COUNT;
    view.is_partial |= lacks_myself || !names_only_listed_masters(&view.nodes);
    view
}
