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
        $(#[doc = $title] pub const $name: Code = Code { id: $id, title: $title, why: $why };)*
        /// Every code, ascending.
        pub const CODES: &[Code] = &[$($name),*];
    };
}

codes! {
    SYNTAX = "RC0001", "not JSON",
        "A scenario is one JSON object. Comments and trailing commas are allowed; other JSON5 extensions are not.";
    DUPLICATE_KEY = "RC0002", "the same key twice in one object",
        "JSON parsers disagree on which of the two values counts, so rcsim refuses the file. Remove one of them.";
    OVERRIDE = "RC0003", "an invalid path in an option",
        "The path of `--set path=value` consists of keys, list indexes, and the `id` or `name` of list \
         elements, joined by dots.";
    TOO_LARGE = "RC0004", "a limit is exceeded",
        "Sizes, depths and counts have limits, so that a wrong file cannot use up all memory or time. \
         The message names the limit.";
    UNKNOWN_KEY = "RC0101", "an unknown key",
        "Unknown keys are refused, because a misspelt fault would otherwise silently never happen. \
         `$comment` and keys that begin with `x-` are always allowed.";
    MISSING_KEY = "RC0102", "a key is missing",
        "The key is required; add it to the object.";
    WRONG_KIND = "RC0103", "a value of the wrong type",
        "Each key takes one type of value. Durations and ratios are strings such as `\"5s\"` or \
         `\"3/1000\"`, never bare numbers.";
    BAD_VALUE = "RC0104", "a value that cannot be parsed",
        "Durations are a number and a unit (ns, us, ms, s, min, h, d), ratios are `3/1000` or `0.3%`.";
    OUT_OF_RANGE = "RC0105", "a number out of range",
        "The message names the smallest and the largest allowed value.";
    KEYS_EXCLUDE = "RC0106", "keys that cannot be combined",
        "A timeline entry has one action, and only one of `at`, `every` and `when`. Some keys are only \
         valid together with another key.";
    UNKNOWN_WORD = "RC0107", "an unknown word",
        "The key takes one of a few words; the message lists them.";
    UNKNOWN_NAME = "RC0201", "no such node or client",
        "By default the nodes are n1, n2, … (masters first, then replicas) and e1, e2, … (extra nodes). \
         Clients are named under `clients`.";
    UNKNOWN_EVENT = "RC0202", "no such event",
        "`rcsim list events --all` lists the events. A trigger or an expectation with another name could never match.";
    UNKNOWN_FINDING = "RC0203", "no such finding",
        "`rcsim list invariants` lists the invariants that a finding can be about.";
    UNKNOWN_SETTING = "RC0204", "no such setting",
        "Settings have the same names as in redis.conf; `rcsim list settings --all` lists the supported ones.";
    BAD_SETTING = "RC0205", "an invalid value for a setting",
        "A setting takes the same values as CONFIG SET on a real server. `rcsim lookup` with the \
         setting's name shows them.";
    UNKNOWN_FAULT = "RC0206", "no such fault in the timeline",
        "`of` and `since` refer to timeline entries, but no entry of the timeline matches this name.";
    NAME_TWICE = "RC0207", "a name used twice",
        "Each node, client and timeline entry needs a unique name, so that reports can refer to it.";
    BAD_SLOT = "RC0208", "not a range of slots",
        "Slots are 0 to 16383. Write ranges in ascending order, without overlap: `0-5460,7000`.";
    WRONG_TARGET = "RC0209", "a target that is not allowed here",
        "`it` means the node of the triggering event, so it needs a `when`. `*` means all other hosts, \
         and is only valid in a partition, a cut or a network fault. Clients can be partitioned, cut off \
         and paused, but have no role, disk or server process.";
    UNKNOWN_RULE = "RC0210", "no such safeguard",
        "`rcsim rules` lists the safeguards that `without` can switch off. A misspelt name is refused, \
         because the safeguard would otherwise silently stay on.";
    AFTER_END = "RC0301", "a time after the end of the run",
        "The run ends at `until`, so anything scheduled later would never happen.";
    NEVER_HEALS = "RC0302", "a fault that does not end in time",
        "The time limit of an `eventually` starts when the last fault ends (or the fault that `of` \
         names), so that fault must end before the run does.";
    BOUND_AFTER_END = "RC0303", "a time limit that ends after the run",
        "With this `end`, the run would stop before the expectation can be checked. Set a later `until`, or leave out `end`.";
    ENDS_FIRST = "RC0304", "a range that ends before it begins",
        "In a pair of times or sizes, the smaller value comes first.";
    OVERLAP = "RC0401", "groups that overlap",
        "A node or client can be in only one group of a partition.";
    IMPOSSIBLE_CLUSTER = "RC0402", "a cluster that cannot be built",
        "A slot has at most one owner, a replica replicates a master of the same cluster, and a \
         simulation has at most 2000 nodes.";
    CONTRADICTION = "RC0403", "expectations that contradict each other",
        "No run can meet both expectations. Remove or change one of them.";
    ONE_ANSWER = "RC0404", "a question without exactly one right answer",
        "Exactly one answer to a lesson's question must have `\"right\": true`.";
    NEEDS_HOOKS = "RC0405", "a case that needs the hooks of a Rust test",
        "The file has the faults of a run with a changed election, but not the code of that change. \
         Run the test that it names.";
    NO_QUORUM = "RC0501", "no failover is possible in this cluster",
        "With fewer than three masters, the masters that survive a failure are not a majority, so a \
         failed master is never replaced (rules FD-8, FD-17).";
    NO_SUCH_REPLICA = "RC0502", "a master without replicas",
        "The target selects a replica, but this master has none.";
    NO_EFFECT = "RC0503", "a setting without effect",
        "The setting and its value are valid, but the model does not simulate its effect. A server binary \
         may still obey it.";
    ZONE_AT_RISK = "RC0504", "a zone whose loss stops the cluster",
        "The zone holds half of the masters or more, so no election is possible without it; or it holds \
         all nodes of a shard.";
    SLIP = "RC0505", "a setting that is probably in the wrong unit",
        "A number without a unit counts as in redis.conf: `cluster-node-timeout` in milliseconds, \
         `repl-timeout` in seconds, `maxmemory` in bytes. The run uses the value as it is.";
    STAND_IN = "RC0506", "a release that is not simulated",
        "The nearest model runs in its place, with the RDB version, the settings and the fixes that rcsim \
         knows of the release. It may have other commands and other bugs. `--server PATH` runs the binary \
         of the release itself.";
    NOT_YAML = "RC0601", "not YAML",
        "Compose files and valkey-fuzzer files must be valid YAML. Anchors, aliases and merges are \
         supported. Only compose files may have several documents and the tags !reset and !override.";
    NOT_COMPOSE = "RC0602", "not a compose file",
        "The Compose Specification has no such key, or expects another type of value there.";
    NOT_SIMULATED = "RC0603", "a feature that is not simulated",
        "rcsim does not simulate this feature. Ignoring it would give a run that differs from what the \
         file really does.";
    BAD_CONF = "RC0604", "a line of redis.conf that Redis refuses",
        "The server release that the message names would exit at this line, with the error shown. The key \
         `redis-conf` also gets this error if its file cannot be read.";
    NOT_FUZZER = "RC0605", "not a scenario file of valkey-fuzzer",
        "valkey-fuzzer would refuse this file: it has no such key, or expects another value there.";
}

/// The code of this id, such as `RC0101`.
pub fn explain(id: &str) -> Option<&'static Code> {
    CODES.iter().find(|code| code.id == id)
}
