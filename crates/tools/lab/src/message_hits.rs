//! The single messages that timeline entries drop or delay. Such a fault may wait seconds for its message, so the page
//! tells of the message instead of the fault's start and end.

use rcsim_observe::{Event, Names, Packet, Place, Record, Summary};
use rcsim_protocol::bus::MessageKind;
use rcsim_scenario::{Action, Entry, Scenario, Target, Traffic};
use serde_json::{Value, json};

use crate::frames::millis;
use crate::message_log::MessageLog;

/// A message, and the entry that has hit it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MessageHit {
    entry: usize,
    packet: Packet,
}

impl MessageHit {
    /// Those of a run, in the order of their entries.
    pub(crate) fn all(scenario: &Scenario, run: &Summary, log: &MessageLog) -> Vec<MessageHit> {
        let fired =
            run.faults.iter().enumerate().filter(|(_, fault)| fault.fired() && fault.executions.len() == 1);
        let entries = scenario.entries_by_id();
        let hits = fired.filter_map(|(entry, fault)| {
            let planned = *entries.get(fault.id.as_str())?;
            let Action::Messages { count: Some(1), .. } = planned.action else { return None };
            // With `skip`, as the page writes it, the fault ends when its message is sent.
            let end_ns = fault.executions[0].end_ns?;
            let packet = log.sent_at(end_ns).find(|packet| is_hit(packet, planned, &run.names))?;
            Some(MessageHit { entry, packet })
        });
        hits.collect()
    }

    /// Whether a record is the start or the end of its fault.
    pub(crate) fn replaces(&self, record: &Record) -> bool {
        matches!(record.event, Event::FaultStarted { fault } | Event::FaultEnded { fault } if fault as usize == self.entry)
    }

    /// Its line in the story.
    pub(crate) fn line(&self, names: &Names) -> Value {
        let Packet { sent_ns, arrives_ns, from, to, kind } = self.packet;
        let name = match kind {
            MessageKind::AuthRequest => "vote request".to_owned(),
            MessageKind::AuthAck => "vote".to_owned(),
            MessageKind::AuthNack => "refusal".to_owned(),
            other => format!("{} message", other.name().to_uppercase()),
        };
        let fate = if arrives_ns.is_some() { "delayed" } else { "dropped" };
        let what = format!("{}'s {name} to {} is {fate}", names.place(from), names.place(to));
        let t = millis(sent_ns as i64);
        json!({ "t": t, "until": t, "who": ["world"], "mark": "fault", "what": what, "why": "", "ask": null })
    }

    pub(crate) fn to_json(self) -> Value {
        let Packet { sent_ns, arrives_ns, from, to, .. } = self.packet;
        json!({ "entry": self.entry, "t": millis(sent_ns as i64), "from": from.0, "to": to.0, "isDropped": arrives_ns.is_none() })
    }
}

fn is_hit(packet: &Packet, entry: &Entry, names: &Names) -> bool {
    let Action::Messages { between: (from, to), one_way, only, drop, latency, .. } = &entry.action else {
        return false;
    };
    let is =
        |target: &Target, place: Place| matches!(target, Target::Node(name) if *name == names.place(place));
    let goes = |from, to| is(from, packet.from) && is(to, packet.to);
    let has_fate = match packet.arrives_ns {
        None => drop.contains(&packet.kind),
        Some(_) => latency.is_some() && only.contains(&Traffic::Bus(packet.kind)),
    };
    has_fate && (goes(from, to) || (!one_way && goes(to, from)))
}
