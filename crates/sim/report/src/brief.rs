//! The default report of a run, which fits one screen: the events that matter, the verdict, its cause and its cost, what
//! helps, and the command that repeats it. [`mod@crate::human`] has the complete report.
//!
//! | Module | Contents |
//! |---|---|
//! | `story` | the events, cut to the room that the rest leaves |
//! | `findings` | the rows for findings |

mod findings;
mod story;

use rcsim_observe::impact::{HarmKind, SearchOutcome};
use rcsim_observe::{Summary, Verdict};

use crate::answer::{self, Told};
use crate::escape::in_line;
use crate::fitted::wrap_all;
use crate::human::{RunInfo, bus_traffic, joined};
use crate::paint::{Paint, Plain, Style};
use crate::secrets::Secrets;
use crate::time::rounded;
use crate::verdict::{VerdictText, lost_writes_in_words};
use crate::{advice, applications, binaries, causes, failed_application, programs};
use story::Excerpt;

/// The size of the screen for which reports are cut. A report says the same at any other width.
pub const SCREEN_LINES: usize = 40;
/// See [`SCREEN_LINES`].
pub const SCREEN_WIDTH: usize = 100;
/// The story keeps so many lines even if the report then needs more than a screen.
const SHORTEST_STORY: usize = 6;
/// The rest of the report is cut until it leaves so many lines for the story.
const USUAL_STORY: usize = 10;

/// How much is shown beside the story.
#[derive(Clone, Copy)]
struct Cut {
    /// The most lines for the output of programs.
    program_lines: usize,
    /// The most details of a row about the run's cost.
    details: usize,
}

const CUTS: [Cut; 3] = [
    Cut { program_lines: 12, details: 2 },
    Cut { program_lines: 0, details: 2 },
    Cut { program_lines: 0, details: 1 },
];
const DEEPEST_CUT: Cut = Cut { program_lines: 0, details: 0 };

/// A finished run, and what its short report needs besides.
pub struct Brief<'a> {
    /// The run.
    pub run: &'a Summary,
    /// Its command, its binaries and its comparison with logs.
    pub about: &'a RunInfo,
    /// The first line, with the scenario, the seed and the cluster.
    pub heading: &'a str,
    /// Whether a Rust test shows it, whose reader has no command line.
    pub is_of_test: bool,
}

impl Brief<'_> {
    /// The report in lines of at most `width` characters, with a line feed after each. The command is not wrapped.
    pub fn text(&self, width: usize, paint: &dyn Paint) -> String {
        let room_beside = |cut: Cut| {
            let others = height(&joined(self.sections(Vec::new(), cut, SCREEN_WIDTH, &Plain)));
            // The command and the empty line after the story take one line each.
            SCREEN_LINES.saturating_sub(others + 2)
        };
        let cut = CUTS.into_iter().find(|cut| room_beside(*cut) >= USUAL_STORY).unwrap_or(DEEPEST_CUT);
        let room = room_beside(cut).max(SHORTEST_STORY);
        let story = Excerpt::of(self.run, room).text(self.run, width, paint);
        let text = joined(self.sections(story, cut, width, paint));
        // The command must stay as it was typed.
        Secrets::of(self.run).masked(&text) + &in_line(&self.about.reproduction) + "\n"
    }

    fn sections(&self, story: Vec<String>, cut: Cut, width: usize, paint: &dyn Paint) -> Vec<Vec<String>> {
        let Brief { run, about, .. } = *self;
        let section = |title: &str, lines: Vec<String>| {
            let title = (!lines.is_empty()).then(|| paint.paint(Style::Heading, title));
            wrap_all(title.into_iter().chain(lines.iter().map(|line| format!("  {line}"))), width)
        };
        let mut sections = vec![wrap_all([self.heading.to_owned()], width)];
        sections.extend(failed_application::sections(run, width, paint));
        sections.push(story);
        sections.push(section("log and simulation", about.comparison.clone()));
        sections.extend(programs::short_sections(run, cut.program_lines, paint));
        sections.push(section("servers", binaries::lines(&about.binaries, &run.names)));
        sections.push([self.verdict(cut, width, paint), self.last_lines(width)].concat());
        sections
    }

    fn verdict(&self, cut: Cut, width: usize, paint: &dyn Paint) -> Vec<String> {
        let run = self.run;
        let text = VerdictText::of(run);
        let sentence = text.short_sentence(run);
        let harms = &run.impact.causes;
        let mut cause = causes::rows(run, harms, false);
        if cause.is_empty() {
            cause.extend(findings::weakness(run));
        }
        let told_harms = || harms.iter().filter(|it| !it.how.is_empty()).map(|it| &it.kind);
        let lost = |kind: &HarmKind| if let HarmKind::LostWrites { count, .. } = kind { *count } else { 0 };
        let is_said = |clause: Option<String>| clause.is_some_and(|clause| sentence.contains(&clause));
        let told = Told {
            loss_count: is_said(lost_writes_in_words(run.losses.len() as u64)),
            key_count: is_said(answer::lost_data_clause(run.impact.lost_data())),
            loss_cause: told_harms().map(lost).sum::<u64>() >= run.losses.len().max(1) as u64,
            outage_cause: told_harms().any(|it| matches!(it, HarmKind::Outage { .. })),
            final_state: run.verdict == Verdict::Passed && crate::ending::remarks(run).headline.is_some(),
        };
        let first = [findings::invariants(run, &self.about.binaries), findings::further_misses(run)];
        let mut rows = Vec::from_iter(first.into_iter().flatten().chain(cause));
        rows.extend(answer::short_rows(run, told).into_iter().map(|row| row.shortened(cut.details)));
        rows.extend(advice::rows(run));
        let line = format!("{} {}", paint.paint(text.style(), &text.head()), text.tail(&sentence));
        [wrap_all([line], width), answer::lines(&rows, width, paint)].concat()
    }

    /// The next steps, and the lines before the command.
    fn last_lines(&self, width: usize) -> Vec<String> {
        let run = self.run;
        let text = VerdictText::of(run).with_binaries(&self.about.binaries).without_explain_steps();
        let mut lines = [text.idle_faults.clone(), text.next_steps(run)].concat();
        let harms = &run.impact.causes;
        let is_open = harms.is_empty()
            || harms
                .iter()
                .any(|it| matches!(it.outcome, SearchOutcome::NotTried | SearchOutcome::OutOfBudget));
        let more = match needs_explanation(run) && is_open {
            _ if self.is_of_test => "next: RCSIM_VERBOSE=1 tells the whole story",
            true if harms.iter().any(|it| it.has_cause()) => {
                "next: -v tells the whole story, and `rcsim explain` looks for further causes"
            }
            true => "next: -v tells the whole story, and `rcsim explain` looks for the cause",
            false => "next: -v tells the whole story, with the nodes at the end",
        };
        lines.push(more.to_owned());
        lines.extend(applications::inputs(run));
        lines.push(format!("simulated {}{}", rounded(run.sim_ns), bus_traffic(run)));
        lines.push(format!("fingerprint {}; to repeat the run:", run.fingerprint));
        wrap_all(lines, width)
    }
}

/// The lines that a text takes on the screen, which breaks those that are too wide.
pub fn height(text: &str) -> usize {
    text.lines().map(|line| line.chars().count().div_ceil(SCREEN_WIDTH).max(1)).sum()
}

/// Whether a run has failed, or has harmed its users in a way that the verdict line names.
fn needs_explanation(run: &Summary) -> bool {
    !run.findings.is_empty()
        || !run.losses.is_empty()
        || !run.impact.data_losses.is_empty()
        || crate::ending::remarks(run).headline.is_some()
}

/// The main failover of a run and its verdict, for a newcomer, in at most `room` lines of the standard width.
pub fn introduction(run: &Summary, room: usize, width: usize, paint: &dyn Paint) -> String {
    let brief = Brief { run, about: &RunInfo::default(), heading: "", is_of_test: false };
    let story_room = room.saturating_sub(brief.verdict(CUTS[0], SCREEN_WIDTH, &Plain).len() + 1);
    let story = Excerpt::of_main_failover(run, story_room).map(|story| story.text(run, width, paint));
    joined(vec![story.unwrap_or_default(), brief.verdict(CUTS[0], width, paint)])
}
