//! Whether a scenario gives a value that rcsim would otherwise assume. A key counts even if it repeats the default.

use rcsim_observe::assumption::AssumedValue;

use super::{DataRates, DiskSpec, Distribution, NetworkSpec, Scenario};
use crate::json::Json;
use crate::keys::{KeyValue, completed};
use crate::source::TreeNode;

impl Scenario {
    /// Whether the scenario gives this value.
    pub fn gives(&self, value: AssumedValue) -> bool {
        self.stated_defaults.contains(&value) || self.differs_from_default(value)
    }

    fn differs_from_default(&self, value: AssumedValue) -> bool {
        match value {
            AssumedValue::Data => self.data.is_some(),
            AssumedValue::Fsync => self.disk.fsync != DiskSpec::default().fsync,
            AssumedValue::Latency => self.network.latency != NetworkSpec::default().latency,
            AssumedValue::DataRates => self.data.as_ref().is_some_and(|data| {
                let usual: DataRates = completed("{}");
                (data.rates.save, data.rates.load) != (usual.save, usual.load)
            }),
        }
    }

    /// Notes the keys that repeat their defaults, which the values themselves do not show.
    pub(crate) fn complete_stated_defaults(&mut self, root: &TreeNode) {
        let has = |path: &str| path.split('.').try_fold(root, |node, key| node.get(key)).is_some();
        for (value, is_written) in [
            (AssumedValue::Data, has("data")),
            (AssumedValue::Fsync, has("disk.fsync")),
            (AssumedValue::DataRates, has("data.rates.save") || has("data.rates.load")),
            (AssumedValue::Latency, has("network.latency")),
        ] {
            if is_written && !self.gives(value) {
                self.stated_defaults.push(value);
            }
        }
    }

    /// Writes the version even if it is the default, which a later release may change.
    pub(super) fn write_version(&self, keys: &mut Vec<(String, Json)>) {
        if keys.iter().all(|(key, _)| key != "cluster") {
            keys.insert(1, ("cluster".to_owned(), Json::Object(Vec::new())));
        }
        if let Some((_, Json::Object(cluster))) = keys.iter_mut().find(|(key, _)| key == "cluster") {
            cluster.retain(|(key, _)| key != "version");
            cluster.insert(0, ("version".to_owned(), Json::text(self.cluster.version)));
        }
    }

    /// Writes those keys, which would be left out as defaults.
    pub(super) fn write_stated_defaults(&self, keys: &mut Vec<(String, Json)>) {
        for value in self.stated_defaults.iter().filter(|value| !self.differs_from_default(**value)) {
            let (path, json) = match value {
                AssumedValue::Fsync => ("disk.fsync", self.disk.fsync.write(&Distribution::KIND)),
                AssumedValue::Latency => ("network.latency", self.network.latency.write(&Distribution::KIND)),
                AssumedValue::DataRates => {
                    ("data.rates.save", self.data.as_ref().map(|data| Json::text(data.rates.save)))
                }
                AssumedValue::Data => ("data", Some(Json::text(super::data::NO_DATA))),
            };
            json.into_iter().for_each(|json| insert(keys, path, json));
        }
    }
}

/// Adds a value at a path with dots, and the objects that lead to it.
fn insert(keys: &mut Vec<(String, Json)>, path: &str, value: Json) {
    let Some((first, rest)) = path.split_once('.') else { return keys.push((path.to_owned(), value)) };
    if keys.iter().all(|(key, _)| key != first) {
        keys.push((first.to_owned(), Json::Object(Vec::new())));
    }
    if let Some((_, Json::Object(inner))) = keys.iter_mut().find(|(key, _)| key == first) {
        insert(inner, rest, value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Vocabulary, parse};

    #[test]
    fn a_saved_scenario_states_its_version_and_whether_it_was_assumed() {
        let read = |text: &str, set: &[(&str, &str)]| {
            crate::parse_with(text, "x.json", &Vocabulary::default(), set).expect("it is valid")
        };
        let assumed = read(r#"{ "name": "x" }"#, &[]);
        let stated = read(r#"{ "name": "x", "cluster": { "version": "redis-8" } }"#, &[]);
        assert_eq!(assumed, Scenario::named("x"));
        assert_eq!([&assumed, &stated].map(Scenario::versions_in_words), ["redis-8 (assumed)", "redis-8"]);
        for scenario in [&assumed, &stated] {
            assert!(scenario.to_json().contains(r#""version": "redis-8""#));
            assert_eq!(read(&crate::checksum::with_checksum(&scenario.to_json()), &[]), *scenario);
        }
        assert_eq!(read(&assumed.to_json(), &[("cluster.version", "redis-8")]), stated);
    }

    #[test]
    fn what_an_earlier_release_saved_without_a_version_stays_on_redis_7_0() {
        let version = |text: &str| {
            parse(text, "x.json", &Vocabulary::default()).expect("it is valid").versions_in_words()
        };
        assert_eq!(version(r#"{ "x-rcsim-checksum": "0", "name": "x" }"#), "redis-7.0");
        assert_eq!(version(r#"{ "name": "x", "seed": "7", "cluster": { "masters": 4 } }"#), "redis-7.0");
        assert_eq!(version(r#"{ "name": "x", "seed": "7", "cluster": { "version": "7.4" } }"#), "redis-7.4");
        assert_eq!(version(r#"{ "name": "x", "seed": 7 }"#), "redis-8 (assumed)");
    }

    #[test]
    fn a_key_that_repeats_its_default_gives_the_value_and_survives_writing() {
        let read = |text: &str| parse(text, "x.json", &Vocabulary::default()).expect("it is valid");
        let data = r#""data": { "bytes": "1GB", "keys": 1000"#;
        for (value, without, with) in [
            (AssumedValue::Data, r#""disk": {}"#, r#""data": "none""#),
            (
                AssumedValue::Fsync,
                r#""disk": {}"#,
                r#""disk": { "fsync": { "uniform": ["300us", "1200us"] } }"#,
            ),
            (
                AssumedValue::Latency,
                r#""network": { "loss": "1%" }"#,
                r#""network": { "loss": "1%", "latency": { "exponential": { "mean": "850us", "min": "100us" } } }"#,
            ),
            (
                AssumedValue::DataRates,
                &*format!(r#"{data}, "rates": {{ "disk": "1GB/s" }} }}"#),
                &*format!(r#"{data}, "rates": {{ "load": "205MB/s" }} }}"#),
            ),
        ] {
            assert!(!read(&format!(r#"{{ "name": "x", {without} }}"#)).gives(value), "{without}");
            let scenario = read(&format!(r#"{{ "name": "x", {with} }}"#));
            assert!(scenario.gives(value), "{with}");
            assert_eq!(read(&scenario.to_json()), scenario);
        }
    }
}
