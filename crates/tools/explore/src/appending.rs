//! A file of results that grows at its end, and loses the half line that a killed process has left.

use std::fs::File;
use std::io::{self, Seek, SeekFrom};
use std::path::Path;

/// Opens or creates it. Unless it is empty, call [`continue_at`] before writing.
pub(crate) fn open(path: &Path) -> io::Result<File> {
    // Windows cannot shorten a file that is open for appending.
    File::options().create(true).truncate(false).read(true).write(true).append(!cfg!(windows)).open(path)
}

/// Drops all but the first `length` bytes.
pub(crate) fn continue_at(file: &mut File, length: u64) -> io::Result<()> {
    file.set_len(length)?;
    file.seek(SeekFrom::End(0)).map(drop)
}
