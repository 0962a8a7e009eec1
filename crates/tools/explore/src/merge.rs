//! Merges the results of several machines. The result is identical to that of a single machine.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::folder::{Folder, FolderError, write_program};
use crate::program_record::ProgramRecord;
use crate::sweep::{Method, SweepStop, Swept};
use crate::sweep_definition::SweepDefinition;
use crate::tally::Tally;

/// Merges the sweeps in these folders into a new one at `out`. Missing parts can be run with `rcsim explore
/// --resume`. Call [`Folder::finish`] afterwards to write the summary.
///
/// # Errors
/// A folder cannot be read or written, belongs to a different sweep, or contradicts another one.
///
/// # Panics
/// If `parts` is empty.
pub fn merge(parts: &[PathBuf], out: &Path) -> Result<(Folder, SweepDefinition, Swept), FolderError> {
    let (first, rest) = parts.split_first().expect("at least one folder is joined");
    let (folder, description) = Folder::open_to_read(first)?;
    let whole = description.whole();
    let mut opened = vec![folder];
    for path in rest {
        let (folder, description) = Folder::open_to_read(path)?;
        if (&description.binaries, &description.baseline) != (&whole.binaries, &whole.baseline) {
            return Err(FolderError::OtherServers {
                first: first.clone(),
                first_servers: whole.servers_in_words(),
                other: path.clone(),
                other_servers: description.servers_in_words(),
            });
        }
        if description.whole() != whole {
            return Err(FolderError::OtherSweep { first: first.clone(), other: path.clone() });
        }
        opened.push(folder);
    }
    let mut program = ProgramRecord::default();
    if whole.scenario.runs_programs() {
        for part in &opened {
            let path = part.path().to_owned();
            program.join(part.program()?).map_err(|change| FolderError::OtherProgram { path, change })?;
        }
    }
    let mut joined = Folder::create(out, &whole)?;
    if !program.is_empty() {
        write_program(out, &program)?;
    }
    let tally = join(&mut opened, &mut joined)?;
    if whole.method == Method::Guided || !whole.binaries.is_empty() || whole.version != crate::VERSION {
        opened.iter_mut().try_for_each(|part| part.copy_failures_to(&joined))?;
    }
    let stop = if tally.runs == whole.seeds.count() { SweepStop::Complete } else { SweepStop::PartsMissing };
    Ok((joined, whole, Swept { fresh: 0, wall: Default::default(), jobs: 1, tally, stop }))
}

/// Copies every result once.
fn join(parts: &mut [Folder], joined: &mut Folder) -> Result<Tally, FolderError> {
    let mut tally = Tally::default();
    let mut known: BTreeMap<u64, String> = BTreeMap::new();
    for part in parts {
        let path = part.path().to_owned();
        let mut failure = None;
        part.read(&mut |outcome| {
            let same = known.get(&outcome.seed).map(|fingerprint| *fingerprint == outcome.fingerprint);
            match same {
                Some(true) => {}
                Some(false) => {
                    let seed = outcome.seed;
                    failure.get_or_insert(FolderError::Contradiction { seed, path: path.clone() });
                }
                None => {
                    tally.add(&outcome);
                    if let Err(error) = joined.append(&outcome) {
                        failure.get_or_insert(error);
                    }
                    known.insert(outcome.seed, outcome.fingerprint);
                }
            }
        })?;
        failure.map_or(Ok(()), Err)?;
    }
    Ok(tally)
}
