//! Limits and watches what a program prints. The run keeps all of it, because an expectation may look for any part.

use rcsim_process_api::{BinaryError, Exit, OutputWatcher, Written};

use crate::linux::kernel::Kernel;
use crate::linux::kernel::call::{CallResult, Stop};

const MOST_MIB: usize = 64;
/// A line, or a write of a part of one, takes more memory in a report than its text.
const MOST_MILLION_LINES: usize = 2;

#[derive(Clone, Default)]
pub(super) struct Printed {
    bytes: usize,
    lines: usize,
    watcher: Option<OutputWatcher>,
    /// The exit status that the watcher has ordered.
    due_status: Option<i32>,
}

impl Kernel {
    pub(in crate::linux) fn set_watcher(&mut self, watcher: Option<OutputWatcher>) {
        if let Some(program) = &mut self.user_program {
            program.printed.watcher = watcher;
        }
    }

    pub(in crate::linux) fn obey_watcher(&mut self) {
        let status = self.user_program.as_ref().and_then(|program| program.printed.due_status);
        if let Some(status) = status
            && self.processes.is_server_alive()
        {
            self.end_process(0, Exit::Status(status));
        }
    }

    pub(in crate::linux::kernel) fn count_output(&mut self, bytes: &[u8]) -> CallResult<()> {
        self.count(Written::Output(bytes))
    }

    pub(super) fn count_report(&mut self, bytes: &[u8]) -> CallResult<()> {
        self.count(Written::Report(bytes))
    }

    fn count(&mut self, written: Written<'_>) -> CallResult<()> {
        let bytes = written.bytes();
        let Some(printed) = self.user_program.as_mut().map(|program| &mut program.printed) else {
            return Ok(());
        };
        printed.due_status = printed.due_status.or_else(|| printed.watcher.as_ref()?(printed.bytes, written));
        printed.bytes += bytes.len();
        printed.lines += bytes.split_inclusive(|&byte| byte == b'\n').count().max(1);
        let amount = if printed.bytes > MOST_MIB << 20 {
            format!("{MOST_MIB} MiB")
        } else if printed.lines > MOST_MILLION_LINES * 1_000_000 {
            format!("{MOST_MILLION_LINES} million lines or parts of lines")
        } else {
            return Ok(());
        };
        Err(Stop::Refused(BinaryError::Unsupported(format!(
            "the program has printed more than {amount}; let it print less"
        ))))
    }
}
