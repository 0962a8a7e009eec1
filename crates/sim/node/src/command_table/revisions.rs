//! The changes that later versions make to the arity, flags, tips or key specifications of existing commands.
//!
//! Rules: DV-90. A test compares the resulting tables with COMMAND of the real servers.

use rcsim_protocol::{Change, Version};

use crate::command_table::Declaration;
use crate::command_table::flags::Flags;
use crate::command_table::key_places::{KeyPlaces, one, result_and_all};
use Revision::{AddFlags, Arity, Keys, RemoveFlags, Tips};

/// One change to a row of the command table.
#[derive(Clone, Copy)]
enum Revision {
    Arity(i32),
    AddFlags(Flags),
    RemoveFlags(Flags),
    Tips(&'static str),
    Keys(KeyPlaces),
}

/// Each revision with the change that makes it and the names of its commands. Later rows are applied later.
#[rustfmt::skip]
const REVISIONS: &[(Change, &str, Revision)] = &[
    (Change::RanksHaveScores, "zrank zrevrank", Arity(-3)),
    (Change::ScriptsMayWait, "blmove blpop brpop brpoplpush bzpopmax bzpopmin wait", RemoveFlags(Flags::NO_SCRIPT)),
    (Change::WaitsAreFlaggedBlocking, "wait waitaof", AddFlags(Flags::BLOCKING)),
    (Change::WaitsAreFlaggedBlocking, "waitaof", RemoveFlags(Flags::NO_SCRIPT)),
    (Change::CommandInfoIsRevised, "command|getkeys command|getkeysandflags", Arity(-3)),
    (Change::CommandInfoIsRevised, "cluster|shards cluster|slots", AddFlags(Flags::LOADING)),
    (Change::SinterstoreOverwrites, "sinterstore", Keys(result_and_all(1, "OW update"))),
    (Change::CommandInfoIsRevised, "msetnx", Tips("")),
    (Change::CommandInfoIsRevised, "latency|reset", Tips("request_policy:all_nodes response_policy:agg_sum")),
    (
        Change::CommandInfoIsRevised,
        "scan",
        Tips("nondeterministic_output request_policy:special response_policy:special"),
    ),
    (
        Change::CommandInfoIsRevised,
        "randomkey",
        Tips("request_policy:all_shards response_policy:special nondeterministic_output"),
    ),
    (
        Change::CommandInfoIsRevised,
        "acl|deluser acl|save acl|setuser client|setinfo client|setname config|resetstat config|rewrite",
        Tips("request_policy:all_nodes response_policy:all_succeeded"),
    ),
    (Change::FieldExpiryNeedsMemory, "hexpire hexpireat hpexpire hpexpireat", AddFlags(Flags::DENY_OOM)),
    (Change::FieldTtlsAreNondeterministic, "hpttl httl", Tips("nondeterministic_output")),
    (Change::OwnFieldTtlSyntax, "hgetex", Keys(one("RW access"))),
    (Change::OwnFieldTtlSyntax, "hsetex", Keys(one("RW insert"))),
    (Change::NestedMultiAborts, "multi watch", AddFlags(Flags::NO_MULTI)),
    (
        Change::LoadingNodesShowCluster,
        "cluster|info cluster|myid cluster|myshardid cluster|nodes memory|malloc-stats memory|purge",
        AddFlags(Flags::LOADING),
    ),
    (
        Change::LoadingNodesShowTable,
        "cluster|count-failure-reports cluster|info cluster|keyslot cluster|links cluster|myid cluster|myshardid \
         cluster|nodes cluster|replicas cluster|slaves",
        AddFlags(Flags::LOADING),
    ),
    (Change::CommandLogs, "exec", RemoveFlags(Flags::of("skip_slowlog"))),
    (Change::CommandLogs, "exec", AddFlags(Flags::of("skip_commandlog"))),
    (Change::StaleNodesServeScripts, "script|exists script|flush script|show", AddFlags(Flags::STALE)),
    (Change::ClientReplyAbortsMulti, "client|reply", AddFlags(Flags::NO_MULTI)),
    (Change::ScriptEnginesAreModules, "script|debug", Arity(-3)),
    (
        Change::BusyNodesGreetClients,
        "client|caching client|capa client|getname client|getredir client|id client|no-evict client|no-touch \
         client|reply client|setinfo client|setname select",
        AddFlags(Flags::ALLOW_BUSY),
    ),
];

/// Applies the revisions of a version to a row.
pub(super) fn revise(mut row: Declaration, version: Version) -> Declaration {
    for (change, names, revision) in REVISIONS {
        if version.has(*change) && names.split(' ').any(|name| name == row.name) {
            match *revision {
                Arity(arity) => row.arity = arity,
                AddFlags(flags) => row.flags = row.flags.and(flags),
                RemoveFlags(flags) => row.flags = row.flags.without(flags),
                Tips(tips) => row.tips = tips,
                Keys(keys) => row.keys = keys,
            }
        }
    }
    row
}
