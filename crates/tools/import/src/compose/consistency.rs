//! The checks that Docker Compose makes across keys and services before it starts any of them.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_protocol::Gather;
use rcsim_scenario::{Field, TextRange, TreeNode, code};

use super::file::texts;
use super::{Import, merge, paths, plain};

/// Reports contradictions in the services that start, and their references to what the project lacks.
pub(super) fn check(root: &TreeNode, chosen: &[&Field], import: &mut Import<'_>) {
    let names = |key: &str| section(root, key).iter().map(|field| field.key.as_str()).gather::<BTreeSet<_>>();
    let all = names("services");
    let networks = names("networks");
    let started: BTreeSet<&str> = chosen.iter().map(|field| field.key.as_str()).gather();
    let mut mistakes = Vec::new();
    let mut containers = BTreeSet::new();
    let mut waits = LiteMap::new_vec();
    for Field { key: name, value: service, .. } in chosen {
        mistakes.extend(contradictions(service));
        for network in section(service, "networks") {
            if network.key != "default" && !networks.contains(network.key.as_str()) {
                mistakes.push((
                    network.key_place,
                    format!("the network \"{}\" is not declared under \"networks\"", network.key),
                ));
            }
        }
        if let Some(node) = service.get("container_name").filter(|node| !containers.insert(node.text())) {
            mistakes
                .push((node.place, format!("the container_name of \"{name}\" is taken by another service")));
        }
        let mut awaited = dependencies(service);
        awaited.retain(|Dependency { name: other, place, is_required }| {
            match (started.contains(other), all.contains(other)) {
                (false, false) => mistakes.push((
                    *place,
                    format!("\"{name}\" depends on \"{other}\", and there is no such service"),
                )),
                (false, true) if *is_required => {
                    mistakes.push((
                        *place,
                        format!(
                            "\"{name}\" depends on \"{other}\", whose profile is not active: add --profile"
                        ),
                    ));
                }
                _ => (),
            }
            started.contains(other)
        });
        waits.insert(name.as_str(), awaited);
    }
    mistakes.extend(cycle(&waits));
    for content in ["configs", "secrets"].into_iter().flat_map(|kind| section(root, kind)) {
        let has = |key: &&str| content.value.get(key).is_some();
        let sources = ["file", "content", "environment"].into_iter().filter(has).count();
        if sources > 1 || sources == 0 && !has(&"external") && !has(&"driver") {
            mistakes.push((
                content.key_place,
                format!("\"{}\" needs exactly one of file, content and environment", content.key),
            ));
        }
    }
    for (place, message) in mistakes {
        import.error_once(code::NOT_COMPOSE, place, message);
    }
}

fn section<'t>(node: &'t TreeNode, key: &str) -> &'t [Field] {
    node.get(key).map(TreeNode::fields).unwrap_or_default()
}

fn list<'t>(node: &'t TreeNode, key: &str) -> &'t [TreeNode] {
    node.get(key).map(TreeNode::elements).unwrap_or_default()
}

/// The mistakes inside one service.
fn contradictions(service: &TreeNode) -> Vec<(TextRange, String)> {
    let mut found = Vec::new();
    let mut refuse =
        |node: Option<&TreeNode>, message: &str| found.extend(node.map(|it| (it.place, message.to_owned())));
    let inner = |outer: &str, key: &str| service.get(outer).and_then(|node| node.get(key));
    let mode = service.get("network_mode").filter(|mode| mode.text() != Some(""));
    refuse(
        if section(service, "networks").is_empty() { None } else { mode },
        "a service has network_mode or networks, not both",
    );
    let scale = service.get("scale");
    let replicas = inner("deploy", "replicas");
    refuse(
        scale.filter(|scale| replicas.is_some_and(|it| plain(it) != plain(scale))),
        "scale and deploy.replicas differ",
    );
    let count = replicas.or(scale).and_then(plain).and_then(|count| count.parse::<u64>().ok()).unwrap_or(1);
    let container = service.get("container_name");
    refuse(
        if count > 1 { container } else { None },
        "several containers of a service cannot share one container_name",
    );
    let is_name = |name: &str| {
        name.len() > 1 && name.bytes().all(|it| it.is_ascii_alphanumeric() || b"_.-".contains(&it))
    };
    let message = "a container_name has at least two characters: letters, digits and _ . -";
    refuse(container.filter(|node| !node.text().is_some_and(is_name)), message);
    let kind = inner("healthcheck", "test").and_then(|test| test.elements().first());
    let message = "the list of a health check begins with CMD, CMD-SHELL or NONE";
    refuse(kind.filter(|kind| !matches!(kind.text(), Some("CMD" | "CMD-SHELL" | "NONE"))), message);
    let inline = inner("build", "dockerfile_inline");
    refuse(inline.and(inner("build", "dockerfile")), "a build has dockerfile or dockerfile_inline, not both");
    let image =
        service.get("image").filter(|image| image.text() == Some("") && service.get("build").is_none());
    refuse(image, "the name of this image is empty");
    let image = service.get("image").filter(|image| image.text().is_some_and(is_incomplete_image));
    refuse(image, "a part of this image name is empty, so Docker refuses it: invalid reference format");
    let lacks_address = |host: &&TreeNode| host.text().is_some_and(|text| !text.contains([':', '=']));
    refuse(list(service, "extra_hosts").iter().find(lacks_address), "an extra host is NAME=ADDRESS");
    let target = |text: String| paths::normalized(text.split(':').next().unwrap_or_default());
    let in_memory: BTreeSet<String> = texts(service.get("tmpfs")).into_iter().map(target).gather();
    let is_taken = |volume: &&TreeNode| merge::mount_target(volume).is_some_and(|it| in_memory.contains(&it));
    refuse(list(service, "volumes").iter().find(is_taken), "tmpfs is mounted at the same path");
    found
}

/// Keys of a service that Compose accepts and the Docker engine refuses: the reason, and the place.
pub(super) fn engine_conflict(service: &TreeNode) -> Option<(String, TextRange)> {
    let mode = service.get("network_mode").and_then(TreeNode::text).unwrap_or_default();
    let is_shared = mode.starts_with("service:") || mode.starts_with("container:");
    let has_value = |key: &&str| {
        service.get(key).is_some_and(|it| !texts(Some(it)).is_empty() || !it.elements().is_empty())
    };
    if let Some(key) = ["ports", "hostname", "extra_hosts"].into_iter().find(has_value)
        && is_shared
    {
        return Some((
            format!("\"{key}\" conflicts with the network of another container"),
            service.get(key)?.place,
        ));
    }
    let is_refused = |name: &String| name.starts_with("vm.") || (mode == "host" && name.starts_with("net."));
    let name = texts(service.get("sysctls")).into_iter().find(is_refused)?;
    Some((format!("the sysctl {name} belongs to the machine"), service.get("sysctls")?.place))
}

/// Whether the registry, the name or the tag of an image is missing, as an unset variable leaves it.
pub(super) fn is_incomplete_image(name: &str) -> bool {
    name.ends_with([':', '/'])
        || name.starts_with([':', '/'])
        || [":-", "//", "/:"].iter().any(|gap| name.contains(gap))
}

/// A service that starts before another one.
struct Dependency<'t> {
    name: &'t str,
    place: TextRange,
    is_required: bool,
}

/// The services of `depends_on`, `links` and `network_mode`.
fn dependencies(service: &TreeNode) -> Vec<Dependency<'_>> {
    let written = section(service, "depends_on").iter().map(|field| {
        let is_required = field.value.get("required").and_then(TreeNode::flag) != Some(false);
        Dependency { name: &field.key, place: field.key_place, is_required }
    });
    let linked =
        list(service, "links").iter().filter_map(|link| Some((link.text()?.split(':').next()?, link.place)));
    let shared = service
        .get("network_mode")
        .and_then(|mode| Some((mode.text()?.strip_prefix("service:")?, mode.place)));
    written
        .chain(linked.chain(shared).map(|(name, place)| Dependency { name, place, is_required: true }))
        .collect()
}

/// A dependency that closes a cycle.
fn cycle(waits: &LiteMap<&str, Vec<Dependency<'_>>>) -> Option<(TextRange, String)> {
    // Whether the search has left a service again, for each service that it has entered.
    let mut is_done: LiteMap<&str, bool> = LiteMap::new();
    for (&first, awaited) in waits {
        let mut stack = vec![(first, awaited.iter())];
        is_done.entry(first).or_insert(false);
        while let Some((name, rest)) = stack.last_mut() {
            let Some(next) = rest.next() else {
                is_done.insert(*name, true);
                stack.pop();
                continue;
            };
            match is_done.get(next.name) {
                Some(true) => (),
                Some(false) => {
                    return Some((
                        next.place,
                        format!("\"{}\" waits for itself, through \"{name}\"", next.name),
                    ));
                }
                None => {
                    is_done.insert(next.name, false);
                    stack.push((next.name, waits[&next.name].iter()));
                }
            }
        }
    }
    None
}
