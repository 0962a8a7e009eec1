//! The kinds of obstacles to a promotion, and their wording.

use std::ops::Range;

use rcsim_observe::reason::PromotionCause;
use rcsim_observe::{Event, Place};
use rcsim_protocol::{Epoch, NodeIx, Offset, SharedSort};
use rcsim_report::candidacy::Candidacy;
use rcsim_report::narration::{named, shortened_list};
use rcsim_report::reason_text;
use rcsim_report::time::length;

use super::Replica;
use crate::explanation::text;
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
    pub(super) fn clauses(&self, replica: Replica<'_>) -> Vec<String> {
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
                format!("{name} replicates {}, and does not suspect it of failing", node(master))
            }
            Obstacle::MasterAway { master, stop, back } => master_away(replica, *master, *stop, *back),
            Obstacle::FewSuspicions { master, doubters } => {
                few_suspicions(&named(doubters, &names), &node(master))
            }
            Obstacle::NeverMarked(master) => {
                format!("{name} suspected its master {0} (PFAIL), but no node marked {0} FAIL", node(master))
            }
            Obstacle::TrustedBy { master, voters } => {
                let who = nodes(replica, voters);
                let of = node(master);
                format!("{who} did not suspect {of}, and FAIL needs a majority of the masters")
            }
            Obstacle::FailUnheard { master, marked } => {
                format!("{} was marked FAIL at {}, but {name} did not hear of it", node(master), time(marked))
            }
            Obstacle::NoMajority(electorate) => no_majority(replica, electorate),
            Obstacle::Unsynced { master, since } => unsynced(replica, &node(master), *since),
            Obstacle::Password { master, mismatch } => {
                let of = node(master);
                format!("{of} refuses to sync with {name}: {}", passwords(*mismatch, &name, &of))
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
            Obstacle::SilentVoters { electorate, voters } => {
                let why = absences(replica, electorate, voters);
                format!("no vote of {} reached {name} in time{why}", nodes(replica, voters))
            }
            Obstacle::Rival { winner, master, promotion, cause } => {
                let why = reason_text::promotion(*cause);
                format!("{} replaced {} at {}: {why}", names.place(*winner), node(master), time(promotion))
            }
            Obstacle::Outranked { master, winner, own } => winner.why_ahead_of(own, &node(master), &names),
            Obstacle::Unscheduled => format!("{name} had not scheduled an election by then"),
            Obstacle::NotCaughtUp { master, has_paused, offset } => {
                not_caught_up(&name, &node(master), *has_paused, *offset)
            }
        }]
    }
}

fn few_suspicions(doubters: &str, master: &str) -> String {
    format!("only {doubters} suspected {master} (PFAIL), and no majority of the masters marked it FAIL")
}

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

/// `since` is the record from which on the replica has needed a sync.
fn unsynced(replica: Replica<'_>, master: &str, since: usize) -> String {
    let what = match replica.run.records[since].event {
        Event::Reconfigured { .. } => format!("became a replica of {master}"),
        Event::Started { .. } => "was started".to_owned(),
        _ => "lost its replication link".to_owned(),
    };
    let name = replica.name();
    format!("{name} {what} at {}, and has not finished a sync with {master} since", replica.time_of(since))
}

/// How far a manual failover came. `offset` is the one at which the master paused, if the replica has learnt it.
fn not_caught_up(name: &str, master: &str, has_paused: bool, offset: Option<Offset>) -> String {
    match offset {
        Some(at) => format!("{master} paused at offset {at}, and the offset of {name} never matched that"),
        None if has_paused => {
            format!("{master} paused its clients, but {name} did not learn at which offset")
        }
        None => format!("{name} asked {master} to pause its clients, and {master} did not"),
    }
}

fn passwords(mismatch: PasswordMismatch, name: &str, of: &str) -> String {
    match mismatch {
        PasswordMismatch::Missing => format!("{of} has a requirepass, and {name} has no masterauth"),
        PasswordMismatch::Wrong => format!("the masterauth of {name} is not the requirepass of {of}"),
        PasswordMismatch::Unwanted => format!("{name} has a masterauth, and {of} has no requirepass"),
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
