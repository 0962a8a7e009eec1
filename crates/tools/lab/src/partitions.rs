//! The sides into which partitions and cuts divide the hosts, change by change.

use rcsim_observe::{Event, Record, WorldView};
use serde_json::{Value, json};

use crate::frames::millis;

/// Each state of the network with its start time in ns.
#[derive(Debug, Default)]
pub(crate) struct Partitions {
    changes: Vec<(u64, Sides)>,
}

/// Without a cut there are no sides.
#[derive(Debug, Default, PartialEq, Eq)]
struct Sides {
    /// The names of the hosts on each side. All hosts of a side have the same paths.
    hosts: Vec<Vec<String>>,
    /// The pairs of sides whose path from the first to the second is cut.
    cuts: Vec<(usize, usize)>,
}

impl Partitions {
    /// Takes in a record; `world` is the world after it.
    pub(crate) fn look(&mut self, record: &Record, world: &dyn WorldView) {
        if !matches!(record.event, Event::FaultStarted { .. } | Event::FaultEnded { .. }) {
            return;
        }
        let sides = Sides::of(world);
        if self.changes.last().map_or(!sides.cuts.is_empty(), |(_, last)| *last != sides) {
            self.changes.push((record.at_ns, sides));
        }
    }

    /// The changes before a time. At the end of a scenario all faults are healed, to judge the recovery, and that is not shown.
    pub(crate) fn to_json(&self, until_ns: u64) -> Value {
        let shown = self.changes.iter().take_while(|(at_ns, _)| *at_ns < until_ns);
        shown
            .map(|(at_ns, it)| json!({ "t": millis(*at_ns as i64), "sides": it.hosts, "cuts": it.cuts }))
            .collect()
    }
}

impl Sides {
    fn of(world: &dyn WorldView) -> Sides {
        let hosts = world.host_addresses();
        let all = || 0..hosts.len() as u32;
        let is_cut = |from: u32, to: u32| from != to && world.is_path_cut(from, to);
        // Clients and terminals talk only to nodes, so the paths between them make no difference.
        let nodes = || 0..world.place_count();
        if !all().any(|host| nodes().any(|node| is_cut(host, node) || is_cut(node, host))) {
            return Sides::default();
        }
        let has_same_paths = |one: u32, other: u32| {
            nodes().all(|node| {
                (is_cut(one, node), is_cut(node, one)) == (is_cut(other, node), is_cut(node, other))
            })
        };
        let mut firsts = Vec::<u32>::new();
        let mut sides = Sides::default();
        for (host, (_, name)) in all().zip(&hosts) {
            match firsts.iter().position(|first| has_same_paths(*first, host)) {
                Some(side) => sides.hosts[side].push(name.clone()),
                None => {
                    firsts.push(host);
                    sides.hosts.push(vec![name.clone()]);
                }
            }
        }
        for (from, one) in firsts.iter().enumerate() {
            let has_node = |other: u32| other.min(*one) < world.place_count();
            let cut =
                firsts.iter().enumerate().filter(|(_, other)| has_node(**other) && is_cut(*one, **other));
            sides.cuts.extend(cut.map(|(to, _)| (from, to)));
        }
        sides
    }
}
