//! The functions of the C library that this library replaces.
//!
//! Most are so frequent that a signal for each call would be too slow; the others say why they are here.
//! All have the contract of their manual page, which is also their safety condition.

// See the last sentence above.
#![allow(missing_docs, clippy::missing_safety_doc)]

use core::ffi::{CStr, c_char, c_void};
use core::ptr::copy_nonoverlapping;

use super::baton::{self, with_mailbox};
use super::forward::{self, Interruption};
use super::{Global, clock, linux, queries, threads, user_program};
use crate::channel::{PROCESS_STATUS, query, request};

/// The descriptor of `/proc/self/stat`, which the driver never hears of.
const STATUS_DESCRIPTOR: i32 = 0x4000_0000;
static IS_STATUS_READ: Global<bool> = Global::new(false);

/// Makes a simulated system call with the error convention of the C library.
///
/// # Safety
/// The arguments must be valid for the call.
unsafe fn call<const N: usize>(number: i64, arguments: [u64; N]) -> i64 {
    clock::end_series();
    // SAFETY: the caller vouches for the arguments.
    let result = unsafe { forward::call(number, linux::pad(arguments), Interruption::NONE) };
    if result < 0 {
        // SAFETY: `errno` is always valid.
        unsafe { *linux::errno() = -result as i32 };
    }
    result.max(-1)
}

/// Tells the driver about a step of the event loop, if it has asked for that.
fn report_step(request: i64, argument: u64) {
    if baton::is_connected() && !queries::is_running() && with_mailbox(|mailbox| mailbox.reports_steps != 0) {
        forward::request(request, argument);
    }
}

/// Defines functions that only make the system call with their arguments.
macro_rules! system_calls {
    ($($name:ident($($argument:ident: $type:ty),*) = $number:ident;)*) => {$(
        #[cfg_attr(preloaded, unsafe(no_mangle))]
        pub unsafe extern "C" fn $name($($argument: $type),*) -> i64 {
            // SAFETY: the function has the contract of the system call.
            unsafe { call(linux::$number, [$($argument as u64),*]) }
        }
    )*};
}

system_calls! {
    write(descriptor: i32, buffer: *const u8, length: usize) = WRITE;
    writev(descriptor: i32, vectors: *const c_void, count: i32) = WRITEV;
    epoll_ctl(poller: i32, operation: i32, descriptor: i32, event: *const c_void) = EPOLL_CTL;
    getrandom(buffer: *mut u8, length: usize, flags: u32) = GETRANDOM;
    socket(family: i32, kind: i32, protocol: i32) = SOCKET;
    connect(descriptor: i32, address: *const c_void, length: u32) = CONNECT;
    accept4(listener: i32, address: *mut c_void, length: *mut u32, flags: i32) = ACCEPT4;
    getsockname(descriptor: i32, address: *mut c_void, length: *mut u32) = GETSOCKNAME;
    getpeername(descriptor: i32, address: *mut c_void, length: *mut u32) = GETPEERNAME;
    getsockopt(descriptor: i32, level: i32, option: i32, value: *mut c_void, length: *mut u32) = GETSOCKOPT;
    setsockopt(descriptor: i32, level: i32, option: i32, value: *const c_void, length: u32) = SETSOCKOPT;
}

#[cfg_attr(preloaded, unsafe(no_mangle))]
pub extern "C" fn getpid() -> i64 {
    if baton::is_connected() {
        with_mailbox(|mailbox| mailbox.process_id.into())
    } else {
        // SAFETY: the call has no arguments.
        unsafe { call(linux::GETPID, []) }
    }
}

#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn epoll_wait(poller: i32, events: *mut c_void, capacity: i32, timeout_ms: i32) -> i64 {
    if threads::current() == threads::MAIN && baton::is_connected() {
        if timeout_ms != 0 {
            clock::end_iteration();
        }
        report_step(request::POLLS, poller as u64);
        if with_mailbox(|mailbox| mailbox.wants_node_flags != 0) {
            let arguments = linux::pad([queries::answer(query::NODE_FLAGS).into()]);
            // SAFETY: no argument is a pointer.
            with_mailbox(|it| unsafe { forward::append(&mut it.calls, request::NODE_FLAGS, &arguments, 0) });
        }
    }
    // SAFETY: the function has the contract of the system call.
    unsafe { call(linux::EPOLL_PWAIT, [poller as u64, events as u64, capacity as u64, timeout_ms as u64]) }
}

#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn open64(path: *const c_char, flags: i32, mode: u32) -> i64 {
    const AT_FDCWD: i64 = -100;
    // SAFETY: the path is a string.
    if unsafe { CStr::from_ptr(path) } == c"/proc/self/stat" && !user_program::is_running() {
        IS_STATUS_READ.set(false);
        report_step(request::MEMORY_READ, 0);
        return STATUS_DESCRIPTOR.into();
    }
    // SAFETY: the function has the contract of the system call.
    unsafe { call(linux::OPENAT, [AT_FDCWD as u64, path as u64, flags as u64, mode.into()]) }
}

#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn read(descriptor: i32, buffer: *mut u8, length: usize) -> i64 {
    if descriptor == STATUS_DESCRIPTOR {
        let length = if IS_STATUS_READ.replace(true) { 0 } else { length.min(PROCESS_STATUS.len()) };
        // SAFETY: the buffer has room for `length` bytes.
        unsafe { copy_nonoverlapping(PROCESS_STATUS.as_ptr(), buffer, length) };
        return length as i64;
    }
    // SAFETY: the function has the contract of the system call.
    unsafe { call(linux::READ, [descriptor as u64, buffer as u64, length as u64]) }
}

#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn close(descriptor: i32) -> i64 {
    // SAFETY: the function has the contract of the system call.
    if descriptor == STATUS_DESCRIPTOR { 0 } else { unsafe { call(linux::CLOSE, [descriptor as u64]) } }
}

#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn clock_gettime(clock: i32, time: *mut [i64; 2]) -> i64 {
    let ns = baton::is_connected().then(|| clock::read(clock, time as usize)).flatten();
    // SAFETY: the pointer is that of a `timespec`.
    unsafe {
        let Some(ns) = ns else { return call(linux::CLOCK_GETTIME, [clock as u64, time as u64]) };
        *time = [ns.div_euclid(1_000_000_000), ns.rem_euclid(1_000_000_000)];
    }
    0
}

#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn gettimeofday(time: *mut [i64; 2], zone: *mut [i32; 2]) -> i64 {
    // SAFETY: the pointers are null, or those of a `timeval` and a `timezone`.
    unsafe {
        if !time.is_null() {
            clock_gettime(clock::REALTIME, time);
            (*time)[1] /= 1000;
        }
        if !zone.is_null() {
            *zone = [0, 0];
        }
    }
    0
}

#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn time(seconds: *mut i64) -> i64 {
    let mut now = [0; 2];
    // SAFETY: `now` has the layout of a `timespec`, and `seconds` is null or valid.
    unsafe {
        clock_gettime(clock::REALTIME, &raw mut now);
        if !seconds.is_null() {
            *seconds = now[0];
        }
    }
    now[0]
}

/// The original reads memory that Linux updates.
#[cfg_attr(preloaded, unsafe(no_mangle))]
pub extern "C" fn sched_getcpu() -> i32 {
    0
}

/// The virtual time of a fork passes here, before the C library takes the allocator's locks, which queries need.
#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn fork() -> i32 {
    unsafe extern "C" {
        fn __fork() -> i32;
    }
    forward::request(request::PREPARE_FORK, queries::used_memory());
    // SAFETY: this is the replaced function.
    unsafe { __fork() }
}

/// The original derives the name from an address on the stack.
#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn mkostemp64(template: *mut c_char, flags: i32) -> i64 {
    const CREATE_EXCLUSIVELY: i32 = 0o302;
    loop {
        let mut random = [0_u8; 6];
        // SAFETY: the template is a writable string that ends with six placeholders.
        unsafe {
            getrandom(random.as_mut_ptr(), random.len(), 0);
            let suffix = template.add(CStr::from_ptr(template).count_bytes() - random.len());
            suffix.cast::<[u8; 6]>().write(random.map(|byte| b'a' + byte % 26));
            let descriptor = open64(template, flags | CREATE_EXCLUSIVELY, 0o600);
            if descriptor >= 0 || i64::from(*linux::errno()) != linux::EEXIST {
                return descriptor;
            }
        }
    }
}

#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn mkstemp64(template: *mut c_char) -> i64 {
    // SAFETY: both functions have the same contract.
    unsafe { mkostemp64(template, 0) }
}

/// The original asks Linux over netlink. The simulated machine lists no interfaces.
#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn getifaddrs(list: *mut *mut c_void) -> i32 {
    // SAFETY: the pointer is valid.
    unsafe { *list = core::ptr::null_mut() };
    0
}
