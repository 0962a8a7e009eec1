//! The start of the report of a failed application: its own words, its requests around the fault, and the cluster's part.

use rcsim_observe::program_failure::ProgramFailure;
use rcsim_observe::summary::ProgramRun;
use rcsim_observe::{Finding, Summary, Verdict};
use rcsim_protocol::phrases::{counted, counted_with_commas};

use crate::answer::{self, AnswerRow, TimeDown};
use crate::applications::behind_finding;
use crate::escape::in_line;
use crate::fitted::{wrap, wrap_all};
use crate::paint::{Paint, Style};
use crate::programs::cut;
use crate::requests::excerpt;
use crate::secrets::Secrets;
use crate::time::{rounded, second_digits, stamp};

/// The id of the finding that stands for the failure of a Rust test.
pub const ASSERTION_ID: &str = "assertion";

const FAILURES_SHOWN: usize = 3;
const DETAILS_SHOWN: usize = 5;
const REQUEST_LINES: usize = 14;
const FAILOVERS_SHOWN: usize = 2;

/// Whether the run has failed only because of an application. Its report is then short, unless details are asked for.
pub fn is_only_failure(run: &Summary) -> bool {
    run.verdict == Verdict::Violated
        && !run.findings.is_empty()
        && findings(run).count() == run.findings.len()
}

/// The first failure of an application in one line.
pub fn headline(run: &Summary) -> Option<String> {
    let finding = findings(run).next()?;
    Some(in_own_words(run, finding).unwrap_or_else(|| cut(&Secrets::of(run).masked(&finding.text))))
}

/// The line with which a program has explained its error status, if the finding is about one.
pub fn in_own_words(run: &Summary, finding: &Finding) -> Option<String> {
    let program = run.programs.iter().find(|it| is_exit_of(finding, it))?;
    let line = format!("{} failed: {}", program.terminal, failures_of(run, program).first()?.line);
    Some(cut(&Secrets::of(run).masked(&line)))
}

/// When the last application has failed, or else the end of the run, in ns.
pub(crate) fn time_ns(run: &Summary) -> u64 {
    findings(run).map(|it| it.at_ns).max().unwrap_or(run.sim_ns)
}

/// The failures in the output of a program whose error status is a finding.
pub(crate) fn failures_of(run: &Summary, program: &ProgramRun) -> Vec<ProgramFailure> {
    let has_failed = findings(run).any(|finding| is_exit_of(finding, program));
    if has_failed { ProgramFailure::all_in(&program.shown()) } else { Vec::new() }
}

/// The failures and the requests; nothing if no application has failed.
pub(crate) fn sections(run: &Summary, width: usize, paint: &dyn Paint) -> Vec<Vec<String>> {
    if findings(run).next().is_none() {
        return Vec::new();
    }
    let own_words = findings(run).flat_map(|finding| own_words(run, finding, paint));
    let digits = second_digits(run);
    let mut lines = Vec::new();
    let margin = stamp(time_ns(run), digits).len();
    for (at_ns, text) in excerpt(run, REQUEST_LINES, true) {
        let line = format!(" {:margin$}  {text}", at_ns.map(|it| stamp(it, digits)).unwrap_or_default());
        lines.extend(wrap(&line, width, &" ".repeat(margin + 9)));
    }
    if !lines.is_empty() {
        let title = paint.paint(Style::Heading, "before that");
        lines.insert(0, format!("{title} (node, command -> reply; ! fault; > printed; without handshakes)"));
    }
    vec![wrap_all(own_words, width), lines]
}

/// The rows below the verdict of a short report.
pub(crate) fn rows(run: &Summary) -> Vec<AnswerRow> {
    let mut parts = Vec::from_iter(run.failovers.iter().filter_map(|it| {
        let at_us = it.down_at_ms.zip(it.promoted_ms).map(|(down, after)| down.0 + after.0);
        let at = at_us.map(|us| format!(" at {}", stamp(us * 1000, second_digits(run)))).unwrap_or_default();
        Some(format!("{} replaced {}{at}", it.winner.as_ref()?, it.master))
    }));
    match parts.len() {
        0 => parts.push("no failover".to_owned()),
        1..=FAILOVERS_SHOWN => {}
        count => parts = vec![counted(count, "failover")],
    }
    parts.extend(match TimeDown::of(run) {
        TimeDown::Measured(0) => Some("never down".to_owned()),
        TimeDown::Measured(ns) => Some(format!("slots were down for {}", rounded(ns))),
        TimeDown::NeverServed | TimeDown::Unknown(_) => None,
    });
    parts.extend(crate::ending::remarks(run).clause);
    parts.extend(answer::lost_data_clause(run.impact.lost_data()));
    let lost = match (run.losses.first(), run.why_losses_are_unknown()) {
        (Some(first), _) => {
            let count = counted_with_commas(run.losses.len() as u64, "acknowledged write");
            let which = if run.losses.iter().all(|it| it.cause == first.cause) { "" } else { "; the first" };
            format!("it lost {count}{which}: {} ({})", first.cause.sentence(), first.cause.word())
        }
        (None, Some(why)) => format!("lost writes were not judged, because {why}"),
        (None, None) => "it lost no acknowledged write".to_owned(),
    };
    let cluster = AnswerRow::new("cluster", Style::Heading, parts.join("; ")).with([lost]);
    [cluster].into_iter().chain(crate::applications::rows(run)).collect()
}

fn findings(run: &Summary) -> impl Iterator<Item = &Finding> {
    let has_requests = run.applications.iter().any(|it| !it.requests.all().is_empty());
    run.findings
        .iter()
        .filter(move |it| it.id == ASSERTION_ID && has_requests || behind_finding(run, it).is_some())
}

fn is_exit_of(finding: &Finding, program: &ProgramRun) -> bool {
    finding.facts.entry.as_ref() == Some(&program.id)
        && program.ended.is_some_and(|end| end.status != 0 && end.at_ns == finding.at_ns)
}

/// A Rust test prints its own words in front of the report.
fn own_words(run: &Summary, finding: &Finding, paint: &dyn Paint) -> Vec<String> {
    let Some(application) = behind_finding(run, finding) else { return Vec::new() };
    let secrets = Secrets::of(run);
    let at = stamp(finding.at_ns, second_digits(run));
    let quote = |text: &str| in_line(&cut(&secrets.masked(text).replace('\t', " "))).into_owned();
    let Some(program) = run.programs.iter().find(|it| is_exit_of(finding, it)) else {
        let what = format!("{} at {at}", crate::verdict::finding_in_words(run, finding));
        return vec![paint.paint(Style::Bad, &what), format!("  {}", secrets.masked(&finding.text))];
    };
    let failures = failures_of(run, program);
    let mut lines = Vec::new();
    for (index, failure) in failures.iter().take(FAILURES_SHOWN).enumerate() {
        lines.push(paint.paint(Style::Bad, &quote(&failure.line)));
        let details = failure.details.iter().take(if index == 0 { DETAILS_SHOWN } else { 0 });
        lines.extend(details.map(|line| format!("    {}", quote(line))));
        let test = failure.test.iter().map(|it| format!(" in {it}"));
        let place = String::from_iter(test.chain(failure.place.iter().map(|it| format!(" at {it}"))));
        lines.extend((!place.is_empty()).then(|| format!(" {}", quote(&place))));
    }
    lines.extend(crate::human::left_out(failures.len().saturating_sub(FAILURES_SHOWN)));
    let status = program.ended.map(|end| crate::verdict::status_in_words(end.status)).unwrap_or_default();
    lines.push(format!("{} failed at {at} with {status}", application.name));
    lines
}
