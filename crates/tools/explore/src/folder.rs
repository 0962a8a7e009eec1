//! The folder of a sweep: its definition, a line of results per seed, the failing scenarios, and the summary.
//!
//! | File | Contents |
//! |---|---|
//! | `sweep.json` | the definition: version, command of one run, seeds, shard, options, releases and hashes of binaries |
//! | `scenario.json` | the scenario, with all options of the command line applied |
//! | `results.jsonl` | a line per completed seed; sorted by seed once the sweep is complete |
//! | `failures/seed-N.json` | the scenario of a seed that did not pass, for `rcsim run` |
//! | `summary.json` | the output of `--format json` |
//! | `summary.md` | the report of a gate, for the summary of a CI job |
//! | `gate.json`, `changes/` | of a gate: its trials, and the scenario of each change |
//! | `rcsim-VERSION/` | results of an earlier version of rcsim, which started the sweep |
//! | `patch.json` | with `--patch`: the lines of the patch, and which of them have run |
//! | `program-files.json` | with a user's program: the hashes of its files |
//! | `lock` | an empty file, locked by the process that writes to the folder |
//!
//! Each line is written when its run has finished, so a sweep that was killed can be resumed. The folder of a
//! complete sweep is always identical, regardless of the number of threads and interruptions.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rcsim_process_api::Launcher;
use rcsim_protocol::SharedSort;
use rcsim_report::secrets::outgoing;
use rcsim_report::shell;
use rcsim_scenario::{Scenario, checksum};
use thiserror::Error;

use crate::gate::{Change, ChangeKind, Conclusion, EVIDENCE_FILE};
use crate::injections::SearchFolder;
use crate::limited::{read_results, read_text};
use crate::outcome::SeedResult;
use crate::patch::PATCH_FILE;
use crate::program_record::{ProgramChange, ProgramRecord};
use crate::signature::Signature;
use crate::store::{EarlierResults, LOCK, Layout, Line, OtherVersion, Store, StoreError, with_suffix};
use crate::stored::decode_text;
use crate::sweep::{Method, Sweep};
use crate::sweep_definition::SweepDefinition;

/// Number of failing scenarios that are kept for each signature, those with the smallest seeds.
const KEPT_PER_SIGNATURE: usize = 10;

const SWEEP: &str = "sweep.json";
const SCENARIO: &str = "scenario.json";
const RESULTS: &str = "results.jsonl";
const SUMMARY: &str = "summary.json";
const MARKDOWN: &str = "summary.md";
const PROGRAM: &str = "program-files.json";
pub(crate) const FAILURES: &str = "failures";
const CHANGES: &str = "changes";

const LAYOUT: Layout = Layout::Folder {
    results: RESULTS,
    derived: &[SUMMARY, MARKDOWN, FAILURES, CHANGES, EVIDENCE_FILE, PROGRAM],
    shared: &[SCENARIO, SWEEP],
};

/// Why a folder cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum FolderError {
    /// An I/O error.
    #[error("cannot {what}: {why}")]
    Io {
        /// The operation and the path.
        what: String,
        /// The error text.
        why: String,
    },
    /// The folder already contains a sweep.
    #[error(
        "there is a sweep in {path} already: resume it with `{resume}`, or choose another folder",
        path = .0.display(),
        resume = to_resume(.0)
    )]
    Taken(PathBuf),
    /// The folder has no sweep, but a file or folder with a name that a sweep uses.
    #[error("{} already exists, and the sweep would overwrite it; choose another folder", .0.display())]
    InTheWay(PathBuf),
    /// The folder has the results of `rcsim test`, and `merge` would read only one of two results.
    #[error("{} has a search of `rcsim test`; choose another folder", .0.display())]
    HasSearch(PathBuf),
    /// Another process is writing to the folder.
    #[error(
        "another rcsim process is working on the sweep in {path}: wait until it ends, or stop it; \
         `{resume}` then runs the missing seeds",
        path = .0.display(),
        resume = to_resume(.0)
    )]
    Busy(PathBuf),
    /// The folder contains no sweep.
    #[error("there is no sweep in {}: name a folder that `rcsim explore --out` has written", .0.display())]
    NoSweep(PathBuf),
    /// A line of results or the definition cannot be parsed.
    #[error("{} is damaged: {why}", path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// The error text.
        why: String,
    },
    /// The files have the format of a newer version of rcsim.
    #[error(
        "the sweep in {} has a format that rcsim {} does not know: use rcsim {version}, which wrote it",
        path.display(),
        crate::VERSION
    )]
    OtherFormat {
        /// The folder.
        path: PathBuf,
        /// The version that wrote it.
        version: String,
    },
    /// The folders to merge belong to different sweeps.
    #[error(
        "{} does not belong to the same sweep as {}: scenario, seeds, options and version must be equal",
        other.display(),
        first.display()
    )]
    OtherSweep {
        /// The first one.
        first: PathBuf,
        /// The one that differs.
        other: PathBuf,
    },
    /// The folders to merge were made with different servers.
    #[error(
        "{} was made with {other_servers}, and {} with {first_servers}: results of different servers cannot be merged",
        other.display(),
        first.display()
    )]
    OtherServers {
        /// The first folder.
        first: PathBuf,
        /// The servers of the first folder, in words.
        first_servers: String,
        /// The folder that differs.
        other: PathBuf,
        /// The servers of that folder, in words.
        other_servers: String,
    },
    /// The user's program is not the one that made the results.
    #[error(
        "the sweep in {} was made with another program: {change}; start a new sweep in another folder, or use the same \
         files from the same working directory",
        path.display()
    )]
    OtherProgram {
        /// The folder.
        path: PathBuf,
        /// What differs.
        change: ProgramChange,
    },
    /// A seed has two different results, although the input was the same.
    #[error("seed {seed} has a different result in {} than in another part", path.display())]
    Contradiction {
        /// The seed.
        seed: u64,
        /// The path of the other result.
        path: PathBuf,
    },
}

impl From<StoreError> for FolderError {
    fn from(error: StoreError) -> FolderError {
        match error {
            StoreError::Io { verb, path, error } => io(verb, &path, &error),
            StoreError::Busy(path) => FolderError::Busy(path),
            StoreError::OtherVersion(path) => FolderError::Taken(path),
            StoreError::OtherProgram(path, change) => FolderError::OtherProgram { path, change },
        }
    }
}

/// The command that resumes the sweep in a folder.
fn to_resume(path: &Path) -> String {
    shell::command(&["rcsim", "explore", "--resume", &path.display().to_string()])
}

/// The folder of a sweep.
#[derive(Debug)]
pub struct Folder {
    store: Store,
}

impl Folder {
    /// The files and folders that a sweep may write in the folder at `path`.
    pub fn own_paths(path: &Path) -> impl Iterator<Item = PathBuf> {
        [
            SWEEP,
            SCENARIO,
            RESULTS,
            SUMMARY,
            MARKDOWN,
            FAILURES,
            CHANGES,
            EVIDENCE_FILE,
            PATCH_FILE,
            PROGRAM,
            LOCK,
        ]
        .into_iter()
        .map(|name| path.join(name))
    }

    /// Whether a sweep has begun in the folder at `path`.
    pub fn has_sweep(path: &Path) -> bool {
        path.join(SWEEP).exists()
    }

    /// Creates the folder for a new sweep, and locks it.
    ///
    /// # Errors
    /// The folder already contains a sweep or other files of the same names, or cannot be written.
    pub fn create(path: &Path, description: &SweepDefinition) -> Result<Folder, FolderError> {
        if SearchFolder::file_in(path).exists() {
            return Err(FolderError::HasSearch(path.to_owned()));
        }
        let scenario = outgoing::definition(&description.scenario.to_json()).into_owned();
        // A sweep that was killed in this function has left its scenario and empty files.
        let is_in_the_way = |own: &PathBuf| match fs::read_dir(own) {
            Ok(mut entries) => entries.next().is_some(),
            Err(_) => {
                own.exists()
                    && !read(own).is_ok_and(|text| ["", scenario.trim_end()].contains(&text.trim_end()))
            }
        };
        if !path.join(SWEEP).exists()
            && let Some(own) = Folder::own_paths(path).find(is_in_the_way)
        {
            return Err(FolderError::InTheWay(own));
        }
        make(path)?;
        let store = Store::lock(path, LAYOUT, OtherVersion::Refuse)?;
        if path.join(SWEEP).exists() {
            return Err(FolderError::Taken(path.to_owned()));
        }
        write(&path.join(SCENARIO), &scenario)?;
        write(&path.join(RESULTS), "")?;
        // Written last, so that its presence proves that the other files exist.
        write(&path.join(SWEEP), &description.to_json())?;
        Ok(Folder { store })
    }

    /// Opens the folder of a sweep to resume it, and returns its definition. The folder is locked, because two
    /// processes would overwrite each other's results. If the results are of another version, or of a guided search
    /// without a verdict, they are moved aside ([`Folder::earlier`]) and every seed runs again. The sweep then takes the
    /// `given` scenario, if the command has one.
    ///
    /// # Errors
    /// There is no sweep, another process uses it, or it cannot be read.
    pub fn open(path: &Path, given: Option<&Scenario>) -> Result<(Folder, SweepDefinition), FolderError> {
        Folder::open_to_read(path)?;
        let mut folder = Folder { store: Store::lock(path, LAYOUT, OtherVersion::MoveAside)? };
        // The definition is read again, because the previous owner of the lock may have written to it.
        let (_, mut description) = Folder::open_to_read(path)?;
        if description.method != Method::Guided {
            folder.store.require_version(&description.version, crate::VERSION)?;
        } else if description.version != crate::VERSION || !folder.has_verdict(&description)? {
            folder.store.move_aside(&description.version, true)?;
            description.method = Method::Plain;
        }
        if folder.earlier().is_some() {
            write(&path.join(RESULTS), "")?;
            if let Some(scenario) = given {
                write(&path.join(SCENARIO), &outgoing::definition(&scenario.to_json()))?;
                description.scenario = scenario.clone();
            }
            crate::VERSION.clone_into(&mut description.version);
            // This is written last, because until then the folder belongs to the other version.
            write(&path.join(SWEEP), &description.to_json())?;
        }
        Ok((folder, description))
    }

    /// Whether a run has failed, or every seed has a result and [`Folder::finish`] has written its files.
    fn has_verdict(&mut self, description: &SweepDefinition) -> Result<bool, FolderError> {
        let mut done = BTreeSet::new();
        let mut has_failed = false;
        self.read(&mut |outcome| {
            done.insert(outcome.seed);
            has_failed |= outcome.failed();
        })?;
        Ok(has_failed
            || (done.len() as u64 == description.seeds.count() && self.path().join(SUMMARY).is_file()))
    }

    /// Opens the folder of a sweep for reading, even while another process writes to it, and returns its definition.
    ///
    /// # Errors
    /// There is no sweep, or it cannot be read.
    pub fn open_to_read(path: &Path) -> Result<(Folder, SweepDefinition), FolderError> {
        if !path.join(SWEEP).is_file() {
            return Err(FolderError::NoSweep(path.to_owned()));
        }
        let description =
            SweepDefinition::read(path, &read(&path.join(SWEEP))?, &read(&path.join(SCENARIO))?)?;
        Ok((Folder { store: Store::to_read(path, LAYOUT) }, description))
    }

    /// The path of the folder.
    pub fn path(&self) -> &Path {
        self.store.path()
    }

    /// The results of another version that were moved aside when the folder was opened.
    pub fn earlier(&self) -> Option<&EarlierResults> {
        self.store.earlier()
    }

    /// The user's program behind the results of a scenario that runs one.
    ///
    /// # Errors
    /// Its file cannot be read.
    pub fn program(&self) -> Result<ProgramRecord, FolderError> {
        let Some(text) = self.read_file(PROGRAM)? else {
            let has_results = fs::metadata(self.path().join(RESULTS)).is_ok_and(|file| file.len() > 0);
            return Ok(if has_results { ProgramRecord::unknown() } else { ProgramRecord::default() });
        };
        decode_text(&text).ok_or_else(|| damaged(&self.path().join(PROGRAM), "it is not a list of hashes"))
    }

    /// Records the launcher's program with all further results.
    ///
    /// # Errors
    /// The results so far are those of another program.
    pub fn follow_program(&mut self, launcher: Arc<dyn Launcher>) -> Result<(), FolderError> {
        self.store.program = self.program()?;
        Ok(self.store.follow_program(launcher)?)
    }

    /// Passes every line to `take`, in the order of the file. An incomplete last line, from a sweep that was killed,
    /// is ignored and later overwritten.
    ///
    /// # Errors
    /// The file cannot be read, or another line is invalid.
    pub fn read(&mut self, take: &mut dyn FnMut(SeedResult)) -> Result<(), FolderError> {
        let path = self.store.results_path();
        self.store.read_lines(&mut |Line { text, number, .. }| {
            let outcome = SeedResult::from_line(text)
                .ok_or_else(|| damaged(&path, &format!("line {number} is not the result of a seed")))?;
            take(outcome);
            Ok(())
        })
    }

    /// Appends the result of a run.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn append(&mut self, outcome: &SeedResult) -> Result<(), FolderError> {
        // The program is written first, so that a sweep which is killed leaves no result without it.
        if self.store.new_dependencies().is_some_and(|added| !added.is_empty()) {
            write_program(self.path(), &self.store.program)?;
        }
        Ok(self.store.append(&outcome.to_line())?)
    }

    /// Completes the folder after a sweep or a part of it: sorts the lines by seed, and writes the failing scenarios
    /// and the summary. The failing scenarios of a guided search stay, because no seed gives them.
    ///
    /// # Errors
    /// A file cannot be read or written.
    pub fn finish(
        &mut self,
        sweep: &Sweep,
        servers: Option<&rcsim_runner::Servers>,
        summary: &str,
    ) -> Result<(), FolderError> {
        self.store.stop_writing();
        let mut kept = KeptSeeds::default();
        let mut index = Vec::new();
        self.read_places(&mut |outcome, at, length| {
            index.push((outcome.seed, at, length));
            kept.note(&outcome);
        })?;
        index.shared_sort();
        index.dedup_by_key(|(seed, ..)| *seed);
        self.sort(&index)?;
        // A merge that cannot draw the plans again has copied the files of its parts.
        if let Some(servers) = servers
            && sweep.method != Method::Guided
        {
            let failures = self.path().join(FAILURES);
            for seed in kept.seeds() {
                let plan = sweep.resolved(seed, servers);
                let plan =
                    plan.map_err(|why| io("fill", &failures, &std::io::Error::other(why.to_string())))?;
                self.keep_scenario(seed, &plan.to_json())?;
            }
            let current = Vec::from_iter(kept.seeds().into_iter().map(|seed| self.scenario_path(seed)));
            remove_outdated(&failures, &["seed"], &current)?;
        }
        write(&self.path().join(SUMMARY), &outgoing::result(summary))
    }

    /// Writes a gate's report in Markdown and the scenarios of its changes, in place of the earlier ones.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn keep_changes(&self, conclusion: &Conclusion, markdown: &str) -> Result<(), FolderError> {
        self.write_file(MARKDOWN, markdown)?;
        let folder = self.path().join(CHANGES);
        let mut current = Vec::new();
        for change in conclusion.changes.iter().chain(conclusion.shown_differences()) {
            let Some(scenario) = change.scenario() else { continue };
            let path = Folder::change_path(self.path(), change);
            make(&folder)?;
            save_scenario(&path, &scenario.to_json())?;
            current.push(path);
        }
        let kinds =
            [ChangeKind::Regression, ChangeKind::Unconfirmed, ChangeKind::Cure, ChangeKind::Difference];
        remove_outdated(&folder, &kinds.map(ChangeKind::word), &current)
    }

    /// The file with the scenario of all seeds, in the folder at `path`.
    pub fn common_scenario_path(path: &Path) -> PathBuf {
        path.join(SCENARIO)
    }

    /// The file with the scenario of a change, in the folder at `path`.
    pub fn change_path(path: &Path, change: &Change) -> PathBuf {
        path.join(CHANGES).join(change.file_name())
    }

    /// The text of a further file; `None` if there is none.
    pub(crate) fn read_file(&self, name: &str) -> Result<Option<String>, FolderError> {
        let path = self.path().join(name);
        path.exists().then(|| read_results(&path).map_err(|error| io("read", &path, &error))).transpose()
    }

    pub(crate) fn write_file(&self, name: &str, text: &str) -> Result<(), FolderError> {
        write(&self.path().join(name), text)
    }

    /// Copies the files of `failures/` into another folder.
    pub(crate) fn copy_failures_to(&mut self, other: &Folder) -> Result<(), FolderError> {
        let mut seeds = Vec::new();
        self.read(&mut |outcome| seeds.push(outcome.seed))?;
        seeds.retain(|seed| self.scenario_path(*seed).is_file());
        if !seeds.is_empty() {
            make(&other.path().join(FAILURES))?;
        }
        // A copy keeps its checksum, and so stays edited if it was.
        seeds
            .into_iter()
            .try_for_each(|seed| write(&other.scenario_path(seed), &read(&self.scenario_path(seed))?))
    }

    fn keep_scenario(&self, seed: u64, scenario: &str) -> Result<(), FolderError> {
        make(&self.path().join(FAILURES))?;
        save_scenario(&self.scenario_path(seed), scenario)
    }

    fn scenario_path(&self, seed: u64) -> PathBuf {
        self.path().join(FAILURES).join(format!("seed-{seed}.json"))
    }

    /// Like [`Folder::read`], with the position and length of each line. It passes on nothing after an invalid line.
    fn read_places(&mut self, take: &mut dyn FnMut(SeedResult, u64, u64)) -> Result<(), FolderError> {
        let mut is_valid = true;
        self.store.read_lines(&mut |line| {
            match SeedResult::from_line(line.text) {
                Some(outcome) if is_valid => take(outcome, line.offset, line.text.len() as u64),
                _ => is_valid = false,
            }
            Ok(())
        })
    }

    fn sort(&mut self, index: &[(u64, u64, u64)]) -> Result<(), FolderError> {
        let from = self.path().join(RESULTS);
        let to = draft_of(&self.path().join(RESULTS));
        let mut source = BufReader::new(File::open(&from).map_err(|error| io("read", &from, &error))?);
        let mut sink = BufWriter::new(File::create(&to).map_err(|error| io("write", &to, &error))?);
        let mut line = Vec::new();
        let mut position = 0_u64;
        let mut whole = 0;
        for (_, at, length) in index {
            line.resize(*length as usize, 0);
            let away = *at as i64 - position as i64;
            let copied = source.seek_relative(away).and_then(|()| source.read_exact(&mut line));
            copied.map_err(|error| io("read", &from, &error))?;
            sink.write_all(&line).map_err(|error| io("write", &to, &error))?;
            position = at + length;
            whole += length;
        }
        // On Windows, not every file system replaces an open file.
        drop(source);
        sink.flush().and_then(|()| fs::rename(&to, &from)).map_err(|error| io("write", &from, &error))?;
        self.store.note_replaced(whole);
        Ok(())
    }
}

/// The seeds to keep for each signature, and for failures without a finding.
#[derive(Default)]
struct KeptSeeds(BTreeMap<Option<Signature>, Vec<u64>>);

impl KeptSeeds {
    fn note(&mut self, outcome: &SeedResult) {
        if !outcome.failed() {
            return;
        }
        let counted = outcome.findings.iter().filter(|found| found.weight == crate::outcome::Weight::Counts);
        let mut signatures: Vec<Option<Signature>> =
            counted.map(|found| Some(found.signature.clone())).collect();
        if signatures.is_empty() {
            signatures.push(None);
        }
        for signature in signatures {
            let seeds = self.0.entry(signature).or_default();
            let place = seeds.partition_point(|seed| *seed < outcome.seed);
            seeds.insert(place, outcome.seed);
            seeds.truncate(KEPT_PER_SIGNATURE);
        }
    }

    fn seeds(&self) -> Vec<u64> {
        let mut seeds: Vec<u64> = self.0.values().flatten().copied().collect();
        seeds.shared_sort();
        seeds.dedup();
        seeds
    }
}

pub(crate) fn write_program(folder: &Path, record: &ProgramRecord) -> Result<(), FolderError> {
    write(&folder.join(PROGRAM), &format!("{:#}", record.to_json()))
}

pub(crate) fn damaged(path: &Path, why: &str) -> FolderError {
    FolderError::Damaged { path: path.to_owned(), why: why.to_owned() }
}

pub(crate) fn io(verb: &str, path: &Path, error: &std::io::Error) -> FolderError {
    FolderError::Io { what: format!("{verb} {}", path.display()), why: error.to_string() }
}

fn make(path: &Path) -> Result<(), FolderError> {
    fs::create_dir_all(path).map_err(|error| io("make", path, &error))
}

/// Writes a scenario that a report names. If somebody has edited the one at this path, that gets another name.
fn save_scenario(path: &Path, scenario: &str) -> Result<(), FolderError> {
    let scenario = outgoing::definition(scenario);
    let is_replaceable = |old: String| checksum::is_unedited(&old) || checksum::is_same_text(&old, &scenario);
    if path.exists() && !read_text(path).is_ok_and(is_replaceable) {
        let mut aside = path.to_owned();
        while aside.exists() {
            aside = with_suffix(&aside.with_extension(""), "-edited.json");
        }
        fs::rename(path, &aside).map_err(|error| io("move", path, &error))?;
    }
    write(path, &checksum::with_checksum(&scenario))
}

/// Removes the unedited files `PREFIX-NUMBER.json` that are not `current`. Any other file is the user's, such as a shrunk
/// scenario.
fn remove_outdated(folder: &Path, prefixes: &[&str], current: &[PathBuf]) -> Result<(), FolderError> {
    for path in fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()) {
        let parts = path.file_name().and_then(|name| name.to_str()?.strip_suffix(".json")?.rsplit_once('-'));
        let is_own =
            parts.is_some_and(|(prefix, number)| prefixes.contains(&prefix) && number.parse::<u64>().is_ok());
        if is_own && !current.contains(&path) && read_text(&path).is_ok_and(|it| checksum::is_unedited(&it)) {
            fs::remove_file(&path).map_err(|error| io("remove", &path, &error))?;
        }
    }
    // This fails unless the folder is empty.
    let _ = fs::remove_dir(folder);
    Ok(())
}

/// The name of a file until it is complete. The folder is locked, so it need not be unique.
fn draft_of(path: &Path) -> PathBuf {
    path.with_extension("rcsim-draft")
}

fn read(path: &Path) -> Result<String, FolderError> {
    read_text(path).map_err(|error| io("read", path, &error))
}

/// Writes a file atomically, with a final line feed.
pub(crate) fn write(path: &Path, text: &str) -> Result<(), FolderError> {
    let new = draft_of(path);
    let end = if text.is_empty() || text.ends_with('\n') { "" } else { "\n" };
    let written = fs::write(&new, format!("{text}{end}")).and_then(|()| fs::rename(&new, path));
    written.map_err(|error| io("write", path, &error))
}

/// Whether this file is the scenario that a sweep has saved in its folder.
pub fn is_scenario_of_sweep(path: &Path) -> bool {
    path.ends_with(SCENARIO) && path.with_file_name(SWEEP).is_file()
}
