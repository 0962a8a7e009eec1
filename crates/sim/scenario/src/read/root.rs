//! The whole scenario.

use rcsim_observe::RunHarm;
use rcsim_protocol::Gather;

use super::{Reading, Vocabulary, did_you_mean};
use crate::code;
use crate::diagnostic::Diagnostics;
use crate::keys::KeyValue;
use crate::model::{Cluster, Scenario};
use crate::source::TreeNode;
use crate::table::ValueKind;
use crate::timing;

/// Reads a checked tree. `None` means that something was refused, and said.
pub(crate) fn scenario(
    root: &TreeNode,
    vocabulary: &Vocabulary<'_>,
    diagnostics: &mut Diagnostics,
) -> Option<Scenario> {
    let mut reading = Reading::new(vocabulary, diagnostics);
    let elements = |key: &str| root.get(key).map(TreeNode::elements).unwrap_or_default();
    let cluster = root.get("cluster").map_or_else(|| Some(Cluster::default()), |node| reading.cluster(node));
    if let Some(cluster) = &cluster {
        (reading.members, reading.zones) = (cluster.members(), cluster.nodes_by_zone());
        reading.version = cluster.version;
        reading.nodes = Some(reading.members.iter().map(|member| member.name.clone()).collect());
        reading.node_names = reading.nodes.iter().flatten().cloned().gather();
        reading.has_replicas = cluster.replicas > 0 || !cluster.formed;
    }
    reading.name_clients(elements("clients"));
    reading.name_terminals(elements("hosts"), elements("timeline"));

    // A scenario without a name is refused, and has other errors all the same.
    let named = root.get("name").and_then(TreeNode::text).is_none().then(|| root.with("name", ""));
    let mut scenario = Scenario::read(named.as_ref().unwrap_or(root), &Scenario::KIND, &mut reading)?;

    complete(&mut scenario, root);
    if !vocabulary.has_hooks {
        reading.refuse_hooks(root);
    }
    elements("clients").iter().for_each(|client| reading.check_one_wait(client));
    if let Some(node) = root.get("exercise") {
        reading.check_exercise(node);
    }
    if let (Some(node), Some(data)) = (root.get("data"), &scenario.data) {
        reading.check_data(node, data, &scenario.cluster);
    }
    let until = reading.accepted(root, &["until"]).then_some(scenario.until);
    reading.check_writers(elements("clients"), &scenario.clients);
    reading.check_operation_sizes(elements("clients"), &scenario.clients, until);
    if let (Some(node), Some(nemesis), Some(until)) = (root.get("nemesis"), &mut scenario.nemesis, until) {
        reading.complete_nemesis(node, nemesis, until);
    }
    if root.get("nemesis").and_then(|nemesis| nemesis.get("faults")?.text()).is_some() {
        reading.complete_everything(root, &mut scenario);
    }
    if let Some(latency) = root.get("network").and_then(|network| network.get("between-zones")) {
        reading.check_delays(latency);
        reading.require_zones(latency);
    }
    reading.check_lesson(elements("lesson"), until);
    let entries = std::mem::take(&mut reading.entries);
    let bounds = std::mem::take(&mut reading.bounds);
    timing::check(&entries, &bounds, &scenario, until, reading.diagnostics);
    if let Some(cluster) = &cluster {
        reading.check_quorum(cluster, &entries);
        reading.check_standalone_servers(root, cluster);
    }
    (!reading.has_refused).then_some(scenario)
}

/// Fills in the defaults that depend on other keys, and drops repeated names.
fn complete(scenario: &mut Scenario, root: &TreeNode) {
    scenario.set_end(scenario.end());
    scenario.accept.append(&mut scenario.known_weaknesses);
    // A plan from before the key `origin` does not say whether its cluster was generated too.
    let entries = root.get("timeline").map(TreeNode::elements).unwrap_or_default();
    scenario.generated |= entries.iter().all(|entry| entry.get("origin").is_none())
        && scenario.timeline.iter().any(|entry| entry.origin.is_drawn());
    crate::migrations::add_parts_to_old_plan(scenario, root);
    super::nemesis::make_room_for_faults(scenario, root);
    if root.get("cluster").and_then(|cluster| cluster.get("version")).is_none() {
        scenario.cluster.assumed_version = Some(scenario.cluster.version);
    }
    scenario.complete_stated_defaults(root);
    scenario.complete_fork_time(root);
    for host in std::mem::take(&mut scenario.hosts) {
        scenario.add_host(&host);
    }
    for bug in std::mem::take(&mut scenario.included_bugs) {
        scenario.include_bug(&bug);
    }
}

impl Reading<'_> {
    /// Without its hooks, such a case would silently run the stock election.
    fn refuse_hooks(&mut self, root: &TreeNode) {
        let Some(node) = root.get("hooks-of-test") else { return };
        let test = node.text().unwrap_or_default().escape_debug();
        let message = format!("this case needs the election hooks or the controller of the Rust test {test}");
        let error = self.diagnostics.error(code::NEEDS_HOOKS, node.place, message).at(&node.pointer);
        error.help("repeat it with that test, or remove this key to run its faults without that code");
    }

    fn check_one_wait(&mut self, client: &TreeNode) {
        if let (Some(_), Some(node)) = (client.get("wait"), client.get("wait-aof")) {
            let message = "a client cannot have both \"wait\" and \"wait-aof\"".to_owned();
            let error = self.diagnostics.error(code::KEYS_EXCLUDE, node.place, message).at(&node.pointer);
            error.help("remove one of them, or add a second client");
        }
    }

    /// Whether the values of these keys were accepted, so that others can be compared with them.
    pub(super) fn accepted(&self, node: &TreeNode, keys: &[&str]) -> bool {
        let mut given = keys.iter().filter_map(|key| node.get(key));
        given.all(|value| self.diagnostics.says_nothing_at(value.place))
    }

    /// Two values stand in the wrong order.
    pub(crate) fn refuse_order(&mut self, node: &TreeNode, message: String) {
        let error = self.diagnostics.error(code::ENDS_FIRST, node.place, message).at(&node.pointer);
        error.help("put the smaller value first");
    }

    /// The finding must exist, or the weakness that findings are recognised as.
    pub(crate) fn check_finding(&mut self, node: &TreeNode, kind: &ValueKind) {
        let Some(name) = node.text() else { return };
        let findings = self.vocabulary.findings;
        let weaknesses = (self.vocabulary.weaknesses)();
        let (what, names, all): (_, &[&[&str]], _) = match kind {
            ValueKind::Weakness => (
                "harm, weakness or finding",
                &[weaknesses, findings, &RunHarm::NAMES],
                "a report names its harms, and `rcsim bugs` lists all weaknesses",
            ),
            _ => ("finding", &[findings, weaknesses], "`rcsim list invariants` lists all invariants"),
        };
        let known = names.iter().copied().flatten().copied();
        if !known.clone().any(|known| known == name) {
            let message = format!("there is no {what} \"{name}\"");
            let help = did_you_mean(name, known, all);
            self.diagnostics.error(code::UNKNOWN_FINDING, node.place, message).at(&node.pointer).help(help);
        }
    }
}
