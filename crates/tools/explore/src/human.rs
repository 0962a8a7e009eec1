//! The report of a sweep for users: progress, verdicts, findings by signature, known weaknesses, and coverage. The
//! last line is the command that repeats the first failure, or the sweep.

mod brief;
mod cause;
mod verdict;

use std::collections::BTreeMap;

use rcsim_observe::Verdict;
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::counted;
use rcsim_report::answer::AnswerRow;
use rcsim_report::checks::CheckSummary;
use rcsim_report::human::joined;
use rcsim_report::table::{Align, table};
use rcsim_report::verdict::accept_line;
use rcsim_report::verdict::{despite, warning_suffix};
use rcsim_report::{Interest, Paint, Plain, Style, answer, never_tried, wrap};

use crate::binary_record::BinaryRecord;
use crate::coverage::Runs;
use crate::outcome::{RunConclusion, Weight};
use crate::signature::Signature;
use crate::sweep::{Method, SweepStop, Swept};
use crate::sweep_definition::SweepDefinition;
use crate::tally::FindingGroup;
pub use cause::cause_rows;
use verdict::Example;

/// Width of the lines for lists of names.
const WIDTH: usize = 116;
/// Maximum length of a finding's text, so that it fits on a line.
const EXAMPLE: usize = 160;

/// Information for the report besides the sweep itself.
pub struct SweepInfo<'a> {
    /// Returns the command that repeats a seed.
    pub command: &'a dyn Fn(u64) -> String,
    /// The command that repeats or resumes the sweep.
    pub again: String,
    /// The width at which the verdict is wrapped, in characters.
    pub width: usize,
    /// The rows of [`cause_rows`].
    pub causes: &'a [AnswerRow],
}

/// The report as text, with a line feed after every line. With `None` as `level` it contains only the findings and
/// the verdict. At the level of the story it fits one screen, and with details it is complete.
pub fn human(
    description: &SweepDefinition,
    swept: &Swept,
    about: &SweepInfo<'_>,
    level: Option<Interest>,
    paint: &dyn Paint,
) -> String {
    let page = SweepReport { description, swept, about, paint };
    if level == Some(Interest::Story) {
        return page.brief();
    }
    let mut sections = Vec::new();
    if level.is_some() {
        sections.extend([page.head(), page.verdicts()]);
    }
    sections.push(page.findings("findings", Weight::Counts));
    if level.is_some() {
        sections.extend([
            page.weaknesses(),
            page.findings("findings that the scenario expects", Weight::Expected),
        ]);
        sections.push(page.limits_of_binaries());
        sections.push(page.section(AVOIDED_BUGS, avoided_bugs(description, about.width)));
        let judgements = &swept.tally.judgements;
        sections
            .push(page.section("invariants (`rcsim run` says why one was not judged)", judgements.lines()));
        sections.extend([judgements.exemption_lines(), page.coverage()]);
    }
    sections.extend(swept.tally.patch.iter().map(|it| page.section("the patch", it.lines(swept.tally.runs))));
    sections.push([page.verdict(), vec![page.last_line()]].concat());
    joined(sections)
}

/// The sweep for a CI service.
pub fn check_summary(description: &SweepDefinition, swept: &Swept, about: &SweepInfo<'_>) -> CheckSummary {
    let page = SweepReport { description, swept, about, paint: &Plain };
    let concerns = swept.tally.concerns();
    CheckSummary {
        has_concerns: !concerns.is_empty(),
        line: [vec![page.bare_verdict_line().1], concerns].concat().join("; "),
        answer: page.verdict(),
        report: human(description, swept, about, None, &Plain),
    }
}

/// The title of [`avoided_bugs`].
pub(crate) const AVOIDED_BUGS: &str = "known bugs (--include-bug lets the search run into an avoided one)";

/// The lines that name the bugs which the plans of a sweep avoid, and those which the user has included.
pub(crate) fn avoided_bugs(description: &SweepDefinition, width: usize) -> Vec<String> {
    let steering = description.steering();
    let mut lines = Vec::new();
    for (word, ids) in [("avoided", steering.avoided()), ("included", steering.included())] {
        if !ids.is_empty() {
            let line = format!("{} {word}: {}", ids.len(), ids.join(", "));
            lines.extend(wrap(&line, width.saturating_sub(2).min(WIDTH), "  "));
        }
    }
    lines.extend(unneeded_inclusion(description));
    lines
}

/// The line for a user who has included bugs that no plan would have avoided.
fn unneeded_inclusion(description: &SweepDefinition) -> Option<String> {
    let is_unneeded =
        description.steering().included().is_empty() && !description.scenario.included_bugs.is_empty();
    is_unneeded.then(|| "none included: the plans for these servers do not avoid these bugs".to_owned())
}

pub(crate) struct SweepReport<'a> {
    pub(crate) description: &'a SweepDefinition,
    pub(crate) swept: &'a Swept,
    pub(crate) about: &'a SweepInfo<'a>,
    pub(crate) paint: &'a dyn Paint,
}

impl SweepReport<'_> {
    /// What the seeds stand for.
    fn unit(&self) -> &'static str {
        if self.description.method == Method::Guided { "guided plans" } else { "seeds" }
    }

    /// The range of seeds, and how many of them have run.
    fn progress(&self) -> String {
        let seeds = self.description.part().unwrap_or(self.description.seeds);
        let done = self.swept.tally.runs;
        let how_far = match self.swept.stop {
            SweepStop::Complete => format!("all {done} done"),
            SweepStop::Budget => format!("{done} of {} done before the budget ran out", seeds.count()),
            SweepStop::Interrupted => format!("{done} of {} done, then interrupted", seeds.count()),
            SweepStop::PartsMissing => {
                format!("{done} of {} done, the other parts are missing", seeds.count())
            }
        };
        let shard = self.description.shard.map(|shard| format!(" (shard {shard})")).unwrap_or_default();
        format!("{} to {}{shard}, {how_far}", seeds.first(), seeds.last())
    }

    /// The versions and the clients' profiles; empty if neither is simulated.
    pub(crate) fn models(&self) -> String {
        self.description.scenario.models_in_words(!self.description.binaries.is_empty())
    }

    pub(crate) fn head(&self) -> Vec<String> {
        let rows = [
            ("scenario", self.description.scenario.name.clone()),
            (self.unit(), self.progress()),
            (
                "virtual time",
                format!("{} s, {} events", self.swept.tally.sim_ns / 1_000_000_000, self.swept.tally.events),
            ),
        ];
        let mut rows: Vec<Vec<String>> = rows.map(|(name, value)| vec![name.to_owned(), value]).to_vec();
        if !self.models().is_empty() {
            rows.insert(1, vec!["models".to_owned(), self.models()]);
        }
        if !self.description.binaries.is_empty() {
            rows.insert(1, vec!["servers".to_owned(), BinaryRecord::describe(&self.description.binaries)]);
        }
        table(&rows, &[Align::Left, Align::Left])
    }

    fn verdicts(&self) -> Vec<String> {
        let row = |(ended, runs): (&RunConclusion, &Runs)| {
            vec![ended.word().to_owned(), runs.count.to_string(), format!("first seed {}", runs.first_seed)]
        };
        let rows: Vec<Vec<String>> = self.swept.tally.ended.iter().map(row).collect();
        self.section("verdicts", table(&rows, &[Align::Left, Align::Right, Align::Left]))
    }

    fn findings(&self, title: &str, weight: Weight) -> Vec<String> {
        let mut groups: Vec<(&Signature, &FindingGroup)> = self.swept.tally.of_weight(weight).collect();
        groups.shared_sort_by_key(|(signature, group)| (std::cmp::Reverse(group.runs.count), *signature));
        let lines = groups.into_iter().flat_map(|(signature, group)| {
            let mark = if weight == Weight::Counts { "✗" } else { "·" };
            let style = if weight == Weight::Counts { Style::Bad } else { Style::Dim };
            let (head, example) = match signature.weakness() {
                Some(name) => {
                    (format!("{signature} (the known weakness W-{name})"), Some(self.example(group)))
                }
                // The example says more than the case.
                None => (format!("{}: {}", signature.id, example_text(group)), None),
            };
            let found = format!("    found in {}", often(group.runs));
            let head = self.paint.paint(style, &format!("{mark} {head}"));
            [head, found].into_iter().chain(example).chain([self.command(group)])
        });
        self.section(title, lines.collect())
    }

    fn weaknesses(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (name, groups) in self.swept.tally.weaknesses() {
            lines.push(self.paint.paint(Style::Doubt, &format!("– W-{name}")));
            for (id, group) in groups {
                lines.push(format!("    {id} in {}", often(group.runs)));
                lines.extend([self.example(group), self.command(group)]);
            }
        }
        self.section("known weaknesses of real servers (`rcsim lookup CODE` explains each)", lines)
    }

    fn limits_of_binaries(&self) -> Vec<String> {
        let tally = &self.swept.tally;
        let unjudged =
            tally.unchecked().map(|(id, runs)| format!("{id} could not be checked in {}", often(*runs)));
        let notes = tally.notes.iter().map(|(note, runs)| match runs.count == tally.runs {
            true => note.clone(),
            false => format!("{note} ({})", often(*runs)),
        });
        self.section("limits of these runs (`rcsim run` prints the reasons)", unjudged.chain(notes).collect())
    }

    fn example(&self, group: &FindingGroup) -> String {
        self.paint.paint(Style::Dim, &format!("    {}", example_text(group)))
    }

    fn command(&self, group: &FindingGroup) -> String {
        format!("    {}", (self.about.command)(group.runs.first_seed))
    }

    fn coverage(&self) -> Vec<String> {
        let coverage = &self.swept.tally.coverage;
        let events = coverage.events().len();
        let situations = coverage.situations().count();
        let all = rcsim_observe::event_names().len();
        let mut lines = vec![format!(
            "{events} of {all} event types happened, in {} (combinations of an event and a node state)",
            counted(situations, "distinct situation")
        )];
        if let Some(last) = coverage.last_new() {
            let quiet = self.swept.tally.nothing_new_for();
            lines.push(match quiet {
                0 => format!("the last seed, {last}, still reached a new situation, so more seeds are likely to find more"),
                _ => format!("no seed after seed {last} reached a new situation ({quiet} tried)"),
            });
        }
        lines.extend(self.event_counts());
        let never = wrapped("events that never happened: ", &coverage.never());
        lines.extend(never.into_iter().map(|line| self.paint.paint(Style::Dim, &line)));
        self.section("coverage", lines)
    }

    /// A row for every event: number, seeds and states.
    fn event_counts(&self) -> Vec<String> {
        let coverage = &self.swept.tally.coverage;
        let mut states: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for (name, state, _) in coverage.situations() {
            states.entry(name).or_default().push(state.code());
        }
        let mut rows = vec![["happening", "times", "seeds", "states"].map(str::to_owned).to_vec()];
        rows.extend(coverage.event_counts().map(|(name, times, runs)| {
            vec![name.to_owned(), times.to_string(), runs.count.to_string(), states[name].join(" ")]
        }));
        table(&rows, &[Align::Left, Align::Right, Align::Right, Align::Left])
    }

    pub(crate) fn verdict_line(&self) -> (Style, String) {
        let (style, line) = self.bare_verdict_line();
        let tally = &self.swept.tally;
        let has_passed = self.swept.ended().exit_code() == 0;
        let has_unjudged = !tally.judgements.clauses().is_empty();
        let but = if has_passed { despite(tally.damage.harms(), has_unjudged) } else { String::new() };
        (style, format!("{line}{but}{}", warning_suffix(&tally.warning_clauses())))
    }

    fn bare_verdict_line(&self) -> (Style, String) {
        let tally = &self.swept.tally;
        let ended = self.swept.ended();
        let is_clean = tally.judgements.clauses().is_empty()
            && tally.warnings.is_empty()
            && tally.damage.harms().is_empty();
        let style = match ended {
            RunConclusion::Judged(Verdict::Passed) if is_clean => Style::Good,
            RunConclusion::Judged(Verdict::Passed | Verdict::Vacuous | Verdict::Unknown) => Style::Doubt,
            _ => Style::Bad,
        };
        let word = self.paint.paint(style, &format!("verdict: {}", ended.word()));
        let code = match self.swept.stop {
            SweepStop::Interrupted => "so far (interrupted, exit code 130)".to_owned(),
            _ => format!("(exit code {})", ended.exit_code()),
        };
        let scenario = &self.description.scenario;
        let is_quiet = scenario.nemesis.is_none() && scenario.timeline.is_empty();
        let remark = if is_quiet { "; the scenario has no faults" } else { "" };
        (style, format!("{word} {code}: {}{remark}", verdict::sentence(self.swept)))
    }

    fn verdict(&self) -> Vec<String> {
        let width = self.about.width;
        let tally = &self.swept.tally;
        let line = wrap(&self.verdict_line().1, width, "    ");
        let mut rows =
            [self.about.causes, &Vec::from_iter(self.harms()), &crate::answer::rows(tally)].concat();
        rows.extend(self.never_tried(&|subjects| subjects.join(", ")));
        [line, answer::lines(&rows, width, self.paint)].concat()
    }

    /// What the random faults of a sweep without failures have left out.
    fn never_tried(&self, list: &dyn Fn(&[&str]) -> String) -> Option<AnswerRow> {
        let scenario = &self.description.scenario;
        let nemesis = scenario.nemesis.as_ref()?;
        let tally = &self.swept.tally;
        // The events of binaries may be hidden, and the tests of a program are about the program.
        let is_about_model = self.description.binaries.is_empty() && !scenario.runs_programs();
        if !is_about_model || tally.gravest() != Some(RunConclusion::Judged(Verdict::Passed)) {
            return None;
        }
        let events = tally.coverage.events();
        let has_action = |kind| {
            scenario.draws_everything()
                || nemesis.faults.iter().any(|(fault, _)| fault.action_kind() == kind)
                || scenario.timeline.iter().any(|entry| entry.kind() == kind)
        };
        let subjects = never_tried::subjects(&|name| events.contains(name), &has_action);
        (!subjects.is_empty()).then(|| AnswerRow {
            label: "never tried",
            lines: vec![list(&subjects)],
            style: Style::Doubt,
        })
    }

    /// The seeds with each harm, and the line that accepts all harms.
    fn harms(&self) -> Option<AnswerRow> {
        let all = &self.swept.tally.to_accept;
        let names = Vec::from_iter(all.keys().map(String::as_str));
        let counts = Vec::from_iter(all.iter().map(|(name, runs)| format!("{name}: {}", often(*runs))));
        let lines =
            vec![counts.join("; "), format!("if you can live with them, add {}", accept_line(&names))];
        (!all.is_empty()).then_some(AnswerRow { label: "harms", lines, style: Style::Down })
    }

    fn last_line(&self) -> String {
        let tally = &self.swept.tally;
        let Some((ended, runs)) = tally.ended.iter().next_back() else { return self.about.again.clone() };
        match (ended, Example::all(tally).first()) {
            (RunConclusion::Judged(Verdict::Passed), _) => self.about.again.clone(),
            (RunConclusion::Judged(Verdict::Nondeterministic) | RunConclusion::Bug, _) | (_, None) => {
                (self.about.command)(runs.first_seed)
            }
            (_, Some(example)) => self.command_for(example),
        }
    }

    /// A guided search stores only the plan of a finding's first run.
    fn command_for(&self, example: &Example<'_>) -> String {
        let is_guided = self.description.method == Method::Guided;
        (self.about.command)(if is_guided { example.group.runs.first_seed } else { example.seed() })
    }

    fn section(&self, title: &str, lines: Vec<String>) -> Vec<String> {
        if lines.is_empty() {
            return lines;
        }
        let lines = lines.into_iter().map(|line| format!("  {line}"));
        std::iter::once(self.paint.paint(Style::Heading, title)).chain(lines).collect()
    }
}

fn example_text(group: &FindingGroup) -> String {
    shortened(group.example.lines().next().unwrap_or_default(), EXAMPLE)
}

/// The whole words among the first `most` characters of a line, with a mark if more follows. Half of a number would read
/// as another number.
pub(crate) fn shortened(line: &str, most: usize) -> String {
    let Some((end, _)) = line.char_indices().nth(most) else { return line.to_owned() };
    let end = line[..end].rfind(' ').unwrap_or(end);
    format!("{} …", &line[..end])
}

fn often(runs: Runs) -> String {
    match runs.count {
        1 => format!("1 run (seed {})", runs.first_seed),
        count => format!("{count} runs (first seed: {})", runs.first_seed),
    }
}

/// Wraps a list of names after a heading.
fn wrapped(beginning: &str, names: &[&str]) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for name in names {
        match lines.last_mut() {
            Some(line) if line.len() + 1 + name.len() <= WIDTH => {
                line.push(' ');
                line.push_str(name);
            }
            Some(_) => lines.push(format!("{}{name}", " ".repeat(beginning.len()))),
            None => lines.push(format!("{beginning}{name}")),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;

    fn shown(seeds: &[u64], level: Option<Interest>) -> String {
        let (description, swept) = testing::swept(seeds);
        let command = |seed| format!("rcsim run x.json --seed {seed}");
        let about = SweepInfo {
            command: &command,
            again: "rcsim explore x.json --seeds 2".to_owned(),
            width: 100,
            causes: &[],
        };
        human(&description, &swept, &about, level, &Plain)
    }

    #[test]
    fn a_long_finding_ends_after_a_whole_word_and_shows_that_it_was_cut() {
        assert_eq!(shortened("n1 lost 1234 writes", 10), "n1 lost …");
        assert_eq!(shortened("n1 lost 1234", 12), "n1 lost 1234");
        assert_eq!(shortened("äöüäöü", 3), "äöü …");
    }

    #[test]
    fn findings_are_grouped_and_weaknesses_stand_apart() {
        let text = shown(&[3, 4, 5], Some(Interest::Detail));
        for told in [
            "seeds         3 to 5, all 3 done\n",
            "  violated  3  first seed 3\n",
            "findings\n  ✗ S1: n3 voted twice in epoch 3.\n      found in 3 runs (first seed: 3)\n",
            "  – W-EL-05\n      L4 in 3 runs (first seed: 3)\n",
            "verdict: violated (exit code 1)",
            "  lost        7,200 acknowledged writes, in 3 of 3 runs\n",
            "per run: least 1,800, median 2,400, worst 3,000 (seed 5)\n",
            "  down        not measured",
        ] {
            assert!(text.contains(told), "{told:?} is in\n{text}");
        }
        assert!(text.ends_with("\nrcsim run x.json --seed 3\n"), "{text}");
    }

    #[test]
    fn quiet_says_less_and_details_more() {
        let lines = |level| shown(&[3, 4], level).lines().count();
        assert!(lines(None) < lines(Some(Interest::Detail)));
        assert!(lines(Some(Interest::Story)) < lines(Some(Interest::Detail)));
        let coverage = "  no seed after seed 4 reached a new situation (1 tried)\n";
        let has_coverage = |level| shown(&[3, 4, 5], Some(level)).contains(coverage);
        assert_eq!([Interest::Story, Interest::Detail].map(has_coverage), [false, true]);
        assert!(shown(&[3], Some(Interest::Detail)).contains("vote-denied/too-soon      1      1  M+"));
    }

    #[test]
    fn long_lists_are_wrapped_under_their_beginning() {
        let names = vec!["a-long-name"; 12];
        let lines = wrapped("never: ", &names);
        assert_eq!(lines.len(), 2);
        assert!(lines[0].len() <= WIDTH && lines[1].starts_with("       a-long"));
    }
}
