//! `rcsim completions` and `rcsim man`: generated from the arguments.

use std::path::Path;

use clap::{Command, CommandFactory};
use clap_complete::Shell;
use clap_mangen::Man;

use crate::exit::{CommandError, Exit};
use crate::input::arguments::Arguments;
use crate::output::destination::{Destination, OutputKind};
use crate::output::terminal::Terminal;

/// Prints the completion script of a shell.
pub(crate) fn completions(shell: Shell, terminal: &Terminal) -> Result<Exit, CommandError> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Arguments::command(), "rcsim", &mut script);
    terminal.exactly(|stream| stream.write_all(&script))?;
    Ok(Exit::Done)
}

/// Prints the manual page, or writes the pages of all commands into a folder.
pub(crate) fn man(out: Option<&Path>, terminal: &Terminal) -> Result<Exit, CommandError> {
    let command = Arguments::command();
    let Some(folder) = out else {
        terminal.exactly(|stream| Man::new(command).render(stream))?;
        return Ok(Exit::Done);
    };
    let mut command = command.disable_help_subcommand(true);
    command.build();
    // All files are checked before the first is written.
    let mut pages = Vec::new();
    open_pages(&command, folder, &mut pages)?;
    for (page, file) in pages {
        file.write_by(|sink| page.render(sink))?;
    }
    Ok(Exit::Done)
}

fn open_pages(
    command: &Command,
    folder: &Path,
    pages: &mut Vec<(Man, Destination)>,
) -> Result<(), CommandError> {
    let page = Man::new(command.clone());
    let file = Destination::open(&folder.join(page.get_filename()), OutputKind::ManPage)?;
    pages.push((page, file));
    command.get_subcommands().try_for_each(|command| open_pages(command, folder, pages))
}
