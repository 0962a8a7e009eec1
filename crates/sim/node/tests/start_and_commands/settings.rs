//! Settings that change what a client or a replica sees (CF-42). The expected values are those of running servers.

use rcsim_node::{DiskJob, Effect};
use rcsim_protocol::{Reply, Settings, Version};

use super::data::{attach_replica, master, master_as, stream};
use super::following::{self, from_master};
use super::support::Bench;

#[test]
fn cf_42_the_size_of_list_nodes_decides_the_encoding() {
    for (size, most) in [(3, 3), (0, 1), (-1, 409)] {
        let mut node = master_as(Version::Redis74);
        assert_eq!(node.ask(&format!("CONFIG SET list-max-ziplist-size {size}")), Reply::ok());
        (0..most).for_each(|_| _ = node.ask("RPUSH l abcdefgh"));
        assert_eq!(node.ask("OBJECT ENCODING l"), Reply::bulk("listpack"), "{size}");
        node.ask("RPUSH l abcdefgh");
        assert_eq!(node.ask("OBJECT ENCODING l"), Reply::bulk("quicklist"), "{size}");
    }
}

#[test]
fn cf_42_the_size_of_list_nodes_decides_how_dump_cuts_a_list() {
    let mut node = master();
    node.ask("RPUSH l a b c d e");
    for (size, nodes) in [(-2, 1), (2, 3), (-6, 5)] {
        node.ask(&format!("CONFIG SET list-max-listpack-size {size}"));
        let Reply::Bulk(payload) = node.ask("DUMP l") else { panic!("the list is there") };
        assert_eq!(payload[1], nodes, "{size}");
    }
}

#[test]
fn cf_42_proto_max_bulk_len_limits_strings() {
    let mut node = master();
    node.ask("CONFIG SET proto-max-bulk-len 1mb");
    assert_eq!(node.ask("SETRANGE k 1048575 x"), Reply::Integer(1 << 20));
    assert_eq!(
        node.ask("APPEND k x"),
        Reply::err("string exceeds maximum allowed size (proto-max-bulk-len)")
    );
    assert_eq!(node.ask("SETBIT k 8388608 1"), Reply::err("bit offset is not an integer or out of range"));
}

#[test]
fn cf_42_lazy_expiry_propagates_unlink() {
    let mut node = master();
    let replica = attach_replica(&mut node);
    node.ask("CONFIG SET lazyfree-lazy-expire yes");
    node.ask("SET k v PX 10");
    node.tick_after(100);
    assert_eq!(stream(&node, replica), ["UNLINK k"]);
}

#[test]
fn cf_42_info_shows_the_chosen_percentiles() {
    let mut node = master();
    node.ask_words(&["CONFIG", "SET", "latency-tracking-info-percentiles", "0 33.3333333"]);
    let stats = node.ask("INFO latencystats").to_string();
    assert!(stats.contains("config|set:p0=0.001,p33.333333=0.001\r\n"), "{stats}");
}

#[test]
fn cf_42_a_replica_may_go_on_without_its_disk() {
    for ignores in [false, true] {
        let mut replica = Bench::formed(5);
        replica.ask_words(&["CONFIG", "SET", "save", "3600 1"]);
        replica.ask(&format!(
            "CONFIG SET replica-ignore-disk-write-errors {}",
            if ignores { "yes" } else { "no" }
        ));
        replica.try_ask("BGSAVE");
        replica.serve_disk(Some(DiskJob::SnapshotChild));
        replica.tick_after(100);
        from_master(&mut replica, following::stream(&["SET bar 1"]));
        let has_ended = replica.effects.iter().any(|effect| matches!(effect, Effect::Exit(_)));
        assert_eq!(has_ended, !ignores);
    }
}

/// A master of all slots with one setting.
fn master_with(version: Version, name: &str, value: &str) -> Bench {
    let mut settings = Settings::of(version);
    settings.set(name, value).expect("a legal value");
    Bench::boot_as(version, settings).serving()
}

#[test]
fn cf_44_a_renamed_command_has_only_its_new_name() {
    let mut node = master_with(Version::Redis70, "rename-command", "SET put DEL \"\"");
    let script = |node: &mut Bench, text: &str| node.ask_words(&["EVAL", text, "0"]);
    assert_eq!(node.ask("SET a 1"), Reply::err("unknown command 'SET', with args beginning with: 'a' '1' "));
    assert_eq!(node.ask("del"), Reply::err("unknown command 'del', with args beginning with: "));
    assert_eq!(node.ask("PUT a 1"), Reply::ok());
    assert_eq!(node.ask("put"), Reply::err("wrong number of arguments for 'set' command"));
    assert_eq!(script(&mut node, "return redis.call('put', 'a', 2)"), Reply::ok());
    assert_eq!(
        script(&mut node, "return redis.pcall('set', 'a', 3)"),
        Reply::err("Unknown Redis command called from script")
    );
    assert_eq!(node.ask("GET a"), Reply::bulk("2"));
    let Reply::Array(known) = node.ask("COMMAND INFO set put del") else { panic!("a list") };
    assert_eq!(known.iter().map(|it| *it != Reply::Null).collect::<Vec<_>>(), [false, true, false]);
    assert_eq!(node.ask("COMMAND LIST FILTERBY PATTERN [sd]e[tl]"), Reply::Array(vec![Reply::bulk("set")]));
    assert_eq!(node.ask("ACL SETUSER u +set +del"), Reply::ok(), "rules keep the usual names");
    assert_eq!(node.ask("CONFIG GET rename-command"), Reply::Map(Vec::new()));
}

#[test]
fn cf_44_a_command_is_propagated_by_its_new_name_unless_the_server_rewrites_it() {
    for (version, with_ttl) in [(Version::Redis74, "SET b"), (Version::Valkey91, "put b")] {
        let mut node = master_with(version, "rename-command", "SET put EXPIRE ex");
        let replica = attach_replica(&mut node);
        for (command, propagated) in
            [("put a 1", "put a"), ("put b 1 EX 9", with_ttl), ("ex a 9", "PEXPIREAT a")]
        {
            node.ask(command);
            let last = stream(&node, replica).pop().unwrap_or_default();
            assert!(last.starts_with(propagated), "{version}: {last}");
        }
    }
}

#[test]
fn cf_44_a_renamed_command_runs_after_a_pause() {
    let mut node = master_with(Version::Redis70, "rename-command", "SET put");
    let other = node.connect(7);
    node.ask("CLIENT PAUSE 10000 WRITE");
    assert_eq!(node.try_ask_as(other, "put a 1"), None);
    node.ask("CLIENT UNPAUSE");
    node.tick_after(100);
    assert_eq!(node.ask("GET a"), Reply::bulk("1"));
}

#[test]
fn cf_43_config_has_the_names_and_values_of_the_version() {
    let mut redis = master_as(Version::Redis74);
    let mut valkey = master_as(Version::Valkey91);
    assert_eq!(valkey.ask("CONFIG SET primaryauth x io-threads 200"), Reply::ok());
    assert_eq!(
        valkey.ask("CONFIG GET masterauth"),
        Reply::Map(vec![(Reply::bulk("masterauth"), Reply::bulk("x"))])
    );
    for refused in ["primaryauth x", "io-threads 2", "maxmemory-samples 65", "user a"] {
        assert!(redis.ask(&format!("CONFIG SET {refused}")).is_error(), "{refused}");
    }
    assert_eq!(redis.ask("CONFIG GET primary*"), Reply::Map(Vec::new()));
}

#[test]
fn cm_36_a_user_may_name_the_commands_of_its_version() {
    let rules = "ACL SETUSER app on nopass ~* +client|setinfo +hexpire";
    assert!(master_as(Version::Redis70).ask(rules).is_error());
    let mut node = master_as(Version::Redis74);
    assert_eq!(node.ask(rules), Reply::ok());
    assert!(node.ask("ACL LIST").to_string().contains("+client|setinfo +hexpire"));
    node.ask("ACL SETUSER most on nopass +@all -flushall");
    for (number, user) in [(7, "app"), (8, "most")] {
        let client = node.connect(number);
        node.ask_as(client, &format!("AUTH {user} x"));
        assert_eq!(node.ask_as(client, "CLIENT SETINFO lib-name x"), Reply::ok(), "{user}");
    }
}

#[test]
fn dv_50_a_safe_shutdown_spares_a_master_with_slots() {
    let refusal = Reply::err("Errors trying to SHUTDOWN. Check logs.");
    assert_eq!(master_as(Version::Valkey91).ask("SHUTDOWN NOSAVE SAFE"), refusal);
    assert_eq!(master_as(Version::Valkey91).try_ask("SHUTDOWN NOSAVE SAFE FORCE"), None);
    assert_eq!(master_as(Version::Valkey81).ask("SHUTDOWN SAFE"), Reply::err("syntax error"));
}
