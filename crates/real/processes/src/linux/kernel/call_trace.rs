//! Describes each system call and its outcome, for finding faults. It shows paths, but no data.

// The constants of `libc` have the names of the calls.
#![allow(non_upper_case_globals)]

use super::Kernel;
use super::call::{Call, CallResult, SECOND_NS, Stop};
use crate::linux::processor::abi::*;

impl Kernel {
    pub(in crate::linux) fn start_call_trace(&mut self) {
        self.call_trace = Some(Vec::new());
    }

    pub(in crate::linux) fn take_call_trace(&mut self) -> Vec<String> {
        self.call_trace.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// Executes a call. One that blocks gets a line then, and another with its result.
    pub(super) fn trace(
        &mut self,
        call: &Call<'_>,
        execute: fn(&mut Self, &Call<'_>) -> CallResult,
    ) -> CallResult {
        let process = self.process().id;
        let thread = self.threads.current().id;
        let was_blocked = self.threads.current().blocker().is_some();
        let outcome = execute(self, call);
        let result = match &outcome {
            Ok(result) => result.to_string(),
            Err(Stop::Errno(errno)) => syscalls::Errno::new(*errno).name().unwrap_or("error").to_owned(),
            Err(Stop::Blocked(..)) if was_blocked => return outcome,
            Err(Stop::Blocked(..)) => "waits".to_owned(),
            Err(Stop::Ended) => "ends".to_owned(),
            Err(Stop::Refused(_)) => "refused".to_owned(),
        };
        let host = self.machine.host_name();
        let seconds = self.now() / SECOND_NS;
        let ns = self.now() % SECOND_NS;
        let line = format!("{host} {seconds}.{ns:09} {process}/{thread} {} = {result}", describe(call));
        self.call_trace.get_or_insert_default().push(line);
        outcome
    }
}

/// The position of a call's first path, which is also its first input.
pub(super) fn path_argument(number: i64) -> Option<usize> {
    match number {
        SYS_open | SYS_stat | SYS_lstat | SYS_access | SYS_truncate | SYS_chdir | SYS_mkdir | SYS_rmdir
        | SYS_unlink | SYS_chmod | SYS_readlink | SYS_execve | SYS_rename | SYS_link | SYS_symlink => Some(0),
        SYS_openat | SYS_mkdirat | SYS_newfstatat | SYS_unlinkat | SYS_faccessat | SYS_readlinkat
        | SYS_fchmodat | SYS_renameat | SYS_linkat | SYS_utimensat => Some(1),
        _ => None,
    }
}

fn describe(call: &Call<'_>) -> String {
    let arguments = [0, 1, 2, 3].map(|index| match call.arguments[index] {
        _ if path_argument(call.number) == Some(index) => {
            format!("{:?}", String::from_utf8_lossy(call.inputs[0]))
        }
        register if matches!(register as i64 >> 32, 0 | -1) => call.int(index).to_string(),
        register => format!("{register:#x}"),
    });
    match syscalls::Sysno::new(call.number as usize) {
        Some(known) => format!("{}({})", known.name(), arguments.join(", ")),
        None => format!("request{}({})", call.number, arguments.join(", ")),
    }
}
