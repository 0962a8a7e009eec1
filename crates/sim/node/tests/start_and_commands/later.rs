//! What a master of a later version tells its replicas, writes to its disk and dials, seen on one node.

use std::net::SocketAddr;

use rcsim_node::{BusInput, ClientInput, DiskStep, Effect, Input};
use rcsim_observe::reason::ExitCause;
use rcsim_protocol::{Command, Version};

use super::replication::{REPLICA, streamed};
use super::support::{Bench, IDS};

/// The first master, with a replica that has everything.
fn master(version: Version, of_replica: Version) -> Bench {
    let mut master = Bench::formed_as(0, version);
    let remote: SocketAddr = "127.0.0.1:40001".parse().expect("an address");
    master.node.boot_with_synced_replica(REPLICA, remote, 22175);
    master.node.set_replica_identity_at_boot(REPLICA, IDS[5].parse().expect("an id"), of_replica);
    master
}

#[test]
fn dv_23_setslot_waits_for_replicas_that_understand_it() {
    let setslot = format!("CLUSTER SETSLOT 5 MIGRATING {}", IDS[1]);
    for (version, replica, waits) in [
        (Version::Valkey81, Version::Valkey81, true),
        (Version::Valkey81, Version::Redis74, false),
        (Version::Redis8, Version::Redis8, false),
    ] {
        let mut master = master(version, replica);
        let reply = master.try_ask(&setslot);
        assert_eq!(reply.is_none(), waits, "{version} with {replica}");
        assert_eq!(master.config().contains("[5->-"), !waits);
        if waits {
            assert_eq!(streamed(&master), [setslot.as_str(), "REPLCONF GETACK *"]);
            let ack = Command::new(["REPLCONF", "ACK", "100000"]);
            master.input(Input::Client(REPLICA, ClientInput::Command(ack)));
            assert_eq!(master.replies(), [rcsim_protocol::Reply::ok()]);
            assert!(master.config().contains("[5->-"));
        }
    }
}

#[test]
fn dv_23_in_a_transaction_it_ends_the_process() {
    let mut master = master(Version::Valkey91, Version::Valkey91);
    master.ask("MULTI");
    master.ask(&format!("CLUSTER SETSLOT 5 MIGRATING {}", IDS[1]));
    master.try_ask("EXEC");
    assert_eq!(master.exit(), Some(ExitCause::WaitInTransaction));
}

#[test]
fn dv_50_a_leaving_master_names_its_successor_last() {
    let word = format!("CLUSTER FAILOVER FORCE REPLICAID {}", IDS[5]);
    for (replica, names) in [(Version::Valkey90, true), (Version::Valkey81, false)] {
        let mut master = master(Version::Valkey91, replica);
        master.try_ask("SHUTDOWN FAILOVER");
        assert_eq!(master.exit(), Some(ExitCause::Shutdown));
        assert_eq!(streamed(&master).last() == Some(&word), names, "{replica}");
    }
}

#[test]
fn dv_50_a_signal_does_what_the_setting_says() {
    let mut master = master(Version::Valkey91, Version::Valkey91);
    master.ask_words(&["CONFIG", "SET", "shutdown-on-sigterm", "nosave failover"]);
    let setting = master.ask("CONFIG GET shutdown-on-sigterm").to_string();
    assert_eq!(setting, "shutdown-on-sigterm=nosave failover ");
    master.node.terminate();
    master.tick_after(100);
    assert_eq!(master.exit(), Some(ExitCause::Shutdown));
    assert!(streamed(&master).iter().any(|command| command.starts_with("CLUSTER FAILOVER FORCE")));
}

#[test]
fn dv_75_flushslot_empties_a_slot_and_goes_to_the_replicas_as_it_is() {
    let mut master = master(Version::Valkey90, Version::Valkey90);
    master.ask("SET {06S}a 1");
    master.ask("SET {06S}b 1");
    let refused = "ERR Invalid or out of range slot";
    assert_eq!(master.ask("CLUSTER FLUSHSLOT 16384"), rcsim_protocol::Reply::error(refused));
    assert_eq!(master.ask("CLUSTER FLUSHSLOT 0 ASYNC"), rcsim_protocol::Reply::ok());
    assert_eq!(streamed(&master).last().map(String::as_str), Some("CLUSTER FLUSHSLOT 0 ASYNC"));
    assert_eq!(master.ask("CLUSTER COUNTKEYSINSLOT 0"), rcsim_protocol::Reply::Integer(0));
    // An empty slot is no change.
    master.ask("CLUSTER FLUSHSLOT 1");
    assert!(streamed(&master).is_empty());
}

#[test]
fn dv_30_slot_stats_list_slots_by_their_keys() {
    let mut master = Bench::formed_as(0, Version::Valkey81);
    for key in ["{06S}a", "{06S}b", "k3"] {
        master.ask(&format!("SET {key} 1"));
    }
    let listed = |master: &mut Bench, how: &str| {
        master.ask(&format!("CLUSTER SLOT-STATS {how}")).to_string().replace('\n', " ")
    };
    let first = listed(&mut master, "ORDERBY KEY-COUNT LIMIT 1");
    assert!(first.contains('0') && first.contains("key-count") && first.contains('2'), "{first}");
    let error = listed(&mut master, "ORDERBY KEY-COUNT ASC DESC");
    assert_eq!(error, "-ERR Multiple filters of the same type are disallowed.");
}

#[test]
fn dv_75_a_client_names_its_library_where_that_is_known() {
    for (version, known) in [(Version::Redis70, false), (Version::Redis74, true), (Version::Valkey81, true)] {
        let mut node = Bench::formed_as(0, version);
        let reply = node.ask("CLIENT SETINFO LIB-NAME jedis");
        assert_eq!(!reply.is_error(), known, "{version}: {reply}");
        assert_eq!(
            node.ask("CLIENT INFO").to_string().contains(" lib-name=jedis lib-ver="),
            known,
            "{version}"
        );
    }
}

#[test]
fn dv_28_waitaof_counts_the_replicas_that_have_the_write_on_their_disks() {
    let mut master = master(Version::Valkey91, Version::Valkey91);
    let tell = |master: &mut Bench, words: &[&str]| {
        master.input(Input::Client(REPLICA, ClientInput::Command(Command::new(words))));
        master.replies().iter().map(ToString::to_string).collect::<Vec<_>>()
    };
    // Its slot is 3300.
    master.ask("SET b 1");
    assert_eq!(master.try_ask("WAITAOF 0 1 0"), None);
    assert_eq!(streamed(&master), ["REPLCONF GETACK *"]);
    assert_eq!(tell(&mut master, &["REPLCONF", "ACK", "100000"]), [""; 0]);
    assert_eq!(tell(&mut master, &["REPLCONF", "ACK", "100000", "FACK", "100000"]), ["[0 1]"]);
    for (line, refused) in [
        ("WAITAOF 2 0 0", "value is out of range, value must between 0 and 1"),
        ("WAITAOF x 0 0", "value is not an integer or out of range"),
        ("WAITAOF 0 -1 0", "value is out of range, must be positive"),
        ("WAITAOF 0 0 -1", "timeout is negative"),
        ("WAITAOF 0 0", "wrong number of arguments for 'waitaof' command"),
        ("WAITAOF 1 0 0", "WAITAOF cannot be used when numlocal is set but appendonly is disabled."),
    ] {
        assert_eq!(master.ask(line).to_string(), format!("-ERR {refused}"), "{line}");
    }
    assert!(Bench::formed(0).ask("WAITAOF 0 0 0").to_string().contains("unknown command"), "7.0 has none");
}

#[test]
fn dv_75_a_client_may_read_keys_without_using_them() {
    let mut node = Bench::formed_as(0, Version::Redis8);
    // Its slot is 3300.
    node.ask("SET b 1");
    assert_eq!(node.ask("CLIENT NO-TOUCH ON").to_string(), "OK");
    node.pass(7_000);
    for (line, idle_s) in [("GET b", "7"), ("TOUCH b", "0")] {
        node.ask(line);
        assert_eq!(node.ask("OBJECT IDLETIME b").to_string(), idle_s, "{line}");
    }
    assert!(node.ask("CLIENT LIST").to_string().contains("flags=T"));
}

#[test]
fn dv_4_nodes_conf_is_replaced_by_a_synced_new_file_but_in_7_0() {
    for (version, ..) in Version::ALL {
        let mut bench = Bench::formed_as(0, *version);
        bench.try_ask("CLUSTER SAVECONFIG");
        let steps = bench.effects.iter().find_map(|effect| match effect {
            Effect::Disk(request) => Some(request.steps.as_slice()),
            _ => None,
        });
        match steps.expect("it is saved") {
            [DiskStep::WriteOver { file, .. }, ..] if *version == Version::Redis70 => {
                assert_eq!(file, "nodes.conf")
            }
            [
                DiskStep::Create { .. },
                DiskStep::WriteOver { .. },
                DiskStep::Fsync { file },
                DiskStep::Rename { from, to },
                DiskStep::FsyncDirectory,
            ] if *version != Version::Redis70 => {
                assert!(file == from && from != to && to == "nodes.conf", "{version}");
            }
            other => panic!("{version}: {other:?}"),
        }
    }
}

#[test]
fn dv_52_valkey_9_pauses_between_attempts_to_connect() {
    for (version, ..) in Version::ALL {
        let mut bench = Bench::formed_as(0, *version);
        bench.ask("CONFIG SET cluster-node-timeout 15000");
        bench.ask("CLUSTER MEET 127.0.0.1 7999");
        let mut attempts = 0;
        for _ in 0..40 {
            bench.tick_after(100);
            let dialled = bench.effects.iter().find_map(|effect| match effect {
                Effect::Connect(link, address) if address.port() == 17999 => Some(*link),
                _ => None,
            });
            if let Some(link) = dialled {
                attempts += 1;
                bench.input(Input::Bus(link, BusInput::Closed));
            }
        }
        // Real servers 9.0.3 and 9.1.0 dial every 800 ms at this node timeout.
        let is_paced = *version >= Version::Valkey90;
        assert_eq!(attempts, if is_paced { 5 } else { 40 }, "{version}");
    }
}
