//! Generates the manual's tables and sections about bugs from their records. A page asks for a part with
//! `<!-- from records: PART -->`, and gets it up to `<!-- end of records -->`.

#[path = "../../../tests/golden/compare.rs"]
mod golden_file;

use std::fs;
use std::path::{Path, PathBuf};

use rcsim_check::bugs::{BugReport, Harm};
use rcsim_check::{Bug, Demonstration, bugs};

const START: &str = "<!-- from records: ";
const END: &str = "<!-- end of records -->";

fn path(relative: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(relative)
}

/// The text of a file, or of all files below a folder.
fn read(path: &Path) -> String {
    match fs::read_dir(path) {
        Ok(files) => files.map(|file| read(&file.expect("it is readable").path())).collect(),
        Err(_) => fs::read_to_string(path).expect("it is text"),
    }
}

#[test]
fn the_pages_have_what_the_records_say() {
    let topics = read(&path("docs/known-weaknesses.md"));
    for topic in bugs().filter_map(|bug| bug.topic) {
        assert!(topics.contains(&format!("{START}{topic} -->")), "known-weaknesses.md has no topic {topic}");
    }
    for page in ["docs/known-weaknesses.md", "docs/bugs-found.md", "docs/random-commands.md"].map(path) {
        let fill = |piece: &str| {
            let Some((before, rest)) = piece.split_once(START) else { return piece.to_owned() };
            let (name, _) = rest.split_once(" -->").expect("the comment ends");
            format!("{before}{START}{name} -->\n\n{}\n\n{END}", part(name).trim_end())
        };
        golden_file::assert_golden(&page, &read(&page).split(END).map(fill).collect::<String>());
    }
}

#[test]
fn every_report_has_a_script_and_every_avoided_bug_a_rule() {
    let [scripts, generator] = ["scripts/reproduce-bug", "crates/runner/src"].map(|it| read(&path(it)));
    for (_, BugReport { name, .. }) in reports() {
        assert!(scripts.contains(&format!("\n  {name})\n")), "scripts/reproduce-bug has no case {name}");
    }
    for bug in bugs().filter(|bug| bug.avoidance.as_ref().is_some_and(|it| it.commands.is_empty())) {
        assert!(generator.contains(&format!("avoids(\"{}\")", bug.id)), "nothing avoids {}", bug.id);
    }
}

fn part(name: &str) -> String {
    match name {
        "private" => report_table("Report to | Kind | Needs", Urgency::Private),
        "next" => report_table("Report to | Kind | Needs", Urgency::Next),
        "settled" => report_table("Project | Kind | Upstream", Urgency::Settled),
        "reports" => reports().map(|(bug, report)| report_section(bug, report)).collect(),
        "virtual time" => table(
            "Effect | Scenario for `rcsim run SCENARIO --server PATH`",
            bugs().filter_map(unscripted_row),
        ),
        "avoided" => table("Left out | On | Reason", bugs().filter_map(avoided_row)),
        topic => bugs().filter(|bug| bug.topic == Some(topic)).map(weakness_section).collect(),
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    Private,
    Next,
    Settled,
}

fn urgency(report: &BugReport) -> Urgency {
    match report.harm {
        _ if report.state.is_settled() => Urgency::Settled,
        Harm::Other => Urgency::Next,
        Harm::Leak | Harm::Hang | Harm::Crash => Urgency::Private,
    }
}

fn reports() -> impl Iterator<Item = (&'static Bug, &'static BugReport)> {
    let mut reports = Vec::from_iter(bugs().filter_map(|bug| Some((bug, bug.report.as_ref()?))));
    reports.sort_by_key(|(bug, report)| (urgency(report), report.harm, bug.effect));
    reports.into_iter()
}

fn table(columns: &str, rows: impl Iterator<Item = String>) -> String {
    let line = "---|".repeat(columns.split('|').count());
    format!("| Bug | {columns} |\n|---|{line}\n| {} |", Vec::from_iter(rows).join(" |\n| "))
}

fn report_table(columns: &str, wanted: Urgency) -> String {
    let rows = reports().filter(|(_, report)| urgency(report) == wanted).map(|(bug, report)| {
        let last = if report.state.is_settled() { report.state.word() } else { report.needs };
        format!(
            "[{0}](#{0}) | {1} | {2} | {last}",
            report.name,
            report.project,
            bug.effect.unwrap_or_default()
        )
    });
    table(columns, rows)
}

fn link(bug: &Bug) -> String {
    match &bug.report {
        Some(report) => format!("[{}](bugs-found.md#{})", bug.id, report.name),
        None if bug.is_weakness() => format!("[W-{0}](known-weaknesses.md#W-{0})", bug.id),
        None => bug.id.to_owned(),
    }
}

fn unscripted_row(bug: &Bug) -> Option<String> {
    let scenario = match bug.shown {
        Demonstration::By(name) => format!("`{name}`"),
        Demonstration::Not(why) => format!("none; {why}"),
    };
    Some(format!("{} | {} | {scenario}", link(bug), bug.effect.filter(|_| bug.report.is_none())?))
}

fn avoided_row(bug: &Bug) -> Option<String> {
    bug.avoidance
        .as_ref()
        .map(|it| format!("{} | {} | {} | {}", link(bug), it.left_out, it.releases, it.reason))
}

fn weakness_section(Bug { id, title, text, upstream, .. }: &Bug) -> String {
    let upstream = if upstream.is_empty() { String::new() } else { format!("\nUpstream: {upstream}.") };
    format!("### <a id=\"W-{id}\"></a>W-{id}: {title}\n\n{text}{upstream}\n\n")
}

fn report_section(bug: &Bug, BugReport { name, title, text, .. }: &BugReport) -> String {
    let anchors = Vec::from_iter(bug.names().map(|name| format!("<a id=\"{name}\"></a>"))).concat();
    let trials = &bug.trials;
    let mut sentences = vec![format!("{}.", servers(&trials.in_real_time, "and", "; "))];
    match trials.missed.as_slice() {
        [] if trials.note.is_none() => sentences.push("No other release was tried.".to_owned()),
        [] => {}
        missed => sentences.push(format!("Not seen on {}.", servers(missed, "or", ", nor on "))),
    }
    sentences.extend(trials.note.map(str::to_owned));
    sentences.extend((!bug.fixed.is_empty()).then(|| format!("The fix is in {}.", bug.fixed)));
    format!("## {anchors}{name}: {title}\n\n* **Affected:** {}\n{text}\n\n", sentences.join("\n  "))
}

/// Names each vendor once: `Redis 7.0.15 and 8.8.0; Valkey 9.1.0`.
fn servers(servers: &[&str], conjunction: &str, between_vendors: &str) -> String {
    let of_vendor = |vendor: &str| {
        let numbers = Vec::from_iter(servers.iter().filter_map(|it| it.strip_prefix(vendor)));
        Some(match numbers.split_last()? {
            (only, []) => format!("{vendor}{only}"),
            (last, others) => format!("{vendor}{} {conjunction}{last}", others.join(",")),
        })
    };
    Vec::from_iter(["Redis", "Valkey"].into_iter().filter_map(of_vendor)).join(between_vendors)
}
