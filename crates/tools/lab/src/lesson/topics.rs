//! Answers to questions about Redis Cluster in general, such as those that the titles of the lessons suggest. Like the
//! glossary, they hold in every run.

/// Words that mean the same in a question.
type Synonyms = &'static [&'static str];

const MOVE: Synonyms =
    &["move", "moves", "moving", "migrate", "migrates", "migrating", "migration", "reshard", "resharding"];
const VOTE: Synonyms = &["vote", "votes", "voting"];
const DATA: Synonyms = &["write", "writes", "data", "order"];

/// A question is about the first topic of which it has one word of each list.
const TOPICS: &[(&[Synonyms], &str)] = &[
    (
        &[MOVE, &["crash", "crashes", "dies", "fails", "interrupted", "middle"]],
        "In Redis 7.0 only the two masters know that a slot is migrating, so a replica that replaces one of them has \
         its keys, but not its mark. Clients may then be unable to reach some keys. The cluster does not repair this: \
         run redis-cli --cluster fix (lesson 11).",
    ),
    (
        &[MOVE, &["slot", "slots", "key", "keys", "work"]],
        "An operator marks the slot as IMPORTING on the target and as MIGRATING on the source, and moves its keys one \
         by one with MIGRATE. Meanwhile the source serves the keys that it still has, and replies ASK for the others. \
         At the end, CLUSTER SETSLOT NODE gives the slot to the target (lesson 10).",
    ),
    (
        &[&["planned", "manual"], &["failover", "failovers"]],
        "You start a planned failover by sending CLUSTER FAILOVER to a replica. Its master pauses all writes, the \
         replica catches up, and only then asks for votes. So it has every write, and nobody waits for a timeout \
         (lesson 9).",
    ),
    (
        &[&["split"], VOTE],
        "A master votes for the first request that reaches it. If two replicas ask at nearly the same time, each may \
         get some votes and neither a majority. They try again after four node timeouts, in a higher epoch (lesson 14).",
    ),
    (
        &[&["nobody", "no", "none"], VOTE],
        "Only masters with slots vote, and a failover needs a majority of them all, including the dead ones. Without \
         that majority the cluster stays down until a master returns, or an operator sends CLUSTER FAILOVER TAKEOVER \
         to a replica (lesson 13).",
    ),
    (
        &[&["why"], &["only", "not"], &["master", "masters", "replica", "replicas"], VOTE],
        "Two majorities are sure to share a voter only if all nodes count the same voters. The nodes already agree on \
         the masters that own slots, while replicas come and go without any agreement (lesson 5).",
    ),
    (
        &[VOTE, &["save", "saves", "saved", "disk", "restart", "restarts", "remember", "remembers"]],
        "A master writes the epoch of its vote to disk before it sends the vote. Otherwise it could crash, restart without \
         knowing that it has voted, and vote for another replica in the same epoch. Both might then win (lesson 5).",
    ),
    (
        &[&["bandwidth", "traffic", "bytes"], &["gossip", "bus", "ping", "pings"]],
        "A ping has more than 2 kB, and each node wants news of every other node within half the node timeout. So the \
         traffic grows with the cluster, and shrinks with a longer node timeout. The report of rcsim run gives the \
         bytes for each node and second (lesson 2).",
    ),
    (
        &[&["minority"]],
        "If both sides of a partition accepted writes, one key could get two different values. So a node that has not \
         reached a majority of the masters for the node timeout refuses commands on keys (lesson 6).",
    ),
    (
        &[&["count", "counts", "counted"], &["once", "twice"]],
        "A client that gets no reply cannot know whether its write was executed, so a retry of INCR can count twice. \
         Store an ID instead, which is safe to repeat, and retry until WAIT confirms that a replica has it (lesson 15).",
    ),
    (
        &[DATA, &["lost", "lose", "loses", "losing", "loss", "gone", "where"]],
        "A master replies OK before its replicas have a write. If one of them replaces it without that write, the write \
         is lost: the old master discards its data when it returns. WAIT and min-replicas-to-write make that rarer, but \
         not impossible (lesson 7).",
    ),
    (
        &[&["argument", "arguments", "settle", "settles", "conflict", "conflicts"], &["epoch", "epochs"]],
        "Two masters can claim the same slots, for example if one of them has missed a failover. The claim with the \
         higher config epoch wins, and every election gives its winner a new, higher one (lesson 8).",
    ),
    (
        &[&["long", "choose", "should", "best", "good"], &["wait", "timeout", "cluster-node-timeout"]],
        "The node timeout decides how long the cluster waits for a silent master. A short one ends an outage sooner, and \
         a long one rides out a pause without a needless failover. Choose one above the longest pause that you expect \
         (lesson 12).",
    ),
    (
        &[&["replica", "replicas", "slave"], &["over", "replace", "replaces"]],
        "When its master is marked FAIL, a replica waits half a second to a second, and longer if another replica has \
         newer data. Then it asks the masters for their votes. With a majority it becomes a master, and claims the \
         slots (lesson 5).",
    ),
    (
        &[&["pfail"], &["opinion"]],
        "PFAIL is one node's opinion: its own ping has had no answer for the node timeout. Perhaps only its own link is \
         broken, so PFAIL alone starts no failover (lesson 3).",
    ),
    (
        &[&["fail"], &["vote", "votes", "voting", "majority"]],
        "A single node can be wrong about a failure. So a node is marked FAIL only when a majority of the masters report \
         it as unreachable in their gossip (lesson 4).",
    ),
    (
        &[&["gossip", "news"]],
        "Every node pings every other node, and each ping describes a few more nodes, picked at random. So news of a new \
         or silent node reaches the whole cluster without a central list (lesson 2).",
    ),
    (
        &[&["key", "keys"], &["live", "lives", "in", "belong", "belongs"], &["slot", "slots", "where"]],
        "The slot of a key is its CRC16 modulo 16384, and each slot belongs to one master. So every client can compute \
         where a key is, and the cluster rebalances by moving slots. CLUSTER KEYSLOT returns the slot of a key \
         (lesson 1).",
    ),
];

/// The answer to a question in lower-case words.
pub(super) fn answer(words: &[&str]) -> Option<&'static str> {
    let is_there = |synonyms: &Synonyms| synonyms.iter().any(|word| words.contains(word));
    TOPICS.iter().find(|(needed, _)| needed.iter().all(is_there)).map(|(_, answer)| *answer)
}
