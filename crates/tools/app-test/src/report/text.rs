//! The report for people.

use std::collections::BTreeSet;

use rcsim_observe::Verdict;
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::{counted, counted_with_commas};
use rcsim_report::escape::in_line;
use rcsim_report::table::{Align, table};
use rcsim_report::{Interest, Paint, Style, verdict_word};

use super::findings::FailedRun;
use super::{Cell, Finding, Report};
use crate::{Failure, InjectionResult, Outcome};

/// In characters.
const LONGEST_LABEL: usize = 34;
/// Without `-v`, a report has the first layout that fits into this many lines, or else the last.
const MOST_LINES: usize = 60;
const LAYOUTS: [Layout; 4] = [
    Layout { rows: 12, bugs: 5, others: 3, with_requests: usize::MAX, items: 3 },
    Layout { rows: 12, bugs: 5, others: 2, with_requests: 2, items: 3 },
    Layout { rows: 8, bugs: 4, others: 1, with_requests: 1, items: 3 },
    Layout { rows: 5, bugs: 2, others: 1, with_requests: 1, items: 2 },
];

/// How much a report shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Layout {
    /// The rows of the table.
    rows: usize,
    /// The findings of each outcome that is a bug, and of each other one.
    bugs: usize,
    others: usize,
    /// The findings that have their requests.
    with_requests: usize,
    /// The items of a list, such as the further tests of a finding.
    items: usize,
}

impl Layout {
    pub(super) const FULL: Layout = Layout {
        rows: usize::MAX,
        bugs: usize::MAX,
        others: usize::MAX,
        with_requests: usize::MAX,
        items: usize::MAX,
    };
}

impl Report<'_> {
    /// The report. Without a level it has only the bugs and the verdict.
    pub fn text(&self, level: Option<Interest>, paint: &dyn Paint) -> String {
        if level > Some(Interest::Story) {
            return self.text_in(Layout::FULL, true, paint);
        }
        let mut text = String::new();
        for layout in LAYOUTS {
            text = self.text_in(layout, level.is_some(), paint);
            if text.lines().count() <= MOST_LINES {
                break;
            }
        }
        text
    }

    fn text_in(&self, layout: Layout, is_whole: bool, paint: &dyn Paint) -> String {
        let mut parts = Vec::new();
        if is_whole && !self.outline.is_repeat {
            let conditions = self.outline.conditions.iter().map(|line| in_line(line).into_owned());
            parts.extend([conditions.chain([self.head()]).collect(), self.table_lines(layout)]);
        }
        let is_shown = |it: &&Finding<'_>| {
            let decides = self.counts(it) && (self.fail_on.is_some() || it.failure.outcome.is_bug());
            layout == Layout::FULL || decides || is_whole && !it.is_accepted
        };
        parts.extend(self.paragraphs(&Vec::from_iter(self.findings.iter().filter(is_shown)), layout, paint));
        let mut end = Vec::new();
        if is_whole {
            end.extend(self.notes(layout).iter().map(|it| in_line(it).into_owned()));
        }
        end.push(paint.paint(
            if self.verdict().0 == Verdict::Passed { Style::Good } else { Style::Bad },
            &self.verdict_line(),
        ));
        parts.push(end);
        Vec::from_iter(parts.iter().map(|lines| lines.join("\n") + "\n")).join("\n")
    }

    /// The lines of each finding that the layout has room for, and a last paragraph that counts the others.
    fn paragraphs(&self, findings: &[&Finding<'_>], layout: Layout, paint: &dyn Paint) -> Vec<Vec<String>> {
        let mut paragraphs = Vec::new();
        let mut left_out = Vec::new();
        for same in findings.chunk_by(|one, next| one.failure.outcome == next.failure.outcome) {
            let outcome = same[0].failure.outcome;
            let most = if outcome.is_bug() { layout.bugs } else { layout.others };
            let style = if outcome.is_bug() { Style::Bad } else { Style::Doubt };
            let needs_requests =
                layout == Layout::FULL || self.outline.is_repeat || outcome <= Outcome::Review;
            for finding in same.iter().take(most) {
                let has_requests = needs_requests && paragraphs.len() < layout.with_requests;
                let mut lines = vec![paint.paint(style, &in_line(&finding.title()))];
                let details = self.details_in(layout, finding, has_requests);
                lines.extend(details.iter().map(|line| format!("  {}", in_line(line))));
                paragraphs.push(lines);
            }
            if same.len() > most {
                left_out.push(format!("{}: {} more", outcome.title(""), same.len() - most));
            }
        }
        if !left_out.is_empty() {
            paragraphs.push(vec![format!("{}; -v shows all", left_out.join("; "))]);
        }
        paragraphs
    }

    pub(super) fn head(&self) -> String {
        let requests = counted_with_commas(self.outline.requests, "request");
        let kinds = counted(self.outline.kinds.len(), "kind");
        let pairs = self.results.keys().filter(|index| self.outline.injections[**index].len() > 1).count();
        let singles = counted(self.results.len() - pairs, "run");
        format!(
            "without faults it passes, with {requests} of {kinds}; then {singles} with one fault, {pairs} with two"
        )
    }

    pub(super) fn verdict_line(&self) -> String {
        let (verdict, reason) = self.verdict();
        format!("verdict: {} (exit code {}): {reason}", verdict_word(verdict), verdict.exit_code())
    }

    /// All lines of a finding below its title.
    pub(super) fn details(&self, finding: &Finding<'_>) -> Vec<String> {
        self.details_in(Layout::FULL, finding, true)
    }

    pub(super) fn details_in(
        &self,
        layout: Layout,
        finding: &Finding<'_>,
        has_requests: bool,
    ) -> Vec<String> {
        let failure = finding.failure;
        let mut lines = vec![self.circumstances(finding)];
        if has_requests {
            lines.extend(failure.requests.iter().map(|line| format!("  {line}")));
        } else if failure.rule.is_none() && failure.outcome == Outcome::Depends {
            // In results of rcsim 0.5, the last of these lines is the evidence.
            lines.extend(failure.requests.last().cloned());
        }
        lines.extend(failure.evidence.iter().map(|sentence| format!("evidence: {sentence}")));
        if failure.harm.is_some() && failure.has_quote {
            lines.push(format!("it failed with: {}", quote(failure)));
        }
        lines.extend(self.others(finding, layout));
        lines.extend((!finding.command.is_empty()).then(|| format!("repeat: {}", finding.command)));
        lines
    }

    /// Its test and its fault.
    fn circumstances(&self, finding: &Finding<'_>) -> String {
        let failure = finding.failure;
        let test = String::from_iter(failure.test_name().map(|test| format!("in {test}, ")));
        if failure.outcome == Outcome::Flaky {
            return format!("{test}in {}, for which no fault is blamed", counted(finding.runs, "run"));
        }
        let others = match (finding.runs - 1, finding.unchecked_others) {
            (0, _) => String::new(),
            (others, 0) => format!(" (and in {})", counted(others, "other run")),
            (others, unchecked) => {
                format!(" (and in {}, {unchecked} with an unchecked cause)", counted(others, "other run"))
            }
        };
        let when = match failure.keeps_writes {
            true => self.outline.describe_keeping_writes(finding.index),
            false => self.outline.describe(finding.index),
        };
        format!("{test}when {when}{others}")
    }

    /// The further tests or keys that a finding affects: each with its own message and fault, or only their names.
    fn others(&self, finding: &Finding<'_>, layout: Layout) -> Vec<String> {
        if layout == Layout::FULL {
            let line = |run: &FailedRun<'_>| {
                let test = String::from_iter(run.failure.test_name().map(|test| format!("{test}: ")));
                format!("also: {test}{}, when {}", subject(run.failure), self.outline.describe(run.index))
            };
            return finding.others.iter().map(line).collect();
        }
        let mut seen = BTreeSet::from([name(finding.failure)]);
        let mut names = Vec::new();
        for run in &finding.others {
            // A second check of the same test is told by its message.
            names.push(if seen.insert(name(run.failure)) { name(run.failure) } else { quote(run.failure) });
        }
        if names.len() > layout.items {
            let rest = names.split_off(layout.items);
            names.push(format!("and {} more, which -v shows", rest.len()));
        }
        Vec::from_iter((!names.is_empty()).then(|| format!("also: {}", names.join("; "))))
    }

    pub(super) fn notes(&self, layout: Layout) -> Vec<String> {
        let mut notes = Vec::new();
        if let Some((index, why)) = self.errors().next() {
            let runs = counted(self.errors().count(), "run");
            let when = self.outline.describe(index);
            notes.push(format!("not judged: {runs}, such as when {when}: {why}"));
        }
        if self.results.len() == self.outline.injection_count() && !self.outline.is_repeat {
            let unused = self.accepted.unused(&self.failures());
            notes.extend(
                unused.iter().take(layout.items).map(|line| format!("accepted, but not found: {line}")),
            );
            if unused.len() > layout.items {
                notes.push(format!(
                    "accepted, but not found: {} more; -v shows all",
                    unused.len() - layout.items
                ));
            }
        }
        notes.extend(self.note_on_untried_kinds(layout));
        let unmet = self.results.values().filter(|it| **it == InjectionResult::NotMet).count();
        if unmet > 0 {
            notes.push(format!(
                "not met: in {} the fault did not come, or was not felt",
                counted(unmet, "run")
            ));
        }
        for (heading, items) in
            [("not judged", &self.outline.not_judged), ("not tried", &self.outline.not_tried)]
        {
            if !items.is_empty() {
                notes.push(format!("{heading}: {}", items.join("; ")));
            }
        }
        notes
    }

    /// The kinds of request at which an unfinished search has made no run.
    fn note_on_untried_kinds(&self, layout: Layout) -> Option<String> {
        if self.results.is_empty() || self.results.len() >= self.due {
            return None;
        }
        let made = self.results.keys().flat_map(|index| &self.outline.injections[*index]);
        let tried = BTreeSet::from_iter(made.map(|(_, kind)| *kind));
        let untried = self.outline.kinds.iter().enumerate().filter(|(kind, _)| !tried.contains(kind));
        let mut labels = Vec::from_iter(untried.map(|(_, label)| label.clone()));
        if labels.len() > layout.items {
            let rest = labels.split_off(layout.items);
            labels.push(format!("and {} more, which -v shows", rest.len()));
        }
        (!labels.is_empty()).then(|| format!("no fault so far at: {}", labels.join("; ")))
    }

    fn table_lines(&self, layout: Layout) -> Vec<String> {
        let (columns, mut rows) = self.table();
        let left_out = rows.len().saturating_sub(layout.rows);
        if left_out > 0 {
            rows.shared_sort_by_key(|(_, cells)| cells.iter().map(|cell| cell.rank()).min());
            rows.truncate(layout.rows);
        }
        let heading = |line| {
            Vec::from_iter(
                [""].into_iter()
                    .chain(columns.iter().filter_map(|it| it.split(' ').nth(line)))
                    .map(str::to_owned),
            )
        };
        let row = |(label, cells): (&str, Vec<Cell>)| {
            let label = if layout == Layout::FULL { label.to_owned() } else { without_middle(label) };
            [in_line(&label).into_owned()]
                .into_iter()
                .chain(cells.iter().map(|cell| cell.word().to_owned()))
                .collect()
        };
        let rows = Vec::from_iter([heading(0), heading(1)].into_iter().chain(rows.into_iter().map(row)));
        let mut lines = table(&rows, &vec![Align::Left; columns.len() + 1]);
        lines
            .extend((left_out > 0).then(|| {
                format!("and {}, none of them worse; -v shows all", counted(left_out, "more kind"))
            }));
        lines
    }
}

impl Finding<'_> {
    pub(super) fn title(&self) -> String {
        let failure = self.failure;
        let note = match failure.repeats {
            _ if self.is_accepted => " (accepted)",
            Some(true) => "",
            Some(false) => " (a second run did not repeat it)",
            None => " (not confirmed by a second run)",
        };
        format!("{}{note}: {}", failure.outcome.title(&failure.occasion), subject(failure))
    }
}

/// The harm, or else the application's own message.
fn subject(failure: &Failure) -> String {
    failure.harm.clone().unwrap_or_else(|| quote(failure))
}

/// The test of a failure, or else its harm.
fn name(failure: &Failure) -> String {
    failure.test_name().map_or_else(|| subject(failure), str::to_owned)
}

/// The application's own message, with its file and line.
fn quote(failure: &Failure) -> String {
    match &failure.place {
        Some(place) => format!("{} ({})", failure.line, place.rsplit('/').next().unwrap_or(place)),
        None => failure.line.clone(),
    }
}

fn without_middle(label: &str) -> String {
    let letters = Vec::from_iter(label.chars());
    match letters.len() > LONGEST_LABEL {
        true => {
            letters[..LONGEST_LABEL - 13].iter().chain(&['…']).chain(&letters[letters.len() - 12..]).collect()
        }
        false => label.to_owned(),
    }
}
