//! Missed expectations as clauses of the verdict: what happened first, then what was expected.

use rcsim_observe::{Finding, FindingKind, Shortfall, Summary};
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::agreeing;

/// The findings that say how an expectation was missed, the gravest first.
pub fn shortfalls(run: &Summary) -> Vec<(&Finding, &Shortfall)> {
    let mut all = Vec::new();
    for finding in run.findings.iter().filter(|it| it.kind == FindingKind::Expectation) {
        all.extend(finding.facts.shortfall.as_ref().map(|shortfall| (finding, shortfall)));
    }
    all.shared_sort_by_key(|(finding, shortfall)| (shortfall.is_open, finding.facts.rank));
    all
}

/// The gravest miss in full, and the numbers of the others.
pub(super) fn clauses(run: &Summary) -> Vec<String> {
    let first = shortfalls(run).first().map(|(_, shortfall)| *shortfall);
    let mut clauses = Vec::from_iter(first.map(Shortfall::clause));
    for held in [Some(false), None] {
        let missed = Vec::from_iter(run.expectations.iter().filter(|result| result.held() == held));
        let is_first_among_them = first.is_some_and(|first| first.is_open == held.is_none());
        let count = missed.len().saturating_sub(usize::from(is_first_among_them));
        let noun = agreeing(count, "expectation", "expectations");
        let predicate = match held {
            Some(_) => agreeing(count, "was not met", "were not met"),
            None => "could not be confirmed",
        };
        match (count, missed.as_slice()) {
            (0, _) => {}
            (_, [only]) if first.is_none() => {
                let unchecked = run.unchecked.iter().find(|it| it.title == only.text);
                let why = unchecked.map(|it| format!(" ({})", it.reason)).unwrap_or_default();
                clauses.push(format!("an expectation {predicate}: {}{why}", only.text));
            }
            _ if first.is_some() => clauses.push(format!("{count} more {noun} {predicate}")),
            _ => clauses.push(format!("{count} {noun} {predicate}")),
        }
    }
    // The assertion of a test is a finding without an entry among the expectations.
    if clauses.is_empty() && run.findings.iter().any(|finding| finding.kind == FindingKind::Expectation) {
        clauses.push("an expectation was not met".to_owned());
    }
    clauses
}
