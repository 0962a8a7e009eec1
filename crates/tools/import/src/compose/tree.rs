//! Changes to the tree of a compose file.

use rcsim_scenario::{Field, TreeData, TreeNode};

/// The value under a key of a mapping.
pub(super) fn child<'t>(node: &'t mut TreeNode, key: &str) -> Option<&'t mut TreeNode> {
    let TreeData::Object(fields) = &mut node.data else { return None };
    fields.iter_mut().find(|field| field.key == key).map(|field| &mut field.value)
}

/// The elements of a list, or the values of a mapping.
pub(super) fn children(node: Option<&mut TreeNode>) -> impl Iterator<Item = &mut TreeNode> {
    let (elements, fields): (&mut [TreeNode], &mut [Field]) = match node.map(|node| &mut node.data) {
        Some(TreeData::List(elements)) => (elements, &mut []),
        Some(TreeData::Object(fields)) => (&mut [], fields),
        _ => (&mut [], &mut []),
    };
    elements.iter_mut().chain(fields.iter_mut().map(|field| &mut field.value))
}

/// Removes a key from a mapping, and returns its value.
pub(super) fn remove(node: &mut TreeNode, key: &str) -> Option<TreeNode> {
    let TreeData::Object(fields) = &mut node.data else { return None };
    let index = fields.iter().position(|field| field.key == key)?;
    Some(fields.remove(index).value)
}

/// A new value at the place of another one.
pub(super) fn in_place_of(node: &TreeNode, data: TreeData) -> TreeNode {
    TreeNode { place: node.place, pointer: node.pointer.clone(), data }
}

/// A field whose key is shown at the place of its value.
pub(super) fn field(key: &str, value: TreeNode) -> Field {
    Field { key: key.to_owned(), key_place: value.place, value }
}

/// The keys and values of a tree as lines of text, in which passwords can be found.
pub(super) fn flattened(node: &TreeNode) -> String {
    let quoted = |node: &TreeNode| super::plain(node).map(|text| format!("\"{text}\""));
    let words: Vec<String> =
        node.elements().iter().map(|it| quoted(it).unwrap_or_else(|| flattened(it))).collect();
    let line = |Field { key, value, .. }: &Field| {
        format!("{key}: {}\n", quoted(value).unwrap_or_else(|| flattened(value)))
    };
    words.join(", ") + "\n" + &node.fields().iter().map(line).collect::<String>()
}
