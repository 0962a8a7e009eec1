//! The requests of a process to the disk of its host.

/// The working directory in which a process starts.
pub const DATA_DIRECTORY: &str = "/data";

/// Connects a request with its answer. The process chooses the number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestId(pub u32);

/// An open file or directory; the host chooses the number. It stays valid if the file is renamed or removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileId(pub u32);

/// The flags of `open(2)` that concern the disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OpenMode {
    /// O_CREAT.
    pub creates: bool,
    /// O_EXCL.
    pub is_exclusive: bool,
    /// O_TRUNC.
    pub truncates: bool,
    /// O_WRONLY or O_RDWR.
    pub writes: bool,
    /// O_DIRECTORY.
    pub needs_directory: bool,
}

/// An operation on the disk. Paths are absolute, and contain neither `.` nor `..`.
#[derive(Clone, Debug, PartialEq, Eq)]
// The variants and their fields are named after the system calls.
#[allow(missing_docs)]
pub enum FileRequest {
    /// Answered with [`FileAnswer::Opened`].
    Open {
        path: String,
        mode: OpenMode,
    },
    /// Answered with [`FileAnswer::Bytes`].
    Read {
        file: FileId,
        offset: u64,
        length: u64,
    },
    /// Writes all bytes or none; without an offset, at the end of the file.
    Write {
        file: FileId,
        offset: Option<u64>,
        bytes: Vec<u8>,
    },
    Truncate {
        file: FileId,
        length: u64,
    },
    /// `fsync(2)` or `fdatasync(2)`.
    Sync {
        file: FileId,
    },
    /// `fstat(2)`. Answered with [`FileAnswer::Status`].
    FileStatus {
        file: FileId,
    },
    /// `stat(2)`. Answered with [`FileAnswer::Status`].
    PathStatus {
        path: String,
    },
    /// The last descriptor of the file was closed.
    Close {
        file: FileId,
    },
    Rename {
        from: String,
        to: String,
    },
    Unlink {
        path: String,
    },
    MakeDirectory {
        path: String,
    },
    RemoveDirectory {
        path: String,
    },
    /// Answered with [`FileAnswer::Names`].
    List {
        path: String,
    },
}

/// The result of a [`FileRequest`] that succeeded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileAnswer {
    /// The request has no result.
    Done,
    /// The file is open.
    Opened(FileId),
    /// The bytes that were read; fewer than requested at the end of the file.
    Bytes(Vec<u8>),
    /// The kind and size of a file.
    Status {
        /// Whether the file is a directory.
        is_directory: bool,
        /// The size in bytes.
        length: u64,
    },
    /// The names in a directory, in ascending order.
    Names(Vec<String>),
}

/// The reason why a [`FileRequest`] failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileError {
    /// ENOENT.
    NotFound,
    /// EEXIST.
    Exists,
    /// EISDIR.
    IsDirectory,
    /// ENOTDIR.
    NotDirectory,
    /// ENOTEMPTY.
    NotEmpty,
    /// ENOSPC.
    NoSpace,
    /// EROFS.
    ReadOnly,
    /// EIO.
    Io,
}
