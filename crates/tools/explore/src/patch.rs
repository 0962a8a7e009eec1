//! The lines of a patch that the runs of a sweep have reached, in a build with `--coverage`.

mod diff;
mod report;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use rcsim_process_api::{CodeLine, SourceFile};
use serde::Deserialize;
use thiserror::Error;

use crate::folder::{self, FolderError};
use crate::limited::read_results;
use crate::stored::decode_text;
use diff::FileDiff;

/// The file in the folder of a sweep.
pub(crate) const PATCH_FILE: &str = "patch.json";

/// The added and changed lines of a patch, and which of them have run.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(from = "report::StoredPatch")]
pub struct PatchCoverage {
    files: Vec<PatchedFile>,
    /// The number of seeds whose runs were measured.
    seeds: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct PatchedFile {
    /// As in the patch.
    path: String,
    /// As in the build; `None` if it has no counters.
    source: Option<PathBuf>,
    /// The added lines that have code, by their number.
    code: BTreeMap<u32, CodeLine>,
    /// The other added lines.
    without_code: BTreeSet<u32>,
    /// The number of places at which lines are only removed.
    removals: u64,
}

/// Why a patch cannot be measured.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum PatchError {
    /// The text has no hunk.
    #[error("it changes no line of any file; give a unified diff, as `git diff --no-color` writes it")]
    NoChanges,
    /// The changes of a file are not valid. The text names that file, or says where it is.
    #[error(
        "the diff of {0} is damaged, cut off, or of a merge; give a unified diff, as `git diff` writes it"
    )]
    Damaged(String),
    /// No file of the patch has counters.
    #[error(
        "none of its files, such as {0}, has code that was compiled with --coverage; give the patch of this build, or \
         leave out --patch"
    )]
    NothingMeasured(String),
    /// The source of the build lacks the hunk for this line.
    #[error(
        "its hunk for line {line} is not in {}; apply the patch and build again, or give one diff from the base to \
         this build, such as `git diff BASE`", path.display()
    )]
    NotApplied {
        /// The source file.
        path: PathBuf,
        /// The first line of the hunk.
        line: usize,
    },
    /// The source file has changed since the build.
    #[error("{} has changed since it was compiled; build the server again", .0.display())]
    NotBuilt(PathBuf),
    /// The source file cannot be read, for this reason.
    #[error("cannot read {}: {}; keep the folder in which the binary was built", .0.display(), .1)]
    Unreadable(PathBuf, String),
    /// Several source files fit this path.
    #[error(
        "{0} fits several files of the build; give a diff whose paths begin at the top of the repository"
    )]
    Ambiguous(String),
}

impl PatchCoverage {
    /// Finds the lines of a unified diff in a build. None of them has run yet.
    ///
    /// # Errors
    /// The text is no diff, or not one of this build.
    pub fn new(diff: &str, build: &[SourceFile]) -> Result<PatchCoverage, PatchError> {
        PatchCoverage::with_reader(diff, build, &|path| std::fs::read(path))
    }

    fn with_reader(diff: &str, build: &[SourceFile], read: Reader<'_>) -> Result<PatchCoverage, PatchError> {
        let files = diff::parse(diff)?.into_iter().map(|file| PatchedFile::find(&file, build, read));
        let files = files.collect::<Result<Vec<_>, _>>()?;
        match files.iter().any(|file| file.source.is_some()) {
            true => Ok(PatchCoverage { files, seeds: 0 }),
            false => Err(PatchError::NothingMeasured(files[0].path.clone())),
        }
    }

    /// The same lines, before any run.
    #[must_use]
    pub fn cleared(&self) -> PatchCoverage {
        let mut files = self.files.clone();
        files.iter_mut().flat_map(|file| file.code.values_mut()).for_each(|line| line.has_run = false);
        PatchCoverage { files, seeds: 0 }
    }

    /// Adds the lines that a number of further seeds have run.
    pub fn add_runs(&mut self, build: &[SourceFile], seeds: u64) {
        for file in &mut self.files {
            if let Some(source) = build.iter().find(|source| Some(&source.path) == file.source.as_ref()) {
                file.add(&source.lines);
            }
        }
        self.seeds = self.seeds.saturating_add(seeds);
    }

    /// Adds the results of other seeds, unless they are about another patch.
    pub fn add(&mut self, other: &PatchCoverage) {
        if self.cleared() == other.cleared() {
            self.files.iter_mut().zip(&other.files).for_each(|(file, other)| file.add(&other.code));
            self.seeds = self.seeds.saturating_add(other.seeds);
        }
    }

    /// The sum of what the folders of sweeps have stored about the first patch among them.
    ///
    /// # Errors
    /// A file cannot be read, or is damaged.
    pub fn load<'a>(
        folders: impl IntoIterator<Item = &'a Path>,
    ) -> Result<Option<PatchCoverage>, FolderError> {
        let mut sum: Option<PatchCoverage> = None;
        for path in folders.into_iter().map(|folder| folder.join(PATCH_FILE)).filter(|path| path.exists()) {
            let text = read_results(&path).map_err(|error| folder::io("read", &path, &error))?;
            let part: Option<PatchCoverage> = decode_text(&text);
            let part = part.ok_or_else(|| folder::damaged(&path, "it does not list the lines of a patch"))?;
            sum.get_or_insert_with(|| part.cleared()).add(&part);
        }
        Ok(sum)
    }

    /// Stores this in the folder of a sweep.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn store(&self, folder: &Path) -> Result<(), FolderError> {
        folder::write(&folder.join(PATCH_FILE), &self.to_json().to_string())
    }
}

type Reader<'a> = &'a dyn Fn(&Path) -> io::Result<Vec<u8>>;

impl PatchedFile {
    fn find(diff: &FileDiff, build: &[SourceFile], read: Reader<'_>) -> Result<PatchedFile, PatchError> {
        let removals = diff.hunks.iter().map(|hunk| hunk.removals).sum();
        let file = PatchedFile { path: diff.path.clone(), removals, ..PatchedFile::default() };
        let ending_with = |path: &Path| build.iter().filter(|it| it.path.ends_with(path)).collect::<Vec<_>>();
        let mut sources = ending_with(Path::new(&diff.path));
        // `diff -ru OLD NEW` begins each path with a folder. A bare name that is left over would fit unrelated files.
        if let Some((_, rest)) =
            diff.path.split_once('/').filter(|(_, rest)| sources.is_empty() && rest.contains('/'))
        {
            sources = ending_with(Path::new(rest));
        }
        let mut results: Vec<_> = sources.iter().map(|source| file.located(diff, source, read)).collect();
        results.sort_by_key(Result::is_err);
        match results.get(1) {
            Some(Ok(_)) => Err(PatchError::Ambiguous(file.path)),
            _ => results.into_iter().next().unwrap_or(Ok(file)),
        }
    }

    fn located(
        &self,
        diff: &FileDiff,
        source: &SourceFile,
        read: Reader<'_>,
    ) -> Result<PatchedFile, PatchError> {
        let path = &source.path;
        let bytes = read(path).map_err(|error| PatchError::Unreadable(path.clone(), error.to_string()))?;
        let text = String::from_utf8_lossy(&bytes);
        let lines: Vec<&str> = text.lines().collect();
        let mut file = PatchedFile { source: Some(path.clone()), ..self.clone() };
        for hunk in &diff.hunks {
            let not_applied = || PatchError::NotApplied { path: path.clone(), line: hunk.start };
            for number in hunk.added_lines(&lines).ok_or_else(not_applied)? {
                match source.lines.get(&number) {
                    Some(line) => drop(file.code.insert(number, CodeLine { has_run: false, ..line.clone() })),
                    None => drop(file.without_code.insert(number)),
                }
            }
        }
        if source.is_newer_than_build { Err(PatchError::NotBuilt(path.clone())) } else { Ok(file) }
    }

    fn add(&mut self, lines: &BTreeMap<u32, CodeLine>) {
        for (number, line) in &mut self.code {
            line.has_run |= lines.get(number).is_some_and(|line| line.has_run);
        }
    }
}
