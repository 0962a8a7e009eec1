//! The key `redis-conf`: adds the settings of a redis.conf to the tree, before it is validated.
//!
//! So a saved scenario has the settings and needs no file. Secrets never enter the tree, and no message quotes a line.

mod files;
mod reading;
mod treatment;

use std::path::Path;

use rcsim_protocol::settings::{BUS_PROTECTION, Directive};
use rcsim_protocol::{Settings, Version};

use crate::code;
use crate::diagnostic::Diagnostics;
use crate::source::{Field, TreeData, TreeNode};
pub use files::ScenarioFiles;
use reading::Configuration;
use treatment::Treatment;

pub(crate) const KEY: &str = "redis-conf";
const ENDPOINT_TYPE: &str = "cluster-preferred-endpoint-type";

/// Adds the file's settings to those of the cluster, which take precedence.
pub(crate) fn apply(root: &mut TreeNode, files: Option<&dyn ScenarioFiles>, diagnostics: &mut Diagnostics) {
    let Some(cluster) = root.get("cluster") else { return };
    let Some(key) = cluster.get(KEY).cloned() else { return };
    let Some(path) = key.text() else { return };
    let version = cluster.get("version").and_then(TreeNode::text);
    let may_have_more = version.is_some_and(Version::may_be_unmeasured);
    let Some(version) = version.map_or(Some(Version::default()), Version::typed_or_stand_in) else { return };
    let files = files
        .ok_or(format!("cannot read {path}: only the command rcsim reads the files that a scenario names"));
    let mut file = match files.and_then(|files| reading::read(files, Path::new(path), version, may_have_more))
    {
        Ok(file) => file,
        Err(message) => {
            let error = diagnostics.error(code::BAD_CONF, key.place, message).at(&key.pointer);
            error.help("check the file and \"version\", or copy the settings that matter into \"settings\"");
            return;
        }
    };
    if locks_replicas_out(&file, cluster) {
        let message =
            format!("no replica can sync with {path}, because its masterauth differs from its requirepass");
        let error = diagnostics.error(code::BAD_CONF, key.place, message).at(&key.pointer);
        error.help("correct the file; if the servers get masterauth in another way, put \"masterauth\": \"\" into \"settings\"");
        return;
    }
    if let Some(refusing) = version_that_refuses_the_bus(&file, root, version) {
        let message = format!("{refusing} does not start with {path}, because its cluster bus has no TLS");
        let error = diagnostics.error(code::BAD_CONF, key.place, message).at(&key.pointer);
        error.help(format!("add \"{BUS_PROTECTION} no\" to the file; if the servers get it in another way, put it into \"settings\""));
        return;
    }
    let taken = choose(&mut file, root, version, path);
    for (message, help) in file.warnings {
        diagnostics.warning(code::NO_EFFECT, key.place, message).at(&key.pointer).help(help);
    }
    let Some(settings) = child(root, "cluster").and_then(|cluster| child(cluster, "settings")) else {
        return;
    };
    let TreeData::Object(fields) = &mut settings.data else { return };
    for name in taken {
        let data = TreeData::Text(file.settings.get(name).unwrap_or_default());
        let value = TreeNode { place: key.place, pointer: format!("{}/{name}", settings.pointer), data };
        fields.push(Field { key: name.to_owned(), key_place: key.place, value });
    }
}

/// The passwords are left out, so the simulated replicas would sync although the real ones cannot. With ACL users, the file
/// alone does not show whether they can.
fn locks_replicas_out(file: &Configuration, cluster: &TreeNode) -> bool {
    let Settings { requirepass, masterauth, masteruser, aclfile, user, .. } = &file.settings;
    let has_users = !masteruser.is_empty() || !aclfile.is_empty() || !user.0.is_empty();
    let has_replicas = cluster.get("replicas").and_then(TreeNode::number).is_none_or(|count| count != "0");
    let is_overridden = ["masterauth", "primaryauth"].iter().any(|name| !texts_of(name, cluster).is_empty());
    requirepass != masterauth && has_replicas && !has_users && !is_overridden
}

/// A version of the scenario that would not start with the file. rcsim opens the bus of its own nodes, so the run would
/// not show that.
fn version_that_refuses_the_bus(file: &Configuration, root: &TreeNode, first: Version) -> Option<Version> {
    if !texts_of(BUS_PROTECTION, root).is_empty() {
        return None;
    }
    let is_stated = file.named.contains(BUS_PROTECTION);
    let refuses = |version: &Version| match is_stated {
        true => file.settings.refuses_plain_bus(),
        false => !file.settings.tls_cluster && Settings::of(*version).refuses_plain_bus(),
    };
    let later = texts_of("version", root).into_iter().filter_map(Version::typed_or_stand_in);
    [first].into_iter().chain(later).find(refuses)
}

/// Returns the settings to add, and warns of the others.
fn choose(file: &mut Configuration, root: &TreeNode, version: Version, path: &str) -> Vec<&'static str> {
    let own =
        root.get("cluster").and_then(|cluster| cluster.get("settings")).map_or(&[][..], TreeNode::fields);
    let is_overridden =
        |name| own.iter().any(|field| Settings::directive(&field.key).is_some_and(|it| it.name == name));
    // A line that repeats a default matters after an upgrade to a version with another one.
    let versions =
        texts_of("version", root).into_iter().filter_map(Version::typed_or_stand_in).chain([version]);
    let defaults = Vec::from_iter(versions.map(|version| (version, Settings::of(version))));
    let differs = |it: &&Directive| {
        defaults.iter().any(|(version, defaults)| {
            it.is_in(*version) && defaults.get(it.name) != file.settings.get(it.name)
        })
    };
    let named = Settings::names().filter(|it| file.named.contains(it.name) && !is_overridden(it.name));
    let changed = Vec::from_iter(named.filter(differs));
    let names =
        |wanted| Vec::from_iter(changed.iter().filter(|it| Treatment::of(it) == wanted).map(|it| it.name));
    // Without host names, the nodes would send every client to "?".
    let lacks_names = file.settings.get(ENDPOINT_TYPE).as_deref() == Some("hostname")
        && texts_of("cluster-announce-hostname", root).is_empty();
    let (nameless, taken) =
        names(Treatment::Taken).into_iter().partition(|name| lacks_names && *name == ENDPOINT_TYPE);
    for (names, why, help) in [
        (
            names(Treatment::Secret),
            "so that results can be shared",
            "to simulate authentication, put made-up passwords into \"settings\"",
        ),
        (
            names(Treatment::Unsimulated),
            "as not simulated",
            "a real cluster may behave differently; to pass one on to a server binary, put it into \"settings\"",
        ),
        (
            nameless,
            "like the host names",
            "to use it, give each node a \"cluster-announce-hostname\" in \"nodes\"",
        ),
    ] {
        if !names.is_empty() {
            file.warnings.push((format!("left out of {path}, {why}: {}", names.join(", ")), help));
        }
    }
    taken
}

/// The values of a key, anywhere in a tree.
pub(crate) fn texts_of<'n>(key: &str, node: &'n TreeNode) -> Vec<&'n str> {
    let items = if let TreeData::List(items) = &node.data { &items[..] } else { &[] };
    let below = items.iter().chain(node.fields().iter().map(|field| &field.value));
    below.flat_map(|node| texts_of(key, node)).chain(node.get(key).and_then(TreeNode::text)).collect()
}

fn child<'n>(node: &'n mut TreeNode, key: &str) -> Option<&'n mut TreeNode> {
    let place = node.place;
    crate::overrides::step(node, key, place).ok()
}
