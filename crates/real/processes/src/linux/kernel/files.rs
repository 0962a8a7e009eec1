//! Files and directories. Each call makes at most one request to the host's disk.

use std::collections::VecDeque;

use rcsim_process_api::{
    BinaryError, FileAnswer, FileError, FileId, FileRequest, OpenMode, Output, RequestId, Task,
};

use super::Kernel;
use super::call::{Call, CallResult, SECOND_NS, Stop, Stores, fail};
use super::descriptors::{Handle, Object, OpenFile};
use super::inodes::{Attributes, Inode};
use super::machine::USER_ID;
use super::pseudo_files::PseudoFile;
use super::scheduler::Answer;
use crate::linux::overlay::File;
use crate::linux::processor;

/// The disk keeps files in memory and has no holes, so a garbage offset or length would exhaust the machine's memory.
const FARTHEST_POSITION: u64 = 1 << 30;

/// The longest name of a file, in bytes.
const LONGEST_NAME: usize = 255;

const NOT_ON_DISK: Attributes =
    Attributes { device: 1, number: 1, links: 1, permissions: None, modified_ns: 0, accessed_ns: None };

#[derive(Clone)]
pub(super) struct DiskFile {
    pub(super) id: FileId,
    path: String,
    pub(super) inode: Inode,
    /// `None` at the end of the file, after a write with O_APPEND.
    pub(super) offset: Option<u64>,
    /// LOCK_SH or LOCK_EX.
    pub(super) lock: Option<i32>,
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
    pub(super) fn ask_disk(&mut self, request: FileRequest) -> CallResult<FileAnswer> {
        if let Some(disk) = self.own_disk() {
            return Ok(disk.answer(request)?);
        }
        if let Some(Answer::File(answer)) = self.threads.take_answer() {
            return Ok(answer?);
        }
        let task = self.threads.current().task();
        self.ask_host(|id| Output::File(id, task, request))
    }

    /// Makes a request whose answer nobody waits for.
    pub(super) fn tell_disk(&mut self, request: FileRequest) {
        match self.own_disk() {
            Some(disk) => drop(disk.answer(request)),
            None => self.outputs.push(Output::File(self.threads.new_request(), Task::Child, request)),
        }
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
    pub(super) fn path(&mut self, directory: i32, path: &[u8]) -> CallResult<String> {
        self.absolute_path(directory, path, true)
    }

    /// Like [`Kernel::path`], but a symbolic link at the end is not followed.
    pub(super) fn path_of_name(&mut self, directory: i32, path: &[u8]) -> CallResult<String> {
        self.absolute_path(directory, path, false)
    }

    fn absolute_path(&mut self, directory: i32, path: &[u8], follows_last: bool) -> CallResult<String> {
        if std::str::from_utf8(path).is_err() {
            self.note(rcsim_process_api::Note::IgnoredOption(
                "a byte of a file name that is not UTF-8".to_owned(),
            ));
        }
        let path = String::from_utf8_lossy(path);
        let base = match directory {
            _ if path.is_empty() => return fail(libc::ENOENT),
            _ if path.starts_with('/') => "",
            libc::AT_FDCWD => &self.process().directory,
            _ => &self.disk_file(self.handle(directory)?)?.path,
        };
        let path = format!("{base}/{path}");
        let path = match self.own_disk() {
            Some(disk) => disk.resolve(&path, follows_last).ok_or(Stop::Errno(libc::ELOOP))?,
            None => without_dots(&path),
        };
        Some(path)
            .filter(|path| path.len() < libc::PATH_MAX as usize)
            .filter(|path| path.split('/').all(|name| name.len() <= LONGEST_NAME))
            .ok_or(Stop::Errno(libc::ENAMETOOLONG))
    }

    pub(super) fn disk_file(&mut self, handle: Handle) -> CallResult<&mut DiskFile> {
        match &mut self.open_files[handle].object {
            Object::File(file) => Ok(file),
            _ => fail(libc::EINVAL),
        }
    }

    /// Opens the same file with an offset of its own, even if it was renamed or deleted.
    pub(super) fn reopen(&mut self, handle: Handle, flags: i32) -> CallResult {
        let old = self.disk_file(handle)?;
        let id = old.id;
        let inode = old.inode;
        let path = old.path.clone();
        if flags & libc::O_TRUNC != 0 {
            if self.ask_status(FileRequest::FileStatus { file: id })?.file_type == libc::S_IFDIR {
                return fail(libc::EISDIR);
            }
            self.ask_disk(FileRequest::Truncate { file: id, length: 0 })?;
            self.inodes.note_change(inode, self.clock.wall_ns);
        }
        self.disk().hold(id);
        self.open_object(
            Object::File(DiskFile { id, path, inode, offset: Some(0), lock: None, listing: None }),
            flags,
        )
    }

    pub(super) fn open(&mut self, directory: i32, path: &[u8], flags: i32, permissions: u32) -> CallResult {
        let needs_directory = path.ends_with(b"/");
        let path = self.path(directory, path)?;
        if !self.is_user_program() && (path.ends_with(".so") || path.contains(".so.")) {
            return Err(Stop::Refused(BinaryError::Unsupported(format!(
                "the server tried to load a library at run time ({path}); modules are not simulated, so run it without \
                 `loadmodule`"
            ))));
        }
        if self.is_pseudo_file(&path) {
            return self.open_object(self.open_pseudo_file(&path)?, flags);
        }
        let has = |flag: i32| flags & flag != 0;
        if !has(libc::O_EXCL) && self.is_socket_file(&path) {
            return fail(libc::ENXIO);
        }
        let mode = OpenMode {
            creates: has(libc::O_CREAT),
            is_exclusive: has(libc::O_EXCL),
            truncates: has(libc::O_TRUNC),
            writes: has(libc::O_ACCMODE),
            needs_directory: needs_directory || has(libc::O_DIRECTORY),
        };
        let FileAnswer::Opened(id) = self.ask_disk(FileRequest::Open { path: path.clone(), mode })? else {
            return fail(libc::EIO);
        };
        let permissions = mode.creates.then_some(permissions & !self.process().umask);
        let inode = self.inode_at(&path, permissions);
        if mode.truncates {
            self.inodes.note_change(inode, self.clock.wall_ns);
        }
        let file = DiskFile { id, path, inode, offset: Some(0), lock: None, listing: None };
        self.open_object(Object::File(file), flags)
    }

    fn is_socket_file(&mut self, path: &str) -> bool {
        self.own_disk().is_some_and(|disk| matches!(disk.get(path), Ok(File::Socket)))
    }

    /// The file of `pread` or `pwrite`.
    pub(super) fn positioned_file(
        &self,
        descriptor: i32,
        position: u64,
        is_allowed: fn(&OpenFile) -> bool,
    ) -> CallResult<Handle> {
        let handle = self.handle(descriptor)?;
        match &self.open_files[handle] {
            _ if (position as i64) < 0 => fail(libc::EINVAL),
            file @ OpenFile { object: Object::File(_), .. } if is_allowed(file) => Ok(handle),
            OpenFile { object: Object::File(_), .. } => fail(libc::EBADF),
            _ => fail(libc::ESPIPE),
        }
    }

    /// Reads at a position, or else at the file's offset.
    pub(super) fn read_file(
        &mut self,
        handle: Handle,
        address: u64,
        length: usize,
        position: Option<u64>,
    ) -> CallResult {
        let file = self.disk_file(handle)?;
        let Some(offset) = position.or(file.offset) else { return Ok(0) };
        let request = FileRequest::Read { file: file.id, offset, length: length as u64 };
        let FileAnswer::Bytes(bytes) = self.ask_disk(request)? else { return fail(libc::EIO) };
        self.stores.put(address, &bytes);
        self.advance(handle, bytes.len(), position)
    }

    /// Writes at a position, or else at the file's offset.
    pub(super) fn write_file(&mut self, handle: Handle, bytes: &[u8], position: Option<u64>) -> CallResult {
        position.map(check_position).transpose()?;
        let appends = self.open_files[handle].appends;
        let DiskFile { id: file, inode, offset, .. } = *self.disk_file(handle)?;
        if bytes.is_empty() {
            return Ok(0);
        }
        let offset = if appends { None } else { position.or(offset) };
        self.ask_disk(FileRequest::Write { file, offset, bytes: bytes.to_vec() })?;
        self.inodes.note_change(inode, self.clock.wall_ns);
        if appends && position.is_none() {
            self.disk_file(handle)?.offset = None;
        }
        self.advance(handle, bytes.len(), position)
    }

    pub(super) fn advance(&mut self, handle: Handle, length: usize, position: Option<u64>) -> CallResult {
        if let (None, Some(offset)) = (position, &mut self.disk_file(handle)?.offset) {
            *offset += length as u64;
        }
        Ok(length as i64)
    }

    pub(super) fn seek(&mut self, call: &Call<'_>) -> CallResult {
        let handle = self.handle(call.int(0))?;
        let current = match &self.open_files[handle].object {
            Object::File(file) => file.offset,
            Object::Pseudo(PseudoFile::Text { offset, .. }) => Some(*offset),
            Object::Pseudo(PseudoFile::Null) => return Ok(0),
            _ => return fail(libc::ESPIPE),
        };
        let base = match (call.int(2), current) {
            (libc::SEEK_SET, _) => 0,
            (libc::SEEK_CUR, Some(offset)) => offset,
            (libc::SEEK_CUR | libc::SEEK_END, _) => {
                let file = self.disk_file(handle)?.id;
                self.ask_status(FileRequest::FileStatus { file })?.length
            }
            _ => return fail(libc::EINVAL),
        };
        let target = base.checked_add_signed(call.arguments[1] as i64).ok_or(Stop::Errno(libc::EINVAL))?;
        check_position(target.saturating_sub(base))?;
        match &mut self.open_files[handle].object {
            Object::Pseudo(PseudoFile::Text { offset, .. }) => *offset = target,
            // `rewinddir` seeks to the start.
            Object::File(file) => (file.offset, file.listing) = (Some(target), None),
            _ => {}
        }
        Ok(target as i64)
    }

    pub(super) fn sync_file(&mut self, descriptor: i32) -> CallResult {
        let file = self.disk_file(self.handle(descriptor)?)?.id;
        self.ask_disk(FileRequest::Sync { file }).map(|_| 0)
    }

    pub(super) fn truncate_file(&mut self, descriptor: i32, length: u64) -> CallResult {
        let length = check_position(length)?;
        let handle = self.handle(descriptor)?;
        let DiskFile { id: file, inode, .. } = *self.disk_file(handle)?;
        if !self.open_files[handle].is_writable() {
            return fail(libc::EINVAL);
        }
        // The offset stays at the old end.
        if self.disk_file(handle)?.offset.is_none() {
            let end = self.ask_status(FileRequest::FileStatus { file })?.length;
            self.disk_file(handle)?.offset = Some(end);
        }
        self.ask_disk(FileRequest::Truncate { file, length })?;
        self.inodes.note_change(inode, self.clock.wall_ns);
        Ok(0)
    }

    pub(super) fn make_directory(&mut self, directory: i32, path: &[u8], permissions: u32) -> CallResult {
        let path = self.path_of_name(directory, path)?;
        self.ask_disk(FileRequest::MakeDirectory { path: path.clone() })?;
        self.inode_at(&path, Some(permissions & !self.process().umask));
        Ok(0)
    }

    /// `unlinkat`.
    pub(super) fn remove(&mut self, directory: i32, path: &[u8], flags: i32) -> CallResult {
        let path = self.path_of_name(directory, path)?;
        self.ask_disk(match flags {
            0 => FileRequest::Unlink { path: path.clone() },
            libc::AT_REMOVEDIR => FileRequest::RemoveDirectory { path: path.clone() },
            _ => return fail(libc::EINVAL),
        })?;
        self.inodes.unlink(&path);
        Ok(0)
    }

    pub(super) fn rename(&mut self, directories: [i32; 2], [from, to]: [&[u8]; 2]) -> CallResult {
        let from = self.path_of_name(directories[0], from)?;
        let to = self.path_of_name(directories[1], to)?;
        if to.strip_prefix(&from).is_some_and(|rest| rest.starts_with('/')) {
            return fail(libc::EINVAL);
        }
        self.ask_disk(FileRequest::Rename { from: from.clone(), to: to.clone() })?;
        self.inodes.rename(&from, &to);
        Ok(0)
    }

    /// `truncate`, which takes two requests: the host keeps the file open between them.
    pub(super) fn truncate_path(&mut self, path: &[u8], length: u64) -> CallResult {
        let path = self.path(libc::AT_FDCWD, path)?;
        let length = check_position(length)?;
        if let FileAnswer::Opened(file) =
            self.ask_disk(FileRequest::Open { path, mode: OpenMode { writes: true, ..OpenMode::default() } })?
        {
            let blocked = self.ask_disk(FileRequest::Truncate { file, length });
            self.tell_disk(FileRequest::Close { file });
            blocked?;
        }
        Ok(0)
    }

    pub(super) fn ask_status(&mut self, request: FileRequest) -> CallResult<Status> {
        let FileAnswer::Status { is_directory, length } = self.ask_disk(request)? else {
            return fail(libc::EIO);
        };
        Ok(Status { file_type: if is_directory { libc::S_IFDIR } else { libc::S_IFREG }, length })
    }

    pub(super) fn fstat(&mut self, descriptor: i32, address: u64) -> CallResult {
        let (status, attributes) = match &self.open_files[self.handle(descriptor)?].object {
            &Object::File(DiskFile { id: file, inode, .. }) => {
                (self.ask_status(FileRequest::FileStatus { file })?, self.inodes.attributes(inode))
            }
            object => (Status::empty(file_type(object)), NOT_ON_DISK),
        };
        store_status(status, attributes, address, &mut self.stores)
    }

    /// `stat`; with a null address, `access`.
    pub(super) fn stat(&mut self, directory: i32, path: &[u8], address: u64) -> CallResult {
        let needs_directory = path.ends_with(b"/");
        let path = self.path(directory, path)?;
        let (status, attributes) = if self.is_pseudo_file(&path) {
            (Status::empty(file_type(&self.open_pseudo_file(&path)?)), NOT_ON_DISK)
        } else {
            let status = self.ask_status(FileRequest::PathStatus { path: path.clone() })?;
            let status = if self.is_socket_file(&path) { Status::empty(libc::S_IFSOCK) } else { status };
            let inode = self.inode_at(&path, None);
            (status, self.inodes.attributes(inode))
        };
        if needs_directory && status.file_type != libc::S_IFDIR {
            return fail(libc::ENOTDIR);
        }
        store_status(status, attributes, address, &mut self.stores)
    }

    pub(super) fn change_directory(&mut self, path: &[u8]) -> CallResult {
        let path = self.path(libc::AT_FDCWD, path)?;
        if self.ask_status(FileRequest::PathStatus { path: path.clone() })?.file_type != libc::S_IFDIR {
            return fail(libc::ENOTDIR);
        }
        self.process_mut().directory = path;
        Ok(0)
    }

    pub(super) fn getcwd(&mut self, address: u64, capacity: u64) -> CallResult {
        let text = format!("{}\0", self.process().directory);
        if text.len() as u64 > capacity {
            return fail(libc::ERANGE);
        }
        self.stores.put(address, text.as_bytes());
        Ok(text.len() as i64)
    }

    pub(super) fn read_directory(&mut self, call: &Call<'_>) -> CallResult {
        let handle = self.handle(call.int(0))?;
        if let Object::File(DiskFile { path, listing: None, .. }) = &self.open_files[handle].object {
            let FileAnswer::Names(names) = self.ask_disk(FileRequest::List { path: path.clone() })? else {
                return fail(libc::EIO);
            };
            self.disk_file(handle)?.listing =
                Some([".", ".."].map(str::to_owned).into_iter().chain(names).collect());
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
fn check_position(position: u64) -> CallResult<u64> {
    match position {
        ..=FARTHEST_POSITION => Ok(position),
        _ if (position as i64) < 0 => fail(libc::EINVAL),
        _ => Err(Stop::Refused(BinaryError::Unsupported(format!(
            "the server passed the file offset or length {position}, but at most 1 GiB is simulated; use less data, or \
             look for a corrupt value in the server"
        )))),
    }
}

/// Removes `.` and `..` from an absolute path.
fn without_dots(path: &str) -> String {
    let mut parts = Vec::new();
    for part in path.split('/') {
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
        Object::Socket(_) | Object::Unix(_) => libc::S_IFSOCK,
        _ => libc::S_IFIFO,
    }
}

impl From<FileError> for Stop {
    fn from(error: FileError) -> Self {
        Self::Errno(match error {
            FileError::NotFound => libc::ENOENT,
            FileError::Exists => libc::EEXIST,
            FileError::IsDirectory => libc::EISDIR,
            FileError::NotDirectory => libc::ENOTDIR,
            FileError::NotEmpty => libc::ENOTEMPTY,
            FileError::NoSpace => libc::ENOSPC,
            FileError::ReadOnly => libc::EROFS,
            FileError::Io => libc::EIO,
        })
    }
}

/// The type and the length of a file, as `stat` reports them.
#[derive(Clone, Copy)]
pub(super) struct Status {
    /// One of the `S_IF…` constants.
    pub(super) file_type: u32,
    pub(super) length: u64,
}

impl Status {
    fn empty(file_type: u32) -> Status {
        Status { file_type, length: 0 }
    }
}

/// Writes a `stat`.
pub(super) fn store_status(
    status: Status,
    attributes: Attributes,
    address: u64,
    stores: &mut Stores,
) -> CallResult {
    const BLOCK_SIZE: u64 = 4096;
    let Status { file_type, length } = status;
    let Attributes { device, number, links, permissions, modified_ns, accessed_ns } = attributes;
    let owner = USER_ID as u64;
    let mode =
        u64::from(file_type | permissions.unwrap_or(if file_type == libc::S_IFDIR { 0o755 } else { 0o644 }));
    let time = |ns: i64| [ns.div_euclid(SECOND_NS as i64) as u64, ns.rem_euclid(SECOND_NS as i64) as u64];
    let mut words = [0; size_of::<libc::stat>() / 8];
    words[..2].copy_from_slice(&[device, number]);
    words[2..6].copy_from_slice(&processor::status_words(links, mode, owner));
    words[6..9].copy_from_slice(&[length, BLOCK_SIZE, length.div_ceil(512)]);
    words[9..15].copy_from_slice(
        [accessed_ns.unwrap_or(modified_ns), modified_ns, modified_ns].map(time).as_flattened(),
    );
    stores.put_words(address, words);
    Ok(0)
}

/// A `linux_dirent64` of unknown file type.
fn directory_entry(name: &str) -> Vec<u8> {
    const NAME_OFFSET: usize = 19;
    let inode = 1_u64;
    let length = (NAME_OFFSET + name.len() + 1).next_multiple_of(8);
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
