//! Shows one report for a property test whose strategies are not ours, such as that of a state machine.
//!
//! Such a test panics for each smaller case that fails, and once more when proptest has finished. No strategy tells us
//! which case is the last, so each report replaces the one before, and a panic hook prints it after the final panic. Only
//! the stack tells a case from the rest of the test. In a stripped binary it has no names, and each report is printed at
//! once.

use std::backtrace::Backtrace;
use std::cell::{Cell, RefCell};
use std::panic::{self, PanicHookInfo};
use std::sync::Once;

thread_local! {
    static LAST_PANIC: RefCell<Option<Panic>> = const { RefCell::new(None) };
    /// Whether a property will catch a panic, and show it only for its smallest case.
    static IS_CAUGHT: Cell<bool> = const { Cell::new(false) };
    /// The place and the message of the last such panic.
    static CAUGHT: Cell<Option<String>> = const { Cell::new(None) };
}

/// A panic that the hook has seen.
struct Panic {
    message: String,
    /// The reports of the simulations that it has dropped in a case.
    reports: Vec<String>,
}

/// Adds our panic hook to the present one. It changes only the output of panics that have a simulation's report.
pub(crate) fn watch_panics() {
    static HOOK: Once = Once::new();
    // A thread that panics must not change the hook.
    if std::thread::panicking() {
        return;
    }
    HOOK.call_once(|| {
        let earlier = panic::take_hook();
        panic::set_hook(Box::new(move |info| handle_panic(info, &*earlier)));
    });
}

/// Calls code of the test. If it panics, nothing is printed, and the error is a clause with the place and the message.
#[cfg(feature = "proptest")]
pub(crate) fn catch_quietly<T>(call: impl FnOnce() -> T) -> Result<T, String> {
    watch_panics();
    let was_caught = IS_CAUGHT.replace(true);
    let result = panic::catch_unwind(panic::AssertUnwindSafe(call));
    IS_CAUGHT.set(was_caught);
    // Another hook may have replaced ours, and has then printed the message.
    result.map_err(|_| CAUGHT.take().unwrap_or_else(|| "panicked".to_owned()))
}

/// How many reports are kept for the present panic. `None` outside a case, and if another hook has replaced ours, so that
/// a kept report would never be printed.
pub(crate) fn kept_reports() -> Option<usize> {
    let count = LAST_PANIC.try_with(|last| last.borrow().as_ref().map(|panic| panic.reports.len()));
    let count = count.ok().flatten()?;
    is_in_case().then_some(count)
}

/// Keeps a report until it is known whether a smaller case fails too.
pub(crate) fn keep_report(report: String) {
    LAST_PANIC.with_borrow_mut(|last| {
        if let Some(panic) = last {
            panic.reports.push(report);
        }
    });
}

fn handle_panic(info: &PanicHookInfo<'_>, earlier: &dyn Fn(&PanicHookInfo<'_>)) {
    let payload = info.payload();
    let message = payload.downcast_ref::<&str>().copied().or(payload.downcast_ref().map(String::as_str));
    let message = message.unwrap_or_default();
    if IS_CAUGHT.get() {
        let place = info.location().map(ToString::to_string).unwrap_or_default();
        return CAUGHT.set(Some(format!("panicked at {place}: {message}")));
    }
    let present = Panic { message: message.to_owned(), reports: Vec::new() };
    let before = LAST_PANIC.try_with(|last| last.replace(Some(present))).ok().flatten();
    if crate::failure::take_report_in_message() && is_in_case() {
        // Proptest's final panic has the whole message of the smallest case.
        let place = info.location().map(ToString::to_string).unwrap_or_default();
        eprintln!("\na case panicked at {place}:\n{}", message.lines().next().unwrap_or_default());
        return;
    }
    earlier(info);
    // Proptest quotes the message of the smallest case. If that case has returned an error, the reports are another's.
    if let Some(case) = before
        && !case.reports.is_empty()
        && is_quoted(&case.message, message)
        && !is_in_case()
    {
        for report in case.reports {
            eprintln!("\n{report}\n");
        }
    }
}

/// Only the first line is compared, because `unwrap` on the runner's result escapes line breaks and quotes.
fn is_quoted(message: &str, text: &str) -> bool {
    let line = message.lines().next().unwrap_or_default();
    let escaped = format!("{line:?}");
    text.contains(line) || text.contains(&escaped[1..escaped.len() - 1])
}

fn is_in_case() -> bool {
    Backtrace::force_capture().to_string().contains("proptest::test_runner::runner::")
}
