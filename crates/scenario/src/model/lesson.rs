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
    /// What the reader is asked before the run goes on.
    pub question: Option<Question>,
    /// Commands that are worth trying now.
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
        /// Only events of this node count.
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
        /// What can be answered; exactly one answer is right.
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
        /// Whether it is the right one.
        pub is_right: bool = with_default("right", "false", "true"),
        /// The reply to a reader who chooses it.
        pub reply: String = required("reply", r#""Yes: it has the data.""#).of(ValueKind::Lines),
    }
}

// ---- keys -------------------------------------------------------------------------------------------------

object! {
    /// A moment at which `rcsim learn` stops the run, and what is said and asked there. Steps follow each other: an event is
    /// the first of its name after the step before.
    struct StepKeys = "lesson step" where [
        KeyRule::ExactlyOne(&["at", "event"]),
        KeyRule::Needs("node", "event"),
        KeyRule::Needs("after", "event"),
    ] {
        /// The run is stopped at this time.
        at: Option<Span> = optional("at", r#""20s""#),
        /// The run is stopped right after this event.
        event: Option<String> = optional("event", r#""promoted""#).of(ValueKind::Event),
        /// Only events of this node count.
        node: Option<String> = optional("node", r#""n4""#).of(NODE_NAME),
        /// With `event`: how long after it; without it, at once.
        after: Option<Span> = optional("after", r#""2s""#),
        /// The text; a list is read as paragraphs.
        says: String = required("says", r#""n4 is a master now.""#).of(ValueKind::Lines),
        /// What is shown of the state at this moment.
        shows: Option<Aspect> = optional("shows", r#""beliefs""#),
        /// What the reader is asked before the run goes on.
        question: Option<Question> = optional(
            "question",
            r#"{ "asks": "Who is master?", "answers": [ { "says": "n1", "reply": "It is dead." }, { "says": "n4", "right": true, "reply": "Yes." } ] }"#,
        ),
        /// Commands that are worth trying now.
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
