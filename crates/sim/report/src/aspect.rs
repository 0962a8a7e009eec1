//! Formats the state of a cluster at one instant as tables, for example the views of all nodes.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_observe::{Aspect, Names, NodeState, PeerView, Place, Process, WorldSnapshot};
use rcsim_protocol::{Gather, NodeFlags, NodeIx, SLOT_COUNT, Slot};

use crate::fitted::wrap;
use crate::table::{Align, display_width, table, table_within};

/// A list names this many nodes; if there are more, the last ones are counted.
const NAMES_IN_LIST: usize = 10;

/// The name of a node, and its view.
type Viewer<'s> = (String, &'s NodeState);

/// Formats one aspect of a state, as lines without line feed.
pub fn aspect(aspect: Aspect, state: &WorldSnapshot, names: &Names) -> Vec<String> {
    aspect_within(aspect, state, names, usize::MAX)
}

/// The same for a terminal of this width: a table that is too wide is continued below.
pub fn aspect_within(aspect: Aspect, state: &WorldSnapshot, names: &Names, width: usize) -> Vec<String> {
    let names = &Names { now_ns: Some(state.at_ns), ..names.clone() };
    match aspect {
        Aspect::Beliefs => beliefs(state, names, width),
        Aspect::Slots => slots(state, names, width),
        Aspect::Epochs => epochs(state, names, width),
        Aspect::Nodes => nodes(state, names, width),
    }
}

/// The running nodes with their views.
fn viewers<'s>(state: &'s WorldSnapshot, names: &Names) -> Vec<Viewer<'s>> {
    let places = (0..).map(Place).zip(&state.processes);
    let running = places.filter(|(_, (process, _))| *process == Process::Running);
    running.filter_map(|(place, (_, node))| Some((names.place(place), node.as_ref()?))).collect()
}

/// A row for each running node, and a column for every node that any of them knows. If that is too wide, a sentence for all
/// that think the same.
fn beliefs(state: &WorldSnapshot, names: &Names, width: usize) -> Vec<String> {
    let viewers = viewers(state, names);
    let known: BTreeMap<NodeIx, String> = viewers
        .iter()
        .flat_map(|(_, node)| node.table.keys())
        .map(|node| (*node, names.node(*node)))
        .gather();
    let head = std::iter::once("row's view of".to_owned()).chain(known.values().cloned()).collect();
    let row = |(name, node): &Viewer<'_>| {
        let of = |subject: &NodeIx| belief(node, *subject).to_owned();
        std::iter::once(name.clone()).chain(known.keys().map(of)).collect()
    };
    let rows: Vec<Vec<String>> = std::iter::once(head).chain(viewers.iter().map(row)).collect();
    let lines = table(&rows, &vec![Align::Left; known.len() + 1]);
    match lines.iter().all(|line| display_width(line) <= width) {
        true => lines,
        false => belief_sentences(&viewers, &known, width),
    }
}

/// `n1 n2 n3 think: e1 is unknown, all others are ok`.
fn belief_sentences(viewers: &[Viewer<'_>], known: &BTreeMap<NodeIx, String>, width: usize) -> Vec<String> {
    let mut groups: Vec<(Vec<String>, String)> = Vec::new();
    for (name, node) in viewers {
        let mut opinions: LiteMap<&str, Vec<String>> = LiteMap::new();
        for (subject, other) in known.iter().filter(|(subject, _)| **subject != node.me) {
            opinions.entry(belief(node, *subject)).or_default().push(other.clone());
        }
        let rest = opinions
            .remove("ok")
            .map(|_| if opinions.is_empty() { "all are ok" } else { "all others are ok" });
        let said = opinions.iter().map(|(opinion, of)| {
            format!("{} {} {opinion}", shortened(of), if of.len() == 1 { "is" } else { "are" })
        });
        let said = said.chain(rest.map(str::to_owned)).collect::<Vec<_>>().join(", ");
        match groups.iter_mut().find(|(_, other)| *other == said) {
            Some((viewers, _)) => viewers.push(name.clone()),
            None => groups.push((vec![name.clone()], said)),
        }
    }
    let line = |(viewers, said): &(Vec<String>, String)| {
        let verb = if viewers.len() == 1 { "thinks" } else { "think" };
        wrap(&format!("{} {verb}: {said}", shortened(viewers)), width, "  ")
    };
    groups.iter().flat_map(line).collect()
}

/// These names, or the first ones and the number of the others.
fn shortened(names: &[String]) -> String {
    match names.len() {
        0..=NAMES_IN_LIST => names.join(" "),
        more => format!("{} and {} more", names[..NAMES_IN_LIST - 1].join(" "), more - NAMES_IN_LIST + 1),
    }
}

fn belief(node: &NodeState, subject: NodeIx) -> &'static str {
    match node.table.get(&subject) {
        _ if subject == node.me => "·",
        None => "unknown",
        Some(peer) => opinion(peer.flags),
    }
}

/// The view of a node in one word, according to its flags. Each word begins with a different letter.
pub(crate) fn opinion(flags: NodeFlags) -> &'static str {
    match flags {
        _ if flags.any(NodeFlags::FAIL) => "FAIL",
        _ if flags.any(NodeFlags::PFAIL) => "PFAIL",
        _ if flags.any(NodeFlags::HANDSHAKE) => "meeting",
        _ => "ok",
    }
}

/// A row for each range of slots with the same owners, and a column for each group of nodes that agree; then
/// migrating and importing slots.
fn slots(state: &WorldSnapshot, names: &Names, width: usize) -> Vec<String> {
    let mut views: Vec<(Vec<String>, Vec<Option<NodeIx>>)> = Vec::new();
    let viewers = viewers(state, names);
    for (name, node) in &viewers {
        let owners = owners(node);
        match views.iter_mut().find(|(_, other)| *other == owners) {
            Some((viewers, _)) => viewers.push(name.clone()),
            None => views.push((vec![name.clone()], owners)),
        }
    }
    let says = |(viewers, _): &(Vec<String>, _)| {
        format!("{} {}", shortened(viewers), if viewers.len() == 1 { "sees" } else { "see" })
    };
    let head = std::iter::once("slots".to_owned()).chain(views.iter().map(says)).collect();
    let mut rows: Vec<Vec<String>> = vec![head];
    let at = |slot: u16| views.iter().map(|(_, owners)| owners[usize::from(slot)]).collect::<Vec<_>>();
    let mut first = 0;
    for next in 1..=SLOT_COUNT {
        if next == SLOT_COUNT || at(next) != at(first) {
            let range = if next - 1 == first { first.to_string() } else { format!("{first}-{}", next - 1) };
            let name = |owner: Option<NodeIx>| owner.map_or("nobody".to_owned(), |owner| names.node(owner));
            rows.push(std::iter::once(range).chain(at(first).into_iter().map(name)).collect());
            first = next;
        }
    }
    let open = viewers.iter().flat_map(|(name, node)| open(name, node, names));
    table_within(&rows, &vec![Align::Left; views.len() + 1], width).into_iter().chain(open).collect()
}

/// The owner of each slot in the view of a node.
fn owners(node: &NodeState) -> Vec<Option<NodeIx>> {
    let mut owners = vec![None; usize::from(SLOT_COUNT)];
    for (peer, belief) in &node.table {
        belief.slots.iter().for_each(|slot| owners[usize::from(slot.number())] = Some(*peer));
    }
    owners
}

/// The migrating and importing slots.
fn open(name: &str, node: &NodeState, names: &Names) -> Vec<String> {
    let told = |word: &str, way: &str, (slot, other): &(Slot, NodeIx)| {
        format!("{name} has slot {slot} marked as {word} {way} {}", names.node(*other))
    };
    let migrating = node.migrating.iter().map(|mark| told("migrating", "to", mark));
    migrating.chain(node.importing.iter().map(|mark| told("importing", "from", mark))).collect()
}

fn epochs(state: &WorldSnapshot, names: &Names, width: usize) -> Vec<String> {
    let head = ["node", "current epoch", "config epoch", "last vote"].map(str::to_owned).to_vec();
    let row = |(name, node): &Viewer<'_>| {
        // For a replica, the others see the epoch of its master (WR-16).
        let me = myself(node);
        let master = me.and_then(|me| node.table.get(&me.master?));
        let config = master.or(me).map_or(String::new(), |claimant| claimant.config_epoch.to_string());
        vec![name.clone(), node.current_epoch.to_string(), config, node.last_vote_epoch.to_string()]
    };
    let rows: Vec<Vec<String>> = std::iter::once(head).chain(viewers(state, names).iter().map(row)).collect();
    table_within(&rows, &[Align::Left, Align::Right, Align::Right, Align::Right], width)
}

fn nodes(state: &WorldSnapshot, names: &Names, width: usize) -> Vec<String> {
    let head = ["node", "is", "cluster", "offset", "slots"].map(str::to_owned).to_vec();
    let row = |(place, (process, node)): (Place, &(Process, Option<NodeState>))| {
        let name = names.place(place);
        match (process, node) {
            (Process::Running, Some(node)) => {
                let state = if node.state_ok { "ok" } else { "fail" }.to_owned();
                let slots = myself(node).map_or(0, |me| me.slots.len()).to_string();
                vec![name, role(node, names), state, node.offset.to_string(), slots]
            }
            _ => vec![name, process_word(*process).to_owned()],
        }
    };
    let rows = std::iter::once(head).chain((0..).map(Place).zip(&state.processes).map(row));
    let align = [Align::Left, Align::Left, Align::Left, Align::Right, Align::Right];
    table_within(&rows.collect::<Vec<_>>(), &align, width)
}

fn myself(node: &NodeState) -> Option<&PeerView> {
    node.table.get(&node.me)
}

fn role(node: &NodeState, names: &Names) -> String {
    match myself(node) {
        Some(me) if me.flags.any(NodeFlags::MASTER) => "a master".to_owned(),
        Some(PeerView { master: Some(master), .. }) => format!("a replica of {}", names.node(*master)),
        _ => "a replica".to_owned(),
    }
}

/// The state of a process, as a predicate.
pub(crate) fn process_word(process: Process) -> &'static str {
    match process {
        Process::Running => "runs",
        Process::Paused => "is paused",
        Process::Down => "is down",
        Process::Off => "has no power",
    }
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::{AddressIx, Epoch, NodeId, Offset, SlotSet};

    use super::*;

    const NAMES: [&str; 3] = ["n1", "n2", "n3"];

    fn range(first: u16, last: u16) -> SlotSet {
        SlotSet::range(Slot::new(first).expect("a slot"), Slot::new(last).expect("a slot"))
    }

    /// A view of three nodes: flags and slots.
    fn node(me: u32, beliefs: [(NodeFlags, SlotSet); 3]) -> NodeState {
        let peer = |(flags, slots)| PeerView {
            flags,
            config_epoch: Epoch(3),
            slots,
            master: None,
            address: AddressIx(0),
            link: true,
        };
        NodeState {
            me: NodeIx(me),
            current_epoch: Epoch(7),
            last_vote_epoch: Epoch(6),
            state_ok: me == 0,
            offset: Offset(42),
            migrating: if me == 0 { vec![(Slot::new(5).expect("a slot"), NodeIx(1))] } else { Vec::new() },
            importing: Vec::new(),
            table: (0..).map(NodeIx).zip(beliefs.map(peer)).collect(),
        }
    }

    /// n3 is dead. n1 has learned that it failed and that n2 has its slots; n2 has not.
    fn told(side: Aspect) -> Vec<String> {
        let up = NodeFlags::MASTER;
        let all = range(0, 8191);
        let one =
            node(0, [(up, all.clone()), (up, range(8192, 16383)), (up | NodeFlags::FAIL, SlotSet::empty())]);
        let other =
            node(1, [(up, all), (up, range(8192, 12000)), (up | NodeFlags::PFAIL, range(12001, 16383))]);
        let processes =
            vec![(Process::Running, Some(one)), (Process::Running, Some(other)), (Process::Down, None)];
        let names = Names {
            nodes: (0..3).map(|place| (NodeId::from_random([0; 3]), Some(Place(place)))).collect(),
            places: NAMES.map(str::to_owned).to_vec(),
            ..Names::default()
        };
        aspect(side, &WorldSnapshot { at_ns: 0, processes }, &names)
    }

    #[test]
    fn beliefs_are_a_square_without_the_rows_of_the_dead() {
        assert_eq!(
            told(Aspect::Beliefs),
            ["row's view of  n1  n2  n3", "n1             ·   ok  FAIL", "n2             ok  ·   PFAIL"]
        );
    }

    #[test]
    fn in_a_narrow_terminal_beliefs_are_sentences() {
        let viewer = |number: u32, flags| {
            let peer = (NodeFlags::MASTER, SlotSet::empty());
            let name = format!("n{}", number + 1);
            (name, node(number, [peer.clone(), peer, (NodeFlags::MASTER | flags, SlotSet::empty())]))
        };
        let all = [viewer(0, NodeFlags::PFAIL), viewer(1, NodeFlags::PFAIL), viewer(2, NodeFlags::MASTER)];
        let viewers: Vec<Viewer<'_>> = all.iter().map(|(name, node)| (name.clone(), node)).collect();
        let known = (0..).map(NodeIx).zip(NAMES.map(str::to_owned)).collect();
        assert_eq!(
            belief_sentences(&viewers, &known, 80),
            ["n1 n2 think: n3 is PFAIL, all others are ok", "n3 thinks: all are ok"]
        );
        assert_eq!(belief_sentences(&viewers, &known, 30)[1], "  others are ok");
    }

    #[test]
    fn slot_ranges_are_split_where_views_differ() {
        assert_eq!(
            told(Aspect::Slots),
            [
                "slots        n1 sees  n2 sees",
                "0-8191       n1       n1",
                "8192-12000   n2       n2",
                "12001-16383  n2       n3",
                "n1 has slot 5 marked as migrating to n2"
            ]
        );
    }

    #[test]
    fn epochs_and_nodes_are_a_row_each() {
        assert_eq!(told(Aspect::Epochs)[1], "n1                7             3          6");
        assert_eq!(
            told(Aspect::Nodes),
            [
                "node  is        cluster  offset  slots",
                "n1    a master  ok           42   8192",
                "n2    a master  fail         42   3809",
                "n3    is down"
            ]
        );
    }
}
