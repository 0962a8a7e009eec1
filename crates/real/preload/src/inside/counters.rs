//! The counters of a build with `--coverage`.
//!
//! A server never saves them itself: it may be killed at any time, and writing files would change the run. The driver
//! reads them when a process ends. It later gives the sums to a process of the same program that runs outside the
//! simulation and has no `main`, so that the compiler's own code writes the files in its own format.

use core::ptr::copy_nonoverlapping;

use super::baton::with_mailbox;
use super::{linux, pages, processor, queries};
use crate::channel::{Area, Function, Mailbox};

/// Keeps the compiler's code from learning of the counters, so that it neither saves nor resets them.
pub(super) fn hide() {
    skip(Function::RegisterCounters);
}

/// Makes the program do nothing but save the counts that the driver has put into the mailbox.
pub(super) fn prepare_to_save() {
    restore();
    skip(Function::Main);
}

/// Copies the counters to the mailbox.
pub(super) fn remember() {
    // SAFETY: both places are valid for the length.
    for_each_span(|counters, copy, length| unsafe { copy_nonoverlapping(counters, copy, length) });
}

/// Copies the counters from the mailbox.
pub(super) fn restore() {
    // SAFETY: both places are valid for the length.
    for_each_span(|counters, copy, length| unsafe { copy_nonoverlapping(copy, counters, length) });
}

/// Forgets what a child has inherited.
pub(super) fn clear() {
    // SAFETY: the counters are valid for the length.
    for_each_span(|counters, _, length| unsafe { counters.write_bytes(0, length) });
}

/// Gives the address of each span, that of its copy in the mailbox, and its length in bytes.
fn for_each_span(action: impl Fn(*mut u8, *mut u8, usize)) {
    with_mailbox(|Mailbox { counter_spans, counts: Area { bytes, .. }, .. }| {
        let mut rest = &mut bytes[..];
        for span in &counter_spans.spans[..counter_spans.count] {
            let copy;
            (copy, rest) = rest.split_at_mut(span.length);
            action(queries::address(span.offset) as *mut u8, copy.as_mut_ptr(), span.length);
        }
    });
}

/// Makes a function return 0 at once, if the program has it.
fn skip(function: Function) {
    let Some(address) = queries::address_of(function) else { return };
    // SAFETY: the function is no shorter than the new code, and has not begun to run.
    if !unsafe { pages::write_code(address, processor::RETURN_0) } {
        linux::fail("the operating system forbids changing its code, which a build with --coverage needs");
    }
}
