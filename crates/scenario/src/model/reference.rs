//! References from one timeline entry to another one, and the keys of `restart` that [`Action`] has no field for.
//!
//! The released types cannot get new variants or fields, so a reference is a name with a prefix.

use std::collections::BTreeMap;

use super::{Action, Entry, Scenario, Target, When};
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
    /// Gives the timeline entries new ids, also where entries refer to each other. Expectations keep the old ids.
    pub fn rename_entries(&mut self, new_id: impl Fn(&str) -> String) {
        let rename = |prefix: &str, text: &mut String| {
            if let Some(id) = text.strip_prefix(prefix) {
                *text = format!("{prefix}{}", new_id(id));
            }
        };
        let mut changes = std::mem::take(&mut self.cluster.restart_changes);
        let mut aims = std::mem::take(&mut self.cluster.aims);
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
            rename("", &mut entry.id);
        }
    }
}
