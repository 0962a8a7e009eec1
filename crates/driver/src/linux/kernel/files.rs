//! Files and directories. Each call makes at most one request to the host's disk.

use std::collections::VecDeque;

use rcsim_binary::{
    BinaryError, FileAnswer, FileError, FileId, FileRequest, OpenMode, Output, RequestId, Task,
};

use super::Kernel;
use super::call::{Call, Outcome, Stop, Stores, fail};
use super::descriptors::{Handle, Object};
use super::pseudo_files::{self, PseudoFile};
use super::scheduler::Answer;

/// The disk keeps files in memory and has no holes, so a garbage offset or length would exhaust the machine's memory.
const FARTHEST_POSITION: u64 = 1 << 30;

pub(super) struct DiskFile {
    id: FileId,
    path: String,
    offset: u64,
    appends: bool,
    /// The names in a directory that the process has yet to read.
    listing: Option<VecDeque<String>>,
}

impl DiskFile {
    pub(super) fn close_request(&self) -> FileRequest {
        FileRequest::Close { file: self.id }
    }
}

impl Kernel {
    /// Blocks until the disk has answered, and returns the answer when the call is executed again.
    pub(super) fn ask_disk(&mut self, request: FileRequest) -> Outcome<FileAnswer> {
        if let Some(Answer::File(answer)) = self.threads.take_answer() {
            return answer.map_err(|error| Stop::Errno(errno_of(error)));
        }
        let task = self.threads.current().task();
        self.ask_host(|id| Output::File(id, task, request))
    }

    /// Makes a request whose answer nobody waits for.
    pub(super) fn tell_disk(&mut self, request: FileRequest) {
        self.outputs.push(Output::File(self.threads.new_request(), Task::Child, request));
    }

    pub(super) fn deliver_file_answer(&mut self, request: RequestId, answer: Result<FileAnswer, FileError>) {
        // A child that was killed while it opened a file will never close it.
        if let Some(Answer::File(Ok(FileAnswer::Opened(file)))) =
            self.threads.deliver(request, Answer::File(answer))
        {
            self.tell_disk(FileRequest::Close { file });
        }
    }

    /// The absolute form of a path that is relative to a directory descriptor or to AT_FDCWD.
    pub(super) fn path(&mut self, directory: i32, path: &[u8]) -> Outcome<String> {
        let path = String::from_utf8_lossy(path);
        let base = match directory {
            _ if path.is_empty() => return fail(libc::ENOENT),
            _ if path.starts_with('/') => "",
            libc::AT_FDCWD => &self.process().directory,
            _ => &self.disk_file(self.handle(directory)?)?.path,
        };
        Some(join(base, &path))
            .filter(|path| path.len() < libc::PATH_MAX as usize)
            .ok_or(Stop::Errno(libc::ENAMETOOLONG))
    }

    fn disk_file(&mut self, handle: Handle) -> Outcome<&mut DiskFile> {
        match &mut self.open_files[handle].object {
            Object::File(file) => Ok(file),
            _ => fail(libc::EINVAL),
        }
    }

    pub(super) fn open(&mut self, directory: i32, path: &[u8], flags: i32) -> Outcome {
        let path = self.path(directory, path)?;
        if path.ends_with(".so") || path.contains(".so.") {
            return Err(Stop::Refused(BinaryError::Unsupported(format!(
                "the server tried to load a library at run time ({path}); modules are not simulated, so run it without \
                 `loadmodule`"
            ))));
        }
        if pseudo_files::owns(&path) {
            return self.open_object(self.open_pseudo_file(&path)?, flags);
        }
        let has = |flag: i32| flags & flag != 0;
        let mode = OpenMode {
            creates: has(libc::O_CREAT),
            is_exclusive: has(libc::O_EXCL),
            truncates: has(libc::O_TRUNC),
        };
        let FileAnswer::Opened(id) = self.ask_disk(FileRequest::Open { path: path.clone(), mode })? else {
            return fail(libc::EIO);
        };
        let file = DiskFile { id, path, offset: 0, appends: has(libc::O_APPEND), listing: None };
        self.open_object(Object::File(file), flags)
    }

    /// Reads at a position, or else at the file's offset.
    pub(super) fn read_file(
        &mut self,
        handle: Handle,
        address: u64,
        length: usize,
        position: Option<u64>,
    ) -> Outcome {
        let file = self.disk_file(handle)?;
        let request = FileRequest::Read {
            file: file.id,
            offset: position.unwrap_or(file.offset),
            length: length as u64,
        };
        let FileAnswer::Bytes(bytes) = self.ask_disk(request)? else { return fail(libc::EIO) };
        self.stores.put(address, &bytes);
        self.advance(handle, bytes.len(), position)
    }

    /// Writes at a position, or else at the file's offset.
    pub(super) fn write_file(&mut self, handle: Handle, bytes: &[u8], position: Option<u64>) -> Outcome {
        position.map(check_position).transpose()?;
        let file = self.disk_file(handle)?;
        let offset = (!file.appends).then_some(position.unwrap_or(file.offset));
        let request = FileRequest::Write { file: file.id, offset, bytes: bytes.to_vec() };
        self.ask_disk(request)?;
        self.advance(handle, bytes.len(), position)
    }

    fn advance(&mut self, handle: Handle, length: usize, position: Option<u64>) -> Outcome {
        if position.is_none() {
            self.disk_file(handle)?.offset += length as u64;
        }
        Ok(length as i64)
    }

    pub(super) fn seek(&mut self, call: &Call<'_>) -> Outcome {
        let handle = self.handle(call.int(0))?;
        let base = match call.int(2) {
            libc::SEEK_SET => 0,
            libc::SEEK_CUR => *self.offset_mut(handle)?,
            libc::SEEK_END => {
                let file = self.disk_file(handle)?.id;
                self.ask_status(FileRequest::FileStatus { file })?.1
            }
            _ => return fail(libc::EINVAL),
        };
        let offset = base.checked_add_signed(call.arguments[1] as i64).ok_or(Stop::Errno(libc::EINVAL))?;
        check_position(offset.saturating_sub(base))?;
        *self.offset_mut(handle)? = offset;
        Ok(offset as i64)
    }

    fn offset_mut(&mut self, handle: Handle) -> Outcome<&mut u64> {
        match &mut self.open_files[handle].object {
            Object::File(DiskFile { offset, .. }) | Object::Pseudo(PseudoFile::Text { offset, .. }) => {
                Ok(offset)
            }
            _ => fail(libc::ESPIPE),
        }
    }

    /// A request about an open file that has no result.
    pub(super) fn change_file(
        &mut self,
        descriptor: i32,
        request: impl FnOnce(FileId) -> FileRequest,
    ) -> Outcome {
        let file = self.disk_file(self.handle(descriptor)?)?.id;
        self.ask_disk(request(file)).map(|_| 0)
    }

    /// A request about a path that has no result.
    pub(super) fn change_path(
        &mut self,
        directory: i32,
        path: &[u8],
        request: impl FnOnce(String) -> FileRequest,
    ) -> Outcome {
        let path = self.path(directory, path)?;
        self.ask_disk(request(path)).map(|_| 0)
    }

    pub(super) fn rename(&mut self, directories: [i32; 2], [from, to]: [&[u8]; 2]) -> Outcome {
        let to = self.path(directories[1], to)?;
        self.change_path(directories[0], from, |from| FileRequest::Rename { from, to })
    }

    /// `truncate`, which takes two requests: the host keeps the file open between them.
    pub(super) fn truncate_path(&mut self, path: &[u8], length: u64) -> Outcome {
        let (path, length) = (self.path(libc::AT_FDCWD, path)?, check_position(length)?);
        if let FileAnswer::Opened(file) =
            self.ask_disk(FileRequest::Open { path, mode: OpenMode::default() })?
        {
            let blocked = self.ask_disk(FileRequest::Truncate { file, length });
            self.tell_disk(FileRequest::Close { file });
            blocked?;
        }
        Ok(0)
    }

    /// The file type and the length.
    fn ask_status(&mut self, request: FileRequest) -> Outcome<(u32, u64)> {
        let FileAnswer::Status { is_directory, length } = self.ask_disk(request)? else {
            return fail(libc::EIO);
        };
        Ok((if is_directory { libc::S_IFDIR } else { libc::S_IFREG }, length))
    }

    pub(super) fn fstat(&mut self, descriptor: i32, address: u64) -> Outcome {
        let status = match &self.open_files[self.handle(descriptor)?].object {
            Object::File(file) => self.ask_status(FileRequest::FileStatus { file: file.id })?,
            object => (file_type(object), 0),
        };
        store_status(status, address, &mut self.stores)
    }

    /// `stat`; with a null address, `access`.
    pub(super) fn stat(&mut self, directory: i32, path: &[u8], address: u64) -> Outcome {
        let path = self.path(directory, path)?;
        let status = if pseudo_files::owns(&path) {
            (file_type(&self.open_pseudo_file(&path)?), 0)
        } else {
            self.ask_status(FileRequest::PathStatus { path })?
        };
        store_status(status, address, &mut self.stores)
    }

    pub(super) fn change_directory(&mut self, path: &[u8]) -> Outcome {
        let path = self.path(libc::AT_FDCWD, path)?;
        if self.ask_status(FileRequest::PathStatus { path: path.clone() })?.0 != libc::S_IFDIR {
            return fail(libc::ENOTDIR);
        }
        self.process_mut().directory = path;
        Ok(0)
    }

    pub(super) fn getcwd(&mut self, address: u64, capacity: u64) -> Outcome {
        let text = format!("{}\0", self.process().directory);
        if text.len() as u64 > capacity {
            return fail(libc::ERANGE);
        }
        self.stores.put(address, text.as_bytes());
        Ok(text.len() as i64)
    }

    pub(super) fn read_directory(&mut self, call: &Call<'_>) -> Outcome {
        let handle = self.handle(call.int(0))?;
        if let Object::File(DiskFile { path, listing: None, .. }) = &self.open_files[handle].object {
            let FileAnswer::Names(names) = self.ask_disk(FileRequest::List { path: path.clone() })? else {
                return fail(libc::EIO);
            };
            self.disk_file(handle)?.listing = Some(names.into());
        }
        let (Object::File(DiskFile { listing: Some(names), .. })
        | Object::Pseudo(PseudoFile::Directory(names))) = &mut self.open_files[handle].object
        else {
            return fail(libc::ENOTDIR);
        };
        let mut entries = Vec::new();
        while let Some(entry) = names.front().map(|name| directory_entry(name))
            && entries.len() + entry.len() <= call.int(2) as usize
        {
            entries.extend(entry);
            names.pop_front();
        }
        self.stores.put(call.arguments[1], &entries);
        Ok(entries.len() as i64)
    }
}

/// Refuses an offset or a length that the server has passed, if it is too large.
pub(super) fn check_position(position: u64) -> Outcome<u64> {
    match position {
        ..=FARTHEST_POSITION => Ok(position),
        _ if (position as i64) < 0 => fail(libc::EINVAL),
        _ => Err(Stop::Refused(BinaryError::Unsupported(format!(
            "the server passed the file offset or length {position}, but at most 1 GiB is simulated; use less data, or \
             look for a corrupt value in the server"
        )))),
    }
}

/// Appends a path to an absolute one, and removes `.` and `..`.
fn join(base: &str, path: &str) -> String {
    let mut parts = Vec::new();
    for part in base.split('/').chain(path.split('/')) {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            name => parts.push(name),
        }
    }
    format!("/{}", parts.join("/"))
}

/// The type of a file that is not on the disk.
fn file_type(object: &Object) -> u32 {
    match object {
        Object::Pseudo(file) => file.file_type(),
        Object::Socket(_) => libc::S_IFSOCK,
        _ => libc::S_IFIFO,
    }
}

fn errno_of(error: FileError) -> i32 {
    match error {
        FileError::NotFound => libc::ENOENT,
        FileError::Exists => libc::EEXIST,
        FileError::IsDirectory => libc::EISDIR,
        FileError::NotEmpty => libc::ENOTEMPTY,
        FileError::NoSpace => libc::ENOSPC,
        FileError::ReadOnly => libc::EROFS,
        FileError::Io => libc::EIO,
    }
}

/// Writes a `stat` whose owner and times are 0.
fn store_status((file_type, length): (u32, u64), address: u64, stores: &mut Stores) -> Outcome {
    const BLOCK_SIZE: u64 = 4096;
    let (device, inode, links) = (1, 1, 1);
    let mode = u64::from(file_type | if file_type == libc::S_IFDIR { 0o755 } else { 0o644 });
    let mut words = [0; size_of::<libc::stat>() / 8];
    words[..9].copy_from_slice(&[device, inode, links, mode, 0, 0, length, BLOCK_SIZE, length.div_ceil(512)]);
    stores.put_words(address, words);
    Ok(0)
}

/// A `linux_dirent64` of unknown file type.
fn directory_entry(name: &str) -> Vec<u8> {
    const NAME_OFFSET: usize = 19;
    let (inode, length) = (1_u64, (NAME_OFFSET + name.len() + 1).next_multiple_of(8));
    let mut entry = [
        &inode.to_ne_bytes()[..],
        &[0; 8],
        &(length as u16).to_ne_bytes(),
        &[libc::DT_UNKNOWN],
        name.as_bytes(),
    ]
    .concat();
    entry.resize(length, 0);
    entry
}
