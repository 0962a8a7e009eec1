//! Shrinks a case, saves the smallest one that fails, and gives a saved one back.
//!
//! Proptest's own shrinking makes one pass over the random numbers, in which removing a fault also moves the later ones.
//! Here the faults shrink in rounds until nothing changes. The rest of the case shrinks as its strategy says, so a
//! setting or a WAIT on which the property rests never disappears.

use std::cell::Cell;
use std::io::{Write, stderr};
use std::sync::{Arc, Once};

use proptest::prelude::*;
use proptest::strategy::{NewTree, ValueTree};
use proptest::test_runner::{RngSeed, TestRunner};

use super::closing_words::ClosingWords;
use super::fault_list::FaultList;
use super::{Case, Timeline};
use crate::rerun::{self, CASE_VARIABLE, Inputs};

/// The name of the test in the configuration of a [`CaseLoop`](super::case_loop::CaseLoop). That returns its report, whereas the cases of
/// `proptest!` have to leave theirs with the thread.
pub(super) const OWN_LOOP: &str = "the loop of rcsim";

/// Adds the faults of a timeline to each case. The timeline's strategy must not shrink.
#[derive(Debug)]
pub(super) struct CaseStrategy<S> {
    parts: S,
    closing_words: Arc<ClosingWords>,
}

impl<S> CaseStrategy<S> {
    pub(super) fn new(parts: S) -> CaseStrategy<S> {
        CaseStrategy { parts, closing_words: Arc::default() }
    }
}

/// Whether the variable `RCSIM_CASE` replaces all generated cases.
pub fn has_saved_case() -> bool {
    std::env::var_os(CASE_VARIABLE).is_some()
}

impl<S: Strategy<Value = (Case, Option<Timeline>)>> Strategy for CaseStrategy<S> {
    type Tree = CaseTree<S::Tree>;
    type Value = Case;

    fn new_tree(&self, runner: &mut TestRunner) -> NewTree<Self> {
        let base_tree = self.parts.new_tree(runner)?;
        let saved = read_saved_case()?;
        let step = if saved.is_some() { Step::Smallest } else { Step::Faults(0) };
        let (base, timeline) = saved.map_or_else(|| base_tree.current(), |case| (case, None));
        let faults = timeline.map(|it| it.faults(&base.scenario)).unwrap_or_default();
        let current = Candidate { base, faults };
        let config = runner.config();
        let is_persisted = config.failure_persistence.is_some() && config.source_file.is_some();
        let is_seeded = is_persisted || matches!(config.rng_seed, RngSeed::Fixed(_));
        let tree = CaseTree {
            base_tree,
            is_base_shrunk: false,
            current,
            smallest: None,
            passed: Vec::new(),
            step,
            has_progress: false,
            inputs: Cell::new(if is_seeded { Inputs::Case } else { Inputs::Random }),
            reads: Cell::new(0),
            closing_words: (config.test_name != Some(OWN_LOOP)).then(|| Arc::clone(&self.closing_words)),
        };
        tree.closing_words.iter().for_each(|words| words.note_case());
        tree.announce();
        Ok(tree)
    }
}

pub(super) struct CaseTree<T> {
    base_tree: T,
    is_base_shrunk: bool,
    current: Candidate,
    /// The smallest candidate that has failed.
    smallest: Option<Candidate>,
    passed: Vec<Case>,
    step: Step,
    /// Whether this round has found a smaller case.
    has_progress: bool,
    inputs: Cell<Inputs>,
    /// How often the current candidate was read.
    reads: Cell<u32>,
    /// `None` in a loop of our own.
    closing_words: Option<Arc<ClosingWords>>,
}

#[derive(Clone)]
struct Candidate {
    base: Case,
    faults: FaultList,
}

impl Candidate {
    fn case(&self) -> Case {
        self.faults.added_to(self.base.clone())
    }
}

/// Where the current candidate comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    /// This element of [`FaultList::simpler`].
    Faults(usize),
    /// The strategy for the rest of the case.
    Base,
    /// The smallest case runs once more, for its report.
    Smallest,
}

impl<T: ValueTree<Value = (Case, Option<Timeline>)>> CaseTree<T> {
    /// Moves to the next candidate whose result is unknown. Returns `false` if shrinking is over.
    fn advance(&mut self, mut has_failed: bool) -> bool {
        let Some(smallest) = self.smallest.clone() else {
            return false;
        };
        if self.step == Step::Smallest {
            return false;
        }
        let failing = smallest.case();
        let simpler = smallest.faults.simpler();
        loop {
            self.current = smallest.clone();
            match self.step {
                Step::Faults(index) if index < simpler.len() => self.current.faults = simpler[index].clone(),
                Step::Faults(_) => {
                    (self.step, has_failed) = (self.step_after_round(), true);
                    continue;
                }
                Step::Base => {
                    if !(if has_failed { self.base_tree.simplify() } else { self.base_tree.complicate() }) {
                        self.step = self.step_after_round();
                        continue;
                    }
                    self.current.base = self.base_tree.current().0;
                }
                Step::Smallest => break,
            }
            let case = self.current.case();
            has_failed = case == failing;
            if !has_failed && !self.passed.contains(&case) {
                break;
            }
            if let Step::Faults(index) = &mut self.step {
                *index += 1;
            }
        }
        self.reads.set(0);
        self.announce();
        true
    }

    fn step_after_round(&mut self) -> Step {
        if !std::mem::replace(&mut self.is_base_shrunk, true) {
            Step::Base
        } else if std::mem::take(&mut self.has_progress) {
            Step::Faults(0)
        } else {
            Step::Smallest
        }
    }

    /// Trees can be nested. The outermost one does this last, so its case is saved.
    fn announce(&self) {
        if self.closing_words.is_some() {
            rerun::begin_attempt(
                self.current.case().with_seed(),
                self.inputs.get(),
                self.step == Step::Smallest,
            );
        }
    }
}

impl<T: ValueTree<Value = (Case, Option<Timeline>)>> ValueTree for CaseTree<T> {
    type Value = Case;

    /// Proptest reads a candidate once for its run, and the smallest once more for its message. Further reads are for runs
    /// in which another input of the test shrinks.
    fn current(&self) -> Case {
        let earlier_reads = self.reads.replace(self.reads.get().saturating_add(1));
        if earlier_reads > u32::from(self.step == Step::Smallest)
            && self.inputs.get() == Inputs::Case
            && self.closing_words.is_some()
        {
            self.inputs.set(Inputs::Seeded);
            rerun::note_inputs(Inputs::Seeded);
        }
        self.current.case()
    }

    fn simplify(&mut self) -> bool {
        (self.smallest, self.has_progress) = (Some(self.current.clone()), true);
        self.advance(true)
    }

    fn complicate(&mut self) -> bool {
        self.passed.push(self.current.case());
        self.advance(false)
    }
}

impl<T> Drop for CaseTree<T> {
    fn drop(&mut self) {
        let Some(closing_words) = &self.closing_words else { return };
        let has_failed = self.smallest.is_some();
        let report = rerun::end_attempt(has_failed);
        if has_failed || report.is_some() {
            closing_words.note_failure(report);
        }
    }
}

fn read_saved_case() -> Result<Option<Case>, String> {
    let Some(path) = std::env::var_os(CASE_VARIABLE) else { return Ok(None) };
    let text = std::fs::read_to_string(&path).map_err(|error| error.to_string());
    let scenario =
        text.and_then(|text| crate::parse(&text).map_err(|error| error.to_string())).map_err(|why| {
            format!("cannot read the case {path:?}; correct or unset the variable {CASE_VARIABLE}: {why}")
        })?;
    static NOTICE: Once = Once::new();
    // The test harness would hide the text of `eprintln!` if the test passes.
    NOTICE.call_once(|| {
        _ = writeln!(stderr(), "note: {CASE_VARIABLE} is set, so {path:?} replaces all random cases")
    });
    Ok(Some(Case { seed: scenario.seed.unwrap_or(1), scenario }))
}
