//! The system calls that users' programs make and servers do not, and those that they get another answer to.

// The constants of `libc` have the names of the calls.
#![allow(non_upper_case_globals)]

mod esbuild;
mod file_calls;
mod host_disk;
mod links;
mod output;
mod record_locks;
mod reporter;
mod system_files;

use rcsim_preload::channel::request;
use rcsim_process_api::{FilesRead, Launch};

use super::Kernel;
use super::call::{Call, CallResult, Stop, fail};
use super::descriptors::Object;
use super::machine::{MEMORY, USER_ID};
use crate::linux::launcher::Surroundings;
use crate::linux::overlay::Overlay;
use crate::linux::processor::abi::*;
pub(super) use esbuild::ESBUILD_DEVICE;
pub(super) use reporter::REPORT_DEVICE;
pub(in crate::linux) use system_files::{TEMPORARY_DIRECTORY, USER_NAME};

/// The unit of `times`, in ns.
const CLOCK_TICK_NS: u64 = 10_000_000;

#[derive(Clone)]
pub(super) struct UserProgram {
    disk: Overlay,
    /// The working directory at the start.
    project: String,
    locks: record_locks::RecordLocks,
    printed: output::Printed,
}

/// Ends the run, because the program did something that only works outside the simulation.
pub(super) fn refuse<T>(deed: &str) -> CallResult<T> {
    Err(Stop::Refused(crate::needs_serve(&format!("the program {deed}, which is not simulated"))))
}

impl Kernel {
    /// Turns the kernel of a server that has not run yet into that of a user's program.
    pub(in crate::linux) fn prepare_user_program(&mut self, surroundings: &Surroundings, launch: &Launch) {
        self.user_program = Some(UserProgram {
            disk: self.create_disk(surroundings, launch),
            project: surroundings.directory.clone(),
            locks: record_locks::RecordLocks::default(),
            printed: output::Printed::default(),
        });
        if let Some(reporters) = &surroundings.reporters {
            self.add_reporters(reporters);
        }
        self.process_mut().directory.clone_from(&surroundings.directory);
        self.set_first_image(surroundings, launch);
        self.threads.schedule_at_random(launch.seed);
        let errors = self.handle(STDERR_FILENO).expect("a new process has a standard error");
        self.open_files[errors].object = Object::ErrorLog;
    }

    pub(super) fn is_user_program(&self) -> bool {
        self.user_program.is_some()
    }

    /// The disk of a user's program. A server uses that of its host instead.
    pub(super) fn own_disk(&mut self) -> Option<&mut Overlay> {
        self.user_program.as_mut().map(|program| &mut program.disk)
    }

    pub(super) fn disk(&mut self) -> &mut Overlay {
        self.own_disk().expect("only a user's program makes these calls")
    }

    pub(in crate::linux) fn files_read(&self) -> FilesRead {
        self.user_program.as_ref().map(|program| program.disk.files_read()).unwrap_or_default()
    }

    pub(super) fn dispatch_for_user_program(&mut self, call: &Call<'_>) -> CallResult {
        let outcome = (self.unix_call(call))
            .or_else(|| self.further_file_call(call))
            .or_else(|| self.further_descriptor_call(call))
            .or_else(|| self.further_task_call(call))
            .or_else(|| self.link_call(call))
            .or_else(|| self.constant_call(call));
        match outcome.unwrap_or_else(|| self.dispatch_common(call)) {
            // A limit of the simulation must not look like a failure of the program.
            Err(Stop::Errno(EAGAIN)) if call.number == SYS_clone => {
                refuse("has more than 1,024 threads or 127 processes")
            }
            Err(Stop::Errno(ENOSPC)) => refuse("has more in its files than 1 GiB, or than `ulimit` allows"),
            outcome => outcome,
        }
    }

    fn further_descriptor_call(&mut self, call: &Call<'_>) -> Option<CallResult> {
        let descriptor = call.int(0);
        Some(match call.number {
            SYS_recvfrom => self.receive(call),
            SYS_sendto => self.send(call),
            SYS_socket => return self.create_other_socket(call),
            SYS_connect => return self.check_destination(call).err().map(Err),
            SYS_shutdown if call.int(1) != SHUT_RDWR => self.shut_down_one_direction(call),
            SYS_close_range if call.int(2) == 0 => {
                let end = self.process().descriptors.as_slice().len().min(call.int(1) as u32 as usize + 1);
                (descriptor as u32 as usize..end).for_each(|descriptor| drop(self.close(descriptor as i32)));
                Ok(0)
            }
            SYS_ioctl => match u64::from(call.int(1) as u32) {
                FIONBIO | FIONREAD => return None,
                request @ (FIOCLEX | FIONCLEX) => self.set_close_on_exec(descriptor, request == FIOCLEX),
                // There are no terminals, devices or network interfaces.
                _ => self.handle(descriptor).and(fail(ENOTTY)),
            },
            _ => return None,
        })
    }

    fn further_task_call(&mut self, call: &Call<'_>) -> Option<CallResult> {
        let first = call.int(0);
        Some(match call.number {
            request::PREPARE_FORK => Ok(0),
            SYS_clone if first & (CLONE_THREAD | CLONE_CHILD_CLEARTID) == CLONE_THREAD => {
                refuse("starts a thread without the C library (as Go does without CGO_ENABLED=1)")
            }
            SYS_alarm => Ok(self.alarm(first as u32)),
            SYS_getitimer if first == ITIMER_REAL => {
                self.store_alarm(call.arguments[1]);
                Ok(0)
            }
            SYS_getpgrp => Ok(self.process().group.into()),
            SYS_getpgid => self.process_with_id(first).map(|process| process.group.into()),
            SYS_setpgid => self.set_group(first, call.int(1)).map(|_| 0),
            SYS_kill if first <= 0 => self.kill_group(first.wrapping_neg(), call.int(1)),
            SYS_times => {
                self.stores.put_words(call.arguments[0], [0; 4]);
                Ok((self.now() / CLOCK_TICK_NS) as i64)
            }
            _ => return None,
        })
    }

    fn constant_call(&mut self, call: &Call<'_>) -> Option<CallResult> {
        match call.number {
            SYS_getresuid | SYS_getresgid => {
                call.arguments[..3].iter().for_each(|&address| self.stores.put_int(address, USER_ID as i32));
            }
            SYS_sched_getparam => self.stores.put_int(call.arguments[1], 0),
            SYS_statfs | SYS_fstatfs => {
                let kind = TMPFS_MAGIC as u64;
                let block = 4096;
                let longest_name = 255;
                let free = MEMORY / block;
                self.stores.put_words(
                    call.arguments[1],
                    [kind, block, free, free, free, free, free, 0, longest_name, block, 0],
                );
            }
            // Linux returns 20 minus the nice value.
            SYS_getpriority => return Some(Ok(20)),
            SYS_getgroups
            | SYS_sched_getscheduler
            | SYS_sched_get_priority_min
            | SYS_sched_get_priority_max => {}
            // Owners, swapping and core dumps do not exist.
            SYS_fchown | SYS_lchown | SYS_fchownat | SYS_mlock | SYS_munlock | SYS_sync => {}
            SYS_prctl if matches!(call.int(0), PR_SET_DUMPABLE | PR_SET_PDEATHSIG | PR_SET_TIMERSLACK) => {}
            SYS_setxattr..=SYS_fremovexattr | SYS_fallocate => return Some(fail(EOPNOTSUPP)),
            // EINVAL is what Linux says of descriptors that it cannot splice, so programs copy instead.
            SYS_splice => {
                self.note(rcsim_process_api::Note::IgnoredOption(
                    "splice, which failed with EINVAL,".to_owned(),
                ));
                return Some(fail(EINVAL));
            }
            // Runtimes try these, and fall back to older calls or do without.
            SYS_capget | SYS_close_range | SYS_copy_file_range | SYS_epoll_pwait2 | SYS_get_mempolicy
            | SYS_io_uring_setup | SYS_mbind | SYS_membarrier | SYS_memfd_create | SYS_mincore
            | SYS_openat2 | SYS_pidfd_open | SYS_pkey_alloc | SYS_preadv2 | SYS_pwritev2 | SYS_renameat2 => {
                return Some(fail(ENOSYS));
            }
            _ => return None,
        }
        Some(Ok(0))
    }
}
