//! The gossip section of a heartbeat: what its sender says of other nodes (rule WR-4).
//!
//! A heartbeat of a large cluster has hundreds of entries, and nearly all say only when a healthy node answered last.
//! Such an entry takes one word; any other takes four. The form never shows: sections with equal entries are equal.

use std::fmt;

use crate::registry::{CardIx, NodeIx};

/// The first word of a long entry. Card, time of the PING and time of the PONG follow.
const LONG: u32 = u32::MAX;

/// The sender's view of one other node (rule WR-4).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GossipEntry {
    /// The node it is about, its address, and the sender's flags for it.
    pub card: CardIx,
    /// When the sender pinged it, in Unix seconds; 0 = no ping pending. Never read by receivers.
    pub ping_sent: u32,
    /// When the node last answered the sender, in Unix seconds.
    pub pong_received: u32,
}

/// What the times of short entries refer to, in Unix seconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    /// The PONG times of short entries are counted from here.
    pub pong: u32,
    /// The pending PINGs of short entries were all sent in this second.
    pub ping: u32,
}

/// An entry in one word: about a node with its usual card, whose times are those of the [`Origin`] or close to them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShortEntry(u32);

impl ShortEntry {
    /// Nodes have an index below this.
    pub const NODES: usize = (1 << 24) - 1;
    /// The bit of the times that says that a PING is pending.
    pub const PENDING: u8 = 128;

    /// The entry about a node with these [times](ShortEntry::times).
    #[inline]
    pub const fn new(node: NodeIx, times: u8) -> ShortEntry {
        ShortEntry(node.0 << 8 | times as u32)
    }

    /// The node it is about.
    #[inline]
    pub const fn node(self) -> NodeIx {
        NodeIx(self.0 >> 8)
    }

    /// Twice the seconds from the origin to the last PONG, and [`ShortEntry::PENDING`].
    #[inline]
    pub const fn times(self) -> u8 {
        self.0 as u8
    }

    #[inline]
    fn entry(self, origin: Origin) -> GossipEntry {
        GossipEntry {
            card: CardIx::usual(self.node()),
            ping_sent: if self.times() & Self::PENDING == 0 { 0 } else { origin.ping },
            pong_received: origin.pong + u32::from(self.times() & !Self::PENDING) / 2,
        }
    }
}

/// The entries of a heartbeat, in their order.
#[derive(Clone, Default)]
pub struct Gossip {
    /// The encoded entries. The words after `used` hold what an earlier section left there.
    words: Vec<u32>,
    origin: Origin,
    used: u32,
    len: u32,
}

impl Gossip {
    /// How many entries it has.
    #[inline]
    pub const fn len(&self) -> usize {
        self.len as usize
    }

    /// Whether the section has no entry.
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The entries, in their order.
    #[inline]
    pub fn iter(&self) -> GossipEntries<'_> {
        GossipEntries { words: self.words(), origin: self.origin }
    }

    /// The memory of the entries, to prefetch it.
    #[inline]
    pub fn words(&self) -> &[u32] {
        &self.words[..self.used as usize]
    }

    /// Removes all entries, and keeps their memory.
    #[inline]
    pub fn restart(&mut self, origin: Origin) {
        (self.origin, self.used, self.len) = (origin, 0, 0);
    }

    /// Appends an entry.
    #[inline]
    pub fn push(&mut self, entry: GossipEntry) {
        self.room(4).copy_from_slice(&[LONG, entry.card.number(), entry.ping_sent, entry.pong_received]);
        self.used += 4;
        self.len += 1;
    }

    /// Appends those of at most `most` short entries that come with `true`. Which ones these are costs no branch.
    #[inline(always)]
    pub fn push_short(&mut self, most: usize, entries: impl Iterator<Item = (ShortEntry, bool)>) {
        let room = self.room(most);
        let mut kept = 0;
        for (entry, is_kept) in entries {
            room[kept] = entry.0;
            kept += usize::from(is_kept);
        }
        self.used += kept as u32;
        self.len += kept as u32;
    }

    #[inline(always)]
    fn room(&mut self, words: usize) -> &mut [u32] {
        let begin = self.used as usize;
        let end = self.used as usize + words;
        if self.words.len() < end {
            self.grow(end);
        }
        &mut self.words[begin..end]
    }

    #[cold]
    fn grow(&mut self, words: usize) {
        self.words.resize(words, 0);
    }
}

impl FromIterator<GossipEntry> for Gossip {
    fn from_iter<I: IntoIterator<Item = GossipEntry>>(entries: I) -> Gossip {
        let mut gossip = Gossip::default();
        entries.into_iter().for_each(|entry| gossip.push(entry));
        gossip
    }
}

impl PartialEq for Gossip {
    fn eq(&self, other: &Gossip) -> bool {
        self.iter().eq(other.iter())
    }
}

impl Eq for Gossip {}

impl fmt::Debug for Gossip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

/// The entries of a section that were not read yet.
#[derive(Clone, Debug)]
pub struct GossipEntries<'a> {
    words: &'a [u32],
    origin: Origin,
}

impl GossipEntries<'_> {
    /// What the times of short entries refer to.
    #[inline]
    pub const fn origin(&self) -> Origin {
        self.origin
    }

    /// Passes over the next entries as long as they are short, and `take` returns `true`.
    #[inline(always)]
    pub fn take_short(&mut self, mut take: impl FnMut(ShortEntry) -> bool) {
        while let [word, rest @ ..] = self.words
            && *word != LONG
            && take(ShortEntry(*word))
        {
            self.words = rest;
        }
    }
}

impl Iterator for GossipEntries<'_> {
    type Item = GossipEntry;

    #[inline]
    fn next(&mut self) -> Option<GossipEntry> {
        let entry;
        (entry, self.words) = match self.words {
            [] => return None,
            &[LONG, card, ping_sent, pong_received, ref rest @ ..] => {
                (GossipEntry { card: CardIx::numbered(card), ping_sent, pong_received }, rest)
            }
            [word, rest @ ..] => (ShortEntry(*word).entry(self.origin), rest),
        };
        Some(entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORIGIN: u32 = 1_795_000_000;
    const LAST_NODE: u32 = ShortEntry::NODES as u32 - 1;

    fn entry(node: u32, ping_sent: u32, pong_received: u32) -> GossipEntry {
        GossipEntry { card: CardIx::usual(NodeIx(node)), ping_sent, pong_received }
    }

    /// Two short entries with the least and the greatest numbers, a long one, and a short one.
    fn mixed() -> Gossip {
        let short = |node, times| ShortEntry::new(NodeIx(node), times);
        let mut gossip = Gossip::from_iter([entry(9, 9, 9)]);
        gossip.restart(Origin { pong: ORIGIN, ping: ORIGIN + 70 });
        let first = [(short(0, 0), true), (short(5, 6), false), (short(LAST_NODE, 254), true)];
        gossip.push_short(3, first.into_iter());
        gossip.push(entry(20_000, u32::MAX, u32::MAX));
        gossip.push_short(1, [(short(7, 120), true)].into_iter());
        gossip
    }

    #[test]
    fn wr_4_a_section_is_its_entries_in_whichever_form() {
        let entries = [
            entry(0, 0, ORIGIN),
            entry(LAST_NODE, ORIGIN + 70, ORIGIN + 63),
            entry(20_000, u32::MAX, u32::MAX),
            entry(7, 0, ORIGIN + 60),
        ];
        assert_eq!(mixed().iter().collect::<Vec<_>>(), entries);
        assert_eq!((mixed().len(), mixed()), (4, Gossip::from_iter(entries)));
    }

    #[test]
    fn short_entries_are_taken_up_to_a_long_or_a_refused_one() {
        let gossip = mixed();
        let mut entries = gossip.iter();
        entries.take_short(|_| true);
        assert_eq!(entries.next(), Some(entry(20_000, u32::MAX, u32::MAX)));
        entries.take_short(|short| (short.node(), short.times()) != (NodeIx(7), 120));
        assert_eq!(entries.count(), 1);
    }
}
