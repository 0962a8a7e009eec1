//! Locks the folder of a sweep, so that only one process writes to it.
//!
//! The operating system releases the lock when the process ends, however that happens. The lock file is never
//! removed, because another process could then lock a new file with the same name.

use std::fs::{File, TryLockError};
use std::path::Path;

use crate::folder::{FolderError, io};

pub(crate) const LOCK: &str = "lock";

/// A locked folder; dropping this releases the lock.
#[derive(Debug)]
pub(crate) struct Lock {
    _file: File,
}

impl Lock {
    pub(crate) fn take(folder: &Path) -> Result<Lock, FolderError> {
        let path = folder.join(LOCK);
        let file = File::options().create(true).truncate(false).write(true).open(&path);
        let file = file.map_err(|error| io("write", &path, &error))?;
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => Err(FolderError::Busy(folder.to_owned())),
            // Some network file systems do not support locks; run without one there.
            Ok(()) | Err(TryLockError::Error(_)) => Ok(Lock { _file: file }),
        }
    }
}
