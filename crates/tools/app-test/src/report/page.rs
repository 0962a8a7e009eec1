//! The report as a page without scripts: the verdict, each finding with a link to its replay, and then the table.

use rcsim_observe::Verdict;
use rcsim_report::markup::{document, text};

use super::text::Layout;
use super::{Cell, Finding, Report};

const STYLE: &str = "th, td, th + td { width: auto; padding: .15rem .6rem; text-align: left; } \
    thead th, td.bad { font-weight: 600; } tbody tr:nth-child(odd) { background: var(--shade); } \
    section { overflow-x: auto; } pre { margin: 0; white-space: pre-wrap; } \
    a { color: var(--accent); font-weight: 600; } .replay { margin: 0 0 .5rem; }";

/// Whether the run of a finding can be watched.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Replay {
    /// It has a page at this relative URL.
    Page(String),
    /// It has none, for this reason.
    Missing(String),
}

/// What the replay of a finding says about it. The run alone cannot tell, because the program may have passed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caption {
    /// The outcome and the message.
    pub title: String,
    /// The fault and the evidence.
    pub lines: Vec<String>,
}

impl Report<'_> {
    /// A page of one file, in the style of a sweep's. `replays` has an entry for each finding.
    pub fn page(&self, title: &str, style: &str, replays: &[Replay]) -> String {
        assert_eq!(replays.len(), self.findings.len(), "each finding needs an entry");
        let findings = self.findings.iter().zip(replays).map(|(it, replay)| self.finding_section(it, replay));
        let notes = self
            .notes(Layout::FULL)
            .into_iter()
            .map(|note| format!("<p class=\"note\">{}</p>\n", text(&note)));
        let sections = [
            format!("<h1>{}</h1>\n", text(title)),
            self.verdict_section(),
            findings.collect(),
            self.table_section(),
            notes.collect(),
        ];
        document(title, &format!("{style}\n{STYLE}"), &sections.concat())
    }

    /// The heading of the replay of a finding.
    pub fn caption(&self, finding: &Finding<'_>) -> Caption {
        // The replay has its own list of requests, and the command that repeats it.
        let without_command = Finding { command: String::new(), ..finding.clone() };
        Caption { title: finding.title(), lines: self.details_in(Layout::FULL, &without_command, false) }
    }

    fn verdict_section(&self) -> String {
        let class = match self.verdict().0 {
            Verdict::Passed => "good",
            Verdict::Vacuous | Verdict::Unknown => "warn",
            _ => "bad",
        };
        format!(
            "<section><h2 class=\"{class}\">{}</h2><p class=\"note\">{}</p></section>\n",
            text(&self.verdict_line()),
            text(&[&self.outline.conditions[..], &[self.head()]].concat().join("; "))
        )
    }

    fn finding_section(&self, finding: &Finding<'_>, replay: &Replay) -> String {
        let class = if finding.is_accepted { "note" } else { class(Cell::Failed(finding.failure.outcome)) };
        let link = match replay {
            Replay::Page(url) => format!("<a href=\"{}\">Replay this run</a>", text(url)),
            Replay::Missing(why) => format!("<span class=\"note\">No replay: {}.</span>", text(why)),
        };
        let details = Vec::from_iter(self.details(finding).iter().map(|line| text(line)));
        format!(
            "<section><h2 class=\"{class}\">{}</h2><p class=\"replay\">{link}</p><pre>{}</pre></section>\n",
            text(&finding.title()),
            details.join("\n")
        )
    }

    fn table_section(&self) -> String {
        let (columns, rows) = self.table();
        let headings = columns.iter().map(|it| format!("<th>{}</th>", it.replace("- ", "")));
        let row = |(label, cells): &(&str, Vec<Cell>)| {
            let cells =
                cells.iter().map(|cell| format!("<td class=\"{}\">{}</td>", class(*cell), cell.word()));
            format!("<tr><th><code>{}</code></th>{}</tr>\n", text(label), String::from_iter(cells))
        };
        format!(
            "<section><h2>Each fault at each kind of request</h2>\n\
             <table><thead><tr><th>request</th>{}</tr></thead><tbody>\n{}</tbody></table></section>\n",
            String::from_iter(headings),
            String::from_iter(rows.iter().map(row)),
        )
    }
}

fn class(cell: Cell) -> &'static str {
    match cell {
        Cell::Failed(outcome) if outcome.is_bug() => "bad",
        Cell::Failed(_) | Cell::NotJudged => "warn",
        Cell::Passed => "good",
        _ => "note",
    }
}
