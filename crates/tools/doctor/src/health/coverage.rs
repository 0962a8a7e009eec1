//! The checks that the input allows, so that an answer names what it has looked at and what not.

use crate::cluster_state::ClusterState;
use crate::input::ServerInfo;

/// A check of the nodes' health.
struct Check {
    name: &'static str,
    is_of_masters: bool,
    /// Whether the node's replies have what it needs.
    is_possible: fn(&ServerInfo) -> bool,
}

const CHECKS: [Check; 6] = [
    Check {
        name: "replication links",
        is_of_masters: false,
        is_possible: |info| info.is_master == Some(true) || info.is_link_up.is_some(),
    },
    Check {
        name: "saves",
        is_of_masters: false,
        is_possible: |info| info.field("rdb_last_bgsave_status").is_some(),
    },
    Check {
        name: "memory",
        is_of_masters: true,
        is_possible: |info| info.field("maxmemory").is_some() && info.field("used_memory").is_some(),
    },
    Check {
        name: "whether a write would be accepted",
        is_of_masters: true,
        is_possible: |info| {
            let results = ["accepted", "MISCONF", "OOM", "NOREPLICAS", "exit 124", "exit 143"];
            info.field("rcsim_write_test").is_some_and(|test| results.iter().any(|it| test.contains(it)))
        },
    },
    Check { name: "ACL rules", is_of_masters: true, is_possible: |info| !info.users.is_empty() },
    Check {
        name: "keys outside their slots",
        is_of_masters: true,
        is_possible: |info| info.foreign_keys().is_some(),
    },
];

impl Check {
    /// The running nodes that it applies to: those for which it was possible, and the others.
    fn nodes(&self, state: &ClusterState) -> (Vec<usize>, Vec<usize>) {
        let nodes = state.select(|node| node.runs() && !(self.is_of_masters && node.is_replica));
        nodes.into_iter().partition(|node| state.info(*node).is_some_and(self.is_possible))
    }
}

/// The names of the checks that were made for all nodes.
pub(crate) fn checked(state: &ClusterState) -> Vec<String> {
    let whole = CHECKS.iter().filter(|check| check.nodes(state).1.is_empty());
    whole.map(|check| check.name.to_owned()).collect()
}

/// The other checks, each with the nodes that it has missed, unless it has missed all.
pub(crate) fn unchecked(state: &ClusterState) -> Vec<String> {
    let text = |check: &Check| match check.nodes(state) {
        (_, missed) if missed.is_empty() => None,
        (made, _) if made.is_empty() => Some(check.name.to_owned()),
        (_, missed) => Some(format!("{} ({})", check.name, state.names(&missed))),
    };
    CHECKS.iter().filter_map(text).collect()
}
