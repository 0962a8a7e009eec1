//! S6: every vote was allowed.
//!
//! The voter is checked when it votes. The request contains what the candidate knew about its master when it sent it.
//! As in the rule (EL-14.6), slots are ignored if their owner in the voter's table no longer claims them; the checker
//! asks the owner itself.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use litemap::LiteMap;
use rcsim_observe::reason::BindCause;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Epoch, NodeFlags, NodeIx, Slot, SlotSet};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::slot_bitmap::SlotBitmap;
use crate::invariant::Invariant;
use crate::known;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S6",
    name: "legal vote",
    kind: FindingKind::Safety,
    sentence: "A node votes only if it is a master with slots, the request is for its currentEpoch, it \
        knows the candidate as a replica, the candidate's master is marked FAIL or the request is forced, \
        and it knows no owner that still claims one of the requested slots with a higher epoch.",
    rules: &["EL-14"],
    weaknesses: &[known::STALE_MARK],
    cost: Cost::PerChange,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Fact(Fact::Epochs),
        Observable::Event(EventKind::ElectionStarted),
        Observable::Event(EventKind::VoteGranted),
    ],
    events: &[EventKind::ElectionStarted, EventKind::VoteGranted, EventKind::SlotsMoved, EventKind::LinkUp],
};

#[derive(Clone)]
struct RequestContents {
    claimed: SlotBitmap,
    config_epoch: Epoch,
}

#[derive(Clone, Copy)]
struct CheckedVote {
    candidate: NodeIx,
    master: NodeIx,
    epoch: Epoch,
    forced: bool,
}

/// Vote requests in progress.
#[derive(Clone, Default)]
pub(crate) struct LegalVote {
    requests: LiteMap<NodeIx, (Epoch, RequestContents)>,
    /// The epochs of all elections so far, with their candidates.
    elections: BTreeSet<(NodeIx, Epoch)>,
    /// The slots whose owner a command changed last at a place, and whether they had the flag "owner stopped claiming"
    /// then, or may get it from a packet that the new owner sent before it claimed them (W-SL-01).
    reassigned: BTreeMap<(Place, Slot), bool>,
    /// The slots whose claim may have overtaken an older packet of their owner, at each place. That packet sets the flag, and
    /// later packets that repeat the claim do not clear it (W-SL-01).
    overtaking: LiteMap<Place, SlotSet>,
    /// The links that were opened within the last ping interval: the time in ns, and the two nodes.
    new_links: VecDeque<(u64, [NodeIx; 2])>,
}

/// Why a vote was not allowed, and the weakness that explains it.
type Complaint = (String, Option<&'static str>);

impl Invariant for LegalVote {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        let old = self
            .new_links
            .partition_point(|(at_ns, _)| at_ns + scene.facts.timing.ping_interval_ns < record.at_ns);
        self.new_links.drain(..old);
        match record.event {
            Event::LinkUp { peer } => self.new_links.push_back((record.at_ns, [node.me(), peer])),
            Event::ElectionStarted { epoch, .. } => {
                self.elections.insert((node.me(), epoch));
                if let Some(request) = request_of(node) {
                    self.requests.insert(node.me(), (epoch, request));
                }
            }
            Event::SlotsMoved { ref slots, from, to, abandoned, cause, .. } => {
                self.reassigned.retain(|(at, slot), _| *at != place || !slots.contains(*slot));
                if let (BindCause::Command, Some(_), Some(to)) = (cause, from, to) {
                    let is_flagged = abandoned || to != node.me() && has_older_packets_in_flight(to, scene);
                    let claim = scene.world.place_of(to).and_then(|home| scene.facts.claims.of(home));
                    let is_early = |slot| to != node.me() && claim.is_some_and(|it| !it.slots.contains(slot));
                    self.reassigned
                        .extend(slots.iter().map(|slot| ((place, slot), is_flagged || is_early(slot))));
                }
                self.overtaking.entry(place).and_modify(|known| *known = known.without(slots));
                let may_be_overtaken = |owner| {
                    may_read_older_packet(place, node, owner, cause, scene)
                        || cause == BindCause::Claim && self.may_await_second_pong(node.me(), owner, scene)
                };
                if to.is_some_and(may_be_overtaken) {
                    let known = self.overtaking.entry(place).or_insert_with(SlotSet::empty);
                    *known = known.union(slots);
                }
            }
            Event::VoteGranted { candidate, master, epoch, forced, master_failed, .. } => {
                if (master_failed || forced) && is_demoted_after_vote(place, node, scene) {
                    return;
                }
                let vote = CheckedVote { candidate, master, epoch, forced };
                let complaint = illegal_voter(node, vote, scene)
                    .or_else(|| self.old_request(vote, scene))
                    .map(|why| (why, None))
                    .or_else(|| self.stale_claim(place, node, vote, scene));
                if let Some(complaint) = complaint {
                    self.report(place, vote, complaint, scene, findings);
                }
            }
            _ => (),
        }
    }
}

impl LegalVote {
    /// Whether a link between two nodes was opened just before `owner` changed its claim. A new link can carry two PINGs, one
    /// of which was queued while it connected, and after the first PONG no view shows that another one is due.
    fn may_await_second_pong(&self, node: NodeIx, owner: NodeIx, scene: Scene<'_>) -> bool {
        let claim = scene.world.place_of(owner).and_then(|place| scene.facts.claims.of(place));
        // Only a fault can delay a PONG for longer than a round trip.
        let is_recent = |at_ns: u64| {
            !scene.facts.disturbances.is_quiet() || scene.now_ns <= at_ns + scene.facts.timing.round_trip_ns
        };
        let mut earlier = self
            .new_links
            .iter()
            .filter(|(at_ns, _)| is_recent(*at_ns) && claim.is_some_and(|it| *at_ns <= it.since_ns));
        earlier.any(|(_, ends)| ends.contains(&node) && ends.contains(&owner))
    }

    /// A vote in an epoch in which the candidate did not ask: the request was older than the voter's epoch. The
    /// candidate's own state counts too, because its request can arrive while its event still waits for a disk write.
    fn old_request(&self, vote: CheckedVote, scene: Scene<'_>) -> Option<String> {
        let latest = scene.find_running(vote.candidate)?.1.candidacy()?.epoch;
        (latest != vote.epoch && !self.elections.contains(&(vote.candidate, vote.epoch)))
            .then(|| "the candidate did not ask for votes in that epoch".to_owned())
    }

    /// A slot in the request that another node owns and claims with a greater epoch.
    fn stale_claim(
        &self,
        place: Place,
        voter: &dyn NodeView,
        vote: CheckedVote,
        scene: Scene<'_>,
    ) -> Option<Complaint> {
        let (epoch, request) = self.requests.get(&vote.candidate)?;
        if *epoch != vote.epoch {
            return None;
        }
        voter.table().into_iter().find_map(|owner| {
            let seen = voter.peer(owner).filter(|seen| seen.config_epoch > request.config_epoch)?;
            let slot = SlotBitmap::from(&seen.slots).first_common(&request.claimed)?;
            if is_epoch_hidden(voter, owner) {
                return None;
            }
            let claim = scene.facts.claims.of(scene.world.place_of(owner)?)?;
            let still_claimed = claim.node == owner && claim.slots.contains(slot);
            let was_flagged = self.reassigned.get(&(place, slot)).copied();
            // The voter may have got the command first, and a packet without the claim after it.
            let is_unheard = owner != voter.me()
                && was_flagged.is_some()
                && !scene.facts.moves.has_imported(slot, owner)
                && scene.now_ns <= claim.since_ns + scene.facts.timing.heartbeats();
            let has_stale_flag = was_flagged == Some(true)
                || self.overtaking.get(&place).is_some_and(|slots| slots.contains(slot));
            let known_as = scene.weakness_at(place, known::STALE_MARK).filter(|_| has_stale_flag);
            (still_claimed && !is_unheard).then(|| {
                let (name, theirs, asked) = (scene.name(owner), seen.config_epoch, request.config_epoch);
                let why = format!(
                    "slot {slot} belongs to {name} at epoch {theirs}, above the {asked} of the request"
                );
                (why, known_as)
            })
        })
    }

    fn report(
        &self,
        place: Place,
        vote: CheckedVote,
        (why, known_as): Complaint,
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) {
        let candidate = scene.name(vote.candidate);
        let text = format!(
            "{place} voted for {candidate} in epoch {} although {why}.",
            vote.epoch,
            place = scene.place_name(place)
        );
        let mut places = scene.places_of([vote.candidate]);
        places.push(place);
        findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as));
    }
}

/// Whether a node changed its claim so recently that a packet with its former claim may still arrive.
fn has_older_packets_in_flight(owner: NodeIx, scene: Scene<'_>) -> bool {
    let claim = scene.world.place_of(owner).and_then(|place| scene.facts.claims.of(place));
    claim.is_some_and(|claim| {
        claim.since_ns > 0 && scene.now_ns <= claim.since_ns + scene.facts.timing.round_trip_ns
    })
}

/// Whether a packet that `owner` sent before it changed its claim can still reach a node that has just learned of the change.
/// PINGs and PONGs travel on different connections. So the packet may be the PONG to an older PING of the node, or an older
/// PING of the owner. After an UPDATE, it may be any packet, if the node has read none from the owner since the change.
fn may_read_older_packet(
    place: Place,
    node: &dyn NodeView,
    owner: NodeIx,
    cause: BindCause,
    scene: Scene<'_>,
) -> bool {
    let claim = scene.world.place_of(owner).and_then(|place| scene.facts.claims.of(place));
    let is_older = |clock: Place, unix_ms: Option<i64>| {
        let at_ns = unix_ms.map(|unix_ms| scene.world.virtual_ns(clock, unix_ms));
        claim.zip(at_ns).is_some_and(|(claim, at_ns)| at_ns <= claim.since_ns as i64)
    };
    let has_older_ping = is_older(place, node.ping_sent_ms(owner))
        || scene
            .find_running(owner)
            .is_some_and(|(home, owner)| is_older(home, owner.ping_sent_ms(node.me())));
    matches!(cause, BindCause::Claim | BindCause::Update) && has_older_ping
        || cause == BindCause::Update && is_older(place, node.data_received_ms(owner))
}

/// Whether a server binary voted as a master with slots, and lost them later in the same iteration of its event loop. Its
/// view then says nothing about the vote.
fn is_demoted_after_vote(place: Place, voter: &dyn NodeView, scene: Scene<'_>) -> bool {
    voter.has_guessed(EventKind::VoteGranted)
        && scene.facts.claims.of(place).is_some_and(|claim| claim.owns_slots())
        && voter.peer(voter.me()).is_some_and(|myself| myself.slots.is_empty())
}

/// Whether the voter is a server binary that does not show its epoch for this owner. A node can keep slots after it is
/// flagged as a replica (W-SL-10). CLUSTER NODES then shows its master's epoch on its line (EP-8), and its own epoch only
/// on the line of a node that follows it.
fn is_epoch_hidden(voter: &dyn NodeView, owner: NodeIx) -> bool {
    let master_of = |node| voter.peer(node).and_then(|seen| seen.master);
    voter.is_binary()
        && master_of(owner).is_some()
        && !voter.table().into_iter().any(|node| master_of(node) == Some(owner))
}

/// The contents of a candidate's request: the slots and the epoch of its master.
fn request_of(candidate: &dyn NodeView) -> Option<RequestContents> {
    let myself = candidate.peer(candidate.me())?;
    let master = candidate.peer(myself.master?)?;
    Some(RequestContents { claimed: SlotBitmap::from(&master.slots), config_epoch: master.config_epoch })
}

fn illegal_voter(voter: &dyn NodeView, vote: CheckedVote, scene: Scene<'_>) -> Option<String> {
    let myself = voter.peer(voter.me())?;
    if !myself.flags.any(NodeFlags::MASTER) {
        return Some("it is a replica".to_owned());
    }
    if myself.slots.is_empty() {
        return Some("it has no slots".to_owned());
    }
    // A binary shows its epoch after the whole iteration, in which later packets may have raised it.
    if voter.current_epoch() < vote.epoch || voter.current_epoch() > vote.epoch && !voter.is_binary() {
        return Some(format!("its currentEpoch is {}", voter.current_epoch()));
    }
    let candidate = voter.peer(vote.candidate);
    if !candidate.is_some_and(|candidate| candidate.flags.any(NodeFlags::SLAVE)) {
        return Some("it does not see the candidate as a replica".to_owned());
    }
    let failed = voter.peer(vote.master).is_some_and(|master| master.flags.any(NodeFlags::FAIL));
    (!failed && !vote.forced).then(|| {
        format!("{} is not FAIL in its view and the request was not forced", scene.name(vote.master))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{CheckBench, grant, node};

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
            Event::Reconfigured {
                master: node(3),
                was_master: true,
                cause: rcsim_observe::reason::ReconfigureCause::SlotsTaken,
            },
        );
        bench.world.places[1].node.peers.get_mut(&node(0)).expect("a peer").config_epoch = Epoch(6);
        bench.event(1, grant(3, 0, 7));
        assert_eq!(bench.broken("S6"), 0);
    }

    #[test]
    fn ep_8_the_epoch_of_a_replica_with_slots_counts_only_if_a_binary_shows_it() {
        let violations = |is_binary: bool, has_follower: bool| {
            let mut bench = election();
            let voter = &mut bench.world.places[1].node;
            voter.is_binary = is_binary;
            let owner = voter.peers.get_mut(&node(0)).expect("a peer");
            (owner.config_epoch, owner.master) = (Epoch(6), Some(node(2)));
            voter.peers.get_mut(&node(3)).expect("a peer").master =
                Some(node(if has_follower { 0 } else { 2 }));
            bench.event(1, grant(3, 0, 7));
            bench.broken("S6")
        };
        assert_eq!([violations(true, false), violations(true, true), violations(false, false)], [0, 1, 1]);
    }

    #[test]
    fn a_binary_that_is_demoted_right_after_its_vote_has_voted_legally() {
        let mut bench = CheckBench::new(3, 3);
        let voter = bench.run_binary(1);
        voter.guessed = Some(EventKind::VoteGranted);
        voter.move_slots(1, 4, Epoch(7));
        voter.follow(node(1), node(4));
        bench.event(1, grant(3, 0, 7));
        assert_eq!((bench.broken("S6"), bench.checks.unobservable(&bench.world)), (0, Vec::new()));
    }
}
