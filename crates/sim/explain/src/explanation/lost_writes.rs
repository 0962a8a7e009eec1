//! Explains lost writes: the node that acknowledged them, and the event that took them away.
//!
//! The ledger of acknowledged writes has classified each loss. This module finds the records behind each class.

use std::collections::BTreeMap;
use std::ops::Range;

use rcsim_observe::{ActionKind, Event, Harm, Loss, LossCause, Place};
use rcsim_protocol::phrases::with_commas;
use rcsim_protocol::{Gather, SharedSort, Slot, key_slot};
use rcsim_report::losses::{described, wait_replies};

use crate::causality::{fault_between, stops_process};
use crate::node_states::RecordedRun;

/// Maximum number of groups that are explained, the largest first.
const GROUPS_EXPLAINED: usize = 3;
/// A reply may reach its client this long after its node has died or been demoted, in ns.
const REPLY_NS: u64 = 100_000_000;

/// The explanation of lost writes.
#[derive(Debug, Default)]
pub(super) struct LossEvidence {
    pub(super) remarks: Vec<String>,
    pub(super) records: Vec<usize>,
}

/// Explains these losses, in groups by cause, acknowledging node and later owner.
pub(super) fn of<'a>(run: RecordedRun<'_>, losses: impl Iterator<Item = &'a Loss>) -> LossEvidence {
    let mut groups: BTreeMap<(LossCause, Option<Place>, Place), Vec<&Loss>> = BTreeMap::new();
    losses.for_each(|loss| {
        groups.entry((loss.cause, loss.acknowledged_by, loss.owner)).or_default().push(loss)
    });
    let mut groups: Vec<Vec<&Loss>> = groups.into_values().collect();
    groups.shared_sort_by_key(|losses| std::cmp::Reverse(losses.len()));
    let others = groups.split_off(groups.len().min(GROUPS_EXPLAINED));
    groups.shared_sort_by_key(|losses| (losses[0].cause, losses[0].acknowledged_ns));
    let mut evidence = LossEvidence::default();
    for losses in &groups {
        let group = LossGroup::of(run, losses);
        let cause = format!("how: {} ({})", group.first.cause.sentence(), group.first.cause.word());
        if !evidence.remarks.contains(&cause) {
            evidence.remarks.push(cause);
        }
        evidence.remarks.extend(group.summary(losses));
        group.explain(&mut evidence);
    }
    if !others.is_empty() {
        let count = with_commas(others.iter().map(|losses| losses.len() as u64).sum());
        evidence.remarks.push(format!(
            "{count} more writes were lost on other nodes or in other ways; `rcsim run -v` lists them"
        ));
    }
    evidence
}

/// Losses with the same cause and the same nodes, by the first and the last of them.
#[derive(Clone, Copy)]
pub(super) struct LossGroup<'a> {
    pub(super) run: RecordedRun<'a>,
    pub(super) first: &'a Loss,
    pub(super) last: &'a Loss,
}

impl<'a> LossGroup<'a> {
    /// The group of these losses, of which there is at least one.
    pub(super) fn of(run: RecordedRun<'a>, losses: &[&'a Loss]) -> LossGroup<'a> {
        LossGroup { run, first: losses[0], last: losses[losses.len() - 1] }
    }

    fn summary(self, losses: &[&Loss]) -> Vec<String> {
        let LossGroup { run, first, last } = self;
        let by = first.acknowledged_by.map_or("an unknown node".to_owned(), |place| run.names.place(place));
        let from = run.time(first.acknowledged_ns);
        let to = run.time(last.acknowledged_ns);
        let mut remarks = vec![match losses.len() as u64 {
            1 => format!("{by} acknowledged 1 lost write at {from}: {}", described(last, run.summary)),
            count => format!(
                "{by} acknowledged {} lost writes from {from} to {to}; the last was {}",
                with_commas(count),
                described(last, run.summary)
            ),
        }];
        remarks.extend(wait_replies(losses));
        remarks
    }

    /// The records from the last acknowledgement until that write was found missing.
    pub(super) fn afterwards(self) -> Range<usize> {
        let acknowledged = self.run.count_until(self.last.acknowledged_ns.saturating_sub(REPLY_NS));
        acknowledged..self.run.count_until(self.last.noticed_ns).max(acknowledged)
    }

    fn slot(self) -> Slot {
        key_slot(self.last.key.as_bytes())
    }

    fn explain(self, evidence: &mut LossEvidence) {
        use LossCause as C;
        let run = self.run;
        let owner = self.last.owner;
        let acker = self.last.acknowledged_by.unwrap_or(owner);
        match self.last.cause {
            C::ReplicationWindow
            | C::IsolatedMaster
            | C::LastWords
            | C::ForcedFailover
            | C::ManualFailover => {
                self.failover(acker, evidence);
            }
            C::StaleSuccessor | C::ForeignSuccessor => {
                self.failover(acker, evidence);
                evidence.records.extend(self.lost_contact(acker));
            }
            // The owner may be a replaced master whose successor has lost its disk.
            C::NoCopyLeft if self.restart(owner).is_empty() => evidence.records.extend(self.restart(acker)),
            C::EmptySuccessor
            | C::OldSnapshot
            | C::AofPolicy
            | C::UnkeptFsync
            | C::NoCopyLeft
            | C::UnreadableSnapshot => {
                evidence.records.extend(self.restart(owner));
            }
            C::FullResync => {
                evidence.records.extend(self.restart(acker));
                self.failover(acker, evidence);
            }
            C::EpochWithoutConsent => {
                let end = self.afterwards().end;
                evidence.records.extend(
                    run.last_at(owner, 0..end, |event| matches!(event, Event::ConfigEpochChanged { .. })),
                );
                evidence.records.extend(self.demotion(acker));
            }
            C::Migration | C::AbandonedMove | C::CleanMigration | C::UnconfirmedMove => {
                evidence
                    .records
                    .extend([acker, owner].into_iter().flat_map(|place| self.slot_history(place)));
            }
            C::Deleted => {
                let deletes = |event: &Event| matches!(event, Event::KeysChanged { slot, .. } if slot.is_none_or(|it| it == self.slot()));
                let end = self.afterwards().end;
                evidence.records.extend(
                    run.last_at(owner, 0..end, deletes).or_else(|| run.last_at(acker, 0..end, deletes)),
                );
            }
            C::LateWrite => evidence.records.extend(self.last_fault(delays_requests)),
            C::ExpiredEarly => evidence.records.extend(self.last_fault(|kind| kind == ActionKind::Clock)),
            C::Unknown => {}
        }
    }

    /// The promotion that replaced the acknowledging node, and the end of that node's copy.
    fn failover(self, acker: Place, evidence: &mut LossEvidence) {
        let run = self.run;
        let afterwards = self.afterwards();
        evidence.records.extend(run.first_at(acker, afterwards.clone(), stops_process));
        evidence.records.extend(self.demotion(acker));
        let Some(promotion) = self.promotion(acker) else { return };
        evidence.records.push(promotion);
        let record = &run.records[promotion];
        let winner = record.place.map(|place| run.names.place(place)).unwrap_or_default();
        let at = run.time(record.at_ns);
        let by = run.names.place(acker);
        let offsets = run.states.offsets(record).map(|offsets| {
            match offsets.old_master.filter(|old| *old >= offsets.own) {
                Some(old) => format!(", at replication offset {}; {by} was at offset {old}", offsets.own),
                None => format!(", at replication offset {}", offsets.own),
            }
        });
        evidence.remarks.push(format!("{winner} replaced {by} at {at}{}", offsets.unwrap_or_default()));
        // Without min-replicas-to-write an isolated master accepts writes until then (ST-5).
        let is_fenced = |event: &Event| matches!(event, Event::StateFail { .. });
        let fenced = if self.last.cause == LossCause::IsolatedMaster {
            run.first_at(acker, afterwards, is_fenced)
        } else {
            None
        };
        if let Some(fenced) = fenced {
            let at = run.time(run.records[fenced].at_ns);
            evidence.remarks.push(format!("{by} did not notice until {at} that the cluster was down"));
            evidence.records.push(fenced);
        }
    }

    /// The first promotion that replaced the acknowledging node in the term in which it acknowledged the last write.
    pub(super) fn promotion(self, acker: Place) -> Option<usize> {
        let run = self.run;
        let acknowledged = run.count_until(self.last.acknowledged_ns);
        let term = run.last_at(acker, 0..acknowledged, |event| matches!(event, Event::Promoted { .. }));
        (term.unwrap_or(0)..self.afterwards().end).find(|index| {
            matches!(run.records[*index].event, Event::Promoted { old_master: Some(old), slots: 1.., .. } if run.place_of(old) == Some(acker))
        })
    }

    /// The acknowledging node becomes a replica, and replaces its data with that of the new master.
    fn demotion(self, acker: Place) -> Vec<usize> {
        let run = self.run;
        let start = self.afterwards().start;
        let is_demotion = |event: &Event| matches!(event, Event::Reconfigured { was_master: true, .. });
        let Some(demoted) = run.first_at(acker, start..run.records.len(), is_demotion) else {
            return Vec::new();
        };
        let synced = run.first_at(acker, demoted..run.records.len(), |event| {
            matches!(event, Event::ReplicationUp { .. })
        });
        [demoted].into_iter().chain(synced).collect()
    }

    /// The last disturbance of the successor's replication before the writes.
    fn lost_contact(self, acker: Place) -> Vec<usize> {
        let run = self.run;
        let Some(promotion) = self.promotion(acker) else { return Vec::new() };
        let Some(winner) = run.records[promotion].place else { return Vec::new() };
        let disturbs = |event: &Event| {
            stops_process(event) || matches!(event, Event::Started { .. } | Event::Reconfigured { .. })
        };
        let synced = run.last_at(winner, 0..promotion, |event| matches!(event, Event::ReplicationUp { .. }));
        let disturbed = run.last_at(winner, synced.unwrap_or(0)..promotion, disturbs);
        let at_ns = self.last.acknowledged_ns;
        disturbed
            .into_iter()
            .chain(fault_between(run, run.count_until(at_ns), &[acker, winner], at_ns))
            .collect()
    }

    /// The end of a process after the writes, its next start, and the full syncs that spread its data.
    fn restart(self, place: Place) -> Vec<usize> {
        let run = self.run;
        let afterwards = self.afterwards();
        let ends = |event: &Event| matches!(event, Event::Crashed | Event::PoweredOff | Event::Exited { .. });
        let Some(ended) = run.first_at(place, afterwards.clone(), ends) else { return Vec::new() };
        let starts = |event: &Event| {
            matches!(event, Event::Started { .. } | Event::DataLoaded { .. } | Event::DataDamaged { .. })
        };
        let Some(started) = run.last_at(place, ended..afterwards.end, starts) else { return vec![ended] };
        let copies = |index: &usize| matches!(run.records[*index].event, Event::ReplicationUp { master, full: true, .. } if run.place_of(master) == Some(place));
        let until = run.first_at(place, started..run.records.len(), ends).unwrap_or(run.records.len());
        [ended, started].into_iter().chain((started..until).find(copies)).collect()
    }

    /// The last events of each kind at a place that concern the slot of the last write.
    fn slot_history(self, place: Place) -> Vec<usize> {
        let run = self.run;
        let slot = self.slot();
        let end = self.afterwards().end;
        let concerns = |event: &Event| match event {
            Event::SlotOpened { slot: it, .. }
            | Event::SlotClosed { slot: it, .. }
            | Event::MigrateFailed { slot: it, .. } => *it == slot,
            Event::SlotsMoved { slots, .. } | Event::SlotMigrationFailed { slots, .. } => {
                slots.contains(slot)
            }
            _ => false,
        };
        let here = (0..end)
            .filter(|index| run.records[*index].place == Some(place) && concerns(&run.records[*index].event));
        here.map(|index| (run.records[index].event.kind(), index))
            .gather::<BTreeMap<_, _>>()
            .into_values()
            .collect()
    }

    /// The last fault of a matching kind that began before the loss was noticed.
    fn last_fault(self, is_meant: fn(ActionKind) -> bool) -> Option<usize> {
        let run = self.run;
        (0..self.afterwards().end).rfind(|index| match run.records[*index].event {
            Event::FaultStarted { fault } => {
                run.faults.get(fault as usize).and_then(|ledger| ledger.kind).is_some_and(is_meant)
            }
            _ => false,
        })
    }
}

/// Whether a fault of this kind can make a request arrive, or be executed, late.
fn delays_requests(kind: ActionKind) -> bool {
    match kind.harm() {
        Some(Harm::DelaysProcess | Harm::BlocksPackets | Harm::DegradesLinks) => {
            !kind.needs_request() && kind != ActionKind::LagReplicas
        }
        Some(Harm::KillsProcess | Harm::ImpairsProcess) | None => false,
    }
}
