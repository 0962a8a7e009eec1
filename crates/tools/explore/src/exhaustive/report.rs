//! The result of an exhaustive search as text and as JSON.

use rcsim_observe::Verdict;
use rcsim_protocol::phrases::counted;
use rcsim_report::human::joined;
use rcsim_report::{Paint, Style};
use serde_json::{Value, json};

use super::{Searched, ShortestRun};
use crate::outcome::{RunConclusion, Weight};
use crate::signature::Signature;
use crate::sweep::SweepStop;

/// The invariants that an election must keep in every order of its messages.
const ELECTION_INVARIANTS: [&str; 6] = ["S1", "S2", "S3", "S4", "S5", "S6"];

impl Searched {
    /// The report as text. `command` returns the command that repeats the shortest run with a
    /// finding, if its scenario is in a file.
    pub fn human(
        &self,
        scenario: &str,
        command: &dyn Fn(&Signature) -> Option<String>,
        paint: &dyn Paint,
    ) -> String {
        let mut sections = vec![self.head(scenario), self.invariants(paint)];
        for (title, weight) in [
            ("findings", Weight::Counts),
            ("known weaknesses of real servers (`rcsim lookup CODE` explains each)", Weight::KnownWeakness),
            ("findings that the scenario expects", Weight::Expected),
        ] {
            let findings = self.findings.iter().filter(|shortest| shortest.found.weight == weight);
            let mut lines: Vec<String> =
                findings.flat_map(|shortest| finding(shortest, command, paint)).collect();
            if !lines.is_empty() {
                lines.insert(0, paint.paint(Style::Heading, title));
            }
            sections.push(lines);
        }
        sections.push(vec![self.verdict(paint)]);
        joined(sections)
    }

    fn head(&self, scenario: &str) -> Vec<String> {
        let how_far = match self.stop {
            SweepStop::Complete => match self.depth {
                Some(depth) => {
                    format!("the search is complete up to --depth {depth} (delays or power losses per run)")
                }
                None => "the search is complete: it tried every order of the election's messages".to_owned(),
            },
            SweepStop::Interrupted => {
                format!(
                    "the search was interrupted, with at least {} still to do",
                    counted(self.left as usize, "run")
                )
            }
            _ => format!(
                "the search stopped at its limit (--runs or --budget), with at least {} still to do",
                counted(self.left as usize, "run")
            ),
        };
        vec![
            format!("scenario   {scenario}"),
            format!("runs       {}; {how_far}", self.runs),
            format!(
                "elections  the runs produced {} of election events",
                counted(self.elections as usize, "distinct sequence")
            ),
        ]
    }

    fn invariants(&self, paint: &dyn Paint) -> Vec<String> {
        let row = |id: &&str| {
            let invariant = rcsim_runner::invariants().iter().find(|invariant| invariant.id == *id)?;
            let broken = self.findings.iter().filter(|shortest| shortest.found.signature.id == **id);
            let is_known = |shortest: &ShortestRun| shortest.found.weight != Weight::Counts;
            let (style, mark, text) = match broken.clone().count() {
                0 if self.stop == SweepStop::Complete => (Style::Good, "✓", "holds in every run"),
                0 => (Style::Doubt, "–", "holds in the runs so far"),
                _ if broken.clone().all(is_known) => {
                    (Style::Doubt, "–", "violated because of a known weakness")
                }
                _ => (Style::Bad, "✗", "violated"),
            };
            Some(format!("  {} {id}  {}: {text}", paint.paint(style, mark), invariant.name))
        };
        let rows = ELECTION_INVARIANTS.iter().filter_map(row);
        std::iter::once(paint.paint(Style::Heading, "election invariants")).chain(rows).collect()
    }

    /// The last line of the report.
    pub fn verdict(&self, paint: &dyn Paint) -> String {
        let (style, meaning) = match self.gravest {
            RunConclusion::Judged(Verdict::Passed) if self.depth.is_some() => {
                (Style::Good, "the run passed with every message order up to this --depth")
            }
            RunConclusion::Judged(Verdict::Passed) => {
                (Style::Good, "the run passed with every message order")
            }
            RunConclusion::Judged(Verdict::Unknown) => {
                (Style::Doubt, "every run passed, but the search did not try all message orders")
            }
            RunConclusion::Bug => {
                (Style::Bad, "rcsim panicked in a run, which is a bug in rcsim; please report it")
            }
            RunConclusion::Judged(_) => (Style::Bad, "this is the worst verdict of all runs"),
        };
        let code = if self.stop == SweepStop::Interrupted { 130 } else { self.gravest.exit_code() };
        let word = paint.paint(style, &format!("verdict: {}", self.gravest.name()));
        let unjudged = self.unjudged.as_ref().map(|ids| format!("; not judged in some or all runs: {ids}"));
        format!("{word} (exit code {code}): {meaning}{}", unjudged.unwrap_or_default())
    }

    /// The result as one JSON object.
    pub fn to_json(&self, scenario: &str) -> Value {
        let finding = |shortest: &ShortestRun| {
            let scenario: Value = serde_json::from_str(&shortest.scenario.to_json()).expect("it is JSON");
            json!({
                "signature": shortest.found.signature.to_string(),
                "weight": shortest.found.weight.name(),
                "text": shortest.found.example,
                "runs": shortest.runs,
                "changes": shortest.changes,
                "scenario": scenario,
                "weakness": shortest.found.signature.weakness(),
            })
        };
        json!({
            "scenario": scenario,
            "verdict": self.gravest.name(),
            "complete": self.stop == SweepStop::Complete,
            "runs": self.runs,
            "depth": self.depth,
            "left": self.left,
            "elections": self.elections,
            "findings": self.findings.iter().map(finding).collect::<Vec<_>>(),
            "unjudged": self.unjudged,
        })
    }
}

fn finding(
    shortest: &ShortestRun,
    command: &dyn Fn(&Signature) -> Option<String>,
    paint: &dyn Paint,
) -> Vec<String> {
    let found = &shortest.found;
    let (mark, style) =
        if found.weight == Weight::Counts { ("✗", Style::Bad) } else { ("–", Style::Doubt) };
    let mut lines = vec![
        format!("  {}", paint.paint(style, &format!("{mark} {}", found.signature))),
        format!("      {}", paint.paint(Style::Dim, &found.example)),
        format!("      found in {} of the runs; the simplest of them has these disturbances:", shortest.runs),
    ];
    if shortest.changes.is_empty() {
        lines.push("        none: the unchanged scenario shows the finding".to_owned());
    }
    lines.extend(shortest.changes.iter().map(|change| format!("        {change}")));
    lines.extend(command(&found.signature).map(|command| format!("      {command}")));
    lines
}
