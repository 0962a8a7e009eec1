//! Rules that block or degrade paths, with counters for their effects.
//!
//! Without rules a path costs a single branch. With rules, two bits per pair of hosts show whether any rule blocks or
//! degrades the path; only then the rules are evaluated. If several rules set the same property, the newest one
//! applies; blocks, drops and refusals all apply. A host can always reach itself.

use std::collections::{BTreeMap, VecDeque};

use rcsim_engine::{DurationSampler, Nanos};

use super::network_event::MessageClass;
use crate::hosts::{HostIx, HostSet};

/// The properties of a healthy path.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Path {
    /// The one-way latency of a message.
    pub latency: DurationSampler,
    /// Lost segments per million; each causes a retransmission timeout.
    pub loss_per_million: u32,
    /// Bytes per second for each connection and direction; `None`: unlimited.
    pub bandwidth: Option<u64>,
}

impl Path {
    /// A path without loss and bandwidth limit.
    pub fn new(latency: DurationSampler) -> Self {
        Self { latency, loss_per_million: 0, bandwidth: None }
    }
}

/// The changed properties of a path; `None` or empty means unchanged. A delayed message also delays everything behind
/// it on the same connection.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Degradation {
    /// The message classes that are affected by latency and loss; empty: all.
    pub only: Vec<MessageClass>,
    /// The maximum number of messages that are delayed, lost or dropped; `None`: unlimited.
    pub count: Option<u64>,
    /// Replaces the latency.
    pub latency: Option<DurationSampler>,
    /// Replaces the loss, per million segments.
    pub loss_per_million: Option<u32>,
    /// Replaces the bandwidth, in bytes per second.
    pub bandwidth: Option<u64>,
    /// Messages of these classes are dropped without affecting the connection.
    pub drop: Vec<MessageClass>,
    /// Connection requests are refused.
    pub refuse: bool,
    /// The existing connections were reset when the rule began.
    pub has_reset: bool,
    /// Narrows a rule with a `count` down to later messages. The network reports when such a rule is spent.
    pub aim: Option<RuleAim>,
}

/// The traffic that passes before a rule hits anything, and what a hit does besides.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RuleAim {
    /// Messages of the rule's classes.
    pub skip: u64,
    /// The bytes of such messages that pass after the first `skip` messages. The message that has the next byte is hit.
    pub skip_bytes: u64,
    /// A message is replaced by a reset of its connection.
    pub resets: bool,
}

impl Degradation {
    /// Whether messages of this class count towards the rule's aim.
    fn selects(&self, class: MessageClass) -> bool {
        let is_unlimited = self.only.is_empty() && self.drop.is_empty();
        class != MessageClass::NONE
            && (is_unlimited || self.only.contains(&class) || self.drop.contains(&class))
    }
}

/// The id of a rule. It remains valid after the end of the rule, to read its counters.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RuleId(pub u32);

/// The effects of a rule so far.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RuleEffects {
    /// Packets that were blocked when they were sent.
    pub cut: u64,
    /// Packets that were blocked on their way.
    pub stalled: u64,
    /// Messages that were delayed by the rule's latency or bandwidth.
    pub delayed: u64,
    /// Segments that were lost.
    pub lost: u64,
    /// Messages that were dropped because of their class.
    pub dropped: u64,
    /// Connection requests that were refused.
    pub refused: u64,
    /// Connections that were reset at a message.
    pub reset: u64,
}

impl RuleEffects {
    /// The sum of all effects. Zero means that the rule had no effect.
    pub fn total(&self) -> u64 {
        self.cut + self.stalled + self.delayed + self.lost + self.dropped + self.refused + self.reset
    }
}

#[derive(Clone, Debug)]
enum Area {
    Groups(Vec<HostSet>),
    OneWay { from: HostSet, to: HostSet },
    Between { one: HostSet, other: HostSet },
}

impl Area {
    /// The destinations of the affected paths from `from`.
    fn targets(&self, from: HostIx) -> HostSet {
        let mut targets = HostSet::default();
        match self {
            Self::Groups(groups) => {
                let (mine, theirs): (Vec<_>, Vec<_>) = groups.iter().partition(|group| group.contains(from));
                if !mine.is_empty() {
                    theirs.iter().for_each(|group| targets.insert_all(group));
                    mine.iter().for_each(|group| targets.remove_all(group));
                }
            }
            Self::OneWay { from: sources, to } if sources.contains(from) => targets.insert_all(to),
            Self::OneWay { .. } => {}
            Self::Between { one, other } => {
                for (mine, theirs) in [(one, other), (other, one)] {
                    if mine.contains(from) {
                        targets.insert_all(theirs);
                    }
                }
            }
        }
        targets
    }
}

#[derive(Clone, Debug)]
struct NetworkRule {
    area: Area,
    /// `None` blocks the path.
    degradation: Option<Degradation>,
    /// For each source host, the destinations of the affected paths.
    rows: Vec<HostSet>,
    ledger: RuleEffects,
    /// The number of messages that were delayed, lost or dropped.
    hit: u64,
    /// The traffic that must still pass; `None` once the rule may hit.
    ahead: Option<RuleAim>,
}

/// Whether a rule blocks, and its rows.
type Shape = (bool, Vec<HostSet>);

impl NetworkRule {
    fn shape(&self) -> Shape {
        (self.degradation.is_none(), self.rows.clone())
    }

    /// Whether the rule may still affect messages.
    fn has_some_left(&self) -> bool {
        self.ahead.is_none() && !self.is_spent()
    }

    fn is_spent(&self) -> bool {
        self.degradation.as_ref().and_then(|how| how.count).is_some_and(|count| self.hit >= count)
    }

    fn selects(&self, from: HostIx, to: HostIx, class: MessageClass) -> bool {
        self.covers(from, to) && self.degradation.as_ref().is_some_and(|how| how.selects(class))
    }

    /// Whether the rule's latency and loss apply to this class.
    fn slows(&self, class: MessageClass) -> bool {
        let Some(how) = &self.degradation else { return false };
        let is_meant = how.only.is_empty() || how.only.contains(&class);
        is_meant && (how.count.is_none() || class != MessageClass::NONE && self.has_some_left())
    }

    fn covers(&self, from: HostIx, to: HostIx) -> bool {
        from != to && self.rows.get(from.index()).is_some_and(|row| row.contains(to))
    }
}

/// The present properties of a path, each with the rule that sets it.
pub(super) struct PathProperties<'a> {
    pub(super) latency: (&'a DurationSampler, Option<u32>),
    pub(super) loss: (u32, Option<u32>),
    pub(super) bandwidth: (Option<u64>, Option<u32>),
}

/// All rules, the active ones, and the bitmaps derived from them.
#[derive(Clone, Debug)]
pub(super) struct Rules {
    base: Path,
    all: Vec<NetworkRule>,
    /// The indexes of the rules that are in force, in ascending order.
    in_force: VecDeque<u32>,
    /// The rules in force that have an aim, and have not been reported as spent.
    aimed: Vec<u32>,
    /// How many rules in force have each shape. Thousands of overlapping faults have few shapes.
    shapes: BTreeMap<Shape, u32>,
    blocked: Vec<HostSet>,
    degradation: Vec<HostSet>,
    /// When a message from one host to another was last dropped.
    pub(super) last_drops: BTreeMap<(HostIx, HostIx), Nanos>,
    hosts: u32,
}

impl Rules {
    pub(super) fn new(base: Path, hosts: u32) -> Self {
        Self {
            base,
            all: Vec::new(),
            in_force: VecDeque::new(),
            aimed: Vec::new(),
            shapes: BTreeMap::new(),
            blocked: Vec::new(),
            degradation: Vec::new(),
            last_drops: BTreeMap::new(),
            hosts,
        }
    }

    pub(super) fn set_hosts(&mut self, hosts: u32) {
        self.hosts = hosts;
        for index in 0..self.all.len() {
            self.all[index].rows = rows(&self.all[index].area, hosts);
        }
        self.count_shapes();
    }

    pub(super) fn partition(&mut self, groups: &[Vec<HostIx>]) -> RuleId {
        self.add(Area::Groups(groups.iter().map(|group| HostSet::from(group.as_slice())).collect()), None)
    }

    pub(super) fn cut(&mut self, from: &[HostIx], to: &[HostIx]) -> RuleId {
        self.add(Area::OneWay { from: from.into(), to: to.into() }, None)
    }

    pub(super) fn degrade(
        &mut self,
        one: &[HostIx],
        other: &[HostIx],
        both: bool,
        how: Degradation,
    ) -> RuleId {
        let one = one.into();
        let other = other.into();
        let area = if both { Area::Between { one, other } } else { Area::OneWay { from: one, to: other } };
        self.add(area, Some(how))
    }

    fn add(&mut self, area: Area, degradation: Option<Degradation>) -> RuleId {
        let id = self.all.len() as u32;
        let rows = rows(&area, self.hosts);
        let ahead = degradation.as_ref().and_then(|how| how.aim);
        self.aimed.extend(ahead.map(|_| id));
        self.all.push(NetworkRule { area, degradation, rows, ledger: RuleEffects::default(), hit: 0, ahead });
        self.in_force.push_back(id);
        *self.shapes.entry(self.all[id as usize].shape()).or_default() += 1;
        self.rebuild();
        RuleId(id)
    }

    /// Ends a rule; returns false if it was not active.
    pub(super) fn lift(&mut self, rule: RuleId) -> bool {
        let Ok(index) = self.in_force.binary_search(&rule.0) else { return false };
        self.in_force.remove(index);
        self.aimed.retain(|id| *id != rule.0);
        let shape = self.all[rule.0 as usize].shape();
        if let Some(count @ 2..) = self.shapes.remove(&shape) {
            self.shapes.insert(shape, count - 1);
        }
        self.rebuild();
        true
    }

    /// Ends all rules that block paths.
    pub(super) fn heal(&mut self) -> Vec<RuleId> {
        let blocks = |id: &&u32| self.all[**id as usize].degradation.is_none();
        let healed: Vec<RuleId> = self.in_force.iter().filter(blocks).map(|id| RuleId(*id)).collect();
        self.in_force.retain(|id| self.all[*id as usize].degradation.is_some());
        self.count_shapes();
        healed
    }

    pub(super) fn effect(&self, rule: RuleId) -> RuleEffects {
        self.all[rule.0 as usize].ledger
    }

    fn count_shapes(&mut self) {
        self.shapes.clear();
        for id in &self.in_force {
            *self.shapes.entry(self.all[*id as usize].shape()).or_default() += 1;
        }
        self.rebuild();
    }

    fn rebuild(&mut self) {
        self.blocked.clear();
        self.degradation.clear();
        for (blocks, rows) in self.shapes.keys() {
            let bits = if *blocks { &mut self.blocked } else { &mut self.degradation };
            bits.resize_with(rows.len(), HostSet::default);
            bits.iter_mut().zip(rows).for_each(|(row, more)| row.insert_all(more));
        }
    }

    #[inline(always)]
    pub(super) fn blocks(&self, from: HostIx, to: HostIx) -> bool {
        !self.blocked.is_empty() && from != to && self.blocked[from.index()].contains(to)
    }

    pub(super) fn has_any_in_force(&self) -> bool {
        !self.in_force.is_empty()
    }

    /// Whether a rule loses every packet on this path. Of several rules that set the loss, the last one holds.
    pub(super) fn loses_all(&self, from: HostIx, to: HostIx) -> bool {
        let loss_of = |id: &u32| {
            let rule = &self.all[*id as usize];
            let how = rule.degradation.as_ref()?;
            if !rule.covers(from, to) {
                return None;
            }
            if how.only.is_empty() && how.count.is_none() && how.aim.is_none() {
                how.loss_per_million
            } else {
                None
            }
        };
        self.degrades(from, to) && self.in_force.iter().rev().find_map(loss_of) >= Some(1_000_000)
    }

    /// The latency of a path that no rule affects, and that has neither loss nor a limit of bandwidth.
    #[inline]
    pub(super) fn only_latency(&self, from: HostIx, to: HostIx) -> Option<&DurationSampler> {
        let is_plain = self.base.loss_per_million == 0 && self.base.bandwidth.is_none();
        (is_plain && !self.blocks(from, to) && !self.degrades(from, to)).then_some(&self.base.latency)
    }

    pub(super) fn block_nothing(&self) -> bool {
        self.blocked.is_empty()
    }

    #[inline]
    fn degrades(&self, from: HostIx, to: HostIx) -> bool {
        !self.degradation.is_empty() && from != to && self.degradation[from.index()].contains(to)
    }

    /// Increments a counter of every rule that blocks this path.
    pub(super) fn charge(&mut self, from: HostIx, to: HostIx, count: fn(&mut RuleEffects) -> &mut u64) {
        for id in &self.in_force {
            let rule = &mut self.all[*id as usize];
            if rule.degradation.is_none() && rule.covers(from, to) {
                *count(&mut rule.ledger) += 1;
            }
        }
    }

    /// Whether a rule drops messages of this class here; counts the effect.
    #[inline]
    pub(super) fn drops(&mut self, from: HostIx, to: HostIx, class: MessageClass) -> bool {
        let drops = |rule: &NetworkRule, how: &Degradation| how.drop.contains(&class) && rule.has_some_left();
        let enter = |rule: &mut NetworkRule| {
            rule.ledger.dropped += 1;
            rule.hit += 1;
        };
        self.degrades(from, to) && self.any_worse(from, to, drops, enter)
    }

    /// Counts a message towards the aims of all rules. Returns whether one of them replaces it by a reset.
    pub(super) fn take_aim(&mut self, from: HostIx, to: HostIx, class: MessageClass, bytes: u64) -> bool {
        let mut resets = false;
        for id in &self.aimed {
            let rule = &mut self.all[*id as usize];
            if !rule.selects(from, to, class) {
                continue;
            }
            match &mut rule.ahead {
                Some(ahead) if ahead.skip > 0 => ahead.skip -= 1,
                Some(ahead) if ahead.skip_bytes >= bytes => ahead.skip_bytes -= bytes,
                ahead => *ahead = None,
            }
            let aim = rule.degradation.as_ref().and_then(|how| how.aim);
            if aim.is_some_and(|aim| aim.resets) && rule.has_some_left() {
                rule.ledger.reset += 1;
                rule.hit += 1;
                resets = true;
            }
        }
        resets
    }

    /// The fewest bytes of this class after which a rule begins to hit, if any rule still counts bytes.
    pub(super) fn bytes_before_aim(&self, from: HostIx, to: HostIx, class: MessageClass) -> Option<u64> {
        let rules = self.aimed.iter().map(|id| &self.all[*id as usize]);
        let aims = rules.filter(|rule| rule.selects(from, to, class)).filter_map(|rule| rule.ahead);
        aims.filter(|aim| aim.skip == 0 && aim.skip_bytes > 0).map(|aim| aim.skip_bytes).min()
    }

    /// A rule with an aim that has hit its last message. Each is returned once.
    pub(super) fn take_spent(&mut self) -> Option<RuleId> {
        let index = self.aimed.iter().position(|id| self.all[*id as usize].is_spent())?;
        Some(RuleId(self.aimed.remove(index)))
    }

    /// Whether a rule refuses connections here; counts the effect.
    pub(super) fn refuses(&mut self, from: HostIx, to: HostIx) -> bool {
        let enter = |rule: &mut NetworkRule| rule.ledger.refused += 1;
        self.degrades(from, to) && self.any_worse(from, to, |_, how| how.refuse, enter)
    }

    /// Returns whether a rule refuses connections here, without counting an effect.
    pub(super) fn would_refuse(&self, from: HostIx, to: HostIx) -> bool {
        let mut rules = self.in_force.iter().map(|id| &self.all[*id as usize]);
        rules.any(|rule| rule.degradation.as_ref().is_some_and(|how| how.refuse) && rule.covers(from, to))
    }

    /// Whether a rule refuses connections here, and has left no old one.
    pub(super) fn rejects(&self, from: HostIx, to: HostIx) -> bool {
        let mut rules = self.in_force.iter().map(|id| &self.all[*id as usize]);
        rules.any(|rule| {
            rule.degradation.as_ref().is_some_and(|how| how.refuse && how.has_reset) && rule.covers(from, to)
        })
    }

    fn any_worse(
        &mut self,
        from: HostIx,
        to: HostIx,
        applies: impl Fn(&NetworkRule, &Degradation) -> bool,
        enter: impl Fn(&mut NetworkRule),
    ) -> bool {
        let mut any = false;
        for id in &self.in_force {
            let rule = &mut self.all[*id as usize];
            if rule.covers(from, to) && rule.degradation.as_ref().is_some_and(|how| applies(rule, how)) {
                enter(rule);
                any = true;
            }
        }
        any
    }

    /// The present properties of the path for a message of this class.
    #[inline]
    pub(super) fn now(&self, from: HostIx, to: HostIx, class: MessageClass) -> PathProperties<'_> {
        let mut now = PathProperties {
            latency: (&self.base.latency, None),
            loss: (self.base.loss_per_million, None),
            bandwidth: (self.base.bandwidth, None),
        };
        if self.degrades(from, to) {
            self.apply_degradations(from, to, class, &mut now);
        }
        now
    }

    fn apply_degradations<'a>(
        &'a self,
        from: HostIx,
        to: HostIx,
        class: MessageClass,
        now: &mut PathProperties<'a>,
    ) {
        for id in &self.in_force {
            let rule = &self.all[*id as usize];
            let Some(how) = rule.degradation.as_ref() else { continue };
            if !rule.covers(from, to) {
                continue;
            }
            let slows = rule.slows(class);
            if let Some(latency) = how.latency.as_ref()
                && slows
            {
                now.latency = (latency, Some(*id));
            }
            if let Some(loss) = how.loss_per_million
                && slows
            {
                now.loss = (loss, Some(*id));
            }
            if how.bandwidth.is_some() {
                now.bandwidth = (how.bandwidth, Some(*id));
            }
        }
    }

    /// Counts a message that these rules delayed.
    pub(super) fn enter(
        &mut self,
        latency: Option<u32>,
        bandwidth: Option<u32>,
        loss: Option<u32>,
        lost: u64,
    ) {
        for id in latency.into_iter().chain(if bandwidth != latency { bandwidth } else { None }) {
            self.all[id as usize].ledger.delayed += 1;
        }
        if let Some(id) = loss {
            self.all[id as usize].ledger.lost += lost;
        }
        let unlucky = if lost > 0 && loss != latency { loss } else { None };
        for id in latency.into_iter().chain(unlucky) {
            self.all[id as usize].hit += 1;
        }
    }
}

fn rows(area: &Area, hosts: u32) -> Vec<HostSet> {
    (0..hosts).map(|host| area.targets(HostIx(host))).collect()
}

#[cfg(test)]
mod tests {
    use rcsim_engine::Span;

    use super::*;

    #[test]
    fn overlapping_faults_are_rebuilt_from_their_few_shapes_and_block_until_the_last_ends() {
        let mut rules = Rules::new(Path::new(DurationSampler::Constant(Span::ZERO)), 3);
        let cuts: Vec<RuleId> =
            (0..1_000).map(|number| rules.cut(&[HostIx(0)], &[HostIx(1 + number % 2)])).collect();
        assert_eq!(rules.shapes.len(), 2);
        assert!(cuts[1..].iter().all(|cut| rules.lift(*cut)) && !rules.lift(cuts[1]));
        assert!(rules.blocks(HostIx(0), HostIx(1)) && !rules.blocks(HostIx(0), HostIx(2)));
        assert!(rules.lift(cuts[0]) && rules.block_nothing());
    }
}
