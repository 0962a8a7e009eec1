//! Removes whole parts of a scenario.

use rcsim_protocol::{Rule, RuleSet};
use rcsim_scenario::{
    Action, AuditDemand, Awaited, ClientSpec, Cluster, ConfigFile, DiskSpec, Entry, NetworkSpec,
    NodeOverride, ProcessSpec, Profile, Rate, Scenario, Span, When, Wire,
};

use super::shrink_state::ShrinkState;

/// Small seeds to try instead of a long number.
const SMALL_SEEDS: u64 = 5;

/// Removes timeline entries. Others that follow a removed one then follow the rest of those that they name.
pub(super) fn entries(bench: &mut ShrinkState<'_>) {
    sessions(bench);
    for index in (0..bench.scenario().timeline.len()).rev() {
        let id = &bench.scenario().timeline[index].id;
        let is_followed = bench.scenario().timeline.iter().any(|entry| entry.follows(id));
        if is_followed {
            bench.try_out(|scenario| remove_followed(scenario, index));
        }
    }
    bench.thin_out(|scenario| &mut scenario.timeline);
}

/// Removes the entries of sessions first: there can be hundreds, and each keeps the entry that it follows from going.
fn sessions(bench: &mut ShrinkState<'_>) {
    let is_session = |entry: &Entry| entry.action.session().is_some();
    let ids =
        bench.scenario().timeline.iter().filter(|entry| is_session(entry)).map(|entry| entry.id.clone());
    bench.thin_out_by(ids.collect(), &|scenario, gone| {
        scenario.timeline.retain(|entry| !gone.contains(&entry.id))
    });
}

/// Removes single commands from the entries of sessions.
pub(super) fn session_commands(bench: &mut ShrinkState<'_>) {
    for index in 0..bench.scenario().timeline.len() {
        let count =
            |scenario: &Scenario| scenario.timeline[index].action.session().map_or(0, |it| it.lines.len());
        for position in (0..count(bench.scenario())).rev() {
            // Without its last command, the entry would close the connection.
            if count(bench.scenario()) > 1 {
                bench.try_out(|scenario| remove_session_command(&mut scenario.timeline[index], position));
            }
        }
    }
}

fn remove_session_command(entry: &mut Entry, position: usize) {
    if let Action::Session(session) = &mut entry.action {
        session.lines.remove(position);
    }
}

/// Removes long stretches of the timeline, even if their entries follow each other: halves, then smaller pieces.
pub(super) fn stretches(bench: &mut ShrinkState<'_>) {
    let mut piece = bench.scenario().timeline.len() / 2;
    while piece > 1 {
        let mut to = bench.scenario().timeline.len();
        while to > 0 {
            let from = to.saturating_sub(piece);
            bench.try_out(|scenario| (from..to).rev().for_each(|index| remove_followed(scenario, index)));
            to = from;
        }
        piece = piece.min(bench.scenario().timeline.len()) / 2;
    }
}

/// Removes the replies, outputs and checks that entries expect, unless the finding needs them. They were written for
/// the whole timeline: without an earlier entry, a correct server would miss them too.
pub(super) fn expected_results(bench: &mut ShrinkState<'_>) {
    let mut pieces = vec![(0, bench.scenario().timeline.len())];
    while let Some((from, to)) = pieces.pop() {
        let mut candidate = bench.scenario().clone();
        candidate.timeline[from..to].iter_mut().for_each(expect_nothing);
        if candidate != *bench.scenario() && !bench.try_instead(candidate) && to - from > 1 {
            pieces.extend([(from, from.midpoint(to)), (from.midpoint(to), to)]);
        }
    }
}

fn expect_nothing(entry: &mut Entry) {
    match &mut entry.action {
        Action::Audit { demand, .. } => *demand = AuditDemand::Nothing,
        Action::Command { reply, .. } => *reply = None,
        Action::Cli { exit, prints, .. } | Action::Script { exit, prints, .. } => {
            (*exit, *prints) = (None, Vec::new())
        }
        Action::Check(expectations) => expectations.clear(),
        _ => {}
    }
}

/// Removes as many whole drills from the end of the timeline as possible. Within a drill, an expectation can depend on later
/// entries too: a subscriber starts before its message is published.
pub(super) fn last_drills(bench: &mut ShrinkState<'_>) {
    let plan = bench.scenario();
    let origin = |index: usize| &plan.timeline[index].origin;
    let begins_a_part = |index: &usize| origin(index - 1) != origin(*index);
    let starts = Vec::from_iter((1..plan.timeline.len()).filter(begins_a_part));
    let _ = starts.into_iter().any(|kept| bench.try_out(|scenario| scenario.timeline.truncate(kept)));
}

fn remove_followed(scenario: &mut Scenario, index: usize) {
    let Entry { id, when, .. } = scenario.timeline.remove(index);
    let earlier = match when {
        When::Following { since, .. } => since,
        _ => Vec::new(),
    };
    for entry in scenario.timeline.iter_mut().filter(|entry| entry.follows(&id)) {
        let When::Following { since, awaits, after, .. } = &mut entry.when else { continue };
        since.retain(|other| other.id != id);
        since.extend(earlier.iter().filter(|other| !since.contains(other)).cloned().collect::<Vec<_>>());
        if since.is_empty() && *awaits == Awaited::Nothing {
            entry.when = When::At(*after);
        }
    }
}

/// Removes clients, and simplifies the remaining ones.
pub(super) fn clients(bench: &mut ShrinkState<'_>) {
    bench.thin_out(|scenario| &mut scenario.clients);
    for index in 0..bench.scenario().clients.len() {
        for simpler in SIMPLER {
            // Only the first that works: the others are less simple.
            let _ =
                simpler.iter().any(|simpler| bench.try_out(|scenario| simpler(&mut scenario.clients[index])));
        }
    }
}

/// Simplifications of a client; in each row the first one that works is used.
const SIMPLER: [&[fn(&mut ClientSpec)]; 4] = [
    &[
        |client| *client = with_default_options(client),
        |client| {
            *client =
                ClientSpec { workload: client.workload, group: client.group, ..with_default_options(client) };
        },
        |client| {
            (client.profile, client.timeout, client.retries) = (Profile::default(), None, None);
        },
    ],
    &[|client| client.near = None],
    &[|client| client.keys = 1, |client| client.keys = client.keys.min(10)],
    &[|client| slow_down(client, 1), |client| slow_down(client, 10), |client| slow_down(client, 100)],
];

/// A client keeps what later steps reduce, because they would not try the same candidates again.
fn with_default_options(client: &ClientSpec) -> ClientSpec {
    let default = ClientSpec::named(&client.name);
    let rate = if client.rate.interval() > default.rate.interval() { client.rate } else { default.rate };
    let keys = client.keys.min(default.keys);
    ClientSpec { near: client.near.clone(), pacing: client.pacing, rate, keys, ..default }
}

/// Limits the number of operations per second.
fn slow_down(client: &mut ClientSpec, count: u32) {
    let slower = Rate { count, per: Span::from_secs(1) };
    if client.rate.interval() < slower.interval() {
        client.rate = slower;
    }
}

/// Removes settings of all nodes and of single ones.
pub(super) fn settings(bench: &mut ShrinkState<'_>) {
    bench.thin_out(|scenario| &mut scenario.cluster.settings);
    bench.thin_out(|scenario| &mut scenario.cluster.nodes);
    for index in 0..bench.scenario().cluster.nodes.len() {
        bench.thin_out(|scenario| &mut scenario.cluster.nodes[index].settings);
        bench.try_out(|scenario| {
            let node = &mut scenario.cluster.nodes[index];
            *node = NodeOverride {
                settings: node.settings.clone(),
                name: node.name.clone(),
                without: node.without,
                version: node.version,
                ..NodeOverride::default()
            };
        });
    }
}

/// Switches rules on again if this makes no difference.
pub(super) fn rules(bench: &mut ShrinkState<'_>) {
    for rule in bench.scenario().cluster.without.iter().collect::<Vec<_>>() {
        bench.try_out(|scenario| restore(&mut scenario.cluster.without, rule));
    }
    for index in 0..bench.scenario().cluster.nodes.len() {
        for rule in bench.scenario().cluster.nodes[index].without.iter().collect::<Vec<_>>() {
            bench.try_out(|scenario| restore(&mut scenario.cluster.nodes[index].without, rule));
        }
    }
}

fn restore(without: &mut RuleSet, kept: Rule) {
    let mut rest = RuleSet::default();
    without.iter().filter(|rule| *rule != kept).for_each(|rule| rest.insert(rule));
    *without = rest;
}

/// Removes what is only for readers, and the expectations that the finding is not about.
pub(super) fn texts_and_expectations(bench: &mut ShrinkState<'_>) {
    bench.try_out(|scenario| {
        scenario.description = None;
        scenario.lesson.clear();
        scenario.log.clear();
    });
    bench.thin_out(|scenario| &mut scenario.expect);
}

/// Resets the devices and everything else with a default value.
pub(super) fn surroundings(bench: &mut ShrinkState<'_>) {
    bench.thin_out(|scenario| &mut scenario.accept);
    bench.try_out(|scenario| scenario.network = NetworkSpec::default());
    bench.try_out(|scenario| scenario.disk = DiskSpec::default());
    bench.try_out(|scenario| scenario.process = ProcessSpec::default());
    bench.try_out(|scenario| scenario.wire = Wire::Fast);
    bench.try_out(|scenario| scenario.budget = None);
    bench.try_out(|scenario| {
        scenario.cluster = Cluster { config_file: ConfigFile::None, extra: 0, ..scenario.cluster.clone() };
    });
}

/// Replaces a long seed by a small one.
pub(super) fn seed(bench: &mut ShrinkState<'_>) {
    let now = bench.scenario().seed.unwrap_or(1);
    for seed in (1..=SMALL_SEEDS).take_while(|seed| *seed < now) {
        if bench.try_out(|scenario| scenario.seed = Some(seed)) {
            return;
        }
    }
}

/// Removes details that only distract readers: flags without an effect, and ids with outdated numbers.
pub(super) fn habits(bench: &mut ShrinkState<'_>) {
    bench.try_out(|scenario| scenario.timeline.iter_mut().for_each(|entry| entry.must_fire = true));
    bench.try_out(renumber);
}

/// Makes the steps of entries plain entries, and replaces all ids by the default ones.
fn renumber(scenario: &mut Scenario) {
    scenario.timeline.iter_mut().for_each(|entry| entry.part_of = None);
    let words: Vec<&str> = scenario.timeline.iter().map(|entry| entry.action.kind().word()).collect();
    let number = |index: usize| words[..=index].iter().filter(|word| **word == words[index]).count();
    let ids: Vec<String> =
        (0..words.len()).map(|index| format!("{}-{}", words[index], number(index))).collect();
    let renamed: Vec<(String, String)> =
        scenario.timeline.iter().map(|entry| entry.id.clone()).zip(ids).collect();
    let new = |old: &str| renamed.iter().find(|(id, _)| id == old).map(|(_, new)| new.clone());
    scenario.rename_entries(|old| new(old).unwrap_or_default());
}
