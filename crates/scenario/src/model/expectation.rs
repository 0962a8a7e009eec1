//! The expectations of a scenario.
//!
//! A new expectation is a variant of [`Expectation`] and the code in `crates/runner/src/expectations` that judges it.

use std::fmt;

use rcsim_observe::LossCause;

use super::event::{about, reason};
use super::{ActionKind, EventFilter, Ratio, SlotRange, Span, Target};
use crate::code;
use crate::json::Json;
use crate::keys::{KeyValue, object, optional, required, same, variants, with_default, words};
use crate::read::Reading;
use crate::source::TreeNode;
use crate::table::{CLIENT_NAME, KeyRule, Union, ValueKind};

variants! {
    /// An expectation. In `"expect"` it refers to the whole run; in a `check` entry to the run so far (the time limit of
    /// an `eventually` then starts at the check).
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Expectation {
        /// A state is reached in time and kept: it holds without a break from the end of the bound at the latest until the
        /// next timeline entry acts or the run ends.
        Eventually {
            /// The state.
            state: State = required("eventually", r#""cluster-ok""#),
            /// The bound.
            within: Span = required("within", r#""12s""#),
            /// What the bound counts from: an action word, the id of an entry, or the end of one (`end-of:partition`). Without
            /// it, from the end of the last fault.
            of: Option<Anchor> = optional("of", r#""crash""#),
            /// In the view of these nodes; without it, of every live node of the cluster.
            node: Option<Target> = optional("node", r#""n1""#),
        },
        /// A state holds at the end of the run, or at the moment of the check.
        Now {
            /// The state.
            state: State = required("state", r#""converged""#),
            /// In the view of these nodes; without it, of every live node of the cluster.
            node: Option<Target> = optional("node", r#""n1""#),
        },
        /// An event is seen, once or more unless a count is given.
        Event by SeenEvent {
            /// Its name.
            name: String,
            /// Only events of these nodes count.
            node: Option<Target>,
            /// How often.
            count: Count,
        },
        /// An event is not seen.
        Never by UnseenEvent {
            /// Its name.
            name: String,
            /// Only events of these nodes count.
            node: Option<Target>,
        },
        /// The run shows this finding, or one of this known weakness: the scenario demonstrates it, and fails without it.
        Finding(
            /// Its name.
            String = required("finding", r#""S11""#).of(ValueKind::Finding)
        ),
        /// How many acknowledged writes are lost.
        LostAcknowledgedWrites {
            /// The number.
            count: Count = required("lost-acknowledged-writes", r#"{ "at-most": 50 }"#),
            /// Only those that are gone for this reason count.
            because: Option<LossCause> = optional("because", r#""isolated-master""#),
        },
        /// How many operations are answered with success.
        Answered {
            /// The number.
            count: Count = required("answered", r#"{ "at-least": 1000 }"#),
            /// Only operations of this client count; without it, those of all.
            client: Option<String> = optional("client", r#""c1""#).of(CLIENT_NAME),
        },
        /// How many reads of registers, sessions, counters and lists did not see a write that had been acknowledged before they
        /// were asked for, and is not lost.
        StaleReads {
            /// The number.
            count: Count = required("stale-reads", r#"{ "at-least": 1 }"#),
            /// Only operations of this client count; without it, those of all.
            client: Option<String> = optional("client", r#""c1""#).of(CLIENT_NAME),
        },
        /// Whether the clients' history is linearizable, key by key. Redis Cluster does not promise that.
        Linearizable(
            /// `true`: every key is; `false`: some key is not.
            bool = required("linearizable", "false")
        ),
        /// At least this share of the operations that were due are answered with success; those that hang, and those behind
        /// them, count.
        Availability {
            /// The least share.
            at_least: Ratio = required("availability", r#""95%""#),
            /// Only operations of this client count; without it, those of all.
            client: Option<String> = optional("client", r#""c1""#).of(CLIENT_NAME),
        },
        /// Slots belong to a node in the view of every live node.
        Owner {
            /// Which and whose.
            "owner" {
                //! The owner of slots.

                /// The slots.
                slots: Vec<SlotRange> = required("slots", r#""0-5460""#),
                /// The node.
                is: Target = required("is", r#""n4""#),
            } = required("owner", r#"{ "slots": "0-5460", "is": "n4" }"#),
        },
        /// A node has this role in its own view.
        Role {
            /// Slots and owner.
            "role" {
                //! What a node is.

                /// The node.
                node: Target = required("node", r#""n1""#),
                /// The role.
                is: NodeRole = required("is", r#""replica""#),
                /// The master it follows; only for replicas.
                of: Option<Target> = optional("of", r#""n4""#),
            } = required("role", r#"{ "node": "n1", "is": "replica", "of": "n4" }"#),
        },
    } also {
        /// The number of events that match a filter is in a range.
        Seen by FilteredEvent {
            /// Which events count.
            event: EventFilter,
            /// How often.
            count: Count,
        },
    }
}

pub(crate) static EXPECT: Union = Union {
    name: "expectation",
    doc: "One thing that must hold. In `expect` it is judged over the whole run, in a `check` entry over the run so far.",
    common: &[],
    rules: &[],
    variants: Expectation::VARIANTS,
};

object! {
    /// An event is seen.
    #[derive(Debug)]
    struct SeenEvent = "event" {
        /// Its name.
        name: String = required("event", r#""election-won""#).of(ValueKind::Event),
        /// Only events of these nodes count.
        node: Option<Target> = optional("node", r#""n4""#),
        about: Option<Target> = about(),
        reason: Option<String> = reason(),
        /// How often: a number is exact, an object gives bounds.
        count: Count = with_default("count", r#"{ "at-least": 1 }"#, "1"),
    }
}

same! {
    Expectation::Event { name, node, count } = SeenEvent { name, node, about: None, reason: None, count },
    Expectation::Seen { event: EventFilter { name, node, about, reason }, count } =
        SeenEvent { name, node, about, reason, count },
}

object! {
    /// An event is not seen.
    #[derive(Debug)]
    struct UnseenEvent = "never" {
        /// Its name.
        name: String = required("never", r#""promoted""#).of(ValueKind::Event),
        /// Only events of these nodes count.
        node: Option<Target> = optional("node", r#""n4""#),
        about: Option<Target> = about(),
        reason: Option<String> = reason(),
    }
}

same! {
    Expectation::Never { name, node } = UnseenEvent { name, node, about: None, reason: None },
    Expectation::Seen { event: EventFilter { name, node, about, reason }, count: Count::NONE } =
        UnseenEvent { name, node, about, reason },
}

/// An [`Expectation::Seen`], which stands under `event` or `never`.
struct FilteredEvent(Expectation);

impl From<Expectation> for FilteredEvent {
    fn from(expectation: Expectation) -> FilteredEvent {
        FilteredEvent(expectation)
    }
}

impl FilteredEvent {
    fn write_keys(self) -> Vec<(String, Json)> {
        match self.0 {
            Expectation::Seen { count: Count::NONE, .. } => UnseenEvent::from(self.0).write_keys(),
            other => SeenEvent::from(other).write_keys(),
        }
    }
}

words! {
    /// The role of a node.
    NodeRole {
        /// a master, with or without slots
        Master = "master",
        /// a replica
        Replica = "replica",
    }
}

words! {
    /// A state of the cluster, or of single nodes where an expectation names them.
    State {
        /// `cluster_state:ok` in every view
        ClusterOk = "cluster-ok",
        /// `cluster_state:fail` in every view
        ClusterFail = "cluster-fail",
        /// all views agree on members, roles and slot owners, and no node is PFAIL or FAIL
        Converged = "converged",
        /// every replica's link to its master is up
        ReplicasAttached = "replicas-attached",
        /// every slot has an owner that is alive and serves it
        SlotsCovered = "slots-covered",
        /// no two masters have the same config epoch
        EpochsDistinct = "epochs-distinct",
    }
}

/// How often something may happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Count {
    /// The least number.
    pub at_least: u64,
    /// The largest number; not below `at_least`.
    pub at_most: Option<u64>,
}

impl Count {
    /// Once or more.
    pub const SOME: Count = Count { at_least: 1, at_most: None };

    /// Never.
    pub const NONE: Count = Count { at_least: 0, at_most: Some(0) };

    /// Whether `number` is allowed.
    pub const fn allows(self, number: u64) -> bool {
        let low_enough = match self.at_most {
            Some(most) => number <= most,
            None => true,
        };
        number >= self.at_least && low_enough
    }
}

object! {
    /// Bounds of a number.
    #[derive(Debug)]
    struct CountBounds = "count" where [KeyRule::AtLeastOne(&["at-least", "at-most"])] {
        /// The least number; without it 0.
        at_least: Option<u64> = optional("at-least", "1"),
        /// The largest number.
        at_most: Option<u64> = optional("at-most", "3"),
    }
}

impl KeyValue for Count {
    const KIND: ValueKind = ValueKind::Or(&u64::KIND, &CountBounds::KIND);

    /// A number is exact, an object gives bounds.
    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<Count> {
        if let Some(number) = node.number() {
            let exact = number.parse().ok()?;
            return Some(Count { at_least: exact, at_most: Some(exact) });
        }
        let CountBounds { at_least, at_most } = CountBounds::read(node, kind, reading)?;
        let at_least = at_least.unwrap_or(0);
        if let Some(at_most) = at_most.filter(|most| *most < at_least) {
            let message = format!("at least {at_least} and at most {at_most} cannot both hold");
            reading.diagnostics.error(code::ENDS_FIRST, node.place, message).at(&node.pointer);
        }
        Some(Count { at_least, at_most })
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        let Count { at_least, at_most } = *self;
        if at_most == Some(at_least) {
            return Some(Json::raw(at_least));
        }
        let at_least = (at_least > 0 || at_most.is_none()).then_some(at_least);
        CountBounds { at_least, at_most }.write(kind)
    }
}

/// The reference point of a time limit: `"crash"`, `"end-of:partition"`, `"cut-2"`. If the entry acts several times,
/// each time counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Anchor {
    /// The entry or entries.
    pub fault: FaultRef,
    /// Their beginning or their end.
    pub edge: Edge,
}

/// The beginning or the end of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Edge {
    /// The moment the entry acts.
    Begin,
    /// `end-of:`: the moment its effect is over.
    End,
}

/// Timeline entries, by kind or by id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultRef {
    /// All entries of this kind.
    Kind(ActionKind),
    /// The entry of this id.
    Id(String),
}

impl fmt::Display for Anchor {
    /// As in the file.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let edge = if self.edge == Edge::End { "end-of:" } else { "" };
        match &self.fault {
            FaultRef::Kind(kind) => write!(formatter, "{edge}{}", kind.word()),
            FaultRef::Id(id) => write!(formatter, "{edge}{id}"),
        }
    }
}
