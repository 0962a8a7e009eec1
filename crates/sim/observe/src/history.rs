//! The operations of clients, with their outcomes.
//!
//! The effects are represented by numbers: the written value, the returned count, the elements of a list. Each number
//! is written only once for a key, so a read identifies the write that it saw.

use std::sync::Arc;

use crate::record::Place;

/// What an operation does to its key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OperationKind {
    /// Read it (GET).
    Get,
    /// Write this number (SET), which no other write to the same key uses; numbers grow with time.
    Set(u64),
    /// The same for a limited time (SET … PX): a session.
    SetFor {
        /// The number.
        value: u64,
        /// How long it lives, in ms.
        for_ms: u64,
    },
    /// Store a value that was loaded from elsewhere (SET … PX), as in a cache. Such values cannot be lost.
    Fill {
        /// The number.
        value: u64,
        /// How long it lives, in ms.
        for_ms: u64,
    },
    /// Increment the value (INCR).
    Increment,
    /// Set a time to live (PEXPIRE).
    Expire {
        /// How long it lives from now, in ms.
        for_ms: u64,
    },
    /// Append this number to a list (RPUSH). Each number is appended only once.
    Append(u64),
    /// Read a list (LRANGE).
    List,
    /// Take the first element of a list, and wait for one if it is empty (BLPOP).
    Pop,
    /// Add this member to a set (SADD). Each is added only once.
    AddMember(u64),
    /// Remove a member that was added (SREM).
    RemoveMember(u64),
    /// Read a set (SMEMBERS).
    Members,
    /// Write this number to a field, and give the key a time to live (HSET, EXPIRE in a transaction).
    SetField(Arc<FieldWrite>),
    /// Read a hash (HGETALL).
    Fields,
    /// Enter a member with the score 0, unless it is there (ZADD NX).
    EnterMember(Arc<str>),
    /// Increment the score of a member (ZINCRBY).
    IncrementScore(Arc<str>),
    /// Read a sorted set (ZRANGE WITHSCORES).
    Scores,
    /// Append an entry with this number to a stream (XADD). Each number is appended only once.
    AddEntry(u64),
    /// Create the consumer group of a stream, unless it is there (XGROUP CREATE).
    CreateGroup,
    /// Get an entry that the group has not read yet, and wait for one if there is none (XREADGROUP).
    ReadGroup,
    /// Take over an entry that another consumer has not acknowledged in time (XAUTOCLAIM).
    ClaimEntry,
    /// Tell the group that this entry is processed (XACK).
    AcknowledgeEntry(Arc<StreamEntry>),
    /// Take a lock with this token for a limited time, unless it is taken (SET NX PX). Each token is used only once.
    Lock {
        /// The token.
        token: u64,
        /// How long the lock lasts, in ms.
        for_ms: u64,
    },
    /// Release a lock that still has this token (a script: GET, DEL).
    Unlock(u64),
    /// Several keys of one slot in one command (MSET, MGET).
    Together(Arc<[Part]>),
    /// Several keys of one slot in one transaction (MULTI … EXEC).
    Transaction(Arc<[Part]>),
}

/// The consumer group of all streams.
pub const CONSUMER_GROUP: &str = "workers";

/// A write of one field of a hash.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldWrite {
    /// The field.
    pub field: Arc<str>,
    /// The number, which no other write to the same key uses; numbers grow with time.
    pub value: u64,
    /// How long the key lives from now, in ms.
    pub for_ms: u64,
}

/// An entry of a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamEntry {
    /// Its id, such as `1526919030474-55`.
    pub id: Arc<str>,
    /// The number that it was appended with.
    pub value: u64,
}

/// What an operation on several keys does to one of them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Part {
    /// The key.
    pub key: Arc<str>,
    /// The operation on this key; never itself an operation on several keys.
    pub kind: OperationKind,
}

/// How an operation ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OperationOutcome {
    /// A write was acknowledged.
    Written,
    /// A write was acknowledged with a number: the counter after INCR, the score after ZINCRBY, the length after RPUSH,
    /// and how much it changed after SADD, SREM, ZADD, XACK and at a lock, where 0 means no effect.
    Counted(i64),
    /// A read returned this number, or nothing. BLPOP took this element.
    Read(Option<u64>),
    /// A list or a set was read.
    Listed(Arc<[u64]>),
    /// A hash or a sorted set was read: fields with their numbers, or members with their scores.
    Fields(Arc<[(Arc<str>, u64)]>),
    /// The consumer got this entry of a stream, or none.
    Delivered(Option<Arc<StreamEntry>>),
    /// The outcome for each key.
    Parts(Arc<[OperationOutcome]>),
    /// It was refused and had no effect.
    Failed(Arc<str>),
    /// It is unknown whether it had an effect: the reply was lost, or the connection broke.
    Unknown,
}

/// One operation of a client, with virtual times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// Number of the client, from 0.
    pub client: u32,
    /// Its key; the first one of several.
    pub key: Arc<str>,
    /// The operation.
    pub kind: OperationKind,
    /// When the client asked first, in ns.
    pub invoked_ns: u64,
    /// When it got its last answer or gave up, in ns.
    pub ended_ns: u64,
    /// The time of the decisive reply in ns; a WAIT may have continued after it. Without a reply: as above.
    pub told_ns: u64,
    /// How it ended.
    pub outcome: OperationOutcome,
    /// The node that answered last, if one did.
    pub answered_by: Option<Place>,
    /// How many replicas had the write when WAIT returned; `None` if it was not asked for or gave no number.
    pub replicas: Option<u32>,
    /// How many nodes had fsynced the write when WAITAOF returned, the master included; 0 without such a reply.
    pub fsyncs: u16,
    /// Whether the master was one of them.
    pub is_fsynced_by_master: bool,
    /// A write that was sent at least once without getting a reply, so it may take effect later, even after the
    /// outcome.
    pub unanswered: bool,
}

impl OperationKind {
    /// The name of its command, for reports.
    pub const fn name(&self) -> &'static str {
        match self {
            OperationKind::Get => "GET",
            OperationKind::Set(_) => "SET",
            OperationKind::SetFor { .. } => "SET with PX",
            OperationKind::Fill { .. } => "SET of a cache",
            OperationKind::Increment => "INCR",
            OperationKind::Expire { .. } => "PEXPIRE",
            OperationKind::Append(_) => "RPUSH",
            OperationKind::List => "LRANGE",
            OperationKind::Pop => "BLPOP",
            OperationKind::AddMember(_) => "SADD",
            OperationKind::RemoveMember(_) => "SREM",
            OperationKind::Members => "SMEMBERS",
            OperationKind::SetField(_) => "HSET",
            OperationKind::Fields => "HGETALL",
            OperationKind::EnterMember(_) => "ZADD",
            OperationKind::IncrementScore(_) => "ZINCRBY",
            OperationKind::Scores => "ZRANGE",
            OperationKind::AddEntry(_) => "XADD",
            OperationKind::CreateGroup => "XGROUP CREATE",
            OperationKind::ReadGroup => "XREADGROUP",
            OperationKind::ClaimEntry => "XAUTOCLAIM",
            OperationKind::AcknowledgeEntry(_) => "XACK",
            OperationKind::Lock { .. } => "SET with NX",
            OperationKind::Unlock(_) => "EVAL",
            OperationKind::Together(_) => "MSET or MGET",
            OperationKind::Transaction(_) => "MULTI … EXEC",
        }
    }

    /// Whether it changes anything.
    pub fn is_write(&self) -> bool {
        match self {
            OperationKind::Get
            | OperationKind::List
            | OperationKind::Members
            | OperationKind::Fields
            | OperationKind::Scores => false,
            OperationKind::Together(parts) | OperationKind::Transaction(parts) => {
                parts.iter().any(|part| part.kind.is_write())
            }
            _ => true,
        }
    }
}

impl OperationOutcome {
    /// Whether the reply reported success.
    pub const fn is_ok(&self) -> bool {
        !matches!(self, OperationOutcome::Failed(_) | OperationOutcome::Unknown)
    }
}

impl Operation {
    /// Calls `sink` for each key, with the operation and the outcome. Keys without an outcome of their own are left
    /// out.
    pub fn each_part<'a>(
        &'a self,
        sink: &mut impl FnMut(&'a Arc<str>, &'a OperationKind, &'a OperationOutcome),
    ) {
        match (&self.kind, &self.outcome) {
            (
                OperationKind::Together(parts) | OperationKind::Transaction(parts),
                OperationOutcome::Parts(outcomes),
            ) => {
                for (part, outcome) in parts.iter().zip(outcomes.iter()) {
                    sink(&part.key, &part.kind, outcome);
                }
            }
            (OperationKind::Together(_) | OperationKind::Transaction(_), _) => {}
            (kind, outcome) => sink(&self.key, kind, outcome),
        }
    }

    /// Calls `sink` for each acknowledged write of a key, with the operation and the outcome.
    pub fn acknowledged_writes(&self, sink: &mut impl FnMut(&Arc<str>, &OperationKind, &OperationOutcome)) {
        self.each_part(&mut |key, kind, outcome| {
            if kind.is_write() && outcome.is_ok() {
                sink(key, kind, outcome);
            }
        });
    }

    /// Calls `sink` for each write that may take effect late, with the key and the operation.
    pub fn stray_writes(&self, sink: &mut impl FnMut(&Arc<str>, &OperationKind)) {
        match &self.kind {
            _ if !self.unanswered => {}
            OperationKind::Together(parts) | OperationKind::Transaction(parts) => {
                parts.iter().filter(|part| part.kind.is_write()).for_each(|part| sink(&part.key, &part.kind));
            }
            kind => sink(&self.key, kind),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_several_keys_only_those_that_were_written_count() {
        let part = |key: &str, kind| Part { key: key.into(), kind };
        let operation = Operation {
            client: 0,
            key: "a".into(),
            kind: OperationKind::Transaction(Arc::new([
                part("a", OperationKind::Set(1)),
                part("b", OperationKind::Get),
                part("c", OperationKind::Increment),
            ])),
            invoked_ns: 0,
            ended_ns: 1,
            told_ns: 1,
            outcome: OperationOutcome::Parts(Arc::new([
                OperationOutcome::Written,
                OperationOutcome::Read(None),
                OperationOutcome::Failed("WRONGTYPE".into()),
            ])),
            answered_by: None,
            replicas: None,
            fsyncs: 0,
            is_fsynced_by_master: false,
            unanswered: false,
        };
        let mut seen = Vec::new();
        operation.acknowledged_writes(&mut |key, kind, _| seen.push((key.to_string(), kind.clone())));
        assert_eq!(seen, [("a".to_owned(), OperationKind::Set(1))]);
        let mut told = Vec::new();
        let unknown = Operation { outcome: OperationOutcome::Unknown, ..operation };
        unknown.acknowledged_writes(&mut |key, _, _| told.push(key.clone()));
        assert!(told.is_empty());
    }

    #[test]
    fn of_a_write_without_an_answer_every_part_may_still_arrive() {
        let part = |key: &str, kind| Part { key: key.into(), kind };
        let kind = OperationKind::Together(Arc::new([
            part("a", OperationKind::Set(1)),
            part("b", OperationKind::Get),
        ]));
        let mut operation = Operation {
            client: 0,
            key: "a".into(),
            kind,
            invoked_ns: 0,
            ended_ns: 1,
            told_ns: 1,
            outcome: OperationOutcome::Unknown,
            answered_by: None,
            replicas: None,
            fsyncs: 0,
            is_fsynced_by_master: false,
            unanswered: true,
        };
        let strays = |operation: &Operation| {
            let mut strays = Vec::new();
            operation.stray_writes(&mut |key, kind| strays.push((key.to_string(), kind.clone())));
            strays
        };
        assert_eq!(strays(&operation), [("a".to_owned(), OperationKind::Set(1))]);
        operation.unanswered = false;
        assert_eq!(strays(&operation), []);
    }
}
