//! The experiment `valkey.cluster-election-durability`: a primary dies at the moment it votes, starts again, and is asked for
//! another vote.

use rcsim_scenario::{Action, Address, Awaited, DiskContents, EventFilter, Predecessor, Span, Target, When};

use super::FuzzerImport;
use super::deployment::{Deployment, nodes};
use super::experiment::{ExperimentPlan, FAILOVER_TIMEOUT, validation};
use super::mapping::Mapping;
use super::plan::{Plan, since};
use super::waves::failover;

/// The setting that says what a node does when it cannot save nodes.conf.
const SAVE_BEHAVIOR: &str = "cluster-config-save-behavior";
/// How long after the beginning of the second election those primaries return that were killed or paused for an election.
const ABSENCE: Span = Span::from_secs(10);

/// How an election is brought about.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ElectionCause {
    Forced,
    Killed,
    Paused,
}

const ELECTIONS: [(&str, ElectionCause); 3] = [
    ("force_failover", ElectionCause::Forced),
    ("kill_primary", ElectionCause::Killed),
    ("pause_primary", ElectionCause::Paused),
];

/// Sets what the inputs say of nodes.conf.
pub(super) fn configure(inputs: Mapping<'_>, deployment: &mut Deployment, import: &mut FuzzerImport) {
    let words = [("sync", "sync"), ("best-effort", "best-effort")];
    if let Some(behavior) = inputs.get("save_behavior").and_then(|node| import.word(node, &words)) {
        let settings = &mut deployment.cluster.settings;
        settings.retain(|(name, _)| name != SAVE_BEHAVIOR);
        settings.push((SAVE_BEHAVIOR.to_owned(), behavior.to_owned()));
    }
}

/// Two elections in one shard, and a voter that dies in the first.
pub(super) fn timeline(
    inputs: Mapping<'_>,
    deployment: &Deployment,
    import: &mut FuzzerImport,
) -> Option<ExperimentPlan> {
    let validation = validation(inputs, import)?;
    let shard = match inputs.get("shard") {
        Some(_) => deployment.shard(inputs, "shard", import)?,
        None => 0,
    };
    let mut election = |key| inputs.get(key).and_then(|node| import.word(node, &ELECTIONS));
    let first = election("election").unwrap_or(ElectionCause::Forced);
    let second = match inputs.get("second_election").and_then(|node| node.text()) {
        None | Some("same") => first,
        Some(_) => election("second_election").unwrap_or(first),
    };
    let nth = inputs.number("vote_occurrence", 1, 16, import).unwrap_or(1) as u32;
    let restart_delay = inputs.seconds("restart_delay_s", import).unwrap_or(Span::ZERO);
    let delay = inputs.seconds("second_election_delay_s", import).unwrap_or(Span::from_millis(500));

    let mut plan = Plan::new();
    begin("first-election", plan.next(Span::ZERO), first, shard, deployment, &mut plan);
    let event = EventFilter { name: "vote-granted".to_owned(), node: None, about: None, reason: None };
    let vote = When::Following {
        since: vec![Predecessor::start_of("first-election")],
        awaits: Awaited::Event { event, nth },
        within: Some(FAILOVER_TIMEOUT),
        after: Span::ZERO,
    };
    plan.add("voter-dies", vote, Action::Crash(Target::It), false);
    // Nodes that run are left alone.
    let others = deployment.shards.iter().enumerate().filter(|(index, _)| *index != shard);
    let others: Vec<String> = others.flat_map(|(_, members)| members.clone()).collect();
    plan.add("voter-returns", since(&["voter-dies".to_owned()], restart_delay), start(nodes(&others)), false);
    let again = since(&["voter-returns".to_owned()], delay);
    begin("second-election", again, second, shard, deployment, &mut plan);
    let mut last = vec!["second-election".to_owned()];
    let returns = [
        (ElectionCause::Killed, "dead-primaries-return", start(deployment.members_of(shard))),
        (ElectionCause::Paused, "paused-primaries-return", Action::Resume(deployment.members_of(shard))),
    ];
    for (_, id, action) in returns.into_iter().filter(|(how, ..)| [first, second].contains(how)) {
        // The second election is left out if the first has no winner yet, or if no replica could win it.
        plan.add(id, since(&["second-election".to_owned()], ABSENCE), action, true);
        last.push(id.to_owned());
    }
    let usual = restart_delay.saturating_add(delay).saturating_add(ABSENCE);
    plan.over(last, usual, FAILOVER_TIMEOUT);
    plan.validate("validation", validation, Vec::new());
    Some(ExperimentPlan { plan, expect: Vec::new() })
}

fn begin(id: &str, when: When, how: ElectionCause, shard: usize, deployment: &Deployment, plan: &mut Plan) {
    let primary = deployment.primary_of(shard);
    let action = match how {
        ElectionCause::Forced => failover(deployment.replica_of(shard), true),
        ElectionCause::Killed => Action::Crash(Target::Expendable(Box::new(primary))),
        ElectionCause::Paused => Action::Pause { who: primary, length: None },
    };
    // The second time there may be no primary or replica for it.
    plan.add(id, when, action, id != "first-election");
}

fn start(who: Target) -> Action {
    Action::Restart { who, disk: DiskContents::Kept, address: Address::Same }
}
