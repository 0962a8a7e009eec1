//! Puts the cluster where a project expects it: at the ports of `--port`, or at those of its compose file.

use std::net::{IpAddr, Ipv4Addr};

use rcsim_observe::ClusterState;
use rcsim_runner::{Keep, Options};
use rcsim_scenario::{Cluster, NodeOverride, Scenario, Span, StandaloneRole};

use crate::exit::CommandError;
use crate::input::arguments::ScenarioArguments;
use crate::input::placeholders::is_passed;
use crate::input::source::{self, ScenarioSource};
use crate::output::terminal::Terminal;

const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
/// The bus port is 10,000 above the client port.
const HIGHEST_PORT: usize = 55_535;
/// Other seeds and server binaries may need this much longer to create a cluster, in seconds.
const START_MARGIN_S: u64 = 10;

/// `--port`.
pub(super) fn move_to_localhost(
    scenario: &mut Scenario,
    first: u16,
    source: &ScenarioSource,
) -> Result<(), CommandError> {
    if let Some(cause) = obstacle(scenario, source) {
        return Err(CommandError::Message(format!(
            "--port cannot move the nodes of {}, because {cause}; leave the option out",
            source.name
        )));
    }
    let names = scenario.node_names();
    let count = names.len();
    let highest = HIGHEST_PORT + 1 - names.len();
    if usize::from(first) > highest {
        return Err(CommandError::Message(format!(
            "--port {first} leaves no room for {count} nodes and their bus ports; give at most {highest}"
        )));
    }
    for (name, port) in names.into_iter().zip(first..) {
        if scenario.cluster.node(&name).is_none() {
            scenario.cluster.nodes.push(NodeOverride { name: name.clone(), ..NodeOverride::default() });
        }
        for node in scenario.cluster.nodes.iter_mut().filter(|node| node.name == name) {
            node.address = Some(LOCALHOST);
            node.settings.retain(|(setting, _)| setting != "port");
            node.settings.push(("port".to_owned(), port.to_string()));
        }
    }
    Ok(())
}

fn obstacle(scenario: &Scenario, source: &ScenarioSource) -> Option<String> {
    let cluster = &scenario.cluster;
    let has_address = |node: &&NodeOverride| {
        node.address.is_some_and(|it| it != LOCALHOST)
            || !node.nodes_conf.is_empty()
            || !node.published.is_empty()
    };
    let is_address =
        |name: &str| name == "cluster-port" || name.contains("-announce-") && !name.ends_with("name");
    if source.imported.as_ref().is_some_and(|imported| imported.is_compose) {
        Some("a compose file publishes its own `ports`".to_owned())
    } else if scenario.draws_everything() {
        Some("each seed draws other nodes".to_owned())
    } else if let Some(node) = cluster.nodes.iter().find(has_address) {
        Some(format!("{} has an address of its own", node.name))
    } else {
        let mut settings =
            cluster.settings.iter().chain(cluster.nodes.iter().flat_map(|node| &node.settings));
        settings.find(|(name, _)| is_address(name)).map(|(name, _)| format!("it sets {name}"))
    }
}

/// Lets programs reach the published ports of a compose file.
pub(super) fn publish_ports(scenario: &mut Scenario, source: &ScenarioSource) {
    let Some(imported) = source.imported.as_ref() else { return };
    if !scenario.runs_programs() {
        return;
    }
    for node in &mut scenario.cluster.nodes {
        node.published
            .extend(imported.local_ports.iter().filter(|(name, _)| *name == node.name).map(|(_, port)| port));
    }
}

/// Runs a compose file alone, and lets the program start after the last change of its cluster and the end of its scripts.
pub(super) fn wait_for_compose(
    source: &mut ScenarioSource,
    common: &ScenarioArguments,
    variables: &[String],
    terminal: &Terminal,
) -> Result<(), CommandError> {
    let alone = source::diagnosed(source, &rcsim_runner::vocabulary(), &[]).0;
    let Some((alone, imported)) = alone.zip(source.imported.as_mut().filter(|it| it.is_compose)) else {
        return Ok(());
    };
    let name = &source.name;
    let cluster = &alone.cluster;
    if !common.compose.has_real_passwords() {
        let passed = imported.placeholders.iter().filter(|(password, _)| is_passed(variables, password));
        check_passwords(
            name,
            cluster,
            &Vec::from_iter(passed.map(|(_, placeholder)| placeholder)),
            terminal,
        )?;
    }
    let run = rcsim_runner::run(&alone, &Options { keep: Keep::Story, ..Options::seeded(1) });
    if !run.nodes.iter().any(|node| node.state == ClusterState::Ok) {
        let next = match imported.creation.is_some() && !common.compose.create {
            true => "--create joins its nodes",
            false => "`rcsim run` without the program shows why",
        };
        terminal.warning(&format!(
            "{name} creates no working cluster, so the program starts without one; {next}"
        ));
        return Ok(());
    }
    let ends = run.programs.iter().filter_map(|program| Some(program.ended?.at_ns));
    let changes = run.records.iter().map(|record| record.at_ns);
    let ready_s = ends.chain(changes).max().unwrap_or(0) / 1_000_000_000;
    let start_s = ready_s.next_multiple_of(START_MARGIN_S) + START_MARGIN_S;
    imported.program_start = Span::from_secs(start_s);
    source
        .defaults
        .push(("until".to_owned(), Span::from_millis(alone.until.as_millis() + start_s * 1_000).to_string()));
    Ok(())
}

/// Refuses a file whose servers have a placeholder for their password, unless it is among those that are `passed` to the
/// program. A standalone server beside them may be unused.
fn check_passwords(
    file: &str,
    cluster: &Cluster,
    passed: &[&String],
    terminal: &Terminal,
) -> Result<(), CommandError> {
    let advice = "give the program its password in a variable, with --env NAME, or add --keep-passwords, which also \
                  leaves them in saved files";
    for node in &cluster.nodes {
        let mut settings = cluster.settings.iter().chain(&node.settings);
        if !settings
            .any(|(name, value)| name == "requirepass" && !value.is_empty() && !passed.contains(&value))
        {
            continue;
        }
        let cause = format!("the passwords of {file} become placeholders");
        if cluster.standalone_role(&node.name) != Some(StandaloneRole::Beside) {
            return Err(CommandError::Message(format!(
                "the program could not log in, because {cause}; {advice}"
            )));
        }
        terminal.warning(&format!("the program cannot log in to {}, because {cause}; {advice}", node.name));
    }
    Ok(())
}
