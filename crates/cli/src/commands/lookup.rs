//! `rcsim lookup`: explains any code or name that rcsim prints. A code may have several meanings, such as `EL-11`; all
//! are printed, each with its kind. Anything else is searched for in their texts.

mod answer;
mod exit_codes;
mod ids;
mod rule_book;
mod search;
mod terms;

use rcsim_observe::LossCause;
use rcsim_protocol::{Rule, Settings, SharedSort, Version};
use rcsim_report::long_line::{command_lines, json_lines};
use rcsim_report::{Interest, wrap};
use rcsim_scenario::{CODES, action_word, nearest};
use serde_json::{Value, json};

use crate::commands::{bugs, evidence, list, rules};
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{Catalogue, LookupArguments, TableFormat};
use crate::input::source;
use crate::output::layout;
use crate::output::terminal::Terminal;
use answer::{Answer, Meaning};

/// Examples of each kind of code, with the kind and its list.
const KINDS: [(&str, &str); 17] = [
    ("epoch, judged", "a term of Redis Cluster or of reports"),
    ("S10, L4", "an invariant (rcsim list invariants)"),
    ("W-EL-05, tied-sort", "a known weakness or bug of real servers (rcsim bugs)"),
    ("RC0207", "an error or warning about a file (rcsim list errors)"),
    ("partition", "an action of a timeline (rcsim list faults)"),
    ("vote-denied", "an event of a run (rcsim list events)"),
    ("cluster-node-timeout", "a setting of redis.conf (rcsim list settings)"),
    ("valkey-9.1", "a server version (rcsim list versions)"),
    ("zone-loss", "a built-in scenario (rcsim list scenarios)"),
    ("expect-1-late, crash-1", "the ID of an expectation or of a timeline entry"),
    ("redis-conf", "a key in scenario files"),
    ("review, ran-twice", "an outcome, a rule or a fault of `rcsim test`"),
    ("master-hangs", "a situation, a workload or a check of `rcsim test-client`"),
    ("3, inconclusive", "an exit code or a verdict"),
    ("isolated-master", "a cause of lost writes, or another exemption"),
    ("EL-14, DV-8", "a rule of the rule book: how a server behaves"),
    ("one-vote-per-epoch", "a safeguard that can be switched off (rcsim rules)"),
];

/// A longer text before a colon is the start of a sentence, not a label. In bytes.
const LONGEST_LABEL: usize = 19;

/// The lists of `rcsim list` whose entries can be looked up, and the kind of their entries.
const LISTS: [(Catalogue, &str); 5] = [
    (Catalogue::Invariants, "an invariant, which rcsim checks in every run"),
    (Catalogue::Events, "an event of a run"),
    (Catalogue::Faults, "an action of a timeline"),
    (Catalogue::Settings, "a setting of redis.conf"),
    (Catalogue::Versions, "a simulated server version"),
];

/// Prints all meanings of each code; without a code, the kinds of codes. Known codes are printed even if others are
/// unknown.
pub(crate) fn lookup(arguments: &LookupArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let is_json = arguments.format == TableFormat::Json;
    if arguments.codes.is_empty() {
        if is_json {
            let kinds = KINDS.map(|(examples, kind)| json!({ "kind": kind, "examples": examples }));
            terminal.exact(&format!("{:#}\n", json!(kinds)))?;
        } else {
            terminal.result(&kinds(terminal.report_width()))?;
        }
        return Ok(Exit::Done);
    }
    let phrase = arguments.codes.join(" ");
    let answers = answers(&arguments.codes, &phrase);
    if is_json {
        terminal.exact(&format!("{:#}\n", Value::from_iter(answers.iter().map(Answer::to_json))))?;
    }
    let mut exit = Exit::Done;
    let mut gap = "";
    for answer in &answers {
        if let Some(error) = answer.error() {
            terminal.error(&error);
            exit = Exit::Usage;
        } else if !is_json {
            let text = answer.text(terminal.level > Some(Interest::Story));
            terminal.result(&format!("{gap}{}", wrapped(&text, terminal.report_width())))?;
            gap = "\n";
        }
    }
    Ok(exit)
}

/// An answer for each argument, or one for all if they are a phrase that was typed without quotes.
fn answers<'a>(codes: &'a [String], phrase: &'a str) -> Vec<Answer<'a>> {
    let each = Vec::from_iter(codes.iter().map(|code| Answer::to(code)));
    if codes.len() == 1 {
        return each;
    }
    let whole = Answer::to(phrase);
    let is_phrase = whole.is_known() || (whole.is_quoted() && !each.iter().all(Answer::is_known));
    if is_phrase { vec![whole] } else { each }
}

fn kinds(width: usize) -> String {
    let rows = KINDS.map(|(examples, kind)| (examples.to_owned(), kind.to_owned()));
    let both = "Any other word or phrase, such as a message from a server's log, is searched for in their texts. Some \
                codes, such as EL-11, name both a rule and an unrelated weakness. W-EL-11 is always the weakness.";
    format!(
        "{}\n{}\n{}",
        layout::paragraph("`rcsim lookup CODE` explains any of these, in upper or lower case:", width),
        layout::two_columns(&rows, "  ", width),
        layout::paragraph(both, width)
    )
}

/// Wraps long lines. A line with a label or an indent continues below its text. Commands and examples are divided so that
/// they can still be copied.
pub(crate) fn wrapped(text: &str, width: usize) -> String {
    let is_label =
        |text: &str| text.len() <= LONGEST_LABEL && text.contains(|it: char| it.is_ascii_lowercase());
    let wrap_line = |line: &str| {
        let label = line.split_once(": ").map(|(label, _)| label).filter(|label| is_label(label));
        let value = line[label.map_or(0, |label| label.len() + 1)..].trim_start();
        let head = &line[..line.len() - value.len()];
        let is_command = value.starts_with("rcsim ") && !value.ends_with('.');
        if line.chars().count() <= width || !(is_command || value.starts_with("{ \"")) {
            return wrap(line, width, &" ".repeat(head.len()));
        }
        let lines =
            if is_command { command_lines(value, "  ", width) } else { json_lines(value, "  ", width) };
        Some(head.trim_end().to_owned()).filter(|head| !head.is_empty()).into_iter().chain(lines).collect()
    };
    text.lines().flat_map(wrap_line).map(|line| line + "\n").collect()
}

/// All meanings of a code.
fn meanings(code: &str) -> Vec<Meaning> {
    let mut entries: Vec<String> = Vec::new();
    entries.extend(rule_book::find(code).map(|rule| rule.describe()));
    entries.extend(rcsim_runner::bug(code).map(bugs::explain));
    entries.extend(Rule::named(&code.to_ascii_lowercase()).map(|rule| rules::in_full(rule.describe())));
    entries.extend(LISTS.into_iter().filter_map(|(catalogue, kind)| listed(catalogue, kind, code)));
    entries.extend(diagnostic(code));
    entries.extend(loss_cause(code).or_else(|| evidence::describe_exemption(code)));
    let mut meanings = Vec::from_iter(entries.iter().map(|entry| Meaning::read(entry)));
    meanings.extend(exit_codes::find(code));
    let expected = rcsim_runner::EXPECTED_RESULTS.iter().find(|it| it.id.eq_ignore_ascii_case(code));
    meanings.extend(
        expected.map(|it| Meaning::new(it.id, "a check of generated plans", &format!("{}\n", it.sentence))),
    );
    let scenario = source::built_in(code).map(|found| list::scenario(&found));
    meanings.extend(scenario.map(|entry| Meaning::new(&entry.id, "a built-in scenario", &entry.details())));
    meanings.extend(terms::find(code));
    meanings.extend(ids::find(code));
    meanings.extend(ids::words().into_iter().filter(|word| word.id.eq_ignore_ascii_case(code)));
    // Most keys are named after an action or a term, and would only repeat it.
    if meanings.is_empty() {
        meanings.extend(terms::scenario_keys().into_iter().filter(|key| key.id.eq_ignore_ascii_case(code)));
    }
    meanings
}

/// The sentence before several meanings.
fn preface(code: &str, count: usize) -> String {
    match (rule_book::find(code), rcsim_runner::bug(code)) {
        (Some(rule), Some(bug)) => {
            format!("{} names two different things: a rule, and {}.\n\n", rule.id, bugs::kind_and_id(bug))
        }
        _ if count > 1 => format!("{code} has {count} meanings.\n\n"),
        _ => String::new(),
    }
}

fn listed(catalogue: Catalogue, kind: &str, code: &str) -> Option<String> {
    let hyphenated = code.replace('_', "-");
    let other_spelling = match catalogue {
        Catalogue::Faults => action_word(code),
        Catalogue::Invariants => invariant_with_part(code),
        Catalogue::Versions => Version::typed_or_stand_in(code).map(Version::name),
        Catalogue::Settings => Settings::directive(&hyphenated).map(|directive| directive.name),
        _ => None,
    };
    let id = other_spelling.unwrap_or(&hyphenated);
    let entry = list::entries(catalogue).into_iter().find(|entry| entry.id.eq_ignore_ascii_case(id))?;
    Some(format!("{}: {kind}\n{}", entry.id, entry.details()))
}

/// The invariant that a code such as `S10a` names a part of.
fn invariant_with_part(code: &str) -> Option<&str> {
    let (id, letter) = code.split_at_checked(code.len().checked_sub(1)?)?;
    let invariants = list::entries(Catalogue::Invariants);
    let invariant = invariants.iter().find(|entry| entry.id.eq_ignore_ascii_case(id))?;
    let is_letter = letter.bytes().all(|byte| byte.is_ascii_alphabetic());
    (is_letter && invariant.details().contains(&format!("({})", letter.to_ascii_lowercase()))).then_some(id)
}

fn diagnostic(code: &str) -> Option<String> {
    let code = rcsim_scenario::explain(&code.to_ascii_uppercase())?;
    Some(format!("{}: a message about an input file: {}\n{}\n", code.id, code.title, code.why))
}

fn loss_cause(code: &str) -> Option<String> {
    let cause = LossCause::from_word(&code.to_ascii_lowercase())?;
    // An allowed cause is also an exemption of S10.
    let exemption = evidence::describe_exemption(code).unwrap_or_default();
    let evidence = exemption.split_once('\n').map_or("", |(_, evidence)| evidence);
    Some(format!("{}: a cause of lost writes\n{}\n{evidence}", cause.word(), cause.sentence()))
}

/// The rule `EL-5` and the weakness `EL-05` differ only in a zero, so each mentions the other.
fn lookalike_note(code: &str) -> String {
    let is_lookalike = |id: &str| !id.eq_ignore_ascii_case(code) && split_number(id) == split_number(code);
    let rule =
        rule_book::rules().find(|rule| is_lookalike(rule.id)).map(|rule| format!("the rule {}", rule.id));
    let other = rule.or_else(|| rcsim_runner::bugs().find(|bug| is_lookalike(bug.id)).map(bugs::kind_and_id));
    other.map(|other| format!("\nNot to be confused with {other}.\n")).unwrap_or_default()
}

/// The letters of a code in upper case, and its number: `el-05` and `EL5` both give `("EL", Some(5))`.
fn split_number(code: &str) -> (String, Option<u32>) {
    let letters = code.trim_end_matches(|letter: char| letter.is_ascii_digit());
    (letters.replace('-', "").to_ascii_uppercase(), code[letters.len()..].parse().ok())
}

/// The next step after an unknown code: the codes that may have been meant, or the range of its numbers.
fn advice(code: &str) -> String {
    let known = known_codes();
    let (letters, number) = split_number(code);
    let mut siblings: Vec<(u32, &str)> = known
        .iter()
        .filter_map(|known| match split_number(known) {
            (other, Some(number)) if other == letters && !letters.is_empty() => {
                Some((number, known.as_str()))
            }
            _ => None,
        })
        .collect();
    siblings.shared_sort();
    siblings.dedup();
    let same: Vec<&str> = siblings.iter().filter(|(it, _)| Some(*it) == number).map(|(_, id)| *id).collect();
    if !same.is_empty() {
        return format!("did you mean {}?", same.join(" or "));
    }
    if let [(_, first), .., (_, last)] = siblings[..] {
        return format!("the first code of this kind is {first}, and the last is {last}");
    }
    match nearest(code, known.iter().map(String::as_str)) {
        Some(similar) if letters.len() > 2 => format!("did you mean {similar}?"),
        _ => "`rcsim lookup` lists the kinds of codes".to_owned(),
    }
}

fn known_codes() -> Vec<String> {
    let words = (rule_book::rules().map(|rule| rule.id))
        .chain(rcsim_runner::bugs().flat_map(rcsim_runner::Bug::names))
        .chain(Rule::ALL.iter().map(|rule| rule.name))
        .chain(CODES.iter().map(|code| code.id))
        .chain(LossCause::ALL.iter().map(|(_, word, _)| *word))
        .chain(evidence::exemptions(None))
        .chain(exit_codes::names());
    let listed = LISTS.into_iter().flat_map(|(catalogue, _)| list::entries(catalogue)).map(|entry| entry.id);
    let weaknesses = rcsim_runner::bugs().filter(|bug| bug.is_weakness()).map(|bug| format!("W-{}", bug.id));
    words
        .map(str::to_owned)
        .chain(listed)
        .chain(weaknesses)
        .chain(terms::all().into_iter().map(|term| term.id))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;
    use std::path::Path;

    use super::*;

    /// The text of a code that has a meaning.
    fn describe(code: &str) -> Option<String> {
        (!meanings(code).is_empty()).then(|| Answer::to(code).text(false))
    }

    fn first_line(code: &str) -> String {
        let first = meanings(code).into_iter().next().unwrap_or_else(|| panic!("{code} is not found"));
        format!("{}: {}", first.id, first.kind)
    }

    #[test]
    fn each_kind_of_code_is_found_in_any_case_and_says_what_it_is() {
        for (code, start) in [
            ("s10", "S10: an invariant"),
            ("L4", "L4: an invariant"),
            ("drill", "drill: a check of generated plans"),
            ("x-20", "W-X-20: a known weakness"),
            ("w-x-20", "W-X-20: a known weakness"),
            ("W-EL-11", "W-EL-11: a known weakness"),
            ("dv-8", "DV-8: a rule of the rule book"),
            ("EL-14.5", "EL-14: a rule of the rule book"),
            ("rc0207", "RC0207: a message about an input file"),
            ("One-Vote-Per-Epoch", "one-vote-per-epoch: a safeguard"),
            ("vote-denied", "vote-denied: an event"),
            ("kill", "crash: an action"),
            ("cluster-node-timeout", "cluster-node-timeout: a setting"),
            ("isolated-master", "isolated-master: a cause of lost writes"),
            ("Valkey 9.1", "valkey-9.1: a simulated server version"),
            ("zone-loss", "library/zone-loss: a built-in scenario"),
            ("Vacuous", "5: an exit code"),
            ("inconclusive", "5: an exit code"),
            ("cycle-hang", "W-X-71: a known weakness"),
            ("130", "130: an exit code"),
            ("Epochs", "epoch: a term of Redis Cluster"),
            ("quorum", "majority: a term of Redis Cluster"),
            ("config-epoch", "config epoch: a term of Redis Cluster"),
            ("judged", "judged: a term of rcsim"),
            ("linearizable", "linearizable: a term of rcsim"),
            ("fingerprints", "fingerprint: a term of rcsim"),
            ("no writes", "no writes: a row"),
            ("busy-script", "busy-script: a reason why slots"),
            ("wrong-result", "wrong result: an outcome"),
            ("ttl-lost", "ttl-lost: a rule by which"),
            ("node-gone", "node-gone: a fault of"),
            ("already-voted", "already-voted: a reason of the event vote-denied"),
            ("expect-12-unseen", "expect-12-unseen: an expectation"),
            ("expect-reply", "expect-reply: an expectation"),
            ("check-1-2-late", "check-1-2-late: an expectation"),
            ("power-off-2", "power-off-2: a timeline entry"),
            ("nemesis-4-crash", "nemesis-4-crash: a random timeline entry"),
            ("redis-conf", "redis-conf: a key in scenario files (cluster)"),
        ] {
            assert!(first_line(code).starts_with(start), "{code}: {}", first_line(code));
        }
    }

    #[test]
    fn only_a_report_that_is_not_confidential_is_pointed_to() {
        let has_script = |name| describe(name).expect(name).contains("reproduce-bug.sh");
        assert_eq!(["tied-sort", "X-50", "X-63"].map(has_script), [true, true, false]);
    }

    #[test]
    fn a_code_of_a_rule_and_a_weakness_prints_both() {
        let text = describe("el-11").expect("both exist");
        assert!(
            text.starts_with("EL-11 names two different things: a rule, and the known weakness W-EL-11.\n")
        );
        assert!(
            text.contains("\nEL-11: a rule of") && text.contains("\nW-EL-11: a known weakness"),
            "{text}"
        );
        let note = |code| describe(code).and_then(|text| text.lines().last().map(str::to_owned));
        assert_eq!(note("EL-5").as_deref(), Some("Not to be confused with the known weakness W-EL-05."));
        assert_eq!(note("EL-05").as_deref(), Some("Not to be confused with the rule EL-5."));
    }

    #[test]
    fn a_near_miss_gets_a_suggestion() {
        let last = rcsim_runner::invariants().last().expect("there are invariants").id;
        let range = format!("the first code of this kind is L1, and the last is {last}");
        for (code, expected) in [
            ("S-10", "did you mean S10?"),
            ("RC207", "did you mean RC0207?"),
            ("w-el-5", "did you mean W-EL-05?"),
            ("el5", "did you mean EL-05 or EL-5?"),
            ("promotd", "did you mean promoted?"),
            ("L99", range.as_str()),
            ("gosip", "did you mean gossip?"),
            ("8", "`rcsim lookup` lists the kinds of codes"),
            ("W", "`rcsim lookup` lists the kinds of codes"),
            ("", "`rcsim lookup` lists the kinds of codes"),
        ] {
            assert_eq!((describe(code), advice(code).as_str()), (None, expected), "{code}");
        }
    }

    #[test]
    fn a_long_value_continues_below_itself_and_a_command_can_be_copied() {
        let text = "Seen on:  one two three\n\nTry:      rcsim run a-long-name\n";
        assert_eq!(
            wrapped(text, 20),
            "Seen on:  one two\n          three\n\nTry:\n  rcsim run \\\n    a-long-name\n"
        );
    }

    fn read_pages(folder: &Path, text: &mut String) {
        for entry in fs::read_dir(folder).expect("a folder") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                read_pages(&path, text);
            } else if path.extension().is_some_and(|extension| extension == "md") {
                *text += &fs::read_to_string(path).expect("a page");
            }
        }
    }

    #[test]
    #[ignore = "slow"]
    fn every_code_in_the_documentation_is_found() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let mut text = fs::read_to_string(root.join("README.md")).expect("the README");
        read_pages(&root.join("docs"), &mut text);
        let is_code = |word: &&str| {
            let letters = word.trim_end_matches(|letter: char| letter.is_ascii_digit());
            let prefix = letters.strip_prefix("W-").unwrap_or(letters).strip_suffix('-').unwrap_or_default();
            let is_prefix =
                (1..=3).contains(&prefix.len()) && prefix.bytes().all(|it| it.is_ascii_uppercase());
            let is_foreign = ["CRC", "SHA", "UTF"].contains(&prefix);
            letters != *word && !is_foreign && (is_prefix || ["S", "L", "RC"].contains(&letters))
        };
        let words = text.split(|letter: char| !(letter.is_ascii_alphanumeric() || "-_".contains(letter)));
        let codes: BTreeSet<&str> = words.filter(is_code).collect();
        assert!(codes.len() > 800, "only {} codes were read", codes.len());
        // Most are rules, and `describe` would build every list anew for each.
        let is_unknown =
            |code: &&str| rule_book::find(code).map(|it| it.describe()).or_else(|| describe(code)).is_none();
        let unknown: Vec<&str> = codes.into_iter().filter(is_unknown).collect();
        assert!(unknown.is_empty(), "{unknown:?}");
    }
}
