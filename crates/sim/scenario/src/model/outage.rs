//! The limits of the expectations about outages.

use super::Span;
use crate::json::Json;
use crate::keys::{KeyValue, object, optional};
use crate::read::Reading;
use crate::source::TreeNode;
use crate::table::{KeyRule, ValueKind};

object! {
    /// The limits of a duration.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct SpanBounds = "limits" where [KeyRule::AtLeastOne(&["at-least", "at-most"])] {
        /// The minimum.
        pub at_least: Option<Span> = optional("at-least", r#""10s""#),
        /// The maximum.
        pub at_most: Option<Span> = optional("at-most", r#""30s""#),
    }
}

/// How long slots may be down. A file gives the maximum, or an object with both limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OutageLimits(pub SpanBounds);

impl OutageLimits {
    /// Whether the time in which a slot only refuses writes counts, given the key `writes`. The default is the stricter
    /// reading: such a time can exceed a maximum, but does not make up a minimum.
    pub fn counts_writes(self, writes: Option<bool>) -> bool {
        writes.unwrap_or(self.0.at_most.is_some())
    }
}

impl KeyValue for OutageLimits {
    const KIND: ValueKind = ValueKind::Or(&Span::KIND, &SpanBounds::KIND);

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<OutageLimits> {
        if let Some(text) = node.text() {
            return Some(OutageLimits(SpanBounds { at_least: None, at_most: Some(text.parse().ok()?) }));
        }
        let bounds = SpanBounds::read(node, kind, reading)?;
        if let (Some(least), Some(most)) = (bounds.at_least, bounds.at_most)
            && least > most
        {
            reading.refuse_order(node, format!("at least {least} and at most {most} cannot both hold"));
        }
        Some(OutageLimits(bounds))
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        match self.0 {
            SpanBounds { at_least: None, at_most: Some(most) } => Some(Json::text(most)),
            bounds => bounds.write(kind),
        }
    }
}
