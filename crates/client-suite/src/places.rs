//! Limits the number of clients that run at once.
//!
//! A trial gives up its place when its client is closed. It then still watches the process, but delays no other trial.

use std::cell::Cell;
use std::sync::{Condvar, Mutex, PoisonError};

/// The number of free places.
#[derive(Debug, Default)]
pub(crate) struct Places {
    free: Mutex<usize>,
    has_changed: Condvar,
}

/// A place, which is free again when this is dropped, at the latest.
pub(crate) struct Place<'a> {
    places: &'a Places,
    is_left: Cell<bool>,
}

impl Places {
    /// Sets their number, while none is taken.
    pub(crate) fn reset(&self, count: usize) {
        *self.free.lock().unwrap_or_else(PoisonError::into_inner) = count;
    }

    /// Waits for a free one.
    pub(crate) fn take(&self) -> Place<'_> {
        let free = self.free.lock().unwrap_or_else(PoisonError::into_inner);
        *self.has_changed.wait_while(free, |free| *free == 0).unwrap_or_else(PoisonError::into_inner) -= 1;
        Place { places: self, is_left: Cell::new(false) }
    }
}

impl Place<'_> {
    pub(crate) fn leave(&self) {
        if !self.is_left.replace(true) {
            *self.places.free.lock().unwrap_or_else(PoisonError::into_inner) += 1;
            self.places.has_changed.notify_one();
        }
    }

    pub(crate) fn is_left(&self) -> bool {
        self.is_left.get()
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        self.leave();
    }
}
