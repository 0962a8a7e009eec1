//! The vocabulary that all crates share: the data types of Redis Cluster and Valkey, without I/O and decisions.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! | Module | Contents |
//! |---|---|
//! | [`arguments`], [`words`] | splits a line into words, with quotes and escapes; lenient numbers |
//! | [`span`], [`calendar`] | durations and dates |
//! | [`slot`], [`slot_set`] | hash slots, the slot of a key (rule KS-1), sets of slots |
//! | [`node_id`], [`registry`] | node ids, and the small integers that represent them |
//! | [`address`] | the address of a node |
//! | [`epoch`], [`offset`] | logical clocks, and positions in the replication stream |
//! | [`flags`] | the node flags of headers, gossip and nodes.conf (rules FL-1 … FL-13) |
//! | [`nodes_conf`] | the parser of nodes.conf, and of the lines of CLUSTER NODES (rules NC-5 … NC-11) |
//! | [`bus`] | the messages of the cluster bus, and their binary codec (rules WR-1 … WR-17) |
//! | [`rule`] | the rules of the protocol that can be switched off |
//! | [`election_hooks`] | the decisions of an election that a Rust test can replace |
//! | [`settings`] | the configuration directives with their names, units, defaults and ranges (rules CF-1 …) |
//! | [`served`] | the limits of a cluster that real clients use |
//! | [`bulk`] | keys and writes that stand for data of real size |
//! | [`command`] | client commands |
//! | [`reply`] | replies to client commands |
//! | [`conversation`] | pairs the commands of a connection with their replies |
//! | [`key_hash`] | a hash of keys that never changes |
//! | [`resp`] | the encoding of commands and replies, in both versions of RESP |
//! | [`version`] | the versions of Redis and Valkey that a node can be, and what differs between them |
//! | [`passwords`] | finds passwords in texts and commands |
//! | [`sort`] | sorting with little machine code |
//! | [`phrases`] | counts and lists in English sentences |

pub mod address;
pub mod arguments;
pub mod bulk;
pub mod bus;
pub mod calendar;
pub mod command;
pub mod conversation;
pub mod election_hooks;
pub mod epoch;
pub mod flags;
pub mod key_hash;
pub mod node_id;
pub mod nodes_conf;
pub mod offset;
pub mod passwords;
pub mod phrases;
pub mod registry;
pub mod reply;
pub mod resp;
pub mod rule;
pub mod served;
pub mod settings;
pub mod slot;
pub mod slot_set;
pub mod sort;
pub mod span;
pub mod version;
pub mod words;

pub use address::{NodeAddress, NodeHost};
pub use command::Command;
pub use election_hooks::ElectionHooks;
pub use epoch::Epoch;
pub use flags::NodeFlags;
pub use node_id::NodeId;
pub use offset::{Offset, ReplicationId};
pub use registry::{AddressIx, Card, CardIx, NodeIx, Registry};
pub use reply::Reply;
pub use resp::RespVersion;
pub use rule::{Rule, RuleSet};
pub use settings::{Allowance, Settings};
pub use slot::{SLOT_COUNT, Slot, key_slot};
pub use slot_set::SlotSet;
pub use sort::{Gather, SharedSort};
pub use span::Span;
pub use version::{Behaviour, Change, Series, ServerFamily, Version};

// The tests of the public interface share the binary of the unit tests.
#[cfg(test)]
extern crate self as rcsim_protocol;
#[cfg(test)]
#[path = "../tests"]
mod suite {
    mod real_settings;
}
