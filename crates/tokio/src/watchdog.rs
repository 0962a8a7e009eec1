//! Ends a host's turn that would last for ever. Tokio's paused clock waits for each task that is ready or blocking.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Poll, Waker};
use std::time::Duration;

/// In real seconds. A computation or a debugger that holds the whole thread counts as one.
pub(crate) const LONGEST_TURN: u32 = 10;

/// Holds the waker of the present turn.
#[derive(Clone, Default)]
pub(crate) struct Watchdog(Arc<Mutex<Option<Waker>>>);

impl Watchdog {
    /// Wakes the present turn once a second, until the sender is dropped.
    pub(crate) fn watch_until(&self, end: &Receiver<()>) {
        while end.recv_timeout(Duration::from_secs(1)) == Err(RecvTimeoutError::Timeout) {
            self.replace(None).into_iter().for_each(Waker::wake);
        }
    }

    /// Returns whether the turn has ended by itself.
    pub(crate) async fn limit(&self, turn: impl Future<Output = ()>) -> bool {
        let mut turn = pin!(turn);
        let mut seconds = 0;
        poll_fn(|task| {
            if turn.as_mut().poll(task).is_ready() {
                return Poll::Ready(true);
            }
            seconds += u32::from(self.replace(Some(task.waker().clone())).is_none());
            if seconds > LONGEST_TURN { Poll::Ready(false) } else { Poll::Pending }
        })
        .await
    }

    fn replace(&self, waker: Option<Waker>) -> Option<Waker> {
        std::mem::replace(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner), waker)
    }
}
