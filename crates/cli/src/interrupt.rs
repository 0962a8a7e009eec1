//! Ctrl-C: the first one asks the running command to stop and print its partial results; the second one ends the
//! process. Commands that cannot stop early end at the first one. In all cases there is a message, and the exit code
//! is 130. SIGTERM and SIGHUP count as Ctrl-C.
//!
//! A run checks for Ctrl-C only between its events, and not during its final checks. Work that is started with
//! [`promptly`] therefore also has a deadline.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::background::in_background;
use crate::exit::Exit;
use crate::output::destination::discard_drafts;
use crate::output::terminal::Terminal;
use crate::stopwatch::{Stopwatch, process_time};

/// Signals within this time count as one. `timeout`, a closing terminal and the npm launcher each deliver theirs twice:
/// to the process, and to its group.
const SAME_SIGNAL_MS: f64 = 250.0;

/// Work with a deadline may use this much processor time after Ctrl-C. Real time would cost a user the partial results
/// just because the machine is busy.
const TIME_TO_STOP: Duration = Duration::from_millis(700);

/// The mode of the terminal before a line editor changed it.
#[cfg(unix)]
static TERMINAL_MODE: std::sync::OnceLock<rustix::termios::Termios> = std::sync::OnceLock::new();
/// Whether Ctrl-C was pressed.
static RAISED: AtomicBool = AtomicBool::new(false);
/// Whether the running command checks the flag.
static IS_HEEDED: AtomicBool = AtomicBool::new(false);
/// Whether the work in progress has a deadline.
static HAS_DEADLINE: AtomicBool = AtomicBool::new(false);

/// Installs the signal handler. If that is not possible, Ctrl-C ends the process immediately.
pub(crate) fn listen(terminal: &Terminal) {
    let terminal = terminal.clone();
    let mut since_first = None;
    let handler = move || {
        RAISED.store(true, Ordering::SeqCst);
        let is_first = since_first.get_or_insert_with(Stopwatch::start).millis() < SAME_SIGNAL_MS;
        if !(is_first && IS_HEEDED.load(Ordering::SeqCst)) {
            exit_immediately(&terminal, "stopped immediately; unfinished work is lost");
        }
        let terminal = terminal.clone();
        in_background(move || enforce_deadline(&terminal));
    };
    rcsim_processes::preserving_nohup(|| drop(ctrlc::set_handler(handler)));
}

/// Notes the mode of the terminal, so that a signal during a line editor's prompt does not leave it without echo.
pub(crate) fn remember_terminal_mode() {
    #[cfg(unix)]
    if let Ok(mode) = rustix::termios::tcgetattr(std::io::stdin()) {
        TERMINAL_MODE.get_or_init(|| mode);
    }
}

/// Makes the kernel kill this process when its parent dies, if the launcher of the npm package asks for that. The
/// launcher forwards other signals, but cannot forward its own SIGKILL.
#[cfg(target_os = "linux")]
pub(crate) fn die_with_launcher() {
    use rustix::process::{Signal, set_parent_process_death_signal};
    if std::env::var_os("RCSIM_DIE_WITH_PARENT").is_some() {
        // If the kernel refuses, the command still works.
        let _ = set_parent_process_death_signal(Some(Signal::KILL));
    }
}

/// The flag that the first Ctrl-C sets. A command that requests it must check it, stop, and call
/// [`Terminal::interrupted`].
pub(crate) fn flag() -> &'static AtomicBool {
    IS_HEEDED.store(true, Ordering::Relaxed);
    &RAISED
}

/// Does work that stops when its argument returns `false`. If it has not stopped within a second of Ctrl-C, the process
/// ends without results. That suits single runs, which can be repeated, but not a search that has collected results for
/// hours.
pub(crate) fn promptly<T>(work: impl FnOnce(&dyn Fn() -> bool) -> T) -> T {
    let interrupted = flag();
    HAS_DEADLINE.store(true, Ordering::SeqCst);
    let result = work(&|| !interrupted.load(Ordering::Relaxed));
    HAS_DEADLINE.store(false, Ordering::SeqCst);
    result
}

/// Whether Ctrl-C was pressed.
pub(crate) fn was_pressed() -> bool {
    RAISED.load(Ordering::Relaxed)
}

/// Runs a function that blocks and cannot check the flag, unless Ctrl-C was already pressed. Meanwhile the first Ctrl-C
/// ends the process.
pub(crate) fn wait_unless_interrupted(wait: impl FnOnce()) {
    let was_heeded = IS_HEEDED.swap(false, Ordering::SeqCst);
    if !RAISED.load(Ordering::SeqCst) {
        wait();
    }
    IS_HEEDED.store(was_heeded, Ordering::Relaxed);
}

/// Waits for the end of the process, and brings it about if work with a deadline overruns it.
fn enforce_deadline(terminal: &Terminal) -> ! {
    let deadline = process_time() + TIME_TO_STOP;
    while !(HAS_DEADLINE.load(Ordering::SeqCst) && process_time() >= deadline) {
        std::thread::sleep(Duration::from_millis(20));
    }
    exit_immediately(
        terminal,
        "a run could not be judged within a second, so there is no result; a shorter `until` makes it faster",
    )
}

/// No destructor runs, so this cleans up in their place.
fn exit_immediately(terminal: &Terminal, left: &str) -> ! {
    rcsim_processes::ChildProcess::kill_all();
    discard_drafts();
    #[cfg(unix)]
    if let Some(mode) = TERMINAL_MODE.get() {
        use rustix::termios::{OptionalActions, tcgetpgrp, tcsetattr};
        // In the background, the change would stop this process.
        if tcgetpgrp(std::io::stdin()) == Ok(rustix::process::getpgrp()) {
            let _ = tcsetattr(std::io::stdin(), OptionalActions::Now, mode);
        }
    }
    terminal.interrupted(left);
    std::process::exit(Exit::Interrupted.code().into())
}
