//! What is printed at the end of a test in `proptest!`: the story of its smallest failing case, or its coverage.
//!
//! Proptest has no hook for that moment. But it drops the strategy only after it has printed the test's own message.

use std::cell::RefCell;
use std::io::{Write, stderr};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use rcsim_observe::Summary;

use super::Coverage;

thread_local! {
    /// The runs that have passed `hold` in the thread's test.
    static HELD: RefCell<Coverage> = RefCell::default();
}

/// A strategy shares this with all its cases, so it is dropped after the last of them.
#[derive(Debug, Default)]
pub(super) struct ClosingWords {
    cases: AtomicU32,
    has_failed: AtomicBool,
    report: OnceLock<String>,
}

pub(super) fn note_held(summary: &Summary) {
    HELD.with_borrow_mut(|coverage| coverage.add(summary));
}

/// The test harness would hide the text of `eprintln!` in a test that passes.
pub(super) fn announce(coverage: &Coverage) {
    let line = format!("rcsim: {}: {coverage}\n", std::thread::current().name().unwrap_or("main"));
    _ = stderr().write_all(line.as_bytes());
}

impl ClosingWords {
    pub(super) fn note_case(&self) {
        self.cases.fetch_add(1, Ordering::Relaxed);
    }

    /// `report` is what the test has not shown itself.
    pub(super) fn note_failure(&self, report: Option<String>) {
        self.has_failed.store(true, Ordering::Relaxed);
        // The runs that passed during shrinking are no cases of the test.
        HELD.take();
        // A strategy that is used for a second search has no room for that report, so it cannot wait.
        if let Some(Err(report)) = report.map(|report| self.report.set(report)) {
            eprintln!("\n{report}\n");
        }
    }
}

impl Drop for ClosingWords {
    fn drop(&mut self) {
        if let Some(report) = self.report.get() {
            eprintln!("\n{report}\n");
        }
        let has_passed = !*self.has_failed.get_mut() && !std::thread::panicking();
        // `prop_flat_map` makes a new strategy for each case, and a line for each would say nothing. But this case may be the
        // last, so it cannot leave an expectation to later ones.
        if *self.cases.get_mut() < 2 {
            let lack = HELD.try_with(|held| held.borrow().untested_expectation()).unwrap_or_default();
            if let Some(lack) = lack
                && has_passed
                && *self.cases.get_mut() == 1
            {
                HELD.take();
                panic!("{lack}");
            }
            return;
        }
        let coverage = HELD.try_with(RefCell::take).unwrap_or_default();
        if coverage.cases() > 0 && has_passed {
            if let Some(lack) = coverage.why_untested() {
                panic!("{lack}");
            }
            announce(&coverage);
        }
    }
}
