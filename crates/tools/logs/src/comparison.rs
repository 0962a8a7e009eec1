//! What the logs say beside what a run did: both are reduced to the same moments, and put in pairs.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{Event, Summary};
use rcsim_protocol::{Gather, SharedSort};
use rcsim_report::table::{Align, table};
use rcsim_scenario::LogMoment;
use serde_json::{Value, json};

use crate::recorded_scenario::SAME_MS;

/// More rows than this are counted, not shown.
const SHOWN: usize = 30;

/// Something that happened in the log, in the run, or in both.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pair {
    /// The name of the event.
    pub event: String,
    /// Where it happened; `None` if only the first node that saw it counts.
    pub node: Option<String>,
    /// The node that it is about.
    pub about: Option<String>,
    /// When it happened in the log, in ms of virtual time.
    pub log_ms: Option<u64>,
    /// When it happened in the run.
    pub run_ms: Option<u64>,
}

/// An event without its time.
type EventIdentity = (String, Option<String>, Option<String>);

/// The moments of the log and those of the run, in order; empty if the scenario has no log.
pub fn compare(log: &[LogMoment], run: &Summary) -> Vec<Pair> {
    if log.is_empty() {
        return Vec::new();
    }
    let mut times: BTreeMap<EventIdentity, (Vec<u64>, Vec<u64>)> = BTreeMap::new();
    let mut last_seen: BTreeMap<EventIdentity, u64> = BTreeMap::new();
    for moment in log {
        let what = (moment.event.clone(), moment.node.clone(), moment.about.clone());
        times.entry(what).or_default().0.push(moment.at.as_millis());
    }
    // What the log never speaks of is not compared, but a promotion counts.
    let named: BTreeSet<&str> = log.iter().map(|moment| moment.event.as_str()).chain(["promoted"]).gather();
    for (at_ms, what) in of_run(run).into_iter().filter(|(_, what)| named.contains(what.0.as_str())) {
        // Of what all nodes see, the first one counts, as in the log.
        let last_ms = last_seen.insert(what.clone(), at_ms);
        let is_same = |last_ms: u64| what.1.is_none() && at_ms - last_ms <= SAME_MS.unsigned_abs();
        if !last_ms.is_some_and(is_same) {
            times.entry(what).or_default().1.push(at_ms);
        }
    }
    let mut pairs = Vec::new();
    for ((event, node, about), (in_log, in_run)) in times {
        for index in 0..in_log.len().max(in_run.len()) {
            let event = event.clone();
            let node = node.clone();
            let about = about.clone();
            let log_ms = in_log.get(index).copied();
            let run_ms = in_run.get(index).copied();
            pairs.push(Pair { event, node, about, log_ms, run_ms });
        }
    }
    pairs.shared_sort_by_key(|pair| (pair.log_ms.or(pair.run_ms), pair.event.clone()));
    pairs
}

fn of_run(run: &Summary) -> Vec<(u64, EventIdentity)> {
    let mut moments = Vec::new();
    for record in &run.records {
        let Some(place) = record.place else { continue };
        let (is_local, about) = match &record.event {
            Event::Fail { subject, .. } | Event::FailReceived { subject, .. } => (false, Some(*subject)),
            Event::StateFail { .. } | Event::StateOk => (false, None),
            Event::ElectionStarted { .. } | Event::Promoted { .. } => (true, None),
            Event::Reconfigured { master, .. } => (true, Some(*master)),
            _ => continue,
        };
        let event = match record.event.name() {
            "fail-received" => "fail",
            name => name,
        };
        let node = is_local.then(|| run.names.place(place));
        let about = about.map(|about| run.names.node(about));
        moments.push((record.at_ns / 1_000_000, (event.to_owned(), node, about)));
    }
    moments
}

impl Pair {
    /// What happened, as a sentence.
    fn text(&self) -> String {
        let node = self.node.as_deref().unwrap_or_default();
        let about = self.about.as_deref().unwrap_or_default();
        match self.event.as_str() {
            "fail" => format!("{about} is marked FAIL"),
            "state-fail" => "the cluster is down (state fail)".to_owned(),
            "state-ok" => "the cluster is up (state ok)".to_owned(),
            "election-started" => format!("{node} asks for votes"),
            "promoted" => format!("{node} is promoted"),
            "reconfigured" => format!("{node} follows {about}"),
            other => [node, other, about].join(" ").trim().to_owned(),
        }
    }
}

/// The comparison as lines: a table, and where log and run part.
pub fn lines(pairs: &[Pair]) -> Vec<String> {
    let at = |ms: Option<u64>| ms.map_or("–".to_owned(), |ms| format!("T+{}.{:03}s", ms / 1000, ms % 1000));
    let mut rows = vec![["", "log", "simulation"].map(str::to_owned).to_vec()];
    rows.extend(pairs.iter().take(SHOWN).map(|pair| vec![pair.text(), at(pair.log_ms), at(pair.run_ms)]));
    let mut lines = table(&rows, &[Align::Left, Align::Right, Align::Right]);
    if pairs.len() > SHOWN {
        lines.push(format!("… {} more (--format json has them)", pairs.len() - SHOWN));
    }
    lines.push(parting(pairs));
    lines
}

/// Where log and run part: at the first promotion that only one of them has, or else at the first other event.
fn parting(pairs: &[Pair]) -> String {
    let is_lonely = |pair: &&Pair| pair.log_ms.is_none() != pair.run_ms.is_none();
    let promotion = pairs.iter().filter(|pair| pair.event == "promoted").find(is_lonely);
    let Some(pair) = promotion.or_else(|| pairs.iter().find(is_lonely)) else {
        let apart_ms = pairs.iter().filter_map(|pair| Some(pair.log_ms?.abs_diff(pair.run_ms?))).max();
        return match apart_ms.filter(|ms| *ms > SAME_MS.unsigned_abs()) {
            Some(ms) => {
                format!("they agree on the events, but the times differ by up to {} s", ms.div_ceil(1000))
            }
            None => "they agree".to_owned(),
        };
    };
    let (with, without) =
        if pair.log_ms.is_some() { ("the log", "the simulation") } else { ("the simulation", "the log") };
    let agreed = if promotion.is_none() && pairs.iter().any(|pair| pair.event == "promoted") {
        "they agree on every promotion, but differ here: "
    } else {
        "they differ here: "
    };
    format!("{agreed}{} in {with}, not in {without}", pair.text())
}

/// The comparison for programs.
pub fn to_json(pairs: &[Pair]) -> Value {
    let pair = |pair: &Pair| {
        json!({
            "event": pair.event,
            "node": pair.node,
            "about": pair.about,
            "log_ms": pair.log_ms,
            "run_ms": pair.run_ms,
        })
    };
    pairs.iter().map(pair).collect()
}
