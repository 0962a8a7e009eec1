//! Checks that a scenario asks nothing of a server without cluster mode that needs a cluster.

use super::Reading;
use crate::code;
use crate::model::{Cluster, Member, MemberRole};
use crate::source::TreeNode;

/// The keys of a scenario that work only on a cluster.
const NEED_CLUSTER: [&str; 3] = ["clients", "data", "nemesis"];

impl Reading<'_> {
    pub(super) fn check_standalone_servers(&mut self, root: &TreeNode, cluster: &Cluster) {
        let Some(node) = root.get("cluster") else { return };
        let is_in_cluster = |member: &Member| {
            member.role != MemberRole::Bare
                || cluster.node(&member.name).is_some_and(|it| !it.nodes_conf.is_empty())
        };
        let members = cluster.members();
        if let Some(member) = members.iter().find(|it| is_in_cluster(it) && cluster.is_standalone(&it.name)) {
            let place = place_of_setting(node, &member.name).unwrap_or(node);
            let message =
                format!("\"cluster-enabled\" cannot be \"no\" for {}, a member of the cluster", member.name);
            self.diagnostics.error(code::BAD_SETTING, place.place, message).at(&place.pointer).help(
                "a standalone server is an \"extra\" node, or a node of a cluster with \"formed\": false",
            );
            return;
        }
        if !cluster.is_absent() {
            return;
        }
        for field in NEED_CLUSTER.into_iter().filter_map(|key| root.field(key)) {
            let message = format!("\"{}\" needs a cluster, but no node has cluster mode", field.key);
            let error = self.diagnostics.error(code::IMPOSSIBLE_CLUSTER, field.key_place, message);
            error
                .at(&field.value.pointer)
                .help("test a standalone server with `rcsim test`, or with a timeline");
        }
    }
}

/// The value of `cluster-enabled` that applies to a node.
fn place_of_setting<'a>(cluster: &'a TreeNode, name: &str) -> Option<&'a TreeNode> {
    let overrides = cluster.get("nodes").map(TreeNode::elements).unwrap_or_default();
    let own = overrides.iter().find(|node| node.get("name").and_then(TreeNode::text) == Some(name));
    own.into_iter().chain([cluster]).find_map(|node| node.get("settings")?.get("cluster-enabled"))
}
