//! The expectations of a scenario.
//!
//! A new expectation is a variant of [`Expectation`] and the code in `crates/sim/runner/src/expectations` that judges it.

use std::fmt;

use super::event::{about, reason};
use super::{ActionKind, EventFilter, LostWrites, OutageLimits, Ratio, SlotRange, Span, Target};
use crate::code;
use crate::json::Json;
use crate::keys::{KeyValue, object, optional, required, same, variants, with_default, words};
use crate::read::Reading;
use crate::source::TreeNode;
use crate::table::{CLIENT_NAME, KeyRule, Union, ValueKind};

variants! {
    /// An expectation. In `"expect"` it refers to the whole run; in a `check` entry to the run so far (the time limit of
    /// an `eventually` then starts at the check). Later releases may add variants and fields.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Expectation {
        /// The cluster must reach this state within a time limit, and then stay in it until the next fault or
        /// change of the cluster, or until the run ends.
        Eventually {
            /// The state.
            state: State = required("eventually", r#""cluster-ok""#),
            /// The time limit.
            within: Span = required("within", r#""12s""#),
            /// The start of the time limit: the name of an action, the id of an entry, or the end of either
            /// (`end-of:partition`). By default the end of the last fault.
            of: Option<Anchor> = optional("of", r#""crash""#),
            /// The nodes that must see this state; by default all running nodes of the cluster.
            node: Option<Target> = optional("node", r#""n1""#),
        },
        /// This state, one of those of `eventually`, must hold at the end of the run or at the moment of the check.
        Now {
            /// The state.
            state: State = required("state", r#""converged""#),
            /// The nodes that must see this state; by default all running nodes of the cluster.
            node: Option<Target> = optional("node", r#""n1""#),
        },
        /// An event must happen, at least once unless a count is given.
        Event by SeenEvent {
            /// Its name.
            name: String,
            /// Only events on these nodes count.
            node: Option<Target>,
            /// How often.
            count: Count,
        },
        /// An event must never happen.
        Never by UnseenEvent {
            /// Its name.
            name: String,
            /// Only events on these nodes count.
            node: Option<Target>,
        },
        /// The run must produce this finding, or one caused by this known weakness. It then does not fail the run.
        Finding(
            /// Its name.
            String = required("finding", r#""S11""#).of(ValueKind::Finding)
        ),
        /// The expected number of lost acknowledged writes.
        LostAcknowledgedWrites by LostWrites(
            /// The number, and which writes count.
            LostWrites
        ),
        /// The expected number of successful operations.
        Answered {
            /// The number.
            count: Count = required("answered", r#"{ "at-least": 1000 }"#),
            /// Only this client's operations count; by default those of all clients.
            client: Option<String> = optional("client", r#""c1""#).of(CLIENT_NAME),
        },
        /// The expected number of stale reads: those of a register, session, counter or list that miss a write which
        /// was acknowledged before they began and is not lost.
        StaleReads {
            /// The number.
            count: Count = required("stale-reads", r#"{ "at-least": 1 }"#),
            /// Only this client's operations count; by default those of all clients.
            client: Option<String> = optional("client", r#""c1""#).of(CLIENT_NAME),
        },
        /// Whether the clients' history is linearizable, which Redis Cluster does not guarantee.
        Linearizable(
            /// With `true` every key must be, and with `false` at least one must not.
            bool = required("linearizable", "false")
        ),
        /// At least this share of the requests must be served, as in the report's row `requests`. A request that
        /// succeeds counts as served, however late. One that still hangs at the end does not, nor does one that waits
        /// behind it.
        Availability {
            /// The least share.
            at_least: Ratio = required("availability", r#""95%""#),
            /// Only this client's operations count; by default those of all clients.
            client: Option<String> = optional("client", r#""c1""#).of(CLIENT_NAME),
        },
        /// After its requests begin to fail, or to take more than a second, a client must be served again within this time.
        /// Such requests count as one period unless 10 s without any lie between them. The clients run until that is decided.
        ServedAgain {
            /// The longest period.
            within: Span = required("served-again", r#""20s""#),
            /// Only this client counts; by default each of them.
            client: Option<String> = optional("client", r#""c1""#).of(CLIENT_NAME),
        },
        /// The length of the longest period in which some slot is down. With `at-least`, the scenario expects an outage,
        /// which may then last to the end of the run.
        LongestOutage {
            /// The maximum, or an object with limits.
            limits: OutageLimits = required("longest-outage", r#""20s""#),
            /// Whether the time in which a slot accepts no writes counts too. By default it does if there is a maximum.
            writes: Option<bool> = optional("writes", "false"),
        },
        /// The total time in which some slot is down.
        TimeDown {
            /// The maximum, or an object with limits.
            limits: OutageLimits = required("time-down", r#""30s""#),
            /// Whether the time in which a slot accepts no writes counts too. By default it does if there is a maximum.
            writes: Option<bool> = optional("writes", "false"),
        },
        /// All running nodes must see this node as the owner of these slots.
        Owner {
            /// The slots and owner.
            "owner" {
                //! The owner of slots.

                /// The slots.
                slots: Vec<SlotRange> = required("slots", r#""0-5460""#),
                /// The node that must own the slots.
                is: Target = required("is", r#""n4""#),
            } = required("owner", r#"{ "slots": "0-5460", "is": "n4" }"#),
        },
        /// A node must have this role, in its own view.
        Role {
            /// The node and role.
            "role" {
                //! The role of a node.

                /// The node that must have the role.
                node: Target = required("node", r#""n1""#),
                /// The role.
                is: NodeRole = required("is", r#""replica""#),
                /// The master that the node must replicate; only for replicas.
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
    doc: "A condition that must hold. In `expect` it is checked over the whole run; in a `check` entry, over \
     the run so far.",
    common: &[],
    rules: &[],
    variants: Expectation::VARIANTS,
};

object! {
    /// An event must happen.
    #[derive(Debug)]
    struct SeenEvent = "event" {
        /// Its name.
        name: String = required("event", r#""election-won""#).of(ValueKind::Event),
        /// Only events on these nodes count.
        node: Option<Target> = optional("node", r#""n4""#),
        about: Option<Target> = about(),
        reason: Option<String> = reason(),
        /// How often it must happen: an exact number, or an object with bounds.
        count: Count = with_default("count", r#"{ "at-least": 1 }"#, "1"),
    }
}

same! {
    Expectation::Event { name, node, count } = SeenEvent { name, node, about: None, reason: None, count },
    Expectation::Seen { event: EventFilter { name, node, about, reason }, count } =
        SeenEvent { name, node, about, reason, count },
}

object! {
    /// An event must never happen.
    #[derive(Debug)]
    struct UnseenEvent = "never" {
        /// Its name.
        name: String = required("never", r#""promoted""#).of(ValueKind::Event),
        /// Only events on these nodes count.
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
        /// every node reports `cluster_state:ok`
        ClusterOk = "cluster-ok",
        /// every node reports `cluster_state:fail`
        ClusterFail = "cluster-fail",
        /// all nodes agree on members, roles and slot owners, and no node is PFAIL or FAIL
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
        /// The minimum; by default 0.
        at_least: Option<u64> = optional("at-least", "1"),
        /// The maximum.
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

impl Edge {
    /// Splits a reference such as `end-of:crash-1` into its edge and its name.
    pub fn split(reference: &str) -> (Edge, &str) {
        reference.strip_prefix(Edge::End.prefix()).map_or((Edge::Begin, reference), |name| (Edge::End, name))
    }

    /// What a reference to this edge has before its name.
    pub const fn prefix(self) -> &'static str {
        match self {
            Edge::Begin => "",
            Edge::End => "end-of:",
        }
    }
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
        let edge = self.edge.prefix();
        match &self.fault {
            FaultRef::Kind(kind) => write!(formatter, "{edge}{}", kind.word()),
            FaultRef::Id(id) => write!(formatter, "{edge}{id}"),
        }
    }
}
