//! The keys of `restart` that [`Action`](super::Action) has no field for.

use std::collections::BTreeMap;

use crate::json::Json;
use crate::keys::KeyValue;
use crate::table::ValueKind;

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
        let settings =
            if self.settings.is_empty() { None } else { self.settings.write(&ValueKind::Settings) };
        let keys = [("settings", settings), ("old-address-of", self.old_address_of.as_ref().map(Json::text))];
        keys.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect()
    }
}
