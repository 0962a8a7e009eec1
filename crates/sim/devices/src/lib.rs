//! The simulated hardware: network, disks and clocks. It handles bytes, files and time, and knows nothing of Redis.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! Devices have no event loop. Future events are either added to the engine's [`rcsim_engine::Schedule`] as a
//! [`NetworkEvent`] (network), or returned with their time (disk); the world passes them back when they are due. Every fault
//! counts its effects, so that a fault without an effect is noticed.
//!
//! | Module | Contents |
//! |---|---|
//! | [`hosts`] | [`HostIx`] and [`HostSet`]: host numbers, and sets of them |
//! | [`network`] | [`Network`]: connections, messages, and rules that block or degrade paths |
//! | [`reachability`] | [`Reachability`]: which hosts can reach each other, and the components of a partition |
//! | [`disk`] | [`Disk`]: page cache and durable contents of the files of a host |
//! | [`clock`] | [`WallClock`]: the wall clock of a host |

pub mod clock;
pub mod disk;
pub mod hosts;
pub mod network;
pub mod reachability;

pub use clock::WallClock;
pub use disk::{
    Disk, DiskFault, DiskFaultId, DiskSettings, Document, FileError, FsyncAnswer, FsyncOp, FsyncOutcome,
    PowerLoss,
};
pub use hosts::{HostIx, HostSet};
pub use network::{
    ConnId, Degradation, Delivery, End, Ended, Label, MessageClass, Network, NetworkEvent, Path, RuleAim,
    RuleEffects, RuleId, Sent, TcpAction, TcpEvent, What,
};
pub use reachability::Reachability;

// The tests of the public interface share the binary of the unit tests.
#[cfg(test)]
extern crate self as rcsim_devices;
#[cfg(test)]
#[path = "../tests"]
mod suite {
    mod devices;
}
