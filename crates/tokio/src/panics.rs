//! Notices the panics on a simulation's threads.
//!
//! Tokio catches the panic of a spawned task, and its stable API tells only the owner of the task's handle. So a panic
//! hook records it. For all other threads, the hook calls the one that was set before.

use std::cell::RefCell;
use std::panic::{self, PanicHookInfo};
use std::sync::{Arc, Once, OnceLock};

use crate::problem::{Cause, Problem};

thread_local! {
    static LOG: RefCell<Option<PanicLog>> = const { RefCell::new(None) };
}

/// The first panic of a case.
#[derive(Clone, Default)]
pub(crate) struct PanicLog {
    /// Its place and its message.
    first: Arc<OnceLock<(String, String)>>,
    /// Whether panics are also printed as usual, with their backtraces.
    prints: bool,
}

impl PanicLog {
    pub(crate) fn new(prints: bool) -> PanicLog {
        PanicLog { prints, ..PanicLog::default() }
    }

    pub(crate) fn watch_thread(&self) {
        static HOOK: Once = Once::new();
        HOOK.call_once(|| {
            let earlier = panic::take_hook();
            panic::set_hook(Box::new(move |info| {
                let log = LOG.try_with(|log| log.borrow().clone()).ok().flatten();
                if log.inspect(|log| log.record(info)).is_none_or(|log| log.prints) {
                    earlier(info);
                }
            }));
        });
        LOG.set(Some(self.clone()));
    }

    /// `who` has run since the last check.
    pub(crate) fn check(&self, who: &str) -> Result<(), Problem> {
        let Some((place, message)) = self.first.get() else { return Ok(()) };
        Err(Problem::of_panic(who, place, message))
    }

    fn record(&self, info: &PanicHookInfo<'_>) {
        let payload = info.payload();
        let message = payload.downcast_ref::<&str>().copied().or(payload.downcast_ref().map(String::as_str));
        let place = info.location().map(ToString::to_string).unwrap_or_default();
        _ = self.first.set((place, message.unwrap_or("no message").to_owned()));
    }
}

/// Fails if other code has replaced the hook, so that a panic may have gone unnoticed.
pub(crate) fn check_hook() -> Result<(), Problem> {
    let log = PanicLog::default();
    log.watch_thread();
    _ = panic::catch_unwind(|| panic!("rcsim-tokio checks its panic hook"));
    LOG.set(None);
    let text = "not judged: the panic hook was replaced, so a panic in a spawned task would go unnoticed; \
                set your hook before the first simulation starts, or make it call the earlier one";
    log.first.get().map(drop).ok_or_else(|| Problem::new(Cause::Usage, text))
}
