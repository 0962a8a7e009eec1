//! Parses YAML to the same tree as JSON: values with their places, with resolved anchors and merges.
//!
//! Refused are keys that are not text, and texts that are too large or too deep. Only compose files may have several
//! documents and tags.

mod number;

use std::collections::BTreeMap;

use granit_parser::{Event, Parser, ScalarStyle, ScanError, Span};
use rcsim_protocol::Gather;
use rcsim_scenario::{Diagnostics, Field, TextRange, TreeData, TreeNode, code, escape};

/// Maximum number of values, counting each copy that an anchor, an alias or `extends` makes.
const MOST_VALUES: usize = 200_000;
/// Maximum size of all keys and values, counted in the same way, in MiB.
const MOST_MIB: usize = 32;
/// Maximum size of one text, in MiB.
const LARGEST_MIB: usize = 4;
/// Maximum depth of lists and mappings.
const DEEPEST: usize = 64;
/// The key whose value is merged into the mapping that it stands in.
const MERGE: &str = "<<";

/// Parses `text`, which is source number `source`; `None` if it is not one valid YAML document.
pub(crate) fn read(text: &str, source: usize, diagnostics: &mut Diagnostics) -> Option<TreeNode> {
    let mut budget = Budget::default();
    let mut parser = YamlParser::new(text, source, &mut budget, diagnostics)?;
    let Some(root) = parser.document().ok()? else {
        parser.refuse(parser.at(0..0), "this text is empty".to_owned());
        return None;
    };
    if let Some((_, span)) = parser.next().ok()? {
        parser
            .refuse(parser.place(span), "a second YAML document begins here; only one is allowed".to_owned());
        return None;
    }
    Some(root)
}

/// Parses a compose file, with [`Tag`]s and with numbers as Docker reads them.
pub(crate) fn read_documents(
    text: &str,
    source: usize,
    budget: &mut Budget,
    diagnostics: &mut Diagnostics,
) -> Option<Vec<TreeNode>> {
    let mut parser = YamlParser { is_compose: true, ..YamlParser::new(text, source, budget, diagnostics)? };
    std::iter::from_fn(|| parser.document().transpose()).collect::<Result<_, _>>().ok()
}

/// The values and bytes that a text, or a whole project, has used.
#[derive(Default)]
pub(crate) struct Budget {
    values: usize,
    bytes: usize,
}

impl Budget {
    pub(crate) fn spend(&mut self, values: usize, bytes: usize) {
        (self.values, self.bytes) = (self.values + values, self.bytes + bytes);
    }

    pub(crate) fn is_spent(&self) -> bool {
        self.values > MOST_VALUES || self.bytes > MOST_MIB << 20
    }

    /// The message that names the limit.
    pub(crate) fn refusal(&self) -> String {
        let limit = if self.values > MOST_VALUES {
            format!("{MOST_VALUES} values")
        } else {
            format!("{MOST_MIB} MiB")
        };
        format!(
            "this is too much to read: the limit is {limit}, counting each use of an anchor, a variable or a file"
        )
    }
}

/// A tag of Docker Compose. In the tree, a tagged value is wrapped in a mapping whose only key no file can have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tag {
    Reset,
    Override,
}

impl Tag {
    /// The tag of a value.
    pub(crate) fn of(node: &TreeNode) -> Option<Tag> {
        let key = &node.fields().first()?.key;
        [Tag::Reset, Tag::Override].into_iter().find(|tag| tag.key() == key)
    }

    /// Removes the tag from a value.
    pub(crate) fn take(node: &mut TreeNode) -> Option<Tag> {
        let tag = Tag::of(node)?;
        if let TreeData::Object(fields) = &mut node.data {
            *node = fields.swap_remove(0).value;
        }
        Some(tag)
    }

    fn wrap(self, mut value: TreeNode) -> TreeNode {
        Tag::take(&mut value);
        let place = value.place;
        let pointer = value.pointer.clone();
        let field = Field { key: self.key().to_owned(), key_place: place, value };
        TreeNode { place, pointer, data: TreeData::Object(vec![field]) }
    }

    fn key(self) -> &'static str {
        match self {
            Tag::Reset => "\0reset",
            Tag::Override => "\0override",
        }
    }
}

/// The number of values in a tree, and the bytes of its texts.
pub(crate) fn size(node: &TreeNode) -> (usize, usize) {
    let own = node.pointer.len() + node.text().or(node.number()).map_or(0, str::len);
    let inner = node.elements().iter().chain(node.fields().iter().map(|field| &field.value)).map(size);
    let keys: usize = node.fields().iter().map(|field| field.key.len()).sum();
    inner.fold((1, own + keys), |sum, (values, bytes)| (sum.0 + values, sum.1 + bytes))
}

fn depth(node: &TreeNode) -> usize {
    let inner = node.elements().iter().chain(node.fields().iter().map(|field| &field.value));
    1 + inner.map(depth).max().unwrap_or(0)
}

/// What editors and web pages put into a text that YAML does not allow there.
fn likely_cause(text: &str) -> Option<String> {
    let line_with = |sought: &str| text.lines().position(|line| line.contains(sought)).map(|index| index + 1);
    if text.trim_start().starts_with("```") {
        return Some("the lines with ``` were copied from a web page: remove them".to_owned());
    }
    if let Some(line) = line_with("\u{a0}") {
        return Some(format!(
            "line {line} has a no-break space, as copied from a web page: type a blank instead"
        ));
    }
    let is_indented =
        |line: &str| line.len() > line.trim_start_matches([' ', '\t']).len() && line.starts_with([' ', '\t']);
    let tab = text
        .lines()
        .position(|line| is_indented(line) && line[..line.len() - line.trim_start().len()].contains('\t'));
    tab.map(|index| format!("line {} is indented with a tab: YAML allows blanks only", index + 1))
}

/// Whether an event belongs to the stream instead of a value.
fn is_frame(event: &Event<'_>) -> bool {
    matches!(
        event,
        Event::StreamStart { .. }
            | Event::StreamEnd { .. }
            | Event::DocumentStart { .. }
            | Event::DocumentEnd { .. }
    )
}

/// An error that was already reported.
struct ReportedError;

struct YamlParser<'t, 'd> {
    text: &'t str,
    source: usize,
    events: Box<dyn Iterator<Item = Result<(Event<'t>, Span), ScanError>> + 't>,
    /// The value of each anchor, by its number.
    anchors: BTreeMap<usize, TreeNode>,
    budget: &'d mut Budget,
    /// The number of lists and mappings that are open.
    depth: usize,
    is_compose: bool,
    diagnostics: &'d mut Diagnostics,
}

impl<'t, 'd> YamlParser<'t, 'd> {
    /// A parser; `None` if the text is too large, which has been reported.
    fn new(
        text: &'t str,
        source: usize,
        budget: &'d mut Budget,
        diagnostics: &'d mut Diagnostics,
    ) -> Option<Self> {
        if text.len() > LARGEST_MIB << 20 {
            let message = format!("this file is too large: the limit for YAML is {LARGEST_MIB} MiB");
            diagnostics.error(code::TOO_LARGE, TextRange { source, start: 0, end: 0 }, message);
            return None;
        }
        let events =
            Parser::new_from_str(text).filter(|event| !matches!(event, Ok((event, _)) if is_frame(event)));
        let events = Box::new(events);
        let anchors = BTreeMap::new();
        Some(YamlParser { text, source, events, anchors, budget, depth: 0, is_compose: false, diagnostics })
    }

    fn document(&mut self) -> Result<Option<TreeNode>, ReportedError> {
        self.next()?.map(|(event, span)| self.node(event, span, "")).transpose()
    }

    fn next(&mut self) -> Result<Option<(Event<'t>, Span)>, ReportedError> {
        match self.events.next().transpose() {
            Ok(event) => Ok(event),
            Err(error) => {
                let start = error.marker().byte_offset().unwrap_or(self.text.len()).min(self.text.len());
                let end = self.text[start..].chars().next().map_or(start, |letter| start + letter.len_utf8());
                let refused = self.refuse(self.at(start..end), format!("this is not YAML: {}", error.info()));
                if let Some(help) = likely_cause(self.text)
                    && let Some(said) = self.diagnostics.last()
                {
                    said.help(help);
                }
                Err(refused)
            }
        }
    }

    fn at(&self, range: std::ops::Range<usize>) -> TextRange {
        TextRange { source: self.source, start: range.start, end: range.end }
    }

    fn place(&self, span: Span) -> TextRange {
        let byte = |marker: granit_parser::Marker| marker.byte_offset().unwrap_or(0).min(self.text.len());
        let start = byte(span.start);
        let end = byte(span.end);
        let shown = self.text[start..end.max(start)].trim_end().len();
        self.at(start..start + shown)
    }

    fn refuse(&mut self, place: TextRange, message: String) -> ReportedError {
        self.diagnostics.error(code::NOT_YAML, place, message);
        ReportedError
    }

    fn refuse_as_too_large(&mut self, place: TextRange, message: String) -> ReportedError {
        self.diagnostics.error(code::TOO_LARGE, place, message);
        ReportedError
    }

    fn spend(&mut self, values: usize, bytes: usize, place: TextRange) -> Result<(), ReportedError> {
        self.budget.spend(values, bytes);
        if self.budget.is_spent() {
            Err(self.refuse_as_too_large(place, self.budget.refusal()))
        } else {
            Ok(())
        }
    }

    fn check_depth(&mut self, more: usize, place: TextRange) -> Result<(), ReportedError> {
        if self.depth + more > DEEPEST {
            return Err(self.refuse_as_too_large(
                place,
                format!("this is nested too deeply: the limit is {DEEPEST} levels"),
            ));
        }
        Ok(())
    }

    fn node(&mut self, event: Event<'t>, span: Span, pointer: &str) -> Result<TreeNode, ReportedError> {
        let place = self.place(span);
        self.spend(1, pointer.len(), place)?;
        self.check_depth(1, place)?;
        self.depth += 1;
        let (data, anchor, tag) = match event {
            Event::Scalar { value: text, style, anchor_id, tag, .. } => {
                let is_text = tag.as_ref().is_some_and(|tag| tag.is_yaml_core_schema_tag("str"));
                (
                    if is_text { TreeData::Text(text.into_owned()) } else { self.scalar(&text, style) },
                    anchor_id,
                    tag,
                )
            }
            Event::SequenceStart { anchor_id, tag, .. } => {
                (TreeData::List(self.elements(pointer)?), anchor_id, tag)
            }
            Event::MappingStart { anchor_id, tag, .. } => {
                (TreeData::Object(self.fields(pointer)?), anchor_id, tag)
            }
            Event::Alias { anchor_id, .. } => {
                self.depth -= 1;
                return Ok(TreeNode { pointer: pointer.to_owned(), ..self.alias(anchor_id, place)? });
            }
            _ => return Err(self.refuse(place, "this kind of value is not allowed here".to_owned())),
        };
        self.depth -= 1;
        let node = TreeNode { place, pointer: pointer.to_owned(), data };
        let node = match tag.map(|tag| tag.original()).as_deref() {
            None => node,
            Some("!reset") if self.is_compose => Tag::Reset.wrap(node),
            Some("!override") if self.is_compose => Tag::Override.wrap(node),
            Some("!!str" | "!!map" | "!!seq") if self.is_compose => node,
            Some(other) if self.is_compose => {
                return Err(self.refuse(
                    place,
                    format!("the tag {other} is not supported; only !reset and !override are"),
                ));
            }
            Some(_) => return Err(self.refuse(place, "YAML tags are not supported".to_owned())),
        };
        if anchor != 0 {
            let (values, bytes) = size(&node);
            self.spend(values, bytes, place)?;
            self.anchors.insert(anchor, node.clone());
        }
        Ok(node)
    }

    /// The value of an anchor; its values are counted again.
    fn alias(&mut self, anchor: usize, place: TextRange) -> Result<TreeNode, ReportedError> {
        let Some(((values, bytes), depth)) = self.anchors.get(&anchor).map(|node| (size(node), depth(node)))
        else {
            return Err(self.refuse(place, "this alias refers to a value that contains it".to_owned()));
        };
        self.spend(values, bytes, place)?;
        self.check_depth(depth, place)?;
        Ok(self.anchors[&anchor].clone())
    }

    /// A scalar. Its type follows from its form only if it is not quoted.
    fn scalar(&self, text: &str, style: ScalarStyle) -> TreeData {
        let number = || if self.is_compose { number::as_docker_prints(text) } else { number::decimal(text) };
        match text {
            _ if !matches!(style, ScalarStyle::Plain { .. }) => TreeData::Text(text.to_owned()),
            "" | "~" | "null" | "Null" | "NULL" => TreeData::Null,
            "true" | "True" | "TRUE" => TreeData::Flag(true),
            "false" | "False" | "FALSE" => TreeData::Flag(false),
            _ => number().map_or_else(|| TreeData::Text(text.to_owned()), TreeData::Number),
        }
    }

    /// The text of a key.
    fn key(&mut self, event: Event<'t>, place: TextRange) -> Result<String, ReportedError> {
        let data = match event {
            Event::Scalar { value: key, style, .. } if self.is_compose => self.scalar(&key, style),
            Event::Scalar { value: key, .. } => TreeData::Text(key.into_owned()),
            Event::Alias { anchor_id, .. } => self.alias(anchor_id, place)?.data,
            _ => TreeData::Null,
        };
        match data {
            TreeData::Text(key) if !key.starts_with('\0') => Ok(key),
            _ => Err(self.refuse(place, "a key must be text".to_owned())),
        }
    }

    fn elements(&mut self, pointer: &str) -> Result<Vec<TreeNode>, ReportedError> {
        let mut elements = Vec::new();
        while let Some((event, span)) = self.next()? {
            if matches!(event, Event::SequenceEnd { .. }) {
                break;
            }
            elements.push(self.node(event, span, &format!("{pointer}/{}", elements.len()))?);
        }
        Ok(elements)
    }

    fn fields(&mut self, pointer: &str) -> Result<Vec<Field>, ReportedError> {
        let mut fields: Vec<Field> = Vec::new();
        let mut merged: Vec<Field> = Vec::new();
        let mut places: BTreeMap<String, TextRange> = BTreeMap::new();
        while let Some((event, span)) =
            self.next()?.filter(|(event, _)| !matches!(event, Event::MappingEnd { .. }))
        {
            let key_place = self.place(span);
            let is_plain = matches!(event, Event::Scalar { style: ScalarStyle::Plain { .. }, .. });
            let key = self.key(event, key_place)?;
            let Some((event, span)) = self.next()? else { break };
            let value = self.node(event, span, &format!("{pointer}/{}", escape(&key)))?;
            let is_merge = key == MERGE && is_plain;
            if let Some(first) = places.insert(key.clone(), key_place)
                && (self.is_compose || !is_merge)
            {
                let message = format!("the key \"{key}\" appears twice in this mapping");
                let help = if is_merge {
                    "list the anchors under one key, as in <<: [*a, *b]"
                } else {
                    "remove one of the two"
                };
                let error = self.diagnostics.error(code::DUPLICATE_KEY, key_place, message).at(pointer);
                error.also(first, "first used here").help(help);
                return Err(ReportedError);
            }
            if is_merge {
                self.merge(value, &mut merged)?
            } else {
                fields.push(Field { key, key_place, value })
            }
        }
        if merged.is_empty() {
            return Ok(fields);
        }
        let mut positions: BTreeMap<String, usize> =
            fields.iter().map(|field| field.key.clone()).zip(0..).gather();
        for field in merged {
            let position = *positions.entry(field.key.clone()).or_insert(fields.len());
            match fields.get_mut(position) {
                None => fields.push(field),
                // `!reset` removes the mapping's own value, so the merged one applies.
                Some(own)
                    if Tag::of(&own.value) == Some(Tag::Reset)
                        && Tag::of(&field.value) != Some(Tag::Reset) =>
                {
                    own.value = Tag::Override.wrap(field.value);
                }
                Some(_) => (),
            }
        }
        Ok(fields)
    }

    /// Merges mappings; for each key the first one applies.
    fn merge(&mut self, value: TreeNode, merged: &mut Vec<Field>) -> Result<(), ReportedError> {
        let mappings = match value.data {
            TreeData::List(elements) => elements,
            _ => vec![value],
        };
        for mut mapping in mappings {
            Tag::take(&mut mapping);
            let TreeData::Object(fields) = mapping.data else {
                return Err(self.refuse(mapping.place, "only mappings can be merged".to_owned()));
            };
            merged.extend(fields);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcsim_scenario::SourceText;

    fn parse(text: &str) -> Result<TreeNode, String> {
        let mut diagnostics =
            Diagnostics::new(vec![SourceText { name: "x.yml".to_owned(), text: text.to_owned() }]);
        read(text, 0, &mut diagnostics).ok_or_else(|| diagnostics.to_string())
    }

    fn show(node: &TreeNode) -> String {
        match &node.data {
            TreeData::Null => "null".to_owned(),
            TreeData::Flag(flag) => flag.to_string(),
            TreeData::Number(text) => text.clone(),
            TreeData::Text(text) | TreeData::Bare(text) => format!("{text:?}"),
            TreeData::List(elements) => {
                format!("[{}]", elements.iter().map(show).collect::<Vec<_>>().join(", "))
            }
            TreeData::Object(fields) => {
                let fields = fields.iter().map(|field| format!("{}: {}", field.key, show(&field.value)));
                format!("{{{}}}", fields.collect::<Vec<_>>().join(", "))
            }
        }
    }

    fn shown(text: &str) -> String {
        parse(text).map_or_else(|error| error, |node| show(&node))
    }

    #[test]
    fn what_has_no_quotes_is_what_it_looks_like() {
        let text = "a: 7000:6379\nb: yes\nc: true\nd: 3.8\ne: '3.8'\nf:\ng: 6379\nh: 1.2.3.4\ni: -\n";
        let expected = "{a: \"7000:6379\", b: \"yes\", c: true, d: 3.8, e: \"3.8\", f: null, g: 6379, \
                        h: \"1.2.3.4\"}";
        assert_eq!(shown(&text.replace("i: -\n", "")), expected);
    }

    #[test]
    fn anchors_and_merges_are_resolved_and_own_keys_win() {
        let text = "x-base: &base {image: redis, user: root}\nx-more: &more {user: redis, tty: true}\n\
                    a:\n  <<: [*base, *more]\n  tty: false\nb: *base\n";
        let expected = "{x-base: {image: \"redis\", user: \"root\"}, x-more: {user: \"redis\", tty: true}, \
                        a: {tty: false, image: \"redis\", user: \"root\"}, b: {image: \"redis\", user: \"root\"}}";
        assert_eq!(shown(text), expected);
    }

    #[test]
    fn folded_text_is_one_line() {
        assert_eq!(shown("a: >\n  sh -c \"\n  x &&\n  y\n  \"\n"), r#"{a: "sh -c \" x && y \"\n"}"#);
    }

    #[test]
    fn places_are_those_of_the_text() {
        let text = "ä: 1\nb:\n  - x\n  - 'y z'\n";
        let node = parse(text).expect("it is YAML");
        let list = node.get("b").expect("the key is there");
        assert_eq!(&text[list.elements()[1].place.range()], "'y z'");
        assert_eq!(list.elements()[1].pointer, "/b/1");
        assert_eq!(&text[node.fields()[1].key_place.range()], "b");
    }

    #[test]
    fn what_is_no_yaml_or_too_much_is_refused_at_its_place() {
        for (text, part) in [
            ("a: 1\na: 2\n", "appears twice"),
            ("a: [1, 2\n", "this is not YAML"),
            ("a: *b\n", "this is not YAML"),
            ("a: !reset 1\n", "tags are not supported"),
            ("a: 1\n---\nb: 2\n", "a second YAML document"),
            ("? [a]\n: 1\n", "a key must be text"),
            ("", "is empty"),
            ("```yml\na: 1\n```\n", "remove them"),
            ("a:\u{a0} b\nc: 1\n", "line 1 has a no-break space"),
            ("a:\n\tb: 1\n", "line 2 is indented with a tab"),
        ] {
            let error = parse(text).expect_err(text);
            assert!(error.contains(part) && error.contains("--> x.yml:"), "{text}: {error}");
        }
        let mut bomb = "a0: &a0 [1, 2, 3, 4, 5, 6, 7, 8]\n".to_owned();
        for level in 1..9 {
            let inner = format!("*a{}, ", level - 1).repeat(8);
            bomb.push_str(&format!("a{level}: &a{level} [{inner}]\n"));
        }
        assert!(parse(&bomb).expect_err("too many values").contains("the limit is 200000 values"));
    }
}
