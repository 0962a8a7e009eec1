//! The reasons why the data on a disk cannot be loaded, displayed as in Redis' log.
//!
//! Rules: AO-2, AO-15, AO-16, RB-6, BT-6.

use std::fmt;

use rcsim_observe::reason::DamageCause;

use crate::data::rdb::{RdbError, RdbFault};

/// The reason why the data on a disk cannot be loaded, so that the process exits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DataDamage {
    /// The AOF manifest is malformed (AO-2).
    BadManifest,
    /// The AOF manifest lists a file that does not exist.
    MissingFile(String),
    /// The AOF file contains bytes that are not a RESP command.
    BadFormat(String),
    /// The AOF file starts with a Valkey 9 snapshot, which this version reads as a malformed command (DV-68).
    ForeignSnapshot(String),
    /// The AOF file ends in the middle of a command, and `aof-load-truncated` is off.
    EndsEarly(String),
    /// An AOF file other than the last one ends in the middle of a command.
    EndsEarlyBeforeOthers,
    /// The AOF file contains an unknown command.
    UnknownCommand {
        /// The name of the command.
        name: String,
        /// The name of the AOF file.
        file: String,
    },
    /// The AOF file contains a command that crashes Redis: it has too few arguments, or a negative length.
    Crash(String),
    /// An RDB snapshot is corrupt (RB-6, AO-16).
    Snapshot(RdbError),
    /// A function library cannot be loaded.
    Library(String),
}

impl DataDamage {
    /// The kind of damage, as events report it.
    pub(crate) fn cause(&self) -> DamageCause {
        match self {
            DataDamage::BadManifest => DamageCause::BadManifest,
            DataDamage::MissingFile(_) => DamageCause::MissingFile,
            DataDamage::BadFormat(_) => DamageCause::BadFormat,
            DataDamage::EndsEarly(_) => DamageCause::EndsEarly,
            DataDamage::EndsEarlyBeforeOthers => DamageCause::EndsEarlyBeforeOthers,
            DataDamage::UnknownCommand { .. } => DamageCause::UnknownCommand,
            DataDamage::Crash(_) => DamageCause::Crash,
            DataDamage::Snapshot(_) | DataDamage::ForeignSnapshot(_) | DataDamage::Library(_) => {
                DamageCause::Snapshot
            }
        }
    }
}

impl fmt::Display for DataDamage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DataDamage::BadManifest => f.write_str("Invalid AOF manifest file format"),
            DataDamage::MissingFile(file) => {
                write!(f, "Unable to obtain the AOF file {file} length. stat: No such file or directory")
            }
            DataDamage::BadFormat(file) | DataDamage::ForeignSnapshot(file) => {
                write!(f, "Bad file format reading the append only file {file}")
            }
            DataDamage::EndsEarly(file) => {
                write!(f, "Unexpected end of file reading the append only file {file}")
            }
            DataDamage::EndsEarlyBeforeOthers => {
                f.write_str("Fatal error: the truncated file is not the last file")
            }
            DataDamage::UnknownCommand { name, file } => {
                write!(f, "Unknown command '{name}' reading the append only file {file}")
            }
            DataDamage::Crash(file) => write!(f, "crashed while reading the append only file {file}"),
            DataDamage::Snapshot(RdbError { fault: RdbFault::Database(_), .. }) => {
                f.write_str("You can't have keys in a DB different than DB 0 when in Cluster mode. Exiting.")
            }
            DataDamage::Snapshot(error) => error.fmt(f),
            DataDamage::Library(error) => write!(f, "Failed creating functions library: {error}"),
        }
    }
}
