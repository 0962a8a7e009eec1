//! Shows the progress of long work on standard error: at a terminal as a line that is updated, otherwise as a new line
//! from time to time.

use std::io::IsTerminal;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use rcsim_explore::{Progress, Swept};
use rcsim_protocol::phrases::{counted, counted_with_commas};
use rcsim_scenario::Span;

use crate::background::in_background;
use crate::output::terminal::Terminal;
use crate::stopwatch::Stopwatch;

const TIMES_A_SECOND: u8 = 10;
const TICK: Duration = Duration::from_millis(1000 / TIMES_A_SECOND as u64);
/// Work that ends within this time needs no spinner.
const SPINNER_DELAY: Duration = Duration::from_millis(500);
/// The interval between lines without a terminal.
const PLAIN_EVERY: Duration = Duration::from_secs(10);

pub(crate) struct ProgressDisplay<'a> {
    terminal: &'a Terminal,
    bar: Option<ProgressBar>,
    told: Duration,
}

impl<'a> ProgressDisplay<'a> {
    /// Starts the display for a sweep with this number of seeds.
    pub(crate) fn new(seeds: u64, terminal: &'a Terminal) -> ProgressDisplay<'a> {
        if cfg!(debug_assertions) && is_watched(terminal) {
            terminal.note("this build is not optimised: `cargo run --release` is about ten times as fast");
        }
        let bar = is_watched(terminal).then(|| {
            let target = ProgressDrawTarget::stderr_with_hz(TIMES_A_SECOND);
            let bar = ProgressBar::with_draw_target(Some(seeds), target);
            let look = ProgressStyle::with_template("{spinner} {wide_bar} {pos}/{len} {msg} {eta} left");
            let bar = look.map_or(bar.clone(), |look| bar.clone().with_style(look));
            // The spinner moves even while a long run keeps the counts from changing.
            bar.enable_steady_tick(TICK);
            bar
        });
        ProgressDisplay { terminal, bar, told: Duration::ZERO }
    }

    /// Updates the display.
    pub(crate) fn show(&mut self, progress: &Progress) {
        let text = format!(
            "{} not passed, {}, {}, {}",
            progress.failed,
            counted(progress.findings, "finding"),
            counted(progress.situations, "situation"),
            rate(progress.fresh, progress.wall)
        );
        self.show_text(progress.done, progress.all, progress.wall, text);
    }

    /// Shows how many of all seeds are done after this time, with a text.
    pub(crate) fn show_text(&mut self, done: u64, all: u64, wall: Duration, text: String) {
        if let Some(bar) = &self.bar {
            bar.set_position(done);
            bar.set_message(text);
        } else if wall >= self.told + PLAIN_EVERY {
            self.told = wall;
            self.terminal.note(&format!("{done} of {}, {text}", counted_with_commas(all, "seed")));
        }
    }

    /// Prints a note without disturbing the display.
    pub(crate) fn note(&self, text: &str) {
        beside(self.bar.as_ref(), || self.terminal.note(text));
    }

    /// Removes the display and prints the speed.
    pub(crate) fn finish(self, swept: &Swept, jobs: usize) {
        if let Some(bar) = self.bar {
            bar.finish_and_clear();
        }
        let cores = jobs.min(rcsim_explore::cores()).max(1);
        self.terminal.note(&speed(swept.fresh, swept.wall, cores));
    }
}

/// Shows that work of unknown length is in progress, and for how long. Only at a terminal.
pub(crate) struct Spinner<'a> {
    terminal: &'a Terminal,
    bar: Option<ProgressBar>,
    since_line: Mutex<Stopwatch>,
}

impl<'a> Spinner<'a> {
    /// Starts the display; `what` describes the work.
    pub(crate) fn new(what: &str, terminal: &'a Terminal) -> Spinner<'a> {
        let bar = is_watched(terminal).then(|| {
            let bar = ProgressBar::hidden();
            let look = ProgressStyle::with_template("{spinner} {msg}, {elapsed}");
            let bar = look.map_or(bar.clone(), |look| bar.clone().with_style(look));
            bar.set_message(what.to_owned());
            show_after_delay(&bar);
            bar
        });
        Spinner { terminal, bar, since_line: Mutex::new(Stopwatch::start()) }
    }

    /// Shows the display while this work lasts.
    pub(crate) fn during<T>(what: &str, terminal: &Terminal, work: impl FnOnce() -> T) -> T {
        let _spinner = Spinner::new(what, terminal);
        work()
    }

    /// Shows how far the work is; without a display, as a new line from time to time.
    pub(crate) fn update_or_log(&self, text: String) {
        let mut since_line = self.since_line.lock().unwrap_or_else(PoisonError::into_inner);
        if self.bar.is_none() && since_line.millis() >= PLAIN_EVERY.as_millis() as f64 {
            *since_line = Stopwatch::start();
            self.terminal.note(&text);
        }
        self.update(text);
    }

    /// Shows how far the work is, if there is a display.
    pub(crate) fn update(&self, text: String) {
        if let Some(bar) = &self.bar {
            bar.set_message(text);
        }
    }

    /// Prints a note without disturbing the display.
    pub(crate) fn note(&self, text: &str) {
        self.beside(|| self.terminal.note(text));
    }

    /// Calls a function that prints whole lines, without disturbing the display.
    pub(crate) fn beside<T>(&self, print: impl FnOnce() -> T) -> T {
        beside(self.bar.as_ref(), print)
    }
}

impl Drop for Spinner<'_> {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

/// Shows the virtual time of a run that takes long.
pub(crate) struct RunProgress<'a> {
    until_s: u64,
    watch: Stopwatch,
    silence: Duration,
    spinner: Spinner<'a>,
}

impl<'a> RunProgress<'a> {
    /// How often it needs the time, in virtual ns.
    pub(crate) const EVERY_NS: u64 = 1_000_000_000;

    pub(crate) fn new(until: Span, terminal: &'a Terminal) -> RunProgress<'a> {
        RunProgress {
            until_s: until.as_millis() / 1000,
            watch: Stopwatch::start(),
            silence: if is_watched(terminal) { SPINNER_DELAY } else { 3 * PLAIN_EVERY },
            spinner: Spinner::new("simulating", terminal),
        }
    }

    pub(crate) fn show(&mut self, now_ns: u64) {
        if self.watch.elapsed() < self.silence {
            return;
        }
        let now_s = Duration::from_nanos(now_ns).as_secs();
        let until_s = self.until_s;
        // The text of the last second stays during the final checks and the trials of repairs.
        self.spinner.update_or_log(match now_s + 1 < until_s {
            true => format!("simulated {now_s} of {until_s} s"),
            false => format!("simulated {now_s} s; judging the run"),
        });
    }
}

/// Makes a hidden spinner visible if its work lasts. One that has finished by then draws nothing.
fn show_after_delay(bar: &ProgressBar) {
    let bar = bar.downgrade();
    in_background(move || {
        std::thread::sleep(SPINNER_DELAY);
        if let Some(bar) = bar.upgrade() {
            bar.set_draw_target(ProgressDrawTarget::stderr_with_hz(TIMES_A_SECOND));
            bar.enable_steady_tick(TICK);
        }
    });
}

fn beside<T>(bar: Option<&ProgressBar>, print: impl FnOnce() -> T) -> T {
    match bar {
        Some(bar) => bar.suspend(print),
        None => print(),
    }
}

/// Whether standard error is a terminal on which a line can be updated.
fn is_watched(terminal: &Terminal) -> bool {
    terminal.level.is_some() && std::io::stderr().is_terminal()
}

fn per_second(seeds: u64, wall: Duration) -> f64 {
    seeds as f64 / wall.as_secs_f64().max(1e-9)
}

fn rate(seeds: u64, wall: Duration) -> String {
    format!("{:.1} seeds/s", per_second(seeds, wall))
}

fn speed(seeds: u64, wall: Duration, cores: usize) -> String {
    format!(
        "{} in {:.1} s on {}: {}, {:.1} per core",
        counted_with_commas(seeds, "seed"),
        wall.as_secs_f64(),
        counted(cores, "core"),
        rate(seeds, wall),
        per_second(seeds, wall) / cores as f64
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_seed_and_one_core_are_singular() {
        let wall = Duration::from_secs(2);
        assert_eq!(speed(1, wall, 1), "1 seed in 2.0 s on 1 core: 0.5 seeds/s, 0.5 per core");
        assert_eq!(speed(8, wall, 2), "8 seeds in 2.0 s on 2 cores: 4.0 seeds/s, 2.0 per core");
    }
}
