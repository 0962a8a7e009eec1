//! The keys of `restart` that outlast the process which it starts.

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
    /// Its keys in a `restart` entry.
    pub(crate) fn write_keys(&self) -> Vec<(String, Json)> {
        let settings =
            if self.settings.is_empty() { None } else { self.settings.write(&ValueKind::Settings) };
        let keys = [("settings", settings), ("old-address-of", self.old_address_of.as_ref().map(Json::text))];
        keys.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect()
    }
}
