//! Finds out why a replica was not promoted.
//!
//! The answer follows the replica's last attempt to replace its own master, and stops at the first step that was missing:
//! suspicion, FAIL, the right to start an election, votes. Events about other masters are no part of it.
//! The question "why not", findings and outages all use this search; `wording` has the kinds of obstacles.

mod attempt;
mod replication;
mod rival;
mod suspicion;
mod voters;
mod wording;

use std::collections::BTreeSet;

use rcsim_observe::reason::ManualFailoverKind;
use rcsim_observe::{Event, Names, Place};
use rcsim_protocol::{Gather, NodeIx, SharedSort};

use super::event_sequences::{broken_off, last_step_towards};
use super::refusal;
use super::worst::SECOND_NS;
use crate::causality::{Role, down, fault_between, role_of, stops_process};
use crate::node_states::RecordedRun;
use attempt::Attempt;
pub(super) use rival::why_elected;
use wording::Obstacle;

/// Maximum number of replicas that one answer examines.
const REPLICAS_EXAMINED: usize = 4;

/// The reasons why replicas were not promoted.
#[derive(Default)]
pub(super) struct Obstacles<'a> {
    found: Vec<(Replica<'a>, Obstacle<'a>)>,
    /// The records on which the reasons are based.
    pub(super) records: Vec<usize>,
    /// The last step towards a promotion.
    pub(super) reached: Option<usize>,
}

impl<'a> Obstacles<'a> {
    /// The obstacles of the nodes at these places up to a time.
    pub(super) fn of(run: RecordedRun<'a>, places: &[Place], until_ns: u64) -> Self {
        Obstacles::since(run, places, 0, until_ns)
    }

    /// The same without the attempts that had ended before `from_ns`.
    pub(super) fn since(run: RecordedRun<'a>, places: &[Place], from_ns: u64, until_ns: u64) -> Self {
        let mut obstacles = Obstacles::default();
        for place in places.iter().take(REPLICAS_EXAMINED) {
            Replica::new(run, *place, from_ns, until_ns).examine(&mut obstacles);
        }
        obstacles
    }

    /// The obstacles of all replicas that had a reason to take over, and the failed masters without a replica.
    pub(super) fn anywhere(run: RecordedRun<'a>, until_ns: u64) -> Self {
        let (until_ns, end) = (until_ns.min(run.sim_ns), run.count_until(until_ns));
        let places: Vec<Place> = (0..run.nodes.len() as u32).map(Place).collect();
        let master_of =
            |place: Place| role_of(run, place, end).master().and_then(|master| run.place_of(master));
        let masters: Vec<Option<Place>> = places.iter().map(|place| master_of(*place)).collect();
        let troubled: BTreeSet<Place> = run.records[..end]
            .iter()
            .filter_map(|record| match record.event {
                Event::Pfail { subject } => run.place_of(subject),
                ref event => {
                    if stops_process(event) {
                        record.place
                    } else {
                        None
                    }
                }
            })
            .gather();
        let had_reason = |place: &Place| {
            Attempt::last(run, *place, end).is_some()
                || masters[place.index()].is_some_and(|master| troubled.contains(&master))
        };
        let mut replicas: Vec<Place> = places.iter().copied().filter(had_reason).collect();
        // The replicas of masters that are still down come first.
        replicas.shared_sort_by_key(|place| {
            masters[place.index()].and_then(|it| down(run, it, until_ns)).is_none()
        });
        let mut obstacles = Obstacles::of(run, &replicas, until_ns);
        for place in places.iter().filter(|place| !masters.contains(&Some(**place))) {
            let has_slots = run.states.at(*place, until_ns).is_some_and(|state| state.has_slots);
            if let Some(end) = down(run, *place, until_ns)
                && has_slots
            {
                obstacles.add(Replica::new(run, *place, 0, until_ns), Obstacle::NoReplica, [end]);
            }
        }
        obstacles
    }

    /// The obstacles of replicas whose master is down at a time; of one replica, if a place is given.
    pub(super) fn of_orphans(run: RecordedRun<'a>, place: Option<Place>, until_ns: u64) -> Self {
        let end = run.count_until(until_ns);
        let is_orphan = |place: &Place| {
            let master = role_of(run, *place, end).master();
            let stopped = master.and_then(|master| down(run, run.place_of(master)?, until_ns));
            stopped.is_some_and(|stopped| (stopped..end).all(|index| rival::old_master(run, index) != master))
        };
        let places =
            (0..run.nodes.len() as u32).map(Place).filter(|it| place.is_none_or(|place| place == *it));
        Obstacles::of(run, &places.filter(is_orphan).collect::<Vec<_>>(), until_ns)
    }

    /// The obstacles to an event that is no step towards a promotion: the last of its refusals, and the end of the process.
    pub(super) fn of_other_event(
        run: RecordedRun<'a>,
        name: &str,
        place: Option<Place>,
        until_ns: u64,
        refusals: &[usize],
    ) -> Self {
        let reached = last_step_towards(run, name, place, until_ns);
        let mut against = refusal::latest(run, refusals);
        against.extend(match reached {
            Some(reached) => broken_off(run, reached, until_ns),
            None => place.and_then(|place| down(run, place, until_ns)),
        });
        let mut obstacles =
            Obstacles { reached, records: reached.into_iter().collect(), ..Obstacles::default() };
        if let Some(place) = against.first().and_then(|it| run.records[*it].place) {
            obstacles.cite(Replica::new(run, place, 0, until_ns), &against);
        }
        obstacles
    }

    /// The obstacles as remarks.
    pub(super) fn reasons(&self) -> Vec<String> {
        self.clauses().iter().map(|it| format!("cause: {it}")).collect()
    }

    /// The same without their label.
    pub(super) fn clauses(&self) -> Vec<String> {
        let mut seen = BTreeSet::new();
        let all = self.found.iter().flat_map(|(replica, obstacle)| obstacle.clauses(*replica));
        all.filter(|it| seen.insert(it.clone())).collect()
    }

    fn add(
        &mut self,
        replica: Replica<'a>,
        obstacle: Obstacle<'a>,
        records: impl IntoIterator<Item = usize>,
    ) {
        self.found.push((replica, obstacle));
        self.records.extend(records);
    }

    /// Adds records whose own sentences are the reasons.
    fn cite(&mut self, replica: Replica<'a>, records: &[usize]) {
        self.add(replica, Obstacle::Events(records.to_vec()), records.to_vec());
    }
}

/// A node up to the time of the question.
#[derive(Clone, Copy)]
struct Replica<'a> {
    run: RecordedRun<'a>,
    place: Place,
    /// Attempts and rivals before this time do not count.
    from_ns: u64,
    until_ns: u64,
    /// The number of records up to then.
    end: usize,
}

impl<'a> Replica<'a> {
    fn new(run: RecordedRun<'a>, place: Place, from_ns: u64, until_ns: u64) -> Self {
        let until_ns = until_ns.min(run.sim_ns);
        Replica { run, place, from_ns, until_ns, end: run.count_until(until_ns) }
    }

    /// Whether it has had a FAIL flag on a node since the record `from`, even if it has cleared that flag again.
    fn has_had_fail_flag(self, node: NodeIx, from: usize) -> bool {
        let shows_flag = |event: &Event| {
            matches!(event, Event::Fail { .. } | Event::FailReceived { .. } | Event::FailCleared { .. })
                && event.about() == Some(node)
        };
        self.run.last_at(self.place, from..self.end, shows_flag).is_some()
    }

    fn name(self) -> String {
        self.run.names.place(self.place)
    }

    fn names(self) -> Names {
        self.run.names_at(self.until_ns)
    }

    fn time_of(self, record: usize) -> String {
        self.run.time(self.run.records[record].at_ns)
    }

    fn examine(self, found: &mut Obstacles<'a>) {
        let run = self.run;
        let role = role_of(run, self.place, self.end);
        let stopped = down(run, self.place, self.until_ns);
        let is_recent = |record: usize| run.records[record].at_ns >= self.from_ns;
        let attempt = Attempt::last(run, self.place, self.end).filter(|it| it.closed.is_none_or(is_recent));
        let rival = rival::last_promotion(self).filter(|it| is_recent(*it));
        // A failure of the present master after all that is the reason for the question.
        let master_stopped = role.master().and_then(|master| down(run, run.place_of(master)?, self.until_ns));
        let is_over = |attempt: &Attempt| {
            attempt.closed.is_some_and(|closed| {
                stopped.is_none()
                    && master_stopped
                        .is_some_and(|it| closed < it || stops_process(&run.records[closed].event))
            })
        };
        let attempt = attempt.filter(|attempt| !is_over(attempt));
        let is_latest = |rival: &usize| {
            let is_same_master = |attempt: &Attempt| attempt.master == rival::old_master(run, *rival);
            let is_later = attempt.as_ref().is_none_or(|it| it.last < *rival || is_same_master(it));
            let is_present_master = role.master() == rival::old_master(run, *rival);
            is_later && master_stopped.is_none_or(|it| it < *rival || is_present_master)
        };
        let rival = rival.filter(is_latest);
        if let Some(promotion) = rival {
            rival::explain(self, promotion, attempt.as_ref(), found);
        }
        match (&attempt, role) {
            (Some(attempt), _) => self.follow(attempt, rival.is_some(), found),
            (None, Role::Replica(Some(master))) if rival.is_none() && stopped.is_none() => {
                suspicion::explain(self, master, found);
            }
            (None, _) => {}
        }
        let mut loads = run
            .circumstances
            .loads
            .iter()
            .filter(|(place, ns)| *place == self.place && ns.contains(&self.until_ns));
        if let Some((_, ns)) = loads.find(|(_, ns)| ns.end - ns.start >= SECOND_NS) {
            found.add(self, Obstacle::Loading(ns.clone()), []);
        }
        if let Some(stop) = stopped {
            found.add(self, Obstacle::Down(stop), [stop]);
        }
    }

    /// Follows an attempt to the step at which it stopped.
    fn follow(self, attempt: &Attempt, has_rival: bool, found: &mut Obstacles<'a>) {
        let run = self.run;
        found.reached = found.reached.max(Some(attempt.reached));
        found.records.push(attempt.reached);
        let last =
            |is_it: fn(&Event) -> bool| run.last_at(self.place, attempt.first..attempt.end(self.end), is_it);
        let scheduled = last(|event| matches!(event, Event::ElectionScheduled { .. }));
        let started = last(|event| matches!(event, Event::ElectionStarted { .. }));
        let blocked = last(is_blocked).filter(|blocked| Some(*blocked) > scheduled.max(started));
        if let Some(started) = started {
            voters::explain_election(self, attempt, started, found);
        }
        if let Some(blocked) = blocked {
            found.add(self, Obstacle::Banned(blocked), [blocked]);
            replication::explain(self, attempt, blocked, found);
        }
        match scheduled {
            Some(scheduled) if Some(scheduled) > started && blocked.is_none() && !has_rival => {
                self.never_asked(attempt, scheduled, found);
            }
            None if blocked.is_some() => {}
            None if attempt.is_manual && !attempt.is_marked => self.never_caught_up(attempt, found),
            None if !attempt.is_marked && !has_rival => voters::explain_missing_fail(self, attempt, found),
            _ => {}
        }
        // The promotion of a rival is the reason why the replica follows another master.
        let is_told =
            |closed: &usize| has_rival && matches!(run.records[*closed].event, Event::Reconfigured { .. });
        found.cite(self, attempt.closed.filter(|closed| !is_told(closed)).as_slice());
    }

    /// The replica scheduled an election and did not start it.
    fn never_asked(self, attempt: &Attempt, scheduled: usize, found: &mut Obstacles<'a>) {
        let run = self.run;
        let interruption = broken_off(run, scheduled, self.until_ns).filter(|it| *it < attempt.end(self.end));
        found.cite(self, interruption.as_slice());
        let due_ns =
            rival::candidacy(run, scheduled, self.end).map(|candidacy| candidacy.due_ns.unsigned_abs());
        if let Some(due_ns) = due_ns
            && interruption.is_none()
        {
            found.add(self, Obstacle::NotDue { due_ns }, []);
        }
    }

    /// A manual failover did not reach its election (MF-8).
    fn never_caught_up(self, attempt: &Attempt, found: &mut Obstacles<'a>) {
        let run = self.run;
        let Some(master) = attempt.master else { return };
        let Some(there) = run.place_of(master) else { return };
        let pauses = |event: &Event| matches!(event, Event::ManualFailoverPaused { replica } if run.place_of(*replica) == Some(self.place));
        let paused = run.last_at(there, attempt.first..attempt.end(self.end), pauses);
        let offset = match run.records[attempt.reached].event {
            Event::ManualFailoverOffset { offset } => Some(offset),
            Event::ManualFailoverRequested { kind: ManualFailoverKind::Default } => None,
            _ => return,
        };
        found.add(self, Obstacle::NotCaughtUp { master, has_paused: paused.is_some(), offset }, paused);
        let end = attempt.end(self.end);
        let at_ns = attempt.end_ns(self);
        found.cite(self, down(run, there, at_ns).as_slice());
        found.records.extend(fault_between(run, end, &[self.place, there], at_ns));
    }
}

/// Whether the event forbids an election for a lasting reason.
fn is_blocked(event: &Event) -> bool {
    matches!(event, Event::CannotFailover { why } if !why.is_waiting() && !why.is_lost_election())
}
