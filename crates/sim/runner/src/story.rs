//! Selects the records that a story needs.

use std::collections::BTreeSet;

use rcsim_observe::reason::{BindCause, Departure, EpochCause, VoteDenied};
use rcsim_observe::{Event, Record};
use rcsim_protocol::NodeIx;

/// Selects the records of the story, in the order of the run.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoryFilter {
    forgotten: BTreeSet<NodeIx>,
}

impl StoryFilter {
    /// Whether the record is kept. The verdict names forgotten nodes, so it needs to see them return.
    pub(crate) fn keeps(&mut self, record: &Record) -> bool {
        match record.event {
            Event::NodeRemoved { node, why: Departure::Forget } => _ = self.forgotten.insert(node),
            Event::NodeAdded { node, .. } if self.forgotten.contains(&node) => return true,
            _ => {}
        }
        is_part(record)
    }
}

fn is_part(record: &Record) -> bool {
    match &record.event {
        Event::NodeAdded { .. }
        | Event::GossipBanned { .. }
        | Event::LinkUp { .. }
        | Event::LinkDown { .. }
        | Event::PacketIgnored { .. }
        | Event::FailureReport { .. }
        | Event::FailureReportWithdrawn { .. }
        | Event::FailQuorumMissing { .. }
        | Event::StateHeld { .. }
        | Event::StaleClaim { .. }
        | Event::VoteReceived { .. }
        | Event::RoleSeen { .. }
        | Event::ManualFailoverOffset { .. }
        | Event::MigrationDeclined { .. }
        | Event::FullResync { .. }
        | Event::PartialResync { .. }
        | Event::StreamMark { .. }
        | Event::ConfigSaved { .. }
        | Event::AofRewritten { .. }
        | Event::AofWriteDelayed { .. }
        | Event::VoteSent { .. }
        | Event::KeyEvicted { .. } => false,
        // Only the interventions of controllers have a place.
        Event::ProgramAsked { .. } => record.place.is_some(),
        Event::NodeRemoved { why, .. } => matches!(why, Departure::Forget | Departure::Reset),
        Event::ConfigEpochChanged { cause, .. } => *cause != EpochCause::Election,
        Event::SlotsMoved { cause, .. } => *cause != BindCause::Promotion,
        Event::CannotFailover { why } => !why.is_waiting(),
        Event::VoteDenied { why, .. } => *why != VoteDenied::NoVoter,
        _ => true,
    }
}
