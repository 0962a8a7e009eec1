//! Lists the files that a program has written, and that its user may want to have.

use std::sync::Arc;

use rcsim_process_api::FileId;

use super::{File, Node, Overlay, ROOT};
use crate::linux::kernel::TEMPORARY_DIRECTORY;

/// The folders in which tools keep their caches and own logs.
const CACHES: [&str; 8] = [
    ".cache",
    ".hypothesis",
    ".mypy_cache",
    ".npm",
    ".pytest_cache",
    "__pycache__",
    "hsperfdata_app",
    "node_modules",
];
const SYSTEM_FOLDERS: [&str; 4] = ["/dev", "/proc", "/sys", TEMPORARY_DIRECTORY];

impl Overlay {
    /// The paths, which are relative if they are below the working `directory`.
    pub(in crate::linux) fn written_paths(&self, directory: &str) -> Vec<String> {
        Vec::from_iter(self.changed_nodes(directory).into_iter().map(|(path, _)| path))
    }

    /// The written files with their contents, in a [copy](Overlay::copy) of a disk.
    pub(in crate::linux) fn written_files(&self, directory: &str) -> Vec<(String, Arc<Vec<u8>>)> {
        with_contents(self.changed_nodes(directory))
    }

    /// The same with absolute paths, and with caches and temporary files.
    pub(in crate::linux) fn all_written_files(&self) -> Vec<(String, Arc<Vec<u8>>)> {
        with_contents(self.changed_nodes_in(&|_| true))
    }

    fn changed_nodes(&self, directory: &str) -> Vec<(String, &Node)> {
        let prefix = format!("{}/", directory.trim_end_matches('/'));
        let found = self.changed_nodes_in(&|folder| {
            let name = folder.rsplit('/').next().unwrap_or_default();
            let is_noise = CACHES.contains(&name) || SYSTEM_FOLDERS.contains(&folder);
            // The project itself may be in such a folder.
            !is_noise || prefix.starts_with(&format!("{folder}/"))
        });
        found
            .into_iter()
            .map(|(path, node)| (path.strip_prefix(&prefix).unwrap_or(&path).to_owned(), node))
            .collect()
    }

    fn changed_nodes_in(&self, is_wanted_folder: &dyn Fn(&str) -> bool) -> Vec<(String, &Node)> {
        let mut found = Vec::new();
        let mut pending = vec![(String::new(), ROOT)];
        while let Some((path, FileId(index))) = pending.pop() {
            let node = &self.nodes[index as usize];
            if let File::Directory(folder) = &node.file {
                if is_wanted_folder(&path) {
                    pending.extend(
                        folder
                            .names
                            .iter()
                            .filter_map(|(name, file)| Some((format!("{path}/{name}"), (*file)?))),
                    );
                }
            } else if node.is_changed {
                found.push((path, node));
            }
        }
        found
    }
}

fn with_contents(nodes: Vec<(String, &Node)>) -> Vec<(String, Arc<Vec<u8>>)> {
    Vec::from_iter(nodes.into_iter().filter_map(|(path, node)| match &node.file {
        File::Written(bytes) => Some((path, Arc::clone(bytes))),
        _ => None,
    }))
}
