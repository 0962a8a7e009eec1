//! Settings of Redis in a scenario: names, values, and durations with units. The one place that asks
//! `protocol`.

use std::sync::LazyLock;

use rcsim_protocol::settings::{Directive, DirectiveEffect, Reason, Release, Releases, Unit};
use rcsim_protocol::{Settings, Version};

use crate::diagnostic::Diagnostics;
use crate::model::Span;
use crate::shape::is_free;
use crate::source::{Field, TextRange, TreeData, TreeNode};
use crate::suggest::nearest;
use crate::{BINARY_SETTING, binary_settings, code, slips};

/// The port of a node that the scenario gives none.
const DEFAULT_PORT: u16 = 6379;

/// `Settings::default` parses the default of every setting, and a sweep checks dozens of values for each seed.
static DEFAULTS: LazyLock<Settings> = LazyLock::new(Settings::default);

/// Checks an object of settings.
pub(crate) fn check(node: &TreeNode, diagnostics: &mut Diagnostics) {
    if !matches!(node.data, TreeData::Object(_)) {
        let message = format!("expected an object (settings), found {}", node.describe());
        diagnostics.error(code::WRONG_KIND, node.place, message).at(&node.pointer);
        return;
    }
    for field in node.fields().iter().filter(|field| !is_free(&field.key)) {
        match (Settings::directive(&field.key), field.key.strip_prefix(BINARY_SETTING)) {
            (Some(directive), _) => check_value(field, directive, diagnostics),
            (None, Some(name)) => binary_settings::check(name, field, diagnostics),
            (None, None) => unknown(field, diagnostics),
        }
    }
}

/// The settings of a checked object, with their canonical names and values.
pub(crate) fn read(node: &TreeNode) -> Vec<(String, String)> {
    let pair = |field: &Field| match Settings::directive(&field.key) {
        Some(directive) => Some((directive.name.to_owned(), value(field, directive).ok()?)),
        None => binary_settings::read(field),
    };
    node.fields().iter().filter_map(pair).collect()
}

/// Checks that a server of this version takes all settings of a checked object.
pub(crate) fn check_version(node: &TreeNode, version: Version, diagnostics: &mut Diagnostics) {
    let mut settings = Settings::of(version);
    for field in node.fields() {
        let Some(directive) = Settings::directive(&field.key) else { continue };
        // A value that no version takes has been reported.
        let Ok(value) = value(field, directive) else { continue };
        match settings.set_in(Releases::of(version), &field.key, &value).map_err(|error| error.reason) {
            Ok(()) if directive.effect == DirectiveEffect::Live && !directive.is_in(version) => {
                warn_of_no_effect(directive, field.key_place, &field.value, diagnostics);
            }
            Ok(()) => (),
            Err(Reason::Unknown) => {
                let message = format!("{version} has no setting \"{}\"", field.key);
                let releases = releases_with(&field.key).unwrap_or_default();
                let error = diagnostics.error(code::UNKNOWN_SETTING, field.key_place, message);
                error.at(&field.value.pointer).help(format!("it exists in {releases}: see \"version\""));
            }
            Err(reason) => {
                let message = format!("invalid value for \"{}\" in {version}", directive.name);
                let error = diagnostics.error(code::BAD_SETTING, field.value.place, message);
                error.at(&field.value.pointer).label(reason.to_string());
            }
        }
    }
}

/// The releases that have a setting with this name, in words; `None` if there are none.
pub fn releases_with(name: &str) -> Option<String> {
    let has = |release: &Release| Settings::directive_in(*release, name).is_some();
    let releases: Releases = Releases::ALL.iter().filter(has).collect();
    (releases != Releases::NONE).then(|| releases.to_string())
}

/// Warns of each slip, and each setting without effect, that a command, or a line of a script, changes by CONFIG SET.
pub(crate) fn check_config_set(text: &str, node: &TreeNode, diagnostics: &mut Diagnostics) {
    for line in text.split(['\n', ';', '&', '|']) {
        let words: Vec<&str> = line.split_whitespace().map(|word| word.trim_matches(['"', '\''])).collect();
        let is_set =
            |pair: &[&str]| pair[0].eq_ignore_ascii_case("config") && pair[1].eq_ignore_ascii_case("set");
        let arguments = words.windows(2).position(is_set).map_or(&[][..], |start| &words[start + 2..]);
        for (index, word) in arguments.iter().enumerate() {
            let Some(directive) = Settings::directive(word) else { continue };
            if directive.effect != DirectiveEffect::Live {
                warn_of_no_effect(directive, node.place, node, diagnostics);
            } else if let Some(value) = arguments.get(index + 1) {
                slips::check(directive, value, node, diagnostics);
            }
        }
    }
}

fn warn_of_no_effect(
    directive: &Directive,
    place: TextRange,
    node: &TreeNode,
    diagnostics: &mut Diagnostics,
) {
    let message = format!("\"{}\" has no effect on the model", directive.name);
    diagnostics.warning(code::NO_EFFECT, place, message).at(&node.pointer);
}

/// Where a node with these settings listens: for clients, and for the cluster bus.
pub(crate) fn ports(pairs: &[(String, String)]) -> [u16; 2] {
    let settings = applied(pairs);
    [settings.port, settings.bus_port()]
}

/// The reason why a server with these settings cannot listen.
pub(crate) fn port_conflict(pairs: &[(String, String)]) -> Option<&'static str> {
    let mode = pairs.iter().rfind(|(name, _)| name == "cluster-enabled");
    // Without cluster mode there is no bus port.
    if mode.is_some_and(|(_, value)| value == "no") {
        return None;
    }
    pairs.iter().any(|(name, _)| name.ends_with("port")).then(|| applied(pairs).port_conflict())?
}

fn applied(pairs: &[(String, String)]) -> Settings {
    let mut settings = Settings { port: DEFAULT_PORT, ..DEFAULTS.clone() };
    // What is refused has been told.
    pairs.iter().for_each(|(name, value)| drop(settings.set(name, value)));
    settings
}

/// A value as the scenario format likes to write it: durations with a unit.
pub(crate) fn show(name: &str, value: &str) -> String {
    let spanned =
        |unit: fn(u64) -> Span| value.parse().map_or_else(|_| value.to_owned(), |n| unit(n).to_string());
    match Settings::directive(name).map(|directive| directive.unit) {
        Some(Unit::Milliseconds) => spanned(Span::from_millis),
        Some(Unit::Seconds) => spanned(Span::from_secs),
        _ => value.to_owned(),
    }
}

/// The value of a setting as `redis.conf` has it, from one that may be a duration with a unit: `1s` is `1000` for
/// `cluster-node-timeout`. Any other text is returned as it is.
pub fn setting_value(name: &str, text: &str) -> String {
    let number = Settings::directive(name).and_then(|directive| in_unit(text, directive.unit).ok());
    number.unwrap_or_else(|| text.to_owned())
}

fn unknown(field: &Field, diagnostics: &mut Diagnostics) {
    let names = || Settings::names().map(|directive| directive.name);
    let message = format!("the setting \"{}\" is unknown, or not simulated", field.key);
    let help = match nearest(&field.key, names()) {
        Some(known) => format!("did you mean \"{known}\"?"),
        None => "`rcsim list settings --all` lists the supported settings; with --server, a binary also gets others".to_owned(),
    };
    diagnostics.error(code::UNKNOWN_SETTING, field.key_place, message).at(&field.value.pointer).help(help);
}

fn check_value(field: &Field, directive: &Directive, diagnostics: &mut Diagnostics) {
    let node = &field.value;
    if let Err(reason) = value(field, directive) {
        let message = format!("invalid value for \"{}\"", directive.name);
        let error = diagnostics.error(code::BAD_SETTING, node.place, message).at(&node.pointer);
        error.label(reason).help(format!("its default is \"{}\"", show(directive.name, directive.default)));
    } else if ends_cluster_mode_later(field, directive) {
        let message = "\"cluster-enabled\" cannot become \"no\" during a run";
        let error = diagnostics.error(code::BAD_SETTING, node.place, message.to_owned()).at(&node.pointer);
        error.help("for a standalone server, set it for an \"extra\" node in \"cluster\"");
    } else if directive.effect != DirectiveEffect::Live {
        warn_of_no_effect(directive, field.key_place, node, diagnostics);
    } else if let Some(text) = node.text().or(node.number()) {
        slips::check(directive, text, node, diagnostics);
    }
}

/// A server keeps the mode that the key `cluster` gives it, so an entry such as `restart` cannot change that.
fn ends_cluster_mode_later(field: &Field, directive: &Directive) -> bool {
    directive.name == "cluster-enabled"
        && value(field, directive).as_deref() == Ok("no")
        && !field.value.pointer.starts_with("/cluster/")
}

/// The value in the form of CONFIG GET, or why it is refused.
pub(crate) fn value(field: &Field, directive: &Directive) -> Result<String, String> {
    let text = in_unit(&text(field)?, directive.unit)?;
    let mut settings = DEFAULTS.clone();
    settings.set(directive.name, &text).map_err(|error| error.reason.to_string())?;
    Ok(settings.get(directive.name).unwrap_or(text))
}

/// The value of a setting as text.
pub(crate) fn text(field: &Field) -> Result<String, String> {
    match &field.value.data {
        TreeData::Flag(flag) => Ok(if *flag { "yes" } else { "no" }.to_owned()),
        TreeData::Number(text) | TreeData::Text(text) | TreeData::Bare(text) => Ok(text.clone()),
        _ => Err(format!("expected text, a number or a flag, found {}", field.value.describe())),
    }
}

/// A duration with a unit becomes the number that a setting counts; other text stays.
fn in_unit(text: &str, unit: Unit) -> Result<String, String> {
    match (text.parse::<Span>(), unit) {
        (Ok(span), Unit::Milliseconds) => whole(span, Span::from_millis(1), "milliseconds"),
        (Ok(span), Unit::Seconds) => whole(span, Span::from_secs(1), "seconds"),
        _ => Ok(text.to_owned()),
    }
}

fn whole(span: Span, unit: Span, name: &str) -> Result<String, String> {
    match span.as_nanos() % unit.as_nanos() {
        0 => Ok((span.as_nanos() / unit.as_nanos()).to_string()),
        _ => Err(format!("this setting must be a whole number of {name}")),
    }
}
