//! A comparison as a page of one file: it loads nothing and needs no script.

use std::fmt;

use rcsim_protocol::SharedSort;
use rcsim_report::markup::{COLORS, text};

use super::column::{Column, FAIL, FailoverStage, PROMOTED, Percentiles, SERVED, STAGES, share};
use super::plot::{Axis, AxisUnit, Drawing, PlotRow, mark, plot};
use super::{Compared, Comparison, RunFigures, Variant};

const STYLE: &str = include_str!("page.css");
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'";
const HOW_TO_READ: &str = "The line spans the 5th to the 95th percentile, its thick part covers the middle half of the runs, and \
 the mark is the median.";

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

type ColumnCount = fn(&Column<'_>) -> u64;

/// Something that is better the less there is of it.
struct Drawback {
    /// What the combination with the least of it is.
    best: &'static str,
    name: &'static str,
    of: ColumnCount,
    says: fn(&Column<'_>) -> String,
}

const COSTS: [Drawback; 5] = [
    Drawback {
        best: "Recovers soonest",
        name: "time until all slots are served",
        of: |column| column.typical(SERVED).unwrap_or(u64::MAX),
        says: |column| match column.typical(SERVED) {
            Some(micros) => {
                format!("all slots served after {}", Axis::new(AxisUnit::Time, 0, micros).says(micros))
            }
            None if column.failovers().next().is_none() => "no master was lost".to_owned(),
            None => "most failovers never ended".to_owned(),
        },
    },
    Drawback {
        best: "Fewest needless failovers",
        name: "needless failovers",
        of: |column| column.sum(|run| run.needless),
        says: |column| column.sum(|run| run.needless).to_string(),
    },
    Drawback {
        best: "Fewest writes lost",
        name: "lost writes",
        of: |column| column.sum(|run| run.lost),
        says: |column| column.sum(|run| run.lost).to_string(),
    },
    Drawback {
        best: "Fewest writes unreachable at the end",
        name: "unreachable writes",
        of: |column| column.sum(|run| run.unreachable),
        says: |column| column.sum(|run| run.unreachable).to_string(),
    },
    Drawback {
        best: "Most operations answered",
        name: "operations answered",
        of: |column| {
            let (answered, operations) = column.answered();
            operations.saturating_sub(answered).saturating_mul(1_000_000) / operations.max(1)
        },
        says: |column| {
            let (answered, operations) = column.answered();
            share(answered, operations)
        },
    },
];

/// What is counted, with the title of its plot.
const COUNTS: [(&str, ColumnCount); 4] = [
    ("Needless failovers: promotions without a fault", |column| column.sum(|run| run.needless)),
    ("Failed masters that no replica replaced, whether they came back or not", |column| {
        column.missed(PROMOTED)
    }),
    ("Acknowledged writes that were lost", |column| column.sum(|run| run.lost)),
    ("Acknowledged writes that cannot be read at the end", |column| column.sum(|run| run.unreachable)),
];

impl Comparison {
    /// The comparison as HTML.
    pub fn page(&self, runs: &Compared, commands: &PageCommands<'_>) -> String {
        let columns = self.columns(runs);
        let scenario = self.variants.first().map_or("", |variant| &variant.scenario.name);
        let head = self.head().join(", ");
        let servers: String =
            self.describe_servers(runs).iter().map(|line| format!("<p>{}</p>\n", text(line))).collect();
        format!(
            "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
             <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
             <meta http-equiv=\"Content-Security-Policy\" content=\"{POLICY}\">\n\
             <title>{} compared: {}</title>\n<style>\n{COLORS}{STYLE}</style>\n</head>\n<body>\n<main>\n\
             <h1>{} compared</h1>\n<p>Scenario: {}. {}</p>\n{servers}{}{}{}{}{}{}{}</main>\n</body>\n</html>\n",
            text(&head),
            text(scenario),
            text(&head),
            text(scenario),
            self.seeds_say(runs),
            section("At a glance", "glance", &glance(&columns)),
            section("After a master fails", "", &recovery(&columns)),
            section("Side effects", "", &costs(&columns)),
            self.clients_part(&columns),
            section("Findings", "", &findings(&columns, commands)),
            section("All figures", "", &self.figures_part(&columns)),
            section(
                "Repeat this comparison",
                "",
                &format!("<p><code>{}</code></p>\n", text(&commands.again))
            ),
        )
    }

    fn seeds_say(&self, runs: &Compared) -> String {
        let (first, last, count) = (self.seeds.first(), self.seeds.last(), self.seeds.count());
        let all = self.variants.len() as u64 * count;
        let part = match runs.len() as u64 {
            done if done < all => format!(" Only {done} of {all} runs are finished."),
            _ => String::new(),
        };
        format!(
            "Each combination ran with the same {count} seeds ({first} to {last}), so differences come from the \
             settings.{part}"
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
            let drawing = |spread: &Option<Percentiles>| spread.map_or(Drawing::Nothing, Drawing::Range);
            let rows: Vec<PlotRow> =
                columns.iter().zip(spreads).map(|(column, spread)| row(column, drawing(spread))).collect();
            plot(client, axis, &rows)
        });
        let plots: String = plots.collect();
        let text = "<p class=\"note\">Operations answered in each run, as a percentage of the scheduled \
             operations.</p>\n";
        section("Availability for clients", "", &format!("{text}{plots}"))
    }

    /// The same table as on the command line: the exact figures, and the text alternative of the plots.
    fn figures_part(&self, columns: &[Column<'_>]) -> String {
        let clients = self.clients();
        let mut head = self.head();
        head.push("runs".to_owned());
        head.extend(STAGES.map(|stage| stage.name.to_owned()));
        head.extend(["never replaced", "needless", "lost", "unreachable", "answered"].map(str::to_owned));
        head.extend(clients.iter().map(|client| format!("answered to {client}")));
        let cells = |column: &Column<'_>| {
            let mut cells: Vec<String> =
                column.variant.values.iter().map(|(_, value)| value.clone()).collect();
            cells.push(column.runs.len().to_string());
            cells.extend(STAGES.map(|stage| {
                let axis = Axis::new(AxisUnit::Time, 0, u64::MAX / 8);
                let says = |it: Percentiles| {
                    format!("{}, {} to {}", axis.says(it.median), axis.says(it.low), axis.says(it.high))
                };
                column.spread(stage).map_or("–".to_owned(), says)
            }));
            let counts = [
                column.missed(PROMOTED),
                column.sum(|run| run.needless),
                column.sum(|run| run.lost),
                column.sum(|run| run.unreachable),
            ];
            cells.extend(counts.map(|count| count.to_string()));
            let (answered, operations) = column.answered();
            cells.push(share(answered, operations));
            let sums = column.clients();
            cells.extend(clients.iter().map(|client| {
                let sum = sums.iter().find(|sum| sum.client == *client);
                sum.map_or("–".to_owned(), |sum| share(sum.answered, sum.operations))
            }));
            cells
        };
        let text_before =
            "<p class=\"note\">Times since a master failed: median, 5th to 95th percentile.</p>\n";
        text_before.to_owned()
            + &table(
                "all",
                &head,
                &columns
                    .iter()
                    .map(|column| cells(column).iter().map(|it| text(it)).collect())
                    .collect::<Vec<_>>(),
            )
    }
}

/// The share of a client's operations that one run answered, in hundredths of a percent.
fn answered(run: &RunFigures, client: &str) -> Option<u64> {
    let client = run.clients.iter().find(|it| it.client == client)?;
    (client.answered * 10_000).checked_div(client.operations)
}

fn section(title: &str, class: &str, body: &str) -> String {
    format!("<section class=\"{class}\">\n<h2>{title}</h2>\n{body}</section>\n")
}

/// The name of a combination: its values.
fn name(column: &Column<'_>) -> String {
    column.variant.values.iter().map(|(_, value)| value.as_str()).collect::<Vec<_>>().join(", ")
}

fn row(column: &Column<'_>, drawing: Drawing) -> PlotRow {
    PlotRow { name: name(column), combination: column.index, drawing, warning: None }
}

/// Which combination is best at what, and which one is worst.
fn glance(columns: &[Column<'_>]) -> String {
    let mut items = String::new();
    let mut same = Vec::new();
    for cost in COSTS {
        let of = |column: &Column<'_>| (cost.of)(column);
        let (least, most) = (columns.iter().map(of).min(), columns.iter().map(of).max());
        if least == most {
            let says = columns.first().map(cost.says).unwrap_or_default();
            same.push(format!("{} ({says})", cost.name));
            continue;
        }
        let with = |wanted| {
            let named = columns.iter().filter(|column| Some(of(column)) == wanted);
            let named: Vec<&Column<'_>> = named.collect();
            let names: Vec<String> =
                named.iter().map(|it| format!("{}<b>{}</b>", mark(it.index), text(&name(it)))).collect();
            format!("{}: {}", names.join(" and "), text(&(cost.says)(named[0])))
        };
        items.push_str(&format!(
            "<dt>{}</dt><dd>{}</dd><dd class=\"note\">worst: {}</dd>\n",
            cost.best,
            with(least),
            with(most)
        ));
    }
    let same = match same.as_slice() {
        [] => String::new(),
        same => format!("<p class=\"note\">No difference: {}.</p>\n", text(&same.join(", "))),
    };
    format!("<dl>\n{items}</dl>\n{same}")
}

/// When the stages of the failovers came, on one scale.
fn recovery(columns: &[Column<'_>]) -> String {
    if columns.iter().all(|column| column.failovers().next().is_none()) {
        return "<p>No master failed, so there was nothing to recover from.</p>\n".to_owned();
    }
    let spreads = columns.iter().flat_map(|column| STAGES.map(|stage| column.spread(stage)));
    let axis = Axis::new(AxisUnit::Time, 0, spreads.flatten().map(|spread| spread.high).max().unwrap_or(0));
    let stage = |title: &str, stage: FailoverStage| {
        let rows = columns.iter().map(|column| {
            let (missed, all) = (column.missed(stage), column.failovers().count());
            let warning = (missed > 0).then(|| format!("{missed} of {all} never"));
            let drawing = column.spread(stage).map_or(Drawing::Nothing, Drawing::Range);
            PlotRow { warning, ..row(column, drawing) }
        });
        plot(title, axis, &rows.collect::<Vec<_>>())
    };
    let plots = [
        stage("Until all slots are served", SERVED),
        stage("Until a replica is promoted", PROMOTED),
        stage("Until the first node marks the master as FAIL", FAIL),
    ];
    format!("<p class=\"note\">{HOW_TO_READ}</p>\n{}", plots.concat())
}

/// What is counted over all runs. What no combination has is named without a plot.
fn costs(columns: &[Column<'_>]) -> String {
    let (mut plots, mut none) = (String::new(), Vec::new());
    for (title, of) in COUNTS {
        let most = columns.iter().map(of).max().unwrap_or(0);
        if most == 0 {
            none.push(format!("<li>{title}: none</li>\n"));
            continue;
        }
        let rows: Vec<PlotRow> = columns.iter().map(|column| row(column, Drawing::Bar(of(column)))).collect();
        plots.push_str(&plot(title, Axis::new(AxisUnit::Count, 0, most), &rows));
    }
    let none = if none.is_empty() {
        String::new()
    } else {
        format!("<ul class=\"note\">\n{}</ul>\n", none.concat())
    };
    format!("<p class=\"note\">The sum of all runs.</p>\n{plots}{none}")
}

/// The findings of each combination, with a command that shows one run.
fn findings(columns: &[Column<'_>], commands: &PageCommands<'_>) -> String {
    let mut rows = Vec::new();
    for column in columns {
        let counting = column.findings().into_iter().map(|found| (found, ""));
        let known = column.known_weaknesses().into_iter().map(|found| (found, " (known weakness)"));
        for ((found, seeds), remark) in counting.chain(known) {
            rows.push((
                (!remark.is_empty(), found.to_owned(), column.index),
                vec![
                    format!("{}{remark}", text(found)),
                    format!("{}{}", mark(column.index), text(&name(column))),
                    format!("{} of {}", seeds.len(), column.runs.len()),
                    format!("<code>{}</code>", text(&(commands.of_run)(column.variant, seeds[0]))),
                ],
            ));
        }
    }
    if rows.is_empty() {
        return "<p>None.</p>\n".to_owned();
    }
    // Those that count first, and the combinations of one finding below each other.
    rows.shared_sort();
    let head = ["finding", "combination", "runs", "its first run"].map(str::to_owned);
    table("found", &head, &rows.into_iter().map(|(_, row)| row).collect::<Vec<_>>())
}

/// A table whose cells are HTML. One that is too wide scrolls, also with the keyboard.
fn table(class: &str, head: &[String], rows: &[Vec<String>]) -> String {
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
