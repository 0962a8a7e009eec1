//! Chooses the nodes for each step of a repair, from what an operator could see.

use litemap::LiteMap;
use rcsim_observe::impact::RepairStep;
use rcsim_observe::{NodeView, Place, Process, WorldView};
use rcsim_protocol::{NodeIx, Offset, SLOT_COUNT, SharedSort};
use rcsim_scenario::{Action, Address, CommandLine, DiskContents, Target};

use crate::impact::open_slots;
use crate::judged_run::JudgedRun;

/// `--cluster fix` asks once for each kind of uncovered slot: without keys, with keys on one node, and on several.
const FIX_QUESTIONS: usize = 3;

/// A [`RepairStep`] without its nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StepKind {
    Takeover,
    Restart,
    /// Only those whose masters are down too, and would overwrite their data.
    RestartReplicas,
    Fix,
}

impl StepKind {
    /// `None` if there is nothing to do it to.
    pub(super) fn step_for(self, run: &JudgedRun) -> Option<RepairStep> {
        let view = &run.world().at(run.now_ns());
        let unless_empty = |places: Vec<Place>| (!places.is_empty()).then_some(places);
        match self {
            StepKind::Takeover => unless_empty(heirs(view)).map(RepairStep::Takeover),
            StepKind::Restart => unless_empty(stopped_members(view)).map(RepairStep::Restart),
            StepKind::RestartReplicas => unless_empty(stopped_heirs(view)).map(RepairStep::Restart),
            StepKind::Fix => {
                let (place, node) = members(view).next()?;
                let is_needed = node.assigned_slots() < SLOT_COUNT || !open_slots(view).is_empty();
                (is_needed && !run.runs_program())
                    .then(|| RepairStep::Fix(place, run.world().address_of(place).port()))
            }
        }
    }
}

pub(super) fn actions_of(step: &RepairStep, run: &JudgedRun) -> Vec<Action> {
    let name = |place: &Place| run.world().place_name(*place);
    match step {
        RepairStep::Takeover(replicas) => {
            let takeover = |replica: &Place| {
                let port = run.world().address_of(*replica).port().to_string();
                redis_cli(
                    *replica,
                    &["-h", name(replica), "-p", &port, "CLUSTER", "FAILOVER", "TAKEOVER"],
                    run,
                )
            };
            replicas.iter().map(takeover).collect()
        }
        RepairStep::Restart(nodes) => {
            let who = Target::List(nodes.iter().map(|node| Target::Node(name(node).to_owned())).collect());
            vec![Action::Restart { who, disk: DiskContents::Kept, address: Address::Same }]
        }
        RepairStep::Fix(node, port) => {
            vec![redis_cli(*node, &["--cluster", "fix", &format!("{}:{port}", name(node))], run)]
        }
    }
}

/// A call with the password of this node, which confirms every question.
fn redis_cli(node: Place, arguments: &[&str], run: &JudgedRun) -> Action {
    let view = run.world().at(run.now_ns());
    let password =
        view.node(node).map(|node| node.settings().requirepass.as_str()).filter(|it| !it.is_empty());
    let words = password.into_iter().flat_map(|password| ["-a", password]).chain(arguments.iter().copied());
    Action::Cli {
        line: CommandLine::from_words(&words.map(str::to_owned).collect::<Vec<_>>()),
        terminal: "repair".to_owned(),
        typed: vec!["yes".to_owned(); FIX_QUESTIONS],
        exit: None,
        prints: Vec::new(),
    }
}

/// The running nodes that know of a slot's owner.
fn members(view: &dyn WorldView) -> impl Iterator<Item = (Place, &dyn NodeView)> {
    let nodes = (0..view.place_count()).map(Place).filter_map(|place| Some((place, view.node(place)?)));
    nodes.filter(|(_, node)| node.assigned_slots() > 0)
}

/// For each master with slots that is gone, its replica with the highest offset.
fn heirs(view: &dyn WorldView) -> Vec<Place> {
    let mut best: LiteMap<NodeIx, (Offset, Place)> = LiteMap::new();
    for (place, node) in members(view) {
        let Some(master) = node.peer(node.me()).and_then(|me| me.master) else { continue };
        let is_gone = view.place_of(master).and_then(|it| view.node(it)).is_none_or(|it| it.me() != master);
        if is_gone
            && node.peer(master).is_some_and(|it| !it.slots.is_empty())
            && best.get(&master).is_none_or(|(offset, _)| *offset < node.offset())
        {
            best.insert(master, (node.offset(), place));
        }
    }
    let mut heirs: Vec<Place> = best.values().map(|(_, place)| *place).collect();
    heirs.shared_sort();
    heirs
}

/// The nodes without a process, except those that all running members have forgotten.
fn stopped_members(view: &dyn WorldView) -> Vec<Place> {
    let members: Vec<&dyn NodeView> = members(view).map(|(_, node)| node).collect();
    let is_known =
        |node: &NodeIx| members.is_empty() || members.iter().any(|member| member.peer(*node).is_some());
    let stopped_place =
        |node| view.place_of(node).filter(|it| matches!(view.process(*it), Process::Down | Process::Off));
    let mut places: Vec<Place> =
        (0..view.node_count()).map(NodeIx).filter(is_known).filter_map(stopped_place).collect();
    places.shared_sort();
    places.dedup();
    places
}

/// The stopped nodes whose nodes.conf makes them replicas, unless their masters run.
fn stopped_heirs(view: &dyn WorldView) -> Vec<Place> {
    let running: Vec<String> = members(view).map(|(_, node)| view.id(node.me()).to_string()).collect();
    let is_heir = |place: &Place| {
        let file = String::from_utf8_lossy(view.stored_nodes_conf(*place).unwrap_or_default());
        file.lines().any(|line| line.contains("myself,slave") && !running.iter().any(|id| line.contains(id)))
    };
    stopped_members(view).into_iter().filter(is_heir).collect()
}
