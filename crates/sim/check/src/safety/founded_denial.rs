//! S33: a voter denies a vote only for a reason in its own state.
//!
//! This is the converse of S6. The reason that the voter gives is ignored. A denial does not say which request it answers,
//! so it is judged only if the voter has answered all earlier requests of that candidate.

use litemap::LiteMap;
use rcsim_observe::reason::VoteDenied;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, PeerView, Place, Record};
use rcsim_protocol::{Change, Epoch, NodeFlags, NodeIx};

use crate::facts::own_role::{is_master_with_slots, master_of};
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S33",
    name: "denial only for a reason",
    kind: FindingKind::Safety,
    sentence: "A master with slots grants a vote if the request is for its currentEpoch, it has voted neither in \
        that epoch nor for that shard within 2 node timeouts, the candidate's master is marked FAIL or the request \
        is forced, and it knows no owner of a requested slot with a higher epoch.",
    rules: &["EL-14"],
    cost: Cost::PerChange,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Fact(Fact::Epochs),
        Observable::Event(EventKind::ElectionStarted),
        Observable::Event(EventKind::VoteGranted),
    ],
    events: &[EventKind::ElectionStarted, EventKind::VoteGranted, EventKind::VoteDenied],
    examines: Examines::Events(&[EventKind::VoteGranted, EventKind::VoteDenied]),
    scope: Scope::AllMembers,
    effect: "a master denied a vote that it should have granted",
    evidence: Evidence::Moment(&[EventKind::VoteDenied]),
    section: "Refusing only for a reason",
    manual: MANUAL,
};

const MANUAL: &str = "\
A master with slots denies a vote only if its own state fails one of the checks of
[EL-14](../rules/10-election.md#EL-14), whatever reason it gives. A denial is left out if it may answer an earlier request,
or if the voter's table changes in the same iteration of its event loop. A server binary is believed if it calls the
request's epoch too old.";

/// The latest request of a candidate.
#[derive(Clone)]
struct Request {
    /// How many requests the candidate has sent, including this one.
    number: u32,
    epoch: Epoch,
    is_forced: bool,
    /// The candidate's master as the request describes it; `None` if that is unknown.
    claim: Option<PeerView>,
}

#[derive(Clone, Default)]
pub(crate) struct FoundedDenial {
    requests: LiteMap<NodeIx, Request>,
    /// How many requests of a candidate the voter at a place has answered.
    answers: LiteMap<(Place, NodeIx), u32>,
    /// When the voter at a place last voted to replace a master, by its own clock, in ns.
    voted_ns: LiteMap<(Place, NodeIx), i64>,
}

impl Invariant for FoundedDenial {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        match record.event {
            Event::ElectionStarted { epoch, manual } => self.note_request(node, epoch, manual, scene),
            Event::VoteGranted { candidate, master, .. } => {
                *self.answers.entry((place, candidate)).or_default() += 1;
                self.voted_ns.insert((place, master), scene.local_ns(place));
            }
            Event::VoteDenied { candidate, why } => {
                *self.answers.entry((place, candidate)).or_default() += 1;
                // A binary shows a new epoch only in its next packet, so this one reason must be believed.
                let may_know_newer_epoch = node.is_binary() && matches!(why, VoteDenied::OldEpoch { .. });
                if !may_know_newer_epoch && self.is_unfounded(place, node, candidate, scene) {
                    report(place, candidate, self.requests[&candidate].epoch, scene, findings);
                }
            }
            _ => (),
        }
    }
}

impl FoundedDenial {
    fn note_request(&mut self, candidate: &dyn NodeView, epoch: Epoch, is_forced: bool, scene: Scene<'_>) {
        let number = self.requests.get(&candidate.me()).map_or(1, |earlier| earlier.number + 1);
        let mut claim = master_of(candidate).and_then(|master| candidate.peer(master));
        if !is_view_current(scene) {
            claim = None;
        }
        self.requests.insert(candidate.me(), Request { number, epoch, is_forced, claim });
    }

    /// Whether the denial certainly answers the candidate's latest request, and no check of the voter fails.
    fn is_unfounded(&self, place: Place, voter: &dyn NodeView, candidate: NodeIx, scene: Scene<'_>) -> bool {
        let Some(request) = self.requests.get(&candidate) else { return false };
        let Some(claim) = &request.claim else { return false };
        let is_latest = self.answers.get(&(place, candidate)) == Some(&request.number);
        if !is_latest || !is_view_current(scene) || !may_vote(voter, request.epoch) {
            return false;
        }
        let Some(master) = replaceable_master(voter, candidate, request.is_forced) else { return false };
        !self.has_voted_recently(place, voter, master, scene) && !knows_newer_owner(voter, claim)
    }

    /// Whether the voter's last vote for this shard may be less than two node timeouts old (EL-14.5).
    fn has_voted_recently(
        &self,
        place: Place,
        voter: &dyn NodeView,
        master: NodeIx,
        scene: Scene<'_>,
    ) -> bool {
        let Some(voted_ns) = self.voted_ns.get(&(place, master)) else { return false };
        let pause_ns = voter.settings().cluster_node_timeout.saturating_mul(2_000_000);
        // The event of a denial is late if the process was blocked.
        let slack_ns = 3 * scene.facts.timing.cron_ns;
        let was_blocked = scene.world.stalled_until_ns(place) + slack_ns >= scene.now_ns;
        was_blocked || scene.local_ns(place) - voted_ns < pause_ns.saturating_add_unsigned(slack_ns)
    }
}

/// Whether the node's view is still what it was at the present event.
fn is_view_current(scene: Scene<'_>) -> bool {
    scene.turn.later().all(|event| {
        matches!(event, Event::ConfigSaved { .. } | Event::CannotFailover { .. } | Event::VoteDenied { .. })
    })
}

/// Whether the node is a voter that still has its vote in this epoch (EL-14.1 to EL-14.3, DV-42).
fn may_vote(voter: &dyn NodeView, epoch: Epoch) -> bool {
    let is_voter = voter.peer(voter.me()).is_some_and(|myself| is_master_with_slots(&myself));
    let may_be_starting = voter.series().has(Change::StartingMasterIsSilent) && !voter.state_ok();
    is_voter && !may_be_starting && voter.current_epoch() <= epoch && voter.last_vote_epoch() < epoch
}

/// The candidate's master in the voter's table, if the candidate may replace it (EL-14.4).
fn replaceable_master(voter: &dyn NodeView, candidate: NodeIx, is_forced: bool) -> Option<NodeIx> {
    let seen = voter.peer(candidate)?;
    let master = seen.master?;
    let has_failed = voter.peer(master)?.flags.any(NodeFlags::FAIL);
    (!seen.flags.any(NodeFlags::MASTER) && (has_failed || is_forced)).then_some(master)
}

/// Whether the voter's table gives a requested slot to a node with a newer epoch (EL-14.6).
fn knows_newer_owner(voter: &dyn NodeView, claim: &PeerView) -> bool {
    let mut peers = voter.table().into_iter().filter_map(|node| voter.peer(node));
    peers.any(|peer| peer.config_epoch > claim.config_epoch && !peer.slots.is_disjoint(&claim.slots))
}

fn report(place: Place, candidate: NodeIx, epoch: Epoch, scene: Scene<'_>, findings: &mut dyn Findings) {
    let text = format!(
        "{} denied {} its vote in epoch {epoch} without a reason in its own state.",
        scene.place_name(place),
        scene.name(candidate)
    );
    let places = [place].into_iter().chain(scene.places_of([candidate])).collect();
    findings.report(scene, Violation::new(&DESCRIPTION, places, text).in_epoch(epoch));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    /// The violations if n2 denies n4 its vote in epoch 7, after n1 has failed and `prepare` has run.
    fn violations(prepare: impl Fn(&mut CheckBench)) -> usize {
        let mut bench = CheckBench::new(3, 1);
        bench.advance(SECOND);
        bench.world.places[1].node.flag(node(0), NodeFlags::FAIL);
        bench.world.places[1].node.current_epoch = Epoch(7);
        prepare(&mut bench);
        bench.event(3, Event::ElectionStarted { epoch: Epoch(7), manual: false });
        bench.event(1, Event::VoteDenied { candidate: node(3), why: VoteDenied::TooSoon { wait_ms: 1 } });
        bench.broken("S33")
    }

    #[test]
    fn el_14_a_denial_needs_a_reason_in_the_voters_state() {
        assert_eq!(violations(|_| ()), 1);
        assert_eq!(violations(|bench| bench.world.places[1].node.current_epoch = Epoch(8)), 0);
        assert_eq!(violations(|bench| bench.world.places[1].node.last_vote_epoch = Epoch(7)), 0);
        assert_eq!(violations(|bench| bench.world.places[1].node.set_epoch(node(0), Epoch(6))), 0);
        assert_eq!(violations(|bench| bench.world.places[1].node.lead(node(3))), 0);
    }

    #[test]
    fn a_binary_is_judged_before_it_shows_the_epoch_of_the_request() {
        assert_eq!(violations(|bench| bench.run_binary(1).current_epoch = Epoch(6)), 1);
    }

    #[test]
    fn el_14_5_only_a_recent_vote_for_the_shard_is_a_reason() {
        for (age_s, broken) in [(9, 0), (11, 1)] {
            let vote_earlier = |bench: &mut CheckBench| {
                bench.event(3, Event::ElectionStarted { epoch: Epoch(6), manual: false });
                bench.event(1, grant(3, 0, 6));
                bench.advance(age_s * SECOND);
            };
            assert_eq!(violations(vote_earlier), broken, "after {age_s} s");
        }
    }

    #[test]
    fn a_denial_that_may_answer_an_earlier_request_is_left_out() {
        let ask_earlier = |bench: &mut CheckBench| {
            bench.event(3, Event::ElectionStarted { epoch: Epoch(6), manual: false });
        };
        assert_eq!(violations(ask_earlier), 0);
    }
}
