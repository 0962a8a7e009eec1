//! What `rcsim learn` and the page have in common: the numbers of the lessons, and the text for a step that the run does not
//! reach. And the steps of a lesson as JSON, for the page.
//!
//! | module | what is in it |
//! |---|---|
//! | [`experiment`] | a lesson in which the reader does something |
//! | [`question`] | questions in ordinary words, and their answers |
//! | [`focus`] | the events that a step discusses |
//! | [`glossary`] | what the words mean |
//! | [`gossip`] | the message that a step opens |
//! | [`legend`] | what the marks and the tables mean |
//! | `topics` | answers to general questions, such as those in the titles of the lessons |

use rcsim_observe::{Event, Names, Record, Summary};
use rcsim_report::{Interest, LessonSection, Plain, Tellers, sentence};
use rcsim_runner::{Lesson, NoStop, lesson_observed};
use rcsim_scenario::{Moment, Scenario, Span};
use serde_json::{Value, json};

use self::gossip::{GossipWatch, OpenedGossip};
use crate::frames::millis;

pub mod experiment;
pub mod focus;
pub mod glossary;
pub mod gossip;
pub mod legend;
pub mod question;
mod topics;

/// The lessons of the course are the scenarios in this folder, ordered by number.
const COURSE: &str = "course/";

/// The number of a lesson of the course, from the name of its scenario: 5 for `course/05-a-replica-takes-over`.
pub fn number_of(name: &str) -> Option<u32> {
    name.strip_prefix(COURSE)?.split('-').next()?.parse().ok()
}

/// Why a step does not stop the run. If the reader changed settings, an event of the lesson may be missing.
pub fn why_missed(missed: NoStop, moment: &Moment) -> String {
    let what = match moment {
        Moment::At(at) => format!("the time {at}"),
        Moment::Event { name, node, .. } => {
            let node = node.as_ref().map(|node| format!(" at {node}")).unwrap_or_default();
            format!("the event {name}{node}")
        }
    };
    let why = match missed {
        NoStop::Never => "that does not happen in the rest of this run",
        NoStop::TooLate => "this run ends before then",
        NoStop::Passed => "in this run the previous step already stopped later than that",
    };
    format!("This step waits for {what}, and {why}.")
}

/// The lesson for a run that differs from the original one: without what was written for that, as it may be wrong here. The
/// stops remain, and words that hold in every run.
pub fn without_words(mut scenario: Scenario) -> Scenario {
    for step in &mut scenario.lesson {
        step.question = None;
        step.says = match &step.moment {
            Moment::Event { name, .. } => glossary::of_event(name).unwrap_or_default().to_owned(),
            Moment::At(_) => String::new(),
        };
    }
    scenario
}

/// Whether the story tells this record and it is neither a fault of the scenario nor a program's doing.
fn is_told(record: &Record, run: &Summary) -> bool {
    let is_input = matches!(
        record.event,
        Event::FaultStarted { .. }
            | Event::FaultEnded { .. }
            | Event::ProgramAsked { .. }
            | Event::ProgramEnded { .. }
    );
    !is_input && sentence(&record.event, &run.names, &run.faults).interest == Interest::Story
}

/// Runs a lesson. Also returns who told whom, and the message that each step opens.
fn with_gossip(scenario: &Scenario, seed: u64) -> (Lesson, Tellers, Vec<Option<OpenedGossip>>) {
    let mut watch = GossipWatch::default();
    let mut lesson = lesson_observed(scenario, seed, &mut watch);
    focus::name_lost_replies(scenario, &mut lesson.run);
    let messages = watch.opened(&scenario.lesson, &lesson);
    (lesson, watch.tellers, messages)
}

/// The steps of a lesson, each with the moment at which it stops the run.
pub(crate) fn steps(scenario: &Scenario, seed: u64) -> Value {
    // The same order as in a terminal: first the random faults are drawn, then the run is made.
    let (lesson, tellers, messages) = with_gossip(&rcsim_runner::plan(scenario, seed), seed);
    let steps = scenario.lesson.iter().zip(&lesson.stops).zip(messages).map(|((step, stop), message)| {
        let stop = match stop {
            Ok(stop) => stop,
            Err(missed) => return json!({ "t": null, "says": [why_missed(*missed, &step.moment)] }),
        };
        let run = &lesson.run;
        let records = &run.records[stop.since.clone()];
        let until_ns = stop.state.at_ns;
        let section = LessonSection { run, tellers: &tellers, records, until_ns, width: usize::MAX };
        let shows = step.shows.map(|side| {
            let lines = rcsim_report::aspect(side, &stop.state, &run.names);
            json!({ "side": side.word(), "lines": lines, "legend": legend::of_table(side) })
        });
        let question = step.question.as_ref().map(|question| {
            let answers = question.answers.iter().map(
                |answer| json!({ "says": answer.says, "right": answer.is_right, "reply": answer.reply }),
            );
            json!({ "asks": question.asks, "answers": answers.collect::<Vec<_>>() })
        });
        json!({
            "t": millis(stop.state.at_ns as i64),
            "says": step.says.lines().filter(|line| !line.is_empty()).collect::<Vec<_>>(),
            "event": event(&step.moment, records, run),
            "happened": section.events(&Plain),
            "programs": section.programs(&Plain),
            "shows": shows,
            "message": message.map(|it| json!({ "title": it.title, "rows": it.rows })),
            "question": question,
            "tries": step.tries,
        })
    });
    steps.collect()
}

/// The node and the words of the event at which a step stops; null if it stops at another moment.
fn event(moment: &Moment, records: &[Record], run: &Summary) -> Value {
    let is_at_event = matches!(moment, Moment::Event { after: Span::ZERO, .. });
    if !is_at_event {
        return Value::Null;
    }
    let Some((record, place)) = records.last().and_then(|it| Some((it, it.place?))) else {
        return Value::Null;
    };
    let names = Names { now_ns: Some(record.at_ns), ..run.names.clone() };
    json!({ "place": place.0, "what": sentence(&record.event, &names, &run.faults).predicate(false) })
}
