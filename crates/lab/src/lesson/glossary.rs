//! The words of a lesson, each explained in a sentence or two that holds in every run.

/// Each explanation with the words that it is for. The first word is the usual one.
const WORDS: &[(&[&str], &str)] = &[
    (
        &["PFAIL", "suspected"],
        "PFAIL is the opinion of one node: another node has not answered it for longer than the node timeout. That alone \
         changes nothing for the rest of the cluster.",
    ),
    (
        &["FAIL", "failed"],
        "FAIL is what the cluster knows: the majority of the masters says PFAIL. Every node is told, and a replica of a \
         failed master may ask for votes.",
    ),
    (
        &["election", "elections", "vote", "votes", "candidate"],
        "A replica of a failed master raises the epoch and asks all masters for their votes. A master has one vote in each \
         epoch, so at most one replica gets the majority.",
    ),
    (
        &["promotion", "promoted", "failover", "takeover"],
        "The winner of an election becomes a master. It claims the old master's slots with its new epoch, and the other nodes \
         accept the claim because that epoch is greater.",
    ),
    (
        &["epoch", "epochs", "current epoch"],
        "The epoch is a number that grows with every election. The current epoch is the greatest one that a node has heard of.",
    ),
    (
        &["config epoch"],
        "The config epoch is the version number of a master's claim to its slots. If two masters claim the same slot, the \
         greater config epoch wins.",
    ),
    (
        &["rank"],
        "The rank of a replica is the number of other replicas of its master that have more data. For each of them it waits another \
         second before it asks for votes.",
    ),
    (
        &["offset", "replication offset"],
        "The replication offset says how many bytes of the replication stream a replica has received. A greater offset \
         means newer data.",
    ),
    (
        &["node timeout", "timeout", "cluster-node-timeout"],
        "The node timeout is how long a node waits for an answer before it thinks that the other one is down. It is the setting \
         cluster-node-timeout.",
    ),
    (
        &["gossip"],
        "Each ping carries what the sender knows about a few other nodes. That is how news spreads without a central list.",
    ),
    (
        &["slot", "slots", "hash slot"],
        "A key belongs to one of 16384 slots, by its CRC16. Each slot belongs to one master.",
    ),
    (
        &["hash tag", "tag"],
        "If a key has something between braces, as {user:42}:mail, only that part decides the slot. So keys with the same \
         tag are in the same slot.",
    ),
    (
        &["master", "masters", "primary"],
        "A master owns slots, answers commands on their keys, and votes in elections.",
    ),
    (
        &["replica", "replicas", "slave", "slaves"],
        "A replica copies the data of its master, and can take its place. It has no vote.",
    ),
    (
        &["majority", "quorum"],
        "The majority is more than half of all masters with slots, including masters that are down. Marking a node FAIL \
         needs a majority, and so does winning an election.",
    ),
    (
        &["CLUSTERDOWN", "cluster down", "state fail"],
        "A node refuses commands on keys (CLUSTERDOWN) while it does not reach the majority of the masters, or while the owner \
         of a slot is marked as failed. cluster-require-full-coverage no turns the second condition off.",
    ),
    (&["MOVED"], "MOVED says that the slot belongs to another node. The client should update its slot map."),
    (
        &["ASK", "asking"],
        "ASK says that the slot is being moved, and that this key may be on the other node already. The redirection applies to one command only.",
    ),
    (
        &["CROSSSLOT"],
        "CROSSSLOT says that the keys of a command are in different slots. A hash tag brings them together.",
    ),
    (
        &["TRYAGAIN"],
        "TRYAGAIN says that a slot is being moved and the keys of the command are on both nodes. Retry after the move.",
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
