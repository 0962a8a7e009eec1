//! Makes a [`ConfigFile`] by comparing the node table with the last save, so that no change has to be announced.

use std::sync::{Arc, OnceLock};

use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::{NodeFlags, NodeIx, Registry};

use super::NodesConfLine;
use crate::cluster::Cluster;
use crate::context::Context;
use crate::prefetch::prefetch_value;
use crate::text::config_file::{Changes, ConfigFile, Content, Line, LineText};

/// The most saves in a row that keep only their changes, which bounds the recursion when they are dropped.
const MOST_CHANGES: usize = 64;
/// The number of texts about one node that are kept for sharing.
const KEPT_TEXTS: usize = 8;
/// Records are prefetched this many nodes ahead.
const LOOKAHEAD: u32 = 8;

/// The newest texts about each node, by its index.
#[derive(Clone, Debug, Default)]
pub(crate) struct LineTexts(Vec<Vec<Arc<LineText>>>);

/// What a node has last saved about the others.
#[derive(Clone, Debug, Default)]
pub(crate) struct SavedLines {
    order: Arc<[NodeIx]>,
    /// The saved line of each node, by node index.
    lines: Vec<Option<Line>>,
    changes: Option<Arc<Changes>>,
    /// The number of saves, and of their changed lines, since the last one that has kept all lines.
    saves: usize,
    changed: usize,
    /// The bytes in `lines`, and the number of those that are not readable.
    size: usize,
    unreadable: usize,
}

impl LineText {
    fn new(cluster: &Cluster, subject: NodeIx, registry: &Registry) -> LineText {
        let view = &cluster.view;
        let peer = cluster.view.peer(subject);
        let mut head = String::new();
        let line = NodesConfLine { cluster, subject, registry, is_saved: true };
        line.write_head(&mut head).expect("a string takes any text");
        let mut tail = String::new();
        line.write_tail(&mut tail).expect("a string takes any text");
        // Without further blanks, the fields that change are where the parser accepts any word.
        let is_readable = head.split(' ').count() == 4
            && !head.contains(|it: char| it.is_control() || it == '"' || it == '\'')
            && SavedNode::parse(format!("{head} 0 0 0 -{tail}").as_bytes())
                .is_ok_and(|it| !it.flags.any(NodeFlags::MYSELF));
        LineText {
            address: view.address(subject),
            flags: view.flags(subject),
            master: peer.master,
            epoch: cluster.view.displayed_config_epoch(subject),
            slots: peer.slots.clone(),
            hostname: peer.details().hostname.clone(),
            names: peer.details().names.clone(),
            client_ip: peer.details().client_ip,
            shard: cluster.shards.of(subject),
            version: cluster.behaviour.version,
            head,
            tail,
            is_readable,
        }
    }

    #[inline(always)]
    fn describes(&self, cluster: &Cluster, node: NodeIx) -> bool {
        let view = &cluster.view;
        let peer = cluster.view.peer(node);
        let details = peer.details();
        (self.address, self.flags, self.master) == (view.address(node), view.flags(node), peer.master)
            && self.epoch == cluster.view.displayed_config_epoch(node)
            && self.slots == peer.slots
            && (&self.hostname, &self.names, &self.client_ip) == (&details.hostname, &details.names, &details.client_ip)
            && self.shard == cluster.shards.of(node)
            && self.version == cluster.behaviour.version
            // A line with the flag MYSELF lists my open slots. Gossip can copy that flag to another node.
            && !self.flags.any(NodeFlags::MYSELF)
    }
}

impl LineTexts {
    fn about(&mut self, node: NodeIx, cluster: &Cluster, registry: &Registry) -> Arc<LineText> {
        self.0.resize(self.0.len().max(node.index() + 1), Vec::new());
        let texts = &mut self.0[node.index()];
        texts.iter().find(|text| text.describes(cluster, node)).cloned().unwrap_or_else(|| {
            texts.truncate(KEPT_TEXTS - 1);
            texts.insert(0, Arc::new(LineText::new(cluster, node, registry)));
            Arc::clone(&texts[0])
        })
    }
}

impl SavedLines {
    /// Brings the lines up to date, and returns the nodes whose lines have changed.
    fn update(&mut self, cluster: &Cluster, cx: &mut Context<'_>) -> Vec<NodeIx> {
        let view = &cluster.view;
        let mut changed = Vec::new();
        self.lines.resize(view.index_limit(), None);
        for (node, saved) in (0..).map(NodeIx).zip(&mut self.lines) {
            view.get(NodeIx(node.0 + LOOKAHEAD)).into_iter().for_each(|it| prefetch_value(it.details()));
            let weigh = |line: &Line| (line.size(), usize::from(!line.text.is_readable));
            let state = match view.get(node) {
                Some(peer) if node != view.me() && !view.flags(node).any(NodeFlags::HANDSHAKE) => {
                    Some((peer.ping_sent(), view.pong_received(node), cluster.view.shows_as_connected(node)))
                }
                _ => None,
            };
            let (size, unreadable) = match (saved.as_mut(), state) {
                (None, None) => continue,
                (Some(line), Some(state)) if line.text.describes(cluster, node) => {
                    if (line.ping_sent, line.pong_received, line.is_connected) == state {
                        continue;
                    }
                    let old = weigh(line);
                    (line.ping_sent, line.pong_received, line.is_connected) = state;
                    old
                }
                _ => {
                    let line = state.map(|(ping_sent, pong_received, is_connected)| {
                        let text = cx.effects.drafts.lines.about(node, cluster, cx.registry);
                        Line { text, ping_sent, pong_received, is_connected }
                    });
                    std::mem::replace(saved, line).as_ref().map_or((0, 0), weigh)
                }
            };
            let new = saved.as_ref().map_or((0, 0), weigh);
            (self.size, self.unreadable) = (self.size + new.0 - size, self.unreadable + new.1 - unreadable);
            changed.push(node);
        }
        if *self.order != *view.order() {
            self.order = view.order().into();
        }
        changed
    }

    fn keep(&mut self, mut nodes: Vec<NodeIx>) -> Arc<Changes> {
        (self.saves, self.changed) = (self.saves + 1, self.changed + nodes.len());
        if self.saves > MOST_CHANGES || self.changed > 3 * self.lines.len() {
            (self.saves, self.changed, self.changes) = (0, 0, None);
            nodes = (0..self.lines.len() as u32).map(NodeIx).collect();
        }
        let lines = nodes.iter().map(|node| (*node, self.lines[node.index()].clone())).collect();
        let changes = Changes { earlier: self.changes.take(), lines };
        Arc::clone(self.changes.insert(Arc::new(changes)))
    }
}

impl Cluster {
    /// [`Cluster::nodes_conf`] as a file.
    pub(super) fn config_file(&mut self, cx: &mut Context<'_>) -> ConfigFile {
        let mut saved = std::mem::take(&mut self.saved_lines);
        let changed = saved.update(self, cx);
        let me = self.me();
        let epochs_line = self.epochs_line();
        let own_line = match self.view.flags(me).any(NodeFlags::HANDSHAKE) {
            true => String::new(),
            false => self.nodes_conf_line(me, cx.registry) + "\n",
        };
        let file = ConfigFile(Arc::new(Content {
            order: Arc::clone(&saved.order),
            others: saved.keep(changed),
            size: saved.size + own_line.len() + epochs_line.len(),
            are_others_readable: saved.unreadable == 0,
            me,
            own_line,
            epochs_line,
            text: OnceLock::new(),
        }));
        // A large table is compared less often.
        if cfg!(debug_assertions) && saved.saves.is_multiple_of(saved.lines.len().div_ceil(16)) {
            let text = self.nodes_conf(cx.registry);
            assert_eq!((file.size(), file.to_text()), (text.len(), text), "the saved lines");
        }
        self.saved_lines = saved;
        file
    }
}
