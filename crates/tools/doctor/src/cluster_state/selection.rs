//! Sorts the views into clusters, and leaves out those that a later one outdates.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use petgraph::unionfind::UnionFind;
use rcsim_protocol::{Gather, NodeId, SLOT_COUNT, SharedSort};
use rcsim_scenario::Span;

use crate::view::{RecordedView, Source};
use crate::words::about;

/// Outputs that are further apart than this may show different situations.
const SAME_MOMENT_MS: i64 = 600_000;

/// The views of each cluster, the largest first. Nodes that know only themselves count towards the largest.
pub(super) fn clusters(views: Vec<RecordedView>) -> Vec<Vec<RecordedView>> {
    let mut joined = UnionFind::new(views.len());
    let mut first_views = BTreeMap::new();
    for (index, view) in views.iter().enumerate() {
        for line in &view.nodes {
            joined.union(*first_views.entry(line.id).or_insert(index), index);
        }
    }
    let mut by_root: LiteMap<usize, Vec<(usize, RecordedView)>> = LiteMap::new();
    for (index, view) in views.into_iter().enumerate().filter(|(_, view)| !view.nodes.is_empty()) {
        by_root.entry(joined.find_mut(index)).or_default().push((index, view));
    }
    let mut clusters: Vec<_> = by_root.into_iter().map(|(_, cluster)| cluster).collect();
    let size = |cluster: &Vec<(usize, RecordedView)>| cluster.iter().map(|(_, view)| view.nodes.len()).max();
    clusters.sort_by_cached_key(|cluster| (Reverse(size(cluster)), cluster.last().map(|(index, _)| *index)));
    let proper = clusters.iter().filter(|cluster| size(cluster) > Some(1)).count().max(1);
    let lone: Vec<_> = clusters.drain(proper.min(clusters.len())..).flatten().collect();
    if let Some(largest) = clusters.first_mut() {
        largest.extend(lone);
    }
    let in_order = |mut cluster: Vec<(usize, RecordedView)>| {
        cluster.shared_sort_by_key(|(index, _)| *index);
        cluster.into_iter().map(|(_, view)| view).collect()
    };
    clusters.into_iter().map(in_order).collect()
}

/// One view for each node that gave one, or else the most telling other view; and notes about the choice.
pub(super) fn current(all: &[RecordedView]) -> (Vec<RecordedView>, Vec<String>) {
    let mut notes = Vec::new();
    let mut views = latest_of_each_node(all, &mut notes);
    let is_of_cluster = |view: &RecordedView| view.nodes.len() > 1;
    let rank = |view: &&RecordedView| {
        (!view.is_partial, view.source != Source::Check, view.source != Source::Shards)
    };
    let summary = all.iter().filter(|view| view.me().is_none()).max_by_key(rank);
    if let Some(summary) =
        summary.filter(|it| views.is_empty() || (is_of_cluster(it) && !views.iter().any(is_of_cluster)))
    {
        views.insert(0, summary.clone());
    }
    let outdated = outdated(&views);
    notes.extend(outdated.iter().map(|id| {
        format!(
            "the output of {}… was not used: the other nodes have since lost contact with that node",
            id.short()
        )
    }));
    views.retain(|view| view.me().is_none_or(|me| !outdated.contains(&me.id)));
    notes.extend(time_gap(&views));
    if views.iter().any(|view| view.source == Source::File) {
        notes.push(
            "a nodes.conf shows the node table as it was last saved, but not whether the node is \
             running; this diagnosis assumes that the node is running and its table is unchanged"
                .to_owned(),
        );
    }
    (views, notes)
}

/// A single table with unowned slots looks just like one of which only some lines were pasted, unless CLUSTER INFO counts
/// them. If most slots lack an owner, a cut is the likelier cause; otherwise a note is returned.
pub(super) fn doubt_completeness(views: &mut [RecordedView]) -> Option<String> {
    let [view] = views else { return None };
    let assigned = view.assigned().len();
    let is_in_doubt = view.source == Source::Nodes && view.info.known_nodes.is_none() && view.nodes.len() > 1;
    if !is_in_doubt || view.is_partial || assigned == 0 || assigned == SLOT_COUNT {
        return None;
    }
    view.is_partial = assigned < SLOT_COUNT / 2;
    (!view.is_partial).then(|| {
        "some slots have no owner in this input. The diagnosis assumes that no line of the node table is \
         missing; add the output of CLUSTER INFO to confirm that"
            .to_owned()
    })
}

fn latest_of_each_node(all: &[RecordedView], notes: &mut Vec<String>) -> Vec<RecordedView> {
    let mut views = Vec::<RecordedView>::new();
    let mut positions = BTreeMap::new();
    for view in all {
        let Some(me) = view.me() else { continue };
        let position = *positions.entry(me.id).or_insert(views.len());
        let Some(earlier) = views.get_mut(position) else {
            views.push(view.clone());
            continue;
        };
        let is_better =
            |one: &RecordedView| (one.nodes.len() > 1 || !one.is_partial, one.source == Source::Nodes);
        let is_later = view.written_ms() >= earlier.written_ms() || view.nodes.len() == 1;
        let keeps_new = (is_better(view), is_later) > (is_better(earlier), false);
        if view.asked_at.is_none() && substance(view) != substance(earlier) {
            let which = if keeps_new { "last" } else { "first" };
            notes.push(format!(
                "the input has different tables of {}…; the {which} one was used",
                me.id.short()
            ));
        }
        let processes = [&*earlier, view].map(|it| it.info.field("run_id"));
        let addresses =
            earlier.asked_at.clone().zip(view.asked_at.clone()).filter(|(one, other)| one != other);
        let are_two = matches!(processes, [Some(one), Some(other)] if one != other);
        let twins = addresses.filter(|_| are_two).map(<[_; 2]>::from).or(earlier.twins.take());
        let asked_at = view.asked_at.clone().or(earlier.asked_at.take());
        if keeps_new {
            *earlier = view.clone();
        }
        (earlier.asked_at, earlier.twins) = (asked_at, twins);
    }
    notes.dedup();
    views
}

/// Roles, slots and reachability, without times.
fn substance(view: &RecordedView) -> Vec<(NodeId, Option<NodeId>, u16, bool)> {
    let mut lines: Vec<_> =
        view.nodes.iter().map(|it| (it.id, it.master, it.slots.len(), view.hears(it))).collect();
    lines.shared_sort();
    lines
}

/// The nodes whose output is from before they were lost: it shows a working link to a node that has missed them since.
fn outdated(views: &[RecordedView]) -> BTreeSet<NodeId> {
    let own: BTreeMap<NodeId, &RecordedView> =
        views.iter().filter_map(|view| Some((view.me()?.id, view))).gather();
    let mut outdated = BTreeSet::new();
    for later in views.iter().filter(|later| later.source == Source::Nodes) {
        for line in later.nodes.iter().filter(|line| !later.hears(line)) {
            let Some(view) = own.get(&line.id) else { continue };
            let heard_it = later.me().and_then(|me| view.node(me.id)).is_some_and(|line| view.hears(line));
            let is_earlier = view.written_ms() <= line.ping_sent && line.ping_sent < later.written_ms();
            outdated.extend((heard_it && (is_earlier || view.source == Source::File)).then_some(line.id));
        }
    }
    outdated
}

fn time_gap(views: &[RecordedView]) -> Option<String> {
    let timed = || views.iter().filter(|view| view.source == Source::Nodes && view.hears_others());
    let times = || timed().map(RecordedView::written_ms).filter(|time| *time > 0);
    let gap_ms = times().max()? - times().min()?;
    (gap_ms > SAME_MOMENT_MS).then(|| {
        format!(
            "the outputs were taken {} apart, unless the clocks differ; this diagnosis treats them as \
             simultaneous",
            about(Span::from_millis(gap_ms.unsigned_abs()))
        )
    })
}
