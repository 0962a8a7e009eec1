//! The nodes.conf of a simulated node, as a document on its disk.

use rcsim_devices::{Disk, Document};
use rcsim_node::nodes_conf::{ConfigFile, FormedFile};
use rcsim_protocol::Epoch;
use rcsim_protocol::nodes_conf::parse;

pub(crate) enum NodesConf {
    Formed(FormedFile),
    Saved(ConfigFile),
}

impl NodesConf {
    /// `lastVoteEpoch` in the durable file of this name; `None` without a readable one.
    pub(crate) fn durable_last_vote_epoch(disk: &Disk, name: &str) -> Option<Epoch> {
        match disk.durable_document(name) {
            Some(NodesConf::Saved(file)) => file.last_vote_epoch(),
            _ => parse(disk.durable(name)?).ok().map(|saved| saved.last_vote_epoch),
        }
    }
}

impl Document for NodesConf {
    fn size(&self) -> usize {
        match self {
            NodesConf::Formed(file) => file.size(),
            NodesConf::Saved(file) => file.size(),
        }
    }

    fn bytes(&self) -> Vec<u8> {
        match self {
            NodesConf::Formed(file) => file.text().into_bytes(),
            NodesConf::Saved(file) => file.to_text().into_bytes(),
        }
    }
}
