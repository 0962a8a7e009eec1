//! Reads the real machine's files for users' programs. Nothing here writes.
//!
//! Each answer is kept, so that neither an editor nor a sweep's own output changes what later seeds see.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read};
use std::os::unix::fs::MetadataExt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use super::compiled_files::CompiledFiles;
use super::esbuild::Esbuild;
use crate::FAILURES_FOLDER;

/// Answers by path.
type Cache<T> = Mutex<BTreeMap<String, T>>;

/// The status of an announced file. Its time resembles that of a real file, because the time 0 can change the run of a
/// Node.js program.
const EMPTY_FILE: Status = Status { length: 0, mode: 0o100_644, modified_ns: 1_700_000_000_123_456_789 };

#[derive(Default)]
pub(super) struct MachineFiles {
    entries: Cache<Option<Entry>>,
    listings: Cache<Vec<String>>,
    contents: Cache<Option<Arc<Content>>>,
    /// The files that Linux or its loader has read for a program.
    loaded: Mutex<BTreeSet<String>>,
    /// The files that do not exist yet, but that programs see as empty files.
    announced: Mutex<BTreeSet<String>>,
    /// What compilers have made of the files.
    pub(super) esbuild: Esbuild,
    pub(super) compiled: CompiledFiles,
}

/// Devices, pipes and sockets are left out: reading them would have an effect.
#[derive(Clone, PartialEq)]
pub(super) enum Entry {
    Directory,
    Link(String),
    File(Status),
}

#[derive(Clone, Copy, PartialEq)]
pub(super) struct Status {
    pub(super) length: u64,
    pub(super) mode: u32,
    /// In ns since 1970. Python compares it with the time in its compiled files.
    pub(super) modified_ns: i64,
}

pub(super) struct Content {
    pub(super) bytes: Vec<u8>,
    pub(super) digest: u64,
}

impl MachineFiles {
    /// Makes a missing file appear as an empty one. The path is absolute, and has no links.
    pub(super) fn announce(&self, path: &str) {
        if fs::symlink_metadata(path).is_err() {
            lock(&self.announced).insert(path.to_owned());
        }
    }

    pub(super) fn entry(&self, path: &str) -> Option<Entry> {
        if self.is_announced(path) {
            return Some(Entry::File(EMPTY_FILE));
        }
        remember(&self.entries, path, &|| read_entry(path))
    }

    /// The names in a directory, in any order.
    pub(super) fn names(&self, path: &str) -> Vec<String> {
        remember(&self.listings, path, &|| {
            let entries = fs::read_dir(path).into_iter().flatten().flatten();
            let entries = entries
                .filter(|it| it.file_type().is_ok_and(|it| it.is_dir() || it.is_file() || it.is_symlink()));
            let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
            // Jest reads every file of a project, so the findings of one search would shift the times of the next.
            let names = names.filter(|name| name != FAILURES_FOLDER);
            names.chain(self.announced_names(path)).collect()
        })
    }

    fn is_announced(&self, path: &str) -> bool {
        lock(&self.announced).contains(path)
    }

    /// The names of the announced files in a directory, whose path ends with a slash.
    fn announced_names(&self, directory: &str) -> Vec<String> {
        let announced = lock(&self.announced);
        let below = announced.iter().filter_map(|path| path.strip_prefix(directory));
        below.filter(|name| !name.contains('/')).map(str::to_owned).collect()
    }

    pub(super) fn content(&self, path: &str) -> Option<Arc<Content>> {
        remember(&self.contents, path, &|| {
            let bytes = if self.is_announced(path) { Vec::new() } else { fs::read(path).ok()? };
            Some(Arc::new(Content { digest: xxh3_64(&bytes), bytes }))
        })
    }

    /// Notes a file that is read outside the simulation, by its path without links.
    pub(super) fn note_loaded(&self, path: &str) {
        if self.entry(path).is_some() {
            lock(&self.loaded).insert(path.to_owned());
        }
    }

    /// Notes the executable and the libraries of a process that has just been loaded.
    pub(super) fn note_mapped(&self, process_id: u32) {
        let maps = fs::read_to_string(format!("/proc/{process_id}/maps")).unwrap_or_default();
        let paths = maps.lines().filter_map(|line| Some(&line[line.find('/')?..]));
        paths.filter(|path| !path.ends_with(" (deleted)")).for_each(|path| self.note_loaded(path));
    }

    pub(super) fn paths_read(&self) -> Vec<String> {
        lock(&self.contents).keys().chain(&*lock(&self.loaded)).cloned().collect()
    }

    pub(super) fn paths_looked_up(&self) -> BTreeMap<String, Option<Entry>> {
        lock(&self.entries).clone()
    }

    /// Each ends with a slash.
    pub(super) fn paths_listed(&self) -> Vec<String> {
        lock(&self.listings).keys().cloned().collect()
    }

    /// The digest of a file as programs have seen it; `None` if it cannot be read, or has changed since.
    pub(super) fn digest(&self, path: &str) -> Option<u64> {
        if let Some(content) = lock(&self.contents).get(path) {
            return content.as_ref().map(|content| content.digest);
        }
        let Entry::File(status) = self.entry(path)? else { return None };
        let mut reader = BufReader::new(File::open(path).ok()?.take(status.length));
        let mut hasher = Xxh3::new();
        while let length @ 1.. = reader.fill_buf().ok()?.len() {
            hasher.update(reader.buffer());
            reader.consume(length);
        }
        (read_entry(path)? == Entry::File(status)).then(|| hasher.digest())
    }
}

fn read_entry(path: &str) -> Option<Entry> {
    match fs::symlink_metadata(path).ok()? {
        it if it.is_dir() => Some(Entry::Directory),
        it if it.is_symlink() => Some(Entry::Link(fs::read_link(path).ok()?.display().to_string())),
        it => {
            let modified_ns = it.mtime().saturating_mul(1_000_000_000).saturating_add(it.mtime_nsec());
            it.is_file().then_some(Entry::File(Status { length: it.len(), mode: it.mode(), modified_ns }))
        }
    }
}

fn remember<T: Clone>(cache: &Cache<T>, path: &str, read: &dyn Fn() -> T) -> T {
    lock(cache).entry(path.to_owned()).or_insert_with(read).clone()
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
