//! Keeps what Jest has compiled in a first run, so that later runs need not compile it again.
//!
//! All later runs start with the same files, and so stay comparable. Jest's other caches are left out, because they
//! change the order of its tests.

use std::mem::take;
use std::sync::{Arc, Mutex, OnceLock};

use super::machine_files::lock;
use super::overlay::{File, Overlay};

/// The beginning of the name of the folder in which Jest keeps the output of ts-jest, Babel and other transformers.
const JEST_FOLDER: &str = "/jest-transform-cache-";

/// Each file's absolute path, and its bytes.
type Files = Vec<(String, Arc<Vec<u8>>)>;

#[derive(Default)]
pub(super) struct CompiledFiles {
    collected: Mutex<Files>,
    kept: OnceLock<Files>,
}

impl CompiledFiles {
    /// Takes those on the disk of a program that has ended, unless the files are chosen already.
    pub(super) fn collect(&self, disk: &Overlay) {
        if self.kept.get().is_none() {
            let files = disk.all_written_files().into_iter();
            lock(&self.collected).extend(files.filter(|(path, _)| path.contains(JEST_FOLDER)));
        }
    }

    /// Returns whether there are any.
    pub(super) fn keep(&self) -> bool {
        !self.kept.get_or_init(|| take(&mut lock(&self.collected))).is_empty()
    }

    pub(super) fn add_to(&self, disk: &mut Overlay) {
        for (path, bytes) in self.kept.get().into_iter().flatten() {
            for (end, _) in path.match_indices('/').skip(1) {
                // Most of these folders exist.
                let _ = disk.create(&path[..end], File::empty_directory());
            }
            // Jest compiles a missing file again.
            let _ = disk.put(path, File::Written(Arc::clone(bytes)));
        }
    }
}
