//! Forms that earlier releases have stored or documented. Each is converted while it is read.

use std::collections::BTreeMap;

use rcsim_protocol::Gather;

use crate::model::{
    Action, ActionKind, Argument, Entry, Origin, Pacing, PartOf, ROLLOUT, Scenario, Session, StepKind,
    Target, When,
};
use crate::source::{Field, TreeData, TreeNode};

/// Before a name, as the first word of a `command`: the entry writes to the session of that name.
const SESSION: &str = "session:";
/// In that spelling, a session whose name begins so is not tracked.
const UNTRACKED: &str = "random-";
/// The endings of the ids that the steps of a rollout had for each node.
const OLD_ROLLOUT_STEPS: [&str; 6] = ["-failover", "-pre-stop", "-stop", "-restart", "-up", "-ready"];

/// Whether no entry may have the word of this action as its id. The actions after `check` came later, so stored files may
/// use their words.
pub(crate) fn is_reserved_word(kind: ActionKind) -> bool {
    kind <= ActionKind::Check
}

/// The session of a `command` that begins with `session:NAME`.
pub(crate) fn session_in_command(action: &Action) -> Option<Session> {
    let Action::Command { node, argv, .. } = action else { return None };
    let (Argument::Text(first), lines) = argv.split_first()? else { return None };
    let name = first.strip_prefix(SESSION)?.to_owned();
    Some(Session {
        node: node.clone(),
        is_tracked: !name.starts_with(UNTRACKED),
        name,
        lines: lines.iter().map(Argument::to_string).collect(),
        is_spelled_as_command: true,
    })
}

/// The counterpart of [`session_in_command`]. A saved scenario keeps that spelling, because `"of": "command"` counts it.
pub(crate) fn command_of_session(session: &Session) -> Action {
    let words = [format!("{SESSION}{}", session.name)].into_iter().chain(session.lines.iter().cloned());
    Action::Command { node: session.node.clone(), argv: words.map(Argument::Text).collect(), reply: None }
}

impl Session {
    /// A session that is not tracked, spelled as a command. Drawn plans have it, so that their seeds keep their reports.
    pub fn untracked_command(node: Target, name: &str, lines: Vec<String>) -> Action {
        let name = format!("{UNTRACKED}{name}");
        Action::Session(Session { node, name, lines, is_tracked: false, is_spelled_as_command: true })
    }
}

/// The origins in a plan that was saved before the key `origin` existed. In such a plan *every* entry is optional and has
/// an id like `nemesis-7-crash`; any other timeline gives `None`.
pub(crate) fn origins_in_old_plan(timeline: &[Entry]) -> Option<Vec<Origin>> {
    let mut origins = Vec::new();
    let mut last = (None, Origin::Nemesis);
    for entry in timeline {
        let (number, label) = entry.id.strip_prefix("nemesis-")?.split_once('-')?;
        let number = number.parse::<u32>().ok()?;
        if entry.must_fire {
            return None;
        }
        let origin = match label {
            "random-commands" => Origin::Nemesis,
            "audit" => Origin::Audit,
            // The steps that an entry was expanded to have its number.
            _ if last.0 == Some(number) => last.1,
            _ if label == ROLLOUT.tag() || ActionKind::from_word(label).is_some_and(is_reserved_word) => {
                Origin::Nemesis
            }
            _ => Origin::Drill(crate::is_name(label).then(|| label.to_owned())?),
        };
        origins.push(origin.clone());
        last = (Some(number), origin);
    }
    Some(origins)
}

/// Gives the steps their parents, if a release before 0.8 may have saved the file. It then has no key `part-of`. And unless
/// it has a checksum, and so may have been edited since, it has an id on every entry and none that stands for several.
pub(crate) fn add_parts_to_old_plan(scenario: &mut Scenario, root: &TreeNode) {
    let entries = root.get("timeline").map(TreeNode::elements).unwrap_or_default();
    let is_written_out =
        entries.len() == scenario.timeline.len() && entries.iter().all(|entry| entry.get("id").is_some());
    let may_be_saved = is_written_out || root.get(crate::checksum::NAME).is_some();
    if may_be_saved && entries.iter().all(|entry| entry.get("part-of").is_none()) {
        let parts = parts_in_old_plan(scenario);
        for (entry, part) in scenario.timeline.iter_mut().zip(parts) {
            entry.part_of = entry.part_of.take().or(part);
        }
    }
}

/// What each entry is part of, by the ids that releases before 0.8 gave to steps: `F-restart` for the fault `F`, and for
/// the rollout `R` ids such as `R-n1-stop` between the marks `R` and `R-done`.
pub(crate) fn parts_in_old_plan(scenario: &Scenario) -> Vec<Option<PartOf>> {
    let by_id: BTreeMap<&str, &Entry> = scenario.timeline.iter().map(|entry| (&*entry.id, entry)).gather();
    let mark = |id: &str| by_id.get(id).filter(|entry| entry.checks().is_some_and(<[_]>::is_empty));
    let is_rollout = |id: &&str| {
        mark(id).is_some()
            && mark(&format!("{id}-done")).is_some_and(|end| matches!(end.when, When::Following { .. }))
    };
    let ends_process = |id: &&str| {
        let kind = by_id.get(id).map(|entry| entry.kind());
        matches!(kind, Some(ActionKind::Crash | ActionKind::PowerOff | ActionKind::Stop))
    };
    let nodes = scenario.node_names();
    let part_of = |entry: &Entry| {
        let id = entry.id.as_str();
        if entry.kind() == ActionKind::Restart
            && let Some(fault) = id.strip_suffix("-restart").filter(ends_process)
        {
            return Some(PartOf::new(fault, StepKind::Restart));
        }
        let stems = OLD_ROLLOUT_STEPS.iter().filter_map(|step| id.strip_suffix(step));
        let of_nodes = stems.flat_map(|stem| {
            nodes.iter().filter_map(move |node| stem.strip_suffix(&**node)?.strip_suffix('-'))
        });
        let rollout = [id].into_iter().chain(id.strip_suffix("-done")).chain(of_nodes).find(is_rollout)?;
        Some(PartOf::new(rollout, StepKind::Rollout))
    };
    scenario.timeline.iter().map(part_of).collect()
}

/// Whether a release before 0.7 has saved this file as one run. It then has a decimal seed in quotes or drawn entries,
/// an id on every entry, and no checksum.
pub(crate) fn seems_saved(root: &TreeNode) -> bool {
    let entries = root.get("timeline").map(TreeNode::elements).unwrap_or_default();
    let is_decimal =
        |seed: &TreeNode| matches!(&seed.data, TreeData::Text(text) if text.parse::<u64>().is_ok());
    // The form of [`origins_in_old_plan`].
    let is_old_drawn = |entry: &TreeNode| {
        entry.get("id").and_then(TreeNode::text).is_some_and(|id| id.starts_with("nemesis-"))
            && entry.get("must-fire").and_then(TreeNode::flag) == Some(false)
    };
    let is_drawn = entries.iter().any(|entry| entry.get("origin").is_some() || is_old_drawn(entry));
    (root.get("seed").is_some_and(is_decimal) || is_drawn)
        && entries.iter().all(|entry| entry.get("id").is_some())
        && root.get(crate::checksum::NAME).is_none()
}

/// Gives the clients of a saved scenario the pacing that was the default before 0.7. Later releases always save that key.
pub(crate) fn keep_old_clients(root: &mut TreeNode) {
    let TreeData::Object(fields) = &mut root.data else { return };
    let Some(clients) = fields.iter_mut().find(|field| field.key == "clients") else { return };
    let TreeData::List(clients) = &mut clients.value.data else { return };
    for client in clients.iter_mut().filter(|client| client.get("pacing").is_none()) {
        *client = client.with("pacing", Pacing::Paced.word());
    }
}

/// Gives a saved scenario the version that was the default before 0.8. Later releases always save that key.
pub(crate) fn keep_old_version(root: &mut TreeNode) {
    let place = root.place;
    let TreeData::Object(fields) = &mut root.data else { return };
    if fields.iter().all(|field| field.key != "cluster") {
        let value = TreeNode { data: TreeData::Object(Vec::new()), place, pointer: "/cluster".to_owned() };
        fields.push(Field { key: "cluster".to_owned(), key_place: place, value });
    }
    for cluster in fields.iter_mut().filter(|it| it.key == "cluster" && it.value.get("version").is_none()) {
        cluster.value = cluster.value.with("version", rcsim_protocol::version::BASELINE.name());
    }
}
