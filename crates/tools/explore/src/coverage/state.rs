//! The state of a node for coverage, reduced to a few values.

use std::fmt;

use rcsim_observe::{NodeView, Place, Process, WorldView};
use rcsim_protocol::NodeFlags;

/// The state of a node: its role, whether it sees the cluster as up, and one special condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CoverageState {
    role: CoverageRole,
    up: bool,
    special: Special,
}

/// The role of a node in its own view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum CoverageRole {
    /// No node: the event concerns the whole world.
    World,
    /// There is no process.
    Down,
    /// The process is stopped.
    Paused,
    /// A master with slots.
    Master,
    /// A master without slots.
    EmptyMaster,
    /// A replica with a working replication link.
    Replica,
    /// A replica without a replication link.
    CutOffReplica,
}

/// A special condition; the first one that applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Special {
    /// None.
    Nothing,
    /// It is loading its data.
    Loads,
    /// It has migrating or importing slots.
    Moves,
    /// It sees its master as PFAIL.
    MasterSuspected,
    /// It sees its master as FAIL.
    MasterFailed,
}

const ROLES: [(CoverageRole, char); 7] = [
    (CoverageRole::World, '*'),
    (CoverageRole::Down, 'x'),
    (CoverageRole::Paused, 'p'),
    (CoverageRole::Master, 'M'),
    (CoverageRole::EmptyMaster, 'm'),
    (CoverageRole::Replica, 'R'),
    (CoverageRole::CutOffReplica, 'r'),
];

const SPECIALS: [(Special, &str); 5] = [
    (Special::Nothing, ""),
    (Special::Loads, "l"),
    (Special::Moves, "o"),
    (Special::MasterSuspected, "?"),
    (Special::MasterFailed, "!"),
];

impl CoverageState {
    const fn without_node(role: CoverageRole) -> CoverageState {
        CoverageState { role, up: false, special: Special::Nothing }
    }

    /// The state of the node at a place, or of the world.
    pub fn of(place: Option<Place>, view: &dyn WorldView) -> CoverageState {
        let Some(place) = place else { return CoverageState::without_node(CoverageRole::World) };
        let Some(node) = view.node(place) else { return CoverageState::without_node(CoverageRole::Down) };
        if view.process(place) == Process::Paused {
            return CoverageState::without_node(CoverageRole::Paused);
        }
        let me = node.peer(node.me());
        let is_master = me.as_ref().is_some_and(|me| me.flags.any(NodeFlags::MASTER));
        let role = match (is_master, node.replication_up()) {
            (true, _) if me.as_ref().is_some_and(|me| me.slots.is_empty()) => CoverageRole::EmptyMaster,
            (true, _) => CoverageRole::Master,
            (false, true) => CoverageRole::Replica,
            (false, false) => CoverageRole::CutOffReplica,
        };
        let master = if is_master { None } else { me.and_then(|me| node.peer(me.master?)) };
        let flagged = |flags| master.as_ref().is_some_and(|master| master.flags.any(flags));
        let special = if node.is_loading() {
            Special::Loads
        } else if has_open_slots(node) {
            Special::Moves
        } else if flagged(NodeFlags::FAIL) {
            Special::MasterFailed
        } else if flagged(NodeFlags::PFAIL) {
            Special::MasterSuspected
        } else {
            Special::Nothing
        };
        CoverageState { role, up: node.state_ok(), special }
    }

    /// The short form for files: `M+`, `r-!`.
    pub fn code(self) -> String {
        let role = ROLES.iter().find(|(role, _)| *role == self.role).map_or('?', |(_, letter)| *letter);
        let special =
            SPECIALS.iter().find(|(special, _)| *special == self.special).map_or("", |(_, mark)| mark);
        format!("{role}{}{special}", if self.up { '+' } else { '-' })
    }

    /// Parses the short form.
    pub fn from_code(code: &str) -> Option<CoverageState> {
        let mut letters = code.chars();
        let letter = letters.next()?;
        let sign = letters.next()?;
        let role = ROLES.iter().find(|(_, known)| *known == letter)?.0;
        let up = match sign {
            '+' => true,
            '-' => false,
            _ => return None,
        };
        let special = SPECIALS.iter().find(|(_, known)| *known == letters.as_str())?.0;
        Some(CoverageState { role, up, special })
    }
}

fn has_open_slots(node: &dyn NodeView) -> bool {
    !node.migrating().is_empty() || !node.importing().is_empty()
}

impl fmt::Display for CoverageState {
    /// The form for users: `master, cluster up`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let role = match self.role {
            CoverageRole::World => return f.write_str("in the world"),
            CoverageRole::Down => return f.write_str("no process"),
            CoverageRole::Paused => return f.write_str("stopped process"),
            CoverageRole::Master => "master",
            CoverageRole::EmptyMaster => "master without slots",
            CoverageRole::Replica => "replica",
            CoverageRole::CutOffReplica => "replica cut off from its master",
        };
        let special = match self.special {
            Special::Nothing => "",
            Special::Loads => ", loading",
            Special::Moves => ", slots on the move",
            Special::MasterSuspected => ", its master PFAIL",
            Special::MasterFailed => ", its master FAIL",
        };
        write!(f, "{role}, cluster {}{special}", if self.up { "up" } else { "down" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_state_has_a_code_of_its_own_that_reads_back() {
        let mut codes = Vec::new();
        for (role, _) in ROLES {
            for (special, _) in SPECIALS {
                for up in [true, false] {
                    let state = CoverageState { role, up, special };
                    assert_eq!(CoverageState::from_code(&state.code()), Some(state));
                    codes.push(state.code());
                }
            }
        }
        let all = codes.len();
        codes.sort();
        codes.dedup();
        assert_eq!(codes.len(), all);
        for wrong in ["", "M", "M*", "Q+", "M+x"] {
            assert_eq!(CoverageState::from_code(wrong), None, "{wrong}");
        }
    }
}
