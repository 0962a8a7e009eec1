//! `--set path=value`: applies overrides to the parsed tree before validation.

use crate::code;
use crate::diagnostic::Diagnostics;
use crate::limits::DEEPEST_VALUE;
use crate::source::{self, Field, SourceText, TextRange, TreeData, TreeNode, escape};

/// The text of an option as a source that diagnostics can point into.
pub(crate) fn source_of((path, value): &(&str, &str)) -> SourceText {
    SourceText { name: "--set".to_owned(), text: format!("{path}={value}") }
}

/// Puts the value of option number `index` into the tree.
pub(crate) fn apply(root: &mut TreeNode, index: usize, option: &(&str, &str), diagnostics: &mut Diagnostics) {
    let (path, value) = option;
    let source = index + 1;
    let offset = path.len() + 1;
    let place = TextRange { source, start: offset, end: offset + value.len() };
    if path.split('.').count() > DEEPEST_VALUE {
        let message = format!("this path has more than the limit of {DEEPEST_VALUE} parts");
        diagnostics.error(code::TOO_LARGE, TextRange { source, start: 0, end: 0 }, message);
        return;
    }
    let data = if value.starts_with(['{', '[', '"']) {
        match source::read(value, source, offset, diagnostics) {
            Some(node) => node.data,
            None => return,
        }
    } else {
        TreeData::Bare((*value).to_owned())
    };
    let mut target = root;
    let mut start = 0;
    for segment in path.split('.') {
        let segment_place = TextRange { source, start, end: start + segment.len() };
        start += segment.len() + 1;
        target = match step(target, segment, segment_place) {
            Ok(next) => next,
            Err(message) => {
                diagnostics.error(code::OVERRIDE, segment_place, message).help(
                    "a path consists of keys, list indexes, and the id or name of list elements, as in \
                     \"cluster.settings.cluster-node-timeout\"; \"+\" appends a new element to a list",
                );
                return;
            }
        };
    }
    target.data = data;
    target.place = place;
}

/// The part of a path that stands for a new element at the end of a list.
const NEW: &str = "+";

/// One step down; a key that is not there is made.
fn step<'n>(node: &'n mut TreeNode, segment: &str, place: TextRange) -> Result<&'n mut TreeNode, String> {
    if segment.is_empty() {
        return Err("a path cannot have an empty part".to_owned());
    }
    let pointer = format!("{}/{}", node.pointer, escape(segment));
    let description = node.describe();
    if segment == NEW && matches!(&node.data, TreeData::Object(fields) if fields.is_empty()) {
        node.data = TreeData::List(Vec::new());
    }
    match &mut node.data {
        TreeData::List(elements) => {
            if segment == NEW {
                let pointer = format!("{}/{}", node.pointer, elements.len());
                elements.push(TreeNode { place, pointer, data: TreeData::Object(Vec::new()) });
            }
            let index = match segment {
                NEW => elements.len().checked_sub(1),
                _ => position(elements, segment),
            };
            index
                .map(|index| &mut elements[index])
                .ok_or_else(|| format!("this list has no element \"{segment}\""))
        }
        TreeData::Object(fields) => {
            let index = fields.iter().position(|field| field.key == segment).unwrap_or_else(|| {
                let value = TreeNode { place, pointer, data: TreeData::Object(Vec::new()) };
                fields.push(Field { key: segment.to_owned(), key_place: place, value });
                fields.len() - 1
            });
            Ok(&mut fields[index].value)
        }
        _ => Err(format!("there is no \"{segment}\" in {description}")),
    }
}

/// The element with this position, id or name.
fn position(elements: &[TreeNode], segment: &str) -> Option<usize> {
    let is_named = |node: &TreeNode| {
        ["id", "name"].iter().any(|key| node.get(key).and_then(TreeNode::text) == Some(segment))
    };
    let named = elements.iter().position(is_named);
    named.or_else(|| segment.parse().ok().filter(|index| *index < elements.len()))
}
