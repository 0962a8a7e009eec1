//! Finds the files that an `include` of redis.conf stands for (CF-36).

use std::path::{Component, Path, PathBuf};

use rcsim_protocol::SharedSort;

/// The files that a scenario may name. Paths may be relative to its folder.
pub trait ScenarioFiles {
    /// The text of a file.
    ///
    /// # Errors
    /// The reason why it cannot be read.
    fn read(&self, path: &Path) -> Result<String, String>;

    /// The names in a folder, in any order; none if it cannot be listed.
    fn names(&self, folder: &Path) -> Vec<String>;

    /// The one name of a file, however the path is written; `None` if it is missing or a folder.
    fn identity(&self, path: &Path) -> Option<PathBuf>;

    /// Whether the place of the scenario shows that rcsim has saved it, as in the folder of a sweep.
    fn is_saved(&self, _scenario: &str) -> bool {
        false
    }
}

pub(super) fn is_pattern(path: &str) -> bool {
    path.contains(['*', '?', '['])
}

/// The existing files for a path or a pattern, from a folder, in the order of their bytes.
pub(super) fn matching(files: &dyn ScenarioFiles, folder: &Path, pattern: &str) -> Vec<PathBuf> {
    let mut paths = vec![folder.to_owned()];
    for part in Path::new(pattern).components().filter(|part| *part != Component::CurDir) {
        let part = part.as_os_str().to_string_lossy();
        let below = |path: &PathBuf| match is_pattern(&part) {
            false => vec![path.join(&*part)],
            true => {
                let names = files.names(path).into_iter();
                names
                    .filter(|name| rcsim_shell::matches_file_name(&part, name))
                    .map(|name| path.join(name))
                    .collect()
            }
        };
        paths = paths.iter().flat_map(below).collect();
    }
    paths.retain(|path| files.identity(path).is_some());
    paths.shared_sort_by_key(|path| path.as_os_str().to_owned());
    paths
}
