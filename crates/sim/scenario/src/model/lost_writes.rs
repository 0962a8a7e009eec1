//! The expectation about lost writes.

use rcsim_observe::{Loss, LossCause};

use super::{Count, Expectation};
use crate::keys::{object, optional, required};
use crate::table::ValueKind;

object! {
    /// The expected number of lost acknowledged writes.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct LostWrites = "lost-acknowledged-writes" {
        /// Without the keys below, the number includes the lost keys of `data`.
        pub count: Count = required("lost-acknowledged-writes", r#"{ "at-most": 50 }"#),
        /// Only writes that were lost for this reason count. A `late-write` counts only if it is named here.
        pub because: Option<LossCause> = optional("because", r#""isolated-master""#),
        /// Only writes for which WAIT returned at least this number of replicas count. A run without any such write is
        /// inconclusive.
        pub confirmed_by: Option<u32> = optional("confirmed-by", "1").of(ValueKind::Whole(1, 1_000)),
        /// Only writes count that at least this number of nodes had fsynced, the master included, when WAITAOF returned. A
        /// run without any such write is inconclusive.
        pub fsynced_by: Option<u32> = optional("fsynced-by", "2").of(ValueKind::Whole(1, 1_000)),
    }
}

impl From<LostWrites> for Expectation {
    fn from(lost_writes: LostWrites) -> Expectation {
        Expectation::LostAcknowledgedWrites(lost_writes)
    }
}

impl From<Expectation> for LostWrites {
    fn from(expectation: Expectation) -> LostWrites {
        expectation.lost_writes().unwrap_or_else(|| unreachable!("{expectation:?} has other keys"))
    }
}

impl Expectation {
    /// What it expects of lost writes, if it is about them.
    pub const fn lost_writes(&self) -> Option<LostWrites> {
        if let Expectation::LostAcknowledgedWrites(wanted) = self { Some(*wanted) } else { None }
    }
}

impl LostWrites {
    /// No acknowledged write may be lost.
    pub const NONE: LostWrites =
        LostWrites { count: Count::NONE, because: None, confirmed_by: None, fsynced_by: None };

    /// Whether it also counts the lost keys of the data set, which have no cause and no confirmation of their own.
    pub fn counts_data_set(&self) -> bool {
        self.because.is_none() && self.confirmed_by.is_none() && self.fsynced_by.is_none()
    }

    /// Whether this loss is one of those that it counts.
    pub fn counts(&self, loss: &Loss) -> bool {
        let has_cause = self.because.map_or(!loss.is_late_write(), |cause| loss.cause == cause);
        has_cause
            && loss.replicas.unwrap_or(0) >= self.confirmed_by.unwrap_or(0)
            && u32::from(loss.fsyncs) >= self.fsynced_by.unwrap_or(0)
    }
}
