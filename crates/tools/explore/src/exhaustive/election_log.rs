//! What the nodes decided during an election, and what can be changed in its run.

use std::collections::BTreeSet;

use rcsim_observe::reason::VoteDenied;
use rcsim_observe::{DetailKinds, Details, Event, Observer, Packet, Place, Record, WorldView};
use rcsim_protocol::bus::MessageKind;
use rcsim_protocol::{Epoch, NodeIx, SharedSort};

use super::change::{ChangeSubject, RunChange};

/// The messages that an election consists of. Only these are delayed.
const KINDS: [MessageKind; 3] = [MessageKind::Fail, MessageKind::AuthRequest, MessageKind::AuthAck];
/// The search ends this long after the first candidate's date, in ns: enough for each candidate to ask once.
const WINDOW_NS: u64 = 3_000_000_000;
/// Maximum time between a step and a message that is delayed behind it, in ns.
const BEHIND_NS: u64 = 1_000_000;
/// Messages that take longer were delayed by the search, in ns.
const PROMPT_NS: u64 = 20_000_000;
/// The interval at which a replica looks whether its date has come, in ns.
const TIMER_NS: u64 = 100_000_000;
/// A timer can be late by this much, in ns.
const LATE_NS: u64 = 10_000_000;

/// What a node decided in an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ElectionChoice {
    /// A replica asked for votes.
    Asked(Epoch),
    /// A master voted for a candidate.
    Granted(NodeIx, Epoch),
    /// A candidate counted a vote.
    Counted(u32, Epoch),
    /// A replica became a master.
    Promoted(Epoch),
    /// A node follows another master.
    Follows(NodeIx),
    /// The host lost its power.
    PowerLost,
}

/// A choice and where it was made. Lists of them are in the order of the places, and for each place in the order of time.
pub(super) type Decision = (Place, ElectionChoice);

/// A change with everything that the run behind it depends on. If two are equal, so are the elections that follow.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Fork {
    decisions: Vec<Decision>,
    /// Messages on their way, in the order of their arrival: the time if the search delayed them, sender, receiver, kind.
    in_flight: Vec<(u64, Place, Place, MessageKind)>,
    /// Processes and disks that the search holds up, and until when, in virtual ns.
    held: Vec<(ChangeSubject, u64)>,
    /// How many dates of candidates have passed.
    dates: usize,
    /// What is changed, and which of the ways to change it this is.
    change: (ChangeSubject, usize),
}

/// Records an election.
#[derive(Debug, Default)]
pub(super) struct ElectionLog {
    packets: Vec<Packet>,
    /// In the order of time, in virtual ns.
    decisions: Vec<(u64, Decision)>,
    /// When the candidates will ask for votes, in virtual ns.
    dates: Vec<u64>,
    /// The nodes that can vote or be elected.
    electorate: BTreeSet<Place>,
}

impl Observer for ElectionLog {
    fn details(&self) -> DetailKinds {
        DetailKinds { packets: true, ..DetailKinds::default() }
    }

    fn record(&mut self, record: &Record, _: &dyn WorldView) {
        let Some(place) = record.place else { return };
        let choice = match &record.event {
            Event::ElectionScheduled { delay_ms, .. } => {
                let turns = (delay_ms.unsigned_abs() * 1_000_000).div_ceil(TIMER_NS);
                self.dates.push(record.at_ns + turns * TIMER_NS);
                self.electorate.insert(place);
                return;
            }
            // A refusal changes nothing in the voter.
            Event::VoteDenied { why, .. } => {
                if *why != VoteDenied::NoVoter {
                    self.electorate.insert(place);
                }
                return;
            }
            Event::ElectionStarted { epoch, .. } => ElectionChoice::Asked(*epoch),
            Event::VoteGranted { candidate, epoch, .. } => ElectionChoice::Granted(*candidate, *epoch),
            Event::VoteReceived { votes, epoch, .. } => ElectionChoice::Counted(*votes, *epoch),
            Event::Promoted { epoch, .. } => ElectionChoice::Promoted(*epoch),
            Event::Reconfigured { master, .. } => ElectionChoice::Follows(*master),
            Event::PoweredOff => ElectionChoice::PowerLost,
            _ => return,
        };
        if let ElectionChoice::Granted(..) = choice {
            self.electorate.insert(place);
        }
        self.decisions.push((record.at_ns, (place, choice)));
    }

    fn observe_details(&mut self, details: &Details, _: &dyn WorldView) {
        self.packets.extend(details.packets.iter().filter(|packet| KINDS.contains(&packet.kind)));
    }
}

impl ElectionLog {
    /// Whether any replica stands for election.
    pub(super) const fn has_election(&self) -> bool {
        !self.dates.is_empty()
    }

    /// What each node decided. Runs with the same decisions are the same election.
    pub(super) fn decisions(&self) -> Vec<Decision> {
        self.decisions_before(self.end_ns())
    }

    fn decisions_before(&self, end_ns: u64) -> Vec<Decision> {
        let decisions = self.decisions.iter().take_while(|(at_ns, _)| *at_ns < end_ns);
        let mut decisions: Vec<Decision> = decisions.map(|(_, decision)| *decision).collect();
        decisions.shared_sort_by_key(|(place, _)| *place);
        decisions
    }

    /// When the search ends, in virtual ns.
    fn end_ns(&self) -> u64 {
        self.dates.first().map_or(0, |date| date + WINDOW_NS)
    }

    /// The messages to nodes that can vote or be elected, with the time at which they arrive.
    fn messages(&self) -> impl Iterator<Item = (u64, &Packet)> {
        let messages = self.packets.iter().filter(|packet| self.electorate.contains(&packet.to));
        messages.filter_map(|packet| Some((packet.arrives_ns?, packet)))
    }

    /// What can be changed in this run behind the last one of its `changes`.
    pub(super) fn next_changes(&self, changes: &[RunChange]) -> Vec<(Fork, RunChange)> {
        let end_ns = self.end_ns();
        let mut next = self.delays();
        for (at_ns, (place, choice)) in &self.decisions {
            if let ElectionChoice::Asked(_) = choice {
                // It asks after the next request, after the next candidate, or at the same time.
                let times = [
                    self.behind_next_step(*place, *at_ns, None),
                    self.next_date(*at_ns).map(|date| date + LATE_NS),
                    self.next_candidacy(*at_ns),
                ];
                let pause = |until_ns| RunChange::Pause { from_ns: at_ns - 1, until_ns, place: *place };
                next.extend(times.into_iter().flatten().map(pause));
            }
            if let ElectionChoice::Asked(_) | ElectionChoice::Granted(..) | ElectionChoice::Promoted(_) =
                choice
            {
                // These steps are synced. The disk answers behind the next request, or behind the next candidate's date.
                let times = [
                    self.behind_next_step(*place, *at_ns, None),
                    self.next_date(*at_ns).map(|date| date + LATE_NS),
                ];
                let late = |until_ns| RunChange::LateDisk { from_ns: at_ns - 1, until_ns, place: *place };
                next.extend(times.into_iter().flatten().map(late));
            }
            if !changes.iter().any(RunChange::is_power_loss) {
                next.push(RunChange::PowerLoss { at_ns: at_ns + 1, place: *place });
            }
        }
        let last = changes.last().map(RunChange::position);
        next.retain(|change| change.last_ns() <= end_ns && last < Some(change.position()));
        next.shared_sort_by_key(|change| (change.position(), *change));
        next.dedup();
        let ways = |index: usize| {
            let same = |other: &&RunChange| other.position() == next[index].position();
            next[..index].iter().rev().take_while(same).count()
        };
        next.iter()
            .enumerate()
            .map(|(index, change)| (self.fork(changes, change, ways(index)), *change))
            .collect()
    }

    /// When the next candidate asked for votes.
    fn next_candidacy(&self, after_ns: u64) -> Option<u64> {
        let later = self.decisions.iter().filter(|(at_ns, _)| *at_ns > after_ns);
        later
            .filter(|(_, (_, choice))| matches!(choice, ElectionChoice::Asked(_)))
            .map(|(at_ns, _)| *at_ns)
            .next()
    }

    /// When the next candidate would ask for votes if nothing happened before.
    fn next_date(&self, after_ns: u64) -> Option<u64> {
        self.dates.iter().copied().filter(|date| *date > after_ns).min()
    }

    /// The ways to delay each message: behind the next step of its receiver, which may decide otherwise then; behind the date of
    /// the next candidate, whose vote request may then arrive first; or until the end of the run.
    fn delays(&self) -> Vec<RunChange> {
        let end_ns = self.end_ns();
        let mut delays = Vec::new();
        for (arrives_ns, packet) in self.messages().filter(|(arrives_ns, _)| *arrives_ns < end_ns) {
            // TCP keeps the order of what one node sends to another.
            let behind = || self.behind_next_step(packet.to, arrives_ns, Some(packet.from));
            let date = || self.next_date(arrives_ns).map(|date| date + LATE_NS);
            let times = match packet.kind {
                MessageKind::Fail => [behind(), None],
                MessageKind::AuthAck => [date(), Some(end_ns)],
                _ => [behind(), date()],
            };
            delays.extend(times.into_iter().flatten().map(|at_ns| RunChange::delay(packet, at_ns)));
        }
        delays
    }

    /// A time behind the next step of a node after `at_ns`, but before the one after that. Steps are what its votes depend on:
    /// requests that arrive from another node than `except`, and changes of its role.
    fn behind_next_step(&self, place: Place, at_ns: u64, except: Option<Place>) -> Option<u64> {
        let requests = self.messages().filter(|(_, packet)| {
            packet.kind == MessageKind::AuthRequest && packet.to == place && Some(packet.from) != except
        });
        let changes_role = |choice| {
            matches!(
                choice,
                ElectionChoice::Asked(_) | ElectionChoice::Promoted(_) | ElectionChoice::Follows(_)
            )
        };
        let roles = self.decisions.iter().filter(|(_, (at, choice))| *at == place && changes_role(*choice));
        let steps = requests.map(|(arrives_ns, _)| arrives_ns).chain(roles.map(|(at_ns, _)| *at_ns));
        let later: BTreeSet<u64> = steps.filter(|step_ns| *step_ns > at_ns).collect();
        let mut later = later.into_iter();
        let next = later.next()?;
        Some(next + later.next().map_or(BEHIND_NS, |after| ((after - next) / 2).clamp(1, BEHIND_NS)))
    }

    fn fork(&self, earlier: &[RunChange], change: &RunChange, way: usize) -> Fork {
        let position = change.position();
        let now_ns = position.at_ns;
        let in_flight = self.messages().filter(|(arrives_ns, packet)| {
            *arrives_ns >= now_ns && RunChange::delay(packet, *arrives_ns).position() < position
        });
        let mut in_flight: Vec<_> =
            in_flight.map(|(arrives_ns, packet)| (arrives_ns, packet.from, packet.to, packet.kind)).collect();
        in_flight.shared_sort();
        for (arrives_ns, ..) in
            in_flight.iter_mut().filter(|(arrives_ns, ..)| *arrives_ns <= now_ns + PROMPT_NS)
        {
            *arrives_ns = 0;
        }
        let holds = |other: &&RunChange| {
            matches!(other, RunChange::Pause { .. } | RunChange::LateDisk { .. }) && other.last_ns() > now_ns
        };
        Fork {
            held: earlier
                .iter()
                .filter(holds)
                .map(|other| (other.position().what, other.last_ns()))
                .collect(),
            decisions: self.decisions_before(now_ns),
            in_flight,
            dates: self.dates.iter().filter(|date| **date < now_ns).count(),
            change: (position.what, way),
        }
    }
}
