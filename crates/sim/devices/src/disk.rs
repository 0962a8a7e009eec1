//! The disk of a host: the files as seen through the page cache, and as they would survive a power loss.
//!
//! **Durability.** After a process crash everything remains, because the page cache survives. A power loss destroys
//! what was not synced:
//!
//! | Data | After a power loss |
//! |---|---|
//! | synced, or written 30 s ago (periodic write-back) | as written |
//! | an overwritten 4 KiB page that was not synced | old (4 of 8), new (3 of 8), or torn (1 of 8): new up to some sector |
//! | an unsynced tail beyond the durable end | a random length of it, in sectors, without holes |
//! | an unsynced truncation | applied or not, together with everything written behind it |
//! | a name created, renamed or removed | applied if 5 s ago; of the newer changes a random number, in order |
//!
//! An fsync of the directory only affects names. A completed fsync makes the contents of the file at its *start*
//! durable, and all earlier changes of names (as journalling file systems do). A rename may survive although the
//! file's contents were not synced: write, fsync, then rename. Only what takes the place of another file is written
//! before its name, as ext4 does by default, unless the disk lies; see also [`Disk::rename_without_writing`]. After a
//! failed fsync the pages count as clean, as in Linux, so the next fsync succeeds without writing them (only the tail is
//! written when the file grows again).
//!
//! Operations that take time return the time of their completion. An fsync takes effect only when the world calls
//! [`Disk::complete`] at that time. Random numbers depend on (host, kind, time, position), so an additional operation
//! does not affect the others.

mod content;
mod fault;
mod file;
mod names;

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;

use litemap::LiteMap;
use rcsim_engine::{DurationSampler, Nanos, Oracle, Span, Streams};
use thiserror::Error;

pub use self::content::Document;
use self::content::FileContent;
use self::fault::DiskFaults;
pub use self::fault::{DiskFault, DiskFaultId};
use self::file::{CachedFile, Sync};
use self::names::{NameChange, NameTable};

/// The speed of a healthy disk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DiskSettings {
    /// Duration of an fsync.
    pub fsync: DurationSampler,
    /// Duration of a write to the page cache, a rename or an unlink.
    pub write: DurationSampler,
}

impl Default for DiskSettings {
    /// An fsync takes 0.5 to 2 ms; writes take no time.
    fn default() -> Self {
        let low = Span::from_micros(500);
        let high = Span::from_millis(2);
        Self { fsync: DurationSampler::Uniform { low, high }, write: DurationSampler::constant(Span::ZERO) }
    }
}

/// Why a disk operation failed.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum FileError {
    /// The disk is full (ENOSPC).
    #[error("no space left on device")]
    NoSpace,
    /// The file does not exist (ENOENT).
    #[error("no such file: {0:?}")]
    NoSuchFile(String),
}

/// An fsync in progress, to be passed to [`Disk::complete`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct FsyncOp(u64);

/// When an fsync completes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FsyncAnswer {
    /// The fsync ends at this time, when the caller calls [`Disk::complete`].
    At(FsyncOp, Nanos),
    /// After the fault has ended; [`Disk::lift`] then returns the time.
    Stalled(FsyncOp),
}

/// The result of an fsync for the process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FsyncOutcome {
    /// Success. With [`DiskFault::FsyncLie`] the data is not durable, though.
    Done,
    /// An I/O error (EIO): the data remains only in the page cache.
    Failed,
    /// The host lost power meanwhile, so the process is gone.
    Gone,
}

/// The damage of a power loss.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct PowerLoss {
    /// Number of bytes that differ from the page cache.
    pub lost_bytes: u64,
    /// Number of pages that survived partly.
    pub torn_pages: u64,
    /// Number of creations, renames and removals that were lost.
    pub lost_names: u64,
}

/// The random decisions of a disk.
#[derive(Clone, Copy)]
enum Draw {
    FsyncTime = 1,
    WriteTime,
    NameTable,
    Bit,
    Pages,
}

#[derive(Clone, Debug)]
struct PendingFsync {
    /// The file and the data to be written; `None` for a sync of the directory.
    file: Option<(u32, Sync)>,
    /// The number of name changes that become durable with it, counted from the start.
    names_until: u64,
    fate: Fate,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Fate {
    Honest,
    Fails,
    Lies,
}

/// The disk of a host.
#[derive(Clone, Debug)]
pub struct Disk {
    settings: DiskSettings,
    oracle: Oracle,
    files: BTreeMap<u32, CachedFile>,
    names: NameTable,
    pending: LiteMap<FsyncOp, PendingFsync>,
    stalled: Vec<FsyncOp>,
    next_file: u32,
    next_op: u64,
    faults: DiskFaults,
}

impl Disk {
    /// Creates an empty disk for the host `name`.
    pub fn new(streams: &Streams, name: &str, settings: DiskSettings) -> Self {
        Self {
            settings,
            oracle: streams.oracle("disk", &[name]),
            files: BTreeMap::new(),
            names: NameTable::default(),
            pending: LiteMap::new(),
            stalled: Vec::new(),
            next_file: 0,
            next_op: 0,
            faults: DiskFaults::default(),
        }
    }

    /// Adds a durable file without taking time or triggering faults.
    pub fn install(&mut self, name: &str, content: Vec<u8>) {
        self.install_file(name, FileContent::from(content));
    }

    /// Adds a durable file like [`Disk::install`], but makes its contents only when they are first needed.
    pub fn install_lazily(&mut self, name: &str, document: impl Document) {
        self.install_file(name, FileContent::padded(Arc::new(document), 0));
    }

    fn install_file(&mut self, name: &str, content: FileContent) {
        let file = self.fresh_file(CachedFile::durable(content));
        self.names.seen.insert(name.to_owned(), file);
        self.names.durable.insert(name.to_owned(), file);
    }

    /// Removes a file durably, without taking time or triggering faults.
    pub fn uninstall(&mut self, name: &str) {
        // A pending change could bring the name back.
        self.names.settle(self.names.count());
        self.names.seen.remove(name);
        self.names.durable.remove(name);
        self.drop_nameless();
    }

    /// Makes the contents of a file and all changes of names durable, as the periodic write-back would, without taking
    /// time or triggering faults. Does nothing if the file is missing.
    pub fn write_back(&mut self, name: &str) {
        let Ok(file) = self.inode(name) else { return };
        let file = self.files.get_mut(&file).expect("a name leads to a file");
        let sync = file.start_sync();
        file.finish_sync(sync);
        self.names.settle(self.names.count());
        self.drop_nameless();
    }

    /// Adapts the disk after virtual time has been set back by `by`. Earlier changes count as made at time zero.
    pub fn shift_time_back(&mut self, by: Span) {
        self.files.values_mut().for_each(|file| file.shift_time_back(by));
        for (_, fsync) in self.pending.iter_mut() {
            fsync.file.iter_mut().for_each(|(_, sync)| sync.shift_time_back(by));
        }
        self.names.shift_time_back(by);
    }

    /// Removes all files.
    pub fn wipe(&mut self) {
        self.pending.clear();
        self.stalled.clear();
        self.files.clear();
        self.names = NameTable::default();
    }

    /// The contents of a file as seen by a process.
    pub fn read(&self, name: &str) -> Option<&[u8]> {
        self.names.seen.get(name).map(|file| self.files[file].cached())
    }

    /// The contents of a file that are certain to survive a power loss now (under the name that survives).
    pub fn durable(&self, name: &str) -> Option<&[u8]> {
        self.names.durable.get(name).map(|file| self.files[file].durable_part())
    }

    /// The document that [`Disk::durable`] would return undamaged, if there is one of this type.
    pub fn durable_document<T: Document>(&self, name: &str) -> Option<&T> {
        let document: &dyn Any = self.files[self.names.durable.get(name)?].durable_document()?;
        document.downcast_ref()
    }

    /// The file names as seen by a process, in ascending order.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.names.seen.keys().map(String::as_str)
    }

    /// Opens the file (created if missing, not truncated), overwrites its beginning with `content` and truncates it
    /// to that length, as Redis saves nodes.conf. With an fsync in between, use [`Disk::write_at`], [`Disk::fsync`]
    /// and [`Disk::truncate`]. Returns the time of completion.
    ///
    /// # Errors
    /// [`FileError::NoSpace`] if the disk is full and the file would grow.
    pub fn overwrite(&mut self, now: Nanos, name: &str, content: &[u8]) -> Result<Nanos, FileError> {
        let done = self.write_at(now, name, 0, content)?;
        self.file_mut(name, now).truncate(now, content.len());
        Ok(done)
    }

    /// Creates the file, or truncates it to zero length. Returns the time of completion.
    pub fn create(&mut self, now: Nanos, name: &str) -> Nanos {
        self.file_mut(name, now).truncate(now, 0);
        self.write_done(now)
    }

    /// Appends to the file (created if missing). Returns the time of completion.
    ///
    /// # Errors
    /// [`FileError::NoSpace`] if the disk is full; nothing is written then.
    pub fn append(&mut self, now: Nanos, name: &str, bytes: &[u8]) -> Result<Nanos, FileError> {
        let end = self.read(name).map_or(0, <[u8]>::len);
        self.write_at(now, name, end, bytes)
    }

    /// Writes at `offset` (created if missing; a gap is filled with zeros). Returns the time of completion.
    ///
    /// # Errors
    /// [`FileError::NoSpace`] if the disk is full and the file would grow; nothing is written then.
    pub fn write_at(
        &mut self,
        now: Nanos,
        name: &str,
        offset: usize,
        bytes: &[u8],
    ) -> Result<Nanos, FileError> {
        let grows = offset + bytes.len() > self.read(name).map_or(0, <[u8]>::len);
        if grows && self.faults.affects(|fault| *fault == DiskFault::Full) {
            return Err(FileError::NoSpace);
        }
        self.file_mut(name, now).write(now, offset, bytes);
        Ok(self.write_done(now))
    }

    /// Like [`Disk::write_at`] at offset 0, with line feeds up to the old length of the file.
    ///
    /// # Errors
    /// [`FileError::NoSpace`] if the disk is full and the file would grow; nothing is written then.
    pub fn write_over(
        &mut self,
        now: Nanos,
        name: &str,
        document: impl Document,
    ) -> Result<Nanos, FileError> {
        let length = self.names.seen.get(name).map_or(0, |file| self.files[file].size());
        if document.size() > length && self.faults.affects(|fault| *fault == DiskFault::Full) {
            return Err(FileError::NoSpace);
        }
        self.file_mut(name, now).write_all(now, FileContent::padded(Arc::new(document), length));
        Ok(self.write_done(now))
    }

    /// Truncates the file to `length` bytes, or extends it with zeros.
    ///
    /// # Errors
    /// [`FileError::NoSuchFile`] if there is none of this name.
    pub fn truncate(&mut self, now: Nanos, name: &str, length: usize) -> Result<Nanos, FileError> {
        self.inode(name)?;
        self.file_mut(name, now).truncate(now, length);
        Ok(self.write_done(now))
    }

    /// Renames the file; an existing file with the new name is replaced.
    ///
    /// # Errors
    /// [`FileError::NoSuchFile`] if there is none called `from`.
    pub fn rename(&mut self, now: Nanos, from: &str, to: &str) -> Result<Nanos, FileError> {
        let file = self.inode(from)?;
        if self.inode(to).is_ok() && !self.faults.has(|fault| *fault == DiskFault::FsyncLie) {
            let file = self.files.get_mut(&file).expect("a name leads to a file");
            let sync = file.start_sync();
            file.finish_sync(sync);
        }
        self.rename_without_writing(now, from, to)
    }

    /// Renames the file as XFS does, and ext4 with `noauto_da_alloc`: even if it replaces a file, its new name may reach
    /// the disk before its contents.
    ///
    /// # Errors
    /// [`FileError::NoSuchFile`] if there is none called `from`.
    pub fn rename_without_writing(&mut self, now: Nanos, from: &str, to: &str) -> Result<Nanos, FileError> {
        self.inode(from)?;
        self.change_names(now, NameChange::Rename(from.to_owned(), to.to_owned()));
        Ok(self.write_done(now))
    }

    /// Whether the file has contents that no fsync has covered.
    pub fn is_dirty(&self, name: &str) -> bool {
        self.inode(name).is_ok_and(|file| self.files[&file].is_dirty())
    }

    /// Removes the file.
    ///
    /// # Errors
    /// [`FileError::NoSuchFile`] if there is none of this name.
    pub fn unlink(&mut self, now: Nanos, name: &str) -> Result<Nanos, FileError> {
        self.inode(name)?;
        self.change_names(now, NameChange::Unlink(name.to_owned()));
        Ok(self.write_done(now))
    }

    /// Starts an fsync of the file, which also covers all earlier changes of names.
    ///
    /// # Errors
    /// [`FileError::NoSuchFile`] if there is none of this name.
    pub fn fsync(&mut self, now: Nanos, name: &str) -> Result<FsyncAnswer, FileError> {
        let file = self.inode(name)?;
        let mut sync = self.files.get_mut(&file).expect("a name leads to a file").start_sync();
        // This fsync must also wait for earlier fsyncs of the same data.
        let earlier = self.pending.values().filter(|it| it.fate == Fate::Honest);
        for (_, earlier) in earlier.filter_map(|it| it.file.as_ref()).filter(|(other, _)| *other == file) {
            sync.include(earlier);
        }
        Ok(self.begin_sync(now, Some((file, sync))))
    }

    /// Starts an fsync of the directory, which covers all earlier changes of names.
    pub fn fsync_directory(&mut self, now: Nanos) -> FsyncAnswer {
        self.begin_sync(now, None)
    }

    fn begin_sync(&mut self, now: Nanos, file: Option<(u32, Sync)>) -> FsyncAnswer {
        let op = FsyncOp(self.next_op);
        self.next_op += 1;
        let fate = if self.faults.affects(|fault| *fault == DiskFault::FsyncFail) {
            Fate::Fails
        } else if self.faults.affects(|fault| *fault == DiskFault::FsyncLie) {
            Fate::Lies
        } else {
            Fate::Honest
        };
        self.pending.insert(op, PendingFsync { file, names_until: self.names.count(), fate });
        if self.faults.affects(|fault| *fault == DiskFault::FsyncStall) {
            self.stalled.push(op);
            return FsyncAnswer::Stalled(op);
        }
        FsyncAnswer::At(op, self.fsync_done(now, op))
    }

    /// Whether writes are stalled ([`DiskFault::WriteStall`]). Counts as an effect of the fault.
    pub fn write_stalls(&mut self) -> bool {
        self.faults.affects(|fault| *fault == DiskFault::WriteStall)
    }

    /// Completes an fsync that is due, and returns its result.
    pub fn complete(&mut self, op: FsyncOp) -> FsyncOutcome {
        let Some(PendingFsync { file, names_until, fate }) = self.pending.remove(&op) else {
            return FsyncOutcome::Gone;
        };
        if let (Some((file, _)), Fate::Honest) = (&file, fate) {
            self.retire_earlier_fsyncs(op, *file);
        }
        if let Some((file, sync)) = file
            && let Some(file) = self.files.get_mut(&file)
        {
            match fate {
                Fate::Honest => file.finish_sync(sync),
                Fate::Lies => file.abandon_sync(sync),
                Fate::Fails => file.fail_sync(sync),
            }
        }
        if fate == Fate::Honest {
            self.names.settle(names_until);
            self.drop_nameless();
        }
        if fate == Fate::Fails { FsyncOutcome::Failed } else { FsyncOutcome::Done }
    }

    /// Leaves nothing to do for the fsyncs whose work `done` has included. The fsync of a process that has died stays
    /// pending, and a power loss would otherwise undo it, with all data behind it.
    fn retire_earlier_fsyncs(&mut self, done: FsyncOp, file: u32) {
        for (_, earlier) in self.pending.iter_mut().filter(|(op, it)| **op < done && it.fate == Fate::Honest)
        {
            earlier.file.take_if(|(other, _)| *other == file);
        }
    }

    /// Whether an fsync is in progress.
    pub fn is_syncing(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Simulates a power loss: durable data survives, the rest is partly lost at random (see the table above).
    pub fn power_loss(&mut self, now: Nanos) -> PowerLoss {
        for (file, sync) in std::mem::take(&mut self.pending).into_iter().filter_map(|(_, it)| it.file) {
            if let Some(file) = self.files.get_mut(&file) {
                file.abandon_sync(sync);
            }
        }
        self.stalled.clear();
        let writes_back = self.writes_back();
        self.names.commit(now, writes_back);
        let total = self.names.pending();
        let bits = self.oracle.draw(Draw::NameTable as u64, now.0);
        let kept = ((u128::from(bits) * u128::from(total + 1)) >> 64) as u64;
        let mut loss = PowerLoss { lost_names: total - kept, ..PowerLoss::default() };
        let position = self.oracle.draw(Draw::Pages as u64, now.0);
        for (number, file) in &mut self.files {
            let oracle = self.oracle;
            let lane = position ^ u64::from(*number);
            let (lost, torn) = file.lose_power(now, writes_back, |page| oracle.draw(lane, page));
            loss.lost_bytes += lost;
            loss.torn_pages += torn;
        }
        self.names.lose_power(kept);
        self.drop_nameless();
        loss
    }

    /// Flips a random bit of the file, on the disk and in the page cache. Returns the offset of the byte; `None` if
    /// the file is missing or empty.
    pub fn flip_bit(&mut self, now: Nanos, name: &str) -> Option<usize> {
        let file = self.files.get_mut(self.names.seen.get(name)?)?;
        let bits = (file.cached().len() as u64) * 8;
        let bit = (u128::from(self.oracle.draw(Draw::Bit as u64, now.0)) * u128::from(bits)) >> 64;
        (bits > 0).then(|| file.flip(bit as u64))
    }

    /// The faults that have not ended.
    pub fn active_faults(&self) -> impl Iterator<Item = DiskFault> {
        self.faults.active()
    }

    /// Starts a fault.
    pub fn start_fault(&mut self, fault: DiskFault) -> DiskFaultId {
        self.faults.start_fault(fault)
    }

    /// Ends a fault. If it was the last stall, returns the waiting fsyncs with the times of their completion.
    pub fn lift(&mut self, now: Nanos, fault: DiskFaultId) -> Vec<(FsyncOp, Nanos)> {
        self.faults.lift(now, fault);
        if self.faults.has(|fault| *fault == DiskFault::FsyncStall) {
            return Vec::new();
        }
        let released = std::mem::take(&mut self.stalled);
        released.into_iter().map(|op| (op, self.fsync_done(now, op))).collect()
    }

    /// The end of the last fault, or with `only_lies` of the last [`DiskFault::FsyncLie`]; `now` if one is still
    /// active.
    pub fn troubled_until(&self, now: Nanos, only_lies: bool) -> Nanos {
        self.faults.last_until(now, |fault| !only_lies || *fault == DiskFault::FsyncLie)
    }

    /// The number of operations that a fault has affected so far, also after its end. Zero means that it had no
    /// effect.
    ///
    /// # Panics
    /// If the fault does not belong to this disk.
    pub fn effect(&self, fault: DiskFaultId) -> u64 {
        self.faults.effect(fault)
    }

    fn fsync_done(&mut self, now: Nanos, op: FsyncOp) -> Nanos {
        let position = self.oracle.draw(Draw::FsyncTime as u64, op.0);
        now + self.settings.fsync.sample(self.oracle.draw(position, now.0)) + self.faults.slowness()
    }

    fn write_done(&mut self, now: Nanos) -> Nanos {
        let bits = self.oracle.draw(Draw::WriteTime as u64, now.0);
        now + self.settings.write.sample(bits)
    }

    fn inode(&self, name: &str) -> Result<u32, FileError> {
        self.names.seen.get(name).copied().ok_or_else(|| FileError::NoSuchFile(name.to_owned()))
    }

    fn fresh_file(&mut self, file: CachedFile) -> u32 {
        let number = self.next_file;
        self.next_file += 1;
        self.files.insert(number, file);
        number
    }

    /// The file with this name, created if missing.
    fn file_mut(&mut self, name: &str, now: Nanos) -> &mut CachedFile {
        let number = self.names.seen.get(name).copied().unwrap_or_else(|| {
            let number = self.fresh_file(CachedFile::created(now));
            self.change_names(now, NameChange::Create(name.to_owned(), number));
            number
        });
        self.files.get_mut(&number).expect("a name leads to a file")
    }

    fn change_names(&mut self, now: Nanos, change: NameChange) {
        let writes_back = self.writes_back();
        self.names.change(now, change, writes_back);
    }

    /// Whether the kernel's periodic write-back reaches the disk.
    fn writes_back(&self) -> bool {
        !self.faults.has(|fault| *fault == DiskFault::FsyncLie)
    }

    /// Removes files without a name, which cannot reappear after a power loss either.
    fn drop_nameless(&mut self) {
        let kept = self.names.files();
        self.files.retain(|number, _| kept.contains(number));
    }
}
