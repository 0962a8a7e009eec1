//! Findings as clauses of the verdict: the effect first, then its code.

use rcsim_observe::{Finding, FindingKind, Summary};
use rcsim_protocol::phrases::enumerated;

use crate::similar_findings::CRASHED;

/// Maximum number of invariants, and of known weaknesses, that the verdict names; the others are counted.
const NAMED: usize = 3;

/// The effect of a violated invariant, as a clause; `None` for an unknown id.
pub fn violation_in_words(id: &str) -> Option<&'static str> {
    Some(match id {
        "S1" => "a master voted twice in one epoch",
        "S2" => "a vote was sent before it was saved",
        "S3" => "two replicas were elected in one epoch",
        "S4" => "a replica was elected without a proper majority",
        "S5" => "a node's epoch went backwards or was inconsistent",
        "S6" => "a node granted a vote that it should have refused",
        "S7" => "a node's slot map contradicted its node table",
        "S8" => "slots went to a master with an outdated claim",
        "S9" => "two masters accepted writes for the same slot",
        "S10" => "writes were lost that Redis should have kept",
        "S11" => "a replica with missing or outdated data was elected",
        "S12" => "a master kept keys of a slot that it does not own",
        "S13" => "a master deleted keys without a valid reason",
        "S14" => "nodes at the same replication offset had different data",
        "S15" => "a node did not restart with its saved configuration",
        "S16" => "a node was added that should have stayed outside",
        "S17" => "the append-only file did not restore the data",
        "S18" => "replicas replicated each other in a cycle",
        "S19" => "a node was marked FAIL without a proper majority",
        "S20" => "a manual failover went ahead without its safeguards",
        "S21" => "a server crashed",
        "S22" => "a master served clients when it should have refused them",
        "S23" => "a replica migrated to another master when it should have stayed",
        "S24" => "a replica did not let a replica with more data go first",
        "S25" => "a node suspected a node that it had just heard from",
        "S26" => "a node did not save a change in nodes.conf",
        "S27" => "a promoted replica took the wrong config epoch",
        "S28" => "a replica could not apply its master's replication stream",
        "S29" => "WAIT counted a replica that did not have the write",
        "L1" => "the nodes did not agree on the slot owners in time",
        "L2" => "a node did not return to cluster_state:ok in time",
        "L3" => "a dead node was not detected in time",
        "L4" => "no replica took over in time",
        "L5" => "a FAIL flag was not cleared in time",
        "L6" => "the roles of masters and replicas did not settle in time",
        "L7" => "a manual failover did not end in time",
        "L8" => "no spare replica moved to a master without replicas in time",
        "L9" => "masters kept the same config epoch",
        "L10" => "the nodes did not agree on the members of the cluster in time",
        "L11" => "slots stayed without a working owner",
        "L12" => "redirections did not lead clients to the owner of a slot",
        "L13" => "a replica did not catch up with its master in time",
        _ => return None,
    })
}

/// The meaning of a finding, then its code: `no replica took over in time (L4)`.
pub(crate) fn finding_in_words(finding: &Finding) -> String {
    match finding.kind {
        FindingKind::Expectation => format!("an expectation was not met ({})", finding.id),
        FindingKind::Safety | FindingKind::Liveness => effect(finding),
    }
}

fn effect(finding: &Finding) -> String {
    let id = &finding.id;
    if id == "S21" && !finding.text.contains(CRASHED) {
        return format!("a server sent invalid RESP ({id})");
    }
    format!("{} ({id})", violation_in_words(id).unwrap_or("an invariant was violated"))
}

/// The violated invariants that no known weakness explains: `no replica took over in time (L4)`.
pub(super) fn unexplained(run: &Summary) -> Vec<String> {
    let is_meant =
        |finding: &&Finding| finding.kind != FindingKind::Expectation && finding.known_as.is_none();
    shortened(
        effects(run.findings.iter().filter(is_meant)),
        "more invariant was violated",
        "more invariants were violated",
    )
}

/// The known weaknesses that struck, each with its effects.
pub(crate) fn known_weaknesses(run: &Summary) -> Vec<String> {
    let names = distinct(run.findings.iter().filter_map(|finding| finding.known_as));
    let clause = |name: &str| {
        let effects = effects(run.findings.iter().filter(|finding| finding.known_as == Some(name)));
        format!("{} because of the known weakness W-{name}", enumerated(&effects, "and"))
    };
    shortened(
        names.into_iter().map(clause).collect(),
        "more known weakness occurred",
        "more known weaknesses occurred",
    )
}

fn effects<'a>(findings: impl Iterator<Item = &'a Finding>) -> Vec<String> {
    distinct(findings.map(effect))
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
