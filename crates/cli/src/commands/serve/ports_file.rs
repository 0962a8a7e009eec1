//! The file of `--ports-file`, which tells a test where the nodes are and that they can be used.

use std::path::Path;

use rcsim_gateway::Gateway;

use crate::exit::CommandError;
use crate::output::destination::{Destination, OutputKind};

/// A file that is written once the cluster can be used.
pub(super) struct PortsFile(Option<Destination>);

impl PortsFile {
    /// Removes the file of an earlier cluster, so that no program reads its ports.
    pub(super) fn new(path: Option<&Path>) -> Result<PortsFile, CommandError> {
        let file = Destination::open_if_named(path, OutputKind::Ports)?;
        file.iter().try_for_each(Destination::remove_old)?;
        Ok(PortsFile(file))
    }

    /// Writes it if the cluster can be used and it was not written yet. A reader finds no file or a complete one.
    pub(super) fn write_when_ready(&mut self, gateway: &Gateway) -> Result<(), CommandError> {
        let Some(file) = self.0.take_if(|_| gateway.is_ready()) else { return Ok(()) };
        file.write(&format!("{}\n", gateway.description()))
    }
}
