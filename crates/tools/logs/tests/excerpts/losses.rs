//! Masters that serve less data than their shard had.

use rcsim_logs::{Certainty, answer};

use super::{Answer, of, of_files};

const REQUEST: &str = "7:S @00:00.000 * Connecting to MASTER 10.0.0.1:6379
    7:S @00:00.002 * Partial resynchronization not possible (no cached master)";
const FULL_SYNC: &str = "7:S @00:05.000 * Full resync from master: cdcd:880000";
const SYNCED: &str = "7:S @00:06.000 * MASTER <-> REPLICA sync: Finished with success";
const AOF: &str = "7:M @00:00.000 * Done loading RDB, keys loaded: 0, keys expired: 0.
    7:M @00:00.000 * DB loaded from append only file: 0.002 seconds";
const AHEAD: &str = "9:M @10:00.900 * Partial resynchronization not accepted: Requested offset for second ID was 900, but I can reply up to 500";

impl Answer {
    #[track_caller]
    fn has_losses(&self, expected: &[(&str, Certainty)]) -> &Answer {
        let found =
            Vec::from_iter(self.explanation.losses.iter().map(|loss| (loss.kind.word(), loss.certainty)));
        assert_eq!(found, expected, "{}", self.text);
        self
    }
}

fn elected(before: &[&str], offset: u64) -> Answer {
    of(&format!(
        "{}
        7:S @00:24.050 # Start of election delayed for 640 milliseconds (rank #0, primary rank #0, offset {offset}).
        7:S @00:24.750 # Starting a failover election for epoch 9.
        7:S @00:24.755 # Failover election won: I'm the new master.",
        before.join("\n")
    ))
}

/// The log of a master whose first process ends with `end`, and whose second one logs `load` and then `later`.
fn restarted(end: &str, load: &str, later: &str) -> String {
    format!(
        "8:M @00:00.000 * Node configuration loaded, I'm <a>
        8:M @00:00.010 * DB loaded from append only file: 0.002 seconds
        8:M @00:02.100 * Cluster state changed: ok
        {end}
        9:C @10:00.000 * oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo
        9:M @10:00.004 * Node configuration loaded, I'm <a>
        {load}
        {later}
        9:M @10:02.100 * Cluster state changed: ok"
    )
}

fn snapshot(keys: u64) -> String {
    format!(
        "9:M @10:00.010 * Done loading RDB, keys loaded: {keys}, keys expired: 0.
        9:M @10:00.010 * DB loaded from disk: 0.004 seconds"
    )
}

#[test]
fn an_election_during_a_first_sync_loses_the_shard() {
    let found = elected(&[REQUEST, FULL_SYNC], 0);
    found
        .has_losses(&[("unsynced-successor", Certainty::Likely)])
        .says("won the election during a full sync, so the shard's keys are probably lost")
        .says("copy the old master's data files before it starts");
    assert_eq!(
        answer::to_json(&found.night, &found.explanation)["data_losses"][0]["kind"],
        "unsynced-successor"
    );
    elected(&[REQUEST], 0)
        .has_losses(&[("unsynced-successor", Certainty::Unsure)])
        .says("before it had synced");
    elected(&[AOF, REQUEST, FULL_SYNC], 0).says("it may lack the writes since").omits("probably lost");
}

#[test]
fn an_election_with_an_offset_or_after_a_sync_is_no_loss() {
    elected(&[REQUEST, FULL_SYNC], 4711).has_losses(&[]);
    elected(&[REQUEST, FULL_SYNC, SYNCED], 0).has_losses(&[]).omits("may be lost");
}

#[test]
fn a_sync_has_its_own_number_of_keys() {
    let synced = |load: &str| {
        of(&format!(
            "{AOF}
            7:S @00:00.030 * Connecting to MASTER 10.0.0.1:6379
            {load}
            7:S @00:00.120 * MASTER <-> REPLICA sync: Finished with success"
        ))
    };
    let load =
        |keys: u64| format!("7:S @00:00.100 * Done loading RDB, keys loaded: {keys}, keys expired: 0.");
    synced(&load(506)).says("a full copy").omits("no keys");
    synced("").says("a full copy").omits("no keys");
    synced(&load(0)).says("which had no keys");
}

#[test]
fn a_master_that_restarts_with_fewer_keys_than_its_replica_had_has_lost_some() {
    let asks = "9:M @10:00.900 * Replica 10.0.0.4:6379 asks for synchronization";
    let master = restarted("", &snapshot(506), &format!("{asks}\n{AHEAD}"));
    let replica = "7:S @00:03.000 * Configuration change detected. Reconfiguring myself as a replica of <a>
        7:S @00:04.000 * Done loading RDB, keys loaded: 1005, keys expired: 0.
        7:S @00:04.000 * MASTER <-> REPLICA sync: Finished with success
        7:S @10:06.000 * MASTER <-> REPLICA sync: Finished with success";
    of_files(&[("a.log", &master), ("b.log", replica)])
        .has_losses(&[("rolled-back", Certainty::Likely)])
        .says("a restarted from a snapshot with 506 keys and stayed a master")
        .says("b had loaded 1,005 keys")
        .says("its replica b replaced its own data with a copy at 17:10:06.000");
    of(&master).has_losses(&[("rolled-back", Certainty::Unsure)]);
}

#[test]
fn a_master_that_restarts_empty_has_lost_all() {
    let mismatch = "9:M @10:00.900 * Partial resynchronization not accepted: Replication ID mismatch";
    of(&restarted("", "", mismatch)).has_losses(&[("empty-restart", Certainty::Likely)]);
    let whole = format!("8:C @00:00.000 * oO0OoO0OoO0Oo Redis is starting\n{}", restarted("", "", ""));
    of(&whole).has_losses(&[("empty-restart", Certainty::Unsure)]);
    of(&restarted("", "...", "")).has_losses(&[]);
}

#[test]
fn a_restart_that_keeps_the_data_or_gives_up_the_slots_is_no_loss() {
    let exit = "8:M @09:59.000 # Redis is now ready to exit, bye bye...";
    let continued =
        "9:M @10:00.900 * Partial resynchronization request from 10.0.0.4:6379 accepted. Sending 0 bytes";
    let replaced = "9:M @10:00.900 # Configuration change detected. Reconfiguring myself as a replica of <b>";
    let aof = AOF.replace("7:M @00:00.000", "9:M @10:00.010");
    for log in [
        restarted(exit, &snapshot(506), ""),
        restarted(exit, &snapshot(0), ""),
        restarted("", &snapshot(506), continued),
        restarted("", "", replaced),
        restarted("", &aof, ""),
    ] {
        of(&log).has_losses(&[]);
    }
    of(&restarted(exit, &snapshot(506), AHEAD)).has_losses(&[("rolled-back", Certainty::Unsure)]);
}
