//! Checks of faults: what their keys say must fit together.

use std::collections::BTreeSet;

use super::Reading;
use crate::code;
use crate::limits::LONGEST_DELAY;
use crate::model::{Action, Aim, CommandLine, Span, Target};
use crate::source::{TreeData, TreeNode};

impl Reading<'_> {
    /// Checks all durations in a value that gives the time of one message, fsync or turn.
    pub(crate) fn check_delays(&mut self, node: &TreeNode) {
        let inside = node.fields().iter().map(|field| &field.value).chain(node.elements());
        inside.for_each(|value| self.check_delays(value));
        let delay = node.text().and_then(|text| text.parse::<Span>().ok());
        if delay > Some(LONGEST_DELAY) && self.diagnostics.says_nothing_at(node.place) {
            let message = "this delay is more than the limit of 24 hours".to_owned();
            let error = self.diagnostics.error(code::TOO_LARGE, node.place, message).at(&node.pointer);
            error.help("to stop something altogether, use \"partition\", \"pause\" or a disk that stalls");
        }
    }

    /// Checks an action whose keys were read from `node`; `value` is that of its first key.
    pub(super) fn check_action(&mut self, action: &Action, value: &TreeNode) {
        match action {
            Action::Partition { groups, .. } => self.check_groups(groups, value),
            Action::Network { .. } => self.must_harm(value),
            Action::Messages { .. } => {
                self.must_harm(value);
                self.check_messages(value);
            }
            Action::Disk { .. } => self.must_harm(value),
            Action::Slow { .. } => value.get("loop").into_iter().for_each(|delay| self.check_delays(delay)),
            Action::Session(session) => self.check_session(session, value),
            Action::Exec { words, .. } => {
                CommandLine::from_words(words).nodes().for_each(|name| self.check_node(value, name, false));
            }
            Action::Command { argv, .. } => {
                let words: Vec<String> = argv.iter().map(ToString::to_string).collect();
                crate::settings::check_config_set(&words.join(" "), value, self.diagnostics);
            }
            Action::Cli { .. } | Action::Script { .. } => {
                crate::settings::check_config_set(value.text().unwrap_or_default(), value, self.diagnostics);
            }
            // The types of their keys say all.
            _ => (),
        }
    }

    /// Reads the keys that narrow the fault of an entry down.
    pub(super) fn aim(&mut self, node: &TreeNode) -> Option<Aim> {
        let aim = Aim::read(node)?;
        if let Some(length) = node.get("for")
            && aim == Aim::Child
        {
            let message = "a killed child cannot be restarted".to_owned();
            let error = self.diagnostics.error(code::KEYS_EXCLUDE, length.place, message).at(&length.pointer);
            error.help("remove \"for\"; the server forks again when it needs to");
        }
        Some(aim)
    }

    /// The groups of a partition must not overlap.
    fn check_groups(&mut self, groups: &[Vec<Target>], list: &TreeNode) {
        let flat =
            groups.iter().enumerate().flat_map(|(at, group)| group.iter().map(move |target| (at, target)));
        let mut named = BTreeSet::new();
        let mut has_all = false;
        for (group, target) in flat {
            let is_covered = has_all && matches!(target, Target::Node(_));
            has_all |= *target == Target::All;
            if !named.insert(target.to_string()) || is_covered {
                let place = &list.elements()[group];
                let message = format!("\"{target}\" appears twice in this partition");
                let error = self.diagnostics.error(code::OVERLAP, place.place, message).at(&place.pointer);
                error.help("\"*\" is every host that no other group names");
            }
        }
    }

    /// What concerns single messages: latency, loss, drop, and with a count a reset.
    fn check_messages(&mut self, fault: &TreeNode) {
        let key = if fault.get("messages").is_some() { "messages" } else { "count" };
        let resets = fault.get("count").and(fault.get("reset")).and_then(TreeNode::flag) == Some(true);
        for whole in ["refuse", "reset", "bandwidth"] {
            let Some(node) = fault.get(whole) else { continue };
            if whole == "reset" && resets {
                continue;
            }
            let message =
                format!("\"{whole}\" affects the whole link, but \"{key}\" selects single messages");
            let error = self.diagnostics.error(code::KEYS_EXCLUDE, node.place, message).at(&node.pointer);
            error.help("split this into two timeline entries");
        }
        let slows = ["latency", "loss"].iter().any(|key| fault.get(key).is_some());
        if let Some(node) = fault.get("messages")
            && !slows
            && !resets
        {
            let message = "\"messages\" selects what \"latency\" and \"loss\" apply to, but neither is given"
                .to_owned();
            let error = self.diagnostics.error(code::KEYS_EXCLUDE, node.place, message).at(&node.pointer);
            error.help("add \"latency\" or \"loss\"; to drop bus messages, list them under \"drop\"");
        }
    }

    /// A fault without any effect is an error.
    fn must_harm(&mut self, fault: &TreeNode) {
        let has_effect = |node: &TreeNode| match &node.data {
            TreeData::List(elements) => !elements.is_empty(),
            _ => node.flag() != Some(false),
        };
        let mut denied = ["drop", "refuse", "reset", "full"].iter().filter_map(|key| fault.get(key));
        let others = ["latency", "loss", "bandwidth", "fsync", "write"];
        if others.iter().any(|key| fault.get(key).is_some()) || denied.clone().any(has_effect) {
            return;
        }
        if let Some(place) = denied.next() {
            let message = "with this value the fault changes nothing".to_owned();
            self.diagnostics.error(code::OUT_OF_RANGE, place.place, message).at(&place.pointer);
        }
    }
}
