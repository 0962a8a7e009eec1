//! The hosts of applications that the timeline does not start itself: the key `hosts`.

use super::{ActionKind, Scenario};

impl Scenario {
    /// Adds a name to [`Scenario::hosts`], unless it is there.
    pub fn add_host(&mut self, name: &str) {
        if !self.hosts.iter().any(|host| host == name) {
            self.hosts.push(name.to_owned());
        }
    }

    /// Whether its timeline runs a program of the machine.
    pub fn runs_programs(&self) -> bool {
        self.timeline
            .iter()
            .any(|entry| entry.action.kind() == ActionKind::Exec && self.controller_of(entry).is_none())
    }
}
