//! Threads that watch a command from the side.

/// Starts a thread that ends by itself, or with the process.
#[expect(
    clippy::disallowed_methods,
    reason = "it only shows progress or ends the process; no run depends on it"
)]
pub(crate) fn in_background(work: impl FnOnce() + Send + 'static) {
    drop(std::thread::spawn(work));
}
