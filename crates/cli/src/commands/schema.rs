//! `rcsim schema`: prints the JSON Schema of scenarios, which is also in `scenarios/`.

use crate::exit::{CommandError, Exit};
use crate::output::terminal::Terminal;

/// Prints the schema.
pub(crate) fn schema(terminal: &Terminal) -> Result<Exit, CommandError> {
    terminal.exact(&format!("{}\n", rcsim_scenario::schema_text().trim_end()))?;
    Ok(Exit::Done)
}
