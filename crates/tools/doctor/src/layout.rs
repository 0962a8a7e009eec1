//! Fits the parts of the answer into a width.

use rcsim_report::long_line::command_lines;

use crate::advice::Instruction;

/// The width of sentences if the answer does not go to a screen.
const WIDTH: usize = 110;
const COMMAND_INDENT: &str = "        ";

/// The form of the answer. The default is for programs: it is complete, and keeps titles and commands on one line.
#[derive(Clone, Copy, Debug, Default)]
pub struct Layout {
    /// The width of the screen, in characters.
    pub width: Option<usize>,
    /// The repairs whose steps are shown.
    pub repairs: ShownRepairs,
    /// Leaves out what is not needed for the next step, such as the nodes and the forecast.
    pub is_short: bool,
}

/// The repairs whose steps are shown. The others have only their titles.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ShownRepairs {
    /// All of them.
    #[default]
    All,
    /// The one with this number, counted from 1.
    Only(usize),
}

impl Layout {
    /// A title and its sentences; empty without sentences.
    pub(crate) fn section(self, title: &str, sentences: &[String]) -> String {
        let items: String = sentences.iter().map(|sentence| self.wrapped("  * ", "    ", sentence)).collect();
        if items.is_empty() { items } else { self.line("    ", title) + &items }
    }

    pub(crate) fn instructions(self, title: &str, instructions: &[Instruction]) -> String {
        let mut text = self.line("    ", title);
        for instruction in instructions {
            text += &self.wrapped("  ", "     ", &instruction.text);
            for command in &instruction.commands {
                text += &(command_lines(command, COMMAND_INDENT, self.width.unwrap_or(usize::MAX))
                    .join("\n")
                    + "\n");
            }
        }
        text
    }

    /// A title or a row of a table, which is only wrapped for a screen.
    pub(crate) fn line(self, further: &str, text: &str) -> String {
        if self.width.is_some() { self.wrapped("", further, text) } else { format!("{text}\n") }
    }

    pub(crate) fn wrapped(self, first: &str, further: &str, text: &str) -> String {
        let width = self.width.unwrap_or(WIDTH);
        let options = textwrap::Options::new(width).initial_indent(first).subsequent_indent(further);
        textwrap::fill(text, options.break_words(false).word_splitter(textwrap::WordSplitter::NoHyphenation))
            + "\n"
    }
}
