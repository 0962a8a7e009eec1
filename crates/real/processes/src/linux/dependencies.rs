//! Names and hashes what programs have used of the real machine, so that a later command can tell whether they have changed.
//!
//! Caches and the mere names of other files are left out, because they change while the program stays the same.

use std::env;
use std::path::{Component, Path, PathBuf};

use rcsim_process_api::Dependency;
use xxhash_rust::xxh3::xxh3_64;

use super::machine_files::{Entry, MachineFiles};

/// A change of these selects other files, while those that were read stay as they are.
const VARIABLES: [&str; 9] = [
    "CLASSPATH",
    "GEM_HOME",
    "GEM_PATH",
    "LD_LIBRARY_PATH",
    "NODENV_VERSION",
    "NODE_PATH",
    "PYENV_VERSION",
    "PYTHONPATH",
    "RBENV_VERSION",
];
/// A new file with such an ending may be one more test, or hide a module.
const SOURCE_ENDINGS: [&str; 8] = [".py", ".js", ".mjs", ".cjs", ".ts", ".jar", ".class", ".so"];
const CACHES: [&str; 3] = ["__pycache__", ".pytest_cache", "ld.so.cache"];
/// A path that shares this many parts with the working directory, as in `/home/ann`, is taken to move with it.
const SHARED_PARTS: usize = 3;

/// The digests of what has no contents.
const MISSING: u64 = 0;
const FOLDER: u64 = 1;
const UNREADABLE: u64 = 2;

/// The machine's files, seen from the working directory.
pub(super) struct Project<'a> {
    files: &'a MachineFiles,
    directory: PathBuf,
}

impl<'a> Project<'a> {
    pub(super) fn of(files: &'a MachineFiles) -> Self {
        Self { files, directory: env::current_dir().unwrap_or_default() }
    }

    /// All except the commands.
    pub(super) fn dependencies(&self) -> Vec<Dependency> {
        let is_inside = |path: &String| Path::new(path).starts_with(&self.directory);
        let is_no_cache = |path: &String| !path.split('/').any(|name| CACHES.contains(&name));
        let read = self.files.paths_read().into_iter().map(|path| python_source(&path).unwrap_or(path));
        let looked_up = self.files.paths_looked_up().into_iter().filter_map(|(path, entry)| match entry {
            Some(Entry::Link(_)) => Some(path),
            Some(_) => None,
            None => Some(path).filter(is_inside),
        });
        let paths = read.chain(looked_up).filter(is_no_cache);
        let folders = self.files.paths_listed().into_iter().filter(is_inside).filter(is_no_cache);
        (paths.map(|path| Dependency::Path(self.relative(&path))))
            .chain(folders.map(|path| Dependency::Folder(self.relative(&path))))
            .chain(VARIABLES.map(|name| Dependency::Variable(name.to_owned())))
            .collect()
    }

    pub(super) fn path_digest(&self, path: &str) -> u64 {
        let path = self.absolute(path);
        match self.files.entry(&path) {
            None => MISSING,
            Some(Entry::Directory) => FOLDER,
            Some(Entry::Link(target)) => xxh3_64(self.relative(&target).as_bytes()),
            Some(Entry::File(_)) => self.files.digest(&path).unwrap_or(UNREADABLE),
        }
    }

    pub(super) fn folder_digest(&self, path: &str) -> u64 {
        let names = self.files.names(&format!("{}/", self.absolute(path).trim_end_matches('/')));
        let sources = names.iter().filter(|name| SOURCE_ENDINGS.iter().any(|end| name.ends_with(end)));
        sources.map(|name| xxh3_64(name.as_bytes())).fold(0, u64::wrapping_add)
    }

    /// A hash of where the file is, and where a link to it is: two virtual environments share one interpreter.
    pub(super) fn command_digest(&self, path: &Path) -> u64 {
        let places = [path.parent().unwrap_or(path), path].map(|it| it.canonicalize().unwrap_or_default());
        xxh3_64(places.map(|it| self.relative(&it.to_string_lossy())).join(":").as_bytes())
    }

    pub(super) fn variable_digest(&self, name: &str) -> u64 {
        let value = env::var(name).unwrap_or_default();
        xxh3_64(Vec::from_iter(value.split(':').map(|path| self.relative(path))).join(":").as_bytes())
    }

    fn relative(&self, path: &str) -> String {
        let parts = Path::new(path).components();
        let own = self.directory.components();
        let shared = parts.clone().zip(own.clone()).take_while(|(part, own)| part == own).count();
        if shared < own.clone().count().min(SHARED_PARTS) {
            return path.to_owned();
        }
        let way =
            PathBuf::from_iter(own.skip(shared).map(|_| Component::ParentDir).chain(parts.skip(shared)));
        if way.as_os_str().is_empty() { ".".to_owned() } else { way.display().to_string() }
    }

    fn absolute(&self, path: &str) -> String {
        let mut whole = self.directory.clone();
        for part in Path::new(path).components() {
            match part {
                Component::CurDir => {}
                Component::ParentDir => _ = whole.pop(),
                _ => whole.push(part),
            }
        }
        whole.display().to_string()
    }
}

/// The source of a compiled module. Python only looks at its size and time, and does not read it.
fn python_source(path: &str) -> Option<String> {
    let (folder, name) = path.rsplit_once("/__pycache__/")?;
    let source = Path::new(folder).join(format!("{}.py", name.split_once('.')?.0));
    Some(source.canonicalize().unwrap_or(source).display().to_string())
}
