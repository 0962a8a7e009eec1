//! The codes of diagnostics, each with its title and an explanation.

/// One kind of diagnostic. Codes are never reused: RC00 is about text, RC01 about shape, RC02 about
/// references, RC03 about time, RC04 about sense, RC05 are warnings, RC06 about files of others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Code {
    /// The code, such as `RC0101`.
    pub id: &'static str,
    /// What is wrong, in a few words.
    pub title: &'static str,
    /// Why it is refused and what to do.
    pub why: &'static str,
}

macro_rules! codes {
    ($($name:ident = $id:literal, $title:literal, $why:literal;)*) => {
        $(pub(crate) const $name: Code = Code { id: $id, title: $title, why: $why };)*
        /// Every code, ascending.
        pub const CODES: &[Code] = &[$($name),*];
    };
}

codes! {
    SYNTAX = "RC0001", "not JSON",
        "A scenario is one JSON object; comments and trailing commas are allowed, everything else of JSON5 \
         is not.";
    DUPLICATE_KEY = "RC0002", "the same key twice in one object",
        "JSON readers disagree on which of the two counts, so neither is taken.";
    OVERRIDE = "RC0003", "an invalid path in an option",
        "`--set path=value` follows keys, list positions, and the `id` or `name` of list elements, joined by \
         dots.";
    TOO_LARGE = "RC0004", "more than rcsim reads or simulates",
        "Sizes, depths and counts have limits, so that a wrong file cannot take all memory or time; the message \
         names the limit.";
    UNKNOWN_KEY = "RC0101", "an unknown key",
        "If unknown keys were ignored, a misspelt fault would never happen. Keys that \
         begin with `x-`, and `$comment`, are always allowed.";
    MISSING_KEY = "RC0102", "a key is missing",
        "The key is required; add it to the object.";
    WRONG_KIND = "RC0103", "a value of the wrong kind",
        "Each key wants one kind of value; durations and ratios are text with a unit, never bare numbers.";
    BAD_VALUE = "RC0104", "a text that cannot be read",
        "Durations are a whole number and a unit (ns, us, ms, s, min, h), ratios are `3/1000` or `0.3%`.";
    OUT_OF_RANGE = "RC0105", "a number out of range",
        "The message names the smallest and the largest value.";
    KEYS_EXCLUDE = "RC0106", "keys that do not go together",
        "An entry does one thing at one kind of time; some keys only mean something beside another one.";
    UNKNOWN_WORD = "RC0107", "an unknown word",
        "The key takes one of a few words; the message lists them.";
    UNKNOWN_NAME = "RC0201", "no such node or client",
        "Nodes are n1.. (masters, then replicas) and e1.. (extra nodes); clients have the names the file \
         gives them.";
    UNKNOWN_EVENT = "RC0202", "no such event",
        "`rcsim list events` prints every event; a trigger or expectation on another name could never come \
         true.";
    UNKNOWN_FINDING = "RC0203", "no such finding",
        "`rcsim list invariants` prints every finding.";
    UNKNOWN_SETTING = "RC0204", "no such setting",
        "Settings have the names of redis.conf; `rcsim list settings` prints those that the simulator knows.";
    BAD_SETTING = "RC0205", "a setting refuses this value",
        "The ranges are those of CONFIG SET in Redis 7.0.15.";
    UNKNOWN_FAULT = "RC0206", "no such fault in the timeline",
        "`of` names an action word or the id of an entry; no entry of the timeline matches.";
    NAME_TWICE = "RC0207", "a name used twice",
        "Names must be unique, so that reports can refer to them.";
    BAD_SLOT = "RC0208", "not a range of slots",
        "Slots are 0 to 16383; ranges ascend and do not overlap: `0-5460,7000`.";
    WRONG_TARGET = "RC0209", "a target that is not allowed here",
        "`it` is the node of the triggering event, `*` is all other hosts between the sides of a partition or \
         link; clients can be cut off and paused, but have no role, disk or process of their own.";
    UNKNOWN_RULE = "RC0210", "no such rule",
        "`rcsim rules` prints the rules that a node can do without; a misspelt one would be kept, and the run would be one \
         of faithful nodes.";
    AFTER_END = "RC0301", "it would happen after the end",
        "The run ends at `until`; what would come later never happens.";
    NEVER_HEALS = "RC0302", "a fault that does not end in time",
        "An `eventually` counts from the end of the last fault (or from the end it names), so that end must \
         come before the run's.";
    BOUND_AFTER_END = "RC0303", "a bound that ends after the run",
        "The run would end before the expectation can be judged.";
    ENDS_FIRST = "RC0304", "the end comes before the beginning",
        "The first of two times or sizes must not be the larger one.";
    OVERLAP = "RC0401", "groups that overlap",
        "A node or client can be in only one group of a partition.";
    IMPOSSIBLE_CLUSTER = "RC0402", "a cluster that cannot be built",
        "Slots have at most one owner, replicas follow a master of the same cluster, and a simulation has at \
         most 2000 nodes.";
    CONTRADICTION = "RC0403", "expectations that contradict each other",
        "No run can meet both.";
    ONE_ANSWER = "RC0404", "a question without exactly one right answer",
        "The reader of a lesson is told whether the answer was right.";
    NO_QUORUM = "RC0501", "no failover is possible in this cluster",
        "With fewer than three masters the survivors are no majority (rules FD-8, FD-17): a dead master is \
         never replaced.";
    NO_SUCH_REPLICA = "RC0502", "a master without replicas",
        "The target selects a replica, but this master has none.";
    NO_EFFECT = "RC0503", "a setting without effect",
        "The setting is known and its value is allowed, but what it controls is not simulated.";
    ZONE_AT_RISK = "RC0504", "a zone whose loss stops the cluster",
        "The zone has half of the masters or more, so that no election is possible without it; or it has all nodes of a \
         shard.";
    NOT_YAML = "RC0601", "not YAML",
        "Compose files and files of valkey-fuzzer are YAML, with anchors, aliases and merges; only compose files may have \
         several documents and the tags !reset and !override.";
    NOT_COMPOSE = "RC0602", "not a compose file",
        "The Compose Specification knows no such key, or wants another kind of value there.";
    NOT_SIMULATED = "RC0603", "a feature that is not simulated",
        "It would change what happens, and rcsim does not simulate it; ignoring it would give a run that \
         is not that of the file.";
    BAD_CONF = "RC0604", "a line of redis.conf that Redis refuses",
        "The release that the error names would exit at this line with the message shown.";
    NOT_FUZZER = "RC0605", "not a scenario file of valkey-fuzzer",
        "valkey-fuzzer refuses this: it knows no such key, or wants another value there.";
}

/// The code of this id, such as `RC0101`.
pub fn explain(id: &str) -> Option<&'static Code> {
    CODES.iter().find(|code| code.id == id)
}
