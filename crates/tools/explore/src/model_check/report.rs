//! The result of a model check as text and as JSON.

use rcsim_election::{Counterexample, FAILED_MASTER, Property, SearchEnd, Setup, node_name};
use rcsim_observe::Verdict;
use rcsim_protocol::NodeIx;
use rcsim_protocol::phrases::{agreeing, counted};
use rcsim_report::human::joined;
use rcsim_report::{Paint, Style};
use serde_json::{Value, json};

use super::step_text::sentences;
use super::{ModelChecked, Replay, ReplayOutcome, name_of};

/// The assumptions beside the bounds. `docs/reference/sweeps/exhaustive.md` explains them.
const ASSUMPTIONS: [&str; 6] = [
    "The nodes run rcsim's cluster protocol, not a server binary. The checked cluster has no keys, clients or operator commands.",
    "The failed master never returns. Each node may flag the failed master as FAIL at any time; no other node is suspected.",
    "Any timer may run out at any time, and both candidates have the same, fresh data.",
    "Messages may be delayed or lost, but are not duplicated or reordered between two nodes. Messages carry no gossip.",
    "A node handles one message or one cron run in each turn of its event loop.",
    "After a crash, nodes.conf has either its last written or its last synced content, never a partial write.",
];

impl ModelChecked {
    /// The report as text. `command` returns the command that runs the replay with the given name, if it is in a file.
    pub fn human(&self, command: &dyn Fn(&str) -> Option<String>, paint: &dyn Paint) -> String {
        let mut sections = vec![self.head(), self.properties(paint)];
        for (found, replay) in self.result.counterexamples.iter().zip(&self.replays) {
            let mut lines = self.counterexample(found, replay, paint);
            lines.extend(command(&name_of(found)).map(|command| format!("  {command}")));
            sections.push(lines);
        }
        let assumptions = ASSUMPTIONS.iter().map(|assumption| format!("  {assumption}"));
        sections
            .push(std::iter::once(paint.paint(Style::Heading, "assumptions")).chain(assumptions).collect());
        sections.push(vec![self.verdict_line(paint)]);
        joined(sections)
    }

    /// The result as one JSON object.
    pub fn to_json(&self) -> Value {
        let Setup { behaviour, voters, elections, crashes, heartbeats, queued_output } = self.check.setup;
        let property = |(property, id, meaning): (Property, &str, &str)| {
            let result = match (self.broken(property).next(), self.result.end) {
                (Some(_), _) => "violated",
                (None, SearchEnd::Complete) => "holds",
                (None, _) => "unknown",
            };
            json!({ "id": id, "meaning": meaning, "result": result })
        };
        let finding = |(found, replay): (&Counterexample, &Replay)| {
            let scenario: Value = serde_json::from_str(&replay.scenario.to_json()).expect("it is JSON");
            json!({
                "id": found.violation.property.id(),
                "weakness": found.violation.weakness,
                "text": found.violation.text,
                "steps": sentences(found),
                "replay_shows_it": matches!(replay.outcome, ReplayOutcome::Shown(_)),
                "replay": replay_text(found, replay),
                "scenario": scenario,
            })
        };
        json!({
            "verdict": self.verdict().name(),
            "complete": self.result.end == SearchEnd::Complete,
            "version": behaviour.version.to_string(),
            "without": behaviour.without.iter().map(|rule| rule.name()).collect::<Vec<_>>(),
            "bounds": {
                "voters": voters,
                "elections": elections,
                "crashes": crashes,
                "heartbeats": heartbeats,
                "queued_output": queued_output,
            },
            "assumptions": ASSUMPTIONS,
            "states": self.result.states,
            "transitions": self.result.transitions,
            "depth": self.result.depth,
            "properties": Property::ALL.map(property),
            "findings": self.result.counterexamples.iter().zip(&self.replays).map(finding).collect::<Vec<_>>(),
        })
    }

    fn broken(&self, property: Property) -> impl Iterator<Item = &Counterexample> + Clone {
        self.result.counterexamples.iter().filter(move |found| found.violation.property == property)
    }

    fn head(&self) -> Vec<String> {
        let setup = &self.check.setup;
        let without: Vec<&str> = setup.behaviour.without.iter().map(|rule| rule.name()).collect();
        let without =
            if without.is_empty() { String::new() } else { format!(", without {}", without.join(", ")) };
        let [one, other] = setup.candidates().map(node_name);
        let failed = node_name(FAILED_MASTER);
        let last_voter = node_name(NodeIx(setup.voters.into()));
        let majority = setup.majority();
        let bounds = [
            counted(setup.elections.into(), "election"),
            format!("{} {}", setup.crashes, agreeing(setup.crashes.into(), "crash", "crashes")),
            counted(setup.heartbeats.into(), "extra heartbeat"),
        ];
        let queued = if setup.queued_output { "output may be queued on a link" } else { "no queued output" };
        let end = match self.result.end {
            SearchEnd::Complete => "the search is complete",
            SearchEnd::Violation => "the search stopped at the first violation that is not a known weakness",
            SearchEnd::Stopped if self.is_interrupted => "the search was interrupted",
            SearchEnd::Stopped => "the search stopped at its limit",
        };
        vec![
            format!("version  {}{without}", setup.behaviour.version),
            format!(
                "cluster  {failed} has failed; its replicas {one} and {other} need {majority} votes from n2 to {last_voter}"
            ),
            format!("bounds   at most {}; {queued}", bounds.join(", ")),
            format!("states   {}; {end}", self.states()),
        ]
    }

    fn properties(&self, paint: &dyn Paint) -> Vec<String> {
        let row = |(property, id, meaning): (Property, &str, &str)| {
            let weakness = self.broken(property).map(|found| found.violation.weakness).min();
            let counts = self.broken(property).any(|found| self.counts(found));
            let (style, mark) = if counts { (Style::Bad, "✗") } else { (Style::Doubt, "–") };
            let (style, mark, text) = match weakness {
                None if self.result.end == SearchEnd::Complete => {
                    (Style::Good, "✓", format!("holds for all {} states", self.states()))
                }
                None => (style, mark, "not decided".to_owned()),
                Some(None) => (style, mark, "violated".to_owned()),
                Some(Some(weakness)) => (style, mark, format!("violated by the known weakness W-{weakness}")),
            };
            format!("  {} {meaning} ({id}): {text}", paint.paint(style, mark))
        };
        std::iter::once(paint.paint(Style::Heading, "safety properties"))
            .chain(Property::ALL.map(row))
            .collect()
    }

    fn counterexample(&self, found: &Counterexample, replay: &Replay, paint: &dyn Paint) -> Vec<String> {
        let violation = &found.violation;
        let known =
            violation.weakness.map_or(String::new(), |weakness| format!(", known weakness W-{weakness}"));
        let title = format!(
            "counterexample: {} ({}{known})",
            violation.text.trim_end_matches('.'),
            violation.property.id()
        );
        let mut lines =
            vec![paint.paint(if self.counts(found) { Style::Bad } else { Style::Heading }, &title)];
        lines.extend(sentences(found).iter().zip(1..).map(|(text, number)| format!("  {number:>2}. {text}")));
        lines.push(format!("  {}", replay_text(found, replay)));
        lines
    }

    fn verdict_line(&self, paint: &dyn Paint) -> String {
        let verdict = self.verdict();
        let (style, meaning) = match verdict {
            Verdict::Passed if self.result.counterexamples.is_empty() => (
                Style::Good,
                format!("every property holds for all {} states within these bounds", self.states()),
            ),
            Verdict::Passed => {
                (Style::Good, "within these bounds, only known weaknesses violate a property".to_owned())
            }
            Verdict::Vacuous => (Style::Doubt, "no candidate can win within these bounds".to_owned()),
            Verdict::Unknown if self.is_interrupted => (Style::Doubt, "the search did not finish".to_owned()),
            Verdict::Unknown => (
                Style::Doubt,
                "the search did not finish; raise --max-states or --budget, or lower a bound".to_owned(),
            ),
            _ => (Style::Bad, "a safety property is violated".to_owned()),
        };
        let code = if self.is_interrupted { 130 } else { verdict.exit_code() };
        format!(
            "{} (exit code {code}): {meaning}",
            paint.paint(style, &format!("verdict: {}", rcsim_report::verdict_word(verdict)))
        )
    }

    /// The number of states, with commas between the thousands.
    fn states(&self) -> String {
        let digits = self.result.states.to_string();
        let groups = digits.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy);
        groups.collect::<Vec<_>>().join(",")
    }
}

fn replay_text(found: &Counterexample, replay: &Replay) -> String {
    let jumps = if replay.has_clock_jumps { ", with clock jumps in place of long waits," } else { "" };
    match &replay.outcome {
        ReplayOutcome::Shown(text) => {
            format!("A full simulation of these steps{jumps} confirms the violation: {text}")
        }
        ReplayOutcome::NotReported if !found.violation.property.is_invariant() => {
            format!(
                "A full simulation{jumps} takes these steps; `rcsim run` may report them under another ID, or not at all."
            )
        }
        ReplayOutcome::NotReported => {
            format!(
                "Not confirmed: a full simulation{jumps} takes these steps, but does not report this finding."
            )
        }
        ReplayOutcome::Diverged(index) => format!(
            "Not confirmed: no full simulation got past step {}. Real timers may not allow this order.",
            index + 1
        ),
    }
}
