//! The faults of a search, and their timeline entries.

use rcsim_scenario::{RequestMoment, Span};
use serde_json::{Value, json};

/// In the order in which they are tried: those that find most for their cost come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fault {
    ReplyLost,
    WriteLost,
    /// The briefest death of a master. A test that gives up on the longer ones never reaches its assertions.
    BriefCrash,
    SlotHalfMoved,
    Killed,
    PausedAfter,
    PausedBefore,
    ReplicaLags,
    SubscriberReset,
    Crash,
    Reset,
    Failover,
    SlotMoved,
    Freeze,
    CrashForGood,
}

/// The columns of the table, with the two lines of their headings.
pub(crate) const COLUMNS: [&str; 10] = [
    "reply lost",
    "write lost",
    "conn. reset",
    "node dies",
    "node frozen",
    "fail- over",
    "slot moves",
    "replica lags",
    "app killed",
    "app paused",
];

impl Fault {
    pub(crate) const ALL: [Fault; 15] = {
        use Fault::*;
        [
            ReplyLost,
            WriteLost,
            BriefCrash,
            SlotHalfMoved,
            Killed,
            PausedAfter,
            PausedBefore,
            ReplicaLags,
            SubscriberReset,
            Crash,
            Reset,
            Failover,
            SlotMoved,
            Freeze,
            CrashForGood,
        ]
    };

    /// Its word in files, its column, and the clause that goes before its request.
    const fn row(self) -> (&'static str, usize, &'static str) {
        match self {
            Fault::ReplyLost => ("reply-lost", 0, "the reply is lost after"),
            Fault::WriteLost => ("write-lost", 1, "a failover loses the acknowledged"),
            Fault::Reset => ("reset", 2, "the connection is reset before"),
            Fault::SubscriberReset => ("subscriber-reset", 2, "the connection is reset after"),
            Fault::BriefCrash => ("node-replaced", 3, "the master dies, and is replaced at once, before"),
            Fault::Crash => ("node-dies", 3, "the node dies before"),
            Fault::CrashForGood => ("node-gone", 3, "the node dies for good before"),
            Fault::Freeze => ("node-frozen", 4, "the node freezes before"),
            Fault::Failover => ("planned-failover", 5, "a planned failover comes before"),
            Fault::SlotHalfMoved => ("slot-half-moved", 6, "the slot is half moved before"),
            Fault::SlotMoved => ("slot-moved", 6, "the slot moves before"),
            Fault::ReplicaLags => ("replica-lags", 7, "the replicas are 1s late with"),
            Fault::Killed => ("app-killed", 8, "the application is killed and restarted after"),
            Fault::PausedAfter => ("app-paused", 9, "the application is paused past a TTL after"),
            Fault::PausedBefore => ("app-paused-before", 9, "the application is paused past a TTL before"),
        }
    }

    pub(crate) const fn word(self) -> &'static str {
        self.row().0
    }

    /// An index into [`COLUMNS`].
    pub(crate) const fn column(self) -> usize {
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
        matches!(self, Fault::Crash | Fault::CrashForGood | Fault::Freeze)
    }

    pub(crate) const fn is_pause(self) -> bool {
        matches!(self, Fault::PausedAfter | Fault::PausedBefore)
    }

    /// Its entries, without their `when`. `length` is that of an outage or a pause.
    pub(crate) fn actions(self, length: Span) -> Vec<Value> {
        let length = length.to_string();
        vec![match self {
            Fault::ReplyLost => json!({ "lose-reply": true }),
            Fault::WriteLost => json!({ "lose-write": true, "for": "1s" }),
            Fault::Reset | Fault::SubscriberReset => json!({ "reset-connection": true }),
            Fault::BriefCrash => {
                // Unlike TAKEOVER, FORCE leaves the replica the time to receive the earlier writes.
                return vec![
                    json!({ "crash": "it", "for": "1s" }),
                    json!({ "failover": "it", "mode": "force" }),
                ];
            }
            Fault::Crash => json!({ "crash": "it", "for": length }),
            Fault::CrashForGood => json!({ "crash": "it" }),
            Fault::Freeze => json!({ "pause": "it", "for": length }),
            Fault::Failover => json!({ "failover": "it" }),
            Fault::SlotHalfMoved => json!({ "move-slot": true, "half": true, "for": "200ms" }),
            Fault::SlotMoved => json!({ "move-slot": true }),
            Fault::ReplicaLags => json!({ "lag-replicas": "it", "by": "1s", "for": "2s" }),
            Fault::Killed => json!({ "crash": "host-of:it", "for": "1s" }),
            Fault::PausedAfter | Fault::PausedBefore => json!({ "pause": "host-of:it", "for": length }),
        }]
    }

    /// The entries of a control run in which it loses no write, each with its moment. `None` for the faults that give
    /// the replica time for all writes anyway. `senders` selects the applications.
    pub(crate) fn actions_keeping_writes(
        self,
        length: Span,
        senders: &Value,
        can_elect: bool,
    ) -> Option<[(RequestMoment, Value); 2]> {
        match self {
            Fault::WriteLost => {
                // The write leaves with its reply, and arrives during the election or the delay.
                let crash = json!({ "crash": "it", "after": "1us", "for": "1s" });
                let failover = match can_elect {
                    true => json!({ "failover": "it", "mode": "force" }),
                    false => json!({ "failover": "it", "mode": "takeover", "after": "50ms" }),
                };
                Some([(RequestMoment::BeforeReply, crash), (RequestMoment::After, failover)])
            }
            Fault::Freeze => {
                // The master wakes up and learns that it was replaced, before any request reaches it.
                let longer = length.saturating_add(Span::from_secs(1)).to_string();
                let cut = json!({ "cut": { "from": senders, "to": "it" }, "for": longer });
                Some([self.actions(length).pop()?, cut].map(|entry| (self.moment(), entry)))
            }
            _ => None,
        }
    }
}
