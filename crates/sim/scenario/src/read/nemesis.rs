//! The nemesis.

use super::Reading;
use super::restart::members;
use crate::code;
use crate::limits::MOST_DRAWS;
use crate::model::{FaultUnit, MemberRole, Nemesis, Scenario, Span, Target};
use crate::source::TreeNode;

/// Keys of the scenario itself, or of one of its objects.
type Keys = [(Option<&'static str>, &'static [&'static str]); 2];

/// The keys that the nemesis `everything` always draws.
const DRAWN_KEYS: Keys = [
    (None, &["lesson", "log", "until"]),
    (
        Some("nemesis"),
        &["from", "to", "gap", "length", "for-timeout", "at-most-at-once", "keep-majority", "nodes", "unit"],
    ),
];

/// With one of these keys it searches the given cluster. Without any, it draws them all.
const CLUSTER_KEYS: Keys = [
    (None, &["clients", "network", "disk", "process", "data", "expect"]),
    (
        Some("cluster"),
        &[
            "masters",
            "replicas",
            "names",
            "extra",
            "zones",
            "formed",
            "config-file",
            "liveness-probe",
            "before-start",
            "nodes",
        ],
    ),
];

/// Those of the keys that a file has, with their values.
fn present(keys: Keys, root: &TreeNode) -> impl Iterator<Item = (&'static str, &TreeNode)> {
    keys.into_iter().flat_map(move |(object, keys)| {
        let node = object.map_or(Some(root), |object| root.get(object));
        keys.iter().filter_map(move |key| Some((*key, node?.get(key)?)))
    })
}

/// A nemesis whose times are all left to rcsim has room for so many of its longest faults.
const LONGEST_FAULTS: u64 = 3;

/// Makes the default `until` later if the default faults of the nemesis need that. They end after two thirds of it.
pub(super) fn make_room_for_faults(scenario: &mut Scenario, root: &TreeNode) {
    let Some(nemesis) = &scenario.nemesis else { return };
    let has_end = root.get("until").is_some() || root.get("nemesis").is_some_and(|it| it.get("to").is_some());
    if has_end || nemesis.length.is_some() || scenario.draws_everything() {
        return;
    }
    // Nobody waits for the faults that a node timeout of hours would need.
    let longest_ms = nemesis.times(scenario).longest_ms().min(3_600_000);
    let to_s = (nemesis.from.as_millis() + LONGEST_FAULTS * longest_ms).div_ceil(1_000);
    scenario.until = scenario.until.max(Span::from_secs(to_s.div_ceil(2) * 3));
}

impl Reading<'_> {
    /// Checks the nemesis of a run that ends at `until`. Without an end, it leaves the last third of the run to recover.
    pub(super) fn complete_nemesis(&mut self, node: &TreeNode, nemesis: &mut Nemesis, until: Span) {
        if node.get("to").is_none() {
            nemesis.to = Span::from_nanos(until.as_nanos() / 3 * 2);
        }
        if self.accepted(node, &["from", "to"]) {
            self.check_window(node, nemesis, until);
        }
        if self.accepted(node, &["from", "to", "gap"]) {
            self.check_draws(node, nemesis);
        }
        if let (Some(target), Some(place)) = (&nemesis.nodes, node.get("nodes")) {
            let is_program =
                |it: &Target| matches!(it, Target::Terminal(name) if self.application_hosts.contains(name));
            let (programs, others): (Vec<Target>, Vec<Target>) =
                members(target).iter().cloned().partition(is_program);
            let nodes = self.named_nodes(&Target::List(others), place, "the nemesis").unwrap_or_default();
            let mut nodes: Vec<Target> = nodes.into_iter().map(Target::Node).chain(programs).collect();
            nemesis.nodes = if nodes.len() > 1 { Some(Target::List(nodes)) } else { nodes.pop() };
        }
        if let Some(unit) = node.get("unit")
            && nemesis.unit == FaultUnit::Zone
        {
            self.require_zones(unit);
        }
        if let Some(faults) =
            node.get("faults").filter(|faults| nemesis.faults.is_empty() && faults.text().is_none())
        {
            let message = "every fault type has weight 0".to_owned();
            let error = self.diagnostics.error(code::MISSING_KEY, faults.place, message).at(&faults.pointer);
            error.help("add a weight, as in { \"crash\": 1 }");
        }
    }

    /// Notes whether the nemesis `everything` gets a cluster, and refuses what it would ignore or cannot search.
    pub(super) fn complete_everything(&mut self, root: &TreeNode, scenario: &mut Scenario) {
        const WEIGHTS: &str = "give \"faults\" weights, as in { \"crash\": 1, \"partition\": 1 }";
        let has_only_controllers = !scenario.timeline.is_empty()
            && scenario.timeline.iter().all(|it| it.controller_host().is_some());
        scenario.states_cluster = has_only_controllers || present(CLUSTER_KEYS, root).next().is_some();
        let timeline = if has_only_controllers { None } else { root.get("timeline") };
        for (key, value) in timeline.map(|it| ("timeline", it)).into_iter().chain(present(DRAWN_KEYS, root)) {
            let message =
                format!("\"{key}\" cannot be set, because the nemesis \"everything\" draws it for each seed");
            let error = self.diagnostics.error(code::KEYS_EXCLUDE, value.place, message).at(&value.pointer);
            error.help(format!("remove the key, or {WEIGHTS}"));
        }
        let cluster = &scenario.cluster;
        let has_slots = |role: &MemberRole| matches!(role, MemberRole::Master(slots) if !slots.is_empty());
        let members = cluster.members();
        let is_cluster = members.iter().any(|it| has_slots(&it.role))
            && members.iter().all(|it| cluster.standalone_role(&it.name).is_none());
        if let Some(node) = root.get("cluster")
            && scenario.states_cluster
            && !is_cluster
        {
            let message =
                "the nemesis \"everything\" needs a formed cluster without standalone servers".to_owned();
            let error = self.diagnostics.error(code::KEYS_EXCLUDE, node.place, message).at(&node.pointer);
            error.help(format!("describe the cluster with \"masters\" and \"replicas\", or {WEIGHTS}"));
        }
    }

    fn check_draws(&mut self, node: &TreeNode, Nemesis { from, to, gap, .. }: &Nemesis) {
        // Draws are at least a millisecond apart.
        let mean_gap_ns = gap.0.as_nanos().midpoint(gap.1.as_nanos()).max(1_000_000);
        let draws = to.as_nanos().saturating_sub(from.as_nanos()) / mean_gap_ns;
        if draws > MOST_DRAWS {
            let place = node.get("gap").unwrap_or(node);
            let message = format!("the nemesis would inject about {draws} faults; the limit is {MOST_DRAWS}");
            let error = self.diagnostics.error(code::TOO_LARGE, place.place, message).at(&place.pointer);
            error.help("set a longer \"gap\" or an earlier \"until\"; `rcsim explore` tries many short runs");
        }
    }

    fn check_window(&mut self, node: &TreeNode, Nemesis { from, to, .. }: &Nemesis, until: Span) {
        let place = node.get("to").or(node.get("from")).unwrap_or(node);
        if *to > until {
            let message = format!("the nemesis ends at {to}, but the run ends at {until}");
            let error = self.diagnostics.error(code::AFTER_END, place.place, message).at(&place.pointer);
            error.help("leave time to recover after \"to\", or set a later \"until\"");
        } else if from >= to {
            let message = format!("the nemesis ends at {to}, before it begins at {from}");
            let error = self.diagnostics.error(code::ENDS_FIRST, place.place, message).at(&place.pointer);
            error.help("set an earlier \"from\", a later \"to\", or a later \"until\"");
        }
    }
}
