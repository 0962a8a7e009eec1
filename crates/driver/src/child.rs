//! A program of the user's that runs beside rcsim, such as the adapter of a client library.

use std::io;
use std::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command, ExitStatus, Stdio};

/// A running program. When this is dropped, it is killed with the processes that it has started.
#[derive(Debug)]
pub struct ChildProcess(Option<Child>);

/// The standard streams of a program.
#[derive(Debug)]
pub struct Pipes {
    /// Its standard input.
    pub input: ChildStdin,
    /// Its standard output.
    pub output: ChildStdout,
    /// Its standard error.
    pub errors: ChildStderr,
}

impl ChildProcess {
    /// Starts a program, without a shell. A name without a slash is looked up in `PATH`.
    ///
    /// # Errors
    /// The operating system cannot start it.
    pub fn start(program: &str, arguments: &[String]) -> io::Result<(ChildProcess, Pipes)> {
        let mut command = Command::new(program);
        command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        // Launchers such as `npx` and `go run` start the real program as a child, which a group of its own includes.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let mut child = command.spawn()?;
        let (Some(input), Some(output), Some(errors)) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            unreachable!("all three streams are pipes")
        };
        Ok((ChildProcess(Some(child)), Pipes { input, output, errors }))
    }

    /// Kills the program unless it has ended by itself, and returns how it ended.
    pub fn end(&mut self) -> Option<ExitStatus> {
        // Once it has been waited for, its number may belong to another process.
        let mut child = self.0.take()?;
        #[cfg(unix)]
        {
            use rustix::process::{Pid, Signal, kill_process_group};
            // An error means that nothing is left to kill.
            let _ = kill_process_group(Pid::from_child(&child), Signal::KILL);
        }
        let _ = child.kill();
        child.wait().ok()
    }
}

impl Drop for ChildProcess {
    fn drop(&mut self) {
        self.end();
    }
}
