//! Parses the scenario file and the `--set` options to a tree with positions.
//!
//! Only the JSON syntax is checked here (comments and trailing commas are allowed).

use std::collections::BTreeMap;
use std::ops::Range;

use jsonc_parser::ast::{ObjectProp, ObjectPropName, Value};
use jsonc_parser::common::Ranged;
use jsonc_parser::tokens::Token;
use jsonc_parser::{CollectOptions, ParseOptions, Scanner, ScannerOptions, parse_to_ast};

use crate::code;
use crate::diagnostic::Diagnostics;
use crate::limits::{self, DEEPEST_VALUE, LONGEST_FILE, MOST_VALUES};

/// A value whose JSON pointer would be longer, in bytes, has the pointer of its parent: every value keeps a copy.
const LONGEST_POINTER: usize = 256;

/// A text that diagnostics can point into.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SourceText {
    /// The file name, or what stands for one.
    pub name: String,
    /// The whole text.
    pub text: String,
}

/// A piece of one source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TextRange {
    /// Index of the source; the scenario file is 0, the options follow.
    pub source: usize,
    /// First byte.
    pub start: usize,
    /// The byte after the last.
    pub end: usize,
}

/// A value, where it stands, and its JSON pointer.
#[derive(Clone, Debug)]
pub struct TreeNode {
    /// Where it stands.
    pub place: TextRange,
    /// Its JSON pointer.
    pub pointer: String,
    /// What it is.
    pub data: TreeData,
}

/// What a value is.
#[derive(Clone, Debug)]
pub enum TreeData {
    /// `null`.
    Null,
    /// `true` or `false`.
    Flag(bool),
    /// A number as it is written.
    Number(String),
    /// A text.
    Text(String),
    /// The value of an option without quotes: text, number or flag, as the key wants it.
    Bare(String),
    /// A list.
    List(Vec<TreeNode>),
    /// An object, in the order of the text.
    Object(Vec<Field>),
}

/// One key of an object with its value.
#[derive(Clone, Debug)]
pub struct Field {
    /// The key.
    pub key: String,
    /// Where the key stands.
    pub key_place: TextRange,
    /// The value.
    pub value: TreeNode,
}

impl TextRange {
    /// The bytes, for slicing the source's text.
    pub fn range(self) -> Range<usize> {
        self.start..self.end
    }
}

impl TreeNode {
    /// The fields, of an object.
    pub fn fields(&self) -> &[Field] {
        match &self.data {
            TreeData::Object(fields) => fields,
            _ => &[],
        }
    }

    /// The elements, of a list.
    pub fn elements(&self) -> &[TreeNode] {
        match &self.data {
            TreeData::List(elements) => elements,
            _ => &[],
        }
    }

    /// The field of this name, of an object.
    pub fn field(&self, key: &str) -> Option<&Field> {
        self.fields().iter().find(|field| field.key == key)
    }

    /// The value under this key, of an object.
    pub fn get(&self, key: &str) -> Option<&TreeNode> {
        self.field(key).map(|field| &field.value)
    }

    /// The same object with this text under a key.
    pub fn with(&self, key: &str, text: &str) -> TreeNode {
        let mut node = self.clone();
        if let TreeData::Object(fields) = &mut node.data {
            fields.retain(|field| field.key != key);
            let value =
                TreeNode { data: TreeData::Text(text.to_owned()), place: self.place, pointer: String::new() };
            fields.push(Field { key: key.to_owned(), key_place: self.place, value });
        }
        node
    }

    /// The text, if the value is text or may be interpreted as text.
    pub fn text(&self) -> Option<&str> {
        match &self.data {
            TreeData::Text(text) | TreeData::Bare(text) => Some(text),
            _ => None,
        }
    }

    /// The integer as written, if the value is one or may be interpreted as one.
    pub fn number(&self) -> Option<&str> {
        match &self.data {
            TreeData::Number(text) | TreeData::Bare(text) => Some(text),
            _ => None,
        }
    }

    /// The flag, if the value is one or may be interpreted as one.
    pub fn flag(&self) -> Option<bool> {
        match &self.data {
            TreeData::Flag(flag) => Some(*flag),
            TreeData::Bare(text) => text.parse().ok(),
            _ => None,
        }
    }

    /// What this is, in words, for messages.
    pub fn describe(&self) -> &'static str {
        match &self.data {
            TreeData::Null => "null",
            TreeData::Flag(_) => "a flag",
            TreeData::Number(_) => "a number",
            TreeData::Text(_) | TreeData::Bare(_) => "text",
            TreeData::List(_) => "a list",
            TreeData::Object(_) => "an object",
        }
    }
}

/// Reads `text`, which becomes source number `source`; `offset` is where it begins in that source. Nothing
/// comes back from a text that is not JSON; duplicate keys are reported and the last one counts.
pub(crate) fn read(
    text: &str,
    source: usize,
    offset: usize,
    diagnostics: &mut Diagnostics,
) -> Option<TreeNode> {
    if let Some((at, message)) = exceeded_limit(text) {
        let place = TextRange { source, start: offset + at, end: offset + at };
        diagnostics.error(code::TOO_LARGE, place, message).help("check that this is the file that you meant");
        return None;
    }
    let options = ParseOptions {
        allow_comments: true,
        allow_trailing_commas: true,
        allow_loose_object_property_names: false,
        allow_missing_commas: false,
        allow_single_quoted_strings: false,
        allow_hexadecimal_numbers: false,
        allow_unary_plus_numbers: false,
        allow_bare_decimal_point_numbers: false,
        allow_non_finite_numbers: false,
        allow_extended_string_escapes: false,
    };
    let mut reader = JsonParser { source, offset, diagnostics };
    match parse_to_ast(text, &CollectOptions::default(), &options) {
        Ok(result) => match result.value {
            Some(value) => Some(reader.node(&value, String::new())),
            None => {
                let place = TextRange { source, start: offset, end: offset };
                reader.diagnostics.error(code::SYNTAX, place, "this text contains no scenario".to_owned());
                None
            }
        },
        Err(error) => {
            let range = error.range();
            let start = floor(text, range.start);
            let end = floor(text, range.end.max(range.start + 1)).max(start);
            let end = text[start..end].find('\n').map_or(end, |line_feed| start + line_feed);
            let place = TextRange { source, start: start + offset, end: end + offset };
            let message = format!("this is not JSON: {}", decapitalised(&error.kind().to_string()));
            reader.diagnostics.error(code::SYNTAX, place, message);
            None
        }
    }
}

/// The position and the message of the first limit that a text exceeds. No tree is built for this, and syntax errors are
/// left to the parser.
fn exceeded_limit(text: &str) -> Option<(usize, String)> {
    if text.len() > LONGEST_FILE {
        return Some((0, limits::too_long()));
    }
    let mut scanner = Scanner::new(text, &ScannerOptions::default());
    let mut values = 0;
    let mut depth = 0_usize;
    while let Ok(Some(token)) = scanner.scan() {
        match token {
            Token::OpenBrace | Token::OpenBracket => (values, depth) = (values + 1, depth + 1),
            Token::CloseBrace | Token::CloseBracket => depth = depth.saturating_sub(1),
            Token::Comma => values += 1,
            _ => continue,
        }
        if depth > DEEPEST_VALUE {
            let message =
                format!("lists and objects are nested deeper than the limit of {DEEPEST_VALUE} levels");
            return Some((scanner.token_start(), message));
        }
        if values > MOST_VALUES {
            return Some((
                scanner.token_start(),
                format!("this text has more than the limit of {MOST_VALUES} values"),
            ));
        }
    }
    None
}

/// The largest character boundary that is not after `index`.
pub(crate) fn floor(text: &str, index: usize) -> usize {
    let mut index = index.min(text.len());
    while !text.is_char_boundary(index) {
        index -= 1;
    }
    index
}

fn decapitalised(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_lowercase).chain(letters).collect()
}

struct JsonParser<'d> {
    source: usize,
    offset: usize,
    diagnostics: &'d mut Diagnostics,
}

impl JsonParser<'_> {
    fn place(&self, ranged: &impl Ranged) -> TextRange {
        let range = ranged.range();
        TextRange { source: self.source, start: range.start + self.offset, end: range.end + self.offset }
    }

    fn node(&mut self, value: &Value<'_>, pointer: String) -> TreeNode {
        let place = self.place(value);
        let data = match value {
            Value::NullKeyword(_) => TreeData::Null,
            Value::BooleanLit(flag) => TreeData::Flag(flag.value),
            Value::NumberLit(number) => TreeData::Number(number.value.to_owned()),
            Value::StringLit(text) => TreeData::Text(text.value.to_string()),
            Value::Array(array) => {
                let elements = array.elements.iter().enumerate();
                TreeData::List(
                    elements
                        .map(|(at, element)| self.node(element, child_pointer(&pointer, &at.to_string())))
                        .collect(),
                )
            }
            Value::Object(object) => TreeData::Object(self.fields(&object.properties, &pointer)),
        };
        TreeNode { place, pointer, data }
    }

    fn fields(&mut self, properties: &[ObjectProp<'_>], pointer: &str) -> Vec<Field> {
        let mut fields: Vec<Field> = Vec::with_capacity(properties.len());
        let mut indexes: BTreeMap<&str, usize> = BTreeMap::new();
        for property in properties {
            let key = property.name.as_str().to_owned();
            let key_place = match &property.name {
                ObjectPropName::String(literal) => self.place(literal),
                ObjectPropName::Word(literal) => self.place(literal),
            };
            let value = self.node(&property.value, child_pointer(pointer, &escape(&key)));
            let field = Field { key, key_place, value };
            let index = *indexes.entry(property.name.as_str()).or_insert(fields.len());
            match fields.get_mut(index) {
                Some(earlier) => {
                    self.report_duplicate(earlier, &field, pointer);
                    *earlier = field;
                }
                None => fields.push(field),
            }
        }
        fields
    }

    fn report_duplicate(&mut self, earlier: &Field, later: &Field, pointer: &str) {
        let message = format!("the key \"{}\" appears twice in this object", later.key);
        self.diagnostics
            .error(code::DUPLICATE_KEY, later.key_place, message)
            .at(pointer)
            .also(earlier.key_place, "first used here")
            .help("remove one of the two");
    }
}

fn child_pointer(parent: &str, segment: &str) -> String {
    if parent.len() + segment.len() < LONGEST_POINTER {
        format!("{parent}/{segment}")
    } else {
        parent.to_owned()
    }
}

/// A key as a segment of a JSON pointer (RFC 6901).
pub fn escape(key: &str) -> String {
    key.replace('~', "~0").replace('/', "~1")
}
