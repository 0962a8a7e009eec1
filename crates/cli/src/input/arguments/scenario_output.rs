//! `--out` and `--force` of the commands that make a scenario.

use std::path::PathBuf;

use clap::Args;

use crate::exit::CommandError;
use crate::output::destination::{Destination, OutputKind};

/// Where a command writes its scenario.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct ScenarioOutput {
    /// Write the scenario to this file
    #[arg(short, long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Let --out replace a scenario that somebody has written or edited
    #[arg(long, requires = "out")]
    force: bool,
}

impl ScenarioOutput {
    /// Checks the file, if one is named.
    pub(crate) fn open(&self) -> Result<Option<Destination>, CommandError> {
        let kind = if self.force { OutputKind::ForcedScenario } else { OutputKind::Scenario };
        Destination::open_if_named(self.out.as_deref(), kind)
    }
}
