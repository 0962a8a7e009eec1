//! The whole logs of some nodes of a cluster, in which every node has its own host and the default port.

use rcsim_logs::Certainty;

use super::of_files;

/// The log of the master `<a>` at 192.0.2.1, up to the sync with its replica.
const MASTER: &str = "
    1:M @00:00.100 * oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo
    1:M @00:00.100 * Running mode=cluster, port=6379.
    1:M @00:00.100 * Node configuration loaded, I'm <a>
    1:M @00:00.101 * Ready to accept connections tcp
    1:M @00:01.005 * Replica 192.0.2.4:6379 asks for synchronization
    1:M @00:01.005 * Partial resynchronization request from 192.0.2.4:6379 accepted. Sending 0 bytes of backlog starting from offset 9.
";

/// The log of its replica `<b>` at 192.0.2.4, which starts a moment earlier.
const REPLICA: &str = "
    1:M @00:00.000 * oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo
    1:M @00:00.000 * Running mode=cluster, port=6379.
    1:M @00:00.000 * Node configuration loaded, I'm <b>
    1:M @00:00.001 * RDB file was saved with checksum disabled: no check performed.
    1:M @00:00.001 * Ready to accept connections tcp
    1:S @00:00.002 * Connecting to MASTER 192.0.2.1:6379
    1:S @00:00.003 # Error condition on socket for SYNC: Connection refused
    1:S @00:01.002 * Connecting to MASTER 192.0.2.1:6379
    1:S @00:01.004 * Trying a partial resynchronization (request <c>:9).
    1:S @00:01.006 * Successful partial resynchronization with master.
";

/// The log of another master, `<c>`.
const BYSTANDER: &str = "
    1:M @00:00.050 * oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo
    1:M @00:00.050 * Running mode=cluster, port=6379.
    1:M @00:00.050 * Node configuration loaded, I'm <c>
    1:M @00:00.051 * Ready to accept connections tcp
";

#[test]
fn a_sync_request_tells_the_addresses_of_both_ends() {
    let answer = of_files(&[("a.log", MASTER), ("b.log", REPLICA), ("c.log", BYSTANDER)]);
    let owner =
        |address| answer.night.at_address(address).map(|member| answer.night.members[member].name.as_str());
    assert_eq!((owner("192.0.2.1:6379"), owner("192.0.2.4:6379")), (Some("a"), Some("b")));
}

#[test]
fn a_replica_that_starts_before_its_master_shows_no_fault() {
    let answer = of_files(&[("a.log", MASTER), ("b.log", REPLICA), ("c.log", BYSTANDER)]);
    answer.has_faults(&[]).omits("mentioned by other nodes");
}

#[test]
fn a_replica_that_loads_its_data_at_the_start_was_never_a_master() {
    let loading = "Done loading RDB, keys loaded: 3, keys expired: 0.
        1:M @00:00.001 * DB loaded from disk: 0.000 seconds";
    let replica = REPLICA.replace("RDB file was saved with checksum disabled: no check performed.", loading);
    let night = of_files(&[("a.log", MASTER), ("b.log", &replica)]).night;
    assert_eq!((night.members[1].name.as_str(), night.is_master(1, night.span_ms().0)), ("b", Some(false)));
}

#[test]
fn a_death_that_closes_no_connection_may_be_a_power_loss() {
    let master = format!(
        "{MASTER}
        1:M @02:00.000 * oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo
        1:M @02:00.000 * Node configuration loaded, I'm <a>"
    );
    let replica = format!(
        "{REPLICA}
        1:S @01:00.000 * FAIL message received from <c> about <a>
        1:S @01:00.000 # Cluster state changed: fail
        1:S @02:00.100 * Clear FAIL state for node <a>: is reachable again and nobody is serving its slots after some time."
    );
    let answer = of_files(&[("a.log", &master), ("b.log", &replica)]);
    answer.has_faults(&[("power-off", Certainty::Unsure), ("restart", Certainty::Said)]);
    answer.says("its replication connection with b was never closed");
}

#[test]
fn a_sync_request_shows_a_time_zone_and_most_logs_keep_their_clock() {
    let early = MASTER.replace('@', "04 May 2025 15:");
    let answer = of_files(&[("a.log", &early), ("b.log", REPLICA), ("c.log", BYSTANDER)]);
    let leads: Vec<i64> = answer.night.members.iter().map(|member| member.clock.ahead_ms).collect();
    assert_eq!(leads, [-2 * 3_600_000, 0, 0]);
}
