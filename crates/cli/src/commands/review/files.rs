//! Combines the files of a cluster's owner into one formed cluster.

use std::path::Path;

use rcsim_doctor::{ClusterState, Input};
use rcsim_observe::summary::NodeStatus;
use rcsim_runner::{Keep, Options};
use rcsim_scenario::{Cluster, NodeOverride, Scenario, SlotRange};

use crate::commands::doctor::only_cluster;
use crate::exit::CommandError;
use crate::input::arguments::{ComposeFileArguments, ReviewArguments, ScenarioArguments};
use crate::input::source::{self, ScenarioSource};
use crate::output::terminal::Terminal;

/// What the files say.
pub(super) struct OwnerFiles {
    /// The cluster, and all else that a scenario gives.
    pub(super) scenario: Scenario,
    /// The path of the redis.conf, which is read together with the options, because they may name the version.
    pub(super) redis_conf: Option<String>,
    /// Whether a file says how many nodes there are.
    pub(super) has_layout: bool,
    /// The conditions of an import.
    pub(super) assumed: Vec<String>,
}

impl OwnerFiles {
    pub(super) fn read(arguments: &ReviewArguments, terminal: &Terminal) -> Result<OwnerFiles, CommandError> {
        let mut redis_conf: Option<ScenarioSource> = None;
        let mut described: Option<ScenarioSource> = None;
        let mut tables = Input::default();
        let mut table_names = Vec::new();
        for file in &arguments.files {
            let source = if Path::new(file).is_dir() {
                source::find(Some(file))
            } else {
                source::find_file(Path::new(file))
            }?;
            if is_description(&source) {
                keep_one(&mut described, source, "describe a whole cluster")?;
            } else if source::is_redis_conf(&source.text) {
                keep_one(&mut redis_conf, source, "are a redis.conf, and all nodes get the same one")?;
            } else {
                tables.add(&source.name, &source.text).map_err(|error| {
                    let kinds =
                        "is no redis.conf, compose file or scenario, and cannot be read as CLUSTER NODES";
                    CommandError::Message(format!("{} {kinds}: {error}", source.name))
                })?;
                table_names.push(source.name);
            }
        }

        let mut assumed = Vec::new();
        let scenario = described
            .as_ref()
            .map(|it| read_description(it, arguments, &mut assumed, terminal))
            .transpose()?;
        let mut scenario = scenario.unwrap_or_else(|| Scenario::named("your cluster"));
        if let Some(name) = table_names.first() {
            let recorded = recorded_cluster(tables, name, terminal)?;
            let other = described.as_ref().map_or("", |it| &it.name);
            take_layout(&mut scenario, recorded).map_err(|what| {
                CommandError::Message(format!("{name} and {other} both say {what}; leave out one of them"))
            })?;
        }
        Ok(OwnerFiles {
            scenario,
            redis_conf: redis_conf.map(path_of_conf).transpose()?,
            has_layout: described.is_some() || !table_names.is_empty(),
            assumed,
        })
    }
}

/// Whether it is a scenario, a compose file or the folder of one.
fn is_description(source: &ScenarioSource) -> bool {
    let path = Path::new(&source.name);
    source.text.trim_start().starts_with(['{', '/'])
        || source::has_services(&source.text)
        || path.is_dir()
        || path.extension().is_some_and(|it| it == "yml" || it == "yaml")
}

fn keep_one(
    place: &mut Option<ScenarioSource>,
    source: ScenarioSource,
    what: &str,
) -> Result<(), CommandError> {
    if let Some(first) = place {
        return Err(CommandError::Message(format!(
            "{} and {} both {what}; leave out one of them",
            first.name, source.name
        )));
    }
    *place = Some(source);
    Ok(())
}

fn path_of_conf(source: ScenarioSource) -> Result<String, CommandError> {
    let message =
        "a redis.conf cannot come from a pipe, because it may include files beside it; save it first";
    source.file().ok_or_else(|| CommandError::Message(message.to_owned()))
}

fn read_description(
    source: &ScenarioSource,
    arguments: &ReviewArguments,
    assumed: &mut Vec<String>,
    terminal: &Terminal,
) -> Result<Scenario, CommandError> {
    let is_scenario = source.text.trim_start().starts_with(['{', '/'])
        && Path::new(&source.name).extension().is_none_or(|it| it == "json" || it == "jsonc");
    let compose = ComposeFileArguments {
        create: !is_scenario,
        cluster: arguments.cluster.clone(),
        ..ComposeFileArguments::default()
    };
    let source = source::readable(source.clone(), &compose, terminal)?;
    assumed.extend(source.imported.iter().flat_map(|it| it.conditions.clone()));
    let (mut scenario, _) = source::for_many_seeds(&source, &ScenarioArguments::default(), terminal)?;
    if !scenario.cluster.formed {
        scenario.cluster = formed_by_running(&scenario).ok_or_else(|| {
            CommandError::Message(format!(
                "the nodes of {0} do not become a healthy cluster, so there is nothing to review; `rcsim run {0}` shows why",
                source.name
            ))
        })?;
    } else if !scenario.timeline.is_empty() || scenario.nemesis.is_some() {
        terminal.note(&format!("the review has its own faults, so it leaves out those of {}", source.name));
    }
    Ok(scenario)
}

/// The cluster that the scenario's own scripts create. Nodes that they leave out are no part of it.
fn formed_by_running(scenario: &Scenario) -> Option<Cluster> {
    let run = rcsim_runner::run(scenario, &Options { keep: Keep::Nothing, ..Options::seeded(1) });
    if !run.ending.has_served || !run.ending.is_up() || !run.impact.open_slots.is_empty() {
        return None;
    }
    let owners = Vec::from_iter(run.nodes.iter().filter(|it| !it.slots.is_empty()).map(|it| &it.name));
    let mut nodes = Vec::new();
    for node in &run.nodes {
        let own = scenario.cluster.node(&node.name).cloned().unwrap_or_default();
        let own = NodeOverride { name: node.name.clone(), nodes_conf: Vec::new(), down_for: None, ..own };
        match &node.master {
            Some(master) if owners.contains(&master) => {
                nodes.push(NodeOverride { replica_of: Some(master.clone()), ..own })
            }
            None if node.role == NodeStatus::Master && !node.slots.is_empty() => {
                nodes.push(NodeOverride { slots: Some(SlotRange::all_of(&node.slots)), ..own });
            }
            _ => {}
        }
    }

    let members = scenario.cluster.members();
    let zones = scenario.cluster.zone_of_each_node();
    for node in &mut nodes {
        node.zone = members.iter().position(|it| it.name == node.name).and_then(|index| zones[index].clone());
    }
    let mut cluster = Cluster { zones: None, extra: 0, ..scenario.cluster.clone() };
    cluster.arrange(nodes);
    Some(cluster)
}

fn recorded_cluster(tables: Input, name: &str, terminal: &Terminal) -> Result<Cluster, CommandError> {
    let state = only_cluster(ClusterState::all_of(tables))?;
    state.notes().iter().for_each(|note| terminal.note(note));
    state.to_formed_scenario().map(|it| it.cluster).ok_or_else(|| {
        CommandError::Message(format!(
            "{name} does not show a whole and healthy cluster, which a review needs; `rcsim doctor {name}` says what is wrong"
        ))
    })
}

/// Gives a scenario the nodes of a real cluster. The error says what both have.
fn take_layout(scenario: &mut Scenario, mut recorded: Cluster) -> Result<(), String> {
    let own = &scenario.cluster;
    let counts = |it: &Cluster| (it.masters, it.replicas);
    if !own.names.is_empty() || !own.nodes.is_empty() || own.zones.is_some() {
        return Err("which nodes there are, or where they are".to_owned());
    }
    if ![counts(&Cluster::default()), counts(&recorded)].contains(&counts(own)) {
        return Err("how many nodes there are, and they differ".to_owned());
    }
    if !own.assumes_version() && !recorded.assumes_version() && own.version != recorded.version {
        return Err("the version, and they differ".to_owned());
    }
    if let Some(name) = super::subject::contradiction(&own.settings, &recorded.settings) {
        return Err(format!("what {name} is, and they differ"));
    }

    let mut cluster = own.clone();
    if !recorded.assumes_version() {
        cluster.set_version(recorded.version);
    }
    recorded.settings.retain(|(name, _)| own.settings.iter().all(|it| it.0 != *name));
    cluster.settings.extend(recorded.settings);
    cluster.arrange(recorded.nodes);
    scenario.cluster = cluster;
    Ok(())
}
