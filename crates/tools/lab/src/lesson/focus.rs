//! Chooses the events that a step of a lesson discusses.
//!
//! The choice follows from the step's keys, not from its text: the event that it waits for, and the table that it shows.
//! Faults and changes of role are the plot of every lesson, so each step has them.

use rcsim_observe::{ActionKind, Aspect, Event, EventKind, Record, Summary};
use rcsim_scenario::{Action, Aim, Entry, LessonStep, Moment, Scenario, Traffic};

use EventKind as K;

/// The events that every step shows.
const PLOT: &[EventKind] = &[
    K::FaultStarted,
    K::FaultEnded,
    K::Started,
    K::Crashed,
    K::PoweredOff,
    K::Exited,
    K::Paused,
    K::Resumed,
    K::Promoted,
    K::Reconfigured,
];

/// Whether a step discusses this record of its run.
pub fn is_discussed(step: &LessonStep, record: &Record, run: &Summary) -> bool {
    if let Event::FaultEnded { fault } = record.event {
        let kind = run.faults.get(fault as usize).and_then(|fault| fault.kind);
        return kind != Some(ActionKind::LoseReply);
    }
    let kind = record.event.kind();
    let is_awaited = match &step.moment {
        Moment::Event { name, .. } => record.event.name() == name || leading_to(name).contains(&kind),
        Moment::At(_) => false,
    };
    is_awaited || PLOT.contains(&kind) || step.shows.is_some_and(|table| changing(table).contains(&kind))
}

/// Whether a node only learns the owner of slots that had none in its view. A new node does that for each master, which
/// would bury the news about the node itself.
pub fn is_first_owner(record: &Record) -> bool {
    matches!(record.event, Event::SlotsMoved { from: None, .. })
}

/// The events without which the event with this name cannot be understood.
fn leading_to(name: &str) -> &'static [EventKind] {
    match name {
        "promoted" | "election-won" | "vote-denied" | "vote-received" => &[K::VoteGranted],
        _ => &[],
    }
}

/// The events that change a table, besides those of the plot.
fn changing(table: Aspect) -> &'static [EventKind] {
    match table {
        Aspect::Beliefs => &[K::Pfail, K::PfailCleared, K::Fail, K::FailReceived, K::FailCleared],
        Aspect::Slots => &[K::SlotsMoved, K::SlotOpened, K::SlotClosed],
        Aspect::Epochs => &[K::ElectionStarted, K::VoteGranted, K::ConfigEpochChanged],
        Aspect::Nodes => &[K::StateOk, K::StateFail],
    }
}

/// Calls a network fault that replaces a node's reply with a reset what it is to a reader: a lost reply.
pub(super) fn name_lost_replies(scenario: &Scenario, run: &mut Summary) {
    for fault in &mut run.faults {
        let is_from_one_node = match &fault.overall().sides[..] {
            [from, to] => from.len() == 1 && to.len() == 1 && run.names.places.contains(&from[0]),
            _ => false,
        };
        if fault.fired() && is_from_one_node && scenario.entry(&fault.id).is_some_and(loses_next_reply) {
            fault.kind = Some(ActionKind::LoseReply);
        }
    }
}

fn loses_next_reply(entry: &Entry) -> bool {
    let Some(Aim::Messages(aim)) = entry.aim else { return false };
    let Action::Messages { only, count: Some(1), .. } = &entry.action else { return false };
    aim.resets && aim.skip == 0 && aim.skip_bytes == 0 && only.as_slice() == [Traffic::Reply]
}
