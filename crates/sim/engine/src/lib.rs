//! The discrete-event engine: virtual time, the event queue, keyed random streams and the fingerprint.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! The engine does not know what events mean. An [`EventHandler`] handles one event at a time and schedules more; the
//! [`Engine`] calls it in the exact order of (time, sequence). Everything is plain data, so an engine whose world is
//! `Clone` can be forked at any event.
//!
//! | Module | Contents |
//! |---|---|
//! | [`time`] | [`Nanos`] (a point in virtual time) and [`Span`] (a duration) |
//! | [`queue`] | [`EventQueue`]: pops events in the order of (time, sequence) |
//! | [`streams`] | [`Streams`], [`Stream`], [`Oracle`]: random numbers by purpose and names |
//! | [`duration_sampler`] | [`DurationSampler`]: maps random bits to a duration, with integers |
//! | [`fingerprint`] | [`Fingerprinter`] and [`Fingerprint`]: a hash of everything that happened |
//! | [`limits`] | [`RunLimits`] and [`StopReason`]: the limits of a run, and why it ended |
//! | [`engine`] | [`EventHandler`], [`Schedule`], [`Engine`]: the main loop |

pub mod duration_sampler;
pub mod engine;
pub mod fingerprint;
pub mod limits;
pub mod queue;
pub mod streams;
pub mod time;

pub use duration_sampler::{DurationSampler, SamplerError};
pub use engine::{Engine, EventHandler, Schedule};
pub use fingerprint::{Fingerprint, Fingerprinter};
pub use limits::{RunLimits, StopReason};
pub use queue::EventQueue;
pub use streams::{Oracle, Stream, Streams};
pub use time::{Nanos, Span};

// The tests of the public interface share the binary of the unit tests.
#[cfg(test)]
extern crate self as rcsim_engine;
#[cfg(test)]
#[path = "../tests"]
mod suite {
    mod coffee_bar;
}
