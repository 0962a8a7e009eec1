//! `--logs FOLDER`: the log and the files of each server binary.
//!
//! A scenario chooses the names of nodes and files, so no name is trusted: each part of a path is escaped, and every
//! file is new.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use rcsim_observe::NodeFiles;

use crate::exit::CommandError;
use crate::output::destination::cannot_write;
use crate::output::used_files;

/// An empty folder that gets the files of the servers when the run has ended.
#[derive(Debug)]
pub(crate) struct LogFolder {
    path: PathBuf,
}

impl LogFolder {
    /// Creates the folder for these nodes. An existing folder must be empty.
    pub(crate) fn create(path: &Path, nodes: &[String]) -> Result<LogFolder, CommandError> {
        for name in nodes.iter().map(|node| escape(node)) {
            used_files::protect(&path.join(format!("{name}.log")), "a server's log")?;
            used_files::protect(&path.join(name), "a server's folder")?;
        }
        let entries = fs::create_dir_all(path).and_then(|()| fs::read_dir(path));
        match entries.map_err(|error| cannot_write(path, &error))?.next() {
            None => Ok(LogFolder { path: path.to_owned() }),
            Some(_) => Err(CommandError::Message(format!(
                "the folder {} is not empty, and --logs overwrites nothing; remove it, or name another folder",
                path.display()
            ))),
        }
    }

    /// The path of the folder.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Writes `NODE.log` and the folder `NODE` for each node. A file that cannot be written does not keep the others from
    /// being written.
    pub(crate) fn write(&self, nodes: &[NodeFiles]) -> Result<(), CommandError> {
        let mut first_error = None;
        for node in nodes {
            let name = escape(&node.node);
            let log = (self.path.join(format!("{name}.log")), &node.log);
            let files = node.files.iter().map(|(path, bytes)| (below(self.path.join(&name), path), bytes));
            for (path, bytes) in std::iter::once(log).chain(files) {
                if let Err(error) = write_new(&path, bytes) {
                    first_error.get_or_insert(cannot_write(&path, &error));
                }
            }
        }
        first_error.map_or(Ok(()), Err)
    }
}

/// Places a path of a simulated disk below a real folder, even if it is absolute or contains `..`.
fn below(mut folder: PathBuf, path: &str) -> PathBuf {
    folder.extend(path.split('/').filter(|part| !part.is_empty()).map(escape));
    folder
}

/// Replaces every byte with a meaning for file systems or terminals by `%` and its code.
fn escape(name: &str) -> String {
    let is_only_dots = name.bytes().all(|byte| byte == b'.');
    let escape_byte =
        |byte: u8| match !is_only_dots && (byte.is_ascii_alphanumeric() || b"-_.+".contains(&byte)) {
            true => char::from(byte).to_string(),
            false => format!("%{byte:02X}"),
        };
    name.bytes().map(escape_byte).collect()
}

fn write_new(path: &Path, bytes: &[u8]) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    File::create_new(path)?.write_all(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_name_leads_out_of_the_folder_and_nothing_is_overwritten() {
        let outer = std::env::temp_dir().join(format!("rcsim-log-folder-{}", std::process::id()));
        let path = outer.join("a/b/logs");
        let folder = LogFolder::create(&path, &[]).expect("a new folder");
        let files =
            ["nodes.conf", "aof/1.aof", "../../up", "/root"].map(|name| (name.to_owned(), vec![b'x']));
        let nodes =
            ["n1", "../n2", ".."].map(|name| NodeFiles::new(name.to_owned(), vec![b'l'], files.to_vec()));
        folder.write(&nodes).expect("all files are new");
        for file in ["n1.log", "n1/aof/1.aof", "n1/%2E%2E/%2E%2E/up", "..%2Fn2/root", "%2E%2E/nodes.conf"] {
            assert!(path.join(file).is_file(), "{file}");
        }
        for above in ["", "a", "a/b"] {
            assert_eq!(fs::read_dir(outer.join(above)).expect("a folder").count(), 1, "{above}");
        }
        assert!(folder.write(&nodes).is_err() && LogFolder::create(&path, &[]).is_err());
        fs::remove_dir_all(&outer).expect("the folder of this test");
    }
}
