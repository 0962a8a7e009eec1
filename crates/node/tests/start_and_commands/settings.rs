//! Settings that change what a client or a replica sees (CF-42). The expected values are those of running servers.

use rcsim_node::{DiskJob, Effect};
use rcsim_protocol::{Reply, Version};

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
