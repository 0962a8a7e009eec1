//! The files that a script sees: its own changes, kept in memory, on top of the machine's files.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use rcsim_protocol::Gather;

use crate::interpreter::{Flow, Interpreter, locked};
use crate::limits::{MOST_FILE_BYTES, Meter};
use crate::machine::Folder;

/// The bytes that an entry counts beside its path and its text.
const OVERHEAD: usize = 64;
/// The longest path that Linux takes.
const LONGEST_PATH: usize = 4_096;

#[derive(Clone)]
pub(crate) enum Entry {
    Text(String),
    /// A file whose content is unknown, such as the log of a server.
    Opaque,
    Folder,
}

/// The kind of thing at a path.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PathKind {
    File,
    Folder,
    Missing,
    /// The path is in a folder of the image whose content is unknown.
    Unknown,
}

/// The changes that scripts have made, by absolute paths.
#[derive(Default)]
pub(crate) struct Files {
    pub(crate) entries: BTreeMap<String, Entry>,
    /// Paths at and below which the machine's files are gone.
    removed: BTreeSet<String>,
    bytes: usize,
}

fn size(path: &str, entry: &Entry) -> usize {
    path.len() + OVERHEAD + if let Entry::Text(text) = entry { text.len() } else { 0 }
}

/// The folder and the name of an absolute path.
pub(crate) fn split_path(path: &str) -> (&str, &str) {
    let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
    (if folder.is_empty() { "/" } else { folder }, name)
}

pub(crate) fn join_path(folder: &str, name: &str) -> String {
    format!("{}/{name}", folder.trim_end_matches('/'))
}

impl Files {
    pub(crate) fn put(&mut self, path: &str, entry: Entry, meter: &Meter) -> Result<(), Flow> {
        self.bytes += size(path, &entry);
        self.bytes -= self.entries.insert(path.to_owned(), entry).map_or(0, |earlier| size(path, &earlier));
        meter.bound(self.bytes, MOST_FILE_BYTES, "all files")
    }

    /// Appends to a file. Text for a file that was removed while it was open is lost.
    pub(crate) fn append(&mut self, path: &str, more: &str, meter: &Meter) -> Result<(), Flow> {
        if let Some(Entry::Text(text)) = self.entries.get_mut(path) {
            text.push_str(more);
            self.bytes += more.len();
        }
        meter.bound(self.bytes, MOST_FILE_BYTES, "all files")
    }

    /// Removes a file, or a folder with its content.
    pub(crate) fn remove(&mut self, path: &str, meter: &Meter) -> Result<(), Flow> {
        let inside: Vec<String> = self.below(path).cloned().collect();
        for path in inside.iter().map(String::as_str).chain([path]) {
            self.bytes -= self.entries.remove(path).map_or(0, |entry| size(path, &entry));
        }
        if self.removed.insert(path.to_owned()) {
            self.bytes += path.len() + OVERHEAD;
        }
        meter.bound(self.bytes, MOST_FILE_BYTES, "all files")
    }

    pub(crate) fn is_removed(&self, path: &str) -> bool {
        let ends = path.match_indices('/').map(|(end, _)| end).chain([path.len()]);
        !self.removed.is_empty() && ends.into_iter().any(|end| self.removed.contains(&path[..end]))
    }

    fn below(&self, folder: &str) -> impl Iterator<Item = &String> {
        let prefix = join_path(folder, "");
        let after = self.entries.range::<str, _>((Bound::Excluded(prefix.as_str()), Bound::Unbounded));
        after.map(|(path, _)| path).take_while(move |path| path.starts_with(&prefix))
    }
}

impl Interpreter {
    /// The text of a file, written by a script or there from the start.
    pub fn file(&self, path: &str) -> Option<String> {
        let path = self.absolute(path);
        let files = locked(&self.shared.files);
        match files.entries.get(&path) {
            Some(Entry::Text(text)) => Some(text.clone()),
            Some(_) => None,
            None if files.is_removed(&path) => None,
            None => self.machine.read(&path),
        }
    }

    /// Those of the `known` paths that scripts have removed, and then the files that they have written, with their texts.
    pub fn changed_files(&self, known: &[String]) -> Vec<(String, Option<String>)> {
        let files = locked(&self.shared.files);
        let removed = known.iter().filter(|path| files.is_removed(path)).map(|path| (path.clone(), None));
        let written = files.entries.iter().filter_map(|(path, entry)| match entry {
            Entry::Text(text) => Some((path.clone(), Some(text.clone()))),
            Entry::Opaque | Entry::Folder => None,
        });
        removed.chain(written).collect()
    }

    pub(crate) fn absolute(&self, path: &str) -> String {
        absolute(&self.folder, path)
    }

    /// The machine's knowledge of a folder, unless a script has removed the folder.
    fn machine_folder(&self, path: &str) -> Folder {
        let is_removed = locked(&self.shared.files).is_removed(path);
        if is_removed { Folder::Missing } else { self.machine.folder(path) }
    }

    pub(crate) fn path_kind(&self, path: &str) -> PathKind {
        if path.is_empty() || path.len() > LONGEST_PATH {
            return PathKind::Missing;
        }
        let kind = self.absolute_kind(&self.absolute(path));
        if kind == PathKind::File && path.ends_with('/') { PathKind::Missing } else { kind }
    }

    fn absolute_kind(&self, path: &str) -> PathKind {
        {
            let files = locked(&self.shared.files);
            match files.entries.get(path) {
                Some(Entry::Folder) => return PathKind::Folder,
                Some(_) => return PathKind::File,
                None if path == "/" || files.below(path).next().is_some() => return PathKind::Folder,
                None if files.is_removed(path) => return PathKind::Missing,
                None => (),
            }
        }
        if path == self.folder || matches!(self.machine.folder(path), Folder::Listed(_) | Folder::Unlisted) {
            return PathKind::Folder;
        }
        let (folder, name) = split_path(path);
        match self.machine.folder(folder) {
            Folder::Listed(names) if names.iter().any(|listed| listed == name) => PathKind::File,
            _ if self.machine.read(path).is_some() => PathKind::File,
            Folder::Unlisted => PathKind::Unknown,
            _ => PathKind::Missing,
        }
    }

    /// The kind of thing at a path; a refusal if it is unknown.
    pub(crate) fn known_kind(&self, path: &str) -> Result<PathKind, Flow> {
        match self.path_kind(path) {
            PathKind::Unknown => Err(self.refuse(format_args!("the image's file {}", self.absolute(path)))),
            kind => Ok(kind),
        }
    }

    /// Whether files can be made in a folder. Every folder counts on a machine without a file system.
    pub(crate) fn is_usable_folder(&self, path: &str) -> bool {
        match self.path_kind(path) {
            PathKind::Folder => true,
            PathKind::File => false,
            _ if self.absolute(path).len() > LONGEST_PATH => false,
            _ => self.machine_folder(&self.absolute(path)) == Folder::Unknown,
        }
    }

    /// Whether a file can be written at a path.
    pub(crate) fn is_writable(&self, path: &str) -> bool {
        let is_named = !path.is_empty() && !path.ends_with('/') && path.len() <= LONGEST_PATH;
        is_named
            && self.path_kind(path) != PathKind::Folder
            && self.is_usable_folder(split_path(&self.absolute(path)).0)
    }

    /// The text of a file; `None` if it is missing or a folder, and a refusal if its content is unknown.
    pub(crate) fn read_file(&self, path: &str) -> Result<Option<String>, Flow> {
        let piped = path.strip_prefix("/dev/fd/").and_then(|number| number.parse::<usize>().ok());
        if let Some(text) = piped.and_then(|number| self.pipes.get(number.checked_sub(63)?)) {
            return self.meter().spend(text.len()).map(|()| Some(text.to_string()));
        }
        let text = match path {
            "/dev/null" => String::new(),
            "/dev/stdin" => self.take_input(),
            _ if ["/dev/", "/proc/", "/sys/"].iter().any(|folder| path.starts_with(folder)) => {
                self.file(path).ok_or_else(|| self.refuse(format_args!("the file {path}")))?
            }
            _ if self.known_kind(path)? != PathKind::File => return Ok(None),
            _ => self.file(path).ok_or_else(|| self.refuse(format_args!("the content of {path}")))?,
        };
        self.meter().spend(text.len())?;
        Ok(Some(text))
    }

    pub(crate) fn put_file(&self, path: &str, entry: Entry) -> Result<(), Flow> {
        locked(&self.shared.files).put(&self.absolute(path), entry, self.meter())
    }

    /// The sorted names in a folder.
    pub(crate) fn list_folder(&self, path: &str) -> Result<Vec<String>, Flow> {
        let path = self.absolute(path);
        let listed = match self.machine_folder(&path) {
            Folder::Unlisted => {
                return Err(self.refuse(format_args!("the content of the image's folder {path}")));
            }
            Folder::Listed(names) => names,
            Folder::Missing | Folder::Unknown => Vec::new(),
        };
        let files = locked(&self.shared.files);
        let mut names: BTreeSet<String> =
            listed.into_iter().filter(|name| !files.is_removed(&join_path(&path, name))).gather();
        self.meter().spend(names.len() * OVERHEAD)?;
        let start = join_path(&path, "").len();
        for inside in files.below(&path) {
            self.meter().spend(inside.len())?;
            names.extend(inside[start..].split('/').next().map(str::to_owned));
        }
        Ok(names.into_iter().collect())
    }
}

/// The absolute path, without `.` and `..`, of a path that is named in this folder.
pub fn absolute(folder: &str, path: &str) -> String {
    let before = if path.starts_with('/') { "" } else { folder };
    let mut parts = Vec::new();
    for part in before.split('/').chain(path.split('/')) {
        match part {
            "" | "." => (),
            ".." => _ = parts.pop(),
            part => parts.push(part),
        }
    }
    format!("/{}", parts.join("/"))
}
