//! The lines that a build with `--coverage` has run.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::path::PathBuf;

use crate::BinaryError;

/// The counters of a build with `--coverage`, summed over all of its processes that have ended.
pub trait Coverage: Debug + Send + Sync {
    /// Adds what is not saved yet to the build's `.gcda` files. This also happens from time to time, and when the binary
    /// is dropped.
    ///
    /// # Errors
    /// The counters cannot be read, or the files cannot be written.
    fn save(&self) -> Result<(), BinaryError>;

    /// Leaves the `.gcda` files alone from now on.
    fn never_save(&self);

    /// The source files that have counters, with the lines that have run since the binary was opened.
    ///
    /// # Errors
    /// `gcov` or the files that the compiler left for it are missing, or do not fit the binary.
    fn source_files(&self) -> Result<Vec<SourceFile>, BinaryError>;
}

/// A file that was compiled with `--coverage`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SourceFile {
    /// Its absolute path at the time of the build.
    pub path: PathBuf,
    /// Whether it was changed after it was compiled.
    pub is_newer_than_build: bool,
    /// The lines that have code, by their number.
    pub lines: BTreeMap<u32, CodeLine>,
}

/// A line for which the compiler has made code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CodeLine {
    /// The function that contains it.
    pub function: String,
    /// Whether any of its code has run.
    pub has_run: bool,
}
