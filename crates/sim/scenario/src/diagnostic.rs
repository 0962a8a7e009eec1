//! Errors and warnings with their positions, and their output in the style of rustc.

use std::ops::Range;

use annotate_snippets::{AnnotationKind, Group, Level, Origin, Renderer, Snippet};

use crate::code::{self, Code};
use crate::source::{SourceText, TextRange};

/// The most errors that are kept, and the most warnings: a wrong file may have millions.
const MOST_KEPT: usize = 100;
/// Longer messages are cut, in bytes: they quote the user's text.
const LONGEST_MESSAGE: usize = 2_000;
/// Longer source lines are not quoted, in bytes; the diagnostic gives only its position.
const LONGEST_EXCERPT: usize = 64 * 1024;

/// Whether a diagnostic makes the scenario invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The scenario is invalid.
    Error,
    /// The scenario is valid, but the author should know.
    Warning,
}

/// Whether a rendering carries terminal colours.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Colour {
    /// Text only.
    Plain,
    /// With ANSI escape sequences.
    Ansi,
}

/// An error or a warning.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnostic {
    /// Whether it stops the scenario from being used.
    pub severity: Severity,
    /// Its kind.
    pub code: Code,
    /// What is wrong: lower case, one line, no full stop.
    pub message: String,
    /// JSON pointer to the object or value; empty for the whole text.
    pub pointer: String,
    /// The text beside the marked position.
    pub label: Option<String>,
    /// What to do.
    pub help: Option<String>,
    /// Why.
    pub note: Option<String>,
    place: TextRange,
    also: Vec<(TextRange, String)>,
}

impl Diagnostic {
    /// Sets the JSON pointer of the value that it is about.
    pub fn at(&mut self, pointer: &str) -> &mut Diagnostic {
        pointer.clone_into(&mut self.pointer);
        self
    }

    /// Sets the words beside the marked text.
    pub fn label(&mut self, label: impl Into<String>) -> &mut Diagnostic {
        self.label = Some(label.into());
        self
    }

    /// Says what to do about it.
    pub fn help(&mut self, help: impl Into<String>) -> &mut Diagnostic {
        self.help = Some(help.into());
        self
    }

    /// Gives the reason.
    pub fn note(&mut self, note: impl Into<String>) -> &mut Diagnostic {
        self.note = Some(note.into());
        self
    }

    /// Points at a second place.
    pub fn also(&mut self, place: TextRange, label: impl Into<String>) -> &mut Diagnostic {
        self.also.push((place, label.into()));
        self
    }
}

/// All diagnostics for a scenario, in the order of the text.
#[derive(Clone, Debug, Default, PartialEq, Eq, thiserror::Error)]
#[error("{}", self.render(Colour::Plain))]
pub struct Diagnostics {
    sources: Vec<SourceText>,
    list: Vec<Diagnostic>,
    /// The last diagnostic, if it was one too many for the list.
    dropped: Option<Box<Diagnostic>>,
}

impl Diagnostics {
    pub(crate) fn warning(&mut self, code: Code, place: TextRange, message: String) -> &mut Diagnostic {
        self.push(Severity::Warning, code, place, message)
    }

    fn push(
        &mut self,
        severity: Severity,
        code: Code,
        place: TextRange,
        mut message: String,
    ) -> &mut Diagnostic {
        if message.len() > LONGEST_MESSAGE {
            message.truncate(crate::source::floor(&message, LONGEST_MESSAGE));
            message.push('…');
        }
        let pointer = String::new();
        let also = Vec::new();
        let diagnostic =
            Diagnostic { severity, code, message, pointer, label: None, help: None, note: None, place, also };
        if self.count(severity) == MOST_KEPT {
            return self.dropped.insert(Box::new(diagnostic));
        }
        self.dropped = None;
        self.list.push(diagnostic);
        self.list.last_mut().expect("a diagnostic was pushed just now")
    }

    fn count(&self, severity: Severity) -> usize {
        self.list.iter().filter(|diagnostic| diagnostic.severity == severity).count()
    }

    /// Replaces the help of each diagnostic for which `help` returns one; it also gets the marked text.
    pub(crate) fn replace_help(&mut self, help: impl Fn(&Diagnostic, &str) -> Option<String>) {
        for diagnostic in &mut self.list {
            let source = &self.sources[diagnostic.place.source];
            let marked = source.text.get(diagnostic.place.range());
            if let Some(help) = marked.and_then(|marked| help(diagnostic, marked)) {
                diagnostic.help = Some(help);
            }
        }
    }

    /// All of them.
    pub fn iter(&self) -> impl Iterator<Item = &Diagnostic> {
        self.list.iter()
    }

    /// Keeps only the diagnostics for which `keep` returns true.
    pub fn retain(&mut self, keep: impl FnMut(&Diagnostic) -> bool) {
        self.list.retain(keep);
    }

    /// Whether there are no diagnostics.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Whether at least one of them is an error.
    pub fn has_errors(&self) -> bool {
        self.list.iter().any(|diagnostic| diagnostic.severity == Severity::Error)
    }

    /// File name (or option), line and column of a diagnostic of this list, counted from 1; columns are
    /// characters.
    pub fn position(&self, diagnostic: &Diagnostic) -> (&str, u32, u32) {
        self.position_of(diagnostic.place)
    }

    /// Applies `shown` to all names and messages, to escape control characters. The source lines are unchanged;
    /// [`Diagnostics::render`] escapes them.
    pub fn shown_by(&self, shown: &dyn Fn(&str) -> String) -> Diagnostics {
        let mut all = self.clone();
        all.sources.iter_mut().for_each(|source| source.name = shown(&source.name));
        for diagnostic in &mut all.list {
            let Diagnostic { message, label, help, note, also, .. } = diagnostic;
            let texts =
                [label, help, note].into_iter().flatten().chain(also.iter_mut().map(|(_, label)| label));
            texts.chain([message]).for_each(|text| *text = shown(text));
        }
        all
    }

    /// All of them as text, with the source lines, each followed by an empty line.
    pub fn render(&self, colour: Colour) -> String {
        self.render_within(colour, annotate_snippets::renderer::DEFAULT_TERM_WIDTH)
    }

    /// The same, with the source lines shortened to a terminal of `width` columns.
    pub fn render_within(&self, colour: Colour, width: usize) -> String {
        let renderer = match colour {
            Colour::Plain => Renderer::plain(),
            Colour::Ansi => Renderer::styled(),
        };
        let renderer = renderer.term_width(width);
        let mut text: String =
            self.list.iter().map(|diagnostic| renderer.render(&self.report(diagnostic)) + "\n\n").collect();
        for (severity, name) in [(Severity::Error, "errors"), (Severity::Warning, "warnings")] {
            if self.count(severity) == MOST_KEPT {
                text.push_str(&format!("note: rcsim stops after {MOST_KEPT} {name}; there may be more\n\n"));
            }
        }
        text
    }

    fn report<'a>(&'a self, diagnostic: &'a Diagnostic) -> Vec<Group<'a>> {
        let level = match diagnostic.severity {
            Severity::Error => Level::ERROR,
            Severity::Warning => Level::WARNING,
        };
        let title = level.primary_title(&*diagnostic.message).id(diagnostic.code.id);
        let mut group = match self.snippet(diagnostic) {
            Some(snippet) => title.element(snippet),
            None => {
                let (name, line, column) = self.position(diagnostic);
                title.element(Origin::path(name).line(line as usize).char_column(column as usize))
            }
        };
        if let Some(help) = &diagnostic.help {
            group = group.element(Level::HELP.message(&**help));
        }
        if let Some(note) = &diagnostic.note {
            group = group.element(Level::NOTE.message(&**note));
        }
        vec![group]
    }

    /// The source lines with their marks; `None` if they are too long. The renderer gets only these lines, because it
    /// takes time for every line.
    fn snippet<'a>(
        &'a self,
        diagnostic: &'a Diagnostic,
    ) -> Option<Snippet<'a, annotate_snippets::Annotation<'a>>> {
        let place = diagnostic.place;
        let SourceText { name, text } = &self.sources[place.source];
        let others = || diagnostic.also.iter().filter(|(other, _)| other.source == place.source);
        let places = || others().map(|(other, _)| *other).chain([place]);
        let first = places().map(|it| it.start).min()?;
        let last = places().map(|it| it.end).max()?;
        // A mark at the end of the text is shown on the line before it.
        let before = text[..first].strip_suffix('\n').unwrap_or(&text[..first]);
        let start = before.rfind('\n').map_or(0, |line_feed| line_feed + 1);
        let end = text.get(last..)?.find('\n').map_or(text.len(), |line_feed| last + line_feed + 1);
        if end - start > LONGEST_EXCERPT {
            return None;
        }
        let range = |place: TextRange| place.start - start..place.end - start;
        let primary = AnnotationKind::Primary.span(range(place));
        let primary = match &diagnostic.label {
            Some(label) => primary.label(&**label),
            None => primary,
        };
        let context =
            others().map(|(place, label)| AnnotationKind::Context.span(range(*place)).label(&**label));
        let (_, line, _) = self.position_of(TextRange { start, ..place });
        let snippet = Snippet::source(&text[start..end]).line_start(line as usize).path(&**name);
        Some(snippet.annotation(primary).annotations(context))
    }
}

impl Diagnostics {
    /// An empty list for these texts.
    pub fn new(sources: Vec<SourceText>) -> Diagnostics {
        Diagnostics { sources, list: Vec::new(), dropped: None }
    }

    /// Adds an error, which the caller can complete.
    pub fn error(&mut self, code: Code, place: TextRange, message: String) -> &mut Diagnostic {
        self.push(Severity::Error, code, place, message)
    }

    /// Whether further errors are dropped, so that a search for their help is wasted.
    pub fn is_full(&self) -> bool {
        self.list.len() >= MOST_KEPT && self.count(Severity::Error) == MOST_KEPT
    }

    /// Removes all diagnostics, and returns them.
    pub fn take_all(&mut self) -> Vec<Diagnostic> {
        self.dropped = None;
        std::mem::take(&mut self.list)
    }

    /// Puts back a diagnostic from [`Diagnostics::take_all`], unless its position has one.
    pub fn put_back(&mut self, diagnostic: Diagnostic) {
        if !self.is_full() && self.says_nothing_at(diagnostic.place) {
            self.list.push(diagnostic);
        }
    }

    /// Adds a sentence to the note of the first diagnostic that overlaps this place, or else of the first one.
    pub fn add_note(&mut self, place: TextRange, text: &str) {
        let overlaps = |other: &Diagnostic| {
            other.place.source == place.source
                && other.place.start <= place.end
                && place.start <= other.place.end
        };
        let index = self.list.iter().position(overlaps).unwrap_or(0);
        if let Some(diagnostic) = self.list.get_mut(index) {
            diagnostic.note =
                Some(diagnostic.note.take().map_or(text.to_owned(), |note| format!("{note}; {text}")));
        }
    }

    /// The place of the first diagnostic whose marked text contains this word.
    pub fn place_with(&self, word: &str) -> Option<TextRange> {
        let has_word = |place: &TextRange| {
            self.text_of(place.source).get(place.range()).is_some_and(|text| text.contains(word))
        };
        self.list.iter().map(|diagnostic| diagnostic.place).find(has_word)
    }

    /// Sorts the list by position.
    pub fn sort(&mut self) {
        // The list is short, and this is much less code than the sort of the standard library.
        let key = |diagnostic: &Diagnostic| (diagnostic.place.source, diagnostic.place.start);
        for diagnostic in std::mem::take(&mut self.list) {
            self.list.insert(self.list.partition_point(|other| key(other) <= key(&diagnostic)), diagnostic);
        }
    }

    /// Adds a text to which diagnostics can refer; returns its number.
    pub fn add_source(&mut self, source: SourceText) -> usize {
        self.sources.push(source);
        self.sources.len() - 1
    }

    /// The number of the source with this name, if it was added.
    pub fn source_of(&self, name: &str) -> Option<usize> {
        self.sources.iter().position(|source| source.name == name)
    }

    /// The position of a part of a value. `text` is the decoded value at `whole`. If the part is written differently
    /// in the source, for example escaped, the result is the whole value.
    pub fn place_in(&self, whole: TextRange, text: &str, part: Range<usize>) -> TextRange {
        let sought = &text[part.clone()];
        if sought.is_empty() {
            return whole;
        }
        let earlier = text[..part.start].matches(sought).count();
        let written = self.sources[whole.source].text.get(whole.range()).unwrap_or_default();
        let found = written.match_indices(sought).nth(earlier);
        found.map_or(whole, |(at, _)| {
            let start = whole.start + at;
            TextRange { start, end: start + sought.len(), ..whole }
        })
    }

    /// The text of a source.
    pub fn text_of(&self, source: usize) -> &str {
        &self.sources[source].text
    }

    /// The diagnostic that was added last.
    pub fn last(&mut self) -> Option<&mut Diagnostic> {
        self.dropped.as_deref_mut().or(self.list.last_mut())
    }

    /// Whether there is no diagnostic at this position.
    pub fn says_nothing_at(&self, place: TextRange) -> bool {
        self.list.iter().all(|diagnostic| diagnostic.place != place)
    }

    /// File name, line and column of a place.
    pub fn position_of(&self, place: TextRange) -> (&str, u32, u32) {
        let source = &self.sources[place.source];
        let before = &source.text[..place.start];
        let line = before.matches('\n').count() + 1;
        let column = before.rsplit('\n').next().map_or(0, |line| line.chars().count()) + 1;
        (&source.name, line as u32, column as u32)
    }

    /// Rewrites all names, messages and source lines with `hidden`, which must keep the length of a text.
    pub fn hide(&mut self, hidden: &dyn Fn(&str) -> String) {
        let mut all = self.shown_by(hidden);
        for (index, source) in all.sources.iter_mut().enumerate() {
            let is_shown = all.list.iter().any(|diagnostic| diagnostic.place.source == index);
            source.text = if is_shown { hidden(&source.text) } else { String::new() };
        }
        *self = all;
    }

    /// The texts of all sources. One that was refused for its size is emptied first, so that none of its lines is shown.
    pub fn accepted_texts(&mut self) -> Vec<&str> {
        for diagnostic in self.list.iter().filter(|it| it.code == code::TOO_LARGE && it.place.end == 0) {
            let is_alone =
                self.list.iter().filter(|it| it.place.source == diagnostic.place.source).count() == 1;
            if is_alone {
                self.sources[diagnostic.place.source].text.clear();
            }
        }
        self.sources.iter().map(|source| source.text.as_str()).collect()
    }
}
