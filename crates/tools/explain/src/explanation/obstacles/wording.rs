//! The kinds of obstacles to a promotion. Each has a long wording for the question "why not", and one that decides the
//! length of an outage also has a short one.

use std::ops::Range;

use rcsim_observe::reason::{CannotFailover, Departure, PromotionCause, VoteDenied};
use rcsim_observe::{ActionKind, Event, Place};
use rcsim_protocol::phrases::counted;
use rcsim_protocol::{Epoch, NodeIx, Offset, SharedSort};
use rcsim_report::candidacy::Candidacy;
use rcsim_report::narration::{named, shortened_list};
use rcsim_report::reason_text;
use rcsim_report::time::{length, rounded};

use super::Replica;
use crate::causality::Execution;
use crate::explanation::cause::Cause;
use crate::explanation::mechanism::Link;
use crate::explanation::text;
use crate::explanation::worst::quotes::{self, settings};
use crate::explanation::worst::{SECOND_NS, links, silence};
use crate::node_states::{Absence, Electorate, PasswordMismatch};

/// What stood between a replica and its promotion. A `usize` is the index of a record, unless it counts votes.
pub(super) enum Obstacle<'a> {
    /// Events whose own sentences are the reason.
    Events(Vec<usize>),
    /// The node is a master without a replica.
    NoReplica,
    /// Its own process had ended or was paused.
    Down(usize),
    /// It loaded a snapshot in this period, in ns.
    Loading(Range<u64>),
    WasDown {
        stop: usize,
        back: usize,
    },
    Unsuspected(NodeIx),
    /// Another node ID answers at the master's address, so nobody pings the old one any more (HS-7).
    NewIdentity(usize),
    MasterAway {
        master: Place,
        stop: usize,
        back: Option<usize>,
    },
    FewSuspicions {
        master: NodeIx,
        doubters: Vec<Place>,
    },
    NeverMarked(NodeIx),
    TrustedBy {
        master: NodeIx,
        voters: Vec<NodeIx>,
    },
    FailUnheard {
        master: NodeIx,
        marked: usize,
    },
    NoMajority(&'a Electorate),
    /// It may not start an election (EL-2, EL-5).
    Banned(usize),
    /// It has had no link since this record.
    Unsynced {
        master: NodeIx,
        since: usize,
    },
    Password {
        master: NodeIx,
        mismatch: PasswordMismatch,
    },
    MasterStopped {
        master: Place,
        stop: usize,
    },
    NotDue {
        due_ns: u64,
    },
    FewVotes {
        started: usize,
        epoch: Epoch,
        votes: usize,
        needed: Option<usize>,
        refusals: Vec<usize>,
    },
    SilentVoters {
        started: usize,
        electorate: &'a Electorate,
        voters: Vec<NodeIx>,
    },
    /// Another replica was promoted.
    Rival {
        winner: Place,
        master: NodeIx,
        promotion: usize,
        cause: PromotionCause,
    },
    Outranked {
        master: NodeIx,
        winner: Candidacy,
        own: Candidacy,
    },
    Unscheduled,
    /// A manual failover did not reach its election (MF-8).
    NotCaughtUp {
        master: NodeIx,
        has_paused: bool,
        offset: Option<Offset>,
    },
}

impl Obstacle<'_> {
    /// The sentences that answer why the replica was not promoted.
    pub(super) fn long(&self, replica: Replica<'_>) -> Vec<String> {
        let run = replica.run;
        let name = replica.name();
        let names = replica.names();
        let node = |node: &NodeIx| names.node(*node);
        let time = |record: &usize| replica.time_of(*record);
        vec![match self {
            Obstacle::Events(records) => return text::decided(run, records),
            Obstacle::Down(record) | Obstacle::NewIdentity(record) | Obstacle::Banned(record) => {
                return text::decided(run, &[*record]);
            }
            Obstacle::Loading(ns) => {
                format!("{name} was loading data from {} to {}", run.time(ns.start), run.time(ns.end))
            }
            Obstacle::NoReplica => format!("{name} has no replica"),
            Obstacle::WasDown { stop, back } => {
                format!("{name} itself did not run from {} to {}", time(stop), time(back))
            }
            Obstacle::Unsuspected(master) => {
                format!("{name} replicates {}, and does not suspect it", node(master))
            }
            Obstacle::MasterAway { master, stop, back } => master_away(replica, *master, *stop, *back),
            Obstacle::FewSuspicions { master, doubters } => few_suspicions(replica, *master, doubters),
            Obstacle::NeverMarked(master) => {
                format!("{name} suspected its master {0} (PFAIL), but no node marked {0} FAIL", node(master))
            }
            Obstacle::TrustedBy { master, voters } => trusted_by(replica, *master, voters),
            Obstacle::FailUnheard { master, marked } => {
                format!("{} was marked FAIL at {}, but {name} did not hear of it", node(master), time(marked))
            }
            Obstacle::NoMajority(electorate) => no_majority(replica, electorate),
            Obstacle::Unsynced { master, since } => unsynced(replica, *master, *since),
            Obstacle::Password { master, mismatch } => {
                let of = node(master);
                format!("{of} refuses to sync with {name}: {}", links::passwords(*mismatch, &name, &of))
            }
            Obstacle::MasterStopped { master, stop } => {
                format!("{} stopped at {}", names.place(*master), time(stop))
            }
            Obstacle::NotDue { due_ns } => {
                format!("{name} had scheduled its election for {}", run.time(*due_ns))
            }
            Obstacle::FewVotes { started, epoch, votes, needed, refusals } => {
                let at = time(started);
                let needed = needed.map(|it| format!(" of the {it} needed")).unwrap_or_default();
                let asked =
                    format!("{name} asked for votes in epoch {epoch} at {at}, and got {votes}{needed}");
                return [vec![asked], text::decided(run, refusals)].concat();
            }
            Obstacle::SilentVoters { electorate, voters, .. } => {
                let who = nodes(replica, voters);
                let why = absences(replica, electorate, voters);
                format!("no vote of {who} reached {name} in time{why}")
            }
            Obstacle::Rival { winner, master, promotion, cause } => {
                let winner = names.place(*winner);
                let why = reason_text::promotion(*cause);
                format!("{winner} replaced {} at {}: {why}", node(master), time(promotion))
            }
            Obstacle::Outranked { master, winner, own } => winner.why_ahead_of(own, &node(master), &names),
            Obstacle::Unscheduled => format!("{name} had not scheduled an election by then"),
            Obstacle::NotCaughtUp { master, has_paused, offset } => {
                not_caught_up(replica, *master, *has_paused, *offset)
            }
        }]
    }

    /// A clause with its setting and its fault; `None` if the obstacle only details another one, or is part of any failover.
    pub(super) fn short(&self, replica: Replica<'_>, master: Place) -> Option<Cause> {
        let Replica { run, place, from_ns, until_ns, .. } = replica;
        let name = replica.name();
        let of = run.names.place(master);
        let silent = |voters: &[NodeIx], at_ns: u64| {
            let mut others = voters.iter().filter_map(|it| run.place_of(*it)).filter(|it| *it != master);
            others.find_map(|it| {
                silence::of(run, it, &name, at_ns..=at_ns + SECOND_NS)
                    .or_else(|| silence::new_address(run, it, at_ns))
            })
        };
        let as_long = |records: Option<usize>| Cause::new(self.long(replica).concat(), records);
        Some(match self {
            Obstacle::Down(stop) => Cause::new(format!("the replica of {of}, {name}, was down too"), [])
                .telling(Link::ReplicaDown)
                .join(": ", Some(silence::of_stop(run, place, *stop))),
            Obstacle::NewIdentity(mismatch) => new_identity(replica, master, *mismatch)?,
            Obstacle::NoMajority(it) if it.voters.len() == 1 => as_long(None).telling(Link::NoMajority),
            Obstacle::NoMajority(it) => {
                let reached = it.reachable();
                let all = counted(it.voters.len(), "master");
                let needed = it.needed();
                let moved = it.voters.iter().any(|(_, absence)| *absence == Some(Absence::Moved));
                Cause::new(
                    format!("no majority: {name} reached {reached} of {all}, and a failover needs {needed}"),
                    [],
                )
                .telling(Link::NoMajority)
                .join("; ", moved.then(|| Cause::new(format!("{name} had outdated addresses"), [])))
                .join("; ", silent(&it.absent(), it.at_ns))
            }
            Obstacle::Banned(ban) => match run.records[*ban].event {
                Event::CannotFailover { why: CannotFailover::DataAge { .. } } => {
                    let factor = settings(run, place, until_ns, &["cluster-replica-validity-factor"]);
                    let started = run.last_at(place, run.count_until(from_ns)..*ban, |it| {
                        matches!(it, Event::Started { .. })
                    });
                    let at_ns = started.map_or(from_ns.saturating_sub(1), |it| run.records[it].at_ns);
                    Cause::new(format!("{name} was too stale to elect{factor}"), [*ban])
                        .telling(Link::StaleReplica)
                        .join("; ", links::why_behind(run, place, master, at_ns))
                }
                _ => as_long(Some(*ban)),
            },
            Obstacle::FewVotes { started, refusals, .. } => lost_election(replica, *started, refusals)?,
            Obstacle::SilentVoters { started, voters, .. } => silent(voters, run.records[*started].at_ns)?,
            Obstacle::FailUnheard { marked, .. } if run.records[*marked].at_ns + SECOND_NS < until_ns => {
                as_long(Some(*marked))
            }
            Obstacle::Loading(_) => as_long(None),
            Obstacle::NotCaughtUp { has_paused, offset, .. } => {
                let text = match (offset, has_paused) {
                    (Some(_), _) => format!("{name} did not catch up with {of} in time"),
                    (None, true) => format!("{name} did not learn the offset at which {of} had paused"),
                    (None, false) => format!("{of} did not pause its clients for the failover of {name}"),
                };
                let behind = silence::of(run, master, &name, from_ns..=until_ns)
                    .or_else(|| links::why_behind(run, place, master, until_ns));
                Cause::new(text, []).join(": ", behind)
            }
            _ => return None,
        })
    }
}

/// Why an election brought no promotion, and when the next one began (EL-6); `None` if it was won later, or had only begun.
fn lost_election(replica: Replica<'_>, started: usize, refusals: &[usize]) -> Option<Cause> {
    let Replica { run, place, .. } = replica;
    let name = replica.name();
    let at_ns = run.records[started].at_ns;
    let decides = |it: &Event| matches!(it, Event::ElectionStarted { .. } | Event::ElectionWon { .. });
    let next = run.first_at(place, started + 1..run.records.len(), decides).map(|it| &run.records[it]);
    if replica.until_ns < at_ns + SECOND_NS / 10
        || next.is_some_and(|it| matches!(it.event, Event::ElectionWon { .. }))
    {
        return None;
    }
    let reasons = refusals.iter().filter_map(|it| match run.records[*it].event {
        Event::VoteDenied { why, .. } => Some(why),
        _ => None,
    });
    let (taken, others): (Vec<VoteDenied>, Vec<VoteDenied>) =
        reasons.partition(|why| matches!(why, VoteDenied::AlreadyVoted { .. }));
    let text = match others.first() {
        _ if taken.len() > others.len() => "replicas split the votes".to_owned(),
        Some(why) => format!("{name} was refused votes: {}", reason_text::vote_denied(*why)),
        None => format!("too few votes reached {name} in time"),
    };
    let retry =
        next.filter(|it| matches!(it.event, Event::ElectionStarted { manual: false, .. })).map(|it| {
            let timeout = settings(run, place, at_ns, &["cluster-node-timeout"]);
            Cause::new(format!("{name} asked again after {}{timeout}", rounded(it.at_ns - at_ns)), [])
        });
    let behind = refusals.iter().find_map(|refusal| behind_refusal(replica, *refusal));
    let lost = Cause::new(text, [*refusals.first().unwrap_or(&started)]).telling(Link::LostElection);
    Some(lost.after(behind).join("; ", retry))
}

/// The entry that gave a voter its reason to refuse, where the records show one.
fn behind_refusal(replica: Replica<'_>, refusal: usize) -> Option<Cause> {
    let run = replica.run;
    let record = &run.records[refusal];
    let voter = record.place?;
    let Event::VoteDenied { why, .. } = record.event else { return None };
    match why {
        VoteDenied::UnknownMaster => {
            let master = run.states.at(replica.place, record.at_ns)?.master?;
            let forgets =
                |event: &Event| *event == Event::NodeRemoved { node: master, why: Departure::Forget };
            let forgotten = run.last_at(voter, 0..refusal, forgets)?;
            Some(quotes::command(run, voter, &["forget"], run.records[forgotten].at_ns)?.citing(forgotten))
        }
        VoteDenied::Starting => {
            let is_restart = |it: Execution<'_>| it.kind == ActionKind::Restart && it.hits(voter);
            Execution::last(run, record.at_ns, &is_restart).map(Execution::cause)
        }
        _ => None,
    }
}

/// The short wording for a replica that has met another node ID at the address of its master.
fn new_identity(replica: Replica<'_>, master: Place, mismatch: usize) -> Option<Cause> {
    let run = replica.run;
    let name = replica.name();
    let of = run.names.place(master);
    let Event::IdMismatch { got, .. } = run.records[mismatch].event else { return None };
    let is_restart = |it: Execution<'_>| {
        it.kind == ActionKind::Restart && run.place_of(got).is_some_and(|got| it.hits(got))
    };
    let text = format!(
        "another node ID answered at the address of {of}, so {name} dropped that address and did not suspect the old ID"
    );
    Some(
        Cause::new(text, [mismatch])
            .telling(Link::NewIdentity)
            .after(Execution::last(run, run.records[mismatch].at_ns, &is_restart).map(Execution::cause)),
    )
}

/// The long wording for a master that too few nodes have suspected.
fn few_suspicions(replica: Replica<'_>, master: NodeIx, doubters: &[Place]) -> String {
    let names = replica.names();
    let who = named(doubters, &names);
    format!(
        "only {who} suspected {} (PFAIL), and no majority of the masters marked it FAIL",
        names.node(master)
    )
}

/// The long wording for a master that these voters did not suspect.
fn trusted_by(replica: Replica<'_>, master: NodeIx, voters: &[NodeIx]) -> String {
    let who = nodes(replica, voters);
    format!(
        "{who} did not suspect {}, and FAIL needs a majority of the masters",
        replica.names().node(master)
    )
}

/// The long wording for a replica that could not reach a majority of the masters.
fn no_majority(replica: Replica<'_>, electorate: &Electorate) -> String {
    if let [(only, _)] = electorate.voters[..] {
        return format!("only masters vote, and {} was the only master", replica.names().node(only));
    }
    format!(
        "no majority of the masters was left: at {} {} could reach {} of the {} masters with slots, and a failover needs {}{}",
        replica.run.time(electorate.at_ns),
        replica.name(),
        electorate.reachable(),
        electorate.voters.len(),
        electorate.needed(),
        absences(replica, electorate, &electorate.absent())
    )
}

/// The long wording for a replica that has had no replication link since a record.
fn unsynced(replica: Replica<'_>, master: NodeIx, since: usize) -> String {
    let names = replica.names();
    let master = names.node(master);
    let what = match replica.run.records[since].event {
        Event::Reconfigured { .. } => format!("became a replica of {master}"),
        Event::Started { .. } => "was started".to_owned(),
        _ => "lost its replication link".to_owned(),
    };
    format!(
        "{} {what} at {}, and has not finished a sync with {master} since",
        replica.name(),
        replica.time_of(since)
    )
}

/// The long wording for a manual failover in which the replica never reached the offset of its master.
fn not_caught_up(replica: Replica<'_>, master: NodeIx, has_paused: bool, offset: Option<Offset>) -> String {
    let name = replica.name();
    let names = replica.names();
    let of = names.node(master);
    match offset {
        Some(at) => format!("{of} paused at offset {at}, and the offset of {name} never matched that"),
        None if has_paused => format!("{of} paused its clients, but {name} did not learn at which offset"),
        None => format!("{name} asked {of} to pause its clients, and {of} did not"),
    }
}

fn master_away(replica: Replica<'_>, master: Place, stop: usize, back: Option<usize>) -> String {
    let Replica { run, place, until_ns, .. } = replica;
    let timeout = run.states.at(place, until_ns).map(|state| length(state.node_timeout_ms * 1_000_000));
    let timeout = timeout.map(|timeout| format!("; the node timeout is {timeout}")).unwrap_or_default();
    let host = run.names.place(master);
    let outage = length(back.map_or(until_ns, |it| run.records[it].at_ns) - run.records[stop].at_ns);
    match back {
        Some(_) => {
            format!("{host} stopped at {} and was back after {outage}{timeout}", replica.time_of(stop))
        }
        None => format!("{host} has been silent for {outage}{timeout}"),
    }
}

/// A clause for each reason why some of these voters could not answer: `; n1 and n2 were down`.
fn absences(replica: Replica<'_>, electorate: &Electorate, voters: &[NodeIx]) -> String {
    let states = [
        (Absence::Down, "down"),
        (Absence::Paused, "paused"),
        (Absence::CutOff, "cut off from it"),
        (Absence::Moved, "at a new address"),
    ];
    let clause = |(absence, state): (Absence, &str)| {
        let is_absent = |voter: &NodeIx| electorate.voters.contains(&(*voter, Some(absence)));
        let absent: Vec<NodeIx> = voters.iter().copied().filter(is_absent).collect();
        let were = if absent.len() == 1 { "was" } else { "were" };
        (!absent.is_empty()).then(|| format!("; {} {were} {state}", nodes(replica, &absent)))
    };
    states.into_iter().filter_map(clause).collect()
}

fn nodes(replica: Replica<'_>, nodes: &[NodeIx]) -> String {
    let mut nodes = nodes.to_vec();
    let names = replica.names();
    nodes.shared_sort_by_key(|node| replica.run.place_of(*node));
    shortened_list(nodes.iter().map(|node| names.node(*node)).collect())
}
