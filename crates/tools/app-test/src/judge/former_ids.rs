//! A migration: the IDs that earlier releases gave to a failure, so that their accepted findings still accept it.

use std::collections::BTreeSet;

use rcsim_observe::program_failure::{ProgramFailure, TestRunner};
use rcsim_report::secrets::{MASK, Secrets};

use super::errors::possible_occasions;
use super::names::{as_id, failure_name, full_test_name, message_pattern, shown};
use super::record::Record;
use super::rules::{ON_EXPIRY, ON_MESSAGE, ON_TIMING, ON_WRITE};
use crate::Outcome;

/// rcsim 0.5 called every failed command a wrong result unless it found an excuse, and chose among the excuses by the
/// program's text. A line that accepted one of those names still has to accept the failure, unless that is graver now.
pub(super) fn ids_of_graver_outcomes(outcome: Outcome, record: &Record<'_>) -> Vec<String> {
    let failures = &record.output.failures;
    let mut titles = vec![Outcome::WrongResult.title("")];
    let mut ids = Vec::new();
    if outcome >= Outcome::GaveUp && failures.len() > 1 {
        let later = failures[1..].iter().map(|it| short_name(it, record));
        ids.extend(
            later.map(|name| as_former_id(&format!("gave up in one test, and then another failed: {name}"))),
        );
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
    subjects.extend(output.quoted().map(|it| failure_name(it, full_test_name(it, secrets), secrets)));
    if output.failures.iter().all(|it| short_test_name(it, secrets).is_none()) {
        // Without a test that it could read, it took the last exception, or else the last line.
        failures.extend(record.run.ending.output().and_then(ProgramFailure::last_exception_in));
        subjects.extend(output.last_line().map(|line| message_pattern(line, secrets)));
    }
    subjects.extend(failures.iter().map(|it| short_name(it, record)));
    subjects
}

/// As rcsim 0.5 named a failure.
pub(super) fn short_name(failure: &ProgramFailure, record: &Record<'_>) -> String {
    failure_name(failure, short_test_name(failure, &record.secrets), &record.secrets)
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
