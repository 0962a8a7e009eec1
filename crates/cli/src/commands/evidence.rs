//! What the detectors of known weaknesses and exemptions look for, in words.

use std::collections::BTreeSet;

use rcsim_observe::Explanation;
use rcsim_protocol::Gather;
use rcsim_runner::{Detector, detectors};

/// One clause for each detector of a weakness, with the invariants that it explains.
pub(crate) fn of_weakness(id: &str) -> Vec<String> {
    clauses(&|explanation| matches!(explanation, Explanation::Weakness(other) if other == id))
}

/// The entry of `rcsim lookup` for an exemption; `None` if none has this name.
pub(crate) fn describe_exemption(name: &str) -> Option<String> {
    let name = exemptions(None).into_iter().find(|other| other.eq_ignore_ascii_case(name))?;
    let clauses = clauses(&|explanation| explanation == Explanation::Exemption(name));
    let lines: String = clauses.iter().map(|clause| format!("Applies if: {clause}\n")).collect();
    Some(format!(
        "{name}: an exemption\nRedis gives no guarantee in this case, so the violation is counted but is no finding.\n\n{lines}"
    ))
}

/// The names of the exemptions of one invariant, or of all, in alphabetical order.
pub(crate) fn exemptions(invariant: Option<&str>) -> Vec<&'static str> {
    names(invariant, &|explanation| {
        if let Explanation::Exemption(name) = explanation { Some(name) } else { None }
    })
}

/// The ids of the weaknesses that can explain a violation of this invariant, in alphabetical order.
pub(crate) fn weaknesses(invariant: &str) -> Vec<&'static str> {
    names(Some(invariant), &|explanation| {
        if let Explanation::Weakness(id) = explanation { Some(id) } else { None }
    })
}

fn names(invariant: Option<&str>, name: &dyn Fn(Explanation) -> Option<&'static str>) -> Vec<&'static str> {
    let meant = detectors().filter(|it| invariant.is_none_or(|id| it.invariants.contains(&id)));
    let names: BTreeSet<&str> = meant.filter_map(|it| name(it.explanation)).gather();
    names.into_iter().collect()
}

fn clauses(is_meant: &dyn Fn(Explanation) -> bool) -> Vec<String> {
    let clause = |it: &Detector| format!("{} ({})", it.evidence, it.invariants.join(", "));
    detectors().filter(|it| is_meant(it.explanation)).map(clause).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_detector_is_shown_under_its_explanation_and_its_invariants() {
        for detector in detectors() {
            let (name, text, list): (_, _, fn(&str) -> Vec<&'static str>) = match detector.explanation {
                Explanation::Weakness(id) => (id, of_weakness(id).concat(), weaknesses),
                Explanation::Exemption(name) => {
                    (name, describe_exemption(name).unwrap_or_default(), |id| exemptions(Some(id)))
                }
                other => panic!("{other:?} is not shown"),
            };
            assert!(text.contains(detector.evidence), "{name}: {text}");
            assert!(detector.invariants.iter().all(|id| list(id).contains(&name)), "{name}");
        }
        assert_eq!(describe_exemption("FD-07"), None);
    }
}
