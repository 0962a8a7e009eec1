//! The parts of a snapshot that can be shown as a table.

/// A table that can be made from a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aspect {
    /// How each node sees every other one: up, PFAIL, FAIL.
    Beliefs,
    /// The slot owners in the view of each node.
    Slots,
    /// `currentEpoch`, the config epoch and `lastVoteEpoch` of each node.
    Epochs,
    /// What each node is: role, state of the cluster, offset.
    Nodes,
}

impl Aspect {
    /// All aspects, each with its word in scenarios and on the command line, and what it shows.
    pub const ALL: &'static [(Aspect, &'static str, &'static str)] = &[
        (Aspect::Beliefs, "beliefs", "how each node sees every other node: ok, PFAIL or FAIL"),
        (Aspect::Slots, "slots", "the slot owners in each node's view"),
        (
            Aspect::Epochs,
            "epochs",
            "the current epoch, the config epoch and the epoch of the last vote of each node",
        ),
        (Aspect::Nodes, "nodes", "the role, cluster state and replication offset of each node"),
    ];

    /// Its word in scenarios and on the command line.
    pub fn word(self) -> &'static str {
        let known = Aspect::ALL.iter().find(|(aspect, ..)| *aspect == self);
        known.map(|(_, word, _)| *word).expect("every aspect has its word")
    }

    /// The aspect with this word.
    pub fn from_word(word: &str) -> Option<Aspect> {
        Aspect::ALL.iter().find(|(_, known, _)| *known == word).map(|(aspect, ..)| *aspect)
    }
}
