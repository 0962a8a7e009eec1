//! Reads simple commands with their assignments and redirections, and the conditions of `[[ … ]]`.

use std::ops::Range;

use crate::builtins::conditions::is_unary;
use crate::machine::Dialect;
use crate::parser::{Parsed, Parser};
use crate::syntax::{
    Assigned, Assignment, CommandKind, Piece, Redirection, RedirectionTarget, ShellCommand, Test, Word,
};

/// Words that cannot begin a simple command.
const RESERVED: [&str; 15] = [
    "if", "then", "elif", "else", "fi", "while", "until", "for", "do", "done", "case", "esac", "in", "{", "}",
];

/// The letters of the index in an assignment, at most.
const LONGEST_INDEX: usize = 200;

/// Commands whose arguments are read as assignments, so that their values are not split.
const DECLARATIONS: [&str; 5] = ["export", "local", "readonly", "declare", "typeset"];

impl Parser<'_> {
    pub(crate) fn simple(&mut self) -> Parsed<ShellCommand> {
        let start = self.at;
        let mut assignments = Vec::new();
        let mut words = Vec::<Word>::new();
        let mut redirections = Vec::new();
        let mut declares = false;
        loop {
            self.blanks();
            if let Some(redirection) = self.redirection()? {
                redirections.push(redirection);
                continue;
            }
            let word_start = self.at + self.offset;
            if (words.is_empty() || declares)
                && let Some(assignment) = self.assignment()?
            {
                match declares {
                    true => words.push(Word {
                        pieces: vec![Piece::Assignment(Box::new(assignment))],
                        at: word_start..self.at + self.offset,
                    }),
                    false => assignments.push(assignment),
                }
                continue;
            }
            if words.is_empty() && assignments.is_empty() && RESERVED.iter().any(|word| self.next_is(word)) {
                return Err(self.unexpected());
            }
            let Some(word) = self.word()? else { break };
            declares |=
                words.is_empty() && word.literal().is_some_and(|name| DECLARATIONS.contains(&name.as_str()));
            words.push(word);
        }
        if words.is_empty() && assignments.is_empty() && redirections.is_empty() {
            return Err(self.unexpected());
        }
        words.shrink_to_fit();
        assignments.shrink_to_fit();
        let at = words.first().map_or(start + self.offset..self.at + self.offset, |word| word.at.clone());
        Ok(ShellCommand { kind: CommandKind::Simple { assignments, words }, redirections, at })
    }

    fn assignment(&mut self) -> Parsed<Option<Assignment>> {
        let start = self.at;
        let name = self.name().to_owned();
        // An index is read only if `=` follows it: reading it again as a word would be exponential when nested.
        let is_separator = self.separator();
        let has_index = self.is_bash() && self.rest().starts_with('[') && {
            let mut head = self.rest().char_indices().take(LONGEST_INDEX);
            let end =
                head.find(|(_, letter)| *letter == '=' || is_separator(*letter) && !"() ".contains(*letter));
            end.is_some_and(|(at, letter)| {
                letter == '=' && self.rest()[..at].trim_end_matches('+').ends_with(']')
            })
        };
        let index =
            if has_index && !name.is_empty() && self.take("[") { self.arithmetic_until("]")? } else { None };
        let appends = self.is_bash() && self.take("+");
        if name.is_empty() || has_index != index.is_some() || !self.take("=") {
            if index.is_some() {
                return Err(self.error(start..self.at, "this assignment is not simulated"));
            }
            self.at = start;
            return Ok(None);
        }
        let value = if self.is_bash() && self.take("(") {
            let mut words = Vec::new();
            loop {
                self.lines();
                if self.take(")") {
                    break Assigned::Array(words);
                }
                if self.rest().starts_with('[') {
                    return Err(
                        self.error(self.at..self.at + 1, "an index in the list of an array is not simulated")
                    );
                }
                words.push(self.word()?.ok_or_else(|| self.unexpected())?);
            }
        } else {
            Assigned::Text(self.word()?.unwrap_or_default())
        };
        Ok(Some(Assignment { name, index, appends, value }))
    }

    pub(crate) fn redirection(&mut self) -> Parsed<Option<Redirection>> {
        let start = self.at;
        let digits = self.rest().find(|letter: char| !letter.is_ascii_digit()).unwrap_or(0);
        let number = if digits == 1 || self.dialect != Dialect::Dash {
            self.rest()[..digits].parse::<u32>().ok()
        } else {
            None
        };
        self.at += if number.is_some() { digits } else { 0 };
        let is_process =
            self.dialect != Dialect::Dash && ["<(", ">("].iter().any(|it| self.rest().starts_with(it));
        let exists = |sign: &str| match sign {
            "&>>" => self.is_bash() && number.is_none(),
            "&>" => self.dialect != Dialect::Dash && number.is_none(),
            "<<<" => self.is_bash(),
            _ => !is_process,
        };
        let signs = ["&>>", "&>", "<<<", "<<-", "<<", "<&", "<>", "<", ">>", ">&", ">|", ">"];
        let Some(sign) = signs.into_iter().find(|sign| self.rest().starts_with(sign) && exists(sign)) else {
            self.at = start;
            return Ok(None);
        };
        self.at += sign.len();
        self.blanks();
        let word = self.word()?.ok_or_else(|| self.unexpected())?;
        let descriptor = number.or(match sign {
            "&>" | "&>>" => None,
            _ => Some(u32::from(sign.starts_with('>'))),
        });
        let to = match sign {
            "<" => RedirectionTarget::Read(word),
            "<>" => RedirectionTarget::ReadWrite(word),
            ">" | ">|" | "&>" => RedirectionTarget::Write(word),
            ">>" | "&>>" => RedirectionTarget::Append(word),
            "<<<" => RedirectionTarget::Text(word.with_line_end()),
            ">&" | "<&" => RedirectionTarget::Duplicate(word),
            _ => {
                let quoted = self.text[start..self.at].contains(['\'', '"', '\\']);
                let unknown = || self.error(start..self.at, "this end of a here-document is not simulated");
                let end = word.literal().ok_or_else(unknown)?;
                RedirectionTarget::Text(self.here_document(&end, quoted, sign == "<<-")?)
            }
        };
        Ok(Some(Redirection { descriptor, to }))
    }

    /// The text of a here-document, which begins after the present line.
    fn here_document(&mut self, end: &str, quoted: bool, without_tabs: bool) -> Parsed<Word> {
        let (line_end, start) = self.documents.unwrap_or_else(|| {
            let rest = self.rest();
            let found = rest.match_indices('\n').find(|(length, _)| !rest[..*length].ends_with('\\'));
            let line_end = found.map_or(self.text.len(), |(length, _)| self.at + length);
            (line_end, (line_end + 1).min(self.text.len()))
        });
        let line_ends: &[char] = if self.dialect == Dialect::Generic { &['\n', '\r'] } else { &['\n'] };
        let mut body = String::new();
        let mut behind = start;
        for line in self.text[start..].split_inclusive('\n') {
            behind += line.len();
            let shown = if without_tabs { line.trim_start_matches('\t') } else { line };
            if shown.trim_end_matches(line_ends) == end {
                break;
            }
            body.push_str(shown);
        }
        self.documents = Some((line_end, behind));
        if quoted {
            return Ok(Word {
                pieces: vec![Piece::Text(body, true)],
                at: start + self.offset..behind + self.offset,
            });
        }
        // Without their tabs the lines have other places, so an error points at the whole document.
        let document = self.inner(&body, start).nested(Parser::document);
        document.map_err(|error| if without_tabs { self.error(start..behind, error.message) } else { error })
    }

    /// The rest of `[[ … ]]`.
    pub(crate) fn condition(&mut self, opened: Range<usize>) -> Parsed<CommandKind> {
        let test = self.alternatives();
        match test {
            Ok(test) if self.take_word("]]") => Ok(CommandKind::Condition(test)),
            _ if self.rest().is_empty() => Err(self.error(opened, "\"[[\" has no \"]]\"")),
            Ok(_) => Err(self.unexpected()),
            Err(error) => Err(error),
        }
    }

    fn alternatives(&mut self) -> Parsed<Test> {
        let mut any = Vec::new();
        loop {
            let mut all = vec![self.nested(Parser::test)?];
            while self.take_after_lines("&&") {
                all.push(self.nested(Parser::test)?);
            }
            any.push(Test::All(all));
            if !self.take("||") {
                return Ok(Test::Any(any));
            }
        }
    }

    fn take_after_lines(&mut self, sign: &str) -> bool {
        self.lines();
        self.take(sign)
    }

    fn test(&mut self) -> Parsed<Test> {
        self.lines();
        if self.take_word("!") {
            return Ok(Test::Not(Box::new(self.nested(Parser::test)?)));
        }
        if self.is_bash() && self.take("(") {
            let inner = self.alternatives()?;
            return if self.take(")") { Ok(inner) } else { Err(self.unexpected()) };
        }
        let first = self.test_word()?;
        let plain = if let [Piece::Text(text, false)] = first.pieces.as_slice() { text.as_str() } else { "" };
        // bash takes `2>1` for a redirection.
        if self.is_bash() && plain.parse::<u32>().is_ok() && self.rest().starts_with(['<', '>']) {
            return Err(self.unexpected());
        }
        self.blanks();
        if self.next_is("]]") || self.rest().starts_with(['&', '|', ')', '\n']) {
            if self.is_bash() && is_unary(plain) {
                return Err(self.unexpected());
            }
            return Ok(Test::Unary("-n".to_owned(), first));
        }
        if let [Piece::Text(operator, false)] = first.pieces.as_slice()
            && matches!(operator.as_bytes(), [b'-', letter] if letter.is_ascii_alphabetic())
        {
            return Ok(Test::Unary(operator.clone(), self.test_word()?));
        }
        let words = ["==", "=~", "=", "!=", "-eq", "-ne", "-lt", "-le", "-gt", "-ge", "-nt", "-ot", "-ef"];
        let operator = words.into_iter().find(|word| self.take_word(word));
        let operator =
            operator.or_else(|| ["<", ">"].into_iter().find(|sign| self.is_bash() && self.take(sign)));
        let operator = operator.ok_or_else(|| self.unexpected())?;
        self.blanks();
        let second =
            if operator == "=~" && self.is_bash() { self.regex_word()? } else { Some(self.test_word()?) };
        Ok(Test::Binary(first, operator.to_owned(), second.ok_or_else(|| self.unexpected())?))
    }

    fn test_word(&mut self) -> Parsed<Word> {
        let word = if self.next_is("]]") { None } else { self.word()? };
        word.ok_or_else(|| self.unexpected())
    }
}
