//! `rcsim bugs`: the known bugs of real servers, from their records.

mod by_version;
mod of_binary;
mod seen;

use std::fmt::Write;

use rcsim_runner::{Bug, Demonstration, Presence};
use serde_json::{Value, json};

use crate::commands::evidence;
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{BugsArguments, TableFormat};
use crate::library;
use crate::output::layout;
use crate::output::terminal::Terminal;

const LEGEND: &str = "the second column says whether Redis 7.0.15 has the bug";

/// Prints all bugs, or the details of one.
pub(crate) fn bugs(arguments: &BugsArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    if arguments.versions {
        return by_version::table_of_versions(arguments.format == TableFormat::Json, terminal);
    }
    if !arguments.set.is_empty() {
        return by_version::left_with(&arguments.set, arguments.format == TableFormat::Json, terminal);
    }
    let one = match &arguments.id {
        None => None,
        Some(id) => Some(rcsim_runner::bug(id).ok_or_else(|| unknown(id))?),
    };
    if let Some(path) = &arguments.server {
        let bugs = one.map_or_else(
            || rcsim_runner::bugs().filter(|bug| kind(bug) != Kind::Other).collect(),
            |bug| vec![bug],
        );
        return of_binary::try_bugs(path, bugs, arguments, terminal);
    }
    let text = match (arguments.format, one) {
        (TableFormat::Human, None) if terminal.size().is_some() => titles(terminal.report_width()),
        (TableFormat::Human, None) => {
            terminal.note(LEGEND);
            rcsim_runner::bugs().map(overview).collect()
        }
        (TableFormat::Human, Some(bug)) => {
            crate::commands::lookup::wrapped(&explain(bug), terminal.report_width())
        }
        (TableFormat::Json, None) => {
            format!("{:#}\n", Value::Array(rcsim_runner::bugs().map(object).collect()))
        }
        (TableFormat::Json, Some(bug)) => format!("{:#}\n", object(bug)),
    };
    terminal.result(&text)?;
    Ok(Exit::Done)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Weakness,
    /// No release since Redis 7.0.15 has it.
    Historical,
    Other,
}

fn kind(bug: &Bug) -> Kind {
    match bug.presence() {
        _ if bug.is_weakness() => Kind::Weakness,
        Presence::No => Kind::Historical,
        _ => Kind::Other,
    }
}

fn unknown(id: &str) -> CommandError {
    CommandError::Message(format!(
        "there is no bug {id}; `rcsim bugs` lists all bugs, and `rcsim lookup` explains other codes"
    ))
}

/// The list for a terminal: the weaknesses that servers have, and then the other bugs.
fn titles(width: usize) -> String {
    let part = |heading: &str, wanted: Kind| {
        let bugs = rcsim_runner::bugs().filter(|bug| kind(bug) == wanted);
        let rows: Vec<_> = bugs.map(|bug| (bug.code(), bug.title.to_owned())).collect();
        format!("{}{}\n", layout::paragraph(heading, width), layout::two_columns(&rows, "  ", width))
    };
    part("Known weaknesses of real servers", Kind::Weakness)
        + &part("Further bugs of real servers, which excuse no finding under these names", Kind::Other)
        + &part("Bugs that were fixed before Redis 7.0.15, or were never in Redis", Kind::Historical)
        + &layout::paragraph(
            "`rcsim lookup ID` explains one; `rcsim bugs --versions` shows which versions have it.",
            width,
        )
}

/// Two lines: the description, and how it is demonstrated.
fn overview(bug: &Bug) -> String {
    let shown = match bug.shown {
        Demonstration::By(scenario) => format!("{scenario}{}", among(&bug.finds)),
        Demonstration::Not(why) => format!("no scenario: {why}"),
    };
    let id = bug.code();
    let presence = bug.presence().word();
    format!("{id:<7} {presence:<9} {}\n{:18}{shown}; fix: {}\n", bug.title, "", bug.fix)
}

fn among(finds: &[&str]) -> String {
    if finds.is_empty() { String::new() } else { format!(" finds {}", codes(finds)) }
}

/// Lists the IDs of invariants and bugs.
fn codes(ids: &[&str]) -> String {
    let code = |id: &&str| rcsim_runner::bug(id).map_or_else(|| (*id).to_owned(), Bug::code);
    Vec::from_iter(ids.iter().map(code)).join(", ")
}

/// Names a bug so that it cannot be mistaken for the rule with the same ID: `the known weakness W-EL-11`.
pub(crate) fn kind_and_id(bug: &Bug) -> String {
    if bug.is_weakness() { format!("the known weakness W-{}", bug.id) } else { format!("the bug {}", bug.id) }
}

/// All details of a bug.
pub(crate) fn explain(bug: &Bug) -> String {
    let kind = match kind(bug) {
        Kind::Weakness => "a known weakness of real servers",
        Kind::Historical => "a bug that was fixed before Redis 7.0.15, or was never in Redis",
        Kind::Other => "a bug of real servers",
    };
    let mut text = format!("{}: {kind}\n{}\n\n", bug.code(), bug.title);
    let has_no_page = !bug.is_weakness() && !bug.text.is_empty();
    if let Some(story) = story(bug).or_else(|| has_no_page.then(|| bug.text.to_owned())) {
        write!(text, "{story}\n\n").expect("text");
    }
    let mut line = |name: &str, value: &str| {
        if !value.is_empty() {
            writeln!(text, "{name:<16} {value}").expect("text");
        }
    };
    line("Also called:", &bug.aliases.join(", "));
    line("Effect:", bug.effect.unwrap_or_default());
    line("Needs:", bug.report.as_ref().map_or("", |report| report.needs));
    explain_releases(bug, &mut line);
    explain_handling(bug, &mut line);
    text
}

fn explain_releases(bug: &Bug, line: &mut dyn FnMut(&str, &str)) {
    line("In Redis 7.0.15:", bug.presence().word());
    if bug.is_weakness() {
        let mut versions = by_version::versions_with(bug);
        versions
            .extend(bug.releases_without_model().iter().map(|release| format!("{release} (binaries only)")));
        line("Versions:", &versions.join(", "));
    }
    if kind(bug) != Kind::Historical {
        line("Seen on:", &seen::describe(bug));
    }
    line("Not seen on:", &bug.trials.not_seen().join(", "));
    if bug.report.is_some() {
        line("No result for:", &bug.trials.not_tried().join(", "));
    }
    line("Note:", bug.trials.note.unwrap_or_default());
    line("Fix:", bug.fix);
    line("Fixed releases:", &bug.fixed.to_string());
    line("Upstream:", if bug.upstream.is_empty() { "none is known" } else { bug.upstream });
    if let Some(report) = &bug.report {
        line("Upstream state:", &format!("{}; concerns {}", report.state.word(), report.project));
    }
}

fn explain_handling(bug: &Bug, line: &mut dyn FnMut(&str, &str)) {
    let list = |ids: &[&str]| if ids.is_empty() { "none".to_owned() } else { codes(ids) };
    line("Concerns:", &bug.breaks.join(", "));
    if let Some(rule) = &bug.avoidance {
        line("Plans leave out:", &format!("{}, on {}. {}", rule.left_out, rule.releases, rule.reason));
        line("Search for it:", &format!("rcsim explore --server PATH --include-bug {}", bug.id));
    }
    for (index, clause) in evidence::of_weakness(bug.id).iter().enumerate() {
        line(if index == 0 { "Recognised if:" } else { "Or if:" }, clause);
    }
    match bug.shown {
        Demonstration::By(scenario) => {
            line("Reproduce with:", &format!("rcsim run {scenario}"));
            line("That run finds:", &list(&bug.finds));
        }
        Demonstration::Not(why) => line("No scenario:", why),
    }
    if bug.is_confidential() {
        line("Steps and cause:", "withheld until the server's maintainers have been told");
    } else if let Some(report) = &bug.report {
        line("Script:", &format!("scripts/reproduce-bug.sh --print {}", report.name));
        if !report.state.is_settled() {
            line("Steps and cause:", &format!("upstream/{}.md", report.name));
        }
    }
    if bug.is_weakness() {
        line("More:", &format!("docs/catalogue/known-weaknesses.md, W-{}", bug.id));
    }
}

/// The story of its scenario.
fn story(bug: &Bug) -> Option<String> {
    let Demonstration::By(scenario) = bug.shown else { return None };
    let embedded = library::find(scenario)?;
    let (scenario, _) = rcsim_scenario::check(embedded.text, embedded.name, &rcsim_runner::vocabulary(), &[]);
    scenario?.description
}

fn object(bug: &Bug) -> Value {
    let (scenario, why) = match bug.shown {
        Demonstration::By(scenario) => (Some(scenario), None),
        Demonstration::Not(why) => (None, Some(why)),
    };
    json!({
        "id": bug.id,
        "title": bug.title,
        "in-7.0.15": bug.presence().word(),
        "cured": bug.fix,
        "upstream": bug.upstream,
        "breaks": bug.breaks,
        "scenario": scenario,
        "finds": bug.finds,
        "covers-if": Some(evidence::of_weakness(bug.id).join("; or ")).filter(|text| !text.is_empty()),
        "not-shown": why,
        "story": story(bug),
        "versions": by_version::presence_object(bug),
        "seen-on": bug.trials.seen(),
        "not-seen-on": bug.trials.not_seen(),
        "no-result-for": bug.trials.not_tried(),
        "fixed-in": (!bug.fixed.is_empty()).then(|| bug.fixed.to_string()),
        "aliases": bug.aliases,
        "weakness": bug.is_weakness(),
        "plans-leave-out": bug.avoidance.as_ref().map(|rule| rule.left_out),
        "upstream-state": bug.report.as_ref().map(|report| report.state.word()),
        "confidential": bug.is_confidential(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_bug_has_two_lines_and_can_be_explained() {
        for bug in rcsim_runner::bugs() {
            assert_eq!(overview(bug).lines().count(), 2, "{}", bug.id);
            let text = explain(bug);
            assert!(text.starts_with(&bug.code()) && text.contains("Fix:"), "{text}");
            assert_eq!(object(bug)["id"], bug.id);
        }
    }

    #[test]
    fn a_bug_with_a_scenario_shows_its_story() {
        for bug in rcsim_runner::bugs() {
            let is_shown = matches!(bug.shown, Demonstration::By(_));
            assert_eq!(story(bug).is_some(), is_shown, "{}", bug.id);
        }
    }

    #[test]
    fn a_release_without_a_model_is_named() {
        let text = explain(rcsim_runner::bug("X-53").expect("a bug"));
        assert!(text.contains("Versions:        Valkey 8.0 (binaries only)\n"), "{text}");
    }
}
