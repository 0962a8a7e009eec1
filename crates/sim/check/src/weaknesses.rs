//! The detectors of known weaknesses and exemptions: the only code that may say why a violation does not count.
//!
//! No checker imports this module. A detector reads the violation, the journal and the state of the world, and is never
//! told which safeguards are off.

mod audits;
mod clocks;
mod crashes;
mod data_files;
mod detection;
mod detector;
mod elections;
mod losses;
mod lossy_logs;
mod membership;
mod node_files;
mod replication;
mod roles;
mod slots;
mod stale_flags;
mod tears;

use std::sync::LazyLock;

use rcsim_observe::{EventKind, Explanation};
use rcsim_protocol::SharedSort;

use crate::bugs::bugs;
pub use detector::Detector;
pub(crate) use detector::Mark;

/// All detectors. The first one whose mark fits explains a violation.
pub fn detectors() -> impl Iterator<Item = &'static Detector> {
    static RECORDED: LazyLock<Vec<Detector>> =
        LazyLock::new(|| bugs().filter_map(Detector::of_crash).collect());
    let families = [
        audits::DETECTORS,
        node_files::DETECTORS,
        data_files::DETECTORS,
        losses::DETECTORS,
        lossy_logs::DETECTORS,
        replication::DETECTORS,
        slots::DETECTORS,
        elections::DETECTORS,
        detection::DETECTORS,
        membership::DETECTORS,
        roles::DETECTORS,
        crashes::DETECTORS,
        RECORDED.as_slice(),
        // Last, because a jump only explains a delay that has no other cause.
        clocks::DETECTORS,
    ];
    families.into_iter().flatten()
}

/// Whether old records of this kind can decide what explains a violation of an invariant. Only kinds that come in floods
/// are told apart.
pub(crate) fn may_be_evidence(kind: EventKind, invariant: &str) -> bool {
    let explains_it = |detector: &Detector| detector.invariants.contains(&invariant);
    let is_read_by = |families: &[&[Detector]]| families.iter().copied().flatten().any(explains_it);
    match kind {
        EventKind::ProgramAsked => false,
        EventKind::FailureReport | EventKind::FailureReportWithdrawn => is_read_by(&[detection::DETECTORS]),
        EventKind::LinkUp | EventKind::LinkDown => is_read_by(&[detection::DETECTORS, membership::DETECTORS]),
        EventKind::KeyEvicted | EventKind::KeyArrived | EventKind::KeysMigrated | EventKind::KeysChanged => {
            is_read_by(&[data_files::DETECTORS, losses::DETECTORS, replication::DETECTORS])
        }
        _ => detectors().any(explains_it),
    }
}

/// The ids of the weaknesses that a scenario may allow, sorted.
pub fn weakness_names() -> &'static [&'static str] {
    static NAMES: LazyLock<Vec<&'static str>> = LazyLock::new(|| {
        // No checker looks early enough to see EP-05, but scenarios may name it.
        let mut names = vec!["EP-05"];
        for detector in detectors() {
            if let Explanation::Weakness(id) = detector.explanation {
                names.push(id);
            }
        }
        names.shared_sort();
        names.dedup();
        names
    });
    &NAMES
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Presence, bug, describe};

    #[test]
    fn a_weakness_is_a_real_bug_that_can_break_the_invariants_of_its_detectors() {
        for detector in detectors() {
            assert!(
                detector.invariants.iter().all(|id| describe(id).is_some()),
                "{:?}",
                detector.explanation
            );
            let Explanation::Weakness(name) = detector.explanation else { continue };
            let bug = bug(name).unwrap_or_else(|| panic!("{name} has no record in bugs/"));
            assert!(bug.is_weakness() && bug.presence() != Presence::Suspected, "{name} needs a topic");
            assert!(
                detector.invariants.iter().all(|id| bug.breaks.contains(id) || *id == "audit"),
                "{name}: {:?}",
                detector.invariants
            );
        }
    }
}
