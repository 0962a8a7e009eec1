//! The kinds of arguments that orders have, and the macro for their table.

use std::fmt::{self, Display};
use std::num::ParseIntError;
use std::str::FromStr;

use rcsim_protocol::Slot;
use rcsim_scenario::Span;

/// Declares enums of orders. A row is `"word" Variant { field: Type = syntax, … } "help";`, where `syntax` is a
/// [`Syntax`] for the type. The variants after `or` have no word, and print their value.
macro_rules! orders {
    ($($(#[$doc:meta])* enum $name:ident {
        $($word:literal $variant:ident $({ $($field:ident: $type:ty = $syntax:expr),* })? $help:literal;)*
    } or { $($(#[$other_doc:meta])* $other:ident($value:ty),)* })*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub(crate) enum $name {
            $($variant $({ $($field: $type),* })?,)*
            $($(#[$other_doc])* $other($value),)*
        }

        impl $name {
            const ROWS: &[Row<$name>] = &[$(Row {
                word: $word,
                help: $help,
                is_of: |order| matches!(order, $name::$variant { .. }),
                usage: || [$word.to_owned(), $($(Syntax::<$type>::usage(&$syntax)),*)?].join(" "),
                read: |_words: &mut Words<'_>| Ok($name::$variant $({ $($field: $syntax.read(_words)?),* })?),
            }),*];
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                let mut words = match self {
                    $($name::$variant $({ $($field),* })? => vec![$word.to_lowercase(), $($($syntax.write($field)),*)?],)*
                    $($name::$other(value) => vec![value.to_string()],)*
                };
                words.retain(|word| !word.is_empty());
                f.write_str(&words.join(" "))
            }
        }
    )*};
}
pub(super) use orders;

pub(super) struct Row<T> {
    pub(super) word: &'static str,
    pub(super) help: &'static str,
    pub(super) is_of: fn(&T) -> bool,
    pub(super) usage: fn() -> String,
    pub(super) read: fn(&mut Words<'_>) -> Result<T, String>,
}

impl<T> Row<T> {
    /// `None` if the line begins with the word of no row.
    pub(super) fn parse(rows: &[Row<T>], line: &str) -> Option<Result<T, String>> {
        rows.iter().find_map(|row| {
            let mut words = Words { rest: line.trim_ascii_start(), usage: row.usage };
            words.skip(row.word).then(|| {
                let order = (row.read)(&mut words)?;
                if words.rest.is_empty() { Ok(order) } else { Err(words.unexpected()) }
            })
        })
    }

    pub(super) fn help(&self) -> String {
        format!("{}: {}.", (self.usage)(), self.help)
    }
}

/// The unread part of an order, which never begins with a blank.
pub(super) struct Words<'a> {
    rest: &'a str,
    usage: fn() -> String,
}

impl<'a> Words<'a> {
    fn peek(&self) -> &'a str {
        self.rest.split_ascii_whitespace().next().unwrap_or_default()
    }

    /// Takes the argument `name`, which has this many bytes.
    fn take(&mut self, length: usize, name: &str) -> Result<&'a str, String> {
        let (taken, rest) = self.rest.split_at(length);
        self.rest = rest.trim_ascii_start();
        if length > 0 { Ok(taken) } else { Err(format!("the {name} is missing; usage: {}", (self.usage)())) }
    }

    fn word(&mut self, name: &str) -> Result<&'a str, String> {
        self.take(self.peek().len(), name)
    }

    /// Skips the next word if it is this one, in any case.
    fn skip(&mut self, word: &str) -> bool {
        self.peek().eq_ignore_ascii_case(word) && self.word(word).is_ok()
    }

    fn unexpected(&self) -> String {
        format!("\"{}\" is not expected here; usage: {}", self.peek(), (self.usage)())
    }
}

/// How an argument of type `T` is written.
pub(super) trait Syntax<T> {
    fn usage(&self) -> String;
    fn read(&self, words: &mut Words<'_>) -> Result<T, String>;
    /// Empty for an argument that is left out.
    fn write(&self, value: &T) -> String;
}

/// One word, with its name.
pub(super) struct Word(pub(super) &'static str);

impl<T: FromStr<Err: Display> + Display> Syntax<T> for Word {
    fn usage(&self) -> String {
        format!("<{}>", self.0)
    }
    fn read(&self, words: &mut Words<'_>) -> Result<T, String> {
        words.word(self.0)?.parse().map_err(|why: T::Err| why.to_string())
    }
    fn write(&self, value: &T) -> String {
        value.to_string()
    }
}

/// The rest of the line with its blanks.
pub(super) struct Rest(pub(super) &'static str);

impl<T: FromStr<Err = String> + Display> Syntax<T> for Rest {
    fn usage(&self) -> String {
        format!("<{}>", self.0)
    }
    fn read(&self, words: &mut Words<'_>) -> Result<T, String> {
        words.take(words.rest.len(), self.0)?.parse()
    }
    fn write(&self, value: &T) -> String {
        value.to_string()
    }
}

pub(super) struct Number(pub(super) &'static str);

impl<T: FromStr<Err = ParseIntError> + Display> Syntax<T> for Number {
    fn usage(&self) -> String {
        format!("<{}>", self.0)
    }
    fn read(&self, words: &mut Words<'_>) -> Result<T, String> {
        let word = words.word(self.0)?;
        word.parse().map_err(|_| match word.bytes().all(|byte| byte.is_ascii_digit()) {
            true => format!("{word} is too large for a {}", self.0),
            false => format!("\"{word}\" is not a {}; write a whole number from 0 on", self.0),
        })
    }
    fn write(&self, value: &T) -> String {
        value.to_string()
    }
}

pub(super) struct SlotNumber;

impl Syntax<Slot> for SlotNumber {
    fn usage(&self) -> String {
        "<slot>".to_owned()
    }
    fn read(&self, words: &mut Words<'_>) -> Result<Slot, String> {
        let word = words.word("slot")?;
        word.parse().ok().and_then(Slot::new).ok_or(format!("\"{word}\" is not a slot: slots are 0 to 16383"))
    }
    fn write(&self, slot: &Slot) -> String {
        slot.to_string()
    }
}

/// At least one node, up to the end of the line. The function tells whether the last word is the next argument instead.
pub(super) struct NodesBefore(pub(super) fn(&str) -> bool);

pub(super) const NODES: NodesBefore = NodesBefore(|_| false);

impl Syntax<Vec<String>> for NodesBefore {
    fn usage(&self) -> String {
        "<node> …".to_owned()
    }
    fn read(&self, words: &mut Words<'_>) -> Result<Vec<String>, String> {
        let rest = words.rest.trim_ascii_end();
        let last = rest.split_ascii_whitespace().next_back().filter(|last| self.0(last));
        let nodes = words.take(rest.len() - last.map_or(0, str::len), "node")?;
        Ok(nodes.split_ascii_whitespace().map(str::to_owned).collect())
    }
    fn write(&self, nodes: &Vec<String>) -> String {
        nodes.join(" ")
    }
}

/// Nodes in one word.
pub(super) struct NodeList;

impl Syntax<Vec<String>> for NodeList {
    fn usage(&self) -> String {
        "<node>[,<node>…]".to_owned()
    }
    fn read(&self, words: &mut Words<'_>) -> Result<Vec<String>, String> {
        Ok(words.word("node")?.split(',').map(str::to_owned).collect())
    }
    fn write(&self, nodes: &Vec<String>) -> String {
        nodes.join(",")
    }
}

/// `None` stands for any node.
pub(super) struct NodeOrAny;

impl Syntax<Option<String>> for NodeOrAny {
    fn usage(&self) -> String {
        "<node>|any".to_owned()
    }
    fn read(&self, words: &mut Words<'_>) -> Result<Option<String>, String> {
        (!words.skip("any")).then(|| Word("node").read(words)).transpose()
    }
    fn write(&self, node: &Option<String>) -> String {
        node.as_deref().unwrap_or("any").to_owned()
    }
}

/// A Redis command up to the end of the line, in which `''` is an empty argument.
pub(super) struct CommandWords;

impl Syntax<Vec<String>> for CommandWords {
    fn usage(&self) -> String {
        "<command>".to_owned()
    }
    fn read(&self, words: &mut Words<'_>) -> Result<Vec<String>, String> {
        let command = words.take(words.rest.len(), "command")?.split_ascii_whitespace();
        Ok(command.map(|word| if word == "''" { "" } else { word }.to_owned()).collect())
    }
    fn write(&self, command: &Vec<String>) -> String {
        command.iter().map(|word| if word.is_empty() { "''" } else { word }).collect::<Vec<_>>().join(" ")
    }
}

/// A fixed word that may be left out.
pub(super) struct Flag(pub(super) &'static str);

impl Syntax<bool> for Flag {
    fn usage(&self) -> String {
        format!("[{}]", self.0)
    }
    fn read(&self, words: &mut Words<'_>) -> Result<bool, String> {
        Ok(words.skip(self.0))
    }
    fn write(&self, is_set: &bool) -> String {
        if *is_set { self.0 } else { "" }.to_owned()
    }
}

pub(super) struct OneOf<T: 'static>(pub(super) &'static [(T, &'static str)]);

impl<T: Copy + PartialEq> Syntax<T> for OneOf<T> {
    fn usage(&self) -> String {
        self.0.iter().map(|(_, word)| *word).collect::<Vec<_>>().join("|")
    }
    fn read(&self, words: &mut Words<'_>) -> Result<T, String> {
        self.0.iter().find(|(_, word)| words.skip(word)).map(|it| it.0).ok_or_else(|| words.unexpected())
    }
    fn write(&self, value: &T) -> String {
        self.0.iter().find(|it| it.0 == *value).expect("each value has a word").1.to_owned()
    }
}

/// A last argument that may be left out.
pub(super) struct Optional<S>(pub(super) S);

impl<T, S: Syntax<T>> Syntax<Option<T>> for Optional<S> {
    fn usage(&self) -> String {
        format!("[{}]", self.0.usage())
    }
    fn read(&self, words: &mut Words<'_>) -> Result<Option<T>, String> {
        (!words.rest.is_empty()).then(|| self.0.read(words)).transpose()
    }
    fn write(&self, value: &Option<T>) -> String {
        value.as_ref().map(|value| self.0.write(value)).unwrap_or_default()
    }
}

/// An argument after a keyword.
pub(super) struct After<S> {
    pub(super) keyword: &'static str,
    pub(super) needs_keyword: bool,
    pub(super) value: S,
}

impl<T, S: Syntax<T>> Syntax<T> for After<S> {
    fn usage(&self) -> String {
        format!("{} {}", self.keyword, self.value.usage())
    }
    fn read(&self, words: &mut Words<'_>) -> Result<T, String> {
        if words.skip(self.keyword) || !self.needs_keyword {
            self.value.read(words)
        } else {
            Err(words.unexpected())
        }
    }
    fn write(&self, value: &T) -> String {
        format!("{} {}", self.keyword.to_lowercase(), self.value.write(value))
    }
}

/// A duration that is printed as it was written: a [`Span`] would print `20min` as `1200s`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Length(Span, String);

impl Length {
    pub(crate) fn millis(count: u64) -> Length {
        Length(Span::from_nanos(count.saturating_mul(1_000_000)), format!("{count}ms"))
    }

    pub(crate) fn seconds(count: u64) -> Length {
        Length(Span::from_secs(count), format!("{count}s"))
    }

    pub(crate) fn minutes(count: u64) -> Length {
        Length(Span::from_secs(60 * count), format!("{count}min"))
    }

    pub(crate) fn span(&self) -> Span {
        self.0
    }
}

impl FromStr for Length {
    type Err = String;

    fn from_str(text: &str) -> Result<Length, String> {
        let text = text.split_ascii_whitespace().collect::<Vec<_>>().join(" ");
        Ok(Length(text.parse::<Span>().map_err(|why| why.to_string())?, text))
    }
}

impl Display for Length {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.1)
    }
}
