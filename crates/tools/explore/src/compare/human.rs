//! A comparison as text. People read the last rows of a terminal, so it goes from the details to the conclusion.

use rcsim_report::escape::in_line;
use rcsim_report::table::{Align, display_width, table_within};
use rcsim_report::wrap;

use super::choice::Choice;
use super::column::{Column, Fault};
use super::table::{self, Table};
use super::{Compared, Comparison};

const LEGEND: &str = "Figures are means. \"down\" is the time in which some slot was not served, and \"worst\" the longest \
    such time; \"served\" and \"unserved\" are about requests, and \"lost\" counts acknowledged writes.";
/// The labels of the conclusion are this wide, with their blanks.
const LABEL_WIDTH: usize = 7;

impl Comparison {
    /// The comparison in lines of at most `width` characters.
    pub fn human(&self, runs: &Compared, width: usize) -> String {
        let choice = Choice::among(self.columns(runs));
        let columns = &choice.columns[..];
        let faults = Fault::all_of(&choice.columns);
        let mut parts = vec![sentences([choice.opening(), self.subject(runs), LEGEND.to_owned()], width)];
        parts.push(sentences(findings(columns), width));
        parts.extend(self.by_client(columns).map(|rows| lines(&rows, false, width)));
        parts.push(sentences(table::harmless(&faults), width));
        for fault in faults.iter().filter(|fault| fault.has_cost()) {
            parts.push(of_fault(fault, columns, width));
        }
        let numbered = if self.is_numbered() { columns } else { &[] };
        let numbers = numbered.iter().map(|it| format!("{}: {}", it.name, it.variant.settings()));
        parts.push(sentences(self.notes(columns, runs).into_iter().chain(numbers), width));
        parts.push(lines(&table::totals(columns), false, width));
        parts.push(conclusion(&choice, width));
        parts.retain(|part| !part.is_empty());
        parts.iter().map(|lines| lines.join("\n") + "\n").collect::<Vec<_>>().join("\n")
    }

    /// The first line and the conclusion of [`Comparison::human`].
    pub fn conclusion(&self, runs: &Compared, width: usize) -> String {
        let choice = Choice::among(self.columns(runs));
        [sentences([choice.opening()], width), conclusion(&choice, width)].concat().join("\n") + "\n"
    }
}

fn conclusion(choice: &Choice<'_>, width: usize) -> Vec<String> {
    let indent = " ".repeat(LABEL_WIDTH);
    let line = |(label, text): (&str, String)| {
        wrap(&format!("{label:<LABEL_WIDTH$}{}", in_line(&text)), width, &indent)
    };
    choice.conclusion().into_iter().flat_map(line).collect()
}

/// The title stands in the corner of the table if the table then fits.
fn of_fault(fault: &Fault, columns: &[Column<'_>], width: usize) -> Vec<String> {
    let title = table::fault_title(fault);
    let mut rows = table::of_fault(fault, columns);
    let below = [sentences([title.clone()], width), lines(&rows, true, width)].concat();
    rows[0][0] = title;
    Some(lines(&rows, true, usize::MAX))
        .filter(|all| all.iter().all(|it| display_width(it) <= width))
        .unwrap_or(below)
}

/// Why runs did not pass, and the known weaknesses. Without those, a build with a known bug and one that fixes it would
/// look alike.
fn findings(columns: &[Column<'_>]) -> Vec<String> {
    let mut sentences = Vec::new();
    for column in columns {
        let name = &column.name;
        let all = column.runs.len();
        for problem in column.problems() {
            sentences.push(format!(
                "{name} {} in {} of {all} runs, first with seed {}.",
                problem.says, problem.runs, problem.first_seed
            ));
        }
        let known: Vec<String> =
            column.known_weaknesses().iter().map(|(id, seeds)| format!("{id} × {}", seeds.len())).collect();
        sentences.extend(
            (!known.is_empty()).then(|| {
                format!("{name} has known weaknesses, which do not fail a run: {}.", known.join(", "))
            }),
        );
    }
    sentences
}

fn sentences(texts: impl IntoIterator<Item = String>, width: usize) -> Vec<String> {
    texts.into_iter().flat_map(|text| wrap(&in_line(&text), width, "  ")).collect()
}

fn lines(rows: &Table, ends_with_text: bool, width: usize) -> Vec<String> {
    let last = rows[0].len() - 1;
    let align =
        |column| if column == 0 || (column == last && ends_with_text) { Align::Left } else { Align::Right };
    table_within(rows, &(0..=last).map(align).collect::<Vec<_>>(), width)
}
