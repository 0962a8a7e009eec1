//! Opens the bus message whose gossip a step of a lesson waits for.

use rcsim_observe::{DetailKinds, Details, EventKind, Observer, Record, WorldView};
use rcsim_report::{Tellers, wrap};
use rcsim_runner::Lesson;
use rcsim_scenario::{LessonStep, Moment};

use crate::message_log::MessageLog;

/// The events that only report what a gossip entry said, so that the message is their whole explanation.
const HEARSAY: [EventKind; 2] = [EventKind::NodeAdded, EventKind::FailureReport];

/// A PING or a PONG, opened for a reader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenedGossip {
    /// Its type, its sender and its receiver.
    pub title: String,
    /// Its sender's role, its gossip, and its effect on the receiver, each with a label.
    pub rows: Vec<(&'static str, String)>,
}

impl OpenedGossip {
    /// The title, and the rows below it.
    pub fn lines(&self, width: usize) -> Vec<String> {
        let column = self.rows.iter().map(|(label, _)| label.len()).max().unwrap_or(0);
        let indent = " ".repeat(column + 4);
        let rows = self
            .rows
            .iter()
            .flat_map(|(label, text)| wrap(&format!("  {label:column$}  {text}"), width, &indent));
        std::iter::once(format!("{}:", self.title)).chain(rows).collect()
    }
}

/// Observes the run of a lesson.
#[derive(Debug, Default)]
pub(super) struct GossipWatch {
    pub(super) tellers: Tellers,
    messages: MessageLog,
}

impl Observer for GossipWatch {
    fn details(&self) -> DetailKinds {
        // The sending of a message is recorded only together with its packet.
        DetailKinds { messages: true, packets: true, ..DetailKinds::default() }
    }

    fn observe_details(&mut self, details: &Details, _: &dyn WorldView) {
        self.tellers.note_messages(&details.messages);
        self.messages.add(&details.messages);
    }

    fn record(&mut self, record: &Record, _: &dyn WorldView) {
        self.tellers.note_record(record);
    }
}

impl GossipWatch {
    /// For each step, the message that brought the news for which it waits.
    pub(super) fn opened(&self, steps: &[LessonStep], lesson: &Lesson) -> Vec<Option<OpenedGossip>> {
        let run = &lesson.run;
        let opened = steps.iter().zip(&lesson.stops).map(|(step, stop)| {
            let Moment::Event { name, node, .. } = &step.moment else { return None };
            let is_awaited = |record: &&Record| {
                let host = record.place.map(|place| run.names.place(place));
                record.event.name() == name && (node.is_none() || *node == host)
            };
            let awaited = run.records[stop.as_ref().ok()?.since.clone()].iter().find(is_awaited)?;
            HEARSAY.contains(&awaited.event.kind()).then(|| self.messages.gossip_behind(awaited, run))?
        });
        opened.collect()
    }
}
