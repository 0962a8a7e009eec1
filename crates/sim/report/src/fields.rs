//! Converts the fields of every event to JSON.
//!
//! The keys are the field names of [`Event`], with three exceptions. A field `node` is called `subject`, because `node`
//! is the place of the event. A set of slots is `slot_ranges`, written as Redis prints it (`0-99 200`). The data of a reason is stored beside it (`"why": "old-epoch", "request": 6, "current":
//! 7`). Nodes are written as names, reasons as words, epochs and offsets as numbers.

use std::sync::Arc;

use rcsim_observe::reason::{
    AddressSource, Arrival, BindCause, CannotFailover, CloseCause, DamageCause, DataSource, Departure,
    EpochCause, ExitCause, FailCleared, Ignored, LinkDown, ManualFailoverKind, MigrateStage, NoMigration,
    OpenCause, PromotionCause, ReconfigureCause, ReplicaDropped, ReplicationDown, SlotMark,
    SlotMigrationFailure, SlotMigrationStage, StateCause, StateHold, VoteDenied,
};
use rcsim_observe::{DataDigest, Event, MovedSlots, Names};
use rcsim_protocol::bus::MessageKind;
use rcsim_protocol::{AddressIx, Epoch, NodeIx, Offset, ReplicationId, Slot};
use serde_json::{Map, Value};

/// The JSON object being built.
struct JsonFields<'a> {
    names: &'a Names,
    map: Map<String, Value>,
}

/// A value in an event.
trait EventField {
    fn put(&self, key: &str, fields: &mut JsonFields<'_>);
}

/// The JSON report has it under keys of its own.
impl EventField for Arc<rcsim_observe::Judgement> {
    fn put(&self, _: &str, _: &mut JsonFields<'_>) {}
}

macro_rules! plain {
    ($($type:ty: $self:ident => $value:expr;)+) => {$(
        impl EventField for $type {
            fn put(&self, key: &str, fields: &mut JsonFields<'_>) {
                let $self = self;
                fields.map.insert(key.to_owned(), Value::from($value));
            }
        }
    )+};
}

plain! {
    bool: it => *it;
    u16: it => *it;
    u32: it => *it;
    u64: it => *it;
    i32: it => *it;
    i64: it => *it;
    Epoch: it => it.0;
    Offset: it => it.0;
    ReplicationId: it => it.to_string();
    DataDigest: it => it.to_string();
    Slot: it => it.number();
    AddressIx: it => it.0;
    MessageKind: it => it.name();
    Arc<str>: it => &**it;
    Arc<[u8]>: it => String::from_utf8_lossy(it);
}

impl EventField for NodeIx {
    fn put(&self, key: &str, fields: &mut JsonFields<'_>) {
        let key = if key == "node" { "subject" } else { key };
        fields.map.insert(key.to_owned(), Value::from(fields.names.node(*self)));
    }
}

/// `slots` is a number in other events, and a key has one type.
impl EventField for MovedSlots {
    fn put(&self, _: &str, fields: &mut JsonFields<'_>) {
        fields.map.insert("slot_ranges".to_owned(), Value::from(self.to_string()));
    }
}

impl EventField for Option<Slot> {
    fn put(&self, key: &str, fields: &mut JsonFields<'_>) {
        match self {
            Some(slot) => slot.put(key, fields),
            None => drop(fields.map.insert(key.to_owned(), Value::Null)),
        }
    }
}

impl EventField for Option<NodeIx> {
    fn put(&self, key: &str, fields: &mut JsonFields<'_>) {
        match self {
            Some(node) => node.put(key, fields),
            None => drop(fields.map.insert(key.to_owned(), Value::Null)),
        }
    }
}

/// Reasons are written as words; their data is stored beside them.
macro_rules! reasons {
    ($($type:ident $({ $($variant:ident $({ $($field:ident),+ })? $(($inner:ident))?,)+ })?)+) => {$(
        impl EventField for $type {
            fn put(&self, key: &str, fields: &mut JsonFields<'_>) {
                fields.map.insert(key.to_owned(), Value::from(self.word()));
                $($(if let $type::$variant $({ $($field),+ })? $(($inner))? = self {
                    $($($field.put(stringify!($field), fields);)+)?
                    $($inner.put(stringify!($inner), fields);)?
                })+)?
            }
        }
    )+};
}

reasons! {
    Arrival
    Departure
    AddressSource
    LinkDown
    Ignored
    FailCleared
    StateHold
    PromotionCause
    ReconfigureCause
    ManualFailoverKind
    EpochCause
    BindCause
    SlotMark
    OpenCause
    CloseCause
    MigrateStage
    SlotMigrationStage
    SlotMigrationFailure
    ReplicaDropped
    ReplicationDown
    DataSource
    DamageCause
    ExitCause
    StateCause {
        SlotUnassigned(slot),
        SlotOwnerFailed(slot),
        Minority { reachable, needed },
    }
    CannotFailover {
        DataAge { age_ms, limit_ms },
    }
    VoteDenied {
        OldEpoch { request, current },
        AlreadyVoted { epoch },
        TooSoon { wait_ms },
        SlotEpoch { slot, owner, request },
    }
    NoMigration {
        Barrier { working, barrier },
    }
}

macro_rules! put_all {
    ($event:expr, $fields:expr; $($variant:ident { $($field:ident),* })+) => {
        match $event {
            $(Event::$variant { $($field),* } => { $($field.put(stringify!($field), $fields);)* })+
        }
    };
}

/// The fields of an event, in the order of their declaration. A fault is written as its number in the ledger.
pub fn fields(event: &Event, names: &Names) -> Map<String, Value> {
    let mut fields = JsonFields { names, map: Map::new() };
    put_all! { event, &mut fields;
        NodeAdded { node, how }
        HandshakeCompleted { temporary, node }
        NodeRemoved { node, why }
        GossipBanned { node }
        IdMismatch { expected, got }
        AddressChanged { node, address, source }
        IdentityChanged { node }
        LinkUp { peer }
        LinkDown { peer, why }
        PacketIgnored { kind, sender, why }
        Pfail { subject }
        PfailCleared { subject }
        FailureReport { subject, reporter }
        FailureReportWithdrawn { subject, reporter }
        FailQuorumMissing { subject, have, needed }
        Fail { subject, reports, own_vote, needed }
        FailReceived { subject, from }
        FailCleared { subject, why }
        StateOk {}
        StateFail { cause }
        StateHeld { why }
        ConfigEpochChanged { epoch, cause }
        EpochCollision { other, epoch }
        SlotsMoved { from, to, slots, count, first, from_epoch, to_epoch, abandoned, cause }
        StaleClaim { sender, owner, answered }
        CannotFailover { why }
        ElectionScheduled { delay_ms, rank, offset }
        RankWorsened { rank, added_ms }
        ElectionHastened { rank, saved_ms }
        HandedOver { replica }
        SlotMigration { mark, other, slots, count, first, stage }
        SlotMigrationFailed { mark, other, slots, count, first, why }
        ElectionStarted { epoch, manual }
        VoteGranted { candidate, master, epoch, forced, master_failed, answered }
        VoteDenied { candidate, why }
        VoteReceived { from, votes, epoch }
        ElectionWon { epoch, votes, needed }
        Promoted { cause, old_master, epoch, slots }
        Reconfigured { master, was_master, cause }
        RoleSeen { node, master, is_master, was_master }
        ManualFailoverRequested { kind }
        ManualFailoverPaused { replica }
        ManualFailoverOffset { offset }
        ManualFailoverCaughtUp { offset }
        ManualFailoverTimedOut {}
        ManualFailoverEnded {}
        MigrationDeclined { orphan, why }
        ReplicationUp { master, full, offset }
        ReplicationDown { why }
        FullResync { offset }
        PartialResync { offset }
        LoadingStarted { bytes }
        DataLoaded { from, keys, cut }
        DataDamaged { why }
        RdbSaved { size }
        RdbSaveFailed {}
        ShutdownWaits {}
        ShutdownCancelled {}
        AofRewritten { size }
        AofRewriteFailed {}
        AofWriteDelayed { for_s }
        AofError {}
        AofErrorOver {}
        ReplicaDropped { why, offset }
        SyncAborted { why, received }
        StreamMark { stream, offset, data }
        KeysDropped { keys }
        ConfigSaved { fsync }
        VoteUnsaved { epoch }
        VoteSent { epoch }
        Exited { why }
        Started { node, fresh }
        Crashed {}
        PoweredOff {}
        Paused {}
        Resumed {}
        ClockJumped { by_ms }
        FaultStarted { fault }
        FaultEnded { fault }
        ProgramAsked { fault }
        ProgramEnded { fault, status }
        Healed {}
        SlotOpened { slot, mark, other, cause }
        SlotClosed { slot, mark, other, cause }
        KeysMigrated { slot, left, stay }
        MigrateFailed { slot, stage, timed_out, unsure }
        KeyArrived { slot }
        KeysChanged { slot, gone, ends }
        MaxmemoryReached { limit, evicts }
        KeyEvicted { key }
        ProbeFailed { failures, answered, restarts }
        ZoneAtRisk { zone, masters, all_masters, whole_shard }
        ZoneRiskEnded { zone }
        ContainerRestarted { count }
        InvalidReply { client, excerpt }
        ProbeRejected { reply }
        ReplicationError { master, command, slot, error }
        Judged { judgement }
    }
    fields.map
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::example;

    fn text(event: &Event) -> String {
        Value::Object(fields(event, &example::names())).to_string()
    }

    #[test]
    fn what_a_reason_carries_stands_beside_it() {
        let why = VoteDenied::OldEpoch { request: Epoch(6), current: Epoch(7) };
        let event = Event::VoteDenied { candidate: NodeIx(4), why };
        assert_eq!(text(&event), r#"{"candidate":"n5","why":"old-epoch","request":6,"current":7}"#);
    }

    #[test]
    fn the_node_of_a_field_is_not_taken_for_the_place_of_the_event() {
        let event = Event::RoleSeen { node: NodeIx(0), master: None, is_master: true, was_master: true };
        assert_eq!(text(&event), r#"{"subject":"n1","master":null,"is_master":true,"was_master":true}"#);
    }
}
