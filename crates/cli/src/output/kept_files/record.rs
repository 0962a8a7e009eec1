//! The checksums of the files that `--keep-files` has saved in a folder. A program may write anything, so only this
//! record tells an earlier output from a file of the user.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use rcsim_protocol::key_hash::digest;
use serde_json::json;

use crate::exit::CommandError;
use crate::output::destination::{Destination, OutputKind, cannot_write};

const FILE: &str = ".rcsim-kept-files.json";

pub(super) struct Record {
    folder: PathBuf,
    /// By the path below the folder.
    checksums: BTreeMap<String, String>,
}

impl Record {
    pub(super) fn read(folder: &Path) -> Result<Record, CommandError> {
        let path = folder.join(FILE);
        let checksums = match fs::read(&path) {
            Ok(bytes) => serde_json::from_slice(&bytes).map_err(|_| {
                CommandError::Message(format!(
                    "{} is damaged; remove it, or name another folder",
                    path.display()
                ))
            })?,
            Err(error) if error.kind() == ErrorKind::NotFound => BTreeMap::new(),
            Err(error) => return Err(cannot_write(folder, &error)),
        };
        Ok(Record { folder: folder.to_owned(), checksums })
    }

    /// The wanted path if these contents would destroy nothing there, or else the first such path beside it.
    pub(super) fn free_path(&self, wanted: &Path, contents: &[u8]) -> PathBuf {
        let beside = (1..).map(|number: u32| {
            let mut name = wanted.as_os_str().to_owned();
            name.push(format!(".rcsim-{number}"));
            PathBuf::from(name)
        });
        let is_free = |path: &PathBuf| match fs::read(path) {
            Ok(old) => old == contents || self.checksums.get(&self.name_of(path)) == Some(&checksum(&old)),
            // Writing reports the cause if the folder cannot be used.
            Err(_) => path.symlink_metadata().is_err(),
        };
        std::iter::once(wanted.to_owned())
            .chain(beside)
            .find(is_free)
            .expect("there is always another number")
    }

    pub(super) fn add(&mut self, path: &Path, contents: &[u8]) {
        self.checksums.insert(self.name_of(path), checksum(contents));
    }

    pub(super) fn write(&self) -> Result<(), CommandError> {
        if self.checksums.is_empty() {
            return Ok(());
        }
        let text = format!("{:#}\n", json!(self.checksums));
        Destination::open(&self.folder.join(FILE), OutputKind::Kept)?.write_protected(text.as_bytes())
    }

    fn name_of(&self, path: &Path) -> String {
        path.strip_prefix(&self.folder).unwrap_or(path).to_string_lossy().into_owned()
    }
}

fn checksum(contents: &[u8]) -> String {
    format!("{:016x}", digest(contents))
}
