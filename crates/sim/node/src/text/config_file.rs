//! A saved nodes.conf, whose text is made only when it is read.
//!
//! Every vote and every failover makes nodes save a line for each member, and nearly every such file is replaced unread.
//! So a file has only the lines that differ from the last one. All nodes share a line's text, apart from its times and its
//! link state.

use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use rcsim_protocol::bus::AnnouncedNames;
use rcsim_protocol::nodes_conf::parse;
use rcsim_protocol::{AddressIx, Epoch, NodeFlags, NodeId, NodeIx, SlotSet, Version};

/// The content of a nodes.conf. It dereferences to its bytes.
#[derive(Clone)]
pub struct ConfigFile(pub(crate) Arc<Content>);

pub(crate) struct Content {
    pub(crate) order: Arc<[NodeIx]>,
    pub(crate) others: Arc<Changes>,
    pub(crate) me: NodeIx,
    pub(crate) own_line: String,
    pub(crate) epochs_line: String,
    pub(crate) size: usize,
    pub(crate) are_others_readable: bool,
    pub(crate) text: OnceLock<String>,
}

/// The lines that differ from those of an earlier save. `None` is a node without a line.
#[derive(Debug)]
pub(crate) struct Changes {
    pub(crate) earlier: Option<Arc<Changes>>,
    pub(crate) lines: Vec<(NodeIx, Option<Line>)>,
}

#[derive(Clone, Debug)]
pub(crate) struct Line {
    pub(crate) text: Arc<LineText>,
    pub(crate) ping_sent: i64,
    pub(crate) pong_received: i64,
    pub(crate) is_connected: bool,
}

/// The lasting parts of a line, and all that they were made from.
#[derive(Debug)]
pub(crate) struct LineText {
    pub(crate) address: AddressIx,
    pub(crate) flags: NodeFlags,
    pub(crate) master: Option<NodeIx>,
    pub(crate) epoch: Epoch,
    pub(crate) slots: SlotSet,
    pub(crate) hostname: Option<Arc<str>>,
    pub(crate) names: Option<Arc<AnnouncedNames>>,
    pub(crate) client_ip: Option<NodeId>,
    pub(crate) shard: Option<NodeId>,
    pub(crate) version: Version,
    /// The text before the times, and that after the link state.
    pub(crate) head: String,
    pub(crate) tail: String,
    /// Whether the text parses as one line about another node. An announced name can break it.
    pub(crate) is_readable: bool,
}

impl ConfigFile {
    /// Returns the file's length in bytes, without making its text.
    pub fn size(&self) -> usize {
        self.0.size
    }

    /// The `lastVoteEpoch` that the parser finds in it; `None` if the file is corrupt.
    pub fn last_vote_epoch(&self) -> Option<Epoch> {
        let parsed = match self.0.are_others_readable {
            true => parse([self.0.own_line.as_str(), &self.0.epochs_line].concat().as_bytes()),
            false => parse(self),
        };
        parsed.ok().map(|saved| saved.last_vote_epoch)
    }

    /// Makes the text, without keeping it.
    pub fn to_text(&self) -> String {
        let Content { order, others, me, own_line, epochs_line, size, .. } = &*self.0;
        let mut newest = vec![None; order.iter().max().map_or(0, |last| last.index() + 1)];
        let saves = std::iter::successors(Some(others), |changes| changes.earlier.as_ref());
        for (node, line) in saves.flat_map(|changes| &changes.lines) {
            if let Some(found) = newest.get_mut(node.index()) {
                found.get_or_insert(line);
            }
        }
        let mut text = String::with_capacity(*size);
        for node in order.iter() {
            match newest[node.index()] {
                Some(Some(line)) => text += &line.to_text(),
                _ if node == me => text += own_line,
                _ => {}
            }
        }
        text + epochs_line
    }
}

impl Deref for ConfigFile {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        self.0.text.get_or_init(|| self.to_text()).as_bytes()
    }
}

impl PartialEq for ConfigFile {
    fn eq(&self, other: &ConfigFile) -> bool {
        **self == **other
    }
}

impl Eq for ConfigFile {}

impl fmt::Debug for ConfigFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_text().fmt(f)
    }
}

impl Line {
    fn to_text(&self) -> String {
        let LineText { head, epoch, tail, .. } = &*self.text;
        let state = link_state(self.is_connected);
        format!("{head} {} {} {epoch} {state}{tail}\n", self.ping_sent, self.pong_received)
    }

    #[inline]
    pub(crate) fn size(&self) -> usize {
        let numbers = width(self.ping_sent) + width(self.pong_received) + width(self.text.epoch.0);
        self.text.head.len()
            + numbers
            + link_state(self.is_connected).len()
            + self.text.tail.len()
            + "    \n".len()
    }
}

/// The number of characters in a printed number.
#[inline]
pub(crate) fn width(number: impl Into<i128>) -> usize {
    let number = number.into();
    usize::from(number < 0) + (number.unsigned_abs() as u64).checked_ilog10().unwrap_or(0) as usize + 1
}

pub(crate) fn link_state(is_connected: bool) -> &'static str {
    if is_connected { "connected" } else { "disconnected" }
}
