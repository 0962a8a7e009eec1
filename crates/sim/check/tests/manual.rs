//! Generates the manual's tables and sections about bugs from their records. A page asks for a part with
//! `<!-- from records: PART -->`, and gets it up to `<!-- end of records -->`.

#[path = "../../../../tests/golden/compare.rs"]
mod golden_file;

use std::fs;
use std::path::{Path, PathBuf};

use rcsim_check::bugs::{BugReport, Harm};
use rcsim_check::{Bug, Demonstration, bugs};

const START: &str = "<!-- from records: ";
const END: &str = "<!-- end of records -->";

fn path(relative: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(relative)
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
    let topics = read(&path("docs/catalogue/known-weaknesses.md"));
    for topic in bugs().filter_map(|bug| bug.topic) {
        assert!(topics.contains(&format!("{START}{topic} -->")), "known-weaknesses.md has no topic {topic}");
    }
    let reports = reports().map(|(_, report)| path(&format!("upstream/{}.md", report.name)));
    for page in reports.chain(["docs/catalogue/known-weaknesses.md", "upstream/README.md"].map(path)) {
        let fill = |piece: &str| {
            let Some((before, rest)) = piece.split_once(START) else { return piece.to_owned() };
            let (name, _) = rest.split_once(" -->").expect("the comment ends");
            format!("{before}{START}{name} -->\n\n{}\n\n{END}", part(name).trim_end())
        };
        golden_file::assert_golden(&page, &read(&page).split(END).map(fill).collect::<String>());
    }
}

#[test]
fn a_settled_bug_has_no_report() {
    for report in bugs().filter_map(|bug| bug.report.as_ref()).filter(|it| it.state.is_settled()) {
        let file = format!("upstream/{}.md", report.name);
        assert!(!path(&file).exists(), "delete {file}: its bug needs no report any more");
    }
}

#[test]
fn every_report_has_a_script_and_every_avoided_bug_a_rule() {
    let [scripts, generator] = ["scripts/reproduce-bug", "crates/sim/runner/src"].map(|it| read(&path(it)));
    for BugReport { name, .. } in bugs().filter_map(|bug| bug.report.as_ref()) {
        assert!(scripts.contains(&format!("\n  {name})\n")), "scripts/reproduce-bug has no case {name}");
    }
    for bug in bugs().filter(|bug| bug.avoidance.as_ref().is_some_and(|it| it.commands.is_empty())) {
        assert!(generator.contains(&format!("avoids(\"{}\")", bug.id)), "nothing avoids {}", bug.id);
    }
}

#[test]
fn the_steps_and_the_title_of_a_confidential_report_are_in_no_record() {
    let records = read(&path("crates/sim/check/bugs"));
    for bug in bugs().filter(|bug| bug.is_confidential()) {
        let name = bug.report.as_ref().expect("it has a report").name;
        let report = read(&path(&format!("upstream/{name}.md")));
        let (report, _) = report.split_once("\nIn rcsim").unwrap_or((&report, ""));
        let (title, _) = report.trim_start_matches("# ").split_once('\n').expect("it has a title");
        let (_, steps) = report.split_once(END).expect("it lists the releases");
        // A short line can be equal by chance.
        for line in steps.lines().filter(|line| line.len() > 60).chain([title]) {
            assert!(!records.contains(line), "a record quotes the report {name}: {line}");
        }
    }
}

fn part(name: &str) -> String {
    if let Some(id) = name.strip_prefix("releases of ") {
        return releases(rcsim_check::bug(id).expect(id));
    }
    match name {
        "private" => report_table(Urgency::Private),
        "next" => report_table(Urgency::Next),
        "virtual time" => table(
            "Effect | Scenario for `rcsim run SCENARIO --server PATH`",
            bugs().filter_map(unscripted_row),
        ),
        topic => bugs().filter(|bug| bug.topic == Some(topic)).map(weakness_section).collect(),
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    Private,
    Next,
}

fn urgency(report: &BugReport) -> Urgency {
    match report.harm {
        Harm::Other => Urgency::Next,
        Harm::Leak | Harm::Hang | Harm::Crash => Urgency::Private,
    }
}

/// The bugs that are still to be reported. Only these have a file in `upstream`.
fn reports() -> impl Iterator<Item = (&'static Bug, &'static BugReport)> {
    let mut reports = Vec::from_iter(bugs().filter_map(|bug| Some((bug, bug.report.as_ref()?))));
    reports.retain(|(_, report)| !report.state.is_settled());
    reports.sort_by_key(|(bug, report)| (urgency(report), report.harm, bug.effect));
    reports.into_iter()
}

fn table(columns: &str, rows: impl Iterator<Item = String>) -> String {
    let line = "---|".repeat(columns.split('|').count());
    format!("| Bug | {columns} |\n|---|{line}\n| {} |", Vec::from_iter(rows).join(" |\n| "))
}

fn report_table(wanted: Urgency) -> String {
    let rows = reports().filter(|(_, report)| urgency(report) == wanted).map(|(bug, report)| {
        let BugReport { name, project, needs, .. } = report;
        format!("[{name}]({name}.md) | {project} | {} | {needs}", bug.effect.unwrap_or_default())
    });
    table("Report to | Kind | Needs", rows)
}

fn unscripted_row(bug: &Bug) -> Option<String> {
    let scenario = match bug.shown {
        Demonstration::By(name) => format!("`{name}`"),
        Demonstration::Not(why) => format!("none; {why}"),
    };
    Some(format!(
        "[{0}](../docs/catalogue/known-weaknesses.md#{0}) | {1} | {scenario}",
        bug.code(),
        bug.effect.filter(|_| bug.report.is_none())?
    ))
}

fn weakness_section(bug @ Bug { id, title, text, upstream, .. }: &Bug) -> String {
    let withheld = if bug.is_confidential() { "The details are withheld. " } else { "" };
    let upstream = if upstream.is_empty() { String::new() } else { format!("\nUpstream: {upstream}.") };
    format!("### <a id=\"W-{id}\"></a>W-{id}: {title}\n\n{withheld}{text}{upstream}\n\n")
}

fn releases(bug: &Bug) -> String {
    let trials = &bug.trials;
    let mut sentences = vec![format!("{}.", servers(&trials.in_real_time, "and", "; "))];
    match trials.missed.as_slice() {
        [] if trials.note.is_none() => sentences.push("No other release was tried.".to_owned()),
        [] => {}
        missed => sentences.push(format!("Not seen on {}.", servers(missed, "or", ", nor on "))),
    }
    sentences.extend(trials.note.map(str::to_owned));
    sentences.extend((!bug.fixed.is_empty()).then(|| format!("The fix is in {}.", bug.fixed)));
    format!("**Affected:** {}", sentences.join("\n"))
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
