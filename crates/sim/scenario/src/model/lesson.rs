//! Lessons: stops of a run with texts and questions.

use rcsim_observe::Aspect;

use super::Span;
use crate::json::Json;
use crate::keys::{KeyValue, object, optional, required, with_default};
use crate::read::Reading;
use crate::source::TreeNode;
use crate::table::{KeyRule, NODE_NAME, ValueKind};

/// One stop of a lesson.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LessonStep {
    /// When the run is stopped.
    pub moment: Moment,
    /// The text; paragraphs are separated by line feeds.
    pub says: String,
    /// What is shown of the state.
    pub shows: Option<Aspect>,
    /// A question for the reader, asked before the run continues.
    pub question: Option<Question>,
    /// Commands that the reader is invited to try at this step.
    pub tries: Vec<String>,
}

/// When a lesson stops the run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Moment {
    /// At this time.
    At(Span),
    /// After the first such event since the step before.
    Event {
        /// Name of the event.
        name: String,
        /// Only events on this node count.
        node: Option<String>,
        /// How long after it; zero: right after it, before anything else happens.
        after: Span,
    },
}

object! {
    /// A question with its answers.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Question = "question" {
        /// The question.
        pub asks: String = required("asks", r#""Who is master now?""#),
        /// The possible answers; exactly one is right.
        pub answers: Vec<Answer> =
            required("answers", r#"[ { "says": "n1", "reply": "It is dead." }, { "says": "n4", "right": true, "reply": "Yes." } ]"#)
                .of(ValueKind::List(2, &Answer::KIND)),
    }
}

object! {
    /// One answer to a question.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Answer = "answer" {
        /// The answer.
        pub says: String = required("says", r#""n4""#),
        /// Whether this is the right answer.
        pub is_right: bool = with_default("right", "false", "true"),
        /// The text shown to a reader who chooses this answer.
        pub reply: String = required("reply", r#""Yes: it has the data.""#).of(ValueKind::Lines),
    }
}

// ---- keys -------------------------------------------------------------------------------------------------

object! {
    /// A moment at which `rcsim learn` pauses the run to show a text or a question. Steps happen in order, so one with
    /// `event` waits for the first such event after the previous step.
    struct StepKeys = "lesson step" where [
        KeyRule::ExactlyOne(&["at", "event"]),
        KeyRule::Needs("node", "event"),
        KeyRule::Needs("after", "event"),
    ] {
        /// Pauses at this time.
        at: Option<Span> = optional("at", r#""20s""#),
        /// Pauses right after this event.
        event: Option<String> = optional("event", r#""promoted""#).of(ValueKind::Event),
        /// Only events on this node count.
        node: Option<String> = optional("node", r#""n4""#).of(NODE_NAME),
        /// With `event`: the delay between the event and the pause; by default none.
        after: Option<Span> = optional("after", r#""2s""#),
        /// The text to show. In a list, each element is a paragraph.
        says: String = required("says", r#""n4 is a master now.""#).of(ValueKind::Lines),
        /// The parts of the cluster's state to show.
        shows: Option<Aspect> = optional("shows", r#""beliefs""#),
        /// A question for the reader, asked before the run continues.
        question: Option<Question> = optional(
            "question",
            r#"{ "asks": "Who is master?", "answers": [ { "says": "n1", "reply": "It is dead." }, { "says": "n4", "right": true, "reply": "Yes." } ] }"#,
        ),
        /// Commands that the reader is invited to try at this step.
        tries: Vec<String> = with_default("try", "[]", r#"["rcsim explain lessons/kill-a-master"]"#),
    }
}

impl KeyValue for LessonStep {
    const KIND: ValueKind = StepKeys::KIND;

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<LessonStep> {
        let StepKeys { at, event, node, after, says, shows, question, tries } =
            StepKeys::read(node, kind, reading)?;
        let after = after.unwrap_or(Span::ZERO);
        let moment = event.map(|name| Moment::Event { name, node, after }).or(at.map(Moment::At))?;
        Some(LessonStep { moment, says, shows, question, tries })
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        let LessonStep { moment, says, shows, question, tries } = self.clone();
        let (at, event, node, after) = match moment {
            Moment::At(at) => (Some(at), None, None, None),
            Moment::Event { name, node, after } => {
                (None, Some(name), node, Some(after).filter(|after| *after != Span::ZERO))
            }
        };
        StepKeys { at, event, node, after, says, shows, question, tries }.write(kind)
    }
}
