//! The complete report for users: options, story, findings, expectations, tables, verdict, answer, and in the last line the
//! command that repeats the run.
//!
//! Colour never carries information alone: lines of the story have symbols (`!` fault, `^` better, `v` worse, `✗`
//! violation, `·` others), results have ✓ (satisfied), ✗ (violated) and – (undecided).

use rcsim_observe::summary::{ExpectationResult, NodeSummary};
use rcsim_observe::{BinaryReport, Event, FaultLedger, Finding, FindingKind, Record, Summary};

use rcsim_protocol::Epoch;

use crate::answer::{self, size_in_words};
use crate::attributions::{cause_line, exemption_lines};
use crate::binaries;
use crate::checks::CheckSummary;
use crate::client_failures;
use crate::escape::in_line;
use crate::failed_application;
use crate::failovers;
use crate::fitted::{fitted, legend, wrap, wrap_all};
use crate::history;
use crate::losses;
use crate::narration::{StoryLine, listed, narrate, short_story, story};
use crate::paint::{Paint, Plain, Style};
use crate::programs;
use crate::secrets::Secrets;
use crate::sentence::{Interest, Symbol};
use crate::similar_findings::{SimilarFindings, similar_findings};
use crate::table::{Align, table, table_within};
use crate::time::{length, second_digits, stamp};
use crate::verdict::{VerdictText, finding_in_words, weakness_note};

/// Number of events before a finding, and number of nodes, that are shown without details.
const LED_BY_SHOWN: usize = 10;
const NODES_SHOWN: usize = 24;
/// Number of failovers, and of the nodes of a finding, that are shown without details.
const FAILOVERS_SHOWN: usize = 6;
const NAMES_SHOWN: usize = 8;
/// In a cluster with more nodes than are shown: the lines of the story after a fault, and before the next.
const STORY_END_SHOWN: usize = 12;
/// Number of groups of lost writes that are shown without details.
const LOSSES_SHOWN: usize = 6;
/// Expectations that held are listed up to this number, without details.
const HELD_SHOWN: usize = 6;
/// Number of reasons for failed operations that are shown without details.
const FAILURES_SHOWN: usize = 8;

/// Information for the report besides the run itself.
#[derive(Clone, Debug, Default)]
pub struct RunInfo {
    /// The scenario and options of the run, as names and values: scenario, seed, cluster, network …
    pub options: Vec<(String, String)>,
    /// The real duration of the run, in milliseconds.
    pub wall_ms: f64,
    /// The command that repeats the run, for the last line.
    pub reproduction: String,
    /// The run beside the logs of a real cluster, if the scenario has them.
    pub comparison: Vec<String>,
    /// The server binaries of the run; empty for the model.
    pub binaries: BinaryReport,
}

/// The report as text, with a line feed after every line. `level` is the detail of the story; `None` shows only
/// findings, missed expectations, the verdict with the answer, and the command.
pub fn human(summary: &Summary, about: &RunInfo, level: Option<Interest>, paint: &dyn Paint) -> String {
    human_within(summary, about, level, usize::MAX, paint)
}

/// The same report, wrapped at `width` characters. The output of programs and the command stay as they are.
pub fn human_within(
    summary: &Summary,
    about: &RunInfo,
    level: Option<Interest>,
    width: usize,
    paint: &dyn Paint,
) -> String {
    report(&RunReport { summary, about, level, width, paint, has_next_steps: true })
}

/// The plain report without the next steps, for a run that the `rcsim` command cannot repeat.
pub fn without_next_steps(summary: &Summary, about: &RunInfo, level: Option<Interest>) -> String {
    report(&RunReport { summary, about, level, width: usize::MAX, paint: &Plain, has_next_steps: false })
}

/// The run for a CI service.
pub fn check_summary(summary: &Summary, about: &RunInfo) -> CheckSummary {
    let page =
        RunReport { summary, about, level: None, width: usize::MAX, paint: &Plain, has_next_steps: true };
    let text = VerdictText::of(summary);
    CheckSummary {
        line: text.line(),
        has_concerns: !text.concerns.is_empty(),
        answer: page.answer(&text),
        report: report(&page),
    }
}

fn report(page: &RunReport<'_>) -> String {
    let mut sections = failed_application::sections(page.summary, page.width, page.paint);
    if failed_application::is_only_failure(page.summary) && !page.has_details() {
        sections.push(page.short_ending());
    } else {
        sections.extend(cluster_sections(page));
    }
    // The command must stay as it was typed.
    Secrets::of(page.summary).masked(&joined(sections)) + &in_line(&page.about.reproduction) + "\n"
}

fn cluster_sections(page: &RunReport<'_>) -> Vec<Vec<String>> {
    let RunReport { summary, about, level, width, paint, .. } = *page;
    let mut sections = Vec::new();
    if let Some(level) = level {
        let lines = if page.has_details() { story(summary, level) } else { short_story(summary) };
        sections.extend([page.options(), page.story(&lines)]);
    }
    sections.extend([page.findings(), page.expectations()]);
    if level.is_some() {
        sections.push(page.section("log and simulation", about.comparison.clone()));
        sections.push(page.failovers());
    }
    sections.push(page.faults());
    if level.is_some() {
        sections.extend(programs::sections(summary, level, paint));
        let advice = crate::advice::section(summary, width, paint);
        let [lost, late] = page.losses();
        sections.extend([page.clients(), lost, late, advice, page.history(), page.nodes()]);
        sections.extend(page.has_details().then(|| wrap_all(exemption_lines(summary), width)));
    }
    sections.push(page.section("servers", binaries::lines(&about.binaries, &summary.names)));
    sections.extend(level.map(|_| page.fault_costs()));
    sections.push([page.verdict(), page.footer()].concat());
    sections
}

/// Joins sections with an empty line between them, and escapes line feeds in names and texts.
pub fn joined(sections: Vec<Vec<String>>) -> String {
    let sections = sections.iter().filter(|lines| !lines.is_empty());
    let text = |lines: &Vec<String>| lines.iter().map(|line| in_line(line)).collect::<Vec<_>>().join("\n");
    format!("{}\n", sections.map(text).collect::<Vec<_>>().join("\n\n"))
}

struct RunReport<'a> {
    summary: &'a Summary,
    about: &'a RunInfo,
    level: Option<Interest>,
    /// The width of the lines, in characters.
    width: usize,
    paint: &'a dyn Paint,
    has_next_steps: bool,
}

impl RunReport<'_> {
    fn options(&self) -> Vec<String> {
        let rows: Vec<Vec<String>> =
            self.about.options.iter().map(|(name, value)| vec![name.clone(), value.clone()]).collect();
        let indent = " ".repeat(rows.iter().map(|row| row[0].len() + 2).max().unwrap_or(0));
        let lines = table(&rows, &[Align::Left, Align::Left]);
        lines.iter().flat_map(|line| wrap(line, self.width, &indent)).collect()
    }

    /// The story under its legend.
    fn story(&self, lines: &[StoryLine]) -> Vec<String> {
        if lines.is_empty() {
            return Vec::new();
        }
        let mut told = fitted(lines, second_digits(self.summary), self.paint, self.width);
        if !self.has_details() && self.summary.nodes.len() > NODES_SHOWN {
            drop_middles(lines, &mut told);
        }
        [wrap_all([legend("story", lines, self.paint)], self.width), told.concat()].concat()
    }

    fn findings(&self) -> Vec<String> {
        let mut lines: Vec<String> =
            similar_findings(self.summary).iter().flat_map(|findings| self.finding(findings)).collect();
        if !lines.is_empty() {
            lines.insert(0, self.heading("findings"));
        }
        lines
    }

    /// The first of several similar findings, with the nodes of all.
    fn finding(&self, similar_findings: &SimilarFindings<'_>) -> Vec<String> {
        let finding = similar_findings.first;
        let names = &self.summary.names;
        let digits = second_digits(self.summary);
        let times = match similar_findings.count() {
            1 => String::new(),
            count => format!(", {count} times"),
        };
        let at = stamp(finding.at_ns, digits);
        let head = format!("✗ {} at {at}{times}", finding_in_words(self.summary, finding));
        let nodes: Vec<String> =
            similar_findings.places().into_iter().map(|place| names.place(place)).collect();
        let nodes = if nodes.is_empty() {
            String::new()
        } else {
            format!(", on {}", self.cut_short(nodes, NAMES_SHOWN).join(" "))
        };
        let mut lines = vec![format!("{}{nodes}", self.paint.paint(Style::Bad, &head))];
        lines.push(format!("    {}", finding.text));
        let crash = binaries::crash_lines(&self.about.binaries, finding, self.has_details());
        lines.extend(crash.into_iter().map(|line| format!("    {line}")));
        if self.has_details() {
            let other = |other: &&Finding| format!("    {} {}", stamp(other.at_ns, digits), other.text);
            lines.extend(similar_findings.others.iter().map(other));
        } else if !similar_findings.others.is_empty() {
            lines.push(format!("    and {} more like this (-v shows them)", similar_findings.others.len()));
        }
        if let Some(weakness) = finding.known_as {
            lines.push(format!("    {}", weakness_note(self.summary, finding, weakness)));
            lines.extend(cause_line(self.summary, finding).map(|line| format!("    {line}")));
        } else if finding.kind != FindingKind::Expectation {
            lines.push(format!(
                "    `rcsim lookup {}` explains this {} invariant",
                finding.id,
                finding.kind.name()
            ));
        }
        if !finding.led_by.is_empty() {
            lines.push("    the last events before it, which may be unrelated:".to_owned());
        }
        // Left out: the commands of programs, whose effects are shown, and the end of a fault that has no duration, which
        // would read as a recovery.
        let told = |record: &&Record| match record.event {
            _ if self.level == Some(Interest::Trace) => true,
            Event::ProgramAsked { .. } => record.place.is_some(),
            Event::FaultEnded { fault } => {
                self.summary.faults.get(fault as usize).is_none_or(|it| !it.started_at(record.at_ns))
            }
            _ => true,
        };
        let led_by: Vec<Record> = finding.led_by.iter().filter(told).cloned().collect();
        let shown = if self.has_details() { usize::MAX } else { LED_BY_SHOWN };
        let hidden = led_by.len().saturating_sub(shown);
        if hidden > 0 {
            lines.push(format!("      … {hidden} earlier events (-v shows them)"));
        }
        let led_by = narrate(&led_by[hidden..], names, &self.summary.faults, Interest::Trace);
        let led_by = fitted(&led_by, digits, self.paint, self.width.saturating_sub(5)).concat();
        wrap_all(lines, self.width)
            .into_iter()
            .chain(led_by.iter().map(|line| format!("     {line}")))
            .collect()
    }

    /// Whether the report shows more than the story of the run.
    fn has_details(&self) -> bool {
        self.level > Some(Interest::Story)
    }

    /// Those that held are counted if there are many of them.
    fn expectations(&self) -> Vec<String> {
        let held = self.summary.expectations.iter().filter(|it| it.held() == Some(true)).count();
        let are_counted = self.level.is_some() && !self.has_details() && held > HELD_SHOWN;
        let wanted =
            |it: &&ExpectationResult| it.held() != Some(true) || (self.level.is_some() && !are_counted);
        let line = |it: &ExpectationResult| {
            let (mark, style) = judgement(it.held());
            let text = match it.held() {
                Some(false) => format!("expected: {}; found: {}", it.text, it.seen),
                _ => format!("{} ({})", it.text, it.seen),
            };
            self.paint.paint(style, &format!("{mark}  {}", in_line(&text)))
        };
        let mut lines: Vec<String> = self.summary.expectations.iter().filter(wanted).map(line).collect();
        if are_counted {
            let all = self.summary.expectations.len();
            let (mark, style) = judgement(Some(true));
            let count = format!("{mark}  {held} of {all} expectations were met (-v lists them)");
            lines.push(self.paint.paint(style, &count));
        }
        self.section("expectations", lines)
    }

    fn failovers(&self) -> Vec<String> {
        let digits = second_digits(self.summary);
        let all = &self.summary.failovers;
        let shown = if self.has_details() { all.len() } else { all.len().min(FAILOVERS_SHOWN) };
        let lines = all[..shown].iter().flat_map(|failover| failovers::lines(failover, digits));
        self.section("failovers", lines.chain(left_out(all.len() - shown)).collect())
    }

    /// Without details, the first items of a list and the number of the others.
    fn cut_short(&self, mut items: Vec<String>, most: usize) -> Vec<String> {
        if !self.has_details() {
            let hidden = items.len().saturating_sub(most);
            items.truncate(most);
            items.extend(left_out(hidden));
        }
        items
    }

    /// What each fault did. The story contains them already, so without details only those that had no effect.
    fn faults(&self) -> Vec<String> {
        let wanted = |fault: &&FaultLedger| {
            self.has_details() || (!fault.fired() && (fault.must_fire || self.level.is_some()))
        };
        let digits = second_digits(self.summary);
        let faults: Vec<&FaultLedger> = self.summary.faults.iter().filter(wanted).collect();
        let rows: Vec<Vec<String>> = faults.iter().map(|fault| fault_row(fault, digits)).collect();
        let mut lines = table(&rows, &[Align::Left; 6]);
        if !self.fits(&lines) {
            lines = rows.iter().map(|row| row.join("  ")).collect();
        }
        let style = |fault: &FaultLedger| judgement(had_effect(fault)).1;
        let lines = lines.iter().zip(&faults).map(|(line, fault)| self.paint.paint(style(fault), line));
        self.section("faults (id, kind, targets, start, effect)", lines.collect())
    }

    /// Why requests were not served.
    fn clients(&self) -> Vec<String> {
        let most = if self.has_details() { usize::MAX } else { FAILURES_SHOWN };
        self.section("clients", client_failures::lines(self.summary, second_digits(self.summary), most))
    }

    fn fault_costs(&self) -> Vec<String> {
        let lines = answer::fault_table(self.summary, self.has_details(), self.width.saturating_sub(2));
        self.section("cost of each fault", lines)
    }

    fn losses(&self) -> [Vec<String>; 2] {
        let run = self.summary;
        let most = if self.has_details() { usize::MAX } else { LOSSES_SHOWN };
        [("lost writes", &run.losses), ("late writes", &run.late_writes)]
            .map(|(title, losses)| self.section(title, losses::lines(losses, run, second_digits(run), most)))
    }

    fn history(&self) -> Vec<String> {
        let Some(found) = &self.summary.consistency else { return Vec::new() };
        let digits = second_digits(self.summary);
        let all = self.has_details();
        let title = "client history (linearizable: the key behaved as on a single server)";
        self.section(title, history::lines(found, &self.summary.names, digits, all))
    }

    fn nodes(&self) -> Vec<String> {
        let all = &self.summary.nodes;
        let shown = if self.has_details() { all.len() } else { all.len().min(NODES_SHOWN) };
        let titles = ["node", "role", "config epoch", "current epoch", "state", "offset", "lag", "slots"];
        let epochs = &self.summary.circumstances.current_epochs;
        let mut rows = vec![titles.map(str::to_owned).to_vec()];
        for (index, node) in all[..shown].iter().enumerate() {
            rows.push(node_row(node, epochs.get(index).copied().flatten()));
        }
        let mut lines = table_within(&rows, &NODE_COLUMNS, self.width.saturating_sub(2));
        lines.extend(left_out(all.len() - shown));
        if all.is_empty() {
            Vec::new()
        } else {
            self.section("nodes at the end (state: cluster_state, offset: replication offset, lag: bytes behind the master)", lines)
        }
    }

    /// The verdict, the answer, and the next steps.
    fn verdict(&self) -> Vec<String> {
        let text = VerdictText::of(self.summary).with_binaries(&self.about.binaries);
        let steps = if self.has_next_steps { text.next_steps(self.summary) } else { Vec::new() };
        [self.answer(&text), wrap_all([text.idle_faults, steps].concat(), self.width)].concat()
    }

    /// The verdict and the cluster's part, after the failure of an application.
    fn short_ending(&self) -> Vec<String> {
        let text = VerdictText::of(self.summary);
        let verdict = format!("{} {}", self.paint.paint(text.style(), &text.head()), text.tail(&text.reason));
        let mut rows = failed_application::rows(self.summary);
        let servers = Vec::from_iter(self.about.binaries.binaries.iter().map(binaries::identity));
        rows.extend(
            (!servers.is_empty()).then(|| answer::AnswerRow::listing("servers", Style::Heading, servers, "")),
        );
        let more = match self.has_next_steps {
            true => "next: -v shows the whole output and the cluster's story, and --requests every request",
            false => "next: RCSIM_VERBOSE=1 shows the cluster's story and every request",
        };
        let last =
            vec![more.to_owned(), format!("fingerprint {}; to repeat the run:", self.summary.fingerprint)];
        let last = wrap_all([text.idle_faults, last].concat(), self.width);
        [wrap_all([verdict], self.width), answer::lines(&rows, self.width, self.paint), last].concat()
    }

    fn answer(&self, text: &VerdictText) -> Vec<String> {
        let reason = text.short_sentence(self.summary);
        let line = format!("{} {}", self.paint.paint(text.style(), &text.head()), text.tail(&reason));
        let mut rows = crate::causes::rows(self.summary, &self.summary.impact.causes, self.has_details());
        rows.extend(answer::rows(self.summary, self.has_details()));
        let rows = answer::lines(&rows, self.width, self.paint);
        [wrap_all([line], self.width), rows].concat()
    }

    /// The size and speed of the run. Only the first line differs between two runs.
    fn footer(&self) -> Vec<String> {
        let Summary { sim_ns, events, messages, fingerprint, .. } = self.summary;
        let wall_ns = (self.about.wall_ms.max(0.0) * 1e6) as u64;
        let simulated = length(*sim_ns);
        let wall = length(wall_ns / 100_000 * 100_000);
        // The library reads no real clock.
        let wall = if wall_ns == 0 { String::new() } else { format!(" in {wall} of wall time") };
        let lines = [
            format!(
                "simulated {simulated} ({events} events, {messages} bus messages){wall}{}",
                bus_traffic(self.summary)
            ),
            format!("fingerprint {fingerprint}; to repeat the run:"),
        ];
        let lines = crate::applications::inputs(self.summary).chain(lines);
        wrap_all(lines, self.width)
    }

    /// Whether the lines fit into a section without being wrapped.
    fn fits(&self, lines: &[String]) -> bool {
        lines.iter().all(|line| line.chars().count() + 2 <= self.width)
    }

    fn heading(&self, title: &str) -> String {
        self.paint.paint(Style::Heading, title)
    }

    fn section(&self, title: &str, lines: Vec<String>) -> Vec<String> {
        if lines.is_empty() {
            return lines;
        }
        let lines = lines.into_iter().map(|line| if line.is_empty() { line } else { format!("  {line}") });
        wrap_all(std::iter::once(self.heading(title)).chain(lines), self.width)
    }
}

/// The average traffic of a node on the cluster bus, to be appended to a line; empty if there was none.
pub(crate) fn bus_traffic(run: &Summary) -> String {
    let nodes = run.nodes.len() - run.names.standalone_servers.len();
    let node_ns = u128::from(run.sim_ns) * nodes as u128;
    let bytes = u128::from(run.circumstances.bus_bytes);
    match (bytes * 1_000_000_000).checked_div(node_ns) {
        None | Some(0) => String::new(),
        Some(rate) => {
            format!("; each node sent {}/s on the cluster bus, on average", size_in_words(rate as u64))
        }
    }
}

/// Keeps only both ends of each long stretch between two faults. `told` has the text of each line.
fn drop_middles(lines: &[StoryLine], told: &mut [Vec<String>]) {
    let mut start = 0;
    for stretch in lines.chunk_by(|_, next| next.sentence.symbol != Symbol::Fault) {
        if stretch.len() > 3 * STORY_END_SHOWN {
            let middle = &mut told[start + STORY_END_SHOWN..start + stretch.len() - STORY_END_SHOWN];
            middle.fill(Vec::new());
            middle[0] = Vec::from_iter(left_out(middle.len()).map(|line| format!(" {line}")));
        }
        start += stretch.len();
    }
}

/// The end of a list of which so many items are not shown.
pub fn left_out(count: usize) -> Option<String> {
    (count > 0).then(|| format!("… {count} more (-v shows them)"))
}

fn judgement(held: Option<bool>) -> (&'static str, Style) {
    match held {
        Some(true) => ("✓", Style::Good),
        Some(false) => ("✗", Style::Bad),
        None => ("–", Style::Doubt),
    }
}

/// Whether a fault had the required effect; `None` if it had no effect and needed none.
fn had_effect(fault: &FaultLedger) -> Option<bool> {
    if fault.fired() || fault.must_fire { Some(fault.fired()) } else { None }
}

fn fault_row(fault: &FaultLedger, digits: usize) -> Vec<String> {
    let began = match fault.executions.as_slice() {
        [] => "never began".to_owned(),
        [once] => stamp(once.start_ns, digits),
        [first, later @ ..] => format!("{} and {} more", stamp(first.start_ns, digits), later.len()),
    };
    let counts = fault.effect.iter().filter(|(_, count)| **count > 0);
    let effect = match fault.fired() {
        true => counts.map(|(what, count)| format!("{what}: {count}")).collect::<Vec<_>>().join(", "),
        false => "no effect".to_owned(),
    };
    let mark = judgement(had_effect(fault)).0.to_owned();
    vec![mark, fault.id.clone(), fault.word().to_owned(), listed(&fault.overall().labels()), began, effect]
}

/// The alignment of the columns of [`node_row`].
const NODE_COLUMNS: [Align; 8] = [
    Align::Left,
    Align::Left,
    Align::Right,
    Align::Right,
    Align::Left,
    Align::Right,
    Align::Right,
    Align::Left,
];

fn node_row(node: &NodeSummary, current_epoch: Option<Epoch>) -> Vec<String> {
    let role = match &node.master {
        Some(master) => format!("{} of {master}", node.role),
        None => node.role.to_string(),
    };
    let slots = match node.slots.len() {
        0 => "–".to_owned(),
        count => format!("{} ({count})", node.slots),
    };
    let dash = || "–".to_owned();
    let offset = node.offset.map_or_else(dash, |offset| offset.0.to_string());
    let lag = node.lag.map_or_else(dash, |lag| lag.to_string());
    let current_epoch = current_epoch.map_or_else(dash, |epoch| epoch.to_string());
    // A node without a process has no view, although the summary has default values for it.
    let has_view = node.offset.is_some();
    let config_epoch = if has_view { node.config_epoch.to_string() } else { dash() };
    let state = if has_view { node.state.to_string() } else { dash() };
    vec![node.name.clone(), role, config_epoch, current_epoch, state, offset, lag, slots]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::example;

    fn about() -> RunInfo {
        RunInfo {
            options: vec![("scenario".into(), "a master dies".into()), ("seed".into(), "7".into())],
            wall_ms: 1.25,
            reproduction: "rcsim run x.json --seed 7".into(),
            ..RunInfo::default()
        }
    }

    #[test]
    fn the_whole_report() {
        let text = human_within(&example::summary(), &about(), Some(Interest::Story), 100, &Plain);
        example::check("report.txt", &text);
    }

    #[test]
    fn the_last_line_repeats_the_run_at_every_level() {
        for level in [None, Some(Interest::Story), Some(Interest::Detail), Some(Interest::Trace)] {
            let text = human(&example::summary(), &about(), level, &Plain);
            assert_eq!(text.lines().last(), Some("rcsim run x.json --seed 7"));
        }
    }

    #[test]
    fn a_wrapped_report_fits_and_keeps_every_word() {
        let report =
            |width| human_within(&example::summary(), &about(), Some(Interest::Detail), width, &Plain);
        let words = |text: &str| -> Vec<String> {
            text.replace([':', ',', '[', ']'], "").split_whitespace().map(str::to_owned).collect()
        };
        let narrow = report(100);
        assert!(narrow.lines().all(|line| line.chars().count() <= 100), "{narrow}");
        assert_eq!(words(&narrow), words(&report(usize::MAX)));
    }

    #[test]
    fn without_a_level_only_what_is_wrong_is_shown() {
        let text = human(&example::summary(), &about(), None, &Plain);
        assert!(!text.contains("✓") && !text.contains("T+25.102s v"), "{text}");
        assert!(
            text.contains("✗  partition-1") && text.contains("✗ two replicas were elected in one epoch (S3)"),
            "{text}"
        );
    }
}
