//! Disk requests of a process, and their answers.
//!
//! A [`DiskRequest`] is a series of steps that run in order, up to the first that fails; its [`DiskAnswer`] has the
//! result. The request says who blocks: the main thread, as inside `write(2)` and `fsync(2)`; a background thread; or a
//! forked child. The reasons are in `docs/internals/decisions/009-what-a-node-asks-of-its-disk.md`.
//!
//! There are no reads: the process is given the content of its disk when it starts.

use rcsim_protocol::bulk::Weight;
use std::fmt;

use super::keyspace::Bytes;
use crate::text::config_file::ConfigFile;

/// A series of file operations that the process asks its disk to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskRequest {
    /// The purpose of the request; the answer carries the same value.
    pub job: DiskJob,
    /// The thread or process that blocks until the request is done.
    pub wait: DiskWaiter,
    /// The file operations, in order.
    pub steps: Vec<DiskStep>,
}

/// The thread or process that blocks on a disk request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskWaiter {
    /// The main thread blocks: later effects and all further inputs wait for the disk's answer.
    Process,
    /// A background thread blocks, while the main thread continues.
    Thread,
    /// A forked child blocks; an [`Effect::Fork`](crate::Effect::Fork) precedes the request. The child needs time to
    /// serialise the data, and dies with its parent.
    Child {
        /// The number of keys that the child serialises.
        keys: u64,
    },
}

/// One file operation. Directories are created implicitly.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskStep {
    /// Overwrites a file in place (created if missing), and pads it with line feeds up to its old length (NC-4).
    WriteOver {
        /// The path of the file.
        file: String,
        /// The new content of the file.
        content: ConfigFile,
    },
    /// Opens a file for writing: creates it if it is missing, and otherwise truncates it to zero length.
    Create {
        /// The path of the file.
        file: String,
    },
    /// Appends to a file (created if missing).
    Append {
        /// The path of the file.
        file: String,
        /// The bytes to append: all are written or, on an error, none.
        bytes: Bytes,
    },
    /// Takes the time to serialise and write the bulk that the preceding bytes stand for.
    SaveBulk(Weight),
    /// Truncates a file.
    Truncate {
        /// The path of the file.
        file: String,
        /// The new length of the file, in bytes.
        length: usize,
    },
    /// Makes the content of a file durable (`fsync`).
    Fsync {
        /// The path of the file.
        file: String,
    },
    /// Makes the directory entries durable: created, renamed and removed files.
    FsyncDirectory,
    /// Renames a file, replacing any file that has the new name.
    Rename {
        /// The old path.
        from: String,
        /// The new path.
        to: String,
    },
    /// Removes a file; a missing file is not an error.
    Unlink {
        /// The path of the file.
        file: String,
    },
}

/// Makes the steps that write a snapshot also save its bulk, if it has any.
pub(super) fn with_bulk(mut steps: Vec<DiskStep>, bulk: Weight) -> Vec<DiskStep> {
    let fsync = steps.iter().position(|step| matches!(step, DiskStep::Fsync { .. }));
    if let Some(index) = fsync
        && !bulk.is_zero()
    {
        steps.insert(index, DiskStep::SaveBulk(bulk));
    }
    steps
}

/// The purpose of a disk request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskJob {
    /// Saving nodes.conf (BS-4).
    Config,
    /// Saving nodes.conf for CLUSTER SAVECONFIG, which survives a failure (CM-25).
    ConfigOnRequest,
    /// Saving the ACL file (ACL SAVE).
    Users,
    /// Writing the AOF buffer to the file (AO-5, AO-6).
    AofWrite {
        /// Whether the same request also fsyncs the file.
        synced: bool,
    },
    /// The background fsync of the AOF (AO-6).
    AofFsync,
    /// Creating or truncating the AOF files at startup.
    AofStart,
    /// Opening the new incremental file at the start of an AOF rewrite (AO-13).
    AofOpen,
    /// Writing the new base file in the AOF rewrite child (AO-13).
    AofRewrite,
    /// Renaming the rewritten base file and saving the manifest that lists it (AO-13).
    AofInstall,
    /// AOF housekeeping whose result is ignored: dropping history files from the manifest, the last fsync before the
    /// AOF is closed, or creating the temporary incremental file again after a failed first rewrite.
    AofHistory,
    /// The last fsync of an incremental AOF file that a rewrite has replaced.
    AofClose,
    /// Removing files that are no longer needed.
    Unlink,
    /// Saving an RDB snapshot in a forked child (RB-2).
    SnapshotChild,
    /// Saving an RDB snapshot in the foreground (SAVE).
    Snapshot,
    /// Saving an RDB snapshot in the foreground, for a shutdown.
    LastSnapshot,
    /// Storing the RDB snapshot that was received from the master (RP-21).
    ReceivedSnapshot,
}

/// The result of a disk request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskAnswer {
    /// The purpose of the request that is answered.
    pub job: DiskJob,
    /// `Ok` if all steps were done; otherwise the step that failed. Later steps were not tried.
    pub result: Result<(), DiskFailure>,
}

/// The failed step of a disk request, with its error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskFailure {
    /// The index of the failed step, from 0.
    pub step: usize,
    /// The error of the failed step.
    pub error: DiskError,
}

/// The operating system's error for a failed disk operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskError {
    /// The disk is full (ENOSPC).
    NoSpace,
    /// An I/O error (EIO).
    Io,
    /// The file does not exist (ENOENT).
    NoSuchFile,
}

impl fmt::Display for DiskError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            DiskError::NoSpace => "No space left on device",
            DiskError::Io => "Input/output error",
            DiskError::NoSuchFile => "No such file or directory",
        })
    }
}
