//! The lines at the end of every report: time down, requests served, writes lost, what is still wrong, and what was not
//! judged. The figures are those of [`rcsim_observe::Impact`].
//!
//! | Module | Contents |
//! |---|---|
//! | `downtime` | the outages in words |
//! | `writes` | the time without writes |
//! | `lost` | lost writes, and lost and evicted keys |
//! | `causes` | the words for the causes of outages |
//! | `faults` | the table with the cost of each fault |
//! | `elections` | competing elections |
//! | `assumptions` | the reruns with other values for what the scenario does not give |
//! | `link_backlogs` | the bus messages that piled up in a node |
//! | `differences` | the known differences from real servers that the run has touched |
//! | `short` | the rows of a report on one screen |
//! | `json` | the figures and the lines as JSON |

pub mod assumptions;
pub(crate) mod causes;
mod differences;
mod downtime;
mod elections;
mod faults;
mod json;
pub mod link_backlogs;
mod lost;
mod short;
mod writes;

use litemap::LiteMap;
use rcsim_observe::impact::SLOW_REQUEST_NS;
use rcsim_observe::{NodeStatus, Place, Summary};
use rcsim_protocol::phrases::{agreeing, counted_with_commas, enumerated, with_commas};

use crate::client_failures::commonest_reason;
use crate::ending::{Remarks, remarks};
use crate::escape::in_line;
use crate::fitted::wrap;
use crate::narration::{named, shortened_list};
use crate::paint::{Paint, Style};
use crate::time::{length, rounded, second_digits, stamp};
use crate::unjudged::UnjudgedGroup;
use crate::verdict::{self, Membership};
pub use causes::past_tense;
pub use downtime::{DEGRADED_LINKS, TimeDown, has_degraded_links, shard_in_words};
pub(crate) use faults::fault_table;
pub use faults::outcome_in_words;
pub use json::{rows_to_json, to_json};
pub(crate) use lost::size_in_words;
use lost::{evicted, lost};
pub use lost::{keys_in_words, lost_data_clause};
pub(crate) use short::{Told, short_rows};

/// The width of the labels, with the blanks around them.
const LABEL_WIDTH: usize = 14;
/// The failed operations that are listed without details.
const FAILURES_SHOWN: usize = 2;

/// The answer to one question about a run or a sweep.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AnswerRow {
    /// The question, in at most 10 characters: `down`, `requests`, `lost`, `at the end`, `not judged`.
    pub label: &'static str,
    /// The answer, and then its details.
    pub lines: Vec<String>,
    /// [`Style::Good`] if all is well, [`Style::Down`] for a cost, [`Style::Doubt`] if rcsim cannot tell.
    pub style: Style,
}

impl AnswerRow {
    /// A row with one line.
    pub fn new(label: &'static str, style: Style, line: impl Into<String>) -> AnswerRow {
        AnswerRow { label, lines: vec![line.into()], style }
    }

    /// Adds details.
    #[must_use]
    pub fn with(mut self, lines: impl IntoIterator<Item = String>) -> AnswerRow {
        self.lines.extend(lines);
        self
    }

    /// Keeps only so many details, and marks the last line if there were more.
    #[must_use]
    pub fn shortened(mut self, details: usize) -> AnswerRow {
        let hidden = self.lines.len().saturating_sub(1 + details);
        if hidden > 0 {
            self.lines.truncate(1 + details);
            self.lines[details] += &format!(" (+{hidden} with -v)");
        }
        self
    }

    /// A row that lists problems, or says `otherwise` if there are none.
    pub fn listing(label: &'static str, style: Style, lines: Vec<String>, otherwise: &str) -> AnswerRow {
        if lines.is_empty() {
            AnswerRow::new(label, Style::Good, otherwise)
        } else {
            AnswerRow { label, lines, style }
        }
    }
}

/// The rows for a run. Without `has_details`, only the longest of many outages are listed.
pub fn rows(run: &Summary, has_details: bool) -> Vec<AnswerRow> {
    let mut rows = vec![downtime::row(run, has_details)];
    rows.extend(writes::row(run));
    rows.extend([requests(run), lost(run)]);
    rows.extend(occasional_rows(run, has_details));
    rows.push(at_the_end(run));
    rows.extend(weaknesses(run));
    rows.push(not_judged(run, has_details));
    rows
}

/// The rows for a page, which has room for all details. The causes come first, and the advice after them.
pub fn rows_of_page(run: &Summary) -> Vec<AnswerRow> {
    [crate::causes::rows(run, &run.impact.causes, true), crate::advice::rows(run), rows(run, true)].concat()
}

/// The rows that most runs do not have.
fn occasional_rows(run: &Summary, has_details: bool) -> Vec<AnswerRow> {
    let mut rows =
        Vec::from_iter([evicted(run), failed(run, has_details), healed(run)].into_iter().flatten());
    rows.extend(crate::long_operations::rows(run).chain(crate::loops::row(run)).chain(elections::row(run)));
    rows.extend(assumptions::row(run));
    rows.extend(link_backlogs::row(run).into_iter().chain(differences::row(run)));
    rows.extend(crate::applications::rows(run));
    rows
}

fn weaknesses(run: &Summary) -> Option<AnswerRow> {
    let lines = verdict::known_weaknesses(run);
    (!lines.is_empty()).then_some(AnswerRow { label: "weaknesses", lines, style: Style::Down })
}

/// The rows as indented lines of at most `width` characters.
pub fn lines(rows: &[AnswerRow], width: usize, paint: &dyn Paint) -> Vec<String> {
    let mut text = Vec::new();
    for row in rows {
        let room = width.saturating_sub(LABEL_WIDTH);
        let mut margin =
            format!("  {}{:2$}", paint.paint(row.style, row.label), "", LABEL_WIDTH - 2 - row.label.len());
        for line in row.lines.iter().flat_map(|line| wrap(&in_line(line), room, "  ")) {
            text.push(std::mem::replace(&mut margin, " ".repeat(LABEL_WIDTH)) + &line);
        }
    }
    text
}

/// A share with one decimal, which is 0 only for none and 100 only for all: `41.9 %`.
pub fn percent(part: u64, all: u64) -> String {
    let tenths = (u128::from(part) * 1000 + u128::from(all / 2)) / u128::from(all.max(1));
    let tenths = if part == 0 || part == all { tenths } else { tenths.clamp(1, 999) };
    format!("{}.{} %", tenths / 10, tenths % 10)
}

fn requests(run: &Summary) -> AnswerRow {
    let row = |style, line: String| AnswerRow::new("requests", style, line);
    let impact = &run.impact;
    let requests = impact.requests;
    let due = with_commas(impact.requests.due());
    let row = match requests.not_served() {
        _ if run.names.clients.is_empty() => {
            row(Style::Doubt, "not measured, because the scenario has no clients".to_owned())
        }
        _ if requests.due() == 0 => row(Style::Doubt, "the clients sent none".to_owned()),
        0 if impact.downtimes.is_empty() => row(Style::Good, format!("all {due} served")),
        0 => row(Style::Good, format!("all {due} served, counting those that waited or were retried")),
        missed => {
            let share = percent(requests.served, requests.due());
            let fates = [
                (requests.failed, "failed"),
                (requests.unanswered, "got no reply"),
                (requests.unsent, "never sent, because the client was stuck"),
            ];
            let fates = fates.iter().filter(|(count, _)| *count > 0);
            let fates: Vec<String> =
                fates.map(|(count, fate)| format!("{} {fate}", with_commas(*count))).collect();
            let reason = commonest_reason(run).map(|why| format!("most often: {why}"));
            row(Style::Down, format!("{share} served; {} of {due} not served", with_commas(missed)))
                .with([fates.join("; ")])
                .with(reason)
                .with(worst_client(run))
        }
    };
    let slowest_ns = if impact.slow_requests > 0 { impact.slowest_ns() } else { None };
    let slow = slowest_ns.map(|slowest_ns| {
        let count = counted_with_commas(impact.slow_requests, "served request");
        let limit = length(SLOW_REQUEST_NS);
        format!("{count} took over {limit}, up to {}", rounded(slowest_ns))
    });
    row.with(slow).with(request_caveats(run))
}

/// What the share of served requests does not show.
fn request_caveats(run: &Summary) -> Vec<String> {
    let stale = (run.clients.stale_reads > 0).then(|| {
        let reads = counted_with_commas(run.clients.stale_reads, "read");
        format!("{reads} returned stale data, up to {} out of date", rounded(run.clients.stalest_ns))
    });
    let attempts = (run.impact.requests.not_served() > 0 && !run.applications.is_empty())
        .then(|| "each attempt of an application counts, even if its retry succeeded".to_owned());
    stale.into_iter().chain(attempts).collect()
}

/// The client with the smallest share of served requests, if there are several.
fn worst_client(run: &Summary) -> Option<String> {
    let all = &run.impact.requests_by_client;
    let busy = (0..).zip(all).filter(|(_, it)| it.due() > 0 && all.len() > 1);
    let (client, worst) =
        busy.min_by_key(|(_, it)| u128::from(it.served) * 1_000_000 / u128::from(it.due()))?;
    let share = percent(worst.served, worst.due());
    let missed = with_commas(worst.not_served());
    Some(format!("worst client: {}, {share} served; {missed} not served", run.names.client(client)))
}

fn failed(run: &Summary, has_details: bool) -> Option<AnswerRow> {
    let all = &run.impact.failed_operations;
    let shown = if has_details { all.len() } else { all.len().min(FAILURES_SHOWN) };
    let mut lines: Vec<String> =
        all[..shown].iter().map(|it| crate::failed_operations::in_words(it, run)).collect();
    lines.extend(crate::human::left_out(all.len() - shown));
    (!lines.is_empty()).then_some(AnswerRow { label: "failed", lines, style: Style::Down })
}

fn healed(run: &Summary) -> Option<AnswerRow> {
    let impact = &run.impact;
    let at = stamp(impact.healed_ns?, second_digits(run));
    // The final heal also ends the grace period of a `stop` whose process has long exited, which is nothing to report.
    if impact.healed_faults.is_empty() {
        return None;
    }
    let faults =
        shortened_list(impact.healed_faults.iter().map(|fault| run.faults[*fault].id.clone()).collect());
    let has_clients = run.names.clients.len() > run.applications.len();
    let requests = if has_clients { "; later requests do not count" } else { "" };
    Some(AnswerRow::new(
        "healed",
        Style::Doubt,
        format!("rcsim itself ended {faults} at {at}, to judge the recovery{requests}"),
    ))
}

fn at_the_end(run: &Summary) -> AnswerRow {
    let Remarks { state, lines: details, .. } = remarks(run);
    let problems = node_problems(run);
    let state = match state {
        Some(state) => state,
        None if run.impact.why_downtime_is_unknown.is_some() || !run.impact.failing_clients.is_empty() => {
            "all slots have a master".to_owned()
        }
        None if problems.is_empty() && details.is_empty() => {
            return AnswerRow::new("at the end", Style::Good, "all slots are served, and every node is up");
        }
        None => "all slots are served".to_owned(),
    };
    let line = [state].into_iter().chain(problems).collect::<Vec<_>>().join("; ");
    AnswerRow::new("at the end", Style::Down, line).with(details)
}

/// What is wrong with single nodes and zones at the end.
fn node_problems(run: &Summary) -> Vec<String> {
    let mut problems = stopped_nodes(run);
    problems.extend(Membership::of(run).clauses(&run.names));
    problems.extend(verdict::zones_at_risk(run));
    problems.extend(crate::outline::returned_nodes(run));
    problems
}

/// The clauses for the nodes that do not run.
fn stopped_nodes(run: &Summary) -> Vec<String> {
    let clause = |roles: &[NodeStatus], state: &str| {
        let nodes = (0..).map(Place).zip(&run.nodes).filter(|(_, node)| roles.contains(&node.role));
        let places: Vec<Place> = nodes.map(|(place, _)| place).collect();
        let is = agreeing(places.len(), "is", "are");
        (!places.is_empty()).then(|| format!("{} {is} {state}", named(&places, &run.names)))
    };
    [clause(&[NodeStatus::Down, NodeStatus::Off], "down"), clause(&[NodeStatus::Paused], "paused")]
        .into_iter()
        .flatten()
        .collect()
}

/// The expectations that were not checked, as quoted sentences, by reason.
fn unchecked_expectations(run: &Summary) -> LiteMap<&str, Vec<String>> {
    let mut groups: LiteMap<&str, Vec<String>> = LiteMap::new();
    for expectation in &run.unchecked {
        groups.entry(&expectation.reason).or_default().push(format!("\"{}\"", expectation.title));
    }
    groups
}

fn not_judged(run: &Summary, has_details: bool) -> AnswerRow {
    let line =
        |group: &UnjudgedGroup<'_>| format!("{}, because {}", group.names(has_details), group.reason());
    let mut lines: Vec<String> = UnjudgedGroup::all_of(run).iter().map(line).collect();
    let mut open = run.expectations.iter().filter(|it| it.held().is_none()).count() as u64;
    for (reason, texts) in unchecked_expectations(run) {
        open = open.saturating_sub(texts.len() as u64);
        let noun = agreeing(texts.len(), "expectation", "expectations");
        let list = if has_details { enumerated(&texts, "and") } else { shortened_list(texts) };
        lines.push(format!("the {noun} {list}, because {reason}"));
    }
    let unchecked = run.consistency.as_ref().map_or(0, |it| (it.unchecked.len() + it.undecided.len()) as u64);
    let others = [
        (open > 0).then(|| counted_with_commas(open, "expectation")),
        (unchecked > 0).then(|| format!("the linearizability of {}", counted_with_commas(unchecked, "key"))),
    ];
    let others: Vec<String> = others.into_iter().flatten().collect();
    lines.extend((!others.is_empty()).then(|| enumerated(&others, "and")));
    AnswerRow::listing("not judged", Style::Doubt, lines, "nothing")
}

#[cfg(test)]
mod tests {
    use rcsim_observe::Impact;

    use super::*;
    use crate::example;
    use crate::paint::Plain;

    #[test]
    fn a_share_is_not_rounded_to_all_or_nothing() {
        let shares = [0, 1, 41_900, 99_999, 100_000].map(|part| percent(part, 100_000));
        assert_eq!(shares, ["0.0 %", "0.1 %", "41.9 %", "99.9 %", "100.0 %"]);
    }

    #[test]
    fn what_cannot_be_observed_is_not_reported_as_fine() {
        let why = || Some("n1 is hidden".to_owned());
        let impact =
            Impact { why_downtime_is_unknown: why(), why_losses_are_unknown: why(), ..Impact::default() };
        let mut run = example::with_unjudged("");
        run.impact = impact;
        let text = lines(&rows(&run, false), usize::MAX, &Plain);
        assert_eq!(text[0], "  down        not measured, because n1 is hidden");
        assert!(text.contains(&"  lost        not measured, because n1 is hidden".to_owned()), "{text:#?}");
    }

    #[test]
    fn an_expectation_that_was_not_checked_is_named_with_the_reason() {
        let mut run = example::with_unjudged("");
        run.expectations.push(rcsim_observe::summary::ExpectationResult {
            text: "n1 is a replica".to_owned(),
            outcome: rcsim_observe::ExpectationOutcome::CutShort,
            seen: String::new(),
        });
        run.unchecked =
            vec![rcsim_observe::Unjudged::new("expect-1", "n1 is a replica", "a server had crashed")];

        let line = "the expectation \"n1 is a replica\", because a server had crashed".to_owned();
        let row = not_judged(&run, false);
        assert!(row.lines.contains(&line), "{row:?}");
    }
}
