//! What lies outside of the shell: programs, time, files that are there already, and the addresses of hosts.

use std::collections::BTreeMap;
use std::future::Future;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;

use crate::files::Entry;
use crate::interpreter::{Shared, locked};

/// Takes what a command prints.
pub type Writer = Arc<dyn Fn(&str) + Send + Sync>;

/// The status of a program that does not end by itself, such as a server in the foreground.
pub const STAYS: i32 = i32::MIN;

/// The status of a program that continues as a daemon. The script sees 0, and can send signals to the process.
pub const DETACHED: i32 = i32::MIN + 1;

/// The shell that runs a script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dialect {
    /// The `sh` of an unknown system: bash without brace expansion.
    Generic,
    /// The `sh` of Debian images.
    Dash,
    /// The `sh` of Alpine images. The small programs are those of BusyBox, too.
    Ash,
    /// bash.
    Bash,
}

impl Dialect {
    /// The shell that the `#!` line of a script names; `None` for `sh`, for other programs and without such a line.
    pub fn of_first_line(text: &str) -> Option<Dialect> {
        let line = text.lines().next()?.strip_prefix("#!")?;
        line.split_whitespace().find_map(|word| match word.rsplit('/').next()? {
            "bash" => Some(Dialect::Bash),
            "dash" => Some(Dialect::Dash),
            "ash" => Some(Dialect::Ash),
            _ => None,
        })
    }
}

/// The end of a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The script ended with this exit status.
    Exited(i32),
    /// The script only keeps its container alive from now on: a server in the foreground, `sleep infinity`.
    Stays,
    /// The script needs something that is not simulated; the message names it.
    Refused(String),
    /// The script passed a limit of the interpreter; the message names it.
    OverLimit(String),
    /// A [hurried](crate::Interpreter::hurried) script was still waiting in a loop when its steps were used up.
    Unfinished,
}

/// A machine's knowledge of a folder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Folder {
    /// There is no such folder.
    Missing,
    /// The folder has the files and folders with these names.
    Listed(Vec<String>),
    /// The folder exists, but its content is unknown: listing it is refused.
    Unlisted,
    /// The machine has no file system: scripts may write to any folder, and see only their own files.
    Unknown,
}

/// A signal that ends a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// SIGTERM or SIGINT: a server shuts down in good order.
    Terminate,
    /// SIGKILL.
    Kill,
}

/// A program that runs; its result is the exit status, [`STAYS`] or [`DETACHED`].
pub type RunningCall<'m> = Pin<Box<dyn Future<Output = i32> + Send + 'm>>;

/// The call of a program.
#[derive(Clone)]
pub struct Call {
    /// The command's name and arguments.
    pub words: Vec<String>,
    /// The exported variables.
    pub environment: BTreeMap<String, String>,
    /// The text on its standard input; `None` if that is empty, as for a container without a terminal.
    pub input: Option<String>,
    /// The command's standard output.
    pub out: Writer,
    /// The command's standard error.
    pub err: Writer,
    /// Whether the script waits for it, unlike for a job that it has started with `&`.
    pub is_foreground: bool,
    pub(crate) shared: Arc<Shared>,
    pub(crate) folder: String,
    pub(crate) process: u32,
}

impl Call {
    /// The folder that it is called in.
    pub fn folder(&self) -> &str {
        &self.folder
    }

    /// The process ID, by which [`Machine::signal`] and [`Machine::is_running`] name the program later.
    pub fn process(&self) -> u32 {
        self.process
    }

    /// Ends the whole script with [`Ending::Refused`] when the program returns.
    pub fn refuse(&self, message: &str) {
        self.shared.meter.refuse(message.to_owned());
    }

    /// Writes a file that the script can read, such as a pid file. The path is absolute.
    pub fn write(&self, path: &str, text: &str) {
        self.put(path, Entry::Text(text.to_owned()));
    }

    /// Makes a file whose content is unknown, such as a server's log: it exists, but reading it is refused.
    pub fn write_unknown(&self, path: &str) {
        self.put(path, Entry::Opaque);
    }

    fn put(&self, path: &str, entry: Entry) {
        // At the limit the meter stops the script.
        _ = locked(&self.shared.files).put(path, entry, &self.shared.meter);
    }

    /// The folders that scripts have made so far, by their absolute paths.
    pub fn made_folders(&self) -> Vec<String> {
        let files = locked(&self.shared.files);
        let folders = files.entries.iter().filter(|(_, entry)| matches!(entry, Entry::Folder));
        folders.map(|(path, _)| path.clone()).collect()
    }

    /// Whether a script has removed the machine's file or folder at this absolute path.
    pub fn is_removed(&self, path: &str) -> bool {
        locked(&self.shared.files).is_removed(path)
    }

    /// The files that scripts have written so far, by their absolute paths.
    pub fn written(&self) -> BTreeMap<String, String> {
        let mut texts = BTreeMap::new();
        for (path, entry) in &locked(&self.shared.files).entries {
            if let Entry::Text(text) = entry {
                texts.insert(path.clone(), text.clone());
            }
        }
        texts
    }
}

/// The machine that a script runs on.
pub trait Machine: Send + Sync {
    /// Whether the machine has this program. The shell asks before it looks for a tool of its own.
    fn has(&self, program: &str) -> bool;

    /// Runs a program that it has.
    fn run(&self, call: Call) -> RunningCall<'_>;

    /// Waits for this many ns.
    fn sleep(&self, span_ns: u64) -> Pin<Box<dyn Future<Output = ()> + Send + '_>>;

    /// The time since its start, in ms.
    fn now_ms(&self) -> Pin<Box<dyn Future<Output = u64> + Send + '_>>;

    /// The text of a file that is there from the start.
    fn read(&self, path: &str) -> Option<String>;

    /// The address of a host; that of this machine for an empty name.
    fn address(&self, name: &str) -> Option<IpAddr>;

    /// Returns a handle to this machine for commands that run at the same time.
    fn beside(&self) -> Arc<dyn Machine>;

    /// The shell behind `sh`.
    fn sh(&self) -> Dialect {
        Dialect::Generic
    }

    /// Whether the image certainly has no such program: the call fails with "not found". Other unknown programs are
    /// refused. The shell no longer asks after a script has installed packages.
    fn lacks(&self, _program: &str) -> bool {
        false
    }

    /// A folder as it is at the start, by its absolute path.
    fn folder(&self, _path: &str) -> Folder {
        Folder::Unknown
    }

    /// Ends a process whose call returned [`STAYS`] or [`DETACHED`].
    fn signal(&self, _process: u32, _signal: Signal) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(std::future::ready(()))
    }

    /// Whether a process whose call returned [`STAYS`] or [`DETACHED`], and that got no signal, still runs. It does
    /// not after `SHUTDOWN`.
    fn is_running(&self, _process: u32) -> Pin<Box<dyn Future<Output = bool> + Send + '_>> {
        Box::pin(std::future::ready(true))
    }
}
