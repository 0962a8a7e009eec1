//! `echo` and `printf`, and the escapes and formats that other commands share with them.

use crate::interpreter::{CommandOutcome, Flow, Interpreter};
use crate::machine::Dialect;
use crate::options::Options;
use crate::variables::is_name;

/// The place of a text with escapes; octal numbers and `\c` depend on it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Escapes {
    Echo,
    /// The argument of `%b`.
    Argument,
    /// The format of `printf`.
    Format,
    /// `$'…'`
    Quote,
}

/// A text with `\n` and the like replaced, and whether `\c` ended it. The error names an escape that is not implemented.
pub(crate) fn unescape(text: &str, place: Escapes, dialect: Dialect) -> Result<(String, bool), String> {
    let mut bytes = Vec::new();
    let mut rest = text;
    let mut is_cut = false;
    let is_bash = matches!(dialect, Dialect::Bash | Dialect::Generic);
    let skips_zero = matches!(place, Escapes::Echo | Escapes::Argument);
    while let Some((before, after)) = rest.split_once('\\') {
        bytes.extend(before.bytes());
        let letter = after.chars().next().unwrap_or('\0');
        let number = |start: usize, base: u32, most: usize| {
            let length = after[start..].chars().take(most).take_while(|it| it.is_digit(base)).count();
            (u32::from_str_radix(&after[start..start + length], base).unwrap_or(0) as u8, start + length)
        };
        let (byte, length) = match letter {
            'a' | 'b' | 't' | 'n' | 'v' | 'f' | 'r' => (7 + "abtnvfr".find(letter).unwrap_or(0) as u8, 1),
            'e' => (0x1b, 1),
            '\\' => (b'\\', 1),
            '"' | '\'' | '?' if !skips_zero && (is_bash || place == Escapes::Quote && letter != '?') => {
                (letter as u8, 1)
            }
            '0' if skips_zero && !after.is_empty() => number(1, 8, 3),
            '0'..='7' if !(is_bash && place == Escapes::Echo) => number(0, 8, 3),
            'x' if dialect != Dialect::Dash && after[1..].starts_with(|it: char| it.is_ascii_hexdigit()) => {
                number(1, 16, 2)
            }
            'c' if skips_zero => {
                (rest, is_cut) = ("", true);
                break;
            }
            'u' | 'U' | 'E' if is_bash => return Err(format!("the escape \\{letter}")),
            'c' => return Err("the escape \\c".to_owned()),
            _ => (b'\\', 0),
        };
        bytes.push(byte);
        rest = &after[length..];
    }
    bytes.extend(rest.bytes());
    let text = String::from_utf8(bytes).map_err(|_| "text that is not UTF-8".to_owned())?;
    Ok((text, is_cut))
}

pub(crate) fn echo(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let words = options.words();
    let is_dash = shell.dialect == Dialect::Dash;
    let is_option = |word: &&&str| {
        word.strip_prefix('-').is_some_and(|it| !it.is_empty() && it.chars().all(|it| "neE".contains(it)))
    };
    let count = if is_dash {
        usize::from(words.first() == Some(&"-n"))
    } else {
        words.iter().take_while(is_option).count()
    };
    let letters = words[..count].concat();
    let is_last = |letter| letters.chars().rev().find(|it| "eE".contains(*it)) == Some(letter);
    let has_escapes = is_dash || is_last('e') || shell.dialect == Dialect::Ash && letters.contains('e');
    let mut text = words[count..].join(" ");
    let mut is_cut = false;
    if has_escapes {
        (text, is_cut) =
            unescape(&text, Escapes::Echo, shell.dialect).map_err(|subject| shell.refuse(subject))?;
    }
    if !is_cut && !letters.contains('n') {
        text.push('\n');
    }
    shell.print(&text).map(|()| 0)
}

/// A number with zeros after its sign, up to this width.
pub(crate) fn pad_number(number: &str, width: usize) -> String {
    let (sign, digits) = number.split_at(usize::from(number.starts_with(['-', '+', ' '])));
    format!("{sign}{}{digits}", "0".repeat(width.saturating_sub(number.len())))
}

/// A conversion of a format, such as `%-5s`.
pub(crate) struct Conversion<'f> {
    flags: &'f str,
    width: usize,
    pub(crate) precision: Option<usize>,
    pub(crate) letter: char,
}

impl<'f> Conversion<'f> {
    /// Takes the conversion that follows a `%`.
    pub(crate) fn take(rest: &mut &'f str, shell: &Interpreter) -> Result<Conversion<'f>, Flow> {
        let mut take_while = |letters: &str| {
            let (taken, after) = rest.split_at(rest.find(|it| !letters.contains(it)).unwrap_or(rest.len()));
            *rest = after;
            taken
        };
        let flags = take_while("-+ 0");
        let width = take_while("0123456789");
        let point = take_while(".");
        let precision = take_while("0123456789");
        let size = |digits: &str| {
            let size = if digits.is_empty() { 0 } else { digits.parse().unwrap_or(usize::MAX) };
            shell.meter().fit(size).map(|()| size)
        };
        let mut letters = rest.chars();
        let letter = letters.next().unwrap_or(' ');
        *rest = letters.as_str();
        Ok(Conversion {
            flags,
            width: size(width)?,
            precision: (!point.is_empty()).then(|| size(precision)).transpose()?,
            letter,
        })
    }

    fn pad(&self, text: &str) -> String {
        let blanks = " ".repeat(self.width.saturating_sub(text.len()));
        if self.flags.contains('-') { format!("{text}{blanks}") } else { format!("{blanks}{text}") }
    }

    pub(crate) fn text(&self, text: &str) -> String {
        let end = self.precision.map_or(text.len(), |most| most.min(text.len()));
        self.pad(&String::from_utf8_lossy(&text.as_bytes()[..end]))
    }

    /// A whole number; `None` if the conversion is not one for numbers, or `%g` would need an exponent.
    pub(crate) fn number(&self, value: i64) -> Option<String> {
        let sign = ["+", " "].into_iter().find(|sign| self.flags.contains(sign)).unwrap_or("");
        let sign = if value < 0 { "-" } else { sign };
        let size = value.unsigned_abs();
        let (sign, digits) = match (self.letter, self.precision) {
            ('d' | 'i', _) | ('f', Some(0)) => (sign, size.to_string()),
            ('f', places) => (sign, format!("{size}.{}", "0".repeat(places.unwrap_or(6)))),
            ('g', None) if size < 1_000_000 => (sign, size.to_string()),
            ('u', _) => ("", (value as u64).to_string()),
            ('o', _) => ("", format!("{value:o}")),
            ('x', _) => ("", format!("{value:x}")),
            ('X', _) => ("", format!("{value:X}")),
            _ => return None,
        };
        let least_digits = if self.letter == 'f' { None } else { self.precision };
        Some(match least_digits {
            Some(0) if value == 0 => self.pad(sign),
            Some(least) => self.pad(&format!("{sign}{}", pad_number(&digits, least))),
            None if self.flags.contains('0') && !self.flags.contains('-') => {
                pad_number(&format!("{sign}{digits}"), self.width)
            }
            None => self.pad(&format!("{sign}{digits}")),
        })
    }
}

/// The value of a numeric argument, and whether all of it was a number.
fn numeric_argument(text: &str) -> Option<(i64, bool)> {
    if let Some(letter) = text.strip_prefix(['\'', '"']) {
        return Some((letter.bytes().next().map_or(0, i64::from), true));
    }
    let trimmed = text.trim_start();
    let unsigned = trimmed.strip_prefix(['-', '+']).unwrap_or(trimmed);
    let (base, digits) = unsigned
        .strip_prefix("0x")
        .map_or((if unsigned.starts_with('0') { 8 } else { 10 }, unsigned), |it| (16, it));
    let length = digits.find(|letter: char| !letter.is_digit(base)).unwrap_or(digits.len());
    let size = if length == 0 { 0 } else { i64::from_str_radix(&digits[..length], base).ok()? };
    Some((
        if trimmed.starts_with('-') { -size } else { size },
        text.is_empty() || length > 0 && length == digits.len(),
    ))
}

/// Prints the format again and again, until all arguments are used.
pub(crate) fn printf(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let is_usable = options.value('v').is_none_or(|name| shell.is_bash() && is_name(name));
    if !is_usable {
        return Err(options.refuse(shell));
    }
    let (format, values) = options.operands.split_first().ok_or_else(|| options.refuse(shell))?;
    let unescaped =
        |text: &str, place| unescape(text, place, shell.dialect).map_err(|subject| shell.refuse(subject));
    let mut values = values.iter();
    let mut result = String::new();
    let mut status = 0;
    'all: loop {
        let left = values.len();
        let mut rest = format.as_str();
        shell.meter().spend(format.len())?;
        while let Some((before, after)) = rest.split_once('%') {
            result += &unescaped(before, Escapes::Format)?.0;
            rest = after;
            let conversion = Conversion::take(&mut rest, shell)?;
            let value = if conversion.letter == '%' { "" } else { values.next().map_or("", String::as_str) };
            match conversion.letter {
                '%' => result.push('%'),
                's' => result += &conversion.text(value),
                'c' if !value.is_empty() => {
                    result += &conversion.text(&value.chars().take(1).collect::<String>())
                }
                'b' => {
                    let (text, is_cut) = unescaped(value, Escapes::Argument)?;
                    result += &conversion.text(&text);
                    if is_cut {
                        break 'all;
                    }
                }
                letter => {
                    let refuse =
                        || shell.refuse(format_args!("the conversion %{letter} of printf for \"{value}\""));
                    let is_plain = |whole: bool| {
                        !"fg".contains(letter) || whole && (value.len() < 2 || !value.starts_with('0'))
                    };
                    let (number, is_whole) =
                        numeric_argument(value).filter(|(_, whole)| is_plain(*whole)).ok_or_else(refuse)?;
                    let is_empty_in_ash = value.is_empty() && shell.dialect == Dialect::Ash;
                    if !is_whole || is_empty_in_ash {
                        shell.complain(format_args!("printf: {value}: invalid number"));
                        status = 1;
                    }
                    let number = if is_whole || shell.dialect != Dialect::Ash { number } else { 0 };
                    result += &conversion.number(number).ok_or_else(refuse)?;
                }
            }
            shell.meter().fit(result.len())?;
        }
        result += &unescaped(rest, Escapes::Format)?.0;
        if values.len() == 0 || values.len() == left {
            break;
        }
    }
    match options.value('v') {
        Some(name) => shell.set_variable(name, result)?,
        None => shell.print(&result)?,
    }
    Ok(status)
}
