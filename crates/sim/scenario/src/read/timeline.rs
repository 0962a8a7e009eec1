//! Timeline entries: ids, and what their keys refer to.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::Gather;

use super::restart::{restart_change, restart_id};
use super::rollout::{done_id, terminal_name};
use super::{CurrentEntry, Placed, Reading, did_you_mean};
use crate::code;
use crate::json::Json;
use crate::keys::{KeyValue, default};
use crate::migrations::{is_reserved_word, origins_in_old_plan, session_in_command};
use crate::model::{
    Action, ActionKind, CommandLine, Edge, Entry, EntryKeys, Origin, Predecessor, ROLLOUT, Rollout, TIMELINE,
    When,
};
use crate::shape::variant_of;
use crate::source::{TextRange, TreeData, TreeNode};
use crate::table::{Need, ValueKind};

const ID_HELP: &str = "use the \"id\" of another entry, or its name in reports, such as \"crash-1\"";

impl KeyValue for Entry {
    const KIND: ValueKind = ValueKind::Union(|| &TIMELINE);

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<Entry> {
        Self::read_all(node, kind, reading)?.pop()
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(Json::Object(self.write_keys()))
    }

    fn read_all(list: &TreeNode, _: &ValueKind, reading: &mut Reading<'_>) -> Option<Vec<Entry>> {
        let ids = reading.ids(list.elements());
        reading.name_entries(list.elements(), &ids);
        let mut read = Vec::new();
        for (node, id) in list.elements().iter().zip(ids) {
            let mut entries = reading.entries(node, id, read.len()).unwrap_or_default().into_iter();
            read.push(Placed { node: node.clone(), entry: entries.next() });
            for entry in entries {
                reading.check_step_id(&entry.id, node);
                // Without keys: a diagnostic about a step points at the whole entry that it comes from.
                let node =
                    TreeNode { place: node.place, pointer: node.pointer.clone(), data: TreeData::Null };
                read.push(Placed { node, entry: Some(entry) });
            }
        }
        reading.check_since(&read);
        let complete: Option<Vec<Entry>> = read.iter().map(|placed| placed.entry.clone()).collect();
        reading.entries.extend(read);
        let mut timeline = complete?;
        // A file that gives no origin may be older than the key.
        if list.elements().iter().all(|node| node.get("origin").is_none()) {
            let origins = origins_in_old_plan(&timeline).unwrap_or_default();
            timeline.iter_mut().zip(origins).for_each(|(entry, origin)| entry.origin = origin);
        }
        Some(timeline)
    }
}

/// Whether an entry ends processes for a time, after which they start again.
fn has_restart(node: &TreeNode) -> bool {
    let kind = variant_of(node, &TIMELINE).and_then(|variant| ActionKind::from_word(variant.tag()));
    matches!(kind, Some(ActionKind::Crash | ActionKind::PowerOff | ActionKind::Stop))
        && node.get("for").is_some()
}

fn is_rollout(node: &TreeNode) -> bool {
    variant_of(node, &TIMELINE).is_some_and(|variant| variant.tag() == ROLLOUT.tag())
}

impl Reading<'_> {
    /// The entries that one element of the timeline stands for. The first has its id and its time.
    fn entries(&mut self, node: &TreeNode, id: Option<String>, index: usize) -> Option<Vec<Entry>> {
        let tag = variant_of(node, &TIMELINE)?.tag();
        let keys = EntryKeys::read(node, &EntryKeys::KIND, self);
        let trigger = node.get("when");
        if let Some(trigger) = trigger {
            self.check_event(trigger, "event");
            self.check_awaited(trigger);
        }
        self.check_request(node, ActionKind::from_word(tag));
        let has_request = trigger.is_some_and(|trigger| trigger.get("command").is_some());
        let is_triggered = has_request || trigger.is_some_and(|trigger| trigger.get("event").is_some());
        self.entry = Some(CurrentEntry { index, is_triggered, has_request });
        let (action, rollout) = match is_rollout(node) {
            true => (Some(Action::Check(Vec::new())), Some(Rollout::read(node, &Rollout::KIND, self))),
            false => (self.action(tag, node), None),
        };
        self.entry = None;
        if let (Some(action), Some(value)) = (&action, node.get(tag)) {
            self.check_action(action, value);
        }
        if let (Some(Action::Cli { typed, .. }), Some(lines)) = (&action, node.get("types")) {
            for name in CommandLine::from_words(typed).nodes() {
                self.check_node(lines, name, false);
            }
        }
        self.check_restart_settings(node);
        let mut keys = keys?;
        let origin = keys.origin.take().unwrap_or(Origin::User);
        let must_fire = keys.must_fire;
        let part_of = keys.part_of.take().and_then(|stated| stated.0);
        let mut entry = Entry { must_fire, origin, part_of, ..Entry::new(id?, keys.when()?, action?) };
        self.follow_last_steps(&mut entry.when);
        match rollout {
            Some(rollout) => self.expand_rollout(&rollout?, &entry, node),
            None => self.expand_action(entry, node),
        }
    }

    /// Reads the action whose first key is `tag`.
    fn action(&mut self, tag: &str, node: &TreeNode) -> Option<Action> {
        let action = Action::read_variant(tag, node, self)?;
        let Some(session) = session_in_command(&action) else { return Some(action) };
        if matches!(action, Action::Command { reply: Some(_), .. }) {
            self.refuse_reply_of_session(node.get(tag)?);
        }
        Some(Action::Session(session))
    }

    /// Reads the keys that an action has no field for. Returns the entry, and the restart that its `for` stands for.
    fn expand_action(&mut self, mut entry: Entry, node: &TreeNode) -> Option<Vec<Entry>> {
        if entry.kind() == ActionKind::Restart {
            entry.restart_change = restart_change(node);
        }
        entry.aim = self.aim(node);
        let restart = match node.get("for") {
            Some(length) if has_restart(node) => Some(self.restart_after(&entry, length)?),
            _ => None,
        };
        Some(std::iter::once(entry).chain(restart).collect())
    }

    /// Learns the ids of all entries, and which of them are read as several.
    fn name_entries(&mut self, nodes: &[TreeNode], ids: &[Option<String>]) {
        for (node, id) in nodes.iter().zip(ids).filter_map(|(node, id)| Some((node, id.as_ref()?))) {
            self.entry_ids.insert(id.clone());
            if is_rollout(node) {
                self.last_steps.insert(id.clone(), done_id(id));
                self.terminals.insert(terminal_name(id));
            } else if has_restart(node) {
                self.last_steps.insert(id.clone(), restart_id(id));
            }
        }
    }

    /// Replaces the end of an entry that is read as several by the last of them.
    fn follow_last_steps(&self, when: &mut When) {
        let When::Following { since, .. } = when else { return };
        for other in since {
            if let Some(last_step) = self.last_step(other) {
                *other = Predecessor::start_of(last_step);
            }
        }
    }

    fn last_step(&self, reference: &Predecessor) -> Option<&String> {
        if reference.edge == Edge::End { self.last_steps.get(&reference.id) } else { None }
    }

    fn check_step_id(&mut self, id: &str, node: &TreeNode) {
        if !self.entry_ids.insert(id.to_owned()) {
            let message = format!("a step of this entry gets the id \"{id}\", which is already in use");
            let error = self.diagnostics.error(code::NAME_TWICE, node.place, message).at(&node.pointer);
            error.help("give one of the two entries another \"id\"");
        }
    }

    /// An entry must have this id.
    pub(super) fn check_entry_id(&mut self, place: &TreeNode, id: &str) {
        if !self.entry_ids.contains(id) && !self.diagnostics.is_full() {
            let message = format!("no entry of the timeline has the id \"{id}\"");
            let help = did_you_mean(id, self.entry_ids.iter().map(String::as_str), ID_HELP);
            self.diagnostics.error(code::UNKNOWN_FAULT, place.place, message).at(&place.pointer).help(help);
        }
    }

    /// An entry waits for an event or for states.
    fn check_awaited(&mut self, trigger: &TreeNode) {
        if let (Some(event), Some(states)) = (trigger.field("event"), trigger.field("states")) {
            let message = "\"event\" and \"states\" cannot be combined".to_owned();
            let error = self.diagnostics.error(code::KEYS_EXCLUDE, states.key_place, message);
            error.at(&states.value.pointer).also(event.key_place, "the conflicting key");
            error.help(
                "let one entry wait for the event, and another one for the states \"since\" that entry",
            );
        }
    }

    /// Entries can only follow others that exist, and not each other in a circle.
    fn check_since(&mut self, entries: &[Placed]) {
        let Some(complete) = entries.iter().map(|placed| placed.entry.as_ref()).collect::<Option<Vec<_>>>()
        else {
            return; // what was refused may be the one that is meant
        };
        let ids: BTreeSet<&str> = complete.iter().map(|entry| entry.id.as_str()).gather();
        let acting = acting_ids(&complete);
        for (placed, entry) in entries.iter().zip(&complete) {
            let since = placed.node.get("when").and_then(|when| when.get("since"));
            for name in since.map(TreeNode::elements).unwrap_or_default() {
                let Some(text) = name.text() else { continue };
                let predecessor = Predecessor::from_text(text);
                let last_step = self.last_step(&predecessor);
                let id = predecessor.id.as_str();
                if acting.contains(last_step.map_or(id, String::as_str)) {
                    continue;
                }
                if self.diagnostics.is_full() {
                    return;
                }
                let (message, help) = match ids.contains(id) {
                    false => (
                        format!("no entry of the timeline has the id \"{id}\""),
                        did_you_mean(id, complete.iter().map(|entry| entry.id.as_str()), ID_HELP),
                    ),
                    true => (
                        format!("\"{}\" and \"{id}\" never act: they wait for each other", entry.id),
                        "give one of the two entries a time with \"at\"".to_owned(),
                    ),
                };
                self.diagnostics.error(code::UNKNOWN_FAULT, name.place, message).at(&name.pointer).help(help);
            }
        }
    }

    /// Learns the names of all terminals: the declared hosts, and those that the programs of entries run on.
    pub(super) fn name_terminals(&mut self, hosts: &[TreeNode], entries: &[TreeNode]) {
        for (place, name) in hosts.iter().filter_map(|host| Some((host, host.text()?))) {
            self.name_terminal(name, place);
            self.application_hosts.insert(name.to_owned());
        }
        for node in entries {
            let Some(variant) = variant_of(node, &TIMELINE) else { continue };
            let Some(key) = variant.key("as") else { continue };
            let name = match (node.get("as"), key.need) {
                (Some(name), _) => name.text().map(str::to_owned),
                (None, Need::Default(json)) => default(json).text().map(str::to_owned),
                _ => None,
            };
            let Some(name) = name else { continue };
            self.name_terminal(&name, node.get("as").unwrap_or(node));
            self.application_hosts.extend((variant.tag() == ActionKind::Exec.word()).then_some(name));
        }
    }

    /// A node or a client must not have the name of a terminal.
    fn name_terminal(&mut self, name: &str, place: &TreeNode) {
        let is_node = self.node_names.contains(name);
        if self.terminals.insert(name.to_owned()) && (is_node || self.clients.contains(name)) {
            let holder = if is_node { "node" } else { "client" };
            let message = format!("the name \"{name}\" belongs to a {holder}");
            self.diagnostics.error(code::NAME_TWICE, place.place, message).at(&place.pointer);
        }
    }

    // ---- ids ----------------------------------------------------------------------------------------------

    /// The id of each entry, after a check of the given ones.
    fn ids(&mut self, nodes: &[TreeNode]) -> Vec<Option<String>> {
        let mut taken = BTreeMap::new();
        let values: Vec<&TreeNode> = nodes.iter().filter_map(|node| node.get("id")).collect();
        for (index, value) in values.iter().enumerate() {
            let Some(id) = value.text() else { continue };
            self.check_id(id, value, values[*taken.entry(id).or_insert(index)].place);
        }
        entry_ids(nodes)
    }

    /// Checks an id that the file gives; `first` is the place of its first use.
    fn check_id(&mut self, id: &str, value: &TreeNode, first: TextRange) {
        if ActionKind::from_word(id).is_some_and(is_reserved_word) {
            let message = format!("\"{id}\" is the name of an action, so it cannot be an id");
            self.diagnostics.error(code::NAME_TWICE, value.place, message).at(&value.pointer);
        }
        if first != value.place {
            let message = format!("the id \"{id}\" is already in use");
            let error = self.diagnostics.error(code::NAME_TWICE, value.place, message).at(&value.pointer);
            error.also(first, "first used here");
        }
    }
}

/// The id of each entry: the given one, or the action word and the next number that is free.
pub(crate) fn entry_ids(nodes: &[TreeNode]) -> Vec<Option<String>> {
    let taken: BTreeSet<&str> = nodes.iter().filter_map(|node| node.get("id")?.text()).gather();
    let mut numbers: BTreeMap<&str, usize> = BTreeMap::new();
    let mut next = |word: &'static str| loop {
        let number = numbers.entry(word).or_default();
        *number += 1;
        let id = format!("{word}-{number}");
        if !taken.contains(id.as_str()) {
            return id;
        }
    };
    let given = |node: &TreeNode| node.get("id").and_then(TreeNode::text).map(str::to_owned);
    nodes.iter().map(|node| given(node).or_else(|| action_of(node).map(&mut next))).collect()
}

/// The word of an entry's action, such as `crash`.
pub(crate) fn action_of(node: &TreeNode) -> Option<&'static str> {
    Some(variant_of(node, &TIMELINE)?.tag())
}

/// The ids of the entries that can act, because all entries that they follow can.
fn acting_ids<'e>(entries: &[&'e Entry]) -> BTreeSet<&'e str> {
    let mut followers: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    let mut missing = vec![0_usize; entries.len()];
    for (index, entry) in entries.iter().enumerate() {
        if let When::Following { since, .. } = &entry.when {
            missing[index] = since.len();
            since.iter().for_each(|other| followers.entry(&other.id).or_default().push(index));
        }
    }
    let mut ready: Vec<usize> = (0..entries.len()).filter(|index| missing[*index] == 0).collect();
    let mut acting = BTreeSet::new();
    while let Some(index) = ready.pop() {
        let id = entries[index].id.as_str();
        acting.insert(id);
        for follower in followers.get_mut(id).map(std::mem::take).unwrap_or_default() {
            missing[follower] -= 1;
            ready.extend((missing[follower] == 0).then_some(follower));
        }
    }
    acting
}
