//! Describes problems at the end of a run: unserved slots, since when, unreachable writes, and the next step for the
//! user.

use rcsim_observe::summary::{Millis, ProgramRun};
use rcsim_observe::{Ending, Names, NoService, Outage, Place, Unreachable};
use rcsim_protocol::phrases::counted;
use rcsim_protocol::{SLOT_COUNT, SlotSet};
use serde_json::{Value, json};

use crate::narration::listed;
use crate::time::{length, millis_json, stamp};

/// Number of slot ranges that are listed; the others are counted.
const RUNS_NAMED: usize = 3;
/// A more recent outage, in ns before the end, might have ended by itself.
const YOUNG_NS: u64 = 30_000_000_000;

/// What a report adds to the verdict.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Remarks {
    /// A clause after the verdict: `the cluster is down at the end: …`.
    pub clause: Option<String>,
    /// Separate lines: the details, and the next step.
    pub lines: Vec<String>,
}

/// The remarks; empty if the cluster is up and every write can be read. `end_ns` is the end of the run.
pub fn remarks(ending: &Ending, programs: &[ProgramRun], names: &Names, end_ns: u64) -> Remarks {
    let stopped =
        programs.iter().filter_map(|program| Some((program.ended?.at_ns, program, program.obstacle()?)));
    if let Some((_, program, obstacle)) = stopped.min_by_key(|(at_ns, ..)| *at_ns) {
        let clause = if ending.has_served {
            obstacle.to_owned()
        } else {
            format!("no cluster was formed: {obstacle}")
        };
        return Remarks {
            clause: Some(clause),
            lines: vec![format!("next: read what {} printed", program.id)],
        };
    }
    if let Some(creator) = programs.iter().find(|program| program.waits_for_cluster(ending)) {
        return hanging(creator, end_ns);
    }
    if !ending.has_served {
        return no_cluster(programs);
    }
    let teller = Teller { names, end_ns };
    let mut lines: Vec<String> = ending.outages.iter().map(|outage| teller.outage(outage)).collect();
    lines.extend(ending.unreachable.iter().map(|group| teller.unreachable(group)));
    lines.extend(teller.next_step(ending));
    Remarks { clause: teller.clause(ending), lines }
}

fn hanging(creator: &ProgramRun, end_ns: u64) -> Remarks {
    let output = creator.shown();
    let last = output.lines().rfind(|line| !line.trim().is_empty()).unwrap_or("nothing").trim();
    let ran = length(end_ns.saturating_sub(creator.started_ns));
    let clause = format!("{} still waits to create the cluster, after {ran}", creator.id);
    let next = match creator.waits_for_nodes_to_join() {
        true => {
            "next: let every node reach the bus port of every other one (port + 10000), at the address that it \
             announces; `-v` shows the handshakes"
        }
        false => {
            "next: check its output to see what it waits for; if it is only slow, run longer with --until"
        }
    };
    Remarks {
        clause: Some(clause),
        lines: vec![format!("the last output of {}: {last}", creator.id), next.to_owned()],
    }
}

fn no_cluster(programs: &[ProgramRun]) -> Remarks {
    let clause = "no cluster was formed: no node served a slot at any time".to_owned();
    let creator = programs.iter().rfind(|program| program.is_creator());
    let failed = creator.and_then(|program| Some((program, program.ended?.status)));
    let next = match failed {
        Some((program, 0)) => format!("next: read why {} created no cluster; it exited with 0", program.id),
        Some((program, status)) => {
            format!("next: read why {} failed; it exited with {status}", program.id)
        }
        None => "next: start with a formed cluster (`\"formed\": true`), or let a program create one: \
                 redis-cli --cluster create"
            .to_owned(),
    };
    Remarks { clause: Some(clause), lines: vec![next] }
}

struct Teller<'a> {
    names: &'a Names,
    end_ns: u64,
}

impl Teller<'_> {
    fn clause(&self, ending: &Ending) -> Option<String> {
        let slots = ending.outages.iter().fold(SlotSet::empty(), |all, outage| all.union(&outage.slots));
        let since = ending.outages.iter().filter_map(|outage| outage.since_ns).min();
        let since = since.map(|since_ns| format!(" since {}", self.time(since_ns))).unwrap_or_default();
        match (slots.len(), ending.down_views.first()) {
            (0, None) => None,
            (0, Some(_)) => {
                let nodes: Vec<Place> = ending.down_views.iter().map(|(place, _)| *place).collect();
                let first_ns = ending.down_views.iter().map(|(_, since_ns)| *since_ns).min().unwrap_or(0);
                let nodes = self.nodes(&nodes);
                Some(format!(
                    "{nodes} still had cluster_state:fail at the end, since {}",
                    self.time(first_ns)
                ))
            }
            (SLOT_COUNT, _) => Some(format!("the cluster is down at the end: all slots unavailable{since}")),
            _ => Some(format!(
                "the cluster is partly down at the end: {} unavailable{since}",
                slots_in_words(&slots)
            )),
        }
    }

    fn outage(&self, outage: &Outage) -> String {
        let since = match outage.since_ns {
            Some(since_ns) => format!("unavailable since {}", self.time(since_ns)),
            None => "never served".to_owned(),
        };
        format!("{}: {since}; {}", slots_in_words(&outage.slots), self.reason(outage.why, &outage.owners))
    }

    fn reason(&self, why: NoService, owners: &[Place]) -> String {
        let (nodes, is) = (self.nodes(owners), if owners.len() == 1 { "is" } else { "are" });
        match why {
            NoService::OwnerDown => format!("{nodes} {is} down, and no replica took over"),
            NoService::OwnerPaused => format!("{nodes} {is} paused (SIGSTOP)"),
            NoService::OwnerLoading => format!("{nodes} {is} loading data"),
            NoService::ClusterDown if owners.len() == 1 => format!("{nodes} answers CLUSTERDOWN"),
            NoService::ClusterDown => format!("{nodes} answer CLUSTERDOWN"),
            NoService::NoOwner => "no node owns them".to_owned(),
            NoService::HalfMoved => {
                format!("{nodes} redirects clients (ASK) to a node that is not importing the slot")
            }
        }
    }

    fn unreachable(&self, group: &Unreachable) -> String {
        let owner: Vec<Place> = group.owner.into_iter().collect();
        let (writes, copies) = (writes(group.writes), self.nodes(&group.copies));
        format!("{writes} cannot be read: {}; the data is still on {copies}", self.reason(group.why, &owner))
    }

    /// What the user should do first.
    fn next_step(&self, ending: &Ending) -> Option<String> {
        let reasons =
            ending.outages.iter().map(|outage| (outage.why, outage.owners.as_slice(), outage.since_ns));
        let half = ending.unreachable.iter().filter(|group| group.why == NoService::HalfMoved);
        let half = half.map(|group| (group.why, group.owner.as_slice(), None));
        let (why, owners, since_ns) = reasons.chain(half).min_by_key(|(why, ..)| *why)?;
        let nodes = self.nodes(owners);
        let is_young = since_ns.is_some_and(|since_ns| self.end_ns < since_ns + YOUNG_NS);
        let step = match why {
            _ if is_young && why != NoService::OwnerPaused => {
                let after = length(self.end_ns - since_ns.unwrap_or(self.end_ns));
                format!(
                    "the run ended only {after} after the outage began; set a later `until` to see \
                    whether the cluster recovers"
                )
            }
            NoService::OwnerDown => format!(
                "restart {nodes}, or run `rcsim explain` with `--event promoted` to see why no replica \
                 took over"
            ),
            NoService::OwnerPaused => format!("resume {nodes}"),
            NoService::OwnerLoading => "set a later `until`, so that loading can finish".to_owned(),
            NoService::ClusterDown => {
                "run `rcsim explain` with `--event state-fail` to see why the cluster is down".to_owned()
            }
            NoService::NoOwner | NoService::HalfMoved => {
                "repair the slots with `redis-cli --cluster fix`".to_owned()
            }
        };
        Some(format!("next: {step}"))
    }

    fn nodes(&self, places: &[Place]) -> String {
        listed(&places.iter().map(|place| self.names.place(*place)).collect::<Vec<_>>())
    }

    fn time(&self, at_ns: u64) -> String {
        stamp(at_ns, 1)
    }
}

fn writes(count: u64) -> String {
    counted(count as usize, "acknowledged write")
}

/// `slot 5`, `slots 0-5460`, or `5461 slots` if there are many ranges.
pub(crate) fn slots_in_words(slots: &SlotSet) -> String {
    match (slots.len(), slots.runs().len()) {
        (1, _) => format!("slot {slots}"),
        (_, 0..=RUNS_NAMED) => format!("slots {slots}"),
        (count, _) => format!("{count} slots"),
    }
}

pub(crate) fn json(ending: &Ending, names: &Names) -> Value {
    let nodes = |places: &[Place]| places.iter().map(|place| names.place(*place)).collect::<Vec<_>>();
    let millis = |ns: u64| millis_json(Millis::from_ns(ns));
    let outage = |outage: &Outage| {
        json!({
            "slots": outage.slots.to_string(),
            "why": outage.why.word(),
            "owners": nodes(&outage.owners),
            "since_ms": outage.since_ns.map_or(Value::Null, millis),
        })
    };
    let unreachable = |group: &Unreachable| {
        json!({
            "writes": group.writes,
            "slots": group.slots.to_string(),
            "why": group.why.word(),
            "owner": group.owner.map(|place| names.place(place)),
            "copies": nodes(&group.copies),
        })
    };
    let view = |(place, since_ns): &(Place, u64)| json!({ "node": names.place(*place), "since_ms": millis(*since_ns) });
    json!({
        "up": ending.has_served && ending.is_up(),
        "formed": ending.has_served,
        "outages": ending.outages.iter().map(outage).collect::<Vec<_>>(),
        "down_views": ending.down_views.iter().map(view).collect::<Vec<_>>(),
        "unreachable": ending.unreachable.iter().map(unreachable).collect::<Vec<_>>(),
    })
}
