//! `--debug-at`: holds a run at a virtual time, so that the user can attach a debugger to a server.

use std::io;
use std::sync::Arc;

use rcsim_report::shell;
use rcsim_report::table::{Align, table};
use rcsim_runner::{RunningBinary, Servers};
use rcsim_scenario::Span;

use crate::input::input_line;
use crate::interrupt;
use crate::output::terminal::Terminal;

/// A system call of the server reaches the simulation as the signal SIGSYS, at which gdb would stop.
const IGNORE_SIGSYS: &str = "handle SIGSYS nostop noprint pass";

/// Makes a run with these servers wait for Enter at this time.
pub(crate) fn stop_at(servers: Servers, at: Span, terminal: &Terminal) -> Servers {
    let terminal = terminal.clone();
    let wait = move |running: &[RunningBinary]| {
        interrupt::wait_unless_interrupted(|| {
            terminal.aside(&instructions(at, running));
            // The end of the input continues the run, as Enter does.
            drop(input_line::read(&mut io::stdin().lock()));
        });
    };
    servers.stopping_at(at.as_nanos(), Arc::new(wait))
}

fn instructions(at: Span, running: &[RunningBinary]) -> String {
    if running.is_empty() {
        return format!(
            "the run is stopped at {at}, when no server binary is running; press Enter to continue\n"
        );
    }
    let row = |binary: &RunningBinary| {
        let process_id = binary.process_id.to_string();
        vec![
            format!("  {}", binary.node),
            shell::command(&["gdb", "-q", "-ex", IGNORE_SIGSYS, "-p", &process_id]),
        ]
    };
    let rows: Vec<Vec<String>> = running.iter().map(row).collect();
    format!(
        "the run is stopped at {at} of virtual time; to debug a server, run its command in another terminal:\n{}\n\
         set breakpoints and type `continue` in gdb, then press Enter here\n",
        table(&rows, &[Align::Left, Align::Left]).join("\n")
    )
}
