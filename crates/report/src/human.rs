//! The complete report for users: options, story, findings, expectations, tables, verdict, and in the last line the
//! command that repeats the run.
//!
//! Colour never carries information alone: lines of the story have symbols (`!` fault, `^` better, `v` worse, `✗`
//! violation, `·` others), results have ✓ (satisfied), ✗ (violated) and – (undecided).

use rcsim_observe::summary::{ExpectationResult, Failover, FaultLedger, Millis, NodeSummary};
use rcsim_observe::{BinaryReport, Event, Finding, Record, Summary};

use crate::binaries;
use crate::client_failures;
use crate::escape::in_line;
use crate::history;
use crate::losses;
use crate::narration::{aligned, listed, narrate, story};
use crate::paint::{Paint, Style};
use crate::programs;
use crate::sentence::Interest;
use crate::similar_findings::{SimilarFindings, similar_findings};
use crate::table::{Align, table};
use crate::time::{length, second_digits, stamp};
use crate::verdict::VerdictText;

/// Number of events before a finding, and number of nodes, that are shown without details.
const LED_BY_SHOWN: usize = 10;
const NODES_SHOWN: usize = 24;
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
/// findings, missed expectations, the verdict and the command.
pub fn human(summary: &Summary, about: &RunInfo, level: Option<Interest>, paint: &dyn Paint) -> String {
    let page = RunReport { summary, about, level, paint };
    let mut sections = Vec::new();
    if level.is_some() {
        sections.extend([page.options(), page.story()]);
    }
    sections.extend([page.findings(), page.expectations()]);
    if level.is_some() {
        sections.push(page.section("log and simulation", about.comparison.clone()));
        sections.push(page.failovers());
    }
    sections.push(page.faults());
    if level.is_some() {
        sections.extend(programs::sections(summary, level, paint));
        sections.extend([page.clients(), page.history(), page.nodes()]);
    }
    sections.push(page.section("servers", binaries::lines(&about.binaries, &summary.names)));
    sections.push(page.verdict());
    joined(sections)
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
    paint: &'a dyn Paint,
}

impl RunReport<'_> {
    fn options(&self) -> Vec<String> {
        let rows: Vec<Vec<String>> =
            self.about.options.iter().map(|(name, value)| vec![name.clone(), value.clone()]).collect();
        table(&rows, &[Align::Left, Align::Left])
    }

    fn story(&self) -> Vec<String> {
        let level = self.level.unwrap_or(Interest::Story);
        aligned(&story(self.summary, level), second_digits(self.summary.sim_ns), self.paint)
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
        let (finding, names) = (similar_findings.first, &self.summary.names);
        let digits = second_digits(self.summary.sim_ns);
        let times = match similar_findings.count() {
            1 => String::new(),
            count => format!(", {count} times"),
        };
        let at = stamp(finding.at_ns, digits);
        let head = format!("✗ {} ({}) {at}{times}", finding.id, finding.kind.name());
        let nodes: Vec<String> =
            similar_findings.places().into_iter().map(|place| names.place(place)).collect();
        let head = format!("{} {}", self.paint.paint(Style::Bad, &head), nodes.join(" "));
        let mut lines = vec![head.trim_end().to_owned()];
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
            lines.push(format!(
                "    a known weakness of real servers: {weakness} in docs/known-weaknesses.md"
            ));
        }
        if !finding.led_by.is_empty() {
            lines.push("    what led there:".to_owned());
        }
        // The commands of programs are left out; their effects are shown.
        let told = |record: &&Record| {
            self.level == Some(Interest::Trace) || !matches!(record.event, Event::ProgramAsked { .. })
        };
        let led_by: Vec<Record> = finding.led_by.iter().filter(told).cloned().collect();
        let shown = if self.has_details() { usize::MAX } else { LED_BY_SHOWN };
        let hidden = led_by.len().saturating_sub(shown);
        if hidden > 0 {
            lines.push(format!("      … {hidden} earlier events (-v shows them)"));
        }
        let led_by = narrate(&led_by[hidden..], names, &self.summary.faults, Interest::Trace);
        lines.extend(aligned(&led_by, digits, self.paint).into_iter().map(|line| format!("     {line}")));
        lines
    }

    /// Whether the report shows more than the story of the run.
    fn has_details(&self) -> bool {
        self.level > Some(Interest::Story)
    }

    /// Those that held are counted if there are many of them.
    fn expectations(&self) -> Vec<String> {
        let held = self.summary.expectations.iter().filter(|it| it.held == Some(true)).count();
        let are_counted = self.level.is_some() && !self.has_details() && held > HELD_SHOWN;
        let wanted =
            |it: &&ExpectationResult| it.held != Some(true) || (self.level.is_some() && !are_counted);
        let judged: Vec<&ExpectationResult> = self.summary.expectations.iter().filter(wanted).collect();
        let rows: Vec<Vec<String>> = judged
            .iter()
            .map(|it| vec![judgement(it.held).0.to_owned(), it.text.clone(), it.seen.clone()])
            .collect();
        let lines = table(&rows, &[Align::Left, Align::Left, Align::Left]);
        let lines = lines.iter().zip(judged).map(|(line, it)| self.paint.paint(judgement(it.held).1, line));
        let mut lines: Vec<String> = lines.collect();
        if are_counted {
            let all = self.summary.expectations.len();
            let (mark, style) = judgement(Some(true));
            let count = format!("{mark}  {held} of {all} held (-v lists them)");
            lines.push(self.paint.paint(style, &count));
        }
        self.section("expectations", lines)
    }

    fn failovers(&self) -> Vec<String> {
        let names = [
            "master",
            "cause",
            "down at",
            "PFAIL",
            "FAIL",
            "all know",
            "scheduled",
            "started",
            "promoted",
            "slots",
            "state ok",
            "winner",
            "epoch",
            "votes",
        ];
        let failovers = &self.summary.failovers;
        if failovers.is_empty() {
            return Vec::new();
        }
        let digits = second_digits(self.summary.sim_ns);
        let mut rows = vec![names.map(str::to_owned).to_vec()];
        rows.extend(failovers.iter().map(|failover| failover_row(failover, digits)));
        let mut align = [Align::Right; 14];
        align[..3].fill(Align::Left);
        align[11] = Align::Left;
        self.section("failovers (ms after the master was gone)", table(&rows, &align))
    }

    /// What each fault did. The story contains them already, so without details only those that had no effect.
    fn faults(&self) -> Vec<String> {
        let wanted = |fault: &&FaultLedger| {
            self.has_details() || (!fault.fired() && (fault.must_fire || self.level.is_some()))
        };
        let digits = second_digits(self.summary.sim_ns);
        let faults: Vec<&FaultLedger> = self.summary.faults.iter().filter(wanted).collect();
        let rows: Vec<Vec<String>> = faults.iter().map(|fault| fault_row(fault, digits)).collect();
        let lines = table(&rows, &[Align::Left; 6]);
        let style = |fault: &FaultLedger| judgement(had_effect(fault)).1;
        let lines = lines.iter().zip(&faults).map(|(line, fault)| self.paint.paint(style(fault), line));
        self.section("faults", lines.collect())
    }

    fn clients(&self) -> Vec<String> {
        let clients = self.summary.clients;
        if clients == Default::default() {
            return Vec::new();
        }
        let unanswered = match clients.unanswered {
            0 => String::new(),
            count => format!("{count} unanswered, "),
        };
        let mut lines = vec![format!(
            "{}  {} ok, {} failed, {} unknown, {unanswered}{} acknowledged writes lost",
            self.heading("clients"),
            clients.ok,
            clients.failed,
            clients.unknown,
            clients.lost_acknowledged
        )];
        let (digits, all) = (second_digits(self.summary.sim_ns), self.has_details());
        let most = if all { usize::MAX } else { FAILURES_SHOWN };
        lines.extend(client_failures::lines(self.summary, digits, most));
        if clients.unreachable_acknowledged > 0 {
            let unreachable = clients.unreachable_acknowledged;
            lines.push(format!(
                "{unreachable} acknowledged writes unreachable: no client can read them at the end"
            ));
        }
        if clients.stale_reads > 0 {
            let behind_ms = clients.stalest_ns.div_ceil(1_000_000);
            lines.push(format!("{} stale reads, behind by up to {behind_ms}ms", clients.stale_reads));
        }
        lines.extend(losses::lines(self.summary, digits));
        lines
    }

    fn history(&self) -> Vec<String> {
        let Some(found) = &self.summary.consistency else { return Vec::new() };
        let (digits, all) = (second_digits(self.summary.sim_ns), self.has_details());
        let mut lines = history::lines(found, &self.summary.names, digits, all);
        if let Some(first) = lines.first_mut() {
            *first = format!("{}  {first}", self.heading("history"));
        }
        lines
    }

    fn nodes(&self) -> Vec<String> {
        let all = &self.summary.nodes;
        let shown = if self.has_details() { all.len() } else { all.len().min(NODES_SHOWN) };
        let mut rows =
            vec![["node", "role", "epoch", "state", "offset", "lag", "slots"].map(str::to_owned).to_vec()];
        rows.extend(all[..shown].iter().map(node_row));
        let mut lines = table(&rows, &NODE_COLUMNS);
        if shown < all.len() {
            lines.push(format!("… {} more (-v shows them)", all.len() - shown));
        }
        if all.is_empty() { Vec::new() } else { self.section("nodes at the end", lines) }
    }

    fn verdict(&self) -> Vec<String> {
        let summary = self.summary;
        let text = VerdictText::of(summary).with_binaries(&self.about.binaries);
        let wall_ns = (self.about.wall_ms.max(0.0) * 1e6) as u64;
        let speed = summary.sim_ns.checked_div(wall_ns).map(|times| format!(", {times} x real time"));
        let mut lines = vec![format!("{} {}", self.paint.paint(text.style(), &text.head()), text.tail())];
        lines.extend(text.details);
        lines.extend(self.known_weaknesses());
        lines.extend([
            format!(
                "fingerprint {}, {} virtual, {} events, {} messages, {} wall{}",
                summary.fingerprint,
                length(summary.sim_ns),
                summary.events,
                summary.messages,
                length(wall_ns / 100_000 * 100_000),
                speed.unwrap_or_default()
            ),
            self.about.reproduction.clone(),
        ]);
        lines
    }

    /// Every occurrence of a known weakness. It may not count for the verdict, but is shown beside it.
    fn known_weaknesses(&self) -> Option<String> {
        let digits = second_digits(self.summary.sim_ns);
        let occurrence = |similar_findings: &SimilarFindings<'_>| {
            let (finding, weakness) = (similar_findings.first, similar_findings.first.known_as?);
            let times = if similar_findings.count() > 1 {
                format!(", {} times", similar_findings.count())
            } else {
                String::new()
            };
            Some(format!("{weakness} ({} at {}{times})", finding.id, stamp(finding.at_ns, digits)))
        };
        let all: Vec<String> = similar_findings(self.summary).iter().filter_map(occurrence).collect();
        (!all.is_empty()).then(|| format!("known weaknesses of real servers: {}", all.join(", ")))
    }

    fn heading(&self, title: &str) -> String {
        self.paint.paint(Style::Heading, title)
    }

    fn section(&self, title: &str, lines: Vec<String>) -> Vec<String> {
        if lines.is_empty() {
            return lines;
        }
        let lines = lines.into_iter().map(|line| format!("  {line}"));
        std::iter::once(self.heading(title)).chain(lines).collect()
    }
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
    let began = match fault.started_ns.as_slice() {
        [] => "never began".to_owned(),
        [once] => stamp(*once, digits),
        [first, ..] => format!("{} and {} more", stamp(*first, digits), fault.started_ns.len() - 1),
    };
    let counts = fault.effect.iter().filter(|(_, count)| **count > 0);
    let effect = match fault.fired() {
        true => counts.map(|(what, count)| format!("{what}: {count}")).collect::<Vec<_>>().join(", "),
        false => "no effect".to_owned(),
    };
    let mark = judgement(had_effect(fault)).0.to_owned();
    vec![mark, fault.id.clone(), fault.kind.clone(), listed(&fault.targets), began, effect]
}

fn failover_row(failover: &Failover, digits: usize) -> Vec<String> {
    let dash = || "–".to_owned();
    let down = failover.down_at_ms;
    let after = |stage: Option<Millis>| stage.map_or_else(dash, |stage| (stage.0 / 1000).to_string());
    let stages = [
        failover.first_pfail_ms,
        failover.first_fail_ms,
        failover.fail_known_by_all_ms,
        failover.election_scheduled_ms,
        failover.election_started_ms,
        failover.promoted_ms,
        failover.slots_agreed_ms,
        failover.cluster_ok_ms,
    ];
    let began = down.map_or_else(dash, |down| stamp(down.0 * 1000, digits));
    let mut row = vec![failover.master.clone(), failover.cause.clone(), began];
    row.extend(stages.map(after));
    row.push(failover.winner.clone().unwrap_or_else(dash));
    row.push(failover.epoch.map_or_else(dash, |epoch| epoch.to_string()));
    row.push(failover.votes.map_or_else(dash, |votes| votes.to_string()));
    row
}

/// The alignment of the columns of [`node_row`].
const NODE_COLUMNS: [Align; 7] =
    [Align::Left, Align::Left, Align::Right, Align::Left, Align::Right, Align::Right, Align::Left];

fn node_row(node: &NodeSummary) -> Vec<String> {
    let role = match &node.master {
        Some(master) => format!("{} of {master}", node.role),
        None => node.role.to_owned(),
    };
    let slots = match node.slots.len() {
        0 => "–".to_owned(),
        count => format!("{} ({count})", node.slots),
    };
    let dash = || "–".to_owned();
    let offset = node.offset.map_or_else(dash, |offset| offset.0.to_string());
    let lag = node.lag.map_or_else(dash, |lag| lag.to_string());
    let [epoch, state] = [node.config_epoch.to_string(), node.state.to_owned()];
    vec![node.name.clone(), role, epoch, state, offset, lag, slots]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::example;
    use crate::paint::Plain;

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
        let text = human(&example::summary(), &about(), Some(Interest::Story), &Plain);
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
    fn without_a_level_only_what_is_wrong_is_shown() {
        let text = human(&example::summary(), &about(), None, &Plain);
        assert!(!text.contains("✓") && !text.contains("T+25.102s"), "{text}");
        assert!(text.contains("✗  partition-1") && text.contains("✗ S3 (safety)"), "{text}");
    }
}
