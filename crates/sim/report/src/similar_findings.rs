//! Groups similar findings, so that a report shows each group once with its nodes and its size.
//!
//! Findings are similar if they have the same invariant, the same known weakness (or none), and the same case. A case may
//! include data of the run, such as a key, which is masked: names of nodes and clients and node ids become `N`, and a
//! sequence of names becomes a single `N`; words with a digit become `#`; quoted text becomes `"…"`. Rule ids such as
//! `EL-5` stay.

use std::collections::BTreeMap;

use rcsim_observe::{Finding, Names, Place, Summary};
use rcsim_protocol::SharedSort;

const NAME: &str = "N";
const NUMBER: &str = "#";
/// The case of a crash is its signature between these. Stored sweeps have this spelling.
const AROUND_CRASH: [&str; 2] = ["N crashed: ", "."];

/// Similar findings, in order of time.
pub(crate) struct SimilarFindings<'a> {
    pub(crate) first: &'a Finding,
    /// The index of the first one among the findings of the run.
    pub(crate) first_index: usize,
    pub(crate) others: Vec<&'a Finding>,
}

impl SimilarFindings<'_> {
    /// Their number.
    pub(crate) fn count(&self) -> usize {
        1 + self.others.len()
    }

    /// All their nodes without duplicates, in the order of the scenario.
    pub(crate) fn places(&self) -> Vec<Place> {
        let all = std::iter::once(&self.first).chain(&self.others);
        let mut places: Vec<Place> = all.flat_map(|finding| finding.places.iter().copied()).collect();
        places.shared_sort();
        places.dedup();
        places
    }
}

/// The findings of a run in groups, ordered by the first finding of each group.
pub(crate) fn similar_findings(run: &Summary) -> Vec<SimilarFindings<'_>> {
    let mut groups: Vec<SimilarFindings<'_>> = Vec::new();
    let mut known: BTreeMap<_, usize> = BTreeMap::new();
    for (first_index, finding) in run.findings.iter().enumerate() {
        let kind = (&finding.id, finding.known_as, case_of(run, finding));
        match known.get(&kind) {
            Some(index) => groups[*index].others.push(finding),
            None => {
                known.insert(kind, groups.len());
                groups.push(SimilarFindings { first: finding, first_index, others: Vec::new() });
            }
        }
    }
    groups
}

/// The key by which a finding is grouped with others of its id, in one run and across runs.
pub fn case_of(run: &Summary, finding: &Finding) -> String {
    match &finding.facts.crash {
        // The signature of a crash has no details of the run, and its line number tells two assertions apart.
        Some(signature) => AROUND_CRASH.join(signature),
        None => masked(&finding.facts.case, &run.names),
    }
}

/// The signature in the [case](case_of) of a crash; `None` for other cases.
pub fn crash_in(case: &str) -> Option<&str> {
    Some(case.strip_prefix(AROUND_CRASH[0])?.trim_end_matches(AROUND_CRASH[1]))
}

/// A text without names, numbers and quotations.
pub fn masked(text: &str, names: &Names) -> String {
    let mut words: Vec<String> = Vec::new();
    for word in without_quotations(text).split_whitespace() {
        let word = without_accidents(word, names);
        // Reduce `n1, n2 and n4` to a single name.
        if is_name(&word) {
            let joined = words.last().is_some_and(|last| last == "and");
            let before = words.len().checked_sub(if joined { 2 } else { 1 });
            if before.is_some_and(|before| is_name(&words[before])) {
                words.truncate(before.unwrap_or_default());
            }
        }
        words.push(word);
    }
    words.join(" ")
}

/// Whether a word is only a name, possibly followed by a comma.
fn is_name(word: &str) -> bool {
    word.trim_end_matches(',') == NAME
}

fn without_accidents(word: &str, names: &Names) -> String {
    let is_inner = |c: char| c.is_alphanumeric();
    let Some(first) = word.find(is_inner) else { return word.to_owned() };
    let last = word
        .rfind(is_inner)
        .map_or(first, |last| last + word[last..].chars().next().map_or(1, char::len_utf8));
    let (core, suffix) = match word[first..last].strip_suffix("'s") {
        Some(owner) => (owner, "'s"),
        None => (&word[first..last], ""),
    };
    let core = if contains_a_name(core, names) {
        NAME
    } else if core.contains(|c: char| c.is_ascii_digit()) && !is_rule(core) {
        NUMBER
    } else {
        core
    };
    format!("{}{core}{suffix}{}", &word[..first], &word[last..])
}

fn contains_a_name(word: &str, names: &Names) -> bool {
    let numbered = |prefix| {
        word.strip_prefix(prefix)
            .is_some_and(|rest| !rest.is_empty() && rest.bytes().all(|byte| byte.is_ascii_digit()))
    };
    let is_id = word.len() >= 8 && word.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
    numbered('n')
        || numbered('c')
        || is_id
        || names.places.iter().chain(&names.clients).any(|name| name == word)
}

/// Rule ids such as `EL-14.5` and `W-EL-05`.
fn is_rule(word: &str) -> bool {
    let Some((letters, number)) = word.strip_prefix("W-").unwrap_or(word).split_once('-') else {
        return false;
    };
    (1..=3).contains(&letters.len())
        && letters.bytes().all(|byte| byte.is_ascii_uppercase())
        && number.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.')
}

/// Removes the text between double quotation marks or backticks.
fn without_quotations(text: &str) -> String {
    let mut kept = String::new();
    let mut rest = text;
    while let Some(open) = rest.find(['"', '`']) {
        let (before, quoted) = rest.split_at(open);
        let mark = &quoted[..1];
        kept.push_str(before);
        match closing_mark(&quoted[1..], mark) {
            Some(length) => {
                kept.push_str("\"…\"");
                rest = &quoted[1 + length + 1..];
            }
            None => {
                kept.push_str(mark);
                rest = &quoted[1..];
            }
        }
    }
    kept + rest
}

/// The position of the first `mark` that no backslash escapes.
fn closing_mark(text: &str, mark: &str) -> Option<usize> {
    let is_escaped = |at: usize| text[..at].bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1;
    text.match_indices(mark).map(|(at, _)| at).find(|at| !is_escaped(*at))
}

#[cfg(test)]
mod tests {
    use rcsim_observe::Finding;

    use super::*;

    fn names() -> Names {
        Names {
            places: vec!["redis-node-1".to_owned(), "redis-node-2".to_owned()],
            clients: vec!["web".to_owned()],
            ..Names::default()
        }
    }

    fn cause(text: &str) -> String {
        masked(text, &names())
    }

    #[test]
    fn the_same_fault_at_other_nodes_and_times_is_the_same() {
        let first =
            cause("n4 at epoch 7 and n1 at epoch 6 have both taken writes for slot 5460 for 1200 ms.");
        let second =
            cause("n6 at epoch 19 and n3 at epoch 2 have both taken writes for slot 16383 for 9 ms.");
        assert_eq!(first, second);
        assert_eq!(first, "N at epoch # and N at epoch # have both taken writes for slot # for # ms.");
    }

    #[test]
    fn lists_of_nodes_count_as_one() {
        assert_eq!(cause("n1, n2 and n4 still share configEpoch 3."), "N still share configEpoch #.");
        assert_eq!(cause("redis-node-1 redis-node-2 see web's write"), "N see N's write");
        assert_eq!(cause("n1 and the others wait for 0123abcd"), "N and the others wait for N");
    }

    #[test]
    fn rules_and_words_stay_and_quotations_go() {
        assert_eq!(cause("vote refused (EL-14.5): too soon"), "vote refused (EL-14.5): too soon");
        assert_eq!(cause("replied \"ERR 12 bad\", not `PONG`"), "replied \"…\", not \"…\"");
        assert_eq!(cause(r#"the key "a\"b\\" differs"#), "the key \"…\" differs");
        assert_eq!(cause("an odd \" mark, as it is"), "an odd \" mark, as it is");
    }

    #[test]
    fn findings_that_differ_in_nodes_slots_and_times_are_one() {
        let mut run = crate::example::summary();
        let finding = |text: &str, places: &[u32], known_as| Finding {
            text: text.to_owned(),
            places: places.iter().copied().map(Place).collect(),
            known_as,
            ..run.findings[0].clone()
        };
        let findings = [
            finding("Slot 7 belongs to n1.", &[3, 0], None),
            finding("Slot 7 belongs to nobody.", &[1], None),
            finding("Slot 9 belongs to n2.", &[1, 3], None),
            finding("Slot 9 belongs to n2.", &[1], Some("SL-04")),
        ];
        run.findings = findings.into();
        for finding in &mut run.findings {
            finding.facts.case = std::mem::take(&mut finding.text);
        }
        let groups = similar_findings(&run);
        let counts: Vec<usize> = groups.iter().map(SimilarFindings::count).collect();
        assert_eq!(counts, [2, 1, 1]);
        assert_eq!(groups[0].places(), [Place(0), Place(1), Place(3)]);
    }
}
