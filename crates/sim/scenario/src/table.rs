//! The table of the scenario format: all objects with their keys, types, defaults and descriptions. They are declared with the
//! types of the [`model`](crate::model), by the macros of [`keys`](crate::keys).
//!
//! The parser's checks ([`shape`](crate::shape)), the defaults, the JSON Schema and the reference in the
//! documentation are all read from here, so they cannot drift apart.

mod walk;

use crate::json::Json;
use crate::keys::{optional, with_default};
use crate::model::Scenario;

pub(crate) use walk::{TablePart, parts};

/// One key of an object.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Key {
    /// As in the file.
    pub(crate) name: &'static str,
    /// What its value may be.
    pub(crate) kind: ValueKind,
    /// Whether it must be there.
    pub(crate) need: Need,
    /// One or two sentences: what it means.
    pub(crate) doc: &'static str,
    /// A value, as JSON.
    pub(crate) example: &'static str,
}

impl Key {
    /// Whether a missing key means the same as this value.
    pub(crate) fn implies(&self, value: &Json) -> bool {
        match self.need {
            Need::Required => false,
            Need::Optional => matches!(value, Json::List(elements) if elements.is_empty()),
            // The largest values have these defaults, and need not be printed.
            Need::Default("[]") if matches!(value, Json::List(elements) if !elements.is_empty()) => false,
            Need::Default("{}") if matches!(value, Json::Object(fields) if !fields.is_empty()) => false,
            Need::Default(default) => {
                let default: Option<serde_json::Value> = serde_json::from_str(default).ok();
                default.is_some() && default == serde_json::from_str(&value.print()).ok()
            }
        }
    }
}

/// Whether a key must be there.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Need {
    /// The object is invalid without it.
    Required,
    /// It may be missing; its description says what that means.
    Optional,
    /// The default value, as JSON.
    Default(&'static str),
}

/// What a value may be.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ValueKind {
    /// Any text.
    Text,
    /// Text, or a list of lines.
    Lines,
    /// A name: letters, digits, `-`, `_`, not a target word.
    Name(NameOf),
    /// `true` or `false`.
    Flag,
    /// Only `true`.
    Yes,
    /// A whole number in this range.
    Whole(u64, u64),
    /// A whole number with or without a sign.
    Integer,
    /// A whole number of 64 bits, or text with one, decimal or with `0x`, underscores allowed.
    Seed,
    /// A quantity in text.
    Quantity(Quantity),
    /// One of a few words, each with its meaning.
    Word(&'static [(&'static str, &'static str)]),
    /// The name of an event.
    Event,
    /// The word of the reason of an event.
    Reason,
    /// The name of a finding.
    Finding,
    /// The name of a known weakness.
    Weakness,
    /// The name of a rule of the protocol.
    Safeguard,
    /// A target word, a name, or a list of them.
    Target(Allowed),
    /// The name of a bus message type, or a list of them.
    Messages,
    /// The name of a kind of message, on the bus or elsewhere, or a list of them.
    Traffic,
    /// An action word, the id of an entry, or `end-of:` and one of the two.
    Anchor,
    /// Setting names with their values.
    Settings,
    /// Environment variables, each with text or `null`.
    Variables,
    /// Slots and ranges of slots, joined by commas.
    Slots,
    /// The same, or `none`.
    OwnSlots,
    /// An IP address.
    Ip,
    /// The name of a host: letters, digits, `-`, `_` and `.`.
    HostName,
    /// Points of a measured distribution: pairs of percentile and duration.
    Quantiles,
    /// Two values of one kind.
    Pair(&'static ValueKind),
    /// A list with at least this many values of one kind.
    List(usize, &'static ValueKind),
    /// An object.
    Object(&'static ObjectSpec),
    /// One of several objects, told apart by a key. A function, because a union may contain itself.
    Union(fn() -> &'static Union),
    /// The first, unless the value is an object: then the second.
    Or(&'static ValueKind, &'static ValueKind),
}

impl ValueKind {
    /// What each element of a list or pair may be; for what may be one value or a list, the same.
    pub(crate) fn of_each(&self) -> &ValueKind {
        match self {
            ValueKind::List(_, of) | ValueKind::Pair(of) => of,
            one => one,
        }
    }
}

/// Quantities that are written as text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Quantity {
    Span,
    Shift,
    Ppm,
    Ratio,
    Rate,
    Bandwidth,
    Size,
}

/// An object with fixed keys.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ObjectSpec {
    /// What messages and the documentation call it.
    pub(crate) name: &'static str,
    /// What it is for.
    pub(crate) doc: &'static str,
    /// Its keys, in the order in which they are written.
    pub(crate) keys: &'static [Key],
    /// How its keys depend on each other.
    pub(crate) rules: &'static [KeyRule],
}

/// How keys of one object depend on each other.
#[derive(Clone, Copy, Debug)]
pub(crate) enum KeyRule {
    /// Exactly one of them is there.
    ExactlyOne(&'static [&'static str]),
    /// At least one of them is there.
    AtLeastOne(&'static [&'static str]),
    /// The first is only there beside the second.
    Needs(&'static str, &'static str),
}

/// One of several objects. The first key of each variant is required and tells it apart.
#[derive(Debug)]
pub(crate) struct Union {
    /// What messages and the documentation call it.
    pub(crate) name: &'static str,
    /// What it is for.
    pub(crate) doc: &'static str,
    /// Keys that every variant has too.
    pub(crate) common: &'static [Key],
    /// How the common keys depend on each other.
    pub(crate) rules: &'static [KeyRule],
    /// The variants; the name of each is that of its first key.
    pub(crate) variants: &'static [ObjectSpec],
}

impl ObjectSpec {
    /// The key that tells a variant of a union apart.
    pub(crate) const fn tag(&self) -> &'static str {
        self.keys[0].name
    }

    /// The key of this name.
    pub(crate) fn key(&self, name: &str) -> Option<&'static Key> {
        self.keys.iter().find(|key| key.name == name)
    }
}

/// A scenario, with the keys that say something about the file.
pub(crate) static SCENARIO: ObjectSpec = ObjectSpec {
    keys: &{
        let schema = optional("$schema", r#""../scenario.schema.json""#)
            .means("Path of the JSON Schema, for editors.")
            .key("", ValueKind::Text);
        let format =
            with_default("format", "1", "1").means("Version of the format.").key("", ValueKind::Whole(1, 1));
        let mut keys = [schema; 2 + Scenario::OBJECT.keys.len()];
        keys[1] = format;
        let mut next = 2;
        while next < keys.len() {
            keys[next] = Scenario::OBJECT.keys[next - 2];
            next += 1;
        }
        keys
    },
    ..Scenario::OBJECT
};

/// What has a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NameOf {
    /// Something that gets its name here, or is looked up by the reader.
    Any,
    /// A node of the cluster.
    Node,
    /// A client.
    Client,
}

/// A name that is given here.
pub(crate) const NAME: ValueKind = ValueKind::Name(NameOf::Any);
/// The name of a node.
pub(crate) const NODE_NAME: ValueKind = ValueKind::Name(NameOf::Node);
/// The name of a client.
pub(crate) const CLIENT_NAME: ValueKind = ValueKind::Name(NameOf::Client);

/// What a target can be beside a node, where its key stands.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Allowed {
    /// Clients.
    pub(crate) clients: bool,
    /// Terminals.
    pub(crate) terminals: bool,
    /// The terminals that run applications.
    pub(crate) applications: bool,
    /// `*`, all other hosts.
    pub(crate) rest: bool,
}

/// Nodes only.
pub(crate) const NODES: ValueKind =
    ValueKind::Target(Allowed { clients: false, terminals: false, applications: false, rest: false });
/// Nodes and applications.
pub(crate) const NODES_AND_APPLICATIONS: ValueKind =
    ValueKind::Target(Allowed { clients: false, terminals: false, applications: true, rest: false });
/// Nodes and terminals.
pub(crate) const NODES_AND_TERMINALS: ValueKind =
    ValueKind::Target(Allowed { clients: false, terminals: true, applications: true, rest: false });
/// All processes: nodes, clients and terminals.
pub(crate) const PROCESSES: ValueKind =
    ValueKind::Target(Allowed { clients: true, terminals: true, applications: true, rest: false });
/// Everything that can be on a side of a partition.
pub(crate) const ENDS: ValueKind =
    ValueKind::Target(Allowed { clients: true, terminals: true, applications: true, rest: true });

/// At least one text.
pub(crate) const TEXTS: ValueKind = ValueKind::List(1, &ValueKind::Text);
