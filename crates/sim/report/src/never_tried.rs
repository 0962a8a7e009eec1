//! What many runs have never tried, so that a pass does not seem to cover it.

use rcsim_observe::ActionKind;
use rcsim_observe::EventKind::{
    self, AddressChanged, AofRewritten, ClockJumped, Crashed, Exited, FullResync, ManualFailoverRequested,
    MaxmemoryReached, NodeAdded, NodeRemoved, Paused, PoweredOff, Promoted, SlotMigration, SlotOpened,
};

/// What shows that a subject was tried: one of these events, or for faults without an event one of these actions.
enum Sign {
    Events(&'static [EventKind]),
    Actions(&'static [ActionKind]),
}

/// Those that matter to most clusters come first.
const SUBJECTS: &[(&str, Sign)] = &[
    ("failovers", Sign::Events(&[Promoted])),
    ("crashes", Sign::Events(&[Crashed])),
    ("partitions", Sign::Actions(&[ActionKind::Partition, ActionKind::Cut])),
    ("slot moves", Sign::Events(&[SlotOpened, SlotMigration])),
    ("manual failovers", Sign::Events(&[ManualFailoverRequested])),
    ("membership changes", Sign::Events(&[NodeAdded, NodeRemoved])),
    ("power losses", Sign::Events(&[PoweredOff])),
    ("shutdowns", Sign::Events(&[Exited])),
    ("paused processes", Sign::Events(&[Paused])),
    ("full syncs", Sign::Events(&[FullResync])),
    ("new addresses", Sign::Events(&[AddressChanged])),
    ("slow or lossy links", Sign::Actions(&[ActionKind::Network])),
    ("disk faults", Sign::Actions(&[ActionKind::Disk])),
    ("AOF rewrites", Sign::Events(&[AofRewritten])),
    ("full memory", Sign::Events(&[MaxmemoryReached])),
    ("clock jumps", Sign::Events(&[ClockJumped])),
];

/// So many subjects fit on one line.
const MOST_IN_A_LINE: usize = 4;

/// The subjects that no run has tried, given whether any had an event of some name, or an action of some kind.
pub fn subjects(
    has_event: &dyn Fn(&str) -> bool,
    has_action: &dyn Fn(ActionKind) -> bool,
) -> Vec<&'static str> {
    let was_tried = |sign: &Sign| match sign {
        Sign::Events(kinds) => kinds.iter().any(|kind| has_event(kind.name())),
        Sign::Actions(kinds) => kinds.iter().any(|kind| has_action(*kind)),
    };
    SUBJECTS.iter().filter(|(_, sign)| !was_tried(sign)).map(|(name, _)| *name).collect()
}

/// The first subjects, and the number of the others.
pub fn in_one_line(subjects: &[&str]) -> String {
    match subjects.split_at_checked(MOST_IN_A_LINE) {
        Some((first, others @ [_, _, ..])) => format!("{} and {} more", first.join(", "), others.len()),
        _ => subjects.join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subject_is_listed_until_one_of_its_events_or_actions_was_seen() {
        let untried =
            subjects(&|name| ["promoted", "slot-migration"].contains(&name), &|kind| kind == ActionKind::Cut);
        assert_eq!(untried[..2], ["crashes", "manual failovers"]);
        assert_eq!(
            in_one_line(&untried),
            "crashes, manual failovers, membership changes, power losses and 9 more"
        );
        assert_eq!(subjects(&|_| true, &|kind| kind != ActionKind::Disk), ["disk faults"]);
    }
}
