//! Reads the compose file: its services, networks, and the files that it names.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::{Gather, SharedSort};
use rcsim_scenario::{Field, TextRange, TreeData, TreeNode, code, is_free, nearest};

use super::interpolate::Lookup;
use super::network::ComposeNetwork;
use super::service::{self, Service};
use super::spec::{self, Keys};
use super::{Import, consistency, network, plain};

/// Maximum number of services in a project.
const MOST_SERVICES: usize = 2_000;

/// The contents of a compose file.
pub(super) struct File {
    /// Its name, if it gives itself one.
    pub(super) name: Option<String>,
    pub(super) services: Vec<Service>,
    pub(super) networks: Vec<ComposeNetwork>,
}

impl File {
    /// The links of all services, each as a name and its service.
    pub(super) fn links(&self) -> Vec<&(String, String)> {
        self.services.iter().flat_map(|service| &service.links).collect()
    }
}

/// What stands beside the services and is mounted into them.
pub(super) struct Declared {
    pub(super) volumes: BTreeSet<String>,
    /// Configs and secrets by their kind and name: a path, or a text.
    pub(super) contents: BTreeMap<(&'static str, String), FileSource>,
}

/// Where the text of a config or secret comes from.
#[derive(Clone)]
pub(super) enum FileSource {
    File(String),
    Text(String),
    /// It is kept by Docker.
    External,
}

/// Refuses YAML files of other programs by their keys at the top, since they may be templates that are no valid YAML.
pub(super) fn refuse_other_formats(text: &str, source: usize, import: &mut Import<'_>) -> Option<()> {
    let find = |key: &str| {
        let is_key = |&start: &usize| {
            let before = &text[..start];
            (before.is_empty() || before.ends_with('\n') || before == "{")
                && text[start + key.len()..].starts_with(':')
        };
        let start = text.match_indices(key).map(|(start, _)| start).find(is_key)?;
        Some(TextRange { source, start, end: start + key.len() })
    };
    let (place, message, help) = match (find("services"), find("apiVersion"), find("scenario_id")) {
        _ if text.starts_with("%YAML 1.2") => (
            TextRange { source, start: 0, end: "%YAML 1.2".len() },
            "Docker Compose refuses this directive: found incompatible YAML document",
            "remove the line",
        ),
        (None, Some(place), _) => (
            place,
            "this is a Kubernetes manifest, which rcsim does not read",
            "describe its pods in a scenario, as the section Kubernetes of docs/reference/imports/compose.md shows",
        ),
        (None, _, Some(place)) => (
            place,
            "this is a scenario file of valkey-fuzzer",
            "rcsim run reads it directly; rcsim import fuzzer converts it to a scenario",
        ),
        _ => return Some(()),
    };
    import.error(code::NOT_COMPOSE, place, message).help(help);
    None
}

/// Reads a file; `None` if there was an error, which has been reported.
pub(super) fn read(root: &TreeNode, import: &mut Import<'_>) -> Option<File> {
    judge(root, &spec::FILE, import);
    let declared = declared(root, import);
    let networks = network::read(root.get("networks"), import);
    let Some(list) = root.get("services").filter(|node| !node.fields().is_empty()) else {
        let help = "services are listed under the key \"services\"";
        import.error(code::NOT_COMPOSE, root.place, "this file has no services").help(help);
        return None;
    };
    if let Some(field) = list.fields().get(MOST_SERVICES) {
        let message = format!("this project has too many services: the limit is {MOST_SERVICES}");
        import.error(code::TOO_LARGE, field.key_place, message);
        return None;
    }
    let chosen = chosen(list, import)?;
    consistency::check(root, &chosen, import);
    let mut services: Vec<Service> =
        chosen.into_iter().filter_map(|field| service::read(field, &declared, import)).collect();
    share_builds(&mut services);
    Some(File { name: root.get("name").and_then(plain), services, networks })
}

/// Gives a service the build of another service whose image it names.
fn share_builds(services: &mut [Service]) {
    let name = |service: &Service| Some(service.image.as_ref()?.0.trim_end_matches(":latest").to_owned());
    let builds: BTreeMap<_, _> = services.iter().filter_map(|it| name(it).zip(it.build.clone())).gather();
    for service in services.iter_mut().filter(|service| service.build.is_none()) {
        service.build = name(service).and_then(|name| builds.get(&name).cloned());
    }
}

/// The services that `docker compose up` starts: those without a profile, and those of the active ones.
fn chosen<'t>(list: &'t TreeNode, import: &mut Import<'_>) -> Option<Vec<&'t Field>> {
    let active = import.profiles.clone();
    let is_active = |name: &String| active.iter().any(|one| one == name || one == "*");
    let mut chosen = Vec::new();
    let mut others = Vec::new();
    let mut known = Vec::<String>::new();
    for field in list.fields() {
        let own: Vec<String> = texts(field.value.get("profiles"));
        if own.is_empty() || own.iter().any(is_active) {
            chosen.push(field);
        } else {
            others.push(field);
            known.extend(own);
        }
    }
    // The first one is proposed.
    known.shared_sort_by_key(|name| (!name.contains("cluster"), name.clone()));
    known.dedup();
    import.idle_profiles.clone_from(&known);
    if chosen.is_empty() {
        let message = format!("every service of this file has a profile: {}", known.join(", "));
        let help = format!("choose one with --profile, such as --profile {}", known.first()?);
        import.error(code::NOT_SIMULATED, others.first()?.key_place, message).help(help);
        return None;
    }
    for field in others {
        super::command::check_idle(&field.value, import);
        let what = format!("the service {}, whose profile is not active", field.key);
        import.ignore(&what, field.key_place);
    }
    Some(chosen)
}

fn declared(root: &TreeNode, import: &mut Import<'_>) -> Declared {
    let fields = |key: &str| root.get(key).map(TreeNode::fields).unwrap_or_default();
    for volume in fields("volumes")
        .iter()
        .filter(|it| it.value.get("external").is_some_and(|it| it.flag() != Some(false)))
    {
        let name = volume
            .value
            .get("name")
            .and_then(plain)
            .filter(|name| !name.is_empty())
            .unwrap_or(volume.key.clone());
        import.note(format!(
            "a service with the external volume \"{name}\" starts only if it exists: docker volume create {}",
            shell_words::quote(&name)
        ));
    }
    let mut contents = BTreeMap::new();
    for kind in ["configs", "secrets"] {
        for field in fields(kind) {
            let text = |key: &str| field.value.get(key).and_then(plain);
            let content = match (text("file"), text("content"), text("environment")) {
                (Some(path), ..) => FileSource::File(path),
                (_, Some(text), _) => FileSource::Text(text),
                (.., Some(name)) => FileSource::Text(import.value(&name).unwrap_or_default()),
                _ => FileSource::External,
            };
            contents.insert((kind, field.key.clone()), content);
        }
    }
    Declared { volumes: fields("volumes").iter().map(|field| field.key.clone()).gather(), contents }
}

/// One text, or a list of them.
pub(super) fn texts(node: Option<&TreeNode>) -> Vec<String> {
    let Some(node) = node else { return Vec::new() };
    match &node.data {
        TreeData::List(elements) => elements.iter().filter_map(plain).collect(),
        TreeData::Object(fields) => fields.iter().map(|field| field.key.clone()).collect(),
        _ => plain(node).into_iter().collect(),
    }
}

/// Ignores or refuses the unsupported keys of a mapping.
pub(super) fn judge(node: &TreeNode, keys: &Keys, import: &mut Import<'_>) {
    for Field { key, key_place, value } in node.fields() {
        if keys.ignored.contains(&key.as_str()) {
            import.ignore(key, *key_place);
        } else if let Some((_, why)) = keys.missing.iter().find(|(other, _)| other == key) {
            let message = format!("\"{key}\" cannot be simulated: {why}");
            import.error(code::NOT_SIMULATED, *key_place, message).at(&value.pointer);
        }
    }
}

/// Reports a key that the specification does not have.
pub(super) fn refuse_if_unknown(
    Field { key, key_place, value }: &Field,
    keys: &Keys,
    import: &mut Import<'_>,
) {
    let known =
        || keys.read.iter().chain(keys.ignored).chain(keys.missing.iter().map(|(key, _)| key)).copied();
    if is_free(key) || known().any(|other| other == key) {
        return;
    }
    if let Some(error) =
        import.error_once(code::NOT_COMPOSE, *key_place, format!("{} has no key \"{key}\"", keys.of))
    {
        error.at(&value.pointer).help = nearest(key, known()).map(|near| format!("did you mean \"{near}\"?"));
    }
}
