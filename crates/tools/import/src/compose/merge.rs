//! Docker's rules for putting one file, or one service, over another one.
//!
//! Mappings are merged, lists are joined, other values are replaced, and null changes nothing. The exceptions are listed
//! in `merge`. `!reset` and `!override` first remove the earlier value.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::Gather;
use rcsim_scenario::{Field, TreeData, TreeNode, code, is_free};

use super::tree::{child, children, field, in_place_of};
use super::{Import, paths, plain};
use crate::yaml::Tag;

/// The lists of a service in which the last of several entries with one target applies, so that their order matters.
const MOUNT_LISTS: [&str; 3] = ["volumes", "secrets", "configs"];

/// The keys that a file removes from the files before it.
#[derive(Default)]
pub(super) struct Resets {
    is_removed: bool,
    inner: BTreeMap<String, Resets>,
}

impl Resets {
    /// Takes the tags out of a tree, and with them the values under `!reset`.
    pub(super) fn extract(node: &mut TreeNode) -> Resets {
        let mut resets = Resets { is_removed: Tag::take(node).is_some(), ..Resets::default() };
        match &mut node.data {
            TreeData::List(elements) => {
                elements.retain(|element| Tag::of(element) != Some(Tag::Reset));
                elements.iter_mut().for_each(|element| _ = Resets::extract(element));
            }
            TreeData::Object(fields) => fields.retain_mut(|field| {
                let is_kept = Tag::of(&field.value) != Some(Tag::Reset);
                let inner = Resets::extract(&mut field.value);
                if inner.is_removed || !inner.inner.is_empty() {
                    resets.inner.insert(field.key.clone(), inner);
                }
                is_kept
            }),
            _ => (),
        }
        resets
    }

    /// The resets inside one service.
    pub(super) fn of_service(&self, name: &str) -> Option<&Resets> {
        self.inner.get("services")?.inner.get(name)
    }

    /// Removes the keys from an earlier value.
    pub(super) fn apply(&self, node: &mut TreeNode) {
        let TreeData::Object(fields) = &mut node.data else { return };
        fields.retain_mut(|field| {
            let Some(inner) = self.inner.get(&field.key) else { return true };
            inner.apply(&mut field.value);
            !inner.is_removed
        });
    }
}

/// Puts `above` over `below`, which are both at this path of a file.
pub(super) fn merge(below: &mut TreeNode, mut above: TreeNode, path: &[&str], import: &mut Import<'_>) {
    let is_null = matches!(above.data, TreeData::Null);
    let convert: fn(&mut TreeNode) = match path {
        ["services", _, "command" | "entrypoint"] | ["services", _, "healthcheck", "test"] => {
            return *below = above;
        }
        ["services", _, key @ ("depends_on" | "networks")] if is_null => {
            import.error_once(
                code::NOT_COMPOSE,
                above.place,
                format!("Docker cannot merge an empty \"{key}\"; write !reset null"),
            );
            return;
        }
        ["services", _, "ulimits", _] | ["networks", _, "ipam", "config"] if !is_null => {
            return *below = above;
        }
        ["services", _, "environment" | "labels" | "annotations" | "sysctls" | "extra_hosts"]
        | ["services", _, "build", "args" | "labels" | "additional_contexts" | "extra_hosts" | "ssh"]
        | ["services", _, "deploy", "labels"]
        | ["networks" | "volumes" | "configs" | "secrets", _, "labels"] => to_assignments,
        ["services", _, "env_file" | "label_file" | "tmpfs" | "dns" | "dns_search"] => to_list,
        ["services", _, "depends_on"] => to_conditions,
        ["services", _, "networks" | "models"] => to_mapping,
        ["services", _, "build"] => to_build,
        _ => |_| (),
    };
    convert(below);
    convert(&mut above);
    match (&mut below.data, above.data) {
        (_, TreeData::Null) => (),
        (TreeData::Object(old), TreeData::Object(new)) => merge_fields(old, new, path, import),
        (TreeData::List(old), TreeData::List(mut new)) => match path {
            ["services", _, key] if MOUNT_LISTS.contains(key) => {
                keep_last(&mut new, &|mount| Some(spelling(mount)));
                old.extend(new);
            }
            _ => {
                old.extend(new);
                keep_last(old, &plain);
            }
        },
        (TreeData::Object(_) | TreeData::List(_), data) => {
            let above = TreeNode { data, ..above };
            let key = path.last().unwrap_or(&"");
            let old = below.describe();
            let new = above.describe();
            import.error_once(
                code::NOT_COMPOSE,
                above.place,
                format!("\"{key}\" was {old} before, and cannot be merged with {new}"),
            );
        }
        (_, data) => *below = TreeNode { data, ..above },
    }
}

fn merge_fields(old: &mut Vec<Field>, new: Vec<Field>, path: &[&str], import: &mut Import<'_>) {
    let known: BTreeMap<String, usize> = old.iter().map(|field| field.key.clone()).zip(0..).gather();
    for field in new {
        match known.get(&field.key) {
            Some(&index) if is_free(&field.key) && path != ["services"] => old[index] = field,
            Some(&index) => {
                old[index].key_place = field.key_place;
                merge(&mut old[index].value, field.value, &[path, &[field.key.as_str()]].concat(), import);
            }
            None => old.push(field),
        }
    }
}

/// Removes the mounts that a document repeats from an earlier or included one. Docker has rewritten the earlier short forms by
/// then, so it recognises only a mount in the long form.
pub(super) fn remove_mounts_of_earlier_documents(root: &mut TreeNode, earlier: &TreeNode) {
    let earlier = earlier.get("services").map(TreeNode::fields).unwrap_or_default();
    let earlier: BTreeMap<&str, &TreeNode> = earlier.iter().map(|it| (it.key.as_str(), &it.value)).gather();
    let Some(TreeNode { data: TreeData::Object(services), .. }) = child(root, "services") else { return };
    for Field { key, value, .. } in services {
        if let Some(base) = earlier.get(key.as_str()) {
            remove_repeated_mounts(value, base, |mount| mount.text().is_none().then(|| spelling(mount)));
        }
    }
}

/// Removes the mounts that a service repeats from the service that it extends. Docker recognises a short form only inside
/// one file.
pub(super) fn remove_mounts_of_base(service: &mut TreeNode, base: &TreeNode) {
    remove_repeated_mounts(service, base, |mount| {
        Some((mount.text().map(|_| mount.place.source), spelling(mount)))
    });
}

/// Docker does not add a mount again that it recognises by its `identity`, so that mount replaces no other one with the same
/// target.
fn remove_repeated_mounts<T: Ord>(
    service: &mut TreeNode,
    base: &TreeNode,
    identity: fn(&TreeNode) -> Option<T>,
) {
    for key in MOUNT_LISTS {
        let known: BTreeSet<T> =
            base.get(key).into_iter().flat_map(TreeNode::elements).filter_map(identity).gather();
        if let Some(TreeNode { data: TreeData::List(own), .. }) = child(service, key) {
            own.retain(|mount| identity(mount).is_none_or(|identity| !known.contains(&identity)));
        }
    }
}

/// A value as it is written, apart from the order of its keys.
fn spelling(node: &TreeNode) -> String {
    let fields: BTreeSet<String> =
        node.fields().iter().map(|it| it.key.clone() + ": " + &spelling(&it.value)).gather();
    plain(node).unwrap_or_else(|| format!("{{{}}}", Vec::from_iter(fields).join("\n")))
}

/// Removes the elements of lists that later elements replace, such as a volume with the same target.
pub(super) fn remove_replaced(root: &mut TreeNode) {
    for service in children(child(root, "services")) {
        let TreeData::Object(fields) = &mut service.data else { continue };
        for Field { key, value, .. } in fields {
            let TreeData::List(elements) = &mut value.data else { continue };
            let text = |node: &TreeNode, key: &str| node.get(key).and_then(plain);
            let source = |node: &TreeNode| plain(node).or_else(|| text(node, "source"));
            match key.as_str() {
                "environment" => keep_last(elements, &|it| Some(plain(it)?.split('=').next()?.to_owned())),
                "env_file" => keep_last(elements, &|it| plain(it).or_else(|| text(it, "path"))),
                "volumes" => {
                    // Docker compares the targets as they are written, and later once more without a `/` at the end.
                    keep_last(elements, &|volume| written_target(volume).map(str::to_owned));
                    elements.iter_mut().for_each(normalize_short_target);
                    keep_last(elements, &mount_target);
                }
                "ports" => keep_last(elements, &port_identity),
                "secrets" => keep_last(elements, &|it| {
                    text(it, "target").or(Some(format!("/run/secrets/{}", source(it)?)))
                }),
                "configs" => {
                    keep_last(elements, &|it| text(it, "target").or(Some(format!("/{}", source(it)?))))
                }
                "tmpfs" | "links" | "profiles" => keep_last(elements, &plain),
                _ => (),
            }
        }
    }
}

/// Writes the keys that have a short and a long form in the long one, in which later files can reset their parts.
pub(super) fn expand_short_forms(root: &mut TreeNode) {
    for service in children(child(root, "services")) {
        child(service, "depends_on").into_iter().for_each(to_conditions);
        child(service, "networks").into_iter().for_each(to_mapping);
        child(service, "build").into_iter().for_each(to_build);
        child(service, "env_file").into_iter().for_each(to_list);
    }
}

/// The path at which a volume is mounted.
pub(super) fn mount_target(volume: &TreeNode) -> Option<String> {
    written_target(volume).map(paths::normalized)
}

/// Removes a `/` at the end of the target in `source:target:mode`.
fn normalize_short_target(volume: &mut TreeNode) {
    let TreeData::Text(text) = &mut volume.data else { return };
    let mut parts = paths::volume_parts(text);
    let index = usize::from(parts.len() > 1);
    if let Some(target) = parts[index].strip_suffix('/').filter(|target| !target.is_empty()) {
        parts[index] = target;
        *text = parts.join(":");
    }
}

fn written_target(volume: &TreeNode) -> Option<&str> {
    let short = volume.text().and_then(|text| paths::volume_parts(text).into_iter().take(2).next_back());
    volume.get("target").and_then(TreeNode::text).or(short)
}

/// Reports a volume such as `:/data`. Docker refuses it even if a later volume replaces it.
pub(super) fn check_volume_sources(root: &TreeNode, import: &mut Import<'_>) {
    let services = root.get("services").map(TreeNode::fields).unwrap_or_default();
    for volume in
        services.iter().filter_map(|service| service.value.get("volumes")).flat_map(TreeNode::elements)
    {
        if volume.text().is_some_and(|text| text.starts_with(':')) {
            import.error_once(code::NOT_COMPOSE, volume.place, "this volume has nothing before its colon");
        }
    }
}

fn port_identity(port: &TreeNode) -> Option<String> {
    let text = |key: &str| port.get(key).and_then(plain).unwrap_or_default();
    let long =
        || format!("{}:{}:{}/{}", text("host_ip"), text("published"), text("target"), text("protocol"));
    let whole = plain(port).unwrap_or_else(long);
    Some(whole.trim_start_matches(':').trim_end_matches("tcp").trim_end_matches('/').to_owned())
}

/// Keeps the last element of each identity, at the position of the first.
fn keep_last(elements: &mut Vec<TreeNode>, identity: &dyn Fn(&TreeNode) -> Option<String>) {
    let mut positions = BTreeMap::new();
    for element in std::mem::take(elements) {
        match identity(&element).map(|identity| positions.entry(identity)) {
            Some(Entry::Occupied(known)) => elements[*known.get()] = element,
            Some(Entry::Vacant(new)) => {
                new.insert(elements.len());
                elements.push(element);
            }
            None => elements.push(element),
        }
    }
}

/// Turns a mapping into a list of `NAME=value`.
fn to_assignments(node: &mut TreeNode) {
    let TreeData::Object(fields) = &node.data else { return };
    let assignments = fields.iter().flat_map(|Field { key, value, .. }| {
        let values = if value.elements().is_empty() { std::slice::from_ref(value) } else { value.elements() };
        let text = move |value| plain(value).map_or_else(|| key.clone(), |value| format!("{key}={value}"));
        values.iter().map(move |value| in_place_of(value, TreeData::Text(text(value))))
    });
    node.data = TreeData::List(assignments.collect());
}

fn to_list(node: &mut TreeNode) {
    to_assignments(node);
    if node.text().is_some() {
        node.data = TreeData::List(vec![node.clone()]);
    }
}

/// Turns a list of names into a mapping without values.
fn to_mapping(node: &mut TreeNode) {
    let TreeData::List(names) = &mut node.data else { return };
    keep_last(names, &plain);
    let fields =
        names.iter().map(|name| field(&plain(name).unwrap_or_default(), in_place_of(name, TreeData::Null)));
    node.data = TreeData::Object(fields.collect());
}

/// Turns a list of services into a mapping with their conditions.
fn to_conditions(node: &mut TreeNode) {
    if matches!(node.data, TreeData::List(_)) {
        to_mapping(node);
        for service in children(Some(node)) {
            let condition =
                field("condition", in_place_of(service, TreeData::Text("service_started".to_owned())));
            let required = field("required", in_place_of(service, TreeData::Flag(true)));
            service.data = TreeData::Object(vec![condition, required]);
        }
    }
}

fn to_build(node: &mut TreeNode) {
    if node.text().is_some() {
        node.data = TreeData::Object(vec![field("context", node.clone())]);
    }
}
