//! The facts about files that the host's disk does not keep: identity, mode, time of the last change, and locks.
//!
//! They last as long as the server. A file of an earlier process gets them when this one first sees it.

use std::collections::BTreeMap;

use super::Kernel;
use super::call::{Blocker, Call, CallResult, Stop, fail};
use super::descriptors::Object;
use crate::linux::overlay::File;

/// The bits of a mode that are not the file type.
const PERMISSIONS: u32 = 0o7777;

/// No real device has this number. The loader takes two libraries with equal device and inode for one, and it has seen
/// the real numbers of those that it loaded at the start.
const PROGRAM_DEVICE: u64 = 1 << 32;

/// Identifies a file under any name. It is never used twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Inode(usize);

#[derive(Clone, Copy)]
pub(super) struct Attributes {
    pub(super) device: u64,
    pub(super) number: u64,
    pub(super) links: u64,
    /// `None` for the usual ones of the file type.
    pub(super) permissions: Option<u32>,
    /// CLOCK_REALTIME in ns.
    pub(super) modified_ns: i64,
    /// The time of the last access, if a program has set it. Reading leaves it alone, as with `noatime`.
    pub(super) accessed_ns: Option<i64>,
}

#[derive(Clone, Default)]
pub(super) struct Inodes {
    by_path: BTreeMap<String, Inode>,
    all: Vec<Attributes>,
}

impl Inodes {
    /// The file at a path that exists. The other arguments describe it if it is new.
    fn at(&mut self, device: u64, path: &str, permissions: Option<u32>, wall_ns: i64) -> Inode {
        if let Some(inode) = self.by_path.get(path) {
            return *inode;
        }
        let inode = Inode(self.all.len());
        let permissions = permissions.map(|mode| mode & PERMISSIONS);
        self.all.push(Attributes {
            device,
            number: inode.0 as u64 + 1,
            links: 1,
            permissions,
            modified_ns: wall_ns,
            accessed_ns: None,
        });
        self.by_path.insert(path.to_owned(), inode);
        inode
    }

    pub(super) fn attributes(&self, inode: Inode) -> Attributes {
        self.all[inode.0]
    }

    pub(super) fn note_change(&mut self, inode: Inode, wall_ns: i64) {
        self.all[inode.0].modified_ns = wall_ns;
    }

    /// `None` keeps a time.
    pub(super) fn set_times(&mut self, inode: Inode, [accessed_ns, modified_ns]: [Option<i64>; 2]) {
        let file = &mut self.all[inode.0];
        file.accessed_ns = accessed_ns.or(file.accessed_ns).or(Some(file.modified_ns));
        file.modified_ns = modified_ns.unwrap_or(file.modified_ns);
    }

    pub(super) fn link(&mut self, inode: Inode, path: String) {
        self.all[inode.0].links += 1;
        self.by_path.insert(path, inode);
    }

    pub(super) fn unlink(&mut self, path: &str) {
        if let Some(inode) = self.by_path.remove(path) {
            self.all[inode.0].links -= 1;
        }
    }

    /// Moves a file, or a directory with its content.
    pub(super) fn rename(&mut self, from: &str, to: &str) {
        if from == to {
            return;
        }
        self.unlink(to);
        let new_path = |path: &String| {
            let rest = path.strip_prefix(from).filter(|rest| rest.is_empty() || rest.starts_with('/'))?;
            Some((path.clone(), format!("{to}{rest}")))
        };
        for (old, new) in self.by_path.keys().filter_map(new_path).collect::<Vec<_>>() {
            let inode = self.by_path.remove(&old);
            self.by_path.extend(inode.map(|inode| (new, inode)));
        }
    }
}

impl Kernel {
    /// The file at a path that exists. It gets the permissions if it is new.
    pub(super) fn inode_at(&mut self, path: &str, permissions: Option<u32>) -> Inode {
        let device = if self.is_user_program() { PROGRAM_DEVICE } else { 1 };
        match self.own_disk().map(|disk| disk.get(path)) {
            Some(Ok(&File::Real { status, .. })) => {
                self.inodes.at(device, path, Some(status.mode), status.modified_ns)
            }
            _ => self.inodes.at(device, path, permissions, self.clock.wall_ns),
        }
    }

    pub(super) fn chmod(&mut self, path: &[u8], mode: u32) -> CallResult {
        self.stat(libc::AT_FDCWD, path, 0)?;
        let path = self.path(libc::AT_FDCWD, path)?;
        let inode = self.inode_at(&path, None);
        self.inodes.all[inode.0].permissions = Some(mode & PERMISSIONS);
        Ok(0)
    }

    pub(super) fn fchmod(&mut self, descriptor: i32, mode: u32) -> CallResult {
        if let Object::File(file) = &self.open_files[self.handle(descriptor)?].object {
            self.inodes.all[file.inode.0].permissions = Some(mode & PERMISSIONS);
        }
        Ok(0)
    }

    /// A lock belongs to the open file, so duplicated and inherited descriptors share it.
    pub(super) fn flock(&mut self, call: &Call<'_>) -> CallResult {
        let handle = self.handle(call.int(0))?;
        let operation = call.int(1) & !libc::LOCK_NB;
        if ![libc::LOCK_SH, libc::LOCK_EX, libc::LOCK_UN].contains(&operation) {
            return fail(libc::EINVAL);
        }
        let Ok(file) = self.disk_file(handle) else { return Ok(0) };
        // Linux gives up the old lock before it waits for one of the other kind.
        file.lock = None;
        let inode = file.inode;
        let is_in_the_way = |other: &Object| {
            matches!(other, Object::File(other) if other.inode == inode
                && other.lock.is_some_and(|held| held == libc::LOCK_EX || operation == libc::LOCK_EX))
        };
        if operation == libc::LOCK_UN {
            Ok(0)
        } else if !self.open_files.others(handle).any(is_in_the_way) {
            self.disk_file(handle)?.lock = Some(operation);
            Ok(0)
        } else if call.int(1) & libc::LOCK_NB != 0 {
            fail(libc::EAGAIN)
        } else {
            Err(Stop::Blocked(Blocker::Transfer, None))
        }
    }
}
