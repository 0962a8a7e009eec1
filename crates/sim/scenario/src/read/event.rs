//! Events by name, place, subject and reason.

use rcsim_observe::EventKind;

use super::{Reading, did_you_mean};
use crate::code;
use crate::source::TreeNode;
use crate::suggest::alternatives;

impl Reading<'_> {
    /// The event of this name must exist.
    pub(crate) fn check_event_name(&mut self, node: &TreeNode) {
        let Some(name) = node.text() else { return };
        let events = || self.vocabulary.events.iter().copied();
        if !events().any(|known| known == name) {
            let message = format!("there is no event \"{name}\"");
            let help = did_you_mean(name, events(), "`rcsim list events --all` lists the events");
            self.diagnostics.error(code::UNKNOWN_EVENT, node.place, message).at(&node.pointer).help(help);
        }
    }

    /// What a trigger or an expectation asks of events must fit the event, whose name stands under the key `name`.
    pub(super) fn check_event(&mut self, filter: &TreeNode, name: &str) {
        // An unknown event is refused elsewhere.
        if let Some(kind) = filter.get(name).and_then(TreeNode::text).and_then(EventKind::named) {
            self.check_about(filter, kind);
            self.check_reason(filter, kind);
        }
    }

    fn check_about(&mut self, filter: &TreeNode, kind: EventKind) {
        let Some(node) = filter.get("about") else { return };
        if kind.about().is_some() {
            return;
        }
        let message = format!(
            "the event \"{}\" does not involve a second node, so \"about\" cannot match",
            kind.name()
        );
        let error = self.diagnostics.error(code::KEYS_EXCLUDE, node.place, message).at(&node.pointer);
        error.help("use \"node\" for the node where the event happens");
    }

    fn check_reason(&mut self, filter: &TreeNode, kind: EventKind) {
        let Some((node, reason)) = filter.get("reason").and_then(|node| Some((node, node.text()?))) else {
            return;
        };
        let known = kind.reasons().iter().copied();
        if known.len() == 0 {
            let message = format!("\"{}\" has no reason", kind.name());
            self.diagnostics.error(code::KEYS_EXCLUDE, node.place, message).at(&node.pointer);
        } else if !kind.reasons().contains(&reason) {
            let message = format!("\"{}\" never has the reason \"{reason}\"", kind.name());
            let all = format!("its reasons are {}", alternatives(known.clone()));
            let help = did_you_mean(reason, known, &all);
            self.diagnostics.error(code::UNKNOWN_WORD, node.place, message).at(&node.pointer).help(help);
        }
    }
}
