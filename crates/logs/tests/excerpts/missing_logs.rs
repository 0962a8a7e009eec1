//! Complete logs of only some nodes of a cluster.

use rcsim_logs::Certainty;

use super::{Answer, of_files};

/// The answer to the complete logs of `<a>`, `<b>` and a fourth node, as far as lines are given. `<c>` has no log.
fn of_logs(lines: &[&str]) -> Answer {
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
