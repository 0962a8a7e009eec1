//! The disk of a user's program: the machine's files, under a layer in memory that takes all changes.
//!
//! Except in [`Overlay::resolve`], paths are absolute, and only their last name can be a link.

mod contents;
mod written;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rcsim_process_api::{FileAnswer, FileError, FileId, FileRequest, FilesRead, OpenMode};

use super::machine_files::{Content, Entry, MachineFiles, Status};
use contents::{Window, Windows};

const ROOT: FileId = FileId(0);
/// Linux follows this many links in one path.
const MOST_LINKS: u32 = 40;

type Answer<T> = Result<T, FileError>;

#[derive(Clone)]
pub(super) struct Overlay {
    machine: Arc<MachineFiles>,
    /// By file ID.
    nodes: Vec<Node>,
    /// The IDs of deleted files, which new ones get.
    unused: Vec<FileId>,
    /// The sum of [`Node::own_bytes`].
    used_bytes: u64,
    windows: Windows,
    files_read: FilesRead,
}

/// A file, which is freed when it has no name and is not open.
#[derive(Clone)]
struct Node {
    file: File,
    names: u32,
    openings: u32,
    /// Whether a program has created or changed it.
    is_changed: bool,
    /// The place of its bytes, once it has a shared mapping.
    window: Option<Window>,
}

impl Node {
    fn new(file: File) -> Self {
        Self { file, names: 0, openings: 0, is_changed: false, window: None }
    }
}

#[derive(Clone)]
pub(super) enum File {
    Directory(Directory),
    Link(String),
    /// An unchanged file of the machine, with its content once that was read.
    Real {
        path: String,
        status: Status,
        content: Option<Arc<Content>>,
    },
    /// Copies of the disk share the bytes until one changes them.
    Written(Arc<Vec<u8>>),
    /// The name of a Unix socket.
    Socket,
}

#[derive(Clone, Default)]
pub(super) struct Directory {
    /// The machine's directory that shows through, with a slash at its end.
    real_path: Option<String>,
    /// The names that were looked up or changed; `None` for one that does not exist.
    names: BTreeMap<String, Option<FileId>>,
}

impl File {
    pub(super) fn with_text(text: &str) -> Self {
        Self::Written(Arc::new(text.into()))
    }

    pub(super) fn empty_directory() -> Self {
        Self::Directory(Directory::default())
    }

    fn real_directory(path: &str) -> Self {
        Self::Directory(Directory { real_path: Some(format!("{path}/")), names: BTreeMap::new() })
    }
}

impl Overlay {
    pub(super) fn new(machine: Arc<MachineFiles>) -> Self {
        Self {
            machine,
            nodes: vec![Node { names: 1, ..Node::new(File::real_directory("")) }],
            unused: Vec::new(),
            used_bytes: 0,
            windows: Windows::default(),
            files_read: FilesRead::default(),
        }
    }

    pub(super) fn machine(&self) -> &MachineFiles {
        &self.machine
    }

    pub(super) fn files_read(&self) -> FilesRead {
        self.files_read
    }

    /// Removes `.`, `..` and links from an absolute path, which need not exist; `None` if the links form a loop.
    pub(super) fn resolve(&mut self, path: &str, follows_last: bool) -> Option<String> {
        let mut done = Vec::<(String, Answer<FileId>)>::new();
        let mut links = 0;
        let mut rest: Vec<String> = path.rsplit('/').map(str::to_owned).collect();
        while let Some(name) = rest.pop() {
            if name == ".." {
                done.pop();
            } else if !name.is_empty() && name != "." {
                let file = done
                    .last()
                    .map_or(Ok(ROOT), |last| last.1)
                    .and_then(|parent| self.look_up(parent, &name));
                match file.map(|file| self.file(file)) {
                    Ok(File::Link(_)) if links == MOST_LINKS => return None,
                    Ok(File::Link(target)) if follows_last || !rest.is_empty() => {
                        links += 1;
                        rest.extend(target.rsplit('/').map(str::to_owned));
                        if target.starts_with('/') {
                            done.clear();
                        }
                    }
                    _ => done.push((name, file)),
                }
            }
        }
        Some(format!("/{}", Vec::from_iter(done.into_iter().map(|(name, _)| name)).join("/")))
    }

    pub(super) fn get(&mut self, path: &str) -> Answer<&File> {
        let file = self.find(path)?;
        Ok(self.file(file))
    }

    /// Creates a file, in place of any other.
    pub(super) fn put(&mut self, path: &str, file: File) -> Answer<FileId> {
        let file = self.add(file);
        self.set_name(path, Some(file)).map(|()| file).inspect_err(|_| self.free_if_unused(file))
    }

    pub(super) fn create(&mut self, path: &str, file: File) -> Answer<FileId> {
        if self.find(path).is_ok() { Err(FileError::Exists) } else { self.put(path, file) }
    }

    /// Gives a file a second name.
    pub(super) fn link(&mut self, from: &str, to: &str) -> Answer<()> {
        match self.find(from)? {
            _ if self.find(to).is_ok() => Err(FileError::Exists),
            file if self.is_directory(file) => Err(FileError::IsDirectory),
            file => self.set_name(to, Some(file)),
        }
    }

    pub(super) fn answer(&mut self, request: FileRequest) -> Answer<FileAnswer> {
        match request {
            FileRequest::Open { path, mode } => return self.open(&path, mode).map(FileAnswer::Opened),
            FileRequest::Read { file, offset, length } => {
                return self.read(file, offset, length).map(FileAnswer::Bytes);
            }
            FileRequest::FileStatus { file } => return Ok(self.status(file)),
            FileRequest::PathStatus { path } => return self.find(&path).map(|file| self.status(file)),
            FileRequest::List { path } => return self.list(&path).map(FileAnswer::Names),
            FileRequest::Write { file, offset, bytes } => self.write(file, offset, &bytes)?,
            FileRequest::Truncate { file, length } => self.resize(file, length)?,
            FileRequest::Rename { from, to } => self.rename(&from, &to)?,
            FileRequest::Unlink { path } => self.remove(&path, false)?,
            FileRequest::RemoveDirectory { path } => self.remove(&path, true)?,
            FileRequest::MakeDirectory { path } => _ = self.create(&path, File::empty_directory())?,
            FileRequest::Close { file } => {
                self.node(file).openings -= 1;
                self.free_if_unused(file);
            }
            FileRequest::Sync { .. } => {}
        }
        Ok(FileAnswer::Done)
    }

    fn open(&mut self, path: &str, mode: OpenMode) -> Answer<FileId> {
        let file = match self.find(path) {
            Err(FileError::NotFound) if mode.creates && mode.needs_directory => {
                return Err(FileError::IsDirectory);
            }
            Err(FileError::NotFound) if mode.creates => {
                let file = self.put(path, File::with_text(""))?;
                self.node(file).is_changed = true;
                file
            }
            Ok(_) if mode.creates && mode.is_exclusive => return Err(FileError::Exists),
            found => found?,
        };
        match self.is_directory(file) {
            true if mode.writes || mode.creates || mode.truncates => return Err(FileError::IsDirectory),
            false if mode.needs_directory => return Err(FileError::NotDirectory),
            false if mode.truncates => self.resize(file, 0)?,
            _ => {}
        }
        self.node(file).openings += 1;
        Ok(file)
    }

    fn status(&mut self, file: FileId) -> FileAnswer {
        let length = self.node(file).length();
        FileAnswer::Status { is_directory: self.is_directory(file), length }
    }

    fn list(&mut self, path: &str) -> Answer<Vec<String>> {
        let machine = Arc::clone(&self.machine);
        let file = self.find(path)?;
        let Directory { real_path, names } = self.directory(file)?;
        let mut all = BTreeSet::new();
        all.extend(real_path.iter().flat_map(|path| machine.names(path)).chain(names.keys().cloned()));
        Ok(all.into_iter().filter(|name| names.get(name) != Some(&None)).collect())
    }

    fn rename(&mut self, from: &str, to: &str) -> Answer<()> {
        let file = self.find(from)?;
        match self.find(to) {
            Ok(replaced) if replaced == file => return Ok(()),
            Ok(_) => self.remove(to, self.is_directory(file))?,
            Err(_) => {}
        }
        self.set_name(to, Some(file))?;
        self.set_name(from, None)
    }

    fn remove(&mut self, path: &str, expects_directory: bool) -> Answer<()> {
        match self.find(path)? {
            _ if expects_directory && !self.list(path)?.is_empty() => Err(FileError::NotEmpty),
            file if !expects_directory && self.is_directory(file) => Err(FileError::IsDirectory),
            _ => self.set_name(path, None),
        }
    }

    fn find(&mut self, path: &str) -> Answer<FileId> {
        path.split('/')
            .filter(|name| !name.is_empty())
            .try_fold(ROOT, |parent, name| self.look_up(parent, name))
    }

    fn look_up(&mut self, parent: FileId, name: &str) -> Answer<FileId> {
        let directory = self.directory(parent)?;
        if let Some(known) = directory.names.get(name) {
            return known.ok_or(FileError::NotFound);
        }
        let path = format!("{}{name}", directory.real_path.as_ref().ok_or(FileError::NotFound)?);
        let file = self.add(match self.machine.entry(&path).ok_or(FileError::NotFound)? {
            Entry::Directory => File::real_directory(&path),
            Entry::Link(target) => File::Link(target),
            Entry::File(status) => File::Real { path, status, content: None },
        });
        self.directory(parent)?.names.insert(name.to_owned(), Some(file));
        self.node(file).names = 1;
        Ok(file)
    }

    fn set_name(&mut self, path: &str, file: Option<FileId>) -> Answer<()> {
        let (parent, name) = path.rsplit_once('/').unwrap_or_default();
        let parent = self.find(parent)?;
        let Directory { real_path, names } = self.directory(parent)?;
        let old = if file.is_none() && real_path.is_none() {
            names.remove(name)
        } else {
            names.insert(name.to_owned(), file)
        };
        file.into_iter().for_each(|file| self.node(file).names += 1);
        old.into_iter().flatten().for_each(|old| self.drop_name(old));
        Ok(())
    }

    fn drop_name(&mut self, file: FileId) {
        self.node(file).names -= 1;
        self.free_if_unused(file);
    }

    fn free_if_unused(&mut self, file: FileId) {
        let node @ Node { names: 0, openings: 0, .. } = self.node(file) else { return };
        let node = std::mem::replace(node, Node::new(File::empty_directory()));
        self.unused.push(file);
        self.used_bytes -= node.own_bytes();
        node.window.into_iter().for_each(|window| self.windows.abandon(window));
        if let File::Directory(directory) = node.file {
            directory.names.into_values().flatten().for_each(|inner| self.drop_name(inner));
        }
    }

    fn add(&mut self, file: File) -> FileId {
        let node = Node::new(file);
        self.used_bytes += node.own_bytes();
        let Some(id) = self.unused.pop() else {
            self.nodes.push(node);
            return FileId(self.nodes.len() as u32 - 1);
        };
        *self.node(id) = node;
        id
    }

    /// Counts one more opening of a file that is open.
    pub(super) fn hold(&mut self, file: FileId) {
        self.node(file).openings += 1;
    }

    fn node(&mut self, file: FileId) -> &mut Node {
        &mut self.nodes[file.0 as usize]
    }

    fn file(&mut self, file: FileId) -> &mut File {
        &mut self.node(file).file
    }

    fn is_directory(&self, file: FileId) -> bool {
        matches!(self.nodes[file.0 as usize].file, File::Directory(_))
    }

    fn directory(&mut self, file: FileId) -> Answer<&mut Directory> {
        if let File::Directory(directory) = self.file(file) {
            Ok(directory)
        } else {
            Err(FileError::NotDirectory)
        }
    }
}
