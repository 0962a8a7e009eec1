//! The command line tools of the server versions: what each of them says and does differently.
//!
//! Rules: DV-62, DV-66, DV-67. The rest of the operator asks the [`Tool`], never the version.

use rcsim_protocol::{Change, ServerFamily, Version};

/// The tool that is installed with a version of the server.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tool {
    /// The tool's own version.
    pub(crate) version: Version,
    pub(crate) words: &'static Words,
    /// The tool's options for single commands that neither 7.0.15 nor the simulation has.
    pub(crate) later_options: &'static [&'static str],
    /// CLUSTER MEET gets the resolved address and an unusual bus port. Before 7.0 it got host and port as typed.
    pub(crate) completes_meet: bool,
    /// The minimum number of addresses after `create`.
    pub(crate) fewest_addresses: usize,
    /// `create` makes clusters of one or two masters, after a question (DV-66).
    pub(crate) creates_small_clusters: bool,
    /// Options with "slave" and "master" have a second name (`RENAMED_OPTIONS`).
    pub(crate) knows_primaries: bool,
    /// The tool says what to do where values cannot be compared because DEBUG is not allowed.
    pub(crate) explains_debug: bool,
    /// The tool moves the keys of all databases of a slot.
    pub(crate) knows_databases: bool,
    /// The tool reads `VALKEYCLI_AUTH` and `VALKEYCLI_CLUSTER_YES`.
    pub(crate) reads_valkey_variables: bool,
    /// What stands between a move and the dots for its keys.
    pub(crate) before_dots: &'static str,
    /// Errors of the source at the end of a move that do not matter: it has become a replica, or lost its own.
    pub(crate) tolerated_errors: &'static [&'static str],
    /// Slots are planned as ranges and can move whole, and a move that fails does not make it fail (DV-62).
    pub(crate) moves_ranges: bool,
    /// `del-node` removes nodes that cannot be reached (DV-66).
    pub(crate) removes_unreachable: bool,
}

/// The words of a tool.
#[derive(Debug)]
pub(crate) struct Words {
    /// The name of the program.
    pub(crate) program: &'static str,
    pub(crate) server: &'static str,
    pub(crate) master: &'static str,
    pub(crate) masters: &'static str,
    /// At the beginning of a line.
    pub(crate) numbered_master: &'static str,
    pub(crate) replica: &'static str,
    pub(crate) replicas: &'static str,
    /// Behind a number.
    pub(crate) nodes: &'static str,
}

const REDIS: Words = Words {
    program: "redis-cli",
    server: "Redis",
    master: "master",
    masters: "masters",
    numbered_master: "Master",
    replica: "slave",
    replicas: "slaves",
    nodes: "nodes",
};

const VALKEY: Words = Words {
    program: "valkey-cli",
    server: "Valkey",
    master: "primary",
    masters: "primaries",
    numbered_master: "Primary",
    replica: "replica",
    replicas: "replicas",
    nodes: "node(s)",
};

/// Errors of the source at the end of a move that valkey-cli tolerates; redis-cli tolerates only the first.
const TOLERATED_ERRORS: [&str; 4] = [
    "ERR Please use SETSLOT only with masters.",
    "ERR Please use SETSLOT only with primaries.",
    "UNBLOCKED",
    "NOREPLICAS",
];

/// Names of options in Valkey, and those in Redis, which Valkey accepts, too.
const RENAMED_OPTIONS: [(&str, &str); 5] = [
    ("--cluster-replica", "--cluster-slave"),
    ("--cluster-primary-id", "--cluster-master-id"),
    ("--cluster-only-primaries", "--cluster-only-masters"),
    ("--cluster-use-empty-primaries", "--cluster-use-empty-masters"),
    ("--cluster-fix-with-unreachable-primaries", "--cluster-fix-with-unreachable-masters"),
];

impl Tool {
    /// The tool of this version.
    pub(crate) fn of(version: Version) -> Tool {
        let is_valkeys = version.has(Change::CliIsValkeys);
        let moves_ranges = version.has(Change::CliMovesRanges);
        Tool {
            version,
            words: if is_valkeys { &VALKEY } else { &REDIS },
            later_options: if version.has(Change::CliHasKeyStatistics) {
                &["-4", "-6", "-t", "--count", "--cursor", "--top", "--keystats", "--keystats-samples"]
            } else if moves_ranges {
                &["-4", "-6", "-t", "--count", "--mptcp"]
            } else if version.has(Change::CliTakesOneAddress) {
                &["-4", "-6", "-t", "--count"]
            } else {
                &[]
            },
            completes_meet: true,
            fewest_addresses: if version.has(Change::CliTakesOneAddress) { 1 } else { 2 },
            creates_small_clusters: is_valkeys,
            knows_primaries: is_valkeys,
            explains_debug: is_valkeys,
            knows_databases: version.has(Change::DatabasesAreCounted),
            reads_valkey_variables: version.has(Change::CliReadsOwnVariables),
            before_dots: if moves_ranges { "" } else { ": " },
            tolerated_errors: if is_valkeys { &TOLERATED_ERRORS } else { &TOLERATED_ERRORS[..1] },
            moves_ranges,
            removes_unreachable: version.has(Change::CliRemovesUnreachable),
        }
    }

    /// The tool that runs under this name where a server of this version is installed.
    pub(crate) fn named(name: Option<ServerFamily>, version: Version) -> Tool {
        Tool::of(name.map_or(version, |family| version.providing_tool_of(family)))
    }

    /// The tool of Redis 5 and 6, as far as it creates a cluster differently.
    pub(crate) fn before_7_0() -> Tool {
        Tool { completes_meet: false, ..Tool::of(rcsim_protocol::version::BASELINE) }
    }

    /// The name that an option has in Redis.
    pub(crate) fn redis_option<'a>(&self, option: &'a str) -> &'a str {
        let renamed = RENAMED_OPTIONS.iter().find(|(new, _)| self.knows_primaries && *new == option);
        renamed.map_or(option, |(_, old)| old)
    }

    /// A text that names options, with the names that this tool prefers.
    pub(crate) fn with_own_options(&self, text: &str) -> String {
        if !self.knows_primaries {
            return text.to_owned();
        }
        RENAMED_OPTIONS.iter().fold(text.to_owned(), |text, (new, old)| text.replace(old, new))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_version_has_its_own_tool_and_speaks_of_its_family() {
        for (version, name, _) in Version::ALL {
            let tool = Tool::of(*version);
            assert_eq!(tool.version, *version);
            assert_eq!(tool.words.program.split('-').next(), name.split('-').next());
            assert_eq!(ServerFamily::of_tool(tool.words.program), Some(version.family()));
        }
    }

    #[test]
    fn valkey_has_both_names_and_redis_has_one() {
        let named = |name, version| Tool::named(ServerFamily::of_tool(name), version).version;
        assert_eq!(named("redis-cli", Version::Valkey81), Version::Valkey81);
        assert_eq!(named("/usr/bin/valkey-cli", Version::Valkey81), Version::Valkey81);
        assert_eq!(named("valkey-cli", Version::Redis8), Version::Valkey92);
        assert_eq!(named("PING", Version::Redis8), Version::Redis8);
    }
}
