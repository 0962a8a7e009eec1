//! Elections: the candidates that wanted to replace a master, when each asked for votes, its votes, and why the winner won.

use std::collections::BTreeMap;

use rcsim_observe::reason::VoteDenied;
use rcsim_observe::{Event, Names, Place, Record, WorldView};
use rcsim_protocol::{NodeIx, Offset};
use rcsim_runner::{Options, run_watched};
use rcsim_scenario::Scenario;
use serde_json::{Value, json};

use crate::frames::millis;

/// Candidacies for the same master that begin later than this after the first one are another election, in ns.
const SAME_ELECTION_NS: u64 = 5_000_000_000;
const MS: i64 = 1_000_000;

/// The elections of a run, in order.
#[derive(Debug, Default)]
pub(crate) struct Elections {
    all: Vec<Election>,
}

/// How the last election ended in which a replica took part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ElectionResult {
    /// The replica that won; `None` if no replica got the majority.
    pub(crate) winner: Option<Place>,
    /// Why, in sentences.
    pub(crate) why: String,
}

/// The result of the last election up to a time, in virtual ns. With a place it is the last one in which the node there
/// wanted to stand. `None` if there was none, or if it is under way.
pub(crate) fn last_result(
    scenario: &Scenario,
    seed: u64,
    place: Option<Place>,
    until_ns: u64,
) -> Option<ElectionResult> {
    let mut elections = Elections::default();
    let options = Options { until_ns: Some(until_ns), ..Options::seeded(seed) };
    let run = run_watched(scenario, &options, &|| true, &mut |record, world| {
        if record.at_ns <= until_ns {
            elections.look(record, world);
        }
    });
    let is_it = |election: &&Election| {
        let takes_part = place.is_none_or(|it| election.candidates.contains_key(&it));
        takes_part && election.end_ns() <= until_ns as i64
    };
    let election = elections.all.iter().rev().find(is_it)?;
    Some(ElectionResult { winner: election.won.map(|(place, ..)| place), why: election.why(&run.names) })
}

#[derive(Debug)]
struct Election {
    master: Option<NodeIx>,
    since_ns: u64,
    candidates: BTreeMap<Place, CandidateHistory>,
    /// The winner, when it won, its votes, and the votes that it needed.
    won: Option<(Place, u64, u32, u32)>,
    /// When the others heard of the winner.
    claims: BTreeMap<Place, u64>,
}

#[derive(Debug)]
struct CandidateHistory {
    due_ns: i64,
    rank: u32,
    offset: Offset,
    /// When it asked for votes, and whether an operator wanted it.
    asked: Option<(u64, bool)>,
    granted: Vec<(u64, Place)>,
    denied: Vec<(u64, Place)>,
    /// The votes that reached it.
    counted: Vec<(u64, Place)>,
}

impl Elections {
    /// Takes in a record; `world` is the world after it.
    pub(crate) fn look(&mut self, record: &Record, world: &dyn WorldView) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::ElectionScheduled { delay_ms, rank, offset } => {
                let node = world.node(place);
                let master = node.and_then(|node| node.peer(node.me())?.master);
                let due_ns = record.at_ns as i64 + delay_ms * MS;
                let (granted, denied, counted) = (Vec::new(), Vec::new(), Vec::new());
                let candidate =
                    CandidateHistory { due_ns, rank, offset, asked: None, granted, denied, counted };
                self.of(master, record.at_ns).candidates.insert(place, candidate);
            }
            Event::RankWorsened { rank, added_ms } => {
                if let Some(candidate) = self.candidate(place) {
                    candidate.rank = rank;
                    candidate.due_ns += added_ms * MS;
                }
            }
            Event::ElectionStarted { manual, .. } => {
                if let Some(candidate) = self.candidate(place) {
                    candidate.asked = Some((record.at_ns, manual));
                }
            }
            Event::VoteGranted { candidate, .. } => {
                let candidate = world.place_of(candidate).and_then(|it| self.candidate(it));
                candidate.into_iter().for_each(|it| it.granted.push((record.at_ns, place)));
            }
            // Replicas are asked too, and have no vote.
            Event::VoteDenied { why: VoteDenied::NoVoter, .. } => {}
            Event::VoteDenied { candidate, .. } => {
                let candidate = world.place_of(candidate).and_then(|it| self.candidate(it));
                candidate.into_iter().for_each(|it| it.denied.push((record.at_ns, place)));
            }
            Event::VoteReceived { from, .. } => {
                let votes = self.candidate(place).map(|it| &mut it.counted);
                votes
                    .into_iter()
                    .for_each(|it| it.extend(world.place_of(from).map(|from| (record.at_ns, from))));
            }
            Event::RoleSeen { node, is_master: true, .. } => {
                let node = world.place_of(node);
                let is_it = |it: &&mut Election| it.won.is_some_and(|(winner, ..)| Some(winner) == node);
                let election = self.all.iter_mut().rev().find(is_it);
                election.into_iter().for_each(|it| _ = it.claims.entry(place).or_insert(record.at_ns));
            }
            Event::ElectionWon { votes, needed, .. } => {
                let election = self.all.iter_mut().rev().find(|it| it.candidates.contains_key(&place));
                election.into_iter().for_each(|it| it.won = Some((place, record.at_ns, votes, needed)));
            }
            _ => {}
        }
    }

    /// The election for the place of this master that is under way, or a new one.
    fn of(&mut self, master: Option<NodeIx>, now_ns: u64) -> &mut Election {
        let is_it = |election: &Election| {
            election.master == master
                && election.won.is_none()
                && now_ns < election.since_ns + SAME_ELECTION_NS
        };
        if !self.all.last().is_some_and(is_it) {
            let (candidates, claims) = (BTreeMap::new(), BTreeMap::new());
            self.all.push(Election { master, since_ns: now_ns, candidates, won: None, claims });
        }
        self.all.last_mut().expect("there is one now")
    }

    /// The last candidacy of the node at a place.
    fn candidate(&mut self, place: Place) -> Option<&mut CandidateHistory> {
        self.all.iter_mut().rev().find_map(|election| election.candidates.get_mut(&place))
    }

    /// The last election that was over at a time in which the node at a place was a candidate: whether it won, and why.
    pub(crate) fn of_candidate(&self, place: Place, until_ns: u64, names: &Names) -> Option<(bool, String)> {
        let is_it = |election: &&Election| {
            election.candidates.contains_key(&place) && election.end_ns() <= until_ns as i64
        };
        let election = self.all.iter().rev().find(is_it)?;
        Some((election.won.is_some_and(|(winner, ..)| winner == place), election.why(names)))
    }

    /// All of them, up to a time.
    pub(crate) fn to_json(&self, names: &Names, until_ns: u64) -> Value {
        let shown = self.all.iter().filter(|election| election.since_ns <= until_ns);
        shown.map(|election| election.to_json(names)).collect()
    }
}

impl Election {
    fn to_json(&self, names: &Names) -> Value {
        let ballots = |ballots: &[(u64, Place)]| -> Value {
            ballots.iter().map(|(at_ns, place)| json!([millis(*at_ns as i64), place.0])).collect()
        };
        let candidate = |(place, it): (&Place, &CandidateHistory)| {
            json!({
                "place": place.0,
                "due": millis(it.due_ns),
                "rank": it.rank,
                "offset": it.offset.0,
                "asked": it.asked.map(|(at_ns, _)| millis(at_ns as i64)),
                "granted": ballots(&it.granted),
                "denied": ballots(&it.denied),
                "counted": ballots(&it.counted),
            })
        };
        json!({
            "master": self.master.map(|master| names.node(master)),
            "from": millis(self.since_ns as i64),
            "to": millis(self.end_ns()),
            "winner": self.won.map(|(place, ..)| place.0),
            "candidates": self.candidates.iter().map(candidate).collect::<Vec<_>>(),
            "claims": self.claims.iter().map(|(place, at_ns)| json!([millis(*at_ns as i64), place.0])).collect::<Value>(),
            "why": self.why(names),
        })
    }

    /// When it was won, or half a second after the last one asked.
    fn end_ns(&self) -> i64 {
        let last = self.candidates.values().map(|it| it.asked.map_or(it.due_ns, |(at_ns, _)| at_ns as i64));
        self.won.map_or(last.max().unwrap_or_default() + 500 * MS, |(_, at_ns, ..)| at_ns as i64)
    }

    /// Explains in sentences why this replica won, or why no replica did.
    fn why(&self, names: &Names) -> String {
        let master = self.master.map_or("its master".to_owned(), |master| names.node(master));
        let Some((winner, _, votes, needed)) = self.won else { return self.why_no_winner(names, &master) };
        let (name, won) = (names.place(winner), &self.candidates[&winner]);
        let majority = format!("{votes} masters voted for {name}, and {needed} were needed.");
        if won.asked.is_some_and(|(_, manual)| manual) {
            return format!("An operator told {name} to take over from {master}. {majority}");
        }
        let others: Vec<(&Place, &CandidateHistory)> =
            self.candidates.iter().filter(|(place, _)| **place != winner).collect();
        let Some((next, second)) = others.iter().min_by_key(|(_, it)| it.due_ns) else {
            return format!(
                "{name} was the only replica of {master} that could stand, so it had no rival. It waited {} ms, then asked \
                 for votes. {majority}",
                self.wait_ms(won)
            );
        };
        let (next, waits) = (names.place(**next), (self.wait_ms(won), self.wait_ms(second)));
        let reason = if second.due_ns < won.due_ns {
            let failed = match second.asked {
                Some(_) => format!("it got {} votes, which is no majority", second.granted.len()),
                None => "it never asked for votes".to_owned(),
            };
            format!(
                "{next} could have been first, after {} ms, but {failed}. {name} had to wait {} ms.",
                waits.1, waits.0
            )
        } else if won.rank < second.rank {
            format!(
                "{name} had more of {master}'s data than {next}, so it might ask earlier: after {} ms instead of {} ms.",
                waits.0, waits.1
            )
        } else {
            let data = match won.offset == second.offset {
                true => format!("{name} and {next} had the same data"),
                false => format!("The data of {name} and {next} made no difference to their waits"),
            };
            format!(
                "{data}, so chance decided: {name} had to wait {} ms, {next} {} ms. The first candidate to ask gets the \
                 votes, because a master votes once in each round (an epoch).",
                waits.0, waits.1
            )
        };
        format!("{reason} {majority}")
    }

    /// How long a candidate has to wait, in ms from the first moment at which any replica could stand.
    fn wait_ms(&self, candidate: &CandidateHistory) -> i64 {
        (candidate.due_ns - self.since_ns as i64) / MS
    }

    fn why_no_winner(&self, names: &Names, master: &str) -> String {
        let asked: Vec<String> = self
            .candidates
            .iter()
            .filter(|(_, it)| it.asked.is_some())
            .map(|(it, _)| names.place(*it))
            .collect();
        let votes = self.candidates.values().map(|it| it.granted.len()).max().unwrap_or_default();
        match asked.as_slice() {
            [] => format!("No replica has asked for votes to replace {master}."),
            [one] => format!("{one} asked for votes to replace {master} and got {votes}: no majority."),
            several => format!(
                "{} asked at nearly the same time, and the votes were split: the best of them got {votes}, which is no \
                 majority.",
                several.join(" and ")
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Why the first candidate won against the second; of each: when it was due, in ms, its rank, its offset, and whether
    /// it asked.
    fn why(winner: (i64, u32, i64), rival: (i64, u32, i64, bool)) -> String {
        let candidate = |(due, rank, offset, asks): (i64, u32, i64, bool)| CandidateHistory {
            due_ns: due * MS,
            rank,
            offset: Offset(offset),
            asked: asks.then_some((0, false)),
            granted: Vec::new(),
            denied: Vec::new(),
            counted: Vec::new(),
        };
        let (due, rank, offset) = winner;
        let candidates =
            [(Place(0), candidate((due, rank, offset, true))), (Place(1), candidate(rival))].into();
        let names = Names { places: vec!["n4".to_owned(), "n7".to_owned()], ..Names::default() };
        Election {
            master: None,
            since_ns: 0,
            candidates,
            won: Some((Place(0), 0, 2, 2)),
            claims: BTreeMap::new(),
        }
        .why(&names)
    }

    #[test]
    fn the_reason_is_that_of_this_election() {
        assert!(
            why((600, 0, 9), (1700, 1, 5, false)).starts_with("n4 had more of its master's data than n7")
        );
        assert!(
            why((600, 0, 9), (700, 0, 9, false))
                .starts_with("n4 and n7 had the same data, so chance decided")
        );
        assert!(why((600, 0, 9), (700, 0, 8, false)).starts_with("The data of n4 and n7 made no difference"));
        let silent = why((1700, 1, 5), (600, 0, 9, false));
        assert!(silent.starts_with("n7 could have been first, after 600 ms, but it never asked"), "{silent}");
        assert!(why((1700, 1, 5), (600, 0, 9, true)).contains("it got 0 votes, which is no majority"));
    }
}
