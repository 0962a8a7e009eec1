//! The state of a running shell, and how a script begins and ends.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use litemap::LiteMap;

use crate::files::Files;
use crate::limits::{DEEPEST_CALLS, Meter};
use crate::machine::{Dialect, Ending, Machine, Writer};
use crate::processes::{MAIN_PROCESS, Processes, supervise};
use crate::redirection::Stream;
use crate::syntax::{List, ShellCommand};
use crate::variables::{SavedVariable, Variables};

/// The folders in which programs are looked for, unless the container sets others.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The reason why the commands that follow are not executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flow {
    Break(u32),
    Continue(u32),
    Return(i32),
    Exit(i32),
    /// After some errors bash continues with the next line of the script.
    SkipLine,
    /// A refusal or a limit ends the whole script; the meter has the reason.
    Stop,
}

pub(crate) type CommandOutcome = Result<i32, Flow>;
pub(crate) type Running<'a, T> = Pin<Box<dyn Future<Output = Result<T, Flow>> + Send + 'a>>;

/// The state that all shells and jobs of a script share.
#[derive(Default)]
pub(crate) struct Shared {
    pub(crate) meter: Meter,
    pub(crate) files: Mutex<Files>,
    pub(crate) processes: Mutex<Processes>,
}

/// The options of `set` and `shopt`.
#[derive(Clone, Copy, Default)]
pub(crate) struct Settings {
    pub(crate) ends_at_error: bool,
    pub(crate) ends_at_unset: bool,
    pub(crate) sees_pipe_errors: bool,
    pub(crate) exports_all: bool,
    pub(crate) skips_globs: bool,
    pub(crate) drops_unmatched_globs: bool,
    pub(crate) traces: bool,
    pub(crate) inherits_error_trap: bool,
    pub(crate) controls_jobs: bool,
}

/// A shell.
#[derive(Clone)]
pub struct Interpreter {
    pub(crate) machine: Arc<dyn Machine>,
    pub(crate) shared: Arc<Shared>,
    pub(crate) dialect: Dialect,
    /// The shell behind `sh`.
    pub(crate) sh: Dialect,
    pub(crate) variables: Variables,
    /// For each running function, the variables that its `local` ones hide.
    pub(crate) frames: Vec<BTreeMap<String, SavedVariable>>,
    pub(crate) functions: Arc<LiteMap<String, Arc<ShellCommand>>>,
    pub(crate) arguments: Arc<Vec<String>>,
    /// `$0`
    pub(crate) name: String,
    pub(crate) folder: String,
    pub(crate) streams: BTreeMap<u32, Stream>,
    /// The container's own standard output and standard error.
    pub(crate) terminal: [Writer; 2],
    /// The output of the `<(…)` of the running commands.
    pub(crate) pipes: Vec<Arc<str>>,
    /// `$?`
    pub(crate) status: i32,
    /// The status of the last `$(…)` of the present command.
    pub(crate) substitution_status: Option<i32>,
    /// `PIPESTATUS`
    pub(crate) pipe_statuses: Vec<i32>,
    pub(crate) settings: Settings,
    /// The status with which bash ends at an unset variable: 127 for `bash -c`.
    pub(crate) unset_status: i32,
    pub(crate) exit_trap: Option<Arc<str>>,
    pub(crate) error_trap: Option<Arc<str>>,
    /// The number of conditions around the present command; errors there do not end the script.
    pub(crate) conditions: u32,
    /// Whether the script continues in the same way whether or not the present command fails.
    pub(crate) ignores_status: bool,
    /// The number of loops around the present command.
    pub(crate) loops: u32,
    /// The number of files that are being read by `.`.
    pub(crate) sourced: u32,
    pub(crate) depth: u32,
    /// The job that this shell runs in.
    pub(crate) process: u32,
    /// Whether this shell is the job's own process, which `exec` replaces.
    pub(crate) owns_process: bool,
    /// Whether the next program replaces the job's process.
    pub(crate) is_last: bool,
    /// `$$`
    pub(crate) shell_id: u32,
    pub(crate) jobs: Arc<BTreeSet<u32>>,
    /// `$!`
    pub(crate) last_job: Option<u32>,
    /// The number of sleeps so far.
    pub(crate) sleeps: u64,
}

pub(crate) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // A run has one thread, and after a panic the data is still consistent.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Interpreter {
    /// A shell on this machine that prints to these writers: bash if `is_bash`, else the machine's `sh`.
    pub fn new(machine: Arc<dyn Machine>, out: Writer, err: Writer, is_bash: bool) -> Interpreter {
        let sh = machine.sh();
        let mut streams = BTreeMap::new();
        streams.insert(0, Stream::Null);
        streams.insert(1, Stream::Terminal(Arc::clone(&out)));
        streams.insert(2, Stream::Terminal(Arc::clone(&err)));
        let mut shell = Interpreter {
            machine,
            shared: Arc::default(),
            dialect: if is_bash { Dialect::Bash } else { sh },
            sh,
            variables: Variables::default(),
            frames: Vec::new(),
            functions: Arc::default(),
            arguments: Arc::default(),
            name: if is_bash { "bash" } else { "sh" }.to_owned(),
            folder: "/data".to_owned(),
            streams,
            terminal: [out, err],
            pipes: Vec::new(),
            status: 0,
            substitution_status: None,
            pipe_statuses: Vec::new(),
            settings: Settings::default(),
            unset_status: 1,
            exit_trap: None,
            error_trap: None,
            conditions: 0,
            ignores_status: false,
            loops: 0,
            sourced: 0,
            depth: 0,
            process: MAIN_PROCESS,
            owns_process: true,
            is_last: false,
            shell_id: MAIN_PROCESS,
            jobs: Arc::default(),
            last_job: None,
            sleeps: 0,
        };
        shell.export("PATH", PATH);
        shell.export("HOME", "/root");
        shell
    }

    /// For a machine whose `sleep` returns at once: the interpreter orders the sleeps of jobs itself, and limits the
    /// steps of the whole script.
    pub fn hurried(self) -> Interpreter {
        self.meter().hurry();
        self
    }

    /// Sets and exports a variable.
    pub fn export(&mut self, name: &str, value: &str) {
        self.variables.export(name, value);
    }

    /// Sets the arguments of the script, `$1` and so on.
    pub fn set_arguments(&mut self, arguments: Vec<String>) {
        self.arguments = Arc::new(arguments);
    }

    /// The folder that relative paths begin at.
    pub fn set_folder(&mut self, folder: &str) {
        folder.clone_into(&mut self.folder);
    }

    /// Reads and executes a script, in the shell that its `#!` line names, if it has one.
    pub async fn execute(mut self, text: &str) -> Ending {
        if let Some(dialect) = Dialect::of_first_line(text) {
            self.dialect = dialect;
            if self.sh == Dialect::Generic && dialect != Dialect::Bash {
                self.sh = dialect;
            }
        }
        let machine = Arc::clone(&self.machine);
        let shared = Arc::clone(&self.shared);
        let main = Box::pin(async move {
            self.set_own_variables();
            let outcome = self.main_script(text).await;
            self.finish(outcome).await
        });
        supervise(&*machine, &shared, main).await
    }

    /// Executes a script that was read by [`parse`](crate::parse). The result is its exit status: 0 if it only keeps its
    /// container alive. A refusal or a limit is printed, and gives 2.
    pub async fn run(mut self, script: &List) -> i32 {
        let machine = Arc::clone(&self.machine);
        let shared = Arc::clone(&self.shared);
        let err = Arc::clone(&self.terminal[1]);
        let main = Box::pin(async move {
            self.set_own_variables();
            let outcome = self.list(script).await;
            self.finish(outcome).await
        });
        match supervise(&*machine, &shared, main).await {
            Ending::Exited(status) => status,
            Ending::Stays | Ending::Unfinished => 0,
            Ending::Refused(message) | Ending::OverLimit(message) => {
                err(&format!("rcsim: {message}\n"));
                2
            }
        }
    }

    /// Sets the variables that a shell sets when it starts.
    pub(crate) fn set_own_variables(&mut self) {
        self.variables.export("PWD", &self.folder);
        self.variables.change("IFS", |variable| variable.put(0, " \t\n".to_owned()));
        if self.dialect == Dialect::Bash {
            for (name, value) in [("BASH_SOURCE", &*self.name), ("BASH_VERSION", "5.2.15(1)-release")] {
                self.variables.change(name, |variable| variable.put(0, value.to_owned()));
            }
        }
    }

    pub(crate) fn meter(&self) -> &Meter {
        &self.shared.meter
    }

    /// Whether the shell has the syntax and the builtins of bash.
    pub(crate) fn is_bash(&self) -> bool {
        matches!(self.dialect, Dialect::Bash | Dialect::Generic)
    }

    /// Whether the small programs are those of BusyBox, not those of GNU.
    pub(crate) fn has_busybox(&self) -> bool {
        self.sh == Dialect::Ash
    }

    /// Ends the whole script because this thing is not simulated.
    pub(crate) fn refuse(&self, subject: impl Display) -> Flow {
        let subject = subject.to_string();
        let shown: String = subject.chars().take(200).collect();
        self.meter()
            .refuse(format!("{shown}{} is not simulated", if shown.len() < subject.len() { "…" } else { "" }))
    }

    /// Prints an error of the shell.
    pub(crate) fn complain(&self, message: impl Display) {
        self.print_error(&format!("{}: {message}\n", self.name));
    }

    /// Reports an error in an expansion or an assignment.
    pub(crate) fn fail_expansion(&self, message: impl Display) -> Flow {
        self.complain(message);
        if self.is_bash() { Flow::SkipLine } else { Flow::Exit(2) }
    }

    /// Reports a variable that must be set and is not.
    pub(crate) fn fail_unset(&self, name: &str, message: &str) -> Flow {
        self.complain(format_args!("{name}: {message}"));
        let bash_status = if self.settings.ends_at_error { 1 } else { self.unset_status };
        Flow::Exit(if self.is_bash() { bash_status } else { 2 })
    }

    /// Reports the wrong use of a special builtin, which ends every shell but bash.
    pub(crate) fn fail_special(&self, message: impl Display, bash_status: i32) -> CommandOutcome {
        self.complain(message);
        if self.is_bash() { Ok(bash_status) } else { Err(Flow::Exit(2)) }
    }

    /// Counts a command.
    pub(crate) async fn step(&self) -> Result<(), Flow> {
        if self.meter().step()? {
            let now_ms = self.now_ms().await;
            self.meter().renew(now_ms)?;
        }
        Ok(())
    }

    /// Goes one level deeper. The caller lowers `depth` again.
    pub(crate) fn descend(&mut self) -> Result<(), Flow> {
        if self.depth >= DEEPEST_CALLS {
            let limit =
                format!("{DEEPEST_CALLS} levels of nested commands: look for a function that calls itself");
            return Err(self.meter().exceed(limit));
        }
        self.depth += 1;
        Ok(())
    }

    /// A copy of the shell for commands whose changes do not last.
    pub(crate) fn subshell(&self) -> Result<Box<Interpreter>, Flow> {
        let locals: usize = self.frames.iter().map(BTreeMap::len).sum();
        self.meter().spend(4 * (self.variables.count() + locals + self.streams.len() + self.pipes.len()))?;
        self.meter().spend((self.name.len() + self.folder.len()) / 16)?;
        let mut inner = Box::new(self.clone());
        (inner.exit_trap, inner.jobs, inner.unset_status) = (None, Arc::default(), 1);
        (inner.owns_process, inner.is_last) = (false, false);
        if !self.settings.inherits_error_trap {
            inner.error_trap = None;
        }
        Ok(inner)
    }

    /// Ends this shell: runs its `EXIT` trap, and gives its exit status.
    pub(crate) async fn finish(&mut self, outcome: CommandOutcome) -> i32 {
        self.status = match outcome {
            Ok(status) | Err(Flow::Return(status) | Flow::Exit(status)) => status,
            Err(Flow::Break(_) | Flow::Continue(_)) => 0,
            Err(Flow::SkipLine | Flow::Stop) => 1,
        };
        let status = self.status;
        let Some(trap) = self.exit_trap.take() else { return status };
        (self.conditions, self.loops) = (0, 0);
        match self.evaluate(&trap).await {
            Err(Flow::Exit(status)) => status,
            _ => status,
        }
    }
}
