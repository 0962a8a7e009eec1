//! Makes the library visible to debuggers, and invisible in the server's stack traces.

use core::ffi::{c_char, c_void};
use core::slice;

use super::linux::{self, system_call};
use super::{Global, decimal};
use crate::channel::LIBRARY_DESCRIPTOR;

/// The public beginning of `link_map`.
#[repr(C)]
struct LoadedObject {
    base: usize,
    path: *const c_char,
    dynamic_section: usize,
    next: *mut LoadedObject,
}

/// The beginning of `r_debug`, where debuggers find the loaded libraries.
#[repr(C)]
struct LoaderState {
    version: i32,
    first: *mut LoadedObject,
}

// Linking libgcc also spares `pthread_cancel` from loading it in the middle of a crash report.
#[link(name = "gcc_s")]
unsafe extern "C" {
    pub(super) fn _Unwind_Backtrace(
        visit: unsafe extern "C" fn(*mut c_void, *mut c_void) -> i32,
        trace: *mut c_void,
    ) -> i32;
    pub(super) fn _Unwind_GetIP(frame: *mut c_void) -> usize;
    pub(super) fn _Unwind_GetRegionStart(frame: *mut c_void) -> usize;
}

// The answers of a function that visits frames.
pub(super) const CONTINUE: i32 = 0;
pub(super) const STOP: i32 = 5;

unsafe extern "C" {
    static _r_debug: LoaderState;
}

/// The first address of the library, and an address after its code.
static EXTENT: Global<(usize, usize)> = Global::new((0, 0));
static PATH: Global<[u8; 32]> = Global::new([0; _]);

/// Replaces `/proc/self` in the library's path with the process ID. A debugger would otherwise open one of its own
/// descriptors, and might wait for it forever.
pub(super) fn publish_library_path() {
    // SAFETY: the call has no arguments.
    let id = unsafe { system_call(linux::GETPID, []) } as u32;
    let mut path = [0; _];
    let mut first = [0; _];
    let mut second = [0; _];
    let parts =
        [b"/proc/", decimal(id, &mut first), b"/fd/", decimal(LIBRARY_DESCRIPTOR as u32, &mut second)];
    path.iter_mut().zip(parts.into_iter().flatten()).for_each(|(place, byte)| *place = *byte);
    PATH.set(path);
    // SAFETY: the loader has completed its list, and frees the path of an object only when it unloads the object.
    unsafe {
        let mut next = _r_debug.first;
        while let Some(object) = next.as_mut() {
            if object.base != 0
                && (object.base..object.dynamic_section).contains(&(visit_frame as *const () as usize))
            {
                EXTENT.set((object.base, object.dynamic_section));
                object.path = PATH.as_ptr().cast();
            }
            next = object.next;
        }
    }
}

/// The load address of the program, and the address of its dynamic section.
pub(super) fn program() -> (usize, usize) {
    // SAFETY: the program is the first object in the loader's list.
    unsafe { ((*_r_debug.first).base, (*_r_debug.first).dynamic_section) }
}

struct Trace<'a> {
    addresses: &'a mut [usize],
    length: usize,
}

/// Like the original, but without the frames of this library.
///
/// # Safety
/// The buffer must have room for `capacity` addresses.
#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn backtrace(buffer: *mut usize, capacity: i32) -> i32 {
    // SAFETY: the caller vouches for the buffer, and `visit_frame` gets the trace that it expects.
    unsafe {
        let mut trace =
            Trace { addresses: slice::from_raw_parts_mut(buffer, capacity.max(0) as usize), length: 0 };
        _Unwind_Backtrace(visit_frame, (&raw mut trace).cast());
        trace.length as i32
    }
}

unsafe extern "C" fn visit_frame(frame: *mut c_void, trace: *mut c_void) -> i32 {
    // SAFETY: the unwinder passes a valid frame, and the trace of `backtrace`.
    let (address, trace) = unsafe { (_Unwind_GetIP(frame), &mut *trace.cast::<Trace<'_>>()) };
    if address == 0 || trace.length == trace.addresses.len() {
        return STOP;
    }
    let (start, end) = EXTENT.get();
    if !(start..end).contains(&address) {
        trace.addresses[trace.length] = address;
        trace.length += 1;
    }
    CONTINUE
}
