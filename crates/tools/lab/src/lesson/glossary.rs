//! The words of a lesson, each explained in a sentence or two that holds in every run.

/// Each explanation with the words that it is for. The first word is the usual one.
const WORDS: &[(&[&str], &str)] = &[
    (
        &["PFAIL", "suspected"],
        "A node flags another node as PFAIL (possible failure) when a ping has had no answer for the node timeout. \
         PFAIL is only one node's opinion, and does not start a failover.",
    ),
    (
        &["FAIL", "failed"],
        "A node is marked FAIL when a majority of the masters report it as unreachable. All nodes are told about \
         the FAIL, and the replicas of a failed master may then ask for votes.",
    ),
    (
        &["election", "elections", "vote", "votes", "candidate"],
        "In an election, a replica of a failed master starts a new epoch, and asks all masters for their votes. A \
         master has one vote in each epoch, so at most one replica gets a majority.",
    ),
    (
        &["promotion", "promoted", "failover", "takeover"],
        "The winner of an election becomes a master. The new master claims the old master's slots with a higher \
         config epoch, so the other nodes accept the claim.",
    ),
    (
        &["epoch", "epochs", "current epoch"],
        "The epoch is a counter that increases with every election. A node's current epoch is the highest epoch \
         that the node has seen.",
    ),
    (
        &["config epoch"],
        "The config epoch is the version number of a master's claim to its slots. If two masters claim the same slot, the \
         higher config epoch wins.",
    ),
    (
        &["last vote"],
        "A master's last vote is the epoch in which it last voted. It saves that number to disk before it sends the vote, so \
         that it cannot vote twice in one epoch, even after a restart.",
    ),
    (
        &["nodes.conf"],
        "In the file nodes.conf, a node saves what it knows about the cluster, including its epochs and its last vote.",
    ),
    (
        &["rank"],
        "The rank of a replica is the number of other replicas in its shard that have newer data. Each rank adds \
         one second to the time that the replica waits before it asks for votes.",
    ),
    (
        &["offset", "replication offset"],
        "The replication offset says how many bytes of the replication stream a replica has received. A higher offset \
         means newer data.",
    ),
    (
        &["node timeout", "timeout", "cluster-node-timeout"],
        "The node timeout is how long a node waits for an answer from another node before it suspects a failure. \
         You set the node timeout with cluster-node-timeout.",
    ),
    (
        &["gossip"],
        "Gossip is the part of each ping that says what the sender knows about a few other nodes. Gossip spreads \
         news through the cluster without a central list of members.",
    ),
    (
        &["slot", "slots", "hash slot"],
        "The CRC16 of a key decides which of the 16384 slots the key belongs to. Each slot belongs to one master.",
    ),
    (
        &["hash tag", "tag"],
        "If a key contains a hash tag in braces, as in {user:42}:mail, only the tag decides the slot. So keys with \
         the same hash tag are in the same slot.",
    ),
    (
        &["master", "masters", "primary"],
        "A master owns slots, answers commands on their keys, and votes in elections.",
    ),
    (
        &["replica", "replicas", "slave", "slaves"],
        "A replica copies the data of its master, and can take its place. Replicas do not vote in elections.",
    ),
    (
        &["majority", "quorum"],
        "The majority is more than half of all masters with slots, including masters that are down. Marking a node FAIL \
         needs a majority, and so does winning an election.",
    ),
    (
        &["minority"],
        "The minority is a side of a partition with at most half of the masters. It cannot elect a master, and its nodes \
         stop serving clients after the node timeout.",
    ),
    (
        &["CLUSTERDOWN", "cluster down", "state fail"],
        "A node refuses commands on keys (CLUSTERDOWN) while it cannot reach a majority of the masters, or while the \
         owner of any slot is marked as failed. With cluster-require-full-coverage no, a failed master affects only its \
         own slots.",
    ),
    (&["MOVED"], "MOVED says that the slot belongs to another node. The client should update its slot map."),
    (
        &["ASK", "asking"],
        "ASK says that the slot is being moved, and that this key may be on the other node already. The redirection applies to one command only.",
    ),
    (
        &["CROSSSLOT"],
        "CROSSSLOT says that the keys of a command are in different slots. A common hash tag puts keys in the same slot.",
    ),
    (
        &["TRYAGAIN"],
        "TRYAGAIN says that a slot is being moved and the keys of the command are split between two nodes. \
         The client should retry when the keys have moved.",
    ),
];

/// The explanation of a word, in any case.
pub fn explained(word: &str) -> Option<&'static str> {
    let is_it = |known: &&str| known.eq_ignore_ascii_case(word);
    WORDS.iter().find(|(words, _)| words.iter().any(is_it)).map(|(_, text)| *text)
}

/// What an event means for the cluster.
pub fn of_event(name: &str) -> Option<&'static str> {
    let word = match name {
        "pfail" | "fail" => name,
        "fail-received" => "fail",
        "election-started" | "election-won" => "election",
        "promoted" => "promotion",
        "state-fail" => "state fail",
        _ => return None,
    };
    explained(word)
}

/// Each explanation with its words, for the page.
pub(crate) fn to_json() -> serde_json::Value {
    serde_json::json!(WORDS)
}

/// The words that are explained.
pub fn words() -> impl Iterator<Item = &'static str> {
    WORDS.iter().map(|(words, _)| words[0])
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn no_word_has_two_meanings() {
        let all: Vec<String> =
            WORDS.iter().flat_map(|(words, _)| words.iter().map(|word| word.to_lowercase())).collect();
        assert_eq!(all.iter().collect::<BTreeSet<_>>().len(), all.len());
        assert!(words().all(|word| explained(word).is_some()));
    }
}
