//! Forks that block a server.

use rcsim_logs::Certainty;

use super::{of, of_files};

const SAVE: [&str; 2] = ["10000 changes in 60 seconds. Saving...", "Background saving started by pid 977"];

fn fork([before, after]: [&str; 2], end: &str) -> String {
    format!("41:M @00:00.010 * {before}\n41:M @{end}.400 * {after}\n")
}

#[test]
fn a_slow_fork_explains_why_its_master_was_replaced() {
    let rewrite = "Background append only file rewriting started by pid 977";
    for lines in [
        SAVE,
        ["Starting BGSAVE for SYNC with target: disk", SAVE[1]],
        [
            "Starting BGSAVE for SYNC with target: replicas sockets",
            "Background RDB transfer started by pid 977",
        ],
        ["Starting automatic rewriting of AOF on 100% growth", rewrite],
        ["Creating AOF incr file appendonly.aof.2.incr.aof on background rewrite", rewrite],
    ] {
        for (end, seconds) in [("00:04", 4), ("00:40", 40), ("01:30", 90)] {
            of(&format!(
                "{}41:M @{end}.402 # Connection with replica 10.0.0.4:6379 lost.
                41:M @{end}.405 # Configuration change detected. Reconfiguring myself as a replica of <b>",
                fork(lines, end)
            ))
            .has_faults(&[("pause", Certainty::Said)])
            .says(&format!("a fork took {seconds} s"))
            .omits("what led to");
        }
    }
}

#[test]
fn a_slow_fork_that_others_notice_is_one_fault() {
    let own = format!(
        "41:M @00:00.000 * Node configuration loaded, I'm <a>\n{}41:M @00:40.401 # Cluster state changed: fail",
        fork(SAVE, "00:40")
    );
    let other = "7:M @00:00.000 * Node configuration loaded, I'm <b>
        7:M @00:38.000 * Marking node <a> as failing (quorum reached).
        7:M @00:40.500 * Clear FAIL state for node <a>: master without slots is reachable again.";
    of_files(&[("a.log", &own), ("b.log", other)]).has_faults(&[("pause", Certainty::Said)]);
}

#[test]
fn a_fork_without_consequences_is_no_fault() {
    of(&fork(SAVE, "00:03")).has_faults(&[]).says("blocked for 3 s");
    of(&fork(SAVE, "00:00")).has_faults(&[]).omits("fork");
}

#[test]
fn a_later_save_does_not_end_an_earlier_fork() {
    let failed = fork([SAVE[0], "Can't save in background: fork: Cannot allocate memory"], "00:00");
    for earlier in [failed, fork(SAVE, "00:00")] {
        of(&format!("{earlier}41:M @05:00.000 * {}", SAVE[1])).omits("blocked").omits("froze");
    }
}
