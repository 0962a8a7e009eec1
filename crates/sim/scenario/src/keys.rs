//! Declares types of the model together with their keys.
//!
//! A declaration gives the type, its part of the [table](crate::table) (from which checks, JSON Schema and reference come), its
//! reader and its writer. A field is `name: Type = key`, and its documentation is that of the key:
//!
//! ```text
//! /// A process that is still there after this is killed.
//! grace: Span = with_default("grace", r#""10s""#, r#""1s""#),
//! ```
//!
//! `object!` declares a struct, `variants!` an enum whose variants are told apart by their first key, and `words!` an enum
//! of words. What a value may be comes from its type ([`KeyValue`]); `.of(kind)` narrows it.

mod declare;
mod value;

pub(crate) use declare::{object, same, variants, words};
pub(crate) use value::Yes;

use crate::diagnostic::Diagnostics;
use crate::json::Json;
use crate::read::{Reading, Vocabulary};
use crate::source::{self, TreeNode};
use crate::table::{Key, Need, ValueKind};

/// A type that can stand behind a key.
pub(crate) trait KeyValue: Sized {
    /// What the value may be, unless the key says more.
    const KIND: ValueKind;

    /// What a list of such values may be.
    const LIST: ValueKind = ValueKind::List(0, &Self::KIND);

    /// Reads a value that was checked against `kind`, and resolves its references. `None`: it was refused, and a
    /// diagnostic says why.
    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<Self>;

    /// The value as JSON. `None`: the key is left out.
    fn write(&self, kind: &ValueKind) -> Option<Json>;

    /// The value of an optional key that is not there.
    fn absent() -> Option<Self> {
        None
    }

    /// Reads a list, or the text that stands for several values.
    fn read_all(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<Vec<Self>> {
        let nodes = members(node, kind);
        let mut all = Vec::with_capacity(nodes.len());
        // All elements are read, so that one pass reports all errors.
        for node in nodes {
            if let Some(value) = Self::read(node, kind.of_each(), reading) {
                all.push(value);
            }
        }
        (all.len() == nodes.len()).then_some(all)
    }

    /// The counterpart of [`KeyValue::read_all`].
    fn write_all(all: &[Self], kind: &ValueKind) -> Option<Json> {
        Some(list(all.len(), &|index| all[index].write(kind.of_each())))
    }
}

// Generic code is compiled for each type of the model, so it leaves its work to plain functions.

/// The elements of a list; where the kind allows it, a text is a list of one.
fn members<'n>(node: &'n TreeNode, kind: &ValueKind) -> &'n [TreeNode] {
    let is_single = node.text().is_some() && !matches!(kind, ValueKind::List(..));
    if is_single { std::slice::from_ref(node) } else { node.elements() }
}

fn list(length: usize, element: &dyn Fn(usize) -> Option<Json>) -> Json {
    Json::List((0..length).filter_map(element).collect())
}

// ---- keys -------------------------------------------------------------------------------------------------

/// A key as it is declared: without its documentation, and without its kind if the type of the field says it.
pub(crate) struct DeclaredKey {
    name: &'static str,
    need: Need,
    example: &'static str,
    kind: Option<ValueKind>,
    doc: &'static str,
}

/// A key that must be there. Examples and defaults are JSON.
pub(crate) const fn required(name: &'static str, example: &'static str) -> DeclaredKey {
    DeclaredKey { name, need: Need::Required, example, kind: None, doc: "" }
}

/// A key that may be missing; its documentation says what that means.
pub(crate) const fn optional(name: &'static str, example: &'static str) -> DeclaredKey {
    DeclaredKey { name, need: Need::Optional, example, kind: None, doc: "" }
}

/// A key that stands for `default` if it is missing.
pub(crate) const fn with_default(
    name: &'static str,
    default: &'static str,
    example: &'static str,
) -> DeclaredKey {
    DeclaredKey { name, need: Need::Default(default), example, kind: None, doc: "" }
}

impl DeclaredKey {
    /// What the value may be, where its type does not say it.
    pub(crate) const fn of(self, kind: ValueKind) -> DeclaredKey {
        DeclaredKey { kind: Some(kind), ..self }
    }

    /// What it means, for a key that several objects have: their fields then need no comments.
    pub(crate) const fn means(self, doc: &'static str) -> DeclaredKey {
        DeclaredKey { doc, ..self }
    }

    /// The key with the comments above its field, and the kind of the field's type.
    pub(crate) const fn key(self, comments: &'static str, kind: ValueKind) -> Key {
        let kind = match self.kind {
            Some(kind) => kind,
            None => kind,
        };
        let doc = if comments.is_empty() { self.doc } else { sentence(comments) };
        Key { name: self.name, kind, need: self.need, doc, example: self.example }
    }
}

/// The text of `///` comments, without the blank in front of it.
pub(crate) const fn sentence(comments: &'static str) -> &'static str {
    comments.split_at(1).1
}

// ---- reading and writing ----------------------------------------------------------------------------------

/// Reads the keys of one object in the order of their declaration.
pub(crate) struct KeyReader<'r, 'v> {
    keys: std::slice::Iter<'static, Key>,
    node: Option<&'r TreeNode>,
    reading: &'r mut Reading<'v>,
}

impl<'r, 'v> KeyReader<'r, 'v> {
    /// For this object; without a node every key is missing.
    pub(crate) fn new(
        keys: &'static [Key],
        node: Option<&'r TreeNode>,
        reading: &'r mut Reading<'v>,
    ) -> KeyReader<'r, 'v> {
        KeyReader { keys: keys.iter(), node, reading }
    }

    /// The value of the next key. A value that was refused counts as missing, so that one pass reports all errors.
    pub(crate) fn next<T: KeyValue>(&mut self) -> Option<T> {
        let mut value = None;
        let is_absent = self.read_next(&mut |node, kind, reading| {
            value = T::read(node, kind, reading);
            value.is_some()
        });
        if is_absent { T::absent() } else { value }
    }

    /// Offers `read` the given value, and then the default. Returns whether an optional key stays without a value.
    fn read_next(&mut self, read: &mut dyn FnMut(&TreeNode, &ValueKind, &mut Reading<'v>) -> bool) -> bool {
        let key = self.keys.next().expect("each field has a key");
        if let Some(given) = self.node.and_then(|node| node.get(key.name)) {
            if read(given, &key.kind, self.reading) {
                return false;
            }
            self.reading.has_refused = true;
        }
        if let Need::Default(json) = key.need {
            read(&default(json), &key.kind, self.reading);
        }
        matches!(key.need, Need::Optional)
    }

    /// The keys of the object under the next key.
    pub(crate) fn inside(&mut self) -> KeyReader<'_, 'v> {
        let key = self.keys.next().expect("each field has a key");
        let ValueKind::Object(object) = key.kind else { panic!("\"{}\" is no object", key.name) };
        KeyReader::new(object.keys, self.node.and_then(|node| node.get(key.name)), self.reading)
    }
}

/// The value of an object with these keys; all others have their defaults.
pub(crate) fn completed<T: KeyValue>(json: &str) -> T {
    let vocabulary = Vocabulary::default();
    let mut diagnostics = Diagnostics::default();
    let mut reading = Reading::new(&vocabulary, &mut diagnostics);
    T::read(&default(json), &T::KIND, &mut reading).expect("no other key is required")
}

/// A default of the table as a tree.
pub(crate) fn default(json: &str) -> TreeNode {
    let mut scratch = Diagnostics::default();
    source::read(json, 0, 0, &mut scratch)
        .unwrap_or_else(|| panic!("the default {json} in the table is not JSON"))
}

/// Writes the keys of one object in the order of their declaration, without those that say nothing.
pub(crate) struct KeyWriter {
    keys: std::slice::Iter<'static, Key>,
    fields: Vec<(String, Json)>,
}

impl KeyWriter {
    pub(crate) fn new(keys: &'static [Key]) -> KeyWriter {
        KeyWriter { keys: keys.iter(), fields: Vec::new() }
    }

    /// The value of the next key.
    pub(crate) fn put<T: KeyValue>(&mut self, value: &T) -> &mut KeyWriter {
        self.put_next(&|kind| value.write(kind))
    }

    fn put_next(&mut self, write: &dyn Fn(&ValueKind) -> Option<Json>) -> &mut KeyWriter {
        let key = self.keys.next().expect("each field has a key");
        let json = write(&key.kind).filter(|json| !key.implies(json));
        self.fields.extend(json.map(|json| (key.name.to_owned(), json)));
        self
    }

    /// The object under the next key.
    pub(crate) fn put_inside(&mut self, write: &dyn Fn(&mut KeyWriter)) {
        let key = self.keys.next().expect("each field has a key");
        let ValueKind::Object(object) = key.kind else { panic!("\"{}\" is no object", key.name) };
        let mut inside = KeyWriter::new(object.keys);
        write(&mut inside);
        self.fields.push((key.name.to_owned(), Json::Object(inside.fields)));
    }

    /// The keys that were written.
    pub(crate) fn done(&mut self) -> Vec<(String, Json)> {
        std::mem::take(&mut self.fields)
    }
}
