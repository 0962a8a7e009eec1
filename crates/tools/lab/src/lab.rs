//! The lab answers the requests of the page, one by one.
//!
//! Owns the last two runs, which the page can show side by side, so that a question about them needs no new run. Each has
//! a replay, which stands at the last moment whose requests were asked for: the next moment is usually a later one. None
//! of this changes an answer: the same request always has the same answer.

use rcsim_protocol::Settings;
use rcsim_protocol::settings::Unit;
use rcsim_protocol::version::Version;
use rcsim_runner::RunReplay;
use rcsim_scenario::{CommandLine, Scenario};
use serde_json::{Value, json};

use crate::diagnosis::diagnosis;
use crate::exercise::{Answer, BUILT_IN, Grader};
use crate::request::{Request, RunInput, check_fit, scenario};
use crate::run_json::FinishedRun;
use crate::traffic::{TrafficReplay, way_of_key};
use crate::{lesson, questions};

/// Messages are given for at most this long a time, in ns.
const LONGEST_NS: u64 = 10_000_000_000;
/// The number of runs that are kept, because the page can show two side by side.
const KEPT: usize = 2;

/// The default scenario of the lab: its name and its text. Every master has two replicas,
/// so that one can see which of them wins, and why.
pub const FIRST: (&str, &str) = ("lab/first", include_str!("first.json"));

/// What can go wrong in an interesting way: the name of the scenario, a title, and what there is to see.
const PIECES: &[(&str, &str, &str)] = &[
    ("lab/split-vote", "A split vote", "Two replicas ask for votes at once, and neither gets a majority."),
    (
        "library/stale-replica-must-not-win",
        "A stale replica",
        "One of two replicas has outdated data, and should lose the election.",
    ),
    (
        "library/isolated-master-with-clients-5s",
        "Writes on the minority side",
        "A master that is cut off keeps accepting writes, which are lost later.",
    ),
    (
        "library/kill-two-masters-of-three",
        "Two masters dead",
        "Only one of three masters is left, so no replica can get a majority of the votes.",
    ),
    (
        "library/move-and-failover-of-the-target",
        "A slot moves while its new owner dies",
        "The target of a slot migration crashes when half of the slot's keys have moved.",
    ),
];

/// Scenarios that only the lab has.
const OWN: &[(&str, &str)] = &[FIRST, ("lab/split-vote", include_str!("pieces/split-vote.json"))];

/// The scenarios that the page can open.
#[derive(Clone, Debug, Default)]
pub struct Library {
    /// With which one it begins: its name if it is an embedded one, its text, and its seed.
    pub start: (String, String, u64),
    /// The embedded ones, by name.
    pub embedded: Vec<(&'static str, &'static str)>,
}

/// Answers requests.
pub struct Lab {
    library: Library,
    /// The one that was asked about last comes last.
    finished: Vec<FinishedRun>,
    replays: Vec<(RunInput, TrafficReplay)>,
    share_url: Option<String>,
}

impl std::fmt::Debug for Lab {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Lab").finish_non_exhaustive()
    }
}

impl Lab {
    /// A lab with these scenarios.
    pub fn new(mut library: Library) -> Lab {
        library.embedded.extend(OWN.iter().chain(BUILT_IN));
        Lab { library, finished: Vec::new(), replays: Vec::new(), share_url: None }
    }

    /// Makes shared links point at a hosted copy of the lab, instead of at the page itself.
    #[must_use]
    pub fn sharing_at(self, share_url: Option<String>) -> Lab {
        Lab { share_url, ..self }
    }

    /// Answers a request, which is a JSON object, with another one: `{ "error": … }` if it cannot be answered. A run is
    /// broken off as soon as `go_on` says no.
    pub fn answer(&mut self, request: &str, go_on: &dyn Fn() -> bool) -> String {
        let answer = Request::read(request).and_then(|request| self.answer_to(request, go_on));
        answer.unwrap_or_else(|error| json!({ "error": error })).to_string()
    }

    /// The scenario with which the page begins, and the names of the lessons.
    ///
    /// # Errors
    /// Why the lab cannot show this scenario.
    pub fn start(&self) -> Result<Value, String> {
        let (name, text, seed) = &self.library.start;
        let lessons = self.library.embedded.iter().filter(|(name, _)| lesson::number_of(name).is_some());
        let titled = |(name, text): &(&str, &str)| Ok(json!({ "name": name, "title": scenario(text)?.name }));
        let has = |name: &str| self.library.embedded.iter().any(|(known, _)| *known == name);
        let mut start = opened(if has(name) { name } else { "" }, text, Some(*seed))?;
        start["lessons"] = lessons.map(titled).collect::<Result<Value, String>>()?;
        start["exercises"] = BUILT_IN.iter().map(titled).collect::<Result<Value, String>>()?;
        start["glossary"] = lesson::glossary::to_json();
        start["units"] = time_units();
        let pieces = PIECES.iter().filter(|(name, ..)| has(name));
        start["pieces"] = pieces
            .map(|(name, title, about)| json!({ "name": name, "title": title, "about": about }))
            .collect();
        start["shareUrl"] = json!(self.share_url);
        start["version"] = env!("CARGO_PKG_VERSION").into();
        start["servers"] = Version::ALL.iter().map(|(_, name, title)| json!([name, title])).collect();
        Ok(start)
    }

    fn answer_to(&mut self, request: Request, go_on: &dyn Fn() -> bool) -> Result<Value, String> {
        match request {
            Request::Start => self.start(),
            Request::Open(name) => {
                let (name, text) = self.embedded(&name)?;
                opened(name, text, None)
            }
            Request::Run(of) => Ok(self.run(of, go_on)?.to_json()),
            Request::OpenText(text) => opened("", &text, None),
            Request::OpenAnswer(text, open) => Answer::read(&text)
                .and_then(|answer| answer.replacing(&open))
                .map_err(|why| format!("this file is refused: {why}")),
            Request::Grade(answer) => {
                let grade = Grader::of(answer.exercise())?.grade(&answer, go_on);
                go_on()
                    .then(|| grade.to_json())
                    .ok_or_else(|| "grading takes too long for the lab: use `rcsim grade`".to_owned())
            }
            Request::Message(of, number) => {
                let run = self.run(of, go_on)?;
                run.messages.open(number, &run.of.scenario, &run.summary)
            }
            // Lessons and replays cannot be broken off, so they stay within a run that has ended in time.
            Request::Lesson(of) => {
                let RunInput { scenario, seed } = &self.run(of, go_on)?.of;
                Ok(json!({ "steps": lesson::steps(scenario, *seed), "marks": lesson::legend::MARKS }))
            }
            Request::Packets(of, from_ns, until_ns) => {
                let run = self.run(of.clone(), go_on)?;
                let end_ns = of.scenario.until.as_nanos();
                let from_ns = from_ns.min(end_ns).min(run.summary.sim_ns);
                let until_ns = until_ns.clamp(from_ns, end_ns).min(from_ns + LONGEST_NS);
                let packets = run.messages.period(from_ns, until_ns);
                let mut period = self.replay(&of, from_ns).period(from_ns, until_ns);
                period["packets"] = packets;
                Ok(period)
            }
            Request::Key(of, key, (node, port), at_ns) => {
                let run = &self.run(of.clone(), go_on)?.summary;
                if !run.names.places.contains(&node) {
                    return Err(format!("there is no node {node}"));
                }
                if CommandLine::from_words(std::slice::from_ref(&key)).nodes().next().is_some() {
                    return Err(format!(
                        "the lab cannot look for {key}: redis-cli lines read it as a node's name"
                    ));
                }
                Ok(way_of_key(&of, &key, &node, port, at_ns.min(run.sim_ns)))
            }
            Request::Doctor(text) => diagnosis(&text),
            Request::WhyFinding(of, index) => questions::finding(self.run(of, go_on)?, index),
            Request::Why(of, question, until_ns) => {
                questions::answer(self.run(of, go_on)?, &question, until_ns)
            }
            Request::Table(of, side, at_ns) => {
                let at_ns = at_ns.min(self.run(of.clone(), go_on)?.summary.sim_ns);
                let state = RunReplay::new(&of.scenario, of.seed).snapshot(at_ns);
                let names = &self.run(of, go_on)?.summary.names;
                Ok(json!({ "lines": rcsim_report::aspect(side, &state, names) }))
            }
        }
    }

    /// The name and the text of an embedded scenario.
    fn embedded(&self, name: &str) -> Result<(&'static str, &'static str), String> {
        let found = self.library.embedded.iter().find(|(known, _)| *known == name);
        found.copied().ok_or_else(|| format!("there is no embedded scenario {name}"))
    }

    /// The run, made anew unless it is one of the last.
    fn run(&mut self, of: RunInput, go_on: &dyn Fn() -> bool) -> Result<&FinishedRun, String> {
        let finished = match self.finished.iter().position(|finished| finished.of == of) {
            Some(known) => self.finished.remove(known),
            None => {
                keep(&mut self.finished, KEPT - 1);
                FinishedRun::new(of, go_on)
            }
        };
        if !go_on() {
            return Err("this run takes too long for the lab: use fewer nodes or a shorter run".to_owned());
        }
        self.finished.push(finished);
        Ok(self.finished.last().expect("it has just been added"))
    }

    /// An equal run that has not gone beyond a time.
    fn replay(&mut self, of: &RunInput, at_ns: u64) -> &mut TrafficReplay {
        let known =
            self.replays.iter().position(|(known, _)| known == of).map(|known| self.replays.remove(known));
        let fitting = known.filter(|(_, replay)| replay.now_ns() <= at_ns);
        keep(&mut self.replays, KEPT - 1);
        self.replays.push(fitting.unwrap_or_else(|| (of.clone(), TrafficReplay::new(of))));
        &mut self.replays.last_mut().expect("it has just been added").1
    }
}

/// For each setting that is a time, the unit of a bare number.
fn time_units() -> Value {
    let units = Settings::names().filter_map(|directive| match directive.unit {
        Unit::Milliseconds => Some((directive.name, "ms")),
        Unit::Seconds => Some((directive.name, "s")),
        _ => None,
    });
    units.collect()
}

/// Drops the first entries of a list until at most `count` are left.
fn keep<T>(list: &mut Vec<T>, count: usize) {
    list.drain(..list.len().saturating_sub(count));
}

/// A scenario as the page takes it over: what its seed draws is drawn now, so that a later end of the run changes nothing.
/// An answer opens as its exercise with the reader's changes.
fn opened(name: &str, text: &str, seed: Option<u64>) -> Result<Value, String> {
    let answer = Answer::saved(text).unwrap_or_else(|| scenario(text).map(Answer::edited))?;
    let scenario = answer.exercise();
    check_fit(scenario)?;
    if scenario.exercise.is_some() {
        Grader::of(scenario)?;
    }
    Ok(answer.to_plan(seed).unwrap_or_else(|| plan(name, scenario, seed.or(scenario.seed).unwrap_or(1))))
}

/// What decides a run, as the page keeps it.
pub(crate) fn plan(name: &str, scenario: &Scenario, seed: u64) -> Value {
    let planned = rcsim_runner::plan(scenario, seed);
    let planned: Value = serde_json::from_str(&planned.to_json()).expect("a scenario is written as JSON");
    json!({ "from": name, "seed": seed.to_string(), "scenario": planned })
}

#[cfg(test)]
mod data_tests;
#[cfg(test)]
mod tests;
