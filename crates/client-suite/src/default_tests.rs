//! Which tests run unless `--situation` chooses. Leaving out those that nearly repeat another keeps a run to a minute.

use crate::{Test, Workload};

/// Situations that add something for only a few workloads.
#[rustfmt::skip]
const NARROW_SITUATIONS: &[(&str, &[&str])] = &[
    ("idle", &["commands", "blocking-reads", "pub-sub", "sharded-pub-sub"]),
    // To a client, it looks like `takeover`.
    ("forced-failover", &["commands"]),
    ("no-replicas", &["commands", "scans", "replica-reads", "pub-sub"]),
    ("two-replicas", &["commands", "scans", "replica-reads"]),
    ("starts-half-moved", &["commands"]),
    // All kinds of request use the seeds alike.
    ("only-seed-dies", &["commands", "pub-sub", "sharded-pub-sub", "mixed"]),
    ("replica-seed", &["commands", "scans", "replica-reads"]),
    ("empty-seed", &["commands"]),
    // It adds a race to `slow-slot-moves`, which the other workloads would only meet again.
    ("slow-moves-disconnect", &["commands", "pipelines", "mixed"]),
];

/// Workloads that share most of a library's code with another, each with the situations that reach the rest.
#[rustfmt::skip]
const NARROW_WORKLOADS: &[(Workload, &[&str])] = &[
    (Workload::Watches, &["master-crashes", "master-stalls", "manual-failover", "slot-moves", "slot-half-moved", "connections-killed", "lost-reply"]),
    (Workload::MultiKey, &["master-crashes", "master-stalls", "slot-moves", "slot-half-moved", "slot-unassigned", "try-again"]),
    (Workload::RawCommands, &["master-crashes", "replica-crashes", "no-replicas", "slot-half-moved", "shard-removed", "rollout-moves-nodes", "total-outage"]),
    (Workload::Cancellations, &["master-stalls", "master-switched-off", "split-replies", "slow-master-crashes", "slow-slot-moves", "slow-half-moved"]),
    (Workload::Bursts, &["master-crashes", "shard-added", "connections-killed", "slow-slot-moves"]),
    (Workload::ReplicaPipelines, &["master-crashes", "replica-crashes", "replica-hangs", "slot-half-moved", "loading"]),
    (Workload::Password, &["master-crashes", "replica-replaced", "total-outage", "handshake-interrupted"]),
    (Workload::Patterns, &["master-crashes", "connections-killed"]),
    (Workload::Unsubscribes, &["master-crashes", "master-restarts", "connections-killed"]),
    (Workload::ShardedUnsubscribes, &["master-crashes", "master-restarts", "slot-moves", "connections-killed", "slow-slot-moves"]),
];

pub(crate) fn runs_by_default(test: &Test) -> bool {
    let situation = test.situation_name();
    if let Some(situations) = situations_of(test.workload) {
        return test.is_baseline() || situations.contains(&situation.as_str());
    }
    let narrow = NARROW_SITUATIONS.iter().find(|(name, _)| *name == situation);
    narrow.is_none_or(|(_, workloads)| workloads.contains(&test.workload.name()))
}

/// Whether a workload runs in only a few situations.
pub(crate) fn is_narrow(workload: Workload) -> bool {
    situations_of(workload).is_some()
}

fn situations_of(workload: Workload) -> Option<&'static [&'static str]> {
    NARROW_WORKLOADS.iter().find(|(it, _)| *it == workload).map(|(_, situations)| *situations)
}

#[cfg(test)]
mod tests {
    use rcsim_gateway::Situation;

    use super::*;

    #[test]
    fn every_listed_test_exists() {
        let all: Vec<Workload> = Workload::all().collect();
        let by_situation = NARROW_SITUATIONS.iter().flat_map(|(situation, workloads)| {
            workloads.iter().map(move |it| (situation, Workload::named(it).expect("a workload")))
        });
        let by_workload = NARROW_WORKLOADS
            .iter()
            .flat_map(|(workload, situations)| situations.iter().map(|it| (it, *workload)));
        for (situation, workload) in by_situation.chain(by_workload) {
            let situation = Situation::named(situation).expect("a situation");
            let test = Test { situations: vec![situation], workload };
            assert!(workload.meets(situation, &all) && runs_by_default(&test), "{}", test.name());
        }
    }
}
