//! Errors and warnings with their positions, and their output in the style of rustc.

use std::ops::Range;

use annotate_snippets::{AnnotationKind, Group, Level, Renderer, Snippet};

use crate::code::Code;
use crate::source::{SourceText, TextRange};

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
    pub(crate) fn at(&mut self, pointer: &str) -> &mut Diagnostic {
        pointer.clone_into(&mut self.pointer);
        self
    }

    pub(crate) fn label(&mut self, label: impl Into<String>) -> &mut Diagnostic {
        self.label = Some(label.into());
        self
    }

    pub(crate) fn help(&mut self, help: impl Into<String>) -> &mut Diagnostic {
        self.help = Some(help.into());
        self
    }

    pub(crate) fn note(&mut self, note: impl Into<String>) -> &mut Diagnostic {
        self.note = Some(note.into());
        self
    }

    /// Points at a second place.
    pub(crate) fn also(&mut self, place: TextRange, label: impl Into<String>) -> &mut Diagnostic {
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
}

impl Diagnostics {
    pub(crate) fn new(sources: Vec<SourceText>) -> Diagnostics {
        Diagnostics { sources, list: Vec::new() }
    }

    pub(crate) fn error(&mut self, code: Code, place: TextRange, message: String) -> &mut Diagnostic {
        self.push(Severity::Error, code, place, message)
    }

    pub(crate) fn warning(&mut self, code: Code, place: TextRange, message: String) -> &mut Diagnostic {
        self.push(Severity::Warning, code, place, message)
    }

    fn push(&mut self, severity: Severity, code: Code, place: TextRange, message: String) -> &mut Diagnostic {
        let (pointer, also) = (String::new(), Vec::new());
        let diagnostic =
            Diagnostic { severity, code, message, pointer, label: None, help: None, note: None, place, also };
        self.list.push(diagnostic);
        self.list.last_mut().expect("a diagnostic was pushed just now")
    }

    /// Sorts the list by position.
    pub(crate) fn sort(&mut self) {
        self.list.sort_by_key(|diagnostic| (diagnostic.place.source, diagnostic.place.start));
    }

    /// All of them.
    pub fn iter(&self) -> impl Iterator<Item = &Diagnostic> {
        self.list.iter()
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

    /// Adds a text to which diagnostics can refer; returns its number.
    pub(crate) fn add_source(&mut self, source: SourceText) -> usize {
        self.sources.push(source);
        self.sources.len() - 1
    }

    /// The number of the source with this name, if it was added.
    pub(crate) fn source_of(&self, name: &str) -> Option<usize> {
        self.sources.iter().position(|source| source.name == name)
    }

    /// The position of a part of a value. `text` is the decoded value at `whole`. If the part is written differently
    /// in the source, for example escaped, the result is the whole value.
    pub(crate) fn place_in(&self, whole: TextRange, text: &str, part: Range<usize>) -> TextRange {
        let sought = &text[part.clone()];
        let earlier = text[..part.start].matches(sought).count();
        let written = self.sources[whole.source].text.get(whole.range()).unwrap_or_default();
        let found = written.match_indices(sought).nth(earlier).filter(|_| !sought.is_empty());
        found.map_or(whole, |(at, _)| {
            let start = whole.start + at;
            TextRange { start, end: start + sought.len(), ..whole }
        })
    }

    /// The text of a source.
    pub(crate) fn text_of(&self, source: usize) -> &str {
        &self.sources[source].text
    }

    /// The diagnostic that was added last.
    pub(crate) fn last(&mut self) -> Option<&mut Diagnostic> {
        self.list.last_mut()
    }

    /// Whether there is no diagnostic at this position.
    pub(crate) fn says_nothing_at(&self, place: TextRange) -> bool {
        self.list.iter().all(|diagnostic| diagnostic.place != place)
    }

    /// File name, line and column of a place.
    pub(crate) fn position_of(&self, place: TextRange) -> (&str, u32, u32) {
        let source = &self.sources[place.source];
        let before = &source.text[..place.start];
        let line = before.matches('\n').count() + 1;
        let column = before.rsplit('\n').next().map_or(0, |line| line.chars().count()) + 1;
        (&source.name, line as u32, column as u32)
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
        let renderer = match colour {
            Colour::Plain => Renderer::plain(),
            Colour::Ansi => Renderer::styled(),
        };
        self.list.iter().map(|diagnostic| renderer.render(&self.report(diagnostic)) + "\n\n").collect()
    }

    fn report<'a>(&'a self, diagnostic: &'a Diagnostic) -> Vec<Group<'a>> {
        let level = match diagnostic.severity {
            Severity::Error => Level::ERROR,
            Severity::Warning => Level::WARNING,
        };
        let title = level.primary_title(&*diagnostic.message).id(diagnostic.code.id);
        let mut group = title.element(self.snippet(diagnostic));
        if let Some(help) = &diagnostic.help {
            group = group.element(Level::HELP.message(&**help));
        }
        if let Some(note) = &diagnostic.note {
            group = group.element(Level::NOTE.message(&**note));
        }
        vec![group]
    }

    fn snippet<'a>(&'a self, diagnostic: &'a Diagnostic) -> Snippet<'a, annotate_snippets::Annotation<'a>> {
        let source = &self.sources[diagnostic.place.source];
        let primary = AnnotationKind::Primary.span(diagnostic.place.range());
        let primary = match &diagnostic.label {
            Some(label) => primary.label(&**label),
            None => primary,
        };
        let same = |place: &TextRange| place.source == diagnostic.place.source;
        let others = diagnostic.also.iter().filter(|(place, _)| same(place));
        let context =
            others.map(|(place, label)| AnnotationKind::Context.span(place.range()).label(&**label));
        Snippet::source(&*source.text).path(&*source.name).annotation(primary).annotations(context)
    }
}
