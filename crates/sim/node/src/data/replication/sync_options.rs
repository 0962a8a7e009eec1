//! The sync options that a client sets with REPLCONF. A replica wants a snapshot and the stream; `redis-cli --rdb`
//! wants only a snapshot.
//!
//! Rules: RP-33.

use std::sync::Arc;

use rcsim_protocol::{Command, Reply};

use super::{BulkPiece, Feed, Snapshot};
use crate::data::keyspace::Keyspace;
use crate::text::arguments::{argument_for_error, required_integer, word};

/// A client's REPLCONF options about the snapshot, and whether it sent SYNC or PSYNC.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SyncOptions {
    /// `capa eof`: the client can read a diskless snapshot, which comes without a length.
    pub(super) reads_marks: bool,
    /// `rdb-only`: the client gets no replication stream, and is closed after the snapshot.
    pub(super) only_snapshot: bool,
    /// `rdb-filter-only`: the snapshot has no keys, and has function libraries only if this is `Some(true)`.
    pub(super) only_functions: Option<bool>,
    /// The client sent SYNC instead of PSYNC: it gets no FULLRESYNC reply, and need not send ACKs.
    pub(super) is_old: bool,
    /// How many bytes of the stream the replica buffers during a full sync (DV-29).
    pub(super) buffer: u64,
}

impl SyncOptions {
    /// Parses one REPLCONF option and its value; returns whether it was a sync option.
    pub(super) fn parse_replconf_option(&mut self, command: &Command, index: usize) -> Result<bool, Reply> {
        if command.is(index, "capa") {
            self.reads_marks |= command.is(index + 1, "eof");
        } else if command.is(index, "rdb-only") {
            self.only_snapshot = match required_integer(command, index + 1)? {
                flag @ (0 | 1) => flag == 1,
                _ => return Err(Reply::err("value is out of range, value must between 0 and 1")),
            };
        } else if command.is(index, "rdb-filter-only") {
            let mut parts = word(command, index + 1).split(|byte| *byte == b' ').filter(|it| !it.is_empty());
            let has_parts = parts.clone().next().is_some();
            if !parts.all(|part| part.eq_ignore_ascii_case(b"functions")) {
                let option = argument_for_error(command, index + 1);
                return Err(Reply::err(format_args!("Unsupported rdb-filter-only option: {option}")));
            }
            self.only_functions = Some(has_parts);
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    /// Removes from a snapshot piece the keys and functions that `rdb-filter-only` excludes.
    pub(super) fn filter(&self, feed: Feed) -> Feed {
        let (Some(has_functions), Feed::Bulk(piece)) = (self.only_functions, &feed) else { return feed };
        let mut keyspace = Keyspace::default();
        if has_functions {
            keyspace.set_functions(piece.snapshot.keyspace.functions().clone());
        }
        let open_slots = piece.snapshot.open_slots.clone();
        let snapshot = Arc::new(Snapshot {
            keyspace,
            keys: 0,
            streamed: true,
            open_slots,
            imports: Vec::new(),
            ..*piece.snapshot
        });
        Feed::Bulk(Arc::new(BulkPiece { snapshot, ..**piece }))
    }
}
