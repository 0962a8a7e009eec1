//! Reproduces the state of a run at given moments.

use std::cell::Cell;

use rcsim_engine::Nanos;
use rcsim_observe::{Observer, Record, WorldSnapshot, WorldView};
use rcsim_scenario::Scenario;
use rcsim_world::{ServerError, Servers};

use crate::options::{Keep, Options};
use crate::run::{run_with_servers, with_model};

/// The state after the event of a record. Records are numbered from 0, as in a run with [`Keep::All`]. `None` if the
/// run has no such record.
pub fn snapshot_at(scenario: &Scenario, options: &Options, record: usize) -> Option<WorldSnapshot> {
    with_model(|servers| snapshot_at_with_servers(scenario, options, servers, record))
}

/// Like [`snapshot_at`], with server binaries.
///
/// # Errors
/// The scenario needs the model, or a binary cannot be simulated.
pub fn snapshot_at_with_servers(
    scenario: &Scenario,
    options: &Options,
    servers: &Servers,
    record: usize,
) -> Result<Option<WorldSnapshot>, ServerError> {
    let is_taken = Cell::new(false);
    let mut taker = SnapshotTaker { records_to_skip: record, snapshot: None, is_taken: &is_taken };
    let options = Options { keep: Keep::Nothing, history: false, operations: false, ..options.clone() };
    run_with_servers(scenario, &options, servers, &|| !is_taken.get(), &mut taker)?;
    Ok(taker.snapshot)
}

/// Takes a snapshot at one record of a run.
struct SnapshotTaker<'a> {
    records_to_skip: usize,
    snapshot: Option<WorldSnapshot>,
    is_taken: &'a Cell<bool>,
}

impl Observer for SnapshotTaker<'_> {
    fn record(&mut self, _: &Record, view: &dyn WorldView) {
        if self.records_to_skip > 0 {
            self.records_to_skip -= 1;
        } else if !self.is_taken.replace(true) {
            self.snapshot = Some(WorldSnapshot::of(view));
        }
    }
}

/// A moment of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RunMoment {
    /// After the event that brought the number of records to this value.
    Records(usize),
    /// At this virtual time in ns, after all events of that time.
    At(u64),
}

/// The states at these moments, which must be in order. There are no checkers in this run.
pub(crate) fn snapshots(scenario: &Scenario, seed: u64, instants: &[RunMoment]) -> Vec<WorldSnapshot> {
    let mut engine = rcsim_world::start(&crate::plan(scenario, seed), seed);
    let mut seen = engine.parts().0.take_records().len();
    let states = instants.iter().map(|instant| {
        loop {
            let is_due = engine.next_at().is_some_and(|next| match instant {
                RunMoment::Records(count) => seen < *count,
                RunMoment::At(at_ns) => next.0 <= *at_ns,
            });
            if !is_due {
                break;
            }
            engine.step();
            seen += engine.parts().0.take_records().len();
        }
        if let RunMoment::At(at_ns) = instant {
            engine.run_until(Nanos(*at_ns));
        }
        WorldSnapshot::of(&engine.world().at(engine.now().0))
    });
    states.collect()
}
