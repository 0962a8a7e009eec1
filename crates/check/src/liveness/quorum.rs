//! TRANSITION

pub(super) use crate::facts::quorum::reaches_majority;
