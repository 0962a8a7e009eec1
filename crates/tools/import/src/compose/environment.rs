//! The environment variables of a service: `env_file`, then `environment`, which takes precedence.

use rcsim_protocol::Gather;
use rcsim_scenario::{TreeNode, code};

use super::env_file::{self, EnvFile, Values};
use super::interpolate::Lookup;
use super::{Import, plain};

/// The variables of a container: names and values, without duplicates.
pub(super) type Environment = Vec<(String, String)>;

/// All variables of a service.
pub(super) fn read(service: &TreeNode, import: &mut Import<'_>) -> Environment {
    let written = service.get("environment").map_or_else(Vec::new, |node| own(node, import));
    let set = || written.iter().filter_map(|(name, value)| Some((name.clone(), value.clone()?)));
    let own: Values = set().gather();
    let mut from_files = Values::new();
    for file in service.get("env_file").map(TreeNode::elements).unwrap_or_default() {
        read_file(file, &own, &mut from_files, import);
    }
    for (name, _) in &written {
        from_files.remove(name);
    }
    from_files.into_iter().chain(set()).collect()
}

/// Reads `environment`, a mapping or a list of `NAME=value`. A name without a value gets the project's variable.
fn own(node: &TreeNode, import: &mut Import<'_>) -> Vec<(String, Option<String>)> {
    let listed = node.elements().iter().filter_map(plain).map(|text| match text.split_once('=') {
        Some((name, value)) => (name.to_owned(), Some(value.to_owned())),
        None => (text, None),
    });
    let named = node.fields().iter().map(|field| (field.key.clone(), plain(&field.value)));
    let mut all = Vec::new();
    for (name, value) in listed.chain(named) {
        if name.ends_with(char::is_whitespace) {
            let message = format!("the name of the variable \"{name}\" ends with a blank: write NAME=value");
            import.error_once(code::NOT_COMPOSE, node.place, message);
        }
        let value = value.or_else(|| import.value(&name));
        if import.spend(0, value.as_ref().map_or(0, String::len), node.place).is_none() {
            break;
        }
        all.push((name, value));
    }
    all
}

/// Reads one element of `env_file`: a path, or a mapping with a path.
fn read_file(file: &TreeNode, own: &Values, values: &mut Values, import: &mut Import<'_>) {
    let path = plain(file.get("path").unwrap_or(file)).unwrap_or_default();
    let may_be_missing = file.get("required").and_then(TreeNode::flag) == Some(false);
    if import.budget.is_spent() || may_be_missing && !import.surroundings.exists(&path) {
        return;
    }
    let format = file.get("format");
    if let Some(format) = format.filter(|format| format.text() != Some("raw")) {
        import.error_once(code::NOT_COMPOSE, format.place, "the only format of an env_file is raw");
        return;
    }
    match import.surroundings.read(&path) {
        Ok(text) => {
            let is_raw = format.is_some();
            env_file::read(&EnvFile { path: &path, text: &text, is_raw, own }, values, import);
        }
        Err(why) => {
            let message = format!("cannot read {}: {why}", path.trim_start_matches("./"));
            let help =
                "Docker starts no service of the project without it: write the file, or leave env_file out";
            import.refuse(code::NOT_COMPOSE, file.place, message, help);
        }
    }
}
