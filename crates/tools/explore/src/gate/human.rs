//! The report of a gate for users. It opens with what the patch changes, and ends with the answer and the command that
//! repeats the first regression or the gate.

use rcsim_observe::Verdict;
use rcsim_protocol::phrases::{counted, counted_with_commas, with_commas};
use rcsim_report::checks::{Check, FailedCheck};
use rcsim_report::difference::Divergence;
use rcsim_report::human::joined;
use rcsim_report::table::{Align, table};
use rcsim_report::{Interest, Paint, Plain, Style};

use super::Gated;
use super::conclusion::{Basis, Change, ChangeKind, SHOWN_DIFFERENCES};
use super::mark::{Mark, Side};
use super::pair::Counts;
use super::reproducer::Reproducer;
use crate::binary_record::BinaryRecord;
use crate::coverage::Runs;
use crate::damage::in_seeds;
use crate::human::{AVOIDED_BUGS, avoided_bugs};
use crate::outcome::RunConclusion;
use crate::shrink::{ScenarioSize, ShrinkStop};
use crate::sweep::SweepStop;
use crate::sweep_definition::SweepDefinition;

/// The longest text of a finding that the report shows, in characters.
const EXAMPLE: usize = 400;

const LABELS: [&str; 2] = ["patched", "base   "];

/// A finished gate, with what its report needs besides.
pub struct GateReport<'a> {
    /// The definition.
    pub definition: &'a SweepDefinition,
    /// The results.
    pub gated: &'a Gated,
    /// Returns the command that shows a change on one build.
    pub of_change: &'a dyn Fn(&Change, Side) -> String,
    /// Returns the command that runs a seed on one build.
    pub of_seed: &'a dyn Fn(u64, Side) -> String,
    /// Whether the scenarios of the changes are in files. Otherwise the report contains the shrunk ones.
    pub has_files: bool,
    /// The command that repeats or resumes the gate.
    pub again: String,
}

impl GateReport<'_> {
    /// The report as text, with a line feed after every line. With `None` as `level` it has only the changes and the
    /// verdict; with details also the frequency of every mark.
    pub fn human(&self, level: Option<Interest>, paint: &dyn Paint) -> String {
        let section = |title: &str, lines: Vec<String>| {
            let title = (!lines.is_empty()).then(|| paint.paint(Style::Heading, title));
            title.into_iter().chain(lines.iter().map(|line| indented(2, line))).collect::<Vec<_>>()
        };
        let mut sections = vec![section("what this patch changes", self.differences(self.has_files))];
        if level.is_some() {
            sections.push(self.head());
        }
        for change in &self.gated.conclusion.changes {
            let style = match change.kind {
                ChangeKind::Regression => Style::Bad,
                ChangeKind::Unconfirmed | ChangeKind::Difference => Style::Doubt,
                ChangeKind::Cure => Style::Good,
            };
            let details = self.details(change, level.is_some()).into_iter().map(|line| indented(2, &line));
            sections.push([paint.paint(style, &title(change))].into_iter().chain(details).collect());
        }
        sections.push(section("runs that ended in an error", self.errors()));
        if level.is_some() {
            let tally = &self.gated.swept.tally;
            sections.push(section("results of both builds", self.frequencies(level > Some(Interest::Story))));
            sections.push(section("invariants of the patched build", tally.judgements.lines()));
            sections.push(section("limits of these runs", tally.notes.keys().cloned().collect()));
            sections.push(section(AVOIDED_BUGS, avoided_bugs(self.definition, usize::MAX)));
        }
        let tally = &self.gated.swept.tally;
        sections.extend(tally.patch.iter().map(|it| section("the patch", it.lines(tally.runs))));
        sections.push(self.answer(paint));
        joined(sections)
    }

    /// The report for the summary of a CI job. All that a server or a user wrote is in indented code, where it stays text.
    pub fn markdown(&self) -> String {
        let section = |title: &str, lines: Vec<String>| {
            let code: String =
                lines.join("\n").split(['\n', '\r']).map(|line| format!("    {line}\n")).collect();
            format!("## {title}\n\n{code}\n")
        };
        let changes = self.gated.conclusion.changes.iter();
        let details =
            changes.flat_map(|it| [vec![String::new(), title(it)], self.details(it, false)].concat());
        section("What this patch changes", self.differences(false))
            + &section("Verdict", [self.verdict_line(&Plain)].into_iter().chain(details).collect())
    }

    /// A check for each change, each kind of difference and what was not judged, and one for the whole gate unless a change has
    /// failed it.
    pub fn checks(&self, file: Option<&str>) -> Vec<Check> {
        let conclusion = &self.gated.conclusion;
        let named = |side: Side, records: &[BinaryRecord]| {
            format!("{}: {}", side.word(), BinaryRecord::describe(records))
        };
        let servers = vec![
            named(Side::Patched, &self.definition.binaries),
            named(Side::Base, &self.definition.baseline),
        ];
        let check = |name| Check {
            name,
            file: file.map(str::to_owned),
            servers: servers.clone(),
            ..Check::default()
        };
        let of_change = |change: &Change| {
            let kind = change.kind.word().to_owned();
            let message = title(change);
            let details = self.details(change, true).join("\n");
            match change.kind {
                ChangeKind::Cure => Check {
                    title: Some(format!("cured: {}", change.mark.title())),
                    warning: Some(message),
                    ..check(format!("cured: {}", change.mark))
                },
                _ => Check {
                    title: Some(change.mark.title()),
                    failure: Some(FailedCheck { kind, message, details }),
                    ..check(change.mark.to_string())
                },
            }
        };
        let mut checks: Vec<Check> = conclusion.changes.iter().map(of_change).collect();
        if checks.iter().all(|check| check.failure.is_none()) {
            let name = counted_with_commas(conclusion.compared, "pair");
            let message = self.verdict_line(&Plain);
            let kind = conclusion.ended.name().to_owned();
            let details = self.human(None, &Plain);
            checks.push(match self.exit_code() {
                0 => Check { warning: (!self.concerns().is_empty()).then_some(message), ..check(name) },
                _ => Check { failure: Some(FailedCheck { kind, message, details }), ..check(name) },
            });
        }
        let of_difference = |name, runs: &Runs, first: &Divergence| {
            let warning = format!("{} {}\n{}", first.kind(), in_seeds(*runs), first.sides(LABELS).join("\n"));
            Check { warning: Some(warning), ..check(name) }
        };
        let mut others = Vec::from_iter(conclusion.differences.iter().take(SHOWN_DIFFERENCES));
        for (command, (runs, reply)) in &conclusion.changed_replies {
            let first = reply.to_divergence();
            others.retain(|(.., other)| other.kind() != first.kind());
            // CI systems track a test by its name, so this one must stay.
            checks.push(of_difference(format!("changed reply: {command}"), runs, &first));
        }
        checks.extend(others.into_iter().map(|(_, runs, first)| of_difference(first.kind(), runs, first)));
        let unjudged = self.gated.swept.tally.judgements.unjudged().into_iter();
        checks.extend(
            unjudged.map(|(ids, runs)| Check { skipped: Some(format!("not judged {runs}")), ..check(ids) }),
        );
        checks
    }

    pub(super) fn exit_code(&self) -> u8 {
        if self.gated.swept.stop == SweepStop::Interrupted {
            130
        } else {
            self.gated.conclusion.ended.exit_code()
        }
    }

    fn head(&self) -> Vec<String> {
        let definition = self.definition;
        let conclusion = &self.gated.conclusion;
        let seeds = definition.part().unwrap_or(definition.seeds);
        let shard = definition.shard.map(|shard| format!(" (shard {shard})")).unwrap_or_default();
        let done = with_commas(self.gated.swept.tally.runs);
        let how_far = match self.gated.swept.stop {
            SweepStop::Complete => "all done".to_owned(),
            SweepStop::Budget => format!("stopped after {done}"),
            SweepStop::Interrupted => format!("interrupted after {done}"),
            SweepStop::PartsMissing => format!("{done} done, the other parts are missing"),
        };
        let compared = with_commas(conclusion.compared);
        let identical = with_commas(conclusion.identical);
        let replies = with_commas(conclusion.compared_replies);
        let commands = with_commas(conclusion.commands);
        // Rounded up, because it is a bound.
        let tenths = conclusion.risk_ppm.div_ceil(1_000).min(1_000);
        let risk = format!("the chance of a false regression is at most {}.{} %", tenths / 10, tenths % 10);
        let rows = [
            ("scenario", definition.scenario.name.clone()),
            ("patched", BinaryRecord::describe(&definition.binaries)),
            ("base", BinaryRecord::describe(&definition.baseline)),
            ("seeds", format!("{} to {}{shard}, {how_far}", seeds.first(), seeds.last())),
            ("pairs", format!("{compared} compared, {identical} of them identical")),
            ("replies", format!("{replies} of {commands} compared")),
            ("trials", format!("{}; {risk}", with_commas(conclusion.trials))),
        ];
        table(&rows.map(|(name, value)| vec![name.to_owned(), value]), &[Align::Left; 2])
    }

    /// The lines below the title of a change.
    fn details(&self, change: &Change, has_divergence: bool) -> Vec<String> {
        let seed = change.seed;
        let cut = if change.is_cut { ", cut after the divergence" } else { "" };
        let mut lines = Vec::from_iter(if change.mark.is_grave() { None } else { first_line(change.text()) });
        lines.push(match change.basis {
            Basis::Plan(counts) => format!("the plan of seed {seed}{cut}, with further seeds: {counts}"),
            Basis::Sweep(Counts { pairs: 0, .. }) => {
                format!("in seed {seed}, which did not run on both builds")
            }
            Basis::Sweep(counts) => format!("over all seeds: {counts}; first in seed {seed}"),
        });
        lines.extend(self.reproduction(change, self.has_files));
        if has_divergence {
            let divergence = change.reproducer.iter().flat_map(|it| &it.divergence);
            lines.extend(divergence.filter(|line| !line.is_empty()).map(|line| format!("│ {line}")));
        }
        lines
    }

    fn reproduction(&self, change: &Change, has_file: bool) -> Vec<String> {
        let shrunk = change.reproducer.as_ref().filter(|it| it.runs > 0);
        let mut lines = shrunk.map(shrinking).unwrap_or_default();
        if let Some(shrunk) = shrunk
            && !has_file
        {
            lines.push(format!("save this as {}:", change.file_name()));
            lines.extend(shrunk.scenario.to_json().lines().map(|line| indented(2, line)));
        }
        let mut commands = Side::BOTH.map(|side| (self.of_change)(change, side)).to_vec();
        // A command that runs the gate serves both sides.
        commands.dedup();
        [lines, commands].concat()
    }

    fn differences(&self, has_files: bool) -> Vec<String> {
        let conclusion = &self.gated.conclusion;
        let changed = conclusion.compared - conclusion.identical;
        let runs = counted_with_commas(conclusion.compared, "run");
        let mut lines = vec![format!("{} of {runs} changed", with_commas(changed))];
        for (change, runs, first) in conclusion.differences.iter().take(SHOWN_DIFFERENCES) {
            lines.push(format!("{} {}:", change.mark, in_seeds(*runs)));
            let details = [first.sides(LABELS), self.reproduction(change, has_files)].concat();
            lines.extend(details.iter().map(|line| indented(2, line)));
        }
        if let Some(others @ [_, ..]) = conclusion.differences.get(SHOWN_DIFFERENCES..) {
            lines.push(format!("and {}; `--format json` has all", counted(others.len(), "other kind")));
        }
        lines
    }

    fn errors(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (side, (runs, error)) in &self.gated.conclusion.errors {
            let who = if *side == Side::Patched { "only the patched build" } else { "the base" };
            lines.push(format!("{who} {}:", in_seeds(*runs)));
            lines.extend(error.lines().map(|line| indented(2, line)));
            lines.push(indented(2, &(self.of_seed)(runs.first_seed, *side)));
        }
        lines
    }

    fn frequencies(&self, in_full: bool) -> Vec<String> {
        let marks = &self.gated.conclusion.marks;
        let row = |(mark, counts): (&Mark, &Counts)| {
            vec![
                counts.patched.to_string(),
                counts.base.to_string(),
                first_line(&mark.to_string()).unwrap_or_default(),
            ]
        };
        let head = ["patched", "base", ""].map(str::to_owned).to_vec();
        let rows: Vec<Vec<String>> = [head].into_iter().chain(marks.iter().map(row)).collect();
        match (marks.len(), in_full) {
            (0, _) => Vec::new(),
            (_, false) => vec!["-v compares their findings, weaknesses, losses and outages".to_owned()],
            (_, true) => table(&rows, &[Align::Right, Align::Right, Align::Left]),
        }
    }

    fn answer(&self, paint: &dyn Paint) -> Vec<String> {
        let changes = &self.gated.conclusion.changes;
        let first = changes.first().filter(|change| change.kind != ChangeKind::Cure);
        let last = first.map_or_else(|| self.again.clone(), |change| (self.of_change)(change, Side::Patched));
        let titles = changes.iter().map(|change| indented(2, &title(change)));
        [self.verdict_line(paint)]
            .into_iter()
            .chain(titles)
            .chain([last])
            .filter(|line| !line.is_empty())
            .collect()
    }

    pub(super) fn verdict_line(&self, paint: &dyn Paint) -> String {
        let ended = self.gated.conclusion.ended;
        let concerns = self.concerns();
        let style = match ended {
            RunConclusion::Judged(Verdict::Passed) if concerns.is_empty() => Style::Good,
            RunConclusion::Judged(Verdict::Violated) | RunConclusion::Bug => Style::Bad,
            RunConclusion::Judged(_) => Style::Doubt,
        };
        let name = if self.is_unexercised() { "not exercised" } else { ended.word() };
        let word = paint.paint(style, &format!("verdict: {name}"));
        let clauses = [vec![self.meaning()], concerns].concat().join("; ");
        format!("{word} (exit code {}): {clauses}", self.exit_code())
    }

    fn is_unexercised(&self) -> bool {
        let conclusion = &self.gated.conclusion;
        conclusion.is_unchanged()
            && !self.definition.requires_same
            && conclusion.ended == RunConclusion::Judged(Verdict::Vacuous)
    }

    fn meaning(&self) -> String {
        let conclusion = &self.gated.conclusion;
        let doubts = || conclusion.of_kind(ChangeKind::Unconfirmed);
        let pairs = format!("{} of runs", counted_with_commas(conclusion.compared, "pair"));
        let none = format!("no regression was confirmed in {pairs}, but");
        if let regressions @ 1.. = conclusion.of_kind(ChangeKind::Regression).count() {
            format!("{} in {pairs}", counted(regressions, "regression"))
        } else if conclusion.ended == RunConclusion::Bug {
            "rcsim panicked in a run, which is a bug in rcsim; please report it".to_owned()
        } else if conclusion.compared == 0 {
            "no seed ran on both builds".to_owned()
        } else if self.definition.requires_same && !conclusion.is_unchanged() {
            format!(
                "{} of {pairs} differed, which --require-same forbids",
                conclusion.compared - conclusion.identical
            )
        } else if let unconfirmed @ 1.. = doubts().filter(|it| !matches!(it.mark, Mark::Unjudged(_))).count()
        {
            let failures = counted(unconfirmed, "failure");
            format!("{none} the patched build had {failures} that the base never had: read its run")
        } else if let Some(blind_spot) = doubts().next() {
            format!(
                "{none} the patched build does not show what rcsim needs to judge {}",
                blind_spot.mark.name()
            )
        } else if let Some((runs, _)) = conclusion.errors.get(&Side::Patched) {
            format!("{none} only the patched build ended in an error {}", in_seeds(*runs))
        } else if let Some((seed, mark)) = &conclusion.uncompared {
            format!(
                "{none} with seed {seed}, rcsim observed too little of one build to rule out this one: {}",
                mark.title()
            )
        } else if conclusion.is_mostly_blind {
            format!("{none} most seeds ended in an error or without a verdict; see one with `rcsim run`")
        } else if !conclusion.is_settled {
            format!("{none} {}", self.why_unfinished())
        } else if self.is_unexercised() {
            format!(
                "the patch changed nothing in {pairs}, so write a scenario that reaches it, or add --require-same if \
                 it is a refactoring"
            )
        } else if self.definition.requires_same {
            format!("no difference in {pairs}")
        } else {
            format!("no regression in {pairs}")
        }
    }

    fn why_unfinished(&self) -> String {
        match self.gated.swept.stop {
            SweepStop::PartsMissing => {
                let missing = self.definition.seeds.count().saturating_sub(self.gated.swept.tally.runs);
                let seeds = counted_with_commas(missing, "seed");
                format!("a shard is missing or unfinished, so the merge lacks {seeds}")
            }
            SweepStop::Interrupted => "the gate was interrupted".to_owned(),
            SweepStop::Budget => "a pair of runs or a trial did not finish within the budget".to_owned(),
            SweepStop::Complete => "the gate stopped before the end of its trials".to_owned(),
        }
    }

    /// What a pass does not show.
    fn concerns(&self) -> Vec<String> {
        let conclusion = &self.gated.conclusion;
        let swept = &self.gated.swept;
        let mut clauses = Vec::new();
        if self.definition.binaries == self.definition.baseline {
            clauses.push("both builds are the same file".to_owned());
        }
        if let count @ 1.. = conclusion.differences.len() {
            clauses.push(format!("check that the patch means its {} of difference", counted(count, "kind")));
        }
        let is_other_release = |patched: &BinaryRecord| {
            self.definition
                .baseline
                .iter()
                .any(|base| (&base.product, &base.release) != (&patched.product, &patched.release))
        };
        if self.definition.binaries.iter().any(is_other_release) {
            clauses.push("the builds are different releases, so their rules may differ too".to_owned());
        }
        if swept.stop == SweepStop::Budget && conclusion.of_kind(ChangeKind::Regression).next().is_none() {
            clauses.push("the budget ran out before the last seed".to_owned());
        }
        let of_base = conclusion.errors.get(&Side::Base);
        clauses.extend(of_base.map(|(runs, _)| format!("the base ended in an error {}", in_seeds(*runs))));
        if conclusion.failing_on_both > 0 {
            clauses.push(format!(
                "both builds did not pass {}",
                counted_with_commas(conclusion.failing_on_both, "seed")
            ));
        }
        clauses.extend(swept.tally.judgements.clauses());
        clauses
    }
}

/// `regression 1: lost writes (manual-failover)`.
fn title(change: &Change) -> String {
    let is_frequency = matches!(change.basis, Basis::Sweep(_));
    let how = match change.kind {
        ChangeKind::Cure if matches!(change.mark, Mark::Setback(_)) => "the base has ",
        ChangeKind::Regression if is_frequency => "more often: ",
        ChangeKind::Cure if is_frequency => "less often: ",
        _ => "",
    };
    // A grave mark is the text of its finding, with placeholders for names and numbers.
    let mark = match first_line(change.text()) {
        Some(text) if change.mark.is_grave() => format!("{}: {text}", change.mark.short_name()),
        _ => change.mark.to_string(),
    };
    format!("{} {}: {how}{mark}", change.kind.word(), change.number)
}

fn shrinking(shrunk: &Reproducer) -> Vec<String> {
    let end = match shrunk.stop {
        ShrinkStop::Minimal => "",
        ShrinkStop::Budget | ShrinkStop::Interrupted => "; `rcsim shrink --baseline` may shrink it further",
    };
    let mut lines = vec![format!("shrunk to {}{end}", ScenarioSize::of(&shrunk.scenario))];
    lines.extend(
        (shrunk.counts.pairs > 0)
            .then(|| format!("the shrunk scenario, with further seeds: {}", shrunk.counts)),
    );
    lines
}

fn first_line(text: &str) -> Option<String> {
    text.lines().next().map(|line| crate::human::shortened(line, EXAMPLE))
}

fn indented(width: usize, line: &str) -> String {
    format!("{:width$}{line}", "")
}
