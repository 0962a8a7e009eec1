//! The messages of the cluster bus (rules WR-1 … WR-17).

pub mod codec;
mod gossip;
pub mod message;
mod names;

pub use gossip::{Gossip, GossipEntries, GossipEntry, Origin, ShortEntry};
pub use message::{Body, Extensions, Header, Heartbeat, Message, MessageKind, Refusal, Update};
pub use names::AnnouncedNames;
