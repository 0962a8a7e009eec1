//! Exit codes (`docs/exit-codes.md`), and the handling of panics.

use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;

use rcsim_explore::RunConclusion;
use rcsim_observe::Verdict;
use rcsim_report::escape::{in_line, in_lines};

use crate::terminal::Terminal;
use crate::{checks, reproduction};

/// How the command ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Exit {
    /// Successful, without a verdict.
    Done,
    /// A run with this verdict.
    Judged(Verdict),
    /// A program inside the simulation ended with this status.
    Program(i32),
    /// Ctrl-C. The partial results were printed, and [`Terminal::interrupted`] was called.
    Interrupted,
    /// Invalid arguments or an invalid scenario.
    Usage,
    /// A panic.
    Bug,
}

impl Exit {
    /// The exit for the gravest of many runs.
    pub(crate) const fn of(gravest: RunConclusion) -> Exit {
        match gravest {
            RunConclusion::Judged(verdict) => Exit::Judged(verdict),
            RunConclusion::Bug => Exit::Bug,
        }
    }

    pub(crate) const fn code(self) -> u8 {
        match self {
            Exit::Done => 0,
            Exit::Judged(verdict) => verdict.exit_code(),
            // Only the lowest eight bits, as in a shell.
            Exit::Program(status) => status as u8,
            Exit::Interrupted => 130,
            Exit::Usage => 2,
            Exit::Bug => 70,
        }
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(exit.code())
    }
}

/// Why the command failed; always caused by the user's input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CommandError {
    /// The error message: lower case, without a full stop.
    Message(String),
    /// An error message, and further lines that belong to it, such as the end of a log.
    Detailed(String, Vec<String>),
    /// The diagnostics were already printed.
    AlreadyPrinted,
}

impl CommandError {
    /// An error whose text may have several lines.
    pub(crate) fn from_lines(text: &str) -> CommandError {
        let mut lines = text.lines().map(str::to_owned);
        CommandError::Detailed(lines.next().unwrap_or_default(), lines.collect())
    }
}

/// Ends the process after invalid arguments or a request for help. The arguments in the message are escaped.
pub(crate) fn refused(error: &clap::Error) -> ! {
    if let Some(file) = checks::junit_of_error(&error.render().to_string()).filter(|_| error.use_stderr()) {
        // The error goes to standard error in any case.
        let _ = io::stdout().write_all(file.as_bytes());
    }
    let words = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
    if words.into_iter().all(|word| in_line(&word) == word) {
        if !crate::terminal::print_usage(error) {
            error.exit();
        }
    } else {
        eprint!("{}", in_lines(&error.render().to_string()));
    }
    std::process::exit(error.exit_code())
}

/// Runs a command and prints its error. After a panic, which is always a bug of rcsim, it asks the user to report it.
pub(crate) fn guarded(terminal: &Terminal, command: impl FnOnce() -> Result<Exit, CommandError>) -> Exit {
    let exit = match catch_unwind(AssertUnwindSafe(command)) {
        Ok(Ok(exit)) => exit,
        Ok(Err(CommandError::AlreadyPrinted)) => Exit::Usage,
        Ok(Err(CommandError::Message(what))) => {
            terminal.error(&what);
            Exit::Usage
        }
        Ok(Err(CommandError::Detailed(what, lines))) => {
            terminal.error(&what);
            lines.iter().for_each(|line| terminal.error_detail(line));
            Exit::Usage
        }
        Err(_) => {
            terminal.error(&format!(
                "this is a bug in rcsim {}, not in your scenario; please report it with the lines above, the \
                 scenario, and this command:",
                env!("CARGO_PKG_VERSION"),
            ));
            terminal.error_detail(&reproduction::as_typed());
            Exit::Bug
        }
    };
    let errors = terminal.errors_without_result().filter(|_| matches!(exit, Exit::Usage | Exit::Bug));
    if let Some(file) = errors.as_deref().and_then(checks::junit_of_error) {
        // The exit code already says that the command has failed.
        let _ = terminal.exact(&file);
    }
    exit
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_those_of_the_contract() {
        let judged = [
            (Verdict::Passed, 0),
            (Verdict::Violated, 1),
            (Verdict::Liveness, 3),
            (Verdict::Nondeterministic, 4),
            (Verdict::Vacuous, 5),
            (Verdict::Unknown, 6),
        ];
        for (verdict, code) in judged {
            assert_eq!(Exit::Judged(verdict).code(), code, "{}", verdict.name());
        }
        assert_eq!([Exit::Done.code(), Exit::Usage.code(), Exit::Bug.code()], [0, 2, 70]);
    }

    #[test]
    fn a_panic_is_a_bug_of_ours_and_a_failure_is_not() {
        let terminal = Terminal::silent();
        assert_eq!(guarded(&terminal, || Err(CommandError::AlreadyPrinted)), Exit::Usage);
        assert_eq!(guarded(&terminal, || Err(CommandError::Message("no".to_owned()))), Exit::Usage);
        assert_eq!(guarded(&terminal, || panic!("a panic on purpose")), Exit::Bug);
    }
}
