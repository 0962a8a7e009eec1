//! The reasons why a run is inconclusive, as clauses of the verdict, and what the user can do about each.
//!
//! Entries without effect, open expectations, programs and clusters that never formed have their own modules.

use rcsim_observe::{Doubt, Summary};

use super::harms;
use crate::answer::assumptions;
use crate::time::rounded;

/// One clause for each of those doubts.
pub(super) fn clauses(run: &Summary) -> Vec<String> {
    run.judgement().doubts.iter().filter_map(|doubt| Some(in_words(doubt, run)?.0)).collect()
}

/// One next step for each.
pub(super) fn steps(run: &Summary) -> Vec<String> {
    let steps = run.judgement().doubts.iter().filter_map(|doubt| Some(in_words(doubt, run)?.1));
    steps.chain(harms::step_to_accept(run)).collect()
}

fn in_words(doubt: &Doubt, run: &Summary) -> Option<(String, String)> {
    let (clause, step) = match doubt {
        Doubt::IdleEntry | Doubt::NoCluster | Doubt::UntestedPrograms | Doubt::OpenExpectation => {
            return None;
        }
        Doubt::Harm(harm) => return Some(harms::in_words(harm, run)),
        Doubt::Assumption(value) => return assumptions::refutation(*value, run),
        Doubt::UnreachedEntry(id) => (
            format!("the timeline ended before it reached {id}"),
            "see in the story why what that entry waits for did not happen, or set a later `until`",
        ),
        Doubt::UnknownOldVersion(id) => (
            format!("{id} starts another version, and the version before it is only assumed"),
            r#"give "cluster" the "version" that it runs today, or add --set version=…"#,
        ),
        Doubt::UnknownFormat(version) => (
            format!(
                "rcsim does not know whether {version} and the other releases of this run load each other's files"
            ),
            "give each version its binary, with --server VERSION=PATH",
        ),
        Doubt::IdleNemesis { has_begun: false } => {
            ("the run ended before the first random fault".to_owned(), "run for longer")
        }
        Doubt::IdleNemesis { has_begun: true } => (
            "none of the random faults had an effect".to_owned(),
            "give the nemesis other `faults` or `nodes`, or give its victims something to do",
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
