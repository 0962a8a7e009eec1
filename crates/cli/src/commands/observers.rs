//! Everything that follows a run of `rcsim run`: its progress, the page, and the traces that are written while the run goes on.

use std::cell::Cell;

use rcsim_lab::Recording;
use rcsim_observe::{DetailKinds, Details, Observer, Operation, Record, Summary, WorldView};
use rcsim_scenario::Scenario;
use rcsim_trace::{TraceFile, TraceFormat};

use crate::exit::CommandError;
use crate::input::secrets;
use crate::output::destination::{Destination, cannot_write};
use crate::output::progress::RunProgress;

/// The observers of a run.
pub(crate) struct Observers<'a> {
    /// For the page, if one was asked for, and how often it looks at the nodes, in ns.
    pub(crate) recording: Option<Recording>,
    progress: Option<RunProgress<'a>>,
    traces: Vec<(Destination, Box<dyn TraceFile>)>,
    /// Set when a trace cannot be written any more, so that the run ends early.
    has_failed: &'a Cell<bool>,
}

impl<'a> Observers<'a> {
    pub(crate) fn new(
        recording: Option<Recording>,
        progress: Option<RunProgress<'a>>,
        has_failed: &'a Cell<bool>,
    ) -> Observers<'a> {
        Observers { recording, progress, traces: Vec::new(), has_failed }
    }

    /// Adds a trace that is written while the run goes on.
    pub(crate) fn add_trace(
        &mut self,
        mut destination: Destination,
        format: TraceFormat,
        scenario: &Scenario,
        seed: u64,
    ) -> Result<(), CommandError> {
        let file = destination.stream()?;
        let clients = scenario.clients.iter().map(|client| client.name.clone()).collect();
        let title = format!("{}, seed {seed}", scenario.name);
        let trace = rcsim_trace::begin(file, format, &title, clients, secrets::in_traces());
        self.traces.push((destination, trace));
        Ok(())
    }

    /// Removes the display, before anything else is printed.
    pub(crate) fn end_progress(&mut self) {
        self.progress = None;
    }

    /// Completes the traces.
    pub(crate) fn finish(&mut self, summary: &Summary) -> Result<(), CommandError> {
        for (destination, mut trace) in self.traces.drain(..) {
            trace.finish(summary).map_err(|error| cannot_write(destination.path(), &error))?;
            destination.complete()?;
        }
        Ok(())
    }

    fn each_trace(&mut self, show: &mut dyn FnMut(&mut dyn TraceFile)) {
        for (_, trace) in &mut self.traces {
            show(trace.as_mut());
            if trace.has_failed() {
                self.has_failed.set(true);
            }
        }
    }
}

impl Observer for Observers<'_> {
    fn details(&self) -> DetailKinds {
        let kinds = self.traces.iter().map(|(_, trace)| trace.details());
        kinds
            .chain(self.recording.as_ref().map(Recording::details))
            .fold(DetailKinds::default(), DetailKinds::or)
    }

    fn sample_every_ns(&self) -> u64 {
        let traces = self.traces.iter().map(|(_, trace)| trace.sample_every_ns());
        let wanted = traces.chain(self.recording.as_ref().map(Recording::sample_every_ns));
        // Further samples for the progress would change the files.
        wanted.filter(|ns| *ns < u64::MAX).min().unwrap_or(RunProgress::EVERY_NS)
    }

    fn sample(&mut self, view: &dyn WorldView) {
        if let Some(progress) = &mut self.progress {
            progress.show(view.now_ns());
        }
        if let Some(recording) = &mut self.recording {
            recording.sample(view);
        }
        self.each_trace(&mut |trace| trace.sample(view));
    }

    fn record(&mut self, record: &Record, view: &dyn WorldView) {
        if let Some(recording) = &mut self.recording {
            recording.record(record, view);
        }
        self.each_trace(&mut |trace| trace.record(record, view));
    }

    fn operations(&mut self, operations: &[Operation]) {
        if let Some(recording) = &mut self.recording {
            recording.operations(operations);
        }
        self.each_trace(&mut |trace| trace.operations(operations));
    }

    fn observe_details(&mut self, details: &Details, view: &dyn WorldView) {
        if let Some(recording) = &mut self.recording {
            recording.observe_details(details, view);
        }
        self.each_trace(&mut |trace| trace.observe_details(details, view));
    }
}
