//! The report for people.

use rcsim_observe::Verdict;
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::{counted, counted_with_commas};
use rcsim_report::escape::in_line;
use rcsim_report::table::{Align, table};
use rcsim_report::{Interest, Paint, Style, verdict_word};

use super::{Cell, Finding, Report};
use crate::{InjectionResult, Outcome};

/// What is shown without `-v`: the rows of the table, and the findings of each outcome.
const MOST_ROWS: usize = 12;
const MOST_BUGS: usize = 5;
const MOST_OTHERS: usize = 3;
/// In characters.
const LONGEST_LABEL: usize = 34;

impl Report<'_> {
    /// The report. Without a level it has only the bugs and the verdict.
    pub fn text(&self, level: Option<Interest>, paint: &dyn Paint) -> String {
        let is_verbose = level > Some(Interest::Story);
        let mut parts = Vec::new();
        if level.is_some() && !self.outline.is_repeat {
            parts.extend([vec![self.head()], self.table_lines(is_verbose)]);
        }
        let shown = self
            .findings
            .iter()
            .filter(|it| is_verbose || !it.is_accepted && (level.is_some() || it.failure.outcome.is_bug()));
        for same in Vec::from_iter(shown).chunk_by(|one, next| one.failure.outcome == next.failure.outcome) {
            let outcome = same[0].failure.outcome;
            let (most, style) =
                if outcome.is_bug() { (MOST_BUGS, Style::Bad) } else { (MOST_OTHERS, Style::Doubt) };
            let (first, rest) = same.split_at(if is_verbose { same.len() } else { most.min(same.len()) });
            for finding in first {
                let details = self
                    .details(finding, is_verbose || self.outline.is_repeat || outcome <= Outcome::Review)
                    .into_iter();
                let title = paint.paint(style, &in_line(&finding.title()));
                parts.push(
                    [title].into_iter().chain(details.map(|line| format!("  {}", in_line(&line)))).collect(),
                );
            }
            if !rest.is_empty() {
                parts.push(vec![format!("{}: {} more; -v shows all", outcome.title(""), rest.len())]);
            }
        }
        let mut end = Vec::from_iter(
            self.notes().iter().filter(|_| level.is_some()).map(|it| in_line(it).into_owned()),
        );
        end.push(paint.paint(
            if self.verdict().0 == Verdict::Passed { Style::Good } else { Style::Bad },
            &self.verdict_line(),
        ));
        parts.push(end);
        Vec::from_iter(parts.iter().map(|lines| lines.join("\n") + "\n")).join("\n")
    }

    pub(super) fn head(&self) -> String {
        let (requests, kinds) = (
            counted_with_commas(self.outline.requests, "request"),
            counted(self.outline.kinds.len(), "kind"),
        );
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

    pub(super) fn details(&self, finding: &Finding<'_>, has_requests: bool) -> Vec<String> {
        let failure = finding.failure;
        let others = match (finding.runs - 1, finding.unchecked_others) {
            (0, _) => String::new(),
            (others, 0) => format!(" (and in {})", counted(others, "other run")),
            (others, unchecked) => {
                format!(" (and in {}, {unchecked} with an unchecked cause)", counted(others, "other run"))
            }
        };
        let test = String::from_iter(failure.test.iter().map(|test| format!("in {test}, ")));
        let when = match failure.keeps_writes {
            true => self.outline.describe_keeping_writes(finding.index),
            false => self.outline.describe(finding.index),
        };
        let mut lines = vec![format!("{test}when {when}{others}")];
        if has_requests {
            lines.extend(failure.requests.iter().map(|line| format!("  {line}")));
        } else if failure.rule.is_none() && failure.outcome == Outcome::Depends {
            // In results of rcsim 0.5, the last of these lines is the evidence.
            lines.extend(failure.requests.last().cloned());
        }
        lines.extend(failure.evidence.iter().map(|sentence| format!("evidence: {sentence}")));
        if failure.harm.is_some() && failure.has_quote {
            lines.push(format!("it failed with: {}", finding.quote()));
        }
        lines.extend((!finding.command.is_empty()).then(|| format!("repeat: {}", finding.command)));
        lines
    }

    pub(super) fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if let Some((index, why)) = self.errors().next() {
            let (runs, when) = (counted(self.errors().count(), "run"), self.outline.describe(index));
            notes.push(format!("not judged: {runs}, such as when {when}: {why}"));
        }
        if self.results.len() == self.outline.injection_count() && !self.outline.is_repeat {
            let failures = Vec::from_iter(self.results.values().filter_map(InjectionResult::failure));
            let unused = self.accepted.unused(&failures);
            notes.extend(unused.iter().map(|line| format!("accepted, but not found: {line}")));
        }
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

    fn table_lines(&self, is_verbose: bool) -> Vec<String> {
        let (columns, mut rows) = self.table();
        let left_out = if is_verbose { 0 } else { rows.len().saturating_sub(MOST_ROWS) };
        if left_out > 0 {
            rows.shared_sort_by_key(|(_, cells)| cells.iter().min().copied());
            rows.truncate(MOST_ROWS);
        }
        let heading = |line| {
            Vec::from_iter(
                [""].into_iter()
                    .chain(columns.iter().filter_map(|it| it.split(' ').nth(line)))
                    .map(str::to_owned),
            )
        };
        let row = |(label, cells): (&str, Vec<Cell>)| {
            let label = if is_verbose { label.to_owned() } else { without_middle(label) };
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
        let subject = failure.harm.clone().unwrap_or_else(|| self.quote());
        format!("{}{note}: {subject}", failure.outcome.title(&failure.occasion))
    }

    /// The application's own message, with its file and line.
    fn quote(&self) -> String {
        match &self.failure.place {
            Some(place) => format!("{} ({})", self.failure.line, place.rsplit('/').next().unwrap_or(place)),
            None => self.failure.line.clone(),
        }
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
