//! The signature of a finding, by which findings from different runs are grouped.
//!
//! Runs with different seeds differ in the affected nodes, the time and the number of findings, although the cause is
//! the same. The signature contains only the invariant, and the known weakness or the case, never the text.
//! It depends on the finding alone, so it is the same on all machines. Sweeps group findings by it, merging uses it,
//! and shrinking preserves it.

use std::fmt;

use rcsim_observe::{Finding, Names, Summary};
use rcsim_protocol::SharedSort;
use rcsim_report::{case_of, crash_in, masked};

/// The id of findings about rcsim itself: a run that ended in a panic.
pub const BUG: &str = "bug";

/// Identifies findings with the same cause.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Signature {
    /// The invariant, or the expectation of the scenario: `S11`, `expect-1-late`.
    pub id: String,
    /// The cause.
    pub cause: Cause,
}

/// The cause of a violation, without the details of a run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// The id of the known weakness of Redis 7.0.15 (`EL-05`).
    Weakness(String),
    /// The finding's [case](case_of).
    Case(String),
}

impl Signature {
    /// The signature of one of a run's findings.
    pub fn of(run: &Summary, finding: &Finding) -> Signature {
        let cause = match finding.known_as {
            Some(weakness) => Cause::Weakness(weakness.to_owned()),
            None => Cause::Case(case_of(run, finding)),
        };
        Signature { id: finding.id.clone(), cause }
    }

    /// The signature of a panic inside rcsim.
    pub fn of_bug(message: &str) -> Signature {
        let first_line = message.lines().next().unwrap_or_default();
        Signature { id: BUG.to_owned(), cause: Cause::Case(masked(first_line, &Names::default())) }
    }

    /// The known weakness, if it is one.
    pub fn weakness(&self) -> Option<&str> {
        match &self.cause {
            Cause::Weakness(name) => Some(name),
            Cause::Case(_) => None,
        }
    }
}

impl fmt::Display for Signature {
    /// `L4 as EL-05`, or the id followed by a colon and the cause.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.cause {
            Cause::Weakness(name) => write!(f, "{} as {name}", self.id),
            Cause::Case(text) => write!(f, "{}: {text}", self.id),
        }
    }
}

/// A written signature for a heading: `S1 ("one vote" was violated)`. The case is left out, except for the place of
/// a crash.
pub fn signature_title(signature: &str) -> String {
    let Some((id, case)) = signature.split_once(": ") else { return signature.to_owned() };
    match (crash_in(case), rcsim_runner::describe(id)) {
        (Some(place), _) => format!("{id} (a server crashed: {place})"),
        (None, Some(invariant)) => format!("{id} (\"{}\" was violated)", invariant.name),
        (None, None) => id.to_owned(),
    }
}

/// The signatures of a run without duplicates, in order.
pub fn signatures(run: &Summary) -> Vec<Signature> {
    let mut all: Vec<Signature> = run.findings.iter().map(|finding| Signature::of(run, finding)).collect();
    all.shared_sort();
    all.dedup();
    all
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_title_has_no_placeholders() {
        for (signature, title) in [
            ("S14: At offset # of N", "S14 (\"replication prefix\" was violated)"),
            ("S21: N crashed: SIGSEGV in clusterCron.", "S21 (a server crashed: SIGSEGV in clusterCron)"),
            ("expect-2: expected: N is up", "expect-2"),
            ("L4 as EL-05", "L4 as EL-05"),
        ] {
            assert_eq!(signature_title(signature), title);
        }
    }

    #[test]
    fn a_panic_has_one_too() {
        let first = Signature::of_bug("index 7 is out of 5\nand more");
        assert_eq!(first, Signature::of_bug("index 9 is out of 12"));
        assert_eq!(first.to_string(), "bug: index # is out of #");
    }

    proptest! {
        #[test]
        fn what_has_no_accidents_left_stays_as_it_is(text in "[a-z0-9 ,.:N#-]{0,80}") {
            let once = masked(&text, &Names::default());
            prop_assert_eq!(masked(&once, &Names::default()), once);
        }
    }
}
