//! The JSON parser behind `cjson.decode`: a pushdown automaton, whose state is what may come next.
//!
//! It can accept numbers that JSON lacks. The texts and positions of its errors are those of a real server, as recorded
//! in `tests/data/scripts-libraries.txt`.

use mlua::{Table, Value};

use super::arguments::LuaArguments;
use crate::text::numbers::lenient_float;

/// Parses a text that consists of exactly one JSON value. `is_lenient` admits numbers such as `nan`, `+1` and `0x1f`.
pub(super) fn read(
    given: &LuaArguments<'_>,
    text: &[u8],
    deepest: usize,
    is_lenient: bool,
) -> mlua::Result<Value> {
    if text.get(..2).is_some_and(|head| head.contains(&0)) {
        return Err(given.error("JSON parser does not support UTF-16 or UTF-32"));
    }
    let text = text.split(|byte| *byte == 0).next().unwrap_or_default();
    let mut document = Document { root: Value::Nil, open: Vec::new(), key: None };
    let mut next = Next::Value;
    let mut at = 0;
    loop {
        at += text[at..].iter().take_while(|byte| b" \t\r\n".contains(byte)).count();
        let refuse = |(found, offset): Flaw| {
            let wanted = next.name();
            let position = at + offset + 1;
            given.error(format_args!("Expected {wanted} but found {found} at character {position}"))
        };
        let (piece, length) = first_piece(&text[at..], is_lenient).map_err(refuse)?;
        next = match (next, piece) {
            (Next::End, Piece::End) => return Ok(document.root),
            (Next::Colon, Piece::Mark(b':')) | (Next::MoreElements, Piece::Mark(b',')) => Next::Value,
            (Next::MoreMembers, Piece::Mark(b',')) => Next::Key,
            (Next::FirstElement | Next::MoreElements, Piece::Mark(b']'))
            | (Next::FirstKey | Next::MoreMembers, Piece::Mark(b'}')) => {
                document.open.pop().map_or(Next::End, |(_, after)| after)
            }
            (Next::FirstKey | Next::Key, Piece::Text(key)) => {
                document.key = Some(Value::String(given.lua.create_string(key)?));
                Next::Colon
            }
            (Next::Value | Next::FirstElement, Piece::Scalar(value)) => document.add(value)?,
            (Next::Value | Next::FirstElement, Piece::Text(text)) => {
                document.add(Value::String(given.lua.create_string(text)?))?
            }
            (Next::Value | Next::FirstElement, Piece::Mark(mark @ (b'[' | b'{'))) => {
                let depth = document.open.len() + 1;
                let position = at + 1;
                if depth > deepest {
                    let text =
                        format!("Found too many nested data structures ({depth}) at character {position}");
                    return Err(given.error(text));
                }
                let table = given.lua.create_table()?;
                let after = document.add(Value::Table(table.clone()))?;
                document.open.push((table, after));
                if mark == b'[' { Next::FirstElement } else { Next::FirstKey }
            }
            (_, piece) => return Err(refuse((piece.name(), 0))),
        };
        at += length;
    }
}

/// What the grammar allows next. `First…` and `More…` also allow the closing bracket.
#[derive(Clone, Copy)]
enum Next {
    Value,
    FirstElement,
    MoreElements,
    Key,
    FirstKey,
    Colon,
    MoreMembers,
    End,
}

impl Next {
    fn name(self) -> &'static str {
        match self {
            Next::Value | Next::FirstElement => "value",
            Next::MoreElements => "comma or array end",
            Next::Key | Next::FirstKey => "object key string",
            Next::Colon => "colon",
            Next::MoreMembers => "comma or object end",
            Next::End => "the end",
        }
    }
}

/// The result so far. A table is attached to its parent as soon as it opens.
struct Document {
    root: Value,
    /// The unclosed tables, outermost first, each with what may follow it.
    open: Vec<(Table, Next)>,
    /// The key whose value comes next.
    key: Option<Value>,
}

impl Document {
    /// Stores a value, and returns what may follow it.
    fn add(&mut self, value: Value) -> mlua::Result<Next> {
        match (self.open.last(), self.key.take()) {
            (Some((object, _)), Some(key)) => object.raw_set(key, value).map(|()| Next::MoreMembers),
            (Some((array, _)), None) => array.raw_push(value).map(|()| Next::MoreElements),
            (None, _) => {
                self.root = value;
                Ok(Next::End)
            }
        }
    }
}

enum Piece {
    /// A bracket, a colon or a comma.
    Mark(u8),
    Text(Vec<u8>),
    Scalar(Value),
    End,
}

impl Piece {
    fn name(&self) -> &'static str {
        match self {
            Piece::Mark(b'[') => "T_ARR_BEGIN",
            Piece::Mark(b']') => "T_ARR_END",
            Piece::Mark(b'{') => "T_OBJ_BEGIN",
            Piece::Mark(b'}') => "T_OBJ_END",
            Piece::Mark(b':') => "T_COLON",
            Piece::Mark(_) => "T_COMMA",
            Piece::Text(_) => "T_STRING",
            Piece::Scalar(Value::Boolean(_)) => "T_BOOLEAN",
            Piece::Scalar(Value::Number(_)) => "T_NUMBER",
            Piece::Scalar(_) => "T_NULL",
            Piece::End => "T_END",
        }
    }
}

/// What an error says was found, and its offset within the piece.
type Flaw = (&'static str, usize);

/// The piece at the start of a text, and its length.
fn first_piece(text: &[u8], is_lenient: bool) -> Result<(Piece, usize), Flaw> {
    let (value, length) = match text {
        [] => return Ok((Piece::End, 0)),
        [mark, ..] if b"[]{}:,".contains(mark) => return Ok((Piece::Mark(*mark), 1)),
        [b'"', ..] => return quoted_text(text),
        _ if text.starts_with(b"true") => (Value::Boolean(true), 4),
        _ if text.starts_with(b"false") => (Value::Boolean(false), 5),
        _ if text.starts_with(b"null") => (Value::NULL, 4),
        [b'-' | b'0'..=b'9', ..] => number(text, is_lenient).ok_or(("invalid number", 0))?,
        [b'+', ..] if is_lenient => number(text, is_lenient).ok_or(("invalid number", 0))?,
        [first, ..] if first.is_ascii_alphabetic() => number(text, is_lenient).ok_or(("invalid token", 0))?,
        _ => return Err(("invalid token", 0)),
    };
    Ok((Piece::Scalar(value), length))
}

fn quoted_text(text: &[u8]) -> Result<(Piece, usize), Flaw> {
    let mut content = Vec::new();
    let mut at = 1;
    loop {
        at += match &text[at..] {
            [] => return Err(("unexpected end of string", at)),
            [b'"', ..] => return Ok((Piece::Text(content), at + 1)),
            rest @ [b'\\', b'u', ..] => {
                let units = rest.as_chunks().0.iter().map_while(utf16_unit);
                let letter = char::decode_utf16(units).next().and_then(Result::ok);
                let letter = letter.ok_or(("invalid unicode escape code", at))?;
                content.extend(letter.encode_utf8(&mut [0; 4]).bytes());
                6 * letter.len_utf16()
            }
            [b'\\', rest @ ..] => {
                let index = b"\"\\/bfnrt".iter().position(|code| rest.first() == Some(code));
                content.push(b"\"\\/\x08\x0c\n\r\t"[index.ok_or(("invalid escape code", at))?]);
                2
            }
            [byte, ..] => {
                content.push(*byte);
                1
            }
        };
    }
}

/// Decodes `\uXXXX`.
fn utf16_unit(escape: &[u8; 6]) -> Option<u16> {
    let mut digits = escape.strip_prefix(b"\\u")?.iter();
    digits.try_fold(0, |unit, digit| Some(unit << 4 | char::from(*digit).to_digit(16)? as u16))
}

/// The number at the start of a text that is not empty, and its length.
fn number(text: &[u8], is_lenient: bool) -> Option<(Value, usize)> {
    let (sign, digits) = text.split_at(usize::from(b"+-".contains(&text[0])));
    let begins_with =
        |word: &str| digits.get(..word.len()).is_some_and(|head| head.eq_ignore_ascii_case(word.as_bytes()));
    let words = [("infinity", f64::INFINITY), ("inf", f64::INFINITY), ("nan", f64::NAN)];
    let word = words.into_iter().find(|(word, _)| begins_with(word));
    if !is_lenient && (word.is_some() || matches!(digits, [b'0', b'0'..=b'9' | b'x' | b'X', ..])) {
        return None;
    }
    let length = word.map_or_else(|| number_length(digits), |(word, _)| word.len());
    let size = word.map(|(_, size)| size).or_else(|| lenient_float(&digits[..length]))?;
    Some((Value::Number(if sign == b"-" { -size } else { size }), sign.len() + length))
}

/// The length of the unsigned number at the start of a text, as `strtod` reads it.
fn number_length(text: &[u8]) -> usize {
    let is_hexadecimal = text.len() > 2
        && text[0] == b'0'
        && text[1].eq_ignore_ascii_case(&b'x')
        && text[2].is_ascii_hexdigit();
    let is_digit = |byte: &u8| if is_hexadecimal { byte.is_ascii_hexdigit() } else { byte.is_ascii_digit() };
    let count =
        |from: usize, is: &dyn Fn(&u8) -> bool| text[from..].iter().take_while(|byte| is(byte)).count();
    let mut length = if is_hexadecimal { 2 } else { 0 };
    length += count(length, &is_digit);
    if text.get(length) == Some(&b'.') {
        length += 1 + count(length + 1, &is_digit);
    }
    let mark = if is_hexadecimal { b'p' } else { b'e' };
    if text.get(length).is_some_and(|byte| byte.eq_ignore_ascii_case(&mark)) {
        let sign = usize::from(text.get(length + 1).is_some_and(|byte| b"+-".contains(byte)));
        let digits = count((length + 1 + sign).min(text.len()), &u8::is_ascii_digit);
        length += if digits > 0 { 1 + sign + digits } else { 0 };
    }
    length
}
