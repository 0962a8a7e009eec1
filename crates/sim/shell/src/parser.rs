//! Reads a script: lists and compound commands. Syntax that a dialect lacks is read as that shell reads it.

use std::ops::Range;
use std::sync::Arc;

use crate::limits::{DEEPEST_SYNTAX, LONGEST_TEXT};
use crate::machine::Dialect;
use crate::syntax::{
    Chain, CommandKind, List, Pipeline, Redirection, RedirectionTarget, ShellCommand, Statement, Word,
};
use crate::variables::is_name;

/// The beginning of the message of a [`SyntaxError`] that is about a limit.
pub(crate) const OVER_LIMIT: &str = "the script passes the limit of ";

/// A text that is no script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyntaxError {
    /// Which part of the text, in bytes; empty only at its end.
    pub at: Range<usize>,
    /// What is wrong with it.
    pub message: String,
}

/// Reads a script.
///
/// # Errors
/// The first place at which it breaks the grammar of a shell.
pub fn parse(text: &str) -> Result<List, SyntaxError> {
    match parse_lines(text, Dialect::Generic) {
        (_, Some(error)) => Err(error),
        (lines, None) if lines.is_empty() => {
            Err(Parser::new(text, text.len(), Dialect::Generic).unexpected())
        }
        (lines, None) => Ok(lines.into_iter().flatten().collect()),
    }
}

/// The complete lines of a script up to its first error. A shell executes these before it notices the error.
pub(crate) fn parse_lines(text: &str, dialect: Dialect) -> (Vec<List>, Option<SyntaxError>) {
    let mut parser = Parser::new(text, 0, dialect);
    if text.len() > LONGEST_TEXT {
        let message = format!("{OVER_LIMIT}{} MiB for its text", LONGEST_TEXT >> 20);
        return (Vec::new(), Some(parser.error(0..text.chars().next().map_or(0, char::len_utf8), message)));
    }
    let mut lines = Vec::new();
    loop {
        parser.lines();
        if parser.rest().is_empty() {
            return (lines, None);
        }
        match parser.line() {
            Ok(line) => lines.push(line),
            Err(error) => return (lines, Some(error)),
        }
    }
}

pub(crate) type Parsed<T> = Result<T, SyntaxError>;

pub(crate) struct Parser<'t> {
    pub(crate) text: &'t str,
    pub(crate) at: usize,
    /// Where the text begins in the whole script.
    pub(crate) offset: usize,
    depth: u32,
    pub(crate) dialect: Dialect,
    /// Here-documents follow the line end at the first place, up to the second.
    pub(crate) documents: Option<(usize, usize)>,
}

impl<'t> Parser<'t> {
    fn new(text: &'t str, at: usize, dialect: Dialect) -> Parser<'t> {
        Parser { text, at, offset: 0, depth: 0, dialect, documents: None }
    }

    /// A parser for a part of the script that begins at this place of the present text.
    pub(crate) fn inner<'i>(&self, text: &'i str, start: usize) -> Parser<'i> {
        Parser { offset: self.offset + start, depth: self.depth, ..Parser::new(text, 0, self.dialect) }
    }

    /// Reads something that is nested one level deeper.
    pub(crate) fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> Parsed<T>) -> Parsed<T> {
        if self.depth >= DEEPEST_SYNTAX {
            let length = self.rest().chars().next().map_or(0, char::len_utf8);
            let message = format!("{OVER_LIMIT}{DEEPEST_SYNTAX} levels of nesting in its text");
            return Err(self.error(self.at..self.at + length, message));
        }
        self.depth += 1;
        let result = read(self);
        self.depth -= 1;
        result
    }

    pub(crate) fn is_bash(&self) -> bool {
        matches!(self.dialect, Dialect::Bash | Dialect::Generic)
    }

    /// Whether a letter ends a word unless it is quoted. A carriage return does not in real shells.
    pub(crate) fn separator(&self) -> impl Fn(char) -> bool + Copy + use<> {
        let is_lenient = self.dialect == Dialect::Generic;
        move |letter| {
            matches!(letter, ' ' | '\t' | '\n' | ';' | '&' | '|' | '(' | ')' | '<' | '>')
                || is_lenient && letter == '\r'
        }
    }

    pub(crate) fn rest(&self) -> &'t str {
        &self.text[self.at..]
    }

    pub(crate) fn error(&self, at: Range<usize>, message: impl Into<String>) -> SyntaxError {
        SyntaxError { at: at.start + self.offset..at.end + self.offset, message: message.into() }
    }

    pub(crate) fn unexpected(&self) -> SyntaxError {
        let rest = self.rest();
        let length = match rest.find(self.separator()) {
            Some(0) => rest.chars().next().map_or(0, char::len_utf8),
            Some(end) => end,
            None => rest.len(),
        };
        match rest[..length].trim() {
            "" if rest.is_empty() => self.error(self.at..self.at, "a command is missing at the end"),
            "" => self.error(self.at..self.at + length, "a command is missing before this line end"),
            word => self.error(self.at..self.at + length, format!("\"{word}\" is not expected here")),
        }
    }

    /// Skips blanks, comments and joined lines; not line ends.
    pub(crate) fn blanks(&mut self) {
        loop {
            let rest = self.rest();
            let is_lenient = self.dialect == Dialect::Generic;
            if rest.starts_with("\\\n") {
                self.at += 2;
            } else if is_lenient && rest.starts_with("\\\r\n") {
                self.at += 3;
            } else if rest.starts_with([' ', '\t']) || is_lenient && rest.starts_with('\r') {
                self.at += 1;
            } else if rest.starts_with('#') {
                self.at += rest.find('\n').unwrap_or(rest.len());
            } else {
                return;
            }
        }
    }

    /// Skips line ends, too, and the here-documents behind them.
    pub(crate) fn lines(&mut self) -> bool {
        let mut found = false;
        loop {
            self.blanks();
            if !self.rest().starts_with('\n') {
                return found;
            }
            found = true;
            self.at = match self.documents.take_if(|(line_end, _)| *line_end == self.at) {
                Some((_, behind)) => behind,
                None => self.at + 1,
            };
        }
    }

    /// Whether the next word is this one.
    pub(crate) fn next_is(&self, word: &str) -> bool {
        self.rest()
            .strip_prefix(word)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with(self.separator()))
    }

    pub(crate) fn take(&mut self, sign: &str) -> bool {
        let found = self.rest().starts_with(sign);
        self.at += if found { sign.len() } else { 0 };
        found
    }

    pub(crate) fn take_word(&mut self, word: &str) -> bool {
        let found = self.next_is(word);
        self.at += if found { word.len() } else { 0 };
        found
    }

    /// Takes a reserved word, which may stand on a later line.
    fn expect(&mut self, word: &str, opened: Range<usize>) -> Parsed<()> {
        self.lines();
        if self.take_word(word) {
            return Ok(());
        }
        let opener = &self.text[opened.clone()];
        if self.rest().is_empty() {
            return Err(self.error(opened, format!("\"{opener}\" has no \"{word}\"")));
        }
        let mut error = self.unexpected();
        error.message = format!("{}: \"{opener}\" needs a \"{word}\" before", error.message);
        Err(error)
    }

    /// Commands up to one of these words, which is not taken, or to the end.
    pub(crate) fn list(&mut self, ends: &[&str]) -> Parsed<List> {
        let mut list = List::new();
        loop {
            self.lines();
            if self.rest().is_empty() || ends.iter().any(|end| self.ends_with(end)) {
                break;
            }
            let ended = self.statement(&mut list)?;
            if !ended && !self.lines() && !self.rest().is_empty() {
                if ends.iter().any(|end| self.ends_with(end)) {
                    break;
                }
                return Err(self.unexpected());
            }
        }
        if list.is_empty() {
            return Err(self.unexpected());
        }
        Ok(list)
    }

    /// The commands up to the first line end that is outside of all of them.
    fn line(&mut self) -> Parsed<List> {
        let mut list = List::new();
        loop {
            let ended = self.statement(&mut list)?;
            if self.lines() || self.rest().is_empty() {
                return Ok(list);
            }
            if !ended {
                return Err(self.unexpected());
            }
        }
    }

    /// Adds a statement to a list. Returns whether it ends with `;` or `&`.
    fn statement(&mut self, list: &mut List) -> Parsed<bool> {
        let chain = self.chain()?;
        self.blanks();
        let in_background = self.take("&");
        list.push(Statement { chain, in_background });
        Ok(in_background || (!self.rest().starts_with(";;") && self.take(";")))
    }

    fn ends_with(&self, end: &str) -> bool {
        match end {
            ")" | ";;" => self.rest().starts_with(end),
            word => self.next_is(word),
        }
    }

    fn chain(&mut self) -> Parsed<Chain> {
        let first = self.pipeline()?;
        let mut rest = Vec::new();
        loop {
            self.blanks();
            let and = self.take("&&");
            if !and && !self.take("||") {
                return Ok(Chain { first, rest });
            }
            self.lines();
            rest.push((and, self.pipeline()?));
        }
    }

    fn pipeline(&mut self) -> Parsed<Pipeline> {
        self.blanks();
        let mut negated = false;
        while self.take_word("!") {
            negated = !negated;
            self.blanks();
        }
        let mut commands = vec![self.command()?];
        loop {
            self.blanks();
            if self.rest().starts_with("||") || !self.take("|") {
                return Ok(Pipeline { negated, commands });
            }
            if self.is_bash()
                && self.take("&")
                && let Some(last) = commands.last_mut()
            {
                let target = Word::text("1");
                last.redirections
                    .push(Redirection { descriptor: Some(2), to: RedirectionTarget::Duplicate(target) });
            }
            self.lines();
            commands.push(self.command()?);
        }
    }

    fn command(&mut self) -> Parsed<ShellCommand> {
        self.blanks();
        self.nested(|parser| {
            let start = parser.at;
            let Some(kind) = parser.compound()? else { return parser.simple() };
            let at = start + parser.offset..parser.at + parser.offset;
            let mut redirections = Vec::new();
            loop {
                parser.blanks();
                let Some(redirection) = parser.redirection()? else { break };
                redirections.push(redirection);
            }
            Ok(ShellCommand { kind, redirections, at })
        })
    }

    /// A command that begins with a reserved word or a parenthesis.
    fn compound(&mut self) -> Parsed<Option<CommandKind>> {
        let start = self.at;
        let opened = |length: usize| start..start + length;
        if self.is_bash() && self.rest().starts_with("((") {
            self.at += 2;
            if let Some(word) = self.arithmetic_until("))")? {
                return Ok(Some(CommandKind::Arithmetic(word)));
            }
            self.at = start;
        }
        if self.take("(") {
            let list = self.list(&[")"])?;
            return match self.take(")") {
                true => Ok(Some(CommandKind::Subshell(list))),
                false => Err(self.error(opened(1), "this parenthesis is not closed")),
            };
        }
        if self.take_word("{") {
            let list = self.list(&["}"])?;
            self.expect("}", opened(1))?;
            return Ok(Some(CommandKind::Group(list)));
        }
        if self.dialect != Dialect::Dash && self.take_word("[[") {
            return self.condition(opened(2)).map(Some);
        }
        if self.take_word("if") {
            return self.branches(opened(2)).map(Some);
        }
        for (word, until) in [("while", false), ("until", true)] {
            if self.take_word(word) {
                let condition = self.list(&["do"])?;
                let body = self.body(opened(5))?;
                return Ok(Some(CommandKind::Loop { condition, until, body }));
            }
        }
        if self.take_word("for") {
            return self.repetition(opened(3)).map(Some);
        }
        if self.take_word("case") {
            return self.case(opened(4)).map(Some);
        }
        self.function()
    }

    fn body(&mut self, opened: Range<usize>) -> Parsed<List> {
        self.expect("do", opened.clone())?;
        let body = self.list(&["done"])?;
        self.expect("done", opened)?;
        Ok(body)
    }

    fn branches(&mut self, opened: Range<usize>) -> Parsed<CommandKind> {
        let mut branches = Vec::new();
        loop {
            let condition = self.list(&["then"])?;
            self.expect("then", opened.clone())?;
            branches.push((condition, self.list(&["elif", "else", "fi"])?));
            if !self.take_word("elif") {
                break;
            }
        }
        let otherwise = if self.take_word("else") { Some(self.list(&["fi"])?) } else { None };
        self.expect("fi", opened)?;
        Ok(CommandKind::If(branches, otherwise))
    }

    fn repetition(&mut self, opened: Range<usize>) -> Parsed<CommandKind> {
        self.blanks();
        if self.is_bash() && self.take("((") {
            let mut parts = [Word::default(), Word::default(), Word::default()];
            for (part, end) in parts.iter_mut().zip([";", ";", "))"]) {
                let found = self.arithmetic_until(end)?;
                *part = found.ok_or_else(|| self.error(opened.clone(), "this is not closed by \"))\""))?;
            }
            self.blanks();
            self.take(";");
            return Ok(CommandKind::Count { parts, body: self.body(opened)? });
        }
        let name = self.name().to_owned();
        if name.is_empty() {
            return Err(self.unexpected());
        }
        self.lines();
        let values = if self.take_word("in") { Some(self.words()?) } else { None };
        self.blanks();
        self.take(";");
        Ok(CommandKind::For { name, values, body: self.body(opened)? })
    }

    /// Words up to the end of the command.
    fn words(&mut self) -> Parsed<Vec<Word>> {
        let mut words = Vec::new();
        loop {
            self.blanks();
            match self.word()? {
                Some(word) => words.push(word),
                None => return Ok(words),
            }
        }
    }

    fn case(&mut self, opened: Range<usize>) -> Parsed<CommandKind> {
        self.blanks();
        let subject = self.word()?.ok_or_else(|| self.unexpected())?;
        self.expect("in", opened.clone())?;
        let mut arms = Vec::new();
        loop {
            self.lines();
            if self.take_word("esac") {
                return Ok(CommandKind::Case(subject, arms));
            }
            if self.rest().is_empty() {
                return Err(self.error(opened, "\"case\" has no \"esac\""));
            }
            self.take("(");
            let mut patterns = Vec::new();
            loop {
                self.blanks();
                patterns.push(self.word()?.ok_or_else(|| self.unexpected())?);
                self.blanks();
                if self.take(")") {
                    break;
                }
                if !self.take("|") {
                    return Err(self.unexpected());
                }
            }
            self.lines();
            let is_empty = self.rest().starts_with(";;") || self.next_is("esac");
            let body = if is_empty { List::new() } else { self.list(&[";;", "esac"])? };
            arms.push((patterns, body));
            self.take(";;");
        }
    }

    /// `name() { …; }` and `function name { …; }`
    fn function(&mut self) -> Parsed<Option<CommandKind>> {
        let start = self.at;
        let has_word = self.dialect != Dialect::Dash && self.take_word("function");
        self.blanks();
        let length = self
            .rest()
            .find(|letter: char| !letter.is_ascii_alphanumeric() && !"_-:.".contains(letter))
            .unwrap_or(self.rest().len());
        let name = self.rest()[..length].to_owned();
        self.at += length;
        self.blanks();
        let has_parentheses = self.take("(") && {
            self.blanks();
            self.take(")")
        };
        if name.is_empty() || !(self.is_bash() || is_name(&name)) || !(has_word || has_parentheses) {
            self.at = start;
            return Ok(None);
        }
        self.lines();
        let body = self.command()?;
        Ok(Some(CommandKind::Function(name, Arc::new(body))))
    }
}
