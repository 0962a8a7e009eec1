//! The faults of a search, with their names and properties. `entries` turns them into timeline entries, and back.

mod entries;

use rcsim_scenario::RequestMoment;

pub(crate) use entries::{Dose, RequestTrigger, next_id};

/// In the order in which they are tried: those that find most for their cost come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fault {
    ReplyLost,
    WriteLost,
    /// The briefest death of a master. A test that gives up on the longer ones never reaches its assertions.
    BriefCrash,
    /// A standalone server shuts down in order, and starts again.
    Restart,
    SlotHalfMoved,
    Killed,
    PausedAfter,
    PausedBefore,
    ReplicaLags,
    SubscriberReset,
    MemoryFull,
    ReplicaLoading,
    /// All subscribers lose their connections just before a message, and its publisher notices nothing.
    MessageMissed,
    Crash,
    Reset,
    Failover,
    SlotMoved,
    Freeze,
    CrashForGood,
    /// A host loses power, so that nothing closes or refuses its connections.
    Silence,
    /// A rollout gives every node a new address while the application is idle.
    NewAddresses,
}

/// The word of each fault in JSON and in file names, with a clause that describes it if the noun "request" follows.
pub fn fault_clauses() -> impl Iterator<Item = (&'static str, String)> {
    Fault::ALL.into_iter().map(|fault| {
        // Only this clause has an article of its own.
        let article = if fault == Fault::WriteLost { "" } else { " a" };
        (fault.word(), format!("{}{article}", fault.clause()))
    })
}

/// The columns of the report's table, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Column {
    ReplyLost,
    WriteLost,
    Reset,
    NodeRestarts,
    NodeDies,
    NodeFrozen,
    HostSilent,
    Failover,
    SlotMoves,
    MemoryFull,
    ReplicaLags,
    Killed,
    Paused,
}

impl Column {
    /// The two lines of its heading, with a space between them.
    pub(crate) const fn heading(self) -> &'static str {
        match self {
            Column::ReplyLost => "reply lost",
            Column::WriteLost => "write lost",
            Column::Reset => "conn. reset",
            Column::NodeRestarts => "node restarts",
            Column::NodeDies => "node dies",
            Column::NodeFrozen => "node frozen",
            Column::HostSilent => "host silent",
            Column::Failover => "fail- over",
            Column::SlotMoves => "slot moves",
            Column::MemoryFull => "memory full",
            Column::ReplicaLags => "replica lags",
            Column::Killed => "app killed",
            Column::Paused => "app paused",
        }
    }

    /// Its name in the ID of a hang. Users have these in their files, so they never change.
    pub(crate) const fn stored_name(self) -> &'static str {
        match self {
            Column::ReplyLost => "reply lost",
            Column::WriteLost => "write lost",
            Column::Reset => "conn. reset",
            Column::NodeRestarts => "node restarts",
            Column::NodeDies => "node dies",
            Column::NodeFrozen => "node frozen",
            Column::HostSilent => "host silent",
            Column::Failover => "failover",
            Column::SlotMoves => "slot moves",
            Column::MemoryFull => "memory full",
            Column::ReplicaLags => "replica lags",
            Column::Killed => "app killed",
            Column::Paused => "app paused",
        }
    }
}

impl Fault {
    pub(crate) const ALL: [Fault; 21] = {
        use Fault::*;
        [
            ReplyLost,
            WriteLost,
            BriefCrash,
            Restart,
            SlotHalfMoved,
            Killed,
            PausedAfter,
            PausedBefore,
            ReplicaLags,
            SubscriberReset,
            MemoryFull,
            ReplicaLoading,
            MessageMissed,
            Crash,
            Reset,
            Failover,
            SlotMoved,
            Freeze,
            CrashForGood,
            Silence,
            NewAddresses,
        ]
    };

    /// Its word in files, its column, and the clause that goes before its request.
    const fn row(self) -> (&'static str, Column, &'static str) {
        use Column as In;
        match self {
            Fault::ReplyLost => ("reply-lost", In::ReplyLost, "the reply is lost after"),
            Fault::WriteLost => ("write-lost", In::WriteLost, "a failover loses the acknowledged"),
            Fault::Reset => ("reset", In::Reset, "the connection is reset before"),
            Fault::SubscriberReset => ("subscriber-reset", In::Reset, "the connection is reset after"),
            Fault::MessageMissed => ("message-missed", In::Reset, "the subscribers are disconnected before"),
            Fault::BriefCrash => {
                ("node-replaced", In::NodeDies, "the master dies, and is replaced at once, before")
            }
            Fault::Restart => ("node-restarts", In::NodeRestarts, "the server is restarted before"),
            Fault::Crash => ("node-dies", In::NodeDies, "the node dies before"),
            Fault::CrashForGood => ("node-gone", In::NodeDies, "the node dies for good before"),
            Fault::Freeze => ("node-frozen", In::NodeFrozen, "the node freezes before"),
            Fault::Silence => ("host-silent", In::HostSilent, "the host goes silent for good before"),
            Fault::Failover => ("planned-failover", In::Failover, "a planned failover comes before"),
            Fault::NewAddresses => {
                ("new-addresses", In::Failover, "a rollout gives all nodes new addresses before")
            }
            Fault::SlotHalfMoved => ("slot-half-moved", In::SlotMoves, "the slot is half moved before"),
            Fault::SlotMoved => ("slot-moved", In::SlotMoves, "the slot moves before"),
            Fault::MemoryFull => ("memory-full", In::MemoryFull, "the node runs out of memory before"),
            Fault::ReplicaLags => ("replica-lags", In::ReplicaLags, "the replicas are 1s late with"),
            Fault::ReplicaLoading => {
                ("replica-loading", In::ReplicaLags, "the replica starts to load a snapshot before")
            }
            Fault::Killed => ("app-killed", In::Killed, "the application is killed and restarted after"),
            Fault::PausedAfter => ("app-paused", In::Paused, "the application is paused past a TTL after"),
            Fault::PausedBefore => {
                ("app-paused-before", In::Paused, "the application is paused past a TTL before")
            }
        }
    }

    pub(crate) const fn word(self) -> &'static str {
        self.row().0
    }

    pub(crate) const fn column(self) -> Column {
        self.row().1
    }

    pub(crate) const fn clause(self) -> &'static str {
        self.row().2
    }

    pub(crate) const fn moment(self) -> RequestMoment {
        match self {
            Fault::ReplyLost | Fault::WriteLost => RequestMoment::BeforeReply,
            Fault::Killed | Fault::PausedAfter | Fault::SubscriberReset => RequestMoment::After,
            _ => RequestMoment::Before,
        }
    }

    /// Whether the cluster needs its node timeout to recover.
    pub(crate) const fn is_outage(self) -> bool {
        matches!(self, Fault::Crash | Fault::CrashForGood | Fault::Freeze | Fault::Silence)
    }

    /// Whether a node stops serving without handing over, so that writes can be lost with it.
    pub(crate) const fn takes_node_down(self) -> bool {
        self.is_outage() || matches!(self, Fault::BriefCrash | Fault::WriteLost | Fault::Restart)
    }

    /// Whether it ends or blocks connections. A client may then fail commands that it never sends.
    pub(crate) const fn breaks_connections(self) -> bool {
        self.takes_node_down()
            || matches!(
                self,
                Fault::ReplyLost
                    | Fault::Reset
                    | Fault::SubscriberReset
                    | Fault::MessageMissed
                    | Fault::NewAddresses
            )
    }

    /// Whether a correct cluster client hides it completely, apart from a delay. A restart is not the cluster's doing.
    pub(crate) const fn is_transparent(self) -> bool {
        matches!(self, Fault::SlotHalfMoved | Fault::SlotMoved | Fault::Failover | Fault::Killed)
    }

    pub(crate) const fn is_pause(self) -> bool {
        matches!(self, Fault::PausedAfter | Fault::PausedBefore)
    }
}
