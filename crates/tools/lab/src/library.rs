//! The scenarios that are embedded in the binary, by their path in the `scenarios` folder without `.json`.

/// The default scenario of `rcsim run`.
pub const DEFAULT: &str = "lessons/first-cluster";

/// The default scenario of `rcsim explore`, which draws a whole scenario for each seed.
pub const EVERYTHING: &str = "library/nemesis";

/// An embedded scenario.
#[derive(Clone, Copy, Debug)]
pub struct Embedded {
    /// Its path under `scenarios`, without `.json`.
    pub name: &'static str,
    /// Its text.
    pub text: &'static str,
}

macro_rules! embedded {
    ($($name:literal),*) => {
        &[$(Embedded {
            name: $name,
            text: include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../scenarios/", $name, ".json")),
        }),*]
    };
}

/// All embedded scenarios, by name. The build script lists the folder.
pub const ALL: &[Embedded] = include!(concat!(env!("OUT_DIR"), "/scenarios.rs"));

/// The scenario with this name; also accepts the prefix `scenarios/` and the extension `.json`.
pub fn find(name: &str) -> Option<Embedded> {
    let name = name.strip_prefix("scenarios/").unwrap_or(name);
    let name = name.strip_suffix(".json").unwrap_or(name);
    ALL.iter().find(|scenario| scenario.name == name).copied()
}

/// Suggestions for a name that does not exist: those with the same last part, or that contain it.
pub fn resembling(name: &str) -> Vec<&'static str> {
    let word = name.trim_end_matches(".json").rsplit('/').next().unwrap_or_default().to_ascii_lowercase();
    ALL.iter()
        .map(|scenario| scenario.name)
        .chain(crate::exercise::BUILT_IN.iter().map(|(name, _)| *name))
        .filter(|known| !word.is_empty() && known.contains(&word))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_found_as_people_write_them() {
        for name in [DEFAULT, "scenarios/lessons/first-cluster.json", "lessons/first-cluster.json"] {
            assert_eq!(find(name).map(|found| found.name), Some(DEFAULT), "{name}");
        }
        assert!(find("first-cluster").is_none());
        assert_eq!(resembling("First-cluster"), [DEFAULT]);
    }
}
