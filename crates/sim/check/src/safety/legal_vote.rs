//! S6: every vote was allowed.
//!
//! The voter is checked when it votes. The request contains what the candidate knew about its master when it sent it.
//! As in the rule (EL-14.6), slots are ignored if their owner in the voter's table no longer claims them; the checker
//! asks the owner itself.

use litemap::LiteMap;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, PeerView, Place, Record};
use rcsim_protocol::{Epoch, NodeIx, Slot, SlotSet};

use crate::facts::own_role::master_of;
use crate::invariant::{
    Clause, Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

mod races;

use races::Races;

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S6",
    name: "legal vote",
    kind: FindingKind::Safety,
    sentence: "A node votes only if it is a master with slots, the request is for its currentEpoch, it \
        knows the candidate as a replica, the candidate's master is marked FAIL or the request is forced, \
        and it knows no owner that still claims one of the requested slots with a higher epoch.",
    rules: &["EL-14"],
    cost: Cost::PerChange,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Fact(Fact::Epochs),
        Observable::Event(EventKind::ElectionStarted),
        Observable::Event(EventKind::VoteGranted),
    ],
    events: &[EventKind::ElectionStarted, EventKind::VoteGranted, EventKind::SlotsMoved, EventKind::LinkUp],
    examines: Examines::Events(&[EventKind::VoteGranted]),
    scope: Scope::SingleNodes,
    effect: "a node granted a vote that it should have refused",
    evidence: Evidence::Moment(&[EventKind::VoteGranted]),
    section: "Elections and epochs",
    manual: MANUAL,
};

const MANUAL: &str = "\
Only a master with slots votes, only in its current epoch, and only for a candidate that has asked in that epoch. The
candidate's master must be flagged FAIL, unless the request is forced, as in a manual failover. The voter must know no
owner with a newer epoch for any slot that the candidate claims ([EL-14](../rules/10-election.md#EL-14)). A slot that
SETSLOT NODE assigned without an import is exempt for one heartbeat round (`unconfirmed-assignment`).";

/// The detail of a vote for slots that have a newer owner.
pub(crate) struct NewerOwner {
    pub(crate) voter: Place,
    pub(crate) owner: NodeIx,
    /// The slots whose last move in the voter's table raced with an older packet of their owner.
    pub(crate) raced: SlotSet,
}

#[derive(Clone, Default)]
pub(crate) struct LegalVote {
    /// For a candidate and the epoch of its election: its master, as the request describes it.
    requests: LiteMap<(NodeIx, Epoch), Option<PeerView>>,
    races: Races,
}

/// A vote that was just granted.
#[derive(Clone, Copy)]
struct Vote<'a> {
    place: Place,
    voter: &'a dyn NodeView,
    candidate: NodeIx,
    master: NodeIx,
    epoch: Epoch,
    forced: bool,
}

impl Invariant for LegalVote {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        match record.event {
            Event::ElectionStarted { epoch, .. } => {
                self.requests
                    .insert((node.me(), epoch), master_of(node).and_then(|master| node.peer(master)));
            }
            Event::VoteGranted { candidate, master, epoch, forced, .. } => {
                let vote = Vote { place, voter: node, candidate, master, epoch, forced };
                match vote.objection(scene).or_else(|| self.old_request(vote, scene)) {
                    Some(why) => findings.report(scene, vote.violation(&why, scene)),
                    None => self.judge_slots(vote, scene, findings),
                }
            }
            _ => self.races.observe(place, node, &record.event, scene),
        }
    }
}

impl LegalVote {
    /// A vote in an epoch in which the candidate did not ask: the request was older than the voter's epoch. The
    /// candidate's own state counts too, because its request can arrive while its event still waits for a disk write.
    fn old_request(&self, vote: Vote<'_>, scene: Scene<'_>) -> Option<Clause> {
        let latest = scene.find_running(vote.candidate)?.1.candidacy()?.epoch;
        (latest != vote.epoch && !self.requests.contains_key(&(vote.candidate, vote.epoch))).then(|| {
            (
                "the candidate did not ask for votes in that epoch".to_owned(),
                "the candidate did not ask for votes in that epoch",
            )
        })
    }

    /// Reports the requested slots that another node owns and claims with a greater epoch.
    fn judge_slots(&self, vote: Vote<'_>, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(Some(request)) = self.requests.get(&(vote.candidate, vote.epoch)) else { return };
        for (_, claim) in scene.facts.claims.owning().filter(|(_, it)| !it.slots.is_disjoint(&request.slots))
        {
            let owner = claim.node;
            let asked = request.config_epoch;
            let Some(theirs) = vote.known_epoch(owner, scene).filter(|theirs| *theirs > asked) else {
                continue;
            };
            let slots =
                scene.turn.slots(vote.voter, owner).intersection(&request.slots).intersection(&claim.slots);
            let name = scene.name(owner);
            findings.report_slots(scene, slots, &|slot: Slot| {
                let why = (
                    format!(
                        "slot {slot} belongs to {name} at epoch {theirs}, above the {asked} of the request"
                    ),
                    "slot # belongs to N at epoch #, above the # of the request",
                );
                let detail = NewerOwner { voter: vote.place, owner, raced: self.races.at(vote.place) };
                vote.violation(&why, scene).with(detail)
            });
        }
    }
}

impl Vote<'_> {
    /// Why the voter's own table forbids the vote.
    fn objection(self, scene: Scene<'_>) -> Option<Clause> {
        let Vote { voter, candidate, master, .. } = self;
        let turn = scene.turn;
        let current = voter.current_epoch();
        Some(if !turn.is_master(voter, voter.me()) {
            ("it is a replica".to_owned(), "it is a replica")
        } else if turn.slots(voter, voter.me()).is_empty() {
            ("it has no slots".to_owned(), "it has no slots")
        // No event tells if a later packet of a binary's turn has raised its epoch.
        } else if current < self.epoch || current > self.epoch && !voter.is_binary() {
            (format!("its currentEpoch is {current}"), "its currentEpoch is #")
        } else if voter.peer(candidate).is_none() || turn.is_master(voter, candidate) {
            (
                "it does not see the candidate as a replica".to_owned(),
                "it does not see the candidate as a replica",
            )
        } else if !self.forced && !turn.has_failed(voter, master) {
            (
                format!("{} is not FAIL in its view and the request was not forced", scene.name(master)),
                "N is not FAIL in its view and the request was not forced",
            )
        } else {
            return None;
        })
    }

    /// The config epoch that the voter had for an owner. If that owner is demoted later in the turn, a server binary shows
    /// the epoch of its new master (EP-8), and only the event of its loss has its own.
    fn known_epoch(self, owner: NodeIx, scene: Scene<'_>) -> Option<Epoch> {
        let at_loss = scene.turn.later().find_map(|event| match *event {
            Event::SlotsMoved { from, from_epoch, .. } if from == Some(owner) => Some(from_epoch),
            _ => None,
        });
        at_loss.or_else(|| Some(self.voter.peer(owner)?.config_epoch))
    }

    fn violation(self, (why, case): &Clause, scene: Scene<'_>) -> Violation {
        let voter = scene.place_name(self.place);
        let candidate = scene.name(self.candidate);
        let text = format!("{voter} voted for {candidate} in epoch {} although {why}.", self.epoch);
        let case = format!("N voted for N in epoch # although {case}.");
        let places = scene.places_of([self.candidate]).into_iter().chain([self.place]).collect();
        Violation::new(&DESCRIPTION, places, text).in_case(case)
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::reason::{BindCause, ReconfigureCause};
    use rcsim_protocol::NodeFlags;

    use super::*;
    use crate::testing::{CheckBench, grant, moved, moved_slots, node};

    fn election() -> CheckBench {
        let mut bench = CheckBench::new(3, 1);
        bench.world.places[1].node.flag(node(0), NodeFlags::FAIL);
        bench.world.places[1].node.current_epoch = Epoch(7);
        bench.event(3, Event::ElectionStarted { epoch: Epoch(7), manual: false });
        bench
    }

    #[test]
    fn el_14_a_vote_by_the_book() {
        let mut bench = election();
        bench.event(1, grant(3, 0, 7));
        assert_eq!(bench.broken("S6"), 0);
    }

    #[test]
    fn el_14_4_the_master_must_have_failed_unless_the_request_is_forced() {
        let mut bench = election();
        bench.world.places[2].node.current_epoch = Epoch(7);
        let forced = Event::VoteGranted {
            candidate: node(3),
            master: node(0),
            epoch: Epoch(7),
            forced: true,
            master_failed: false,
            answered: true,
        };
        bench.event(2, forced);
        assert_eq!(bench.broken("S6"), 0);
        bench.event(2, grant(3, 0, 7));
        assert_eq!(bench.broken("S6"), 1);
    }

    #[test]
    fn el_14_1_and_2_a_replica_or_an_old_epoch_has_no_vote() {
        let mut bench = election();
        bench.event(3, grant(3, 0, 7));
        bench.world.places[1].node.current_epoch = Epoch(8);
        bench.event(1, grant(3, 0, 7));
        assert_eq!(bench.broken("S6"), 2);
    }

    #[test]
    fn el_14_6_a_newer_owner_forbids_the_vote_while_it_claims_the_slot() {
        let mut bench = election();
        bench.world.places[1].node.peers.get_mut(&node(0)).expect("a peer").config_epoch = Epoch(6);
        bench.event(1, grant(3, 0, 7));
        assert_eq!(bench.broken("S6"), 1);

        let mut bench = election();
        bench.world.places[0].node.release_slots();
        bench.event(
            0,
            Event::Reconfigured { master: node(3), was_master: true, cause: ReconfigureCause::SlotsTaken },
        );
        bench.world.places[1].node.peers.get_mut(&node(0)).expect("a peer").config_epoch = Epoch(6);
        bench.event(1, grant(3, 0, 7));
        assert_eq!(bench.broken("S6"), 0);
    }

    #[test]
    fn ep_8_an_owner_that_is_demoted_later_in_the_turn_counts_with_its_own_epoch() {
        for (own_epoch, broken) in [(1, 0), (6, 1)] {
            let mut bench = election();
            bench.run_binary(1).set_epoch(node(0), Epoch(7));
            let mut lost = moved(0, 3, 7, false);
            if let Event::SlotsMoved { from_epoch, .. } = &mut lost {
                *from_epoch = Epoch(own_epoch);
            }
            bench.turn(Some(Place(1)), vec![grant(3, 0, 7), lost]);
            assert_eq!(bench.broken("S6"), broken, "{own_epoch}");
        }
    }

    #[test]
    fn a_voter_that_is_demoted_later_in_the_turn_has_voted_legally() {
        let mut bench = election();
        let voter = &mut bench.world.places[1].node;
        voter.move_slots(1, 2, Epoch(7));
        voter.follow(node(1), node(2));
        let from = Some(node(1));
        let to = Some(node(2));
        let slots = moved_slots([6000]);
        let from_epoch = Epoch(2);
        let to_epoch = Epoch(7);
        let cause = BindCause::Claim;
        let lost = Event::SlotsMoved {
            from,
            to,
            slots,
            count: 1,
            first: 6000,
            from_epoch,
            to_epoch,
            abandoned: false,
            cause,
        };
        let demoted =
            Event::Reconfigured { master: node(2), was_master: true, cause: ReconfigureCause::SlotsTaken };
        bench.turn(Some(Place(1)), vec![grant(3, 0, 7), lost, demoted]);
        assert_eq!(bench.broken("S6"), 0);
    }
}
