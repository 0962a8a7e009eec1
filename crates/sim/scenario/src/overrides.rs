//! `--set path=value`: applies overrides to the parsed tree before validation.

use rcsim_protocol::Settings;

use crate::code;
use crate::diagnostic::Diagnostics;
use crate::limits::DEEPEST_VALUE;
use crate::model::Cluster;
use crate::read::{action_of, entry_ids};
use crate::source::{self, Field, SourceText, TextRange, TreeData, TreeNode, escape};
use crate::suggest::alternatives;
use crate::table::SCENARIO;

/// An error names at most this many elements of a list.
const LISTED: usize = 12;

/// The whole path for one that a user has typed. It may leave out `cluster.` and `cluster.settings.`, and have indexes
/// in brackets: `version`, `cluster-node-timeout`, `timeline[0].at`.
pub fn whole_path(typed: &str) -> String {
    let path = typed.trim().trim_start_matches('.').replace('[', ".").replace(']', "");
    let in_cluster = path.strip_prefix("cluster.");
    let rest = in_cluster.unwrap_or(&path);
    let first = rest.split('.').next().unwrap_or_default();
    if in_cluster.is_none() && SCENARIO.key(first).is_some() {
        path
    } else if Cluster::OBJECT.key(first).is_some() {
        format!("cluster.{rest}")
    } else if Settings::directive(rest).is_some() || may_be_unknown_setting(rest) {
        format!("cluster.settings.{rest}")
    } else {
        path
    }
}

/// Whether a name looks like the setting of a newer or patched server, and like no misspelt key of a scenario.
fn may_be_unknown_setting(name: &str) -> bool {
    let keys = SCENARIO.keys.iter().chain(Cluster::OBJECT.keys).map(|key| key.name);
    name.contains('-') && crate::may_be_new_setting(name) && crate::suggest::nearest(name, keys).is_none()
}

/// The text of an option as a source that diagnostics can point into.
pub(crate) fn source_of((path, value): &(&str, &str)) -> SourceText {
    SourceText { name: "--set".to_owned(), text: format!("{path}={value}") }
}

/// A version that an option names is not assumed, even if it is the one that a saved scenario has assumed.
fn drop_assumed_version(root: &mut TreeNode) {
    if let TreeData::Object(fields) = &mut root.data
        && let Some(cluster) = fields.iter_mut().find(|field| field.key == "cluster")
        && let TreeData::Object(keys) = &mut cluster.value.data
    {
        keys.retain(|field| field.key != crate::model::ASSUMED_VERSION);
    }
}

/// Puts the value of option number `index` into the tree.
pub(crate) fn apply(root: &mut TreeNode, index: usize, option: &(&str, &str), diagnostics: &mut Diagnostics) {
    let (path, value) = option;
    if *path == "cluster.version" {
        drop_assumed_version(root);
    }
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
pub(crate) fn step<'n>(
    node: &'n mut TreeNode,
    segment: &str,
    place: TextRange,
) -> Result<&'n mut TreeNode, String> {
    if segment.is_empty() {
        return Err("a path cannot have an empty part".to_owned());
    }
    let pointer = format!("{}/{}", node.pointer, escape(segment));
    let description = node.describe();
    let is_timeline = node.pointer == "/timeline";
    if segment == NEW && matches!(&node.data, TreeData::Object(fields) if fields.is_empty()) {
        node.data = TreeData::List(Vec::new());
    }
    // A key below `data` replaces the statement that there are none.
    if node.pointer == "/data" && node.text().is_some() {
        node.data = TreeData::Object(Vec::new());
    }
    match &mut node.data {
        TreeData::List(elements) => {
            if segment == NEW {
                let pointer = format!("{}/{}", node.pointer, elements.len());
                elements.push(TreeNode { place, pointer, data: TreeData::Object(Vec::new()) });
            }
            let index = match segment {
                NEW => elements.len().checked_sub(1),
                _ => position(elements, is_timeline, segment),
            };
            match index {
                Some(index) => Ok(&mut elements[index]),
                None => Err(no_element(&names(elements, is_timeline), segment)),
            }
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

/// The element with this position, id or name; or the only entry of the timeline with this action.
fn position(elements: &[TreeNode], is_timeline: bool, segment: &str) -> Option<usize> {
    let has_action = |index: &usize| is_timeline && action_of(&elements[*index]) == Some(segment);
    let with_action: Vec<usize> = (0..elements.len()).filter(has_action).collect();
    let named = names(elements, is_timeline).iter().position(|name| name.as_deref() == Some(segment));
    let numbered = segment.parse().ok().filter(|index| *index < elements.len());
    named.or(numbered).or(if with_action.len() == 1 { with_action.first().copied() } else { None })
}

/// The name of each element, as reports have it.
fn names(elements: &[TreeNode], is_timeline: bool) -> Vec<Option<String>> {
    let name =
        |node: &TreeNode| ["id", "name"].iter().find_map(|key| node.get(key)?.text()).map(str::to_owned);
    if is_timeline { entry_ids(elements) } else { elements.iter().map(name).collect() }
}

fn no_element(names: &[Option<String>], segment: &str) -> String {
    let known: Vec<&str> = names.iter().flatten().map(String::as_str).collect();
    match known.len() {
        1..=LISTED => format!("this list has no element \"{segment}\": choose {}", alternatives(known)),
        _ => format!("this list has no element \"{segment}\""),
    }
}
