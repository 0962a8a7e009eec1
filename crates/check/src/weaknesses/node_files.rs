//! TRANSITION

use super::detector::Detector;

pub(super) const DETECTORS: &[Detector] = &[];
