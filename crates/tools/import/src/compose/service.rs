//! A service of a compose file, as it is written.

use std::collections::BTreeMap;

use rcsim_protocol::Gather;
use rcsim_scenario::{Field, TextRange, TreeData, TreeNode, code};

use super::environment::{self, Environment};
use super::file::{Declared, judge, texts};
use super::health::{self, HealthCheck};
use super::image::names_redis;
use super::mounts::{self, Mount};
use super::ports::{self, Port};
use super::tree::flattened;
use super::{Import, network, plain, spec};

/// Containers of one service, at most.
const MOST_REPLICAS: u32 = 100;

/// A service.
pub(super) struct Service {
    pub(super) name: String,
    /// Its name in the file.
    pub(super) place: TextRange,
    pub(super) image: Option<(String, TextRange)>,
    pub(super) build: Option<Build>,
    /// What replaces the entrypoint and the command of the image.
    pub(super) entrypoint: Option<Vec<String>>,
    pub(super) command: Option<Vec<String>>,
    /// The place of the command in the file.
    pub(super) argv_place: TextRange,
    pub(super) environment: Environment,
    pub(super) mounts: Vec<Mount>,
    /// Its working directory.
    pub(super) folder: Option<String>,
    /// Its additional host names.
    pub(super) aliases: Vec<(String, TextRange)>,
    /// Names that only it knows, each with the service behind it.
    pub(super) links: Vec<(String, String)>,
    /// Names that only it knows, each with an address.
    pub(super) extra_hosts: BTreeMap<String, String>,
    pub(super) networks: Vec<network::Use>,
    /// Whose network it shares.
    pub(super) network_mode: Option<(String, TextRange)>,
    pub(super) ports: Vec<Port>,
    /// The services that it waits for, each with the condition.
    pub(super) waits_for: Vec<(String, String)>,
    pub(super) health: Option<HealthCheck>,
    pub(super) hostname: Option<String>,
    /// `on-failure`, `always` and the like.
    pub(super) restart: String,
    pub(super) replicas: u32,
    /// The reason why the Docker engine refuses to create its container.
    pub(super) conflict: Option<(String, TextRange)>,
    /// Whether its standard input stays open, because of `tty` or `stdin_open`.
    pub(super) has_open_input: bool,
    /// The user that runs its command, if the file names one.
    pub(super) user: Option<String>,
    /// The place of its `post_start` commands, if they call redis-cli.
    pub(super) post_start: Option<TextRange>,
}

/// How its image is built.
#[derive(Clone)]
pub(super) struct Build {
    pub(super) context: String,
    pub(super) dockerfile: String,
    /// The folders of `additional_contexts`, by their names.
    pub(super) other_contexts: BTreeMap<String, String>,
    /// The text of `dockerfile_inline`.
    pub(super) inline: Option<String>,
    /// The stage of the Dockerfile that is built, if not the last one.
    pub(super) target: Option<String>,
    pub(super) arguments: BTreeMap<String, String>,
    pub(super) place: TextRange,
}

/// Reads a service; `None` if it is none, which has been reported.
pub(super) fn read(field: &Field, declared: &Declared, import: &mut Import<'_>) -> Option<Service> {
    let node = &field.value;
    if !matches!(node.data, TreeData::Object(_)) {
        let message = format!("a service is a mapping, this is {}", node.describe());
        import.error(code::NOT_COMPOSE, node.place, message).at(&node.pointer);
        return None;
    }
    judge(node, &spec::SERVICE, import);
    let image = node.get("image").and_then(|node| Some((plain(node)?, node.place)));
    let build = node.get("build").map(build);
    if image.is_none() && build.is_none() {
        let message = format!("the service \"{}\" has neither an image nor a build", field.key);
        import.error(code::NOT_COMPOSE, field.key_place, message);
        return None;
    }
    let [entrypoint, command] = ["entrypoint", "command"].map(|key| node.get(key));
    let given = |node: Option<&TreeNode>, import: &mut Import<'_>| match node {
        Some(node) if !matches!(node.data, TreeData::Null) => super::command::words(node, import).map(Some),
        _ => Some(None),
    };
    let argv_place = command.or(entrypoint).map_or(field.key_place, |node| node.place);
    let mut aliases = Vec::new();
    for key in ["container_name", "hostname"] {
        aliases.extend(node.get(key).and_then(|node| Some((plain(node)?, node.place))));
    }
    let networks = network::uses(node.get("networks"), &mut aliases, import);
    let text = |key: &str| node.get(key).and_then(plain);
    let replicas = replicas(field, import);
    if let Some(signal) =
        node.get("stop_signal").filter(|node| !plain(node).is_some_and(|it| it.ends_with("TERM")))
    {
        import.ignore("stop_signal: a simulated node is told to end by SIGTERM", signal.place);
    }
    Some(Service {
        name: field.key.clone(),
        place: field.key_place,
        image,
        build,
        entrypoint: given(entrypoint, import)?,
        command: given(command, import)?,
        argv_place,
        environment: environment::read(node, import),
        mounts: mounts::read(node, declared, import),
        folder: text("working_dir"),
        aliases,
        links: links(node),
        extra_hosts: extra_hosts(node),
        networks,
        network_mode: node.get("network_mode").and_then(|node| Some((plain(node)?, node.place))),
        ports: ports::read(node, import),
        waits_for: waits_for(node),
        health: health::read(node),
        hostname: text("hostname"),
        restart: restart_of_deployment(node).or_else(|| text("restart")).unwrap_or_else(|| "no".to_owned()),
        replicas,
        conflict: super::consistency::engine_conflict(node),
        user: text("user"),
        has_open_input: ["tty", "stdin_open"].iter().any(|key| text(key).is_some_and(|it| it == "true")),
        post_start: node
            .get("post_start")
            .filter(|hooks| names_redis(&flattened(hooks)))
            .map(|hooks| hooks.place),
    })
}

/// `deploy.restart_policy` in the form of `restart`, which it overrides. Outside a swarm its delays have no effect.
fn restart_of_deployment(service: &TreeNode) -> Option<String> {
    let policy = service.get("deploy")?.get("restart_policy")?;
    let text = |key: &str| policy.get(key).and_then(plain);
    Some(match text("condition")?.as_str() {
        "any" | "always" | "unless-stopped" => "always".to_owned(),
        "on-failure" => format!("on-failure:{}", text("max_attempts").unwrap_or_default()),
        _ => "no".to_owned(),
    })
}

/// The number of containers of a service. More than rcsim simulates are reported as an error.
fn replicas(field: &Field, import: &mut Import<'_>) -> u32 {
    let node = &field.value;
    let deploy = node.get("deploy");
    let count = deploy.and_then(|deploy| deploy.get("replicas")).or(node.get("scale")).and_then(plain);
    let replicas = count.and_then(|count| count.parse::<u32>().ok()).unwrap_or(1);
    if replicas > MOST_REPLICAS {
        let message =
            format!("{replicas} containers of one service are too many: {MOST_REPLICAS} are simulated");
        import.error(code::NOT_SIMULATED, field.key_place, message);
    }
    replicas.min(MOST_REPLICAS)
}

fn build(node: &TreeNode) -> Build {
    let text = |key: &str| node.get(key).and_then(plain);
    let pairs = |key: &str| match node.get(key).map(|pairs| &pairs.data) {
        Some(TreeData::Object(fields)) => {
            fields.iter().filter_map(|field| Some((field.key.clone(), plain(&field.value)?))).gather()
        }
        Some(TreeData::List(elements)) => elements
            .iter()
            .filter_map(|element| {
                Some(plain(element)?.split_once('=')?)
                    .map(|(name, value)| (name.to_owned(), value.to_owned()))
            })
            .gather(),
        _ => BTreeMap::new(),
    };
    Build {
        context: text("context").or_else(|| plain(node)).unwrap_or_else(|| ".".to_owned()),
        dockerfile: text("dockerfile").unwrap_or_else(|| "Dockerfile".to_owned()),
        inline: text("dockerfile_inline"),
        target: text("target"),
        arguments: pairs("args"),
        other_contexts: pairs("additional_contexts"),
        place: node.place,
    }
}

/// `links: ["service:name"]`
fn links(service: &TreeNode) -> Vec<(String, String)> {
    let pair = |text: String| {
        let (service, name) = text.split_once(':').unwrap_or((&text, &text));
        (name.to_owned(), service.to_owned())
    };
    texts(service.get("links")).into_iter().map(pair).collect()
}

/// `extra_hosts`, as `name:address`, `name=address` or a mapping.
fn extra_hosts(service: &TreeNode) -> BTreeMap<String, String> {
    let Some(node) = service.get("extra_hosts") else { return BTreeMap::new() };
    let own = node.fields().iter().filter_map(|field| Some((field.key.clone(), plain(&field.value)?)));
    let listed = node.elements().iter().filter_map(|element| {
        let text = plain(element)?;
        let (name, address) = text.split_once(['=', ':'])?;
        Some((name.to_owned(), address.to_owned()))
    });
    own.chain(listed).gather()
}

/// `depends_on`, as a list or with conditions.
fn waits_for(service: &TreeNode) -> Vec<(String, String)> {
    let Some(node) = service.get("depends_on") else { return Vec::new() };
    let started = "service_started".to_owned();
    let listed = node.elements().iter().filter_map(|element| Some((plain(element)?, started.clone())));
    let named = node.fields().iter().map(|field| {
        let condition = field.value.get("condition").and_then(plain);
        (field.key.clone(), condition.unwrap_or_else(|| started.clone()))
    });
    listed.chain(named).collect()
}
