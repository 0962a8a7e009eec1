//! Prints why a command has failed: invalid arguments, an error or a panic.

use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};

use rcsim_report::escape::{in_line, in_lines};

use crate::exit::{CommandError, Exit};
use crate::input::secrets;
use crate::output::terminal::Terminal;
use crate::output::{checks, reproduction};

/// Ends the process after invalid arguments or a request for help. The arguments in the message are escaped.
pub(crate) fn refused(error: &clap::Error) -> ! {
    // The message quotes the argument that is in the way, which may be meant for a program and have its password.
    let message = error.render().to_string();
    let masked =
        if error.use_stderr() { secrets::in_typed_words().masked(&message) } else { message.clone() };
    if let Some(file) = checks::junit_of_error(&masked)
        && error.use_stderr()
    {
        // The error goes to standard error in any case.
        let _ = io::stdout().write_all(file.as_bytes());
    }
    let mut words = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
    if masked == message && words.all(|word| in_line(&word) == word) {
        if !crate::output::terminal::print_usage(error) {
            error.exit();
        }
    } else {
        eprint!("{}", in_lines(&masked));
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
    let errors =
        if matches!(exit, Exit::Usage | Exit::Bug) { terminal.errors_without_result() } else { None };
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
    fn a_panic_is_a_bug_of_ours_and_a_failure_is_not() {
        let terminal = Terminal::silent();
        assert_eq!(guarded(&terminal, || Err(CommandError::AlreadyPrinted)), Exit::Usage);
        assert_eq!(guarded(&terminal, || Err(CommandError::Message("no".to_owned()))), Exit::Usage);
        assert_eq!(guarded(&terminal, || panic!("a panic on purpose")), Exit::Bug);
    }
}
