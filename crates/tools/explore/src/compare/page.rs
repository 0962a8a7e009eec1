//! A comparison as a page of one file: it loads nothing and needs no script.

use std::fmt;

use rcsim_report::markup::{document, text};

use super::choice::Choice;
use super::column::{Column, Fault, Percentiles};
use super::cost::{FaultCost, FaultGrade};
use super::plot::{Axis, AxisUnit, PlotRow, mark, plot};
use super::table::{self, Table};
use super::{Compared, Comparison, RunFigures, Variant};

const STYLE: &str = include_str!("page.css");
const HOW_TO_READ: &str = "The line spans the 5th to the 95th percentile, its thick part covers the middle half of the runs, and \
 the mark is the median.";
const LEGEND: &str = "Means. “Down” is the time in which some slot was not served, “served” the share of requests that \
    succeeded, and “lost” the number of acknowledged writes that are gone.";

/// The commands that the page names.
pub struct PageCommands<'a> {
    /// Repeats the comparison.
    pub again: String,
    /// Shows one run of a combination.
    pub of_run: &'a dyn Fn(&Variant, u64) -> String,
}

impl fmt::Debug for PageCommands<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PageCommands").field("again", &self.again).finish_non_exhaustive()
    }
}

impl Comparison {
    /// The comparison as HTML.
    pub fn page(&self, runs: &Compared, commands: &PageCommands<'_>) -> String {
        let choice = Choice::among(self.columns(runs));
        let columns = &choice.columns[..];
        let scenario = self.variants.first().map_or("", |variant| &variant.scenario.name);
        let varied = self.varied();
        let subject = text(&self.subject(runs));
        let sections = [
            section("Conclusion", &self.conclusion_part(&choice, runs)),
            faults(columns),
            self.clients_part(columns),
            section("Findings", &findings(columns, commands)),
            section("Repeat this comparison", &format!("<p><code>{}</code></p>\n", text(&commands.again))),
        ]
        .concat();
        let content = format!("<h1>{} compared</h1>\n<p>{subject}</p>\n{sections}", text(&varied));
        document(&format!("{varied} compared: {scenario}"), STYLE, &content)
    }

    /// The first screen: the answer, and the figures that it rests on.
    fn conclusion_part(&self, choice: &Choice<'_>, runs: &Compared) -> String {
        let columns = &choice.columns[..];
        let item = |(label, says): (&str, String)| format!("<dt>{label}</dt><dd>{}</dd>\n", text(&says));
        let items: String = choice.conclusion().into_iter().map(item).collect();
        let numbered = if self.is_numbered() { columns } else { &[] };
        let numbers = numbered.iter().map(|it| format!("{}: {}", it.name, it.variant.settings()));
        let notes = numbers.chain([LEGEND.to_owned()]).chain(self.notes(columns, runs));
        format!(
            "<p>{}</p>\n<dl>\n{items}</dl>\n{}{}",
            text(&choice.opening()),
            figures(&table::totals(columns), columns),
            notes.map(|it| note(&it)).collect::<String>()
        )
    }

    /// The availability of each client, over the runs.
    fn clients_part(&self, columns: &[Column<'_>]) -> String {
        let clients = self.clients();
        if clients.is_empty() {
            return String::new();
        }
        let spreads = |client: &str| -> Vec<Option<Percentiles>> {
            let shares = |column: &Column<'_>| {
                let runs: Vec<&RunFigures> = column.runs.values().copied().collect();
                Percentiles::of(runs.into_iter().filter_map(|run| answered(run, client)))
            };
            columns.iter().map(shares).collect()
        };
        let all: Vec<(&str, Vec<Option<Percentiles>>)> =
            clients.iter().map(|client| (*client, spreads(client))).collect();
        let least = all.iter().flat_map(|(_, spreads)| spreads).flatten().map(|spread| spread.low).min();
        let axis = Axis::new(AxisUnit::Percent, least.unwrap_or(0), 10_000);
        let plots = all.iter().map(|(client, spreads)| {
            let rows: Vec<PlotRow> =
                columns.iter().zip(spreads).map(|(column, spread)| row(column, *spread)).collect();
            plot(client, axis, &rows)
        });
        let plots: String = plots.collect();
        let sums = self.by_client(columns).map(|rows| figures(&rows, columns)).unwrap_or_default();
        section("Requests served in each run", &format!("{sums}{plots}"))
    }
}

/// The share of a client's operations that one run answered, in hundredths of a percent.
fn answered(run: &RunFigures, client: &str) -> Option<u64> {
    let client = run.clients.iter().find(|it| it.client == client)?;
    (client.answered * 10_000).checked_div(client.operations)
}

fn section(title: &str, body: &str) -> String {
    format!("<section>\n<h2>{title}</h2>\n{body}</section>\n")
}

fn note(says: &str) -> String {
    format!("<p class=\"note\">{}</p>\n", text(says))
}

fn row(column: &Column<'_>, spread: Option<Percentiles>) -> PlotRow {
    PlotRow { name: column.name.clone(), combination: column.index, spread, warning: None }
}

/// A section for each fault that had a cost. All plots have one scale.
fn faults(columns: &[Column<'_>]) -> String {
    let faults = Fault::all_of(columns);
    let spread = |executions: &[FaultCost]| Percentiles::of(executions.iter().filter_map(|it| it.down_us));
    let longest =
        faults.iter().flat_map(|fault| &fault.executions).filter_map(|it| spread(it)).map(|it| it.high).max();
    let axis = Axis::new(AxisUnit::Time, 0, longest.unwrap_or(0));
    let plot_row = |(column, executions): (&Column<'_>, &Vec<FaultCost>)| {
        let is_bad = executions.iter().any(|it| it.outcome >= FaultGrade::Needless);
        PlotRow { warning: is_bad.then(|| table::outcome(executions)), ..row(column, spread(executions)) }
    };
    let of_fault = |fault: &Fault| {
        let rows: Vec<PlotRow> = columns.iter().zip(&fault.executions).map(plot_row).collect();
        let body = figures(&table::of_fault(fault, columns), columns)
            + &plot("Time down", axis, &rows)
            + &note(HOW_TO_READ);
        section(&text(&table::fault_title(fault)), &body)
    };
    faults
        .iter()
        .filter(|fault| fault.has_cost())
        .map(of_fault)
        .chain(table::harmless(&faults).map(|it| note(&it)))
        .collect()
}

/// Why runs did not pass, and the known weaknesses, each with a command that shows one run.
fn findings(columns: &[Column<'_>], commands: &PageCommands<'_>) -> String {
    let cells = |column: &Column<'_>, says: &str, runs: usize, seed: u64| {
        vec![
            format!("{}{}", mark(column.index), text(&column.name)),
            text(says),
            format!("{runs} of {}", column.runs.len()),
            format!("<code>{}</code>", text(&(commands.of_run)(column.variant, seed))),
        ]
    };
    let mut rows = Vec::new();
    for column in columns {
        rows.extend(column.problems().iter().map(|it| cells(column, &it.says, it.runs, it.first_seed)));
    }
    for column in columns {
        let known = column.known_weaknesses().into_iter();
        rows.extend(
            known.map(|(id, seeds)| cells(column, &format!("{id} (known weakness)"), seeds.len(), seeds[0])),
        );
    }
    if rows.is_empty() {
        return "<p>None.</p>\n".to_owned();
    }
    html_table("found", &["combination", "finding", "runs", "its first run"].map(str::to_owned), &rows)
}

/// A table with a row for each combination.
fn figures(table: &Table, columns: &[Column<'_>]) -> String {
    let cells = |(row, column): (&Vec<String>, &Column<'_>)| {
        let mut cells: Vec<String> = row.iter().map(|cell| text(cell)).collect();
        cells[0].insert_str(0, &mark(column.index));
        cells
    };
    html_table("all", &table[0], &table[1..].iter().zip(columns).map(cells).collect::<Vec<_>>())
}

/// A table whose cells are HTML. One that is too wide scrolls, also with the keyboard.
fn html_table(class: &str, head: &[String], rows: &[Vec<String>]) -> String {
    let head: String = head.iter().map(|name| format!("<th scope=\"col\">{}</th>", text(name))).collect();
    let row = |cells: &Vec<String>| {
        let others: String = cells[1..].iter().map(|cell| format!("<td>{cell}</td>")).collect();
        format!("<tr><th scope=\"row\">{}</th>{others}</tr>\n", cells[0])
    };
    let rows: String = rows.iter().map(row).collect();
    format!(
        "<div class=\"scroll\" tabindex=\"0\" role=\"region\" aria-label=\"Table\"><table class=\"{class}\">\n\
         <thead><tr>{head}</tr></thead>\n<tbody>\n{rows}</tbody></table></div>\n"
    )
}
