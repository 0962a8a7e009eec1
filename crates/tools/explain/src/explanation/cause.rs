//! A cause as a chain of clauses, each with the records that it rests on.

use super::mechanism::Link;
use crate::causality::Execution;

/// Recorded facts and timeline entries, in the order in which they are told.
#[derive(Clone, Debug, Default)]
pub(super) struct Cause {
    clauses: Vec<Clause>,
}

#[derive(Clone, Debug)]
struct Clause {
    /// What joins it to the clause before it.
    separator: &'static str,
    text: String,
    /// The fault number, if it tells a timeline entry. An experiment can refute such a clause.
    entry: Option<u32>,
    records: Vec<usize>,
    /// What it adds to the mechanism of the harm.
    link: Option<Link>,
}

impl Cause {
    /// A fact.
    pub(super) fn new(text: String, records: impl IntoIterator<Item = usize>) -> Cause {
        Cause {
            clauses: vec![Clause {
                separator: "; ",
                text,
                entry: None,
                link: None,
                records: records.into_iter().collect(),
            }],
        }
    }

    /// What a timeline entry did.
    pub(super) fn of_entry(entry: Execution<'_>, text: &str) -> Cause {
        let mut cause = Cause::new(format!("{text} {}", entry.tag()), [entry.record]);
        cause.clauses[0].entry = Some(entry.number);
        cause
    }

    /// Notes which link of a mechanism its first clause tells.
    pub(super) fn telling(mut self, link: Link) -> Cause {
        if let Some(first) = self.clauses.first_mut() {
            first.link = Some(link);
        }
        self
    }

    /// Adds a record on which its first clause rests.
    pub(super) fn citing(mut self, record: usize) -> Cause {
        if let Some(first) = self.clauses.first_mut() {
            first.records.push(record);
        }
        self
    }

    /// The fault numbers of the entries that it names.
    pub(super) fn entries(&self) -> impl Iterator<Item = u32> {
        self.clauses.iter().filter_map(|clause| clause.entry)
    }

    pub(super) fn links(&self) -> impl Iterator<Item = Link> {
        self.clauses.iter().filter_map(|clause| clause.link)
    }

    /// Adds what an entry did, in front of the first whole sentence about something later.
    pub(super) fn insert(&mut self, entry: Execution<'_>) {
        let is_later = |clause: &Clause| clause.records.iter().any(|record| *record > entry.record);
        let later = self.clauses.iter().position(is_later);
        let sentence_start = later.map(|later| {
            self.clauses[..=later].iter().rposition(|clause| clause.separator == "; ").unwrap_or(0)
        });
        let has_times = self.records().next().is_some();
        let at = sentence_start.unwrap_or(if has_times { self.clauses.len() } else { 0 });
        self.clauses.splice(at..at, entry.cause().clauses);
    }

    /// Appends another cause, if there is one.
    pub(super) fn join(mut self, separator: &'static str, next: Option<Cause>) -> Cause {
        let mut next = next.into_iter().flat_map(|it| it.clauses);
        self.clauses.extend(next.next().map(|first| Clause { separator, ..first }));
        self.clauses.extend(next);
        self
    }

    /// Puts an earlier cause in front, if there is one.
    pub(super) fn after(self, earlier: Option<Cause>) -> Cause {
        earlier.unwrap_or_default().join("; ", Some(self))
    }

    pub(super) fn records(&self) -> impl Iterator<Item = usize> {
        self.clauses.iter().flat_map(|clause| clause.records.iter().copied())
    }

    pub(super) fn names(&self, entry: Execution<'_>) -> bool {
        self.clauses.iter().any(|clause| clause.entry == Some(entry.number))
    }

    /// The clauses that `told` lacks, which are added to it, without the entries with these fault numbers. `None` if
    /// nothing is left.
    pub(super) fn tell(&self, told: &mut Cause, bystanders: &[u32]) -> Option<String> {
        let mut text = String::new();
        let mut has_gap = false;
        for clause in &self.clauses {
            let is_skipped = clause.entry.is_some_and(|it| bystanders.contains(&it))
                || told.clauses.iter().any(|it| it.text == clause.text);
            if !is_skipped {
                if !text.is_empty() {
                    text += if has_gap { "; " } else { clause.separator };
                }
                text += &clause.text;
                told.clauses.push(clause.clone());
            }
            has_gap = is_skipped;
        }
        Some(text).filter(|text| !text.is_empty())
    }
}
