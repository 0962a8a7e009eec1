//! Moments from the logs of a real cluster.

use super::Span;
use crate::keys::{object, optional, required};
use crate::table::{NODE_NAME, ValueKind};

object! {
    /// An event from real logs.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct LogMoment = "log moment" {
        /// When the event happened, in virtual time.
        pub at: Span = required("at", r#""25s""#),
        /// The name of the event.
        pub event: String = required("event", r#""promoted""#).of(ValueKind::Event),
        /// Where it happened; by default on the first node that saw it.
        pub node: Option<String> = optional("node", r#""n4""#).of(NODE_NAME),
        /// The node that it is about, such as the one that was marked FAIL.
        pub about: Option<String> = optional("about", r#""n1""#).of(NODE_NAME),
    }
}
