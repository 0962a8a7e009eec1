//! Builds the nodes.conf of all members of a formed cluster.
//!
//! The members' lines about a node differ only in the PONG time, so the rest of the line is formatted once and shared.
//! For a thousand nodes that makes a thousand lines instead of a million. A file is assembled only when it is read.

use litemap::LiteMap;
use std::fmt::Write;
use std::sync::Arc;

use rcsim_protocol::{NodeIx, Registry, Version};

use crate::cluster::Cluster;
use crate::text::config_file::width;

/// The field of a line that holds the time of the last PONG, counted from 0 (NC-3).
const PONG_FIELD: usize = 5;

/// A cache of nodes.conf lines, shared by all members of a formed cluster.
#[derive(Clone, Debug, Default)]
pub struct FormedLines {
    /// The lines by the version of the file's owner, which decides the fields (DV-63), and then by node index.
    lines: LiteMap<Version, Vec<Option<SharedLine>>>,
}

/// The text of a line before and after the PONG time.
type SharedLine = Arc<(String, String)>;

/// The nodes.conf of one member.
#[derive(Clone, Debug)]
pub struct FormedFile {
    /// The lines about the other nodes, each with its PONG time.
    others: Vec<(SharedLine, i64)>,
    /// The position and text of the member's own line.
    own: (usize, String),
    /// The `vars` line with the epochs.
    epochs: String,
}

impl FormedFile {
    /// The length of [`FormedFile::text`] in bytes.
    pub fn size(&self) -> usize {
        let others = self.others.iter().map(|(line, time)| line.0.len() + width(*time) + line.1.len() + 1);
        others.sum::<usize>() + self.own.1.len() + 1 + self.epochs.len()
    }

    /// The content of the file.
    pub fn text(&self) -> String {
        let mut text = String::new();
        for (index, (line, pong_received)) in self.others.iter().enumerate() {
            if index == self.own.0 {
                writeln!(text, "{}", self.own.1).expect("text takes everything");
            }
            writeln!(text, "{}{pong_received}{}", line.0, line.1).expect("text takes everything");
        }
        if self.own.0 == self.others.len() {
            writeln!(text, "{}", self.own.1).expect("text takes everything");
        }
        text + &self.epochs
    }
}

impl FormedLines {
    /// Builds the nodes.conf of a newly formed member. All calls on one `FormedLines` must be for members of the same
    /// cluster.
    pub(crate) fn nodes_conf(&mut self, cluster: &Cluster, registry: &Registry) -> FormedFile {
        let view = &cluster.view;
        let me = cluster.me();
        let others = view.order().iter().copied().filter(|subject| *subject != me);
        let place = view.order().iter().position(|subject| *subject == me);
        FormedFile {
            others: others
                .map(|subject| (self.line(subject, cluster, registry), view.pong_received(subject)))
                .collect(),
            own: (place.expect("I am in my table"), cluster.nodes_conf_line(me, registry)),
            epochs: cluster.epochs_line(),
        }
    }

    fn line(&mut self, subject: NodeIx, cluster: &Cluster, registry: &Registry) -> SharedLine {
        let lines = self.lines.entry(cluster.behaviour.version).or_default();
        if lines.len() <= subject.index() {
            lines.resize(subject.index() + 1, None);
        }
        let line = lines[subject.index()].get_or_insert_with(|| {
            let line = cluster.nodes_conf_line(subject, registry);
            let start = line.match_indices(' ').nth(PONG_FIELD - 1).map_or(line.len(), |(at, _)| at + 1);
            let end = line[start..].find(' ').map_or(line.len(), |length| start + length);
            Arc::new((line[..start].to_owned(), line[end..].to_owned()))
        });
        Arc::clone(line)
    }
}
