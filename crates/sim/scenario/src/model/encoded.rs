//! What the released types carry although they have no field or variant for it. Only this module encodes and
//! decodes it.
//!
//! | Meaning | Encoding |
//! |---|---|
//! | aim, restart changes and origin of an entry | side tables in [`Cluster`], by the entry's id |
//! | a `crash` of the forked child | also its target in a list after `children-of:`, so that a copy of the entry cannot kill the server |
//! | an [`Extension`] | a `Command` with one [`Argument::Extension`] |
//! | a [`Session`] in its older spelling | a `Command` whose first argument is `session:NAME`; `random-NAME` is not tracked |
//! | the end of an entry | `end-of:ID` in `since` |
//! | the targets of an entry | `targets-of:ID` in [`Target::Node`] |
//! | the sender of a request | `host-of:it` in [`Target::Terminal`] |
//! | a [`RequestFilter`] | an [`EventFilter`] named `request`, whose reason is a JSON list of the fields |
//! | [`LostWrites`] with `confirmed-by` | an [`Expectation::Seen`] named `lost-write`, whose reason is a JSON list of the other fields |

use std::collections::BTreeMap;

use rcsim_observe::LossCause;
use rcsim_protocol::Gather;

use super::{
    Action, ActionKind, Aim, Argument, Edge, Entry, EventFilter, Expectation, Extension, LostWrites, Origin,
    ROLLOUT, RequestFilter, RequestMoment, RestartChange, Scenario, Session, Target, When,
};
use crate::json::Json;
use crate::keys::KeyValue;
use crate::plan::{PlannedAction, PlannedEntry};
use crate::typed::Addition;

/// Before an id in `since`: the end of that entry is meant, not its start.
pub const END_OF: &str = "end-of:";
/// Before an id in [`Target::Node`]: the hosts that this entry selected when it last acted.
pub(crate) const TARGETS_OF: &str = "targets-of:";
/// In [`Target::Terminal`]: the host that has sent the triggering request.
pub(crate) const SENDER: &str = "host-of:it";
/// In [`Target::Node`], where no name of a node has a colon: the forked children of the next target in the list.
const CHILDREN_OF: &str = "children-of:";
const REQUEST: &str = "request";
const LOST_WRITE: &str = "lost-write";
const SESSION: &str = "session:";
const UNTRACKED: &str = "random-";

/// The id in an element of `since`.
pub fn followed_id(since: &str) -> &str {
    split_edge(since).1
}

/// Splits a reference to the beginning or the end of an entry.
pub(crate) fn split_edge(reference: &str) -> (Edge, &str) {
    reference.strip_prefix(END_OF).map_or((Edge::Begin, reference), |id| (Edge::End, id))
}

impl RequestFilter {
    pub(super) fn encode(self) -> EventFilter {
        let RequestFilter { command, key, key_prefix, key_pattern, host, moment } = self;
        let fields =
            serde_json::json!([command, key, key_prefix, key_pattern, host, moment.map(RequestMoment::word)]);
        EventFilter { name: REQUEST.to_owned(), node: None, about: None, reason: Some(fields.to_string()) }
    }

    /// The requests that an entry waits for, with the number of the one that triggers it.
    pub fn of(when: &When) -> Option<(RequestFilter, u32)> {
        let (event, nth) = when.event().filter(|(event, _)| event.name == REQUEST)?;
        let fields: serde_json::Value = serde_json::from_str(&event.reason?).ok()?;
        let [command, key, key_prefix, key_pattern, host, moment] =
            std::array::from_fn(|index| fields[index].as_str().map(str::to_owned));
        let moment = moment.as_deref().and_then(RequestMoment::from_word);
        Some((RequestFilter { command: command?, key, key_prefix, key_pattern, host, moment }, nth))
    }

    /// The trigger for the `nth` of these requests, from 1.
    pub fn trigger(self, nth: u32) -> When {
        self.delayed_trigger(nth, super::Span::ZERO)
    }

    /// The trigger for an entry that acts some time `after` the `nth` of these requests.
    pub fn delayed_trigger(self, nth: u32, after: super::Span) -> When {
        When::OnEvent { event: self.encode(), nth, after }
    }
}

impl From<LostWrites> for Expectation {
    fn from(LostWrites { count, because, confirmed_by }: LostWrites) -> Expectation {
        let Some(replicas) = confirmed_by else {
            return Expectation::LostAcknowledgedWrites { count, because };
        };
        let fields = serde_json::json!([replicas, because.map(LossCause::word)]);
        let reason = Some(fields.to_string());
        let event = EventFilter { name: LOST_WRITE.to_owned(), node: None, about: None, reason };
        Expectation::Seen { event, count }
    }
}

impl From<Expectation> for LostWrites {
    fn from(expectation: Expectation) -> LostWrites {
        expectation.lost_writes().unwrap_or_else(|| unreachable!("{expectation:?} has other keys"))
    }
}

impl Expectation {
    /// What it expects of lost writes, if it is about them.
    #[doc(hidden)]
    pub fn lost_writes(&self) -> Option<LostWrites> {
        match self {
            Expectation::LostAcknowledgedWrites { count, because } => {
                Some(LostWrites { count: *count, because: *because, confirmed_by: None })
            }
            Expectation::Seen { event, count } if event.name == LOST_WRITE => {
                let fields: serde_json::Value = serde_json::from_str(event.reason.as_ref()?).ok()?;
                let replicas = u32::try_from(fields[0].as_u64()?).ok()?;
                let because = fields[1].as_str().and_then(LossCause::from_word);
                Some(LostWrites { count: *count, because, confirmed_by: Some(replicas) })
            }
            _ => None,
        }
    }
}

impl Target {
    /// The host that has sent the triggering request.
    #[doc(hidden)]
    pub fn sender() -> Target {
        Target::Terminal(SENDER.to_owned())
    }

    /// Whether it stands for the host that has sent the triggering request.
    #[doc(hidden)]
    pub fn is_sender(&self) -> bool {
        matches!(self, Target::Terminal(name) if name == SENDER)
    }

    /// The id of the entry whose last targets it stands for, if it does.
    #[doc(hidden)]
    pub fn entry_id(&self) -> Option<&str> {
        if let Target::Node(name) = self { name.strip_prefix(TARGETS_OF) } else { None }
    }

    /// The nodes whose forked children it stands for, if it does.
    pub(crate) fn parents(&self) -> Option<&Target> {
        let Target::List(list) = self else { return None };
        let [Target::Node(mark), parents] = list.as_slice() else { return None };
        (mark == CHILDREN_OF).then_some(parents)
    }

    /// Its [`Target::parents`], or else the target itself.
    pub(super) fn nodes_mut(&mut self) -> &mut Target {
        if self.parents().is_none() {
            return self;
        }
        let Target::List(list) = self else { unreachable!() };
        &mut list[1]
    }
}

impl From<Extension> for Action {
    fn from(extension: Extension) -> Action {
        Action::Command {
            node: Target::All,
            argv: vec![Argument::Extension(Box::new(extension))],
            reply: None,
        }
    }
}

impl Session {
    /// The older spelling of a session that is not tracked. Drawn plans have it, so that their seeds keep their runs.
    pub fn untracked_command(node: Target, name: &str, lines: Vec<String>) -> Action {
        command_of_session(node, &format!("{UNTRACKED}{name}"), lines)
    }
}

/// A session in its older spelling.
fn command_of_session(node: Target, name: &str, lines: Vec<String>) -> Action {
    let words = [format!("{SESSION}{name}")].into_iter().chain(lines);
    Action::Command { node, argv: words.map(Argument::Text).collect(), reply: None }
}

impl Action {
    /// The session that it writes to, in either spelling.
    #[doc(hidden)]
    pub fn session(&self) -> Option<Session> {
        if let Some(Extension::Session(session)) = self.extension() {
            return Some(session.clone());
        }
        let Action::Command { node, argv, .. } = self else { return None };
        let (Argument::Text(first), lines) = argv.split_first()? else { return None };
        let name = first.strip_prefix(SESSION)?.to_owned();
        let lines = lines.iter().map(Argument::to_string).collect();
        Some(Session { node: node.clone(), is_tracked: !name.starts_with(UNTRACKED), name, lines })
    }

    /// Removes the command with this index from its [`Action::session`].
    #[doc(hidden)]
    pub fn remove_session_command(&mut self, index: usize) {
        match self.extension_mut() {
            Ok(Extension::Session(session)) => drop(session.lines.remove(index)),
            Err(Action::Command { argv, .. }) => drop(argv.remove(index + 1)),
            other => panic!("expected a session, found {other:?}"),
        }
    }

    pub(crate) const fn extension(&self) -> Option<&Extension> {
        let Action::Command { argv, .. } = self else { return None };
        if let [Argument::Extension(extension)] = argv.as_slice() { Some(extension) } else { None }
    }

    /// The extension that it wraps, or else the action itself.
    #[doc(hidden)]
    pub const fn extension_mut(&mut self) -> Result<&mut Extension, &mut Action> {
        if self.extension().is_none() {
            return Err(self);
        }
        let Action::Command { argv, .. } = self else { unreachable!() };
        let [Argument::Extension(extension)] = argv.as_mut_slice() else { unreachable!() };
        Ok(extension)
    }

    /// The nodes whose forked children it kills, if it does.
    fn parents(&self) -> Option<&Target> {
        if let Action::Crash(who) = self { who.parents() } else { None }
    }

    pub(crate) fn decode(&self) -> PlannedAction {
        if let Some(parents) = self.parents() {
            return PlannedAction::Basic(Action::Crash(parents.clone()));
        }
        let extension = self.extension().cloned().or_else(|| self.session().map(Extension::Session));
        extension.map_or_else(|| PlannedAction::Basic(self.clone()), PlannedAction::Extension)
    }
}

/// Decodes an entry by itself, without what the side tables and the other entries of a scenario say about it.
impl From<Entry> for PlannedEntry {
    fn from(Entry { id, when, action, must_fire }: Entry) -> PlannedEntry {
        PlannedEntry {
            id,
            origin: Origin::User,
            request: RequestFilter::of(&when),
            when,
            predecessors: Vec::new(),
            kind: action.kind(),
            action: action.decode(),
            length: action.length(),
            aim: action.parents().map(|_| Aim::Child),
            restart_change: RestartChange::default(),
            must_fire,
        }
    }
}

impl PlannedEntry {
    /// The part of it that an [`Entry`] has fields for.
    pub(crate) fn to_entry(&self) -> Entry {
        let action = match self.action.clone() {
            PlannedAction::Basic(action) => action,
            // The spelling of a session shows in reports and saved plans, so it is kept.
            PlannedAction::Extension(Extension::Session(session)) if self.kind == ActionKind::Command => {
                command_of_session(session.node, &session.name, session.lines)
            }
            PlannedAction::Extension(extension) => extension.into(),
        };
        Entry { id: self.id.clone(), when: self.when.clone(), action, must_fire: self.must_fire }
    }
}

impl Entry {
    /// Whether this entry waits for the start or the end of the entry with this id.
    pub fn follows(&self, id: &str) -> bool {
        matches!(&self.when, When::Following { since, .. } if since.iter().any(|other| followed_id(other) == id))
    }
}

impl Scenario {
    /// Who wrote the entry with this id.
    #[doc(hidden)]
    pub fn origin_of(&self, id: &str) -> &Origin {
        self.cluster.origins.get(id).unwrap_or(&Origin::User)
    }

    /// Whether no entry of the timeline is a user's.
    #[doc(hidden)]
    pub fn has_only_drawn_entries(&self) -> bool {
        self.timeline.iter().all(|entry| self.origin_of(&entry.id).is_drawn())
    }

    /// Encodes an entry and appends it. Unlike an entry in a file, it is not validated.
    #[doc(hidden)]
    pub fn push_planned(&mut self, entry: PlannedEntry) {
        self.timeline.push(entry.to_entry());
        let PlannedEntry { id, origin, aim, restart_change, .. } = entry;
        if let Some(aim) = aim {
            self.set_aim(id.clone(), aim);
        }
        restart_change.add_to(&mut self.cluster.restart_changes, id.clone());
        if origin.is_drawn() {
            self.cluster.origins.insert(id, origin);
        }
    }

    /// Appends a generated entry. The method is released, but rcsim itself uses [`Scenario::push_planned`].
    #[doc(hidden)]
    pub fn push_drawn(&mut self, entry: Entry, origin: Origin) {
        self.cluster.origins.insert(entry.id.clone(), origin);
        self.timeline.push(entry);
    }

    /// Narrows down the fault of the entry with this id.
    #[doc(hidden)]
    pub fn set_aim(&mut self, id: String, aim: Aim) {
        if aim == Aim::Child
            && let Some(Entry { action: Action::Crash(who), .. }) =
                self.timeline.iter_mut().find(|it| it.id == id)
        {
            *who = Target::List(vec![Target::Node(CHILDREN_OF.to_owned()), who.clone()]);
        }
        self.cluster.aims.insert(id, aim);
    }

    fn aim_of(&self, id: &str, action: &Action) -> Option<Aim> {
        action.parents().map(|_| Aim::Child).or_else(|| self.cluster.aims.get(id).copied())
    }

    /// Appends a user's entries.
    pub(crate) fn append(&mut self, addition: Addition) {
        // An entry that was removed may have left its row behind.
        addition.entries.iter().for_each(|entry| _ = self.cluster.origins.remove(&entry.id));
        self.timeline.extend(addition.entries);
        self.cluster.restart_changes.extend(addition.restart_changes);
        self.cluster.aims.extend(addition.aims);
    }

    /// Decodes the entries from index `first` on, which can only follow each other.
    pub(crate) fn decode_entries(&self, first: usize) -> Vec<PlannedEntry> {
        let entries = &self.timeline[first..];
        let indexes: BTreeMap<&str, usize> =
            entries.iter().enumerate().rev().map(|(index, entry)| (&*entry.id, first + index)).gather();
        let predecessor = |reference: &String| {
            let (edge, id) = split_edge(reference);
            Some((edge, *indexes.get(id)?))
        };
        let decode = |entry @ Entry { id, when, action, .. }: &Entry| PlannedEntry {
            origin: self.origin_of(id).clone(),
            predecessors: match when {
                When::Following { since, .. } => since.iter().filter_map(predecessor).collect(),
                _ => Vec::new(),
            },
            aim: self.aim_of(id, action),
            restart_change: self.cluster.restart_changes.get(id).cloned().unwrap_or_default(),
            ..entry.clone().into()
        };
        entries.iter().map(decode).collect()
    }

    /// Adds the keys of the side tables to the written entries.
    pub(super) fn write_side_tables(&self, entries: &mut [Json]) {
        let resembles_old_plan = origins_in_old_plan(&self.timeline).is_some();
        for (json, Entry { id, action, .. }) in entries.iter_mut().zip(&self.timeline) {
            let Json::Object(keys) = json else { continue };
            if let Some(change) = self.cluster.restart_changes.get(id) {
                keys.extend(change.write_keys());
            }
            if let Some(aim) = self.aim_of(id, action) {
                aim.write_into(keys);
            }
            let origin = self.origin_of(id);
            if origin.is_drawn() || resembles_old_plan {
                keys.extend(origin.write(&Origin::KIND).map(|json| ("origin".to_owned(), json)));
            }
        }
    }

    /// Takes the origins that a file gives. A file that gives none may be older than the key.
    pub(crate) fn read_origins(&mut self, mut given: BTreeMap<String, Origin>) {
        if given.is_empty() {
            given = origins_in_old_plan(&self.timeline).unwrap_or_default();
        }
        given.retain(|_, origin| origin.is_drawn());
        self.cluster.origins = given;
    }

    /// Gives the timeline entries new ids, also where entries refer to each other. Expectations keep the old ids.
    pub fn rename_entries(&mut self, new_id: impl Fn(&str) -> String) {
        let rename = |prefix: &str, text: &mut String| {
            if let Some(id) = text.strip_prefix(prefix) {
                *text = format!("{prefix}{}", new_id(id));
            }
        };
        let mut changes = std::mem::take(&mut self.cluster.restart_changes);
        let mut aims = std::mem::take(&mut self.cluster.aims);
        let mut origins = std::mem::take(&mut self.cluster.origins);
        for entry in &mut self.timeline {
            if let When::Following { since, .. } = &mut entry.when {
                since.iter_mut().for_each(|id| rename(if id.starts_with(END_OF) { END_OF } else { "" }, id));
            }
            for target in Action::targets_mut(&mut entry.action) {
                if let Target::Node(name) = target {
                    rename(TARGETS_OF, name);
                }
            }
            self.cluster.restart_changes.extend(changes.remove(&entry.id).map(|it| (new_id(&entry.id), it)));
            self.cluster.aims.extend(aims.remove(&entry.id).map(|it| (new_id(&entry.id), it)));
            self.cluster.origins.extend(origins.remove(&entry.id).map(|it| (new_id(&entry.id), it)));
            rename("", &mut entry.id);
        }
    }
}

/// The origins in a plan that was saved before the key `origin` existed. In such a plan *every* entry is optional and has
/// an id like `nemesis-7-crash`; any other timeline gives `None`.
fn origins_in_old_plan(timeline: &[Entry]) -> Option<BTreeMap<String, Origin>> {
    let mut origins = BTreeMap::new();
    let mut last = (None, Origin::Nemesis);
    for entry in timeline {
        let (number, label) = entry.id.strip_prefix("nemesis-")?.split_once('-')?;
        let number = number.parse::<u32>().ok()?;
        if entry.must_fire {
            return None;
        }
        let origin = match label {
            "random-commands" => Origin::Nemesis,
            "audit" => Origin::Audit,
            // The steps that an entry was expanded to have its number.
            _ if last.0 == Some(number) => last.1,
            _ if label == ROLLOUT.tag()
                || ActionKind::from_word(label).is_some_and(|it| !it.is_extension()) =>
            {
                Origin::Nemesis
            }
            _ => Origin::Drill(crate::is_name(label).then(|| label.to_owned())?),
        };
        origins.insert(entry.id.clone(), origin.clone());
        last = (Some(number), origin);
    }
    Some(origins)
}
