//! The hosts of applications that the timeline does not start itself: the key `hosts`.

use super::{ActionKind, Scenario};
use crate::json::Json;
use crate::source::TreeNode;

pub(super) const KEY: &str = "hosts";

impl Scenario {
    /// The hosts on which a Rust test or the command line starts an application. Faults name them as terminals.
    pub fn hosts(&self) -> Vec<String> {
        self.cluster.hosts.clone()
    }

    /// Adds a name to [`Scenario::hosts`], unless it is there.
    pub fn add_host(&mut self, name: &str) {
        if !self.cluster.hosts.iter().any(|host| host == name) {
            self.cluster.hosts.push(name.to_owned());
        }
    }

    /// Whether its timeline has an `exec`.
    pub fn runs_programs(&self) -> bool {
        self.timeline.iter().any(|entry| entry.action.kind() == ActionKind::Exec)
    }

    pub(crate) fn read_hosts(&mut self, root: &TreeNode) {
        let names = root.get(KEY).map(TreeNode::elements).unwrap_or_default();
        names.iter().filter_map(TreeNode::text).for_each(|name| self.add_host(name));
    }

    pub(super) fn write_hosts(&self) -> Option<(String, Json)> {
        let names = Vec::from_iter(self.cluster.hosts.iter().map(|name| Json::text(name.as_str())));
        (!names.is_empty()).then(|| (KEY.to_owned(), Json::List(names)))
    }
}
