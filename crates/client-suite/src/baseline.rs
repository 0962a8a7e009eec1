//! Flaws that a client already shows in `healthy`, the *baseline* test of a workload.
//!
//! Every test ends on a healthy cluster, so each would fail for such a flaw, and hide what else it shows. The other tests of
//! the workload therefore get only a remark, unless the flaw is clearly larger there.

use crate::{Check, Finding, TestResult, Workload};

/// After a fault, a client is connected to more nodes and its pools are fuller, so the same flaw can be this many times larger.
const LARGEST_FACTOR: u64 = 3;

/// The sizes of the flaws at the end of a trial; 0 if there is none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Flaws {
    /// The connections that outlived `close`, without those of failed attempts to connect.
    pub(crate) left_open: u64,
    /// The overhead of a client that keeps refreshing in vain.
    pub(crate) futile_overhead: u64,
}

impl Flaws {
    /// Those for which the baseline test of a workload has failed, if it is among these results.
    pub(crate) fn of_baseline(results: &[TestResult], workload: Workload) -> Flaws {
        let baseline = results.iter().find(|it| it.test.is_baseline() && it.test.workload == workload);
        baseline.map_or_else(Flaws::default, |result| {
            let size = |check: Check, size: u64| {
                if result.failures().any(|it| it.check == check) { size } else { 0 }
            };
            Flaws {
                left_open: size(Check::NoLeak, result.flaws.left_open),
                futile_overhead: size(Check::NoStorm, result.flaws.futile_overhead),
            }
        })
    }
}

/// Turns the failure for a flaw of this size into a remark, if the baseline's flaw explains it.
pub(crate) fn excused(finding: Finding, size: u64, size_in_baseline: u64) -> Finding {
    if !finding.is_failure || size > LARGEST_FACTOR * size_in_baseline {
        return finding;
    }
    Finding::remark(
        finding.check,
        format!("{}; this workload already fails for that in healthy", finding.text),
    )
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
    fn the_baseline_excuses_a_flaw_unless_it_is_new_or_clearly_larger() {
        let weights =
            [(4, 4), (12, 4), (13, 4), (1, 0)].map(|(size, usual)| excused(leak(), size, usual).is_failure);
        assert_eq!(weights, [false, false, true, true]);
        assert!(excused(leak(), 4, 4).text.ends_with("in healthy"));
    }

    #[test]
    fn only_a_failure_of_the_same_check_in_the_baseline_of_the_same_workload_counts() {
        let known = |situation: &str, workload: Workload, finding: Finding| {
            let situations = vec![Situation::named(situation).expect("a situation")];
            let mut result = TestResult::not_judged(Test { situations, workload }, String::new());
            (result.findings, result.flaws) = (vec![finding], Flaws { left_open: 4, futile_overhead: 50 });
            Flaws::of_baseline(&[result], Workload::Scripts)
        };
        assert_eq!(known("healthy", Workload::Scripts, leak()), Flaws { left_open: 4, futile_overhead: 0 });
        assert_eq!(known("takeover", Workload::Scripts, leak()), Flaws::default());
        assert_eq!(known("healthy", Workload::Scans, leak()), Flaws::default());
        let remark = Finding::remark(Check::NoLeak, String::new());
        assert_eq!(known("healthy", Workload::Scripts, remark), Flaws::default());
    }
}
