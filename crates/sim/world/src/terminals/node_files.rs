//! The data folder of a node, as the script before its start sees it.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_client::program::HostRequest;
use rcsim_protocol::Gather;
use rcsim_shell::{Folder, Interpreter};

use crate::host::Machine;

const DATA_FOLDER: &str = "/data/";

/// The files at the start of the script by their paths, each with its text unless it is binary.
#[derive(Debug, Default)]
pub(super) struct NodeFiles(BTreeMap<String, Option<String>>);

impl NodeFiles {
    pub(super) fn of(machine: &Machine) -> NodeFiles {
        let files = machine.read_all_files().into_iter();
        NodeFiles(
            files
                .map(|(name, bytes)| (format!("{DATA_FOLDER}{name}"), String::from_utf8(bytes).ok()))
                .gather(),
        )
    }

    pub(super) fn read(&self, path: &str) -> Option<String> {
        self.0.get(path)?.clone()
    }

    pub(super) fn folder(&self, path: &str) -> Folder {
        let prefix = format!("{path}/");
        let inside = self.0.keys().filter_map(|file| file.strip_prefix(&prefix)?.split('/').next());
        let names: BTreeSet<String> = inside.map(str::to_owned).gather();
        match names.is_empty() {
            true if prefix == DATA_FOLDER => Folder::Listed(Vec::new()),
            true if prefix.starts_with(DATA_FOLDER) => Folder::Missing,
            true => Folder::Unknown,
            false => Folder::Listed(Vec::from_iter(names)),
        }
    }

    /// The requests that put the changes of a script on the node's disk.
    pub(super) fn changes(&self, shell: &Interpreter) -> Vec<HostRequest> {
        let changed = shell.changed_files(&Vec::from_iter(self.0.keys().cloned())).into_iter();
        changed
            .filter_map(|(path, text)| {
                Some(HostRequest::ChangeFile(path.strip_prefix(DATA_FOLDER)?.to_owned(), text))
            })
            .collect()
    }
}
