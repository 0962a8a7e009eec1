//! Runs unmodified server binaries and users' programs on a small simulated Linux kernel, in virtual time.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! It implements the traits of the crate `process-api`. A server is a real process with the library of the crate `preload`
//! inside, which forwards every system call. Below `linux`:
//!
//! * `kernel` answers those calls. It is safe, deterministic code without I/O of its own.
//! * `system` uses the real operating system: it starts, continues, watches and kills processes. Only it has unsafe code.
//! * `server` connects the two, and `executable` checks a file before it is started.
//! * `launcher` starts a user's program. Its disk is an `overlay` in memory above the `machine_files`, and
//!   `dependencies` names what it has used of them.
//! * `branches` forks the later runs of a program from its first.
//! * `processor` has what differs between x86-64 and arm64.
//! * `coverage`, `gcov` and `sanitizer` serve builds with `--coverage` and `-fsanitize`.
//!
//! As the crate that starts processes, it also has [`ChildProcess`] and [`preserving_nohup`], which work on every platform.

mod child;
mod hangup;
#[cfg(windows)]
#[expect(unsafe_code, reason = "it calls functions of Windows")]
mod job;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"), target_env = "gnu"))]
mod linux;
#[cfg(not(all(
    target_os = "linux",
    any(target_arch = "x86_64", target_arch = "aarch64"),
    target_env = "gnu"
)))]
mod other_platform;

use std::path::Path;
use std::sync::Arc;

pub use child::{ChildProcess, Pipes};
pub use hangup::preserving_nohup;
#[cfg(windows)]
pub use job::limit_own_memory;
use rcsim_process_api::{Binary, BinaryError};
pub use rcsim_process_api::{Dependency, Launcher, LeftFiles, Reporters, Written};

#[cfg(all(
    target_os = "linux",
    any(target_arch = "x86_64", target_arch = "aarch64"),
    target_env = "gnu"
))]
use linux::launcher as platform;
#[cfg(not(all(
    target_os = "linux",
    any(target_arch = "x86_64", target_arch = "aarch64"),
    target_env = "gnu"
)))]
use other_platform as platform;

/// Checks that a file is a server that can be simulated, and reads its identity.
///
/// # Errors
/// The platform or the file is not supported; the text names the cause.
pub fn open(path: &Path) -> Result<Arc<dyn Binary>, BinaryError> {
    #[cfg(all(
        target_os = "linux",
        any(target_arch = "x86_64", target_arch = "aarch64"),
        target_env = "gnu"
    ))]
    return Ok(Arc::new(linux::ServerBinary::open(path)?));

    #[cfg(not(all(
        target_os = "linux",
        any(target_arch = "x86_64", target_arch = "aarch64"),
        target_env = "gnu"
    )))]
    Err(BinaryError::Unsupported(format!(
        "cannot run {}: server binaries need a build of rcsim for Linux on x86-64 or arm64 with glibc; use such a \
         machine, or run the model",
        path.display()
    )))
}

/// The folder in which `rcsim test` saves its findings by default. Programs do not see it when they list a directory.
pub const FAILURES_FOLDER: &str = "rcsim-failures";

/// Starts users' programs. It reads each of the machine's files once, so all of its runs see the same contents.
pub fn launcher() -> Arc<dyn Launcher> {
    Arc::<platform::Programs>::default()
}

/// Checks that the program of a command line can be simulated, without running it.
///
/// # Errors
/// The platform or the file is not supported; the text names the cause.
pub fn check_program(words: &[String]) -> Result<(), BinaryError> {
    platform::check(words)
}

/// The error for something that a user's program can do only in real time.
fn needs_serve(cause: &str) -> BinaryError {
    BinaryError::Unsupported(format!(
        "{cause}; `rcsim test --real-time` and `rcsim serve` work with any program"
    ))
}
