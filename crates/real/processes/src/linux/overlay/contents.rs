//! The bytes of a program's files, and the limit on their sum.
//!
//! A file with a shared mapping moves to a *window* of the memory that all processes of the program share. There, reads,
//! writes and mappings meet the same pages, as in the page cache of Linux.

use std::collections::BTreeSet;
use std::sync::Arc;

use rcsim_process_api::{FileError, FileId, FilesRead};

use super::{Answer, File, Node, Overlay};
use crate::linux::system::MappedMemory;

/// The most bytes in all written and mapped files, and in one file that is read. Files have no holes.
const CAPACITY: u64 = 1 << 30;
/// Asking Linux which deleted files are still mapped is slow, so it waits for this many bytes of them.
const ABANDONED_BYTES: u64 = 8 << 20;
const PAGE: u64 = 4096;

#[derive(Clone, Copy)]
pub(super) struct Window {
    number: u32,
    length: u64,
}

#[derive(Clone, Default)]
pub(super) struct Windows {
    /// `None` in a copy of a disk.
    memory: Option<MappedMemory>,
    /// The windows of deleted files, which may still be mapped.
    abandoned: Vec<u32>,
    newly_abandoned_bytes: u64,
}

impl Windows {
    pub(super) fn abandon(&mut self, window: Window) {
        self.abandoned.push(window.number);
        self.newly_abandoned_bytes += window.length.next_multiple_of(PAGE);
    }

    fn memory(&self) -> &MappedMemory {
        self.memory.as_ref().expect("a running program has shared memory")
    }

    fn read(&self, window: Window, offset: u64, length: u64) -> Answer<Vec<u8>> {
        let mut bytes = Vec::new();
        grow(&mut bytes, length.min(window.length.saturating_sub(offset)) as usize)?;
        self.memory().read(window.number, offset, &mut bytes).or(Err(FileError::Io))?;
        Ok(bytes)
    }
}

impl Node {
    pub(super) fn length(&self) -> u64 {
        match (self.window, &self.file) {
            (Some(window), _) => window.length,
            (_, File::Directory(_) | File::Socket) => 0,
            (_, File::Link(target)) => target.len() as u64,
            (_, File::Real { status, .. }) => status.length,
            (_, File::Written(bytes)) => bytes.len() as u64,
        }
    }

    /// The bytes that count against the disk's capacity.
    pub(super) fn own_bytes(&self) -> u64 {
        if self.window.is_some() || matches!(self.file, File::Written(_)) { self.length() } else { 0 }
    }
}

impl Overlay {
    pub(in crate::linux) fn map_files_in(&mut self, memory: MappedMemory) {
        self.windows.memory = Some(memory);
    }

    pub(in crate::linux) fn used_bytes(&self) -> u64 {
        self.used_bytes
    }

    /// Prepares a shared mapping, and returns the number of the file's window.
    pub(in crate::linux) fn map(&mut self, file: FileId, writes: bool) -> Answer<u32> {
        if let Some(window) = self.node(file).window {
            self.node(file).is_changed |= writes;
            return Ok(window.number);
        }
        let length = self.bytes(file)?.len() as u64;
        let used_bytes = self.used_bytes_with(file, length)?;
        let number = self.windows.memory().add_window().or(Err(FileError::NoSpace))?;
        let node = &mut self.nodes[file.0 as usize];
        self.windows.memory().write(number, 0, node.file.loaded_bytes()).or(Err(FileError::NoSpace))?;
        if let File::Written(bytes) = &mut node.file {
            *bytes = Arc::default();
        }
        node.is_changed |= writes;
        (node.window, self.used_bytes) = (Some(Window { number, length }), used_bytes);
        Ok(number)
    }

    pub(in crate::linux) fn has_windows_to_free(&self) -> bool {
        self.windows.newly_abandoned_bytes >= ABANDONED_BYTES
    }

    pub(in crate::linux) fn free_windows_except(&mut self, mapped: &BTreeSet<u32>) {
        self.windows.newly_abandoned_bytes = 0;
        for number in std::mem::take(&mut self.windows.abandoned) {
            if mapped.contains(&number) || self.windows.memory().clear_from(number, 0).is_err() {
                self.windows.abandoned.push(number);
            }
        }
    }

    /// The disk as the next program finds it: nothing is open or mapped, and nothing was read.
    pub(in crate::linux) fn copy(&self) -> Answer<Overlay> {
        let mut copy = Overlay {
            machine: Arc::clone(&self.machine),
            nodes: self.nodes.clone(),
            unused: self.unused.clone(),
            used_bytes: self.used_bytes,
            windows: Windows::default(),
            files_read: FilesRead::default(),
        };
        for file in (0..self.nodes.len() as u32).map(FileId) {
            if std::mem::take(&mut copy.node(file).openings) > 0 {
                copy.free_if_unused(file);
            }
            let node = copy.node(file);
            if let Some(window) = node.window.take()
                && (node.is_changed || matches!(node.file, File::Written(_)))
            {
                node.file = File::Written(Arc::new(self.windows.read(window, 0, window.length)?));
            }
        }
        (copy.used_bytes, copy.windows) = (copy.nodes.iter().map(Node::own_bytes).sum(), Windows::default());
        Ok(copy)
    }

    pub(super) fn read(&mut self, file: FileId, offset: u64, length: u64) -> Answer<Vec<u8>> {
        if let Some(window) = self.node(file).window {
            return self.windows.read(window, offset, length);
        }
        let rest = self.bytes(file)?.get(offset as usize..).unwrap_or_default();
        Ok(rest[..rest.len().min(length as usize)].to_vec())
    }

    pub(super) fn write(&mut self, file: FileId, offset: Option<u64>, bytes: &[u8]) -> Answer<()> {
        let length = self.node(file).length();
        let start = offset.unwrap_or(length);
        self.resize(file, length.max(start + bytes.len() as u64))?;
        match self.node(file).window {
            Some(window) => {
                self.windows.memory().write(window.number, start, bytes).or(Err(FileError::NoSpace))?
            }
            None => self.bytes_mut(file)?[start as usize..][..bytes.len()].copy_from_slice(bytes),
        }
        Ok(())
    }

    pub(super) fn resize(&mut self, file: FileId, length: u64) -> Answer<()> {
        let used_bytes = self.used_bytes_with(file, length)?;
        match self.node(file).window {
            Some(window) if window.length == length => {}
            Some(window) => {
                self.windows
                    .memory()
                    .clear_from(window.number, length.min(window.length))
                    .or(Err(FileError::Io))?;
                self.node(file).window = Some(Window { length, ..window });
            }
            // The old bytes of a real file are then no input.
            None if length == 0 => *self.file(file) = File::with_text(""),
            None => match self.bytes_mut(file)? {
                bytes if bytes.len() as u64 > length => {
                    bytes.truncate(length as usize);
                    bytes.shrink_to_fit();
                }
                bytes => grow(bytes, length as usize)?,
            },
        }
        (self.node(file).is_changed, self.used_bytes) = (true, used_bytes);
        Ok(())
    }

    /// The bytes in use once a file has this length.
    fn used_bytes_with(&mut self, file: FileId, length: u64) -> Answer<u64> {
        let others = self.used_bytes - self.node(file).own_bytes();
        Some(others + length).filter(|&sum| sum <= CAPACITY).ok_or(FileError::NoSpace)
    }

    /// The content of a file without a window.
    fn bytes(&mut self, file: FileId) -> Answer<&[u8]> {
        match &mut self.nodes[file.0 as usize].file {
            File::Real { status, .. } if status.length > CAPACITY => return Err(FileError::NoSpace),
            File::Real { path, content: content @ None, .. } => {
                let digest = content.insert(self.machine.content(path).ok_or(FileError::Io)?).digest;
                self.files_read.count += 1;
                self.files_read.digest = self.files_read.digest.wrapping_add(digest);
            }
            File::Real { .. } | File::Written(_) => {}
            File::Directory(_) | File::Link(_) | File::Socket => return Err(FileError::IsDirectory),
        }
        Ok(self.file(file).loaded_bytes())
    }

    fn bytes_mut(&mut self, file: FileId) -> Answer<&mut Vec<u8>> {
        if !matches!(self.file(file), File::Written(bytes) if Arc::strong_count(bytes) == 1) {
            let old = self.bytes(file)?;
            let mut own = Vec::new();
            own.try_reserve_exact(old.len()).or(Err(FileError::NoSpace))?;
            own.extend_from_slice(old);
            self.used_bytes = self.used_bytes_with(file, own.len() as u64)?;
            *self.file(file) = File::Written(Arc::new(own));
        }
        if let File::Written(bytes) = self.file(file) {
            Ok(Arc::make_mut(bytes))
        } else {
            Err(FileError::IsDirectory)
        }
    }
}

impl File {
    fn loaded_bytes(&self) -> &[u8] {
        match self {
            File::Written(bytes) => bytes,
            File::Real { content: Some(content), .. } => &content.bytes,
            _ => &[],
        }
    }
}

/// Appends zeros. `Vec` by itself would double its room, and abort if the machine refuses that.
fn grow(bytes: &mut Vec<u8>, length: usize) -> Answer<()> {
    if length > bytes.capacity() {
        bytes.try_reserve_exact((length - bytes.len()).max(bytes.len() / 4)).or(Err(FileError::NoSpace))?;
    }
    while bytes.len() < length {
        bytes.extend_from_slice(&[0; PAGE as usize][..(length - bytes.len()).min(PAGE as usize)]);
    }
    Ok(())
}
