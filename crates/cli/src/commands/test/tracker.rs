//! Follows a search: stores each result, and shows the progress.

use rcsim_app_test::{InjectionResult, Results};
use rcsim_explore::injections::{SearchFolder, SearchObserver};
use rcsim_protocol::phrases::counted;

use crate::exit::CommandError;
use crate::input::program_inputs;
use crate::output::progress::Spinner;

pub(super) struct Tracker<'a> {
    spinner: Spinner<'a>,
    /// The number of injections that are to be made.
    due: usize,
    confirmed: usize,
    store: Option<SearchFolder>,
    /// Why a result could not be stored. The search continues, so that its report is not lost.
    error: Option<String>,
}

impl<'a> Tracker<'a> {
    pub(super) fn new(spinner: Spinner<'a>, due: usize) -> Tracker<'a> {
        Tracker { spinner, due, confirmed: 0, store: None, error: None }
    }

    pub(super) fn store_in(&mut self, folder: SearchFolder) {
        self.store = Some(folder);
    }

    /// Prints a note without disturbing the display.
    pub(super) fn note(&self, text: &str) {
        self.spinner.note(text);
    }

    /// Removes the display, and fails if a result could not be stored.
    pub(super) fn finish(self) -> Result<(), CommandError> {
        self.error.map_or(Ok(()), |error| Err(CommandError::Message(error)))
    }
}

impl SearchObserver for Tracker<'_> {
    fn note_result(&mut self, index: usize, result: &InjectionResult) {
        self.confirmed += usize::from(result.failure().is_some_and(|it| it.repeats.is_some()));
        if let Some(store) = &mut self.store
            && self.error.is_none()
        {
            self.error = store.add(index, result, &*program_inputs::launcher()).err();
        }
    }

    fn show_progress(&mut self, results: &Results, is_confirming: bool) {
        let failed = results.values().filter(|it| it.failure().is_some()).count();
        let mut text = format!("{} of {}, {failed} failed", results.len(), counted(self.due, "run"));
        if is_confirming {
            text += &format!("; repeating failures to confirm them, {} done", self.confirmed);
        }
        self.spinner.update_or_log(text);
    }
}
