//! The invariants that only restate a decision of the election, and so cannot judge a hook that replaces it.

use rcsim_protocol::election_hooks::ReplacedDecisions;

use crate::safety::{election_order, founded_denial, founded_wait, legal_vote, majority, one_vote};

/// Why the invariant with this id is not judged; `None` if no hook replaces its rule.
pub(super) fn why_replaced(id: &str, replaced: ReplacedDecisions) -> Option<&'static str> {
    let of_delay = [election_order::DESCRIPTION.id, founded_wait::DESCRIPTION.id];
    let of_vote = [one_vote::DESCRIPTION.id, legal_vote::DESCRIPTION.id, founded_denial::DESCRIPTION.id];

    if replaced.delay && of_delay.contains(&id) {
        Some("a hook replaces the election delay")
    } else if replaced.quorum && id == majority::DESCRIPTION.id {
        Some("a hook replaces the quorum")
    } else if replaced.vote && of_vote.contains(&id) {
        Some("a hook replaces the voter's decision")
    } else {
        None
    }
}
