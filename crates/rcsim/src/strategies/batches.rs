//! Generates the cases of a property in order, and runs them on several threads.
//!
//! Only the test's thread generates cases, and the first failure by number counts. So the result does not depend on the
//! number of threads.

use std::sync::atomic::{AtomicUsize, Ordering};

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;

use super::Case;

/// A batch has this many cases for each thread, so that threads rarely wait for each other.
pub(super) const CASES_PER_THREAD: usize = 64;

/// The cases of a property, in batches.
pub(super) struct Batches<'a> {
    pub(super) strategy: &'a BoxedStrategy<Case>,
    pub(super) runner: TestRunner,
    pub(super) remaining: usize,
    pub(super) size: usize,
}

/// Some consecutive cases.
#[derive(Default)]
pub(super) struct Batch {
    pub(super) cases: Vec<Case>,
    /// The state of proptest before each case, from which it can be generated again for shrinking.
    pub(super) runners: Vec<TestRunner>,
}

impl Iterator for Batches<'_> {
    /// The error is the reason why the strategy has no case.
    type Item = Result<Batch, String>;

    fn next(&mut self) -> Option<Result<Batch, String>> {
        let count = self.remaining.min(self.size);
        self.remaining -= count;
        let mut batch = Batch::default();
        for _ in 0..count {
            let runner = self.runner.clone();
            match self.strategy.new_tree(&mut self.runner) {
                Ok(tree) => batch.cases.push(tree.current()),
                // The cases before it run first, as they would in a smaller batch.
                Err(_) if !batch.cases.is_empty() => {
                    self.runner = runner;
                    self.remaining += count - batch.cases.len();
                    break;
                }
                Err(reason) => return Some(Err(reason.to_string())),
            }
            batch.runners.push(runner);
        }
        (count > 0).then_some(Ok(batch))
    }
}

/// The results of the cases in order, up to and including the first error. `run` also gets the index of a case.
pub(super) fn run_in_order<T: Send, E: Send>(
    cases: &[Case],
    jobs: usize,
    run: &(dyn Fn(usize, &Case) -> Result<T, E> + Sync),
) -> Vec<Result<T, E>> {
    let next = AtomicUsize::new(0);
    let first_error = AtomicUsize::new(usize::MAX);
    let work = || {
        let mut results = Vec::new();
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            if index >= cases.len() || index > first_error.load(Ordering::Relaxed) {
                return results;
            }
            let result = run(index, &cases[index]);
            if result.is_err() {
                first_error.fetch_min(index, Ordering::Relaxed);
            }
            results.push((index, result));
        }
    };

    let mut results = std::thread::scope(|scope| {
        let helpers = Vec::from_iter((1..jobs.min(cases.len())).map(|_| scope.spawn(work)));
        let mut results = work();
        for helper in helpers {
            results.extend(helper.join().expect("a case catches its panics"));
        }
        results
    });
    results.retain(|(index, _)| *index <= first_error.load(Ordering::Relaxed));
    results.sort_by_key(|(index, _)| *index);
    results.into_iter().map(|(_, result)| result).collect()
}
