//! The rows of the server's subcommands, from ACL to SLOWLOG. Each row passes a handler only the parts that it needs.

use rcsim_protocol::{Change, Reply};

use crate::command_table::key_places::one_at;
use crate::command_table::{Declaration, server, session};
use crate::commands::config::config_set;
use crate::data::commands::functions;
use crate::server::clients::SubscriptionKind::{Channel, Shard};
use crate::server::commands::{
    acl, client, command_log, config, hot_keys, memory, module, monitoring, pubsub,
};
use crate::server::scripts;
use crate::text::wording::help;

pub(super) const ACL: &[Declaration] = &[
    server("acl|cat", -2, "noscript loading stale", |node, command, _| node.server.acl_cat(command)),
    session("acl|deluser", -3, "admin noscript loading stale", |node, client, command, cx| {
        node.with_server(|server, parts| server.acl_deluser(client, command, parts, cx))
    }),
    server("acl|dryrun", -4, "admin noscript loading stale", |node, command, _| {
        node.server.acl_dryrun(command, &node.data)
    }),
    server("acl|genpass", -2, "noscript loading stale", |node, command, cx| {
        node.server.acl_genpass(command, cx)
    }),
    server("acl|getuser", 3, "admin noscript loading stale", |node, command, _| {
        Ok(node.server.acl_getuser(command))
    }),
    server("acl|help", 2, "loading stale", |_, _, _| Ok(help(acl::HELP))),
    server("acl|list", 2, "admin noscript loading stale", |node, _, _| Ok(node.server.acl_list())),
    session("acl|load", 2, "admin noscript loading stale", |node, client, _, cx| {
        node.with_server(|server, parts| server.acl_load(client, parts, cx))
    }),
    server("acl|log", -2, "admin noscript loading stale", |node, command, cx| {
        node.server.acl_log(command, cx.clock)
    }),
    session("acl|save", 2, "admin noscript loading stale", |node, client, _, cx| {
        node.server.acl_save(client, &mut node.data, cx)
    }),
    server("acl|setuser", -3, "admin noscript loading stale", |node, command, cx| {
        node.with_server(|server, parts| server.acl_setuser(command, parts, cx))
    }),
    server("acl|users", 2, "admin noscript loading stale", |node, _, _| Ok(node.server.acl_users())),
    session("acl|whoami", 2, "noscript loading stale", |node, client, _, _| node.server.acl_whoami(client)),
];

pub(super) const CLIENT: &[Declaration] = &[
    session("client|caching", 3, "noscript loading stale @connection", |node, client, command, _| {
        node.server.client_caching(client, command)
    }),
    session("client|getname", 2, "noscript loading stale @connection", |node, client, _, _| {
        node.server.client_getname(client)
    }),
    session("client|getredir", 2, "noscript loading stale @connection", |node, client, _, _| {
        node.server.client_getredir(client)
    }),
    server("client|help", 2, "loading stale @connection", |_, _, _| Ok(help(client::HELP))),
    session("client|id", 2, "noscript loading stale @connection", |node, client, _, _| {
        node.server.client_id(client)
    }),
    session("client|info", 2, "noscript loading stale @connection", |node, client, _, cx| {
        node.with_server(|server, parts| server.client_info(client, parts, cx))
    })
    .tips("nondeterministic_output"),
    session("client|kill", -3, "admin noscript loading stale @connection", |node, client, command, cx| {
        node.with_server(|server, parts| server.client_kill(client, command, parts, cx))
    }),
    session("client|list", -2, "admin noscript loading stale @connection", |node, client, command, cx| {
        Some(
            node.with_server(|server, parts| server.client_list(client, command, parts, cx))
                .unwrap_or_else(|error| error),
        )
    })
    .tips("nondeterministic_output"),
    session("client|no-evict", 3, "admin noscript loading stale @connection", |node, client, command, _| {
        node.server.client_no_evict(client, command)
    }),
    server("client|pause", -3, "admin noscript loading stale @connection", |node, command, cx| {
        node.server.client_pause(command, &mut node.data, cx)
    }),
    session("client|reply", 3, "noscript loading stale @connection", |node, client, command, _| {
        node.server.client_reply(client, command)
    }),
    session("client|setname", 3, "noscript loading stale @connection", |node, client, command, _| {
        node.server.client_setname(client, command)
    }),
    session("client|tracking", -3, "noscript loading stale @connection", |node, client, command, _| {
        node.server.client_tracking(client, command, &mut node.data)
    }),
    session("client|trackinginfo", 2, "noscript loading stale @connection", |node, client, _, _| {
        node.server.client_trackinginfo(client)
    }),
    server("client|unblock", -3, "admin noscript loading stale @connection", |node, command, cx| {
        node.with_server(|server, parts| server.client_unblock(command, parts, cx))
    }),
    server("client|unpause", 2, "admin noscript loading stale @connection", |node, _, cx| {
        node.server.client_unpause(&mut node.data, cx.clock)
    }),
];

/// The subcommands of CLIENT and SCRIPT that Redis 7.0 lacks, each with the change that adds it.
pub(super) const LATER: &[(Change, Declaration)] = &[
    (
        Change::LibrariesAreNamed,
        session("client|setinfo", 4, "noscript loading stale @connection", |node, client, command, _| {
            node.server.client_setinfo(client, command)
        }),
    ),
    (
        Change::KeysAreLeftUntouched,
        session("client|no-touch", 3, "noscript loading stale @connection", |node, client, command, _| {
            node.server.client_no_touch(client, command)
        }),
    ),
    (
        Change::ClientsTellAbilities,
        session("client|capa", -3, "noscript loading stale @connection", |node, client, command, _| {
            node.server.client_capa(client, command)
        }),
    ),
    (
        Change::ImportMode,
        session(
            "client|import-source",
            3,
            "noscript loading stale @connection",
            |node, client, command, _| node.server.client_import_source(client, command, &node.data),
        ),
    ),
    (
        Change::ScriptsAreShown,
        server("script|show", 3, "noscript @scripting", |node, command, _| node.server.script_show(command)),
    ),
];

pub(super) const COMMAND: &[Declaration] = &[
    server("command|count", 2, "loading stale @connection", |node, _, _| node.server.command_count()),
    server("command|docs", -2, "loading stale @connection", |node, command, _| {
        node.server.command_docs(command)
    })
    .tips("nondeterministic_output_order"),
    server("command|getkeys", -4, "loading stale @connection", |node, command, _| {
        node.server.command_getkeys(command)
    }),
    server("command|getkeysandflags", -4, "loading stale @connection", |node, command, _| {
        node.server.command_getkeysandflags(command)
    }),
    server("command|help", 2, "loading stale @connection", |node, _, _| node.server.command_help()),
    server("command|info", -2, "loading stale @connection", |node, command, _| {
        node.server.command_info(command)
    })
    .tips("nondeterministic_output_order"),
    server("command|list", -2, "loading stale @connection", |node, command, _| {
        node.server.command_list(command)
    })
    .tips("nondeterministic_output_order"),
];

pub(super) const CONFIG: &[Declaration] = &[
    server("config|get", -3, "admin noscript loading stale", |node, command, _| {
        node.server.config_get(command)
    }),
    server("config|help", 2, "loading stale", |_, _, _| Ok(help(config::HELP))),
    server("config|resetstat", 2, "admin noscript loading stale", |node, _, _| {
        node.cluster.reset_statistics();
        node.server.config_resetstat(&mut node.data)
    }),
    server("config|rewrite", 2, "admin noscript loading stale", |node, _, cx| node.server.config_rewrite(cx)),
    session("config|set", -4, "admin noscript loading stale", config_set)
        .tips("request_policy:all_nodes response_policy:all_succeeded"),
];

pub(super) const FUNCTION: &[Declaration] = &[
    server("function|delete", 3, "write noscript @scripting", |node, command, cx| {
        node.server.change_functions(command, &mut node.data, cx.clock)
    })
    .tips("request_policy:all_shards response_policy:all_succeeded"),
    server("function|dump", 2, "noscript @scripting", |node, _, cx| {
        Ok(Reply::Bulk(functions::functions_payload(&node.data.keys(cx.clock))))
    }),
    server("function|flush", -2, "write noscript @scripting", |node, command, cx| {
        node.server.change_functions(command, &mut node.data, cx.clock)
    })
    .tips("request_policy:all_shards response_policy:all_succeeded"),
    server("function|help", 2, "loading stale @scripting", |_, _, _| Ok(help(scripts::help::FUNCTION))),
    server("function|kill", 2, "noscript allow_busy @scripting", |node, command, _| {
        node.server.script_kill(command)
    })
    .tips("request_policy:all_shards response_policy:one_succeeded"),
    server("function|list", -2, "noscript @scripting", |node, command, _| {
        node.server.function_list(command, &node.data)
    })
    .tips("nondeterministic_output_order"),
    server("function|load", -3, "write denyoom noscript @scripting", |node, command, cx| {
        node.server.change_functions(command, &mut node.data, cx.clock)
    })
    .tips("request_policy:all_shards response_policy:all_succeeded"),
    server("function|restore", -3, "write denyoom noscript @scripting", |node, command, cx| {
        node.server.change_functions(command, &mut node.data, cx.clock)
    })
    .tips("request_policy:all_shards response_policy:all_succeeded"),
    server("function|stats", 2, "noscript allow_busy @scripting", |node, _, _| node.server.function_stats())
        .tips("nondeterministic_output request_policy:all_shards response_policy:special"),
];

const LATENCY_TIPS: &str = "nondeterministic_output request_policy:all_nodes response_policy:special";

pub(super) const LATENCY: &[Declaration] = &[
    server("latency|doctor", 2, "admin noscript loading stale", |node, _, _| node.server.latency_doctor())
        .tips(LATENCY_TIPS),
    server("latency|graph", 3, "admin noscript loading stale", |node, command, cx| {
        node.server.latency_graph(command, cx.clock)
    })
    .tips(LATENCY_TIPS),
    server("latency|help", 2, "loading stale", |_, _, _| Ok(help(monitoring::LATENCY_HELP))),
    server("latency|histogram", -2, "admin noscript loading stale", |node, command, _| {
        node.server.latency_histogram(command)
    })
    .tips(LATENCY_TIPS),
    server("latency|history", 3, "admin noscript loading stale", |node, command, _| {
        node.server.latency_history(command)
    })
    .tips(LATENCY_TIPS),
    server("latency|latest", 2, "admin noscript loading stale", |node, _, _| node.server.latency_latest())
        .tips(LATENCY_TIPS),
    server("latency|reset", -2, "admin noscript loading stale", |node, command, _| {
        node.server.latency_reset(command)
    })
    .tips("request_policy:all_nodes response_policy:all_succeeded"),
];

const MEMORY_TIPS: &str = "nondeterministic_output request_policy:all_shards response_policy:special";

pub(super) const MEMORY: &[Declaration] = &[
    server("memory|doctor", 2, "", |_, _, _| {
        Ok(Reply::verbatim("The memory of a simulated node is never fragmented: there is nothing to mend.\n"))
    })
    .tips(MEMORY_TIPS),
    server("memory|help", 2, "loading stale", |_, _, _| Ok(help(memory::HELP))),
    // The text of a server without jemalloc, in the type that the usual builds answer with.
    server("memory|malloc-stats", 2, "", |_, _, _| {
        Ok(Reply::verbatim("Stats not supported for the current allocator"))
    })
    .tips(MEMORY_TIPS),
    server("memory|purge", 2, "", |_, _, _| Ok(Reply::ok()))
        .tips("request_policy:all_shards response_policy:all_succeeded"),
    server("memory|stats", 2, "", |node, _, _| node.server.memory_stats(&node.data)).tips(MEMORY_TIPS),
    server("memory|usage", -3, "readonly", |node, command, cx| {
        node.server.memory_usage(command, &node.data, cx.clock)
    })
    .keys(one_at(2, "RO")),
];

pub(super) const MODULE: &[Declaration] = &[
    server("module|help", 2, "loading stale", |_, _, _| Ok(help(module::HELP))),
    server("module|list", 2, "admin noscript", |_, _, _| Ok(Reply::Array(Vec::new())))
        .tips("nondeterministic_output_order"),
    server("module|load", -3, "admin noscript no_async_loading", |_, _, _| Err(module::load_error())),
    server("module|loadex", -3, "admin noscript no_async_loading", |_, _, _| Err(module::load_error())),
    server("module|unload", 3, "admin noscript no_async_loading", |_, _, _| {
        Err(Reply::err("Error unloading module: no such module with that name"))
    }),
];

pub(super) const PUBSUB: &[Declaration] = &[
    server("pubsub|channels", -2, "pubsub loading stale", |node, command, _| {
        node.server.list_channels(Channel, command)
    }),
    server("pubsub|help", 2, "loading stale", |_, _, _| Ok(help(pubsub::HELP))),
    server("pubsub|numpat", 2, "pubsub loading stale", |node, _, _| node.server.pubsub_numpat()),
    server("pubsub|numsub", -2, "pubsub loading stale", |node, command, _| {
        Ok(node.server.count_subscribers(Channel, command))
    }),
    server("pubsub|shardchannels", -2, "pubsub loading stale", |node, command, _| {
        node.server.list_channels(Shard, command)
    }),
    server("pubsub|shardnumsub", -2, "pubsub loading stale", |node, command, _| {
        Ok(node.server.count_subscribers(Shard, command))
    }),
];

pub(super) const SCRIPT: &[Declaration] = &[
    server("script|debug", 3, "noscript @scripting", |node, command, _| node.server.script_debug(command)),
    server("script|exists", -3, "noscript @scripting", |node, command, _| node.server.script_exists(command))
        .tips("request_policy:all_shards response_policy:agg_logical_and"),
    server("script|flush", -2, "noscript @scripting", |node, command, _| node.server.script_flush(command))
        .tips("request_policy:all_nodes response_policy:all_succeeded"),
    server("script|help", 2, "loading stale @scripting", |node, _, _| {
        Ok(scripts::help::script_help(node.version()))
    }),
    server("script|kill", 2, "noscript allow_busy @scripting", |node, command, _| {
        node.server.script_kill(command)
    })
    .tips("request_policy:all_shards response_policy:one_succeeded"),
    server("script|load", 3, "noscript stale @scripting", |node, command, _| {
        node.server.script_load(command)
    })
    .tips("request_policy:all_nodes response_policy:all_succeeded"),
];

pub(super) const SLOWLOG: &[Declaration] = &[
    server("slowlog|get", -2, "admin loading stale", |node, command, _| node.server.slowlog_get(command))
        .tips("request_policy:all_nodes nondeterministic_output"),
    server("slowlog|help", 2, "loading stale", |_, _, _| Ok(help(monitoring::SLOWLOG_HELP))),
    server("slowlog|len", 2, "admin loading stale", |node, _, _| Ok(node.server.slowlog_len()))
        .tips("request_policy:all_nodes response_policy:agg_sum nondeterministic_output"),
    server("slowlog|reset", 2, "admin loading stale", |node, _, _| Ok(node.server.slowlog_reset()))
        .tips("request_policy:all_nodes response_policy:all_succeeded"),
];

const COMMAND_LOG_FLAGS: &str = "admin loading stale";

pub(super) const COMMANDLOG: &[Declaration] = &[
    server("commandlog|get", 4, COMMAND_LOG_FLAGS, |node, command, _| node.server.commandlog_get(command))
        .tips("request_policy:all_nodes nondeterministic_output"),
    server("commandlog|help", 2, "loading stale", |_, _, _| Ok(help(command_log::HELP))),
    server("commandlog|len", 3, COMMAND_LOG_FLAGS, |node, command, _| node.server.commandlog_len(command))
        .tips("request_policy:all_nodes response_policy:agg_sum nondeterministic_output"),
    server("commandlog|reset", 3, COMMAND_LOG_FLAGS, |node, command, _| {
        node.server.commandlog_reset(command)
    })
    .tips("request_policy:all_nodes response_policy:all_succeeded"),
];

pub(super) const HOTKEYS: &[Declaration] = &[
    server("hotkeys|get", 2, "admin noscript", |node, _, cx| {
        Ok(node.server.hotkeys_get(&node.cluster, cx.clock))
    })
    .tips("nondeterministic_output request_policy:special response_policy:special"),
    server("hotkeys|help", 2, "loading stale", |_, _, _| Ok(help(hot_keys::HELP))),
    server("hotkeys|reset", 2, "admin noscript", |node, _, cx| node.server.hotkeys_reset(cx.clock))
        .tips("request_policy:special"),
    server("hotkeys|start", -2, "admin noscript", |node, command, cx| {
        node.server.hotkeys_start(command, &node.cluster, cx.clock)
    })
    .tips("request_policy:special"),
    server("hotkeys|stop", 2, "admin noscript", |node, _, cx| Ok(node.server.hotkeys_stop(cx.clock)))
        .tips("request_policy:special"),
];
