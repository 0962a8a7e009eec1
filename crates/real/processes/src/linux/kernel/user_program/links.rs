//! Links and file attributes, which only the disk of a user's program has.

use crate::linux::kernel::Kernel;
use crate::linux::kernel::call::{Call, CallResult, SECOND_NS, Stop, fail, word};
use crate::linux::kernel::files::{Status, store_status};
use crate::linux::overlay::File;
use crate::linux::processor::abi::*;

impl Kernel {
    pub(super) fn link_call(&mut self, call: &Call<'_>) -> Option<CallResult> {
        let [_, second, third, fourth, ..] = call.arguments;
        let [path, _] = call.inputs;
        let directory = call.int(0);
        Some(match call.number {
            SYS_readlink => self.read_link(AT_FDCWD, path, second, third),
            SYS_readlinkat => self.read_link(directory, path, third, fourth),
            SYS_symlink => self.create_symbolic_link(AT_FDCWD, call.inputs),
            SYS_symlinkat => self.create_symbolic_link(call.int(1), call.inputs),
            SYS_link => self.create_hard_link([AT_FDCWD; 2], call.inputs),
            SYS_linkat => self.create_hard_link([directory, call.int(2)], call.inputs),
            SYS_lstat => return self.stat_link(AT_FDCWD, path, second),
            SYS_newfstatat if call.int(3) & AT_SYMLINK_NOFOLLOW != 0 => {
                return self.stat_link(directory, path, third);
            }
            SYS_open if call.int(1) & O_NOFOLLOW != 0 && self.find_link(AT_FDCWD, path).is_some() => {
                fail(ELOOP)
            }
            SYS_openat if call.int(2) & O_NOFOLLOW != 0 && self.find_link(directory, path).is_some() => {
                fail(ELOOP)
            }
            SYS_access => self.check_access(AT_FDCWD, path, call.int(1)),
            SYS_faccessat => self.check_access(directory, path, call.int(2)),
            SYS_fchmodat => {
                self.path(directory, path).and_then(|path| self.chmod(path.as_bytes(), third as u32))
            }
            SYS_fchdir => self.path(directory, b".").and_then(|path| self.change_directory(path.as_bytes())),
            SYS_utimensat => self.set_times(directory, call.inputs, call.int(3)),
            _ => return None,
        })
    }

    /// The absolute path and the target, if the file is a symbolic link.
    fn find_link(&mut self, directory: i32, path: &[u8]) -> Option<(String, String)> {
        let path = self.path_of_name(directory, path).ok()?;
        let Ok(File::Link(target)) = self.disk().get(&path) else { return None };
        Some((path, target.clone()))
    }

    fn read_link(&mut self, directory: i32, path: &[u8], address: u64, room: u64) -> CallResult {
        let Some((_, target)) = self.find_link(directory, path) else {
            return self.stat(directory, path, 0).and(fail(EINVAL));
        };
        let length = target.len().min(room as usize);
        self.stores.put(address, &target.as_bytes()[..length]);
        Ok(length as i64)
    }

    fn stat_link(&mut self, directory: i32, path: &[u8], address: u64) -> Option<CallResult> {
        let (path, target) = self.find_link(directory, path)?;
        let inode = self.inode_at(&path, Some(0o777));
        let status = Status { file_type: S_IFLNK, length: target.len() as u64 };
        Some(store_status(status, self.inodes.attributes(inode), address, &mut self.stores))
    }

    fn create_symbolic_link(&mut self, directory: i32, [target, path]: [&[u8]; 2]) -> CallResult {
        let target = String::from_utf8_lossy(target).into_owned();
        let path = self.path_of_name(directory, path)?;
        self.disk().create(&path, File::Link(target)).map(|_| 0).map_err(Stop::from)
    }

    fn create_hard_link(&mut self, directories: [i32; 2], [from, to]: [&[u8]; 2]) -> CallResult {
        let from = self.path_of_name(directories[0], from)?;
        let to = self.path_of_name(directories[1], to)?;
        self.disk().link(&from, &to)?;
        let inode = self.inode_at(&from, None);
        self.inodes.link(inode, to);
        Ok(0)
    }

    pub(in crate::linux::kernel) fn check_access(
        &mut self,
        directory: i32,
        path: &[u8],
        wanted: i32,
    ) -> CallResult {
        self.stat(directory, path, 0)?;
        let path = self.path(directory, path)?;
        let inode = self.inode_at(&path, None);
        let is_executable = self.inodes.attributes(inode).permissions.is_none_or(|mode| mode & 0o111 != 0);
        if wanted & X_OK == 0 || is_executable { Ok(0) } else { fail(EACCES) }
    }

    fn set_times(&mut self, directory: i32, [path, times]: [&[u8]; 2], flags: i32) -> CallResult {
        let inode = if path.is_empty() {
            self.disk_file(self.handle(directory)?)?.inode
        } else if let Some((link, _)) = self.find_link(directory, path)
            && flags & AT_SYMLINK_NOFOLLOW != 0
        {
            self.inode_at(&link, Some(0o777))
        } else {
            self.stat(directory, path, 0)?;
            let path = self.path(directory, path)?;
            self.inode_at(&path, None)
        };
        let time = |index: usize| match word(times, index + 1) as i64 {
            UTIME_OMIT => Ok(None),
            ns if ns == UTIME_NOW || times.is_empty() => Ok(Some(self.clock.wall_ns)),
            ns if ns as u64 >= SECOND_NS => fail(EINVAL),
            ns => Ok(Some((word(times, index) as i64).saturating_mul(SECOND_NS as i64).saturating_add(ns))),
        };
        self.inodes.set_times(inode, [time(0)?, time(2)?]);
        Ok(0)
    }
}
