//! Targets: nodes and clients, by name or by their role at that moment.

use std::fmt;

/// The targets of an action. Except for names, they are resolved when the action happens, from the views of the
/// nodes. Later releases may add variants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// The node of this name.
    Node(String),
    /// The client of this name.
    Client(String),
    /// The terminal of this name, with the program that runs on it.
    Terminal(String),
    /// All of these; never empty, never nested.
    List(Vec<Target>),
    /// `master-of:{user42}` or `master-of:5460`: the master that owns this slot.
    MasterOf(SlotRef),
    /// `master-of:n4`: the master that this node follows, or the node itself when it is a master.
    MasterOfNode(Box<Target>),
    /// `replica-of:n1`: the first live replica of this node, by name.
    ReplicaOf(Box<Target>),
    /// `replicas-of:n1`: all live replicas of this node. Of `master-of:5460` also those of an owner that is down.
    ReplicasOf(Box<Target>),
    /// `one-of:masters`: a random running one of these nodes.
    OneOf(Box<Target>),
    /// `expendable:one`: those of these nodes whose death the cluster survives. Left out are the last running member of
    /// a shard, and masters without which no majority of them would run.
    Expendable(Box<Target>),
    /// A random running node.
    One,
    /// Random masters, just too few for a majority.
    Minority,
    /// Random masters, just enough for a majority.
    Majority,
    /// All masters.
    Masters,
    /// All replicas.
    Replicas,
    /// All nodes.
    All,
    /// `*`: all hosts, including clients, that no other group of the same partition (or other side of the same cut or
    /// network fault) names.
    Rest,
    /// `it`: the node of the event that triggered the entry.
    It,
    /// `host-of:it`: the host that has sent the request that triggered the entry.
    Sender,
    /// `targets-of:crash-1`: the hosts that the entry with this id selected when it last acted.
    TargetsOf(String),
}

/// A slot, given directly or through a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SlotRef {
    /// The slot of this key (with its hash tag in braces).
    Key(String),
    /// The slot of this number, 0..=16383.
    Slot(u16),
}

impl fmt::Display for Target {
    /// As the scenario format writes it; the members of a list are joined by commas.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::Node(name) | Target::Client(name) | Target::Terminal(name) => formatter.write_str(name),
            Target::List(members) => {
                let names: Vec<String> = members.iter().map(Target::to_string).collect();
                formatter.write_str(&names.join(","))
            }
            Target::MasterOf(SlotRef::Key(key)) => write!(formatter, "master-of:{key}"),
            Target::MasterOf(SlotRef::Slot(slot)) => write!(formatter, "master-of:{slot}"),
            Target::MasterOfNode(node) => write!(formatter, "master-of:{node}"),
            Target::ReplicaOf(node) => write!(formatter, "replica-of:{node}"),
            Target::ReplicasOf(node) => write!(formatter, "replicas-of:{node}"),
            Target::OneOf(nodes) => write!(formatter, "one-of:{nodes}"),
            Target::Expendable(nodes) => write!(formatter, "expendable:{nodes}"),
            Target::One => formatter.write_str("one"),
            Target::Minority => formatter.write_str("minority"),
            Target::Majority => formatter.write_str("majority"),
            Target::Masters => formatter.write_str("masters"),
            Target::Replicas => formatter.write_str("replicas"),
            Target::All => formatter.write_str("all"),
            Target::Rest => formatter.write_str("*"),
            Target::It => formatter.write_str("it"),
            Target::Sender => formatter.write_str("host-of:it"),
            Target::TargetsOf(id) => write!(formatter, "targets-of:{id}"),
        }
    }
}
