//! The worst loss of a repair over all cases, with the condition under which it happens.

use std::collections::BTreeSet;

use rcsim_protocol::phrases::{agreeing, counted};
use rcsim_protocol::{Gather, SharedSort, SlotSet};

use crate::case::{Case, is_far_behind};
use crate::cluster_state::{ClusterState, Status};
use crate::end_state::Fate;
use crate::keys::{Data, Sample};
use crate::overlap::Overlap;
use crate::trial::RepairOutcome;
use crate::words::{joined, slots_text};

/// The weight of a loss, the lightest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Severity {
    /// The last writes of a master, which every failover or crash may cost.
    LastWrites,
    /// Many keys, in some of the cases.
    Possible,
    /// Many keys, in all cases.
    Certain,
}

/// Data that a repair loses in at least one case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Loss {
    data: Data,
    slots: SlotSet,
    is_certain: bool,
    /// The nodes that are empty in every case with this loss, but not in all cases: a look at one of them rules it out.
    if_empty: Vec<usize>,
    fate: Fate,
    /// The nodes that may have a copy.
    pub(crate) copies: Vec<usize>,
}

/// The losses in any of the trials.
pub(crate) fn losses(samples: &[Sample], trials: &[(&Case, RepairOutcome)]) -> Vec<Loss> {
    let mut losses: Vec<Loss> = Vec::new();
    for (index, sample) in samples.iter().enumerate() {
        let losing = || trials.iter().filter(|(_, outcome)| outcome.fates[index].is_lost);
        let mut fate = Fate::default();
        losing().for_each(|(_, outcome)| fate.add(outcome.fates[index].clone()));
        let decides = |node: &usize| {
            sample.data == Data::Shard
                && losing().all(|(case, _)| !case.nodes[*node].has_keys)
                && trials.iter().any(|(case, _)| case.nodes[*node].has_keys)
        };
        let loss = Loss {
            data: sample.data,
            slots: sample.slots.clone(),
            is_certain: losing().count() == trials.len(),
            if_empty: sample.copies.iter().copied().filter(decides).collect(),
            fate,
            copies: sample.copies.clone(),
        };
        let is_alike = |other: &&mut Loss| other.differs_only_in_slots(&loss);
        match losses.iter_mut().find(is_alike) {
            Some(alike) => alike.merge(loss),
            None => losses.extend(loss.fate.is_lost.then_some(loss)),
        }
    }
    // The last writes of a shard that is lost as a whole need no word of their own.
    let whole = losses.iter().filter(|loss| loss.data == Data::Shard && loss.is_certain);
    let whole = whole.fold(SlotSet::empty(), |all, loss| all.union(&loss.slots));
    losses.retain(|loss| !matches!(loss.data, Data::LastWrites(_)) || !loss.slots.without(&whole).is_empty());
    losses.shared_sort_by_key(|loss| matches!(loss.data, Data::LastWrites(_)));
    losses
}

impl Loss {
    pub(crate) fn severity(&self, state: &ClusterState) -> Severity {
        match self.data {
            Data::LastWrites(master) if !self.are_many_writes(state, master) => Severity::LastWrites,
            Data::LastWrites(_) | Data::Unowned | Data::Stray(_) => Severity::Possible,
            _ if self.is_certain => Severity::Certain,
            _ => Severity::Possible,
        }
    }

    /// Whether it is certain, and starting this node deletes a copy that would otherwise be left.
    pub(crate) fn certainly_wipes(&self, node: usize) -> bool {
        self.data == Data::Shard && self.is_certain && self.fate.wiped.contains(&node)
    }

    /// The nodes whose lack of keys would destroy another node's copy.
    pub(crate) fn must_have_keys(&self) -> &[usize] {
        if self.fate.wiped.is_empty() { &[] } else { &self.if_empty }
    }

    /// The running replicas that may have keys, and give them up for what their master loads from its files. No input
    /// shows how old those are: even an AOF that INFO reports is ignored at a start, if only CONFIG SET switched it on.
    pub(crate) fn overwritten_replicas(&self, state: &ClusterState) -> Vec<usize> {
        let mut replicas = match self.data {
            Data::LastWrites(master) if self.fate.heirs.contains(&master) => state.running_replicas(master),
            _ => Vec::new(),
        };
        replicas.retain(|replica| state.keys(*replica) != Some(0));
        replicas
    }

    /// Whether the shard continues with the copy that is more likely to be old. A replica's memory is newer than its
    /// master's files, unless there is a sign against it, such as an election that it could have started and did not.
    pub(crate) fn keeps_the_older_copy(&self, state: &ClusterState) -> bool {
        let Data::LastWrites(master) = self.data else { return false };
        let is_current = |replica: &usize| {
            let node = &state.nodes[*replica];
            let has_link_time = state.info(*replica).is_some_and(|info| info.link_down_s.is_some());
            let is_barred = state.votes() < state.quorum()
                || node.never_fails_over
                || state.nodes[master].status == Status::Replaced;
            node.runs() && (is_barred || has_link_time) && !is_far_behind(state, *replica, master)
        };
        match self.fate.heirs.contains(&master) {
            true => self.overwritten_replicas(state).iter().any(is_current),
            false => self.fate.heirs.iter().any(|heir| state.nodes[*heir].is_replica && !is_current(heir)),
        }
    }

    pub(crate) fn is_of_unowned_slots(&self) -> bool {
        self.data == Data::Unowned
    }

    /// The loss in a sentence.
    pub(crate) fn text(&self, state: &ClusterState) -> String {
        let slots = slots_text(&self.slots);
        let verb = if self.is_certain || !self.if_empty.is_empty() { "are" } else { "may be" };
        match self.data {
            Data::Shard => {
                format!(
                    "{}all keys of {slots} {verb} lost{}",
                    self.condition(state),
                    self.wiped_copies(state)
                )
            }
            Data::LastWrites(master) => match self.rival_of(state, master) {
                Some(rival) => self.writes_since_split(state, master, rival),
                None => self.last_writes(state, master),
            },
            Data::Stray(node) => {
                format!("the keys of {slots} that {} has without owning them {verb} lost", state.name(node))
            }
            Data::Outside(node) => {
                let name = state.name(node);
                format!(
                    "the keys that only {name} has in {slots} {verb} lost: it gives these slots up when it joins"
                )
            }
            Data::Moved(node) => {
                // A replica may have replaced a master that has no slots now.
                let verb = if state.nodes[node].slots.is_empty() { "may be" } else { verb };
                format!("the keys of {slots} that have already moved to {} {verb} lost", state.name(node))
            }
            Data::Unowned => format!(
                "the keys of {slots} are lost unless the master that gets these slots holds them. If the check finds \
                 keys on another master, give the slots to that one. If a failed or removed node has them, bring it \
                 back instead: `NODES=IP:PORT sh collect.sh …` shows it to doctor"
            ),
        }
    }

    fn condition(&self, state: &ClusterState) -> String {
        let is_empty = |node: &usize| match state.nodes[*node].runs() {
            true => format!("{} is empty", state.name(*node)),
            false => format!("{} starts without its data", state.name(*node)),
        };
        match self.if_empty.iter().map(is_empty).collect::<Vec<String>>() {
            parts if parts.is_empty() => String::new(),
            parts => format!("if {}, ", joined(&parts, "and")),
        }
    }

    fn wiped_copies(&self, state: &ClusterState) -> String {
        let (running, missing): (Vec<usize>, Vec<usize>) =
            self.fate.wiped.iter().partition(|it| state.nodes[**it].runs());
        let clause = |nodes: &[usize], when: &str| {
            let deletes =
                agreeing(nodes.len(), "deletes any copy that it has", "delete any copies that they have");
            (!nodes.is_empty()).then(|| format!("{} {deletes}{when}", state.names(nodes)))
        };
        let clauses: Vec<String> =
            clause(&running, "").into_iter().chain(clause(&missing, " when started again")).collect();
        if clauses.is_empty() { String::new() } else { format!(": {}", joined(&clauses, "and")) }
    }

    fn last_writes(&self, state: &ClusterState, master: usize) -> String {
        let others: Vec<String> =
            self.fate.heirs.iter().filter(|it| **it != master).map(|it| state.name(*it).to_owned()).collect();
        let saved =
            (self.fate.heirs.contains(&master) || others.is_empty()).then(|| "saved to disk".to_owned());
        let sent = (!others.is_empty()).then(|| format!("sent to {}", joined(&others, "or")));
        let ways: Vec<String> = saved.into_iter().chain(sent).collect();
        let name = state.name(master);
        let slots = slots_text(&self.slots);
        let verb = if self.is_certain { "are" } else { "may be" };
        let amount = match self.laggards(state, master)[..] {
            [laggard, ..] => format!(
                "; many writes may be affected, because {} lost its link early or has restarted",
                state.name(laggard)
            ),
            [] if !self.overwritten_replicas(state).is_empty() => {
                ", even if a replica has them. That is all since its last snapshot, unless it starts with appendonly yes".to_owned()
            }
            [] if !others.is_empty() && self.fate.heirs.iter().any(|it| state.keys(*it).is_none()) => {
                "; many writes are affected if replication had stopped earlier".to_owned()
            }
            [] => String::new(),
        };
        format!("writes to {slots} that {name} had not {} {verb} lost{amount}", joined(&ways, "or"))
    }

    fn writes_since_split(&self, state: &ClusterState, master: usize, rival: usize) -> String {
        let name = state.name(master);
        let other = state.name(rival);
        let counts = state
            .keys(master)
            .zip(state.keys(rival))
            .map(|(own, its)| format!(". {name} has {}, {other} has {its}", counted(own as usize, "key")));
        format!(
            "all writes to {} that {name} has taken since it lost contact with {other} {} lost: {name} deletes its \
             keys when it hears {other} again{}",
            slots_text(&self.slots),
            if self.is_certain { "are" } else { "may be" },
            counts.unwrap_or_default()
        )
    }

    /// The other master of these slots, if this one has taken more than the writes of one node timeout beside it: it still
    /// takes writes, or has more keys.
    fn rival_of(&self, state: &ClusterState, master: usize) -> Option<usize> {
        let mut own =
            state.rivals.iter().filter(|it| it.nodes.contains(&master) && it.slots.overlaps(&self.slots));
        own.find_map(|rivals| {
            let other = rivals.nodes.into_iter().find(|node| *node != master)?;
            let has_more = state.keys(master).zip(state.keys(other)).is_some_and(|(own, its)| own > its);
            (state.takes_writes(master) || has_more).then_some(other)
        })
    }

    /// Whether more is at stake than the last moments before a failure.
    fn are_many_writes(&self, state: &ClusterState, master: usize) -> bool {
        !self.laggards(state, master).is_empty()
            || self.rival_of(state, master).is_some()
            || !self.overwritten_replicas(state).is_empty()
    }

    fn laggards(&self, state: &ClusterState, master: usize) -> Vec<usize> {
        self.fate.heirs.iter().copied().filter(|heir| is_far_behind(state, *heir, master)).collect()
    }

    fn differs_only_in_slots(&self, other: &Loss) -> bool {
        let key = |loss: &Loss| (loss.data, loss.is_certain, loss.if_empty.clone(), loss.fate.wiped.clone());
        other.fate.is_lost && key(self) == key(other)
    }

    fn merge(&mut self, other: Loss) {
        self.slots = self.slots.union(&other.slots);
        self.fate.add(other.fate);
        self.copies = self
            .copies
            .iter()
            .chain(&other.copies)
            .copied()
            .gather::<BTreeSet<usize>>()
            .into_iter()
            .collect();
    }
}
