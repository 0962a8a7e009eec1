//! The terms of reports. Those of Redis come from the glossary of the lessons, and rcsim's own from tables of the manual, so
//! that each has one definition.

use rcsim_lab::lesson::glossary;
use serde_json::Value;

use super::Meaning;
use super::rule_book::without_markup;

/// The tables of a page that have this first heading. The first cell of a row has its terms.
struct Table {
    page: Page,
    heading: &'static str,
    kind: &'static str,
}

#[derive(Clone, Copy)]
struct Page {
    name: &'static str,
    text: &'static str,
}

macro_rules! page {
    ($name:literal) => {
        Page { name: $name, text: include_str!(concat!("../../../../../docs/", $name)) }
    };
}

const REPORTS: Page = page!("reference/report.md");
const SEARCH: Page = page!("guides/test.md");
const SEARCH_RUNS: Page = page!("reference/programs/test-runs.md");
const CLIENT_SUITE: Page = page!("reference/test-client.md");

const TABLES: [Table; 8] = [
    Table { page: page!("reference/glossary.md"), heading: "Term", kind: "a term of rcsim" },
    Table { page: REPORTS, heading: "Row", kind: "a row of a report's summary" },
    Table { page: REPORTS, heading: "Cause in JSON", kind: "a reason why slots are not served" },
    Table { page: SEARCH, heading: "Outcome", kind: "an outcome of `rcsim test`" },
    Table { page: SEARCH_RUNS, heading: "Column", kind: "a column of `rcsim test`" },
    Table {
        page: page!("reference/programs/test-outcomes.md"),
        heading: "Rule",
        kind: "a rule by which `rcsim test` judges a run",
    },
    Table { page: CLIENT_SUITE, heading: "Check", kind: "a check of `rcsim test-client`" },
    Table { page: CLIENT_SUITE, heading: "Workload", kind: "a workload of `rcsim test-client`" },
];

/// The lesson that teaches each word of the lessons' glossary.
const LESSONS: [(u32, &[&str]); 9] = [
    (1, &["slot", "hash tag", "master", "MOVED", "CROSSSLOT"]),
    (2, &["gossip"]),
    (3, &["PFAIL", "node timeout"]),
    (4, &["FAIL", "majority"]),
    (5, &["election", "promotion", "rank", "replica", "last vote", "nodes.conf"]),
    (6, &["minority", "CLUSTERDOWN"]),
    (8, &["epoch", "config epoch"]),
    (9, &["offset"]),
    (10, &["ASK", "TRYAGAIN"]),
];

/// The meanings of a term, in the singular or plural, and with blanks or hyphens.
pub(super) fn find(term: &str) -> Vec<Meaning> {
    let wanted = plain(term);
    let is_meant = |name: &str| [Some(&*wanted), wanted.strip_suffix('s')].contains(&Some(&*plain(name)));
    let of_redis = glossary::explained(term).or_else(|| glossary::explained(&wanted));
    let word = glossary::words().find(|word| glossary::explained(word) == of_redis);
    let own = TABLES.iter().flat_map(Table::meanings).filter(|meaning| is_meant(&meaning.id));
    word.map(term_of_redis).into_iter().chain(own).collect()
}

/// All terms.
pub(super) fn all() -> Vec<Meaning> {
    glossary::words().map(term_of_redis).chain(TABLES.iter().flat_map(Table::meanings)).collect()
}

/// The keys of scenarios, from their schema.
pub(super) fn scenario_keys() -> Vec<Meaning> {
    let schema: Value = serde_json::from_str(&rcsim_scenario::schema_text()).expect("the schema is JSON");
    let mut keys = Vec::new();
    for (object, definition) in schema["$defs"].as_object().into_iter().flatten() {
        for (key, property) in definition["properties"].as_object().into_iter().flatten() {
            let Some(text) = property["description"].as_str() else { continue };
            let text = format!("{}\n\nMore: docs/catalogue/scenario-reference.md\n", without_markup(text));
            keys.push(Meaning::new(key, &format!("a key in scenario files ({object})"), &text));
        }
    }
    keys
}

fn plain(term: &str) -> String {
    term.to_lowercase().replace(['-', '_'], " ")
}

fn term_of_redis(word: &str) -> Meaning {
    let explanation = glossary::explained(word).expect("it is a word of the glossary");
    let lesson = LESSONS.iter().find(|(_, words)| words.contains(&word));
    let lesson = lesson.map(|(number, _)| format!("\nLesson: rcsim learn {number}\n")).unwrap_or_default();
    Meaning::new(word, "a term of Redis Cluster", &format!("{explanation}\n{lesson}"))
}

impl Table {
    fn meanings(&self) -> Vec<Meaning> {
        let mut meanings = Vec::new();
        for block in self.page.text.replace('\r', "").split("\n\n") {
            let mut rows = block.lines().map(cells);
            let Some(headings) = rows.next().filter(|headings| headings[0] == self.heading) else { continue };
            // The row after the headings has only dashes.
            for row in rows.skip(1) {
                let text = self.text(&headings, &row);
                let terms = row[0].split(", ").map(|term| term.trim_matches('`'));
                meanings.extend(terms.map(|term| Meaning::new(term, self.kind, &text)));
            }
        }
        meanings
    }

    fn text(&self, headings: &[String], row: &[String]) -> String {
        let line = |(heading, cell): (&String, &String)| {
            if heading == "Meaning" { format!("{cell}\n") } else { format!("{heading}: {cell}\n") }
        };
        let lines: String = headings.iter().zip(row).skip(1).map(line).collect();
        format!("{lines}\nMore: docs/{}\n", self.page.name)
    }
}

/// The cells of a row as plain text. Any other line is one cell.
fn cells(line: &str) -> Vec<String> {
    line.trim_matches('|').split(" | ").map(|cell| without_markup(cell.trim())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_table_is_in_its_page() {
        for table in &TABLES {
            let meanings = table.meanings();
            assert!(meanings.len() >= 5, "{} has no table \"{}\"", table.page.name, table.heading);
            assert!(meanings.iter().all(|it| !it.id.contains(['`', '|']) && !it.text.contains("](")));
        }
    }

    #[test]
    fn every_term_of_redis_names_a_lesson_that_uses_it() {
        for word in glossary::words() {
            let (number, _) = LESSONS.iter().find(|(_, words)| words.contains(&word)).expect(word);
            let is_it =
                |it: &&rcsim_lab::library::Embedded| rcsim_lab::lesson::number_of(it.name) == Some(*number);
            let lesson = rcsim_lab::library::ALL.iter().find(is_it).expect("the lesson exists");
            // A lesson may use another form of the word, such as "promoted".
            let is_form = |other: &str| glossary::explained(other) == glossary::explained(word);
            let has_form = lesson.text.split(|it: char| !it.is_alphabetic()).any(is_form);
            assert!(has_form || lesson.text.contains(word), "{word} in {}", lesson.name);
        }
    }
}
