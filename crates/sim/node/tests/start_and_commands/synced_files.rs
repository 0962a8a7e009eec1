//! The files that full synchronisations leave on the disks of both sides.

use rcsim_node::{ClientOutput, DiskAnswer, DiskError, DiskFailure, DiskJob, DiskStep, Effect, Files, Input};
use rcsim_observe::Event;
use rcsim_observe::reason::{ReplicaDropped, ReplicationDown};
use rcsim_protocol::{Offset, ReplicationId, Reply, Settings};

use super::following::{begin_transfer, bulk, from_master, in_transfer, loading, stream};
use super::replication::greet;
use super::support::Bench;

#[test]
fn rp_18_a_replica_has_to_ask_again_if_its_file_was_not_saved() {
    let mut master = Bench::formed(0);
    master.ask("CONFIG SET repl-diskless-sync no");
    greet(&mut master);
    master.serve_disk(Some(DiskJob::SnapshotChild));
    master.tick_after(100);
    assert!(master.told(&Event::ReplicaDropped { why: ReplicaDropped::NoSnapshot, offset: Offset(280) }));
    assert!(master.effects.iter().any(|it| matches!(it, Effect::Client(_, ClientOutput::Close))));
    assert_eq!(master.info("rdb_last_bgsave_status"), "err");
}

#[test]
fn cf_40_a_file_for_a_synchronisation_only_is_removed_where_that_is_wanted() {
    for (wanted, points, removed) in [("no", "", false), ("yes", "", true), ("yes", "3600 1", false)] {
        let prepare = |node: &mut Bench| {
            node.ask_words(&["CONFIG", "SET", "save", points, "rdb-del-sync-files", wanted]);
        };
        let unlinks = |node: &mut Bench| {
            let is_unlinked =
                |step: &DiskStep| matches!(step, DiskStep::Unlink { file } if file == "dump.rdb");
            node.serve_disk(None).iter().any(is_unlinked)
        };
        let mut master = Bench::formed(0);
        prepare(&mut master);
        master.ask("CONFIG SET repl-diskless-sync no");
        greet(&mut master);
        master.serve_disk(None);
        let is_removed = (0..25).any(|_| {
            master.tick_after(100);
            unlinks(&mut master)
        });
        assert_eq!(is_removed, removed, "the master's: {wanted} {points}");
        let mut replica = in_transfer();
        prepare(&mut replica);
        from_master(&mut replica, bulk(true, 1000, 1000));
        assert!(!unlinks(&mut replica), "it is needed");
        let load = loading(&replica).expect("all is there");
        replica.input(Input::Loaded { load });
        assert_eq!(unlinks(&mut replica), removed, "the replica's: {wanted} {points}");
    }
}

#[test]
fn rp_21_the_file_that_came_is_what_a_restart_begins_with() {
    let mut replica = in_transfer();
    from_master(&mut replica, bulk(true, 1000, 1000));
    let file = replica.serve_disk(None).into_iter().find_map(|step| match step {
        DiskStep::Append { file, bytes } if file == "temp-sync.rdb" => Some(bytes.to_vec()),
        _ => None,
    });
    let files = Files::from([("dump.rdb".to_owned(), file.expect("it is written"))]);
    let settings = Settings { save: Vec::new(), ..Settings::default() };
    let mut restarted =
        Bench::boot_with(6379, settings, Some(replica.config().as_bytes()), files).expect("a good file");
    assert_eq!(restarted.info("master_replid"), ReplicationId([3; 5]).to_string(), "RB-4");
    restarted.ask("READONLY");
    assert_eq!(restarted.ask("GET bar"), Reply::bulk("new"));
}

#[test]
fn rp_21_a_file_that_cannot_be_kept_costs_the_old_data_only_after_it_was_written() {
    for (step, is_lost) in [(0, false), (1, false), (2, true), (3, true)] {
        let mut replica = Bench::formed(5);
        replica.ask("READONLY");
        from_master(&mut replica, stream(&["SELECT 0", "SET bar old"]));
        begin_transfer(&mut replica);
        from_master(&mut replica, bulk(true, 1000, 1000));
        let result = Err(DiskFailure { step, error: DiskError::NoSpace });
        replica.input(Input::Disk(DiskAnswer { job: DiskJob::ReceivedSnapshot, result }));
        assert!(replica.told(&Event::SyncAborted { why: ReplicationDown::NotKept, received: 1000 }));
        let connections =
            replica.effects.iter().filter(|it| matches!(it, Effect::CloseMaster | Effect::ConnectMaster(_)));
        let connections: Vec<&Effect> = connections.collect();
        assert!(
            matches!(connections.as_slice(), [Effect::CloseMaster, Effect::ConnectMaster(_)]),
            "RP-13: the old connection is closed, and a new one opened at once: {connections:?}"
        );
        let expected = if is_lost { Reply::Null } else { Reply::bulk("old") };
        assert_eq!(replica.ask("GET bar"), expected, "step {step}");
    }
}
