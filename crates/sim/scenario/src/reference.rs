//! `docs/catalogue/scenario-reference.md`, written from the table of the format.

use std::fmt::Write;

use crate::model::Traffic;
use crate::schema::slug;
use crate::table::{Key, KeyRule, Need, ObjectSpec, Quantity, TablePart, Union, ValueKind, parts};

const HEAD: &str = "\
# Scenario reference

<!-- Written by a test: RCSIM_BLESS=1 cargo test -p rcsim-scenario generated -->

These are all the keys of a [scenario](../reference/scenarios/scenario-format.md), each with its [type](../reference/scenarios/scenario-format.md#values) and default in
brackets. `rcsim schema` prints an example of each, and `rcsim lookup` explains an error code such as `RC0101`.
";

/// A shorter sentence on an object says no more than its name.
const SHORT_DOC: usize = 6;

/// The page: every object with its keys.
pub fn reference() -> String {
    let mut page = HEAD.to_owned();
    for part in parts() {
        let _ = write!(page, "\n## {}\n\n", part.name());
        match part {
            TablePart::Object(object) => write_object(&mut page, object),
            TablePart::Union(union) => write_union(&mut page, union),
        }
    }
    page
}

fn write_object(page: &mut String, object: &'static ObjectSpec) {
    let first = bracket(&object.keys[0]);
    if object.keys.len() > 2 && object.keys.iter().all(|key| bracket(key) == first) {
        let _ = writeln!(page, "{} All keys have the same type{first}:\n", object.doc);
        for key in object.keys {
            let _ = writeln!(page, "* `{}`: {}", key.name, key.doc);
        }
    } else {
        if object.doc.split(' ').count() > SHORT_DOC {
            let _ = writeln!(page, "{}\n", object.doc);
        }
        write_keys(page, object.keys);
    }
    write_rules(page, object.rules);
}

fn write_union(page: &mut String, union: &'static Union) {
    let _ = writeln!(page, "{}", union.doc);
    if !union.common.is_empty() {
        page.push('\n');
        write_keys(page, union.common);
        write_rules(page, union.rules);
    }
    for variant in union.variants {
        let (tag, rest) = variant.keys.split_first().expect("the first key tells it apart");
        let doc = meaning(variant.doc, tag.doc);
        let _ = writeln!(page, "\n**`{}`**{}: {doc}", tag.name, bracketed([kind(tag), String::new()]));
        if !(rest.is_empty() && words(tag).is_empty()) {
            page.push('\n');
        }
        write_words(page, tag, "");
        write_keys(page, rest);
        write_rules(page, variant.rules);
    }
}

/// What a variant does and what its first key means, without the one of them that only repeats the other.
fn meaning(variant: &str, key: &str) -> String {
    let length = |text: &str| text.split(' ').count();
    match (length(variant), length(key)) {
        (_, ..=4) => variant.to_owned(),
        (..=5, _) => key.to_owned(),
        _ => format!("{variant} {key}"),
    }
}

/// A line for each key. Keys that several variants have are repeated, because readers look up one variant at a time.
fn write_keys(page: &mut String, keys: &[Key]) {
    for key in keys {
        let _ = writeln!(page, "* `{}`{}: {}", key.name, bracket(key), key.doc);
        write_words(page, key, "  ");
    }
}

/// A list of the words that a value may be, each with its meaning.
fn write_words(page: &mut String, key: &Key, indent: &str) {
    for (word, doc) in words(key) {
        let _ = writeln!(page, "{indent}* `\"{}\": \"{word}\"`: {doc}.", key.name);
    }
}

fn words(key: &Key) -> &'static [(&'static str, &'static str)] {
    match &key.kind {
        _ if elsewhere(key.name).is_some() => &[],
        ValueKind::Word(words) | ValueKind::Or(ValueKind::Word(words), _) => words,
        _ => &[],
    }
}

/// What stands in brackets behind a key: the kind of its value, and what holds without it.
fn bracket(key: &Key) -> String {
    let need = match key.need {
        Need::Required => "required".to_owned(),
        Need::Optional | Need::Default("{}" | "[]") => String::new(),
        Need::Default(default) => format!("default `{default}`"),
    };
    bracketed([kind(key), need])
}

fn bracketed(parts: [String; 2]) -> String {
    let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    if parts.is_empty() { String::new() } else { format!(" ({})", parts.join(", ")) }
}

fn kind(key: &Key) -> String {
    elsewhere(key.name).map_or_else(|| kind_text(&key.kind), str::to_owned)
}

/// The page that explains the words of a key.
fn elsewhere(key: &str) -> Option<&'static str> {
    match key {
        "workload" => Some("[workload](../reference/scenarios/clients.md#workloads)"),
        "spread" => Some("[word](../reference/scenarios/clients.md#keys)"),
        "pacing" => Some("[word](../reference/scenarios/clients.md#pacing)"),
        "profile" => Some("[profile](../reference/scenarios/clients.md#profiles)"),
        "version" => Some("[version](../reference/scenarios/scenario-format.md#versions)"),
        "because" => Some("[cause](../reference/scenarios/clients.md#causes-of-lost-writes)"),
        _ => None,
    }
}

fn write_rules(page: &mut String, rules: &[KeyRule]) {
    let quoted = |keys: &[&str]| keys.iter().map(|key| format!("`{key}`")).collect::<Vec<_>>().join(", ");
    for rule in rules {
        let _ = match rule {
            KeyRule::ExactlyOne(keys) => {
                writeln!(page, "\nExactly one of the keys {} is required.", quoted(keys))
            }
            KeyRule::AtLeastOne(keys) => {
                writeln!(page, "\nAt least one of the keys {} is required.", quoted(keys))
            }
            KeyRule::Needs(..) => Ok(()),
        };
    }
}

fn kind_text(kind: &ValueKind) -> String {
    match kind {
        ValueKind::Text => "text".to_owned(),
        ValueKind::Lines => "text or list of lines".to_owned(),
        ValueKind::Name(_) => "name".to_owned(),
        ValueKind::Flag => "true or false".to_owned(),
        ValueKind::Yes => "`true`".to_owned(),
        ValueKind::Whole(least, u64::MAX) => format!("number, at least {least}"),
        ValueKind::Whole(least, most) if least == most => format!("`{least}`"),
        ValueKind::Whole(least, most) => format!("{least} to {most}"),
        ValueKind::Integer => "integer".to_owned(),
        ValueKind::Seed => "seed".to_owned(),
        ValueKind::Quantity(Quantity::Span) => "duration".to_owned(),
        ValueKind::Quantity(Quantity::Shift) => "signed duration".to_owned(),
        ValueKind::Quantity(Quantity::Ppm) => "drift".to_owned(),
        ValueKind::Quantity(Quantity::Ratio) => "ratio".to_owned(),
        ValueKind::Quantity(Quantity::Rate) => "rate".to_owned(),
        ValueKind::Quantity(Quantity::Size) => "size".to_owned(),
        ValueKind::Quantity(Quantity::Bandwidth) => "bandwidth".to_owned(),
        ValueKind::Word(_) => String::new(),
        ValueKind::Event => "event name".to_owned(),
        ValueKind::Reason => "reason".to_owned(),
        ValueKind::Finding => "finding name".to_owned(),
        ValueKind::Weakness => "harm, weakness or finding name".to_owned(),
        ValueKind::Safeguard => "safeguard names".to_owned(),
        ValueKind::Target(_) => "[target](../reference/scenarios/scenario-format.md#targets)".to_owned(),
        ValueKind::Messages => "bus message type, or a list of them".to_owned(),
        ValueKind::Traffic => {
            let words: Vec<String> = Traffic::all().map(|traffic| format!("`{}`", traffic.word())).collect();
            format!("{}, or a list of them", words.join(", "))
        }
        ValueKind::Anchor => "action name or entry id, optionally after `end-of:`".to_owned(),
        ValueKind::Settings => "[settings](../reference/scenarios/scenario-format.md#settings)".to_owned(),
        ValueKind::Variables => "object of texts".to_owned(),
        ValueKind::Slots => "slots".to_owned(),
        ValueKind::OwnSlots => "slots or `none`".to_owned(),
        ValueKind::Ip => "IP address".to_owned(),
        ValueKind::HostName => "host names".to_owned(),
        ValueKind::Quantiles => "list of points".to_owned(),
        ValueKind::Pair(of) => format!("pair of {} values", kind_text(of)),
        ValueKind::List(_, ValueKind::Word(_)) => "list of words".to_owned(),
        ValueKind::List(_, of) => format!("list of {}", kind_text(of)),
        ValueKind::Object(object) => link(object.name),
        ValueKind::Union(union) => link(union().name),
        ValueKind::Or(ValueKind::Word(_), other) => format!("word or {}", kind_text(other)),
        ValueKind::Or(plain, other) => format!("{} or {}", kind_text(plain), kind_text(other)),
    }
}

fn link(name: &str) -> String {
    format!("[{name}](#{})", slug(name))
}
