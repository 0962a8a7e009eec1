//! Expands words: braces, parameters, commands and arithmetic are replaced, results are split at `IFS`, and patterns become
//! file names.

use rcsim_protocol::SharedSort;

use crate::commands::only_command;
use crate::files::{PathKind, join_path};
use crate::interpreter::{Flow, Interpreter, Running};
use crate::machine::Dialect;
use crate::parameter::Expanded;
use crate::pattern::Pattern;
use crate::syntax::{
    Assigned, Assignment, CommandKind, List, Parameter, Piece, Redirection, RedirectionTarget, ShellCommand,
    Word,
};

/// A part of an expanded word.
pub(crate) enum Segment {
    /// Text that means itself.
    Quoted(String),
    /// Unquoted text of the script: a pattern, but not split.
    Bare(String),
    /// The result of an unquoted expansion: split, and a pattern.
    Loose(String),
    /// The gap between the elements of `$@`.
    Gap,
}

impl Segment {
    /// The result of an expansion, which is split and used as a pattern only outside of quotes.
    fn expanded(text: String, is_quoted: bool) -> Segment {
        if is_quoted { Segment::Quoted(text) } else { Segment::Loose(text) }
    }
}

/// A field before patterns become file names.
#[derive(Default)]
struct Field {
    text: String,
    /// The text with a `\` before quoted wildcards.
    pattern: String,
    has_wildcard: bool,
}

pub(crate) fn push_escaped(pattern: &mut String, text: &str) {
    for letter in text.chars() {
        if matches!(letter, '*' | '?' | '[' | ']' | '\\' | '!' | '^' | '-' | '(') {
            pattern.push('\\');
        }
        pattern.push(letter);
    }
}

impl Field {
    fn push(&mut self, text: &str, quoted: bool) {
        self.text.push_str(text);
        if quoted {
            push_escaped(&mut self.pattern, text);
        } else {
            self.pattern.push_str(text);
            self.has_wildcard |= text.contains(['*', '?', '[']);
        }
    }
}

/// Splits an expanded word at the separators.
fn split(segments: Vec<Segment>, separators: &str) -> Vec<Field> {
    let mut fields = Vec::new();
    let mut present = None::<Field>;
    // White space that has just ended a field forms one separator with a following `:` or the like.
    let mut is_after_space = false;
    for segment in segments {
        match segment {
            Segment::Quoted(text) => present.get_or_insert_default().push(&text, true),
            Segment::Bare(text) => present.get_or_insert_default().push(&text, false),
            Segment::Gap => fields.extend(present.take()),
            Segment::Loose(text) => {
                for part in text.split_inclusive(|letter| separators.contains(letter)) {
                    let separator = part.chars().next_back().filter(|letter| separators.contains(*letter));
                    let part = &part[..part.len() - separator.map_or(0, char::len_utf8)];
                    if !part.is_empty() {
                        present.get_or_insert_default().push(part, false);
                    }
                    match separator {
                        Some(' ' | '\t' | '\n') => {
                            is_after_space |= present.is_some();
                            fields.extend(present.take());
                        }
                        Some(_) => {
                            fields.extend(present.take().or_else(|| (!is_after_space).then(Field::default)));
                            is_after_space = false;
                        }
                        None => (),
                    }
                }
            }
        }
    }
    fields.extend(present);
    fields
}

/// `cat < file` for the `$(< file)` of bash.
fn file_reader(list: &List) -> Option<Box<ShellCommand>> {
    let [statement] = list.as_slice() else { return None };
    let command = only_command(&statement.chain)?;
    let is_empty = matches!(&command.kind, CommandKind::Simple { assignments, words } if assignments.is_empty() && words.is_empty());
    let reads = matches!(&*command.redirections, [Redirection { to: RedirectionTarget::Read(_), .. }]);
    let kind = || CommandKind::Simple { assignments: Vec::new(), words: vec![Word::text("cat")] };
    (is_empty && reads).then(|| Box::new(ShellCommand { kind: kind(), ..command.clone() }))
}

impl Interpreter {
    /// The fields that words become: none, one or several for each.
    pub(crate) fn words<'a>(&'a mut self, words: &'a [Word]) -> Running<'a, Vec<String>> {
        Box::pin(async move {
            let mut fields = Vec::new();
            let mut bytes = 0;
            for word in words {
                let choices = if self.dialect == Dialect::Bash { self.expand_braces(word)? } else { None };
                let choices: Vec<&[Piece]> = match &choices {
                    Some(choices) => choices.iter().map(Vec::as_slice).collect(),
                    None => vec![&word.pieces],
                };
                for pieces in choices {
                    let segments = self.segments(pieces, true).await?;
                    let before = fields.len();
                    self.push_fields(segments, &mut fields)?;
                    bytes += fields[before..].iter().map(|field| field.len() + 1).sum::<usize>();
                    self.meter().fit(bytes)?;
                }
            }
            Ok(fields)
        })
    }

    fn push_fields(&self, segments: Vec<Segment>, fields: &mut Vec<String>) -> Result<(), Flow> {
        let is_split = segments.iter().any(|segment| matches!(segment, Segment::Loose(_)));
        let separators = if is_split { self.separators()? } else { String::new() };
        for field in split(segments, &separators) {
            self.meter().spend(8)?;
            let is_pattern = field.has_wildcard && !self.settings.skips_globs;
            match if is_pattern { self.glob(&field.pattern)? } else { None } {
                Some(paths) if !paths.is_empty() || self.settings.drops_unmatched_globs => {
                    fields.extend(paths)
                }
                _ => fields.push(field.text),
            }
        }
        Ok(())
    }

    /// The paths that match; `None` if the text has no real wildcard.
    fn glob(&self, pattern: &str) -> Result<Option<Vec<String>>, Flow> {
        let parts: Vec<Pattern> = pattern.split('/').map(|part| self.compile_pattern(part)).collect();
        if parts.iter().all(|part| part.literal().is_some()) {
            return Ok(None);
        }
        let mut paths = vec![String::new()];
        for (index, part) in parts.iter().enumerate() {
            let mut longer = Vec::new();
            for path in paths {
                self.meter().spend(path.len() + 1)?;
                let prefix = if index == 0 { path } else { path + "/" };
                if let Some(name) = part.literal() {
                    longer.push(prefix + &name);
                    continue;
                }
                let mut names = self.list_folder(&prefix)?;
                if !self.is_bash() && !names.is_empty() {
                    names.extend([".".to_owned(), "..".to_owned()]);
                }
                for name in names {
                    if (!name.starts_with('.') || part.begins_with_dot())
                        && part.matches(&name, self.meter())?
                    {
                        longer.push(format!("{prefix}{name}"));
                    }
                }
            }
            paths = longer;
        }
        paths.retain(|path| self.path_kind(path) != PathKind::Missing);
        paths.shared_sort();
        Ok(Some(paths))
    }

    /// The text that a word becomes where it is not split.
    pub(crate) fn text<'a>(&'a mut self, word: &'a Word) -> Running<'a, String> {
        Box::pin(self.text_with(word, |text, quoted| text.push_str(quoted)))
    }

    /// The text of a word whose quoted parts are added by `push_quoted`.
    pub(crate) async fn text_with(
        &mut self,
        word: &Word,
        push_quoted: fn(&mut String, &str),
    ) -> Result<String, Flow> {
        let gap = if self.is_bash() { " ".to_owned() } else { self.joiner() };
        let mut text = String::new();
        for segment in self.segments(&word.pieces, false).await? {
            match segment {
                Segment::Quoted(part) => push_quoted(&mut text, &part),
                Segment::Bare(part) | Segment::Loose(part) => text.push_str(&part),
                Segment::Gap => text.push_str(&gap),
            }
        }
        Ok(text)
    }

    pub(crate) fn pattern<'a>(&'a mut self, word: &'a Word) -> Running<'a, Pattern> {
        Box::pin(async move {
            let text = self.text_with(word, push_escaped).await?;
            Ok(self.compile_pattern(&text))
        })
    }

    pub(crate) fn compile_pattern(&self, text: &str) -> Pattern {
        Pattern::new(text, self.dialect != Dialect::Dash)
    }

    /// The text between the elements of `"$*"`.
    fn joiner(&self) -> String {
        self.variables.text("IFS").map_or_else(|| " ".to_owned(), |text| text.chars().take(1).collect())
    }

    fn segments<'a>(&'a mut self, pieces: &'a [Piece], is_split: bool) -> Running<'a, Vec<Segment>> {
        Box::pin(async move {
            let mut segments = Vec::new();
            let mut bytes = 0;
            for (index, piece) in pieces.iter().enumerate() {
                let before = segments.len();
                match piece {
                    Piece::Text(text, true) => segments.push(Segment::Quoted(text.clone())),
                    Piece::Text(text, false) => {
                        let is_home =
                            index == 0 && (text.starts_with("~/") || text == "~" && pieces.len() == 1);
                        if is_home {
                            segments.push(Segment::Quoted(
                                self.variables.text("HOME").unwrap_or("/root").to_owned(),
                            ));
                        }
                        segments.push(Segment::Bare(text[usize::from(is_home)..].to_owned()));
                    }
                    _ => {
                        self.descend()?;
                        let outcome = self.substitute(piece, is_split, &mut segments).await;
                        self.depth -= 1;
                        outcome?;
                    }
                }
                let sizes = segments[before..].iter().map(|segment| match segment {
                    Segment::Quoted(text) | Segment::Bare(text) | Segment::Loose(text) => text.len(),
                    Segment::Gap => 1,
                });
                let added: usize = sizes.sum();
                bytes += added;
                // Copying a value costs far less than splitting or parsing it.
                self.meter().spend(8 + if is_split { added } else { added / 8 })?;
                self.meter().fit(bytes)?;
            }
            Ok(segments)
        })
    }

    fn substitute<'a>(
        &'a mut self,
        piece: &'a Piece,
        is_split: bool,
        segments: &'a mut Vec<Segment>,
    ) -> Running<'a, ()> {
        match piece {
            Piece::Text(..) => unreachable!("text is not substituted"),
            Piece::Arithmetic(word, quoted) => Box::pin(async move {
                segments.push(Segment::expanded(self.calculate(word).await?.to_string(), *quoted));
                Ok(())
            }),
            Piece::Command(list, quoted) => Box::pin(async move {
                let mut text = self.output_of(list).await?;
                text.truncate(text.trim_end_matches('\n').len());
                segments.push(Segment::expanded(text, *quoted));
                Ok(())
            }),
            Piece::Process(list) => Box::pin(async move {
                let statuses = (self.status, self.substitution_status);
                let text = self.output_of(list).await?;
                (self.status, self.substitution_status) = statuses;
                segments.push(Segment::Quoted(join_path("/dev/fd", &(63 + self.pipes.len()).to_string())));
                self.pipes.push(text.into());
                Ok(())
            }),
            Piece::Assignment(assignment) => Box::pin(self.substitute_assignment(assignment, segments)),
            Piece::Parameter(parameter, quoted) => {
                Box::pin(self.substitute_parameter(parameter, *quoted, is_split, segments))
            }
        }
    }

    /// Expands an argument such as `NAME=value` of a command that declares variables.
    async fn substitute_assignment(
        &mut self,
        assignment: &Assignment,
        segments: &mut Vec<Segment>,
    ) -> Result<(), Flow> {
        if assignment.index.is_some() {
            return Err(self.refuse("declaring an element of an array"));
        }
        let name = &assignment.name;
        let text = match &assignment.value {
            Assigned::Array(_) => name.clone(),
            Assigned::Text(word) => {
                if self.dialect == Dialect::Bash && self.expand_braces(word)?.is_some_and(|it| it.len() > 1) {
                    return Err(self.refuse(format_args!("a brace expansion in the declaration of {name}")));
                }
                let operator = if assignment.appends { "+=" } else { "=" };
                let value = self.text(word).await?;
                format!("{name}{operator}{value}")
            }
        };
        segments.push(Segment::Quoted(text));
        Ok(())
    }

    async fn substitute_parameter(
        &mut self,
        parameter: &Parameter,
        is_quoted: bool,
        is_split: bool,
        segments: &mut Vec<Segment>,
    ) -> Result<(), Flow> {
        match self.parameter(parameter).await? {
            Expanded::One(text) => segments.push(Segment::expanded(text, is_quoted)),
            Expanded::All(values) if parameter.is_joined() && (is_quoted || !is_split) => {
                segments.push(Segment::expanded(values.join(&self.joiner()), is_quoted));
            }
            Expanded::All(values) => {
                // The shells disagree about whether such an element is a field.
                let has_own_separators = || {
                    self.variables
                        .text("IFS")
                        .is_some_and(|it| !it.trim_matches([' ', '\t', '\n']).is_empty())
                };
                if is_split && !is_quoted && values.iter().any(String::is_empty) && has_own_separators() {
                    return Err(self.refuse("splitting a list with empty elements at a changed IFS"));
                }
                for (index, value) in values.into_iter().enumerate() {
                    if index > 0 {
                        segments.push(Segment::Gap);
                    }
                    segments.push(Segment::expanded(value, is_quoted));
                }
            }
            Expanded::Word(word) => {
                if is_quoted {
                    segments.push(Segment::Quoted(String::new()));
                }
                let inner = self.segments(&word.pieces, is_split).await?;
                segments.extend(
                    inner
                        .into_iter()
                        .map(|it| if let Segment::Bare(text) = it { Segment::Loose(text) } else { it }),
                );
            }
        }
        Ok(())
    }

    /// The output of the commands of a `$(…)`.
    async fn output_of(&mut self, list: &List) -> Result<String, Flow> {
        let mut inner = self.subshell()?;
        let captured = inner.capture();
        match self.dialect {
            Dialect::Dash => inner.conditions = 0,
            _ => inner.settings.ends_at_error = false,
        }
        let reader = if self.is_bash() { file_reader(list) } else { None };
        let is_fatal = reader.is_some() && self.settings.ends_at_error && self.conditions == 0;
        let outcome = match reader {
            Some(command) => inner.command(&command).await,
            None => inner.list(list).await,
        };
        let status = inner.finish(outcome).await;
        drop(inner);
        if is_fatal && status != 0 {
            // bash reads the file without a subshell, so `set -e` sees the failure.
            return Err(Flow::Exit(status));
        }
        self.substitution_status = Some(status);
        if self.is_bash() {
            self.status = status;
        }
        let text = self.collect(captured).await;
        self.meter().spend(0).map(|()| text.replace('\0', ""))
    }

    /// The value of a word that holds an arithmetic expression.
    pub(crate) async fn calculate(&mut self, word: &Word) -> Result<i64, Flow> {
        let text = self.text(word).await?;
        self.calculate_text(&text)
    }
}
