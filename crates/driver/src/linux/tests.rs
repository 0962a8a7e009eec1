//! Tests that run real processes on a minimal host.

mod disk;
mod host;
mod programs;
mod query_heap;
mod refusals;
mod servers;
mod stray_writes;
