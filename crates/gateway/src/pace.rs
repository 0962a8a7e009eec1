//! Maps real time to virtual time. This is the only module of the gateway that reads the clock.

#![expect(
    clippy::disallowed_types,
    reason = "the gateway serves real clients in real time; the simulation sees only virtual time"
)]

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// With real servers, or at another speed than 1, a simulation that is further behind than this does not catch up:
/// virtual time is skipped.
const MAX_LAG: Duration = Duration::from_millis(500);
/// The user is told when the simulation is this much behind real time although it has tried to catch up.
const FIRST_WARNED_LAG: Duration = Duration::from_secs(2);
/// While a client waits for a reply, virtual time may be ahead of real time by this much. The system cannot sleep for
/// the microseconds that a reply takes in the simulated network.
const LEAD: Duration = Duration::from_millis(2);
/// Sockets are polled at least this often.
const MAX_WAIT: Duration = Duration::from_millis(100);
/// Time slice of the simulation between two polls of the sockets.
const TIME_SLICE: Duration = Duration::from_millis(50);
/// The same during a slot move among busy clients, which must get their turns even if the simulation is behind.
const SHORT_TIME_SLICE: Duration = Duration::from_millis(1);
/// With time on demand, a waiting client may skip this much virtual time without any reply. After that, time passes
/// at real speed.
const FAST_FORWARD_LIMIT_NS: u64 = 10_000_000_000;

/// A moment in real time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RealDeadline(Instant);

impl RealDeadline {
    pub(crate) fn after(wait: Duration) -> RealDeadline {
        RealDeadline(Instant::now() + wait)
    }

    pub(crate) fn has_passed(self) -> bool {
        Instant::now() >= self.0
    }

    /// The time since it has passed.
    pub(crate) fn overdue(self) -> Duration {
        self.0.elapsed()
    }
}

/// The speed of virtual time.
#[derive(Clone, Copy, Debug)]
pub struct Pace {
    /// Virtual seconds per real second; 0 means time on demand.
    speed: u32,
    /// `since` and `since_ns` are the same moment in real and in virtual time.
    since: Instant,
    since_ns: u64,
    /// The date at that moment. Unlike `since` it shows for how long the machine was suspended.
    since_date: SystemTime,
    /// With time on demand: the virtual time of the last reply, or of the last moment at which no client waited.
    last_reply_ns: u64,
    turn: Instant,
    /// Whether the time of a stall is skipped. Otherwise it is simulated afterwards, so that the clocks stay right.
    skips_stalls: bool,
    /// The lag after the last attempt to catch up, and the lag above which the user is warned.
    lag: Duration,
    tolerated_lag: Duration,
    /// How much virtual time was skipped because the simulation could not keep up.
    skipped: Duration,
    /// How much of that the clocks of the nodes have not made up for, and the virtual time when they did so last.
    clocks_behind_ns: u64,
    clocks_moved_ns: u64,
    /// Whether the clocks of the nodes start at the date of this machine.
    has_real_date: bool,
    /// Whether keys expire by the clock of this machine, however fast virtual time passes.
    has_machine_date: bool,
}

impl Pace {
    /// Virtual time runs `speed` times as fast as real time; 0 is [`Pace::on_demand`]. The clocks of the nodes start at
    /// the date of this machine, but with time on demand at a fixed one.
    pub fn times(speed: u32) -> Pace {
        let now = Instant::now();
        Pace {
            speed,
            since: now,
            since_ns: 0,
            since_date: SystemTime::now(),
            skips_stalls: speed != 1,
            lag: Duration::ZERO,
            tolerated_lag: FIRST_WARNED_LAG,
            last_reply_ns: 0,
            turn: now,
            skipped: Duration::ZERO,
            clocks_behind_ns: 0,
            clocks_moved_ns: 0,
            has_real_date: speed > 0,
            has_machine_date: false,
        }
    }

    /// The same, with clocks that start at the date of this machine, as clients need it that send points in time; or at a
    /// fixed date, which makes runs alike.
    #[must_use]
    pub fn with_real_date(self, has_real_date: bool) -> Pace {
        Pace { has_real_date, ..self }
    }

    /// The same, with keys that always expire by the clock of this machine. TIME, stream IDs and the timeouts of blocking
    /// reads follow that clock too, while failure detection and elections follow virtual time. So locks and
    /// deadlines keep their meaning at any speed, and across orders that fast-forward.
    #[must_use]
    pub fn with_machine_date(self) -> Pace {
        Pace { has_real_date: true, has_machine_date: true, ..self }
    }

    pub(crate) fn has_machine_date(&self) -> bool {
        self.has_machine_date
    }

    /// The Unix time in ms by which keys expire now; `None` if they follow virtual time.
    pub(crate) fn key_clock_ms(&self) -> Option<i64> {
        self.has_machine_date.then(|| unix_ms(SystemTime::now()))
    }

    /// The Unix time in ms at which the clocks of the nodes start; `None` for the fixed date.
    pub(crate) fn start_date_ms(&self) -> Option<i64> {
        self.has_real_date.then(|| unix_ms(self.since_date))
    }

    /// Virtual time passes only while a client waits for a reply. A single client that sends one command after the
    /// other then gets the same run every time.
    pub fn on_demand() -> Pace {
        Pace::times(0)
    }

    /// Whether virtual time passes only while a client waits.
    pub fn is_on_demand(&self) -> bool {
        self.speed == 0
    }

    /// How much virtual time was skipped because the simulation could not keep up.
    pub(crate) fn skipped(&self) -> Duration {
        self.skipped
    }

    /// Whether a virtual second takes a second.
    pub(crate) fn is_real_time(&self) -> bool {
        self.speed == 1
    }

    /// The virtual time in ns that the simulation should have reached. `now_ns` is the time it has reached.
    pub(crate) fn due_ns(&mut self, now_ns: u64, is_client_waiting: bool) -> u64 {
        match self.speed {
            0 if !is_client_waiting => {
                self.note_reply(now_ns);
                now_ns
            }
            0 if now_ns < self.last_reply_ns.saturating_add(FAST_FORWARD_LIMIT_NS) => {
                self.set(now_ns);
                self.last_reply_ns.saturating_add(FAST_FORWARD_LIMIT_NS)
            }
            0 => {
                // Real time continues where the fast-forward has ended, not where it began.
                if self.since_ns < self.last_reply_ns.saturating_add(FAST_FORWARD_LIMIT_NS) {
                    self.set(now_ns);
                }
                self.real_ns(now_ns, 1)
            }
            speed => self.real_ns(now_ns, speed),
        }
    }

    /// From now on the time of a stall is skipped. Real servers cannot answer in time that is simulated afterwards.
    pub(crate) fn skip_stalls(&mut self) {
        self.skips_stalls = true;
    }

    /// The real time since `since`. A suspension of the machine counts if the clocks of the nodes follow its date.
    fn elapsed(&self) -> Duration {
        match self.has_real_date && !self.skips_stalls {
            true => self.since.elapsed().max(self.since_date.elapsed().unwrap_or_default()),
            false => self.since.elapsed(),
        }
    }

    /// The virtual time in ns that corresponds to the present real time.
    fn present_ns(&self, speed: u32) -> u64 {
        let elapsed_ns = u64::try_from(self.elapsed().as_nanos()).unwrap_or(u64::MAX);
        self.since_ns.saturating_add(elapsed_ns.saturating_mul(speed.into()))
    }

    /// Notes the virtual time that an attempt to catch up has reached.
    pub(crate) fn note_progress(&mut self, now_ns: u64) {
        if !self.skips_stalls {
            self.lag = Duration::from_nanos(self.present_ns(1).saturating_sub(now_ns));
        }
    }

    /// A warning if the clocks are far behind. It is repeated when the lag has doubled.
    pub(crate) fn take_lag_warning(&mut self) -> Option<String> {
        (self.lag > self.tolerated_lag).then(|| {
            self.tolerated_lag = 2 * self.lag;
            format!(
                "the clocks of the nodes are {} s behind this machine's until the simulation has caught up",
                self.lag.as_secs()
            )
        })
    }

    fn real_ns(&mut self, now_ns: u64, speed: u32) -> u64 {
        let due_ns = self.present_ns(speed);
        if !self.skips_stalls {
            return due_ns;
        }
        let most_ns = now_ns.saturating_add(MAX_LAG.as_nanos() as u64 * u64::from(speed));
        if due_ns > most_ns {
            self.skipped += Duration::from_nanos(due_ns - most_ns);
            self.clocks_behind_ns += (due_ns - most_ns) / u64::from(speed);
            self.set(most_ns);
        }
        due_ns.min(most_ns)
    }

    /// By how many ns to move the clocks of the nodes forward now, because virtual time was skipped. They run at most
    /// twice as fast meanwhile: a jump would look like silence, and nodes would suspect each other.
    pub(crate) fn clock_correction_ns(&mut self, now_ns: u64) -> u64 {
        let by_ns = self.clocks_behind_ns.min(now_ns.saturating_sub(self.clocks_moved_ns));
        self.clocks_behind_ns -= by_ns;
        self.clocks_moved_ns = now_ns;
        by_ns
    }

    /// How far virtual time may be ahead of real time while a client waits for a reply, in ns.
    pub(crate) fn lead_ns(&self) -> u64 {
        LEAD.as_nanos() as u64 * u64::from(self.speed)
    }

    /// An order has let time pass up to this virtual time; real time continues from there. A lag is not forgotten.
    pub(crate) fn jump_to(&mut self, now_ns: u64) {
        if self.skips_stalls || now_ns > self.present_ns(1) {
            self.set(now_ns);
        }
    }

    /// Makes this virtual time correspond to the present real time.
    fn set(&mut self, now_ns: u64) {
        (self.since, self.since_date, self.since_ns) = (Instant::now(), SystemTime::now(), now_ns);
    }

    /// Notes that at this virtual time a client got a reply, or no client waited.
    pub(crate) fn note_reply(&mut self, now_ns: u64) {
        self.last_reply_ns = now_ns;
    }

    /// Starts again at virtual time 0.
    pub(crate) fn restart(&mut self) {
        *self = Pace {
            skips_stalls: self.skips_stalls,
            has_machine_date: self.has_machine_date,
            ..Pace::times(self.speed).with_real_date(self.has_real_date)
        };
    }

    /// Starts the time slice of the simulation.
    pub(crate) fn start_time_slice(&mut self) {
        self.turn = Instant::now();
    }

    /// Whether the time slice is used up.
    pub(crate) fn is_time_slice_over(&self, is_short: bool) -> bool {
        self.turn.elapsed() > if is_short { SHORT_TIME_SLICE } else { TIME_SLICE }
    }

    /// Whether time on demand runs as fast as possible, because a client waits.
    pub(crate) fn is_fast_forward(&self, now_ns: u64, is_client_waiting: bool) -> bool {
        self.speed == 0
            && is_client_waiting
            && now_ns < self.last_reply_ns.saturating_add(FAST_FORWARD_LIMIT_NS)
    }

    /// How long to wait for sockets if the next simulated event is due at this virtual time.
    pub(crate) fn wait(&self, next_ns: u64, is_client_waiting: bool) -> Duration {
        if self.speed == 0 && !is_client_waiting {
            return MAX_WAIT;
        }
        let due_ns = if is_client_waiting { next_ns.saturating_sub(self.lead_ns()) } else { next_ns };
        let after = due_ns.saturating_sub(self.since_ns) / u64::from(self.speed.max(1));
        Duration::from_nanos(after).saturating_sub(self.elapsed()).min(MAX_WAIT)
    }
}

fn unix_ms(date: SystemTime) -> i64 {
    i64::try_from(date.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND_NS: u64 = 1_000_000_000;

    #[test]
    fn the_time_of_a_stall_or_of_a_suspension_stays_due_also_after_an_order() {
        let mut stalled = Pace::times(1);
        let mut suspended = Pace::times(1);
        stalled.since -= Duration::from_secs(3);
        suspended.since_date -= Duration::from_secs(3);
        for mut pace in [stalled, suspended] {
            pace.jump_to(SECOND_NS);
            assert!(pace.due_ns(SECOND_NS, false) >= 3 * SECOND_NS);
            pace.note_progress(0);
            assert!(pace.take_lag_warning().is_some() && pace.take_lag_warning().is_none());
        }
    }

    #[test]
    fn at_real_speed_the_gateway_does_not_sleep_for_a_reply_that_is_almost_due() {
        assert_eq!(Pace::times(1).wait(SECOND_NS / 1_000, true), Duration::ZERO);
    }

    #[test]
    fn time_on_demand_does_not_stand_still_after_a_fast_forward() {
        let mut pace = Pace::on_demand();
        let reached_ns = pace.due_ns(0, true);
        assert!(pace.due_ns(reached_ns, true) >= reached_ns);
    }

    #[test]
    fn clocks_make_up_for_skipped_time_at_double_speed() {
        let mut pace = Pace::times(1);
        pace.skip_stalls();
        pace.since -= Duration::from_secs(3) + MAX_LAG;
        pace.due_ns(0, false);
        let corrections = [1, 2, 10, 11].map(|second| pace.clock_correction_ns(second * SECOND_NS));
        assert_eq!(corrections[..2], [SECOND_NS; 2]);
        assert!(
            (SECOND_NS..2 * SECOND_NS).contains(&corrections[2]) && corrections[3] == 0,
            "{corrections:?}"
        );
    }
}
