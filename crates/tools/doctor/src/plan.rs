//! Puts the steps of a repair together, the least destructive ones first. Whether they work is left to the trials.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_protocol::{SLOT_COUNT, SharedSort, Slot, SlotSet};

use crate::case::shard_of_spares;
use crate::cluster_state::{ClusterState, KnownNode, Status};
use crate::disagreement::disagreements;
use crate::hazards::nodes_to_back_up;
use crate::overlap::Overlap;
use crate::step::Step;
use crate::view::Source;

/// More ranges than this are left to `--cluster fix` instead of being listed in a command.
const MOST_RANGES: usize = 8;
/// The slots of a lost shard are shared among at most this many masters.
const MOST_TAKERS: usize = 4;

/// The treatment of the nodes that do not run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Strategy {
    /// They are started again. A master whose address is lost is replaced by its replica.
    Restart,
    /// Replicas take over first; then the nodes are started again.
    Promote,
    /// They are started again, also those whose address is lost.
    Recover,
    /// They are gone for good.
    Abandon,
    /// As with `Restart`, but migrations are undone instead of finished.
    Undo,
}

impl Strategy {
    pub(crate) const ALL: [Strategy; 5] =
        [Strategy::Restart, Strategy::Promote, Strategy::Recover, Strategy::Abandon, Strategy::Undo];
}

/// Harsher means, for when a plan does not work without them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Means {
    /// Masters are told the owners of disputed slots.
    assigns: bool,
    /// Replicas take over without asking for votes.
    takes_over: bool,
}

impl Means {
    /// The gentlest first.
    pub(crate) const ALL: [Means; 4] = [
        Means { assigns: false, takes_over: false },
        Means { assigns: true, takes_over: false },
        Means { assigns: false, takes_over: true },
        Means { assigns: true, takes_over: true },
    ];
}

/// The steps; none if the strategy has nothing to do.
pub(crate) fn plan(state: &ClusterState, strategy: Strategy, means: Means) -> Vec<Step> {
    if state.is_uncreated() {
        return creation(state);
    }
    let mut planner = Planner::new(state, strategy);
    planner.restore_contact();
    planner.promote(means);
    planner.replace_masters();
    planner.restore_replicas();
    planner.settle_slots(means, strategy == Strategy::Undo);
    let endangered = nodes_to_back_up(state, &planner.steps);
    if !planner.steps.is_empty() && !endangered.is_empty() {
        planner.steps.insert(0, Step::Backup(endangered));
    }
    planner.steps
}

/// `create` takes only nodes that know no others. Masters that have met get even shares by hand.
fn creation(state: &ClusterState) -> Vec<Step> {
    let masters = state.select(|node| !node.is_replica && !node.is_outside);
    if masters.len() < 3 || state.nodes.iter().any(|node| !node.runs()) {
        return Vec::new();
    }
    if state.views.iter().all(|view| view.nodes.len() == 1) {
        return vec![Step::Create];
    }
    vec![Step::AddSlots(shared(&SlotSet::range(Slot::FIRST, Slot::LAST), &masters))]
}

/// Even shares of consecutive slots.
fn shared(slots: &SlotSet, masters: &[usize]) -> Vec<(usize, SlotSet)> {
    let slots: Vec<Slot> = slots.iter().collect();
    let shares = slots.chunks(slots.len().div_ceil(masters.len()));
    masters.iter().zip(shares).map(|(master, share)| (*master, share.iter().copied().collect())).collect()
}

struct Planner<'a> {
    state: &'a ClusterState,
    steps: Vec<Step>,
    /// The missing masters that a replica replaces, with that replica.
    heirs: BTreeMap<usize, usize>,
    /// The missing nodes that are started; the others are forgotten.
    started: Vec<usize>,
    /// The running nodes without a job so far.
    spares: Vec<usize>,
    /// The masters with slots after the steps so far, with their numbers of replicas.
    replicas: BTreeMap<usize, usize>,
    /// The slots that `--cluster fix` must give an owner.
    left_slots: SlotSet,
}

impl<'a> Planner<'a> {
    fn new(state: &'a ClusterState, strategy: Strategy) -> Planner<'a> {
        let mut heirs = BTreeMap::new();
        let mut started = Vec::new();
        for index in state.select(|node| !node.runs()) {
            let node = &state.nodes[index];
            // If the whole shard is down, only a replica may have its data.
            let stopped = state.select(|it| it.master == Some(node.id) && it.status != Status::Replaced);
            let stopped = if strategy == Strategy::Promote { stopped.first().copied() } else { None };
            let heir = if node.slots.is_empty() { None } else { best_replica(state, index).or(stopped) };
            let is_lost = node.status == Status::Replaced;
            // A node whose place a new node has taken has lost its nodes.conf, and a forgotten one stays outside.
            let can_return = !is_lost
                || (!node.slots.is_empty()
                    && state.nodes[index].successor.is_none()
                    && state.nodes[index].is_known_to_voters);
            let (promotes, starts) = match strategy {
                Strategy::Restart | Strategy::Undo => (is_lost, !is_lost || heir.is_none()),
                Strategy::Promote => (true, !is_lost || heir.is_none()),
                Strategy::Recover => (!can_return, true),
                Strategy::Abandon => (true, false),
            };
            let is_forgotten = !node.slots.is_empty() && !state.nodes[index].is_known_to_voters;
            if promotes || is_forgotten {
                heirs.extend(heir.map(|heir| (index, heir)));
            }
            started.extend((starts && can_return && !(is_forgotten && heir.is_some())).then_some(index));
        }
        let steps = Vec::new();
        let spares = state.spares();
        let replicas = BTreeMap::new();
        Planner { state, steps, heirs, started, spares, replicas, left_slots: SlotSet::empty() }
    }

    fn push_if_any<T>(&mut self, items: Vec<T>, step: impl FnOnce(Vec<T>) -> Step) {
        self.steps.extend((!items.is_empty()).then(|| step(items)));
    }

    /// A master that is replaced, and its replicas, start later: they must find the new master.
    fn starts_late(&self, node: usize) -> bool {
        let master = self.state.nodes[node].master.and_then(|id| self.state.index_of(id));
        self.heirs.get(&master.unwrap_or(node)).is_some_and(|heir| *heir != node)
    }

    fn restore_contact(&mut self) {
        let links = &self.state.links;
        let nodes = &self.state.nodes;
        for (&master, &replica) in &self.heirs {
            if nodes[master].status == Status::Replaced && !nodes[replica].runs() {
                self.steps.push(Step::BlockOldAddress { replica, master });
            }
        }
        self.steps.extend(links.has_network_fault().then_some(Step::Reconnect));
        self.push_if_any(
            self.started.iter().copied().filter(|node| !self.starts_late(*node)).collect(),
            Step::Start,
        );
        // One node that finds all others is enough: gossip spreads ids and addresses (GS-10).
        let Some(entry) = self.state.entry_node() else { return };
        let mut lost: Vec<usize> = links.misaddressed.iter().map(|(_, node)| *node).collect();
        lost.extend(
            links.misaddressed.iter().chain(&links.unknown).filter(|it| it.1 == entry).map(|it| it.0),
        );
        lost.extend(links.unknown.iter().filter(|it| it.0 == entry).map(|it| it.1));
        lost.retain(|node| *node != entry);
        lost.shared_sort();
        lost.dedup();
        self.push_if_any(lost.into_iter().map(|node| (entry, node)).collect(), Step::Meet);
    }

    /// Each new master adds a vote, so TAKEOVER is needed only until there is a majority.
    fn promote(&mut self, means: Means) {
        let state = self.state;
        let votes_now = |master: &usize| {
            state.nodes[*master].runs() || (self.started.contains(master) && !self.starts_late(*master))
        };
        let voters = state.masters().into_iter().filter(votes_now).count();
        for (votes, (master, heir)) in (voters..).zip(&self.heirs) {
            let is_electable =
                votes >= state.quorum() && state.nodes[*master].is_known_to_voters && !means.takes_over;
            self.steps.push(if is_electable { Step::Force(*heir) } else { Step::Takeover(*heir) });
        }
        if self.steps.iter().any(|step| matches!(step, Step::BlockOldAddress { .. })) {
            self.steps.push(Step::Unblock);
        }
        self.push_if_any(
            self.started.iter().copied().filter(|node| self.starts_late(*node)).collect(),
            Step::Start,
        );
        let is_back = |node: usize| state.nodes[node].runs() || self.started.contains(&node);
        let mut followers = LiteMap::<_, usize>::new();
        for (index, node) in state.nodes.iter().enumerate().filter(|(_, node)| node.master != Some(node.id)) {
            *followers.entry(node.master).or_default() += usize::from(is_back(index));
        }
        for master in state.masters() {
            let replicas = followers.get(&Some(state.nodes[master].id)).copied().unwrap_or(0);
            let owner = self.heirs.get(&master).copied().or(is_back(master).then_some(master));
            self.replicas.extend(owner.map(|owner| (owner, replicas + usize::from(is_back(master)) - 1)));
        }
    }

    /// Forgets the nodes that do not return, and gives the slots of such masters to spare nodes.
    fn replace_masters(&mut self) {
        let state = self.state;
        let mut gone = state.select(|node| !node.runs());
        gone.retain(|node| !self.started.contains(node));
        // A replica refuses to forget its master (CM-20).
        let is_astray = |replica: &usize| {
            let master = state.nodes[*replica].master.and_then(|id| state.index_of(id));
            master.is_none_or(|master| state.nodes[master].slots.is_empty())
        };
        let astray = state.select(|node| node.runs() && node.is_replica).into_iter().filter(is_astray);
        let pairs = astray.filter_map(|replica| Some((replica, self.adopt(replica)?))).collect();
        self.push_if_any(pairs, Step::Replicate);
        let is_listed = |node: &usize| state.nodes[*node].is_listed;
        self.push_if_any(gone.iter().copied().filter(is_listed).collect(), Step::Forget);
        let outsiders = state.select(|node| node.is_outside);
        if let Some(entry) = state.entry_node() {
            self.push_if_any(outsiders.into_iter().map(|node| (entry, node)).collect(), Step::Meet);
        }
        let abandoned = gone.iter().filter(|node| !self.heirs.contains_key(node));
        let vacant: Vec<SlotSet> =
            abandoned.map(|it| state.nodes[*it].slots.clone()).filter(|it| !it.is_empty()).collect();
        vacant.iter().for_each(|slots| self.give_away(slots));
        let gaps = state.gaps();
        let holder = |gap: &SlotSet| Some((state.likely_holder(gap)?, gap.clone()));
        let is_by_hand = (state.may_hide_keys() || !state.stray_keys.is_empty()) && gaps.len() <= MOST_RANGES;
        match gaps.iter().map(holder).collect::<Option<Vec<_>>>() {
            Some(shares) if is_by_hand => self.push_if_any(shares, Step::AddSlots),
            _ => gaps.iter().for_each(|gap| self.left_slots = self.left_slots.union(gap)),
        }
    }

    /// A spare node takes the slots of a lost shard, and keeps the keys that it has of them. Otherwise the masters do.
    fn give_away(&mut self, slots: &SlotSet) {
        let state = self.state;
        let fitness = |spare: &usize| (state.nodes[*spare].slots.overlaps(slots), state.keys(*spare));
        let spare = self.spares.iter().copied().rev().max_by_key(fitness);
        let (takers, rest) = match spare {
            Some(spare) => {
                self.spares.retain(|other| *other != spare);
                self.replicas.insert(spare, 0);
                (vec![spare], slots.without(&state.nodes[spare].slots))
            }
            None => (self.replicas.keys().copied().take(MOST_TAKERS).collect(), slots.clone()),
        };
        if takers.is_empty() || rest.runs().len() > MOST_RANGES {
            self.left_slots = self.left_slots.union(&rest);
        } else if !rest.is_empty() {
            self.steps.push(Step::AddSlots(shared(&rest, &takers)));
        }
    }

    /// New nodes always become replicas. Members without slots may be meant for a reshard, so they do only if a master
    /// has no replica.
    fn restore_replicas(&mut self) {
        let state = self.state;
        let returning = self.started.iter().copied().filter(|node| !state.nodes[*node].is_replica);
        let mut candidates: Vec<usize> = self.spares.iter().copied().chain(returning).collect();
        // REPLICATE is refused on a master with slots or keys, and the keys of unowned slots may be on a spare node.
        candidates.retain(|node| state.nodes[*node].slots.is_empty() && state.keys(*node).unwrap_or(0) == 0);
        let is_covered = state.unowned_slots().is_empty();
        candidates.retain(|node| state.nodes[*node].is_outside || is_covered);
        // A master is no spare if it imports a slot, is needed as the third one, or may have a lost shard's keys.
        let are_needed = self.replicas.len() < 3 || shard_of_spares(state).is_some();
        let has_role = |node: &usize| {
            state.open_slots.iter().any(|mark| mark.node == *node || mark.peer == state.nodes[*node].id)
                || (state.nodes[*node].runs() && are_needed)
        };
        candidates.retain(|node| state.nodes[*node].is_outside || !has_role(node));
        candidates.shared_sort_by_key(|node| !state.nodes[*node].is_outside);
        let mut pairs = Vec::new();
        for node in candidates {
            if state.nodes[node].is_outside || self.replicas.values().any(|count| *count == 0) {
                pairs.extend(self.adopt(node).map(|master| (node, master)));
            }
        }
        // A new node must know its master before it can replicate it.
        if let Some(Step::Meet(meetings)) = self.steps.iter_mut().rfind(|step| matches!(step, Step::Meet(_)))
        {
            for (member, new) in meetings.iter_mut().filter(|(_, new)| state.nodes[*new].is_outside) {
                *member = pairs.iter().find(|(node, _)| node == new).map_or(*member, |(_, master)| *master);
            }
        }
        // A master without slots that gave no view may have been reset.
        let is_unseen = |node: usize| state.nodes[node].runs() && state.nodes[node].view.is_none();
        let unseen = pairs.iter().filter(|(node, _)| is_unseen(*node)).map(|(node, master)| (*master, *node));
        self.push_if_any(unseen.collect(), Step::Meet);
        self.push_if_any(pairs, Step::Replicate);
    }

    /// The master for a new replica: the one with the fewest, on another host if possible, and the latest to be elected.
    fn adopt(&mut self, replica: usize) -> Option<usize> {
        let nodes = &self.state.nodes;
        let need = |(master, count): &(&usize, &mut usize)| {
            (**count, nodes[**master].host == nodes[replica].host, std::cmp::Reverse(nodes[**master].epoch))
        };
        let (master, count) = self.replicas.iter_mut().min_by_key(need)?;
        *count += 1;
        Some(*master)
    }

    /// The node that serves this master's slots after the steps so far.
    fn serving(&self, master: usize) -> Option<usize> {
        let is_there = self.state.nodes[master].runs() || self.started.contains(&master);
        let heir = self.heirs.get(&master).copied();
        if self.state.nodes[master].is_replica {
            return None;
        }
        heir.or(is_there.then_some(master))
    }

    /// The node that serves a slot after the steps so far, if it has an owner now.
    fn owner(&self, slot: Slot) -> Option<usize> {
        let nodes = &self.state.nodes;
        let claimants = self.state.masters().into_iter().filter(|node| nodes[*node].slots.contains(slot));
        self.serving(claimants.max_by_key(|node| nodes[*node].epoch)?)
    }

    /// The open slots, by their source and target. A slot may have several targets.
    fn migrations(&self) -> BTreeMap<(usize, usize), SlotSet> {
        let mut moves = BTreeMap::<(usize, usize), SlotSet>::new();
        for mark in &self.state.open_slots {
            let Some(source) = self.owner(mark.slot) else { continue };
            let targets = self.state.targets_of(mark).into_iter().filter_map(|it| self.serving(it));
            for target in targets.filter(|target| *target != source) {
                moves.entry((source, target)).or_insert_with(SlotSet::empty).insert(mark.slot);
            }
        }
        moves
    }

    /// A node ignores claims to the slots that it imports. If their source has failed over, it can therefore be left
    /// without an owner for them, and then neither sends nor takes their keys.
    fn name_owner(&mut self, importer: usize, owner: usize, slots: &SlotSet) {
        let line = self.state.view_of(importer).and_then(|view| view.node(self.state.nodes[owner].id));
        let unknown = line.map(|line| slots.without(&line.slots)).filter(|slots| !slots.is_empty());
        let step = unknown.map(|slots| Step::Assign { told: importer, owner, slots });
        self.steps.extend(step.filter(|step| !self.steps.contains(step)));
    }

    fn return_keys(&mut self, holder: usize, owner: usize, slots: SlotSet, undoes: bool) {
        self.steps.extend([
            Step::Return { holder, owner, slots: slots.clone(), undoes },
            Step::Close { holder, slots },
        ]);
    }

    /// Sends the keys outside their slots to the owners. `new_owners` has the slots that earlier steps have given away.
    fn return_stray_keys(&mut self, new_owners: &[(usize, SlotSet)]) {
        for stray in &self.state.stray_keys {
            let mut shares: LiteMap<usize, SlotSet> = LiteMap::new();
            let without_returned = |slots: SlotSet, step: &Step| match step {
                Step::Return { holder, slots: returned, .. } if *holder == stray.node => {
                    slots.without(returned)
                }
                _ => slots,
            };
            for slot in self.steps.iter().fold(stray.slots(), without_returned).iter() {
                let new = new_owners.iter().rfind(|(_, slots)| slots.contains(slot)).map(|(owner, _)| *owner);
                if let Some(owner) = new.or_else(|| self.owner(slot)).filter(|owner| *owner != stray.node) {
                    shares.entry(owner).or_insert_with(SlotSet::empty).insert(slot);
                }
            }
            shares.into_iter().for_each(|(owner, slots)| self.return_keys(stray.node, owner, slots, false));
        }
    }

    fn settle_slots(&mut self, means: Means, undoes: bool) {
        let state = self.state;
        if means.assigns {
            for disagreement in disagreements(state) {
                let owner = disagreement.likely_owner(state).filter(|owner| state.nodes[*owner].runs());
                let Some(owner) = owner else { continue };
                let dissenters = disagreement.dissenters(state.nodes[owner].id);
                let slots = &disagreement.slots;
                // An owner that claims its slots corrects the others by gossip, unless they hold a newer claim.
                if disagreement.opinions.get(&None).is_some_and(|nodes| nodes.contains(&owner)) {
                    self.steps.push(Step::AddSlots(vec![(owner, slots.clone())]));
                    continue;
                }
                let masters = dissenters.into_iter().filter(|node| !state.nodes[*node].is_replica);
                self.steps.extend(masters.map(|told| Step::Assign { told, owner, slots: slots.clone() }));
            }
            self.push_if_any(dropped_slots(state), Step::AddSlots);
        }
        let mut unclosed: SlotSet = state.open_slots.iter().map(|mark| mark.slot).collect();
        let migrations = self.migrations();
        // A slot that may have keys on two targets can only go back to its owner. Nodes without slots come last, so a failed
        // target that has returned as a replica is empty by its turn.
        let all: SlotSet = migrations.values().flat_map(SlotSet::iter).collect();
        let is_forked =
            migrations.values().map(|slots| usize::from(slots.len())).sum::<usize>() > all.len().into();
        for ((source, target), slots) in migrations {
            self.name_owner(target, source, &slots);
            if undoes || is_forked {
                unclosed = unclosed.without(&slots);
                self.return_keys(target, source, slots, true);
            } else {
                // `--cluster fix` alone can destroy keys: if the target has more keys of an open slot, it claims the slot,
                // and the source deletes its keys when it hears that before they were moved (CL-23).
                self.steps.push(Step::Drain { source, target, slots });
            }
        }
        self.fix(!unclosed.is_empty());
        let given = |step: &Step| match step {
            Step::AddSlots(shares) => shares.clone(),
            Step::Drain { target, slots, .. } => vec![(*target, slots.clone())],
            _ => Vec::new(),
        };
        self.return_stray_keys(&self.steps.iter().flat_map(given).collect::<Vec<_>>());
    }

    fn fix(&mut self, has_open_slots: bool) {
        let state = self.state;
        let assigns = !self.left_slots.is_empty();
        // `fix` also gives away the slots of a master that an earlier step has failed to bring back.
        if assigns && !self.steps.is_empty() {
            self.steps.push(Step::CountSlots(SLOT_COUNT - self.left_slots.len()));
        }
        if assigns || has_open_slots {
            // `fix` closes every open slot, and only a master's own table shows those that it has.
            let is_unseen = |node: &KnownNode| !node.is_replica && node.view.is_none();
            let is_check = state.views.iter().any(|view| view.source == Source::Check);
            self.steps
                .extend((!is_check && state.nodes.iter().any(is_unseen)).then_some(Step::ListOpenSlots));
            self.steps.push(Step::Fix { assigns });
        }
    }
}

/// The slots that the members assign to a master that was reset, and now knows neither them nor its slots.
fn dropped_slots(state: &ClusterState) -> Vec<(usize, SlotSet)> {
    let is_reset = |node: &usize| state.view_of(*node).is_some_and(|view| view.nodes.len() == 1);
    let dropped = |node: usize| {
        let lines = state.views.iter().filter_map(|view| view.node(state.nodes[node].id));
        let assigned = lines.fold(SlotSet::empty(), |all, line| all.union(&line.slots));
        (node, state.nodes.iter().fold(assigned, |rest, other| rest.without(&other.slots)))
    };
    (0..state.nodes.len()).filter(is_reset).map(dropped).filter(|(_, slots)| !slots.is_empty()).collect()
}

/// The running replica that is known to have the most data, or else the first one.
fn best_replica(state: &ClusterState, master: usize) -> Option<usize> {
    let data = |replica: &usize| {
        let keys = state.keys(*replica);
        let offset = state.info(*replica).and_then(|info| info.offset);
        (keys != Some(0), keys.is_some(), offset, keys, !state.nodes[*replica].never_fails_over)
    };
    state.running_replicas(master).into_iter().rev().max_by_key(data)
}
