//! The files that a user's program leaves on its host.

use std::any::Any;
use std::fmt::Debug;
use std::sync::Arc;

use crate::BinaryError;

/// The files of a program that has ended, or the reason why they could not be copied.
pub type LeftFiles = Result<Arc<dyn HostFiles>, BinaryError>;

/// A copy of a program's disk. Another program of the same [`Launcher`](crate::Launcher) can start with it.
pub trait HostFiles: Any + Debug + Send + Sync {
    /// The name of the host.
    fn host_name(&self) -> &str;

    /// The files that programs have written, except caches and temporary files. A path below the working directory is
    /// relative to it, and no path contains `..`.
    fn written(&self) -> Vec<(String, Arc<Vec<u8>>)>;
}
