//! Describes problems at the end of a run: slots that are unserved, unwritable or open, unreachable writes, clients that
//! still fail, and the next steps for the user.

use rcsim_observe::impact::{DownCause, Downtime, FailingClient, OpenSlot, ShardDowntime};
use rcsim_observe::summary::{Millis, ProgramRun};
use rcsim_observe::{Impact, NoService, Outage, Place, Summary, Unreachable};
use rcsim_protocol::phrases::{agreeing, counted};
use rcsim_protocol::{SLOT_COUNT, SharedSort, SlotSet};
use serde_json::{Value, json};

use crate::answer::causes::{distinct, present_tense, slots_of};
use crate::narration::{named, shortened_list};
use crate::time::{length, millis_json, rounded, stamp};

/// Number of slot ranges that are listed; the others are counted.
const RUNS_NAMED: usize = 3;
/// A more recent outage, in ns before the end, might have ended by itself.
const YOUNG_NS: u64 = 30_000_000_000;
/// An older failure, in ns before the end, does not show that requests still fail.
const PRESENT_NS: u64 = 3_000_000_000;

/// What a report adds to the verdict.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Remarks {
    /// The state of the slots in a few words, unless all are served: `the cluster is down`.
    pub state: Option<String>,
    /// The same as a clause after the verdict: `the cluster is down at the end: …`.
    pub clause: Option<String>,
    /// The same without slots and times, unless the set-up has failed: `the cluster is down at the end`.
    pub headline: Option<String>,
    /// The details.
    pub lines: Vec<String>,
    /// What the user can do. Each step that changes the cluster has been tried.
    pub next_steps: Vec<String>,
    /// Whether one of them is a longer run.
    pub advises_waiting: bool,
    /// Whether the only one is to ask `rcsim explain`.
    pub advises_explaining: bool,
}

impl Remarks {
    /// For a run whose set-up has failed.
    fn of_set_up(clause: String, lines: Vec<String>, next_step: String) -> Remarks {
        Remarks {
            state: Some(clause.clone()),
            clause: Some(clause),
            lines,
            next_steps: vec![next_step],
            ..Remarks::default()
        }
    }
}

/// The remarks; empty if nothing is wrong with the slots and the clients.
pub fn remarks(run: &Summary) -> Remarks {
    let ending = &run.ending;
    let programs = &run.programs;
    let end_ns = run.sim_ns;
    let stopped =
        programs.iter().filter_map(|program| Some((program.ended?.at_ns, program, program.obstacle()?)));
    if let Some((_, program, obstacle)) = stopped.min_by_key(|(at_ns, ..)| *at_ns) {
        let clause = if ending.has_served {
            obstacle.to_owned()
        } else {
            format!("no cluster was formed: {obstacle}")
        };
        return Remarks::of_set_up(clause, Vec::new(), format!("read what {} printed", program.id));
    }
    if let Some(creator) = programs.iter().find(|program| program.waits_for_cluster(ending)) {
        return hanging(creator, end_ns);
    }
    if !ending.has_served {
        return no_cluster(programs);
    }
    let teller = Teller { run, impact: &run.impact };
    let mut lines: Vec<String> = ending.outages.iter().map(|outage| teller.outage(outage)).collect();
    let without_master = ending.outages.iter().fold(SlotSet::empty(), |all, outage| all.union(&outage.slots));
    let unserved = teller.add_refusals(&teller.impact.downtimes, "unavailable", &without_master, &mut lines);
    let unwritable = teller.add_refusals(&teller.impact.write_downtimes, "no writes", &unserved, &mut lines);
    lines.extend(teller.unreachable());
    lines.extend(teller.open_slots());
    lines.extend(teller.failing_clients(unwritable.is_empty()));
    let is_down = !unwritable.is_empty();
    let advises_waiting = is_down && teller.young_outage_ns().is_some()
        || teller.impact.repairs.iter().flatten().any(|repair| repair.steps.is_empty());
    let repairs = crate::repairs::next_steps(run);
    let needs_step = is_down && repairs.is_empty();
    Remarks {
        lines,
        advises_waiting,
        advises_explaining: needs_step && teller.young_outage_ns().is_none(),
        next_steps: if needs_step { vec![teller.next_step()] } else { repairs },
        ..teller.state(&unserved, &unwritable).unwrap_or_default()
    }
}

fn hanging(creator: &ProgramRun, end_ns: u64) -> Remarks {
    let output = creator.shown();
    let last = output.lines().rfind(|line| !line.trim().is_empty()).unwrap_or("nothing").trim();
    let ran = length(end_ns.saturating_sub(creator.started_ns));
    let clause = format!("{} still waits to create the cluster, after {ran}", creator.id);
    let next = match creator.waits_for_nodes_to_join() {
        true => {
            "check whether every node reaches the bus port of every other one (port + 10000), at the address that it \
             announces; `-v` shows the handshakes"
        }
        false => "check its output to see what it waits for; if it is only slow, run longer with --until",
    };
    Remarks::of_set_up(clause, vec![format!("the last output of {}: {last}", creator.id)], next.to_owned())
}

fn no_cluster(programs: &[ProgramRun]) -> Remarks {
    let clause = "no cluster was formed: no node served a slot at any time".to_owned();
    let creator = programs.iter().rfind(|program| program.is_creator());
    let failed = creator.and_then(|program| Some((program, program.ended?.status)));
    let next = match failed {
        Some((program, 0)) => format!("read why {} created no cluster; it exited with 0", program.id),
        Some((program, status)) => {
            format!("read why {} failed; it exited with {status}", program.id)
        }
        None => "start with a formed cluster (`\"formed\": true`), or let a program create one: \
                 redis-cli --cluster create"
            .to_owned(),
    };
    Remarks::of_set_up(clause, Vec::new(), next)
}

struct Teller<'a> {
    run: &'a Summary,
    impact: &'a Impact,
}

impl Teller<'_> {
    /// The remarks with only the state of the slots, in its three lengths.
    fn state(&self, unserved: &SlotSet, unwritable: &SlotSet) -> Option<Remarks> {
        let with_detail = |state: &str, detail: String| Remarks {
            state: Some(state.to_owned()),
            clause: Some(format!("{state} at the end: {detail}")),
            headline: Some(format!("{state} at the end")),
            ..Remarks::default()
        };
        let down_views = &self.run.ending.down_views;
        let open = self.open_slot_set();
        if !unserved.is_empty() {
            let state = if unserved.len() == SLOT_COUNT {
                "the cluster is down"
            } else {
                "the cluster is partly down"
            };
            let since = self.since(&self.impact.downtimes, unserved).unwrap_or_default();
            Some(with_detail(state, format!("{} unavailable{since}", slots_or_all(unserved))))
        } else if !unwritable.is_empty() {
            let since = self.since(&self.impact.write_downtimes, unwritable).unwrap_or_default();
            Some(with_detail("writes are not served", format!("{}{since}", slots_or_all(unwritable))))
        } else if let Some(first_ns) = down_views.iter().map(|(_, since_ns)| *since_ns).min() {
            let nodes = self.nodes(&down_views.iter().map(|(place, _)| *place).collect::<Vec<_>>());
            let headline = format!("{nodes} still had cluster_state:fail at the end");
            let clause = Some(format!("{headline}, since {}", self.time(first_ns)));
            Some(Remarks { state: clause.clone(), clause, headline: Some(headline), ..Remarks::default() })
        } else {
            (!open.is_empty()).then(|| with_detail("a slot move is unfinished", slots_in_words(&open)))
        }
    }

    /// ` since T+20.000s`, or `, the first since T+20.000s` if these slots went down at different times.
    fn since(&self, downtimes: &[Downtime], slots: &SlotSet) -> Option<String> {
        let shards = || open_shards(downtimes).filter(|shard| !shard.slots.intersection(slots).is_empty());
        let first_ns = shards().map(|shard| shard.from_ns).min()?;
        let which = if shards().all(|shard| shard.from_ns == first_ns) { "" } else { ", the first" };
        Some(format!("{which} since {}", self.time(first_ns)))
    }

    fn outage(&self, outage: &Outage) -> String {
        let since = match outage.since_ns {
            Some(_) => format!(
                "unavailable{}",
                self.since(&self.impact.downtimes, &outage.slots).unwrap_or_default()
            ),
            None => "never served".to_owned(),
        };
        let reason = self.listed_owners(outage).unwrap_or_else(|| self.reason(outage.why, &outage.owners));
        format!("{}: {since}; {reason}", slots_in_words(&outage.slots))
    }

    /// The reason for an outage of slots that nodes still assign to an owner which does not claim them.
    fn listed_owners(&self, outage: &Outage) -> Option<String> {
        let mut owners = Vec::new();
        for (slot, owner) in &self.run.circumstances.listed_owners {
            let name = self.run.names.node(*owner);
            let is_old =
                self.run.names.nodes[owner.index()].1.is_some_and(|it| self.run.names.place(it) != name);
            let owner = if is_old { format!("the ID of the {name}") } else { name };
            if outage.slots.contains(*slot) && !owners.contains(&owner) {
                owners.push(owner);
            }
        }
        let has_owners = !owners.is_empty();
        has_owners.then(|| {
            format!("no node claims them, but others still list {} as their owner", shortened_list(owners))
        })
    }

    /// Adds a line for each cause of a downtime that has not ended, without the slots that are `told` already. Returns
    /// the slots that are told then.
    fn add_refusals(
        &self,
        downtimes: &[Downtime],
        effect: &str,
        told: &SlotSet,
        lines: &mut Vec<String>,
    ) -> SlotSet {
        let mut shards: Vec<&ShardDowntime> =
            open_shards(downtimes).filter(|it| !it.slots.without(told).is_empty()).collect();
        let cause = |shard: &&ShardDowntime| -> DownCause { shard.last_cause().1 };
        shards.shared_sort_by_key(cause);
        for group in shards.chunk_by(|one, other| cause(one) == cause(other)) {
            let slots = slots_of(&mut group.iter().map(|shard| &shard.slots)).without(told);
            let masters = distinct(&mut group.iter().map(|shard| shard.last_cause().0));
            let since = self.since(downtimes, &slots).unwrap_or_default();
            let does = present_tense(cause(&group[0]), masters.len());
            lines.push(format!(
                "{}: {effect}{since}; {}",
                slots_in_words(&slots),
                format!("{} {does}", self.nodes(&masters)).trim_start()
            ));
        }
        slots_of(&mut shards.iter().map(|shard| &shard.slots)).union(told)
    }

    fn reason(&self, why: NoService, owners: &[Place]) -> String {
        let nodes = self.nodes(owners);
        let is = if owners.len() == 1 { "is" } else { "are" };
        match why {
            NoService::OwnerDown => format!("{nodes} {is} down, and no replica took over"),
            NoService::OwnerPaused => format!("{nodes} {is} paused (SIGSTOP)"),
            NoService::OwnerLoading => format!("{nodes} {is} loading data"),
            NoService::ClusterDown if owners.len() == 1 => format!("{nodes} answers CLUSTERDOWN"),
            NoService::ClusterDown => format!("{nodes} answer CLUSTERDOWN"),
            NoService::NoOwner => "no node claims them".to_owned(),
            NoService::HalfMoved => {
                format!("{nodes} redirects clients (ASK) to a node that is not importing the slot")
            }
        }
    }

    /// A line for each reason.
    fn unreachable(&self) -> Vec<String> {
        let mut groups: Vec<&Unreachable> = self.run.ending.unreachable.iter().collect();
        groups.shared_sort_by_key(|group| group.why);
        let line = |same: &[&Unreachable]| {
            let writes = counted(same.iter().map(|group| group.writes as usize).sum(), "acknowledged write");
            let reason = self.reason(same[0].why, &distinct(&mut same.iter().map(|group| group.owner)));
            let copies = distinct(&mut same.iter().flat_map(|group| &group.copies).copied().map(Some));
            format!(
                "{writes} cannot be read (not counting overwritten ones): {reason}; the data is still on {}",
                self.nodes(&copies)
            )
        };
        groups.chunk_by(|one, other| one.why == other.why).map(line).collect()
    }

    fn open_slot_set(&self) -> SlotSet {
        let mut slots = SlotSet::empty();
        self.impact.open_slots.iter().for_each(|open| slots.insert_range(open.slot, open.slot));
        slots
    }

    fn open_slots(&self) -> Option<String> {
        let open = &self.impact.open_slots;
        let mark = |word: &str, of: fn(&OpenSlot) -> &Vec<Place>| {
            let masters = distinct(&mut open.iter().flat_map(of).copied().map(Some));
            (!masters.is_empty()).then(|| format!("{word} on {}", self.nodes(&masters)))
        };
        let marks: Vec<String> =
            [mark("migrating", |it| &it.migrating), mark("importing", |it| &it.importing)]
                .into_iter()
                .flatten()
                .collect();
        let slots = slots_in_words(&self.open_slot_set());
        let is = agreeing(open.len(), "is", "are");
        (!open.is_empty()).then(|| format!("{slots} {is} open: {}", marks.join("; ")))
    }

    /// The reason is only needed if the state of the slots does not give one.
    fn failing_clients(&self, needs_reason: bool) -> Option<String> {
        let clients = &self.impact.failing_clients;
        let name = |it: &FailingClient| self.run.names.client(it.client);
        let why = &clients.first()?.why;
        let reason = match clients.iter().all(|client| client.why == *why) {
            _ if !needs_reason => String::new(),
            true => format!(": {why}"),
            false => format!("; {}: {why}", name(&clients[0])),
        };
        let names = shortened_list(clients.iter().map(name).collect());
        Some(match clients.iter().map(|client| client.age_ns).min().filter(|age_ns| *age_ns > PRESENT_NS) {
            Some(age_ns) => {
                format!("requests of {names} last failed {} before the end{reason}", rounded(age_ns))
            }
            None => format!("requests of {names} still fail{reason}"),
        })
    }

    /// The age of an outage that might yet end by itself, unless repairs were tried.
    fn young_outage_ns(&self) -> Option<u64> {
        let ages_ns = open_shards(&self.impact.write_downtimes).map(|shard| self.run.sim_ns - shard.from_ns);
        ages_ns.max().filter(|age_ns| *age_ns < YOUNG_NS && self.impact.repairs.is_none())
    }

    /// What to do about an outage for which no repair is known.
    fn next_step(&self) -> String {
        match self.young_outage_ns() {
            Some(age_ns) => format!(
                "the run ended only {} after the outage began; set a later `until` to see whether the cluster recovers",
                length(age_ns)
            ),
            None if self.run.names.clients.is_empty() && self.impact.repairs.is_some() => {
                "run `rcsim explain` to see the cause, or add a client to have repairs tried on its data"
                    .to_owned()
            }
            None => "run `rcsim explain` to see the cause".to_owned(),
        }
    }

    fn nodes(&self, places: &[Place]) -> String {
        named(places, &self.run.names)
    }

    fn time(&self, at_ns: u64) -> String {
        stamp(at_ns, 1)
    }
}

fn open_shards(downtimes: &[Downtime]) -> impl Iterator<Item = &ShardDowntime> {
    downtimes.last().into_iter().flat_map(Downtime::open_shards)
}

/// Like [`slots_in_words`], or `all slots`.
pub fn slots_or_all(slots: &SlotSet) -> String {
    if slots.len() == SLOT_COUNT { "all slots".to_owned() } else { slots_in_words(slots) }
}

/// `slot 5`, `slots 0-5460`, or `5461 slots` if there are many ranges.
pub fn slots_in_words(slots: &SlotSet) -> String {
    match (slots.len(), slots.runs().len()) {
        (1, _) => format!("slot {slots}"),
        (_, 0..=RUNS_NAMED) => format!("slots {slots}"),
        (count, _) => format!("{count} slots"),
    }
}

pub(crate) fn json(run: &Summary) -> Value {
    let Summary { ending, names, .. } = run;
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
        "up": ending.has_served && ending.is_up() && !run.impact.is_still_down(),
        "formed": ending.has_served,
        "outages": ending.outages.iter().map(outage).collect::<Vec<_>>(),
        "down_views": ending.down_views.iter().map(view).collect::<Vec<_>>(),
        "unreachable": ending.unreachable.iter().map(unreachable).collect::<Vec<_>>(),
    })
}
