//! Reads the output of `redis-cli --cluster check`, which `fix`, `reshard`, `add-node` and `create` print too.

use std::collections::BTreeSet;

use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::{Epoch, NodeFlags, NodeId, SLOT_COUNT, Slot};

use super::text::{Line, host_and_port, id, slot_range};
use crate::view::{RecordedView, Source, summary_line};

/// The nodes of the last check in the text; `None` if there is none.
pub(super) fn view(lines: &mut [Line]) -> Option<RecordedView> {
    let mut view = RecordedView { source: Source::Check, ..RecordedView::default() };
    // `create` lists its plan in the same form, before the nodes have met.
    let mut is_plan = false;
    let mut has_heading = false;
    let mut has_end = false;
    let mut replicas = 0;
    let mut listed = BTreeSet::new();
    for line in lines.iter_mut().filter(|line| !line.is_used) {
        let text = line.text.replace(['*', '`'], "");
        if text.contains("Performing Cluster Check") {
            (has_heading, has_end, replicas) = (true, false, 0);
            (view, is_plan) = (RecordedView { source: Source::Check, ..RecordedView::default() }, false);
        }
        is_plan |= text.contains("Performing hash slots allocation")
            || text.contains("Waiting for the cluster to join");
        view.reports_disagreement |= text.contains("Nodes don't agree about configuration");
        has_end |= text.contains("agree about") || text.to_lowercase().contains("all 16384 slots");
        view.reports_uncovered |= text.contains("Not all 16384 slots are covered");
        if let Some((_, slots)) = text.split_once("The following slots are open") {
            view.reported_open = numbers(slots).filter_map(|slot| Slot::new(slot.parse().ok()?)).collect();
        }
        if let Some((count, _)) = text.split_once(" additional replica") {
            replicas += numbers(count).last().and_then(|count| count.parse().ok()).unwrap_or(0);
        }
        line.is_used = read_line(&text, &mut view, &mut listed).is_some();
    }
    let has_gaps = view.assigned().len() < SLOT_COUNT;
    view.is_partial |= !has_end
        || (has_gaps && !(has_heading && view.reports_uncovered))
        || replicas > view.nodes.iter().filter(|node| node.master.is_some()).count();
    // A check shows no epochs; distinct ones keep the masters from resolving a collision that does not exist.
    for (node, epoch) in view.nodes.iter_mut().zip(1..) {
        (node.config_epoch, view.current_epoch) = (Epoch(epoch), Epoch(epoch));
    }
    pair_open_slots(&mut view.nodes);
    (!view.nodes.is_empty() && !is_plan).then_some(view)
}

/// Returns `None` if the line is no part of a check.
fn read_line(text: &str, view: &mut RecordedView, listed: &mut BTreeSet<NodeId>) -> Option<()> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let after = |mark: &[&str]| words.iter().position(|word| mark.contains(word)).map(|at| &words[at..]);
    if let Some([role, own, address, ..]) = after(&["M:", "S:"]) {
        let id = id(own)?;
        let (host, port) = host_and_port(address.split('@').next()?)?;
        let flags = if *role == "M:" { NodeFlags::MASTER } else { NodeFlags::SLAVE };
        if !listed.insert(id) {
            view.nodes.retain(|node| node.id != id);
        }
        view.nodes.push(summary_line(id, &host, port, flags));
    } else if let Some([_, master, ..]) = after(&["replicates"]) {
        view.nodes.last_mut()?.master = Some(id(master)?);
    } else if let Some((_, slots)) = text.split_once("slots:") {
        let node = view.nodes.last_mut()?;
        for range in numbers(slots.split('(').next()?) {
            match slot_range(range) {
                Some(slots) => node.slots = node.slots.union(&slots),
                None => view.is_partial = true,
            }
        }
        view.is_partial |= !slots.contains('(');
    } else if let Some(["Node", address, "has", "slots", "in", state, "state", slots @ ..]) = after(&["Node"])
    {
        let (host, port) = host_and_port(address)?;
        let node = view.nodes.iter_mut().find(|node| (&node.ip, node.port) == (&host, port))?;
        let slots =
            slots.iter().flat_map(|word| numbers(word)).filter_map(|slot| Slot::new(slot.parse().ok()?));
        let marks = if *state == "migrating" { &mut node.migrating } else { &mut node.importing };
        marks.extend(slots.map(|slot| (slot, NodeId::NOBODY)));
    } else {
        return None;
    }
    Some(())
}

/// The slots and ranges of a list such as `[0-5],[7]` or `(7,8).`.
fn numbers(list: &str) -> impl Iterator<Item = &str> {
    list.split(|letter: char| !letter.is_ascii_digit() && letter != '-').filter(|word| !word.is_empty())
}

/// A check does not name the other end of a migration. It is the node with the opposite mark, or else the slot's
/// owner, or else some other master.
fn pair_open_slots(nodes: &mut [SavedNode]) {
    let all = nodes.to_vec();
    for node in nodes {
        let others = || all.iter().filter(|other| other.id != node.id && other.flags.any(NodeFlags::MASTER));
        let peer = |slot: Slot| {
            let marked =
                others().find(|it| it.migrating.iter().chain(&it.importing).any(|mark| mark.0 == slot));
            let owner = || others().find(|other| other.slots.contains(slot));
            marked.or_else(owner).or_else(|| others().next()).map(|other| (slot, other.id))
        };
        let paired = |marks: &[(Slot, NodeId)]| marks.iter().filter_map(|(slot, _)| peer(*slot)).collect();
        (node.migrating, node.importing) = (paired(&node.migrating), paired(&node.importing));
    }
}
