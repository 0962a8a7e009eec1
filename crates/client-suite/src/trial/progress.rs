//! Whether a lane works, or keeps failing.

use crate::sign::Trouble;

/// A lane works after this many successes in a row. Once it has relapsed it needs more, so that luck is not enough for a
/// client that tries a dead node every other time.
pub(super) const STREAK: u32 = 4;
const STREAK_AFTER_RELAPSE: u32 = 12;

/// What has come of the requests that a lane has begun since the count was last started.
#[derive(Debug, Default)]
pub(super) struct Progress {
    pub(super) successes: u32,
    pub(super) last_error: Option<Trouble>,
    /// The messages that came more than once.
    pub(super) duplicates: u32,
    /// Whether a message came before an earlier one.
    pub(super) has_gap: bool,
    /// The tags whose keys all came more than once in the last scan that had any such.
    pub(super) doubled: Vec<&'static str>,
    streak: u32,
    has_relapsed: bool,
    /// The successes and the errors since [`Progress::start_second_half`].
    late_successes: u32,
    late_errors: u32,
}

impl Progress {
    /// Whether there have been enough successes in a row, and at least `least`.
    pub(super) fn has_streak(&self, least: u32) -> bool {
        self.streak >= least.max(if self.has_relapsed { STREAK_AFTER_RELAPSE } else { STREAK })
    }

    /// Half of the time that the lane gets has passed.
    pub(super) fn start_second_half(&mut self) {
        (self.late_successes, self.late_errors) = (0, 0);
    }

    /// Whether requests kept failing or hung in the second half. To be slow is allowed, and so is one error among
    /// successes, because a busy machine causes both. Without concurrency, a request of another lane even holds up this one.
    /// But nothing excuses errors without any success.
    pub(super) fn still_fails(&self, is_concurrent: bool) -> bool {
        let has_failed = self.last_error.is_some();
        let has_succeeded = self.successes > 0;
        match (self.late_errors, self.late_successes) {
            (0, 0) if is_concurrent => has_failed || !has_succeeded,
            (0, 0) => has_failed && !has_succeeded,
            (1, 0) | (2.., _) => true,
            _ => false,
        }
    }

    /// Counts a success, or this error.
    pub(super) fn note(&mut self, error: Option<Trouble>) {
        if error.is_some() {
            (self.streak, self.last_error) = (0, error);
            self.has_relapsed |= self.successes > 0;
            self.late_errors += 1;
        } else {
            (self.streak, self.successes) = (self.streak + 1, self.successes + 1);
            self.late_successes += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges a lane by its answers: `+` is a success, `-` an error, and `|` the middle of its time.
    fn still_fails_after(answers: &str, is_concurrent: bool) -> bool {
        let mut progress = Progress::default();
        for answer in answers.chars() {
            match answer {
                '|' => progress.start_second_half(),
                _ => progress.note((answer == '-').then(|| Trouble::error("GET", "timed out"))),
            }
        }
        progress.still_fails(is_concurrent)
    }

    #[test]
    fn one_error_among_slow_successes_is_excused_but_not_errors_that_continue() {
        for is_concurrent in [true, false] {
            for answers in ["+-++|++++", "--|+", "++|+-", "+|"] {
                assert!(!still_fails_after(answers, is_concurrent), "{answers}");
            }
            for answers in ["-|-", "+|-", "+-|+-+-+"] {
                assert!(still_fails_after(answers, is_concurrent), "{answers}");
            }
        }
    }

    #[test]
    fn a_lane_without_answers_hangs_unless_others_can_hold_it_up() {
        for answers in ["|", "-+|"] {
            assert!(still_fails_after(answers, true) && !still_fails_after(answers, false), "{answers}");
        }
    }

    #[test]
    fn a_lane_with_errors_and_no_success_fails_even_if_others_can_hold_it_up() {
        for answers in ["-|", "--|"] {
            assert!(still_fails_after(answers, true) && still_fails_after(answers, false), "{answers}");
        }
    }
}
