//! `rcsim list`: a pipe gets one line for each entry, and a terminal the most useful ones. `rcsim lookup` prints the
//! details of an entry.

mod screen;

use clap::ValueEnum;
use rcsim_observe::{Event, EventKind};
use rcsim_protocol::settings::{Changeable, Directive, DirectiveEffect, Release, Releases, Unit};
use rcsim_protocol::{Change, Settings, Version};
use rcsim_scenario::action_aliases;
use serde_json::{Value, json};

use crate::commands::{evidence, faults};
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{Catalogue, ListArguments, TableFormat};
use crate::library;
use crate::output::terminal::Terminal;

/// One line of a list, with its details.
pub(crate) struct ListEntry {
    pub(crate) id: String,
    /// The description in one line.
    sentence: String,
    /// The details.
    more: String,
}

impl ListEntry {
    /// The description and the details, without the id.
    pub(crate) fn details(&self) -> String {
        let more = if self.more.is_empty() { String::new() } else { format!("\n{}\n", self.more.trim_end()) };
        format!("{}\n{more}", self.sentence)
    }

    fn to_json(&self) -> Value {
        json!({ "id": self.id, "description": self.sentence, "details": self.more.trim_end() })
    }
}

/// Prints a list, or one of its entries.
pub(crate) fn list(arguments: &ListArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let width = terminal.report_width();
    let is_json = arguments.format == TableFormat::Json;
    let Some(what) = arguments.what else {
        if is_json {
            print_json(&catalogues(), terminal)?;
        } else {
            terminal.result(&screen::catalogues(width))?;
        }
        return Ok(Exit::Done);
    };
    let mut entries = entries(what);
    if let Some(word) = &arguments.word {
        let has_word = |text: &String| text.to_lowercase().contains(&word.to_lowercase());
        entries.retain(|entry| has_word(&entry.id) || has_word(&entry.sentence));
        if entries.is_empty() {
            let one = singular(what);
            return Err(CommandError::Message(format!(
                "no {one} has the word {word}; `rcsim list {one}s` lists them"
            )));
        }
    }
    if is_json {
        print_json(&entries, terminal)?;
        return Ok(Exit::Done);
    }
    let text = match terminal.size() {
        Some(_) => screen::list(what, &entries, arguments.all || arguments.word.is_some(), width),
        None => overview(&entries),
    };
    terminal.result(&text)?;
    Ok(Exit::Done)
}

fn print_json(entries: &[ListEntry], terminal: &Terminal) -> Result<(), CommandError> {
    terminal.exact(&format!("{:#}\n", Value::from_iter(entries.iter().map(ListEntry::to_json))))
}

/// An entry for each list.
fn catalogues() -> Vec<ListEntry> {
    let entry = |catalogue: &Catalogue| {
        let value = catalogue.to_possible_value()?;
        let sentence = value.get_help()?.to_string();
        Some(ListEntry { id: value.get_name().to_owned(), sentence, more: String::new() })
    };
    Catalogue::value_variants().iter().filter_map(entry).collect()
}

const fn singular(catalogue: Catalogue) -> &'static str {
    match catalogue {
        Catalogue::Scenarios => "scenario",
        Catalogue::Events => "event",
        Catalogue::Faults => "fault",
        Catalogue::Invariants => "invariant",
        Catalogue::Settings => "setting",
        Catalogue::Versions => "version",
        Catalogue::Errors => "error",
    }
}

/// All entries of a list.
pub(crate) fn entries(catalogue: Catalogue) -> Vec<ListEntry> {
    match catalogue {
        Catalogue::Scenarios => scenarios(),
        Catalogue::Events => events(),
        Catalogue::Faults => faults(),
        Catalogue::Invariants => invariants(),
        Catalogue::Settings => settings(),
        Catalogue::Versions => versions(),
        Catalogue::Errors => errors(),
    }
}

fn overview(entries: &[ListEntry]) -> String {
    let width = entries.iter().map(|entry| entry.id.chars().count()).max().unwrap_or(0);
    entries.iter().map(|entry| format!("{:<width$}  {}\n", entry.id, entry.sentence)).collect()
}

fn scenarios() -> Vec<ListEntry> {
    library::ALL.iter().map(scenario).collect()
}

/// The entry of an embedded scenario.
pub(crate) fn scenario(embedded: &library::Embedded) -> ListEntry {
    let (scenario, _) = rcsim_scenario::check(embedded.text, embedded.name, &rcsim_runner::vocabulary(), &[]);
    let scenario = scenario.unwrap_or_else(|| panic!("the embedded {} is not well formed", embedded.name));
    let more = format!("{}\n\nrcsim run {}", scenario.description.unwrap_or_default(), embedded.name);
    ListEntry { id: embedded.name.to_owned(), sentence: scenario.name, more: more.trim_start().to_owned() }
}

fn errors() -> Vec<ListEntry> {
    let entry = |code: &rcsim_scenario::Code| ListEntry {
        id: code.id.to_owned(),
        sentence: code.title.to_owned(),
        more: code.why.to_owned(),
    };
    rcsim_scenario::CODES.iter().map(entry).collect()
}

fn events() -> Vec<ListEntry> {
    let entry = |(name, text): &(&str, &str)| {
        let sentence = text.split_whitespace().collect::<Vec<_>>().join(" ");
        let mut more = format!(
            "In a scenario: {{ \"when\": {{ \"event\": \"{name}\" }} }}, {{ \"never\": \"{name}\" }}"
        );
        let kind = EventKind::named(name).expect("it is in the catalogue");
        if let Some(who) = kind.about() {
            more += &format!("\n\"about\":       {who}");
        }
        if !kind.reasons().is_empty() {
            more += &format!("\n\"reason\":      {}", kind.reasons().join(", "));
        }
        ListEntry { id: (*name).to_owned(), sentence, more }
    };
    Event::CATALOGUE.iter().map(entry).collect()
}

fn faults() -> Vec<ListEntry> {
    let entry = |(word, help): (&str, rcsim_observe::ActionHelp)| {
        let mut more = format!("Example: {}\nEnds:    {}", help.example, help.ends);
        if let aliases @ [_, ..] = action_aliases(word) {
            more += &format!("\nAliases: {} (in lessons and RCSIM orders, not in files)", aliases.join(", "));
        }
        ListEntry { id: word.to_owned(), sentence: help.about.to_owned(), more }
    };
    faults::all().map(entry).collect()
}

fn invariants() -> Vec<ListEntry> {
    let entry = |invariant: &rcsim_runner::InvariantInfo| {
        let sentence = format!("{}: {}", invariant.name, invariant.sentence);
        let none_or = |list: &[&str]| if list.is_empty() { "none".to_owned() } else { list.join(", ") };
        let weaknesses: Vec<String> =
            evidence::weaknesses(invariant.id).iter().map(|id| format!("W-{id}")).collect();
        let weaknesses: Vec<&str> = weaknesses.iter().map(String::as_str).collect();
        let more = format!(
            "Kind:             {}\nCost of checking: grows with {}\nBased on rules:   {}\nKnown weaknesses: {}\n\
             Exemptions:       {}\nMore:             docs/catalogue/invariants.md#{}",
            invariant.kind.name(),
            invariant.cost.sentence(),
            none_or(invariant.rules),
            none_or(&weaknesses),
            none_or(&evidence::exemptions(Some(invariant.id))),
            invariant.id
        );
        ListEntry { id: invariant.id.to_owned(), sentence, more }
    };
    rcsim_runner::invariants().iter().map(entry).collect()
}

fn versions() -> Vec<ListEntry> {
    let entry = |(version, name, release): &(Version, &str, &str)| {
        let is_default = *version == Version::default();
        let changes = Change::ALL.iter().filter(|info| version.has(info.change));
        let changes: String = changes.map(|info| format!("  {:<7} {}\n", info.rule, info.says)).collect();
        let heading = if changes.is_empty() { "" } else { "\nChanges since Redis 7.0, with their rules:\n" };
        ListEntry {
            id: (*name).to_owned(),
            sentence: format!("models {release}{}", if is_default { " (default)" } else { "" }),
            more: format!(
                "In a scenario: {{ \"cluster\": {{ \"version\": \"{name}\" }} }}\n{heading}{changes}"
            ),
        }
    };
    Version::ALL.iter().map(entry).collect()
}

fn settings() -> Vec<ListEntry> {
    let entry = |directive: &Directive| {
        let default = if directive.default.is_empty() { "nothing" } else { directive.default };
        let sentence = format!("{} [{}, default {default}]", directive.meaning, unit(directive.unit));
        ListEntry { id: directive.name.to_owned(), sentence, more: details(directive) }
    };
    Settings::names().map(entry).collect()
}

fn details(directive: &Directive) -> String {
    let mut lines = vec![format!("Default: {}", directive.default)];
    if let Some((least, most)) = directive.range {
        lines.push(format!("Range:   {least} to {most}"));
    }
    if !directive.choices.is_empty() {
        lines.push(format!("Words:   {}", directive.choices.join(", ")));
    }
    if let Some(alias) = directive.alias {
        lines.push(format!("Alias:   {alias}"));
    }
    let releases: Releases = Releases::ALL.iter().filter(|it| directive.in_release(*it).is_some()).collect();
    if releases != Releases::ALL {
        lines.push(format!("In:      {releases}"));
    }
    lines.push(format!("Change:  {}", change(directive.change)));
    lines.push(format!("Effect:  {}", effect(directive.effect)));
    for (version, ..) in Version::ALL {
        let Some(own) = directive.in_release(Release::of(*version)) else { continue };
        let differences = differences(directive, &own);
        if !differences.is_empty() {
            lines.push(format!("In {version}: {}", differences.join("; ")));
        }
    }
    lines.join("\n")
}

/// The properties in which the directive of one version departs from the general one.
fn differences(general: &Directive, own: &Directive) -> Vec<String> {
    let range = if own.range != general.range { own.range } else { None };
    let words = if own.choices.is_empty() { unit(own.unit).to_owned() } else { own.choices.join(", ") };
    let differences = [
        (own.default != general.default).then(|| format!("default {}", own.default)),
        range.map(|(least, most)| format!("{least} to {most}")),
        (own.choices != general.choices).then(|| format!("only {words}")),
        (own.alias != general.alias).then(|| "no alias".to_owned()),
        (own.change != general.change).then(|| format!("changed {}", change(own.change))),
    ];
    differences.into_iter().flatten().collect()
}

const fn unit(unit: Unit) -> &'static str {
    match unit {
        Unit::YesNo => "yes or no",
        Unit::Milliseconds => "ms",
        Unit::Seconds => "s",
        Unit::Bytes => "bytes",
        Unit::Count => "number",
        Unit::Choice => "word",
        Unit::Text => "text",
        Unit::FileName => "file name",
        Unit::SavePoints => "pairs of seconds and number of changes",
        Unit::OutputLimits => "client classes, each with a hard limit, a soft limit and seconds",
    }
}

const fn change(change: Changeable) -> &'static str {
    match change {
        Changeable::AtRunTime => "with CONFIG SET, at any time",
        Changeable::AtStart => "only at startup",
        Changeable::Protected => "only at startup, unless enable-protected-configs allows it",
    }
}

const fn effect(effect: DirectiveEffect) -> &'static str {
    match effect {
        DirectiveEffect::Live => "as in Redis",
        DirectiveEffect::DataPath => "accepted and stored, but its effect is not simulated",
        DirectiveEffect::Outside => "accepted and stored, but it controls something outside the simulation",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_entry_has_a_sentence_on_one_line() {
        for entries in [scenarios(), events(), faults(), settings(), invariants(), versions(), errors()] {
            for entry in &entries {
                assert!(!entry.sentence.is_empty() && !entry.sentence.contains('\n'), "{}", entry.id);
            }
        }
    }

    #[test]
    fn an_event_tells_what_a_scenario_can_choose_it_by() {
        let event = events().into_iter().find(|entry| entry.id == "vote-denied");
        let text = event.expect("it is in the catalogue").details();
        assert!(text.contains("\"about\":       the candidate\n"), "{text}");
        assert!(text.contains("already-voted, requester-is-master"), "{text}");
    }
}
