//! A raw command of an operator: its arguments, and what its reply must be.

use std::fmt;

use crate::code;
use crate::json::Json;
use crate::keys::{KeyValue, optional, required, same, variants};
use crate::read::Reading;
use crate::shape::variant_of;
use crate::source::TreeNode;
use crate::table::{Union, ValueKind};

/// One argument of a raw command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Argument {
    /// This text.
    Text(String),
    /// `id-of:n1`: the node id of this node at that moment.
    IdOf(String),
    /// `ip-of:n1`: the IP address of this node at that moment.
    IpOf(String),
    /// `port-of:n1`: the client port of this node.
    PortOf(String),
}

/// What the reply of a raw command must be. Replies are compared as text: a status or bulk string as it is,
/// an integer in decimal, nil as `(nil)`, an array as its members one per line, an error with its code and
/// without `-`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplyPattern {
    /// Exactly this text; an error has its code and no `-`.
    Equals(String),
    /// A text that begins so, and no error.
    StartsWith(String),
    /// A text that contains this, and no error.
    Contains(String),
    /// An error whose text begins so.
    Error(String),
    /// A number within these bounds.
    Number {
        /// The least number.
        at_least: Option<i64>,
        /// The largest number; not below `at_least`.
        at_most: Option<i64>,
    },
}

impl Argument {
    /// The argument that this text means: itself, unless it begins with `id-of:`, `ip-of:` or `port-of:`.
    pub fn from_text(text: &str) -> Argument {
        let named = |prefix: &str| text.strip_prefix(prefix).map(str::to_owned);
        None.or_else(|| named("id-of:").map(Argument::IdOf))
            .or_else(|| named("ip-of:").map(Argument::IpOf))
            .or_else(|| named("port-of:").map(Argument::PortOf))
            .unwrap_or_else(|| Argument::Text(text.to_owned()))
    }

    /// The node that it refers to, if it does.
    pub fn node(&self) -> Option<&str> {
        match self {
            Argument::Text(_) => None,
            Argument::IdOf(node) | Argument::IpOf(node) | Argument::PortOf(node) => Some(node),
        }
    }
}

impl fmt::Display for Argument {
    /// As in the file.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Argument::Text(text) => formatter.write_str(text),
            Argument::IdOf(node) => write!(formatter, "id-of:{node}"),
            Argument::IpOf(node) => write!(formatter, "ip-of:{node}"),
            Argument::PortOf(node) => write!(formatter, "port-of:{node}"),
        }
    }
}

impl KeyValue for Argument {
    const KIND: ValueKind = ValueKind::Text;

    fn read(node: &TreeNode, _: &ValueKind, reading: &mut Reading<'_>) -> Option<Argument> {
        let argument = Argument::from_text(node.text()?);
        if let Some(name) = argument.node() {
            reading.check_node(node, name, false);
        }
        Some(argument)
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(Json::text(self))
    }
}

// ---- replies ----------------------------------------------------------------------------------------------

variants! {
    /// What a reply must be.
    #[derive(Clone, Debug)]
    enum ReplyKeys {
        /// The beginning.
        StartsWith(
            /// The reply starts with this text, and is not an error.
            String = required("starts-with", r#""cluster_state:ok""#)
        ),
        /// A part.
        Contains(
            /// The reply contains this text, and is not an error.
            String = required("contains", r#""connected""#)
        ),
        /// A lower bound.
        AtLeast {
            /// The reply is a number, and at least this value.
            at_least: i64 = required("at-least", "90"),
            /// The number is at most this value.
            at_most: Option<i64> = optional("at-most", "100"),
        },
        /// An upper bound.
        AtMost(
            /// The reply is a number, and at most this value.
            i64 = required("at-most", "100")
        ),
        /// A number with both bounds.
        Between(
            /// The reply is a number between these two bounds, inclusive.
            (i64, i64) = required("between", "[90, 100]")
        ),
        /// An error.
        Error(
            /// The reply is an error that starts with this text.
            String = required("error", r#""ERR You should send""#)
        ),
    }
}

same! {
    ReplyPattern::StartsWith(text) = ReplyKeys::StartsWith(text),
    ReplyPattern::Contains(text) = ReplyKeys::Contains(text),
    ReplyPattern::Error(text) = ReplyKeys::Error(text),
    ReplyPattern::Number { at_least: Some(least), at_most: Some(most) } = ReplyKeys::Between((least, most)),
    ReplyPattern::Number { at_least: Some(at_least), at_most } = ReplyKeys::AtLeast { at_least, at_most },
    ReplyPattern::Number { at_least: None, at_most: Some(most) } = ReplyKeys::AtMost(most),
    ReplyPattern::Number { at_least: None, at_most: None } = ReplyKeys::AtMost(i64::MAX),
}

static REPLY: Union = Union {
    name: "reply",
    doc: "A condition that a reply must meet.",
    common: &[],
    rules: &[],
    variants: ReplyKeys::VARIANTS,
};

impl KeyValue for ReplyPattern {
    const KIND: ValueKind = ValueKind::Or(&ValueKind::Text, &ValueKind::Union(|| &REPLY));

    fn read(node: &TreeNode, _: &ValueKind, reading: &mut Reading<'_>) -> Option<ReplyPattern> {
        if let Some(text) = node.text() {
            return Some(ReplyPattern::Equals(text.to_owned()));
        }
        let tag = variant_of(node, &REPLY)?.tag();
        let reply = ReplyKeys::read_variant(tag, node, reading)?.into();
        if let ReplyPattern::Number { at_least: Some(least), at_most: Some(most) } = reply
            && least > most
        {
            let message = format!("no number is at least {least} and at most {most}");
            reading.diagnostics.error(code::ENDS_FIRST, node.place, message).at(&node.pointer);
        }
        Some(reply)
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(match self {
            ReplyPattern::Equals(text) => Json::text(text),
            other => Json::Object(ReplyKeys::from(other.clone()).write_keys()),
        })
    }
}
