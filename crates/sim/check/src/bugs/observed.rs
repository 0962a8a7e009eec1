//! Decides from a run of a bug's scenario whether a server binary has the bug.
//!
//! The table of versions has no say: it cannot know a patched build, a regression or a new release. The table does decide
//! whether a finding gets the name of a weakness, so a finding without a name is evidence too.

use rcsim_observe::{BinaryReport, Finding, Summary};

use super::Bug;
use crate::invariants::describe;

/// The result of running a bug's scenario with a server binary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Observed {
    /// The binary did what the bug describes.
    Shown,
    /// The binary did not show the bug. This proves no fix: the bug may need another timing in this binary.
    NotShown,
    /// The binary does not show an event or a fact that the decision needs; the text says which.
    Unobservable(String),
}

impl Bug {
    /// Whether a run of this bug's scenario shows the bug. All rules that the scenario switches off must be left on.
    pub fn observed_in(&self, run: &Summary, binaries: &BinaryReport) -> Observed {
        if self.finds.is_empty() {
            return observed_by_expectations(run, binaries);
        }
        let invariants: Vec<&str> = self.finds.iter().copied().filter(|id| describe(id).is_some()).collect();
        let is_found = |id: &&str| run.findings.iter().any(|it| it.id == *id && self.may_have_caused(it));
        // The list of a weakness that can break several invariants may consist of its own id.
        let missing: Vec<&str> = match invariants.as_slice() {
            [] if self.breaks.iter().any(is_found) => Vec::new(),
            [] => self.breaks.to_vec(),
            all => all.iter().copied().filter(|id| !is_found(id)).collect(),
        };
        let hidden = binaries.unjudged_invariants.iter().find(|it| missing.contains(&it.id.as_str()));
        match hidden {
            Some(it) => Observed::Unobservable(format!("{} was not checked: {}", it.id, it.reason)),
            None if missing.is_empty() => Observed::Shown,
            None => Observed::NotShown,
        }
    }

    /// A finding that another weakness explains is no evidence, unless this bug's findings never have its own name.
    fn may_have_caused(&self, finding: &Finding) -> bool {
        finding.known_as.is_none_or(|name| name == self.id || !self.finds.contains(&self.id))
    }
}

fn observed_by_expectations(run: &Summary, binaries: &BinaryReport) -> Observed {
    let unjudged = &binaries.unjudged_expectations;
    let open = run.expectations.iter().filter(|expectation| expectation.held() != Some(true)).count();
    match unjudged.first() {
        _ if open > unjudged.len() => Observed::NotShown,
        Some(first) => Observed::Unobservable(first.reason.clone()),
        None => Observed::Shown,
    }
}
