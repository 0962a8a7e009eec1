//! Exit codes (`docs/reference/exit-codes.md`), and the errors that end a command.

use std::process::ExitCode;

use rcsim_explore::RunConclusion;
use rcsim_observe::Verdict;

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
}
