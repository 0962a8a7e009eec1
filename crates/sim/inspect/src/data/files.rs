//! Turns the file requests of a server and their answers into facts about its data files.

use litemap::LiteMap;
use rcsim_process_api::{FileAnswer, FileError, FileId, FileRequest, RequestId, Task};
use rcsim_protocol::Settings;

/// The role of a file, according to its path and the settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FileKind {
    /// The RDB file.
    Snapshot,
    /// The base of the append-only file.
    AofBase,
    /// An incremental append-only file, or the single file of Redis 6.
    AofIncrement,
    AofManifest,
    Other,
}

impl FileKind {
    pub(super) fn of(path: &str, settings: &Settings) -> FileKind {
        let name = path.rsplit('/').next().unwrap_or(path);
        match name.strip_prefix(&*settings.appendfilename) {
            _ if name == settings.dbfilename => FileKind::Snapshot,
            Some(".manifest") => FileKind::AofManifest,
            Some(suffix) if suffix.contains(".base.") => FileKind::AofBase,
            Some(suffix) if suffix.is_empty() || suffix.contains(".incr.") => FileKind::AofIncrement,
            _ => FileKind::Other,
        }
    }
}

/// The result of a file request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum FileFact {
    /// The server has asked for the size of a file.
    Measured {
        path: String,
        size: u64,
    },
    /// The server has read at least one byte.
    Read {
        path: String,
    },
    Truncated {
        path: String,
        size: u64,
    },
    /// A file has this name now. `size` is the number of bytes that the process wrote to it.
    Renamed {
        path: String,
        size: u64,
        by: Task,
    },
    Removed {
        path: String,
    },
    Failed,
}

impl FileFact {
    /// Whether a new file has taken the name of the RDB file.
    pub(super) fn replaces_snapshot(&self, settings: &Settings) -> bool {
        matches!(self, FileFact::Renamed { path, .. } if FileKind::of(path, settings) == FileKind::Snapshot)
    }
}

/// A request whose answer is missing.
#[derive(Clone, Debug)]
enum Request {
    Open(String),
    Measure(String),
    Read(String),
    Truncate(String, u64),
    Unlink(String),
    Rename { from: String, to: String, by: Task },
}

#[derive(Clone, Debug, Default)]
pub(super) struct Files {
    requests: LiteMap<RequestId, Request>,
    /// The path of each open file, with the number of bytes written to it.
    open: LiteMap<FileId, (String, u64)>,
    /// The number of bytes that were written to closed files.
    sizes: LiteMap<String, u64>,
    /// The unanswered requests to open or to sync a file or a folder.
    opens_and_syncs: LiteMap<RequestId, Task>,
}

impl Files {
    /// Whether a task waits for either step of a folder's fsync, or for the same steps on a file.
    pub(super) fn may_sync_folder(&self, task: Task) -> bool {
        self.opens_and_syncs.values().any(|it| *it == task)
    }

    pub(super) fn request(&mut self, id: RequestId, task: Task, request: &FileRequest) {
        if matches!(request, FileRequest::Open { .. } | FileRequest::Sync { .. }) {
            self.opens_and_syncs.insert(id, task);
        }
        let path = |file: &FileId| self.open.get(file).map(|(path, _)| path.clone());
        let request = match request {
            FileRequest::Open { path, .. } => Some(Request::Open(path.clone())),
            FileRequest::PathStatus { path } => Some(Request::Measure(path.clone())),
            FileRequest::FileStatus { file } => path(file).map(Request::Measure),
            FileRequest::Read { file, .. } => path(file).map(Request::Read),
            FileRequest::Truncate { file, length } => path(file).map(|path| Request::Truncate(path, *length)),
            FileRequest::Rename { from, to } => {
                Some(Request::Rename { from: from.clone(), to: to.clone(), by: task })
            }
            FileRequest::Write { file, bytes, .. } => {
                self.open.entry(*file).and_modify(|(_, written)| *written += bytes.len() as u64);
                None
            }
            FileRequest::Close { file } => {
                let written = self.open.remove(file).filter(|(_, written)| *written > 0);
                written.and_then(|(path, size)| self.sizes.insert(path, size));
                None
            }
            FileRequest::Unlink { path } => {
                self.sizes.remove(path);
                Some(Request::Unlink(path.clone()))
            }
            FileRequest::Sync { .. }
            | FileRequest::MakeDirectory { .. }
            | FileRequest::RemoveDirectory { .. }
            | FileRequest::List { .. } => None,
        };
        request.and_then(|request| self.requests.insert(id, request));
    }

    pub(super) fn answer(
        &mut self,
        id: RequestId,
        answer: &Result<FileAnswer, FileError>,
    ) -> Option<FileFact> {
        self.opens_and_syncs.remove(&id);
        let request = self.requests.remove(&id);
        let answer = match answer {
            Ok(answer) => answer,
            // A server tries a deletion only once, and it makes no difference to it that the file was gone.
            Err(FileError::NotFound) if matches!(request, Some(Request::Unlink(_))) => &FileAnswer::Done,
            Err(FileError::NotFound | FileError::Exists) => return None,
            Err(_) => return Some(FileFact::Failed),
        };
        match (request?, answer) {
            (Request::Open(path), FileAnswer::Opened(file)) => {
                self.open.insert(*file, (path, 0));
                None
            }
            (Request::Measure(path), FileAnswer::Status { length, .. }) => {
                Some(FileFact::Measured { path, size: *length })
            }
            (Request::Read(path), FileAnswer::Bytes(bytes)) if !bytes.is_empty() => {
                Some(FileFact::Read { path })
            }
            (Request::Truncate(path, size), _) => Some(FileFact::Truncated { path, size }),
            (Request::Unlink(path), _) => Some(FileFact::Removed { path }),
            (Request::Rename { from, to, by }, _) => {
                let still_open =
                    || self.open.values().find(|(path, _)| *path == from).map(|(_, written)| *written);
                let size = self.sizes.remove(&from).or_else(still_open).unwrap_or(0);
                self.sizes.insert(to.clone(), size);
                Some(FileFact::Renamed { path: to, size, by })
            }
            _ => None,
        }
    }
}
