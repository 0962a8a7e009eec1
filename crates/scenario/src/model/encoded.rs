//! References from one timeline entry to another one, and the keys of `restart` that [`Action`] has no field for.
//!
//! The released types cannot get new variants or fields, so a reference is a name with a prefix.

use std::collections::BTreeMap;

use super::{Action, ActionKind, Entry, Origin, ROLLOUT, Scenario, Target, When};
use crate::json::Json;
use crate::keys::KeyValue;
use crate::table::ValueKind;

/// Before an id in `since`: the end of that entry is meant, not its start.
pub const END_OF: &str = "end-of:";
/// Before an id in [`Target::Node`]: the hosts that this entry selected when it last acted.
pub const TARGETS_OF: &str = "targets-of:";

/// Further changes that one `restart` entry makes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RestartChange {
    /// Settings that the new process and all later ones have.
    pub settings: Vec<(String, String)>,
    /// The node whose last abandoned address the new process gets.
    pub old_address_of: Option<String>,
}

impl RestartChange {
    /// Records it for the entry with this id, unless it changes nothing.
    pub(crate) fn add_to(self, changes: &mut BTreeMap<String, RestartChange>, id: String) {
        if self != RestartChange::default() {
            changes.insert(id, self);
        }
    }

    /// Its keys in a `restart` entry.
    pub(crate) fn write_keys(&self) -> Vec<(String, Json)> {
        let settings = self.settings.write(&ValueKind::Settings).filter(|_| !self.settings.is_empty());
        let keys = [("settings", settings), ("old-address-of", self.old_address_of.as_ref().map(Json::text))];
        keys.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect()
    }
}

/// The id in an element of `since`.
pub fn followed_id(since: &str) -> &str {
    since.strip_prefix(END_OF).unwrap_or(since)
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

    /// Appends an entry that rcsim has generated.
    #[doc(hidden)]
    pub fn push_drawn(&mut self, entry: Entry, origin: Origin) {
        self.cluster.origins.insert(entry.id.clone(), origin);
        self.timeline.push(entry);
    }

    /// Adds the keys of the side tables to the written entries.
    pub(super) fn write_side_tables(&self, entries: &mut [Json]) {
        let resembles_old_plan = origins_in_old_plan(&self.timeline).is_some();
        for (json, Entry { id, .. }) in entries.iter_mut().zip(&self.timeline) {
            let Json::Object(keys) = json else { continue };
            if let Some(change) = self.cluster.restart_changes.get(id) {
                keys.extend(change.write_keys());
            }
            if let Some(aim) = self.cluster.aims.get(id) {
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
    let (mut origins, mut last) = (BTreeMap::new(), (None, Origin::Nemesis));
    for entry in timeline {
        let (number, label) = entry.id.strip_prefix("nemesis-")?.split_once('-')?;
        let number = number.parse::<u32>().ok().filter(|_| !entry.must_fire)?;
        let origin = match label {
            "random-commands" => Origin::Nemesis,
            "audit" => Origin::Audit,
            // The steps that an entry was expanded to have its number.
            _ if last.0 == Some(number) => last.1,
            _ if label == ROLLOUT.tag() || ActionKind::from_word(label).is_some() => Origin::Nemesis,
            _ => Origin::Drill(crate::is_name(label).then(|| label.to_owned())?),
        };
        origins.insert(entry.id.clone(), origin.clone());
        last = (Some(number), origin);
    }
    Some(origins)
}
