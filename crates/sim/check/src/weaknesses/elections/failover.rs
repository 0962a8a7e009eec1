//! Why no replica has replaced a failed master (L4). Each candidate needs an obstacle of its own.

use rcsim_observe::reason::{BindCause, Departure, VoteDenied};
use rcsim_observe::{Event, NodeView, Place, Record};
use rcsim_protocol::{Change, NodeFlags, Slot};

use super::last_move;
use crate::facts::past_events::jump_ns;
use crate::liveness::failover::{Candidate, Vacancy};
use crate::weaknesses::clocks::lost_time;
use crate::weaknesses::detector::{Mark, Miss, Scene, Violation};

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Obstacle {
    Clock,
    MissedEpoch,
    WonInVain,
    Released,
    Latecomer,
    Vanished,
    Forgotten,
    OtherShard,
    Sibling,
    RankedSibling,
    OldData,
}

type Found = Option<(Obstacle, Mark)>;

/// The obstacle of this kind that one candidate has, if all the others have one too.
pub(super) fn blocked(kind: Obstacle, violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let vacancy = violation.detail::<Vacancy>()?;
    let slot = violation.slot?;
    let miss = violation.miss?;
    let obstacle = |candidate: &Candidate| {
        let view = scene.running(candidate.place)?;
        let candidate = &candidate.at_present(view, miss.since_ns, scene);
        let case = Case { vacancy, candidate, view, slot, miss, scene };
        let finders = [
            Case::missed_epoch,
            Case::won_in_vain,
            Case::released,
            Case::latecomer,
            Case::vanished,
            Case::forgotten,
            Case::outvoted,
            Case::old_data,
        ];
        finders.into_iter().find_map(|find| find(&case)).or_else(|| case.delayed())
    };
    let all: Vec<_> = vacancy.candidates.iter().map(obstacle).collect::<Option<_>>()?;
    all.into_iter().find(|(found, _)| *found == kind).map(|(_, mark)| mark.touching(vacancy.place))
}

struct Case<'a> {
    vacancy: &'a Vacancy,
    candidate: &'a Candidate,
    view: &'a dyn NodeView,
    slot: Slot,
    miss: Miss,
    scene: Scene<'a>,
}

impl<'a> Case<'a> {
    /// One voter that answers with an UPDATE ends this (DV-43).
    fn missed_epoch(&self) -> Found {
        let epoch = |view: &dyn NodeView| view.peer(self.vacancy.master).map(|seen| seen.config_epoch);
        let is_refusing = |voter: &dyn NodeView| epoch(voter) > epoch(self.view);
        let mut voters = self.voters().filter_map(|place| self.scene.running(place));
        if self.has_majority(&|voter| !is_refusing(voter))
            || voters.any(|voter| is_refusing(voter) && voter.series().has(Change::RefusedLearnOwners))
        {
            return None;
        }
        let denial = self.since_failure().find(|it| {
            matches!(it.event, Event::VoteDenied { candidate, why: VoteDenied::SlotEpoch { .. } } if candidate == self.view.me())
                && it.place.and_then(|voter| self.scene.running(voter)).is_some_and(is_refusing)
        })?;
        Some((Obstacle::MissedEpoch, Mark::of(denial)))
    }

    /// A winner whose epoch is too low is demoted again, and has not synced since (EL-4).
    fn won_in_vain(&self) -> Found {
        let is_win = |it: &Record| matches!(it.event, Event::ElectionWon { .. });
        let mut own = self.own().skip_while(|it| !is_win(it));
        let win =
            own.next().filter(|it| it.at_ns >= self.vacancy.failed_ns && self.candidate.refusal.is_some())?;
        let before =
            own.find(|it| matches!(it.event, Event::ElectionStarted { .. } | Event::Reconfigured { .. }))?;
        matches!(before.event, Event::Reconfigured { .. }).then(|| (Obstacle::WonInVain, Mark::of(win)))
    }

    /// A replica starts no election for a master that has no slots in its view (EL-2).
    fn released(&self) -> Found {
        self.view.peer(self.vacancy.master).filter(|seen| seen.slots.is_empty())?;
        let (record, _) = last_move(self.candidate.place, self.slot, self.scene)?;
        matches!(record.event, Event::SlotsMoved { to: None, cause: BindCause::OwnerDemoted, .. })
            .then(|| (Obstacle::Released, Mark::of(record)))
    }

    /// Gossip names no slots, so a node that first hears of a master after its failure never learns them (GS-2, EL-2).
    fn latecomer(&self) -> Found {
        let Vacancy { master, failed_ns, .. } = *self.vacancy;
        self.view.peer(master).filter(|seen| seen.slots.is_empty())?;
        let added =
            self.own().find(|it| matches!(it.event, Event::NodeAdded { node, .. } if node == master))?;
        (added.at_ns >= failed_ns && last_move(self.candidate.place, self.slot, self.scene).is_none())
            .then(|| (Obstacle::Latecomer, Mark::of(added)))
    }

    /// The master's address is unset since another node answered there, so no node pings it (NC-5).
    fn vanished(&self) -> Found {
        let Vacancy { master, place, .. } = *self.vacancy;
        let marks = |view: &dyn NodeView| {
            view.peer(master)
                .is_some_and(|seen| seen.flags.any(NodeFlags::FAIL) || self.must_have_marked(view))
        };
        let start = self.since_failure().rfind(|it| {
            it.place == Some(place) && matches!(it.event, Event::Started { node, .. } if node != master)
        })?;
        (!marks(self.view) || !self.has_majority(&marks)).then(|| (Obstacle::Vanished, Mark::of(start)))
    }

    /// A voter ignores the requests of a node that it has forgotten, and the data may be too old when the ban ends (CM-19).
    fn forgotten(&self) -> Found {
        let refused_ns = self.candidate.refusal.as_ref()?.record.at_ns;
        let first_election_ns = self.vacancy.failed_ns + self.scene.facts.timing.first_election(0);
        let me = self.view.me();
        let ban = |voter: &dyn NodeView| {
            let mut records = self.scene.records_until(self.scene.world.place_of(voter.me())?, refused_ns);
            let last = records.find(
                |it| matches!(it.event, Event::NodeAdded { node, .. } | Event::NodeRemoved { node, .. } if node == me),
            )?;
            let is_ban = matches!(last.event, Event::NodeRemoved { why: Departure::Forget, .. });
            (is_ban && last.at_ns <= first_election_ns).then(|| Mark::of(last))
        };
        let mark = self.voters().find_map(|voter| ban(self.scene.running(voter)?))?;
        (!self.has_majority(&|voter| ban(voter).is_none())).then_some((Obstacle::Forgotten, mark))
    }

    /// Whether this process has seen the master's new ID, in a release that then sets FAIL (DV-34).
    fn must_have_marked(&self, view: &dyn NodeView) -> bool {
        let home = self.scene.world.place_of(view.me());
        let own = self.since_failure().filter(|it| it.place == home).map(|it| &it.event);
        view.series().has(Change::ResetNodeHasFailed)
            && own.take_while(|it| !matches!(it, Event::Started { .. })).any(
                |it| matches!(*it, Event::IdMismatch { expected, .. } if expected == self.vacancy.master),
            )
    }

    /// The elections since the last fault count. If there was none, because the data became too old, all since the failure do.
    fn outvoted(&self) -> Found {
        let me = self.view.me();
        let mut epochs = Vec::new();
        let mut is_outvoted = false;
        let mut since_ns = self.miss.since_ns;
        if !self.own().any(|it| it.at_ns >= since_ns && matches!(it.event, Event::ElectionStarted { .. })) {
            since_ns = self.vacancy.failed_ns;
        }
        for record in self.scene.facts.journal.since(since_ns) {
            match record.event {
                _ if self.is_outvoted(&record.event) => is_outvoted = true,
                Event::ElectionStarted { epoch, .. } if record.place == Some(self.candidate.place) => {
                    std::mem::take(&mut is_outvoted).then(|| epochs.push(epoch.0))?;
                }
                _ => (),
            }
        }
        // A rival that asks slightly later uses the next epoch, and gets the votes of the nodes that it reaches first.
        let vote_for = |is_sibling: bool| {
            self.since_failure().find(|record| {
                let Event::VoteGranted { candidate, master, epoch, .. } = record.event else { return false };
                let meets = epochs.iter().any(|own| is_sibling || own.abs_diff(epoch.0) <= 1);
                candidate != me && (master == self.vacancy.master) == is_sibling && meets
            })
        };
        let has_own_rank = self.view.series().has(Change::SmallerIdBreaksTies);
        let sibling = if has_own_rank { Obstacle::RankedSibling } else { Obstacle::Sibling };
        let (kind, vote) = vote_for(false)
            .map(|it| (Obstacle::OtherShard, it))
            .or_else(|| Some((sibling, vote_for(true)?)))?;
        Some((kind, Mark::of(vote).at_fault(self.candidate.place, self.scene.now_ns)))
    }

    /// The age explains only a candidate that had no chance: it has not been idle, and no election had time without faults.
    fn old_data(&self) -> Found {
        let refusal = self.candidate.refusal.as_ref()?;
        let timing = self.scene.facts.timing;
        let place = self.candidate.place;
        let refused_ns = refusal.record.at_ns;
        if self.candidate.premature_ns > 0 {
            let idle_ns =
                self.view.settings().repl_ping_replica_period.unsigned_abs().saturating_mul(timing.second_ns);
            let period = self.vacancy.failed_ns.saturating_sub(idle_ns)..=refused_ns;
            let jumps = || self.own().filter(|it| period.contains(&it.at_ns) && jump_ns(it) > 0);
            let is_enough =
                jumps().map(|it| jump_ns(it).unsigned_abs()).sum::<u64>() >= self.candidate.premature_ns;
            if !is_enough {
                return None;
            }
            return jumps().next().map(|jump| (Obstacle::Clock, Mark::of(jump)));
        }
        if self.elections_refused_without_a_rival() > 1 {
            return None;
        }
        let active = self.own().filter(|it| it.at_ns <= refused_ns).find(|record| match record.event {
            Event::Fail { subject, .. } | Event::FailReceived { subject, .. } => {
                subject == self.vacancy.master
            }
            Event::ElectionStarted { .. }
            | Event::Started { .. }
            | Event::Resumed
            | Event::Reconfigured { .. } => true,
            _ => false,
        });
        let active_ns = active.map_or(0, |it| it.at_ns).max(self.scene.without_cron_until_ns(place));
        let chance_ns = refusal.quiet_ns.max(refused_ns.saturating_sub(active_ns));
        let chance_ns = chance_ns.min(refused_ns.saturating_sub(self.vacancy.failed_ns));
        match chance_ns.saturating_sub(timing.first_election(self.vacancy.candidates.len() as u64 - 1)) {
            0 => Some((Obstacle::OldData, Mark::of(&refusal.record))),
            excess_ns => {
                // The data stays too old after the clock has caught up, so this mark has no size.
                let (delay, _) = self.set_back(refused_ns - chance_ns, excess_ns)?;
                Some((Obstacle::Clock, Mark::of(&delay.cause)))
            }
        }
    }

    /// A majority got these requests and refused them for their epochs, so no fault was in the way. One refusal can come from
    /// an election that the candidate had missed.
    fn elections_refused_without_a_rival(&self) -> usize {
        let mut denials = 0;
        let mut refused = 0;
        for record in self.since_failure().rev() {
            match record.event {
                Event::ElectionStarted { .. } if record.place == Some(self.candidate.place) => denials = 0,
                Event::ElectionStarted { .. } | Event::ConfigEpochChanged { .. } if refused < 2 => {
                    (denials, refused) = (0, 0)
                }
                _ if self.is_outvoted(&record.event) => {
                    denials += 1;
                    refused += usize::from(denials == self.voters().len() / 2 + 1);
                }
                _ => (),
            }
        }
        refused
    }

    fn is_outvoted(&self, event: &Event) -> bool {
        let Event::VoteDenied { candidate, why } = event else { return false };
        *candidate == self.view.me()
            && matches!(
                why,
                VoteDenied::AlreadyVoted { .. } | VoteDenied::TooSoon { .. } | VoteDenied::OldEpoch { .. }
            )
    }

    fn delayed(&self) -> Found {
        let (mark, size_ns) = self.set_back(self.miss.since_ns, self.miss.by_ns)?;
        Some((Obstacle::Clock, mark.sized(size_ns)))
    }

    /// The jumps back that a clock had not caught up with at a time, if they add up to a length. It is the candidate's clock,
    /// or that of a voter without which there is no majority.
    fn set_back(&self, since_ns: u64, least_ns: u64) -> Option<(Mark, u64)> {
        let felt = |place: Place| {
            let mark = lost_time(self.scene, self.scene.running(place).and(Some(place))?, since_ns)?;
            mark.size_ns.filter(|size_ns| *size_ns >= least_ns).map(|size_ns| (mark, size_ns))
        };
        let unharmed = self.voters().filter(|it| self.scene.running(*it).is_some() && felt(*it).is_none());
        let are_voters_needed = unharmed.count() <= self.voters().len() / 2;
        if !are_voters_needed {
            return felt(self.candidate.place);
        }
        let places = self.voters().chain([self.candidate.place]);
        places.filter_map(felt).max_by_key(|(_, size_ns)| *size_ns)
    }

    fn voters(&self) -> impl ExactSizeIterator<Item = Place> {
        self.scene.facts.claims.true_owners().into_iter()
    }

    fn has_majority(&self, agrees: &dyn Fn(&dyn NodeView) -> bool) -> bool {
        self.voters().filter(|voter| self.scene.running(*voter).is_some_and(agrees)).count()
            > self.voters().len() / 2
    }

    fn own(&self) -> impl Iterator<Item = &'a Record> {
        self.scene.records(self.candidate.place)
    }

    fn since_failure(&self) -> impl DoubleEndedIterator<Item = &'a Record> {
        self.scene.facts.journal.since(self.vacancy.failed_ns)
    }
}
