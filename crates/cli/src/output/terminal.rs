//! All output of the command: results to standard output, notes and errors to standard error, with colours if
//! enabled.
//!
//! There are two kinds of output. **Text for users** may contain names, arguments and replies from users; control
//! characters in them are [escaped](rcsim_report::escape). **Output for programs** (JSON, scenarios, scripts) is
//! written unchanged, except to a terminal: JSON may contain raw control characters above U+007E, and means the same
//! with their escapes.
//!
//! Both kinds lose the [secrets](outgoing) of the user's programs here.
//!
//! At a terminal, text for users is [fitted](rcsim_report::screen) to its width. In a pipe or a file, only reports are
//! wrapped, and commands stay on one line.
//!
//! Styles are represented by special characters, which are converted to colours only here, so text from users cannot
//! contain colours. The stream removes colours if necessary, according to `--color`, NO_COLOR, CLICOLOR_FORCE, TERM
//! and whether it is a terminal. A closed pipe (`| head`) is not an error.

use std::io::{self, IsTerminal, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anstream::{AutoStream, ColorChoice};
use anstyle::{AnsiColor, Effects};
use rcsim_report::escape::{in_line, in_lines};
use rcsim_report::secrets::outgoing;
use rcsim_report::{Interest, Paint, Style, screen};
use rcsim_scenario::{Colour, Diagnostics};

use crate::exit::CommandError;
use crate::input::arguments::{Arguments, ColorMode};
use crate::input::secrets;

/// The width of reports that do not go to a terminal, and the least width of any report, in characters.
const PIPE_WIDTH: usize = 100;
const LEAST_WIDTH: usize = 60;

/// The output, with its settings.
#[derive(Clone, Debug)]
pub(crate) struct Terminal {
    colour: ColorChoice,
    /// The level of detail; `None` for as little as possible.
    pub(crate) level: Option<Interest>,
    silent: bool,
    printed: Arc<Mutex<Printed>>,
}

/// The output so far, for the JUnit file of a command that fails, and so that no warning is repeated.
#[derive(Debug, Default)]
struct Printed {
    errors: String,
    has_result: bool,
    warnings: Vec<String>,
}

impl Terminal {
    /// Uses the settings from the arguments.
    pub(crate) fn new(arguments: &Arguments) -> Terminal {
        let colour = match arguments.color {
            ColorMode::Auto => ColorChoice::Auto,
            ColorMode::Always => ColorChoice::Always,
            ColorMode::Never => ColorChoice::Never,
        };
        let level = match (arguments.quiet, arguments.verbose) {
            (true, _) => None,
            (false, 0) => Some(Interest::Story),
            (false, 1) => Some(Interest::Detail),
            (false, _) => Some(Interest::Trace),
        };
        Terminal { colour, level, silent: false, printed: Arc::default() }
    }

    /// An output that prints nothing.
    pub(crate) fn silent() -> Terminal {
        Terminal { colour: ColorChoice::Never, level: None, silent: true, printed: Arc::default() }
    }

    /// Prints a result for users.
    pub(crate) fn result(&self, text: &str) -> Result<(), CommandError> {
        let colour = match self.colour {
            ColorChoice::Auto => AutoStream::choice(&io::stdout()),
            chosen => chosen,
        };
        let text = fitted(coloured(&outgoing::text(text)), result_width());
        self.write(&mut AutoStream::new(io::stdout().lock(), colour), |stream| {
            stream.write_all(text.as_bytes())
        })
    }

    /// The columns and rows of the terminal to which results go; `None` if they go elsewhere.
    pub(crate) fn size(&self) -> Option<(usize, usize)> {
        let (width, height) = terminal_size::terminal_size_of(io::stdout())?;
        Some((width.0.into(), height.0.into())).filter(|(width, height)| *width > 0 && *height > 0)
    }

    /// The width of the terminal, or that of COLUMNS; `None` if the result goes to a program.
    pub(crate) fn screen_width(&self) -> Option<usize> {
        (self.size().is_some() || std::env::var_os("COLUMNS").is_some()).then(|| self.report_width())
    }

    /// The width at which reports are wrapped: COLUMNS, or that of the terminal, or [`PIPE_WIDTH`]. Scripts read the
    /// output of `--quiet`, so that is wrapped only at a terminal.
    pub(crate) fn report_width(&self) -> usize {
        let chosen =
            std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok()).filter(|it| *it > 0);
        let width = chosen.or_else(result_width).unwrap_or(PIPE_WIDTH);
        if self.level.is_some() || result_width().is_some() { width.max(LEAST_WIDTH) } else { usize::MAX }
    }

    /// Prints a result for programs, unchanged apart from secrets.
    pub(crate) fn exact(&self, text: &str) -> Result<(), CommandError> {
        self.exactly(|stream| stream.write_all(outgoing::result(text).as_bytes()))
    }

    /// Prints a scenario without the passwords of its programs. Any other mask would change its meaning.
    pub(crate) fn scenario(&self, text: &str) -> Result<(), CommandError> {
        self.exactly(|stream| stream.write_all(outgoing::definition(text).as_bytes()))
    }

    /// Prints a trace without secrets.
    pub(crate) fn trace(&self, write: &dyn Fn(&mut dyn Write) -> io::Result<()>) -> Result<(), CommandError> {
        self.exactly(|stream| outgoing::write_lines(stream, &secrets::in_traces(), write))
    }

    /// Prints a result for programs with a function.
    pub(crate) fn exactly(
        &self,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), CommandError> {
        self.printed().has_result = true;
        if !io::stdout().is_terminal() {
            return self.write(&mut io::stdout().lock(), write);
        }
        self.write(&mut io::stdout().lock(), |stream| {
            let mut bytes = Vec::new();
            write(&mut bytes)?;
            stream.write_all(in_lines(&String::from_utf8_lossy(&bytes)).as_bytes())
        })
    }

    fn write(
        &self,
        stream: &mut dyn Write,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), CommandError> {
        if self.silent {
            return Ok(());
        }
        let mut stream = io::BufWriter::new(stream);
        match write(&mut stream).and_then(|()| stream.flush()) {
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => {
                // Discard the buffer, because nothing reads it any more.
                let _ = stream.into_parts();
                Ok(())
            }
            Err(error) => Err(CommandError::Message(format!("cannot write the result: {error}"))),
            Ok(()) => Ok(()),
        }
    }

    /// Prints the output of a simulated program: at a terminal as text for users, otherwise unchanged.
    pub(crate) fn program(&self, text: &str, is_error: bool) -> Result<(), CommandError> {
        match (is_error, io::stdout().is_terminal(), io::stderr().is_terminal()) {
            (false, true, _) => self.result(text),
            (false, false, _) => self.exact(text),
            (true, _, true) => {
                self.aside(text);
                Ok(())
            }
            (true, _, false) => {
                self.write(&mut io::stderr().lock(), |stream| stream.write_all(text.as_bytes()))
            }
        }
    }

    /// Prints a note to standard error, unless as little output as possible is requested.
    pub(crate) fn note(&self, text: &str) {
        if self.level.is_some() {
            self.aside(&format!("{}: {}\n", Ansi.paint(Style::Heading, "note"), in_line(text)));
        }
    }

    /// Warns that the command does not do what was typed: once, and also with `--quiet`.
    pub(crate) fn warning(&self, text: &str) {
        if !self.printed().warnings.iter().any(|known| known == text) {
            self.printed().warnings.push(text.to_owned());
            self.aside(&format!("{}: {}\n", Ansi.paint(Style::Doubt, "warning"), in_line(text)));
        }
    }

    /// Prints an error message.
    pub(crate) fn error(&self, text: &str) {
        self.aside(&format!("{}: {}\n", Ansi.paint(Style::Bad, "error"), in_line(text)));
        self.printed().errors += &format!("error: {}\n", in_line(text));
    }

    /// Prints a further line of the last error.
    pub(crate) fn error_detail(&self, line: &str) {
        let line = format!("{}\n", in_line(line));
        self.aside(&line);
        self.printed().errors += &line;
    }

    /// The errors that were printed, unless there was a result for programs.
    pub(crate) fn errors_without_result(&self) -> Option<String> {
        let printed = self.printed();
        (!printed.has_result).then(|| printed.errors.clone())
    }

    fn printed(&self) -> MutexGuard<'_, Printed> {
        self.printed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reports that Ctrl-C ended the command, and what is available of the results.
    pub(crate) fn interrupted(&self, left: &str) {
        self.aside(&format!("{}: {}\n", Ansi.paint(Style::Doubt, "interrupted"), in_line(left)));
    }

    /// Prints text for users to standard error.
    pub(crate) fn aside(&self, text: &str) {
        self.beside(&coloured(text));
    }

    /// Prints the diagnostics of a scenario.
    pub(crate) fn diagnostics(&self, diagnostics: &Diagnostics) {
        let diagnostics = diagnostics.shown_by(&|text| in_line(text).into_owned());
        if diagnostics.has_errors() {
            self.printed().errors += &diagnostics.render(Colour::Plain);
        }
        // The renderer removes escape characters from quoted lines, so the remaining ones are its own colours.
        let rendered = match error_width() {
            Some(width) => diagnostics.render_within(Colour::Ansi, width),
            None => diagnostics.render(Colour::Ansi),
        };
        let pieces: Vec<_> = rendered.split('\u{1b}').map(in_lines).collect();
        self.beside(&pieces.join("\u{1b}"));
    }

    fn beside(&self, text: &str) {
        if !self.silent {
            let text = fitted(outgoing::text(text).into_owned(), error_width());
            // If standard error is closed, there is no other way to report it.
            let _ = AutoStream::new(io::stderr().lock(), self.colour).write_all(text.as_bytes());
        }
    }
}

/// The characters that mark the start of each style, and the end. They are reserved for internal use by Unicode.
const MARKS: [(char, Style); 8] = [
    ('\u{fdd0}', Style::Heading),
    ('\u{fdd1}', Style::Dim),
    ('\u{fdd2}', Style::Fault),
    ('\u{fdd3}', Style::Up),
    ('\u{fdd4}', Style::Down),
    ('\u{fdd5}', Style::Bad),
    ('\u{fdd6}', Style::Good),
    ('\u{fdd7}', Style::Doubt),
];
const END: char = '\u{fddf}';

/// Marks styles for [`Terminal`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ansi;

impl Paint for Ansi {
    fn paint(&self, style: Style, text: &str) -> String {
        let mark = MARKS.iter().find(|(_, of)| *of == style).map(|(mark, _)| mark);
        format!("{}{text}{END}", mark.expect("every style has its mark"))
    }
}

/// The number of characters that a reader sees of a text with styles.
pub(crate) fn visible(text: &str) -> usize {
    let is_mark = |letter: char| letter == END || MARKS.iter().any(|(mark, _)| *mark == letter);
    text.chars().filter(|letter| !is_mark(*letter)).count()
}

/// Prints help or an error of the argument parser, if it goes to a terminal. Returns whether it does.
pub(crate) fn print_usage(error: &clap::Error) -> bool {
    let width = if error.use_stderr() { error_width() } else { result_width() };
    let Some(width) = width else { return false };
    let text = screen::fit(&error.render().ansi().to_string(), width);
    // There is no other way to report a closed terminal.
    let _ = match error.use_stderr() {
        true => AutoStream::auto(io::stderr()).write_all(text.as_bytes()),
        false => AutoStream::auto(io::stdout()).write_all(text.as_bytes()),
    };
    true
}

/// The columns of the terminal to which results go; `None` if they go elsewhere.
fn result_width() -> Option<usize> {
    columns(terminal_size::terminal_size_of(io::stdout()))
}

/// The same for notes and errors.
fn error_width() -> Option<usize> {
    columns(terminal_size::terminal_size_of(io::stderr()))
}

fn columns(size: Option<(terminal_size::Width, terminal_size::Height)>) -> Option<usize> {
    size.map(|(width, _)| width.0.into()).filter(|width| *width > 0)
}

/// Text with colours in the width of a terminal, if it goes to one.
fn fitted(text: String, width: Option<usize>) -> String {
    match width {
        Some(width) => screen::fit(&text, width),
        None => text,
    }
}

/// Converts the marks to colours, and escapes all other control characters.
fn coloured(text: &str) -> String {
    let text = in_lines(text);
    let mut coloured = String::with_capacity(text.len());
    for letter in text.chars() {
        match MARKS.iter().find(|(mark, _)| *mark == letter) {
            Some((_, style)) => coloured.push_str(&look(*style).render().to_string()),
            None if letter == END => coloured.push_str(&anstyle::Reset.render().to_string()),
            None => coloured.push(letter),
        }
    }
    coloured
}

fn look(style: Style) -> anstyle::Style {
    match style {
        Style::Heading => anstyle::Style::new().bold(),
        Style::Dim => anstyle::Style::new().effects(Effects::DIMMED),
        Style::Fault => AnsiColor::Magenta.on_default().bold(),
        Style::Up => AnsiColor::Green.on_default(),
        Style::Down => AnsiColor::Yellow.on_default(),
        Style::Bad => AnsiColor::Red.on_default().bold(),
        Style::Good => AnsiColor::Green.on_default(),
        Style::Doubt => AnsiColor::Cyan.on_default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_painted_text_has_colours() {
        let text = format!("{} \u{1b}[31mred\u{1b}[0m\r\n", Ansi.paint(Style::Bad, "✗\u{7}"));
        assert_eq!(coloured(&text), "\u{1b}[1m\u{1b}[31m✗\\u0007\u{1b}[0m \\u001b[31mred\\u001b[0m\n");
    }
}
