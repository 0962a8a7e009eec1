//! Converts Docker Compose and valkey-fuzzer files to scenarios.
//!
//! **Both importers are frozen:** they get corrections and refusals, and no new abilities.
//!
//! | Module | Contents |
//! |---|---|
//! | [`compose`] | converts Docker Compose files and redis.conf |
//! | [`fuzzer`] | converts scenario files of valkey-fuzzer |
//! | `yaml` | parses YAML to the same tree with positions as a JSON scenario |
//! | `passwords` | replaces the passwords of imported and other scenarios by placeholders |
//!
//! This crate opens no files and uses no random numbers: it converts text to a scenario or to diagnostics.

pub mod compose;
pub mod fuzzer;
mod passwords;
mod yaml;

pub use passwords::renaming::{passwords_in_use, rename_passwords};

// These tests share the binary of the unit tests. They are in `tests/` because they read files, which no code in `src/` may.
#[cfg(test)]
#[path = "../tests/suite/mod.rs"]
mod suite;
