//! A lesson in which the reader does something: breaks a node, or types a command.
//!
//! An action becomes a timeline entry at the moment of the step. Runs are deterministic, so everything before it remains the
//! same. If the rest of the lesson goes as before, its texts still hold and the lesson goes on. Otherwise the run stops
//! wherever there is something to see: a suspicion, a failure, an election, a new master, and the end of all that.

use rcsim_observe::{ActionSubject, Aspect, Event, EventKind, Place, Process, Record, Summary};
use rcsim_protocol::SharedSort;
use rcsim_report::Tellers;
use rcsim_runner::{Lesson, LessonStop, NoStop, lesson};
use rcsim_scenario::{Entry, LessonStep, Moment, Scenario, Span};

use super::gossip::OpenedGossip;
use super::{glossary, is_told, with_gossip};

/// Minimum duration of the run after an action.
const TIME_AFTER: Span = Span::from_secs(60);
/// How long the cluster is watched after an action without any consequence.
const QUIET: Span = Span::from_secs(10);
/// The end of the consequences is shown this much later, in ns.
const SETTLED_NS: u64 = 1_000_000_000;
/// Things of one kind within this time are one stop, in ns.
const TOGETHER_NS: u64 = 1_000_000_000;
/// Maximum number of stops; a cluster that cannot repair itself tries again and again.
const MOST_STOPS: usize = 12;

/// A lesson, and where the reader is.
#[derive(Clone, Debug)]
pub struct Position {
    /// The scenario, with what the reader did.
    pub scenario: Scenario,
    /// Its run.
    pub lesson: Lesson,
    /// Who told whom in it.
    pub tellers: Tellers,
    /// For each step, the gossip message that it opens.
    pub messages: Vec<Option<OpenedGossip>>,
    /// The index of the present step.
    pub step: usize,
    /// For each step its number in the lesson; `None` if an action of the reader made it.
    pub numbers: Vec<Option<usize>>,
    /// Whether the run goes another way than that of the lesson, because of what the reader did.
    pub is_own: bool,
}

impl Position {
    /// The beginning of a lesson.
    pub fn new(scenario: Scenario, seed: u64) -> Position {
        let numbers = (1..=scenario.lesson.len()).map(Some).collect();
        let (lesson, tellers, messages) = with_gossip(&scenario, seed);
        Position { lesson, tellers, messages, scenario, step: 0, numbers, is_own: false }
    }

    /// The lesson after an action at the present step, which must be reached. The next step shows what came of it.
    ///
    /// # Errors
    /// The action had no effect: why, as a sentence.
    pub fn after(&self, entry: Entry, seed: u64) -> Result<Position, String> {
        let stop = self.lesson.stops[self.step].as_ref().expect("an action needs a moment");
        let at_ns = stop.state.at_ns;
        let records = stop.since.end;
        let id = entry.id.clone();
        let is_program = entry.action.program().is_some();
        let mut scenario = self.scenario.clone();
        scenario.timeline.push(entry);
        scenario.until = scenario.until.max(Span::from_nanos(at_ns).saturating_add(TIME_AFTER));
        let until_ns = scenario.until.as_nanos();
        let rest = scenario.lesson.split_off(self.step + 1);
        let mut numbers = self.numbers[..=self.step].to_vec();
        let run = lesson(&scenario, seed).run;
        if !is_program {
            self.refuse_without_effect(&run, &id)?;
            return Ok(self.own_run(scenario, numbers, stops(&run, records, at_ns, until_ns), seed));
        }
        let end = run.programs.iter().find(|program| program.id == id).and_then(|program| program.ended);
        let end_ns = end.map_or(at_ns + QUIET.as_nanos(), |end| end.at_ns);
        let printed = step(end_ns, String::new(), None);
        scenario.lesson.push(printed);
        numbers.push(None);
        let own = (scenario.clone(), numbers.clone());
        scenario.lesson.extend(rest);
        numbers.extend_from_slice(&self.numbers[self.step + 1..]);
        let (lesson, tellers, messages) = with_gossip(&scenario, seed);
        let now = Position {
            lesson,
            tellers,
            messages,
            scenario,
            step: self.step + 1,
            numbers,
            is_own: self.is_own,
        };
        if self.goes_on_in(&now) {
            return Ok(now);
        }
        let (scenario, numbers) = own;
        let records = run.records.partition_point(|record| record.at_ns <= end_ns);
        Ok(self.own_run(scenario, numbers, stops(&run, records, end_ns, until_ns), seed))
    }

    fn own_run(
        &self,
        mut scenario: Scenario,
        mut numbers: Vec<Option<usize>>,
        steps: Vec<LessonStep>,
        seed: u64,
    ) -> Position {
        numbers.extend(steps.iter().map(|_| None));
        scenario.lesson.extend(steps);
        let (lesson, tellers, messages) = with_gossip(&scenario, seed);
        Position { lesson, tellers, messages, scenario, step: self.step + 1, numbers, is_own: true }
    }

    /// An action on processes that are in that state already.
    fn refuse_without_effect(&self, run: &Summary, id: &str) -> Result<(), String> {
        let Some(fault) = run.faults.iter().find(|fault| fault.id == id) else { return Ok(()) };
        if fault.fired() || fault.subject() != Some(ActionSubject::Process) {
            return Ok(());
        }
        let processes =
            &self.lesson.stops[self.step].as_ref().expect("an action needs a moment").state.processes;
        let state = |name: &String| {
            let place = run.names.places.iter().position(|place| place == name)?;
            Some(match processes.get(place)?.0 {
                Process::Running => format!("{name} runs already"),
                Process::Paused => format!("{name} is paused already"),
                Process::Down => format!("{name} is down already"),
                Process::Off => format!("{name} has no power"),
            })
        };
        let states: Vec<String> = fault.targets().iter().filter_map(state).collect();
        Err(if states.is_empty() {
            "Nothing changes.".to_owned()
        } else {
            format!("Nothing changes: {}.", states.join(", "))
        })
    }

    /// Whether everything after the present step happens in another run too, in each step of the lesson and to its end.
    fn goes_on_in(&self, other: &Position) -> bool {
        type Stop = Result<LessonStop, NoStop>;
        let told = |position: &Position, end: usize| {
            let since = position.lesson.stops[self.step].as_ref().map_or(0, |stop| stop.since.end);
            let run = &position.lesson.run;
            told(run, &run.records[since..end.max(since)])
        };
        let until_ns = self.scenario.until.as_nanos();
        let end = |position: &Position| {
            position.lesson.run.records.partition_point(|record| record.at_ns <= until_ns)
        };
        let mine = &self.lesson.stops[self.step + 1..];
        let theirs = &other.lesson.stops[self.step + 2..];
        let is_same = |(mine, theirs): (&Stop, &Stop)| match (mine, theirs) {
            (Ok(mine), Ok(theirs)) => told(self, mine.since.end) == told(other, theirs.since.end),
            (mine, theirs) => mine.is_err() && theirs.is_err(),
        };
        mine.iter().zip(theirs).all(is_same) && told(self, end(self)) == told(other, end(other))
    }
}

/// The steps for the part of a run after `from` records: where something begins that a reader wants to see, and the end.
fn stops(run: &Summary, from: usize, from_ns: u64, until_ns: u64) -> Vec<LessonStep> {
    let later = run.records[from..].iter().take_while(|record| record.at_ns <= until_ns);
    let mut steps = Vec::new();
    // What happened at the same moment just before the action is not a result of it.
    let before = run.records[..from].iter().rfind(|record| interest(&record.event).is_some());
    let mut last = before.map(|record| (record.event.kind(), record.at_ns));
    for record in later.clone() {
        let Some(shows) = interest(&record.event) else { continue };
        let kind = record.event.kind();
        // A stop shows what follows from it at once.
        let is_shown = last.is_some_and(|(before, at_ns)| {
            let is_consequence = matches!(kind, EventKind::StateFail | EventKind::Reconfigured);
            (before == kind && !steps.is_empty()) || (is_consequence && record.at_ns < at_ns + TOGETHER_NS)
        });
        if !is_shown && steps.len() < MOST_STOPS {
            last = Some((kind, record.at_ns));
            steps.push(step(
                record.at_ns,
                glossary::of_event(record.event.name()).unwrap_or_default().to_owned(),
                Some(shows),
            ));
        }
    }
    let end = later.filter(|record| told(run, std::slice::from_ref(record)).len() == 1).last();
    let settled_ns = end.map_or(from_ns + QUIET.as_nanos(), |record| record.at_ns + SETTLED_NS);
    let says = if settled_ns < until_ns { "After that nothing more happens in this run." } else { "" };
    steps.push(step(settled_ns.min(until_ns), says.to_owned(), Some(Aspect::Nodes)));
    steps
}

/// What is shown at an event, if a stop is worthwhile there.
fn interest(event: &Event) -> Option<Aspect> {
    Some(match event {
        Event::Pfail { .. } | Event::Fail { .. } => Aspect::Beliefs,
        Event::StateFail { .. } | Event::Reconfigured { was_master: true, .. } => Aspect::Nodes,
        Event::ElectionStarted { .. } => Aspect::Epochs,
        Event::Promoted { .. } => Aspect::Slots,
        _ => return None,
    })
}

fn step(at_ns: u64, says: String, shows: Option<Aspect>) -> LessonStep {
    LessonStep { moment: Moment::At(Span::from_nanos(at_ns)), says, shows, question: None, tries: Vec::new() }
}

/// What happened, without times and without the programs, in a fixed order.
fn told(run: &Summary, records: &[Record]) -> Vec<(Option<Place>, EventKind)> {
    let mut told: Vec<_> = records
        .iter()
        .filter(|record| is_told(record, run))
        .map(|record| (record.place, record.event.kind()))
        .collect();
    told.shared_sort();
    told
}

#[cfg(test)]
mod tests;
