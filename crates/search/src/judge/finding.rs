//! Words the outcome of a run: its ID, the failure that it quotes, its requests and its evidence.

use std::collections::BTreeSet;

use rcsim_observe::program_failure::ProgramFailure;
use rcsim_report::escape::in_line;
use rcsim_report::requests::{RunRequests, around_fault};

use super::errors::{defeats, occasion, possible_occasions};
use super::facts::{Evidence, Fact, Facts};
use super::record::Record;
use super::rules::{ON_EXPIRY, ON_MESSAGE, ON_TIMING, ON_WRITE, Rule, Subject};
use crate::fault::Fault;
use crate::{Failure, Outcome, pattern};

/// In characters.
pub(crate) const LONGEST_ID_MESSAGE: usize = 100;
const LONGEST_LINE: usize = 200;
const REQUEST_LINES: usize = 6;
const NOTHING_TO_COPE_WITH: &str =
    "no request failed, nothing was lost or expired, and a delay alone does not fail the program";

/// The part of an ID after its outcome, and the part that failures with one cause have in common.
struct Names {
    id: String,
    group: String,
}

pub(super) fn failure<'a>(rule: &Rule, record: &Record<'a>, facts: &mut Facts<'_, 'a>) -> Failure {
    let evidence = Vec::from_iter(rule.facts.iter().filter_map(|fact| facts.evidence(*fact).cloned()));
    let quoted = record.output.quoted();
    let harm = (rule.subject == Subject::Harm).then(|| shown(&evidence[0].harm, record));
    let occasion = match rule.subject {
        Subject::FailureOn(words) => words.to_owned(),
        Subject::Error => defeats(record).first().map(|it| occasion(&it.setback, record)).unwrap_or_default(),
        Subject::Harm | Subject::Failure => String::new(),
    };
    let title = rule.outcome.title(&occasion);
    let names = names(rule, record, harm.as_deref());
    let with_title = |part: fn(&Names) -> &String| match &names {
        Some(names) => as_id(&format!("{title}: {}", part(names))),
        None => as_id(&title),
    };
    Failure {
        group: with_title(|names| &names.group),
        id: with_title(|names| &names.id),
        former_ids: former_ids(rule.outcome, record),
        outcome: rule.outcome,
        rule: Some(rule.name.to_owned()),
        occasion,
        has_quote: quoted.is_some(),
        test: quoted.and_then(|it| it.test.as_deref()).map(|test| shown(test, record)),
        line: quoted.map(|it| shown(&it.quote(), record)).or(harm.clone()).unwrap_or_default(),
        harm,
        place: quoted.and_then(|it| it.place.clone()),
        requests: request_lines(record, &evidence),
        evidence: Some(record.secrets.masked(&sentence(&evidence))),
        scenario: record.run.scenario.to_json(),
        keeps_writes: false,
        is_unchecked: false,
        repeats: None,
    }
}

/// `None` if the outcome and its occasion are the whole ID.
fn names(rule: &Rule, record: &Record<'_>, harm: Option<&str>) -> Option<Names> {
    let id = match (rule.subject, harm) {
        (Subject::Error, _) => return None,
        // A hang looks the same whatever has caused it, so its fault tells it from others.
        _ if rule.facts.contains(&Fact::Hangs) => record.faults.first()?.column().stored_name().to_owned(),
        (_, Some(harm)) => harm.to_owned(),
        _ => {
            let failure = record.output.quoted()?;
            let id = failure_name(failure, record);
            let test = test_name(failure, record);
            // After an error, whichever check of a test comes next fails, and all those failures have one cause.
            let is_whole_test = rule.facts.contains(&Fact::RequestFailed) && test.is_some();
            let place = if is_whole_test { Some("") } else { failure.place.as_deref() };
            let group =
                place.map_or_else(|| id.clone(), |place| format!("{}: {place}", test.unwrap_or_default()));
            return Some(Names { id, group });
        }
    };
    Some(Names { group: id.clone(), id })
}

/// rcsim 0.5 called every failed command a wrong result unless it found an excuse, and chose among the excuses by the
/// program's text. A line that accepted one of those names still has to accept the failure, unless that is graver now.
fn former_ids(outcome: Outcome, record: &Record<'_>) -> Vec<String> {
    let failures = &record.output.failures;
    let mut subjects = BTreeSet::from_iter(
        failures.first().into_iter().chain(record.output.quoted()).map(|it| failure_name(it, record)),
    );
    // It did not read the output of nextest, and took its last line for the failure.
    if let Some(last) = record.output.last_line() {
        subjects.insert(pattern::of_message(&shown(last, record)).chars().take(LONGEST_ID_MESSAGE).collect());
    }
    let mut titles = vec![Outcome::WrongResult.title("")];
    let mut ids = Vec::new();
    if outcome >= Outcome::GaveUp && failures.len() > 1 {
        let later = failures[1..].iter().map(|it| failure_name(it, record));
        ids.extend(later.map(|name| as_id(&format!("gave up in one test, and then another failed: {name}"))));
    }
    if outcome == Outcome::Depends {
        titles.extend([ON_WRITE, ON_MESSAGE, ON_EXPIRY, ON_TIMING].map(|words| outcome.title(words)));
    }
    if outcome == Outcome::GaveUp || outcome == Outcome::Depends && record.output.suspicion().is_none() {
        ids.extend(possible_occasions(record).iter().map(|words| Outcome::GaveUp.title(words)));
    }
    if let Some(fault) = record.faults.first()
        && record.run.ending.is_hang()
    {
        ids.push(format!("{}: {}", Outcome::NeverRecovers.title(""), fault.column().stored_name()));
    }
    for title in titles {
        ids.extend(subjects.iter().map(|subject| as_id(&format!("{title}: {subject}"))));
    }
    ids
}

fn failure_name(failure: &ProgramFailure, record: &Record<'_>) -> String {
    let mut parts = Vec::from_iter(test_name(failure, record));
    parts.push(pattern::of_message(&shown(&failure.line, record)).chars().take(LONGEST_ID_MESSAGE).collect());
    // A line number does not survive an edit, so only a failure without a message has it.
    if failure.exception() == Some(&failure.line) {
        parts.extend(failure.place.as_ref().and_then(|it| it.rsplit('/').next()).map(str::to_owned));
    }
    parts.join(": ")
}

/// The cases of a parametrised test are one test.
fn test_name(failure: &ProgramFailure, record: &Record<'_>) -> Option<String> {
    shown(failure.test.as_deref()?, record).split('[').next().map(str::to_owned)
}

/// An ID is one line, and must not end in the `*` that stands for any text.
fn as_id(text: &str) -> String {
    in_line(&Vec::from_iter(text.trim_end_matches('*').split_whitespace()).join(" ")).into_owned()
}

fn shown(text: &str, record: &Record<'_>) -> String {
    record.secrets.masked(text).chars().take(LONGEST_LINE).collect()
}

fn sentence(evidence: &[Evidence<'_>]) -> String {
    let parts = Vec::from_iter(evidence.iter().map(|it| &*it.sentence).filter(|it| !it.is_empty()));
    if parts.is_empty() { NOTHING_TO_COPE_WITH.to_owned() } else { parts.join("; ") }
}

/// The requests around the fault, and after them those that the evidence is about, unless they are among them.
fn request_lines(record: &Record<'_>, evidence: &[Evidence<'_>]) -> Vec<String> {
    let requests = RunRequests::of(&record.run.summary);
    let mut lines = match record.hit() {
        // The steps of a rollout would take all lines.
        Some(hit) if record.has(Fault::NewAddresses) => vec![requests.line_of(hit.sender, hit.request)],
        _ => around_fault(&record.run.summary, REQUEST_LINES),
    };
    let mut further = Vec::<String>::new();
    for (sender, request) in evidence.iter().filter_map(|it| it.witness) {
        let line = requests.line_of(sender, request);
        let without_notes = line.split("  [").next().unwrap_or_default();
        if !lines.iter().chain(&further).any(|it| it.starts_with(without_notes)) {
            further.push(line);
        }
    }
    if !further.is_empty() {
        lines.push("…".to_owned());
    }
    [lines, further].concat()
}
