//! A disk for tests, which answers at once and never fails.

use std::collections::BTreeMap;

use rcsim_process_api::{DATA_DIRECTORY, FileAnswer, FileError, FileId, FileRequest};

pub(super) struct Disk {
    names: BTreeMap<String, FileId>,
    /// By file ID; `None` is a directory.
    contents: Vec<Option<Vec<u8>>>,
}

impl Disk {
    pub(super) fn new() -> Self {
        Self { names: [(DATA_DIRECTORY.to_owned(), FileId(0))].into(), contents: vec![None] }
    }

    pub(super) fn file(&self, path: &str) -> Option<&[u8]> {
        self.contents[self.names.get(path)?.0 as usize].as_deref()
    }

    pub(super) fn create(&mut self, path: String, content: Option<Vec<u8>>) -> FileId {
        let file = FileId(self.contents.len() as u32);
        self.contents.push(content);
        self.names.insert(path, file);
        file
    }

    fn find(&self, path: &str) -> Result<FileId, FileError> {
        self.names.get(path).copied().ok_or(FileError::NotFound)
    }

    fn bytes(&mut self, file: FileId) -> Result<&mut Vec<u8>, FileError> {
        self.contents[file.0 as usize].as_mut().ok_or(FileError::IsDirectory)
    }

    pub(super) fn answer(&mut self, request: FileRequest) -> Result<FileAnswer, FileError> {
        match request {
            FileRequest::Open { path, mode } => {
                let file = match self.find(&path) {
                    Err(_) if mode.creates => self.create(path, Some(Vec::new())),
                    found => found?,
                };
                if mode.truncates {
                    self.bytes(file)?.clear();
                }
                return Ok(FileAnswer::Opened(file));
            }
            FileRequest::Read { file, offset, length } => {
                let rest = self.bytes(file)?.get(offset as usize..).unwrap_or_default();
                return Ok(FileAnswer::Bytes(rest[..rest.len().min(length as usize)].to_vec()));
            }
            FileRequest::Write { file, offset, bytes } => {
                let content = self.bytes(file)?;
                let start = offset.map_or(content.len(), |offset| offset as usize);
                content.resize(content.len().max(start + bytes.len()), 0);
                content[start..][..bytes.len()].copy_from_slice(&bytes);
            }
            FileRequest::FileStatus { file } => {
                let length = self.bytes(file).map(|bytes| bytes.len() as u64);
                return Ok(FileAnswer::Status { is_directory: length.is_err(), length: length.unwrap_or(0) });
            }
            FileRequest::PathStatus { path } => {
                return self.answer(FileRequest::FileStatus { file: self.find(&path)? });
            }
            FileRequest::List { path } => {
                let names = self.names.keys().filter_map(|name| name.strip_prefix(&path)?.strip_prefix('/'));
                return Ok(FileAnswer::Names(names.map(str::to_owned).collect()));
            }
            FileRequest::Truncate { file, length } => self.bytes(file)?.resize(length as usize, 0),
            FileRequest::Rename { from, to } => {
                let file = self.names.remove(&from).ok_or(FileError::NotFound)?;
                self.names.insert(to, file);
            }
            FileRequest::Unlink { path } | FileRequest::RemoveDirectory { path } => {
                self.names.remove(&path).ok_or(FileError::NotFound)?;
            }
            FileRequest::MakeDirectory { path } if self.find(&path).is_ok() => return Err(FileError::Exists),
            FileRequest::MakeDirectory { path } => drop(self.create(path, None)),
            FileRequest::Sync { .. } | FileRequest::Close { .. } => {}
        }
        Ok(FileAnswer::Done)
    }
}
