//! The types that Docker Compose accepts for the keys of a file. It checks all services, also those of inactive profiles.
//!
//! Keys without an effect on a simulation are checked only if mistakes in them are common.

use std::collections::BTreeSet;

use rcsim_scenario::{Field, TreeData, TreeNode, code, is_free, nearest};

use self::Shape::{
    Any, Count, Duration, Either, Flag, Judged, List, Map, Names, Null, Number, Record, Set, Syntax, Text,
    Word,
};
use super::spec::{self, Keys};
use super::tree::{child, children};
use super::{Import, file, plain};

/// The type of a value.
pub(super) enum Shape {
    Any,
    Null,
    Text,
    Number,
    /// A whole number from 0 up, also as text.
    Count,
    /// True or false, also as text.
    Flag,
    /// Text such as `1m30s`.
    Duration,
    /// Text with a syntax of its own, and an example of it.
    Syntax(fn(&str) -> bool, &'static str),
    /// One of these texts.
    Word(&'static [&'static str]),
    List(&'static Shape),
    /// A list of texts without duplicates.
    Set,
    /// A mapping with any keys.
    Map(&'static Shape),
    /// A mapping whose keys are names of services, volumes and the like.
    Names(&'static Shape),
    /// A mapping with only these keys, and the key that it must have.
    Record(&'static [(&'static str, Shape)], Option<&'static str>),
    /// A mapping with the keys of the specification, and the types of some of them.
    Judged(&'static Keys, &'static [(&'static str, Shape)]),
    Either(&'static [Shape]),
}

const TEXTS: Shape = List(&Text);
const TEXT_OR_TEXTS: Shape = Either(&[Text, TEXTS]);
const SCALAR: Shape = Either(&[Text, Number]);
const VARIABLES: Shape = Either(&[Map(&Either(&[Text, Number, Flag, Null])), TEXTS]);
const COMMAND: Shape = Either(&[Text, TEXTS, Null]);
const PORTS: Shape = List(&Either(&[Syntax(is_port, "7001:6379"), Number, PORT]));
const SHORT_MOUNT: Shape = Syntax(is_volume, "data:/data");
const MOUNTS: Shape = List(&Either(&[SHORT_MOUNT, MOUNT]));
/// Docker asks for the type of a mount only after merging.
const EXTENDED_MOUNTS: Shape =
    Either(&[List(&Either(&[SHORT_MOUNT, Record(MOUNT_KEYS, Some("target"))])), Null]);
const EXTERNAL: Shape = Either(&[Flag, Map(&Text)]);
const CONTENT_USES: Shape = List(&Either(&[
    Text,
    Record(&[("source", Text), ("target", Text), ("uid", Text), ("gid", Text), ("mode", SCALAR)], None),
]));

pub(super) const EXTENDS: Shape =
    Either(&[Text, Record(&[("service", Text), ("file", Text)], Some("service"))]);
pub(super) const INCLUDE: Shape = List(&Either(&[
    Text,
    Record(&[("path", TEXT_OR_TEXTS), ("env_file", TEXT_OR_TEXTS), ("project_directory", Text)], None),
]));

#[rustfmt::skip]
pub(super) const FILE: Shape = Judged(&spec::FILE, &[
    ("version", Text), ("name", Text), ("services", Names(&SERVICE)), ("networks", Map(&Either(&[NETWORK, Null]))),
    ("volumes", Names(&Either(&[VOLUME, Null]))), ("configs", Names(&CONTENT)), ("secrets", Names(&CONTENT)),
]);

#[rustfmt::skip]
const SERVICE: Shape = Judged(&spec::SERVICE, &[
    ("image", Text), ("container_name", Text), ("hostname", Text), ("network_mode", Text), ("working_dir", Text),
    ("restart", Text), ("stop_signal", Text), ("user", Text), ("platform", Text), ("stop_grace_period", Duration),
    ("tty", Flag), ("stdin_open", Flag), ("init", Flag), ("privileged", Flag), ("read_only", Flag), ("scale", Count),
    ("command", COMMAND), ("entrypoint", COMMAND), ("environment", VARIABLES), ("labels", VARIABLES),
    ("sysctls", VARIABLES), ("annotations", VARIABLES), ("configs", CONTENT_USES), ("secrets", CONTENT_USES),
    ("profiles", TEXTS), ("links", TEXTS), ("cap_add", TEXTS), ("cap_drop", TEXTS), ("expose", List(&SCALAR)),
    ("security_opt", Set), ("external_links", Set), ("tmpfs", TEXT_OR_TEXTS), ("dns", TEXT_OR_TEXTS),
    ("build", Either(&[Text, BUILD])), ("deploy", Either(&[DEPLOY, Null])), ("healthcheck", HEALTH_CHECK),
    ("ports", PORTS),
    ("volumes", MOUNTS),
    ("extra_hosts", Either(&[Map(&TEXT_OR_TEXTS), TEXTS])), ("depends_on", Either(&[Set, Names(&DEPENDENCY)])),
    ("networks", Either(&[Set, Names(&Either(&[NETWORK_USE, Null]))])),
    ("env_file", Either(&[Text, List(&Either(&[Text, ENV_FILE]))])),
    ("logging", Record(&[("driver", Text), ("options", Map(&Either(&[Text, Number, Null])))], None)),
]);

#[rustfmt::skip]
const BUILD: Shape = Record(&[
    ("context", Text), ("dockerfile", Text), ("dockerfile_inline", Text), ("args", VARIABLES), ("target", Text),
    ("additional_contexts", Any), ("cache_from", Any), ("cache_to", Any), ("entitlements", Any), ("extra_hosts", Any),
    ("isolation", Any), ("labels", Any), ("network", Any), ("no_cache", Any), ("no_cache_filter", Any),
    ("platforms", Any), ("privileged", Any), ("provenance", Any), ("pull", Any), ("sbom", Any), ("secrets", Any),
    ("shm_size", Any), ("ssh", Any), ("tags", Any), ("ulimits", Any),
], None);

#[rustfmt::skip]
const DEPLOY: Shape = Record(&[
    ("replicas", Count), ("mode", Text), ("endpoint_mode", Text), ("labels", VARIABLES), ("placement", Any),
    ("resources", Any), ("rollback_config", Any), ("update_config", Any),
    ("restart_policy", Record(&[("condition", Text), ("delay", Duration), ("max_attempts", Count), ("window", Duration)], None)),
], None);

#[rustfmt::skip]
const HEALTH_CHECK: Shape = Record(&[
    ("test", TEXT_OR_TEXTS), ("disable", Flag), ("retries", Count), ("interval", Duration), ("timeout", Duration),
    ("start_period", Duration), ("start_interval", Duration),
], None);

#[rustfmt::skip]
const PORT: Shape = Record(&[
    ("target", SCALAR), ("published", SCALAR), ("host_ip", Text), ("protocol", Text), ("mode", Text), ("name", Text),
    ("app_protocol", Text),
], Some("target"));

const MOUNT: Shape = Record(MOUNT_KEYS, Some("type"));
#[rustfmt::skip]
const MOUNT_KEYS: &[(&str, Shape)] = &[
    ("type", Word(&["bind", "volume", "tmpfs", "image", "npipe", "cluster"])), ("source", Text), ("target", Text),
    ("read_only", Flag), ("consistency", Text), ("bind", Any), ("volume", Any), ("tmpfs", Any), ("image", Any),
];

#[rustfmt::skip]
const DEPENDENCY: Shape = Record(&[
    ("condition", Word(&["service_started", "service_healthy", "service_completed_successfully"])),
    ("required", Flag), ("restart", Flag),
], Some("condition"));

const ENV_FILE: Shape = Record(&[("path", Text), ("required", Flag), ("format", Text)], Some("path"));
const NETWORK_USE: Shape = Judged(&spec::NETWORK_USE, &[("aliases", TEXTS), ("ipv4_address", Text)]);

#[rustfmt::skip]
const NETWORK: Shape = Judged(&spec::NETWORK, &[
    ("name", Text), ("driver", Text), ("external", EXTERNAL), ("internal", Flag),
    ("ipam", Record(&[
        ("driver", Text), ("options", Any),
        ("config", List(&Record(&[("subnet", Text), ("ip_range", Text), ("gateway", Text), ("aux_addresses", Any)], None))),
    ], None)),
]);

#[rustfmt::skip]
const VOLUME: Shape = Record(&[
    ("name", Text), ("driver", Text), ("driver_opts", Map(&SCALAR)), ("external", EXTERNAL), ("labels", VARIABLES),
], None);

#[rustfmt::skip]
const CONTENT: Shape = Record(&[
    ("file", Text), ("content", Text), ("environment", Text), ("external", EXTERNAL), ("name", Text), ("labels", Any),
    ("driver", Any), ("driver_opts", Any), ("template_driver", Any),
], None);

/// Refuses `services:` without a service, which Docker does not accept even in an override file.
pub(super) fn check_sections(root: &TreeNode, import: &mut Import<'_>) -> Option<()> {
    let Some(field) = root.field("services").filter(|field| matches!(field.value.data, TreeData::Null))
    else {
        return Some(());
    };
    import
        .error(code::NOT_COMPOSE, field.key_place, "\"services\" is empty")
        .help("add a service, or remove the key");
    None
}

/// Checks the numbers that are written as text. Docker does that at once, also if a later file replaces them.
pub(super) fn check_counts(root: &mut TreeNode, import: &mut Import<'_>) -> Option<()> {
    for service in children(child(root, "services")) {
        for (outer, key) in [("deploy", "replicas"), ("healthcheck", "retries")] {
            if let Some(count) =
                child(service, outer).and_then(|it| child(it, key)).filter(|it| it.text().is_some())
            {
                check(count, &Count, key, import)?;
            }
        }
    }
    Some(())
}

/// Checks the keys that Docker reads in all services of an extended file, also in those that nothing extends.
pub(super) fn check_extended_file(root: &mut TreeNode, import: &mut Import<'_>) -> Option<()> {
    for service in children(child(root, "services")) {
        let is_null = |node: &&TreeNode| matches!(node.data, TreeData::Null);
        if let Some(node) = ["depends_on", "env_file"].iter().filter_map(|key| service.get(key)).find(is_null)
        {
            import.error_once(
                code::NOT_COMPOSE,
                node.place,
                "Docker refuses this empty key in an extended file",
            );
            return None;
        }
        for (key, shape) in [("ports", &PORTS), ("volumes", &EXTENDED_MOUNTS)] {
            child(service, key).into_iter().try_for_each(|node| check(node, shape, key, import))?;
        }
    }
    Some(())
}

/// Checks the value of a key, and turns flags that are written as text into flags. The result is `None` if a type is wrong.
/// Unknown keys of files, services and networks are reported as well, but the rest can still be read.
pub(super) fn check(node: &mut TreeNode, shape: &Shape, key: &str, import: &mut Import<'_>) -> Option<()> {
    let Some(shape) = shape.for_kind_of(node) else {
        let message = format!("\"{key}\" needs {} here, this is {}", shape.describe(), node.describe());
        let error = import.error_once(code::NOT_COMPOSE, node.place, message)?.at(&node.pointer);
        if matches!(node.data, TreeData::Number(_) | TreeData::Flag(_))
            && shape.describe().starts_with("text")
        {
            error.help("put it in quotes");
        }
        return None;
    };
    if let Some(message) = shape.mistake_in(node, key) {
        import.error_once(code::NOT_COMPOSE, node.place, message)?.at(&node.pointer);
        return None;
    }
    let mut is_fine = true;
    match (shape, &mut node.data) {
        (Flag, TreeData::Text(text)) => node.data = TreeData::Flag(flag(text)?),
        (List(_) | Set, TreeData::List(elements)) => {
            let inner = if let List(inner) = shape { *inner } else { &Text };
            elements.iter_mut().for_each(|element| is_fine &= check(element, inner, key, import).is_some());
        }
        (_, TreeData::Object(fields)) => {
            fields.iter_mut().for_each(|field| is_fine &= check_field(field, shape, key, import).is_some());
        }
        _ => (),
    }
    is_fine.then_some(())
}

fn check_field(field: &mut Field, outer: &Shape, outer_key: &str, import: &mut Import<'_>) -> Option<()> {
    let key = field.key.as_str();
    let shape = match outer {
        _ if import.diagnostics.is_full() => return None,
        Names(_)
            if key.is_empty()
                || key.contains(|it: char| !it.is_ascii_alphanumeric() && !"._-".contains(it)) =>
        {
            let message = format!("Docker refuses the name \"{key}\": allowed are letters, digits and . _ -");
            import.error_once(code::NOT_COMPOSE, field.key_place, message);
            return None;
        }
        Map(shape) | Names(shape) => *shape,
        Record(known, _) | Judged(_, known) => match (known.iter().find(|(other, _)| *other == key), outer) {
            (Some((_, shape)), _) => shape,
            (None, Judged(keys, _)) => {
                file::refuse_if_unknown(field, keys, import);
                &Any
            }
            _ if is_free(key) => &Any,
            _ => {
                let message = format!("\"{outer_key}\" has no key \"{key}\"");
                let error = import.error_once(code::NOT_COMPOSE, field.key_place, message)?;
                if let Some(near) = nearest(key, known.iter().map(|(key, _)| *key)) {
                    error.help(format!("did you mean \"{near}\"?"));
                }
                return None;
            }
        },
        _ => &Any,
    };
    check(&mut field.value, shape, key, import)
}

impl Shape {
    /// The shape, or its alternative, that accepts this kind of value.
    fn for_kind_of(&self, node: &TreeNode) -> Option<&Shape> {
        match (self, &node.data) {
            (Either(shapes), _) => shapes.iter().find_map(|shape| shape.for_kind_of(node)),
            (Any, _)
            | (Null, TreeData::Null)
            | (Text | Count | Flag | Duration | Syntax(..) | Word(_), TreeData::Text(_))
            | (Number | Count, TreeData::Number(_))
            | (Flag, TreeData::Flag(_))
            | (List(_) | Set, TreeData::List(_))
            | (Map(_) | Names(_) | Record(..) | Judged(..), TreeData::Object(_)) => Some(self),
            _ => None,
        }
    }

    /// The mistake in a value of the right kind.
    fn mistake_in(&self, node: &TreeNode, key: &str) -> Option<String> {
        let text = || plain(node).unwrap_or_default();
        let is_right = match self {
            Count => text().parse::<u64>().is_ok(),
            Flag => flag(&text()).is_some(),
            Duration => is_duration(&text()),
            Syntax(is_right, _) => is_right(&text()),
            Word(words) => words.contains(&text().as_str()),
            Record(_, Some(needed)) if node.get(needed).is_none() => {
                return Some(format!("\"{key}\" lacks the key \"{needed}\""));
            }
            Set => {
                let mut seen = BTreeSet::new();
                let twice =
                    node.elements().iter().filter_map(TreeNode::text).find(|text| !seen.insert(*text));
                return twice.map(|text| format!("\"{key}\" lists \"{text}\" twice"));
            }
            _ => true,
        };
        (!is_right).then(|| format!("\"{key}\" needs {}, not \"{}\"", self.describe(), text()))
    }

    fn describe(&self) -> String {
        match self {
            Any => "a value",
            Null => "null",
            Text => "text",
            Number => "a number",
            Count => "a whole number",
            Flag => "true or false",
            Duration => "a duration such as 5s",
            List(_) | Set => "a list",
            Map(_) | Names(_) | Record(..) | Judged(..) => "a mapping",
            Syntax(_, example) => return format!("text such as {example}"),
            Word(words) => return words.join(" or "),
            Either(shapes) => return shapes.iter().map(Shape::describe).collect::<Vec<_>>().join(" or "),
        }
        .to_owned()
    }
}

fn flag(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "yes" | "y" | "on" => Some(true),
        "false" | "no" | "n" | "off" => Some(false),
        _ => None,
    }
}

fn is_port(text: &str) -> bool {
    let (ports, protocol) = text.split_once('/').unwrap_or((text, ""));
    let is_range = |range: &str| range.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-');
    ports.rsplit(':').take(2).all(is_range)
        && ["", "tcp", "udp", "sctp"].contains(&&*protocol.to_ascii_lowercase())
}

fn is_volume(text: &str) -> bool {
    !text.split(':').any(str::is_empty)
}

/// Whether the text is `0`, or numbers with units.
fn is_duration(text: &str) -> bool {
    let is_digit = |letter: char| letter.is_ascii_digit() || letter == '.';
    let mut units = text.split(is_digit).filter(|unit| !unit.is_empty());
    let is_unit = |unit: &str| ["ns", "us", "µs", "ms", "s", "m", "h", "d", "w"].contains(&unit);
    text == "0" || text.starts_with(is_digit) && !text.ends_with(is_digit) && units.all(is_unit)
}
