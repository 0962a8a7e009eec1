//! The store behind `rcsim explore`, `rcsim compare` and `rcsim test`: a file that gets one line for each finished run,
//! so that a command which was stopped can be resumed. Each command decides what its lines contain.
//!
//! The store keeps these rules for all of them:
//!
//! * Only one process writes at a time. The operating system releases the lock however that process ends.
//! * A killed process may leave half a line. Readers ignore it, and the next writer removes it.
//! * Results of two versions of rcsim never mix, because the same seed may give another run ([`OtherVersion`]).
//! * Results of two versions of the user's program never mix either ([`ProgramRecord`]).

use std::fs::{self, File, TryLockError};
use std::io::{self, BufReader, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rcsim_process_api::Launcher;

use crate::limited::{read_line, read_open_results};
use crate::program_record::{ProgramChange, ProgramRecord};

/// The file that locks a folder. It is never removed, because another process could then lock a new file of this name.
pub(crate) const LOCK: &str = "lock";

/// The results of one sweep, comparison or search.
#[derive(Debug)]
pub(crate) struct Store {
    /// The folder or the single file that the user has named.
    path: PathBuf,
    layout: Layout,
    other_version: OtherVersion,
    /// The locked file, if the store was opened for writing. With [`Layout::File`] it is the results file itself.
    lock: Option<File>,
    /// The results file, once it is ready for the next line.
    writer: Option<File>,
    /// The length of the complete lines that were read, in bytes.
    whole: u64,
    earlier: Option<EarlierResults>,
    /// The user's program behind the results. Each command stores this record in its own way, and sets it here.
    pub(crate) program: ProgramRecord,
    launcher: Option<Arc<dyn Launcher>>,
}

/// The files that a store consists of.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Layout {
    /// The store is a single file. Earlier results move to a file beside it.
    File,
    /// The store is a folder. Earlier results move to a sub-folder, which `rcsim merge` can read.
    Folder {
        /// The name of the results file.
        results: &'static str,
        /// The files and folders that are derived from the results, and move with them.
        derived: &'static [&'static str],
        /// The files that both the earlier and the new results need.
        shared: &'static [&'static str],
    },
}

/// What a store does if another version of rcsim has made its results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OtherVersion {
    /// The store moves them aside, and every run is made again.
    MoveAside,
    /// The store leaves them as they are, and returns [`StoreError::OtherVersion`].
    Refuse,
}

/// Results that were moved aside.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EarlierResults {
    /// The version that produced them.
    pub version: String,
    /// Whether a guided search produced them.
    pub is_guided: bool,
    /// Their new folder or file.
    pub path: PathBuf,
}

/// Why a store cannot be used. Each command words this for its own users.
#[derive(Debug)]
pub(crate) enum StoreError {
    /// An operation such as "read" or "move" has failed.
    Io { verb: &'static str, path: PathBuf, error: io::Error },
    /// Another process is writing to the store at this path.
    Busy(PathBuf),
    /// Another version of rcsim has made the results in the store at this path.
    OtherVersion(PathBuf),
    /// Another program has made the results in the store at this path.
    OtherProgram(PathBuf, ProgramChange),
}

/// A complete line of the results file.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Line<'a> {
    /// The text, with its line feed.
    pub(crate) text: &'a str,
    /// The line number, counted from 1.
    pub(crate) number: u64,
    /// The position in the file, in bytes.
    pub(crate) offset: u64,
}

impl Store {
    /// A store that is only read, which works even while another process writes to it.
    pub(crate) fn to_read(path: &Path, layout: Layout) -> Store {
        Store {
            path: path.to_owned(),
            layout,
            other_version: OtherVersion::Refuse,
            lock: None,
            writer: None,
            whole: 0,
            earlier: None,
            program: ProgramRecord::default(),
            launcher: None,
        }
    }

    /// Locks a store for writing. A folder must exist already, whereas a single file is created.
    pub(crate) fn lock(
        path: &Path,
        layout: Layout,
        other_version: OtherVersion,
    ) -> Result<Store, StoreError> {
        let locked = match layout {
            Layout::File => path.to_owned(),
            Layout::Folder { .. } => path.join(LOCK),
        };
        let file = open_to_append(&locked).map_err(failed("write", &locked))?;
        // Some network file systems do not support locks, so any other error means running without one.
        if matches!(file.try_lock(), Err(TryLockError::WouldBlock)) {
            return Err(StoreError::Busy(path.to_owned()));
        }
        Ok(Store { other_version, lock: Some(file), ..Store::to_read(path, layout) })
    }

    /// The folder or the single file that the user has named.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// The file with a line for each run.
    pub(crate) fn results_path(&self) -> PathBuf {
        match self.layout {
            Layout::File => self.path.clone(),
            Layout::Folder { results, .. } => self.path.join(results),
        }
    }

    /// The results that this process has moved aside.
    pub(crate) fn earlier(&self) -> Option<&EarlierResults> {
        self.earlier.as_ref()
    }

    /// Passes each complete line to `take`, without keeping the whole file in memory.
    pub(crate) fn read_lines<E: From<StoreError>>(
        &mut self,
        take: &mut dyn FnMut(Line<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let path = self.results_path();
        let mut reader = BufReader::new(self.open_to_read().map_err(failed("read", &path))?);
        let mut text = String::new();
        let mut number = 0;
        self.whole = 0;
        loop {
            text.clear();
            number += 1;
            read_line(&mut reader, &mut text).map_err(failed("read", &path))?;
            if !text.ends_with('\n') {
                return Ok(());
            }
            take(Line { text: &text, number, offset: self.whole })?;
            self.whole += text.len() as u64;
        }
    }

    /// The text of the results file, which may end in half a line (see [`whole_lines`]).
    pub(crate) fn read_text(&mut self) -> Result<String, StoreError> {
        let text = self.open_to_read().and_then(|file| read_open_results(&file));
        let text = text.map_err(failed("read", &self.results_path()))?;
        self.whole = whole_lines(&text).len() as u64;
        Ok(text)
    }

    /// Makes sure that the store has only results of the version `wanted`, as its [`OtherVersion`] says.
    pub(crate) fn require_version(&mut self, stored: &str, wanted: &str) -> Result<(), StoreError> {
        match self.other_version {
            _ if stored == wanted => Ok(()),
            OtherVersion::MoveAside => self.move_aside(stored, false),
            OtherVersion::Refuse => Err(StoreError::OtherVersion(self.path.clone())),
        }
    }

    /// Moves all results, which this version has made, to a new place. The store then counts as empty.
    pub(crate) fn move_aside(&mut self, version: &str, is_guided: bool) -> Result<(), StoreError> {
        let path = self.free_path_for(version, is_guided);
        match self.layout {
            // A locked file cannot be renamed without losing the lock, so its lines are copied.
            Layout::File => write_copy(whole_lines(&self.read_text()?), &path)?,
            Layout::Folder { results, derived, shared } => {
                // The results go last, because until then the folder belongs to the other version.
                let moved = [derived, &[results]].concat();
                move_files(&self.path, &path, &moved, shared)?;
            }
        }
        self.whole = 0;
        self.earlier = Some(EarlierResults { version: version.to_owned(), is_guided, path });
        Ok(())
    }

    /// Where the results of a version go. Those that were moved aside before stay, so the name may get a number.
    fn free_path_for(&self, version: &str, is_guided: bool) -> PathBuf {
        // The version comes from a file that may have been edited, and must not lead to another folder.
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || ".-+".contains(letter);
        let version = version.replace(|letter| !is_plain(letter), "_");
        let name = format!("rcsim-{version}{}", if is_guided { "-guided" } else { "" });
        let first = match self.layout {
            Layout::File => with_suffix(&self.path, &format!(".{name}")),
            Layout::Folder { .. } => self.path.join(name),
        };
        let mut path = first.clone();
        let mut number = 1;
        // A folder without results is left by an interrupted move, which continues there.
        while Store::to_read(&path, self.layout).results_path().exists() {
            number += 1;
            path = with_suffix(&first, &format!("-{number}"));
        }
        path
    }

    /// Checks that the launcher would start the program behind the results so far.
    pub(crate) fn check_program(&self, launcher: &dyn Launcher) -> Result<(), StoreError> {
        self.program.check(launcher).map_err(|change| StoreError::OtherProgram(self.path.clone(), change))
    }

    /// Checks the launcher's program, and keeps the launcher for [`Store::new_dependencies`].
    pub(crate) fn follow_program(&mut self, launcher: Arc<dyn Launcher>) -> Result<(), StoreError> {
        self.check_program(&*launcher)?;
        self.launcher = Some(launcher);
        Ok(())
    }

    /// Records and returns what the followed program has used since the last call; `None` if none is followed.
    pub(crate) fn new_dependencies(&mut self) -> Option<ProgramRecord> {
        self.launcher.as_deref().map(|launcher| self.program.update(launcher))
    }

    /// Prepares the results file for the next line, by dropping everything after the complete lines that were read.
    pub(crate) fn start_writing(&mut self) -> Result<&mut File, StoreError> {
        let file = match self.writer.take() {
            Some(file) => file,
            None => self.open_at_end().map_err(failed("write", &self.results_path()))?,
        };
        Ok(self.writer.insert(file))
    }

    /// Closes the results file, so that it can be replaced. Read it again before adding further lines.
    pub(crate) fn stop_writing(&mut self) {
        self.writer = None;
    }

    /// Notes that the results file was replaced with complete lines of this length in bytes.
    pub(crate) fn note_replaced(&mut self, length: u64) {
        self.whole = length;
    }

    /// Adds a line, which is given without its line feed.
    pub(crate) fn append(&mut self, line: &str) -> Result<(), StoreError> {
        // One write makes it unlikely that a killed process leaves half a line, to which another file could be joined.
        let written = self.start_writing()?.write_all(format!("{line}\n").as_bytes());
        written.map_err(failed("write", &self.results_path()))
    }

    /// The results file, if it is the one that this process has locked. On Windows, no other handle may use it.
    fn locked_results(&self) -> Option<&File> {
        match self.layout {
            Layout::File => self.lock.as_ref(),
            Layout::Folder { .. } => None,
        }
    }

    fn open_to_read(&self) -> io::Result<File> {
        let Some(locked) = self.locked_results() else { return File::open(self.results_path()) };
        let mut file = locked.try_clone()?;
        file.rewind()?;
        Ok(file)
    }

    fn open_at_end(&self) -> io::Result<File> {
        let mut file = match self.locked_results() {
            Some(locked) => locked.try_clone()?,
            None => open_to_append(&self.results_path())?,
        };
        file.set_len(self.whole)?;
        file.seek(SeekFrom::End(0))?;
        Ok(file)
    }
}

/// The text without the half line that a killed process may have left at its end.
pub(crate) fn whole_lines(text: &str) -> &str {
    text.rfind('\n').map_or("", |end| &text[..=end])
}

/// The path with this text added to its last name.
pub(crate) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

/// Converts the error of an operation on a path.
pub(crate) fn failed(verb: &'static str, path: &Path) -> impl FnOnce(io::Error) -> StoreError {
    move |error| StoreError::Io { verb, path: path.to_owned(), error }
}

fn open_to_append(path: &Path) -> io::Result<File> {
    // Windows cannot shorten a file that is open for appending.
    File::options().create(true).truncate(false).read(true).write(true).append(!cfg!(windows)).open(path)
}

/// Writes the lines to a new file, and waits until they are on disk, because their source is emptied next.
fn write_copy(lines: &str, to: &Path) -> Result<(), StoreError> {
    let mut file = File::create_new(to).map_err(failed("write", to))?;
    file.write_all(lines.as_bytes()).and_then(|()| file.sync_all()).map_err(failed("write", to))
}

/// Copies and then moves files to another folder. A moved file that is there already stays, because an interrupted
/// attempt has moved it.
fn move_files(from: &Path, to: &Path, moved: &[&str], copied: &[&str]) -> Result<(), StoreError> {
    fs::create_dir_all(to).map_err(failed("make", to))?;
    for name in copied {
        let source = from.join(name);
        fs::copy(&source, to.join(name)).map_err(failed("copy", &source))?;
    }
    for name in moved {
        let source = from.join(name);
        let target = to.join(name);
        if source.exists() && !target.exists() {
            fs::rename(&source, &target).map_err(failed("move", &source))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const FOLDER: Layout = Layout::Folder { results: "runs", derived: &["summary"], shared: &["plan"] };

    /// Runs a test on a store of each layout that has two complete lines and half of a third one.
    fn with_each_layout(name: &str, test: &dyn Fn(&Path, Layout)) {
        let folder = std::env::temp_dir().join(format!("rcsim-store-{name}-{}", std::process::id()));
        for (path, layout) in [(folder.clone(), FOLDER), (folder.join("runs"), Layout::File)] {
            fs::create_dir_all(&folder).unwrap();
            for (name, text) in [("runs", "a\nb\nha"), ("summary", "2 runs"), ("plan", "seeds")] {
                fs::write(folder.join(name), text).unwrap();
            }
            test(&path, layout);
            fs::remove_dir_all(&folder).unwrap();
        }
    }

    #[test]
    fn the_next_line_replaces_half_a_line() {
        with_each_layout("half", &|path, layout| {
            let mut store = Store::lock(path, layout, OtherVersion::Refuse).unwrap();
            let mut places = Vec::new();
            let mut note = |line: Line<'_>| {
                places.push((line.number, line.offset));
                Ok::<(), StoreError>(())
            };
            store.read_lines(&mut note).unwrap();
            assert_eq!(places, [(1, 0), (2, 2)]);
            store.append("c").unwrap();
            assert_eq!(store.read_text().unwrap(), "a\nb\nc\n");
        });
    }

    #[test]
    fn a_second_writer_is_refused() {
        with_each_layout("busy", &|path, layout| {
            let _first = Store::lock(path, layout, OtherVersion::Refuse).unwrap();
            assert!(matches!(Store::lock(path, layout, OtherVersion::Refuse), Err(StoreError::Busy(_))));
        });
    }

    #[test]
    fn refused_results_of_another_version_stay_as_they_are() {
        with_each_layout("refused", &|path, layout| {
            let mut store = Store::lock(path, layout, OtherVersion::Refuse).unwrap();
            assert!(store.require_version("1", "1").is_ok());
            assert!(matches!(store.require_version("1", "2"), Err(StoreError::OtherVersion(_))));
            assert_eq!(store.earlier(), None);
            assert_eq!(store.read_text().unwrap(), "a\nb\nha");
        });
    }

    #[test]
    fn results_that_are_moved_aside_stay_readable_and_the_store_begins_anew() {
        with_each_layout("moved", &|path, layout| {
            let mut store = Store::lock(path, layout, OtherVersion::MoveAside).unwrap();
            store.require_version("../1", "2").unwrap();
            store.append("c").unwrap();
            assert_eq!(store.read_text().unwrap(), "c\n");
            let aside = &store.earlier().unwrap().path;
            assert!(aside.to_string_lossy().ends_with("rcsim-.._1"), "{}", aside.display());
            assert_eq!(whole_lines(&Store::to_read(aside, layout).read_text().unwrap()), "a\nb\n");
        });
    }

    #[test]
    fn results_that_were_moved_aside_before_stay_as_they_are() {
        with_each_layout("twice", &|path, layout| {
            let mut places = Vec::new();
            for next_line in ["c", "d"] {
                let mut store = Store::lock(path, layout, OtherVersion::MoveAside).unwrap();
                store.require_version("1", "2").unwrap();
                store.append(next_line).unwrap();
                places.push(store.earlier().unwrap().path.clone());
            }
            for (place, lines) in places.iter().zip(["a\nb\n", "c\n"]) {
                assert_eq!(whole_lines(&Store::to_read(place, layout).read_text().unwrap()), lines);
            }
        });
    }
}
