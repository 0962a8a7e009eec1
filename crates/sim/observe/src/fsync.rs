//! An fsync on a simulated disk.

use crate::record::Place;

/// An fsync that ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fsync {
    /// Where.
    pub place: Place,
    /// When it began, in virtual ns.
    pub from_ns: u64,
    /// When it ended, in virtual ns.
    pub to_ns: u64,
    /// The file; `None` for the directory.
    pub file: Option<String>,
    /// The process, thread or child that waited for it.
    pub caller: FsyncCaller,
}

/// The caller of fsync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FsyncCaller {
    /// The process itself, which stands still meanwhile.
    Process,
    /// A thread of the process.
    Thread,
    /// A child process.
    Child,
}
