//! Selects events for triggers and expectations.

use super::{Awaited, Count, Expectation, Target, When};
use crate::keys::{DeclaredKey, optional};
use crate::table::ValueKind;

/// A filter for events. Missing fields match everything.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventFilter {
    /// Name of the event.
    pub name: String,
    /// Where it happens.
    pub node: Option<Target>,
    /// The other node that it is about, such as the master that is marked FAIL.
    pub about: Option<Target>,
    /// The word of its reason.
    pub reason: Option<String>,
}

/// The key by which triggers and expectations choose events by the node that they are about.
pub(super) const fn about() -> DeclaredKey {
    optional("about", r#""n1""#).means(
        "Only events about these nodes count, such as the node that is marked FAIL or the candidate of a \
         vote. `rcsim lookup EVENT` says which node an event is about.",
    )
}

/// The key by which triggers and expectations choose events by their reason.
pub(super) const fn reason() -> DeclaredKey {
    optional("reason", r#""data-age""#)
        .of(ValueKind::Reason)
        .means("Only events with this reason count; `rcsim lookup EVENT` lists the reasons.")
}

impl EventFilter {
    /// Whether it asks for no more than the name and the place.
    pub fn is_plain(&self) -> bool {
        self.about.is_none() && self.reason.is_none()
    }
}

impl When {
    /// The event that triggers an entry, and its number.
    pub fn event(&self) -> Option<(EventFilter, u32)> {
        match self {
            When::On { event, node, nth, .. } => Some((plain(event, node.as_ref()), *nth)),
            When::OnEvent { event, nth, .. } => Some((event.clone(), *nth)),
            When::Following { awaits: Awaited::Event { event, nth }, .. } => Some((event.clone(), *nth)),
            When::At(_) | When::Every { .. } | When::OnRequest { .. } | When::Following { .. } => None,
        }
    }
}

impl Expectation {
    /// The events that an expectation counts, and the allowed number.
    pub fn events(&self) -> Option<(EventFilter, Count)> {
        match self {
            Expectation::Event { name, node, count } => Some((plain(name, node.as_ref()), *count)),
            Expectation::Never { name, node } => Some((plain(name, node.as_ref()), Count::NONE)),
            Expectation::Seen { event, count } => Some((event.clone(), *count)),
            _ => None,
        }
    }
}

fn plain(name: &str, node: Option<&Target>) -> EventFilter {
    EventFilter { name: name.to_owned(), node: node.cloned(), about: None, reason: None }
}
