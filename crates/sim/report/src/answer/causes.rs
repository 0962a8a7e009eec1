//! Why masters did not serve their slots, in words.

use rcsim_observe::Place;
use rcsim_observe::impact::DownCause;
use rcsim_protocol::phrases::agreeing;
use rcsim_protocol::{SharedSort, SlotSet};

/// What so many masters did: `were paused`.
pub fn past_tense(cause: DownCause, masters: usize) -> String {
    let ([one, several, ..], rest) = predicate(cause);
    format!("{} {rest}", agreeing(masters, one, several))
}

/// What so many masters do: `are paused`.
pub(crate) fn present_tense(cause: DownCause, masters: usize) -> String {
    let ([.., one, several], rest) = predicate(cause);
    format!("{} {rest}", agreeing(masters, one, several))
}

/// The verb in the past and the present, each in singular and plural, and what follows it.
fn predicate(cause: DownCause) -> ([&'static str; 4], &'static str) {
    const BE: [&str; 4] = ["was", "were", "is", "are"];
    const ANSWER: [&str; 4] = ["answered", "answered", "answers", "answer"];
    match cause {
        DownCause::ProcessDown => (BE, "down"),
        DownCause::Paused => (BE, "paused"),
        DownCause::Blocked => (BE, "blocked"),
        DownCause::CutOff => (BE, "cut off"),
        DownCause::Loading => (BE, "loading data"),
        DownCause::ClientPause => (BE, "in a client pause"),
        DownCause::ClusterDown => (ANSWER, "CLUSTERDOWN"),
        DownCause::BusyScript => (ANSWER, "BUSY during a script"),
        DownCause::NoReplicas => (ANSWER, "NOREPLICAS (fewer good replicas than min-replicas-to-write)"),
        DownCause::DiskError => (ANSWER, "MISCONF (writing the AOF or a snapshot failed)"),
        DownCause::OutOfMemory => (ANSWER, "OOM (over maxmemory, with no key that may be evicted)"),
        DownCause::GaveUp => {
            (["no longer had", "no longer had", "no longer has", "no longer have"], "the slots")
        }
        DownCause::FromStart => (["had"; 4], "no serving master at the start"),
    }
}

/// The nodes among these, in ascending order.
pub(crate) fn distinct(places: &mut dyn Iterator<Item = Option<Place>>) -> Vec<Place> {
    let mut places: Vec<Place> = places.flatten().collect();
    places.shared_sort();
    places.dedup();
    places
}

/// The union.
pub(crate) fn slots_of(sets: &mut dyn Iterator<Item = &SlotSet>) -> SlotSet {
    sets.fold(SlotSet::empty(), |all, slots| all.union(slots))
}
