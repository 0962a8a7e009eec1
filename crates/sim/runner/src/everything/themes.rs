//! The themes of drawn scenarios. A theme keeps a scenario to one part of the server, so that its episodes meet, and
//! spends nothing on clients or waiting times that this part does not need.

use rcsim_scenario::Workload::{
    Counters, Hashes, Lists, Locks, MultiKey, Queues, Registers, Sessions, Sets, Streams, Transactions,
};
use rcsim_scenario::{Scenario, Workload};

use super::dice::Dice;
use super::episodes::*;
use super::{drills, shifts};

/// The range from which one scenario is drawn. A repeated value in a list is more likely.
pub(super) struct Theme {
    /// The title of its scenarios.
    pub(super) name: &'static str,
    /// Numbers of masters, and of replicas for each. The cost of a run grows with the cube of the number of nodes.
    pub(super) shapes: &'static [(u64, u64)],
    /// Numbers of empty nodes.
    pub(super) extra: &'static [u64],
    /// Values of `cluster-node-timeout`, in ms.
    pub(super) timeouts_ms: &'static [u64],
    /// Numbers of clients.
    pub(super) clients: &'static [usize],
    /// One master has a replica of another once in so many scenarios.
    pub(super) uneven_rarity: u32,
    /// The nodes have an append-only file once in so many scenarios.
    pub(super) aof_rarity: u32,
    /// The episodes from which a scenario takes a few.
    pub(super) episodes: &'static [Episode],
    /// The greatest number of episodes in one scenario.
    pub(super) most_episodes: u64,
    pub(super) sequence: Sequence,
    /// Whether one of the [`shifts`] fills the run.
    pub(super) is_shift: bool,
    /// The workloads of its clients.
    pub(super) workloads: &'static [Workload],
    /// Their rates, in operations per second.
    pub(super) rates: &'static [u32],
    /// The disks are slow once in so many scenarios.
    pub(super) slow_disk_rarity: u32,
    /// Whether the theme is left out if the user has chosen settings or a mix of versions.
    pub(super) needs_standard_setup: bool,
    /// Changes the drawn scenario, before it gets its timeline.
    pub(super) adapt: fn(&mut Scenario, &mut Dice<'_>),
    /// Whether loading a snapshot takes long enough for things to happen meanwhile.
    pub(super) loads_slowly: bool,
}

/// The way in which episodes follow each other.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Sequence {
    /// They overlap, at distances of about the node timeout.
    Overlapping,
    /// They overlap, at distances of about the second between two fsyncs.
    Quick,
    /// Each waits for the end of the one before, so clients must notice nothing.
    Orderly,
    /// A procedure is held open, and its own nodes are hit meanwhile. An examination follows.
    Crossed,
}

const FAILOVERS: Theme = Theme {
    name: "failovers",
    shapes: &[(3, 1), (3, 1), (3, 1), (3, 1), (3, 1), (3, 1), (3, 2), (3, 2), (4, 1)],
    extra: &[0],
    timeouts_ms: &[2000, 1000, 2000, 3000],
    clients: &[0],
    uneven_rarity: 4,
    aof_rarity: 16,
    episodes: &[
        CRASH,
        POWER_OFF,
        POWER_OFF,
        QUICK_RESTART,
        DEATH,
        PAUSE,
        ISOLATION,
        SPLIT,
        CUT,
        LATE_MESSAGES,
        LATE_MESSAGES,
        BAD_LINK,
        CLOCK,
        CLOCK,
        DISK,
        SLOW_LOOP,
        MANUAL_FAILOVER,
        FORCED_FAILOVER,
        FORCED_FAILOVER,
        BUMP_EPOCHS,
    ],
    most_episodes: 12,
    sequence: Sequence::Overlapping,
    is_shift: false,
    workloads: &[
        Registers,
        Counters,
        Counters,
        Lists,
        MultiKey,
        Transactions,
        Sessions,
        Sessions,
        Hashes,
        Sets,
        Queues,
        Streams,
        Locks,
    ],
    rates: &[10, 3, 5, 20],
    slow_disk_rarity: 3,
    needs_standard_setup: false,
    adapt: |_, _| (),
    loads_slowly: false,
};

const EPOCHS: Theme = Theme {
    name: "epochs",
    shapes: &[(3, 1)],
    episodes: &[
        BUMP_EPOCHS,
        BUMP_EPOCHS,
        FORCED_FAILOVER,
        FORCED_FAILOVER,
        FORCED_FAILOVER,
        MANUAL_FAILOVER,
        QUICK_RESTART,
        QUICK_RESTART,
        CRASH,
        LATE_MESSAGES,
        LATE_MESSAGES,
        CUT,
        PAUSE,
    ],
    sequence: Sequence::Quick,
    ..FAILOVERS
};

pub(super) const REPLICATION: Theme = Theme {
    name: "replication",
    shapes: &[(3, 1), (3, 1), (3, 1), (3, 2)],
    clients: &[1, 2, 2],
    most_episodes: 8,
    aof_rarity: 4,
    episodes: &[
        CRASH,
        QUICK_RESTART,
        STOP,
        PAUSE,
        ISOLATION,
        ISOLATION,
        SPLIT,
        CUT,
        LATE_MESSAGES,
        CLOCK,
        MANUAL_FAILOVER,
        MANUAL_FAILOVER,
        FORCED_FAILOVER,
        CHANGE_MASTER,
        DROP_CONNECTIONS,
        ROLLOUT,
    ],
    ..FAILOVERS
};

const PERSISTENCE: Theme = Theme {
    name: "persistence",
    shapes: &[(1, 0), (1, 0), (1, 0), (1, 0), (3, 0), (3, 1)],
    timeouts_ms: &[5000],
    clients: &[1],
    aof_rarity: 1,
    episodes: &[
        POWER_CUT,
        POWER_CUT,
        POWER_CUT,
        POWER_CUT,
        WRITE_FILES,
        QUICK_RESTART,
        DISK,
        FULL_DISK,
        INTERRUPTED_SAVE,
    ],
    most_episodes: 6,
    workloads: &[Counters, Lists, Lists, Transactions],
    rates: &[20, 10, 40],
    slow_disk_rarity: 1,
    sequence: Sequence::Quick,
    ..FAILOVERS
};

const SLOTS: Theme = Theme {
    name: "slot moves",
    most_episodes: 4,
    shapes: &[(3, 0), (3, 0), (3, 0), (3, 1)],
    timeouts_ms: &[2000, 5000],
    clients: &[1, 1, 0, 2],
    episodes: &[
        MOVE_BY_HAND,
        MOVE_BY_HAND,
        MOVE_BY_HAND,
        RESHARD,
        REASSIGN,
        REASSIGN,
        DRAIN,
        DRAIN,
        UNHEARD_MOVE,
        UNHEARD_MOVE,
        CARELESS_WRITE,
        CARELESS_WRITE,
        BUMP_EPOCHS,
        CRASH,
        ISOLATION,
        LATE_MESSAGES,
    ],
    sequence: Sequence::Quick,
    ..FAILOVERS
};

const MEMBERSHIP: Theme = Theme {
    name: "membership",
    most_episodes: 8,
    shapes: &[(3, 1), (3, 1), (3, 0), (3, 2)],
    extra: &[0, 1, 2],
    episodes: &[
        ADD_NODE,
        ADD_NODE,
        REMOVE_NODE,
        REMOVE_NODE,
        REPLACEMENT,
        REPLACEMENT,
        CHANGE_MASTER,
        CHANGE_MASTER,
        DEATH,
        DEATH,
        CRASH,
        SPLIT,
        MANUAL_FAILOVER,
    ],
    ..FAILOVERS
};

const MAINTENANCE: Theme = Theme {
    name: "planned maintenance",
    most_episodes: 3,
    // The check of the history needs reads of what other requests wrote.
    workloads: &[Registers, Counters, MultiKey, Transactions],
    rates: &[20],
    shapes: &[(3, 1), (3, 0)],
    timeouts_ms: &[5000],
    clients: &[2],
    episodes: &[PLANNED_FAILOVER, PLANNED_MOVE, PLANNED_MOVE, WRITE_FILES],
    sequence: Sequence::Orderly,
    ..FAILOVERS
};

const REDIRECTS: Theme = Theme {
    name: "redirections",
    most_episodes: 1,
    shapes: &[(3, 0)],
    timeouts_ms: &[5000],
    episodes: &[PROBED_MOVE],
    sequence: Sequence::Orderly,
    ..FAILOVERS
};

const IDLE_HANDOVER: Theme = Theme {
    name: "failover of an idle master",
    shapes: &[(3, 1)],
    episodes: &[PLANNED_FAILOVER, EARLY_FAILOVER, EARLY_FAILOVER],
    ..REDIRECTS
};

const DRILLED_FAILOVERS: Theme = Theme {
    name: "failover drills",
    shapes: &[(3, 1), (3, 1), (3, 1), (3, 1), (3, 1), (3, 2), (3, 2), (3, 2), (5, 1)],
    timeouts_ms: &[2000, 1000, 2000, 1000, 5000],
    aof_rarity: 2,
    episodes: &[FAILOVER_DRILLS],
    // With other settings or several versions no outcome is certain, so a drill could demand nothing.
    needs_standard_setup: true,
    adapt: drills::adapt,
    ..REDIRECTS
};

const DRILLED_DETECTION: Theme = Theme {
    name: "failure detection drills",
    shapes: &[(3, 0), (3, 1), (5, 0)],
    timeouts_ms: &[2000, 1000, 15_000],
    episodes: &[DETECTION_DRILLS],
    ..DRILLED_FAILOVERS
};

const DRILLED_REPLICAS: Theme = Theme {
    name: "replica migration drills",
    shapes: &[(3, 2)],
    timeouts_ms: &[2000],
    episodes: &[REPLICA_DRILLS],
    ..DRILLED_FAILOVERS
};

const DRILLED_SLOTS: Theme = Theme {
    name: "slot drills",
    shapes: &[(3, 0), (3, 1)],
    extra: &[0, 1],
    episodes: &[SLOT_DRILLS],
    ..DRILLED_FAILOVERS
};

const DRILLED_MEMBERSHIP: Theme =
    Theme { name: "membership drills", shapes: &[(3, 1)], episodes: &[MEMBERSHIP_DRILLS], ..DRILLED_SLOTS };

/// A single shard is cheap, and has no automatic failover that could get in the way.
const DRILLED_DATA: Theme = Theme {
    name: "replication and persistence drills",
    shapes: &[(1, 1), (1, 2)],
    episodes: &[DATA_DRILLS],
    ..DRILLED_FAILOVERS
};

const SPARE_REPLICAS: Theme = Theme {
    name: "spare replicas",
    most_episodes: 2,
    shapes: &[(3, 1)],
    timeouts_ms: &[1000, 2000],
    uneven_rarity: 1,
    episodes: &[
        ORPHANING,
        ORPHANING,
        ORPHANING,
        LAGGING_REPLICA,
        LAGGING_REPLICA,
        UNHEARD_FAILOVER,
        CHANGE_MASTER,
    ],
    ..FAILOVERS
};

const GROWTH: Theme = Theme {
    name: "a cluster that gets its first replicas",
    most_episodes: 1,
    shapes: &[(3, 0)],
    extra: &[3],
    episodes: &[FIRST_REPLICAS],
    sequence: Sequence::Quick,
    ..SPARE_REPLICAS
};

const RACES: Theme = Theme {
    name: "races",
    most_episodes: 1,
    shapes: &[(3, 1)],
    timeouts_ms: &[1000, 1000, 2000],
    episodes: &[
        LATE_VOTES,
        FROZEN_VOTER,
        UNHEARD_MOVE,
        DRAIN,
        CONTESTED_EPOCH,
        CONTESTED_EPOCH,
        DOOMED_SUCCESSOR,
        DOOMED_SUCCESSOR,
        SPLIT_BRAIN,
        UNHEARD_FAILOVER,
        INTERRUPTED_SAVE,
    ],
    ..FAILOVERS
};

const STALE_CLAIMS: Theme = Theme { name: "stale claims", episodes: &[STALE_CANDIDATE], ..RACES };

const MIXED: Theme = Theme {
    name: "all kinds of trouble",
    shapes: &[(3, 1), (3, 1), (3, 1), (3, 1), (3, 2), (4, 1), (5, 1)],
    extra: &[0, 0, 0, 1],
    timeouts_ms: &[2000, 1000, 3000, 5000],
    clients: &[0, 1, 2],
    aof_rarity: 2,
    episodes: &[
        CRASH,
        POWER_OFF,
        QUICK_RESTART,
        DEATH,
        STOP,
        REPLACEMENT,
        PAUSE,
        ISOLATION,
        SPLIT,
        CUT,
        LATE_MESSAGES,
        BAD_LINK,
        CLOCK,
        DISK,
        SLOW_LOOP,
        POWER_CUT,
        MANUAL_FAILOVER,
        FORCED_FAILOVER,
        BUMP_EPOCHS,
        CHANGE_MASTER,
        ADD_NODE,
        REMOVE_NODE,
        WRITE_FILES,
        DROP_CONNECTIONS,
        ROLLOUT,
        CARELESS_WRITE,
        MOVE_BY_HAND,
        RESHARD,
        REASSIGN,
    ],
    ..FAILOVERS
};

/// It takes its episodes from the other themes, and is the only one for a given cluster.
pub(super) const CROSSED: Theme = Theme {
    name: "crossed procedures",
    shapes: &[
        (3, 1),
        (3, 1),
        (3, 1),
        (3, 1),
        (4, 1),
        (4, 0),
        (3, 0),
        (1, 1),
        (1, 1),
        (1, 2),
        (1, 2),
        (2, 1),
        (2, 1),
    ],
    extra: &[0, 0, 0, 1, 2],
    timeouts_ms: &[1000, 1000, 2000],
    clients: &[2, 2, 1],
    uneven_rarity: 2,
    aof_rarity: 2,
    episodes: &[],
    sequence: Sequence::Crossed,
    rates: &[3, 5, 10],
    slow_disk_rarity: 2,
    ..FAILOVERS
};

/// With fewer than three masters there is no automatic failover, and a run is cheap.
const SYNC_SHIFT: Theme = Theme {
    name: "troubled syncs",
    shapes: &[(1, 1), (1, 1), (1, 2), (1, 2), (2, 1)],
    timeouts_ms: &[2000],
    clients: &[1, 1, 0],
    aof_rarity: 2,
    episodes: &[TROUBLED_SYNCS],
    most_episodes: 1,
    is_shift: true,
    // The audit compares keys at different times, so nothing else may happen meanwhile, and no key may expire.
    sequence: Sequence::Orderly,
    workloads: &[Counters, Lists, Transactions, Sets],
    rates: &[5, 10, 20],
    adapt: shifts::adapt,
    loads_slowly: true,
    ..FAILOVERS
};

const TIDY_SHIFT: Theme = Theme {
    name: "an operator's commands",
    shapes: &[(3, 1), (3, 1), (2, 1), (2, 1), (1, 2)],
    extra: &[0, 0, 1, 2],
    timeouts_ms: &[1000],
    clients: &[0, 0, 1],
    aof_rarity: 4,
    episodes: &[TIDY_COMMANDS],
    rates: &[3, 5],
    ..SYNC_SHIFT
};

const RECKLESS_SHIFT: Theme = Theme {
    name: "an operator's mistakes",
    shapes: &[(3, 1), (2, 1), (2, 1), (2, 2)],
    episodes: &[RECKLESS_COMMANDS],
    sequence: Sequence::Quick,
    ..TIDY_SHIFT
};

/// The further themes of plans for binaries, which have much code that the model has no counterpart of.
pub(super) const BINARY_SHIFTS: &[(usize, &Theme)] =
    &[(15, &SYNC_SHIFT), (11, &TIDY_SHIFT), (7, &RECKLESS_SHIFT)];

/// Further weights in plans for binaries, where the atomic themes also count twice. Real servers have had many more fixes
/// in these parts than the weights for the model would suggest.
pub(super) const BINARY_EMPHASIS: &[(usize, &Theme)] = &[(4, &MEMBERSHIP)];

const ATOMIC_MOVES: Theme = Theme {
    name: "atomic slot migration",
    shapes: &[(3, 1), (3, 1), (3, 1), (3, 0)],
    clients: &[1, 2],
    aof_rarity: 3,
    episodes: &[
        DISTURBED_MOVE,
        DISTURBED_MOVE,
        DISTURBED_MOVE,
        DISTURBED_MOVE,
        DISTURBED_MOVE,
        ATOMIC_MOVE,
        MANUAL_FAILOVER,
        QUICK_RESTART,
    ],
    ..SLOTS
};

const PLANNED_ATOMIC_MOVES: Theme = Theme {
    name: "planned atomic slot migration",
    episodes: &[ATOMIC_MOVE, ATOMIC_MOVE, ATOMIC_MOVE, PLANNED_FAILOVER, WRITE_FILES],
    ..MAINTENANCE
};

/// The further themes of versions with atomic slot migration.
pub(super) const ATOMIC_THEMES: &[(usize, &Theme)] = &[(5, &ATOMIC_MOVES), (1, &PLANNED_ATOMIC_MOVES)];

/// The themes of all versions, with their weights. Those with cheap runs have the most.
pub(super) const THEMES: &[(usize, &Theme)] = &[
    (12, &CROSSED),
    (2, &FAILOVERS),
    (5, &EPOCHS),
    (1, &REPLICATION),
    (10, &PERSISTENCE),
    (4, &DRILLED_FAILOVERS),
    (2, &DRILLED_DETECTION),
    (1, &DRILLED_REPLICAS),
    (4, &DRILLED_SLOTS),
    (2, &DRILLED_MEMBERSHIP),
    (9, &DRILLED_DATA),
    (4, &SLOTS),
    (3, &MEMBERSHIP),
    (1, &MAINTENANCE),
    (1, &MIXED),
    (1, &REDIRECTS),
    (2, &IDLE_HANDOVER),
    (5, &SPARE_REPLICAS),
    (1, &GROWTH),
    (12, &RACES),
    (1, &STALE_CLAIMS),
];
