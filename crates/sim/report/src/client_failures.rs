//! Reports failed client operations. The story groups those with the same reason at the same time; the clients'
//! section groups all with the same reason. JSON also separates them by node.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_observe::summary::Millis;
use rcsim_observe::{ClientFailure, ClientFailureKind, Names, Place, Summary};
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::{counted_with_commas, with_commas};
use serde_json::{Value, json};

use crate::narration::{StoryLine, listed};
use crate::sentence::{Interest, Symbol, say};
use crate::time::{millis_json, second_digits, stamp};

/// A failure after a pause of this length starts a new group, in ns.
const BREAK_NS: u64 = 10_000_000_000;
/// Maximum number of client or node names in a line.
const NAMES_SHOWN: usize = 6;

/// Failures with the same reason, of one client or several.
struct FailureGroup<'a> {
    /// The nodes that were asked last.
    nodes: Vec<Place>,
    why: &'a Arc<str>,
    clients: Vec<u32>,
    failed: u64,
    unknown: u64,
    hanging: u64,
    not_sent: u64,
    first_ns: u64,
    last_ns: u64,
}

/// How to group failures with the same reason.
#[derive(Clone, Copy, PartialEq)]
enum Grouping {
    /// By time.
    ByTime,
    /// By time and node.
    ByTimeAndNode,
    /// All together.
    Always,
}

/// The groups, in order of time.
fn groups(failures: &[ClientFailure], grouping: Grouping) -> Vec<FailureGroup<'_>> {
    let mut groups: Vec<FailureGroup<'_>> = Vec::new();
    let mut newest: BTreeMap<(Option<Place>, &Arc<str>), usize> = BTreeMap::new();
    for failure in failures {
        let node = if grouping == Grouping::ByTimeAndNode { failure.node } else { None };
        let likeness = (node, &failure.why);
        let is_near = |group: &FailureGroup<'_>| failure.first_ns <= group.last_ns + BREAK_NS;
        let known = newest.get(&likeness).copied();
        let index = known.filter(|index| grouping == Grouping::Always || is_near(&groups[*index]));
        let index = index.unwrap_or_else(|| {
            newest.insert(likeness, groups.len());
            groups.push(FailureGroup {
                nodes: Vec::new(),
                why: &failure.why,
                clients: Vec::new(),
                failed: 0,
                unknown: 0,
                hanging: 0,
                not_sent: 0,
                first_ns: failure.first_ns,
                last_ns: failure.last_ns,
            });
            groups.len() - 1
        });
        groups[index].add(failure);
    }
    groups
}

/// Inserts an item into a sorted list, unless it is present.
fn include<T: Ord>(items: &mut Vec<T>, item: T) {
    if let Err(index) = items.binary_search(&item) {
        items.insert(index, item);
    }
}

impl FailureGroup<'_> {
    fn add(&mut self, failure: &ClientFailure) {
        let count = match failure.kind {
            ClientFailureKind::Failed => &mut self.failed,
            ClientFailureKind::Unknown => &mut self.unknown,
            ClientFailureKind::Hanging => &mut self.hanging,
            ClientFailureKind::NotSent => &mut self.not_sent,
        };
        *count += failure.count;
        self.last_ns = self.last_ns.max(failure.last_ns);
        include(&mut self.clients, failure.client);
        failure.node.into_iter().for_each(|node| include(&mut self.nodes, node));
    }

    fn count(&self) -> u64 {
        self.failed + self.unknown + self.hanging + self.not_sent
    }

    fn names(&self, names: &Names) -> Vec<String> {
        self.clients.iter().map(|client| names.client(*client)).collect()
    }

    /// The names of the nodes; `None` if no node was asked.
    fn node_names(&self, names: &Names) -> Option<String> {
        let nodes: Vec<String> = self.nodes.iter().map(|node| names.place(*node)).collect();
        (!nodes.is_empty()).then(|| shortened(&nodes))
    }

    /// The number of requests for each kind of failure.
    fn counts(&self) -> String {
        requests(&[
            (self.failed, "failed"),
            (self.unknown, "had an unknown outcome"),
            (self.hanging, "never got a reply"),
            (self.not_sent, "went unsent while the client was blocked"),
        ])
    }
}

/// `13 requests failed, 2 had an unknown outcome`. Counts of 0 are left out.
fn requests(counts: &[(u64, &str)]) -> String {
    let clause = |(index, (count, what)): (usize, &(u64, &str))| match index {
        0 => format!("{} {what}", counted_with_commas(*count, "request")),
        _ => format!("{} {what}", with_commas(*count)),
    };
    counts.iter().filter(|(count, _)| *count > 0).enumerate().map(clause).collect::<Vec<_>>().join(", ")
}

/// The reason for the most requests that were not served.
pub(crate) fn commonest_reason(summary: &Summary) -> Option<&str> {
    let groups = groups(&summary.client_failures, Grouping::Always);
    groups.iter().max_by_key(|group| group.count()).map(|group| &**group.why)
}

/// The lines for the story.
pub(crate) fn story(summary: &Summary) -> Vec<StoryLine> {
    let digits = second_digits(summary);
    let line = |group: FailureGroup<'_>| {
        let (verb, rest) = match (group.node_names(&summary.names), group.failed + group.unknown) {
            (None, _) => ("is", format!("stuck ({})", group.why)),
            (Some(nodes), 0) => ("waits", format!("for {nodes} ({})", group.why)),
            (Some(nodes), _) => ("sees", format!("requests to {nodes} fail ({})", group.why)),
        };
        let until = stamp(group.last_ns, digits);
        let is_long = group.last_ns - group.first_ns >= 1_000_000;
        let why = if is_long { format!("by {until}, {}", group.counts()) } else { group.counts() };
        let sentence = say(Symbol::Down, Interest::Story, verb, rest, why);
        let who = group.names(&summary.names);
        StoryLine { at_ns: group.first_ns, last_ns: group.first_ns, who, sentence, again: 0 }
    };
    groups(&summary.client_failures, Grouping::ByTime).into_iter().map(line).collect()
}

/// The lines for the clients' section, one for each reason. At most `most`, those with the most operations first.
pub(crate) fn lines(summary: &Summary, digits: usize, most: usize) -> Vec<String> {
    let mut groups = groups(&summary.client_failures, Grouping::Always);
    groups.shared_sort_by_key(|group| std::cmp::Reverse(group.count()));
    let line = |group: &FailureGroup<'_>| {
        let who = shortened(&group.names(&summary.names));
        let nodes = group.node_names(&summary.names).map(|nodes| format!(" on {nodes}")).unwrap_or_default();
        let from = stamp(group.first_ns, digits);
        let to = stamp(group.last_ns, digits);
        let times = if from == to { format!("at {from}") } else { format!("from {from} to {to}") };
        format!("{who} got \"{}\"{nodes} {times}: {}", group.why, group.counts())
    };
    let mut lines: Vec<String> = groups.iter().take(most).map(line).collect();
    if groups.len() > most {
        lines.push(format!("… {} other reasons (-v shows them)", groups.len() - most));
    }
    lines
}

/// The first names, and the number of the others.
fn shortened(names: &[String]) -> String {
    match names.len().saturating_sub(NAMES_SHOWN) {
        0 => listed(names),
        more => format!("{} and {more} more", listed(&names[..NAMES_SHOWN])),
    }
}

/// The groups as an array, in order of time.
pub(crate) fn json(summary: &Summary) -> Value {
    let object = |group: FailureGroup<'_>| {
        json!({
            "clients": group.names(&summary.names),
            "node": group.nodes.first().map(|node| summary.names.place(*node)),
            "why": &**group.why,
            "failed": group.failed,
            "unknown": group.unknown,
            "hanging": group.hanging,
            "not_sent": group.not_sent,
            "first_ms": millis_json(Millis::from_ns(group.first_ns)),
            "last_ms": millis_json(Millis::from_ns(group.last_ns)),
        })
    };
    groups(&summary.client_failures, Grouping::ByTimeAndNode).into_iter().map(object).collect()
}
