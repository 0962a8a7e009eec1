//! Reads the real machine's files for users' programs. Nothing here writes.
//!
//! Each answer is kept, so that neither an editor nor a sweep's own output changes what later seeds see.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::sync::{Arc, Mutex, PoisonError};

use xxhash_rust::xxh3::xxh3_64;

/// Answers by path.
type Cache<T> = Mutex<BTreeMap<String, T>>;

#[derive(Default)]
pub(super) struct MachineFiles {
    entries: Cache<Option<Entry>>,
    listings: Cache<Vec<String>>,
    contents: Cache<Option<Arc<Content>>>,
}

/// Devices, pipes and sockets are left out: reading them would have an effect.
#[derive(Clone)]
pub(super) enum Entry {
    Directory,
    Link(String),
    File(Status),
}

#[derive(Clone, Copy)]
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
    pub(super) fn entry(&self, path: &str) -> Option<Entry> {
        remember(&self.entries, path, &|| match fs::symlink_metadata(path).ok()? {
            it if it.is_dir() => Some(Entry::Directory),
            it if it.is_symlink() => Some(Entry::Link(fs::read_link(path).ok()?.display().to_string())),
            it => {
                let modified_ns = it.mtime().saturating_mul(1_000_000_000).saturating_add(it.mtime_nsec());
                it.is_file().then_some(Entry::File(Status { length: it.len(), mode: it.mode(), modified_ns }))
            }
        })
    }

    /// The names in a directory, in any order.
    pub(super) fn names(&self, path: &str) -> Vec<String> {
        remember(&self.listings, path, &|| {
            let entries = fs::read_dir(path).into_iter().flatten().flatten();
            let entries = entries
                .filter(|it| it.file_type().is_ok_and(|it| it.is_dir() || it.is_file() || it.is_symlink()));
            entries.filter_map(|entry| entry.file_name().into_string().ok()).collect()
        })
    }

    pub(super) fn content(&self, path: &str) -> Option<Arc<Content>> {
        remember(&self.contents, path, &|| {
            let bytes = fs::read(path).ok()?;
            Some(Arc::new(Content { digest: xxh3_64(&bytes), bytes }))
        })
    }
}

fn remember<T: Clone>(cache: &Cache<T>, path: &str, read: &dyn Fn() -> T) -> T {
    cache.lock().unwrap_or_else(PoisonError::into_inner).entry(path.to_owned()).or_insert_with(read).clone()
}
