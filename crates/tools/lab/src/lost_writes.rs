//! Lost writes in groups that share a fate: the node that acknowledged them, and the moment at which they were gone.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{Event, Loss, LossCause, Place, Record, Summary};
use serde_json::{Value, json};

use crate::frames::millis;

/// The acknowledgements of a group are given as at most this many points.
const MOST_POINTS: usize = 400;

/// Lost writes with the same fate, in the order of their acknowledgement.
pub(crate) struct LossGroup<'a> {
    fate: Fate,
    losses: Vec<&'a Loss>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Fate {
    by: Option<Place>,
    /// The node that served their slots without them.
    owner: Place,
    end: End,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum End {
    /// They never reached the owner, and the acknowledging node dropped its data at this time in ns, if ever.
    NotReplicated { dropped_ns: Option<u64> },
    /// They were found missing in this second. Other nodes may have had them before.
    Missing { second: u64 },
}

/// The writes that were acknowledged up to a time and are lost at the end of the run.
pub(crate) fn loss_groups(run: &Summary, end_ns: u64) -> Vec<LossGroup<'_>> {
    if run.losses.is_empty() {
        return Vec::new();
    }
    let drops: Vec<&Record> = run.records.iter().filter(|record| drops_data(&record.event)).collect();
    let mut groups: BTreeMap<Fate, Vec<&Loss>> = BTreeMap::new();
    for loss in run.losses.iter().filter(|loss| loss.acknowledged_ns <= end_ns) {
        let by = loss.acknowledged_by;
        let owner = loss.owner;
        let end = match by.is_some_and(|by| by != owner) && never_reached_owner(loss.cause) {
            true => End::NotReplicated { dropped_ns: dropped_ns(loss, &drops) },
            false => End::Missing { second: loss.noticed_ns / 1_000_000_000 },
        };
        groups.entry(Fate { by, owner, end }).or_default().push(loss);
    }
    groups.into_iter().map(|(fate, losses)| LossGroup { fate, losses }).collect()
}

fn drops_data(event: &Event) -> bool {
    matches!(
        event,
        Event::Crashed | Event::PoweredOff | Event::Exited { .. } | Event::ReplicationUp { full: true, .. }
    )
}

/// When the acknowledging node dropped a write. A reply can arrive after the end of its process, so a process that has
/// ended shortly before counts too.
fn dropped_ns(loss: &Loss, drops: &[&Record]) -> Option<u64> {
    const REPLY_NS: u64 = 100_000_000;
    let is_later = |record: &Record| match record.event {
        Event::ReplicationUp { .. } => record.at_ns >= loss.acknowledged_ns,
        _ => record.at_ns + REPLY_NS >= loss.acknowledged_ns,
    };
    drops.iter().find(|record| record.place == loss.acknowledged_by && is_later(record)).map(|it| it.at_ns)
}

const fn never_reached_owner(cause: LossCause) -> bool {
    matches!(
        cause,
        LossCause::ReplicationWindow
            | LossCause::IsolatedMaster
            | LossCause::LastWords
            | LossCause::StaleSuccessor
            | LossCause::ForeignSuccessor
            | LossCause::ForcedFailover
    )
}

impl LossGroup<'_> {
    /// The time in ns from which the writes are lost for good: the owner serves without them, and the node that
    /// acknowledged them has dropped them. `None` if that node keeps them.
    pub(crate) fn gone_ns(&self) -> Option<u64> {
        let noticed_ns = self.losses.iter().map(|loss| loss.noticed_ns);
        match self.fate.end {
            End::NotReplicated { dropped_ns } => Some(dropped_ns?.max(noticed_ns.min()?)),
            End::Missing { .. } => noticed_ns.max(),
        }
    }

    /// The group for the stage.
    pub(crate) fn to_json(&self, run: &Summary) -> Value {
        let mut causes: BTreeMap<LossCause, usize> = BTreeMap::new();
        let mut by_client: BTreeMap<u32, Vec<u64>> = BTreeMap::new();
        for loss in &self.losses {
            *causes.entry(loss.cause).or_default() += 1;
            by_client.entry(loss.client).or_default().push(loss.acknowledged_ns);
        }
        let remedies: BTreeSet<&str> = self.losses.iter().flat_map(|loss| &loss.remedies).copied().collect();
        let clients = by_client.iter().map(|(client, times)| json!([client, counts_over_time(times)]));
        json!({
            "by": self.fate.by.map(|place| place.0),
            "owner": self.fate.owner.0,
            "count": self.losses.len(),
            "confirmed": self.losses.iter().filter(|loss| loss.replicas > Some(0)).count(),
            "isUnreplicated": matches!(self.fate.end, End::NotReplicated { .. }),
            "gone": self.gone_ns().map(|at_ns| millis(at_ns as i64)),
            "noticed": self.losses.iter().map(|loss| loss.noticed_ns).min().map(|at_ns| millis(at_ns as i64)),
            "clients": clients.collect::<Value>(),
            "causes": causes.iter().map(|(cause, count)| json!([count, cause.sentence()])).collect::<Value>(),
            "example": self.losses.last().map(|loss| format!("{} by {}", loss.what(), run.names.client(loss.client))),
            "remedies": remedies,
        })
    }

    /// The lines of the story up to a time. Each leads to the cause of the loss and to its remedies.
    pub(crate) fn lines(&self, run: &Summary, end_ns: u64) -> Vec<Value> {
        [self.takeover_line(run, end_ns), self.gone_line(run, end_ns)].into_iter().flatten().collect()
    }

    /// The line for the moment at which the new owner first serves without the writes. The old master may keep them for
    /// much longer, or to the end, but no client can read them any more.
    fn takeover_line(&self, run: &Summary, end_ns: u64) -> Option<Value> {
        let noticed_ns = self.losses.iter().map(|loss| loss.noticed_ns).min()?;
        let is_unreplicated = matches!(self.fate.end, End::NotReplicated { .. });
        if !is_unreplicated || noticed_ns > end_ns || self.gone_ns() == Some(noticed_ns) {
            return None;
        }
        let by = run.names.place(self.fate.by?);
        let what = match self.losses.len() {
            1 => format!("has taken over, so a write that {by} acknowledged is lost"),
            count => format!("has taken over, so {count} writes that {by} acknowledged are lost"),
        };
        Some(line(noticed_ns, &run.names.place(self.fate.owner), &what, self.losses[0].cause.sentence()))
    }

    /// The line for the moment at which the writes are gone.
    fn gone_line(&self, run: &Summary, end_ns: u64) -> Option<Value> {
        let gone_ns = self.gone_ns().filter(|at_ns| *at_ns <= end_ns)?;
        let count = self.losses.len();
        let what = match count {
            1 => "has lost a write that it had acknowledged".to_owned(),
            _ => format!("has lost {count} writes that it had acknowledged"),
        };
        let owner = run.names.place(self.fate.owner);
        let why = match self.fate.end {
            End::NotReplicated { .. } => format!("{owner} took over without this data"),
            End::Missing { .. } => self.losses[0].cause.sentence().to_owned(),
        };
        Some(line(gone_ns, &run.names.place(self.fate.by?), &what, &why))
    }
}

fn line(at_ns: u64, who: &str, what: &str, why: &str) -> Value {
    let t = millis(at_ns as i64);
    json!({ "t": t, "until": t, "who": [who], "mark": "down", "what": what, "why": why, "ask": { "losses": true } })
}

/// Pairs of a time in ms and the number of writes up to then. The first and the last write are among them.
fn counts_over_time(times_ns: &[u64]) -> Value {
    let step = times_ns.len().div_ceil(MOST_POINTS);
    let points =
        times_ns.iter().enumerate().filter(|(index, _)| index % step == 0 || index + 1 == times_ns.len());
    points.map(|(index, at_ns)| json!([millis(*at_ns as i64), index + 1])).collect()
}
