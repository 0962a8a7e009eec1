//! The file system of a binary: paths, directories and open files, on top of the flat names of the host's disks.
//!
//! A file in the data directory has the same name on the disk as the model's file, so a host can restart as the model or
//! as a binary. The disk knows no directories: a directory exists if it contains a file, or if this process created or emptied it.

use std::borrow::Cow;
use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_devices::{self as devices, Disk, FsyncAnswer};
use rcsim_engine::Nanos;
use rcsim_process_api::{DATA_DIRECTORY, FileAnswer, FileError, FileId, FileRequest, OpenMode};
use rcsim_protocol::Gather;

use super::quirks::Quirk;
use crate::host::Machine;
use crate::servers::CONFIG_FILE;

/// The open files of one process, and its empty directories.
#[derive(Clone, Debug, Default)]
pub(super) struct Files {
    open: LiteMap<FileId, OpenFile>,
    opened_count: u32,
    /// The paths of the directories that exist even without a file.
    directories: BTreeSet<String>,
    /// The contents of the files that were removed or replaced while they were open, each under its first opening.
    unlinked: LiteMap<FileId, Vec<u8>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum OpenFile {
    /// A file, with its current path.
    Linked(String),
    /// A file without a name, with its key in [`Files::unlinked`].
    Unlinked(FileId),
    /// A directory, with its path.
    Directory(String),
}

/// The answer to a request, and the time at which the disk has completed the request.
type Completion = Result<(FileAnswer, Nanos), FileError>;

/// A way in which a disk renames a file.
type Rename = fn(&mut Disk, Nanos, &str, &str) -> Result<Nanos, devices::FileError>;

impl Files {
    /// Executes any request but [`FileRequest::Sync`].
    pub(super) fn execute(&mut self, request: &FileRequest, machine: &mut Machine, now: Nanos) -> Completion {
        let done_at = |at| (FileAnswer::Done, at);
        let answer = match request {
            FileRequest::Open { path, mode } => return self.open(path, *mode, machine, now),
            FileRequest::Write { file, offset, bytes } => {
                return self.write(*file, *offset, bytes, machine, now).map(done_at);
            }
            FileRequest::Truncate { file, length } => {
                return self.truncate(*file, *length as usize, machine, now).map(done_at);
            }
            FileRequest::Rename { from, to } => {
                return self.rename(from, to, Disk::rename, machine, now).map(done_at);
            }
            FileRequest::Unlink { path } => return self.unlink(path, machine, now).map(done_at),
            FileRequest::Read { file, offset, length } => {
                let rest = self.content(*file, machine)?.get(*offset as usize..).unwrap_or_default();
                FileAnswer::Bytes(rest[..rest.len().min(*length as usize)].to_vec())
            }
            FileRequest::FileStatus { file } => status(self.content(*file, machine))?,
            FileRequest::PathStatus { path } => status(self.content_at(path, machine))?,
            FileRequest::Close { file } => {
                if let Some(OpenFile::Unlinked(key)) = self.open.remove(file)
                    && !self.open.values().any(|other| *other == OpenFile::Unlinked(key))
                {
                    self.unlinked.remove(&key);
                }
                FileAnswer::Done
            }
            FileRequest::MakeDirectory { path } => self.make_directory(path, machine)?,
            FileRequest::RemoveDirectory { path } => self.remove_directory(path, machine)?,
            FileRequest::List { path } => FileAnswer::Names(self.list(path, machine)?),
            FileRequest::Sync { .. } => unreachable!("an fsync begins with `start_fsync`"),
        };
        Ok((answer, now))
    }

    /// Begins an fsync. Returns the file's name on the disk too; `None` for a directory or a removed file.
    pub(super) fn start_fsync(
        &self,
        file: FileId,
        machine: &mut Machine,
        now: Nanos,
    ) -> (FsyncAnswer, Option<String>) {
        if let Some(OpenFile::Linked(path)) = self.open.get(&file)
            && let name = name_on_disk(path, machine)
            && let Ok(answer) = machine.disk.fsync(now, &name)
        {
            return (answer, Some(name.into_owned()));
        }
        (machine.disk.fsync_directory(now), None)
    }

    /// Whether a request writes to the data disk, so that disk faults and disk traps apply to it.
    pub(super) fn writes_to_data_disk(&self, request: &FileRequest, machine: &Machine) -> bool {
        match request {
            FileRequest::Open { path, mode } => {
                !is_config_path(path) && (mode.truncates || (mode.creates && read(path, machine).is_none()))
            }
            FileRequest::Write { file, .. }
            | FileRequest::Truncate { file, .. }
            | FileRequest::Sync { file } => match self.open.get(file) {
                Some(OpenFile::Linked(path) | OpenFile::Directory(path)) => !is_config_path(path),
                Some(OpenFile::Unlinked(_)) | None => false,
            },
            FileRequest::Rename { from: path, .. } | FileRequest::Unlink { path } => !is_config_path(path),
            _ => false,
        }
    }

    /// The path of an open file; `None` for a directory or a removed file.
    pub(super) fn path(&self, file: FileId) -> Option<&str> {
        match self.open.get(&file)? {
            OpenFile::Linked(path) => Some(path.as_str()),
            OpenFile::Unlinked(_) | OpenFile::Directory(_) => None,
        }
    }

    /// Whether an open file has a name on the data disk, and contents that no fsync has covered.
    pub(super) fn is_dirty(&self, file: FileId, machine: &Machine) -> bool {
        self.path(file).is_some_and(|path| machine.disk.is_dirty(&name_on_disk(path, machine)))
    }

    /// The whole content of an open file.
    pub(super) fn content<'a>(&'a self, file: FileId, machine: &'a Machine) -> Result<&'a [u8], FileError> {
        match self.open.get(&file).ok_or(FileError::Io)? {
            OpenFile::Linked(path) => read(path, machine).ok_or(FileError::Io),
            OpenFile::Unlinked(key) => self.unlinked.get(key).map(Vec::as_slice).ok_or(FileError::Io),
            OpenFile::Directory(_) => Err(FileError::IsDirectory),
        }
    }

    // ---- files ------------------------------------------------------------------------------------------------

    fn content_at<'a>(&self, path: &str, machine: &'a Machine) -> Result<&'a [u8], FileError> {
        read(path, machine).ok_or_else(|| match self.check_directory(path, machine) {
            Ok(()) => FileError::IsDirectory,
            Err(error) => error,
        })
    }

    fn open(&mut self, path: &str, mode: OpenMode, machine: &mut Machine, now: Nanos) -> Completion {
        let must_create = match self.content_at(path, machine) {
            Ok(_) if mode.creates && mode.is_exclusive => return Err(FileError::Exists),
            Ok(_) if mode.needs_directory => return Err(FileError::NotDirectory),
            Ok(_) => mode.truncates,
            Err(FileError::IsDirectory) if mode.creates && mode.is_exclusive => {
                return Err(FileError::Exists);
            }
            Err(FileError::IsDirectory) if !mode.creates && !mode.truncates && !mode.writes => {
                return Ok((self.add_open_file(OpenFile::Directory(path.to_owned())), now));
            }
            Err(FileError::NotFound) if mode.creates && self.is_directory(parent_of(path), machine) => true,
            Err(error) => return Err(error),
        };
        let name = name_on_disk(path, machine);
        let at = if must_create { writable_disk(path, machine)?.create(now, &name) } else { now };
        Ok((self.add_open_file(OpenFile::Linked(path.to_owned())), at))
    }

    fn add_open_file(&mut self, file: OpenFile) -> FileAnswer {
        self.opened_count += 1;
        self.open.insert(FileId(self.opened_count), file);
        FileAnswer::Opened(FileId(self.opened_count))
    }

    fn write(
        &mut self,
        file: FileId,
        offset: Option<u64>,
        bytes: &[u8],
        machine: &mut Machine,
        now: Nanos,
    ) -> Result<Nanos, FileError> {
        let start = offset.map_or(self.content(file, machine)?.len(), |offset| offset as usize);
        match self.open.get_mut(&file) {
            Some(OpenFile::Linked(path)) => {
                let name = name_on_disk(path, machine);
                writable_disk(path, machine)?.write_at(now, &name, start, bytes).map_err(errno)
            }
            Some(OpenFile::Unlinked(key)) => {
                let content = self.unlinked.get_mut(key).ok_or(FileError::Io)?;
                content.resize(content.len().max(start + bytes.len()), 0);
                content[start..start + bytes.len()].copy_from_slice(bytes);
                Ok(now)
            }
            Some(OpenFile::Directory(_)) | None => Err(FileError::Io),
        }
    }

    fn truncate(
        &mut self,
        file: FileId,
        length: usize,
        machine: &mut Machine,
        now: Nanos,
    ) -> Result<Nanos, FileError> {
        match self.open.get_mut(&file).ok_or(FileError::Io)? {
            OpenFile::Linked(path) => {
                let name = name_on_disk(path, machine);
                writable_disk(path, machine)?.truncate(now, &name, length).map_err(errno)
            }
            OpenFile::Unlinked(key) => {
                self.unlinked.get_mut(key).ok_or(FileError::Io)?.resize(length, 0);
                Ok(now)
            }
            OpenFile::Directory(_) => Err(FileError::IsDirectory),
        }
    }

    pub(super) fn rename(
        &mut self,
        from: &str,
        to: &str,
        rename: Rename,
        machine: &mut Machine,
        now: Nanos,
    ) -> Result<Nanos, FileError> {
        self.check_directory(parent_of(to), machine)?;
        if is_config_path(from) != is_config_path(to) {
            return Err(FileError::NotFound);
        }
        match (self.content_at(from, machine).err(), self.content_at(to, machine).err()) {
            (None | Some(FileError::IsDirectory), _) if from == to => return Ok(now),
            (None, None | Some(FileError::NotFound)) => {}
            (Some(FileError::IsDirectory), None) => return Err(FileError::NotDirectory),
            (Some(FileError::IsDirectory), _) => return self.rename_directory(from, to, machine, now),
            (Some(error), _) | (None, Some(error)) => return Err(error),
        }
        writable_disk(to, machine)?;
        self.give_up_name(to, machine);
        self.directories.insert(parent_of(from).to_owned());
        for (_, file) in self.open.iter_mut() {
            if matches!(file, OpenFile::Linked(path) if path == from) {
                *file = OpenFile::Linked(to.to_owned());
            }
        }
        let [old, new] = [from, to].map(|path| name_on_disk(path, machine));
        rename(writable_disk(to, machine)?, now, &old, &new).map_err(errno)
    }

    fn unlink(&mut self, path: &str, machine: &mut Machine, now: Nanos) -> Result<Nanos, FileError> {
        self.content_at(path, machine)?;
        writable_disk(path, machine)?;
        self.give_up_name(path, machine);
        self.directories.insert(parent_of(path).to_owned());
        let name = name_on_disk(path, machine);
        writable_disk(path, machine)?.unlink(now, &name).map_err(errno)
    }

    /// Gives the open files of a path a shared copy of the content, because the path is about to lose its file.
    fn give_up_name(&mut self, path: &str, machine: &Machine) {
        let mut first = None;
        for (id, file) in self.open.iter_mut() {
            if matches!(file, OpenFile::Linked(other) if other == path) {
                *file = OpenFile::Unlinked(*first.get_or_insert(*id));
            }
        }
        if let Some(key) = first {
            self.unlinked.insert(key, read(path, machine).unwrap_or_default().to_vec());
        }
    }

    // ---- directories ------------------------------------------------------------------------------------------

    fn is_directory(&self, path: &str, machine: &Machine) -> bool {
        ["/", DATA_DIRECTORY, parent_of(CONFIG_FILE)].contains(&path)
            || self.directories.contains(path)
            || !self.names_in(path, machine).is_empty()
    }

    /// Fails as Linux does if a path leads to no directory.
    fn check_directory(&self, path: &str, machine: &Machine) -> Result<(), FileError> {
        if self.is_directory(path, machine) {
            Ok(())
        } else if read(path, machine).is_some() {
            Err(FileError::NotDirectory)
        } else {
            self.check_directory(parent_of(path), machine).and(Err(FileError::NotFound))
        }
    }

    /// The disk has only files, so they move one by one, and a power loss can come between two of them.
    fn rename_directory(
        &mut self,
        from: &str,
        to: &str,
        machine: &mut Machine,
        now: Nanos,
    ) -> Result<Nanos, FileError> {
        if !self.names_in(to, machine).is_empty() {
            return Err(FileError::NotEmpty);
        }
        let names = self.names_in(from, machine);
        let mut done = now;
        self.directories.insert(to.to_owned());
        for name in names {
            done =
                self.rename(&format!("{from}/{name}"), &format!("{to}/{name}"), Disk::rename, machine, now)?;
        }
        self.remove_directory(from, machine).map(|_| done)
    }

    fn names_in(&self, directory: &str, machine: &Machine) -> BTreeSet<String> {
        let in_data = |name: &str| match name.starts_with('/') {
            true => name.to_owned(),
            false => format!("{DATA_DIRECTORY}/{}", within_data_directory(name)),
        };
        let prefix = format!("{}/", directory.trim_end_matches('/'));
        let paths = disk_of(directory, machine).names().map(in_data).chain(self.directories.iter().cloned());
        let names = paths.filter_map(|path| Some(path.strip_prefix(&prefix)?.split('/').next()?.to_owned()));
        names.filter(|name| !name.is_empty()).gather()
    }

    fn list(&self, path: &str, machine: &Machine) -> Result<Vec<String>, FileError> {
        self.check_directory(path, machine)?;
        Ok(self.names_in(path, machine).into_iter().collect())
    }

    fn make_directory(&mut self, path: &str, machine: &Machine) -> Result<FileAnswer, FileError> {
        self.check_directory(parent_of(path), machine)?;
        if self.content_at(path, machine) != Err(FileError::NotFound) {
            return Err(FileError::Exists);
        }
        self.directories.insert(path.to_owned());
        Ok(FileAnswer::Done)
    }

    fn remove_directory(&mut self, path: &str, machine: &Machine) -> Result<FileAnswer, FileError> {
        if !self.list(path, machine)?.is_empty() {
            return Err(FileError::NotEmpty);
        }
        self.directories.remove(path);
        self.directories.insert(parent_of(path).to_owned());
        Ok(FileAnswer::Done)
    }
}

/// The quirk that matters to a request, if it puts a file that was not synced in the place of another one.
pub(super) fn quirk_of_rename(request: &FileRequest, machine: &Machine) -> Option<Quirk> {
    let FileRequest::Rename { from, to } = request else { return None };
    let is_nodes_conf = name_on_disk(to, machine) == machine.settings.cluster_config_file;
    let quirk = if is_nodes_conf { Quirk::UnsyncedNodesConf } else { Quirk::UnsyncedRenames };
    (machine.disk.is_dirty(&name_on_disk(from, machine)) && read(to, machine).is_some()).then_some(quirk)
}

fn status(content: Result<&[u8], FileError>) -> Result<FileAnswer, FileError> {
    match content {
        Ok(content) => Ok(FileAnswer::Status { is_directory: false, length: content.len() as u64 }),
        Err(FileError::IsDirectory) => Ok(FileAnswer::Status { is_directory: true, length: 0 }),
        Err(error) => Err(error),
    }
}

/// The name of a file on its disk: relative for a file in the data directory, otherwise the whole path.
/// The model and the checks find nodes.conf under the name in the settings, however that spells its path.
fn name_on_disk<'a>(path: &'a str, machine: &Machine) -> Cow<'a, str> {
    let name = within_data_directory(path);
    let nodes_conf = &machine.settings.cluster_config_file;
    if name != nodes_conf && name == within_data_directory(nodes_conf) {
        Cow::Owned(nodes_conf.clone())
    } else {
        Cow::Borrowed(name)
    }
}

fn within_data_directory(path: &str) -> &str {
    [DATA_DIRECTORY, "."]
        .iter()
        .find_map(|folder| path.strip_prefix(folder)?.strip_prefix('/'))
        .unwrap_or(path)
}

fn parent_of(path: &str) -> &str {
    path.rsplit_once('/').map(|(parent, _)| parent).filter(|parent| !parent.is_empty()).unwrap_or("/")
}

fn is_config_path(path: &str) -> bool {
    path.strip_prefix(parent_of(CONFIG_FILE)).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

fn read<'a>(path: &str, machine: &'a Machine) -> Option<&'a [u8]> {
    disk_of(path, machine).read(&name_on_disk(path, machine))
}

fn disk_of<'a>(path: &str, machine: &'a Machine) -> &'a Disk {
    match &machine.config_volume {
        Some(volume) if is_config_path(path) => volume.disk(),
        _ => &machine.disk,
    }
}

fn writable_disk<'a>(path: &str, machine: &'a mut Machine) -> Result<&'a mut Disk, FileError> {
    match is_config_path(path) {
        true => machine.config_volume.as_mut().and_then(|it| it.disk_mut()).ok_or(FileError::ReadOnly),
        false => Ok(&mut machine.disk),
    }
}

fn errno(error: devices::FileError) -> FileError {
    match error {
        devices::FileError::NoSpace => FileError::NoSpace,
        devices::FileError::NoSuchFile(_) => FileError::NotFound,
    }
}
