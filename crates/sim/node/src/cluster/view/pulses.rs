//! Pulses: one status byte per node, with the second of its last PONG and whether it needs the slow path.
//!
//! Gossip about a healthy node reads or writes only this byte, so that the tables of a thousand nodes fit into the CPU
//! cache. Gossip carries whole seconds; the exact time of a PONG that I received myself is stored separately. `View`
//! decides which nodes need the slow path. Rules: ND-9, GS-7, GS-9.

use prefetch_index::prefetch_index;
use rcsim_protocol::NodeIx;
use rcsim_protocol::bus::{GossipEntries, Origin, ShortEntry};

use crate::prefetch::prefetch_all;

/// A node's status byte. Bit 7: a PING is pending. Bits 6 to 1: the second of the last PONG, counted from the origin.
/// Bit 0: gossip about the node needs the slow path. With bit 0 clear, the byte equals [`ShortEntry::times`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Pulse(u8);

const PENDING: u8 = ShortEntry::PENDING;
const SPECIAL: u8 = 1;
/// The range of seconds that a pulse can store. The values 0 to 2 encode `UNKNOWN`, `WATCHED` and `UNFIT`.
const FIRST: i64 = 3;
const LAST: i64 = 63;
/// A new time origin lies at least this many seconds before the newest PONG: more than half of a 90 s node timeout.
const BEHIND: i64 = 49;
/// Time origins are multiples of this many seconds, so that different nodes usually choose the same origin.
const ORIGIN_STEP: i64 = 8;
/// The cron scans this many pulses at once, which the compiler vectorises.
const CHUNK: usize = 16;

impl Pulse {
    /// The pulse of a node that is not in the table.
    const UNKNOWN: Pulse = Pulse(SPECIAL);
    /// The pulse of a node that has a failure flag or a failure report, or no link.
    const WATCHED: Pulse = Pulse(2 | SPECIAL);
    /// The pulse of a node whose PONG time is outside the range that a pulse can store.
    const UNFIT: Pulse = Pulse(4 | SPECIAL);

    fn second(self) -> i64 {
        i64::from((self.0 & !PENDING) >> 1)
    }

    fn has_time(self) -> bool {
        self > Pulse::UNFIT
    }

    /// Whether the cron must check this node regardless of its PONG time.
    fn is_marked(self) -> bool {
        self.0 & PENDING != 0 || self == Pulse::WATCHED || self == Pulse::UNFIT
    }

    /// A sort key in which smaller means more urgent for the cron: pending PINGs, then pulses without a time, then the
    /// oldest PONGs.
    fn rank(self) -> u8 {
        self.0 ^ PENDING
    }
}

/// The status bytes and PONG times of all nodes in the table.
#[derive(Clone, Debug)]
pub(crate) struct Pulses {
    pulses: Vec<Pulse>,
    /// The second from which PONG times are counted, and the second in which all pending fast-path PINGs were sent.
    origin: Origin,
    /// Each node's last PONG time in Unix ms; 0 if it never answered. A later second in its pulse takes precedence.
    exact: Vec<i64>,
    /// The number of pulses for which `is_marked` is true.
    marked: u32,
    /// A lower bound of all PONG times, in Unix ms, updated by each scan.
    oldest: i64,
}

impl Pulses {
    pub(crate) fn new(now_ms: i64) -> Pulses {
        let origin = Origin { pong: time_base_for(now_ms), ping: 0 };
        Pulses { pulses: Vec::new(), origin, exact: Vec::new(), marked: 0, oldest: i64::MIN }
    }

    /// Reserves capacity for this many nodes.
    pub(crate) fn reserve(&mut self, nodes: usize) {
        self.pulses.reserve_exact(nodes.saturating_sub(self.len()));
        self.exact.reserve_exact(nodes.saturating_sub(self.len()));
    }

    /// One more than the highest node index that was ever in the table.
    #[inline]
    pub(crate) fn len(&self) -> usize {
        self.pulses.len()
    }

    /// The base times to which short gossip entries are relative.
    #[inline]
    pub(crate) fn origin(&self) -> Origin {
        self.origin
    }

    /// Prefetches all pulses, because a gossip section touches most of their cache lines.
    #[inline]
    pub(crate) fn prefetch(&self) {
        prefetch_all(&self.pulses);
    }

    /// Prefetches a node's exact PONG time into the CPU cache.
    #[inline]
    pub(crate) fn prefetch_time(&self, node: NodeIx) {
        prefetch_index(&self.exact, node.index());
    }

    /// Whether the node is in the table.
    #[inline]
    pub(crate) fn knows(&self, node: NodeIx) -> bool {
        self.pulses.get(node.index()).is_some_and(|pulse| *pulse != Pulse::UNKNOWN)
    }

    /// The number of nodes that are watched, or have a pending PING or an unusual PONG time.
    #[inline]
    pub(crate) fn marked(&self) -> u32 {
        self.marked
    }

    /// Whether a PING to the node may be pending; if so, the caller must read the node's full record.
    #[inline]
    pub(crate) fn may_be_pending(&self, node: NodeIx) -> bool {
        self.pulses[node.index()].is_marked()
    }

    /// When a node in the table answered last, in ms; 0 = never.
    #[inline]
    pub(crate) fn time(&self, node: NodeIx) -> i64 {
        match (self.pulses[node.index()], self.exact[node.index()]) {
            (pulse, exact) if pulse.has_time() => exact.max(self.second_to_unix_ms(pulse.second())),
            (_, exact) => exact,
        }
    }

    fn second_to_unix_ms(&self, second: i64) -> i64 {
        (i64::from(self.origin.pong) + second) * 1000
    }

    /// Returns a function from a node to its short gossip entry, or to `None` if the node needs the slow path.
    #[inline(always)]
    pub(crate) fn compact_gossip_entries(&self) -> impl Fn(NodeIx) -> Option<ShortEntry> {
        let pulses = &self.pulses[..];
        move |node| {
            let pulse = pulses.get(node.index()).filter(|pulse| pulse.0 & SPECIAL == 0)?;
            Some(ShortEntry::new(node, pulse.0))
        }
    }

    /// Adopts newer PONG times from gossip entries, unless a PING is pending (GS-9). Stops at the first entry that
    /// needs the slow path, such as a time after `latest` (Unix ms) or news about `unheard`.
    #[inline(always)]
    pub(crate) fn adopt_pong_times(
        &mut self,
        entries: &mut GossipEntries<'_>,
        latest: i64,
        unheard: Option<NodeIx>,
    ) {
        match i64::from(entries.origin().pong) - i64::from(self.origin.pong) {
            // The usual case: nodes whose clocks agree have the same origin.
            0 => self.adopt_pong_times_with_other_origin(entries, |told| told, latest, unheard),
            shift => self.adopt_pong_times_with_other_origin(
                entries,
                |told| (told + 2 * shift).max(2 * FIRST),
                latest,
                unheard,
            ),
        }
    }

    /// The loop of `adopt`. `shifted` converts an entry's PONG time from the sender's origin to mine.
    #[inline(always)]
    fn adopt_pong_times_with_other_origin(
        &mut self,
        entries: &mut GossipEntries<'_>,
        shifted: impl Fn(i64) -> i64,
        latest: i64,
        unheard: Option<NodeIx>,
    ) {
        let origin = i64::from(self.origin.pong);
        let pulses = &mut self.pulses[..];
        entries.take_short(|entry| {
            let Some(pulse) = pulses.get_mut(entry.node().index()) else { return false };
            let told = shifted(i64::from(entry.times() & !PENDING));
            // A pending PING makes the byte greater than any gossiped time, so such entries are skipped here too.
            if told <= i64::from(pulse.0) {
                return true;
            }
            let is_believed = told <= 2 * LAST && (origin + told / 2) * 1000 <= latest;
            let is_plain = is_believed && pulse.has_time() && Some(entry.node()) != unheard;
            if is_plain {
                pulse.0 = told as u8 | pulse.0 & SPECIAL;
            }
            is_plain
        });
    }

    /// Whether a gossiped PONG time, in Unix seconds, changes nothing: the node is healthy, and I know a time as late
    /// or have a PING pending.
    #[inline]
    pub(crate) fn is_redundant_pong(&self, node: NodeIx, second: u32) -> bool {
        let told = i64::from(second) - i64::from(self.origin.pong);
        let is_old = |pulse: &Pulse| pulse.has_time() && (pulse.0 & PENDING != 0 || told <= pulse.second());
        self.pulses.get(node.index()).is_some_and(is_old)
    }

    /// Sets a node's last PONG time, in Unix ms, and clears its pending PING.
    #[inline]
    pub(crate) fn set_time(&mut self, node: NodeIx, time: i64) {
        if time >= self.second_to_unix_ms(LAST + 1) {
            self.rebase_pong_times(time_base_for(time));
        }
        self.oldest = self.oldest.min(time);
        self.exact[node.index()] = time;
        let before = self.pulses[node.index()];
        let second = time / 1000 - i64::from(self.origin.pong);
        match before {
            Pulse::WATCHED => {}
            _ if (FIRST..=LAST).contains(&second) => {
                self.set_pulse(node, Pulse((2 * second as u8) | before.0 & SPECIAL))
            }
            _ => self.set_pulse(node, Pulse::UNFIT),
        }
    }

    #[cold]
    fn rebase_pong_times(&mut self, origin: u32) {
        let moved = i64::from(origin) - i64::from(self.origin.pong);
        for node in (0..self.len() as u32).map(NodeIx) {
            match self.pulses[node.index()] {
                pulse if !pulse.has_time() => {}
                pulse if pulse.second() - moved >= FIRST => self.pulses[node.index()].0 -= 2 * moved as u8,
                _ => self.move_pong_time_to_exact_table(node, Pulse::UNFIT),
            }
        }
        self.origin.pong = origin;
    }

    /// Replaces a node's pulse with one that stores no time, after saving its PONG time in `exact`.
    fn move_pong_time_to_exact_table(&mut self, node: NodeIx, pulse: Pulse) {
        self.exact[node.index()] = self.time(node);
        self.set_pulse(node, pulse);
    }

    /// Records the time of the pending PING to a node, in Unix ms; 0 clears it.
    #[inline]
    pub(crate) fn set_ping(&mut self, node: NodeIx, sent: i64) {
        if sent != 0 && seconds(sent) != self.origin.ping {
            self.set_ping_second(seconds(sent));
        }
        let pulse = self.pulses[node.index()];
        if pulse.has_time() {
            self.set_pulse(node, Pulse(pulse.0 & !PENDING | if sent == 0 { 0 } else { PENDING }));
        }
    }

    /// Changes the second that all pending PINGs share. Nodes with older pending PINGs move to the slow path.
    fn set_ping_second(&mut self, second: u32) {
        self.origin.ping = second;
        if self.marked > 0 {
            self.pulses.iter_mut().for_each(|pulse| pulse.0 |= u8::from(pulse.0 & PENDING != 0) * SPECIAL);
        }
    }

    /// Sets whether a node is watched: it has a failure flag or report, or no link. `ping_sent` restores its pending
    /// PING when the watch ends.
    pub(crate) fn mark_watched(&mut self, node: NodeIx, watched: bool, ping_sent: i64) {
        match (self.pulses[node.index()] == Pulse::WATCHED, watched) {
            (false, true) => self.move_pong_time_to_exact_table(node, Pulse::WATCHED),
            (true, false) => {
                self.set_pulse(node, Pulse::UNFIT);
                self.set_time(node, self.time(node));
                self.set_ping(node, ping_sent);
            }
            _ => {}
        }
    }

    /// Sends gossip about this node to the slow path.
    pub(crate) fn mark_slow_path(&mut self, node: NodeIx) {
        self.pulses[node.index()].0 |= SPECIAL;
    }

    /// Returns gossip about this node to the fast path, if its PING and PONG times fit into a pulse. Calls `ping_sent`
    /// only if a PING is pending.
    pub(crate) fn mark_fast_path(&mut self, node: NodeIx, ping_sent: impl FnOnce() -> i64) {
        let pulse = &mut self.pulses[node.index()];
        if pulse.has_time() && (pulse.0 & PENDING == 0 || seconds(ping_sent()) == self.origin.ping) {
            pulse.0 &= !SPECIAL;
        }
    }

    #[inline]
    fn set_pulse(&mut self, node: NodeIx, pulse: Pulse) {
        let before = std::mem::replace(&mut self.pulses[node.index()], pulse);
        self.marked = self.marked + u32::from(pulse.is_marked()) - u32::from(before.is_marked());
    }

    /// Adds a node that has never answered.
    pub(crate) fn add_node(&mut self, node: NodeIx) {
        if self.len() <= node.index() {
            assert!(node.index() < ShortEntry::NODES, "a run has fewer than 2^24 node ids");
            self.pulses.resize(node.index() + 1, Pulse::UNKNOWN);
            self.exact.resize(node.index() + 1, 0);
        }
        self.exact[node.index()] = 0;
        self.set_pulse(node, Pulse::UNFIT);
    }

    /// Marks a node as no longer in the table.
    pub(crate) fn remove_node(&mut self, node: NodeIx) {
        self.set_pulse(node, Pulse::UNKNOWN);
    }

    /// A quick check, without a scan, whether [`Pulses::find_due_nodes`] could find any node.
    #[inline]
    pub(crate) fn may_have_due_nodes(&self, me: NodeIx, before: i64) -> bool {
        self.oldest < before
            || (self.marked > 0 && self.marked > u32::from(self.pulses[me.index()].is_marked()))
    }

    /// Fills the empty list `found` with the marked nodes and the nodes whose last PONG is before `before` (Unix ms),
    /// starting after `me`.
    pub(crate) fn find_due_nodes(&mut self, me: NodeIx, before: i64, found: &mut Vec<NodeIx>) {
        // A pulse with at least this rank has a PONG time that is not before `before`, so it is not due.
        let later = (before - self.second_to_unix_ms(0) + 999).clamp(FIRST * 1000, (LAST + 1) * 1000) / 1000;
        let limit = u16::from(PENDING) + 2 * later as u16;
        let (chunks, rest) = self.pulses.as_chunks::<CHUNK>();
        let mut least = u8::MAX;
        let mut oldest = i64::MAX;
        for (index, chunk) in chunks.iter().enumerate() {
            // The fold has no branches, so the compiler checks the whole chunk with vector instructions.
            let rank = chunk.iter().fold(u8::MAX, |least, pulse| least.min(pulse.rank()));
            if u16::from(rank) >= limit {
                least = least.min(rank);
                continue;
            }
            for (node, pulse) in (index as u32 * CHUNK as u32..).map(NodeIx).zip(chunk) {
                if u16::from(pulse.rank()) >= limit {
                    least = least.min(pulse.rank());
                } else {
                    // Prefetch all exact times first; the loop below reads them.
                    self.prefetch_time(node);
                    found.push(node);
                }
            }
        }
        found.extend((self.len() - rest.len()..self.len()).map(|index| NodeIx(index as u32)));
        let mut kept = 0;
        for index in 0..found.len() {
            let node = found[index];
            let pulse = self.pulses[found[index].index()];
            if node != me && pulse != Pulse::UNKNOWN {
                let time = self.time(node);
                (oldest, found[kept]) = (oldest.min(time), node);
                kept += usize::from(time < before || pulse.is_marked());
            }
        }
        found.truncate(kept);
        self.oldest = oldest.min(self.second_to_unix_ms(Pulse(least).second()));
        if found.len() > 1 {
            let ahead = found.partition_point(|node| *node < me);
            found.rotate_left(ahead);
        }
    }

    pub(super) fn assert_bookkeeping(&self, me: NodeIx) {
        assert_eq!(
            self.marked as usize,
            self.pulses.iter().filter(|pulse| pulse.is_marked()).count(),
            "the number of marked pulses"
        );
        for (node, pulse) in (0..).map(NodeIx).zip(&self.pulses) {
            let may_be_skipped = node != me && self.knows(node) && !pulse.is_marked();
            assert!(
                !may_be_skipped || self.oldest <= self.time(node),
                "the oldest PONG is after that of {node:?}"
            );
        }
    }

    /// Compares a pulse with the node's record.
    pub(super) fn assert_pulse(&self, node: NodeIx, is_watched: bool, ping_sent: i64, has_usual_card: bool) {
        let pulse = self.pulses[node.index()];
        assert_eq!(pulse == Pulse::WATCHED, is_watched, "whether {node:?} is watched");
        if pulse.has_time() {
            assert_eq!(pulse.0 & PENDING != 0, ping_sent != 0, "whether a PING to {node:?} is pending");
        }
        let fits = has_usual_card && (ping_sent == 0 || seconds(ping_sent) == self.origin.ping);
        assert!(fits || pulse.0 & SPECIAL != 0, "{node:?} must not be on the fast path");
    }
}

/// Converts Unix ms to the whole seconds that gossip carries (GS-7).
#[inline]
pub(super) fn seconds(time: i64) -> u32 {
    (time / 1000) as u32
}

/// Chooses a time origin for a PONG at `time` (Unix ms), so that all storable seconds fit into gossip's 32 bits.
fn time_base_for(time: i64) -> u32 {
    ((time / 1000 - BEHIND) / ORIGIN_STEP * ORIGIN_STEP).clamp(0, i64::from(u32::MAX) - LAST) as u32
}

#[cfg(test)]
mod tests;
