//! Validates a tree against the table: unknown and missing keys, types, quantities, words, ranges.
//!
//! Values that pass can be read without further checks. Others are reported once here and skipped later.

mod value;

use crate::code;
use crate::diagnostic::Diagnostics;
use crate::settings;
use crate::source::{Field, TextRange, TreeData, TreeNode};
use crate::suggest::{alternatives, nearest};
use crate::table::{Key, KeyRule, Need, ObjectSpec, Union, ValueKind};

pub(crate) use value::{quantile, seed};

/// Checks a value and all below it.
pub(crate) fn check(node: &TreeNode, kind: &ValueKind, diagnostics: &mut Diagnostics) {
    match kind {
        _ if diagnostics.is_full() => {}
        ValueKind::Or(_, list @ ValueKind::List(..)) if is_list(node) => check(node, list, diagnostics),
        ValueKind::Or(plain, other) if !is_object(node) => value::check_or(node, plain, other, diagnostics),
        ValueKind::Or(_, other) => check(node, other, diagnostics),
        ValueKind::Object(object) => check_object(node, object, diagnostics),
        ValueKind::Union(union) => check_union(node, union(), diagnostics),
        ValueKind::List(least, of) => check_list(node, *least, of, diagnostics),
        ValueKind::Pair(of) => check_pair(node, of, diagnostics),
        ValueKind::Target(_) | ValueKind::Messages | ValueKind::Traffic | ValueKind::Lines => {
            value::check_texts(node, kind, diagnostics)
        }
        ValueKind::Settings => settings::check(node, diagnostics),
        ValueKind::Variables if is_object(node) => crate::Variable::check_all(node, diagnostics),
        ValueKind::Variables => wrong_kind(node, "an object (environment variables)", diagnostics),
        ValueKind::Quantiles => value::check_quantiles(node, diagnostics),
        _ => value::check_scalar(node, kind, diagnostics),
    }
}

/// Points to the key `event` where the name of an event is given as a state.
pub(crate) fn suggest_event_key(events: &[&str], diagnostics: &mut Diagnostics) {
    diagnostics.replace_help(|diagnostic, marked| {
        let key = diagnostic.pointer.rsplit('/').find(|part| part.parse::<usize>().is_err())?;
        let wants_state = ["eventually", "state", "states"].contains(&key);
        let word = marked.trim_matches('"');
        (diagnostic.code == code::UNKNOWN_WORD && wants_state && events.contains(&word)).then(|| {
            let for_state = diagnostic.help.as_deref().unwrap_or_default();
            format!("\"{word}\" is an event, so write {{ \"event\": \"{word}\" }}; \"{key}\" takes a state: {for_state}")
        })
    });
}

fn is_object(node: &TreeNode) -> bool {
    matches!(node.data, TreeData::Object(_))
}

fn is_list(node: &TreeNode) -> bool {
    matches!(node.data, TreeData::List(_))
}

fn wrong_kind(node: &TreeNode, wanted: &str, diagnostics: &mut Diagnostics) {
    let message = format!("expected {wanted}, found {}", node.describe());
    diagnostics.error(code::WRONG_KIND, node.place, message).at(&node.pointer);
}

// ---- objects ----------------------------------------------------------------------------------------------

fn check_object(node: &TreeNode, object: &'static ObjectSpec, diagnostics: &mut Diagnostics) {
    if !is_object(node) {
        return wrong_kind(node, &format!("an object ({})", object.name), diagnostics);
    }
    let keys: Vec<&'static Key> = object.keys.iter().collect();
    check_keys(node, object.name, &keys, diagnostics);
    check_rules(node, object.name, object.rules, diagnostics);
}

/// Keys that are allowed everywhere and ignored.
pub fn is_free(key: &str) -> bool {
    key == "$comment" || key.starts_with("x-")
}

fn check_keys(node: &TreeNode, name: &str, keys: &[&'static Key], diagnostics: &mut Diagnostics) {
    for field in node.fields().iter().filter(|field| !is_free(&field.key)) {
        match keys.iter().find(|key| key.name == field.key) {
            Some(key) => check(&field.value, &key.kind, diagnostics),
            None => unknown_key(field, name, keys, diagnostics),
        }
    }
    for key in keys.iter().filter(|key| matches!(key.need, Need::Required)) {
        if node.field(key.name).is_none() && !diagnostics.is_full() && !misspelt(node, key.name, keys) {
            let message = format!("this {name} has no \"{}\"", key.name);
            let help = format!("add \"{}\": {}", key.name, key.example);
            diagnostics.error(code::MISSING_KEY, opening(node), message).at(&node.pointer).help(help);
        }
    }
}

/// Whether an unknown key is probably a misspelling of this one; then one message is enough.
fn misspelt(node: &TreeNode, name: &str, keys: &[&'static Key]) -> bool {
    let names = || keys.iter().map(|key| key.name);
    node.fields()
        .iter()
        .any(|field| !names().any(|known| known == field.key) && nearest(&field.key, names()) == Some(name))
}

/// The opening bracket of an object or list: where a missing thing is pointed out.
fn opening(node: &TreeNode) -> TextRange {
    TextRange { end: (node.place.start + 1).min(node.place.end), ..node.place }
}

fn unknown_key(field: &Field, name: &str, keys: &[&'static Key], diagnostics: &mut Diagnostics) {
    if diagnostics.is_full() {
        return;
    }
    let names = || keys.iter().map(|key| key.name);
    let message = format!("unknown key \"{}\" in this {name}", field.key);
    let action = crate::action_word(&field.key).filter(|word| names().any(|name| name == *word));
    let help = match action.or_else(|| nearest(&field.key, names())) {
        Some(known) => format!("did you mean \"{known}\"?"),
        None => format!("known keys are {}", alternatives(names())),
    };
    diagnostics.error(code::UNKNOWN_KEY, field.key_place, message).at(&field.value.pointer).help(help);
}

fn check_rules(node: &TreeNode, name: &str, rules: &'static [KeyRule], diagnostics: &mut Diagnostics) {
    for rule in rules {
        match rule {
            KeyRule::ExactlyOne(keys) => at_least_one(node, name, keys, diagnostics, true),
            KeyRule::AtLeastOne(keys) => at_least_one(node, name, keys, diagnostics, false),
            KeyRule::Needs(key, other) => {
                if let (Some(field), None) = (node.field(key), node.field(other)) {
                    let message = format!("\"{key}\" is only valid together with \"{other}\"");
                    diagnostics.error(code::KEYS_EXCLUDE, field.key_place, message).at(&field.value.pointer);
                }
            }
        }
    }
}

fn at_least_one(
    node: &TreeNode,
    name: &str,
    keys: &[&'static str],
    diagnostics: &mut Diagnostics,
    alone: bool,
) {
    let present: Vec<&Field> = keys.iter().filter_map(|key| node.field(key)).collect();
    match present.as_slice() {
        [] => {
            let message = format!("this {name} needs {}", alternatives(keys.iter().copied()));
            diagnostics.error(code::MISSING_KEY, opening(node), message).at(&node.pointer);
        }
        [first, second, ..] if alone => exclude(first, second, diagnostics),
        _ => (),
    }
}

fn exclude(first: &Field, second: &Field, diagnostics: &mut Diagnostics) {
    let message = format!("\"{}\" and \"{}\" cannot be combined", first.key, second.key);
    let error = diagnostics.error(code::KEYS_EXCLUDE, second.key_place, message).at(&second.value.pointer);
    error.also(first.key_place, "the conflicting key").help("split this into two, or remove one key");
}

// ---- unions -----------------------------------------------------------------------------------------------

/// The variant that a checked object is.
pub(crate) fn variant_of(node: &TreeNode, union: &'static Union) -> Option<&'static ObjectSpec> {
    match variants_of(node, union)[..] {
        [variant] => Some(variant),
        _ => None,
    }
}

/// The variant that an object means, by its tags; a tag that is a plain key of another variant that is there
/// too (`disk` beside `restart`) does not count.
fn variants_of(node: &TreeNode, union: &'static Union) -> Vec<&'static ObjectSpec> {
    let present: Vec<_> =
        union.variants.iter().filter(|variant| node.field(variant.tag()).is_some()).collect();
    let explained = |tag: &str| present.iter().any(|other| other.tag() != tag && other.key(tag).is_some());
    present.iter().copied().filter(|variant| !explained(variant.tag())).collect()
}

fn check_union(node: &TreeNode, union: &'static Union, diagnostics: &mut Diagnostics) {
    if !is_object(node) {
        return wrong_kind(node, &format!("an object ({})", union.name), diagnostics);
    }
    let variants = variants_of(node, union);
    if let [first, second, ..] = variants.as_slice() {
        if let Some((first, second)) = node.field(first.tag()).zip(node.field(second.tag())) {
            exclude(first, second, diagnostics);
        }
        return;
    }
    let keys = union.common.iter().chain(match variants.first() {
        Some(variant) => variant.keys,
        None => &[],
    });
    let mut keys: Vec<&'static Key> = keys.collect();
    match variants.first() {
        Some(variant) => {
            let name = format!("{} entry", variant.tag());
            let name = if union.common.is_empty() { variant.tag() } else { &name };
            check_keys(node, name, &keys, diagnostics);
        }
        None => {
            keys.extend(union.variants.iter().map(|variant| &variant.keys[0]));
            check_tagless(node, union, &keys, diagnostics);
        }
    }
    check_rules(node, union.name, union.rules, diagnostics);
}

/// Reports an object of unknown type; its unknown keys are probably the reason.
fn check_tagless(
    node: &TreeNode,
    union: &'static Union,
    keys: &[&'static Key],
    diagnostics: &mut Diagnostics,
) {
    let known = |field: &&Field| is_free(&field.key) || keys.iter().any(|key| key.name == field.key);
    let strangers: Vec<&Field> = node.fields().iter().filter(|field| !known(field)).collect();
    for field in &strangers {
        unknown_key(field, union.name, keys, diagnostics);
    }
    if strangers.is_empty() {
        let tags = alternatives(union.variants.iter().map(|variant| variant.tag()));
        let message = format!("this {} has no key that says what kind it is", union.name);
        let error = diagnostics.error(code::MISSING_KEY, opening(node), message);
        error.at(&node.pointer).help(format!("it needs one of {tags}"));
    }
}

// ---- lists ------------------------------------------------------------------------------------------------

fn check_list(node: &TreeNode, least: usize, of: &ValueKind, diagnostics: &mut Diagnostics) {
    if !is_list(node) {
        return wrong_kind(node, "a list", diagnostics);
    }
    if node.elements().len() < least {
        let message = format!("expected at least {least} element{}", if least == 1 { "" } else { "s" });
        diagnostics.error(code::WRONG_KIND, node.place, message).at(&node.pointer);
    }
    node.elements().iter().for_each(|element| check(element, of, diagnostics));
}

fn check_pair(node: &TreeNode, of: &ValueKind, diagnostics: &mut Diagnostics) {
    if node.elements().len() != 2 {
        return wrong_kind(node, "a list of two", diagnostics);
    }
    node.elements().iter().for_each(|element| check(element, of, diagnostics));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source;
    use crate::table::{TablePart, parts};

    /// The keys of a part, those of its variants included.
    fn keys(part: TablePart) -> Vec<&'static Key> {
        match part {
            TablePart::Object(object) => object.keys.iter().collect(),
            TablePart::Union(union) => {
                union.common.iter().chain(union.variants.iter().flat_map(|variant| variant.keys)).collect()
            }
        }
    }

    #[test]
    fn the_defaults_and_examples_of_the_table_are_what_their_keys_want() {
        for part in parts() {
            for key in keys(part) {
                let default = match key.need {
                    Need::Default(default) => default,
                    _ => key.example,
                };
                for json in [default, key.example] {
                    let mut diagnostics = Diagnostics::default();
                    let node = source::read(json, 0, 0, &mut diagnostics);
                    check(&node.expect("the table holds JSON"), &key.kind, &mut diagnostics);
                    let said: Vec<_> = diagnostics.iter().map(|diagnostic| &diagnostic.message).collect();
                    assert!(said.is_empty(), "{} of {}: {json}: {said:?}", key.name, part.name());
                }
            }
        }
    }
}
