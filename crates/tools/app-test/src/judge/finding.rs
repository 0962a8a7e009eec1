//! Words the outcome of a run: the failure that it quotes, its requests and its evidence.

use rcsim_observe::program_failure::{ProgramFailure, TestRunner};
use rcsim_report::requests::{RunRequests, around_fault};
use rcsim_report::secrets::outgoing;

use super::attempts::Setback;
use super::endings::patience;
use super::errors::{defeats, occasion};
use super::facts::{Evidence, Facts};
use super::names::{self, Names};
use super::record::Record;
use super::rules::{Rule, Subject};
use crate::fault::Fault;
use crate::{Ending, Failure};

const REQUEST_LINES: usize = 6;
const NOTHING_TO_COPE_WITH: &str =
    "no request failed, nothing was lost or expired, and a delay alone does not fail the program";

pub(super) fn failure<'a>(rule: &Rule, record: &Record<'a>, facts: &mut Facts<'_, 'a>) -> Failure {
    let mut evidence = Vec::from_iter(rule.facts.iter().filter_map(|fact| facts.evidence(*fact).cloned()));
    if rule.subject == Subject::Error {
        evidence.extend(patience(record).map(Evidence::saying));
    }
    let shown = |text: &str| names::shown(text, &record.secrets);
    let quoted = record.output.quoted();
    let harm = (rule.subject == Subject::Harm).then(|| shown(&evidence[0].harm));
    let occasion = match rule.subject {
        Subject::FailureOn(words) => words.to_owned(),
        Subject::Error => {
            occasion(defeats(record).first().map_or(&Setback::Unanswered, |it| &it.setback), record)
        }
        Subject::Timeout => "by a timeout".to_owned(),
        Subject::Harm | Subject::Failure => String::new(),
    };
    let names = Names::of(rule, &rule.outcome.title(&occasion), &evidence, record);
    let is_about_checks = matches!(rule.subject, Subject::Failure | Subject::FailureOn(_));
    Failure {
        group: names.group,
        cause: names::cause(rule, &evidence, record),
        id: names.id,
        subject: names.subject,
        checks: if is_about_checks { names::failed_checks(record.run) } else { Vec::new() },
        former_ids: names.former_ids,
        outcome: rule.outcome,
        rule: Some(rule.name.to_owned()),
        occasion,
        has_quote: quoted.is_some(),
        has_passed: record.run.ending == Ending::Passed,
        test: quoted.and_then(|it| it.test.as_deref()).map(shown),
        full_test: quoted.and_then(|it| names::full_test_name(it, &record.secrets)),
        line: quoted.map(|it| shown(&quote(it))).or(harm.clone()).unwrap_or_default(),
        harm,
        place: quoted
            .and_then(|it| it.place.as_deref())
            .map(|place| record.secrets.masked(names::in_project(place))),
        requests: request_lines(record, &evidence),
        evidence: Some(record.secrets.masked(&sentence(&evidence))),
        scenario: outgoing::definition(&record.run.scenario.to_json()).into_owned(),
        needs_whole_run: false,
        keeps_writes: false,
        is_unchecked: false,
        repeats: None,
    }
}

/// The first line of a check may lack the values, which then follow it.
fn quote(failure: &ProgramFailure) -> String {
    // pytest does not know which side was expected, and puts both below an assertion's own message.
    if failure.address.runner == TestRunner::Pytest
        && failure.span.is_empty()
        && let Some(comparison) = failure.details.iter().find(|line| line.starts_with("assert "))
        && !failure.line.contains(": assert ")
    {
        return format!("{}: {comparison}", failure.line);
    }
    let is_value =
        |line: &&str| (line.starts_with("Expected") || line.starts_with("Received")) && line.contains(": ");
    let values = Vec::from_iter(failure.details.iter().map(String::as_str).take_while(is_value));
    if !matches!(failure.address.runner, TestRunner::Jest | TestRunner::Mocha) || values.is_empty() {
        return failure.quote();
    }
    let matcher = failure.line.split(" // ").next().unwrap_or_default().trim_end_matches(':');
    format!("{matcher}: {}", values.join(", "))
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
