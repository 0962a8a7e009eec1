//! Who told a node a piece of news. Events do not say so, because their fields are part of every fingerprint.

use rcsim_observe::{
    DetailKinds, Details, Event, EventKind, MessageStep, Observer, Place, Record, WorldView,
};
use rcsim_protocol::NodeIx;

/// The events in which a node learns something about another one.
const NEWS: [EventKind; 6] = [
    EventKind::NodeAdded,
    EventKind::HandshakeCompleted,
    EventKind::AddressChanged,
    EventKind::FailureReport,
    EventKind::FailReceived,
    EventKind::SlotsMoved,
];

/// The senders of the bus messages that brought news.
#[derive(Clone, Debug, Default)]
pub struct Tellers {
    /// News whose record has not come yet, with its receiver and its sender.
    pending: Vec<(Place, Event, NodeIx)>,
    /// In order of time.
    told: Vec<(Record, NodeIx)>,
}

impl Observer for Tellers {
    fn details(&self) -> DetailKinds {
        DetailKinds { messages: true, ..DetailKinds::default() }
    }

    fn observe_details(&mut self, details: &Details, _: &dyn WorldView) {
        self.note_messages(&details.messages);
    }

    fn record(&mut self, record: &Record, _: &dyn WorldView) {
        self.note_record(record);
    }
}

impl Tellers {
    /// No senders are known, as for a run that was not observed.
    pub const NONE: Tellers = Tellers { pending: Vec::new(), told: Vec::new() };

    /// Remembers the sender of each message that causes an event, until the record of that event arrives.
    pub fn note_messages(&mut self, steps: &[MessageStep]) {
        for step in steps {
            let MessageStep::Read(receipt) = step else { continue };
            // The last vote leads to a promotion, but the voter does not announce it.
            let is_vote = receipt.events.iter().any(|event| event.kind() == EventKind::Promoted);
            let news = receipt.events.iter().filter(|event| !is_vote && NEWS.contains(&event.kind()));
            self.pending
                .extend(news.map(|event| (receipt.place, event.clone(), receipt.message.header.sender)));
        }
    }

    /// Matches a record with the message that caused it, if there was one.
    pub fn note_record(&mut self, record: &Record) {
        let is_here = |place: &Place| record.place == Some(*place);
        if record.event.kind() == EventKind::Started {
            self.pending.retain(|(place, ..)| !is_here(place));
        }
        if let Some(index) =
            self.pending.iter().position(|(place, event, _)| is_here(place) && *event == record.event)
        {
            self.told.push((record.clone(), self.pending.remove(index).2));
        }
    }

    /// The node whose bus message brought the news in this record.
    pub fn of(&self, record: &Record) -> Option<NodeIx> {
        let first = self.told.partition_point(|(other, _)| other.at_ns < record.at_ns);
        let mut same_time = self.told[first..].iter().take_while(|(other, _)| other.at_ns == record.at_ns);
        same_time.find(|(other, _)| other == record).map(|(_, teller)| *teller)
    }
}
