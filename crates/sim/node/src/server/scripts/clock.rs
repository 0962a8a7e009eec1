//! The virtual run time of a script. It is computed from the script's Lua instructions, library calls and commands, never from a real
//! clock. Rules: CM-32.
//!
//! The rates are those of Redis 7.0.15 on a busy machine of 2026: 7 ns for a step of an empty loop, 2 µs for a GET.

/// Lua instructions are counted in batches of this size.
pub(super) const PORTION: u32 = 10_000;
const STEP_NS: u64 = 10;
/// The base cost of a command in ns. Each byte of the command and of its reply adds 1 ns.
const COMMAND_NS: u64 = 2_000;
/// A script that reads the clock this often in a row is waiting. Each further reading takes [`POLL_NS`], which keeps the
/// wait cheap to simulate.
const POLLS_AT_FULL_SPEED: u32 = 1_000;
/// A script that has read the clock this often in all is waiting too, even if it runs other commands in between. That
/// takes about a second at full speed; a script that only timestamps its work rarely gets there.
const ALL_POLLS_AT_FULL_SPEED: u32 = 250_000;
const POLL_NS: u64 = 100_000;
/// A script whose stack is kept runs at most this far ahead of the virtual time.
const SLICE_NS: u64 = 5_000_000;
/// The time slices of a replayed script grow by an eighth until the script has run this long, and then double.
const FINE_SLICES_NS: u64 = 250_000_000;
/// A script shorter than this takes no virtual time, because node clocks count milliseconds.
const SHORTEST_NS: u64 = 1_000_000;

/// The clock of one run of a script.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ScriptClock {
    /// The duration of all Lua instructions and commands so far.
    elapsed_ns: u64,
    /// The part of `elapsed_ns` that has already passed in the simulation.
    passed_ns: u64,
    /// The part of `elapsed_ns` that the script spent polling the clock.
    waited_ns: u64,
    /// The number of clock reads (TIME, `os.clock`) since the script's last other command.
    polls: u32,
    /// The number of clock reads since the script began.
    all_polls: u32,
}

impl ScriptClock {
    pub(super) fn count_instruction_batches(&mut self, batches: u64) {
        self.elapsed_ns += batches * u64::from(PORTION) * STEP_NS;
    }

    pub(super) fn count_command(&mut self, bytes: u64) {
        self.elapsed_ns += COMMAND_NS + bytes;
        self.polls = 0;
    }

    /// Counts TIME or `os.clock()`.
    pub(super) fn count_poll(&mut self) {
        self.elapsed_ns += COMMAND_NS;
        self.polls = self.polls.saturating_add(1);
        self.all_polls = self.all_polls.saturating_add(1);
        if self.polls > POLLS_AT_FULL_SPEED || self.all_polls > ALL_POLLS_AT_FULL_SPEED {
            self.elapsed_ns += POLL_NS;
            self.waited_ns += POLL_NS;
        }
    }

    /// Whether the script has to wait until the virtual time has caught up.
    pub(super) fn is_time_slice_over(&self) -> bool {
        self.elapsed_ns - self.passed_ns >= SLICE_NS
    }

    /// Like [`ScriptClock::is_time_slice_over`], for a script that is replayed after each wait. Its slices grow, so that
    /// there are few replays, but a slice ends when the script reaches `until_ms` or the slice reaches `longest_ms`.
    pub(super) fn is_replayed_time_slice_over(&self, until_ms: Option<i64>, longest_ms: i64) -> bool {
        let nanos = |millis: i64| millis.unsigned_abs().saturating_mul(1_000_000);
        let grown_ns = if self.passed_ns < FINE_SLICES_NS { self.passed_ns / 8 } else { self.passed_ns };
        let is_long_enough = self.elapsed_ns - self.passed_ns >= grown_ns.min(nanos(longest_ms));
        self.is_time_slice_over()
            && (is_long_enough || until_ms.is_some_and(|until| nanos(until) <= self.elapsed_ns))
    }

    /// Whether the script is too short to take virtual time.
    pub(super) fn is_instant(&self) -> bool {
        self.elapsed_ns < SHORTEST_NS
    }

    /// Returns the µs by which the script is ahead of the simulation, and counts them as passed.
    pub(super) fn take_due_micros(&mut self) -> u64 {
        (self.elapsed_ns - std::mem::replace(&mut self.passed_ns, self.elapsed_ns)) / 1_000
    }

    /// How far the script's clock is ahead of its node's clock, in ms.
    pub(super) fn ms_ahead_of_node_clock(&self) -> i64 {
        ((self.elapsed_ns - self.passed_ns) / 1_000_000).cast_signed()
    }

    pub(super) fn elapsed_virtual_ms(&self) -> i64 {
        (self.passed_ns / 1_000_000).cast_signed()
    }

    pub(super) fn elapsed_micros(&self) -> u64 {
        self.elapsed_ns / 1_000
    }

    /// The script's computing time, without the time spent polling the clock.
    pub(super) fn worked_seconds(&self) -> u64 {
        (self.elapsed_ns - self.waited_ns) / 1_000_000_000
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loop_that_writes_until_a_deadline_needs_few_iterations_cm_32() {
        let iterations_in = |seconds: u64| {
            let mut clock = ScriptClock::default();
            let mut iterations = 0;
            while clock.elapsed_micros() < seconds * 1_000_000 {
                clock.count_command(0);
                clock.count_poll();
                iterations += 1;
            }
            iterations
        };
        assert_eq!(iterations_in(1), 250_000, "the first second runs at full speed");
        assert!(iterations_in(15) < 400_000);
    }
}
