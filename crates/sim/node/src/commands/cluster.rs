//! CLUSTER: the rows of its subcommands, and the handlers that need more than the cluster protocol.
//!
//! Rules: CM-25, DV-23, DV-61. The other handlers are in `cluster/commands`.

use rcsim_observe::reason::ExitCause;
use rcsim_protocol::{Change, Command, Reply};

use crate::command_table::key_places::NONE;
use crate::command_table::{Declaration, data, server, session};
use crate::context::Context;
use crate::data::Data;
use crate::data::commands::keys;
use crate::data::disk::DiskJob;
use crate::input::ConnectionId;
use crate::node::Node;
use crate::text::arguments::ReplyResult;

/// The subcommands of CLUSTER.
pub(crate) const SUBCOMMANDS: &[Declaration] = &[
    server("cluster|addslots", -3, "admin stale no_async_loading", run),
    server("cluster|addslotsrange", -4, "admin stale no_async_loading", run),
    server("cluster|bumpepoch", 2, "admin stale no_async_loading", run).tips("nondeterministic_output"),
    server("cluster|count-failure-reports", 3, "admin stale", run).tips("nondeterministic_output"),
    server("cluster|countkeysinslot", 3, "stale", run),
    server("cluster|delslots", -3, "admin stale no_async_loading", run),
    server("cluster|delslotsrange", -4, "admin stale no_async_loading", run),
    server("cluster|failover", -2, "admin stale no_async_loading", run),
    server("cluster|flushslots", 2, "admin stale no_async_loading", run),
    server("cluster|forget", 3, "admin stale no_async_loading", run),
    server("cluster|getkeysinslot", 4, "stale", run).tips("nondeterministic_output"),
    server("cluster|help", 2, "loading stale", run),
    server("cluster|info", 2, "stale", run).tips("nondeterministic_output"),
    server("cluster|keyslot", 3, "stale", run),
    server("cluster|links", 2, "stale", run).tips("nondeterministic_output"),
    server("cluster|meet", -4, "admin stale no_async_loading", run),
    server("cluster|myid", 2, "stale", run),
    server("cluster|nodes", 2, "stale", run).tips("nondeterministic_output"),
    server("cluster|replicas", 3, "admin stale", run).tips("nondeterministic_output"),
    server("cluster|replicate", 3, "admin stale no_async_loading", run),
    server("cluster|reset", -2, "admin noscript stale", run),
    session("cluster|saveconfig", 2, "admin stale no_async_loading", saveconfig),
    server("cluster|set-config-epoch", 3, "admin stale no_async_loading", run),
    session("cluster|setslot", -4, "admin stale no_async_loading", setslot),
    server("cluster|shards", 2, "stale", run).tips("nondeterministic_output"),
    server("cluster|slaves", 3, "admin stale", run).tips("nondeterministic_output"),
    server("cluster|slots", 2, "stale", run).tips("nondeterministic_output"),
];

/// Subcommands that later versions have, each with the change that brought it.
pub(crate) const LATER: &[(Change, Declaration)] = &[
    (Change::ShardIds, server("cluster|myshardid", 2, "stale", run).tips("nondeterministic_output")),
    (Change::ReplicaCanLeave, server("cluster|replicate", -3, "admin stale no_async_loading", run)),
    (
        Change::SlotsAreCounted,
        server("cluster|slot-stats", -4, "loading stale", run)
            .tips("nondeterministic_output request_policy:all_shards"),
    ),
    (
        Change::SlotsAreFlushed,
        data("cluster|flushslot", -3, "write admin no_async_loading @keyspace", NONE, keys::flushslot),
    ),
    (
        Change::SlotsMoveWhole,
        server("cluster|migrateslots", -4, "admin stale no_async_loading", migrateslots),
    ),
    (
        Change::SlotsMoveWhole,
        server("cluster|cancelslotmigrations", 2, "admin stale no_async_loading", cancelslotmigrations),
    ),
    (
        Change::SlotsMoveWhole,
        server("cluster|getslotmigrations", 2, "admin stale no_async_loading", getslotmigrations),
    ),
    (
        Change::SlotsMoveWhole,
        session("cluster|syncslots", -3, "admin stale no_async_loading may_replicate", syncslots),
    ),
    (Change::TargetsFetchSlots, server("cluster|migration", -4, "admin stale no_async_loading", migration)),
    (
        Change::TargetsFetchSlots,
        session("cluster|syncslots", -3, "admin stale no_async_loading", syncslots)
            .tips("nondeterministic_output"),
    ),
];

/// Hands a subcommand to the cluster protocol.
fn run(node: &mut Node, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
    node.with_cluster(|cluster, host| cluster.run_command(command, host, cx))
}

/// CLUSTER SAVECONFIG: blocks the process until nodes.conf is written. The answer of the disk decides the reply (CM-25).
fn saveconfig(
    node: &mut Node,
    connection: ConnectionId,
    command: &Command,
    cx: &mut Context<'_>,
) -> Option<Reply> {
    if node.server.is_in_exec_or_script() {
        return Some(run(node, command, cx).unwrap_or_else(|error| error));
    }
    let steps = node.cluster.begin_save(true, cx);
    node.data.send_blocking_disk_request(DiskJob::ConfigOnRequest, steps, cx);
    node.server.wait_for_file(connection);
    None
}

fn migrateslots(node: &mut Node, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
    let (migrations, parts) = &mut node.split_migrations();
    migrations.cluster_migrateslots(command, parts, cx)
}

fn cancelslotmigrations(node: &mut Node, _: &Command, cx: &mut Context<'_>) -> ReplyResult {
    let (migrations, parts) = &mut node.split_migrations();
    migrations.cluster_cancelslotmigrations(parts, cx)
}

fn getslotmigrations(node: &mut Node, _: &Command, cx: &mut Context<'_>) -> ReplyResult {
    node.migrations.cluster_getslotmigrations(&node.cluster, cx)
}

fn migration(node: &mut Node, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
    let (migrations, parts) = &mut node.split_migrations();
    migrations.cluster_migration(command, parts, cx)
}

fn syncslots(
    node: &mut Node,
    connection: ConnectionId,
    command: &Command,
    cx: &mut Context<'_>,
) -> Option<Reply> {
    let starts_import = command.is(2, "establish") && node.has(Change::SlotsMoveWhole);
    let hidden_before = starts_import.then(|| node.data.total_keys_being_imported());
    let (migrations, parts) = &mut node.split_migrations();
    let reply = migrations.cluster_syncslots(connection, command, parts, cx);
    if hidden_before.is_some_and(|before| node.data.total_keys_being_imported() > before) {
        // The real server asserts that the slots of a new import are empty (DV-59).
        node.exit(ExitCause::ImportIntoUsedSlot, cx);
        return None;
    }
    reply
}

/// Runs CLUSTER SETSLOT. Returns `None` if the replicas get the command first: it runs again when they have
/// acknowledged it (DV-23).
fn setslot(
    node: &mut Node,
    connection: ConnectionId,
    command: &Command,
    cx: &mut Context<'_>,
) -> Option<Reply> {
    if node.cluster.am_master()
        && let Some(refusal) = node.migrations.refuse_setslot(command)
    {
        return Some(refusal);
    }
    let checked = match node.cluster.check_setslot(command, &node.data, cx) {
        Ok(checked) => checked,
        Err(error) => return Some(error),
    };
    let replicas = node.data.replication().count_replicas_from_version(Data::SETSLOT_ON_REPLICAS);
    if !node.has(Change::SetslotReplicatesFirst)
        || replicas == 0
        || node.server.take_replicated_flag(connection)
    {
        node.with_cluster(|cluster, host| cluster.apply_setslot(checked, host, cx));
        return Some(Reply::ok());
    }
    if node.server.is_in_exec_or_script() && node.has(Change::SetslotRunsInTransactions) {
        node.data.replicate_command(command.clone());
        node.with_cluster(|cluster, host| cluster.apply_setslot(checked, host, cx));
        return Some(Reply::ok());
    }
    if node.server.is_in_exec_or_script() {
        // A transaction cannot wait: the real server fails an assertion.
        node.exit(ExitCause::WaitInTransaction, cx);
    } else {
        node.server.run_when_replicated(
            connection,
            command,
            replicas,
            checked.replica_deadline_ms,
            &mut node.data,
        );
    }
    None
}
