//! The names of a failure: the ID that accepts it, and the keys that join it with others in one finding.

use std::path::Path;

use rcsim_observe::program_failure::{FailureKind, ProgramFailure, TestRunner};
use rcsim_protocol::key_hash::digest;
use rcsim_report::escape::in_line;
use rcsim_report::secrets::{MASK, Secrets};

use super::endings::end_of_tests_ns;
use super::facts::{Evidence, Fact};
use super::former_ids::{as_former_id, former_endings, ids_of_other_outcomes};
use super::output::Output;
use super::record::Record;
use super::rules::{Rule, Subject};
use crate::kinds::Call;
use crate::{Observed, pattern};

/// In characters.
pub(crate) const LONGEST_ID_MESSAGE: usize = 100;
const LONGEST_LINE: usize = 200;

/// The fields of [`Failure`](crate::Failure) with the same names.
pub(super) struct Names {
    pub(super) id: String,
    pub(super) subject: String,
    pub(super) group: String,
    pub(super) former_ids: Vec<String>,
}

/// What follows the outcome in each name.
#[derive(Default)]
struct Endings {
    id: String,
    subject: String,
    group: String,
}

impl Names {
    /// `title` is the outcome with its occasion.
    pub(super) fn of(rule: &Rule, title: &str, evidence: &[Evidence<'_>], record: &Record<'_>) -> Names {
        let endings = endings(rule, evidence, record).unwrap_or_default();
        let with_title = |ending: &String| match ending.is_empty() {
            true => title.to_owned(),
            false => format!("{title}: {ending}"),
        };
        let mut former_ids = ids_of_other_outcomes(rule.outcome, &endings.id, record);
        former_ids
            .extend(former_endings(rule, record).iter().map(|ending| as_former_id(&with_title(ending))));
        if endings.id.ends_with(MASK) {
            former_ids.push(as_former_id(&with_title(&endings.id)));
        }
        Names {
            id: as_id(&with_title(&endings.id)),
            subject: as_id(&endings.subject),
            group: as_id(&with_title(&endings.group)),
            former_ids,
        }
    }
}

/// What the failures of several tests, or the second writes to several keys, can have in common. It consists of recorded
/// facts only: the rule, the fault, and the command or script without its key.
pub(super) fn cause(rule: &Rule, evidence: &[Evidence<'_>], record: &Record<'_>) -> Option<String> {
    let has_test = record.output.quoted().is_some_and(|it| it.test.is_some());
    let ran_twice = rule.facts.contains(&Fact::RanTwice);
    match rule.subject {
        // The cause is what Redis does not guarantee, whichever command has met it.
        Subject::FailureOn(_) if has_test => return Some(rule.name.to_owned()),
        Subject::Failure if has_test => {}
        Subject::Harm if ran_twice => {}
        _ => return None,
    }
    let call = if ran_twice { witness(evidence, record)? } else { record.hit()? };
    let fault = fault_name(record)?;
    let command = call.masked_kind(&record.secrets)?.command_label();
    Some(format!("{}: {fault}: {}: {command}", rule.name, call.sender.name))
}

/// Each failure of a run whose tests have ended, in words that do not depend on its values.
pub(crate) fn failed_checks(run: &Observed) -> Vec<String> {
    let output = Output::of(run);
    if run.ending.is_hang() && end_of_tests_ns(run, &output).is_none() {
        return Vec::new();
    }
    let secrets = Secrets::of(&run.summary);
    let check = |failure: &ProgramFailure| {
        // A last line such as "failed" says nothing about what has failed, so all the rest has to be the same too.
        if failure.test.is_none() && failure.place.is_none() && failure.kind() == FailureKind::Unknown {
            return format!("{:016x}", digest(run.ending.output().unwrap_or_default().as_bytes()));
        }
        let place = failure.place.as_deref().map(in_project).unwrap_or_default();
        secrets.masked(&format!(
            "{} ({place})",
            failure_name(failure, full_test_name(failure, &secrets), &secrets)
        ))
    };
    output.failures.iter().map(check).collect()
}

/// The file, the suites and the name of its test, if it has one. Each case of a parametrised test has its own.
pub(super) fn full_test_name(failure: &ProgramFailure, secrets: &Secrets) -> Option<String> {
    let heading = failure.test.as_deref()?;
    let parameters = match heading.find('[') {
        Some(at) if failure.address.runner == TestRunner::Pytest => shown(&heading[at..], secrets),
        _ => String::new(),
    };
    Some(test_name_without_parameters(failure, secrets)? + &parameters)
}

pub(super) fn test_name_without_parameters(failure: &ProgramFailure, secrets: &Secrets) -> Option<String> {
    failure.test.as_ref()?;
    let file = failure.address.file.as_deref().map(in_project);
    let parts = Vec::from_iter(file.into_iter().chain([failure.address.name.as_str()]));
    Some(secrets.masked(&parts.join(" > ")))
}

/// A program's text as a finding has it.
pub(super) fn shown(text: &str, secrets: &Secrets) -> String {
    secrets.masked(text).chars().take(LONGEST_LINE).collect()
}

/// `None` if the outcome and its occasion are the whole ID.
fn endings(rule: &Rule, evidence: &[Evidence<'_>], record: &Record<'_>) -> Option<Endings> {
    if matches!(rule.subject, Subject::Error | Subject::Timeout) {
        return None;
    }
    if rule.facts.contains(&Fact::Hangs) {
        let id = hang_name(record)?;
        return Some(Endings { subject: id.clone(), id, group: fault_name(record)?.to_owned() });
    }
    if rule.subject == Subject::Harm {
        let harm = shown(&evidence[0].harm, &record.secrets);
        return Some(Endings { id: harm.clone(), subject: harm.clone(), group: harm });
    }
    let failure = record.output.quoted()?;
    let test = full_test_name(failure, &record.secrets);
    let name = failure_name(failure, test.clone(), &record.secrets);
    // A message such as "1 test failed" fits any bug, so without a test the request tells this one from others.
    let id = match witness(evidence, record).or(record.hit()) {
        Some(call) if test.is_none() => format!("{name} ({})", record.label(call)),
        _ => name.clone(),
    };
    // After an error, whichever check of a test comes next fails, and all those failures have one cause.
    let is_whole_test = rule.facts.contains(&Fact::RequestFailed) && test.is_some();
    let place = if is_whole_test { Some("") } else { failure.place.as_deref().map(in_project) };
    let group = place.map_or(name.clone(), |place| format!("{}: {place}", test.unwrap_or_default()));
    Some(Endings { id, subject: name, group: record.secrets.masked(&group) })
}

/// A hang looks the same whatever has caused it, and names no test. So its fault and request tell it from others.
pub(super) fn hang_name(record: &Record<'_>) -> Option<String> {
    let fault = fault_name(record)?;
    Some(record.hit().map_or(fault.to_owned(), |hit| format!("{fault} ({})", record.label(hit))))
}

pub(super) fn fault_name(record: &Record<'_>) -> Option<&'static str> {
    Some(record.faults.first()?.column().stored_name())
}

/// The first call that the evidence is about.
fn witness<'r, 'a>(evidence: &[Evidence<'_>], record: &'r Record<'a>) -> Option<&'r Call<'a>> {
    let (_, request) = evidence.iter().find_map(|it| it.witness)?;
    record.attempts.calls.iter().find(|call| std::ptr::eq(call.request, request))
}

/// It has no line number, which would not survive an edit.
fn failure_name(failure: &ProgramFailure, test: Option<String>, secrets: &Secrets) -> String {
    Vec::from_iter(test.into_iter().chain([message_pattern(&failure.line, secrets)])).join(": ")
}

pub(super) fn message_pattern(message: &str, secrets: &Secrets) -> String {
    pattern::of_message(&shown(message, secrets)).chars().take(LONGEST_ID_MESSAGE).collect()
}

/// A path that is the same in every checkout: relative to the working directory, or else only the file's name.
pub(super) fn in_project(path: &str) -> &str {
    // Node.js writes a slash before a drive letter.
    let bare = path.trim_start_matches('/');
    if bare == path && !Path::new(path).is_absolute() {
        return path.trim_start_matches("./");
    }
    let folder = std::env::current_dir().unwrap_or_default().to_string_lossy().replace('\\', "/");
    let prefix = format!("{}/", folder.trim_matches('/'));
    let below = bare.strip_prefix(prefix.trim_start_matches('/'));
    below.or_else(|| path.rsplit('/').next()).unwrap_or(path)
}

/// An ID is one line, and must not end in the `*` that stands for any text.
pub(super) fn as_id(text: &str) -> String {
    in_line(&Vec::from_iter(text.trim_end_matches('*').split_whitespace()).join(" ")).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_does_not_depend_on_the_checkout() {
        let own = format!("{}/t/a.js:3", std::env::current_dir().unwrap().display()).replace('\\', "/");
        assert_eq!(
            [&own, "./t/a.js:3", "/elsewhere/t/a.js:3"].map(in_project),
            ["t/a.js:3", "t/a.js:3", "a.js:3"]
        );
    }
}
