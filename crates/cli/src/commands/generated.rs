//! `rcsim completions` and `rcsim man`: generated from the arguments.

use std::path::Path;

use clap::{Command, CommandFactory};
use clap_complete::Shell;

use crate::exit::{CommandError, Exit};
use crate::input::arguments::Arguments;
use crate::output::destination::Destination;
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
        terminal.exactly(|stream| clap_mangen::Man::new(command).render(stream))?;
        return Ok(Exit::Done);
    };
    let mut command = command.disable_help_subcommand(true);
    command.build();
    write_pages(&command, folder).map(|()| Exit::Done)
}

fn write_pages(command: &Command, folder: &Path) -> Result<(), CommandError> {
    let page = clap_mangen::Man::new(command.clone());
    Destination::open(&folder.join(page.get_filename()))?.write_by(|sink| page.render(sink))?;
    command.get_subcommands().try_for_each(|command| write_pages(command, folder))
}
