//! The choice of server for each node: the model, or a binary of Redis or Valkey.
//!
//! | Module | Contents |
//! |---|---|
//! | `selection` | [`Servers`], the caller's choice of binaries |
//! | `refusals` | the scenarios that cannot run with these binaries |
//! | `mixed` | what a cluster of models and binaries leaves out |
//! | `configuration` | turns the settings of a scenario into a command line or a redis.conf |
//! | `binaries` | [`Binaries`], the binaries during one run: starts, logs and the fatal error |
//! | `transcript` | all outputs of the servers, for the comparison of two runs |
//! | `error` | [`ServerError`] |

mod binaries;
mod configuration;
mod error;
mod mixed;
mod refusals;
mod selection;
#[cfg(test)]
mod tests;
mod transcript;

pub(crate) use binaries::Binaries;
pub(crate) use configuration::CONFIG_FILE;
pub use error::ServerError;
pub(crate) use mixed::without_optional_migrations;
pub use selection::{RunningBinary, Servers, closest_version};
pub use transcript::{Act, ServerOutput, Transcript};
