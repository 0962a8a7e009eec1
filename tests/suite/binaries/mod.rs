//! Runs with real server binaries in virtual time.
//!
//! Except for `kernel` and `user_programs`, these tests are ignored, because they need servers. `RCSIM_BINARIES` has their paths, separated by colons:
//!
//! ```text
//! RCSIM_BINARIES=/usr/bin/redis-server scripts/test.sh --tier 'needs server binaries'
//! ```

mod cluster;
mod data;
mod gateway;
mod host;
mod judge;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"), target_env = "gnu"))]
mod kernel;
mod setup;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"), target_env = "gnu"))]
mod user_programs;

use std::path::PathBuf;

/// The server binaries to test with; at least one.
pub(crate) fn binaries() -> Vec<PathBuf> {
    let paths =
        std::env::var_os("RCSIM_BINARIES").expect("set RCSIM_BINARIES to the paths of server binaries");
    std::env::split_paths(&paths).collect()
}

#[test]
#[ignore = "needs server binaries"]
fn binary_paths_name_files() {
    for path in binaries() {
        assert!(path.is_file(), "RCSIM_BINARIES names {}, which is not a file", path.display());
    }
}
