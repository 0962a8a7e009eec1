//! The settings of servers, which valkey-fuzzer writes into their configuration files.

use rcsim_protocol::settings::file::{ConfigReader, LineError, LineMeaning};
use rcsim_protocol::settings::{DirectiveEffect, Reason, Releases};
use rcsim_protocol::{Settings, Version};
use rcsim_scenario::{Field, TreeData, TreeNode, code, nearest};

use super::FuzzerImport;

/// What valkey-fuzzer sets unless a file says otherwise.
const DEFAULTS: [(&str, &str); 5] = [
    ("appendonly", "yes"),
    ("save", ""),
    ("maxmemory", "500mb"),
    ("cluster-node-timeout", "1000"),
    ("cluster-require-full-coverage", "no"),
];
/// Settings that follow from the deployment. A simulated node is a host of its own.
const OF_THE_DEPLOYMENT: [&str; 4] = ["port", "cluster-enabled", "bind", "cluster-port"];

/// The settings of all nodes.
pub(super) fn of_all(
    node: Option<&TreeNode>,
    versions: &[Version],
    import: &mut FuzzerImport,
) -> Vec<(String, String)> {
    let own = node.map(|node| read(node, versions, import)).unwrap_or_default();
    let default = DEFAULTS.iter().filter(|(name, _)| own.iter().all(|(own, _)| own != name));
    let default = default.map(|(name, value)| {
        let mut settings = Settings::default();
        settings.set(name, value).expect("the value is allowed");
        ((*name).to_owned(), settings.get(name).expect("the setting is known"))
    });
    let mut all: Vec<(String, String)> = default.collect();
    all.extend(own);
    all
}

/// The settings that a mapping sets, and that have an effect, for servers of these versions.
pub(super) fn read(
    node: &TreeNode,
    versions: &[Version],
    import: &mut FuzzerImport,
) -> Vec<(String, String)> {
    if !matches!(node.data, TreeData::Object(_)) {
        import.expected(node, "a mapping (settings)");
        return Vec::new();
    }
    let mut reader = ConfigReader::default();
    let mut settings = Settings::default();
    let mut names: Vec<&'static str> = Vec::new();
    for field in node.fields() {
        for value in values(&field.value, import) {
            let name = field.key.replace('_', "-");
            if OF_THE_DEPLOYMENT.contains(&name.as_str()) {
                import.ignore(&name, field.key_place);
                continue;
            }
            let line = format!("{name} {}", if value.is_empty() { "\"\"" } else { &value });
            match reader.split(&line).and_then(|words| reader.take(&words, &mut settings)) {
                Ok(LineMeaning::Set(set)) => {
                    let value = settings.get(set).unwrap_or_default();
                    if has(&name, &value, versions, field, import) && !names.contains(&set) {
                        names.push(set);
                    }
                }
                Ok(LineMeaning::Obsolete(_) | LineMeaning::ReplicaOf(false)) => {
                    import.ignore(&name, field.key_place)
                }
                Ok(LineMeaning::ReplicaOf(true)) => {
                    let message = format!(
                        "\"{name}\" cannot be simulated: replicaof directive not allowed in cluster mode"
                    );
                    import.refuse(field.key_place, message).at(&field.value.pointer);
                }
                Ok(LineMeaning::LoadModule | LineMeaning::ModuleSetting) => {
                    let message = format!("\"{name}\" cannot be simulated: modules are not simulated");
                    import.refuse(field.key_place, message).at(&field.value.pointer);
                }
                Ok(LineMeaning::Include(_)) => {
                    let message = "other configuration files are not read";
                    import.refuse(field.key_place, message).help("write their settings here");
                }
                Err(LineError::Unknown) => unknown(&name, field, import),
                Err(error) => {
                    let message = format!("the server does not start with \"{line}\": {error}");
                    import.error(code::BAD_CONF, field.value.place, message).at(&field.value.pointer);
                }
            }
        }
    }
    let value = |name: &str| (name.to_owned(), settings.get(name).unwrap_or_default());
    names.into_iter().map(value).collect()
}

/// Whether the setting has an effect in these versions.
fn has(name: &str, value: &str, versions: &[Version], field: &Field, import: &mut FuzzerImport) -> bool {
    let Some(directive) = Settings::directive(name) else { return false };
    let refusal = |version: &Version| {
        let reason = Settings::of(*version).set_in(Releases::of(*version), name, value).err()?.reason;
        Some(match reason {
            Reason::Unknown => format!("{version} has no setting \"{name}\", and does not start with it"),
            _ => format!("{version} refuses \"{name} {value}\": {reason}"),
        })
    };
    if let Some(message) = versions.iter().find_map(refusal) {
        import.error(code::BAD_CONF, field.key_place, message).at(&field.value.pointer);
    }
    if directive.effect != DirectiveEffect::Live {
        import.ignore(directive.name, field.key_place);
    }
    directive.effect == DirectiveEffect::Live
}

fn unknown(name: &str, field: &Field, import: &mut FuzzerImport) {
    let help = match nearest(name, Settings::names().map(|directive| directive.name)) {
        Some(near) => format!("did you mean \"{near}\"?"),
        None => "`rcsim list settings --all` lists the supported settings".to_owned(),
    };
    let message = format!("no server has a setting \"{name}\"");
    import.error(code::BAD_CONF, field.key_place, message).at(&field.value.pointer).help(help);
}

/// The values of a setting as a configuration file has them; a list repeats it.
fn values(node: &TreeNode, import: &mut FuzzerImport) -> Vec<String> {
    match &node.data {
        TreeData::Flag(flag) => vec![if *flag { "yes" } else { "no" }.to_owned()],
        TreeData::Number(text) | TreeData::Text(text) | TreeData::Bare(text) => vec![text.clone()],
        TreeData::List(elements) => elements.iter().flat_map(|element| values(element, import)).collect(),
        TreeData::Null | TreeData::Object(_) => {
            import.expected(node, "a value of a setting");
            Vec::new()
        }
    }
}
