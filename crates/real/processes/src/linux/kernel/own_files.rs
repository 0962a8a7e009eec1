//! The files that differ between the processes of a user's program: `/proc/self`, and the names of descriptors.

// The constants of `libc` have the names of the calls.
#![allow(non_upper_case_globals)]

use rcsim_preload::channel::STACK_LIMIT;

use super::Kernel;
use super::call::{Call, CallResult, fail};
use super::call_trace::path_argument;
use super::descriptors::Object;
use super::pseudo_files::PseudoFile;
use crate::linux::overlay::File;
use crate::linux::processor::abi::*;
use crate::linux::system::page_size;

impl Kernel {
    /// `None` if the disk answers the call.
    pub(super) fn own_file_call(&mut self, call: &Call<'_>) -> Option<CallResult> {
        let path = call.inputs[0];
        match call.number {
            SYS_fstat => return Some(self.stat_descriptor(call.int(0), call.arguments[1])),
            SYS_newfstatat if path.is_empty() && call.int(3) & AT_EMPTY_PATH != 0 => {
                return Some(self.stat_descriptor(call.int(0), call.arguments[2]));
            }
            _ => {}
        }
        let position = path_argument(call.number)?;
        if !path.starts_with(b"/proc/") && !path.starts_with(b"/dev/") {
            return None;
        }
        let path = String::from_utf8_lossy(path)
            .replace(&format!("/proc/{}/", self.process().id), "/proc/self/")
            .replace("/proc/self/fd", "/dev/fd");
        let next = call.arguments[position + 1];
        let opens = matches!(call.number, SYS_open | SYS_openat);
        if opens && let Some(file) = self.own_pseudo_file(&path) {
            return Some(self.open_object(Object::Pseudo(file), next as i32));
        }
        // A program has no terminal, and O_CREAT would make a plain file.
        if opens && path == "/dev/tty" {
            return Some(fail(ENXIO));
        }
        let Some(descriptor) = descriptor_named(&path) else {
            if path.starts_with("/proc/self/") {
                self.link_own_folder();
            }
            return None;
        };
        let Ok(handle) = self.handle(descriptor) else { return Some(fail(ENOENT)) };
        let on_disk = matches!(self.open_files[handle].object, Object::File(_))
            .then(|| self.path(descriptor, b".").ok());
        Some(match (call.number, on_disk.flatten()) {
            (_, Some(_)) if opens => self.reopen(handle, next as i32),
            _ if opens => self.duplicate(descriptor, 0, next as i32),
            (SYS_stat | SYS_lstat | SYS_newfstatat, _) => self.stat_descriptor(descriptor, next),
            (SYS_access | SYS_faccessat, _) => Ok(0),
            (SYS_readlink | SYS_readlinkat, Some(path)) => {
                let length = path.len().min(call.arguments[position + 2] as usize);
                self.stores.put(next, &path.as_bytes()[..length]);
                Ok(length as i64)
            }
            _ => return None,
        })
    }

    /// Gives each pipe and output its own inode number. `diff` and `cmp` would take any two for the same file.
    fn stat_descriptor(&mut self, descriptor: i32, address: u64) -> CallResult {
        self.fstat(descriptor, address)?;
        if !matches!(self.open_files[self.handle(descriptor)?].object, Object::File(_) | Object::Pseudo(_)) {
            let field = address.wrapping_add(std::mem::offset_of!(stat, st_ino) as u64);
            self.stores.put_words(field, [1 << 32 | descriptor as u64]);
        }
        Ok(0)
    }

    fn own_pseudo_file(&self, path: &str) -> Option<PseudoFile> {
        let image = &self.process().image;
        let handles = self.process().descriptors.as_slice();
        let bytes = match path.trim_end_matches('/') {
            "/dev/fd" => {
                let open = (0..handles.len()).filter(|&descriptor| handles[descriptor].is_some());
                return Some(PseudoFile::Directory(open.map(|descriptor| descriptor.to_string()).collect()));
            }
            "/proc/self/cmdline" => [image.arguments.join(&0), vec![0]].concat(),
            // The C library finds the main thread's stack here.
            "/proc/self/maps" => {
                let top = (image.stack | (page_size() - 1)).saturating_add(1);
                format!("{:x}-{top:x} rw-p 00000000 00:00 0 [stack]\n", top.saturating_sub(STACK_LIMIT))
                    .into()
            }
            _ => return None,
        };
        Some(PseudoFile::Text { bytes, offset: 0 })
    }

    /// Makes the links on the disk, which all processes share, those of the current one.
    fn link_own_folder(&mut self) {
        let folder = format!("/proc/{}", self.process().id);
        let executable = self.process().image.path.clone();
        for (path, target) in [(folder.as_str(), "self".to_owned()), ("/proc/self/exe", executable)] {
            if !matches!(self.disk().get(path), Ok(File::Link(known)) if *known == target) {
                // The program may have removed the folder.
                let _ = self.disk().put(path, File::Link(target));
            }
        }
    }
}

fn descriptor_named(path: &str) -> Option<i32> {
    match path {
        "/dev/stdin" => Some(STDIN_FILENO),
        "/dev/stdout" => Some(STDOUT_FILENO),
        "/dev/stderr" => Some(STDERR_FILENO),
        _ => path.strip_prefix("/dev/fd/")?.parse().ok(),
    }
}
