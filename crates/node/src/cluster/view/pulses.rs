//! The pulse of every node: when it answered last, and whether anything else about it needs a look.
//!
//! Owns one byte per node that has all that a gossip entry about a healthy node needs, written or read: a thousand
//! tables of a thousand pulses are the working set of a large cluster, and have to fit into a cache. Gossip tells whole
//! seconds, so a pulse has the second; the exact time of a PONG that came to me is kept beside.
//! Rules: ND-9, GS-7, GS-9. Never: knows why a node is watched or special; the view says so.

use prefetch_index::prefetch_index;
use rcsim_protocol::NodeIx;
use rcsim_protocol::bus::{GossipEntries, Origin, ShortEntry};

use crate::prefetch::prefetch_all;

/// From the highest bit down: whether a PING is pending, the second of the last PONG since the origin, and whether to
/// gossip about the node needs a second look. Without that, these are the [times of a short entry](ShortEntry::times).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Pulse(u8);

const PENDING: u8 = ShortEntry::PENDING;
const SPECIAL: u8 = 1;
/// The first and the last second that a pulse can have. Those before the first make the three pulses without a time.
const FIRST: i64 = 3;
const LAST: i64 = 63;
/// A new origin lies at least this many seconds before the youngest time: more than half a node timeout of 90 s.
const BEHIND: i64 = 49;
/// Origins are multiples of this, so that nodes have the same one.
const ORIGIN_STEP: i64 = 8;
/// The cron looks at this many pulses at once.
const CHUNK: usize = 16;

impl Pulse {
    /// Of a node that is not in the table.
    const UNKNOWN: Pulse = Pulse(SPECIAL);
    /// A failure flag or report is there, or the link is missing.
    const WATCHED: Pulse = Pulse(2 | SPECIAL);
    /// The time of the PONG does not fit.
    const UNFIT: Pulse = Pulse(4 | SPECIAL);

    fn second(self) -> i64 {
        i64::from((self.0 & !PENDING) >> 1)
    }

    fn has_time(self) -> bool {
        self > Pulse::UNFIT
    }

    /// Whether the cron may have to do with it, whatever the time is.
    fn is_marked(self) -> bool {
        self.0 & PENDING != 0 || self == Pulse::WATCHED || self == Pulse::UNFIT
    }

    /// The less, the more the cron has to do with it: pending PINGs come first, then pulses without a time, then the
    /// others by their age.
    fn rank(self) -> u8 {
        self.0 ^ PENDING
    }
}

/// All pulses of a view.
#[derive(Clone, Debug)]
pub(crate) struct Pulses {
    pulses: Vec<Pulse>,
    /// What the seconds are counted from, and when the PINGs were sent that are pending and not special.
    origin: Origin,
    /// By node, the time of the last PONG in ms, unless the pulse has a later second; 0 = it never answered.
    exact: Vec<i64>,
    /// How many pulses are marked.
    marked: u32,
    /// No time is older, in ms: as of the last scan, for times only grow.
    oldest: i64,
}

impl Pulses {
    pub(crate) fn new(now_ms: i64) -> Pulses {
        let origin = Origin { pong: origin_for(now_ms), ping: 0 };
        Pulses { pulses: Vec::new(), origin, exact: Vec::new(), marked: 0, oldest: i64::MIN }
    }

    /// Makes room for this number of nodes.
    pub(crate) fn reserve(&mut self, nodes: usize) {
        self.pulses.reserve_exact(nodes.saturating_sub(self.len()));
        self.exact.reserve_exact(nodes.saturating_sub(self.len()));
    }

    /// Nodes have indices below this.
    #[inline]
    pub(crate) fn len(&self) -> usize {
        self.pulses.len()
    }

    /// What the times of short entries refer to.
    #[inline]
    pub(crate) fn origin(&self) -> Origin {
        self.origin
    }

    /// Asks the processor for all pulses: a gossip section touches most of their cache lines.
    #[inline]
    pub(crate) fn prefetch(&self) {
        prefetch_all(&self.pulses);
    }

    /// Asks the processor for the exact time of a node.
    #[inline]
    pub(crate) fn prefetch_time(&self, node: NodeIx) {
        prefetch_index(&self.exact, node.index());
    }

    /// Whether the node is in the table.
    pub(crate) fn knows(&self, node: NodeIx) -> bool {
        self.pulses.get(node.index()).is_some_and(|pulse| *pulse != Pulse::UNKNOWN)
    }

    /// Whether a PING to a node in the table is pending, or its pulse cannot tell.
    #[inline]
    pub(crate) fn may_be_pending(&self, node: NodeIx) -> bool {
        self.pulses[node.index()].is_marked()
    }

    /// When a node in the table answered last, in ms; 0 = never.
    #[inline]
    pub(crate) fn time(&self, node: NodeIx) -> i64 {
        match (self.pulses[node.index()], self.exact[node.index()]) {
            (pulse, exact) if pulse.has_time() => exact.max(self.ms_of(pulse.second())),
            (_, exact) => exact,
        }
    }

    fn ms_of(&self, second: i64) -> i64 {
        (i64::from(self.origin.pong) + second) * 1000
    }

    /// What gossip says of each node; `None` if that needs a second look.
    #[inline(always)]
    pub(crate) fn short_entries(&self) -> impl Fn(NodeIx) -> Option<ShortEntry> {
        let pulses = &self.pulses[..];
        move |node| {
            let pulse = pulses.get(node.index()).filter(|pulse| pulse.0 & SPECIAL == 0)?;
            Some(ShortEntry::new(node, pulse.0))
        }
    }

    /// Takes over the times of the next entries that are younger than mine, unless a PING is pending (GS-9). Stops at the
    /// first one that needs a second look, as those do that are later than `latest` ms or tell news of `unheard`.
    #[inline(always)]
    pub(crate) fn adopt(&mut self, entries: &mut GossipEntries<'_>, latest: i64, unheard: Option<NodeIx>) {
        match i64::from(entries.origin().pong) - i64::from(self.origin.pong) {
            // As between all nodes whose clocks agree.
            0 => self.adopt_shifted(entries, |told| told, latest, unheard),
            shift => self.adopt_shifted(entries, |told| (told + 2 * shift).max(2 * FIRST), latest, unheard),
        }
    }

    /// `shifted` gives the pulse for the times of an entry without a PING.
    #[inline(always)]
    fn adopt_shifted(
        &mut self,
        entries: &mut GossipEntries<'_>,
        shifted: impl Fn(i64) -> i64,
        latest: i64,
        unheard: Option<NodeIx>,
    ) {
        let (origin, pulses) = (i64::from(self.origin.pong), &mut self.pulses[..]);
        entries.take_short(|entry| {
            let Some(pulse) = pulses.get_mut(entry.node().index()) else { return false };
            let told = shifted(i64::from(entry.times() & !PENDING));
            // A pulse with a pending PING is greater than all others, one without a time is less.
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

    /// Whether a PONG at this time, in Unix seconds, is no news of a node about which there is nothing else to know.
    #[inline]
    pub(crate) fn is_old_news(&self, node: NodeIx, second: u32) -> bool {
        let told = i64::from(second) - i64::from(self.origin.pong);
        let is_old = |pulse: &Pulse| pulse.has_time() && (pulse.0 & PENDING != 0 || told <= pulse.second());
        self.pulses.get(node.index()).is_some_and(is_old)
    }

    /// Notes when a node answered last, in ms, and that no PING is pending.
    #[inline]
    pub(crate) fn set_time(&mut self, node: NodeIx, time: i64) {
        if time >= self.ms_of(LAST + 1) {
            self.move_origin(origin_for(time));
        }
        self.oldest = self.oldest.min(time);
        self.exact[node.index()] = time;
        let (before, second) = (self.pulses[node.index()], time / 1000 - i64::from(self.origin.pong));
        match before {
            Pulse::WATCHED => {}
            _ if (FIRST..=LAST).contains(&second) => {
                self.put(node, Pulse((2 * second as u8) | before.0 & SPECIAL))
            }
            _ => self.put(node, Pulse::UNFIT),
        }
    }

    #[cold]
    fn move_origin(&mut self, origin: u32) {
        let moved = i64::from(origin) - i64::from(self.origin.pong);
        for node in (0..self.len() as u32).map(NodeIx) {
            match self.pulses[node.index()] {
                pulse if !pulse.has_time() => {}
                pulse if pulse.second() - moved >= FIRST => self.pulses[node.index()].0 -= 2 * moved as u8,
                _ => self.take_time(node, Pulse::UNFIT),
            }
        }
        self.origin.pong = origin;
    }

    /// Gives a node a pulse without a time.
    fn take_time(&mut self, node: NodeIx, pulse: Pulse) {
        self.exact[node.index()] = self.time(node);
        self.put(node, pulse);
    }

    /// Notes when the pending PING was sent, in ms; 0 = none.
    #[inline]
    pub(crate) fn set_ping(&mut self, node: NodeIx, sent: i64) {
        if sent != 0 && seconds(sent) != self.origin.ping {
            self.move_ping_second(seconds(sent));
        }
        let pulse = self.pulses[node.index()];
        if pulse.has_time() {
            self.put(node, Pulse(pulse.0 & !PENDING | if sent == 0 { 0 } else { PENDING }));
        }
    }

    /// PINGs are of another second from now on, so those that are still pending need a second look.
    fn move_ping_second(&mut self, second: u32) {
        self.origin.ping = second;
        if self.marked > 0 {
            self.pulses.iter_mut().for_each(|pulse| pulse.0 |= u8::from(pulse.0 & PENDING != 0) * SPECIAL);
        }
    }

    /// Says whether a failure flag or report is there, or the link is missing. `ping_sent` as in [`Pulses::set_ping`].
    pub(crate) fn mark_watched(&mut self, node: NodeIx, watched: bool, ping_sent: i64) {
        match (self.pulses[node.index()] == Pulse::WATCHED, watched) {
            (false, true) => self.take_time(node, Pulse::WATCHED),
            (true, false) => {
                self.put(node, Pulse::UNFIT);
                self.set_time(node, self.time(node));
                self.set_ping(node, ping_sent);
            }
            _ => {}
        }
    }

    /// To gossip about the node needs a second look.
    pub(crate) fn mark_special(&mut self, node: NodeIx) {
        self.pulses[node.index()].0 |= SPECIAL;
    }

    /// The node has its usual card: gossip about it needs no second look, unless its times do. `ping_sent` is only asked
    /// if a PING is pending.
    pub(crate) fn mark_usual(&mut self, node: NodeIx, ping_sent: impl FnOnce() -> i64) {
        let pulse = &mut self.pulses[node.index()];
        if pulse.has_time() && (pulse.0 & PENDING == 0 || seconds(ping_sent()) == self.origin.ping) {
            pulse.0 &= !SPECIAL;
        }
    }

    #[inline]
    fn put(&mut self, node: NodeIx, pulse: Pulse) {
        let before = std::mem::replace(&mut self.pulses[node.index()], pulse);
        self.marked = self.marked + u32::from(pulse.is_marked()) - u32::from(before.is_marked());
    }

    /// A node comes into the table; it has never answered.
    pub(crate) fn enter(&mut self, node: NodeIx) {
        if self.len() <= node.index() {
            assert!(node.index() < ShortEntry::NODES, "a run has fewer than 2^24 node ids");
            self.pulses.resize(node.index() + 1, Pulse::UNKNOWN);
            self.exact.resize(node.index() + 1, 0);
        }
        self.exact[node.index()] = 0;
        self.put(node, Pulse::UNFIT);
    }

    /// A node leaves the table.
    pub(crate) fn leave(&mut self, node: NodeIx) {
        self.put(node, Pulse::UNKNOWN);
    }

    /// Whether [`Pulses::due`] may find a node. Nothing is scanned for that.
    #[inline]
    pub(crate) fn may_be_due(&self, me: NodeIx, before: i64) -> bool {
        self.oldest < before
            || (self.marked > 0 && self.marked > u32::from(self.pulses[me.index()].is_marked()))
    }

    /// Fills an empty list with the marked nodes, and those whose time is older than `before` ms, beginning behind `me`.
    pub(crate) fn due(&mut self, me: NodeIx, before: i64, found: &mut Vec<NodeIx>) {
        // Pulses from this rank on have no second that begins before that time.
        let later = (before - self.ms_of(0) + 999).clamp(FIRST * 1000, (LAST + 1) * 1000) / 1000;
        let limit = u16::from(PENDING) + 2 * later as u16;
        let (chunks, rest) = self.pulses.as_chunks::<CHUNK>();
        let (mut least, mut oldest) = (u8::MAX, i64::MAX);
        for (index, chunk) in chunks.iter().enumerate() {
            // Without a branch for each pulse, this takes all of a chunk at once.
            let rank = chunk.iter().fold(u8::MAX, |least, pulse| least.min(pulse.rank()));
            if u16::from(rank) >= limit {
                least = least.min(rank);
                continue;
            }
            for (node, pulse) in (index as u32 * CHUNK as u32..).map(NodeIx).zip(chunk) {
                if u16::from(pulse.rank()) >= limit {
                    least = least.min(pulse.rank());
                } else {
                    // Their exact times are read when all have been asked for.
                    self.prefetch_time(node);
                    found.push(node);
                }
            }
        }
        found.extend((self.len() - rest.len()..self.len()).map(|index| NodeIx(index as u32)));
        let mut kept = 0;
        for index in 0..found.len() {
            let (node, pulse) = (found[index], self.pulses[found[index].index()]);
            if node != me && pulse != Pulse::UNKNOWN {
                let time = self.time(node);
                (oldest, found[kept]) = (oldest.min(time), node);
                kept += usize::from(time < before || pulse.is_marked());
            }
        }
        found.truncate(kept);
        self.oldest = oldest.min(self.ms_of(Pulse(least).second()));
        if found.len() > 1 {
            let ahead = found.partition_point(|node| *node < me);
            found.rotate_left(ahead);
        }
    }
}

/// A time in ms as the wire has it (GS-7).
#[inline]
pub(super) fn seconds(time: i64) -> u32 {
    (time / 1000) as u32
}

/// The origin for a time in ms. All times that fit are such that the wire can tell them.
fn origin_for(time: i64) -> u32 {
    ((time / 1000 - BEHIND) / ORIGIN_STEP * ORIGIN_STEP).clamp(0, i64::from(u32::MAX) - LAST) as u32
}

#[cfg(test)]
mod tests;
