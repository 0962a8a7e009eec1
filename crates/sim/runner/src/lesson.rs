//! Runs a lesson: a run with stops at which the reader inspects the cluster.
//!
//! The steps do not change the run. The events between two stops are a part of its records; the state at a stop comes
//! from a second, identical run.

use std::ops::Range;

use rcsim_observe::{Names, Observer, Record, Summary, WorldSnapshot};
use rcsim_scenario::{Action, Moment, Scenario};

use crate::options::{Keep, Options};
use crate::run::run_observed;
use crate::snapshots::{RunMoment, snapshots};

/// The run of a lesson.
#[derive(Clone, Debug)]
pub struct Lesson {
    /// The complete run, with all its records.
    pub run: Summary,
    /// For each step, where it stops the run, or why it does not. After a step without a stop, the next one counts
    /// from the previous stop.
    pub stops: Vec<Result<LessonStop, NoStop>>,
}

/// A stop of a lesson.
#[derive(Clone, Debug)]
pub struct LessonStop {
    /// The indexes of the records since the previous stop.
    pub since: Range<usize>,
    /// The state and the view of every node.
    pub state: WorldSnapshot,
}

/// Why a step does not stop the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoStop {
    /// Its event does not happen any more.
    Never,
    /// The run ends before its time.
    TooLate,
    /// Its time was already over at the previous stop.
    Passed,
}

/// The scenario with `redis-cli` as a reader sees it in a terminal, with the type of each reply. What it prints is not
/// checked, because expectations are about its output for programs.
pub fn at_terminal(scenario: &Scenario) -> Scenario {
    let mut scenario = scenario.clone();
    for entry in &mut scenario.timeline {
        if let Action::Cli { line, prints, .. } = &mut entry.action {
            *line = line.clone().at_terminal();
            prints.clear();
        }
    }
    scenario
}

/// Runs a scenario to its end and determines the stops of its lesson.
pub fn lesson(scenario: &Scenario, seed: u64) -> Lesson {
    lesson_observed(scenario, seed, &mut ())
}

/// Like [`lesson`], with an observer of the whole run.
pub fn lesson_observed(scenario: &Scenario, seed: u64, observer: &mut dyn Observer) -> Lesson {
    let scenario = &at_terminal(scenario);
    let options = Options { keep: Keep::All, ..Options::seeded(seed) };
    let run = run_observed(scenario, &options, &|| true, observer);
    // The additional time at the end, in which the recovery is judged, does not belong to the lesson.
    let end_ns = scenario.until.as_nanos();
    let records = &run.records;
    let records = &records[..records.partition_point(|record| record.at_ns <= end_ns)];
    let mut from = 0;
    let mut from_ns = 0;
    let reached: Vec<Result<(RunMoment, Range<usize>), NoStop>> = scenario
        .lesson
        .iter()
        .map(|step| {
            let (instant, at_ns, to) = reach(&step.moment, records, from, &run.names).ok_or(NoStop::Never)?;
            match at_ns {
                _ if at_ns > end_ns => return Err(NoStop::TooLate),
                _ if at_ns < from_ns => return Err(NoStop::Passed),
                _ => from_ns = at_ns,
            }
            Ok((instant, std::mem::replace(&mut from, to)..to))
        })
        .collect();
    let instants: Vec<RunMoment> = reached.iter().flatten().map(|(instant, _)| *instant).collect();
    let mut states = snapshots(scenario, seed, &instants).into_iter();
    let mut state = || states.next().expect("there is a state for each instant");
    let stops =
        reached.into_iter().map(|reached| reached.map(|(_, since)| LessonStop { since, state: state() }));
    let stops = stops.collect();
    Lesson { run, stops }
}

/// Where a step stops the run, also in ns, and the number of records by then; `from` is their number at the previous
/// stop. `None` if its event does not happen.
fn reach(moment: &Moment, records: &[Record], from: usize, names: &Names) -> Option<(RunMoment, u64, usize)> {
    let at = |at_ns: u64| {
        let count = records.partition_point(|record| record.at_ns <= at_ns);
        (RunMoment::At(at_ns), at_ns, count.max(from))
    };
    match moment {
        Moment::At(time) => Some(at(time.as_nanos())),
        Moment::Event { name, node, after } => {
            let is_there = |record: &Record| match node {
                Some(node) => record.place.is_some_and(|place| names.place(place) == *node),
                None => true,
            };
            let is_it = |record: &Record| record.event.name() == name && is_there(record);
            let count = from + records[from..].iter().position(is_it)? + 1;
            let event_ns = records[count - 1].at_ns;
            match after.as_nanos() {
                0 => Some((RunMoment::Records(count), event_ns, count)),
                after => Some(at(event_ns + after)),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::Process;

    use super::*;

    fn stops(steps: &str) -> Lesson {
        let text = format!(
            r#"{{ "name": "x", "cluster": {{ "settings": {{ "cluster-node-timeout": "1s" }} }}, "until": "10s",
                 "timeline": [ {{ "at": "2s", "crash": "n1" }} ], "lesson": {steps} }}"#
        );
        let scenario = rcsim_scenario::parse(&text, "x.json", &crate::vocabulary());
        lesson(&scenario.unwrap_or_else(|diagnostics| panic!("{diagnostics}")), 1)
    }

    #[test]
    fn steps_follow_each_other() {
        let lesson = stops(
            r#"[ { "at": "1s", "says": "" }, { "event": "crashed", "says": "" }, { "event": "promoted", "node": "n4", "says": "" },
                 { "event": "crashed", "says": "" }, { "event": "slots-moved", "after": "9s", "says": "" },
                 { "event": "slots-moved", "after": "2s", "says": "" }, { "at": "3s", "says": "" } ]"#,
        );
        let missed: Vec<Option<NoStop>> =
            lesson.stops.iter().map(|stop| stop.as_ref().err().copied()).collect();
        let never = Some(NoStop::Never);
        let late = Some(NoStop::TooLate);
        let passed = Some(NoStop::Passed);
        assert_eq!(missed, [None, None, None, never, late, None, passed], "nobody is killed twice");
        let reached: Vec<&LessonStop> = lesson.stops.iter().flatten().collect();
        let [first, second, third, last] = reached.as_slice() else { unreachable!("four are reached") };
        assert_eq!((first.state.at_ns, first.since.start), (1_000_000_000, 0));
        assert_eq!((second.state.at_ns, second.since.start), (2_000_000_000, first.since.end));
        assert_eq!(lesson.run.records[third.since.end - 1].event.name(), "promoted");
        assert_eq!(last.since.start, third.since.end);
        let processes = [first, second].map(|stop| stop.state.processes[0].0);
        assert_eq!(processes, [Process::Running, Process::Down]);
        assert!(reached.windows(2).all(|pair| pair[0].state.at_ns < pair[1].state.at_ns));
    }
}
