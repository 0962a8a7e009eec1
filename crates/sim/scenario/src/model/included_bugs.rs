//! The known bugs that a search may run into: the key `include-bugs`.

use super::Scenario;
use crate::json::Json;
use crate::source::TreeNode;

pub(super) const KEY: &str = "include-bugs";

impl Scenario {
    /// The names of the known bugs that the nemesis `everything` does not steer around, sorted; `all` means every one.
    pub fn included_bugs(&self) -> &[String] {
        &self.cluster.included_bugs
    }

    /// Adds a name to [`Scenario::included_bugs`].
    pub fn include_bug(&mut self, name: &str) {
        if let Err(index) = self.included_bugs().binary_search_by(|other| other.as_str().cmp(name)) {
            self.cluster.included_bugs.insert(index, name.to_owned());
        }
    }

    pub(crate) fn read_included_bugs(&mut self, root: &TreeNode) {
        let names = root.get(KEY).map(TreeNode::elements).unwrap_or_default();
        names.iter().filter_map(TreeNode::text).for_each(|name| self.include_bug(name));
    }

    pub(super) fn write_included_bugs(&self) -> Option<(String, Json)> {
        let names = Vec::from_iter(self.included_bugs().iter().map(|name| Json::text(name.as_str())));
        (!names.is_empty()).then(|| (KEY.to_owned(), Json::List(names)))
    }
}
