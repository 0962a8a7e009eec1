//! The choice of server for each node: the model, or a binary of Redis or Valkey.
//!
//! | Module | Contents |
//! |---|---|
//! | `selection` | [`Servers`], the caller's choice of binaries |
//! | `refusals` | the scenarios that cannot run with these binaries |
//! | `configuration` | turns the settings of a scenario into a command line or a redis.conf |
//! | `binaries` | [`Binaries`], the binaries during one run: starts, logs and the fatal error |
//! | `error` | [`ServerError`] |

mod binaries;
mod configuration;
mod error;
mod refusals;
mod selection;
#[cfg(test)]
mod tests;

pub(crate) use binaries::Binaries;
pub(crate) use configuration::CONFIG_FILE;
pub use error::ServerError;
pub use selection::{RunningBinary, Servers, closest_version};
