//! A part of the answer, before it becomes text or JSON. Both are made from the same parts, so JSON lacks no caveat.

use crate::advice::{COPY_BACK, Instruction};
use crate::layout::Layout;

/// What a section is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Topic {
    Input,
    /// The findings about lost data, but for the first, which is in the summary.
    LostData,
    Faults,
    AllClear,
    Warnings,
    /// Advice that was not simulated.
    Remedies,
    Prognosis,
    /// Why there is no repair.
    NoRepair,
    /// How the repairs were tested, and how to choose one.
    Method,
    Repair,
    OtherRepairs,
    Afterwards,
    Missing,
}

/// How a section is laid out as text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    List,
    Instructions,
    /// Wrapped paragraphs with this indent.
    Paragraphs(&'static str),
    /// Lines that are only wrapped for a screen, and then continue with this indent.
    Lines(&'static str),
}

/// A title, which may be empty, and its items.
pub(crate) struct Section {
    pub(crate) topic: Topic,
    pub(crate) title: String,
    pub(crate) items: Vec<Instruction>,
    /// The short answer leaves it out, and names it with these words.
    pub(crate) detail: Option<String>,
    form: Form,
}

impl Section {
    pub(crate) fn list(topic: Topic, title: &str, sentences: &[String]) -> Section {
        let items = sentences.iter().map(Instruction::sentence).collect();
        Section { topic, title: title.to_owned(), items, detail: None, form: Form::List }
    }

    pub(crate) fn instructions(topic: Topic, title: &str, mut items: Vec<Instruction>) -> Section {
        // Several instructions may save keys, and all copies are used in the same way.
        for item in items.iter_mut().filter(|item| item.text.ends_with(COPY_BACK)).skip(1) {
            item.text.truncate(item.text.len() - COPY_BACK.len() - 1);
        }
        Section { topic, title: title.to_owned(), items, detail: None, form: Form::Instructions }
    }

    /// Keeps the section out of the short answer, which names it with these words instead.
    pub(crate) fn into_detail(self, name: &str) -> Section {
        Section { detail: Some(name.to_owned()), ..self }
    }

    pub(crate) fn paragraph(topic: Topic, text: &str) -> Section {
        Section { form: Form::Paragraphs(""), ..Section::line(topic, text) }
    }

    pub(crate) fn indented(topic: Topic, title: &str, text: &str) -> Section {
        Section { title: title.to_owned(), form: Form::Paragraphs("  "), ..Section::line(topic, text) }
    }

    pub(crate) fn line(topic: Topic, text: &str) -> Section {
        Section {
            topic,
            title: String::new(),
            items: vec![Instruction::sentence(text)],
            detail: None,
            form: Form::Lines(""),
        }
    }

    pub(crate) fn lines(topic: Topic, title: &str, lines: &[String]) -> Section {
        Section { form: Form::Lines("    "), ..Section::list(topic, title, lines) }
    }

    pub(crate) fn text(&self, layout: Layout) -> String {
        let sentences = Vec::from_iter(self.items.iter().map(|item| item.text.clone()));
        let title = if self.title.is_empty() { String::new() } else { layout.line("", &self.title) };
        match self.form {
            Form::List => layout.section(&self.title, &sentences),
            Form::Instructions => layout.instructions(&self.title, &self.items),
            Form::Paragraphs(indent) => {
                title + &String::from_iter(sentences.iter().map(|text| layout.wrapped(indent, indent, text)))
            }
            Form::Lines(further) => {
                title + &String::from_iter(sentences.iter().map(|text| layout.line(further, text)))
            }
        }
    }
}
