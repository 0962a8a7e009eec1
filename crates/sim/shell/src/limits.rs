//! The limits of the interpreter, and the end of a script by a limit or a refusal.
//!
//! The reason for such an end is kept here, where no command can clear it. From then on nothing is printed and no
//! command starts, so neither `|| true` nor a subshell can hide it.

use std::fmt::Display;
use std::sync::Mutex;

use crate::interpreter::{Flow, locked};
use crate::machine::Ending;

/// Steps within one second of virtual time. A step is a command, or `BYTES_PER_STEP` bytes of text.
const MOST_STEPS: usize = 200_000;
/// Steps of a whole hurried script.
const MOST_HURRIED_STEPS: usize = 50_000;
/// A hurried script counts as waiting if it slept or called a program within this many steps.
const RECENT_STEPS: usize = 5_000;
const BYTES_PER_STEP: usize = 64;
const MIB: usize = 1 << 20;

/// Bytes of a script, a value, the words of a command, or the content of a pipe.
pub(crate) const LONGEST_TEXT: usize = 2 * MIB;
/// Bytes between `((` and `))`. The parser looks this far ahead.
pub(crate) const LONGEST_EXPRESSION: usize = 2_000;
/// Bytes of all variables of a shell.
pub(crate) const MOST_VARIABLE_BYTES: usize = 4 * MIB;
/// Bytes of all written files.
pub(crate) const MOST_FILE_BYTES: usize = 16 * MIB;
/// Bytes that a script prints to its terminal.
const MOST_OUTPUT_BYTES: usize = 16 * MIB;
/// Jobs and servers at the same time.
pub(crate) const MOST_PROCESSES: usize = 500;
/// Nesting in the text of a script, an expression or an awk program.
pub(crate) const DEEPEST_SYNTAX: u32 = 32;
/// Nesting of commands, calls and expansions while they run. The stack of WebAssembly, 1 MiB, has room for it.
pub(crate) const DEEPEST_CALLS: u32 = 64;

/// The work that a script has done, and the reason why it was stopped.
#[derive(Default)]
pub(crate) struct Meter(Mutex<MeterState>);

#[derive(Default)]
struct MeterState {
    /// In bytes, since `since_ms`.
    work: usize,
    since_ms: u64,
    /// The value of `work` at the last sleep or call of a program.
    last_wait: Option<usize>,
    printed: usize,
    is_hurried: bool,
    stop: Option<Ending>,
}

impl MeterState {
    fn budget(&self) -> usize {
        BYTES_PER_STEP * if self.is_hurried { MOST_HURRIED_STEPS } else { MOST_STEPS }
    }

    fn stop_for_steps(&mut self) -> Flow {
        let is_waiting = self.last_wait.is_some_and(|at| self.work - at < RECENT_STEPS * BYTES_PER_STEP);
        let message = match self.is_hurried {
            true => format!("the script passes the limit of {MOST_HURRIED_STEPS} steps while it is imported"),
            false => format!("the script passes the limit of {MOST_STEPS} steps within one virtual second"),
        };
        let ending = match self.is_hurried && is_waiting {
            true => Ending::Unfinished,
            false => Ending::OverLimit(message + ": look for a loop that runs without a pause"),
        };
        self.stop.get_or_insert(ending);
        Flow::Stop
    }
}

impl Meter {
    pub(crate) fn hurry(&self) {
        locked(&self.0).is_hurried = true;
    }

    pub(crate) fn is_hurried(&self) -> bool {
        locked(&self.0).is_hurried
    }

    /// The reason why the script was stopped.
    pub(crate) fn stop(&self) -> Option<Ending> {
        locked(&self.0).stop.clone()
    }

    /// Stops the script because it needs something that is not simulated.
    pub(crate) fn refuse(&self, message: String) -> Flow {
        locked(&self.0).stop.get_or_insert(Ending::Refused(message));
        Flow::Stop
    }

    /// Stops the script at a limit, such as "500 jobs".
    pub(crate) fn exceed(&self, limit: impl Display) -> Flow {
        locked(&self.0)
            .stop
            .get_or_insert(Ending::OverLimit(format!("the script passes the limit of {limit}")));
        Flow::Stop
    }

    /// Stops the script if a size is above its limit.
    pub(crate) fn bound(&self, bytes: usize, limit: usize, subject: &str) -> Result<(), Flow> {
        if bytes > limit {
            Err(self.exceed(format_args!("{} MiB for {subject}", limit / MIB)))
        } else {
            Ok(())
        }
    }

    /// Stops the script if a text is too long.
    pub(crate) fn fit(&self, bytes: usize) -> Result<(), Flow> {
        self.bound(bytes, LONGEST_TEXT, "one value, command line or pipe")
    }

    /// Counts work on this many bytes. Only commands look at the clock, so one command may overdraw the budget once.
    pub(crate) fn spend(&self, bytes: usize) -> Result<(), Flow> {
        let mut state = locked(&self.0);
        state.work = state.work.saturating_add(bytes);
        match state.stop {
            Some(_) => Err(Flow::Stop),
            None if state.work > 2 * state.budget() => Err(state.stop_for_steps()),
            None => Ok(()),
        }
    }

    /// Counts a command. Returns whether the budget is used up and needs [`Meter::renew`].
    pub(crate) fn step(&self) -> Result<bool, Flow> {
        self.spend(BYTES_PER_STEP)?;
        let state = locked(&self.0);
        Ok(state.work > state.budget())
    }

    /// Gives a new budget if a second has passed, and stops the script otherwise.
    pub(crate) fn renew(&self, now_ms: u64) -> Result<(), Flow> {
        let mut state = locked(&self.0);
        if state.work <= state.budget() {
            // Another job has renewed it while this one asked for the time.
            return Ok(());
        }
        if state.is_hurried || now_ms < state.since_ms + 1_000 {
            return Err(state.stop_for_steps());
        }
        (state.work, state.since_ms, state.last_wait) = (0, now_ms, None);
        Ok(())
    }

    /// Notes a sleep or the call of a program.
    pub(crate) fn note_wait(&self) {
        let mut state = locked(&self.0);
        state.last_wait = Some(state.work);
    }

    /// Counts bytes that go to the terminal.
    pub(crate) fn count_output(&self, bytes: usize) -> Result<(), Flow> {
        let printed = {
            let mut state = locked(&self.0);
            state.printed += bytes;
            state.printed
        };
        self.bound(printed, MOST_OUTPUT_BYTES, "its output")
    }
}
