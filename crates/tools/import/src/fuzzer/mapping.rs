//! Reads the values of a mapping, and refuses unknown keys as valkey-fuzzer does.

use rcsim_scenario::{Span, TreeData, TreeNode, alternatives, code, nearest};

use super::FuzzerImport;

/// A mapping whose keys were checked.
#[derive(Clone, Copy)]
pub(super) struct Mapping<'t> {
    pub(super) node: &'t TreeNode,
}

impl FuzzerImport {
    /// Checks the keys of a mapping: `read` are honoured, `ignored` are passed over. `of` is what messages call it.
    pub(super) fn mapping<'t>(
        &mut self,
        node: &'t TreeNode,
        of: &str,
        read: &[&str],
        ignored: &[&str],
    ) -> Option<Mapping<'t>> {
        if !matches!(node.data, TreeData::Object(_)) {
            self.expected(node, &format!("a mapping ({of})"));
            return None;
        }
        for field in node.fields() {
            let key = field.key.as_str();
            if ignored.contains(&key) {
                self.ignore(key, field.key_place);
            } else if !read.contains(&key) {
                let known = || read.iter().chain(ignored).copied();
                let help = match nearest(key, known()) {
                    Some(near) => format!("did you mean \"{near}\"?"),
                    None => format!("known keys are {}", alternatives(known())),
                };
                let message = format!("unknown key \"{key}\" in {of}");
                self.error(code::NOT_FUZZER, field.key_place, message).at(&field.value.pointer).help(help);
            }
        }
        Some(Mapping { node })
    }

    /// Reports a value of the wrong kind.
    pub(super) fn expected(&mut self, node: &TreeNode, wanted: &str) {
        let found = match &node.data {
            TreeData::Number(text) => text.clone(),
            TreeData::Text(text) | TreeData::Bare(text) => format!("\"{text}\""),
            TreeData::Flag(flag) => flag.to_string(),
            _ => node.describe().to_owned(),
        };
        let message = format!("expected {wanted}, found {found}");
        self.error(code::NOT_FUZZER, node.place, message).at(&node.pointer);
    }

    /// One of a few words.
    pub(super) fn word<T: Copy>(&mut self, node: &TreeNode, words: &[(&str, T)]) -> Option<T> {
        let found = node.text().and_then(|text| words.iter().find(|(word, _)| *word == text));
        if found.is_none() {
            self.expected(node, &alternatives(words.iter().map(|(word, _)| *word)));
        }
        found.map(|(_, meaning)| *meaning)
    }

    /// A length of time in seconds, which may have a fraction.
    pub(super) fn seconds(&mut self, node: &TreeNode) -> Option<Span> {
        let span = node.number().and_then(seconds);
        if span.is_none() {
            self.expected(node, "a number of seconds from 0 to 86400");
        }
        span
    }
}

/// To the microsecond, without floating point numbers.
fn seconds(text: &str) -> Option<Span> {
    let (whole, fraction) = text.trim_start_matches('+').split_once('.').unwrap_or((text, "0"));
    let whole: u64 = whole.parse().ok().filter(|seconds| *seconds <= 86_400)?;
    let micros: String = fraction.chars().chain("000000".chars()).take(6).collect();
    Some(Span::from_micros(whole * 1_000_000 + micros.parse::<u64>().ok()?))
}

/// Readers of single keys: `None` if the key is missing, or was refused.
impl<'t> Mapping<'t> {
    pub(super) fn get(self, key: &str) -> Option<&'t TreeNode> {
        self.node.get(key).filter(|value| !matches!(value.data, TreeData::Null))
    }

    pub(super) fn text(self, key: &str, import: &mut FuzzerImport) -> Option<&'t str> {
        let node = self.get(key)?;
        if node.text().is_none() {
            import.expected(node, "text");
        }
        node.text()
    }

    pub(super) fn seconds(self, key: &str, import: &mut FuzzerImport) -> Option<Span> {
        import.seconds(self.get(key)?)
    }

    pub(super) fn flag(self, key: &str, import: &mut FuzzerImport) -> Option<bool> {
        let node = self.get(key)?;
        if node.flag().is_none() {
            import.expected(node, "true or false");
        }
        node.flag()
    }

    /// A whole number in this range.
    pub(super) fn number(self, key: &str, least: u64, most: u64, import: &mut FuzzerImport) -> Option<u64> {
        let node = self.get(key)?;
        let number = node.number().and_then(|text| text.parse().ok());
        let number = number.filter(|number| (least..=most).contains(number));
        if number.is_none() {
            import.expected(node, &format!("a whole number from {least} to {most}"));
        }
        number
    }

    /// The elements of a list.
    pub(super) fn list(self, key: &str, import: &mut FuzzerImport) -> &'t [TreeNode] {
        let Some(node) = self.get(key) else { return &[] };
        if !matches!(node.data, TreeData::List(_)) {
            import.expected(node, "a list");
        }
        node.elements()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seconds_may_have_a_fraction() {
        let micros = |text| seconds(text).map(Span::as_nanos).map(|nanos| nanos / 1_000);
        assert_eq!(
            ["1", "0.46", "55.5600001", "0", "-1", "1e3", "90000"].map(micros),
            [Some(1_000_000), Some(460_000), Some(55_560_000), Some(0), None, None, None]
        );
    }
}
