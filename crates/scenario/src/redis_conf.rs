//! The key `redis-conf`: adds the settings of a redis.conf to the tree, before it is validated.
//!
//! So a saved scenario has the settings and needs no file. Secrets never enter the tree, and no message quotes a line.

use std::path::Path;

use rcsim_protocol::arguments::PASSWORD_SETTINGS;
use rcsim_protocol::settings::file::{ConfigReader, LineError, LineMeaning, lines};
use rcsim_protocol::settings::{Directive, DirectiveEffect, Releases};
use rcsim_protocol::{Settings, Version};

use crate::code;
use crate::diagnostic::Diagnostics;
use crate::keys::closest_version;
use crate::source::{Field, TreeData, TreeNode};

/// Returns the text of a file, whose path may be relative to the scenario, or the reason why it cannot.
pub type ReadFile<'a> = &'a dyn Fn(&Path) -> Result<String, String>;

pub(crate) const KEY: &str = "redis-conf";
/// This limit also ends a file that includes itself.
const MOST_FILES: usize = 64;
/// The settings that are left out with the passwords. The new name of a command is a secret too.
const ACCESS: [&str; 4] = ["user", "masteruser", "aclfile", "rename-command"];
/// The settings that cannot be the same for all nodes, besides those with `-announce-`, and that rcsim sets itself.
const OF_ONE_MACHINE: [&str; 7] =
    ["port", "cluster-port", "bind", "protected-mode", "dir", "availability-zone", "cluster-enabled"];

/// Adds the file's settings to those of the cluster, which take precedence.
pub(crate) fn apply(root: &mut TreeNode, read: ReadFile<'_>, diagnostics: &mut Diagnostics) {
    let Some(cluster) = root.get("cluster") else { return };
    let Some(key) = cluster.get(KEY).cloned() else { return };
    let Some(path) = key.text() else { return };
    let version = cluster.get("version").and_then(TreeNode::text);
    let Some(version) = version.map_or(Some(Version::default()), closest_version) else { return };
    let (reader, defaults) = (ConfigReader::new(Releases::of(version)), Settings::of(version));
    let mut file = Configuration { read, version, reader, settings: defaults.clone(), files: 0 };
    if let Err(message) = file.take(Path::new(path)) {
        let error = diagnostics.error(code::BAD_CONF, key.place, message).at(&key.pointer);
        error.help("check the file and \"version\", or copy the settings that matter into \"settings\"");
        return;
    }
    let changed = Settings::names()
        .filter(|it| it.is_in(version) && file.settings.get(it.name) != defaults.get(it.name));
    let (secret, open): (Vec<&Directive>, Vec<&Directive>) =
        changed.partition(|it| PASSWORD_SETTINGS.contains(&it.name) || ACCESS.contains(&it.name));
    if !secret.is_empty() {
        let names = secret.iter().map(|it| it.name).collect::<Vec<_>>().join(", ");
        let message = format!("left out of {path}, so that results can be shared: {names}");
        let warning = diagnostics.warning(code::NO_EFFECT, key.place, message).at(&key.pointer);
        warning.help("to simulate authentication, put made-up passwords into \"settings\"");
    }
    let Some(settings) = child(root, "cluster").and_then(|cluster| child(cluster, "settings")) else {
        return;
    };
    let TreeData::Object(fields) = &mut settings.data else { return };
    for name in open.into_iter().filter(|it| is_taken(it)).map(|it| it.name) {
        if !fields.iter().any(|field| Settings::directive(&field.key).is_some_and(|it| it.name == name)) {
            let data = TreeData::Text(file.settings.get(name).unwrap_or_default());
            let value = TreeNode { place: key.place, pointer: format!("{}/{name}", settings.pointer), data };
            fields.push(Field { key: name.to_owned(), key_place: key.place, value });
        }
    }
}

/// Settings of the data path are taken although they have no effect, so that each gets its warning.
fn is_taken(directive: &Directive) -> bool {
    let name = directive.name;
    matches!(directive.effect, DirectiveEffect::Live | DirectiveEffect::DataPath)
        && !(OF_ONE_MACHINE.contains(&name) || name.contains("-announce-") || name.starts_with("tls-"))
}

fn child<'n>(node: &'n mut TreeNode, key: &str) -> Option<&'n mut TreeNode> {
    let place = node.place;
    crate::overrides::step(node, key, place).ok()
}

struct Configuration<'a> {
    read: ReadFile<'a>,
    version: Version,
    reader: ConfigReader,
    settings: Settings,
    files: usize,
}

impl Configuration<'_> {
    /// Reads a file, and those that it includes.
    fn take(&mut self, path: &Path) -> Result<(), String> {
        let (name, version) = (path.display(), self.version);
        self.files += 1;
        if self.files > MOST_FILES {
            return Err(format!("{name} includes itself, or there are more than {MOST_FILES} files"));
        }
        let text = (self.read)(path).map_err(|why| format!("cannot read {name}: {why}"))?;
        for line in lines(&text) {
            let words = self.reader.split(line.text);
            match words.and_then(|words| self.reader.take(&words, &mut self.settings)) {
                Ok(LineMeaning::Include(other)) => {
                    self.take(&path.parent().unwrap_or(path).join(other))?;
                    self.reader.end_include();
                }
                Ok(_) => {}
                Err(error) => {
                    let why = describe(&error, line.text);
                    return Err(format!("{version} refuses line {} of {name}: {why}", line.number));
                }
            }
        }
        Ok(())
    }
}

fn describe(error: &LineError, line: &str) -> String {
    match (line.split_whitespace().next().and_then(Settings::directive), error) {
        (None, _) => "unknown setting".to_owned(),
        (Some(known), LineError::Unknown) => format!("it has no setting \"{}\" of this form", known.name),
        (Some(known), _) => format!("invalid value for \"{}\"", known.name),
    }
}
