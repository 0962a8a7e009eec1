//! The commands that Redis 7.0 lacks, each with the change that adds it. Rules: DV-82, DV-90.

use rcsim_protocol::Change::{
    self, ClustersAreScanned, CommandLogs, DelifeqDeletes, DisksAreWaitedFor, FieldsAreSetWithExpiry,
    FieldsAreTaken, FieldsExpire, HotKeysAreTracked, KeysAreSetWithExpiry, StreamsHaveDeletePolicies,
    StreamsHaveProducers, TargetsFetchSlots, ValuesHaveDigests,
};

use crate::command_table::key_places::{COUNTED_PAIRS, KeyPlaces, one};
use crate::command_table::{Declaration, container, data, server, session, subcommands};
use crate::commands::scan;
use crate::data::Data;

const READ: KeyPlaces = one("RO access");
const UPDATE: KeyPlaces = one("RW update");

/// In the order of their names.
#[rustfmt::skip]
pub(super) const LATER_COMMANDS: &[(Change, Declaration)] = &[
    (
        ClustersAreScanned,
        server("clusterscan", -2, "readonly @keyspace", scan::clusterscan_command)
            .keys(one("not_key"))
            .tips("nondeterministic_output request_policy:special response_policy:special"),
    ),
    (CommandLogs, container("commandlog", subcommands::COMMANDLOG)),
    (ValuesHaveDigests, data("delex", -2, "write fast @string", one("RW delete variable_flags"), Data::delex_command)),
    (DelifeqDeletes, data("delifeq", 3, "write fast @string", one("RM delete"), Data::delifeq_command)),
    (ValuesHaveDigests, data("digest", 2, "readonly fast @string", READ, Data::digest_command)),
    (FieldsExpire, data("hexpire", -6, "write fast @hash", UPDATE, Data::hexpire_command)),
    (FieldsExpire, data("hexpireat", -6, "write fast @hash", UPDATE, Data::hexpireat_command)),
    (FieldsExpire, data("hexpiretime", -5, "readonly fast @hash", READ, Data::hexpiretime_command)),
    (FieldsAreTaken, data("hgetdel", -5, "write fast @hash", one("RW access delete"), Data::hgetdel_command)),
    (FieldsAreSetWithExpiry, data("hgetex", -5, "write fast @hash", one("RW access update"), Data::hgetex_command)),
    (HotKeysAreTracked, container("hotkeys", subcommands::HOTKEYS)),
    (FieldsExpire, data("hpersist", -5, "write fast @hash", UPDATE, Data::hpersist_command)),
    (FieldsExpire, data("hpexpire", -6, "write fast @hash", UPDATE, Data::hpexpire_command)),
    (FieldsExpire, data("hpexpireat", -6, "write fast @hash", UPDATE, Data::hpexpireat_command)),
    (FieldsExpire, data("hpexpiretime", -5, "readonly fast @hash", READ, Data::hpexpiretime_command)),
    (FieldsExpire, data("hpttl", -5, "readonly fast @hash", READ, Data::hpttl_command)),
    (FieldsAreSetWithExpiry, data("hsetex", -6, "write denyoom fast @hash", UPDATE, Data::hsetex_command)),
    (FieldsExpire, data("httl", -5, "readonly fast @hash", READ, Data::httl_command)),
    (
        KeysAreSetWithExpiry,
        data("msetex", -4, "write denyoom movablekeys @string", COUNTED_PAIRS, Data::msetex_command)
            .tips("request_policy:multi_shard response_policy:all_succeeded"),
    ),
    (
        TargetsFetchSlots,
        server("trimslots", -5, "write @keyspace @dangerous", |node, command, _| {
            let cluster = &node.cluster;
            node.data.trimslots_command(command, |slot| cluster.am_master() && !cluster.looks_empty(slot))
        }),
    ),
    (
        DisksAreWaitedFor,
        session("waitaof", 4, "blocking @connection", |node, client, command, cx| {
            node.server.waitaof_command(client, command, &mut node.data, cx)
        })
        .tips("request_policy:all_shards response_policy:agg_min"),
    ),
    (
        StreamsHaveDeletePolicies,
        data("xackdel", -6, "write fast @stream", one("RW update delete"), Data::xackdel_command),
    ),
    (StreamsHaveProducers, data("xcfgset", -2, "write fast @stream", UPDATE, Data::xcfgset_command)),
    (StreamsHaveDeletePolicies, data("xdelex", -5, "write fast @stream", one("RW delete"), Data::xdelex_command)),
    (StreamsHaveProducers, data("xidmprecord", 5, "write denyoom fast @stream", UPDATE, Data::xidmprecord_command)),
];
