//! The clock, the story and the findings of a trial.

use std::time::{Duration, Instant};

use crate::Finding;
use crate::finding::StoryLine;

/// If this thread did not run for longer, the client got no answers either, and the rest does not count against it.
const LONGEST_GAP: Duration = Duration::from_millis(50);
/// A step's story has this many different errors at most, and a trial this many details.
const ERRORS_PER_STEP: usize = 5;
const MAX_DETAILS: usize = 5_000;

#[derive(Debug)]
pub(super) struct Log {
    now: Duration,
    last_tick: Instant,
    lines: Vec<StoryLine>,
    /// The errors of this step: the text without its numbers, its line, and how often it came.
    errors: Vec<(String, usize, u64)>,
    findings: Vec<Finding>,
}

impl Log {
    pub(super) fn new() -> Log {
        let (lines, errors, findings) = Default::default();
        Log { now: Duration::ZERO, last_tick: Instant::now(), lines, errors, findings }
    }

    /// The real time in which the cluster has served the client.
    pub(super) fn now(&self) -> Duration {
        self.now
    }

    pub(super) fn tick(&mut self) {
        let last = std::mem::replace(&mut self.last_tick, Instant::now());
        self.now += (self.last_tick - last).min(LONGEST_GAP);
    }

    pub(super) fn tell(&mut self, text: String) {
        self.add(text, false);
    }

    pub(super) fn detail(&mut self, text: String) {
        if self.lines.len() < MAX_DETAILS {
            self.add(text, true);
        }
    }

    /// Tells of a failed request, or counts it as a repetition.
    pub(super) fn error(&mut self, request: &str, error: &str) {
        let kind: String = error.chars().filter(|letter| !letter.is_ascii_digit()).collect();
        if let Some((.., count)) = self.errors.iter_mut().find(|(known, ..)| *known == kind) {
            *count += 1;
        } else if self.errors.len() < ERRORS_PER_STEP {
            self.errors.push((kind, self.lines.len(), 1));
            self.tell(format!("  {request} fails: {error}"));
        }
    }

    /// Errors from now on are told again.
    pub(super) fn end_step(&mut self) {
        for (_, line, count) in self.errors.drain(..).filter(|(.., count)| *count > 1) {
            self.lines[line].text += &format!(" ({count} requests like this)");
        }
    }

    /// Notes a finding, unless its check has one of that weight.
    pub(super) fn find(&mut self, finding: Finding) {
        if self.findings.iter().all(|it| (it.check, it.is_failure) != (finding.check, finding.is_failure)) {
            let word = if finding.is_failure { "FAILED" } else { "remark" };
            self.tell(format!("  {word} {}: {}", finding.check.name(), finding.text));
            self.findings.push(finding);
        }
    }

    /// The story, and the findings with the gravest first.
    pub(super) fn finish(mut self) -> (Vec<StoryLine>, Vec<Finding>) {
        self.end_step();
        self.findings.sort_by_key(|finding| (!finding.is_failure, finding.check));
        (self.lines, self.findings)
    }

    fn add(&mut self, text: String, is_detail: bool) {
        self.lines.push(StoryLine { at_ms: self.now.as_millis() as u64, text, is_detail });
    }
}

/// A duration for the story.
pub(super) fn seconds(duration: Duration) -> String {
    format!("{:.1} s", duration.as_secs_f64())
}
