//! The user's program behind stored results: a hash of each thing that it depends on. Results of two programs never mix.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use rcsim_process_api::{Dependency, Launcher};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::stored::{INVALID, OrDefault};

/// The dependencies of the programs in some runs. Each seed may add some.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "StoredProgram")]
pub struct ProgramRecord {
    digests: BTreeMap<Dependency, u64>,
    is_incomplete: bool,
}

/// The first difference between two programs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProgramChange(Dependency);

impl ProgramRecord {
    /// Whether some runs were stored without a record, as earlier releases did.
    pub fn is_incomplete(&self) -> bool {
        self.is_incomplete
    }

    /// The paths that the program has read or looked for.
    pub fn paths(&self) -> impl Iterator<Item = &Path> {
        self.digests.keys().filter_map(|it| match it {
            Dependency::Path(path) => Some(Path::new(path)),
            _ => None,
        })
    }

    /// For runs that have no record.
    pub(crate) fn unknown() -> ProgramRecord {
        ProgramRecord { is_incomplete: true, ..ProgramRecord::default() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        *self == ProgramRecord::default()
    }

    /// Adds the launcher's new dependencies, and returns them.
    pub(crate) fn update(&mut self, launcher: &dyn Launcher) -> ProgramRecord {
        let mut added = ProgramRecord::default();
        for dependency in launcher.dependencies() {
            let add = |new: &Dependency| *added.digests.entry(new.clone()).or_insert(launcher.digest(new));
            self.digests.entry(dependency).or_insert_with_key(add);
        }
        added
    }

    /// Checks that the launcher would start the same program.
    pub(crate) fn check(&self, launcher: &dyn Launcher) -> Result<(), ProgramChange> {
        let changed = self.digests.iter().find(|(it, digest)| launcher.digest(it) != **digest);
        changed.map_or(Ok(()), |(it, _)| Err(ProgramChange(it.clone())))
    }

    /// Adds the record of further runs of the same program.
    pub(crate) fn join(&mut self, other: ProgramRecord) -> Result<(), ProgramChange> {
        self.is_incomplete |= other.is_incomplete;
        for (dependency, digest) in other.digests {
            if *self.digests.entry(dependency.clone()).or_insert(digest) != digest {
                return Err(ProgramChange(dependency));
            }
        }
        Ok(())
    }

    pub(crate) fn to_json(&self) -> Value {
        let mut object = json!({ "complete": !self.is_incomplete });
        for (dependency, digest) in &self.digests {
            let (kind, name) = match dependency {
                Dependency::Path(name) => ("paths", name),
                Dependency::Folder(name) => ("folders", name),
                Dependency::Command(name) => ("commands", name),
                Dependency::Variable(name) => ("variables", name),
            };
            object[kind][name] = format!("{digest:016x}").into();
        }
        object
    }
}

impl fmt::Display for ProgramChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Dependency::Path(path) => write!(f, "the file {path} differs"),
            Dependency::Folder(path) => write!(f, "a source file was added to {path}/ or removed"),
            Dependency::Command(name) => write!(f, "the command {name} starts another file"),
            Dependency::Variable(name) => write!(f, "the variable {name} differs"),
        }
    }
}

/// Names, each with its hash in hexadecimal digits.
type Digests = OrDefault<BTreeMap<String, String>>;

/// The stored form of a [`ProgramRecord`].
#[derive(Deserialize)]
struct StoredProgram {
    complete: bool,
    paths: Digests,
    folders: Digests,
    commands: Digests,
    variables: Digests,
}

impl TryFrom<StoredProgram> for ProgramRecord {
    type Error = &'static str;

    fn try_from(stored: StoredProgram) -> Result<ProgramRecord, &'static str> {
        let kinds = [
            (stored.paths, Dependency::Path as fn(String) -> Dependency),
            (stored.folders, Dependency::Folder),
            (stored.commands, Dependency::Command),
            (stored.variables, Dependency::Variable),
        ];
        let mut digests = BTreeMap::new();
        for (entries, dependency) in kinds {
            for (name, digest) in entries.0 {
                digests.insert(dependency(name), u64::from_str_radix(&digest, 16).map_err(|_| INVALID)?);
            }
        }
        Ok(ProgramRecord { digests, is_incomplete: !stored.complete })
    }
}
