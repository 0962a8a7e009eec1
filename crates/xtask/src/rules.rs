//! `rules`: prints where each rule of `docs/rules` is cited, and checks that none is forgotten.
//!
//! A citation is the rule's ID anywhere in a source file, also with a part (`CR-6.2`), or a range of IDs with an ellipsis
//! (`GS-1 … GS-14`). A citation in a module named `tests` or in a folder of tests counts as a test.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::fs;
use std::path::Path;

/// Crates that keep rules or judge by them.
const CRATES: [&str; 7] = ["node", "formats", "world", "protocol", "check", "devices", "client"];
/// The longest prefix of a rule.
const LONGEST_PREFIX: usize = 3;

/// Chapters whose rules need no citation, with the reason.
const DERIVED: [(&str, &str); 6] = [
    ("DV", "the table of changes in `protocol` says which are simulated"),
    ("SP", "it tells where the documentation differs"),
    ("TL", "it follows from other rules"),
    ("LW", "it follows from other rules"),
    ("IV", "the invariants assert it where it can be seen"),
    ("SD", "it lists sources of chance"),
];
/// Other rules that no code cites, with the reason.
const NOT_CITED: [(&str, &str); 6] = [
    ("ST-14", "it refers to RD-6"),
    ("MIG-11", "the operator keeps it, as CL-28"),
    ("MG-11", "it is kept where RESTORE is propagated"),
    ("MG-12", "it is kept by the format of snapshots"),
    ("CM-26", "it refers to other chapters"),
    ("CM-30", "redis-cli's session keeps it"),
];

/// A rule: prefix and number.
type Id = (String, u32);

/// The files that cite a rule.
#[derive(Clone, Debug, Default)]
struct Cited {
    code: BTreeSet<String>,
    tests: BTreeSet<String>,
}

/// A chapter's rules, in the order of the rule book.
struct Group {
    prefix: String,
    topic: String,
    numbers: Vec<u32>,
}

/// Every rule with the files that cite it, as a table for each chapter.
pub(crate) fn table() -> String {
    let Book { groups, citations, .. } = Book::read();
    let mut text = String::new();
    for Group { prefix, topic, numbers } in &groups {
        let _ = writeln!(text, "{prefix}: {topic}");
        for number in numbers {
            let id = format!("{prefix}-{number}");
            let cited = citations.get(&(prefix.clone(), *number)).cloned().unwrap_or_default();
            let _ = match why_not_cited(&id) {
                Some(why) if cited.code.is_empty() => writeln!(text, "  {id:<7} not cited: {why}"),
                _ => writeln!(text, "  {id:<7} {}; tests: {}", listed(&cited.code), listed(&cited.tests)),
            };
        }
        text.push('\n');
    }
    text
}

/// Fails if a rule is neither cited in code nor listed here with a reason, or if code cites a rule that does not exist.
pub(crate) fn check() -> Result<(), String> {
    let Book { groups, citations, unknown } = Book::read();
    let mut wrong: Vec<String> = unknown.into_iter().collect();
    for Group { prefix, numbers, .. } in &groups {
        for number in numbers {
            let id = format!("{prefix}-{number}");
            let is_cited =
                citations.get(&(prefix.clone(), *number)).is_some_and(|cited| !cited.code.is_empty());
            let is_listed = NOT_CITED.iter().any(|(listed, _)| *listed == id);
            match (is_cited, why_not_cited(&id)) {
                (false, None) => {
                    wrong.push(format!("{id} is not cited, and crates/xtask/src/rules.rs has no reason"))
                }
                (true, Some(_)) if is_listed => wrong.push(format!("{id} is cited, so it needs no reason")),
                _ => {}
            }
        }
    }
    if wrong.is_empty() { Ok(()) } else { Err(wrong.join("\n")) }
}

fn why_not_cited(id: &str) -> Option<&'static str> {
    let prefix = id.split('-').next().unwrap_or_default();
    let of_chapter = DERIVED.iter().find(|(derived, _)| *derived == prefix);
    of_chapter.or_else(|| NOT_CITED.iter().find(|(listed, _)| *listed == id)).map(|(_, why)| *why)
}

/// The rule book, and what the sources cite of it.
struct Book {
    groups: Vec<Group>,
    citations: BTreeMap<Id, Cited>,
    /// Citations of rules that do not exist, with their files.
    unknown: BTreeSet<String>,
}

impl Book {
    fn read() -> Book {
        let groups = groups(&text_of("docs/rules/README.md"));
        let mut book = Book { groups, citations: BTreeMap::new(), unknown: BTreeSet::new() };
        book.add_citations();
        book
    }
}

fn listed(files: &BTreeSet<String>) -> String {
    if files.is_empty() {
        "none".to_owned()
    } else {
        files.iter().map(String::as_str).collect::<Vec<_>>().join(", ")
    }
}

/// The groups of the index, with the rules of their chapters.
fn groups(index: &str) -> Vec<Group> {
    index.lines().filter_map(group).collect()
}

/// A line of the index: `| <a id="CK"></a>[CK](01-clocks.md#CK-1) | topic | …`.
fn group(line: &str) -> Option<Group> {
    let mut cells = line.strip_prefix("| <a id=\"")?.split(" | ");
    let (prefix, rest) = cells.next()?.split_once('"')?;
    let chapter = rest.split_once("](")?.1.split_once('#')?.0;
    let topic = cells.next()?.to_owned();
    let text = text_of(&format!("docs/rules/{chapter}"));
    let anchor = format!("<a id=\"{prefix}-");
    let anchors = text.split(anchor.as_str()).skip(1);
    let numbers = anchors.filter_map(|rest| rest.split_once('"')?.0.parse().ok()).collect();
    Some(Group { prefix: prefix.to_owned(), topic, numbers })
}

impl Book {
    /// Looks through all crates that keep rules, and through the tests.
    fn add_citations(&mut self) {
        for name in CRATES {
            let sources = format!("crates/sim/{name}/src");
            visit(&crate::root().join(&sources), &mut |path, text| {
                let file = format!("{name}/{}", short(path, &sources));
                let (code, tests) = match file.split('/').any(|part| part == "tests") {
                    true => ("", text),
                    false => text.split_once("#[cfg(test)]\nmod tests {").unwrap_or((text, "")),
                };
                self.add(code, |cited| &mut cited.code, &file);
                self.add(tests, |cited| &mut cited.tests, &file);
            });
            let folder = format!("crates/sim/{name}/tests");
            visit(&crate::root().join(&folder), &mut |path, text| {
                let file = format!("{name}/tests/{}", short(path, &folder));
                self.add(text, |cited| &mut cited.tests, &file);
            });
        }
        visit(&crate::root().join("tests/suite"), &mut |path, text| {
            let file = format!("suite/{}", short(path, "tests/suite"));
            self.add(text, |cited| &mut cited.tests, &file);
        });
    }

    fn add(&mut self, text: &str, side: fn(&mut Cited) -> &mut BTreeSet<String>, file: &str) {
        for (prefix, number) in ids_in(text) {
            let Some(group) = self.groups.iter().find(|group| group.prefix == prefix) else { continue };
            if group.numbers.contains(&number) {
                let cited = self.citations.entry((prefix, number)).or_default();
                side(cited).insert(file.to_owned());
            } else {
                self.unknown.insert(format!("{file} cites {prefix}-{number}, which does not exist"));
            }
        }
    }
}

/// The IDs in a text; ranges with an ellipsis count for all that lies between.
fn ids_in(text: &str) -> BTreeSet<Id> {
    let mut ids = BTreeSet::new();
    let mut before: Option<(Id, usize)> = None;
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-');
    for word in words {
        let Some((prefix, number)) = id(word) else { continue };
        let at = word.as_ptr() as usize - text.as_ptr() as usize;
        if let Some(((first_prefix, first), end)) = &before
            && *first_prefix == prefix
            && text[*end..at].trim_matches([' ', '/', '!', '\n']) == "…"
        {
            ids.extend((*first..number).map(|between| (prefix.clone(), between)));
        }
        before = Some(((prefix.clone(), number), at + word.len()));
        ids.insert((prefix, number));
    }
    ids
}

/// Parses an ID such as `FD-6`.
fn id(word: &str) -> Option<Id> {
    let (prefix, number) = word.split_once('-')?;
    let is_prefix =
        (2..=LONGEST_PREFIX).contains(&prefix.len()) && prefix.bytes().all(|c| c.is_ascii_uppercase());
    if !is_prefix {
        return None;
    }
    Some((prefix.to_owned(), number.parse().ok()?))
}

/// Shows every source file below a folder.
fn visit(folder: &Path, show: &mut dyn FnMut(&Path, &str)) {
    let Ok(entries) = fs::read_dir(folder) else { return };
    for path in entries.filter_map(|entry| Some(entry.ok()?.path())) {
        if path.is_dir() {
            visit(&path, show);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            show(&path, &fs::read_to_string(&path).unwrap_or_default());
        }
    }
}

fn short(path: &Path, folder: &str) -> String {
    let below = path.strip_prefix(crate::root().join(folder)).unwrap_or(path);
    below.with_extension("").display().to_string()
}

fn text_of(path: &str) -> String {
    let file = crate::root().join(path);
    fs::read_to_string(&file).unwrap_or_else(|error| panic!("cannot read {path}: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(text: &str) -> Vec<String> {
        ids_in(text).into_iter().map(|(prefix, number)| format!("{prefix}-{number}")).collect()
    }

    #[test]
    fn ids_are_found_alone_with_a_part_and_in_ranges() {
        assert_eq!(found("(FD-6, EL-14.2); UTF-8x"), ["EL-14", "FD-6"]);
        assert_eq!(found("//! Rules: GS-1 … GS-3,\n//! MIG-2"), ["GS-1", "GS-2", "GS-3", "MIG-2"]);
        assert_eq!(found("GS-1, GS-3"), ["GS-1", "GS-3"]);
    }

    #[test]
    fn every_chapter_of_the_rule_book_is_listed() {
        let groups = groups(&text_of("docs/rules/README.md"));
        let rules: usize = groups.iter().map(|group| group.numbers.len()).sum();
        assert!(text_of("docs/rules/README.md").contains(&format!("{rules} rules")), "{rules}");
    }
}
