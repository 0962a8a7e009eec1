//! The description of an invariant: all that the judge, the reports and the manual know about it.

pub(crate) use rcsim_observe::invariant_guide::Evidence;
use rcsim_observe::outcome::Subject;
use rcsim_observe::{EventKind, FindingKind, Observable};

/// How the cost of checking an invariant grows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cost {
    /// Constant per relevant event.
    PerEvent,
    /// Grows with the number of nodes, but only at rare events: elections, deaths, changes of slot owners.
    PerChange,
    /// Grows with the square of the number of nodes, once per quiet period.
    PerQuietTime,
}

impl Cost {
    /// The description for users.
    pub const fn sentence(self) -> &'static str {
        match self {
            Cost::PerEvent => "the number of events",
            Cost::PerChange => {
                "the number of nodes, at each election, node failure and change of a slot owner"
            }
            Cost::PerQuietTime => "the square of the number of nodes, once in each period without faults",
        }
    }
}

/// The description of an invariant, and the events that its checker needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvariantInfo {
    /// The invariant's id, such as `S9` or `L4`.
    pub id: &'static str,
    /// The invariant's name.
    pub name: &'static str,
    /// Safety or liveness.
    pub kind: FindingKind,
    /// The statement that must hold.
    pub sentence: &'static str,
    /// The rules of the protocol that ensure it.
    pub rules: &'static [&'static str],
    /// The cost of checking it.
    pub cost: Cost,
    /// The events and facts without which its checker would miss violations or invent them. If a server binary does not
    /// show one of them, the invariant is not judged. The evidence for known weaknesses is not listed: without it, a
    /// finding counts.
    pub needs: &'static [Observable],
    /// The events that its checker receives.
    pub events: &'static [EventKind],
    /// What a run must have for the invariant to be tested at all.
    pub examines: Examines,
    /// The nodes that its checker must be able to look into.
    pub scope: Scope,
    /// A violation as a clause of the verdict: `no replica took over in time`.
    pub effect: &'static str,
    /// The events from which `rcsim explain` starts.
    pub evidence: Evidence,
    /// The invariant's heading in `docs/catalogue/invariants.md`, which others may share.
    pub section: &'static str,
    /// The invariant's paragraphs on that page, in Markdown, without its id and name.
    pub manual: &'static str,
}

/// The cases to which an invariant applies. In a run without any, it has nothing to check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Examines {
    /// The state of each node.
    Nodes,
    /// The state of each replica.
    Replicas,
    /// Each acknowledged write whose loss would be noticed.
    Writes,
    /// Each event of these kinds.
    Events(&'static [EventKind]),
    /// Cases that only its checker can recognise, and counts itself.
    OwnCount(Subject),
}

/// Which nodes an invariant is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// One node keeps or breaks it alone, or two nodes with the same data. It is judged even if other nodes are hidden.
    SingleNodes,
    /// The invariant needs the state of every member.
    AllMembers,
    /// The invariant judges the replies of server binaries to the timeline. A run without those has no outcome for it.
    BinaryReplies,
}

impl InvariantInfo {
    /// Whether the invariant can only be judged if all members of the cluster are simulated.
    pub fn is_about_all_members(&self) -> bool {
        self.scope == Scope::AllMembers
    }
}
