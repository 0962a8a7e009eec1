//! The faults that no node table shows, with their remedies. They are read from the input, and not simulated.
//!
//! | Module | Contents |
//! |---|---|
//! | `writes` | failed saves, memory, `min-replicas-to-write`, paused writes |
//! | `access` | nodes that clients cannot use: no answer, a wrong address, other ACL rules or limits |
//! | `addresses` | a master's address that a single node has lost, or not updated |
//! | `copies` | replication links, a replica's own open slots, and keys outside a master's slots |
//! | `warnings` | counters and settings that point to trouble, but do not show any now |
//! | `coverage` | the checks that the input allows |

mod access;
mod addresses;
mod copies;
mod coverage;
mod warnings;
mod writes;

use crate::advice::Instruction;
use crate::cluster_state::ClusterState;
use crate::input::ServerInfo;

pub(crate) use addresses::lost_in_one_view;
pub(crate) use copies::may_have_only_copy;
pub(crate) use coverage::{checked, unchecked};
pub(crate) use warnings::warnings;
pub(crate) use writes::{Memory, Refusal, needs_replicas, refusals};

/// Something that is wrong now.
pub(crate) struct Fault {
    pub(crate) text: String,
    pub(crate) remedy: Vec<Instruction>,
}

/// All faults. Those whose remedy saves keys come first, because another remedy could delete these keys.
pub(crate) fn faults(state: &ClusterState) -> Vec<Fault> {
    let mut faults = copies::only_copies(state);
    faults.extend(addresses::unconfirmed_losses(state));
    faults.extend(access::faults(state));
    faults.extend(writes::faults(state));
    faults.extend(copies::broken_links(state));
    faults.extend(copies::hidden_keys(state));
    faults.extend(copies::replica_marks(state));
    faults
}

/// The reason why clients cannot use this master, or cannot write to it.
pub(crate) fn harm_to_clients(state: &ClusterState, master: usize) -> Option<String> {
    let silence = state.nodes[master].silence.map(|it| format!("{} {}", state.name(master), it.text()));
    silence.or_else(|| writes::refusal_text(state, master))
}

/// The running nodes that gave a view, with their replies.
fn infos(state: &ClusterState) -> impl Iterator<Item = (usize, &ServerInfo)> {
    (0..state.nodes.len()).filter_map(|node| Some((node, state.info(node)?)))
}
