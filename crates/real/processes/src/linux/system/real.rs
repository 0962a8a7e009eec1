//! The calls to Linux that concern other processes.

use std::mem::zeroed;
use std::time::Duration;
use std::{fs, io};

use rcsim_preload::channel::HANG_SIGNAL;

use super::family::{ChildState, OperatingSystem, ProcessId};

#[derive(Debug)]
pub(super) struct Linux;

impl OperatingSystem for Linux {
    fn child_state(&self, id: ProcessId) -> Option<ChildState> {
        wait_for_end(id, libc::WNOHANG | libc::WNOWAIT)
    }

    fn group_of(&self, id: ProcessId) -> Option<ProcessId> {
        // SAFETY: the call takes no pointer, and changes nothing.
        ProcessId::new(unsafe { libc::getpgid(id.get()) } as u32)
    }

    fn all_processes(&self) -> Vec<ProcessId> {
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        entries.filter_map(|entry| ProcessId::new(entry.file_name().to_str()?.parse().ok()?)).collect()
    }

    fn kill(&mut self, id: ProcessId) {
        // SAFETY: the ID names one process, and `Family` has just checked that this is an unreaped child.
        unsafe { libc::kill(id.get(), libc::SIGKILL) };
        wait_for_end(id, libc::WNOWAIT);
    }

    fn interrupt(&mut self, id: ProcessId) {
        // SAFETY: as in `kill`.
        unsafe { libc::kill(id.get(), HANG_SIGNAL) };
    }

    fn set_group(&mut self, id: ProcessId, group: ProcessId) -> bool {
        // SAFETY: the call takes no pointer.
        unsafe { libc::setpgid(id.get(), group.get()) == 0 }
    }

    fn reap(&mut self, id: ProcessId) {
        wait_for_end(id, 0);
    }
}

/// `None` if the process is not a child.
pub(super) fn wait_for_end(id: ProcessId, options: i32) -> Option<ChildState> {
    // SAFETY: zeros are a valid `siginfo_t`, and `waitid` either leaves them or fills in the fields of SIGCHLD.
    let (code, status) = unsafe {
        let mut info: libc::siginfo_t = zeroed();
        while libc::waitid(libc::P_PID, id.get() as u32, &raw mut info, libc::WEXITED | options) != 0 {
            if io::Error::last_os_error().kind() != io::ErrorKind::Interrupted {
                return None;
            }
        }
        (info.si_code, info.si_status())
    };
    Some(match code {
        libc::CLD_EXITED => ChildState::Exited(status),
        libc::CLD_KILLED | libc::CLD_DUMPED => ChildState::Signalled(status),
        _ => ChildState::Alive,
    })
}

/// The processor time that a process has used; zero if it has ended.
pub(super) fn processor_time(id: ProcessId) -> Duration {
    let mut clock = 0;
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: both pointers are valid.
    unsafe {
        if libc::clock_getcpuclockid(id.get(), &raw mut clock) == 0 {
            libc::clock_gettime(clock, &raw mut time);
        }
    }
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// Whether a process sleeps. One that waits for a core, for the disk or for a debugger has another state.
pub(super) fn is_asleep(id: ProcessId) -> bool {
    let status = fs::read_to_string(format!("/proc/{}/stat", id.get())).unwrap_or_default();
    status.rsplit_once(") ").is_some_and(|(_, fields)| fields.starts_with('S'))
}
