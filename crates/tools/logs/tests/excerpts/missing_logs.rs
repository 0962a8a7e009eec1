//! Complete logs of only some nodes of a cluster.

use rcsim_logs::Certainty;

use super::{Answer, of_files};

/// The answer to the complete logs of `<a>`, `<b>` and a fourth node, as far as lines are given. `<c>` has no log.
pub(super) fn of_logs(lines: &[&str]) -> Answer {
    let log = |(id, lines): (&str, &&str)| {
        format!(
            "1:M @00:00.000 * oO0OoO0OoO0Oo Valkey is starting oO0OoO0OoO0Oo
             1:M @00:00.001 * Node configuration loaded, I'm {}
             1:M @00:00.002 * Cluster state changed: ok
             {lines}",
            id.repeat(20)
        )
    };
    let logs: Vec<String> = ["1a", "2b", "4d"].into_iter().zip(lines).map(log).collect();
    let files: Vec<_> =
        ["a.log", "b.log", "d.log"].into_iter().zip(logs.iter().map(String::as_str)).collect();
    of_files(&files)
}

const QUIET: &str = "1:M @09:00.000 * DB saved on disk";

#[test]
fn a_valkey_replica_is_no_master_during_its_start() {
    let answer = of_logs(&["1:S @00:00.003 * Connecting to PRIMARY 192.0.2.3:6379"]);
    assert_eq!(answer.night.is_master(0, answer.night.span_ms().0), Some(false));
}

#[test]
fn a_node_that_reports_its_minority_was_cut_off_even_if_no_other_master_has_a_log() {
    let cut_off = "1:M @05:00.000 # Cluster state changed: fail
        1:M @05:00.000 # Cluster is currently down: I am part of a minority partition.
        1:M @05:30.000 * Cluster state changed: ok";
    let replica = "1:S @00:00.003 * Before turning into a replica, using my own primary parameters
        1:S @05:00.200 * FAIL message received from <c> () about <a> ()
        1:S @05:25.000 * Clear FAIL state for node <a> (): is reachable again and nobody is serving its slots after some time.";
    of_logs(&[cut_off, replica]).says("a was cut off from the other nodes").omits("a froze");
    let by_quorum = replica.replace(
        "FAIL message received from <c> () about <a> ()",
        "Marking node <a> as failing (quorum reached).",
    );
    of_logs(&[cut_off, &by_quorum]).says("a was cut off from the other nodes");
}

#[test]
fn the_votes_show_which_command_made_a_replica_replace_its_working_master() {
    let master = "1:M @05:00.000 * Connection with replica 192.0.2.3:6379 lost.
        1:M @05:00.002 * Configuration change detected. Reconfiguring myself as a replica of <c>
        1:S @05:00.002 * Connecting to PRIMARY 192.0.2.3:6379";
    of_logs(&[master, QUIET]).has_faults(&[("failover-takeover", Certainty::Unsure)]);
    of_logs(&[master, "1:M @04:59.998 * Failover auth granted to <c> for epoch 7"]).has_faults(&[]);
    of_logs(&[master]).has_faults(&[]);
    let voter = format!("1:M @04:59.998 * Failover auth granted to <c> for epoch 7\n{master}");
    of_logs(&[&voter]).has_faults(&[("failover-force", Certainty::Unsure)]);
}

#[test]
fn a_suspicion_that_two_other_nodes_do_not_share_is_a_broken_link() {
    let suspects = "1:M @05:00.000 * NODE <c> () possibly failing.";
    of_logs(&[suspects, QUIET, QUIET]).has_faults(&[("link-cut", Certainty::Unsure)]);
    of_logs(&[suspects, QUIET]).has_faults(&[]);
}

#[test]
fn a_lost_replica_proves_no_crash_if_its_host_has_just_returned_or_its_master_was_demoted() {
    let replica = "1:S @00:00.003 * Connecting to PRIMARY 192.0.2.1:6379
        1:S @00:00.010 * Trying a partial resynchronization (request <c>:9).
        2:M @05:10.000 * oO0OoO0OoO0Oo Valkey is starting oO0OoO0OoO0Oo
        2:M @05:10.001 * Node configuration loaded, I'm <b>";
    for (role_and_time, certainty) in [
        ("M @05:00.000", Certainty::Likely),
        ("M @05:09.990", Certainty::Unsure),
        ("S @05:00.000", Certainty::Unsure),
    ] {
        let master = format!(
            "1:M @00:00.011 * Replica 192.0.2.2:6379 asks for synchronization
             1:{role_and_time} * Connection with replica 192.0.2.2:6379 lost."
        );
        of_logs(&[&master, replica]).has_faults(&[("crash", certainty), ("restart", Certainty::Said)]);
    }
}

#[test]
fn a_master_shows_whether_its_replica_lost_only_the_link_or_restarted() {
    let master = "1:M @05:00.000 * Connection with replica 192.0.2.3:6379 lost.
        1:M @05:00.600 * Replica 192.0.2.3:6379 asks for synchronization";
    of_logs(&[master, QUIET]).has_faults(&[("replication-cut", Certainty::Unsure)]);
    let mismatch = "1:M @05:00.600 * Partial resynchronization not accepted: Replication ID mismatch";
    of_logs(&[&format!("{master}\n{mismatch}"), QUIET]).has_faults(&[("crash", Certainty::Unsure)]);
    of_logs(&[&master.replace("05:00.600", "05:20.000"), QUIET]).has_faults(&[]);
}

#[test]
fn sync_requests_give_the_addresses_if_they_are_logged_twice_or_with_a_steady_clock_offset() {
    let replica = "1:S @00:00.003 * Connecting to PRIMARY 192.0.2.1:6379
        1:S @00:00.010 * Trying a partial resynchronization (request 7:9).
        1:S @05:00.000 * Connection with primary lost.
        1:S @05:00.010 * Trying a partial resynchronization (request 7:9).";
    for (times, found) in [
        (["00:00.011", "00:00.016"], Some(0)),
        (["00:02.011", "05:02.012"], Some(0)),
        (["00:02.011", "05:01.012"], None),
    ] {
        let master = times.map(|at| format!("1:M @{at} * Replica 192.0.2.2:6379 asks for synchronization"));
        assert_eq!(
            of_logs(&[&master.join("\n"), replica]).night.at_address("192.0.2.1:6379"),
            found,
            "{times:?}"
        );
    }
}

const MISSES_A: &str = "1:M @00:05.000 * Marking node <a> as failing (quorum reached).
    1:M @00:20.000 * Clear FAIL state for node <a>: replica is reachable again.";

#[test]
fn a_node_that_reports_the_cluster_down_long_before_the_others_hear_it_was_not_frozen() {
    let cut_off = "1:S @00:09.000 # Cluster state changed: fail\n1:S @00:20.100 * Cluster state changed: ok";
    of_logs(&[cut_off, MISSES_A]).says("a was cut off from the other nodes").omits("a froze");
}

#[test]
fn the_time_zone_of_a_node_that_was_cut_off_follows_from_its_fail_flag() {
    let cut_off = "1:M @30:00.000 * Node configuration loaded, I'm <a>
        1:M @30:00.002 * Cluster state changed: ok
        1:M @30:05.900 # Cluster state changed: fail";
    let night = of_files(&[("a.log", cut_off), ("b.log", MISSES_A)]).night;
    assert_eq!(night.members[0].clock.ahead_ms - night.members[1].clock.ahead_ms, 30 * 60_000);
}
