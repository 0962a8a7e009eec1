//! Reads words: quotes, and what is expanded in them.

use std::cell::Cell;
use std::sync::Arc;

use crate::builtins::printing::{Escapes, unescape};
use crate::limits::LONGEST_EXPRESSION;
use crate::machine::Dialect;
use crate::parser::{OVER_LIMIT, Parsed, Parser};
use crate::syntax::{List, Parameter, ParameterOperation, Piece, Word};

/// Where pieces stand.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Quoting {
    None,
    Double,
    /// As in double quotes, but these themselves are text.
    Document,
    /// The word of `"${NAME:-word}"`: as in double quotes, and further ones may be nested.
    Operand,
}

impl Word {
    pub(crate) fn text(text: &str) -> Word {
        Word { pieces: vec![Piece::Text(text.to_owned(), true)], at: 0..0 }
    }

    pub(crate) fn with_line_end(mut self) -> Word {
        self.pieces.push(Piece::Text("\n".to_owned(), true));
        self
    }
}

fn push_text(pieces: &mut Vec<Piece>, text: &str, quoted: bool) {
    match pieces.last_mut() {
        Some(Piece::Text(before, was_quoted)) if *was_quoted == quoted => before.push_str(text),
        _ => pieces.push(Piece::Text(text.to_owned(), quoted)),
    }
}

impl Parser<'_> {
    /// The word that begins here; `None` if none does.
    pub(crate) fn word(&mut self) -> Parsed<Option<Word>> {
        let start = self.at;
        if self.dialect != Dialect::Dash && self.take("<(") {
            let pieces = vec![Piece::Process(Arc::new(self.substitution(start)?))];
            return Ok(Some(Word { pieces, at: start + self.offset..self.at + self.offset }));
        }
        if self.dialect != Dialect::Dash && self.rest().starts_with(">(") {
            return Err(self.error(start..start + 2, "the process substitution \">(\" is not simulated"));
        }
        let is_separator = self.separator();
        self.word_up_to(&|rest| rest.starts_with(is_separator))
    }

    /// The regular expression after `=~`, which may have `|` and parentheses.
    pub(crate) fn regex_word(&mut self) -> Parsed<Option<Word>> {
        let depth = Cell::new(0_u32);
        self.word_up_to(&|rest| {
            match rest.chars().next() {
                Some('(') => depth.set(depth.get() + 1),
                Some(')') if depth.get() > 0 => depth.set(depth.get() - 1),
                Some(' ' | '\t' | '\n' | ')' | '&' | ';') => return depth.get() == 0,
                _ => (),
            }
            false
        })
    }

    fn word_up_to(&mut self, ends: &dyn Fn(&str) -> bool) -> Parsed<Option<Word>> {
        let start = self.at;
        let pieces = self.pieces(ends, Quoting::None)?;
        let at = start + self.offset..self.at + self.offset;
        Ok((self.at > start).then_some(Word { pieces, at }))
    }

    /// The text of a here-document.
    pub(crate) fn document(&mut self) -> Parsed<Word> {
        let pieces = self.pieces(&|_| false, Quoting::Document)?;
        Ok(Word { pieces, at: self.offset..self.offset + self.text.len() })
    }

    /// The name that begins here, without taking more than it.
    pub(crate) fn name(&mut self) -> &str {
        let rest = self.rest();
        let is_part = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
        let length = match rest.starts_with(|letter: char| letter.is_ascii_digit()) {
            true => 0,
            false => rest.find(|letter| !is_part(letter)).unwrap_or(rest.len()),
        };
        self.at += length;
        &rest[..length]
    }

    /// An expression up to this end, which is taken; `None`, taking nothing, if there is no such end.
    pub(crate) fn arithmetic_until(&mut self, end: &str) -> Parsed<Option<Word>> {
        let rest = self.rest();
        let mut depth = 0_u32;
        for (index, letter) in rest.char_indices() {
            if index > LONGEST_EXPRESSION {
                let message = format!("{OVER_LIMIT}{LONGEST_EXPRESSION} bytes for one arithmetic expression");
                return Err(self.error(self.at..self.at + index, message));
            }
            if depth == 0 && rest[index..].starts_with(end) {
                let word = self.inner(&rest[..index], self.at).nested(Parser::document)?;
                self.at += index + end.len();
                return Ok(Some(word));
            }
            match letter {
                '(' | '[' => depth += 1,
                ')' | ']' if depth == 0 => return Ok(None),
                ')' | ']' => depth -= 1,
                // An index ends within its command; a search to the end of the script would be quadratic.
                '\n' | ';' | '&' | '|' if end == "]" => return Ok(None),
                _ => (),
            }
        }
        Ok(None)
    }

    fn pieces(&mut self, ends: &dyn Fn(&str) -> bool, quoting: Quoting) -> Parsed<Vec<Piece>> {
        let quoted = quoting != Quoting::None;
        let mut pieces = Vec::new();
        while let Some(letter) = self.rest().chars().next()
            && !ends(self.rest())
        {
            let start = self.at;
            self.at += letter.len_utf8();
            match letter {
                '\\' => self.escape(&mut pieces, quoting),
                '\'' if !quoted => {
                    let length = self.rest().find('\'');
                    let length =
                        length.ok_or_else(|| self.error(start..start + 1, "this quote is not closed"))?;
                    push_text(&mut pieces, &self.rest()[..length], true);
                    self.at += length + 1;
                }
                '"' if matches!(quoting, Quoting::None | Quoting::Operand) => {
                    let inside = self.pieces(&|rest| rest.starts_with('"'), Quoting::Double)?;
                    if !self.take("\"") {
                        return Err(self.error(start..start + 1, "this quote is not closed"));
                    }
                    if inside.is_empty() {
                        push_text(&mut pieces, "", true);
                    }
                    pieces.extend(inside);
                }
                '$' => self.dollar(&mut pieces, quoted)?,
                '`' => pieces.push(self.backquotes(start, quoted)?),
                _ => push_text(&mut pieces, letter.encode_utf8(&mut [0; 4]), quoted),
            }
        }
        pieces.shrink_to_fit();
        Ok(pieces)
    }

    fn escape(&mut self, pieces: &mut Vec<Piece>, quoting: Quoting) {
        let Some(next) = self.rest().chars().next() else { return push_text(pieces, "\\", true) };
        self.at += next.len_utf8();
        if next == '\n' {
            return;
        }
        let is_special = match quoting {
            Quoting::None => true,
            Quoting::Double => "\"\\$`".contains(next),
            Quoting::Operand => "\"\\$`}".contains(next),
            Quoting::Document => "\\$`".contains(next),
        };
        if !is_special {
            push_text(pieces, "\\", true);
        }
        push_text(pieces, next.encode_utf8(&mut [0; 4]), true);
    }

    /// What stands behind a `$`.
    fn dollar(&mut self, pieces: &mut Vec<Piece>, quoted: bool) -> Parsed<()> {
        let start = self.at - 1;
        if self.rest().starts_with("((") {
            self.at += 2;
            if let Some(word) = self.arithmetic_until("))")? {
                pieces.push(Piece::Arithmetic(word, quoted));
                return Ok(());
            }
            if !self.is_bash() {
                return Err(self.error(start..start + 3, "this is not closed by \"))\""));
            }
            self.at -= 2;
        }
        if self.take("(") {
            pieces.push(Piece::Command(Arc::new(self.substitution(start)?), quoted));
        } else if self.take("{") {
            let parameter = self.nested(|parser| parser.parameter(start, quoted))?;
            pieces.push(Piece::Parameter(parameter, quoted));
        } else if !quoted && self.dialect != Dialect::Dash && self.take("'") {
            let text = self.ansi_text(start)?;
            push_text(pieces, &text, true);
        } else if self.is_bash() && (self.rest().starts_with('[') || !quoted && self.rest().starts_with('"'))
        {
            let message = format!("the expansion {} is not simulated", &self.text[start..start + 2]);
            return Err(self.error(start..start + 2, message));
        } else {
            let name = match self.rest().chars().next() {
                Some(letter) if letter.is_ascii_digit() || "@*#?$!-".contains(letter) => {
                    self.at += 1;
                    letter.to_string()
                }
                _ => self.name().to_owned(),
            };
            match name.as_str() {
                // Unquoted, this is an anchor after `=~`.
                "" => push_text(pieces, "$", quoted),
                _ => pieces.push(Piece::Parameter(
                    Parameter { name, index: None, operation: ParameterOperation::None },
                    quoted,
                )),
            }
        }
        Ok(())
    }

    /// The commands after `$(` or `<(`, and the closing parenthesis.
    fn substitution(&mut self, start: usize) -> Parsed<List> {
        self.lines();
        let list =
            if self.rest().starts_with(')') { List::new() } else { self.nested(|it| it.list(&[")"]))? };
        match self.take(")") {
            true => Ok(list),
            false => Err(self.error(start..start + 2, "this parenthesis is not closed")),
        }
    }

    /// `$'…'`
    fn ansi_text(&mut self, start: usize) -> Parsed<String> {
        let rest = self.rest();
        let mut is_escaped = false;
        let length = rest.find(|letter| {
            let is_end = letter == '\'' && !is_escaped;
            is_escaped = letter == '\\' && !is_escaped;
            is_end
        });
        let length = length.ok_or_else(|| self.error(start..start + 2, "this quote is not closed"))?;
        self.at += length + 1;
        let unescaped = unescape(&rest[..length], Escapes::Quote, self.dialect);
        let (text, _) =
            unescaped.map_err(|subject| self.error(start..self.at, format!("{subject} is not simulated")))?;
        Ok(text)
    }

    fn backquotes(&mut self, start: usize, quoted: bool) -> Parsed<Piece> {
        let mut inside = String::new();
        loop {
            let Some(letter) = self.rest().chars().next() else {
                return Err(self.error(start..start + 1, "this quote is not closed"));
            };
            self.at += letter.len_utf8();
            match letter {
                '`' => break,
                '\\' if self.rest().starts_with(['`', '$', '\\'])
                    || quoted && self.rest().starts_with('"') =>
                {
                    inside.extend(self.rest().chars().next());
                    self.at += 1;
                }
                other => inside.push(other),
            }
        }
        let list = if inside.trim().is_empty() {
            Ok(List::new())
        } else {
            self.inner(&inside, 0).nested(|it| it.list(&[]))
        };
        let list = list.map_err(|error| self.error(start..self.at, error.message))?;
        Ok(Piece::Command(Arc::new(list), quoted))
    }

    /// What stands behind `${`.
    fn parameter(&mut self, start: usize, quoted: bool) -> Parsed<Parameter> {
        let bad = |parser: &Self| {
            let length = parser.text[start..].find('}').map_or(2, |length| length + 1);
            parser.error(start..start + length, "this expansion is not simulated")
        };
        let prefix = ['#', '!'].into_iter().find(|sign| {
            let behind = self.rest().strip_prefix(*sign);
            behind.is_some_and(|rest| {
                rest.starts_with(|it: char| it.is_ascii_alphanumeric() || "_@*".contains(it))
            })
        });
        self.at += usize::from(prefix.is_some());
        let name = match self.rest().chars().next() {
            Some(letter) if letter.is_ascii_digit() => {
                let rest = self.rest();
                let length = rest.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(rest.len());
                self.at += length;
                rest[..length].to_owned()
            }
            Some(letter) if "@*#?$!-".contains(letter) => {
                self.at += 1;
                letter.to_string()
            }
            _ => self.name().to_owned(),
        };
        if name.is_empty() {
            return Err(bad(self));
        }
        let index = if self.take("[") { self.arithmetic_until("]")? } else { None };
        let operation = match prefix {
            Some('#') => ParameterOperation::Length,
            Some(_) => ParameterOperation::Indirect,
            None => self.operation(quoted)?.ok_or_else(|| bad(self))?,
        };
        match self.take("}") {
            true => Ok(Parameter { name, index, operation }),
            false if self.rest().is_empty() => Err(self.error(start..start + 2, "this brace is not closed")),
            false => Err(bad(self)),
        }
    }

    fn operation(&mut self, quoted: bool) -> Parsed<Option<ParameterOperation>> {
        let brace = |rest: &str| rest.starts_with('}');
        if self.rest().starts_with('}') {
            return Ok(Some(ParameterOperation::None));
        }
        let or_empty = self.rest().starts_with(":") && self.rest()[1..].starts_with(['-', '=', '?', '+']);
        self.at += usize::from(or_empty);
        for sign in ['-', '=', '?', '+'] {
            if self.take(sign.encode_utf8(&mut [0; 4])) {
                let start = self.at + self.offset;
                let pieces = self.pieces(&brace, if quoted { Quoting::Operand } else { Quoting::None })?;
                let word = Word { pieces, at: start..self.at + self.offset };
                return Ok(Some(ParameterOperation::Default(sign, or_empty, word)));
            }
        }
        for (sign, letter) in [("##", '#'), ("#", '#'), ("%%", '%'), ("%", '%')] {
            if self.take(sign) {
                return Ok(Some(ParameterOperation::Trim(letter, sign.len() == 2, self.operand(&brace)?)));
            }
        }
        if self.take("/") {
            let mode = self
                .rest()
                .chars()
                .next()
                .filter(|sign| *sign == '/' || self.is_bash() && "#%".contains(*sign));
            self.at += usize::from(mode.is_some());
            let pattern = self.operand(&|rest| rest.starts_with(['/', '}']))?;
            let text = if self.take("/") { self.operand(&brace)? } else { Word::default() };
            return Ok(Some(ParameterOperation::Replace(mode, pattern, text)));
        }
        if self.take(":") {
            let offset = self.operand(&|rest| rest.starts_with([':', '}']))?;
            let length = if self.take(":") { Some(self.operand(&brace)?) } else { None };
            return Ok(Some(ParameterOperation::Slice(offset, length)));
        }
        let case = ["^^", "^", ",,", ","].into_iter().find(|sign| self.take(sign));
        Ok(case.and_then(|sign| Some(ParameterOperation::Case(sign.chars().next()?, sign.len() == 2))))
    }

    fn operand(&mut self, ends: &dyn Fn(&str) -> bool) -> Parsed<Word> {
        let start = self.at;
        let pieces = self.pieces(ends, Quoting::None)?;
        Ok(Word { pieces, at: start + self.offset..self.at + self.offset })
    }
}
