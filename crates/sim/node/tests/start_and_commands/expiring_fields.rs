//! Hash fields that expire, in the versions that have them (DV-82).

use rcsim_formats::rdb;
use rcsim_node::DiskStep;
use rcsim_node::keyspace::{HashValue, KeyEntry, Keyspace, PackLimits};
use rcsim_protocol::{Command, Reply, RespVersion, Version};

use super::data::master_as;
use super::following::{self, from_master};
use super::recorded::assert_replies_stream_and_events;
use super::support::Bench;

const RECORDED: &str = include_str!("../data/fields-later.txt");
const VERSIONS: [Version; 4] = [Version::Redis74, Version::Redis8, Version::Valkey90, Version::Valkey91];

pub(super) fn told(node: &mut Bench, command: &str) -> String {
    node.ask(command).as_received(RespVersion::Resp2).to_string()
}

#[test]
fn dv_82_replies_stream_and_events_are_those_of_the_servers() {
    for version in VERSIONS {
        assert_replies_stream_and_events(RECORDED, version);
    }
}

fn bytes(hex: &str) -> Vec<u8> {
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).expect("hex")).collect()
}

/// The payloads are what DUMP of Redis 7.4.7 and Valkey 9.0.3 gave.
#[test]
fn dv_82_payloads_of_each_family_are_read_and_written() {
    let listpack = "1905d8c32cbb0300002c2c00000009008163020301f400d8c32cbb030000098162020201f405d8c32cbb0300000981610201\
                    010001ff0c00b78d0ee8e484c717";
    let table = "1800d8c32cbb03000003060162c002000161c001010163c0030c0096353ccbefa5ec0e";
    let of_valkey =
        "16030161c001ffffffffffffffff0162c00205d8c32cbb0300000163c00300d8c32cbb0300005000d7801aaf4e626648";
    for (version, other, entries, hex) in [
        (Version::Redis74, Version::Valkey90, 128, listpack),
        (Version::Redis74, Version::Valkey90, 1, table),
        (Version::Valkey90, Version::Redis8, 128, of_valkey),
    ] {
        let mut node = master_as(version);
        let payload = bytes(hex);
        node.ask(&format!("CONFIG SET hash-max-listpack-entries {entries}"));
        assert_eq!(node.ask_command(Command::new([&b"RESTORE"[..], b"h", b"0", &payload])), Reply::ok());
        assert_eq!(told(&mut node, "HPEXPIRETIME h FIELDS 3 a b c"), "[-1 4102444800005 4102444800000]");
        let Reply::Bulk(written) = node.ask("DUMP h") else { panic!("the key is there") };
        // The head of the listpack is a hint, which Redis lets go stale; the checksum covers it.
        let compared = if hex == listpack { 9..payload.len() - 8 } else { 0..payload.len() };
        assert_eq!((written[0], &written[compared.clone()]), (payload[0], &payload[compared]), "{version}");
        assert!(rdb::restore(&payload, other).is_err(), "{other} reads a payload of {version}");
    }
}

#[test]
fn dv_82_the_timer_finds_a_hash_that_was_renamed_or_restored_and_no_key_that_replaced_one() {
    for version in VERSIONS {
        let mut node = master_as(version);
        for command in
            ["HSET {h}a f 1 g 2", "HPEXPIRE {h}a 500 FIELDS 1 f", "COPY {h}a {h}b", "COPY {h}a {h}c"]
        {
            node.ask(command);
        }
        let Reply::Bulk(payload) = node.ask("DUMP {h}a") else { panic!("the key is there") };
        node.ask_command(Command::new([&b"RESTORE"[..], b"{h}restored", b"0", &payload]));
        ["RENAME {h}a {h}renamed", "SET {h}b text", "HSET {h}c f 5"]
            .into_iter()
            .for_each(|it| _ = node.ask(it));
        node.tick_after(600);
        let found =
            ["HLEN {h}restored", "HLEN {h}renamed", "GET {h}b", "HLEN {h}c"].map(|it| told(&mut node, it));
        assert_eq!(found, ["1", "1", "text", "2"], "{version}");
    }
}

#[test]
fn dv_82_a_replica_hides_an_expired_field_until_its_master_deletes_it() {
    for version in VERSIONS {
        let mut replica = Bench::formed_as(5, version);
        replica.ask("READONLY");
        let expire = format!("HPEXPIREAT bar {} FIELDS 1 a", replica.now_ms - 1);
        from_master(&mut replica, following::stream(&["HSET bar a 1 b 2", &expire]));
        replica.tick_after(100);
        let found = ["HGET bar a", "HKEYS bar", "HLEN bar"].map(|it| told(&mut replica, it));
        assert_eq!(found, ["(nil)", "[b]", "2"], "{version}");
        // For the stream nothing has expired.
        from_master(&mut replica, following::stream(&["HPERSIST bar FIELDS 1 a"]));
        assert_eq!(told(&mut replica, "HGET bar a"), "1", "{version}");
    }
}

/// The commands are those in the files of the servers, but Redis writes one HMSET for each field.
#[test]
fn dv_82_a_rewritten_append_only_file_keeps_the_times() {
    for (version, expected) in [
        (Version::Redis74, "SELECT 0 HMSET h b 2 HPEXPIREAT h 4102444800000 FIELDS 1 b HMSET h a 1 c 3"),
        (Version::Valkey90, "SELECT 0 HSETEX h PXAT 4102444800000 FIELDS 1 b 2 HMSET h a 1 c 3"),
    ] {
        let mut node = master_as(version);
        node.ask("HSET h a 1 b 2 c 3");
        node.ask("HPEXPIREAT h 4102444800000 FIELDS 1 b");
        node.ask("CONFIG SET aof-use-rdb-preamble no");
        node.try_ask("BGREWRITEAOF");
        let base = node.serve_disk(None).into_iter().find_map(|step| match step {
            DiskStep::Append { bytes, .. } if bytes.starts_with(b"*2") => {
                Some(String::from_utf8_lossy(&bytes).into_owned())
            }
            _ => None,
        });
        let base = base.expect("a rewrite writes a file");
        assert_eq!(
            base.lines().filter(|line| !line.starts_with(['*', '$'])).collect::<Vec<_>>().join(" "),
            expected
        );
    }
}

#[test]
fn dv_82_the_digest_of_the_data_has_the_times_of_fields() {
    let mut hash = HashValue::default();
    hash.set(b"a", b"1"[..].into(), PackLimits { entries: 9, value: 9 });
    let digests = [None, Some(5), Some(6), None].map(|at_ms| {
        hash.set_expiry(b"a", at_ms);
        let mut keyspace = Keyspace::default();
        keyspace.insert(b"h", KeyEntry::without_ttl(hash.clone().into()));
        keyspace.digest()
    });
    assert!(digests[0] != digests[1] && digests[1] != digests[2] && digests[0] == digests[3], "{digests:?}");
}

#[test]
fn dv_82_clients_and_users_find_the_commands_only_in_versions_that_have_them() {
    let mut old = master_as(Version::Valkey81);
    assert_eq!(told(&mut old, "COMMAND INFO httl"), "[(nil)]");
    assert!(told(&mut old, "HTTL h FIELDS 1 a").starts_with("-ERR unknown command"));
    let mut node = master_as(Version::Redis8);
    assert!(told(&mut node, "COMMAND INFO httl").starts_with("[[httl -5 "));
    assert_eq!(told(&mut node, "COMMAND GETKEYS MSETEX 2 a 1 b 2 NX"), "[a b]");
    node.ask("ACL SETUSER default -@write");
    assert_eq!(told(&mut node, "HTTL h FIELDS 1 a"), "[-2]");
    assert!(told(&mut node, "HPERSIST h FIELDS 1 a").starts_with("-NOPERM"));
}
