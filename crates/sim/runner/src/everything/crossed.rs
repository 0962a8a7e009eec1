//! Crossed plans, which fit any cluster. In each round a procedure is held open, and an *intruder* hits one of its own nodes.
//!
//! The procedures are the episodes of the other themes and the operator's single commands, and the faults are those of the
//! nemesis. So a new one joins these plans without a change here.

use rcsim_scenario::{ClientSpec, Count, Expectation, NemesisFault, State};

use super::actions::{LinkFault, command, event, host, is_in, restart};
use super::dice::ms;
use super::episodes::{CHANGES, Episode, FILES, PLANNED_MOVE, ROLE_CHANGE};
use super::script::{Fork, Script};
use super::setup::Setup;
use super::themes::{ATOMIC_THEMES, Sequence, THEMES, Theme};
use super::{admin, ambushes, examination, features, other_keys, shifts, slips};
use crate::random_fault::FaultGenerator;

/// Procedures that no theme of the model has, with their weights.
const OWN_PROCEDURES: &[(usize, Episode)] = &[
    (3, Episode { add: |script| shifts::cause_sync(script, 12), causes: ROLE_CHANGE }),
    (2, Episode { add: change_setting, causes: &[] }),
    (1, Episode { add: admin::switch_aof, causes: FILES }),
    (1, Episode { add: features::limit_memory, causes: &[] }),
    (1, Episode { add: features::restart_without_permissions, causes: &[] }),
];

/// Adds the rounds, the repairs and the examination.
pub(super) fn draw(script: &mut Script<'_, '_>) {
    let calm_ms = script.dice.between(1000, 2500);
    script.start_after(calm_ms);
    if script.setup.given.is_some() {
        // A plan accepts every harm, so a cluster that is broken from the start would otherwise pass.
        script.demand(vec![is_in(State::ClusterOk, None), is_in(State::ReplicasAttached, None)]);
    }
    script.repair_with(restart(host("all")));
    script.repair_with(command(host("all"), &["CLIENT", "UNPAUSE"]));
    for _ in 0..script.dice.pick(&[2, 2, 3, 4]) {
        add_round(script);
    }
    script.send_repairs();
    examination::add(script);
    if script.setup.given.is_some() {
        demand_served_clients(script);
    }
    script.end_with_timeline();
}

/// A client that is never served, for example because it lacks the password, would otherwise be an accepted harm. One that sends
/// less than a request a second may have met only outages.
fn demand_served_clients(script: &mut Script<'_, '_>) {
    let is_frequent =
        |client: &&ClientSpec| client.rate.per.as_millis() <= 1000 * u64::from(client.rate.count);
    let is_served =
        |client: &ClientSpec| Expectation::Answered { count: Count::SOME, client: Some(client.name.clone()) };
    let expectations = script.scenario().clients.iter().filter(is_frequent).map(is_served).collect();
    script.demand(expectations);
}

fn add_round(script: &mut Script<'_, '_>) {
    if !script.dice.one_in(4) {
        other_keys::write(script);
    }
    if script.dice.one_in(12) {
        features::nearly_fill_memory(script);
    }
    let fork = script.fork();
    let procedure = draw_procedure(script);
    let first_entry = script.timeline_length();
    (procedure.add)(script);
    // The other plans for binaries have slips, and steer them around the known bugs of real servers.
    if !script.setup.has_binaries() && script.dice.one_in(4) {
        slips::make_slip(script, first_entry);
    }
    let timeout_ms = script.setup.timeout_ms;
    // Half of the holds outlast a failover.
    let hold_ms = if script.dice.one_in(2) {
        5 * timeout_ms
    } else {
        script.dice.on_log_scale(300, 5 * timeout_ms + 300)
    };
    let hold = if script.dice.one_in(4) { None } else { script.hold_open(&fork, hold_ms) };
    // Entries that name a role instead of a node are about the busy shard.
    let mut cast = script.nodes_named_since(&fork);
    if cast.len() < 2 {
        cast.extend_from_slice(&script.setup.shards[script.roles.busy_shards[0] as usize]);
    }
    let length_ms = script.length_since_ms(&fork).max(300);
    if script.setup.members() > 1 && script.dice.one_in(3) {
        slow_down(script, &fork, &cast, procedure, length_ms);
    }
    if let Some(hold) = &hold {
        script.beside(hold, &|script| {
            let delay_ms = script.dice.on_log_scale(1, 300);
            script.wait(delay_ms);
            intrude(script, &cast, procedure);
        });
    }
    for _ in 0..script.dice.pick(&[1, 1, 2]) - u32::from(hold.is_some()) {
        script.beside(&fork, &|script| {
            choose_moment(script, procedure, length_ms);
            intrude(script, &cast, procedure);
        });
    }
    let gap_ms = script.dice.on_log_scale(300, 4 * timeout_ms + 300);
    script.wait(gap_ms);
}

fn draw_procedure(script: &mut Script<'_, '_>) -> Episode {
    let setup = script.setup;
    match script.dice.between(0, 6) {
        // No other procedure has as many steps to stop between.
        6 if setup.masters > 1 => PLANNED_MOVE,
        0..=3 => {
            let atomic = if setup.atomic_dialect.is_some() { ATOMIC_THEMES } else { &[] };
            let themes = THEMES.iter().chain(atomic).filter(|(_, it)| fits(it, setup));
            let episodes = Vec::from_iter(themes.flat_map(|(_, theme)| theme.episodes).copied());
            let is_possible = |(_, change): &(usize, &[&str])| episodes.iter().any(|it| it.causes == *change);
            let change =
                script.dice.pick_weighted(&Vec::from_iter(CHANGES.iter().copied().filter(is_possible)));
            script.dice.pick(&Vec::from_iter(episodes.into_iter().filter(|it| it.causes == change)))
        }
        4 => script.dice.pick_weighted(OWN_PROCEDURES),
        _ => Episode { add: script.dice.pick_weighted(admin::TIDY), causes: &[] },
    }
}

/// Whether the episodes of a theme may overlap, and find the nodes that they need.
fn fits(theme: &Theme, setup: &Setup) -> bool {
    let has_shape = |(masters, replicas): &(u64, u64)| {
        (*masters).min(2) <= setup.masters && (*replicas).min(1) <= setup.replicas
    };
    matches!(theme.sequence, Sequence::Overlapping | Sequence::Quick)
        && theme.shapes.iter().any(has_shape)
        && theme.extra.iter().any(|extra| *extra <= setup.extra)
}

/// Changes a setting, and mostly changes it back after a while.
fn change_setting(script: &mut Script<'_, '_>) {
    let repairs = script.repair_count();
    admin::configure(script);
    if !script.dice.one_in(4) {
        let length_ms = script.dice.on_log_scale(50, 3 * script.setup.timeout_ms + 50);
        script.wait(length_ms);
        script.send_repairs_since(repairs);
    }
}

/// A procedure of a single command can only be held open through its messages.
fn slow_down(script: &mut Script<'_, '_>, fork: &Fork, cast: &[String], procedure: Episode, length_ms: u64) {
    script.beside(fork, &|script| {
        if script.dice.one_in(2) {
            return ambushes::await_procedure(script, procedure.causes);
        }
        let node = script.dice.pick(cast);
        let latency_ms = script.dice.on_log_scale(10, script.setup.timeout_ms / 4 + 10);
        script.add_for(LinkFault::delay(latency_ms).between(&node, "*"), length_ms + 10 * latency_ms);
    });
}

/// Delays the next entry until an event of the procedure, or a random moment during it.
fn choose_moment(script: &mut Script<'_, '_>, procedure: Episode, length_ms: u64) {
    if !procedure.causes.is_empty() && script.dice.one_in(2) {
        let name = script.dice.pick(procedure.causes);
        script.start_when(event(name, None, None), length_ms + script.setup.timeout_ms);
    } else {
        let delay_ms = script.dice.between(0, length_ms);
        script.wait(delay_ms);
    }
}

fn intrude(script: &mut Script<'_, '_>, cast: &[String], procedure: Episode) {
    let victim = script.dice.pick(cast);
    match script.dice.between(0, 10) {
        0..=3 => add_fault(script, &victim),
        4 => separate(script, &victim, cast),
        5 | 6 => {
            let pause = format!("CLIENT PAUSE {} WRITE", script.dice.on_log_scale(50, 2000));
            let lines = [
                "BGSAVE",
                "BGREWRITEAOF",
                "CLIENT KILL TYPE replica",
                "CLUSTER BUMPEPOCH",
                "CLIENT UNPAUSE",
                &pause,
            ];
            let line = script.dice.pick(&lines);
            script.command(&victim, line);
        }
        7 => other_keys::write(script),
        // The same procedure then has two objects at once, such as two open slots or two forgotten nodes.
        8 => (procedure.add)(script),
        _ => (draw_procedure(script).add)(script),
    }
}

/// Breaks the connections between two nodes of the procedure, which the nemesis would rarely pick as a pair.
fn separate(script: &mut Script<'_, '_>, victim: &str, cast: &[String]) {
    let others = Vec::from_iter(cast.iter().filter(|node| *node != victim));
    if others.is_empty() {
        return add_fault(script, victim);
    }
    let other = script.dice.pick(&others);
    let fault = script.dice.pick(&[LinkFault::reset, LinkFault::reset_and_refuse])();
    let length_ms = script.dice.on_log_scale(5, 3 * script.setup.timeout_ms + 5);
    script.add_for(fault.between(victim, other), length_ms);
}

/// A fault that is too short to be noticed, lasts a few node timeouts, or outlasts the replication timeout too.
fn add_fault(script: &mut Script<'_, '_>, victim: &str) {
    let setup = script.setup;
    let nodes = setup.node_names();
    let generator = FaultGenerator {
        nodes: &nodes,
        clients: &[],
        versions: &[],
        max_loop_delay_ms: 150,
        max_loss_percent: 30,
    };
    let length_ms = match script.dice.between(0, 4) {
        0 | 1 => script.dice.on_log_scale(5, 300),
        2 | 3 => script.dice.between(setup.timeout_ms, 4 * setup.timeout_ms),
        _ => script.length_ms(),
    };
    // The faults that silence a node change the most, and a power loss also shows what a procedure has left unsynced.
    let silencing = [NemesisFault::PowerOff, NemesisFault::Crash, NemesisFault::Stop, NemesisFault::Pause];
    // The steps of a procedure name their nodes by address.
    let in_place = NemesisFault::ALL.iter().map(|(kind, _)| *kind).filter(|kind| !kind.moves_node());
    let kinds = Vec::from_iter(in_place.chain(silencing));
    let kind = script.dice.pick(&kinds);
    let victims = Vec::from_iter(nodes.iter().position(|node| node == victim));
    if let Some(fault) = generator.generate(kind, &victims, ms(length_ms), script.dice.choices()) {
        script.add_for(fault.action, length_ms);
    }
}
