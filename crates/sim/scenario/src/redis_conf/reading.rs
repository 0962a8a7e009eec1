//! Reads a redis.conf with its includes, as a server does at its start (CF-34 … CF-36).

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use rcsim_protocol::settings::Releases;
use rcsim_protocol::settings::file::{ConfigReader, LineError, LineMeaning, lines};
use rcsim_protocol::{Settings, Version};

use super::files::{ScenarioFiles, is_pattern, matching};
use super::treatment::Treatment;

/// This limit also ends a file that includes itself.
const DEEPEST_INCLUDE: usize = 64;
const MOST_FILES: usize = 1_000;
/// The signs of a value that a script or a template engine has yet to fill in.
const PLACEHOLDER_SIGNS: [char; 5] = ['$', '{', '%', '<', '@'];

/// What the files say.
pub(super) struct Configuration {
    pub(super) settings: Settings,
    /// The settings that have a line, even if it gives the default.
    pub(super) named: BTreeSet<&'static str>,
    /// Each with the next step.
    pub(super) warnings: Vec<(String, &'static str)>,
}

/// The error says why a server of this version would not start. With `may_have_more`, the scenario names a release
/// whose settings were not measured.
pub(super) fn read(
    files: &dyn ScenarioFiles,
    path: &Path,
    version: Version,
    may_have_more: bool,
) -> Result<Configuration, String> {
    let mut start = ServerStart {
        files,
        version,
        may_have_more,
        reader: ConfigReader::new(Releases::of(version)),
        found: Configuration {
            settings: Settings::of(version),
            named: BTreeSet::new(),
            warnings: Vec::new(),
        },
        folder: path.with_file_name(""),
        dir: PathBuf::new(),
        file_count: 0,
        replica_line: None,
    };
    start.take_file(path, 0)?;
    let is_clustered =
        start.found.named.contains("cluster-enabled").then_some(start.found.settings.cluster_enabled);
    let standalone = "check that this is the file of a cluster node";
    if is_clustered == Some(false) {
        start.warn(format!("left out of {}: cluster-enabled no", path.display()), standalone);
    }
    if let Some(place) = start.replica_line.take() {
        let why = "a cluster node cannot have \"replicaof\"";
        if is_clustered == Some(true) {
            return Err(start.refusal(&place, why));
        }
        start.warn(format!("{place} is left out: {why}"), standalone);
    }
    Ok(start.found)
}

struct ServerStart<'a> {
    files: &'a dyn ScenarioFiles,
    version: Version,
    may_have_more: bool,
    reader: ConfigReader,
    found: Configuration,
    /// That of the first file.
    folder: PathBuf,
    /// Where the `dir` lines so far lead from the folder in which the server starts.
    dir: PathBuf,
    file_count: usize,
    /// The place of the `replicaof` that names a master.
    replica_line: Option<String>,
}

impl ServerStart<'_> {
    fn take_file(&mut self, path: &Path, depth: usize) -> Result<(), String> {
        let name = path.display();
        self.file_count += 1;
        if depth > DEEPEST_INCLUDE || self.file_count > MOST_FILES {
            return Err(format!("{name} includes itself, or there are more than {MOST_FILES} files"));
        }
        let text = self.files.read(path).map_err(|why| format!("cannot read {name}: {why}"))?;
        for line in lines(&text) {
            let place = format!("line {} of {name}", line.number);
            if let Some(pattern) = self.take_line(line.text, &place)? {
                for file in self.included(&pattern, path, &place) {
                    self.take_file(&file, depth + 1)?;
                }
                self.reader.end_include();
            }
        }
        Ok(())
    }

    /// Returns the path or pattern of an `include`.
    fn take_line(&mut self, line: &str, place: &str) -> Result<Option<String>, String> {
        let name = line.split_whitespace().next().unwrap_or_default();
        let words = self.reader.split(line);
        match words.and_then(|words| self.reader.take(&words, &mut self.found.settings)) {
            Ok(LineMeaning::Include(pattern)) => return Ok(Some(pattern)),
            Ok(LineMeaning::Set("dir")) => self.dir.push(&self.found.settings.dir),
            Ok(LineMeaning::Set(name)) => _ = self.found.named.insert(name),
            Ok(LineMeaning::Obsolete(_)) => {}
            Ok(LineMeaning::ReplicaOf(has_master)) => {
                self.replica_line = has_master.then(|| place.to_owned())
            }
            // The server's command line may load the module, so only an obvious slip is an error.
            Ok(LineMeaning::ModuleSetting | LineMeaning::LoadModule) => {
                if let Some(meant) = Settings::directive(&name.replace('.', "-")) {
                    return Err(
                        self.refusal(place, &format!("unknown setting; did you mean \"{}\"?", meant.name))
                    );
                }
                let message =
                    format!("{place} is left out: it is for a module, and modules are not simulated");
                self.warn(message, "a real server starts only if it can load that module");
            }
            Err(LineError::Unknown) if self.may_have_more && crate::may_be_new_setting(name) => {
                let message = format!("{place} is left out: rcsim does not know its setting");
                self.warn(message, "a later release may have it, and then may behave differently");
            }
            Err(error) => {
                let known =
                    Settings::directive(name).ok_or_else(|| self.refusal(place, "unknown setting"))?;
                let name = known.name;
                if error == LineError::Unknown {
                    return Err(self.refusal(place, &format!("it has no setting \"{name}\" of this form")));
                }
                if Treatment::of(known) == Treatment::Taken || !line.contains(PLACEHOLDER_SIGNS) {
                    return Err(self.refusal(place, &format!("invalid value for \"{name}\"")));
                }
                let message = format!("{place} is left out: \"{name}\" seems to have a placeholder");
                self.warn(
                    message,
                    "the simulation does not use this setting, but a real server refuses the line as it is",
                );
            }
        }
        Ok(None)
    }

    /// A server resolves a relative path from its working directory, which a scenario does not name. So the likely
    /// folders are tried in turn.
    fn included(&mut self, pattern: &str, from: &Path, place: &str) -> Vec<PathBuf> {
        let files = self.files;
        let [near_file, near_scenario] = [self.folder.join(&self.dir), self.dir.clone()];
        let beside = from.with_file_name("");
        let folders = [&near_file, &beside, &near_scenario, &self.folder];
        let found = folders.map(|folder| matching(files, folder, pattern));
        let Some(chosen) = found.iter().find(|paths| !paths.is_empty()) else {
            if !is_pattern(pattern) {
                return vec![near_file.join(pattern)];
            }
            let help =
                "if it matches files on your servers, copy them here, or their settings into \"settings\"";
            self.warn(format!("the include in {place} matches no file"), help);
            return Vec::new();
        };
        let is_chosen = |path: &PathBuf| files.identity(path) == files.identity(&chosen[0]);
        let [of_file, _, of_scenario, _] = &found;
        let is_ambiguous = !found.iter().filter_map(|paths| paths.first()).all(is_chosen);
        if is_ambiguous || (of_file.is_empty() && of_scenario.is_empty()) {
            let help = "a server resolves it from its working directory or the last \"dir\"; check that it means this file";
            self.warn(format!("the include in {place} is taken to mean {}", chosen[0].display()), help);
        }
        chosen.clone()
    }

    fn warn(&mut self, message: String, help: &'static str) {
        self.found.warnings.push((message, help));
    }

    fn refusal(&self, place: &str, why: &str) -> String {
        match self.may_have_more {
            true => format!("rcsim's model {} refuses {place}: {why}", self.version),
            false => format!("{} refuses {place}: {why}", self.version),
        }
    }
}
