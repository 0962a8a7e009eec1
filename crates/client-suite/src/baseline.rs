//! Connections that already outlive `close` in `healthy`, the *baseline* test of a workload.
//!
//! Every test ends with `close`, so each would fail for that leak, and hide what else it shows. The other tests of the
//! workload therefore get only a remark, unless their nodes are left with more connections than those of the baseline.

use crate::{Check, Finding, TestResult, Workload};

/// A fault fills a client's pools, so the same leak can be this many connections larger, on all nodes together.
const POOL_SLACK: u64 = 3;

/// The most connections that one node was left with in the baseline test of a workload. It is 0 unless that test is among
/// these results, and has failed `no-leak`.
pub(crate) fn known_leak(results: &[TestResult], workload: Workload) -> u64 {
    let baseline = results.iter().find(|it| it.test.is_baseline() && it.test.workload == workload);
    let failed = baseline.filter(|result| result.failures().any(|it| it.check == Check::NoLeak));
    failed.map_or(0, |result| result.left_open)
}

/// Turns the failure for the connections that each node is left with into a remark, if the [`known_leak`] explains them.
/// Nodes are not matched by name, because a failover gives one the connections of another.
pub(crate) fn excused(finding: Finding, left_open: &[u64], known: u64) -> Finding {
    let excess: u64 = left_open.iter().map(|count| count.saturating_sub(known)).sum();
    if !finding.is_failure || known == 0 || excess > POOL_SLACK {
        return finding;
    }
    let text = format!("{}; this workload already fails for that in healthy", finding.text);
    Finding { is_failure: false, text, ..finding }
}

#[cfg(test)]
mod tests {
    use rcsim_gateway::Situation;

    use super::*;
    use crate::Test;

    fn leak() -> Finding {
        Finding::failure(Check::NoLeak, "connections are still open".to_owned())
    }

    #[test]
    fn the_baseline_excuses_the_same_leak_on_more_nodes_but_no_new_or_larger_one() {
        let fails = |left_open: [u64; 4], known: u64| excused(leak(), &left_open, known).is_failure;
        assert!(!fails([2, 2, 2, 2], 2) && !fails([5, 1, 1, 0], 2));
        assert!(fails([6, 1, 1, 0], 2) && fails([3, 3, 3, 3], 2) && fails([1, 0, 0, 0], 0));
        assert!(excused(leak(), &[2], 2).text.ends_with("in healthy"));
    }

    #[test]
    fn only_a_failure_of_the_same_check_in_the_baseline_of_the_same_workload_counts() {
        let known = |situation: &str, workload: Workload, finding: Finding| {
            let situations = vec![Situation::named(situation).expect("a situation")];
            let mut result = TestResult::not_judged(Test { situations, workload }, String::new());
            (result.findings, result.left_open) = (vec![finding], 4);
            known_leak(&[result], Workload::Scripts)
        };
        assert_eq!(known("healthy", Workload::Scripts, leak()), 4);
        assert_eq!(known("takeover", Workload::Scripts, leak()), 0);
        assert_eq!(known("healthy", Workload::Scans, leak()), 0);
        assert_eq!(known("healthy", Workload::Scripts, Finding::remark(Check::NoLeak, String::new())), 0);
        assert_eq!(known("healthy", Workload::Scripts, Finding::failure(Check::NoStorm, String::new())), 0);
    }
}
