//! The commands that Redis 7.0 lacks, each with the change that adds it. Rules: DV-82, DV-90.

use rcsim_protocol::Change::{
    self, ClustersAreScanned, CommandLogs, DelifeqDeletes, DisksAreWaitedFor, FieldsAreSetWithExpiry,
    FieldsAreTaken, FieldsExpire, HotKeysAreTracked, KeysAreSetWithExpiry, StreamsHaveDeletePolicies,
    StreamsHaveProducers, TargetsFetchSlots, ValuesHaveDigests,
};

use crate::command_table::key_places::{COUNTED_PAIRS, KeyPlaces, one};
use crate::command_table::{Declaration, container, data, server, session, subcommands};
use crate::commands::scan::clusterscan_command;
use crate::data::commands::{
    comparisons, field_commands, stream_deletions, stream_producers, strings, trim_slots,
};

const READ: KeyPlaces = one("RO access");
const UPDATE: KeyPlaces = one("RW update");

/// The commands that later versions add, in the order of their names.
#[rustfmt::skip]
pub(super) const LATER_COMMANDS: &[(Change, Declaration)] = &[
    (
        ClustersAreScanned,
        server("clusterscan", -2, "readonly @keyspace", clusterscan_command)
            .keys(one("not_key"))
            .tips("nondeterministic_output request_policy:special response_policy:special"),
    ),
    (CommandLogs, container("commandlog", subcommands::COMMANDLOG)),
    (ValuesHaveDigests, data("delex", -2, "write fast @string", one("RW delete variable_flags"), comparisons::delex)),
    (DelifeqDeletes, data("delifeq", 3, "write fast @string", one("RM delete"), comparisons::delifeq)),
    (ValuesHaveDigests, data("digest", 2, "readonly fast @string", READ, comparisons::digest_command)),
    (FieldsExpire, data("hexpire", -6, "write fast @hash", UPDATE, field_commands::hexpire)),
    (FieldsExpire, data("hexpireat", -6, "write fast @hash", UPDATE, field_commands::hexpireat)),
    (FieldsExpire, data("hexpiretime", -5, "readonly fast @hash", READ, field_commands::hexpiretime)),
    (FieldsAreTaken, data("hgetdel", -5, "write fast @hash", one("RW access delete"), field_commands::hgetdel)),
    (FieldsAreSetWithExpiry, data("hgetex", -5, "write fast @hash", one("RW access update"), field_commands::hgetex)),
    (HotKeysAreTracked, container("hotkeys", subcommands::HOTKEYS)),
    (FieldsExpire, data("hpersist", -5, "write fast @hash", UPDATE, field_commands::hpersist)),
    (FieldsExpire, data("hpexpire", -6, "write fast @hash", UPDATE, field_commands::hpexpire)),
    (FieldsExpire, data("hpexpireat", -6, "write fast @hash", UPDATE, field_commands::hpexpireat)),
    (FieldsExpire, data("hpexpiretime", -5, "readonly fast @hash", READ, field_commands::hpexpiretime)),
    (FieldsExpire, data("hpttl", -5, "readonly fast @hash", READ, field_commands::hpttl)),
    (FieldsAreSetWithExpiry, data("hsetex", -6, "write denyoom fast @hash", UPDATE, field_commands::hsetex)),
    (FieldsExpire, data("httl", -5, "readonly fast @hash", READ, field_commands::httl)),
    (
        KeysAreSetWithExpiry,
        data("msetex", -4, "write denyoom movablekeys @string", COUNTED_PAIRS, strings::msetex)
            .tips("request_policy:multi_shard response_policy:all_succeeded"),
    ),
    (
        TargetsFetchSlots,
        server("trimslots", -5, "write @keyspace @dangerous", |node, command, cx| {
            let cluster = &node.cluster;
            trim_slots::trimslots(&mut node.data.keys(cx.clock), command, |slot| cluster.am_master() && !cluster.looks_empty(slot))
        }),
    ),
    (
        DisksAreWaitedFor,
        session("waitaof", 4, "noscript @connection", |node, client, command, cx| {
            node.server.waitaof_command(client, command, &mut node.data, cx)
        })
        .tips("request_policy:all_shards response_policy:agg_min"),
    ),
    (
        StreamsHaveDeletePolicies,
        data("xackdel", -6, "write fast @stream", one("RW update delete"), stream_deletions::xackdel),
    ),
    (StreamsHaveProducers, data("xcfgset", -2, "write fast @stream", UPDATE, stream_producers::xcfgset)),
    (StreamsHaveDeletePolicies, data("xdelex", -5, "write fast @stream", one("RW delete"), stream_deletions::xdelex)),
    (StreamsHaveProducers, data("xidmprecord", 5, "write denyoom fast @stream", UPDATE, stream_producers::xidmprecord)),
];
