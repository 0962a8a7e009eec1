//! Replaces variables in a text: `$NAME`, `${NAME}`, and the forms with a default, an error or a replacement.
//!
//! `$$` is a dollar sign, and so is a `$` before anything but a name or a brace. The keys of a file are not changed.

use rcsim_scenario::{TextRange, TreeData, TreeNode, code};

use super::Import;

/// Maximum depth of variables in the defaults of other variables.
const DEEPEST: u32 = 32;
/// Maximum length of a text after its variables are replaced, in bytes.
const LONGEST: usize = 1 << 20;

/// The values of variables.
pub(super) trait Lookup {
    /// The value of a variable, if it is set.
    fn value(&mut self, name: &str) -> Option<String>;

    /// Records that an unset variable was replaced by nothing.
    fn record_unset(&mut self, name: &str, place: TextRange);
}

/// Replaces the variables in all texts of the tree; `None` if the project became too large, which has been reported.
pub(super) fn tree(node: &mut TreeNode, import: &mut Import<'_>) -> Option<()> {
    let place = node.place;
    match &mut node.data {
        TreeData::Text(written) if written.contains('$') => match text(written, place, import) {
            Ok(replaced) => {
                import.spend(0, replaced.len(), place)?;
                *written = replaced;
            }
            Err(message) => _ = import.error_once(code::NOT_COMPOSE, place, message),
        },
        TreeData::List(elements) => elements.iter_mut().try_for_each(|element| tree(element, import))?,
        TreeData::Object(fields) => fields.iter_mut().try_for_each(|field| tree(&mut field.value, import))?,
        _ => (),
    }
    (!import.diagnostics.is_full()).then_some(())
}

/// The text with its variables replaced.
///
/// # Errors
/// The reason why Docker refuses the text.
pub(super) fn text(text: &str, place: TextRange, lookup: &mut dyn Lookup) -> Result<String, String> {
    let mut interpolation = Interpolation { lookup, place, result: String::new() };
    interpolation.append(text, 0)?;
    Ok(interpolation.result)
}

struct Interpolation<'l> {
    lookup: &'l mut dyn Lookup,
    place: TextRange,
    result: String,
}

impl Interpolation<'_> {
    fn append(&mut self, text: &str, depth: u32) -> Result<(), String> {
        if depth > DEEPEST {
            return Err(format!("variables are nested too deeply: the limit is {DEEPEST} levels"));
        }
        let mut rest = text;
        while let Some((before, after)) = rest.split_once('$') {
            self.result.push_str(before);
            rest = match (after.strip_prefix('{'), split_name(after)) {
                (Some(inside), _) => {
                    let end = closing_brace(inside).ok_or("a \"${\" is not closed in its line")?;
                    self.append_braced(&inside[..end], depth)?;
                    &inside[end + 1..]
                }
                (None, ("", _)) => {
                    self.result.push('$');
                    after.strip_prefix('$').unwrap_or(after)
                }
                (None, (name, after)) => {
                    self.append_value(name);
                    after
                }
            };
            if self.result.len() > LONGEST {
                return Err(format!(
                    "with its variables this text is too long: the limit is {LONGEST} bytes"
                ));
            }
        }
        self.result.push_str(rest);
        Ok(())
    }

    fn append_braced(&mut self, inside: &str, depth: u32) -> Result<(), String> {
        let (name, rest) = split_name(inside);
        if !name.is_empty() && rest.is_empty() {
            self.append_value(name);
            return Ok(());
        }
        let mut operand = rest.strip_prefix(':').unwrap_or(rest).chars();
        let Some(operator) = operand.next().filter(|sign| !name.is_empty() && "-+?".contains(*sign)) else {
            return Err(format!(
                "Docker cannot read \"${{{inside}}}\": it knows ${{NAME}}, also with :-, -, :+, +, :? or ?; to leave a \
                 variable to the shell, write $$ for the dollar sign"
            ));
        };
        // With a colon, an empty value counts as unset.
        let value = self.lookup.value(name).filter(|value| !(rest.starts_with(':') && value.is_empty()));
        match (operator, value) {
            ('-', None) | ('+', Some(_)) => self.append(operand.as_str(), depth + 1)?,
            ('?', None) => return Err(format!("the variable {name} is not set: {}", operand.as_str())),
            (_, value) => self.result.push_str(&value.unwrap_or_default()),
        }
        Ok(())
    }

    fn append_value(&mut self, name: &str) {
        match self.lookup.value(name) {
            Some(value) => self.result.push_str(&value),
            None => self.lookup.record_unset(name, self.place),
        }
    }
}

/// The name that a text begins with, and the rest.
pub(super) fn split_name(text: &str) -> (&str, &str) {
    let allowed = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
    let end = text.find(|letter| !allowed(letter)).unwrap_or(text.len());
    let digit = text.starts_with(|letter: char| letter.is_ascii_digit());
    text.split_at(if digit { 0 } else { end })
}

/// The position of the brace that closes the one before this text. If the braces of the line are not balanced, Docker
/// takes its last one.
fn closing_brace(text: &str) -> Option<usize> {
    let mut open = 1_usize;
    let mut last = None;
    let mut follows_opening = false;
    for (index, byte) in text.bytes().enumerate().take_while(|(_, byte)| *byte != b'\n') {
        // Docker does not count a brace that directly follows an opening one.
        let counts = !std::mem::take(&mut follows_opening);
        match byte {
            b'{' if counts => (open, follows_opening) = (open + 1, true),
            b'}' => (open, last) = (open - usize::from(counts), Some(index)),
            _ => (),
        }
        if open == 0 {
            break;
        }
    }
    last
}
