//! Derives the events about slots that got another owner in the table.
//!
//! The moves are the difference of two tables. Each move is attributed to the command or packet that asked for it,
//! whether or not the server should have obeyed.

use litemap::LiteMap;
use rcsim_observe::reason::{BindCause, SlotMark};
use rcsim_observe::{Event, MovedSlots};
use rcsim_protocol::bus::{Body, Message};
use rcsim_protocol::{Change, Epoch, NodeIx, Slot, SlotSet};

use super::command::ClusterCommand;
use super::evidence::{EventSink, Evidence, Observation, Packet};
use super::statement::Statement;
use super::table::Entry;

/// Slots with the same owner before a run, and the same owner after it.
#[derive(Clone)]
struct Move {
    from: Option<NodeIx>,
    to: Option<NodeIx>,
    slots: SlotSet,
}

/// A master's slots according to a heartbeat or an UPDATE.
struct Claim<'a> {
    owner: NodeIx,
    epoch: Epoch,
    slots: &'a SlotSet,
    cause: BindCause,
}

/// The state that the attribution of moves needs beyond one run.
#[derive(Clone, Debug, Default)]
pub(super) struct SlotMoves {
    /// The slots that their owner has left out of a claim (SO-3).
    abandoned: SlotSet,
    /// The slot of the last SETSLOT NODE, which some versions execute only after their replicas have (DV-23).
    last_given: Option<Slot>,
}

impl SlotMoves {
    pub(super) fn note_command(&mut self, command: &ClusterCommand) {
        if let ClusterCommand::GiveSlot(slot) = command {
            self.last_given = Some(*slot);
        }
    }

    /// Emits the moves of a run. `is_starting` is true until the server has read from the bus.
    pub(super) fn compare_tables(
        &mut self,
        evidence: &Evidence<'_>,
        is_starting: bool,
        sink: &mut EventSink,
    ) {
        for claim in evidence.packets().filter_map(claim_in) {
            if let Some(owned) =
                evidence.before.get(claim.owner).map(|entry| &entry.slots).filter(|it| *it != claim.slots)
            {
                self.abandoned = self.abandoned.without(owned).union(&owned.without(claim.slots));
            }
        }
        for moved in find_moves(evidence) {
            let commanded: SlotSet = match evidence.commands {
                [] => SlotSet::empty(),
                commands => {
                    moved.slots.iter().filter(|slot| commands.iter().any(|it| it.assigns(*slot))).collect()
                }
            };
            let commanded = commanded.union(&assigned_before_claims(&moved, evidence));
            let rest = Move { slots: moved.slots.without(&commanded), ..moved.clone() };
            self.emit(&Move { slots: commanded, ..moved }, BindCause::Command, None, evidence, sink);
            if !rest.slots.is_empty() {
                self.attribute(rest, evidence, is_starting, sink);
            }
        }
        left_out_after_assignment(evidence).for_each(|slot| _ = self.abandoned.insert(slot));
    }

    /// Emits a move that no command asked for.
    fn attribute(
        &mut self,
        mut moved: Move,
        evidence: &Evidence<'_>,
        is_starting: bool,
        sink: &mut EventSink,
    ) {
        let Some(to) = moved.to else {
            let cause = match moved.from.and_then(|from| evidence.after.get(from)) {
                None => BindCause::OwnerForgotten,
                Some(owner) if !owner.is_master() => BindCause::OwnerDemoted,
                Some(_) => BindCause::Command,
            };
            return self.emit(&moved, cause, None, evidence, sink);
        };
        for packet in evidence.packets() {
            if is_demotion_of(moved.from, packet) {
                if packet.message.header.master == Some(to) && evidence.has(Change::SuccessorHasSlots) {
                    return self.emit(&moved, BindCause::OwnerDemoted, None, evidence, sink);
                }
                self.emit(&Move { to: None, ..moved.clone() }, BindCause::OwnerDemoted, None, evidence, sink);
                moved.from = None;
            } else if let Some(claim) =
                claim_in(packet).filter(|claim| claim.owner == to && to != evidence.after.me())
                && !self.was_refused(&claim, &moved, evidence)
            {
                let claimed = Move { slots: moved.slots.intersection(claim.slots), ..moved.clone() };
                self.emit(&claimed, claim.cause, Some(greatest_claim(&claim, evidence)), evidence, sink);
                self.abandoned = self.abandoned.without(&claimed.slots);
                moved.slots = moved.slots.without(claim.slots);
            }
        }
        let cause = self.cause_without_packet(&moved, evidence, is_starting);
        self.emit(&moved, cause, None, evidence, sink);
    }

    /// Whether a claim is too old to have moved the slots, and the demotion of their owner explains the move instead.
    fn was_refused(&self, claim: &Claim<'_>, moved: &Move, evidence: &Evidence<'_>) -> bool {
        let owner = moved.from.and_then(|from| evidence.before.get(from));
        owner.is_some_and(|owner| claim.epoch <= owner.config_epoch)
            && moved.slots.intersection(&self.abandoned).is_empty()
            && evidence.packets().any(|packet| is_demotion_of(moved.from, packet))
    }

    fn cause_without_packet(&self, moved: &Move, evidence: &Evidence<'_>, is_starting: bool) -> BindCause {
        let before = evidence.before;
        let first = moved.slots.iter().next();
        let is_imported = first.is_some_and(|slot| before.other_end(slot, SlotMark::Importing).is_some());
        if moved.to != Some(evidence.after.me()) {
            // Some versions execute SETSLOT in a later run than the one that read it (DV-23).
            match first != self.last_given && is_claimed_by_a_replica_only(moved, evidence) {
                true => BindCause::ReplicaClaim,
                false => BindCause::Command,
            }
        } else if !before.myself().is_master() && moved.from == before.myself().master {
            BindCause::Promotion
        } else if is_imported && evidence.heartbeats().any(|packet| Some(packet.sender()) == moved.from) {
            BindCause::Released
        } else if moved.from.is_none() && (is_starting || !before.myself().is_master()) {
            BindCause::KeysFound
        } else if moved.from.is_none() || is_imported || first == self.last_given {
            BindCause::Command
        } else {
            BindCause::Migration
        }
    }

    /// Emits a move, unless it is empty. `claimed_epoch` is the epoch in the packet that caused it.
    fn emit(
        &self,
        moved: &Move,
        cause: BindCause,
        claimed_epoch: Option<Epoch>,
        evidence: &Evidence<'_>,
        sink: &mut EventSink,
    ) {
        let Move { from, to, .. } = *moved;
        let owner = from.and_then(|from| evidence.before.get(from));
        let known_epoch = owner.map_or(Some(Epoch::ZERO), |it| evidence.before.stored_epoch(it));
        let from_epoch = known_epoch.or(owner.map(|it| it.config_epoch)).unwrap_or_default();
        let own_epoch = to.and_then(|to| evidence.after.get(to)).map_or(Epoch::ZERO, |it| it.config_epoch);
        let to_epoch = claimed_epoch.unwrap_or(own_epoch);
        // The slots may have had a third owner within the run.
        let is_certain = claimed_epoch.is_none()
            || known_epoch.is_some()
                && evidence.packets().filter_map(claim_in).all(|claim| {
                    [from, to].contains(&Some(claim.owner))
                        || claim.slots.intersection(&moved.slots).is_empty()
                });
        let unclaimed = moved.slots.intersection(&self.abandoned);
        for (slots, abandoned) in [(moved.slots.without(&unclaimed), false), (unclaimed, true)] {
            let Some(first) = slots.iter().next().map(Slot::number) else { continue };
            let count = slots.len().into();
            let slots = MovedSlots(slots);
            let event =
                Event::SlotsMoved { from, to, slots, count, first, from_epoch, to_epoch, abandoned, cause };
            sink.emit_or_guess(event, is_certain);
        }
    }
}

/// The slots of a node that these packets claim for other masters; `None` if there are no such slots.
pub(super) fn contested_slots<'a>(
    owner: &Entry,
    packets: impl Iterator<Item = &'a Message>,
) -> Option<SlotSet> {
    let rivals = packets.filter_map(claim_of).filter(|claim| claim.owner != owner.node);
    let contested = rivals.map(|claim| claim.slots.intersection(&owner.slots));
    contested.filter(|slots| !slots.is_empty()).reduce(|all, slots| all.union(&slots))
}

/// The slots that a SETSLOT NODE has moved before the new owner's claim was read. Some versions execute the command in a
/// later run than the one that read it (DV-23), and only their log shows when.
fn assigned_before_claims(moved: &Move, evidence: &Evidence<'_>) -> SlotSet {
    let mut assigned = SlotSet::empty();
    let mut unclaimed = moved.slots.clone();
    for observation in evidence.observations {
        match *observation {
            Observation::Logged(Statement::SlotAssigned(slot, to))
                if Some(to) == moved.to && unclaimed.contains(slot) =>
            {
                assigned.insert(slot);
            }
            Observation::Read(ref packet) => {
                if let Some(claim) = claim_in(packet).filter(|claim| Some(claim.owner) == moved.to) {
                    unclaimed = unclaimed.without(claim.slots);
                }
            }
            _ => {}
        }
    }
    assigned
}

/// The slots that a SETSLOT NODE has given to a master, whose older claim without them was read later in the run. A
/// replica executes the command before its master does (DV-23), so it can get both in one iteration.
fn left_out_after_assignment<'a>(evidence: &'a Evidence<'_>) -> impl Iterator<Item = Slot> + 'a {
    evidence.observations.iter().enumerate().filter_map(|(index, observation)| {
        let Observation::Logged(Statement::SlotAssigned(slot, to)) = *observation else { return None };
        let mut claims = evidence.observations[index..].iter().filter_map(|later| match later {
            Observation::Read(packet) => claim_in(packet),
            _ => None,
        });
        claims.any(|claim| claim.owner == to && !claim.slots.contains(slot)).then_some(slot)
    })
}

/// Whether a known replica of the new owner lists the slots, and no master or UPDATE in this run names any of them.
fn is_claimed_by_a_replica_only(moved: &Move, evidence: &Evidence<'_>) -> bool {
    let lists_them = |packet: &Packet| {
        let header = &packet.message.header;
        header.master == moved.to
            && moved.slots.without(&header.slots).is_empty()
            && evidence.before.get(header.sender).is_some_and(|sender| !sender.is_master())
    };
    evidence.heartbeats().any(lists_them)
        && evidence.packets().filter_map(claim_in).all(|it| it.slots.intersection(&moved.slots).is_empty())
}

/// Whether the owner says in this packet that it is a replica now (PK-14, DV-8).
fn is_demotion_of(owner: Option<NodeIx>, packet: &Packet) -> bool {
    let header = &packet.message.header;
    packet.message.heartbeat().is_some() && owner == Some(header.sender) && header.master.is_some()
}

fn claim_in(packet: &Packet) -> Option<Claim<'_>> {
    claim_of(&packet.message)
}

fn claim_of(message: &Message) -> Option<Claim<'_>> {
    let header = &message.header;
    match &message.body {
        Body::Update(update) => Some(Claim {
            owner: update.node,
            epoch: update.config_epoch,
            slots: &update.slots,
            cause: BindCause::Update,
        }),
        Body::Ping(_) | Body::Pong(_) | Body::Meet(_) if header.master.is_none() => Some(Claim {
            owner: header.sender,
            epoch: header.config_epoch,
            slots: &header.slots,
            cause: BindCause::Claim,
        }),
        _ => None,
    }
}

/// The greatest epoch of the owner's claims in this run: the server may have refused an earlier, smaller one.
fn greatest_claim(claim: &Claim<'_>, evidence: &Evidence<'_>) -> Epoch {
    let claims = evidence.packets().filter_map(claim_in).filter(|other| other.owner == claim.owner);
    claims.map(|other| other.epoch).fold(claim.epoch, Epoch::max)
}

fn find_moves(evidence: &Evidence<'_>) -> Vec<Move> {
    let before = evidence.before;
    let after = evidence.after;
    let mut moves: LiteMap<(Option<NodeIx>, Option<NodeIx>), SlotSet> = LiteMap::new();
    let empty = SlotSet::empty();
    for entry in after.entries() {
        let owned = before.get(entry.node).map_or(&empty, |entry| &entry.slots);
        if *owned != entry.slots {
            for slot in entry.slots.without(owned).iter() {
                moves.entry((before.owner(slot), Some(entry.node))).or_default().insert(slot);
            }
        }
    }
    for slot in before.assigned_slots().without(&after.assigned_slots()).iter() {
        moves.entry((before.owner(slot), None)).or_default().insert(slot);
    }
    moves.into_iter().map(|((from, to), slots)| Move { from, to, slots }).collect()
}
