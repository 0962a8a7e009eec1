//! The commands, each declared once. Names, flags and key places are those of 7.0.15; subcommands have tables of their
//! own, most of them in `subcommands`. Rules: CM-1, RD-2, RD-12.

use rcsim_protocol::Reply;

use crate::command_table::key_places::{
    MIGRATED, NONE, SORTED, SORTED_ONLY, all, all_but_last, both, counted, one, one_and_store, one_at, pairs,
    result_and_all, result_and_counted, source_and_destination, streams, two,
};
use crate::command_table::{
    Declaration, container, data, not_simulated, server, session, subcommands, waiting,
};
use crate::commands::replication::replication_command;
use crate::commands::{cluster, debug, dispatch, publish, scripts, shutdown};
use crate::data::Data;
use crate::data::commands::stream_reads::parse_block_deadline;
use crate::data::commands::{hyperloglogs, object, stream_groups, stream_info};
use crate::server::clients::SubscriptionKind;
use crate::server::commands::connection::time_reply;
use crate::server::commands::info::InfoSources;
use crate::server::commands::key_waits::{deadline_from_first_argument, deadline_from_last_argument};
use crate::text::arguments::word;

/// The errors of commands that only a standalone server accepts (RD-20).
const NO_REPLICAOF: &str = "REPLICAOF not allowed in cluster mode.";
const NO_FAILOVER: &str = "FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.";

/// All commands, in the order of their names.
pub(super) const COMMANDS: &[Declaration] = &[
    container("acl", subcommands::ACL),
    data("append", 3, "write denyoom fast @string", one("RW insert"), Data::append_command),
    session("asking", 1, "fast @connection", |node, client, _, _| node.server.asking_command(client)),
    session(
        "auth",
        -2,
        "noscript loading stale fast no_auth allow_busy @connection",
        |node, client, command, cx| node.server.auth_command(client, command, &node.data, &node.cluster, cx),
    ),
    server("bgrewriteaof", 1, "admin noscript no_async_loading", |node, _, cx| {
        node.data.bgrewriteaof_command(node.server.is_in_exec_or_script(), cx)
    }),
    server("bgsave", -1, "admin noscript no_async_loading", |node, command, cx| {
        let inside_exec = node.server.is_in_exec_or_script();
        let (data, host) = &mut node.split_data();
        data.bgsave_command(command, inside_exec, host, cx)
    }),
    data("bitcount", -2, "readonly @bitmap", one("RO access"), Data::bitcount_command),
    data(
        "bitfield",
        -2,
        "write denyoom @bitmap",
        one("RW access update variable_flags"),
        Data::bitfield_command,
    ),
    data("bitfield_ro", -2, "readonly fast @bitmap", one("RO access"), Data::bitfield_ro_command),
    data("bitop", -4, "write denyoom @bitmap", result_and_all(2, "OW update"), Data::bitop_command),
    data("bitpos", -3, "readonly @bitmap", one("RO access"), Data::bitpos_command),
    waiting(
        "blmove",
        6,
        "write denyoom noscript blocking @list",
        source_and_destination(),
        Data::blmove_command,
        deadline_from_last_argument,
    ),
    waiting(
        "blmpop",
        -5,
        "write blocking movablekeys @list",
        counted(2, "RW access delete"),
        Data::blmpop_command,
        deadline_from_first_argument,
    ),
    waiting(
        "blpop",
        -3,
        "write noscript blocking @list",
        all_but_last("RW access delete"),
        Data::blpop_command,
        deadline_from_last_argument,
    ),
    waiting(
        "brpop",
        -3,
        "write noscript blocking @list",
        all_but_last("RW access delete"),
        Data::brpop_command,
        deadline_from_last_argument,
    ),
    waiting(
        "brpoplpush",
        4,
        "write denyoom noscript blocking @list",
        source_and_destination(),
        Data::brpoplpush_command,
        deadline_from_last_argument,
    ),
    waiting(
        "bzmpop",
        -5,
        "write blocking movablekeys @sortedset",
        counted(2, "RW access delete"),
        Data::bzmpop_command,
        deadline_from_first_argument,
    ),
    waiting(
        "bzpopmax",
        -3,
        "write noscript blocking fast @sortedset",
        all_but_last("RW access delete"),
        Data::bzpopmax_command,
        deadline_from_last_argument,
    ),
    waiting(
        "bzpopmin",
        -3,
        "write noscript blocking fast @sortedset",
        all_but_last("RW access delete"),
        Data::bzpopmin_command,
        deadline_from_last_argument,
    ),
    container("client", subcommands::CLIENT),
    container("cluster", cluster::SUBCOMMANDS),
    server("command", -1, "loading stale @connection", |node, _, _| node.server.command_command())
        .tips("nondeterministic_output_order")
        .subcommands(subcommands::COMMAND),
    container("config", subcommands::CONFIG),
    data("copy", -3, "write denyoom @keyspace", two("RO access", "OW update"), Data::copy_command),
    data("dbsize", 1, "readonly fast @keyspace", NONE, Data::dbsize_command)
        .tips("request_policy:all_shards response_policy:agg_sum"),
    server("debug", -2, "admin noscript loading stale", debug::debug_command),
    data("decr", 2, "write denyoom fast @string", one("RW access update"), Data::decr_command),
    data("decrby", 3, "write denyoom fast @string", one("RW access update"), Data::decrby_command),
    data("del", -2, "write @keyspace", all("RM delete"), Data::del_command)
        .tips("request_policy:multi_shard response_policy:agg_sum"),
    session("discard", 1, "noscript loading stale fast allow_busy @transaction", |node, client, _, _| {
        node.server.discard_command(client, &mut node.data)
    }),
    data("dump", 2, "readonly @keyspace", one("RO access"), Data::dump_command)
        .tips("nondeterministic_output"),
    server("echo", 2, "loading stale fast @connection", |_, command, _| Ok(Reply::bulk(word(command, 1)))),
    session(
        "eval",
        -3,
        "may_replicate noscript stale skip_monitor no_mandatory_keys movablekeys @scripting",
        scripts::eval_command,
    )
    .keys(counted(2, "RW access update")),
    session(
        "eval_ro",
        -3,
        "readonly noscript stale skip_monitor no_mandatory_keys movablekeys @scripting",
        scripts::eval_command,
    )
    .keys(counted(2, "RO access")),
    session(
        "evalsha",
        -3,
        "may_replicate noscript stale skip_monitor no_mandatory_keys movablekeys @scripting",
        scripts::eval_command,
    )
    .keys(counted(2, "RW access update")),
    session(
        "evalsha_ro",
        -3,
        "readonly noscript stale skip_monitor no_mandatory_keys movablekeys @scripting",
        scripts::eval_command,
    )
    .keys(counted(2, "RO access")),
    session("exec", 1, "noscript loading stale skip_slowlog @transaction", dispatch::exec_command),
    data("exists", -2, "readonly fast @keyspace", all("RO"), Data::exists_command)
        .tips("request_policy:multi_shard response_policy:agg_sum"),
    data("expire", -3, "write fast @keyspace", one("RW update"), Data::expire_command),
    data("expireat", -3, "write fast @keyspace", one("RW update"), Data::expireat_command),
    data("expiretime", 2, "readonly fast @keyspace", one("RO access"), Data::expiretime_command),
    server("failover", -1, "admin noscript stale", |_, _, _| Err(Reply::err(NO_FAILOVER))),
    session(
        "fcall",
        -3,
        "may_replicate noscript stale skip_monitor no_mandatory_keys movablekeys @scripting",
        scripts::fcall_command,
    )
    .keys(counted(2, "RW access update")),
    session(
        "fcall_ro",
        -3,
        "readonly noscript stale skip_monitor no_mandatory_keys movablekeys @scripting",
        scripts::fcall_command,
    )
    .keys(counted(2, "RO access")),
    data("flushall", -1, "write @keyspace @dangerous", NONE, Data::flushall_command)
        .tips("request_policy:all_shards response_policy:all_succeeded"),
    data("flushdb", -1, "write @keyspace @dangerous", NONE, Data::flushdb_command)
        .tips("request_policy:all_shards response_policy:all_succeeded"),
    container("function", subcommands::FUNCTION),
    data("geoadd", -5, "write denyoom @geo", one("RW update"), Data::geoadd_command),
    data("geodist", -4, "readonly @geo", one("RO access"), Data::geodist_command),
    data("geohash", -2, "readonly @geo", one("RO access"), Data::geohash_command),
    data("geopos", -2, "readonly @geo", one("RO access"), Data::geopos_command),
    data("georadius", -6, "write denyoom movablekeys @geo", one_and_store(6), Data::georadius_command),
    data("georadius_ro", -6, "readonly @geo", one("RO access"), Data::georadius_ro_command),
    data(
        "georadiusbymember",
        -5,
        "write denyoom movablekeys @geo",
        one_and_store(5),
        Data::georadiusbymember_command,
    ),
    data("georadiusbymember_ro", -5, "readonly @geo", one("RO access"), Data::georadiusbymember_ro_command),
    data("geosearch", -7, "readonly @geo", one("RO access"), Data::geosearch_command),
    data(
        "geosearchstore",
        -8,
        "write denyoom @geo",
        two("OW update", "RO access"),
        Data::geosearchstore_command,
    ),
    data("get", 2, "readonly fast @string", one("RO access"), Data::get_command),
    data("getbit", 3, "readonly fast @bitmap", one("RO access"), Data::getbit_command),
    data("getdel", 2, "write fast @string", one("RW access delete"), Data::getdel_command),
    data("getex", -2, "write fast @string", one("RW access update"), Data::getex_command),
    data("getrange", 4, "readonly @string", one("RO access"), Data::getrange_command),
    data("getset", 3, "write denyoom fast @string", one("RW access update"), Data::getset_command),
    data("hdel", -3, "write fast @hash", one("RW delete"), Data::hdel_command),
    session(
        "hello",
        -1,
        "noscript loading stale fast no_auth allow_busy @connection",
        |node, client, command, cx| node.server.hello_command(client, command, &node.data, &node.cluster, cx),
    ),
    data("hexists", 3, "readonly fast @hash", one("RO"), Data::hexists_command),
    data("hget", 3, "readonly fast @hash", one("RO access"), Data::hget_command),
    data("hgetall", 2, "readonly @hash", one("RO access"), Data::hgetall_command)
        .tips("nondeterministic_output_order"),
    data("hincrby", 4, "write denyoom fast @hash", one("RW access update"), Data::hincrby_command),
    data("hincrbyfloat", 4, "write denyoom fast @hash", one("RW access update"), Data::hincrbyfloat_command),
    data("hkeys", 2, "readonly @hash", one("RO access"), Data::hkeys_command)
        .tips("nondeterministic_output_order"),
    data("hlen", 2, "readonly fast @hash", one("RO"), Data::hlen_command),
    data("hmget", -3, "readonly fast @hash", one("RO access"), Data::hmget_command),
    data("hmset", -4, "write denyoom fast @hash", one("RW update"), Data::hmset_command),
    data("hrandfield", -2, "readonly @hash chance", one("RO access"), Data::hrandfield_command)
        .tips("nondeterministic_output"),
    data("hscan", -3, "readonly @hash", one("RO access"), Data::hscan_command)
        .tips("nondeterministic_output"),
    data("hset", -4, "write denyoom fast @hash", one("RW update"), Data::hset_command),
    data("hsetnx", 4, "write denyoom fast @hash", one("RW insert"), Data::hsetnx_command),
    data("hstrlen", 3, "readonly fast @hash", one("RO"), Data::hstrlen_command),
    data("hvals", 2, "readonly @hash", one("RO access"), Data::hvals_command)
        .tips("nondeterministic_output_order"),
    data("incr", 2, "write denyoom fast @string", one("RW access update"), Data::incr_command),
    data("incrby", 3, "write denyoom fast @string", one("RW access update"), Data::incrby_command),
    data("incrbyfloat", 3, "write denyoom fast @string", one("RW access update"), Data::incrbyfloat_command),
    server("info", -1, "loading stale @dangerous", |node, command, _| {
        let sources = InfoSources {
            data: &node.data,
            cluster: &node.cluster,
            started_ms: node.started_ms,
            hz: node.timer.hz(),
        };
        Ok(node.server.info_command(command, &sources))
    })
    .tips("nondeterministic_output request_policy:all_shards response_policy:special"),
    data("keys", 2, "readonly @keyspace @dangerous", NONE, Data::keys_command)
        .tips("request_policy:all_shards nondeterministic_output_order"),
    server("lastsave", 1, "loading stale fast @admin @dangerous", |node, _, _| {
        Ok(Reply::Integer(node.data.last_save_unix_s()))
    })
    .tips("nondeterministic_output"),
    container("latency", subcommands::LATENCY),
    data("lcs", -3, "readonly @string", both("RO access"), Data::lcs_command),
    data("lindex", 3, "readonly @list", one("RO access"), Data::lindex_command),
    data("linsert", 5, "write denyoom @list", one("RW insert"), Data::linsert_command),
    data("llen", 2, "readonly fast @list", one("RO"), Data::llen_command),
    data("lmove", 5, "write denyoom @list", source_and_destination(), Data::lmove_command),
    data("lmpop", -4, "write movablekeys @list", counted(1, "RW access delete"), Data::lmpop_command),
    server("lolwut", -1, "readonly fast", |node, command, _| node.server.lolwut_command(command)),
    data("lpop", -2, "write fast @list", one("RW access delete"), Data::lpop_command),
    data("lpos", -3, "readonly @list", one("RO access"), Data::lpos_command),
    data("lpush", -3, "write denyoom fast @list", one("RW insert"), Data::lpush_command),
    data("lpushx", -3, "write denyoom fast @list", one("RW insert"), Data::lpushx_command),
    data("lrange", 4, "readonly @list", one("RO access"), Data::lrange_command),
    data("lrem", 4, "write @list", one("RW delete"), Data::lrem_command),
    data("lset", 4, "write denyoom @list", one("RW update"), Data::lset_command),
    data("ltrim", 4, "write @list", one("RW delete"), Data::ltrim_command),
    container("memory", subcommands::MEMORY),
    data("mget", -2, "readonly fast @string", all("RO access"), Data::mget_command)
        .tips("request_policy:multi_shard"),
    session("migrate", -6, "write movablekeys @keyspace @dangerous", |node, client, command, cx| {
        node.server.migrate_command(client, command, &mut node.data, cx)
    })
    .keys(MIGRATED)
    .tips("nondeterministic_output"),
    container("module", subcommands::MODULE),
    session("monitor", 1, "admin noscript loading stale", |node, client, _, _| {
        node.server.monitor_command(client)
    }),
    data("move", 3, "write fast @keyspace", one("RW access update"), Data::move_command),
    data("mset", -3, "write denyoom @string", pairs("OW update"), Data::mset_command)
        .tips("request_policy:multi_shard response_policy:all_succeeded"),
    data("msetnx", -3, "write denyoom @string", pairs("OW insert"), Data::msetnx_command)
        .tips("request_policy:multi_shard response_policy:agg_min"),
    session("multi", 1, "noscript loading stale fast allow_busy @transaction", |node, client, _, _| {
        node.server.multi_command(client)
    }),
    container("object", object::SUBCOMMANDS),
    data("persist", 2, "write fast @keyspace", one("RW update"), Data::persist_command),
    data("pexpire", -3, "write fast @keyspace", one("RW update"), Data::pexpire_command),
    data("pexpireat", -3, "write fast @keyspace", one("RW update"), Data::pexpireat_command),
    data("pexpiretime", 2, "readonly fast @keyspace", one("RO access"), Data::pexpiretime_command),
    data("pfadd", -2, "write denyoom fast @hyperloglog", one("RW insert"), Data::pfadd_command),
    data("pfcount", -2, "readonly @hyperloglog may_replicate", all("RW access"), Data::pfcount_command),
    not_simulated("pfdebug", 3, "write denyoom admin @hyperloglog").keys(one_at(2, "RW access")),
    data(
        "pfmerge",
        -2,
        "write denyoom @hyperloglog",
        result_and_all(1, "RW access insert"),
        Data::pfmerge_command,
    ),
    server("pfselftest", 1, "admin @hyperloglog", |_, _, _| hyperloglogs::self_test()),
    session("ping", -1, "fast @connection", |node, client, command, _| {
        node.server.ping_command(client, command)
    })
    .tips("request_policy:all_shards response_policy:all_succeeded"),
    data("psetex", 4, "write denyoom @string", one("OW update"), Data::psetex_command),
    session("psubscribe", -2, "pubsub noscript loading stale", |node, client, command, cx| {
        node.with_server(|server, parts| {
            server.subscribe(client, SubscriptionKind::Pattern, command, parts, cx)
        })
    }),
    session("psync", -3, "admin noscript no_async_loading no_multi", replication_command),
    data("pttl", 2, "readonly fast @keyspace", one("RO access"), Data::pttl_command)
        .tips("nondeterministic_output"),
    server("publish", 3, "pubsub loading stale fast may_replicate", publish::publish_command),
    container("pubsub", subcommands::PUBSUB),
    session("punsubscribe", -1, "pubsub noscript loading stale", |node, client, command, cx| {
        node.with_server(|server, parts| {
            server.unsubscribe(client, SubscriptionKind::Pattern, command, parts, cx)
        })
    }),
    session(
        "quit",
        -1,
        "noscript loading stale fast no_auth allow_busy @connection",
        |node, client, _, cx| node.with_server(|server, parts| server.quit_command(client, parts, cx)),
    ),
    server("randomkey", 1, "readonly @keyspace", |node, _, cx| node.data.randomkey_command(cx))
        .tips("request_policy:all_shards nondeterministic_output"),
    session("readonly", 1, "loading stale fast @connection", |node, client, _, _| {
        node.server.readonly_command(client)
    }),
    session("readwrite", 1, "loading stale fast @connection", |node, client, _, _| {
        node.server.readwrite_command(client)
    }),
    data("rename", 3, "write @keyspace", two("RW access delete", "OW update"), Data::rename_command),
    data("renamenx", 3, "write fast @keyspace", two("RW access delete", "OW insert"), Data::renamenx_command),
    session("replconf", -1, "admin noscript loading stale allow_busy", replication_command),
    server("replicaof", 3, "admin noscript stale no_async_loading", |_, _, _| Err(Reply::err(NO_REPLICAOF))),
    session(
        "reset",
        1,
        "noscript loading stale fast no_auth allow_busy @connection",
        |node, client, _, _| node.server.reset_command(client, &mut node.data),
    ),
    data("restore", -4, "write denyoom @keyspace @dangerous", one("OW update"), Data::restore_command),
    data(
        "restore-asking",
        -4,
        "write denyoom asking @keyspace @dangerous",
        one("OW update"),
        Data::restore_command,
    ),
    server("role", 1, "noscript loading stale fast @admin @dangerous", |node, _, _| Ok(node.data.role())),
    data("rpop", -2, "write fast @list", one("RW access delete"), Data::rpop_command),
    data("rpoplpush", 3, "write denyoom @list", source_and_destination(), Data::rpoplpush_command),
    data("rpush", -3, "write denyoom fast @list", one("RW insert"), Data::rpush_command),
    data("rpushx", -3, "write denyoom fast @list", one("RW insert"), Data::rpushx_command),
    data("sadd", -3, "write denyoom fast @set", one("RW insert"), Data::sadd_command),
    session("save", 1, "admin noscript no_async_loading no_multi", |node, client, _, cx| {
        let refusal = node.data.save(cx);
        if refusal.is_none() {
            node.server.wait_for_file(client);
        }
        refusal
    }),
    data("scan", -2, "readonly @keyspace", NONE, Data::scan_command)
        .tips("nondeterministic_output request_policy:special"),
    data("scard", 2, "readonly fast @set", one("RO"), Data::scard_command),
    container("script", subcommands::SCRIPT),
    data("sdiff", -2, "readonly @set", all("RO access"), Data::sdiff_command)
        .tips("nondeterministic_output_order"),
    data("sdiffstore", -3, "write denyoom @set", result_and_all(1, "OW update"), Data::sdiffstore_command),
    session("select", 2, "loading stale fast @connection", |node, connection, command, _| {
        node.server.select_command(connection, command, &node.data)
    }),
    data("set", -3, "write denyoom @string", one("RW access update variable_flags"), Data::set_command),
    data("setbit", 4, "write denyoom @bitmap", one("RW access update"), Data::setbit_command),
    data("setex", 4, "write denyoom @string", one("OW update"), Data::setex_command),
    data("setnx", 3, "write denyoom fast @string", one("OW insert"), Data::setnx_command),
    data("setrange", 4, "write denyoom @string", one("RW update"), Data::setrange_command),
    session("shutdown", -1, "admin noscript loading stale no_multi allow_busy", shutdown::shutdown_command),
    data("sinter", -2, "readonly @set", all("RO access"), Data::sinter_command)
        .tips("nondeterministic_output_order"),
    data("sintercard", -3, "readonly movablekeys @set", counted(1, "RO access"), Data::sintercard_command),
    data("sinterstore", -3, "write denyoom @set", result_and_all(1, "RW update"), Data::sinterstore_command),
    data("sismember", 3, "readonly fast @set", one("RO"), Data::sismember_command),
    server("slaveof", 3, "admin noscript stale no_async_loading", |_, _, _| Err(Reply::err(NO_REPLICAOF))),
    container("slowlog", subcommands::SLOWLOG),
    data("smembers", 2, "readonly @set", one("RO access"), Data::smembers_command)
        .tips("nondeterministic_output_order"),
    data("smismember", -3, "readonly fast @set", one("RO access"), Data::smismember_command),
    data("smove", 4, "write fast @set", source_and_destination(), Data::smove_command),
    data(
        "sort",
        -2,
        "write denyoom movablekeys key_patterns @set @sortedset @list @dangerous",
        SORTED,
        Data::sort_command,
    ),
    data(
        "sort_ro",
        -2,
        "readonly movablekeys key_patterns @set @sortedset @list @dangerous",
        SORTED_ONLY,
        Data::sort_ro_command,
    ),
    data("spop", -2, "write fast @set chance", one("RW access delete"), Data::spop_command)
        .tips("nondeterministic_output"),
    server("spublish", 3, "pubsub loading stale fast may_replicate", publish::spublish_command)
        .keys(one("not_key")),
    data("srandmember", -2, "readonly @set chance", one("RO access"), Data::srandmember_command)
        .tips("nondeterministic_output"),
    data("srem", -3, "write fast @set", one("RW delete"), Data::srem_command),
    data("sscan", -3, "readonly @set", one("RO access"), Data::sscan_command).tips("nondeterministic_output"),
    session("ssubscribe", -2, "pubsub noscript loading stale", |node, client, command, cx| {
        node.with_server(|server, parts| {
            server.subscribe(client, SubscriptionKind::Shard, command, parts, cx)
        })
    })
    .keys(all("not_key")),
    data("strlen", 2, "readonly fast @string", one("RO"), Data::strlen_command),
    session("subscribe", -2, "pubsub noscript loading stale", |node, client, command, cx| {
        node.with_server(|server, parts| {
            server.subscribe(client, SubscriptionKind::Channel, command, parts, cx)
        })
    }),
    data("substr", 4, "readonly @string", one("RO access"), Data::getrange_command),
    data("sunion", -2, "readonly @set", all("RO access"), Data::sunion_command)
        .tips("nondeterministic_output_order"),
    data("sunionstore", -3, "write denyoom @set", result_and_all(1, "OW update"), Data::sunionstore_command),
    session("sunsubscribe", -1, "pubsub noscript loading stale", |node, client, command, cx| {
        node.with_server(|server, parts| {
            server.unsubscribe(client, SubscriptionKind::Shard, command, parts, cx)
        })
    })
    .keys(all("not_key")),
    data("swapdb", 3, "write fast @keyspace @dangerous", NONE, Data::swapdb_command),
    session("sync", 1, "admin noscript no_async_loading no_multi", replication_command),
    server("time", 1, "loading stale fast", |node, _, cx| Ok(time_reply(node.clock().key_ms_or(cx.now_ms))))
        .tips("nondeterministic_output"),
    data("touch", -2, "readonly fast @keyspace", all("RO"), Data::touch_command)
        .tips("request_policy:multi_shard response_policy:agg_sum"),
    data("ttl", 2, "readonly fast @keyspace", one("RO access"), Data::ttl_command)
        .tips("nondeterministic_output"),
    data("type", 2, "readonly fast @keyspace", one("RO"), Data::type_command),
    data("unlink", -2, "write fast @keyspace", all("RM delete"), Data::unlink_command)
        .tips("request_policy:multi_shard response_policy:agg_sum"),
    session("unsubscribe", -1, "pubsub noscript loading stale", |node, client, command, cx| {
        node.with_server(|server, parts| {
            server.unsubscribe(client, SubscriptionKind::Channel, command, parts, cx)
        })
    }),
    session("unwatch", 1, "noscript loading stale fast allow_busy @transaction", |node, client, _, _| {
        node.server.unwatch_command(client, &mut node.data)
    }),
    session("wait", 3, "noscript @connection", |node, client, command, cx| {
        node.server.wait_command(client, command, &mut node.data, cx)
    })
    .tips("request_policy:all_shards response_policy:agg_min"),
    session(
        "watch",
        -2,
        "noscript loading stale fast allow_busy @transaction",
        |node, client, command, _| node.server.watch_command(client, command, &mut node.data),
    )
    .keys(all("RO")),
    data("xack", -4, "write fast @stream", one("RW update"), Data::xack_command),
    data("xadd", -5, "write denyoom fast @stream", one("RW update"), Data::xadd_command)
        .tips("nondeterministic_output"),
    data("xautoclaim", -6, "write fast @stream", one("RW delete"), Data::xautoclaim_command)
        .tips("nondeterministic_output"),
    data("xclaim", -6, "write fast @stream", one("RW update"), Data::xclaim_command)
        .tips("nondeterministic_output"),
    data("xdel", -3, "write fast @stream", one("RW delete"), Data::xdel_command),
    container("xgroup", stream_groups::SUBCOMMANDS),
    container("xinfo", stream_info::SUBCOMMANDS),
    data("xlen", 2, "readonly fast @stream", one("RO"), Data::xlen_command),
    data("xpending", -3, "readonly @stream", one("RO access"), Data::xpending_command)
        .tips("nondeterministic_output"),
    data("xrange", -4, "readonly @stream", one("RO access"), Data::xrange_command),
    waiting(
        "xread",
        -4,
        "readonly blocking movablekeys @stream",
        streams(1),
        Data::xread_command,
        parse_block_deadline,
    ),
    waiting(
        "xreadgroup",
        -7,
        "write blocking movablekeys @stream",
        streams(4),
        Data::xreadgroup_command,
        parse_block_deadline,
    ),
    data("xrevrange", -4, "readonly @stream", one("RO access"), Data::xrevrange_command),
    data("xsetid", -3, "write denyoom fast @stream", one("RW update"), Data::xsetid_command),
    data("xtrim", -4, "write @stream", one("RW delete"), Data::xtrim_command).tips("nondeterministic_output"),
    data("zadd", -4, "write denyoom fast @sortedset", one("RW update"), Data::zadd_command),
    data("zcard", 2, "readonly fast @sortedset", one("RO"), Data::zcard_command),
    data("zcount", 4, "readonly fast @sortedset", one("RO access"), Data::zcount_command),
    data("zdiff", -3, "readonly movablekeys @sortedset", counted(1, "RO access"), Data::zdiff_command),
    data(
        "zdiffstore",
        -4,
        "write denyoom movablekeys @sortedset",
        result_and_counted(),
        Data::zdiffstore_command,
    ),
    data("zincrby", 4, "write denyoom fast @sortedset", one("RW access update"), Data::zincrby_command),
    data("zinter", -3, "readonly movablekeys @sortedset", counted(1, "RO access"), Data::zinter_command),
    data(
        "zintercard",
        -3,
        "readonly movablekeys @sortedset",
        counted(1, "RO access"),
        Data::zintercard_command,
    ),
    data(
        "zinterstore",
        -4,
        "write denyoom movablekeys @sortedset",
        result_and_counted(),
        Data::zinterstore_command,
    ),
    data("zlexcount", 4, "readonly fast @sortedset", one("RO access"), Data::zlexcount_command),
    data("zmpop", -4, "write movablekeys @sortedset", counted(1, "RW access delete"), Data::zmpop_command),
    data("zmscore", -3, "readonly fast @sortedset", one("RO access"), Data::zmscore_command),
    data("zpopmax", -2, "write fast @sortedset", one("RW access delete"), Data::zpopmax_command),
    data("zpopmin", -2, "write fast @sortedset", one("RW access delete"), Data::zpopmin_command),
    data("zrandmember", -2, "readonly @sortedset chance", one("RO access"), Data::zrandmember_command)
        .tips("nondeterministic_output"),
    data("zrange", -4, "readonly @sortedset", one("RO access"), Data::zrange_command),
    data("zrangebylex", -4, "readonly @sortedset", one("RO access"), Data::zrangebylex_command),
    data("zrangebyscore", -4, "readonly @sortedset", one("RO access"), Data::zrangebyscore_command),
    data(
        "zrangestore",
        -5,
        "write denyoom @sortedset",
        two("OW update", "RO access"),
        Data::zrangestore_command,
    ),
    data("zrank", 3, "readonly fast @sortedset", one("RO access"), Data::zrank_command),
    data("zrem", -3, "write fast @sortedset", one("RW delete"), Data::zrem_command),
    data("zremrangebylex", 4, "write @sortedset", one("RW delete"), Data::zremrangebylex_command),
    data("zremrangebyrank", 4, "write @sortedset", one("RW delete"), Data::zremrangebyrank_command),
    data("zremrangebyscore", 4, "write @sortedset", one("RW delete"), Data::zremrangebyscore_command),
    data("zrevrange", -4, "readonly @sortedset", one("RO access"), Data::zrevrange_command),
    data("zrevrangebylex", -4, "readonly @sortedset", one("RO access"), Data::zrevrangebylex_command),
    data("zrevrangebyscore", -4, "readonly @sortedset", one("RO access"), Data::zrevrangebyscore_command),
    data("zrevrank", 3, "readonly fast @sortedset", one("RO access"), Data::zrevrank_command),
    data("zscan", -3, "readonly @sortedset", one("RO access"), Data::zscan_command)
        .tips("nondeterministic_output"),
    data("zscore", 3, "readonly fast @sortedset", one("RO access"), Data::zscore_command),
    data("zunion", -3, "readonly movablekeys @sortedset", counted(1, "RO access"), Data::zunion_command),
    data(
        "zunionstore",
        -4,
        "write denyoom movablekeys @sortedset",
        result_and_counted(),
        Data::zunionstore_command,
    ),
];
