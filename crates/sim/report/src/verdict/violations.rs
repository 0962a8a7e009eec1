//! Findings as clauses of the verdict: the effect first, then its code.

use rcsim_observe::{Finding, FindingKind, Summary};
use rcsim_protocol::phrases::enumerated;

/// Maximum number of invariants, and of known weaknesses, that the verdict names; the others are counted.
const NAMED: usize = 3;

/// The meaning of a finding, then its code: `no replica took over in time (L4)`.
pub fn finding_in_words(run: &Summary, finding: &Finding) -> String {
    let effect = match finding.facts.effect {
        Some(effect) => effect,
        None if finding.kind == FindingKind::Expectation => "an expectation was not met",
        None => run.effect(&finding.id),
    };
    format!("{effect} ({})", finding.id)
}

/// The violated invariants that no known weakness explains: `no replica took over in time (L4)`.
pub(super) fn unexplained(run: &Summary) -> Vec<String> {
    let is_meant =
        |finding: &&Finding| finding.kind != FindingKind::Expectation && finding.known_as.is_none();
    shortened(
        effects(run, run.findings.iter().filter(is_meant)),
        "more invariant was violated",
        "more invariants were violated",
    )
}

/// The known weaknesses that struck, each with its effects.
pub(crate) fn known_weaknesses(run: &Summary) -> Vec<String> {
    weaknesses_among(run, &|_| true)
}

/// The same for some of the findings.
pub(super) fn weaknesses_among(run: &Summary, is_meant: &dyn Fn(&Finding) -> bool) -> Vec<String> {
    let findings =
        || run.findings.iter().filter(|finding| is_meant(finding) && !follows_controller(run, finding));
    let names = distinct(findings().filter_map(|finding| finding.known_as));
    let clause = |name: &str| {
        let effects = effects(run, findings().filter(|finding| finding.known_as == Some(name)));
        format!("{} because of the known weakness W-{name}", enumerated(&effects, "and"))
    };
    shortened(
        names.into_iter().map(clause).collect(),
        "more known weakness occurred",
        "more known weaknesses occurred",
    )
}

/// The lasting effects that look like known weaknesses, but that a controller's command has begun.
pub(super) fn after_controllers(run: &Summary) -> Option<String> {
    let effects = effects(run, run.findings.iter().filter(|it| follows_controller(run, it)));
    (!effects.is_empty())
        .then(|| format!("{}, after a command of the controller", enumerated(&effects, "and")))
}

/// Whether a lasting effect only looks like a known weakness. Either experiments have shown that the run fails by a controller's
/// command, or the event by which the weakness was recognised came soon after one.
pub(super) fn follows_controller(run: &Summary, finding: &Finding) -> bool {
    const SOON_NS: u64 = 15_000_000_000;
    let Some(cause) = finding.attribution.as_ref().map(|it| &it.cause) else { return false };
    let mut commands = run.faults.iter().flat_map(|it| &it.interventions).filter(|it| it.node.is_some());
    let is_shown = run.impact.causes.iter().any(|harm| !harm.commands.is_empty());
    finding.known_as.is_some()
        && finding.facts.is_lasting
        && (is_shown || commands.any(|it| (it.at_ns..it.at_ns + SOON_NS).contains(&cause.at_ns)))
}

fn effects<'a>(run: &Summary, findings: impl Iterator<Item = &'a Finding>) -> Vec<String> {
    distinct(findings.map(|finding| finding_in_words(run, finding)))
}

/// The different words, in the order of their first occurrence.
fn distinct<T: PartialEq>(words: impl Iterator<Item = T>) -> Vec<T> {
    let mut distinct = Vec::new();
    for word in words {
        if !distinct.contains(&word) {
            distinct.push(word);
        }
    }
    distinct
}

fn shortened(mut clauses: Vec<String>, one_more: &str, many_more: &str) -> Vec<String> {
    let hidden = clauses.len().saturating_sub(NAMED);
    clauses.truncate(NAMED);
    clauses
        .extend((hidden > 0).then(|| format!("{hidden} {}", if hidden == 1 { one_more } else { many_more })));
    clauses
}
