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
use crate::data::commands::stream_reads::parse_block_deadline;
use crate::data::commands::{
    bit_fields, bitmaps, expiry, geo, geo_search, hashes, hyperloglogs, keys, lcs, list_edits, lists, object,
    pops, restore, scan, scan_elements, set_algebra, sets, sort, sorted_algebra, sorted_ranges, sorted_sets,
    stream_claims, stream_groups, stream_info, stream_reads, streams, strings,
};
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
    data("append", 3, "write denyoom fast @string", one("RW insert"), strings::append),
    session("asking", 1, "fast @connection", |node, client, _, _| node.server.asking_command(client)),
    session(
        "auth",
        -2,
        "noscript loading stale fast no_auth allow_busy @connection",
        |node, client, command, cx| {
            node.with_server(|server, parts| server.auth_command(client, command, parts, cx))
        },
    ),
    server("bgrewriteaof", 1, "admin noscript no_async_loading", |node, _, cx| {
        node.data.bgrewriteaof_command(node.server.is_in_exec_or_script(), cx)
    }),
    server("bgsave", -1, "admin noscript no_async_loading", |node, command, cx| {
        let inside_exec = node.server.is_in_exec_or_script();
        let (data, host) = &mut node.split_data();
        data.bgsave_command(command, inside_exec, host, cx)
    }),
    data("bitcount", -2, "readonly @bitmap", one("RO access"), bitmaps::bitcount),
    data(
        "bitfield",
        -2,
        "write denyoom @bitmap",
        one("RW access update variable_flags"),
        bit_fields::bitfield,
    ),
    data("bitfield_ro", -2, "readonly fast @bitmap", one("RO access"), bit_fields::bitfield_ro),
    data("bitop", -4, "write denyoom @bitmap", result_and_all(2, "OW update"), bitmaps::bitop),
    data("bitpos", -3, "readonly @bitmap", one("RO access"), bitmaps::bitpos),
    waiting(
        "blmove",
        6,
        "write denyoom noscript blocking @list",
        source_and_destination(),
        pops::blmove,
        deadline_from_last_argument,
    ),
    waiting(
        "blmpop",
        -5,
        "write blocking movablekeys @list",
        counted(2, "RW access delete"),
        pops::blmpop,
        deadline_from_first_argument,
    ),
    waiting(
        "blpop",
        -3,
        "write noscript blocking @list",
        all_but_last("RW access delete"),
        pops::blpop,
        deadline_from_last_argument,
    ),
    waiting(
        "brpop",
        -3,
        "write noscript blocking @list",
        all_but_last("RW access delete"),
        pops::brpop,
        deadline_from_last_argument,
    ),
    waiting(
        "brpoplpush",
        4,
        "write denyoom noscript blocking @list",
        source_and_destination(),
        pops::brpoplpush,
        deadline_from_last_argument,
    ),
    waiting(
        "bzmpop",
        -5,
        "write blocking movablekeys @sortedset",
        counted(2, "RW access delete"),
        pops::bzmpop,
        deadline_from_first_argument,
    ),
    waiting(
        "bzpopmax",
        -3,
        "write noscript blocking fast @sortedset",
        all_but_last("RW access delete"),
        pops::bzpopmax,
        deadline_from_last_argument,
    ),
    waiting(
        "bzpopmin",
        -3,
        "write noscript blocking fast @sortedset",
        all_but_last("RW access delete"),
        pops::bzpopmin,
        deadline_from_last_argument,
    ),
    container("client", subcommands::CLIENT),
    container("cluster", cluster::SUBCOMMANDS),
    server("command", -1, "loading stale @connection", |node, _, _| node.server.command_command())
        .tips("nondeterministic_output_order")
        .subcommands(subcommands::COMMAND),
    container("config", subcommands::CONFIG),
    data("copy", -3, "write denyoom @keyspace", two("RO access", "OW update"), keys::copy),
    data("dbsize", 1, "readonly fast @keyspace", NONE, keys::dbsize)
        .tips("request_policy:all_shards response_policy:agg_sum"),
    server("debug", -2, "admin noscript loading stale", debug::debug_command),
    data("decr", 2, "write denyoom fast @string", one("RW access update"), strings::decr),
    data("decrby", 3, "write denyoom fast @string", one("RW access update"), strings::decrby),
    data("del", -2, "write @keyspace", all("RM delete"), keys::del)
        .tips("request_policy:multi_shard response_policy:agg_sum"),
    session("discard", 1, "noscript loading stale fast allow_busy @transaction", |node, client, _, _| {
        node.server.discard_command(client, &mut node.data)
    }),
    data("dump", 2, "readonly @keyspace", one("RO access"), restore::dump).tips("nondeterministic_output"),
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
    data("exists", -2, "readonly fast @keyspace", all("RO"), keys::exists)
        .tips("request_policy:multi_shard response_policy:agg_sum"),
    data("expire", -3, "write fast @keyspace", one("RW update"), expiry::expire_command),
    data("expireat", -3, "write fast @keyspace", one("RW update"), expiry::expireat),
    data("expiretime", 2, "readonly fast @keyspace", one("RO access"), expiry::expiretime),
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
    data("flushall", -1, "write @keyspace @dangerous", NONE, keys::flushall)
        .tips("request_policy:all_shards response_policy:all_succeeded"),
    data("flushdb", -1, "write @keyspace @dangerous", NONE, keys::flushdb)
        .tips("request_policy:all_shards response_policy:all_succeeded"),
    container("function", subcommands::FUNCTION),
    data("geoadd", -5, "write denyoom @geo", one("RW update"), geo::geoadd),
    data("geodist", -4, "readonly @geo", one("RO access"), geo::geodist),
    data("geohash", -2, "readonly @geo", one("RO access"), geo::geohash),
    data("geopos", -2, "readonly @geo", one("RO access"), geo::geopos),
    data("georadius", -6, "write denyoom movablekeys @geo", one_and_store(6), geo_search::georadius),
    data("georadius_ro", -6, "readonly @geo", one("RO access"), geo_search::georadius_ro),
    data(
        "georadiusbymember",
        -5,
        "write denyoom movablekeys @geo",
        one_and_store(5),
        geo_search::georadiusbymember,
    ),
    data("georadiusbymember_ro", -5, "readonly @geo", one("RO access"), geo_search::georadiusbymember_ro),
    data("geosearch", -7, "readonly @geo", one("RO access"), geo_search::geosearch),
    data(
        "geosearchstore",
        -8,
        "write denyoom @geo",
        two("OW update", "RO access"),
        geo_search::geosearchstore,
    ),
    data("get", 2, "readonly fast @string", one("RO access"), strings::get),
    data("getbit", 3, "readonly fast @bitmap", one("RO access"), bitmaps::getbit),
    data("getdel", 2, "write fast @string", one("RW access delete"), strings::getdel),
    data("getex", -2, "write fast @string", one("RW access update"), strings::getex),
    data("getrange", 4, "readonly @string", one("RO access"), strings::getrange),
    data("getset", 3, "write denyoom fast @string", one("RW access update"), strings::getset),
    data("hdel", -3, "write fast @hash", one("RW delete"), hashes::hdel),
    session(
        "hello",
        -1,
        "noscript loading stale fast no_auth allow_busy @connection",
        |node, client, command, cx| {
            node.with_server(|server, parts| server.hello_command(client, command, parts, cx))
        },
    ),
    data("hexists", 3, "readonly fast @hash", one("RO"), hashes::hexists),
    data("hget", 3, "readonly fast @hash", one("RO access"), hashes::hget),
    data("hgetall", 2, "readonly @hash", one("RO access"), hashes::hgetall)
        .tips("nondeterministic_output_order"),
    data("hincrby", 4, "write denyoom fast @hash", one("RW access update"), hashes::hincrby),
    data("hincrbyfloat", 4, "write denyoom fast @hash", one("RW access update"), hashes::hincrbyfloat),
    data("hkeys", 2, "readonly @hash", one("RO access"), hashes::hkeys).tips("nondeterministic_output_order"),
    data("hlen", 2, "readonly fast @hash", one("RO"), hashes::hlen),
    data("hmget", -3, "readonly fast @hash", one("RO access"), hashes::hmget),
    data("hmset", -4, "write denyoom fast @hash", one("RW update"), hashes::hmset),
    data("hrandfield", -2, "readonly @hash chance", one("RO access"), hashes::hrandfield)
        .tips("nondeterministic_output"),
    data("hscan", -3, "readonly @hash", one("RO access"), scan_elements::hscan)
        .tips("nondeterministic_output"),
    data("hset", -4, "write denyoom fast @hash", one("RW update"), hashes::hset),
    data("hsetnx", 4, "write denyoom fast @hash", one("RW insert"), hashes::hsetnx),
    data("hstrlen", 3, "readonly fast @hash", one("RO"), hashes::hstrlen),
    data("hvals", 2, "readonly @hash", one("RO access"), hashes::hvals).tips("nondeterministic_output_order"),
    data("incr", 2, "write denyoom fast @string", one("RW access update"), strings::incr),
    data("incrby", 3, "write denyoom fast @string", one("RW access update"), strings::incrby),
    data("incrbyfloat", 3, "write denyoom fast @string", one("RW access update"), strings::incrbyfloat),
    server("info", -1, "loading stale @dangerous", |node, command, _| {
        let sources = InfoSources {
            data: &node.data,
            cluster: &node.cluster,
            started_ms: node.started_ms,
            hz: node.timer.hz(),
            clock: node.clock(),
        };
        Ok(node.server.info_command(command, &sources))
    })
    .tips("nondeterministic_output request_policy:all_shards response_policy:special"),
    data("keys", 2, "readonly @keyspace @dangerous", NONE, keys::keys)
        .tips("request_policy:all_shards nondeterministic_output_order"),
    server("lastsave", 1, "loading stale fast @admin @dangerous", |node, _, _| {
        Ok(Reply::Integer(node.data.persistence().last_save_unix_s()))
    })
    .tips("nondeterministic_output"),
    container("latency", subcommands::LATENCY),
    data("lcs", -3, "readonly @string", both("RO access"), lcs::lcs),
    data("lindex", 3, "readonly @list", one("RO access"), lists::lindex),
    data("linsert", 5, "write denyoom @list", one("RW insert"), list_edits::linsert),
    data("llen", 2, "readonly fast @list", one("RO"), lists::llen),
    data("lmove", 5, "write denyoom @list", source_and_destination(), list_edits::lmove),
    data("lmpop", -4, "write movablekeys @list", counted(1, "RW access delete"), pops::lmpop),
    server("lolwut", -1, "readonly fast", |node, command, _| node.server.lolwut_command(command)),
    data("lpop", -2, "write fast @list", one("RW access delete"), lists::lpop),
    data("lpos", -3, "readonly @list", one("RO access"), list_edits::lpos),
    data("lpush", -3, "write denyoom fast @list", one("RW insert"), lists::lpush),
    data("lpushx", -3, "write denyoom fast @list", one("RW insert"), lists::lpushx),
    data("lrange", 4, "readonly @list", one("RO access"), lists::lrange),
    data("lrem", 4, "write @list", one("RW delete"), list_edits::lrem),
    data("lset", 4, "write denyoom @list", one("RW update"), list_edits::lset),
    data("ltrim", 4, "write @list", one("RW delete"), list_edits::ltrim),
    container("memory", subcommands::MEMORY),
    data("mget", -2, "readonly fast @string", all("RO access"), strings::mget)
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
    data("move", 3, "write fast @keyspace", one("RW access update"), keys::move_command),
    data("mset", -3, "write denyoom @string", pairs("OW update"), strings::mset)
        .tips("request_policy:multi_shard response_policy:all_succeeded"),
    data("msetnx", -3, "write denyoom @string", pairs("OW insert"), strings::msetnx)
        .tips("request_policy:multi_shard response_policy:agg_min"),
    session("multi", 1, "noscript loading stale fast allow_busy @transaction", |node, client, _, _| {
        node.server.multi_command(client)
    }),
    container("object", object::SUBCOMMANDS),
    data("persist", 2, "write fast @keyspace", one("RW update"), expiry::persist),
    data("pexpire", -3, "write fast @keyspace", one("RW update"), expiry::pexpire),
    data("pexpireat", -3, "write fast @keyspace", one("RW update"), expiry::pexpireat),
    data("pexpiretime", 2, "readonly fast @keyspace", one("RO access"), expiry::pexpiretime),
    data("pfadd", -2, "write denyoom fast @hyperloglog", one("RW insert"), hyperloglogs::pfadd),
    data("pfcount", -2, "readonly @hyperloglog may_replicate", all("RW access"), hyperloglogs::pfcount),
    not_simulated("pfdebug", 3, "write denyoom admin @hyperloglog").keys(one_at(2, "RW access")),
    data(
        "pfmerge",
        -2,
        "write denyoom @hyperloglog",
        result_and_all(1, "RW access insert"),
        hyperloglogs::pfmerge,
    ),
    server("pfselftest", 1, "admin @hyperloglog", |_, _, _| hyperloglogs::self_test()),
    session("ping", -1, "fast @connection", |node, client, command, _| {
        node.server.ping_command(client, command)
    })
    .tips("request_policy:all_shards response_policy:all_succeeded"),
    data("psetex", 4, "write denyoom @string", one("OW update"), strings::psetex),
    session("psubscribe", -2, "pubsub noscript loading stale", |node, client, command, cx| {
        node.with_server(|server, parts| {
            server.subscribe(client, SubscriptionKind::Pattern, command, parts, cx)
        })
    }),
    session("psync", -3, "admin noscript no_async_loading no_multi", replication_command),
    data("pttl", 2, "readonly fast @keyspace", one("RO access"), expiry::pttl)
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
    server("randomkey", 1, "readonly @keyspace", |node, _, cx| {
        scan::randomkey(&mut node.data.keys(cx.clock), cx.chance)
    })
    .tips("request_policy:all_shards nondeterministic_output"),
    session("readonly", 1, "loading stale fast @connection", |node, client, _, _| {
        node.server.readonly_command(client)
    }),
    session("readwrite", 1, "loading stale fast @connection", |node, client, _, _| {
        node.server.readwrite_command(client)
    }),
    data("rename", 3, "write @keyspace", two("RW access delete", "OW update"), keys::rename_command),
    data("renamenx", 3, "write fast @keyspace", two("RW access delete", "OW insert"), keys::renamenx),
    session("replconf", -1, "admin noscript loading stale allow_busy", replication_command),
    server("replicaof", 3, "admin noscript stale no_async_loading", |_, _, _| Err(Reply::err(NO_REPLICAOF))),
    session(
        "reset",
        1,
        "noscript loading stale fast no_auth allow_busy @connection",
        |node, client, _, _| node.server.reset_command(client, &mut node.data),
    ),
    data("restore", -4, "write denyoom @keyspace @dangerous", one("OW update"), restore::restore),
    data(
        "restore-asking",
        -4,
        "write denyoom asking @keyspace @dangerous",
        one("OW update"),
        restore::restore,
    ),
    server("role", 1, "noscript loading stale fast @admin @dangerous", |node, _, _| {
        Ok(node.data.replication().role())
    }),
    data("rpop", -2, "write fast @list", one("RW access delete"), lists::rpop),
    data("rpoplpush", 3, "write denyoom @list", source_and_destination(), list_edits::rpoplpush),
    data("rpush", -3, "write denyoom fast @list", one("RW insert"), lists::rpush),
    data("rpushx", -3, "write denyoom fast @list", one("RW insert"), lists::rpushx),
    data("sadd", -3, "write denyoom fast @set", one("RW insert"), sets::sadd),
    session("save", 1, "admin noscript no_async_loading no_multi", |node, client, _, cx| {
        let refusal = node.data.save(cx);
        if refusal.is_none() {
            node.server.wait_for_file(client);
        }
        refusal
    }),
    data("scan", -2, "readonly @keyspace", NONE, scan::scan)
        .tips("nondeterministic_output request_policy:special"),
    data("scard", 2, "readonly fast @set", one("RO"), sets::scard),
    container("script", subcommands::SCRIPT),
    data("sdiff", -2, "readonly @set", all("RO access"), set_algebra::sdiff)
        .tips("nondeterministic_output_order"),
    data("sdiffstore", -3, "write denyoom @set", result_and_all(1, "OW update"), set_algebra::sdiffstore),
    session("select", 2, "loading stale fast @connection", |node, connection, command, _| {
        node.server.select_command(connection, command, &node.data)
    }),
    data("set", -3, "write denyoom @string", one("RW access update variable_flags"), strings::set),
    data("setbit", 4, "write denyoom @bitmap", one("RW access update"), bitmaps::setbit),
    data("setex", 4, "write denyoom @string", one("OW update"), strings::setex),
    data("setnx", 3, "write denyoom fast @string", one("OW insert"), strings::setnx),
    data("setrange", 4, "write denyoom @string", one("RW update"), strings::setrange),
    session("shutdown", -1, "admin noscript loading stale no_multi allow_busy", shutdown::shutdown_command),
    data("sinter", -2, "readonly @set", all("RO access"), set_algebra::sinter)
        .tips("nondeterministic_output_order"),
    data("sintercard", -3, "readonly movablekeys @set", counted(1, "RO access"), set_algebra::sintercard),
    data("sinterstore", -3, "write denyoom @set", result_and_all(1, "RW update"), set_algebra::sinterstore),
    data("sismember", 3, "readonly fast @set", one("RO"), sets::sismember),
    server("slaveof", 3, "admin noscript stale no_async_loading", |_, _, _| Err(Reply::err(NO_REPLICAOF))),
    container("slowlog", subcommands::SLOWLOG),
    data("smembers", 2, "readonly @set", one("RO access"), sets::smembers)
        .tips("nondeterministic_output_order"),
    data("smismember", -3, "readonly fast @set", one("RO access"), sets::smismember),
    data("smove", 4, "write fast @set", source_and_destination(), sets::smove),
    data(
        "sort",
        -2,
        "write denyoom movablekeys key_patterns @set @sortedset @list @dangerous",
        SORTED,
        sort::sort,
    ),
    data(
        "sort_ro",
        -2,
        "readonly movablekeys key_patterns @set @sortedset @list @dangerous",
        SORTED_ONLY,
        sort::sort_ro,
    ),
    data("spop", -2, "write fast @set chance", one("RW access delete"), sets::spop)
        .tips("nondeterministic_output"),
    server("spublish", 3, "pubsub loading stale fast may_replicate", publish::spublish_command)
        .keys(one("not_key")),
    data("srandmember", -2, "readonly @set chance", one("RO access"), sets::srandmember)
        .tips("nondeterministic_output"),
    data("srem", -3, "write fast @set", one("RW delete"), sets::srem),
    data("sscan", -3, "readonly @set", one("RO access"), scan_elements::sscan)
        .tips("nondeterministic_output"),
    session("ssubscribe", -2, "pubsub noscript loading stale", |node, client, command, cx| {
        node.with_server(|server, parts| {
            server.subscribe(client, SubscriptionKind::Shard, command, parts, cx)
        })
    })
    .keys(all("not_key")),
    data("strlen", 2, "readonly fast @string", one("RO"), strings::strlen),
    session("subscribe", -2, "pubsub noscript loading stale", |node, client, command, cx| {
        node.with_server(|server, parts| {
            server.subscribe(client, SubscriptionKind::Channel, command, parts, cx)
        })
    }),
    data("substr", 4, "readonly @string", one("RO access"), strings::getrange),
    data("sunion", -2, "readonly @set", all("RO access"), set_algebra::sunion)
        .tips("nondeterministic_output_order"),
    data("sunionstore", -3, "write denyoom @set", result_and_all(1, "OW update"), set_algebra::sunionstore),
    session("sunsubscribe", -1, "pubsub noscript loading stale", |node, client, command, cx| {
        node.with_server(|server, parts| {
            server.unsubscribe(client, SubscriptionKind::Shard, command, parts, cx)
        })
    })
    .keys(all("not_key")),
    data("swapdb", 3, "write fast @keyspace @dangerous", NONE, keys::swapdb),
    session("sync", 1, "admin noscript no_async_loading no_multi", replication_command),
    server("time", 1, "loading stale fast", |node, _, cx| Ok(time_reply(node.clock().key_ms_or(cx.now_ms))))
        .tips("nondeterministic_output"),
    data("touch", -2, "readonly fast @keyspace", all("RO"), keys::touch)
        .tips("request_policy:multi_shard response_policy:agg_sum"),
    data("ttl", 2, "readonly fast @keyspace", one("RO access"), expiry::ttl).tips("nondeterministic_output"),
    data("type", 2, "readonly fast @keyspace", one("RO"), keys::type_command),
    data("unlink", -2, "write fast @keyspace", all("RM delete"), keys::unlink)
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
        |node, client, command, cx| node.server.watch_command(client, command, &mut node.data, cx.clock),
    )
    .keys(all("RO")),
    data("xack", -4, "write fast @stream", one("RW update"), stream_groups::xack),
    data("xadd", -5, "write denyoom fast @stream", one("RW update"), streams::xadd)
        .tips("nondeterministic_output"),
    data("xautoclaim", -6, "write fast @stream", one("RW delete"), stream_claims::xautoclaim)
        .tips("nondeterministic_output"),
    data("xclaim", -6, "write fast @stream", one("RW update"), stream_claims::xclaim)
        .tips("nondeterministic_output"),
    data("xdel", -3, "write fast @stream", one("RW delete"), streams::xdel),
    container("xgroup", stream_groups::SUBCOMMANDS),
    container("xinfo", stream_info::SUBCOMMANDS),
    data("xlen", 2, "readonly fast @stream", one("RO"), streams::xlen),
    data("xpending", -3, "readonly @stream", one("RO access"), stream_groups::xpending)
        .tips("nondeterministic_output"),
    data("xrange", -4, "readonly @stream", one("RO access"), streams::xrange),
    waiting(
        "xread",
        -4,
        "readonly blocking movablekeys @stream",
        streams(1),
        stream_reads::xread,
        parse_block_deadline,
    ),
    waiting(
        "xreadgroup",
        -7,
        "write blocking movablekeys @stream",
        streams(4),
        stream_reads::xreadgroup,
        parse_block_deadline,
    ),
    data("xrevrange", -4, "readonly @stream", one("RO access"), streams::xrevrange),
    data("xsetid", -3, "write denyoom fast @stream", one("RW update"), streams::xsetid),
    data("xtrim", -4, "write @stream", one("RW delete"), streams::xtrim).tips("nondeterministic_output"),
    data("zadd", -4, "write denyoom fast @sortedset", one("RW update"), sorted_sets::zadd),
    data("zcard", 2, "readonly fast @sortedset", one("RO"), sorted_sets::zcard),
    data("zcount", 4, "readonly fast @sortedset", one("RO access"), sorted_ranges::zcount),
    data("zdiff", -3, "readonly movablekeys @sortedset", counted(1, "RO access"), sorted_algebra::zdiff),
    data(
        "zdiffstore",
        -4,
        "write denyoom movablekeys @sortedset",
        result_and_counted(),
        sorted_algebra::zdiffstore,
    ),
    data("zincrby", 4, "write denyoom fast @sortedset", one("RW access update"), sorted_sets::zincrby),
    data("zinter", -3, "readonly movablekeys @sortedset", counted(1, "RO access"), sorted_algebra::zinter),
    data(
        "zintercard",
        -3,
        "readonly movablekeys @sortedset",
        counted(1, "RO access"),
        sorted_algebra::zintercard,
    ),
    data(
        "zinterstore",
        -4,
        "write denyoom movablekeys @sortedset",
        result_and_counted(),
        sorted_algebra::zinterstore,
    ),
    data("zlexcount", 4, "readonly fast @sortedset", one("RO access"), sorted_ranges::zlexcount),
    data("zmpop", -4, "write movablekeys @sortedset", counted(1, "RW access delete"), pops::zmpop),
    data("zmscore", -3, "readonly fast @sortedset", one("RO access"), sorted_sets::zmscore),
    data("zpopmax", -2, "write fast @sortedset", one("RW access delete"), sorted_sets::zpopmax),
    data("zpopmin", -2, "write fast @sortedset", one("RW access delete"), sorted_sets::zpopmin),
    data("zrandmember", -2, "readonly @sortedset chance", one("RO access"), sorted_sets::zrandmember)
        .tips("nondeterministic_output"),
    data("zrange", -4, "readonly @sortedset", one("RO access"), sorted_ranges::zrange),
    data("zrangebylex", -4, "readonly @sortedset", one("RO access"), sorted_ranges::zrangebylex),
    data("zrangebyscore", -4, "readonly @sortedset", one("RO access"), sorted_ranges::zrangebyscore),
    data(
        "zrangestore",
        -5,
        "write denyoom @sortedset",
        two("OW update", "RO access"),
        sorted_ranges::zrangestore,
    ),
    data("zrank", 3, "readonly fast @sortedset", one("RO access"), sorted_sets::zrank),
    data("zrem", -3, "write fast @sortedset", one("RW delete"), sorted_sets::zrem),
    data("zremrangebylex", 4, "write @sortedset", one("RW delete"), sorted_ranges::zremrangebylex),
    data("zremrangebyrank", 4, "write @sortedset", one("RW delete"), sorted_ranges::zremrangebyrank),
    data("zremrangebyscore", 4, "write @sortedset", one("RW delete"), sorted_ranges::zremrangebyscore),
    data("zrevrange", -4, "readonly @sortedset", one("RO access"), sorted_ranges::zrevrange),
    data("zrevrangebylex", -4, "readonly @sortedset", one("RO access"), sorted_ranges::zrevrangebylex),
    data("zrevrangebyscore", -4, "readonly @sortedset", one("RO access"), sorted_ranges::zrevrangebyscore),
    data("zrevrank", 3, "readonly fast @sortedset", one("RO access"), sorted_sets::zrevrank),
    data("zscan", -3, "readonly @sortedset", one("RO access"), scan_elements::zscan)
        .tips("nondeterministic_output"),
    data("zscore", 3, "readonly fast @sortedset", one("RO access"), sorted_sets::zscore),
    data("zunion", -3, "readonly movablekeys @sortedset", counted(1, "RO access"), sorted_algebra::zunion),
    data(
        "zunionstore",
        -4,
        "write denyoom movablekeys @sortedset",
        result_and_counted(),
        sorted_algebra::zunionstore,
    ),
];
