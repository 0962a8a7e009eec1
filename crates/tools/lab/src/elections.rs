//! Elections: the candidates that wanted to replace a master, when each asked for votes, its votes, and why the winner won.

use std::collections::BTreeMap;

use rcsim_observe::reason::VoteDenied;
use rcsim_observe::{Event, Names, Observer, Place, Record, WorldView};
use rcsim_protocol::{Change, NodeIx};
use rcsim_report::candidacy::Candidacy;
use rcsim_report::reason_text::vote_denied;
use rcsim_runner::{Options, run_observed};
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
    let mut observer = ElectionsUntil { until_ns, elections: Elections::default() };
    let options = Options { until_ns: Some(until_ns), ..Options::seeded(seed) };
    let run = run_observed(scenario, &options, &|| true, &mut observer);
    let is_it = |election: &&Election| {
        let takes_part = place.is_none_or(|it| election.candidates.contains_key(&it));
        takes_part && election.end_ns() <= until_ns as i64
    };
    let election = observer.elections.all.iter().rev().find(is_it)?;
    Some(ElectionResult { winner: election.won.map(|(place, ..)| place), why: election.why(&run.names) })
}

/// Collects the elections up to a time. The run continues after it, while its recovery is judged.
struct ElectionsUntil {
    until_ns: u64,
    elections: Elections,
}

impl Observer for ElectionsUntil {
    fn record(&mut self, record: &Record, world: &dyn WorldView) {
        if record.at_ns <= self.until_ns {
            self.elections.look(record, world);
        }
    }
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
    candidacy: Candidacy,
    /// Whether it asked for votes in a manual failover.
    is_manual: bool,
    /// The majority of the masters that it knew when it scheduled its election.
    needed: u32,
    granted: Vec<(u64, Place)>,
    denied: Vec<(u64, Place, VoteDenied)>,
    /// The votes that reached it.
    counted: Vec<(u64, Place)>,
}

impl Elections {
    /// Takes in a record; `world` is the world after it.
    pub(crate) fn look(&mut self, record: &Record, world: &dyn WorldView) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::ElectionScheduled { .. } => {
                let Some(node) = world.node(place) else { return };
                let ids_break_ties = node.version().has(Change::SmallerIdBreaksTies)
                    && node.settings().cluster_replica_priority == 0;
                let Some(candidacy) = Candidacy::of(record, world.id(node.me()), ids_break_ties) else {
                    return;
                };
                let granted = Vec::new();
                let denied = Vec::new();
                let counted = Vec::new();
                let needed = node.cluster_size() / 2 + 1;
                let candidate =
                    CandidateHistory { candidacy, is_manual: false, needed, granted, denied, counted };
                let master = node.peer(node.me()).and_then(|me| me.master);
                self.of(master, place, record.at_ns).candidates.insert(place, candidate);
            }
            Event::RankWorsened { .. } | Event::ElectionHastened { .. } | Event::ElectionStarted { .. } => {
                if let Some(candidate) = self.candidate(place) {
                    candidate.candidacy.update(record);
                    candidate.is_manual |=
                        matches!(record.event, Event::ElectionStarted { manual: true, .. });
                }
            }
            Event::VoteGranted { candidate, .. } => {
                let candidate = world.place_of(candidate).and_then(|it| self.candidate(it));
                candidate.into_iter().for_each(|it| it.granted.push((record.at_ns, place)));
            }
            // Replicas are asked too, and have no vote.
            Event::VoteDenied { why: VoteDenied::NoVoter, .. } => {}
            Event::VoteDenied { candidate, why } => {
                let candidate = world.place_of(candidate).and_then(|it| self.candidate(it));
                candidate.into_iter().for_each(|it| it.denied.push((record.at_ns, place, why)));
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

    /// The election to replace this master that a replica joins, or a new one. A replica may schedule its election after
    /// another one has won, until it hears of that.
    fn of(&mut self, master: Option<NodeIx>, replica: Place, now_ns: u64) -> &mut Election {
        let is_open = |election: &Election| {
            let has_heard = |winner: Place| winner == replica || election.claims.contains_key(&replica);
            !election.won.is_some_and(|(winner, ..)| has_heard(winner))
                && election.candidates.get(&replica).is_none_or(|it| it.candidacy.asked_ns.is_none())
                && now_ns < election.since_ns + SAME_ELECTION_NS
        };
        let last = self.all.iter().rposition(|election| election.master == master);
        let index = last.filter(|last| is_open(&self.all[*last])).unwrap_or_else(|| {
            let candidates = BTreeMap::new();
            let claims = BTreeMap::new();
            self.all.push(Election { master, since_ns: now_ns, candidates, won: None, claims });
            self.all.len() - 1
        });
        &mut self.all[index]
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
        let refusal = |(at_ns, place, why): &(u64, Place, VoteDenied)| {
            json!([millis(*at_ns as i64), place.0, vote_denied(*why)])
        };
        let candidate = |(place, it): (&Place, &CandidateHistory)| {
            json!({
                "place": place.0,
                "scheduled": millis(it.candidacy.scheduled_ns()),
                "due": millis(it.candidacy.due_ns),
                "rank": it.candidacy.rank,
                "offset": it.candidacy.offset.0,
                "asked": it.candidacy.asked_ns.map(|at_ns| millis(at_ns as i64)),
                "granted": ballots(&it.granted),
                "denied": it.denied.iter().map(refusal).collect::<Value>(),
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

    /// When it was won, or else half a second after the last one asked, but not before the last answer.
    fn end_ns(&self) -> i64 {
        let last = self
            .candidates
            .values()
            .map(|it| it.candidacy.asked_ns.map_or(it.candidacy.due_ns, |at_ns| at_ns as i64));
        let answers = self.candidates.values().flat_map(|it| {
            it.granted
                .iter()
                .chain(&it.counted)
                .map(|vote| vote.0)
                .chain(it.denied.iter().map(|refusal| refusal.0))
        });
        let lost_ns =
            answers.map(|at_ns| at_ns as i64).fold(last.max().unwrap_or_default() + 500 * MS, i64::max);
        self.won.map_or(lost_ns, |(_, at_ns, ..)| at_ns as i64)
    }

    /// Explains in sentences why this replica won, or why no replica did.
    fn why(&self, names: &Names) -> String {
        let master = self.master.map_or("its master".to_owned(), |master| names.node(master));
        let Some((winner, _, votes, needed)) = self.won else { return self.why_no_winner(names, &master) };
        let name = names.place(winner);
        let won = &self.candidates[&winner];
        let majority = format!("{votes} masters voted for {name}, and {needed} were needed.");
        if won.is_manual {
            return format!(
                "An operator told {name} to take over from {master} in a manual failover. {majority}"
            );
        }
        let rivals = self.candidates.values().map(|it| &it.candidacy).filter(|it| it.place != winner);
        match rivals.min_by_key(|rival| rival.due_ns) {
            Some(rival) => format!(
                "{} The first candidate to ask for votes usually wins, because a master that has voted refuses the others. {majority}",
                won.candidacy.why_ahead_of(rival, &master, names)
            ),
            None => format!(
                "No other replica of {master} scheduled an election in this round. {name} waited {} ms, then asked for votes. \
                 {majority}",
                (won.candidacy.due_ns - self.since_ns as i64) / MS
            ),
        }
    }

    fn why_no_winner(&self, names: &Names, master: &str) -> String {
        let asked: Vec<&CandidateHistory> =
            self.candidates.values().filter(|it| it.candidacy.asked_ns.is_some()).collect();
        let result = |it: &&CandidateHistory| {
            let name = names.place(it.candidacy.place);
            let votes = it.counted.len();
            let needed = it.needed;
            format!("{name} asked for votes to replace {master} and got {votes} of the {needed} needed.")
        };
        let mut sentences: Vec<String> = asked.iter().map(result).collect();
        if asked.is_empty() {
            sentences.push(format!("No replica has asked for votes to replace {master}."));
        } else if asked.iter().filter(|it| !it.granted.is_empty()).count() > 1 {
            sentences.push("So the votes were split.".to_owned());
        }
        sentences.extend(asked.iter().filter_map(|it| {
            let (_, voter, why) = it.denied.last()?;
            Some(format!(
                "{} refused {}: {}.",
                names.place(*voter),
                names.place(it.candidacy.place),
                vote_denied(*why)
            ))
        }));
        sentences.join(" ")
    }
}
