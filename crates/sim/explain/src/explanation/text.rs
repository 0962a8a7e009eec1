//! Formats an explanation for users.

use std::collections::BTreeSet;

use rcsim_observe::event::Topic;
use rcsim_observe::reason::VoteDenied;
use rcsim_observe::{NodeStatus, Record};
use rcsim_protocol::phrases::{agreeing, enumerated};
use rcsim_protocol::{Gather, SharedSort};
use rcsim_report::brief::SCREEN_WIDTH;
use rcsim_report::escape::in_line;
use rcsim_report::fitted::{fitted, legend, wrap, wrap_all};
use rcsim_report::human::left_out;
use rcsim_report::narration::{StoryLine, narrate};
use rcsim_report::paint::{Paint, Plain, Style};
use rcsim_report::reason_text;
use rcsim_report::sentence::Interest;
use rcsim_report::time::second_digits;

use super::{Explanation, refusal};
use crate::node_states::RecordedRun;

/// Number of steps and refusals that are shown without details.
const STEPS_SHOWN: usize = 30;
const REFUSALS_SHOWN: usize = 12;
/// Maximum number of remarks about decisive refusals.
const DECISIVE_SHOWN: usize = 3;
/// On one screen, the remarks give way to at least so many steps.
const FEWEST_STEPS: usize = 6;
const SECOND_NS: u64 = 1_000_000_000;

const MORE: [&str; 2] = [" (-v shows it)", " (-v shows them)"];

/// How much of an explanation is shown, and how.
#[derive(Clone, Copy)]
struct TextLimits {
    remarks: usize,
    steps: usize,
    refusals: usize,
    /// The width of the lines, in characters.
    width: usize,
    /// How the reader gets what is left out: for one step, and for several.
    more: [&'static str; 2],
}

impl Explanation<'_> {
    /// The answer as text, with a line feed after every line. `details` shows everything.
    pub fn human(&self, details: bool, paint: &dyn Paint) -> String {
        self.human_within(details, usize::MAX, paint)
    }

    /// The same, in lines of at most `width` characters.
    pub fn human_within(&self, details: bool, width: usize, paint: &dyn Paint) -> String {
        let most = |shown: usize| if details { usize::MAX } else { shown };
        let limits = TextLimits {
            remarks: usize::MAX,
            steps: most(STEPS_SHOWN),
            refusals: most(REFUSALS_SHOWN),
            width,
            more: MORE,
        };
        joined(&self.text(limits, paint))
    }

    /// The same with as much as fits into so many lines of the standard width. The first remark is always there.
    pub fn on_screen(&self, lines: usize, width: usize, paint: &dyn Paint) -> String {
        let mut limits = TextLimits {
            remarks: self.remarks.len(),
            steps: STEPS_SHOWN,
            refusals: REFUSALS_SHOWN,
            width: SCREEN_WIDTH,
            more: MORE,
        };
        while joined(&self.text(limits, &Plain)).lines().count() > lines {
            // What has happened says more than what was refused on the way to it.
            let fewest_refusals = if self.happened { 0 } else { DECISIVE_SHOWN };
            if limits.refusals > fewest_refusals {
                limits.refusals -= 1;
            } else if limits.steps > FEWEST_STEPS {
                limits.steps -= 1;
            } else if limits.remarks > 1 {
                limits.remarks -= 1;
            } else {
                break;
            }
        }
        joined(&self.text(TextLimits { width, ..limits }, paint))
    }

    /// The answer in paragraphs, each as lines of at most `width` characters: the question with remarks, the steps, and
    /// what was refused.
    pub fn paragraphs(&self, width: usize, paint: &dyn Paint) -> Vec<Vec<String>> {
        let limits = TextLimits {
            remarks: usize::MAX,
            steps: STEPS_SHOWN,
            refusals: REFUSALS_SHOWN,
            width,
            more: [""; 2],
        };
        self.text(limits, paint)
    }

    fn text(&self, limits: TextLimits, paint: &dyn Paint) -> Vec<Vec<String>> {
        let title = wrap(&self.title, limits.width, "  ");
        let mut head: Vec<String> = title.iter().map(|line| paint.paint(Style::Heading, line)).collect();
        let remarks = self.remarks.iter().take(limits.remarks).cloned();
        let remarks = remarks.chain(left_out(self.remarks.len().saturating_sub(limits.remarks)));
        head.extend(remarks.flat_map(|remark| wrap(&format!("  {remark}"), limits.width, "    ")));
        let mut blocks = vec![head];
        if !self.causality.is_empty() {
            blocks.push(self.steps(limits, paint));
        }
        if !self.refusals.is_empty() && limits.refusals > 0 {
            let mut lines = vec![paint.paint(Style::Heading, "refusals and delays along the way")];
            lines.extend(self.refused(limits, paint));
            blocks.push(lines);
        }
        blocks
    }

    /// The numbered steps, each with its causes. If there are too many, steps in the middle are left out, but never a
    /// starting point.
    fn steps(&self, limits: TextLimits, paint: &dyn Paint) -> Vec<String> {
        let count = self.causality.len();
        let mut lines = self.step_lines();
        for (step, (line, causes)) in lines.iter_mut().enumerate() {
            add_causes(line, self.causality.record(self.run, step), causes);
        }
        let begins = |step: &usize| self.causality.causes(*step).is_empty();
        let mut shown: BTreeSet<usize> = (0..count).filter(begins).take(limits.steps / 2).gather();
        let last = (0..count).rev().filter(|step| !begins(step));
        shown.extend(last.take(limits.steps.saturating_sub(shown.len())));
        let kept: Vec<StoryLine> = shown.iter().map(|step| lines[*step].0.clone()).collect();
        let width = count.to_string().len();
        let mut text = wrap_all([legend("steps", &kept, paint)], limits.width);
        let mut next = 0;
        let told =
            fitted(&kept, second_digits(self.run.summary), paint, limits.width.saturating_sub(width + 2));
        for (step, lines) in shown.iter().zip(told) {
            text.extend(gap(*step - next, limits.more));
            text.push(format!("  {:width$}{}", step + 1, lines[0]));
            text.extend(lines[1..].iter().map(|line| format!("  {:width$}{line}", "")));
            next = step + 1;
        }
        text
    }

    /// The refusals, with repeated ones combined. If there are too many, the least relevant are left out.
    fn refused(&self, limits: TextLimits, paint: &dyn Paint) -> Vec<String> {
        let told: Vec<Record> =
            self.refusals.iter().map(|refusal| self.run.records[*refusal].clone()).collect();
        let mut lines = folded(self.run, &told);
        let hidden = lines.len().saturating_sub(limits.refusals);
        for _ in 0..hidden {
            let least = (0..lines.len()).min_by_key(|line| (lines[*line].0, *line));
            least.map(|least| lines.remove(least));
        }
        let lines: Vec<StoryLine> = lines.into_iter().map(|(_, line)| line).collect();
        let shown = fitted(&lines, second_digits(self.run.summary), paint, limits.width.saturating_sub(2));
        let first = (hidden > 0).then(|| format!("  … {hidden} more{}", limits.more[1]));
        first.into_iter().chain(shown.concat().into_iter().map(|line| format!("  {line}"))).collect()
    }
}

fn joined(blocks: &[Vec<String>]) -> String {
    blocks.join(&String::new()).iter().map(|line| format!("{}\n", in_line(line.trim_end()))).collect()
}

/// The line that replaces hidden steps.
fn gap(hidden: usize, more: [&str; 2]) -> Option<String> {
    match hidden {
        0 => None,
        1 => Some(format!("  … 1 step{}", more[0])),
        _ => Some(format!("  … {hidden} steps{}", more[1])),
    }
}

/// The last reasons that prevented an event, as sentences.
pub(super) fn decided(run: RecordedRun<'_>, against: &[usize]) -> Vec<String> {
    let mut told: Vec<Record> = against.iter().map(|refusal| run.records[*refusal].clone()).collect();
    told.shared_sort_by_key(|record| (record.at_ns / SECOND_NS, record.place));
    let lines = folded(run, &told);
    let last = lines.len().saturating_sub(DECISIVE_SHOWN);
    lines[last..].iter().map(|(_, line)| remark(run, line)).collect()
}

fn remark(run: RecordedRun<'_>, line: &StoryLine) -> String {
    let why = line.sentence.why.as_str();
    let voteless = reason_text::vote_denied(VoteDenied::NoVoter);
    let why = if why == voteless { no_voter_replied(run) } else { why.to_owned() };
    let colon = if why.is_empty() { "" } else { ": " };
    format!("{}{colon}{why}", line.clause())
}

/// Why an election fails if no voter replied.
fn no_voter_replied(run: RecordedRun<'_>) -> String {
    let can_vote = run.nodes.iter().any(|node| node.role == NodeStatus::Master && !node.slots.is_empty());
    let left = if can_vote { "none of them answered" } else { "no such master is left" };
    format!("only masters with slots vote, and {left}")
}

/// Combines records with the same sentence: the nodes, the number of repetitions, and the relevance.
fn folded(run: RecordedRun<'_>, records: &[Record]) -> Vec<(u8, StoryLine)> {
    let mut all: Vec<(u8, StoryLine)> = Vec::new();
    let lines = narrate(records, &run.names, &run.faults, Interest::Trace);
    for (record, line) in records.iter().zip(lines) {
        let Some((_, told)) = all.iter_mut().find(|(_, told)| told.sentence == line.sentence) else {
            all.push((refusal::weight(&record.event), line));
            continue;
        };
        told.last_ns = line.last_ns;
        let newcomers: Vec<String> = line.who.into_iter().filter(|who| !told.who.contains(who)).collect();
        if newcomers.is_empty() {
            told.again += 1;
        }
        told.who.extend(newcomers);
    }
    all
}

/// Appends the causes to a line: `because of steps 1, 2 and 5`. Only in failure detection and elections does the
/// protocol tie an event to certain earlier ones; any other event is merely said to come after them.
fn add_causes(line: &mut StoryLine, record: &Record, causes: &[usize]) {
    if causes.is_empty() {
        return;
    }
    let numbers: Vec<String> = causes.iter().map(|cause| (cause + 1).to_string()).collect();
    let told = format!("{} {}", agreeing(numbers.len(), "step", "steps"), enumerated(&numbers, "and"));
    let is_tied = matches!(record.event.kind().topic(), Topic::Failure | Topic::Election);
    let link = if is_tied { "because of" } else { "after" };
    if line.sentence.why.is_empty() {
        line.sentence.why_kind = rcsim_report::sentence::WhyKind::Circumstance;
    }
    let why = &mut line.sentence.why;
    *why = if why.is_empty() { format!("{link} {told}") } else { format!("{why}; {link} {told}") };
}
