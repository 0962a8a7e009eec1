//! How long a test waits for a socket, a file or another process.
//!
//! The limit only ends a test that would hang. It must never judge speed: without optimisation, a second of work can take
//! half a minute on a busy machine.

use std::time::Duration;

/// The longest wait for anything that is sure to happen.
pub(crate) const PATIENCE: Duration = Duration::from_secs(300);
const PAUSE: Duration = Duration::from_millis(5);

/// Asks until there is an answer; `None` if there is none after [`PATIENCE`].
pub(crate) fn wait_for<T>(mut answer: impl FnMut() -> Option<T>) -> Option<T> {
    (0..PATIENCE.as_millis() / PAUSE.as_millis()).find_map(|_| {
        std::thread::sleep(PAUSE);
        answer()
    })
}
