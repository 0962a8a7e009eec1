//! What keeps a run from passing although no finding counts: it has not run as written, has not ended healthy, or has lost
//! more than what never got across.

use crate::outcome::LastingOutage;
use crate::record::Place;

/// One harm of a run.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RunHarm {
    /// A command or a program has failed, and no fault has hit it. This is its index in
    /// [`Impact::failed_operations`](crate::Impact::failed_operations).
    FailedOperation(usize),
    /// Slots are down, or accept no writes.
    Outage(LastingOutage),
    /// A slot is still being moved. [`Impact::open_slots`](crate::Impact::open_slots) lists all such slots.
    OpenSlot,
    /// A client is not being served. [`Impact::failing_clients`](crate::Impact::failing_clients) lists all such clients.
    FailingClient,
    /// The processes of these nodes have ended by themselves, or could not start.
    StoppedNode(Vec<Place>),
    /// These nodes were members of the cluster and still run, but no other node knows them.
    LoneNode(Vec<Place>),
    /// These replicas have no link to their masters, which are running.
    UnlinkedReplica(Vec<Place>),
    /// Data are lost that had reached a replica or a disk, and no expectation limits that loss.
    LostData {
        /// The number of such writes.
        writes: u64,
        /// The number of such keys in the data set.
        keys: u64,
    },
}

impl RunHarm {
    /// The names that the key `accept` takes, in the order of the variants.
    pub const NAMES: [&str; 8] = [
        "failed-operation",
        "outage",
        "open-slot",
        "failing-client",
        "stopped-node",
        "lone-node",
        "unlinked-replica",
        "lost-data",
    ];

    /// Its name in scenarios, reports and JSON.
    pub const fn name(&self) -> &'static str {
        RunHarm::NAMES[match self {
            RunHarm::FailedOperation(_) => 0,
            RunHarm::Outage(_) => 1,
            RunHarm::OpenSlot => 2,
            RunHarm::FailingClient => 3,
            RunHarm::StoppedNode(_) => 4,
            RunHarm::LoneNode(_) => 5,
            RunHarm::UnlinkedReplica(_) => 6,
            RunHarm::LostData { .. } => 7,
        }]
    }
}
