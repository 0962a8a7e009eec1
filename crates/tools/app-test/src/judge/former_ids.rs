//! A migration: the IDs that earlier releases gave to a failure, so that their accepted findings still accept it.

use std::collections::BTreeSet;

use rcsim_observe::program_failure::{ProgramFailure, TestRunner};
use rcsim_report::secrets::{MASK, Secrets};

use super::errors::possible_occasions;
use super::facts::Fact;
use super::names::{as_id, fault_name, hang_name, message_pattern, shown, test_name_without_parameters};
use super::record::Record;
use super::rules::{ON_EXPIRY, ON_MESSAGE, ON_REPLICA, ON_TIMING, ON_WRITE, Rule, Subject};
use crate::Outcome;

/// What followed the outcome in the IDs that earlier releases gave under the same rule.
pub(super) fn former_endings(rule: &Rule, record: &Record<'_>) -> Vec<String> {
    if rule.facts.contains(&Fact::Hangs) {
        return Vec::from_iter(fault_name(record).map(str::to_owned));
    }
    if !matches!(rule.subject, Subject::Failure | Subject::FailureOn(_)) {
        return Vec::new();
    }
    // Without the runner's report, as in real time, the failure is named after its printed text.
    let forms = record.output.quoted().into_iter().chain(record.output.quoted_as_printed());
    forms.flat_map(|it| [short_name(it, record), name_of_0_6(it, record)]).collect()
}

/// rcsim 0.5 called every failed command a wrong result unless it found an excuse, and chose among the excuses by the
/// program's text. rcsim 0.6 knew neither advice nor tests that are cut short. A line that accepted one of those names
/// still has to accept the failure, unless that is graver now. `ending` follows the outcome in today's ID.
pub(super) fn ids_of_other_outcomes(outcome: Outcome, ending: &str, record: &Record<'_>) -> Vec<String> {
    let failures = &record.output.failures;
    let mut titles = vec![Outcome::WrongResult.title("")];
    let mut ids = Vec::new();
    if outcome > Outcome::Review && failures.len() > 1 {
        let later = failures[1..].iter().map(|it| short_name(it, record));
        ids.extend(
            later.map(|name| as_former_id(&format!("gave up in one test, and then another failed: {name}"))),
        );
    }
    if outcome > Outcome::Review {
        let occasions = [ON_WRITE, ON_MESSAGE, ON_EXPIRY, ON_TIMING, ON_REPLICA];
        titles.extend(occasions.map(|words| Outcome::Depends.title(words)));
    }
    match outcome {
        Outcome::CutShort => titles.push(Outcome::Review.title("")),
        Outcome::Advice => ids.push(format!("{}: {ending}", Outcome::Review.title(""))),
        _ => {}
    }
    let is_error = outcome == Outcome::Depends && record.output.suspicion().is_none();
    if is_error || matches!(outcome, Outcome::GaveUp | Outcome::CutShort) {
        ids.extend(possible_occasions(record).iter().map(|words| Outcome::GaveUp.title(words)));
    }
    if record.run.ending.is_hang() {
        let names = fault_name(record).map(str::to_owned).into_iter().chain(hang_name(record));
        ids.extend(names.map(|name| as_former_id(&format!("{}: {name}", Outcome::NeverRecovers.title("")))));
    }
    let subjects = former_subjects(record);
    for title in titles {
        ids.extend(subjects.iter().map(|subject| as_former_id(&format!("{title}: {subject}"))));
    }
    ids
}

fn former_subjects(record: &Record<'_>) -> BTreeSet<String> {
    let output = &record.output;
    let secrets = &record.secrets;
    let mut failures = Vec::from_iter(output.failures.first().into_iter().chain(output.quoted()).cloned());
    failures.extend(output.quoted_as_printed().into_iter().chain(output.first_as_printed()).cloned());
    let mut subjects = BTreeSet::new();
    subjects.extend(output.quoted().map(|it| name_of_0_6(it, record)));
    if output.failures.iter().all(|it| short_test_name(it, secrets).is_none()) {
        // Without a test that it could read, it took the last exception, or else the last line.
        failures.extend(record.run.ending.output().and_then(ProgramFailure::last_exception_in));
        subjects.extend(output.last_line().map(|line| message_pattern(line, secrets)));
    }
    subjects.extend(failures.iter().map(|it| short_name(it, record)));
    subjects
}

/// As rcsim 0.5 named a failure.
fn short_name(failure: &ProgramFailure, record: &Record<'_>) -> String {
    name_with_line(failure, short_test_name(failure, &record.secrets), &record.secrets)
}

/// rcsim 0.6 named neither a test's parameters nor a request.
fn name_of_0_6(failure: &ProgramFailure, record: &Record<'_>) -> String {
    name_with_line(failure, test_name_without_parameters(failure, &record.secrets), &record.secrets)
}

/// Both added the file and the line to an exception without a message.
fn name_with_line(failure: &ProgramFailure, test: Option<String>, secrets: &Secrets) -> String {
    let mut parts = Vec::from_iter(test);
    parts.push(message_pattern(&failure.line, secrets));
    if failure.exception() == Some(&failure.line) {
        parts.extend(failure.place.as_ref().and_then(|it| it.rsplit('/').next()).map(str::to_owned));
    }
    parts.join(": ")
}

/// It knew fewer runners, named no file and no suite, and ended a name at its first bracket.
fn short_test_name(failure: &ProgramFailure, secrets: &Secrets) -> Option<String> {
    if matches!(failure.address.runner, TestRunner::Mocha | TestRunner::Uncaptured) {
        return None;
    }
    shown(failure.test.as_deref()?, secrets).split('[').next().map(str::to_owned)
}

/// It keeps a mask at its end, where a stored line may still have a piece of the secret.
pub(super) fn as_former_id(text: &str) -> String {
    let Some(start) = text.strip_suffix(MASK) else { return as_id(text) };
    let gap = if start.ends_with(char::is_whitespace) { " " } else { "" };
    format!("{}{gap}{MASK}", as_id(start))
}
