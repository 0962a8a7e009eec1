//! The lines that a build with `--coverage` has run.

use std::fmt::Debug;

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
}
