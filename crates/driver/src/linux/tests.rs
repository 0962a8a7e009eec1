//! Tests that run real processes on a minimal host.

mod builds;
mod disk;
mod host;
mod programs;
mod query_heap;
mod refusals;
mod servers;
mod stray_writes;
