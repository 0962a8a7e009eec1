//! `rcsim explore --patch`, and the other coverage data of a sweep.

use std::fmt::Display;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rcsim_explore::{Folder, PatchCoverage, Swept};
use rcsim_runner::Binary;

use crate::exit::CommandError;
use crate::input::arguments::ExploreArguments;
use crate::input::servers::OpenBinaries;
use crate::input::text;
use crate::output::used_files;

/// The coverage of one sweep.
pub(crate) struct SweepCoverage {
    /// The binaries of `--server` that are built with `--coverage`.
    binaries: Vec<Arc<dyn Binary>>,
    patch: Option<PatchCoverage>,
}

impl SweepCoverage {
    /// Checks that the patch fits the build, before anything runs or is stored.
    pub(crate) fn check(arguments: &ExploreArguments, binaries: &OpenBinaries) -> Result<Self, CommandError> {
        let mut coverage = SweepCoverage { binaries: binaries.with_coverage(), patch: None };
        if let Some(path) = &arguments.patch {
            let refuse =
                |why: &dyn Display| CommandError::Message(format!("--patch {}: {why}", path.display()));
            if path == Path::new("-") && arguments.scenario_name() == Some("-") {
                return Err(refuse(
                    &"the scenario comes from standard input too; put one of them into a file",
                ));
            }
            let diff = read(path).map_err(|error| refuse(&format!("cannot read it: {error}")))?;
            match path == Path::new("-") {
                true => used_files::protect_standard_input()?,
                false => used_files::protect(path, "the patch")?,
            }
            let build =
                coverage.patched().map_err(|why| refuse(&why))?.coverage().map(|it| it.source_files());
            let build = build.transpose().map_err(|error| refuse(&error))?.unwrap_or_default();
            build.iter().try_for_each(|file| used_files::protect(&file.path, "a source file"))?;
            coverage.patch = Some(PatchCoverage::new(&diff, &build).map_err(|error| refuse(&error))?);
        }
        Ok(coverage)
    }

    /// Continues with what the folder has. A sweep that resumes thus needs no `--patch`.
    pub(crate) fn begin(&mut self, folder: Option<&Folder>) -> Result<(), CommandError> {
        let Some(folder) = folder else { return Ok(()) };
        if let Some(stored) = PatchCoverage::load([folder.path()]).map_err(because)? {
            let patch = self.patch.get_or_insert_with(|| stored.cleared());
            if folder.earlier().is_none() {
                patch.add(&stored);
            }
        }
        self.patch.iter().try_for_each(|patch| patch.store(folder.path())).map_err(because)
    }

    /// Saves the `.gcda` files, and adds the lines of the patch to the results.
    pub(crate) fn finish(mut self, swept: &mut Swept, folder: Option<&Folder>) -> Result<(), CommandError> {
        let mut all = self.binaries.iter().filter_map(|binary| binary.coverage());
        all.try_for_each(|coverage| coverage.save()).map_err(because)?;
        let Some(mut patch) = self.patch.take() else { return Ok(()) };
        if let Some(coverage) = self.patched().map_err(because)?.coverage() {
            patch.add_runs(&coverage.source_files().map_err(because)?, swept.fresh);
        }
        folder.map_or(Ok(()), |folder| patch.store(folder.path())).map_err(because)?;
        swept.tally.patch = Some(patch);
        Ok(())
    }

    fn patched(&self) -> Result<&dyn Binary, &'static str> {
        match &self.binaries[..] {
            [binary] => Ok(&**binary),
            [] => Err("no --server has coverage counters; build the patched server with --coverage, as \
                       `make gcov OPTIMIZATION=-O0` does, and do not strip it"),
            _ => Err("several --server have coverage counters; build only the patched one with --coverage"),
        }
    }
}

/// Adds up the lines of the patch that the parts of a sweep have run.
pub(crate) fn merge(parts: &[PathBuf], out: &Folder, swept: &mut Swept) -> Result<(), CommandError> {
    swept.tally.patch = PatchCoverage::load(parts.iter().map(AsRef::as_ref)).map_err(because)?;
    swept.tally.patch.iter().try_for_each(|patch| patch.store(out.path())).map_err(because)
}

/// Source files need not be UTF-8, so a diff need not be either.
fn read(path: &Path) -> io::Result<String> {
    const LARGEST: u64 = 64 << 20;
    let reader: Box<dyn Read> =
        if path == Path::new("-") { Box::new(io::stdin()) } else { Box::new(File::open(path)?) };
    let mut bytes = Vec::new();
    if reader.take(LARGEST).read_to_end(&mut bytes)? as u64 == LARGEST {
        return Err(io::Error::other(format!("it exceeds the limit of {} MiB", LARGEST >> 20)));
    }
    text::lossy(&bytes).map_err(io::Error::other)
}

fn because(error: impl Display) -> CommandError {
    CommandError::Message(error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_diff_may_have_a_byte_order_mark() {
        let marked = "\u{feff}--- a/f.c\n";
        let utf16 = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [marked.into(), utf16, [marked.as_bytes(), b"\xe9"].concat()] {
            let file = tempfile::NamedTempFile::new().expect("a scratch file");
            std::fs::write(&file, bytes).expect("it can be written");
            assert!(read(file.path()).expect("it can be read").starts_with("--- a/f.c\n"));
        }
    }
}
