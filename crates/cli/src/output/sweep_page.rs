//! The option `--html` of `rcsim explore` and `rcsim merge`.

use std::path::Path;

use rcsim_explore::human::{SweepInfo, cause_rows};
use rcsim_explore::{Folder, SweepDefinition, SweepStop, Swept};
use rcsim_runner::Servers;

use crate::exit::CommandError;
use crate::input::arguments::ServerArguments;
use crate::interrupt;
use crate::output::destination::{Destination, OutputKind};
use crate::output::progress::Spinner;
use crate::output::reproduction;
use crate::output::terminal::Terminal;

/// The file for the page of a sweep, if one is wanted.
pub(crate) struct SweepPage(Option<Destination>);

impl SweepPage {
    /// Opens the file, so that a wrong path is reported before the sweep. `is_gate`: whether it has a baseline.
    pub(crate) fn open(path: Option<&Path>, is_gate: bool) -> Result<SweepPage, CommandError> {
        if path.is_some() && is_gate {
            let message = "a sweep with --baseline has no page; leave out --html, or use --format junit";
            return Err(CommandError::Message(message.to_owned()));
        }
        Destination::open_if_named(path, OutputKind::Page).map(SweepPage)
    }

    /// Writes the page. `opened` are the servers that can repeat a run.
    pub(crate) fn write(
        self,
        description: &SweepDefinition,
        swept: &Swept,
        servers: &ServerArguments,
        opened: Option<&Servers>,
        folder: Option<&Folder>,
        terminal: &Terminal,
    ) -> Result<(), CommandError> {
        let Some(destination) = self.0 else { return Ok(()) };
        let folder = folder.map(Folder::path);
        let command = |seed| reproduction::of_seed(description, servers, folder, seed);
        let again = match folder {
            Some(folder) if swept.stop != SweepStop::Complete => {
                reproduction::of_resuming(description, folder, &servers.words())
            }
            _ => reproduction::of_sweep(description, &servers.words()),
        };
        // After Ctrl-C nobody wants to wait for more runs.
        let opened = if swept.stop != SweepStop::Interrupted { opened } else { None };
        let _spinner = Spinner::new("writing the page", terminal);
        let go_on = || !interrupt::was_pressed();
        let causes = if opened.is_some() { cause_rows(description, swept, true, &go_on) } else { Vec::new() };
        let about = SweepInfo { command: &command, again, width: usize::MAX, causes: &causes };
        destination.write(&rcsim_explore::page(description, swept, &about, opened, &go_on))
    }
}
