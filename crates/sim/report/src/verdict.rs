//! The verdict in words. JUnit, GitHub annotations, JSON, `rcsim serve`, the lab and the library all take their sentence
//! from here. A report has only its reason, and then the [answer](crate::answer).
//!
//! A run can pass and still leave invariants unjudged, lose writes, hit a known weakness or end with expected damage.
//! The sentence names each.

mod doubts;
mod expectations;
pub(crate) mod harms;
mod idle_faults;
mod membership;
mod violations;
mod warnings;

use std::collections::BTreeMap;

use rcsim_observe::{BinaryReport, Doubt, Event, Finding, FindingKind, LossCause, Summary, Verdict};
use rcsim_protocol::phrases::{enumerated, with_commas};

use crate::applications::{WHY_RUNS_DIFFER, untested};
use crate::ending::remarks;
use crate::paint::Style;
use crate::sentence::zone_risk;
use crate::unjudged::{UnjudgedGroup, id_ranges};
pub use expectations::shortfalls;
pub use harms::{accept_line, names_to_accept};
pub use membership::Membership;
pub use violations::finding_in_words;
pub(crate) use violations::known_weaknesses;
pub(crate) use warnings::status_in_words;
pub use warnings::{Warning, WarningKind};

/// With more reasons why invariants were not judged, the sentence has only the ids, and the details have the reasons.
pub const UNJUDGED_REASONS_IN_LINE: usize = 2;

/// What the verdict line adds to a pass: its harms, and that invariants were left unjudged. It is empty for a clean pass.
pub fn despite(mut harms: Vec<String>, has_unjudged: bool) -> String {
    harms.extend(has_unjudged.then(|| "not all was judged".to_owned()));
    if harms.is_empty() { String::new() } else { format!(", but {}", enumerated(&harms, "and")) }
}

/// The verdict's word for readers. JSON and stored files have the released [`Verdict::name`].
pub const fn verdict_word(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Vacuous => "inconclusive",
        other => other.name(),
    }
}

/// What the verdict line of a pass ends with, given the clauses of its warnings.
pub fn warning_suffix(clauses: &[String]) -> String {
    if clauses.is_empty() { String::new() } else { format!("; warning: {}", clauses.join("; ")) }
}

/// The verdict of a run in words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerdictText {
    /// The verdict.
    pub verdict: Verdict,
    /// The reason for the verdict: `no invariant was violated`.
    pub reason: String,
    /// What the verdict does not show, one clause each: unjudged invariants, and damage such as
    /// `12 acknowledged writes were lost`.
    pub concerns: Vec<String>,
    /// The reasons for unjudged invariants that the concerns leave out.
    why_unjudged: Vec<String>,
    /// The lines about faults without effect.
    pub(crate) idle_faults: Vec<String>,
    /// The lines about damage at the end.
    ending: Vec<String>,
    /// What the user can do next.
    steps: Vec<String>,
    /// The steps that only lead to `rcsim explain`.
    explain_steps: Vec<String>,
    /// Whether a step or a remedy is a longer run.
    advises_waiting: bool,
}

impl VerdictText {
    /// The words for a finished run.
    pub fn of(run: &Summary) -> VerdictText {
        let ending = remarks(run);
        let membership = Membership::of(run);
        let idle = idle_faults::of(run);
        let mut concerns: Vec<String> = crate::answer::lost_data_clause(run.impact.lost_data())
            .into_iter()
            .chain(lost_writes(run))
            .collect();
        concerns.extend(known_weaknesses(run));
        concerns.extend(ending.clause);
        concerns.extend(membership.clauses(&run.names));
        concerns.extend(zones_at_risk(run));
        concerns.extend(harms::accepted(run));
        let (mut unjudged, why_unjudged) = unjudged(run);
        let mut steps = Vec::from_iter(idle_faults::next_step(&idle, run.verdict));
        let mut explain_steps = Vec::new();
        if ending.advises_explaining {
            explain_steps.extend(ending.next_steps);
        } else {
            steps.extend(ending.next_steps);
        }
        if !run.losses.is_empty() {
            explain_steps
                .push("run `rcsim explain` with `--lost-writes` to see how the writes were lost".to_owned());
        }
        match run.verdict {
            Verdict::Nondeterministic if run.applications.iter().any(|it| it.files_read.is_some()) => {
                steps.push(WHY_RUNS_DIFFER.to_owned());
            }
            Verdict::Vacuous if untested(run).is_some() && idle.is_empty() => steps.push(
                "start the fault while the application sends requests, and aim it at a master of its keys"
                    .to_owned(),
            ),
            _ => {}
        }
        if run.verdict == Verdict::Vacuous {
            steps.splice(0..0, doubts::steps(run));
        }
        let mut reasons = reasons(run, &idle);
        concerns.retain(|concern| !reasons.contains(concern));
        if harms::names_every_lost_write(run) && run.verdict == Verdict::Vacuous {
            concerns.retain(|concern| Some(concern) != lost_writes(run).as_ref());
        }
        if reasons.is_empty() && (unjudged.is_empty() || lacks_cluster(run)) {
            // A run without a cluster is vacuous for the reason that its ending names.
            reasons.extend(concerns.pop());
        }
        if reasons.is_empty() {
            reasons.append(&mut unjudged);
        }
        // The ending has its own clause for a cluster that never served.
        let warnings = Warning::all_of(run).into_iter().filter(|it| it.kind != WarningKind::NoSlotServed);
        concerns.splice(0..0, warnings.map(|it| it.text).chain(unjudged));
        VerdictText {
            verdict: run.verdict,
            reason: reasons.join("; "),
            concerns,
            why_unjudged,
            idle_faults: idle_faults::lines(&idle, run.verdict),
            ending: ending.lines,
            steps,
            explain_steps,
            advises_waiting: ending.advises_waiting || idle_faults::advise_waiting(&idle),
        }
    }

    /// Adds the next step after a crash of a server binary.
    #[must_use]
    pub fn with_binaries(mut self, binaries: &BinaryReport) -> VerdictText {
        if !binaries.crashes.is_empty() {
            self.steps
                .push("`--logs FOLDER` keeps each server's log, with its whole crash report".to_owned());
        }
        self
    }

    /// The lines below the verdict: details and next steps.
    pub fn details(&self) -> Vec<String> {
        [&self.why_unjudged[..], &self.idle_faults, &self.ending, &self.step_lines()].concat()
    }

    /// The last lines of a report's answer.
    pub(crate) fn next_steps(&self, run: &Summary) -> Vec<String> {
        let mut lines = self.step_lines();
        if !self.advises_waiting {
            lines.extend(crate::unjudged::next_step(run));
        }
        lines
    }

    /// Drops the steps that only lead to the cause, for a report that has the cause itself.
    #[must_use]
    pub(crate) fn without_explain_steps(mut self) -> VerdictText {
        self.explain_steps.clear();
        self
    }

    fn step_lines(&self) -> Vec<String> {
        self.steps.iter().chain(&self.explain_steps).map(|step| format!("next: {step}")).collect()
    }

    /// The reason and the concerns as one sentence, for JSON, whose name for an inconclusive run needs explaining.
    pub fn sentence(&self) -> String {
        let meaning = if self.verdict == Verdict::Vacuous { "the run is inconclusive: " } else { "" };
        format!("{meaning}{}", self.clauses())
    }

    fn clauses(&self) -> String {
        let clauses: Vec<&str> =
            [&self.reason].into_iter().chain(&self.concerns).map(String::as_str).collect();
        clauses.join("; ")
    }

    /// The complete line: `verdict: passed (exit code 0): no invariant was violated`.
    pub fn line(&self) -> String {
        format!("{} {}", self.head(), self.tail(&self.clauses()))
    }

    /// The sentence in a report, whose rows have the other concerns.
    pub fn short_sentence(&self, run: &Summary) -> String {
        if self.verdict != Verdict::Passed {
            return self.reason.clone();
        }
        let mut costs = Vec::from_iter(crate::answer::lost_data_clause(run.impact.lost_data()));
        costs.extend(lost_writes_in_words(run.losses.len() as u64));
        costs.extend(remarks(run).headline);
        let is_unexpected =
            !costs.is_empty() && run.judgement().accepted.is_empty() && run.expectations.is_empty();
        let lack = if is_unexpected { "; the scenario has no expectations" } else { "" };
        let but = despite(costs, !run.judgement().unjudged.is_empty());
        let warnings = Vec::from_iter(Warning::all_of(run).into_iter().map(|it| it.text));
        let accepted = harms::accepted(run).map(|it| format!("; {it}")).unwrap_or_default();
        format!("{}{but}{lack}{accepted}{}", self.reason, warning_suffix(&warnings))
    }

    /// The start of the line, which is coloured.
    pub(crate) fn head(&self) -> String {
        format!("verdict: {}", verdict_word(self.verdict))
    }

    pub(crate) fn tail(&self, sentence: &str) -> String {
        format!("(exit code {}): {sentence}", self.verdict.exit_code())
    }

    pub(crate) fn style(&self) -> Style {
        match self.verdict {
            Verdict::Passed if self.concerns.is_empty() => Style::Good,
            Verdict::Passed | Verdict::Vacuous | Verdict::Unknown => Style::Doubt,
            Verdict::Violated | Verdict::Liveness | Verdict::Nondeterministic => Style::Bad,
        }
    }
}

/// The clauses about the invariants that were not judged, and the lines for the reasons that the clauses leave out.
fn unjudged(run: &Summary) -> (Vec<String>, Vec<String>) {
    let clauses: Vec<String> = UnjudgedGroup::all_of(run).iter().map(UnjudgedGroup::clause).collect();
    if clauses.len() <= UNJUDGED_REASONS_IN_LINE {
        return (clauses, Vec::new());
    }
    let all = &run.judgement().unjudged;
    let ids = id_ranges(&mut all.iter().map(|it| it.id.as_str()));
    (vec![format!("{} invariants ({ids}) were not judged", all.len())], clauses)
}

/// Whether the cluster never served, or a program that was to create it is stuck.
fn lacks_cluster(run: &Summary) -> bool {
    !run.ending.has_served
        || run.programs.iter().any(|it| it.waits_for_cluster(&run.ending) || it.obstacle().is_some())
}

/// Why a run is inconclusive, as far as that can be told without its records; `None` if it is not, or if the reason is a
/// finding or needs them.
pub fn doubts_in_words(run: &Summary) -> Option<String> {
    let mut clauses = doubts::clauses(run);
    if run.judgement().doubts.contains(&Doubt::OpenExpectation) {
        clauses.extend(expectations::clauses(run));
    }
    (run.verdict == Verdict::Vacuous && !clauses.is_empty()).then(|| clauses.join("; "))
}

/// The clauses that justify the verdict.
fn reasons(run: &Summary, idle: &[idle_faults::IdleFault]) -> Vec<String> {
    let mut violations = violations::unexplained(run);
    if run.verdict >= Verdict::Liveness {
        violations.extend(violations::after_controllers(run));
        // If nothing else has failed the run, it is the option `--known-weaknesses fail`.
        let is_only_reason = violations.is_empty() && run.findings.iter().all(|it| it.known_as.is_some());
        violations.extend(violations::weaknesses_among(run, &|it| it.facts.is_lasting || is_only_reason));
    }
    let mut reasons = Vec::new();
    match run.verdict {
        Verdict::Passed => return [why_passed(run, &violations)].into_iter().chain(untested(run)).collect(),
        Verdict::Nondeterministic => {
            reasons.push("two runs with the same scenario and seed differed".to_owned())
        }
        Verdict::Unknown if run.is_aborted && !has_undecided_expectation(run) => {
            reasons.push("the run ended early: it reached its event limit, or was interrupted".to_owned())
        }
        Verdict::Unknown => {
            reasons.push("the run or a check reached its limit, or was interrupted".to_owned())
        }
        Verdict::Liveness if violations.is_empty() && !shortfalls(run).is_empty() => {}
        Verdict::Liveness => reasons.push("the cluster did not recover in time after the faults".to_owned()),
        // A known weakness beside a missed expectation has its own row.
        Verdict::Violated if violations.is_empty() && !shortfalls(run).is_empty() => {}
        Verdict::Violated
            if run.findings.iter().any(|it| it.kind == FindingKind::Safety && it.known_as.is_none()) =>
        {
            reasons.push("an invariant was violated".to_owned());
        }
        Verdict::Violated => {}
        Verdict::Vacuous => {
            reasons.extend(
                idle_faults::clause(idle).into_iter().chain(untested(run)).chain(doubts::clauses(run)),
            );
        }
    }
    reasons.extend(violations);
    reasons.extend(expectations::clauses(run));
    reasons
}

fn why_passed(run: &Summary, allowed: &[String]) -> String {
    let has_expectations = !run.expectations.is_empty();
    match (allowed, run.findings.is_empty()) {
        ([], true) if has_expectations => {
            "no invariant was violated, and every expectation was met".to_owned()
        }
        ([], true) => "no invariant was violated".to_owned(),
        ([], false) => "the only violations come from known weaknesses that real servers have too".to_owned(),
        _ => format!("the scenario expects or allows that {}", enumerated(allowed, "and")),
    }
}

/// The zones whose loss would stop the cluster at the end of the run.
pub(crate) fn zones_at_risk(run: &Summary) -> Vec<String> {
    let mut risks = BTreeMap::new();
    for record in &run.records {
        if let Event::ZoneAtRisk { zone, .. } | Event::ZoneRiskEnded { zone } = &record.event {
            risks.insert(zone, zone_risk(&record.event, &run.names));
        }
    }
    risks.into_values().flatten().collect()
}

fn has_undecided_expectation(run: &Summary) -> bool {
    run.expectations.iter().any(|expectation| expectation.held().is_none())
}

fn lost_writes(run: &Summary) -> Option<String> {
    let unknown = if run.applications.is_empty() { None } else { run.why_losses_are_unknown() };
    let lost = lost_writes_in_words(run.losses.len() as u64).map(|lost| lost + durability_note(run));
    lost.or_else(|| Some(format!("lost writes were not judged, because {}", unknown?)))
}

/// A remark after the number of lost writes, if Redis allows the loss; otherwise empty.
pub(crate) fn durability_note(run: &Summary) -> &'static str {
    if is_loss_by_design(run) { " (Redis does not guarantee durability in this case)" } else { "" }
}

/// Whether Redis allows every loss of the run.
pub(crate) fn is_loss_by_design(run: &Summary) -> bool {
    // After a violated safety invariant the loss may be a result of that. S10 and S17 check what Redis does guarantee.
    run.losses.iter().all(|loss| is_by_design(loss.cause))
        && run.findings.iter().all(|finding| finding.kind != FindingKind::Safety)
        && ["S10", "S17"].iter().all(|id| run.judgement().why_unjudged(id).is_none())
}

/// `1,556 acknowledged writes were lost`; `None` for 0.
pub fn lost_writes_in_words(count: u64) -> Option<String> {
    match count {
        0 => None,
        1 => Some("1 acknowledged write was lost".to_owned()),
        _ => Some(format!("{} acknowledged writes were lost", with_commas(count))),
    }
}

/// Whether the loss follows from asynchronous replication or from the configured persistence.
fn is_by_design(cause: LossCause) -> bool {
    use LossCause as C;
    matches!(
        cause,
        C::ReplicationWindow
            | C::IsolatedMaster
            | C::LastWords
            | C::StaleSuccessor
            | C::ForcedFailover
            | C::EmptySuccessor
            | C::OldSnapshot
            | C::FullResync
            | C::NoCopyLeft
            | C::AofPolicy
    )
}

/// The note under a finding that a known weakness explains. The prefix `W-` tells it from the rule with the same id.
pub fn weakness_note(run: &Summary, finding: &Finding, id: &str) -> String {
    if violations::follows_controller(run, finding) {
        return "this came after a command of the controller".to_owned();
    }
    format!("this is a known weakness of real servers: `rcsim lookup W-{id}` explains it")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::example;

    #[test]
    fn redis_is_not_said_to_allow_a_loss_that_it_must_prevent() {
        let mut run = example::summary();
        assert_eq!(lost_writes(&run).as_deref(), Some("1 acknowledged write was lost"), "after S3");
        run.findings = Vec::new();
        assert_eq!(
            lost_writes(&run).as_deref(),
            Some("1 acknowledged write was lost (Redis does not guarantee durability in this case)")
        );
        for (unjudged, is_allowed) in [("S10:a", false), ("S17:a", false), ("L1:a", true)] {
            let run = Summary { losses: run.losses.clone(), ..example::with_unjudged(unjudged) };
            assert_eq!(
                lost_writes(&run).is_some_and(|text| text.contains("Redis")),
                is_allowed,
                "{unjudged}"
            );
        }
        run.losses[0].cause = LossCause::ManualFailover;
        assert_eq!(lost_writes(&run).as_deref(), Some("1 acknowledged write was lost"));
    }

    #[test]
    fn a_pass_names_what_was_not_judged() {
        let mut run = example::with_unjudged("L1:a L2:a");
        let clause = "recovery (L1, L2) was not judged, because a";
        let text = VerdictText::of(&run);
        assert_eq!(
            (text.sentence(), text.style()),
            (format!("no invariant was violated; {clause}"), Style::Doubt)
        );
        run.verdict = Verdict::Vacuous;
        run.losses = example::summary().losses;
        assert_eq!(VerdictText::of(&run).reason, clause);
    }

    #[test]
    fn many_reasons_follow_below_the_line() {
        let text = VerdictText::of(&example::with_unjudged("S1:a S2:b S3:c L1:a"));
        assert_eq!(text.concerns, ["4 invariants (S1-S3, L1) were not judged"]);
        assert_eq!(text.details().len(), 3);
        assert!(text.details()[2].ends_with("(S3) was not judged, because c"), "{:?}", text.details());
    }
}
