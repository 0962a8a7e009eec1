//! Settings that the model lacks, and that only server binaries get.
//!
//! They stand among the other settings with the prefix `binary:`. The reader adds that prefix to an unknown setting if
//! a binary runs, or if the scenario names a release that may have it, so that a saved scenario opens anywhere.

use rcsim_protocol::settings::{DirectiveEffect, Releases};
use rcsim_protocol::{Settings, Version};

use crate::diagnostic::Diagnostics;
use crate::source::{Field, TreeData, TreeNode};
use crate::suggest::nearest;
use crate::{code, is_free, settings};

/// Before the name of a setting that only server binaries get.
pub const BINARY_SETTING: &str = "binary:";

/// Lines of redis.conf that are no settings. A scenario must not make a server read a file or load a library.
const COMMANDS: [&str; 5] = ["include", "loadmodule", "replicaof", "sentinel", "slaveof"];

/// Whether this name may be that of a setting which rcsim does not know, and is not just a misspelt one.
pub fn may_be_new_setting(name: &str) -> bool {
    is_setting_name(name) && nearest(name, Settings::names().map(|directive| directive.name)).is_none()
}

/// Adds the prefix to the settings of a tree that the model does not know.
pub(crate) fn mark(root: &mut TreeNode, has_binaries: bool, diagnostics: &mut Diagnostics) {
    let version =
        root.get("cluster").and_then(|cluster| cluster.get("version")?.text()).unwrap_or_default().to_owned();
    mark_below(root, &version, has_binaries, diagnostics);
}

/// The name and the value of a checked setting with the prefix.
pub(crate) fn read(field: &Field) -> Option<(String, String)> {
    field.key.strip_prefix(BINARY_SETTING)?;
    Some((field.key.clone(), settings::text(field).ok()?))
}

/// Checks a setting with the prefix.
pub(crate) fn check(name: &str, field: &Field, diagnostics: &mut Diagnostics) {
    let (place, message) = match settings::text(field) {
        _ if !is_setting_name(name) => (field.key_place, format!("\"{name}\" is not the name of a setting")),
        // The server would take it for its next option.
        Ok(value) if value.starts_with("--") => {
            (field.value.place, "a value cannot begin with \"--\"".to_owned())
        }
        Ok(_) => return,
        Err(message) => (field.value.place, message),
    };
    let error = diagnostics.error(code::BAD_SETTING, place, message).at(&field.value.pointer);
    error.help("give a setting as CONFIG GET names and prints it");
}

fn is_setting_name(name: &str) -> bool {
    let is_allowed =
        |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || "-_.".contains(letter);
    name.starts_with(|letter: char| letter.is_ascii_lowercase())
        && name.chars().all(is_allowed)
        && !COMMANDS.contains(&name)
}

/// `version` is that of the cluster, which a node or a restart may replace.
fn mark_below(node: &mut TreeNode, version: &str, has_binaries: bool, diagnostics: &mut Diagnostics) {
    let version = node.get("version").and_then(TreeNode::text).unwrap_or(version).to_owned();
    match &mut node.data {
        TreeData::List(items) => {
            items.iter_mut().for_each(|item| mark_below(item, &version, has_binaries, diagnostics));
        }
        TreeData::Object(fields) => {
            for field in fields.iter_mut().filter(|field| !is_free(&field.key)) {
                match &mut field.value.data {
                    TreeData::Object(settings) if field.key == "settings" => {
                        settings
                            .iter_mut()
                            .for_each(|it| mark_setting(it, &version, has_binaries, diagnostics));
                    }
                    _ => mark_below(&mut field.value, &version, has_binaries, diagnostics),
                }
            }
        }
        _ => {}
    }
}

fn mark_setting(field: &mut Field, version: &str, has_binaries: bool, diagnostics: &mut Diagnostics) {
    let may_know_more = has_binaries || Version::may_be_unmeasured(version);
    let is_new = || match Settings::directive(&field.key) {
        None => !is_free(&field.key) && may_be_new_setting(&field.key),
        // A value that the model would have to act on stays an error, because a run without it would mislead.
        Some(directive) => {
            // A patch release can get the setting of a later series.
            let is_backported = || {
                let own = Version::without_own_model(version).map(Releases::of);
                own.is_some_and(|own| own.iter().all(|release| !directive.releases.contains(release)))
            };
            directive.effect != DirectiveEffect::Live
                && (settings::value(field, directive).is_err() || is_backported())
        }
    };
    if !may_know_more || !is_new() {
        return;
    }
    let message = format!("rcsim does not know this \"{}\", so simulated nodes run without it", field.key);
    let warning = diagnostics.warning(code::STAND_IN, field.key_place, message).at(&field.value.pointer);
    warning.help("only a binary that you give with --server gets it");
    field.key.insert_str(0, BINARY_SETTING);
}
