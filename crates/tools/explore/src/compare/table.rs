//! The cells of the tables, and the notes beside them. The terminal and the page show the same.

use rcsim_protocol::phrases::{counted_with_commas, enumerated};

use super::column::{Column, Fault, share};
use super::cost::{FaultCost, FaultGrade};
use super::measure::{Measure, count, mean, time};
use super::{Compared, Comparison, Variant};

/// Stands for a figure that was not measured.
const NONE: &str = "–";

/// A head, and a row for each combination that begins with its name.
pub(super) type Table = Vec<Vec<String>>;

fn table(head: &[&str], rows: impl Iterator<Item = Vec<String>>) -> Table {
    std::iter::once(head.iter().map(|name| (*name).to_owned()).collect()).chain(rows).collect()
}

/// The mean and the greatest of some times. Those of an outage that did not end are lower bounds.
fn times(micros: &[u64], is_open: bool) -> [String; 2] {
    let says = |micros: f64| format!("{}{}", if is_open { "≥ " } else { "" }, time(micros));
    [mean(micros), micros.iter().max().map(|most| *most as f64)].map(|it| it.map_or(NONE.to_owned(), says))
}

/// The means of the whole runs.
pub(super) fn totals(columns: &[Column<'_>]) -> Table {
    let row = |column: &Column<'_>| {
        let cell = |measure: Measure| column.mean(measure).map_or(NONE.to_owned(), |mean| measure.says(mean));
        let [down, worst] = times(&column.values(Measure::Down), column.mean(Measure::StaysDown) > Some(0.0));
        let passed = format!("{}/{}", column.passed(), column.runs.len());
        vec![
            column.name.clone(),
            passed,
            down,
            worst,
            cell(Measure::NotServed),
            cell(Measure::Lost),
            cell(Measure::Needless),
        ]
    };
    let mut rows = table(
        &["per run", "passed", "down", "worst", "served", "lost", "needless failovers"],
        columns.iter().map(row),
    );
    if columns.iter().all(|column| column.mean(Measure::Needless) <= Some(0.0)) {
        rows.iter_mut().for_each(|row| row.truncate(row.len() - 1));
    }
    for (measure, head) in [(Measure::LostData, "lost data"), (Measure::Evicted, "evicted")] {
        if columns.iter().any(|column| column.mean(measure) > Some(0.0)) {
            let cells = columns.iter().map(|column| column.keys_per_run(measure).unwrap_or(NONE.to_owned()));
            rows.iter_mut()
                .zip([head.to_owned()].into_iter().chain(cells))
                .for_each(|(row, cell)| row.push(cell));
        }
    }
    if columns.iter().any(Column::refuses_writes) {
        let cells = columns.iter().map(|column| column.mean(Measure::NoWrites).map_or(NONE.to_owned(), time));
        rows.iter_mut()
            .zip(["no writes".to_owned()].into_iter().chain(cells))
            .for_each(|(row, cell)| row.insert(4, cell));
    }
    rows
}

/// The means of the executions of one fault.
pub(super) fn of_fault(fault: &Fault, columns: &[Column<'_>]) -> Table {
    let row = |(column, executions): (&Column<'_>, &Vec<FaultCost>)| {
        let values = |of: fn(&FaultCost) -> Option<u64>| executions.iter().filter_map(of).collect::<Vec<_>>();
        let counted = |of| mean(&values(of)).map_or(NONE.to_owned(), count);
        let is_open = executions.iter().any(|it| it.outcome == FaultGrade::StillDown);
        let [down, worst] = times(&values(|it| it.down_us), is_open);
        vec![
            column.name.clone(),
            down,
            worst,
            counted(|it| it.not_served),
            match mean(&values(|it| it.lost_keys)).filter(|keys| *keys > 0.0) {
                Some(keys) if executions.iter().all(|it| it.lost <= Some(0)) => {
                    format!("{} keys", count(keys))
                }
                Some(keys) => format!("{} keys, {} writes", count(keys), counted(|it| it.lost)),
                None => counted(|it| it.lost),
            },
            outcome(executions),
        ]
    };
    table(
        &["", "down", "worst", "unserved", "lost", "outcome"],
        columns.iter().zip(&fault.executions).map(row),
    )
}

/// The worst outcome, and how often it came unless always.
pub(super) fn outcome(executions: &[FaultCost]) -> String {
    let Some(worst) = executions.iter().map(|it| it.outcome).max() else {
        return "did not happen".to_owned();
    };
    let word = worst.word().replace('-', " ");
    match executions.iter().filter(|it| it.outcome == worst).count() {
        all if all == executions.len() => word,
        some => format!("{word} in {} %", (some * 100 / executions.len()).max(1)),
    }
}

/// The title of a fault, with a warning if its figures are not its own.
pub(super) fn fault_title(fault: &Fault) -> String {
    let overlaps = fault.executions.iter().flatten().any(|it| it.overlaps);
    format!("{}{}", fault.title, if overlaps { " (includes the cost of faults that overlap it)" } else { "" })
}

/// A sentence about the faults that nobody noticed.
pub(super) fn harmless(faults: &[Fault]) -> Option<String> {
    let titles: Vec<String> = faults.iter().filter(|it| !it.has_cost()).map(|it| it.title.clone()).collect();
    (!titles.is_empty()).then(|| format!("No cost in any run: {}.", enumerated(&titles, "and")))
}

impl Comparison {
    /// The names of what is varied.
    pub(super) fn varied(&self) -> String {
        self.variants.first().map(Variant::keys).unwrap_or_default()
    }

    /// The scenario and the seeds.
    pub(super) fn subject(&self, runs: &Compared) -> String {
        let scenario = self.variants.first().map_or("", |variant| &variant.scenario.name);
        let mut models = Vec::new();
        for variant in &self.variants {
            let own = variant.scenario.models_in_words(!variant.binaries.is_empty());
            if !own.is_empty() && !models.contains(&own) {
                models.push(own);
            }
        }
        let models =
            if models.is_empty() { String::new() } else { format!(" With {}.", models.join(", or ")) };
        let all = self.seeds.count().saturating_mul(self.variants.len() as u64);
        let part = match runs.len() as u64 {
            done if done < all => format!(" Only {done} of {all} runs are finished."),
            _ => String::new(),
        };
        let seeds = counted_with_commas(self.seeds.count(), "seed");
        let first = self.seeds.first();
        format!(
            "Scenario: {scenario}. Varied: {}, each with {seeds}, from seed {first}.{part}{models}",
            self.varied()
        )
    }

    /// The share of each client's requests that was served, if there are several clients.
    pub(super) fn by_client(&self, columns: &[Column<'_>]) -> Option<Table> {
        let clients = self.clients();
        let row = |column: &Column<'_>| {
            let sums = column.clients();
            let of = |client: &&str| {
                let sum = sums.iter().find(|sum| sum.client == *client);
                sum.map_or(NONE.to_owned(), |sum| share(sum.answered, sum.operations))
            };
            std::iter::once(column.name.clone()).chain(clients.iter().map(of)).collect()
        };
        (clients.len() > 1).then(|| table(&[&["served"], &clients[..]].concat(), columns.iter().map(row)))
    }

    /// Sentences about what the figures leave out.
    pub(super) fn notes(&self, columns: &[Column<'_>], runs: &Compared) -> Vec<String> {
        let mut notes = self.describe_servers(runs);
        let costs = || runs.values().filter_map(|run| run.cost.as_ref());
        let mut note = |is_so: bool, text: &str| notes.extend(is_so.then(|| text.to_owned()));
        note(
            costs().count() < runs.len(),
            "Runs that an earlier release stored, or that ended in a panic, do not show their time down, the cost of each \
             fault, or whether they were conclusive.",
        );
        note(
            costs().any(|cost| cost.was_healed),
            "rcsim itself ended the faults that outlasted the scenario. Times and requests count only until then.",
        );
        note(costs().any(|cost| cost.down_us.is_none()), "Some server binaries do not show their time down.");
        let unknown_losses = match self.variants.iter().any(|variant| variant.scenario.runs_programs()) {
            true => "Lost writes were not judged in some runs (`rcsim run` says why).",
            false if columns.iter().any(Column::has_bulk) => {
                "Lost background writes are not counted: add a client that writes."
            }
            false => "Some server binaries do not show their lost writes.",
        };
        note(costs().any(|cost| !cost.knows_losses), unknown_losses);
        note(
            costs().count() > 0 && costs().all(|cost| cost.due == 0),
            "No client sent a request, so lost writes were not measured: add a client.",
        );
        for column in columns {
            let unreachable = column.sum(|run| run.unreachable);
            let text = format!(
                "With {}, all runs together end with {} that no client can read.",
                column.name,
                counted_with_commas(unreachable, "write")
            );
            note(unreachable > 0, &text);
        }
        notes
    }
}
