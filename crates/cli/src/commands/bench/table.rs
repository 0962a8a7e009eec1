//! Prints measurements as soon as they are made: as the rows of a table, or as JSON lines.

use serde_json::{Map, Value};

use crate::exit::CommandError;
use crate::input::arguments::TableFormat;
use crate::output::terminal::Terminal;

/// Where and how the measurements are printed.
#[derive(Clone, Copy)]
pub(super) struct Printer<'a> {
    pub(super) terminal: &'a Terminal,
    pub(super) format: TableFormat,
}

/// A table whose headings have been printed.
pub(super) struct Table<'a, const N: usize> {
    printer: Printer<'a>,
    name: &'static str,
    headings: [&'static str; N],
    layout: fn(&[String; N]) -> String,
}

impl<'a> Printer<'a> {
    /// Prints a text that JSON does not have.
    pub(super) fn text(self, text: &str) -> Result<(), CommandError> {
        match self.format {
            TableFormat::Human => self.terminal.result(text),
            TableFormat::Json => Ok(()),
        }
    }

    /// Begins a table. Its headings are also the JSON keys, so they must not change.
    pub(super) fn table<const N: usize>(
        self,
        name: &'static str,
        headings: [&'static str; N],
        layout: fn(&[String; N]) -> String,
    ) -> Result<Table<'a, N>, CommandError> {
        self.text(&layout(&headings.map(str::to_owned)))?;
        Ok(Table { printer: self, name, headings, layout })
    }
}

impl<const N: usize> Table<'_, N> {
    pub(super) fn row(&self, cells: &[String; N]) -> Result<(), CommandError> {
        if self.printer.format == TableFormat::Human {
            return self.printer.text(&(self.layout)(cells));
        }
        let mut object = Map::new();
        object.insert("table".to_owned(), self.name.into());
        for (heading, cell) in self.headings.iter().zip(cells) {
            let value = cell.parse().map_or_else(|_| cell.as_str().into(), Value::Number);
            object.insert(heading.replace('/', " per ").replace(' ', "_"), value);
        }
        self.printer.terminal.exact(&format!("{}\n", Value::Object(object)))
    }
}
