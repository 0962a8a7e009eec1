//! The expectation about lost writes, with the key that the released variant has no field for.

use rcsim_observe::{Loss, LossCause};

use super::Count;
use crate::keys::{object, optional, required};
use crate::table::ValueKind;

object! {
    /// The expected number of lost acknowledged writes.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct LostWrites = "lost-acknowledged-writes" {
        /// The number.
        pub count: Count = required("lost-acknowledged-writes", r#"{ "at-most": 50 }"#),
        /// Only writes that were lost for this reason count.
        pub because: Option<LossCause> = optional("because", r#""isolated-master""#),
        /// Only writes for which WAIT returned at least this number of replicas count. A run without any such write is
        /// inconclusive.
        pub confirmed_by: Option<u32> = optional("confirmed-by", "1").of(ValueKind::Whole(1, 1_000)),
    }
}

impl LostWrites {
    /// Whether this loss is one of those that it counts.
    pub fn counts(&self, loss: &Loss) -> bool {
        let has_cause = self.because.is_none_or(|cause| loss.cause == cause);
        has_cause && loss.replicas.unwrap_or(0) >= self.confirmed_by.unwrap_or(0)
    }
}
