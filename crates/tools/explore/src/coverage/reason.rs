//! Reduces the reason of an event to one word, without numbers and names.

use rcsim_observe::Event;

/// The word for the reason of an event, such as `too-soon`; `None` if it has none.
///
/// Sweep folders store these words, so they must not change.
pub(super) fn of(event: &Event) -> Option<String> {
    let word = match event {
        Event::SlotOpened { mark, .. } | Event::SlotClosed { mark, .. } => {
            return Some(format!("{}-{}", mark.word(), event.reason()?));
        }
        // Sweep folders count these without their reason.
        Event::SlotMigration { .. } | Event::SlotMigrationFailed { .. } => return None,
        Event::ElectionStarted { manual: true, .. } => "manual",
        Event::VoteGranted { forced: true, .. } => "forced",
        Event::VoteGranted { answered: false, .. } => "unanswered",
        Event::ReplicationUp { full: true, .. } => "full",
        Event::Started { fresh: true, .. } => "fresh",
        _ => event.reason()?,
    };
    Some(word.to_owned())
}

#[cfg(test)]
mod tests {
    use rcsim_observe::reason::{OpenCause, SlotMark, VoteDenied};
    use rcsim_protocol::{NodeIx, Slot};

    use super::*;

    #[test]
    fn a_reason_is_its_name_without_what_it_carries() {
        let denied = Event::VoteDenied { candidate: NodeIx(3), why: VoteDenied::TooSoon { wait_ms: 5 } };
        assert_eq!(of(&denied).as_deref(), Some("too-soon"));
        let slot = Slot::new(7).expect("a slot");
        let mark = SlotMark::Importing;
        let cause = OpenCause::KeysFound;
        let opened = Event::SlotOpened { slot, mark, other: NodeIx(1), cause };
        assert_eq!(of(&opened).as_deref(), Some("importing-keys-found"));
        assert_eq!(of(&Event::StateOk), None);
    }
}
