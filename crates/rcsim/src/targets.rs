//! Reads the argument with which a method names nodes: a name, or any target of a scenario.

use rcsim_observe::Place;
use rcsim_scenario::{Target, parse_target};

use crate::internal::Internals;
use crate::{Error, Simulation};

impl Simulation {
    /// The names of the nodes that a target selects now, such as `master-of:{b}` or `replicas-of:n1`.
    ///
    /// # Errors
    /// [`Error::UnknownNode`]: it selects none.
    pub fn select(&self, target: &str) -> Result<Vec<String>, Error> {
        Ok(self.nodes_of(&self.node_target(target)?))
    }

    /// The index of a node, for [`Simulation::look`].
    ///
    /// # Errors
    /// [`Error::UnknownNode`]: the target selects no node, or several.
    pub fn place(&self, node: &str) -> Result<Place, Error> {
        if let Some(index) = self.names.iter().position(|name| name == node) {
            return Ok(Place(index as u32));
        }
        match self.run.world().nodes_of_target(&self.node_target(node)?)[..] {
            [place] => Ok(place),
            _ => Err(self.unknown(node)),
        }
    }

    /// Nodes, or the host of an application, an external client or a program.
    pub(crate) fn target(&self, text: &str) -> Result<Target, Error> {
        let is_node = self.names.iter().any(|name| name == text);
        if !is_node && self.run.world().applications().is_terminal(text) {
            return Ok(Target::Terminal(text.to_owned()));
        }
        self.node_target(text)
    }

    /// A target that selects at least one node now. A fault that hit nothing would let the test pass for no reason.
    pub(crate) fn node_target(&self, text: &str) -> Result<Target, Error> {
        if self.names.iter().any(|name| name == text) {
            return Ok(Target::Node(text.to_owned()));
        }
        match parse_target(text) {
            Some(target) if !self.nodes_of(&target).is_empty() => Ok(target),
            _ => Err(self.unknown(text)),
        }
    }

    fn unknown(&self, text: &str) -> Error {
        Error::UnknownNode { name: text.to_owned(), known: self.names.clone() }
    }
}
