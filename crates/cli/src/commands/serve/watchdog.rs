//! Ends `rcsim serve` after Ctrl-C or the end of its input if the main loop cannot, because one simulated command keeps
//! it busy.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::sleep;
use std::time::Duration;

use rcsim_observe::Verdict;

use crate::background::in_background;
use crate::exit::Exit;
use crate::interrupt;
use crate::output::terminal::Terminal;

/// The time between two looks at the main loop. Looks are counted, so the time of a suspended process does not count.
const INTERVAL: Duration = Duration::from_millis(100);
/// How many looks in a row may find no turn of the main loop: after Ctrl-C, after the end of the input, and while the
/// verdict is computed.
const AFTER_INTERRUPT: u32 = 20;
const AFTER_INPUT: u32 = 50;
const FOR_VERDICT: u32 = 300;

/// What the other threads tell the watchdog.
#[derive(Clone, Default)]
pub(super) struct Watchdog(Arc<Signs>);

#[derive(Default)]
struct Signs {
    has_turned: AtomicBool,
    is_judging: AtomicBool,
    is_input_over: AtomicBool,
}

impl Watchdog {
    /// Starts watching. `until_eof`: the end of standard input ends the command.
    pub(super) fn start(until_eof: bool, terminal: &Terminal) -> Watchdog {
        let watchdog = Watchdog::default();
        let terminal = terminal.clone();
        let signs = Arc::clone(&watchdog.0);
        in_background(move || {
            let exit = signs.wait_until_stuck(until_eof);
            // Standard error may be a full pipe.
            in_background(move || {
                terminal.interrupted("the simulation did not stop in time, so there is no verdict")
            });
            sleep(2 * INTERVAL);
            std::process::exit(exit.code().into());
        });
        watchdog
    }

    pub(super) fn note_turn(&self) {
        self.0.has_turned.store(true, Ordering::Relaxed);
    }

    /// The main loop has ended.
    pub(super) fn note_judging(&self) {
        self.0.is_judging.store(true, Ordering::Relaxed);
    }

    pub(super) fn note_end_of_input(&self) {
        self.0.is_input_over.store(true, Ordering::Relaxed);
    }
}

impl Signs {
    fn wait_until_stuck(&self, until_eof: bool) -> Exit {
        let mut looks = 0;
        loop {
            sleep(INTERVAL);
            let is_input_over =
                until_eof && (self.is_input_over.load(Ordering::Relaxed) || has_input_hung_up());
            let (patience, exit) = match (interrupt::was_pressed(), is_input_over) {
                (true, _) => (AFTER_INTERRUPT, Exit::Interrupted),
                (false, true) => (AFTER_INPUT, Exit::Judged(Verdict::Unknown)),
                (false, false) => continue,
            };
            looks = if self.has_turned.swap(false, Ordering::Relaxed) { 0 } else { looks + 1 };
            if looks >= if self.is_judging.load(Ordering::Relaxed) { FOR_VERDICT } else { patience } {
                return exit;
            }
        }
    }
}

/// Whether the writer of standard input has closed it. Its reader does not see that while unread lines come first.
#[cfg(unix)]
fn has_input_hung_up() -> bool {
    use rustix::event::{PollFd, PollFlags, Timespec, poll};
    let input = std::io::stdin();
    let mut watched = [PollFd::new(&input, PollFlags::IN)];
    poll(&mut watched, Some(&Timespec::default())).is_ok() && watched[0].revents().contains(PollFlags::HUP)
}

#[cfg(not(unix))]
fn has_input_hung_up() -> bool {
    false
}
