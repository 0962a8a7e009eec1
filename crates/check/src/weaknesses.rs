//! The detectors of known weaknesses and exemptions: the only code that may say why a violation does not count.
//!
//! No checker imports this module. A detector reads the violation, the journal and the state of the world, and is never
//! told which safeguards are off.

mod detector;

mod clocks;
mod crashes;

mod data_files;

mod detection;

mod elections;

mod losses;

mod membership;
mod past_events;
mod roles;

mod node_files;

mod replication;

mod slots;

mod tears;

pub use detector::Detector;
pub(crate) use detector::Mark;

/// All detectors. The first one whose mark fits explains a violation.
pub fn detectors() -> impl Iterator<Item = &'static Detector> {
    let families = [
        node_files::DETECTORS,
        // TRANSITION: these lines keep the merges of the families apart.
        data_files::DETECTORS,
        //
        losses::DETECTORS,
        //
        replication::DETECTORS,
        //
        slots::DETECTORS,
        //
        elections::DETECTORS,
        //
        detection::DETECTORS,
        //
        membership::DETECTORS,
        roles::DETECTORS,
        crashes::DETECTORS,
        // Last, because a jump only explains a delay that has no other cause.
        clocks::DETECTORS,
    ];
    families.into_iter().flatten()
}
