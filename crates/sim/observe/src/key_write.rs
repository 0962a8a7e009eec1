//! The writes of clients that have no history: real clients, operators and programs.

use std::sync::Arc;

use crate::loss::LossCause;
use crate::record::Place;

/// The content of a key at one moment, of any type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyState {
    /// A digest of the value and its TTL.
    pub digest: u64,
    /// The Unix time in ms at which the key, or the first of its fields, expires; `i64::MAX` if nothing does.
    pub expires_ms: i64,
}

/// A key that a process had saved in its snapshot when it shut down.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedKey {
    /// The number of the database.
    pub database: u32,
    /// The key.
    pub key: Arc<[u8]>,
    /// Its content in memory.
    pub state: KeyState,
}

/// A change of one key by one command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyWrite {
    /// The number of the database.
    pub database: u32,
    /// The key.
    pub key: Arc<[u8]>,
    /// The name of the command, in lower case. For a script it is the command that the script has called.
    pub command: &'static str,
    /// The key before the command; `None` if it did not exist.
    pub before: Option<KeyState>,
    /// The key after the command; `None` if it is gone.
    pub after: Option<KeyState>,
    /// The Unix time in ms by which the node judged TTLs.
    pub clock_ms: i64,
    /// The number of replies that the connection got before the one that acknowledges this write.
    pub earlier_replies: u64,
}

/// A write, with its node and its time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordedWrite {
    /// The write.
    pub write: KeyWrite,
    /// The node that executed it.
    pub place: Place,
    /// The virtual time in ns.
    pub at_ns: u64,
    /// The number of the connection of a real client or an application; `None` for an operator or a script.
    pub connection: Option<u32>,
}

/// A write of a real client that the owner of its slot does not have. The client may not have got its reply.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MissingWrite {
    /// The number of the database.
    pub database: u32,
    /// The key.
    pub key: Arc<[u8]>,
    /// The name of the command, in lower case.
    pub command: &'static str,
    /// The number of the client's connection.
    pub connection: u32,
    /// The number of replies that the connection got before the one that acknowledges this write.
    pub earlier_replies: u64,
    /// The node that executed it.
    pub executed_by: Place,
    /// When it was executed, in ns.
    pub executed_ns: u64,
    /// The node that served its slot when it was found missing.
    pub owner: Place,
    /// When it was found missing, in ns.
    pub noticed_ns: u64,
    /// Why it is gone.
    pub cause: LossCause,
    /// Settings and commands that would have made the loss less likely.
    pub remedies: Vec<&'static str>,
}

impl MissingWrite {
    /// The loss of a write on `connection`, noticed at a node and a time.
    pub fn new(
        recorded: &RecordedWrite,
        connection: u32,
        (owner, noticed_ns): (Place, u64),
        (cause, remedies): (LossCause, Vec<&'static str>),
    ) -> MissingWrite {
        let KeyWrite { database, ref key, command, earlier_replies, .. } = recorded.write;
        let executed_by = recorded.place;
        let executed_ns = recorded.at_ns;
        let key = Arc::clone(key);
        MissingWrite {
            database,
            key,
            command,
            connection,
            earlier_replies,
            executed_by,
            executed_ns,
            owner,
            noticed_ns,
            cause,
            remedies,
        }
    }
}
