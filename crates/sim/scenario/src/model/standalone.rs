//! The servers without cluster mode: nodes with the setting `cluster-enabled no`.

use super::Cluster;

/// The part that a server without cluster mode plays in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StandaloneRole {
    /// There is no cluster, and this is the first server. Its requests are recorded, and its writes are followed.
    Alone,
    /// It runs beside a cluster or the first server, and only serves.
    Beside,
}

impl Cluster {
    /// The role of a node without cluster mode; `None` for a node with it.
    pub fn standalone_role(&self, name: &str) -> Option<StandaloneRole> {
        if !self.is_standalone(name) {
            None
        } else if name == self.name_of(0) && self.is_absent() {
            Some(StandaloneRole::Alone)
        } else {
            Some(StandaloneRole::Beside)
        }
    }

    /// Whether no node has cluster mode.
    pub fn is_absent(&self) -> bool {
        self.is_standalone(&self.name_of(0)) && self.members().iter().all(|it| self.is_standalone(&it.name))
    }

    pub(crate) fn is_standalone(&self, name: &str) -> bool {
        let own = self.node(name).into_iter().flat_map(|node| &node.settings);
        let last = self.settings.iter().chain(own).rfind(|(setting, _)| setting == "cluster-enabled");
        last.is_some_and(|(_, value)| value == "no")
    }
}
