//! Who told whom: each piece of news with the moment at which each node first heard it.

use rcsim_observe::reason::Arrival;
use rcsim_observe::{Event, Place, Record, WorldView};
use rcsim_protocol::{Epoch, NodeFlags, NodeIx};
use serde_json::{Value, json};

use crate::frames::millis;

/// The page offers at most this many pieces of news.
const MOST: usize = 300;

/// The news of a run, in the order in which it arose.
#[derive(Debug, Default)]
pub(crate) struct News {
    rumours: Vec<Rumour>,
}

#[derive(Debug)]
struct Rumour {
    topic: Topic,
    subject: NodeIx,
    place: Place,
    /// The subject's config epoch at the start.
    epoch: Epoch,
    hops: Vec<Hop>,
    /// A later rumour has the same topic and subject.
    is_over: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Topic {
    NewNode,
    Suspicion,
    Fail,
    NewOwner,
}

#[derive(Debug)]
struct Hop {
    at_ns: u64,
    hearer: Place,
    /// `None` if the node found out by itself, or from an operator.
    teller: Option<Place>,
}

impl News {
    /// Takes in a record, with the sender of the message that caused it.
    pub(crate) fn look(&mut self, record: &Record, sender: Option<NodeIx>, world: &dyn WorldView) {
        let mut hear = |topic, subject, teller| self.hear(topic, subject, teller, record, world);
        match record.event {
            Event::HandshakeCompleted { node, .. } => hear(Topic::NewNode, node, None),
            Event::NodeAdded { node, how: Arrival::Gossip } => hear(Topic::NewNode, node, sender),
            Event::Pfail { subject } => hear(Topic::Suspicion, subject, None),
            Event::FailureReport { subject, reporter } => hear(Topic::Suspicion, subject, Some(reporter)),
            Event::Fail { subject, .. } => hear(Topic::Fail, subject, None),
            Event::FailReceived { subject, from } => {
                // It may be the first that this node hears of the suspicion.
                hear(Topic::Suspicion, subject, Some(from));
                hear(Topic::Fail, subject, Some(from));
            }
            Event::SlotsMoved { to: Some(owner), .. } => hear(Topic::NewOwner, owner, sender),
            _ => {}
        }
    }

    /// Starts a rumour if no other node has this news, and otherwise adds a hop to the latest one.
    fn hear(
        &mut self,
        topic: Topic,
        subject: NodeIx,
        teller: Option<NodeIx>,
        record: &Record,
        world: &dyn WorldView,
    ) {
        let Some((hearer, view)) = record.place.and_then(|it| Some((it, world.node(it)?))) else { return };
        let Some(place) = world.place_of(subject).filter(|it| *it != hearer || topic == Topic::NewOwner)
        else {
            return;
        };
        let hop = Hop { at_ns: record.at_ns, hearer, teller: teller.and_then(|it| world.place_of(it)) };
        let epoch = view.peer(subject).map_or(Epoch::ZERO, |peer| peer.config_epoch);
        let last =
            self.rumours.iter_mut().rfind(|it| (it.topic, it.subject) == (topic, subject) && !it.is_over);
        let others = (0..world.place_count()).map(Place).filter(|other| ![hearer, place].contains(other));
        let mut opinions = others.filter_map(|other| Some(world.node(other)?.peer(subject)?.flags));
        let is_new = teller.is_none()
            && match topic {
                Topic::NewNode => opinions.next().is_none(),
                Topic::Suspicion => !opinions.any(|it| it.any(NodeFlags::PFAIL) || it.any(NodeFlags::FAIL)),
                Topic::Fail => !opinions.any(|it| it.any(NodeFlags::FAIL)),
                Topic::NewOwner => place == hearer && last.as_ref().is_none_or(|it| it.epoch != epoch),
            };
        if is_new {
            last.into_iter().for_each(|it| it.is_over = true);
            if self.rumours.len() < MOST {
                self.rumours.push(Rumour { topic, subject, place, epoch, hops: vec![hop], is_over: false });
            }
        } else if let Some(rumour) = last.filter(|it| it.hops.iter().all(|other| other.hearer != hearer)) {
            let is_older_claim = topic == Topic::NewOwner && teller.is_some() && epoch < rumour.epoch;
            rumour.hops.extend((!is_older_claim).then_some(hop));
        }
    }

    /// All of it, up to a time.
    pub(crate) fn to_json(&self, until_ns: u64) -> Value {
        let rumour = |rumour: &Rumour| {
            let topic = match rumour.topic {
                Topic::NewNode => "node",
                Topic::Suspicion => "pfail",
                Topic::Fail => "fail",
                Topic::NewOwner => "owner",
            };
            let hops = rumour.hops.iter().filter(|hop| hop.at_ns <= until_ns);
            let hops =
                hops.map(|hop| json!([millis(hop.at_ns as i64), hop.hearer.0, hop.teller.map(|it| it.0)]));
            json!({ "topic": topic, "subject": rumour.place.0, "hops": hops.collect::<Value>() })
        };
        self.rumours.iter().filter(|it| it.hops[0].at_ns <= until_ns).map(rumour).collect()
    }
}
