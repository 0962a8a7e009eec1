//! Tests that run real processes on a minimal host.

#[cfg(target_arch = "aarch64")]
mod arm64;
mod builds;
mod disk;
mod host;
mod programs;
mod query_heap;
mod refusals;
mod servers;
mod stray_writes;
