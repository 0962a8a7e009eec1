//! Reads the JSON of stored files into structs.
//!
//! Each stored type derives `Deserialize`, directly or through a `Stored…` struct beside it that has the keys of the
//! file. Keys that an earlier release did not write are optional, and unknown keys are ignored.

use std::str::FromStr;

use rcsim_observe::impact::KeyCount;
use rcsim_scenario::Scenario;
use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

/// The reason that a conversion gives for a value which rcsim never writes. Callers add the file and the line.
pub(crate) const INVALID: &str = "a key is missing or has an invalid value";

/// Converts parsed JSON; `None` if it does not have the stored form of `T`.
pub(crate) fn decode<T: DeserializeOwned>(value: &Value) -> Option<T> {
    T::deserialize(value).ok()
}

/// Parses a text and converts it. It goes through a [`Value`], so that each reader is compiled for one source only.
pub(crate) fn decode_text<T: DeserializeOwned>(text: &str) -> Option<T> {
    decode(&serde_json::from_str(text).ok()?)
}

/// A value that is stored as a string, such as a seed, which JavaScript could not read as a number.
pub(crate) struct AsText<T>(pub(crate) T);

impl<'de, T: FromStr> Deserialize<'de> for AsText<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<AsText<T>, D::Error> {
        String::deserialize(deserializer)?.parse().map(AsText).map_err(|_| D::Error::custom(INVALID))
    }
}

/// A value that has its default if the key is missing or `null`.
pub(crate) struct OrDefault<T>(pub(crate) T);

impl<'de, T: Deserialize<'de> + Default> Deserialize<'de> for OrDefault<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<OrDefault<T>, D::Error> {
        Ok(OrDefault(Option::deserialize(deserializer)?.unwrap_or_default()))
    }
}

/// The stored form of a [`KeyCount`].
#[derive(Deserialize)]
pub(crate) struct StoredKeyCount {
    keys: u64,
    bytes: u64,
}

impl From<StoredKeyCount> for KeyCount {
    fn from(stored: StoredKeyCount) -> KeyCount {
        KeyCount::new(stored.keys, stored.bytes)
    }
}

/// Parses a scenario that is stored as a string within another file.
pub(crate) fn scenario(text: &str) -> Result<Scenario, &'static str> {
    rcsim_scenario::parse_saved(text, "scenario", &rcsim_runner::vocabulary()).map_err(|_| INVALID)
}
