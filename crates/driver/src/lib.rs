//! Runs unmodified server binaries on a small simulated Linux kernel, in virtual time.

use std::path::Path;
use std::sync::Arc;

use rcsim_binary::{Binary, BinaryError};

/// Checks that a file is a server that can be simulated, and reads its identity.
///
/// # Errors
/// The platform or the file is not supported; the text names the cause.
pub fn open(path: &Path) -> Result<Arc<dyn Binary>, BinaryError> {
    Err(BinaryError::Unsupported(format!(
        "cannot run {}: this build cannot run server binaries",
        path.display()
    )))
}
