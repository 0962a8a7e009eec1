//! Functions of libc for isolated threads. A definition in the executable takes precedence, so these serve all threads.

use std::ffi::{CStr, c_char, c_int, c_void};
use std::io::{Write, stderr};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use libc::{addrinfo, clockid_t, pthread_attr_t, pthread_t, sockaddr, socklen_t, timespec};

use super::{ACCESS, Access, ISOLATION, Isolation};

const SECOND_NS: i64 = 1_000_000_000;
/// Code that reads the same time this often waits for the clock, and would hang unless further readings moved it.
const MOST_READINGS: u32 = 100_000;
const READING_NS: u64 = 1_000;

/// # Safety
/// As for clock_gettime(2).
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int {
    // SAFETY: this is the system call behind libc's function. `dlsym` could allocate, and allocators read the clock.
    let read_real = || unsafe { libc::syscall(libc::SYS_clock_gettime, clock, time) } as c_int;
    let real_ns = || {
        // SAFETY: the kernel has just written it.
        let real = (read_real() == 0).then(|| unsafe { time.read() });
        real.map_or(0, |it| it.tv_sec * SECOND_NS + it.tv_nsec)
    };
    // Tokio reads the clock several times in each turn of a host, so virtual time must not cost a system call.
    let ns = if time.is_null() { None } else { if_isolated(|it| it.read(clock, &real_ns)).flatten() };
    let Some(ns) = ns else { return read_real() };
    // SAFETY: the caller's pointer is valid for writes.
    unsafe { time.write(timespec { tv_sec: ns / SECOND_NS, tv_nsec: ns % SECOND_NS }) };
    0
}

/// # Safety
/// As for connect(2): `address` must be valid for reads of `length` bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn connect(socket: c_int, address: *const sockaddr, length: socklen_t) -> c_int {
    // SAFETY: the caller vouches for these bytes.
    let bytes = || unsafe { std::slice::from_raw_parts(address.cast(), length as usize) };
    if !address.is_null()
        && refuses(|| ip_address(bytes()).map_or("a local socket".to_owned(), |it| it.to_string()))
    {
        // SAFETY: each thread has its own errno.
        unsafe { *libc::__errno_location() = libc::ENETUNREACH };
        return -1;
    }
    // SAFETY: this is the system call behind libc's function, with the caller's arguments.
    unsafe { libc::syscall(libc::SYS_connect, socket, address, length) as c_int }
}

/// The resolver's own connections do not pass through [`connect`].
///
/// # Safety
/// As for getaddrinfo(3).
#[unsafe(no_mangle)]
unsafe extern "C" fn getaddrinfo(
    name: *const c_char,
    service: *const c_char,
    hints: *const addrinfo,
    found: *mut *mut addrinfo,
) -> c_int {
    type Lookup =
        unsafe extern "C" fn(*const c_char, *const c_char, *const addrinfo, *mut *mut addrinfo) -> c_int;
    // SAFETY: the caller's name is a C string.
    if !name.is_null() && refuses(|| format!("{:?}", unsafe { CStr::from_ptr(name) })) {
        return libc::EAI_FAIL;
    }
    // SAFETY: the next definition is libc's, which has this signature and gets the caller's arguments.
    unsafe {
        let next = libc::dlsym(libc::RTLD_NEXT, c"getaddrinfo".as_ptr());
        std::mem::transmute::<*mut c_void, Option<Lookup>>(next)
            .map_or(libc::EAI_FAIL, |next| next(name, service, hints, found))
    }
}

/// The function of a new thread. `pthread_exit` unwinds through it.
type Routine = unsafe extern "C-unwind" fn(*mut c_void) -> *mut c_void;

/// What a new thread takes over from the isolated thread that starts it.
struct Inheritance {
    isolation: Arc<Isolation>,
    routine: Routine,
    argument: *mut c_void,
}

/// Only here is it known which thread starts which, and so to which of the tests in the process a thread belongs.
///
/// # Safety
/// As for pthread_create(3).
#[unsafe(no_mangle)]
unsafe extern "C" fn pthread_create(
    thread: *mut pthread_t,
    attributes: *const pthread_attr_t,
    routine: Routine,
    argument: *mut c_void,
) -> c_int {
    type Create = unsafe extern "C" fn(*mut pthread_t, *const pthread_attr_t, Routine, *mut c_void) -> c_int;
    // SAFETY: the next definition is libc's, which has this signature.
    let next = unsafe {
        std::mem::transmute::<*mut c_void, Option<Create>>(libc::dlsym(
            libc::RTLD_NEXT,
            c"pthread_create".as_ptr(),
        ))
    };
    let Some(create) = next else { return libc::ENOSYS };
    let inherited = if ACCESS.get() == Access::Machine { None } else { with_isolation(Arc::clone) };
    let Some(isolation) = inherited else {
        // SAFETY: these are the caller's arguments.
        return unsafe { create(thread, attributes, routine, argument) };
    };
    let inheritance = Box::into_raw(Box::new(Inheritance { isolation, routine, argument }));
    // SAFETY: the box belongs to the new thread, and is freed here only if there is none.
    unsafe {
        let error = create(thread, attributes, run_without_network, inheritance.cast());
        if error != 0 {
            drop(Box::from_raw(inheritance));
        }
        error
    }
}

/// # Safety
/// `inheritance` must come from a `Box<Inheritance>` that nothing else uses.
unsafe extern "C-unwind" fn run_without_network(inheritance: *mut c_void) -> *mut c_void {
    // SAFETY: the caller vouches for the box.
    let Inheritance { isolation, routine, argument } =
        *unsafe { Box::from_raw(inheritance.cast::<Inheritance>()) };
    ISOLATION.set(Some(isolation));
    ACCESS.set(Access::Clock);
    // SAFETY: the caller of `pthread_create` has given these two for each other.
    unsafe { routine(argument) }
}

impl Isolation {
    /// In ns; `None` for the clocks of processor time.
    fn read(&self, clock: clockid_t, real_ns: &dyn Fn() -> i64) -> Option<i64> {
        let start_ns = match clock {
            libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI => self.start_unix_ns,
            libc::CLOCK_MONOTONIC
            | libc::CLOCK_MONOTONIC_COARSE
            | libc::CLOCK_MONOTONIC_RAW
            | libc::CLOCK_BOOTTIME => *self.start_monotonic_ns.get_or_init(real_ns),
            _ => return None,
        };
        let step_ns = if self.readings.fetch_add(1, Relaxed) < MOST_READINGS { 0 } else { READING_NS };
        Some(start_ns.saturating_add_unsigned(self.elapsed_ns.fetch_add(step_ns, Relaxed)))
    }
}

fn if_isolated<T>(call: impl FnOnce(&Arc<Isolation>) -> T) -> Option<T> {
    if ACCESS.get() == Access::Nothing { with_isolation(call) } else { None }
}

fn with_isolation<T>(call: impl FnOnce(&Arc<Isolation>) -> T) -> Option<T> {
    ISOLATION.try_with(|it| it.try_borrow().ok()?.as_ref().map(call)).ok()?
}

fn refuses(target: impl FnOnce() -> String) -> bool {
    let access = ACCESS.get();
    if access == Access::Machine {
        return false;
    }
    let target = target();
    let is_first = with_isolation(|it| it.refused.set(target.clone()).is_ok()).unwrap_or(true);
    // Such a thread can outlive its case, which then cannot fail. The test harness would swallow an `eprintln!`.
    if access == Access::Clock && is_first {
        let line = format!(
            "rcsim: a thread that a simulation has started tried to reach {target} on the real network, which rcsim refused\n"
        );
        _ = stderr().write_all(line.as_bytes());
    }
    true
}

/// Reads a `sockaddr_in` or a `sockaddr_in6`.
fn ip_address(bytes: &[u8]) -> Option<SocketAddr> {
    let port = u16::from_be_bytes(*bytes.get(2..)?.first_chunk()?);
    match c_int::from(u16::from_ne_bytes(*bytes.first_chunk()?)) {
        libc::AF_INET => Some((*bytes.get(4..)?.first_chunk::<4>()?, port).into()),
        libc::AF_INET6 => Some((*bytes.get(8..)?.first_chunk::<16>()?, port).into()),
        _ => None,
    }
}
