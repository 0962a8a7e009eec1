//! The answers that a page without an engine carries: why each event of the story happened, why each node believed what it
//! did, and why it had its role.
//!
//! An answer is true from its moment on, until the next one to the same question. Answers have most of their steps in common,
//! so each step is written once.

use std::collections::BTreeMap;

use rcsim_observe::{Place, Record};
use serde_json::{Value, json};

use crate::frames::millis;
use crate::json::{object_of, to_bytes};
use crate::questions::{PageQuestion, about, answer, begins_process, ends_process, finding};
use crate::request::question_of;
use crate::run_json::FinishedRun;

/// More answers than this are left out. The first ones are those to the events of the story.
const MOST: usize = 1_500;
/// The same for the steps of all answers.
const MOST_STEPS: usize = 30_000;
/// Each question reads the whole run, also one whose answer is not new. So beyond twice [`MOST`] questions, none is asked
/// once they have read this many records together.
const MOST_RECORDS_READ: usize = 200_000_000;
/// What changes the role of a node, or brings it closer to another one.
const TOWARDS_A_ROLE: [&str; 6] = [
    "promoted",
    "reconfigured",
    "election-scheduled",
    "election-started",
    "cannot-failover",
    "fail-received",
];

/// The answers, and the steps in them.
struct Answers<'a> {
    finished: &'a FinishedRun,
    answers: Vec<Value>,
    steps: Vec<Value>,
    /// The number of each step in `steps`, by its text.
    known: BTreeMap<Vec<u8>, usize>,
    /// The last answer to each question, to tell only what is new.
    last: BTreeMap<String, Value>,
    count: usize,
    questions: usize,
    is_whole: bool,
}

/// The answers about a run that kept all its records; `lines` is its story as JSON.
pub(crate) fn answers(finished: &FinishedRun, lines: &[Value]) -> Value {
    let answers = Vec::new();
    let steps = Vec::new();
    let known = BTreeMap::new();
    let last = BTreeMap::new();
    let mut all = Answers { finished, answers, steps, known, last, count: 0, questions: 0, is_whole: true };
    let run = &finished.summary;
    for number in 0..run.findings.len() {
        all.add(&json!({ "finding": number }), 0, || finding(finished, number));
    }
    if !run.losses.is_empty() {
        all.ask(&json!({ "losses": true }), &PageQuestion::LostWrites, 0);
    }
    for mut ask in lines.iter().map(|line| line["ask"].clone()) {
        let until = ask.as_object_mut().and_then(|ask| ask.remove("until"));
        if let (Some(until_ms), Ok(question)) = (until.and_then(|until| until.as_f64()), question_of(&ask)) {
            all.ask(&ask, &question, (until_ms * 1e6).round() as u64);
        }
    }
    let places = (0..run.names.places.len() as u32).map(Place);
    places.clone().for_each(|place| all.add_roles(place));
    places.for_each(|place| all.add_beliefs(place));
    object_of([
        ("steps", all.steps.into()),
        ("answers", all.answers.into()),
        ("isWhole", all.is_whole.into()),
    ])
}

impl Answers<'_> {
    /// Why a node has its role, why it stood for election or not, and which replica replaces it.
    fn add_roles(&mut self, place: Place) {
        let run = &self.finished.summary;
        let name = run.names.place(place);
        let concerns = |record: &&Record| {
            let is_process = ends_process(&record.event) || begins_process(&record.event);
            is_process || (record.place == Some(place) && TOWARDS_A_ROLE.contains(&record.event.name()))
        };
        let moments: Vec<u64> = run.records.iter().filter(concerns).map(|record| record.at_ns).collect();
        for at_ns in std::iter::once(0).chain(moments) {
            self.ask(&json!({ "role": name }), &PageQuestion::Role(name.clone()), at_ns);
            if at_ns > 0 {
                self.ask(&json!({ "candidate": name }), &PageQuestion::Candidate(name.clone()), at_ns);
            }
        }
        let ends = |record: &&Record| record.place == Some(place) && ends_process(&record.event);
        let Some(end_ns) = run.records.iter().find(ends).map(|record| record.at_ns) else { return };
        let promoted = run.records.iter().filter(|record| record.event.name() == "promoted");
        let later = promoted.map(|record| record.at_ns).filter(|at_ns| *at_ns > end_ns);
        for at_ns in std::iter::once(end_ns).chain(later) {
            self.ask(&json!({ "successor": name }), &PageQuestion::Successor(name.clone()), at_ns);
        }
    }

    /// Why a node thinks what it thinks of others, each time that it changes its mind.
    fn add_beliefs(&mut self, place: Place) {
        let run = &self.finished.summary;
        let viewer = run.names.place(place);
        for record in run.records.iter().filter(|record| record.place == Some(place)) {
            let subject = about(&record.event).and_then(|node| run.names.nodes.get(node.index())?.1);
            let Some(subject) = subject.map(|subject| run.names.place(subject)) else { continue };
            let question = PageQuestion::Belief(viewer.clone(), subject.clone());
            self.ask(&json!({ "node": viewer, "belief": subject }), &question, record.at_ns);
        }
    }

    /// Asks at a moment. Events of the same µs belong to it, as in the lab.
    fn ask(&mut self, ask: &Value, question: &PageQuestion, at_ns: u64) {
        let finished = self.finished;
        self.add(ask, at_ns, || answer(finished, question, at_ns / 1_000 * 1_000 + 999));
    }

    fn add(&mut self, ask: &Value, at_ns: u64, explain: impl FnOnce() -> Result<Value, String>) {
        self.questions += 1;
        let most_questions = (MOST_RECORDS_READ / self.finished.summary.records.len().max(1)).max(2 * MOST);
        if self.answers.len() >= MOST || self.count >= MOST_STEPS || self.questions > most_questions {
            self.is_whole = false;
            return;
        }
        let Ok(Value::Object(mut answer)) = explain() else { return };
        for key in ["steps", "refused"] {
            let steps = answer.get_mut(key).and_then(Value::as_array_mut).into_iter().flatten();
            steps.for_each(|step| *step = self.numbered(step.take()));
        }
        let answer = Value::Object(answer);
        if self.last.insert(ask.to_string(), answer.clone()).as_ref() != Some(&answer) {
            self.answers.push(object_of([
                ("ask", ask.clone()),
                ("from", millis(at_ns as i64)),
                ("answer", answer),
            ]));
        }
    }

    /// The number of a step, with those of its causes in this answer.
    fn numbered(&mut self, mut step: Value) -> Value {
        self.count += 1;
        let causes = step.as_object_mut().and_then(|step| step.remove("because"));
        let next = self.steps.len();
        let number = *self.known.entry(to_bytes(&step)).or_insert(next);
        if number == next {
            self.steps.push(step);
        }
        Value::Array(vec![number.into(), causes.unwrap_or_default()])
    }
}
