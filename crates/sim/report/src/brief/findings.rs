//! The rows that come first below the verdict: the findings that its line does not spell out.

use rcsim_observe::{BinaryReport, Finding, FindingKind, Summary};

use crate::answer::AnswerRow;
use crate::binaries::crash_lines;
use crate::human::left_out;
use crate::paint::Style;
use crate::similar_findings::similar_findings;
use crate::time::{second_digits, stamp};
use crate::verdict::shortfalls;

const FINDINGS_SHOWN: usize = 2;

/// The violated invariants that no known weakness explains, each with its own words.
pub(super) fn invariants(run: &Summary, binaries: &BinaryReport) -> Option<AnswerRow> {
    let mut groups = similar_findings(run);
    groups.retain(|group| group.first.kind != FindingKind::Expectation && group.first.known_as.is_none());
    let mut lines = Vec::new();
    for group in groups.iter().take(FINDINGS_SHOWN) {
        let finding = group.first;
        let times =
            if group.others.is_empty() { String::new() } else { format!(", {} times", group.count()) };
        let at = stamp(finding.at_ns, second_digits(run));
        lines.push(format!("{} at {at}{times}: {}", finding.id, finding.text));
        lines.extend(crash_lines(binaries, finding, false));
    }
    lines.extend(left_out(groups.len().saturating_sub(FINDINGS_SHOWN)));
    (!lines.is_empty()).then_some(AnswerRow { label: "findings", lines, style: Style::Bad })
}

/// The missed expectations after the one in the verdict line.
pub(super) fn further_misses(run: &Summary) -> Option<AnswerRow> {
    let all = shortfalls(run);
    let others = all.get(1..)?;
    let mut lines =
        Vec::from_iter(others.iter().take(FINDINGS_SHOWN).map(|(_, shortfall)| shortfall.clause()));
    lines.extend(left_out(others.len().saturating_sub(FINDINGS_SHOWN)));
    (!lines.is_empty()).then_some(AnswerRow { label: "not met", lines, style: Style::Bad })
}

/// The event by which the first known weakness was recognised.
pub(super) fn weakness(run: &Summary) -> Option<AnswerRow> {
    let line =
        |finding: &Finding| Some(format!("of {}: {}", finding.id, crate::attributions::cause(run, finding)?));
    Some(AnswerRow::new("how", Style::Heading, run.findings.iter().find_map(line)?))
}
