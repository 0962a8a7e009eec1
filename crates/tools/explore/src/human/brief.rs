//! The default report of a sweep, which fits one screen. Its verdict line has the main finding.

use rcsim_protocol::phrases::{counted, counted_with_commas};
use rcsim_report::brief::{SCREEN_LINES, SCREEN_WIDTH, height};
use rcsim_report::human::{joined, left_out};
use rcsim_report::{Plain, Style, answer, rounded, wrap};

use super::verdict::Example;
use super::{SweepInfo, SweepReport};
use crate::binary_record::BinaryRecord;

/// How much of a sweep is shown.
#[derive(Clone, Copy)]
struct Cut {
    /// The most findings beside the one in the verdict line.
    findings: usize,
    /// The most details of a row.
    details: usize,
}

const CUTS: [Cut; 3] =
    [Cut { findings: 4, details: 3 }, Cut { findings: 3, details: 1 }, Cut { findings: 3, details: 0 }];
const DEEPEST_CUT: Cut = Cut { findings: 1, details: 0 };

impl SweepReport<'_> {
    /// The report with as much as fits a screen of the standard size.
    pub(super) fn brief(&self) -> String {
        let about = SweepInfo { again: self.about.again.clone(), width: SCREEN_WIDTH, ..*self.about };
        let standard = SweepReport { about: &about, paint: &Plain, ..*self };
        let fits = |cut: &Cut| height(&joined(standard.paragraphs(*cut))) <= SCREEN_LINES;
        joined(self.paragraphs(CUTS.into_iter().find(fits).unwrap_or(DEEPEST_CUT)))
    }

    fn paragraphs(&self, cut: Cut) -> Vec<Vec<String>> {
        let tally = &self.swept.tally;
        let mut sections = vec![self.heading(), self.other_findings(cut.findings), self.limits_of_binaries()];
        sections.extend(tally.patch.iter().map(|patch| self.section("the patch", patch.lines(tally.runs))));
        let mut rows = self.about.causes.to_vec();
        rows.extend(self.harms());
        rows.extend(crate::answer::short_rows(tally).into_iter().map(|row| row.shortened(cut.details)));
        rows.extend(self.avoided_bugs());
        rows.extend(self.never_tried(&rcsim_report::never_tried::in_one_line));
        let mut last = wrap(&self.verdict_line().1, self.about.width, "    ");
        last.extend(answer::lines(&rows, self.about.width, self.paint));
        last.push(
            "next: -v shows every finding and known weakness with its seed, and the coverage".to_owned(),
        );
        last.push(self.last_line());
        sections.push(last);
        sections
    }

    fn heading(&self) -> Vec<String> {
        let name = &self.description.scenario.name;
        let time = rounded(self.swept.tally.sim_ns);
        let mut lines = vec![format!("{name}: {} {}; {time} of virtual time", self.unit(), self.progress())];
        let models = self.models();
        if !models.is_empty() {
            lines[0] += &format!("; {models}");
        }
        if !self.description.binaries.is_empty() {
            lines.push(format!("servers: {}", BinaryRecord::describe(&self.description.binaries)));
        }
        lines.iter().flat_map(|line| wrap(line, self.about.width, "    ")).collect()
    }

    fn other_findings(&self, most: usize) -> Vec<String> {
        let others = Vec::from_iter(Example::all(&self.swept.tally).into_iter().skip(1));
        let mut lines = Vec::new();
        for example in others.iter().take(most) {
            let line =
                format!("✗ {}: {}", counted_with_commas(example.group.runs.count, "seed"), example.text());
            let wrapped = wrap(&line, self.about.width.saturating_sub(2), "  ");
            lines.extend(wrapped.iter().map(|line| self.paint.paint(Style::Bad, line)));
            lines.push(format!("    {}", self.command_for(example)));
        }
        lines.extend(left_out(others.len().saturating_sub(most)));
        self.section("findings beside the one in the verdict", lines)
    }

    fn avoided_bugs(&self) -> Option<answer::AnswerRow> {
        let steering = self.description.steering();
        let mut lines = Vec::new();
        if !steering.avoided().is_empty() {
            lines.push(format!(
                "the plans avoid {} (-v lists them)",
                counted(steering.avoided().len(), "known bug")
            ));
        }
        if !steering.included().is_empty() {
            lines.push(format!("included: {}", steering.included().join(", ")));
        }
        lines.extend(super::unneeded_inclusion(self.description));
        (!lines.is_empty()).then_some(answer::AnswerRow { label: "known bugs", lines, style: Style::Doubt })
    }
}
