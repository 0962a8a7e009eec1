//! The reasons why a run is inconclusive, as clauses of the verdict, and what the user can do about each.
//!
//! Entries without effect, open expectations, programs and clusters that never formed have their own modules.

use rcsim_observe::{Doubt, LastingOutage, Summary};

use crate::answer::assumptions;
use crate::time::rounded;

/// The advised `at-least` is no longer, in ms, so that it holds for other seeds too.
const ADVISED_OUTAGE_MS: u64 = 10_000;

/// One clause for each of those doubts.
pub(super) fn clauses(run: &Summary) -> Vec<String> {
    run.judgement().doubts.iter().filter_map(|doubt| Some(in_words(doubt, run)?.0)).collect()
}

/// One next step for each.
pub(super) fn steps(run: &Summary) -> Vec<String> {
    run.judgement().doubts.iter().filter_map(|doubt| Some(in_words(doubt, run)?.1)).collect()
}

fn in_words(doubt: &Doubt, run: &Summary) -> Option<(String, String)> {
    let (clause, step) = match doubt {
        Doubt::IdleEntry | Doubt::NoCluster | Doubt::UntestedPrograms | Doubt::OpenExpectation => {
            return None;
        }
        Doubt::LastingOutage(outage) => return Some(lasting_outage(outage)),
        Doubt::Assumption(value) => return assumptions::refutation(*value, run),
        Doubt::UnreachedEntry(id) => (
            format!("the timeline ended before it reached {id}"),
            "see in the story why what that entry waits for did not happen, or set a later `until`",
        ),
        Doubt::IdleNemesis { has_begun: false } => {
            ("the run ended before the first random fault".to_owned(), "run for longer")
        }
        Doubt::IdleNemesis { has_begun: true } => (
            "none of the random faults had an effect".to_owned(),
            "give the nemesis other `faults` or `nodes`, or give its victims something to do",
        ),
        Doubt::FailedOperator(index) => (
            crate::failed_operations::in_words(&run.impact.failed_operations[*index], run),
            "correct its command line by what it has printed; if it is meant to fail, give the entry its `exit`",
        ),
        Doubt::NeverSynced(replica) => (
            format!(
                "the syncs of {} keep failing, so it cannot replace its master",
                run.names.place(*replica)
            ),
            r#"check `masterauth` and the nodes' versions; if that is intended, expect { "event": "sync-aborted" }"#,
        ),
        Doubt::NoFailover { master, down_ns } => (
            format!(
                "a random fault took {} away for {}, and no replica tried to take over, so no failover was tested",
                run.names.place(*master),
                rounded(*down_ns)
            ),
            r#"check the replicas' settings; if the cluster is not meant to fail over, expect { "never": "promoted" }"#,
        ),
    };
    Some((clause, step.to_owned()))
}

fn lasting_outage(outage: &LastingOutage) -> (String, String) {
    let length_ns = outage.until_ns - outage.from_ns;
    let length = rounded(length_ns);
    let clause = match (outage.is_of_writes, outage.is_healed) {
        (false, false) => format!("slots are still down at the end, after {length}"),
        (true, false) => format!("slots still accept no writes at the end, after {length}"),
        (false, true) => format!("slots were down for {length}, until rcsim itself ended the faults"),
        (true, true) => format!("slots accepted no writes for {length}, until rcsim itself ended the faults"),
    };
    let least = match (length_ns / 1_000_000).min(ADVISED_OUTAGE_MS) {
        ms @ ..1_000 => format!("{}ms", ms.max(1)),
        ms => format!("{}s", ms / 1_000),
    };
    let writes = if outage.is_of_writes { r#", "writes": true"# } else { "" };
    (
        format!("{clause}, and the scenario does not expect that"),
        format!(
            r#"if that outage is intended, expect {{ "longest-outage": {{ "at-least": "{least}" }}{writes} }}"#
        ),
    )
}
