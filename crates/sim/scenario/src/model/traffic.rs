//! What travels between two hosts, by kind.

use rcsim_protocol::bus::MessageKind;

/// A kind of message on the network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Traffic {
    /// A message of the cluster bus.
    Bus(MessageKind),
    /// A command: of a client, of a program, of a replica to its master, or of one node to another (MIGRATE).
    Command,
    /// The reply to a command.
    Reply,
    /// What a master sends to its replica: snapshot and stream.
    Replication,
}

impl Traffic {
    /// The word, as in the file; messages of the bus have the names of CLUSTER INFO.
    pub fn word(self) -> &'static str {
        match self {
            Traffic::Bus(kind) => kind.name(),
            Traffic::Command => "command",
            Traffic::Reply => "reply",
            Traffic::Replication => "replication",
        }
    }

    /// The kind of this word.
    pub fn from_word(word: &str) -> Option<Traffic> {
        Traffic::all().find(|traffic| traffic.word() == word)
    }

    /// All kinds, those of the bus first.
    pub fn all() -> impl Iterator<Item = Traffic> + Clone {
        let others = [Traffic::Command, Traffic::Reply, Traffic::Replication];
        MessageKind::ALL.into_iter().map(Traffic::Bus).chain(others)
    }
}
