//! Sends calls to the driver, and carries out its orders.

use core::ptr::{copy_nonoverlapping, null_mut};
use core::{mem, slice};

use super::baton::{self, with_mailbox};
use super::linux::{self, Context, SignalInfo};
use super::{inputs, queries, sanitizer, shortcuts, subprocesses, threads};
use crate::channel::{Area, CallHeader, Delivery, LARGEST_TRANSFER, Order, request};

/// `writev` with the flags of `send` as its fourth argument. The driver never sees this number.
pub(super) const SEND_VECTORS: i64 = i64::MAX;

/// The arguments that Linux gives to a signal handler; null if no real signal is being handled.
#[derive(Clone, Copy)]
pub(super) struct Interruption {
    pub(super) info: *mut SignalInfo,
    pub(super) context: *mut Context,
}

impl Interruption {
    pub(super) const NONE: Self = Self { info: null_mut(), context: null_mut() };
}

/// Makes a simulated system call. An error is a negative `errno`.
///
/// # Safety
/// The arguments must be valid for the call.
pub(super) unsafe fn call(number: i64, arguments: [u64; 6], interruption: Interruption) -> i64 {
    // Before the library's constructor. If a stray write leads here later, the filter ends the process.
    if !baton::is_connected() {
        // SAFETY: the caller vouches for the arguments.
        return unsafe { linux::system_call(number, arguments) };
    }
    // SAFETY: as above.
    if let Some(result) =
        unsafe { sanitizer::answer(number, &arguments).or_else(|| shortcuts::predict(number, &arguments)) }
    {
        return result;
    }
    loop {
        // SAFETY: as above.
        with_mailbox(|mailbox| unsafe { append(&mut mailbox.calls, number, &arguments, CallHeader::WAITS) });
        let order = wait_for_result();
        if order.signal.handler != 0 {
            run_handler(order.signal, interruption);
        }
        match order.result {
            Order::RESTART => {}
            Order::ABANDON => queries::abandon(),
            result => return result,
        }
    }
}

/// Makes a call of [`request`] whose arguments are numbers.
pub(super) fn request(number: i64, argument: u64) -> i64 {
    // SAFETY: no argument is a pointer.
    unsafe { call(number, linux::pad([argument]), Interruption::NONE) }
}

/// Appends a call with its input. `writev` becomes `write`, and [`SEND_VECTORS`] becomes `sendto`.
///
/// # Safety
/// The arguments must be valid for the call.
pub(super) unsafe fn append(calls: &mut Area, number: i64, arguments: &[u64; 6], predicted: i64) {
    let header = CallHeader { number, arguments: *arguments, predicted, input_lengths: [0, 0] };
    if matches!(number, linux::WRITEV | SEND_VECTORS) {
        // SAFETY: the caller vouches for the arguments.
        let mut remaining = unsafe { write_length(number, arguments) }.min(LARGEST_TRANSFER as u64);
        let input_lengths = [remaining as usize, 0];
        let number = if number == SEND_VECTORS { linux::SENDTO } else { linux::WRITE };
        let header = CallHeader { number, input_lengths, ..header }.encode();
        // SAFETY: as above.
        let parts = unsafe { vectors(arguments) }.iter().map(|&[address, length]| {
            // SAFETY: as above.
            let part = unsafe { inputs::bytes(address, length.min(remaining)) };
            remaining -= part.len() as u64;
            part
        });
        calls.push_all([&header[..]].into_iter().chain(parts));
    } else if number == linux::EXECVE && super::user_program::is_running() {
        // SAFETY: as above.
        unsafe { subprocesses::append_execve(calls, header) };
    } else {
        // SAFETY: as above.
        let inputs = unsafe { inputs::of_call(number, arguments) };
        let header = CallHeader { input_lengths: inputs.map(<[u8]>::len), ..header }.encode();
        calls.push_all([&header[..], inputs[0], inputs[1]]);
    }
}

/// The bytes that calls without waiting may still take. The largest call that waits must fit after them.
pub(super) fn spare_room(calls: &Area) -> Option<u64> {
    calls.room().checked_sub(LARGEST_TRANSFER + 4 * CallHeader::SIZE).map(|room| room as u64)
}

/// Appends a `write` that always succeeds, and returns its result; `None` if there is no room.
///
/// # Safety
/// The arguments must be valid for `write`.
pub(super) unsafe fn append_without_waiting(arguments: &[u64; 6]) -> Option<i64> {
    with_mailbox(|mailbox| {
        let length =
            spare_room(&mailbox.calls).filter(|&room| arguments[2] <= room).map(|_| arguments[2] as i64)?;
        // SAFETY: the caller vouches for the arguments.
        unsafe { append(&mut mailbox.calls, linux::WRITE, arguments, length) };
        Some(length)
    })
}

/// The number of bytes that `write` or `writev` is given.
///
/// # Safety
/// The arguments must be valid for the call.
pub(super) unsafe fn write_length(number: i64, arguments: &[u64; 6]) -> u64 {
    if number == linux::WRITE {
        return arguments[2];
    }
    // SAFETY: the caller vouches for the arguments.
    unsafe { vectors(arguments) }.iter().map(|[_, length]| length).sum()
}

/// # Safety
/// The arguments must be valid for `writev`.
pub(super) unsafe fn vectors(arguments: &[u64; 6]) -> &[[u64; 2]] {
    match arguments[2] as u32 {
        0 => &[],
        // SAFETY: the caller vouches for the array of `iovec`.
        count => unsafe { slice::from_raw_parts(arguments[1] as *const _, count as usize) },
    }
}

/// Lets the driver, queries and other threads run until the call of this thread has a result.
fn wait_for_result() -> Order {
    baton::pass();
    wait_for_turn()
}

/// Carries out orders, beginning with the one in the mailbox, until there is one for this thread.
pub(super) fn wait_for_turn() -> Order {
    loop {
        let order = with_mailbox(|mailbox| mailbox.order);
        if order.query != 0 {
            let has_answer = queries::answer(order.query);
            let arguments = linux::pad([has_answer.into()]);
            // SAFETY: no argument is a pointer.
            with_mailbox(|it| unsafe {
                append(&mut it.calls, request::ANSWER, &arguments, CallHeader::WAITS)
            });
            baton::pass();
        } else if order.thread != threads::current() && !queries::is_running() {
            threads::switch_to(order.thread);
        } else {
            with_mailbox(|mailbox| apply_stores(mailbox.stores.bytes()));
            return order;
        }
    }
}

fn apply_stores(mut stores: &[u8]) {
    while let Some((address, rest)) = stores.split_first_chunk()
        && let Some((length, rest)) = rest.split_first_chunk()
    {
        let (bytes, rest) = rest.split_at(usize::from_ne_bytes(*length));
        // SAFETY: the driver names only the buffers that the server has passed. An invalid one is a crash here, where
        // Linux would return EFAULT.
        unsafe {
            copy_nonoverlapping(bytes.as_ptr(), usize::from_ne_bytes(*address) as *mut u8, bytes.len())
        };
        stores = rest;
    }
}

#[cold]
fn run_handler(signal: Delivery, Interruption { mut info, mut context }: Interruption) {
    let mut own_info = SignalInfo { number: signal.number, errno: 0, code: signal.code, fields: [0; 29] };
    own_info.fields[1] = signal.sender;
    (own_info.fields[3], own_info.fields[4]) = (signal.value as i32, (signal.value >> 32) as i32);
    // SAFETY: `info` is null or comes from Linux.
    if unsafe { info.as_ref() }.is_none_or(|info| info.number != signal.number) {
        info = &raw mut own_info;
    }
    // A crash report prints the code and the stack at these two addresses, so they must be readable.
    let mut own_context = Context::EMPTY;
    own_context.registers[Context::PROGRAM_COUNTER] = signal.handler;
    own_context.registers[Context::STACK_POINTER] = &raw const own_info as u64;
    if context.is_null() {
        context = &raw mut own_context;
    }
    // SAFETY: the server has registered this address with `sigaction`. A handler with one parameter ignores the others.
    let handler: extern "C" fn(i32, *mut SignalInfo, *mut Context) =
        unsafe { mem::transmute(signal.handler) };
    handler(signal.number, info, context);
    request(request::HANDLER_RETURNED, signal.mask);
}
