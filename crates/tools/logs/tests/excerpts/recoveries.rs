//! A fault has an end only if a line shows it.

use rcsim_logs::scenario;
use rcsim_logs::time::clock;

use super::missing_logs::of_logs;
use super::{Answer, of, of_files};

const SAVE_FAILS: &str = "7:M @00:00.000 * Background saving started by pid 9
    9:C @00:00.010 # Write error saving DB on disk: No space left on device
    7:M @00:00.100 # Background saving error";
const AOF_FAILS: &str = "7:M @00:00.000 # Error writing to the AOF file: No space left on device
    7:M @00:31.000 # Error writing to the AOF file: No space left on device";

impl Answer {
    /// Checks the end of each fault; empty if it has none.
    #[track_caller]
    pub(super) fn has_ends(&self, expected: &[&str]) -> &Answer {
        let ends = self.explanation.faults.iter().map(|fault| fault.until_ms.map(clock).unwrap_or_default());
        assert_eq!(ends.collect::<Vec<_>>(), expected, "{}", self.text);
        self
    }

    fn timeline(&self) -> (String, String) {
        let (scenario, assumed) = scenario(&self.night, &self.explanation);
        (scenario.to_json(), assumed.join("\n"))
    }
}

#[test]
fn a_log_that_ends_in_errors_shows_no_recovery() {
    for log in [SAVE_FAILS, AOF_FAILS, "7:M @00:00.000 # Fail to fsync the AOF file: Input/output error"] {
        let answer = of(log);
        answer.has_ends(&[""]).says("no recovery is logged").omits("until");
        let (json, assumed) = answer.timeline();
        assert!(
            !json.contains("\"for\"") && assumed.contains("lasts to the end of the run"),
            "{json}{assumed}"
        );
    }
}

#[test]
fn a_disk_fault_ends_with_the_first_success_of_its_own_kind() {
    let saved = "7:M @05:00.000 * Background saving terminated with success";
    let solved = "7:M @06:00.000 * AOF write error looks solved. The server can write again.";
    let answer = of(&format!("{SAVE_FAILS}\n{saved}\n{solved}"));
    assert!(answer.has_ends(&["17:05:00.000"]).timeline().0.contains("\"for\""));
    of(&format!("{AOF_FAILS}\n{saved}\n{solved}")).has_ends(&["17:06:00.000"]);
    of(&format!("{AOF_FAILS}\n{saved}")).has_ends(&[""]);
    of(&format!("{SAVE_FAILS}\n11:C @00:06.000 * DB saved on disk")).has_ends(&["17:00:06.000"]);
    of_files(&[("db.log.1", SAVE_FAILS), ("db.log", saved)]).has_ends(&["17:05:00.000"]);
}

#[test]
fn errors_after_a_recovery_are_a_new_fault() {
    of(&format!(
        "{SAVE_FAILS}
        7:M @00:06.000 * Background saving terminated with success
        7:M @00:09.000 # Background saving error"
    ))
    .has_ends(&["17:00:06.000", ""]);
}

#[test]
fn a_slow_fsync_has_no_end_and_the_scenario_says_that_it_assumes_one() {
    let slow = |at: &str| format!("7:M @{at} * Asynchronous AOF fsync is taking too long (disk is busy?).\n");
    let answer = of(&(slow("00:02.000") + &slow("00:09.000")));
    let (_, assumed) = answer.has_ends(&[""]).timeline();
    assert!(assumed.contains("ends at 17:00:09.000, although no line shows its end"), "{assumed}");
}

#[test]
fn a_link_that_breaks_again_at_once_has_not_recovered() {
    let log = "8:S @00:00.000 # Connection with master lost.
        8:S @00:01.000 * MASTER <-> REPLICA sync: Master accepted a Partial Resynchronization.";
    of(log).has_ends(&["17:00:01.000"]);
    of(&format!("{log}\n8:S @00:01.200 # Connection with master lost."))
        .has_ends(&[""])
        .says("whether db synced again");
}

#[test]
fn the_start_of_a_sync_is_no_recovery() {
    of("8:S @00:00.000 * Connection with primary lost.
        8:S @00:01.000 * Dual channel replication: PRIMARY <-> REPLICA sync: Primary accepted a Partial Resynchronization, RDB load in background.")
    .has_faults(&[])
    .omits("continued replication");
    let master = "1:M @05:00.000 * Connection with replica 192.0.2.3:6379 lost.
        1:M @05:00.600 * Replica 192.0.2.3:6379 asks for synchronization";
    of_logs(&[master]).has_ends(&[""]);
    let at_once = master.replace(".600", ".003")
        + "\n1:M @05:00.003 * Partial resynchronization not accepted: Replication ID mismatch";
    of_logs(&[&at_once]).has_ends(&[""]);
    let synced = "1:M @05:40.000 * Synchronization with replica 192.0.2.3:6379 succeeded";
    of_logs(&[&format!("{master}\n{synced}")]).has_ends(&["17:05:40.000"]);
}

#[test]
fn a_node_that_is_still_missed_has_not_recovered_because_it_saves() {
    let misses = "1:M @05:00.000 * Marking node <a> as failing (quorum reached).";
    of_logs(&["1:M @06:00.000 * DB saved on disk", misses]).has_ends(&[""]);
}

#[test]
fn suspicions_that_lead_to_nothing_show_no_end() {
    let suspects = "1:M @05:00.000 * NODE <a> () possibly failing.";
    of_logs(&["", suspects, suspects]).says("a was cut off").has_ends(&[""]);
}

#[test]
fn a_partition_is_not_over_while_one_of_its_nodes_is_still_away() {
    let down = "1:M @05:00.000 # Cluster state changed: fail";
    let back = format!("{down}\n1:M @05:40.000 * Cluster state changed: ok");
    let misses = "1:M @05:00.200 * Marking node <a> as failing (quorum reached).
        1:M @05:00.200 * Marking node <b> as failing (quorum reached).";
    of_logs(&[&back, down, misses]).has_ends(&[""]).says("no line shows the return of b");
    of_logs(&[&back, &back, misses]).says(", until ");
}
