//! `--format junit` and `--format github`: results where people review a change.

use rcsim_explore::signature::signature_title;
use rcsim_explore::{SweepDefinition, Swept, json};
use rcsim_protocol::phrases::counted;
use rcsim_report::checks::{Check, CheckSummary, FailedCheck, annotations};
use rcsim_report::escape::in_line;
use rcsim_scenario::{Diagnostics, Severity};
use serde_json::Value;

use super::junit::junit;

/// All checks in one of the two formats.
pub(crate) fn written(is_junit: bool, suite: &str, checks: &[Check]) -> String {
    if is_junit { junit(suite, checks) } else { annotations(checks) }
}

/// The file for a command that ends with an error before it has a result, if it was asked for JUnit: a CI service
/// rejects an empty file, or shows no failure. The arguments are searched as typed, because they may be the error.
pub(crate) fn junit_of_error(errors: &str) -> Option<String> {
    let words: Vec<_> = std::env::args_os().collect();
    let is_asked = words.windows(2).any(|pair| pair == ["--format", "junit"] || pair[1] == "--format=junit");
    let message = errors.lines().find(|line| line.starts_with("error")).unwrap_or("error").to_owned();
    let failure = Some(FailedCheck { kind: "error".to_owned(), message, details: errors.to_owned() });
    is_asked.then(|| junit("rcsim", &[Check { name: "command".to_owned(), failure, ..Check::default() }]))
}

/// A run or a sweep as a check. `verdict` is there if it failed. A pass with concerns is a warning.
pub(crate) fn of_run(
    name: String,
    file: Option<String>,
    verdict: Option<&str>,
    summary: CheckSummary,
) -> Check {
    let CheckSummary { line, has_concerns, answer, report } = summary;
    let message = in_line(&line).into_owned();
    match verdict {
        Some(verdict) => {
            let failure = FailedCheck { kind: verdict.to_owned(), message, details: report };
            Check { name, file, failure: Some(failure), ..Check::default() }
        }
        None => {
            let warning = has_concerns.then_some(message);
            Check { name, file, warning, output: Some(answer.join("\n")), ..Check::default() }
        }
    }
}

/// Invariants that were not judged, with the reason.
pub(crate) fn skipped(name: String, file: Option<String>, why: String) -> Check {
    Check { name, file, skipped: Some(why), ..Check::default() }
}

/// The findings of a sweep, and how it ended if that is another failure.
pub(crate) fn of_sweep(
    description: &SweepDefinition,
    swept: &Swept,
    command: &dyn Fn(u64) -> String,
    file: Option<String>,
    summary: CheckSummary,
) -> Vec<Check> {
    let sweep = json::to_json(description, swept, command);
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let servers: Vec<String> = description.binaries.iter().map(ToString::to_string).collect();
    let done = counted(sweep["done"].as_u64().unwrap_or(0) as usize, "seed");
    let of_finding = |finding: &Value| {
        let [id, kind, example, seeds, first, again] =
            ["signature", "kind", "example", "seeds", "first_seed", "command"].map(|key| text(&finding[key]));
        let details = format!("{seeds} of {done}, the first is {first}\n{again}");
        let failure = FailedCheck { kind, message: example, details };
        Check {
            title: Some(signature_title(&id)),
            name: id,
            file: file.clone(),
            failure: Some(failure),
            servers: servers.clone(),
            ..Check::default()
        }
    };
    let findings: Vec<Check> = sweep["findings"].as_array().into_iter().flatten().map(of_finding).collect();
    if !findings.is_empty() {
        return findings;
    }
    let verdict = text(&sweep["verdict"]);
    let failed = (sweep["exit"] != 0).then_some(&*verdict);
    let name = format!("{done} from {} on", text(&sweep["first_seed"]));
    vec![Check { servers, ..of_run(name, file, failed, summary) }]
}

/// The coverage of `--patch`, if the sweep has one.
pub(crate) fn of_patch(swept: &Swept) -> Vec<Check> {
    swept.tally.patch.iter().flat_map(|patch| patch.checks(swept.tally.runs)).collect()
}

/// A scenario file: as one check for JUnit, and as one for each error for annotations, which stand at a line.
pub(crate) fn of_file(is_junit: bool, path: &str, diagnostics: &Diagnostics) -> Vec<Check> {
    let errors = diagnostics.iter().filter(|diagnostic| diagnostic.severity == Severity::Error);
    let mut checks: Vec<Check> = errors
        .map(|error| {
            let (file, line, column) = diagnostics.position(error);
            let details = error.help.clone().unwrap_or_default();
            let failure =
                FailedCheck { kind: error.code.id.to_owned(), message: error.message.clone(), details };
            let name = error.code.title.to_owned();
            Check {
                name,
                file: Some(file.to_owned()),
                place: Some((line, column)),
                failure: Some(failure),
                ..Check::default()
            }
        })
        .collect();
    if is_junit {
        let first = checks.first_mut().and_then(|check| check.failure.take());
        let failure = first.map(|first| FailedCheck { details: diagnostics.to_string(), ..first });
        checks =
            vec![Check { name: path.to_owned(), file: Some(path.to_owned()), failure, ..Check::default() }];
    }
    checks
}
