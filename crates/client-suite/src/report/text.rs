//! The report for a terminal: the table, the causes of remarks and of failures, and last the verdict.

use std::collections::BTreeMap;

use rcsim_report::escape::in_line;
use rcsim_report::table::{Align, table_within};
use rcsim_report::{Interest, Paint, Style, wrap};

use super::causes::Cause;
use super::{Report, Verdict, some_of, story, title};
use crate::default_tests::is_narrow;
use crate::{TestOutcome, TestResult, Workload};

/// With more failures than this, their stories are left to the commands that repeat them.
const TOLD_FAILURES: usize = 3;
/// The table of more situations than this is left to `-v` and to the page.
const SHOWN_ROWS: usize = 12;
const LEGEND: [(&str, &str); 4] = [
    ("note", "passed with a remark"),
    ("xfail", "failed as expected"),
    ("?", "not judged"),
    ("-", "not run"),
];

/// Lines that are wrapped as they are added.
struct Page<'a> {
    lines: Vec<String>,
    width: usize,
    paint: &'a dyn Paint,
}

impl Report<'_> {
    /// The report as text. Without a level it has only the failures and the verdict.
    pub fn text(&self, level: Option<Interest>, width: usize, paint: &dyn Paint) -> String {
        let mut page = Page { lines: Vec::new(), width, paint };
        let (failures, remarks): (Vec<_>, Vec<_>) =
            self.causes().into_iter().partition(|it| it.finding.is_failure);
        if let Some(level) = level {
            self.add_table(&mut page, level);
            self.add_stories(&mut page, level);
            remarks.iter().for_each(|cause| self.add_cause(&mut page, cause));
        }
        self.add_obstacles(&mut page);
        failures.iter().for_each(|cause| self.add_cause(&mut page, cause));
        page.gap();
        let conclusion = self.conclusion();
        let (verdict, rest) = conclusion.split_last().expect("there is a verdict");
        rest.iter().for_each(|line| page.add(0, line));
        page.add_styled(if self.verdict() == Verdict::Passed { Style::Good } else { Style::Bad }, verdict);
        page.lines.iter().map(|line| format!("{line}\n")).collect()
    }

    fn add_table(&self, page: &mut Page<'_>, level: Interest) {
        let options =
            self.results.greeting.options.as_ref().map_or(String::new(), |it| format!(" with {it}"));
        page.add(0, &format!("{}{options}, on {}", self.client(), self.servers));
        if level <= Interest::Story && self.rows(&self.columns()).len() > SHOWN_ROWS {
            return;
        }
        let (narrow, wide): (Vec<_>, Vec<_>) = self.columns().into_iter().partition(|it| is_narrow(*it));
        let tables = [wide, narrow].map(|columns| self.cells(&columns));
        for rows in tables.iter().filter(|rows| rows.len() > 1) {
            page.gap();
            let failed = page.paint.paint(Style::Bad, TestOutcome::Failed.cell());
            let lines = table_within(rows, &vec![Align::Left; rows[0].len()], page.width);
            page.lines.extend(lines.iter().map(|line| line.replace(TestOutcome::Failed.cell(), &failed)));
        }
        let used = LEGEND.iter().filter(|(cell, _)| tables.iter().flatten().flatten().any(|it| it == cell));
        let legend: Vec<String> = used.map(|(cell, meaning)| format!("{cell}: {meaning}")).collect();
        if !legend.is_empty() {
            page.add_styled(Style::Dim, &legend.join("; "));
        }
    }

    /// The headings and the rows of a table with these columns.
    fn cells(&self, columns: &[Workload]) -> Vec<Vec<String>> {
        let cell = |index: &Option<usize>| index.map_or("-", |it| self.results.tests[it].outcome().cell());
        let row = |(name, cells): (String, Vec<_>)| {
            [name].into_iter().chain(cells.iter().map(|it| cell(it).to_owned())).collect()
        };
        let headings = ["situation"].into_iter().chain(columns.iter().map(|it| it.heading()));
        [headings.map(str::to_owned).collect()]
            .into_iter()
            .chain(self.rows(columns).into_iter().map(row))
            .collect()
    }

    fn add_stories(&self, page: &mut Page<'_>, level: Interest) {
        let are_few = self.with(TestOutcome::Failed).count() <= TOLD_FAILURES;
        let is_told = |result: &&TestResult| {
            level > Interest::Story
                || self.results.tests.len() == 1
                || (are_few && result.outcome() == TestOutcome::Failed)
        };
        for result in self.results.tests.iter().filter(is_told) {
            page.heading(&format!("story of {}", title(result)));
            for line in story(result, level == Interest::Trace) {
                page.lines.extend(wrap(&in_line(&format!("  {line}")), page.width, &" ".repeat(14)));
            }
        }
    }

    fn add_obstacles(&self, page: &mut Page<'_>) {
        let mut by_obstacle: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for result in self.with(TestOutcome::NotJudged) {
            by_obstacle
                .entry(result.obstacle.as_deref().unwrap_or_default())
                .or_default()
                .push(title(result));
        }
        for (obstacle, titles) in by_obstacle {
            page.heading(&format!("not judged: {}", some_of(&titles)));
            page.add(2, obstacle);
        }
    }

    /// A remark gets only its example and the advice.
    fn add_cause(&self, page: &mut Page<'_>, cause: &Cause<'_>) {
        let is_failure = cause.finding.is_failure;
        page.gap();
        page.add_styled(if is_failure { Style::Bad } else { Style::Heading }, &cause.heading());
        page.add(2, &cause.example_line());
        if is_failure {
            page.lines.extend(cause.finding.traceback.iter().map(|line| format!("      {}", in_line(line))));
            cause.reach().into_iter().for_each(|reach| page.add(2, &reach));
            // Not wrapped, so that it can be copied.
            page.lines.push(format!("  {}", in_line(&(self.command)(&cause.example.test))));
        }
        if let Some(advice) = self.advice(cause.example, cause.finding) {
            page.add(2, &format!("what usually helps: {advice}"));
        }
    }
}

impl Page<'_> {
    fn add(&mut self, indent: usize, text: &str) {
        let line = format!("{}{}", " ".repeat(indent), in_line(text));
        self.lines.extend(wrap(&line, self.width, &" ".repeat(indent + 2)));
    }

    fn add_styled(&mut self, style: Style, text: &str) {
        self.lines
            .extend(wrap(&in_line(text), self.width, "  ").iter().map(|line| self.paint.paint(style, line)));
    }

    fn heading(&mut self, text: &str) {
        self.gap();
        self.add_styled(Style::Heading, text);
    }

    fn gap(&mut self) {
        if !self.lines.is_empty() {
            self.lines.push(String::new());
        }
    }
}
