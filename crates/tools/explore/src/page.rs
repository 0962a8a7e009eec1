//! A sweep as a page of one file, which loads nothing and needs no script: the verdict with its summary, the
//! findings, the spread of outage and loss, and what was judged.

mod histogram;

use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::with_commas;
use rcsim_report::answer::AnswerRow;
use rcsim_report::markup::{document, text};
use rcsim_report::time::stamp;
use rcsim_report::{Plain, Style, rounded};
use rcsim_runner::Servers;

use crate::damage::{Damage, in_seeds};
use crate::human::{SweepInfo, SweepReport};
use crate::outcome::Weight;
use crate::spread::Spread;
use crate::sweep::{Swept, outcome_and_summary};
use crate::sweep_definition::SweepDefinition;
use histogram::{Unit, histogram};

/// The style sheet of the page.
pub const PAGE_STYLE: &str = include_str!("page/page.css");

/// A figure that each run has.
struct Figure<'a> {
    title: &'static str,
    /// The label of its row in the answer for a run.
    label: &'static str,
    unit: Unit,
    spread: &'a Spread,
    of_run: fn(Damage) -> Option<u64>,
}

/// The page. A sweep stores figures but no causes, so with `servers` the worst run for each figure is made again,
/// as long as `go_on` returns true.
pub fn page(
    description: &SweepDefinition,
    swept: &Swept,
    about: &SweepInfo<'_>,
    servers: Option<&Servers>,
    go_on: &dyn Fn() -> bool,
) -> String {
    let report = SweepReport { description, swept, about, paint: &Plain };
    let (style, verdict) = report.verdict_line();
    let name = text(&description.scenario.name);
    let sections = [
        format!("<h1>{name}</h1>\n<p class=\"note\">{}</p>\n", text(&report.head()[1..].join(" · "))),
        format!(
            "<section>\n<h2 class=\"{}\">{}</h2>\n{}</section>\n",
            class(style),
            text(&verdict),
            answer(&[about.causes, &crate::answer::rows(&swept.tally)].concat())
        ),
        findings(&report),
        figures(&report, servers, go_on),
        judged(&report),
        format!("<p>To repeat or resume the sweep: {}</p>\n", code(&about.again)),
    ];
    document(&format!("{} – rcsim explore", description.scenario.name), PAGE_STYLE, &sections.concat())
}

fn answer(rows: &[AnswerRow]) -> String {
    let row = |row: &AnswerRow| {
        // Unlike a terminal, the page has the findings after these lines.
        let lines = row.lines.join(" · ").replace("listed above", "listed below");
        format!("<dt class=\"{}\">{}</dt><dd>{}</dd>\n", class(row.style), row.label, text(&lines))
    };
    format!("<dl>\n{}</dl>\n", rows.iter().map(row).collect::<String>())
}

fn figures(report: &SweepReport<'_>, servers: Option<&Servers>, go_on: &dyn Fn() -> bool) -> String {
    let damage = &report.swept.tally.damage;
    let figures = [
        Figure {
            title: "Time down in a run",
            label: "down",
            unit: Unit::Millis,
            spread: &damage.down_ms,
            of_run: |damage| damage.down_ms,
        },
        Figure {
            title: "Requests not served in a run",
            label: "requests",
            unit: Unit::Count,
            spread: &damage.not_served,
            of_run: |damage| damage.requests.map(|(_, not_served)| not_served),
        },
        Figure {
            title: "Acknowledged writes lost in a run",
            label: "lost",
            unit: Unit::Count,
            spread: &damage.lost_writes,
            of_run: |damage| Some(damage.lost_writes),
        },
    ];
    let lost_data = (damage.lost_keys.sum() > 0).then_some(Figure {
        title: "Keys of the data set lost in a run",
        label: "lost",
        unit: Unit::Count,
        spread: &damage.lost_keys,
        of_run: |damage| Some(damage.lost_data?.keys),
    });
    let section = |figure: &Figure<'_>| {
        let plot = histogram(figure.spread, figure.unit);
        let worst = worst_run(figure, report, servers, go_on);
        format!("<section>\n<h2>{}</h2>\n{plot}{}</section>\n", figure.title, worst.unwrap_or_default())
    };
    format!(
        "<div class=\"figures\">\n{}</div>\n",
        figures.iter().chain(&lost_data).map(section).collect::<String>()
    )
}

/// The run with the greatest value: its causes, and its command.
fn worst_run(
    figure: &Figure<'_>,
    report: &SweepReport<'_>,
    servers: Option<&Servers>,
    go_on: &dyn Fn() -> bool,
) -> Option<String> {
    let (value, seed) = figure.spread.worst().filter(|(value, _)| *value > 0)?;
    let told = servers.and_then(|servers| repeated(figure, value, seed, report.description, servers, go_on));
    let told = told.unwrap_or_else(|| match figure.unit {
        Unit::Millis => rounded(value.saturating_mul(1_000_000)),
        Unit::Count => with_commas(value),
    });
    let command = commands(report, seed);
    Some(format!("<p><b>The worst run, seed {seed}:</b> {}</p>\n<p>{command}</p>\n", text(&told)))
}

/// What the report of a run says about a figure. `None` unless the run has the stored value again: another version of
/// rcsim may have made the sweep.
fn repeated(
    figure: &Figure<'_>,
    value: u64,
    seed: u64,
    description: &SweepDefinition,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
) -> Option<String> {
    let sweep = description.sweep().ok()?;
    let scenario = sweep.resolved(seed, servers).ok()?;
    let options = sweep.options(seed);
    let mut rows = Vec::new();
    let outcome = outcome_and_summary(&scenario, &options, servers, go_on, &mut |run| {
        let run = &run.summary;
        rows = rcsim_report::answer::rows(run, true);
    });
    let is_same = (figure.of_run)(outcome.ok()??.damage) == Some(value);
    rows.iter().find(|row| is_same && row.label == figure.label).map(|row| row.lines.join(" · "))
}

fn findings(report: &SweepReport<'_>) -> String {
    let mut groups: Vec<_> = report.swept.tally.findings.iter().collect();
    groups.shared_sort_by_key(|((weight, _), group)| (*weight, std::cmp::Reverse(group.runs.count)));
    let items = groups.into_iter().map(|((weight, signature), group)| {
        let (style, effect) = match weight {
            Weight::Counts => (Style::Bad, "fails the run"),
            Weight::KnownWeakness => (Style::Doubt, "allowed"),
            Weight::Expected => (Style::Dim, "expected by the scenario"),
        };
        let known = signature.weakness().map(|name| format!("; the known weakness W-{name} of real servers"));
        format!(
            "<li><b class=\"{}\">{} {}</b> <span class=\"note\">({effect}{})</span><br>seed {} at {}: {}<br>{}</li>\n",
            class(style),
            text(&signature.id),
            in_seeds(group.runs),
            text(&known.unwrap_or_default()),
            group.runs.first_seed,
            stamp(group.at_ns, 1),
            text(group.example.lines().next().unwrap_or_default()),
            commands(report, group.runs.first_seed)
        )
    });
    listing("Findings", items.collect())
}

fn judged(report: &SweepReport<'_>) -> String {
    let tally = &report.swept.tally;
    let unchecked =
        tally.unchecked().map(|(id, runs)| format!("{id} could not be checked {}", in_seeds(*runs)));
    let notes = tally.notes.iter().map(|(note, runs)| format!("{note} ({})", in_seeds(*runs)));
    let lines = [tally.judgements.lines(), tally.judgements.exemption_lines()].concat();
    let lines = lines.into_iter().chain(unchecked).chain(notes);
    listing("Invariants that were judged", lines.map(|line| format!("<li>{}</li>\n", text(&line))).collect())
}

fn listing(title: &str, items: String) -> String {
    let list = if items.is_empty() { "<p>None.</p>".to_owned() } else { format!("<ul>\n{items}</ul>") };
    format!("<section>\n<h2>{title}</h2>\n{list}\n</section>\n")
}

/// The command that repeats a run, and the one that writes its replay. A run that cannot be repeated has only a remark.
fn commands(report: &SweepReport<'_>, seed: u64) -> String {
    let command = (report.about.command)(seed);
    let Some(arguments) = command.strip_prefix("rcsim run ") else { return code(&command) };
    // The option comes first, because the arguments may end with a program's own.
    let replay = format!("rcsim run --html seed-{seed}.html {arguments}");
    format!("Its report: {}<br>Its replay, as a page: {}", code(&command), code(&replay))
}

fn code(command: &str) -> String {
    format!("<code>{}</code>", text(command))
}

const fn class(style: Style) -> &'static str {
    match style {
        Style::Good | Style::Up => "good",
        Style::Bad | Style::Down | Style::Fault => "bad",
        Style::Doubt => "warn",
        Style::Heading | Style::Dim => "note",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;

    #[test]
    fn a_page_shows_what_was_measured_and_no_text_becomes_markup() {
        let (mut description, swept) = testing::swept(&[3, 4, 5]);
        description.scenario.name = "<script>".to_owned();
        description.scenario.until = rcsim_scenario::Span::from_secs(1);
        let command = |seed| format!("rcsim run <x> --seed {seed}");
        let about =
            SweepInfo { command: &command, again: "<again>".to_owned(), width: usize::MAX, causes: &[] };
        let html = page(&description, &swept, &about, Some(&Servers::default()), &|| true);
        for told in [
            "<h2 class=\"bad\">verdict: violated",
            "Time down in a run</h2>\n<p>Not measured.</p>",
            // The repeated run loses nothing, so its causes are not those of the stored one.
            "The worst run, seed 5:</b> 3,000</p>",
            "S1 in 3 runs (first seed: 3)</b>",
            "the known weakness W-EL-05",
            "<br>seed 3 at T+",
            "<code>rcsim run --html seed-3.html &lt;x&gt; --seed 3</code>",
            "all were judged in 3 of 3 runs",
        ] {
            assert!(html.contains(told), "{told} is in\n{html}");
        }
        assert!(!["<script", "<x", "<again"].iter().any(|tag| html.contains(tag)), "{html}");
    }
}
