//! The nemesis: the parameters for random faults, which are drawn before the run.

use rcsim_protocol::Version;

use super::{ActionKind, FaultTimes, Scenario, Span, Target};
use crate::json::Json;
use crate::keys::{KeyValue, object, optional, required, with_default, words};
use crate::read::Reading;
use crate::source::TreeNode;
use crate::table::{Key, NODES_AND_APPLICATIONS, Need, ObjectSpec, ValueKind};

object! {
    /// Random faults. `rcsim plan FILE --seed N` prints those of one seed as a timeline.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Nemesis = "nemesis" {
        /// The earliest time at which a fault may begin.
        pub from: Span = with_default("from", r#""10s""#, r#""20s""#),
        /// The time by which all have ended; by default two thirds of `until`, which leaves time to recover. If
        /// the scenario has neither `until` nor `length`, it leaves room for three of the longest faults.
        pub to: Span = optional("to", r#""60s""#),
        /// The fault types to pick from, each with its weight.
        pub faults: Vec<(NemesisFault, u32)> = required("faults", r#"{ "crash": 1, "partition": 2 }"#),
        /// The shortest and longest time between the starts of two faults.
        pub gap: (Span, Span) = with_default("gap", r#"["1s", "8s"]"#, r#"["500ms", "4s"]"#),
        /// The shortest and longest duration of a fault. By default the durations follow the node timeout: some faults
        /// end before or around it, and four in ten outlast a failover.
        pub length: Option<(Span, Span)> = optional("length", r#"["1s", "20s"]"#),
        /// The node timeout that the default durations follow; by default the longest one in the cluster.
        pub for_timeout: Option<Span> = optional("for-timeout", r#""5s""#),
        /// How many faults may be active at the same time.
        pub at_most_at_once: u32 = with_default("at-most-at-once", "1", "2").of(ValueKind::Whole(1, 100)),
        /// Whether more than half of the masters always run and reach each other.
        pub keep_majority: bool = with_default("keep-majority", "true", "false"),
        /// The server versions to pick from, for each node at the start and whenever a fault ends its process. By
        /// default the nodes keep those from `cluster`.
        pub versions: Vec<Version> = with_default("versions", "[]", r#"["valkey-8.1", "valkey-9.1"]"#),
        /// The nodes or zones that faults may hit; by default all. The host of a background program in this list is also killed,
        /// paused or cut off, up to three times.
        pub nodes: Option<Target> = optional("nodes", r#"["n1", "n4"]"#).of(NODES_AND_APPLICATIONS),
        /// What each fault hits.
        pub unit: FaultUnit = with_default("unit", r#""node""#, r#""zone""#),
    }
}

words! {
    /// The victim of a random fault.
    FaultUnit {
        /// one node
        Node = "node",
        /// all nodes of one zone; `keep-majority` then keeps more than half of the zones up
        Zone = "zone",
    }
}

words! {
    /// A kind of fault that a nemesis can draw.
    NemesisFault {
        /// `kill -9`, then a restart with the disk kept.
        Crash = "crash",
        /// The host loses power, then restarts with the data that was synced.
        PowerOff = "power-off",
        /// SIGSTOP, then SIGCONT.
        Pause = "pause",
        /// A partition into two groups.
        Partition = "partition",
        /// The traffic from one node to another is blocked, in one direction.
        Cut = "cut",
        /// A slow or lossy link.
        Network = "network",
        /// A clock that jumps or drifts.
        Clock = "clock",
        /// An fsync that stalls, is slow or fails, or a full disk.
        Disk = "disk",
        /// A slow event loop.
        Slow = "slow",
        /// SIGTERM, then a restart.
        Stop = "stop",
        /// `kill -9`, then a restart with its disk at a new address, as when a pod moves.
        Reschedule = "reschedule",
        /// `kill -9`, then a restart with an empty disk at a new address. Only a controller brings such a node back into the cluster.
        Replace = "replace",
    }
}

impl Nemesis {
    /// The times that the default lengths of its faults follow in this scenario.
    pub fn times(&self, scenario: &Scenario) -> FaultTimes {
        self.for_timeout
            .map_or_else(|| FaultTimes::of(scenario), |it| FaultTimes { timeout_ms: it.as_millis() })
    }

    /// The maximum number of nodes that have a fault at the same time, in a cluster with this many masters.
    pub fn max_victims(&self, masters: u16) -> usize {
        if self.keep_majority { usize::from(masters).saturating_sub(1) / 2 } else { usize::MAX }
    }
}

impl NemesisFault {
    /// The kind of the action that begins the fault.
    pub const fn action_kind(self) -> ActionKind {
        match self {
            NemesisFault::Crash | NemesisFault::Reschedule | NemesisFault::Replace => ActionKind::Crash,
            NemesisFault::PowerOff => ActionKind::PowerOff,
            NemesisFault::Pause => ActionKind::Pause,
            NemesisFault::Partition => ActionKind::Partition,
            NemesisFault::Cut => ActionKind::Cut,
            NemesisFault::Network => ActionKind::Network,
            NemesisFault::Clock => ActionKind::Clock,
            NemesisFault::Disk => ActionKind::Disk,
            NemesisFault::Slow => ActionKind::Slow,
            NemesisFault::Stop => ActionKind::Stop,
        }
    }

    /// Whether the node returns at a new address.
    pub const fn moves_node(self) -> bool {
        matches!(self, NemesisFault::Reschedule | NemesisFault::Replace)
    }

    /// Whether a restart follows the fault. A process may exit when its disk fails; a restart does not affect one that
    /// still runs.
    pub const fn needs_restart(self) -> bool {
        match self {
            NemesisFault::Crash
            | NemesisFault::PowerOff
            | NemesisFault::Stop
            | NemesisFault::Disk
            | NemesisFault::Reschedule
            | NemesisFault::Replace => true,
            NemesisFault::Pause
            | NemesisFault::Partition
            | NemesisFault::Cut
            | NemesisFault::Network
            | NemesisFault::Clock
            | NemesisFault::Slow => false,
        }
    }
}

// ---- weights ----------------------------------------------------------------------------------------------

const WEIGHTS: ObjectSpec = ObjectSpec {
    name: "nemesis faults",
    doc: "The weight of each fault type. One with weight 0 is never picked, and at least one must be above 0.",
    keys: &{
        let ValueKind::Word(faults) = NemesisFault::KIND else { panic!("faults are words") };
        let mut keys = [weight("", ""); NemesisFault::ALL.len()];
        let mut next = 0;
        while next < keys.len() {
            let (name, doc) = faults[next];
            keys[next] = weight(name, doc);
            next += 1;
        }
        keys
    },
    rules: &[],
};

/// The word that stands for an empty list of families.
const EVERYTHING: &str = "everything";

const EVERYTHING_WORD: ValueKind = ValueKind::Word(&[(
    EVERYTHING,
    "each seed generates faults and operator commands of all kinds, and also nodes and clients unless the scenario describes them",
)]);

const fn weight(name: &'static str, doc: &'static str) -> Key {
    Key { name, kind: ValueKind::Whole(0, 1_000), need: Need::Default("0"), doc, example: "1" }
}

/// A family of faults with its weight; several are one object.
impl KeyValue for (NemesisFault, u32) {
    const KIND: ValueKind = ValueKind::Object(&WEIGHTS);
    const LIST: ValueKind = ValueKind::Or(&EVERYTHING_WORD, &ValueKind::Object(&WEIGHTS));

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<(NemesisFault, u32)> {
        Self::read_all(node, kind, reading)?.pop()
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        Self::write_all(std::slice::from_ref(self), kind)
    }

    /// The families that can be drawn, in the order of [`NemesisFault::ALL`]; none for the word `everything`.
    fn read_all(node: &TreeNode, _: &ValueKind, _: &mut Reading<'_>) -> Option<Vec<(NemesisFault, u32)>> {
        let weight = |(fault, word): &(NemesisFault, &str)| match node.get(word) {
            Some(weight) => Some((*fault, weight.number()?.parse().ok()?)),
            None => Some((*fault, 0)),
        };
        let all = NemesisFault::ALL.iter().map(weight).collect::<Option<Vec<_>>>()?;
        Some(all.into_iter().filter(|(_, weight)| *weight > 0).collect())
    }

    fn write_all(all: &[(NemesisFault, u32)], _: &ValueKind) -> Option<Json> {
        if all.is_empty() {
            return Some(Json::text(EVERYTHING));
        }
        let weight = |(fault, weight): &(NemesisFault, u32)| (fault.word().to_owned(), Json::raw(weight));
        Some(Json::Object(all.iter().map(weight).collect()))
    }
}
