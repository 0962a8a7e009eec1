//! The RDB format of snapshots, and the payloads of DUMP and RESTORE.
//!
//! This module converts between bytes and data; it does no I/O. It writes the same bytes as the real server, with three
//! exceptions that no reader notices: keys come in the caller's order, a list is split into nodes as if built by RPUSH
//! alone, and strings are compressed to other bytes. It also reads the encodings of older servers; unsupported types give
//! an [`RdbError`]. Malformed input never causes a panic, or an allocation of the size that it claims.
//!
//! Rules: RB-4, RB-6, AO-1, AO-16, DV-68.

mod aux_fields;
mod checksum;
mod collections;
mod dump;
mod error;
mod list;
mod load;
mod lzf;
mod opcode;
mod reader;
mod save;
mod stream;
mod timed_hash;
mod writer;
mod ziplist;

pub use aux_fields::{Aux, SlotImport, StreamPosition};
pub use dump::{RestoreError, dump, dump_functions, restore, restore_functions, restore_within};
pub use error::{RdbError, RdbFault};
pub use load::{Loaded, LoadedKey, load, load_any, load_standalone};
pub use lzf::expand;
pub use save::{RecordRef, save};
pub use writer::RdbOptions;
