//! The files of the programs that have ended on one host.

use std::collections::BTreeSet;
use std::sync::Arc;

use rcsim_process_api::{BinaryProcess, HostFiles};
use rcsim_scenario::Action;

use super::process::Start;
use crate::timeline::ClusterContext;

#[derive(Clone, Debug, Default)]
pub(super) struct ProgramFiles {
    /// The disk that the last `persistent` program has left.
    disk: Option<Arc<dyn HostFiles>>,
    /// The paths that other programs have written.
    dropped: BTreeSet<String>,
}

impl ProgramFiles {
    pub(super) fn for_next_program(&self) -> Option<Arc<dyn HostFiles>> {
        self.disk.clone()
    }

    pub(super) fn note_end(
        &mut self,
        start: Start,
        program: &dyn BinaryProcess,
        cx: &mut ClusterContext<'_>,
    ) {
        let action = &cx.io.plan[start.entry].action;
        if !matches!(action, Action::Exec { is_persistent: true, .. }) {
            return self.dropped.extend(program.written_paths());
        }
        match program.copy_files() {
            Ok(disk) => self.disk = Some(disk),
            Err(error) => {
                let host = cx.io.journal.programs[start.journal_index].terminal.clone();
                cx.io.binaries.fail_on_host(host, cx.schedule.now(), error.to_string(), Vec::new());
            }
        }
    }

    /// The paths of the files that are lost if the run ends now.
    pub(super) fn discarded(&self, running: Option<&dyn BinaryProcess>) -> Vec<String> {
        let mut paths = self.dropped.clone();
        match running {
            Some(program) => paths.extend(program.written_paths()),
            None => paths.extend(self.disk.iter().flat_map(|disk| disk.written()).map(|(path, _)| path)),
        }
        Vec::from_iter(paths)
    }
}
