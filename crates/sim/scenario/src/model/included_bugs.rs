//! The known bugs that a search may run into: the key `include-bugs`.

use super::Scenario;

impl Scenario {
    /// Adds a name to [`Scenario::included_bugs`], which stay sorted.
    pub fn include_bug(&mut self, name: &str) {
        if let Err(index) = self.included_bugs.binary_search_by(|other| other.as_str().cmp(name)) {
            self.included_bugs.insert(index, name.to_owned());
        }
    }
}
