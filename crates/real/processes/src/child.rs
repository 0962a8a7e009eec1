//! A program of the user's that runs beside rcsim, such as the adapter of a client library.

use std::io;
use std::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command, ExitStatus, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The IDs of the programs that have not been waited for.
static RUNNING: Mutex<Vec<u32>> = Mutex::new(Vec::new());

/// A running program. When this is dropped, it is killed with the processes that it has started.
#[derive(Debug)]
pub struct ChildProcess {
    child: Option<Child>,
    #[cfg(unix)]
    guard: Option<Child>,
    #[cfg(windows)]
    job: Option<std::os::windows::io::OwnedHandle>,
}

/// The standard streams of a program.
#[derive(Debug)]
pub struct Pipes {
    /// The child's standard input.
    pub input: ChildStdin,
    /// The child's standard output.
    pub output: ChildStdout,
    /// The child's standard error.
    pub errors: ChildStderr,
}

impl ChildProcess {
    /// Starts a program, without a shell. A name without a slash is looked up in `PATH`.
    ///
    /// # Errors
    /// The operating system cannot start it.
    pub fn start(program: &str, arguments: &[String]) -> io::Result<(ChildProcess, Pipes)> {
        ChildProcess::start_with(program, arguments, &[])
    }

    /// Starts a program like [`ChildProcess::start`], with further environment variables.
    ///
    /// # Errors
    /// The operating system cannot start it.
    pub fn start_with(
        program: &str,
        arguments: &[String],
        variables: &[(&str, &str)],
    ) -> io::Result<(ChildProcess, Pipes)> {
        // `Command` would find only an `.exe`, but npm, Maven and Gradle are batch files.
        #[cfg(windows)]
        let program = which::which(program).unwrap_or_else(|_| program.into());
        let mut command = Command::new(program);
        command.envs(variables.iter().copied());
        command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        // Launchers such as `npx` and `go run` start the real program as a child, which a group of its own includes.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        // Ctrl-C must not reach it, or its end would count as a failure.
        #[cfg(windows)]
        std::os::windows::process::CommandExt::creation_flags(
            &mut command,
            windows_sys::Win32::System::Threading::CREATE_NEW_PROCESS_GROUP,
        );
        let mut running = running();
        let mut child = command.spawn()?;
        // Joining the job fails if the program has ended already.
        #[cfg(windows)]
        let job = crate::job::enclose(&child).ok();
        running.push(child.id());
        let (Some(input), Some(output), Some(errors)) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            unreachable!("all three streams are pipes")
        };
        let process = ChildProcess {
            #[cfg(unix)]
            guard: start_guard(child.id()),
            child: Some(child),
            #[cfg(windows)]
            job,
        };
        Ok((process, Pipes { input, output, errors }))
    }

    /// Kills all programs just before this process exits without running destructors. No further one can be started.
    pub fn kill_all() {
        let running = running();
        running.iter().copied().for_each(kill_group);
        std::mem::forget(running);
    }

    /// Whether the program has ended by itself.
    pub fn has_exited(&mut self) -> bool {
        self.child.as_mut().is_none_or(has_exited)
    }

    /// Kills the program unless it has ended by itself, and returns how it ended.
    pub fn end(&mut self) -> Option<ExitStatus> {
        // Once it has been waited for, its number may belong to another process.
        let mut child = self.child.take()?;
        kill_group(child.id());
        running().retain(|id| *id != child.id());
        let _ = child.kill();
        #[cfg(unix)]
        if let Some(mut guard) = self.guard.take() {
            let _ = guard.wait();
        }
        #[cfg(windows)]
        drop(self.job.take());
        child.wait().ok()
    }
}

impl Drop for ChildProcess {
    fn drop(&mut self) {
        self.end();
    }
}

fn running() -> MutexGuard<'static, Vec<u32>> {
    RUNNING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts a shell in the program's group, which kills that group when its input ends. Only this process has the other end
/// of that pipe, so the programs do not outlive even its SIGKILL. `None` if the system has no shell.
#[cfg(unix)]
fn start_guard(leader: u32) -> Option<Child> {
    let mut command = Command::new("/bin/sh");
    command.args(["-c", "read -r line; kill -s KILL 0"]).env_clear();
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
    std::os::unix::process::CommandExt::process_group(&mut command, leader.cast_signed());
    command.spawn().ok()
}

/// Leaves the process a zombie, so that no other group gets its number before its own is killed.
#[cfg(unix)]
fn has_exited(child: &mut Child) -> bool {
    use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};
    let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    !matches!(waitid(WaitId::Pid(Pid::from_child(child)), options), Ok(None))
}

#[cfg(not(unix))]
fn has_exited(child: &mut Child) -> bool {
    !matches!(child.try_wait(), Ok(None))
}

#[cfg(unix)]
fn kill_group(leader: u32) {
    use rustix::process::{Pid, Signal, kill_process_group};
    if let Some(leader) = Pid::from_raw(leader.cast_signed()) {
        // An error means that nothing is left to kill.
        let _ = kill_process_group(leader, Signal::KILL);
    }
}

/// On Windows, the job does this.
#[cfg(not(unix))]
fn kill_group(_leader: u32) {}
