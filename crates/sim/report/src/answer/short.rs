//! The rows of a report on one screen. They leave out what says nothing, and what the lines above have said.

use rcsim_observe::impact::Downtime;
use rcsim_observe::{Event, Summary};

use super::lost::{loss_causes, lost};
use super::{AnswerRow, at_the_end, downtime, node_problems, not_judged, occasional_rows};
use super::{request_caveats, requests, weaknesses, writes};
use crate::ending::remarks;
use crate::paint::Style;
use crate::time::rounded;
use crate::verdict::is_loss_by_design;

/// What a report has said before these rows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Told {
    /// The number of all lost writes.
    pub(crate) loss_count: bool,
    /// The number of the lost keys of the data set.
    pub(crate) key_count: bool,
    /// The cause of the lost writes.
    pub(crate) loss_cause: bool,
    /// The cause of an outage.
    pub(crate) outage_cause: bool,
    /// That slots are still down or open at the end.
    pub(crate) final_state: bool,
}

/// The cost of a run, and what is still wrong or was not judged.
pub(crate) fn short_rows(run: &Summary, told: Told) -> Vec<AnswerRow> {
    let mut rows = vec![down(run, told)];
    rows.extend(writes::row(run));
    if run.names.clients.is_empty() && !run.impact.has_data_set {
        let line = "not measured, nor are lost writes, because the scenario has no clients";
        rows.push(AnswerRow::new("requests", Style::Doubt, line));
    } else {
        rows.push(served(run));
        rows.extend(losses(run, told));
    }
    rows.extend(occasional_rows(run, false));
    rows.extend(unwon_epoch(run));
    rows.extend(ending(run, told));
    rows.extend(weaknesses(run));
    rows.extend(Some(not_judged(run, false)).filter(|row| row.style != Style::Good));
    rows
}

fn down(run: &Summary, told: Told) -> AnswerRow {
    let mut row = downtime::row(run, false);
    let outages = &run.impact.downtimes;
    if outages.len() > 1 {
        let longest_ns = outages.iter().map(Downtime::length_ns).max().unwrap_or_default();
        row.lines[0] += &format!("; the longest took {}", rounded(longest_ns));
    }
    if outages.len() > 1 || told.outage_cause {
        row.lines.truncate(1);
        row.lines.extend(downtime::caveat(run));
    }
    row
}

fn served(run: &Summary) -> AnswerRow {
    let mut row = requests(run);
    // If all were served, the only details are slow and stale requests.
    if run.impact.requests.not_served() > 0 {
        row.lines.truncate(1);
        row.lines.extend(request_caveats(run));
    }
    row
}

fn losses(run: &Summary, told: Told) -> Option<AnswerRow> {
    let impact = &run.impact;
    let mut row = lost(run);
    if told.key_count {
        row.lines.remove(0);
    }
    let is_plain =
        impact.data_losses.is_empty() && !impact.has_background_writes && !impact.may_hide_lost_writes();
    if run.losses.is_empty() || !is_plain {
        return Some(row);
    }
    row.lines.truncate(usize::from(!told.loss_count));
    if !told.loss_cause {
        row.lines.extend(loss_causes(run));
        row.lines.extend(crate::losses::of_application(run));
    }
    if told.loss_count && is_loss_by_design(run) {
        let subject = if row.lines.is_empty() { "the writes above, " } else { "" };
        row.lines.push(format!("{subject}by design: Redis does not guarantee durability in this case"));
    }
    if row.lines.is_empty() { None } else { Some(row) }
}

/// An election raises the current epoch for good, even if it fails. That is worth a row once the cluster is whole again.
fn unwon_epoch(run: &Summary) -> Option<AnswerRow> {
    let epoch = *run.circumstances.current_epochs.iter().flatten().max()?;
    let has = |is_meant: &dyn Fn(&Event) -> bool| run.records.iter().any(|record| is_meant(&record.event));
    let was_asked =
        has(&|event| matches!(event, Event::ElectionStarted { epoch: asked, .. } if *asked == epoch));
    let was_won = has(&|event| matches!(event, Event::ElectionWon { epoch: won, .. } if *won == epoch));
    let line = format!("the current epoch has risen to {epoch}, in an election that nobody has won");
    (was_asked && !was_won && run.ending.is_up()).then(|| AnswerRow::new("epoch", Style::Heading, line))
}

fn ending(run: &Summary, told: Told) -> Option<AnswerRow> {
    let mut row = at_the_end(run);
    if told.final_state {
        let problems = node_problems(run);
        row.lines = Vec::from_iter((!problems.is_empty()).then(|| problems.join("; ")));
        row.lines.extend(remarks(run).lines);
    }
    if row.style == Style::Good || row.lines.is_empty() { None } else { Some(row) }
}
