//! The nemesis: plans random faults before the run and adds them to the timeline as explicit entries.
//!
//! So the faults can be written out as a scenario, edited and shrunk. Each fault has its own random stream, by
//! number, so that a longer plan begins with the same faults as a shorter one.

use std::collections::BTreeMap;

use rcsim_engine::{Stream, Streams};
use rcsim_observe::FaultLedger;
use rcsim_protocol::Series;
use rcsim_protocol::settings::Release;
use rcsim_scenario::{
    Action, ActionKind, Entry, FailoverOption, FaultTimes, FaultUnit, Nemesis, NemesisFault, NodeOverride,
    Origin, RequestFilter, Scenario, Span, StandaloneRole, Target, When, restart_after,
};
use rcsim_world::{Identity, ServerError, Servers};

use crate::controller_faults;
use crate::everything::{CommandTable, draw_everything, draw_with_commands, drop_unknown_settings};
use crate::random_fault::FaultGenerator;

/// The ids of the nemesis' timeline entries begin with this text. It is only a name: ask for the [`Origin`].
pub const ID_PREFIX: &str = "nemesis-";

/// The id and the kind of the last element of `Summary::faults`, if the nemesis drew no fault.
pub const IDLE_ID: &str = "nemesis";

/// Shorter faults are not worth adding.
const SHORTEST_FAULT_NS: u64 = 1_000_000;

/// The [`plan`] of a seed for these servers. If all nodes run one release, the nemesis `everything` draws for the closest
/// version, unless the scenario names one, and adds commands from the table of the binary.
///
/// A plan is its own plan, so runs that are to be compared share one by calling this first, with the servers of one side.
///
/// # Errors
/// The binary cannot be simulated, or does not list its commands.
pub fn plan_for(scenario: &Scenario, seed: u64, servers: &Servers) -> Result<Scenario, ServerError> {
    let binary = match servers.common_binary() {
        Some(binary) if scenario.draws_everything() => binary,
        _ => return Ok(plan(&servers.with_their_version(scenario), seed)),
    };
    let table = CommandTable::of(binary)?;
    let mut template = scenario.clone();
    let Identity { product, release, .. } = binary.identity();
    if scenario.cluster.assumes_version() && !servers.has_binary_for_a_version() {
        template.cluster.set_version(Series::of_server(product, release).version_with_its_commands());
    }
    let [mut choices, mut own] = ["everything", "commands"].map(|name| Streams::new(seed).stream(name, &[]));
    let release = Release::closest_to_server(product, release);
    let mut plan = draw_with_commands(&template, &mut choices, release, &table, &mut own);
    for binary in [binary].into_iter().chain(servers.baseline()) {
        drop_unknown_settings(&mut plan, &template, binary);
    }
    Ok(plan)
}

/// Returns the scenario with the faults of its nemesis in the timeline; a scenario without a nemesis is unchanged. A
/// nemesis that draws no fault stays in the scenario, so that the plan is as inconclusive as the original.
pub fn plan(scenario: &Scenario, seed: u64) -> Scenario {
    if scenario.draws_everything() {
        return draw_everything(scenario, &mut Streams::new(seed).stream("everything", &[]));
    }
    let mut planned = scenario.clone();
    // A scenario that code has built has not been through the parser, which converts times such as `1s`.
    let of_nodes = planned.cluster.nodes.iter_mut().flat_map(|node| &mut node.settings);
    for (name, value) in planned.cluster.settings.iter_mut().chain(of_nodes) {
        *value = rcsim_scenario::setting_value(name, value);
    }
    let Some(nemesis) = planned.nemesis.take() else { return planned };
    let streams = Streams::new(seed);
    let mut nodes = planned.node_names();
    nodes.retain(|name| planned.cluster.standalone_role(name) != Some(StandaloneRole::Beside));
    let zones = (nemesis.unit == FaultUnit::Zone).then(|| planned.cluster.nodes_by_zone());
    let units = zones.as_ref().map_or_else(|| nodes.clone(), |zones| zones.keys().cloned().collect());
    // A client that is near a node is on that node's side.
    let clients =
        Vec::from_iter(scenario.clients.iter().filter(|it| it.near.is_none()).map(|it| it.name.clone()));
    let generator = FaultGenerator {
        nodes: &units,
        clients: &clients,
        versions: &nemesis.versions,
        max_loop_delay_ms: 150,
        max_loss_percent: 30,
    };
    let max_victims =
        nemesis.max_victims(zones.as_ref().map_or(planned.cluster.masters, |it| it.len() as u16));
    let is_allowed = |unit: &usize| {
        let members =
            zones.as_ref().map_or(std::slice::from_ref(&units[*unit]), |zones| &zones[&units[*unit]]);
        members.iter().all(|node| may_hit(&nemesis, node))
    };
    let allowed: Vec<usize> = (0..units.len()).filter(is_allowed).collect();
    let from =
        if scenario.runs_programs() { pick_first_start(&nemesis, scenario, &streams) } else { nemesis.from };
    let times = nemesis.times(scenario);
    let mut entries =
        plan_faults(&Nemesis { from, ..nemesis.clone() }, times, generator, &allowed, max_victims, &streams);
    if let Some(zones) = &zones {
        entries.iter_mut().for_each(|entry| replace_zones_by_nodes(&mut entry.action, zones));
    }
    let choices = &mut streams.stream("nemesis-hosts", &[]);
    entries.extend(controller_faults::of_hosts(
        &program_hosts(&nemesis),
        from.as_millis()..nemesis.to.as_millis(),
        times,
        choices,
    ));
    let stream = &mut streams.stream("nemesis-request", &[]);
    if let Some(writes) = planned.request_faults.take()
        && stream.chance(1, 2)
    {
        entries = vec![pick_request_fault(writes, stream)];
    }
    planned.nemesis = entries.is_empty().then(|| nemesis.clone());
    for entry in entries {
        planned.timeline.push(Entry { origin: Origin::Nemesis, ..entry });
    }
    pick_versions(&mut planned, &nodes, generator, &streams);
    planned
}

/// Gives each node one of the nemesis' versions to start with, if it has any.
fn pick_versions(planned: &mut Scenario, nodes: &[String], generator: FaultGenerator<'_>, streams: &Streams) {
    for name in nodes {
        let version = generator.pick_version(&mut streams.stream("nemesis-version", &[name]));
        let overrides = &mut planned.cluster.nodes;
        match overrides.iter_mut().find(|node| node.name == *name) {
            _ if version.is_none() => {}
            Some(node) => node.version = version,
            None => overrides.push(NodeOverride { name: name.clone(), version, ..NodeOverride::default() }),
        }
    }
}

/// The ledger of a nemesis that drew no fault. Like a fault that never started, it makes the run inconclusive.
pub(crate) fn idle_ledger() -> FaultLedger {
    FaultLedger { id: IDLE_ID.to_owned(), kind: None, must_fire: true, ..FaultLedger::default() }
}

/// A time between `from` and twice that. A program does the same at the same time with every seed, so a fixed time would
/// always hit the same line of it.
fn pick_first_start(nemesis: &Nemesis, scenario: &Scenario, streams: &Streams) -> Span {
    let from_ns = nemesis.from.as_nanos();
    // The time that a program waits for the creation of the cluster does not count.
    let leads_ns = scenario.timeline.iter().filter_map(|entry| match entry.when {
        When::At(at) if !scenario.cluster.formed && entry.action.kind() == ActionKind::Exec => {
            from_ns.checked_sub(at.as_nanos())
        }
        _ => None,
    });
    let most_ns = leads_ns.max().unwrap_or(from_ns).min(nemesis.to.as_nanos().saturating_sub(from_ns) / 2);
    Span::from_nanos(from_ns + streams.stream("nemesis-start", &[]).between(0, most_ns))
}

/// A fault at one of the applications' first writes.
fn pick_request_fault(writes: u32, stream: &mut Stream) -> Entry {
    let mut filter = RequestFilter::default();
    let second = Span::from_secs(1);
    RequestFilter::ANY_WRITE.clone_into(&mut filter.command);
    let action = match stream.below(8) {
        0 | 1 => Action::LoseReply(true),
        2 | 3 => Action::LoseWrite { is_set: true, away: Some(second) },
        4 => Action::ResetConnection(true),
        5 => Action::MoveSlot { is_set: true, is_half: true, stop: Some(Span::from_millis(200)) },
        6 => Action::Failover { who: Target::It, option: FailoverOption::Manual },
        _ => Action::LagReplicas { who: Target::It, by: second, length: Some(second) },
    };
    Entry { when: filter.trigger(1 + stream.below(writes)), ..entry(1, 0, action) }
}

/// The hosts of programs among the nemesis's `nodes`.
fn program_hosts(nemesis: &Nemesis) -> Vec<String> {
    let targets = match &nemesis.nodes {
        Some(Target::List(targets)) => &targets[..],
        other => other.as_slice(),
    };
    targets
        .iter()
        .filter_map(|it| if let Target::Terminal(host) = it { Some(host.clone()) } else { None })
        .collect()
}

fn may_hit(nemesis: &Nemesis, node: &str) -> bool {
    let is_node = |target: &Target| matches!(target, Target::Node(name) if name == node);
    match &nemesis.nodes {
        None | Some(Target::All) => true,
        Some(Target::List(targets)) => targets.iter().any(is_node),
        Some(target) => is_node(target),
    }
}

/// Changes an action that was generated with the names of zones in place of nodes.
fn replace_zones_by_nodes(action: &mut Action, zones: &BTreeMap<String, Vec<String>>) {
    let nodes = |target: &Target| match target {
        Target::Node(zone) => zones[zone].iter().cloned().map(Target::Node).collect(),
        other => vec![other.clone()],
    };
    if let Action::Partition { groups, .. } = action {
        return groups.iter_mut().for_each(|group| *group = group.iter().flat_map(nodes).collect());
    }
    for target in action.targets_mut() {
        let mut members = nodes(target);
        *target = if members.len() == 1 { members.remove(0) } else { Target::List(members) };
    }
}

/// The timeline entry for an action of the fault with this number.
pub fn entry(number: usize, at_ns: u64, action: Action) -> Entry {
    let id = format!("{ID_PREFIX}{number}-{}", action.kind().word());
    // A random fault may have no effect, so the scenario does not demand one.
    Entry::new(id, When::At(Span::from_nanos(at_ns)), action).optional()
}

/// A planned fault that is still active when the next one begins.
struct ActiveFault {
    until_ns: u64,
    victims: Vec<usize>,
}

fn plan_faults(
    nemesis: &Nemesis,
    times: FaultTimes,
    generator: FaultGenerator<'_>,
    allowed: &[usize],
    max_victims: usize,
    streams: &Streams,
) -> Vec<Entry> {
    let mut entries = Vec::new();
    let (shortest_gap, longest_gap) = nemesis.gap;
    let mut active = Vec::<ActiveFault>::new();
    let mut start_ns = nemesis.from.as_nanos();
    for number in 1_usize.. {
        let mut stream = streams.stream("nemesis", &[&number.to_string()]);
        if number > 1 {
            start_ns = start_ns.saturating_add(pick_duration_ns(shortest_gap, longest_gap, &mut stream));
        }
        let left_ns = nemesis.to.as_nanos().saturating_sub(start_ns);
        if left_ns <= SHORTEST_FAULT_NS {
            break;
        }
        let length_ns = match nemesis.length {
            Some((shortest, longest)) => pick_duration_ns(shortest, longest, &mut stream),
            None => times.length_ms(&mut |low, high| stream.between(low, high)) * 1_000_000,
        };
        let length_ns = length_ns.min(left_ns);
        // Rounded to whole microseconds, so that the scenario is easy to read.
        let at_ns = start_ns / 1_000 * 1_000;
        let length_ns = length_ns / 1_000 * 1_000;
        active.retain(|fault| fault.until_ns > at_ns);
        if active.len() >= nemesis.at_most_at_once as usize {
            continue;
        }
        let kind = pick_kind(&nemesis.faults, &mut stream);
        let mut victims = pick_candidates(allowed, &active, max_victims, &mut stream);
        let Some(fault) = generator.generate(kind, &victims, Span::from_nanos(length_ns), &mut stream) else {
            continue;
        };
        let start = entry(number, at_ns, fault.action);
        let restart = fault.restart.map(|restart| restart_entry(number, &start, length_ns, restart));
        entries.extend([start].into_iter().chain(restart));
        victims.truncate(fault.victim_count);
        active.push(ActiveFault { until_ns: at_ns + length_ns, victims });
    }
    entries
}

/// The restart that ends a fault, at the same time as after a written `for`. A server may need longer to shut down than
/// the fault lasts, so after a `stop` that time counts from the exit.
fn restart_entry(number: usize, fault: &Entry, length_ns: u64, restart: Action) -> Entry {
    let written = restart_after(fault, Span::from_nanos(length_ns)).expect("the fault has a target");
    Entry { when: written.when, ..entry(number, 0, restart) }
}

fn pick_duration_ns(shortest: Span, longest: Span, stream: &mut Stream) -> u64 {
    stream.between(shortest.as_nanos(), longest.as_nanos()).max(SHORTEST_FAULT_NS)
}

fn pick_kind(weights: &[(NemesisFault, u32)], stream: &mut Stream) -> NemesisFault {
    let total: u32 = weights.iter().map(|(_, weight)| weight).sum();
    let mut picked = stream.below(total.max(1));
    for (kind, weight) in weights {
        if picked < *weight {
            return *kind;
        }
        picked -= weight;
    }
    weights[0].0
}

/// Picks allowed nodes without an active fault, in random order: as many as may get one without exceeding `max_victims`.
fn pick_candidates(
    allowed: &[usize],
    active: &[ActiveFault],
    max_victims: usize,
    stream: &mut Stream,
) -> Vec<usize> {
    let victims: Vec<usize> = active.iter().flat_map(|fault| fault.victims.iter().copied()).collect();
    let mut healthy: Vec<usize> = allowed.iter().copied().filter(|node| !victims.contains(node)).collect();
    stream.shuffle(&mut healthy);
    healthy.truncate(max_victims.saturating_sub(victims.len()));
    healthy
}
