//! Ctrl-C: the first one asks the running command to stop and print its partial results; the second one ends the
//! process. Commands that cannot stop early end at the first one. In all cases there is a message, and the exit code
//! is 130.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::exit::Exit;
use crate::terminal::Terminal;

/// Whether Ctrl-C was pressed.
static RAISED: AtomicBool = AtomicBool::new(false);
/// Whether the running command checks the flag.
static IS_HEEDED: AtomicBool = AtomicBool::new(false);

/// Installs the signal handler. If that is not possible, Ctrl-C ends the process immediately.
pub(crate) fn listen(terminal: &Terminal) {
    let terminal = terminal.clone();
    let caught = ctrlc::set_handler(move || {
        let is_first = !RAISED.swap(true, Ordering::Relaxed);
        if !(is_first && IS_HEEDED.load(Ordering::Relaxed)) {
            terminal.interrupted("stopped immediately; unfinished work is lost");
            std::process::exit(Exit::Interrupted.code().into());
        }
    });
    drop(caught);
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
