//! What an experiment changes about the timeline of the run that it repeats.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rcsim_devices::HostIx;

use crate::io::Io;
use crate::view::EntryRun;

/// The names of the hosts that executions select, by timeline index and round. A fault of the network has several sides.
pub type FixedTargets = BTreeMap<(usize, u32), Vec<Vec<String>>>;

/// A change of the executions that have not begun yet.
pub enum ReplayChange<'a> {
    /// These are left out, each given by its timeline index and its round. For whatever waits for them, they have ended now.
    Omit(&'a [(usize, u32)]),
    /// These select fixed hosts, whatever their targets say.
    FixTargets(Arc<FixedTargets>),
}

/// The executions that are left out, and those whose targets are not picked at random again.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replay {
    omitted: BTreeSet<(usize, u32)>,
    targets: Arc<FixedTargets>,
}

impl Replay {
    pub(crate) fn omit(&mut self, entry: usize, round: u32) {
        self.omitted.insert((entry, round));
    }

    pub(crate) fn omits(&self, run: EntryRun) -> bool {
        self.omitted.contains(&(run.entry, run.round))
    }

    pub(crate) fn omits_first_round(&self, entry: usize) -> bool {
        self.omitted.contains(&(entry, 0))
    }

    pub(crate) fn fix_targets(&mut self, targets: Arc<FixedTargets>) {
        self.targets = targets;
    }

    /// The hosts on each side of an execution, if they are fixed.
    pub(crate) fn sides(&self, run: EntryRun, io: &Io) -> Option<Vec<Vec<HostIx>>> {
        let hosts = |side: &Vec<String>| {
            side.iter().filter_map(|name| io.directory.find_host(name, |_| true)).collect()
        };
        Some(self.targets.get(&(run.entry, run.round))?.iter().map(hosts).collect())
    }
}
