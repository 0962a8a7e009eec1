//! Answers what a reader asks in ordinary words, such as `why did n7 lose` or `what is an epoch`.
//!
//! A question is understood by its words: a node, and something that can happen. The answer is about this run, up to the
//! moment at which the reader is. What is not understood is never answered with something else.

use rcsim_explain::{Explanation, ExplanationRequest, NodeStates, RecordedRun};
use rcsim_observe::{Aspect, Event, EventKind, Names, Place, Record, Summary};
use rcsim_protocol::NodeIx;
use rcsim_report::Paint;
use rcsim_runner::{Options, run_observed};
use rcsim_scenario::Scenario;

use super::{glossary, is_told, topics};
use crate::elections::last_result;

/// What can be asked.
pub const EXAMPLES: &str = "\
why                         why the last thing happened
why did n4 win              also: lose, fail, vote for n4, follow n4
why is n1 down              also: PFAIL, FAIL, a master, a replica
why is the cluster down
what is an epoch            also: FAIL, rank, gossip, MOVED, …
who is master               also: who has the slots, who thinks n1 is down
how does a slot move        also the title of any other lesson";

/// A question, as it was understood.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReaderQuestion {
    /// What a word means, or how something works in every cluster: the explanation.
    Word(&'static str),
    /// How things are now.
    State(Aspect),
    /// Why something happened.
    Why(QuestionTopic),
}

/// What a question is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QuestionTopic {
    /// The last thing that happened, to this node or at all.
    Last(Option<Place>),
    /// Why this replica won the last election, or did not; or why the winner did.
    Election(Option<Place>),
    /// Why the last event of these kinds happened.
    Event {
        /// The kinds.
        kinds: &'static [EventKind],
        /// The node that did it; any if there is none.
        at: Option<Place>,
        /// The node that it is about; any if there is none.
        about: Option<Place>,
    },
}

/// The moment at which the reader asks.
#[derive(Clone, Copy, Debug)]
pub struct QuestionContext<'a> {
    /// The run up to here is that of this scenario and seed.
    pub scenario: &'a Scenario,
    /// The seed.
    pub seed: u64,
    /// The whole run, with all records.
    pub run: &'a Summary,
    /// How many of its records have happened.
    pub records: usize,
    /// The time, in virtual ns.
    pub at_ns: u64,
}

use EventKind as K;

const PROCESS: &[EventKind] = &[K::Crashed, K::PoweredOff, K::Exited, K::Paused];
const OPINION: &[EventKind] = &[K::Pfail, K::Fail, K::FailReceived];
const FAILED: &[EventKind] = &[K::Fail];
const PFAIL: &[EventKind] = &[K::Pfail];
const CLUSTER_DOWN: &[EventKind] = &[K::StateFail];
const CLUSTER_UP: &[EventKind] = &[K::StateOk];
const VOTES: &[EventKind] = &[K::VoteGranted];
const NO_VOTES: &[EventKind] = &[K::VoteDenied];
const FOLLOWS: &[EventKind] = &[K::Reconfigured];
const EPOCHS: &[EventKind] = &[K::ConfigEpochChanged, K::ElectionStarted, K::Promoted];
const SLOTS: &[EventKind] = &[K::SlotsMoved, K::Promoted];
const WAITS: &[EventKind] = &[K::ElectionScheduled];
const UP: &[EventKind] = &[K::Started, K::Resumed, K::FailCleared, K::PfailCleared];

impl ReaderQuestion {
    /// Understands a question, or not.
    pub fn of(line: &str, names: &Names) -> Option<ReaderQuestion> {
        let line = line.to_lowercase().replace('’', "'").replace("n't", " not").replace("cannot", "can not");
        let is_part = |letter: char| letter.is_alphanumeric() || "-_{}:".contains(letter);
        let words: Vec<&str> =
            line.split(|letter| !is_part(letter)).filter(|word| !word.is_empty()).collect();
        let (first, rest) = match words.as_slice() {
            ["how", "come", rest @ ..] => ("why", rest),
            [first, rest @ ..] => (*first, rest),
            [] => return None,
        };
        let is_node = |word: &&str| names.places.iter().any(|name| name.eq_ignore_ascii_case(word));
        // A question that names a node is about this run.
        let general = || if words.iter().any(is_node) { None } else { topics::answer(&words) };
        let explained = || meaning(rest).or_else(general).map(ReaderQuestion::Word);
        match first {
            "why" => {
                let cause = why(rest, names).map(ReaderQuestion::Why);
                let is_past = rest.first().is_some_and(|word| ["did", "was", "has"].contains(word));
                let general = general().map(ReaderQuestion::Word);
                if is_past { cause.or(general) } else { general.or(cause) }
            }
            "what" | "explain" | "define" | "how" => explained(),
            "who" | "which" | "where" | "show" => {
                general().map(ReaderQuestion::Word).or_else(|| state(rest).map(ReaderQuestion::State))
            }
            "when" | "can" | "could" | "should" | "is" | "are" | "do" | "does" => {
                general().map(ReaderQuestion::Word)
            }
            _ => None,
        }
    }
}

/// `is an epoch`, `does PFAIL mean`.
fn meaning(words: &[&str]) -> Option<&'static str> {
    let little = ["is", "are", "does", "do", "a", "an", "the", "mean", "means", "s", "work", "works"];
    let words: Vec<&str> = words.iter().copied().filter(|word| !little.contains(word)).collect();
    glossary::explained(&words.join(" "))
}

fn state(words: &[&str]) -> Option<Aspect> {
    let has = |some: &[&str]| words.iter().any(|word| some.contains(word));
    Some(match () {
        () if has(&["slot", "slots", "owns", "owner", "key", "keys"]) => Aspect::Slots,
        () if has(&["epoch", "epochs", "voted", "vote", "votes"]) => Aspect::Epochs,
        () if has(&["think", "thinks", "believe", "believes", "beliefs", "pfail", "fail", "suspects"]) => {
            Aspect::Beliefs
        }
        () if has(&[
            "master", "masters", "replica", "replicas", "node", "nodes", "down", "up", "won", "leader", "is",
        ]) =>
        {
            Aspect::Nodes
        }
        () => return None,
    })
}

/// What comes after `why`.
fn why(words: &[&str], names: &Names) -> Option<QuestionTopic> {
    let place = |word: &&str| {
        let found = names.places.iter().position(|name| name.to_lowercase() == **word);
        found.map(|place| Place(place as u32))
    };
    let places: Vec<Place> = words.iter().filter_map(place).collect();
    let first = places.first().copied();
    let second = places.get(1).copied();
    let has = |some: &[&str]| words.iter().any(|word| some.contains(word));
    let known =
        |word: &&str| place(word).is_some() || ["not", "did", "is", "and", "the", "that"].contains(word);
    let event = |kinds, at, about| Some(QuestionTopic::Event { kinds, at, about });
    match () {
        () if words.iter().all(|word| known(word) || ["happen", "happened", "this", "it"].contains(word)) => {
            match (first, has(&["not"])) {
                (Some(_), true) => Some(QuestionTopic::Election(first)),
                _ => Some(QuestionTopic::Last(first)),
            }
        }
        // Writes, keys and data can be lost as well, and that is no election.
        () if has(&["write", "writes", "data", "key", "keys", "order", "client", "clients"]) => None,
        () if has(&["nobody", "minority"]) => None,
        () if has(&["vote", "votes", "voted"]) => {
            event(if has(&["not", "refuse", "refused", "deny"]) { NO_VOTES } else { VOTES }, first, second)
        }
        () if has(&["refuse", "refused", "denied"]) => event(NO_VOTES, first, second),
        () if has(&["replica", "slave", "follow", "follows", "followed", "demoted"])
            && !has(&["not", "over", "win", "elected", "promoted"]) =>
        {
            event(FOLLOWS, first, second)
        }
        () if has(&["wait", "waits", "waited", "late", "delay", "scheduled"]) => event(WAITS, first, None),
        () if has(&[
            "win", "wins", "won", "lose", "loses", "lost", "elected", "election", "promoted", "master",
            "primary", "leader", "take", "takes", "took", "over", "chosen", "replace", "replaced",
            "replaces", "stand", "instead",
        ]) =>
        {
            Some(QuestionTopic::Election(first))
        }
        () if has(&["epoch", "epochs"]) => event(EPOCHS, first, None),
        () if has(&["slot", "slots"]) => event(SLOTS, first, None),
        () if has(&["cluster", "clusterdown"]) => {
            let is_up = has(&["up", "ok"]) != has(&["not"]);
            event(if is_up { CLUSTER_UP } else { CLUSTER_DOWN }, first, None)
        }
        () if has(&["pfail", "suspect", "suspects", "suspected", "silent"]) => opinion(PFAIL, first, second),
        () if has(&["think", "thinks", "believe", "believes", "say", "says"]) => {
            opinion(OPINION, first, second)
        }
        () if has(&["fail", "failed", "fails"]) => opinion(FAILED, first, second),
        () if first.is_some()
            && has(&[
                "down", "dead", "die", "died", "crash", "crashed", "killed", "stop", "stopped", "paused",
            ]) =>
        {
            event(PROCESS, first, None)
        }
        () if first.is_some() && has(&["up", "back", "alive", "started", "restarted"]) => {
            event(UP, first, None)
        }
        () => None,
    }
}

/// `why is n1 pfail` is about n1; `why does n2 think n1 is down` is what n2 did.
fn opinion(
    kinds: &'static [EventKind],
    first: Option<Place>,
    second: Option<Place>,
) -> Option<QuestionTopic> {
    let (at, about) = if second.is_some() { (first, second) } else { (None, first) };
    Some(QuestionTopic::Event { kinds, at, about })
}

/// The answer to a question about causes, in paragraphs of lines with at most this width.
pub fn answer(
    topic: QuestionTopic,
    moment: QuestionContext<'_>,
    width: usize,
    paint: &dyn Paint,
) -> Vec<Vec<String>> {
    match topic {
        QuestionTopic::Last(place) => last(place, moment, width, paint),
        QuestionTopic::Election(place) => election(place, moment, width, paint),
        QuestionTopic::Event { kinds, at, about } => event(kinds, at, about, moment, width, paint),
    }
}

fn said(text: &str, width: usize) -> Vec<Vec<String>> {
    vec![rcsim_report::wrap(text, width, "")]
}

/// The last event that a story would show.
fn last(
    place: Option<Place>,
    moment: QuestionContext<'_>,
    width: usize,
    paint: &dyn Paint,
) -> Vec<Vec<String>> {
    let run = moment.run;
    let is_here = |record: &Record| place.is_none_or(|place| record.place == Some(place));
    match run.records[..moment.records].iter().rfind(|record| is_here(record) && is_told(record, run)) {
        Some(record) => explained(record, run, width, paint),
        None => said("Nothing has happened yet that could be explained.", width),
    }
}

fn explained(record: &Record, run: &Summary, width: usize, paint: &dyn Paint) -> Vec<Vec<String>> {
    let request =
        ExplanationRequest::Event { name: record.event.name(), place: record.place, until_ns: record.at_ns };
    Explanation::of(run, request).paragraphs(width, paint)
}

/// Why the replica at a place won, or why it did not.
fn election(
    place: Option<Place>,
    moment: QuestionContext<'_>,
    width: usize,
    paint: &dyn Paint,
) -> Vec<Vec<String>> {
    let QuestionContext { scenario, seed, run, at_ns, .. } = moment;
    let name = |place: Place| run.names.place(place);
    let result = last_result(scenario, seed, place, at_ns);
    let promoted = run.records[..moment.records].iter().rfind(|record| {
        record.event.kind() == K::Promoted && place.is_none_or(|place| record.place == Some(place))
    });
    let head = match (&result, place) {
        (Some(result), Some(place)) if result.winner == Some(place) => {
            format!("{} won the election.", name(place))
        }
        (Some(result), Some(place)) => match result.winner {
            Some(winner) => format!("{} did not win the election: {} did.", name(place), name(winner)),
            None => format!("{} did not win the election. No replica did.", name(place)),
        },
        (Some(result), None) => match result.winner {
            Some(winner) => format!("{} won the last election.", name(winner)),
            None => "No replica won the last election.".to_owned(),
        },
        (None, None) if promoted.is_none() => return said("No election is decided yet.", width),
        (None, _) => {
            // Without an election the explanation says how far it came, or why an operator did not need one.
            let request = ExplanationRequest::Event { name: K::Promoted.name(), place, until_ns: at_ns };
            let head = promoted.is_none().then(|| said("No election is decided yet.", width));
            let mut states = NodeStates::default();
            run_observed(
                scenario,
                &Options { until_ns: Some(at_ns), ..Options::seeded(seed) },
                &|| true,
                &mut states,
            );
            let explanation = Explanation::of(RecordedRun { summary: run, states: &states }, request)
                .paragraphs(width, paint);
            return head.into_iter().flatten().chain(explanation).collect();
        }
    };
    let mut paragraphs = said(&head, width);
    paragraphs.extend(result.map(|result| rcsim_report::wrap(&result.why, width, "")));
    paragraphs
}

/// Why the last event of these kinds happened; or that it did not happen.
fn event(
    kinds: &[EventKind],
    at: Option<Place>,
    about: Option<Place>,
    moment: QuestionContext<'_>,
    width: usize,
    paint: &dyn Paint,
) -> Vec<Vec<String>> {
    let run = moment.run;
    let is_about = |record: &&Record| match (about, subject(&record.event)) {
        (None, _) => true,
        (Some(about), Some(node)) => place_of(&run.names, node) == Some(about),
        (Some(_), None) => false,
    };
    let is_it = |record: &&Record| {
        kinds.contains(&record.event.kind())
            && at.is_none_or(|at| record.place == Some(at))
            && is_about(record)
    };
    // The most telling kind comes first in the list.
    let happened = &run.records[..moment.records];
    let found = kinds
        .iter()
        .find_map(|kind| happened.iter().rfind(|record| record.event.kind() == *kind && is_it(record)));
    if let Some(record) = found {
        return explained(record, run, width, paint);
    }
    let name = |place: Option<Place>, word: &str| {
        place.map(|place| format!(" {word} {}", run.names.place(place))).unwrap_or_default()
    };
    let what: Vec<&str> = kinds.iter().map(|kind| kind.name()).collect();
    let text = format!(
        "That has not happened up to this moment: there is no event {}{}{}.",
        what.join(" or "),
        name(at, "at"),
        name(about, "about")
    );
    said(&text, width)
}

fn place_of(names: &Names, node: NodeIx) -> Option<Place> {
    names.nodes.get(node.index()).and_then(|(_, place)| *place)
}

/// The other node that an event is about.
fn subject(event: &Event) -> Option<NodeIx> {
    match *event {
        Event::Pfail { subject, .. }
        | Event::Fail { subject, .. }
        | Event::FailReceived { subject, .. }
        | Event::PfailCleared { subject, .. }
        | Event::FailCleared { subject, .. } => Some(subject),
        Event::VoteGranted { candidate, .. } | Event::VoteDenied { candidate, .. } => Some(candidate),
        Event::Reconfigured { master, .. } => Some(master),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
