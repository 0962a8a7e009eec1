//! The files below `/proc`, `/sys` and `/dev`. They describe the same well-tuned machine everywhere.

use std::collections::VecDeque;

use rcsim_preload::channel::PROCESS_STATUS;

use super::Kernel;
use super::call::{CallResult, Stores, fail};
use super::descriptors::Object;
use super::machine::Machine;
use super::user_program::{ESBUILD_DEVICE, REPORT_DEVICE};
use crate::linux::processor::SERVER_FILES;

const TEXTS: &[(&str, &str)] = &[
    // Without the flag `constant_tsc`, servers ask the kernel for the time instead of the processor.
    ("/proc/cpuinfo", "processor\t: 0\nmodel name\t: simulated\nflags\t\t: fpu\n\n"),
    ("/proc/self/oom_score_adj", "0\n"),
    ("/proc/sys/vm/overcommit_memory", "1\n"),
    ("/sys/devices/system/clocksource/clocksource0/current_clocksource", "tsc\n"),
    ("/sys/devices/system/cpu/online", "0\n"),
    ("/sys/devices/system/cpu/possible", "0\n"),
    ("/sys/kernel/mm/transparent_hugepage/enabled", "always [madvise] never\n"),
];

#[derive(Clone)]
pub(super) enum PseudoFile {
    Null,
    Zero,
    Random,
    /// A test runner's reporter writes here.
    Report,
    /// The stand-in for esbuild writes here.
    Esbuild,
    Text {
        bytes: Vec<u8>,
        offset: u64,
    },
    /// The names that have not been read.
    Directory(VecDeque<String>),
}

/// Whether a path is answered here instead of by the host's disk. Without `/etc/localtime` the time zone is UTC.
fn owns(path: &str) -> bool {
    ["/proc/", "/sys/", "/dev/", "/etc/localtime"].iter().any(|prefix| path.starts_with(prefix))
}

impl PseudoFile {
    pub(super) fn file_type(&self) -> u32 {
        match self {
            Self::Null | Self::Zero | Self::Random | Self::Report | Self::Esbuild => libc::S_IFCHR,
            Self::Text { .. } => libc::S_IFREG,
            Self::Directory(_) => libc::S_IFDIR,
        }
    }

    pub(super) fn read(
        &mut self,
        address: u64,
        length: usize,
        machine: &mut Machine,
        stores: &mut Stores,
    ) -> CallResult {
        match self {
            Self::Null | Self::Report | Self::Esbuild => Ok(0),
            Self::Zero => {
                stores.put(address, &vec![0; length]);
                Ok(length as i64)
            }
            Self::Random => machine.random_bytes(address, length as u64, stores),
            Self::Text { bytes, offset } => {
                let rest = bytes.get(*offset as usize..).unwrap_or_default();
                let length = length.min(rest.len());
                stores.put(address, &rest[..length]);
                *offset += length as u64;
                Ok(length as i64)
            }
            Self::Directory(_) => fail(libc::EISDIR),
        }
    }
}

impl Kernel {
    /// A user's program has further files in these folders, on its own disk.
    pub(super) fn is_pseudo_file(&self, path: &str) -> bool {
        owns(path) && (!self.is_user_program() || self.open_pseudo_file(path).is_ok())
    }

    pub(super) fn open_pseudo_file(&self, path: &str) -> CallResult<Object> {
        let text = |bytes: &[u8]| PseudoFile::Text { bytes: bytes.to_vec(), offset: 0 };
        let path = path.replace(&format!("/proc/{}/", self.process().id), "/proc/self/");
        let further = if self.is_user_program() { &[] } else { SERVER_FILES };
        let slot = self.threads.current().slot;
        let mut threads = self.threads.iter().filter(|thread| thread.slot == slot);
        Ok(Object::Pseudo(match path.as_str() {
            "/dev/stderr" if self.is_user_program() => return Ok(Object::ErrorLog),
            "/dev/zero" if self.is_user_program() => PseudoFile::Zero,
            REPORT_DEVICE if self.is_user_program() => PseudoFile::Report,
            ESBUILD_DEVICE if self.is_user_program() => PseudoFile::Esbuild,
            "/dev/stdout" | "/dev/stderr" => return Ok(Object::Log),
            "/dev/null" => PseudoFile::Null,
            "/dev/random" | "/dev/urandom" => PseudoFile::Random,
            "/proc/sys/net/core/somaxconn" => {
                text(format!("{}\n", self.network.tuning.longest_backlog).as_bytes())
            }
            "/proc/self/stat" => text(PROCESS_STATUS),
            // A crash report lists the threads, and reads their masks to find those that can print their stack.
            "/proc/self/task" => PseudoFile::Directory(threads.map(|thread| thread.id.to_string()).collect()),
            _ => {
                if let Some(thread) = threads.find(|it| path == format!("/proc/self/task/{}/status", it.id)) {
                    // Servers accept the two masks only if another line follows.
                    let mask = thread.signals.mask();
                    text(format!("SigBlk:\t{mask:016x}\nSigIgn:\t{:016x}\nSeccomp:\t0\n", 0).as_bytes())
                } else if let Some((_, content)) = TEXTS.iter().chain(further).find(|(name, _)| *name == path)
                {
                    text(content.as_bytes())
                } else {
                    return fail(libc::ENOENT);
                }
            }
        }))
    }
}
