//! The definition of a sweep, and its file. It is used to resume a sweep, and to check whether two parts belong
//! together.

use std::path::Path;

use rcsim_protocol::settings::Release;
use rcsim_report::secrets::outgoing;
use rcsim_runner::{KnownWeaknesses, Steering};
use rcsim_scenario::{Scenario, Severity};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::binary_record::BinaryRecord;
use crate::folder::{FolderError, damaged};
use crate::seeds::{Seeds, SeedsError, Shard};
use crate::stored::{AsText, INVALID, OrDefault, decode};
use crate::sweep::{Method, Sweep};

/// The version of the file format. Those before it only lack keys, which are optional.
const FORMAT: u64 = 6;

/// The definition of a sweep.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SweepDefinition {
    /// The version of rcsim that makes the runs.
    pub version: String,
    /// The words of the command that runs one seed, without the seed and without `--server`. They may end with
    /// `-- PROGRAM`.
    pub command: Vec<String>,
    /// The scenario, with all options of the command line applied.
    pub scenario: Scenario,
    /// The seeds of the complete sweep.
    pub seeds: Seeds,
    /// The part of the seeds that is run here; `None`: all.
    pub shard: Option<Shard>,
    /// How the faults of each run are generated.
    pub method: Method,
    /// How to treat findings that are known weaknesses.
    pub known_weaknesses: KnownWeaknesses,
    /// Whether a run that did not judge every invariant is inconclusive.
    pub requires_judged: bool,
    /// Whether any difference fails a gate.
    pub requires_same: bool,
    /// The time of `--until` in ns, at which every run ends. A gate has none.
    pub until_ns: Option<u64>,
    /// The server binaries that make the runs; empty for the model.
    pub binaries: Vec<BinaryRecord>,
    /// The binaries of the base, if the sweep is a [gate](crate::gate); otherwise empty.
    pub baseline: Vec<BinaryRecord>,
}

impl SweepDefinition {
    /// The seeds that are run here.
    ///
    /// # Errors
    /// If there are more shards than seeds.
    pub fn part(&self) -> Result<Seeds, SeedsError> {
        self.shard.map_or(Ok(self.seeds), |shard| self.seeds.of_shard(shard))
    }

    /// The sweep for this definition.
    ///
    /// # Errors
    /// If there are more shards than seeds.
    pub fn sweep(&self) -> Result<Sweep, SeedsError> {
        Ok(Sweep {
            scenario: self.scenario.clone(),
            seeds: self.part()?,
            first_seed: self.seeds.first(),
            method: self.method,
            known_weaknesses: self.known_weaknesses,
            requires_judged: self.requires_judged,
            requires_same: self.requires_same,
            until_ns: self.until_ns,
        })
    }

    /// Whether the sweep compares its servers with a base.
    pub fn is_gate(&self) -> bool {
        !self.baseline.is_empty()
    }

    /// Names the binaries, with the base of a gate.
    pub fn servers_in_words(&self) -> String {
        let base = self.is_gate().then(|| format!(" against {}", BinaryRecord::describe(&self.baseline)));
        BinaryRecord::describe(&self.binaries) + &base.unwrap_or_default()
    }

    /// The known bugs that its plans avoid. As in [`rcsim_runner::plan_for`], a mix of releases gets the model's plans.
    pub(crate) fn steering(&self) -> Steering {
        let is_common = |common: &&BinaryRecord| {
            common.nodes.is_none()
                && self.binaries.iter().all(|it| it.product == common.product && it.release == common.release)
        };
        let Some(common) = self.binaries.iter().find(is_common) else { return Steering::default() };
        Steering::new(&self.scenario, Release::closest_to_server(&common.product, &common.release))
    }

    /// The definition of the complete sweep.
    pub fn whole(&self) -> SweepDefinition {
        SweepDefinition { shard: None, ..self.clone() }
    }

    /// The contents of `sweep.json`.
    pub(crate) fn to_json(&self) -> String {
        let mut value = json!({
            "format": FORMAT,
            "rcsim": self.version,
            "command": self.command,
            "first-seed": self.seeds.first().to_string(),
            "seeds": self.seeds.count(),
            "shard": self.shard.map(|shard| shard.to_string()),
            "method": method_word(self.method),
            "known-weaknesses": word(self.known_weaknesses),
        });
        if !self.binaries.is_empty() {
            value["binaries"] = BinaryRecord::list_to_json(&self.binaries);
        }
        if self.requires_judged {
            value["require-judged"] = true.into();
        }
        if self.is_gate() {
            value["baseline"] = BinaryRecord::list_to_json(&self.baseline);
        }
        if self.requires_same {
            value["require-same"] = true.into();
        }
        if let Some(until_ns) = self.until_ns {
            value["until-ns"] = until_ns.into();
        }
        format!("{:#}", outgoing::json_definition(value))
    }

    /// Reads the two files of a folder.
    pub(crate) fn read(folder: &Path, sweep: &str, scenario: &str) -> Result<SweepDefinition, FolderError> {
        let path = folder.join("sweep.json");
        let value: Value = serde_json::from_str(sweep).map_err(|error| damaged(&path, &error.to_string()))?;
        let version = value["rcsim"].as_str().unwrap_or("?").to_owned();
        if !value["format"].as_u64().is_some_and(|format| (1..=FORMAT).contains(&format)) {
            return Err(FolderError::OtherFormat { path: folder.to_owned(), version });
        }
        let parsed = rcsim_scenario::parse_saved(scenario, "scenario.json", &rcsim_runner::vocabulary());
        let scenario = parsed.map_err(|diagnostics| {
            let first = diagnostics.iter().find(|it| it.severity == Severity::Error);
            damaged(&folder.join("scenario.json"), first.map_or("it is not a scenario", |it| &it.message))
        })?;
        let stored: Option<StoredSweep> = decode(&value);
        stored
            .and_then(|stored| stored.into_definition(version, scenario))
            .ok_or_else(|| damaged(&path, INVALID))
    }
}

/// The contents of `sweep.json`, apart from its format and version, which are read first.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct StoredSweep {
    command: Vec<String>,
    first_seed: AsText<u64>,
    seeds: u64,
    shard: Option<AsText<Shard>>,
    method: String,
    known_weaknesses: String,
    require_judged: OrDefault<bool>,
    require_same: OrDefault<bool>,
    until_ns: Option<u64>,
    binaries: OrDefault<Vec<BinaryRecord>>,
    baseline: OrDefault<Vec<BinaryRecord>>,
}

impl StoredSweep {
    /// `None` if a value is invalid.
    fn into_definition(self, version: String, scenario: Scenario) -> Option<SweepDefinition> {
        if !is_run_command(&self.command) {
            return None;
        }
        Some(SweepDefinition {
            version,
            command: self.command,
            scenario,
            seeds: Seeds::new(self.first_seed.0, self.seeds).ok()?,
            shard: self.shard.map(|shard| shard.0),
            method: from_method_word(&self.method)?,
            known_weaknesses: from_word(&self.known_weaknesses)?,
            requires_judged: self.require_judged.0,
            requires_same: self.require_same.0,
            until_ns: self.until_ns,
            binaries: self.binaries.0,
            baseline: self.baseline.0,
        })
    }
}

/// Whether the words begin as rcsim writes them, and name no binary. They are printed for pasting, and the folder may come
/// from others.
fn is_run_command(words: &[String]) -> bool {
    matches!(words, [program, command, ..] if program == "rcsim" && command == "run")
        && !words
            .iter()
            .take_while(|word| *word != "--")
            .any(|word| matches!(word.split('=').next(), Some("--server" | "--baseline")))
}

const fn word(known_weaknesses: KnownWeaknesses) -> &'static str {
    match known_weaknesses {
        KnownWeaknesses::Allow => "allow",
        KnownWeaknesses::Fail => "fail",
    }
}

fn from_word(text: &str) -> Option<KnownWeaknesses> {
    [KnownWeaknesses::Allow, KnownWeaknesses::Fail].into_iter().find(|known| word(*known) == text)
}

const fn method_word(method: Method) -> &'static str {
    match method {
        Method::Plain => "plain",
        Method::Swarm => "swarm",
        Method::Guided => "guided",
    }
}

fn from_method_word(text: &str) -> Option<Method> {
    [Method::Plain, Method::Swarm, Method::Guided].into_iter().find(|method| method_word(*method) == text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;

    fn read_back(definition: &SweepDefinition) -> Result<SweepDefinition, FolderError> {
        SweepDefinition::read(Path::new("found"), &definition.to_json(), &definition.scenario.to_json())
    }

    #[test]
    fn the_optional_keys_of_a_sweep_are_read_back() {
        let (mut definition, _) = testing::swept(&[1]);
        assert!(!definition.to_json().contains("binaries"));
        definition.binaries.push(testing::binary_record('a'));
        assert_eq!(read_back(&definition).map(|read| read.binaries), Ok(definition.binaries.clone()));
        definition.requires_judged = true;
        assert_eq!(read_back(&definition).map(|read| read.requires_judged), Ok(true));
        definition.baseline.push(testing::binary_record('b'));
        assert_eq!(read_back(&definition).map(|read| read.baseline), Ok(definition.baseline));
    }

    #[test]
    fn a_stored_sweep_of_binaries_names_the_bugs_that_it_avoids_and_includes() {
        let (mut definition, swept) = testing::swept(&[1]);
        let text = r#"{ "name": "x", "nemesis": { "faults": "everything" }, "include-bugs": ["tied-sort"] }"#;
        definition.scenario =
            rcsim_scenario::parse(text, "x", &rcsim_runner::vocabulary()).expect("it is valid");
        assert!(definition.steering().avoided().is_empty(), "plans for the model avoid nothing");
        definition.binaries.push(testing::binary_record('a'));
        let stored = read_back(&definition).expect("it is valid");
        let summary = crate::json::to_json(&stored, &swept, &|_| String::new());
        assert_eq!(summary["included_bugs"], json!(["tied-sort"]));
        let avoided = summary["avoided_bugs"].to_string();
        assert!(avoided.contains("silent-bitfield") && !avoided.contains("tied-sort"), "{avoided}");
    }

    #[test]
    fn a_stored_command_may_not_name_a_binary() {
        for option in ["--server", "--server=./program", "--baseline=./program"] {
            let (mut definition, _) = testing::swept(&[1]);
            definition.command.push(option.to_owned());
            assert!(matches!(read_back(&definition), Err(FolderError::Damaged { .. })), "{option}");
        }
    }
}
