//! The constructor of the library, which runs before any code of the server.

use core::ffi::c_char;

use super::baton::{self, with_mailbox};
use super::linux::{self, system_call};
use super::{
    counters, debugging, forward, openssl, pages, processor, queries, real_clocks, sanitizer, threads, trap,
    user_program,
};
use crate::channel::{CHANNEL_DESCRIPTOR, LOADER_VARIABLES, STACK_LIMIT, request};

const AT_EXECFN: u64 = 31;

#[cfg(preloaded)]
#[used]
#[unsafe(link_section = ".init_array")]
static CONSTRUCTOR: unsafe extern "C" fn(i32, *const *const c_char, *const *const c_char) = start;

/// Takes over the process, and waits until the driver lets it run.
///
/// # Safety
/// Only the dynamic loader may call this, with the arguments of `main`.
pub unsafe extern "C" fn start(_: i32, arguments: *const *const c_char, environment: *const *const c_char) {
    const AT_PAGESZ: u64 = 6;
    const AT_ENTRY: u64 = 9;
    const AT_RANDOM: u64 = 25;
    const AT_SYSINFO_EHDR: u64 = 33;
    const PR_SET_NAME: u64 = 15;
    const PR_SET_PTRACER: u64 = 0x5961_6d61;
    const RLIMIT_CORE: u64 = 4;

    // SAFETY: the caller vouches for both arrays.
    unsafe { restart_with_usual_stack_limit(arguments, environment) };
    baton::connect();
    // SAFETY: the environment is the one on the initial stack.
    let [entry_point, vdso, path, page_size] = [AT_ENTRY, AT_SYSINFO_EHDR, AT_EXECFN, AT_PAGESZ]
        .map(|key| unsafe { auxiliary_value(environment, key) });
    pages::set_size(page_size);
    queries::set_entry_point(entry_point);
    if with_mailbox(|mailbox| mailbox.setup.saves_counts != 0) {
        counters::prepare_to_save();
        return baton::disconnect();
    }
    baton::die_with_driver();
    counters::hide();
    sanitizer::prepare(path);
    if with_mailbox(|mailbox| mailbox.setup.is_user_program != 0) {
        user_program::begin();
        // Go seeds its maps and its scheduler with these bytes.
        let seed = [with_mailbox(|mailbox| mailbox.process_id); 4];
        // SAFETY: Linux has put 16 bytes at this address on the stack.
        unsafe { (auxiliary_value(environment, AT_RANDOM) as *mut [i32; 4]).write_unaligned(seed) };
    } else {
        // A server copies its environment to the heap, where the length of LD_LIBRARY_PATH would move everything else.
        // SAFETY: the array is writable, and the driver has put these variables at its end.
        unsafe {
            environment
                .cast_mut()
                .add(count_variables(environment) - LOADER_VARIABLES)
                .write(core::ptr::null())
        };
    }
    // Any process of the same user may attach a debugger.
    linux::set_attribute(PR_SET_PTRACER, u64::MAX);
    // SAFETY: there is always a program name.
    linux::set_attribute(PR_SET_NAME, unsafe { *arguments } as u64);
    // A limit of 1 byte also stops core dumps that go to a pipe, which ignore a limit of 0.
    let core_limit = [1_u64, 1];
    // A user's program maps files through the channel's descriptor.
    let first_unused = CHANNEL_DESCRIPTOR as u64 + u64::from(user_program::is_running());
    // SAFETY: the array has the layout of `rlimit`, and nothing uses the descriptors that rcsim has leaked to us.
    unsafe {
        system_call(linux::SETRLIMIT, [RLIMIT_CORE, core_limit.as_ptr() as u64]);
        system_call(linux::CLOSE_RANGE, [first_unused, u32::MAX.into()]);
    }
    debugging::publish_library_path();
    threads::register_main();
    replace_real_thread_state();
    if !user_program::is_running() {
        queries::prepare();
    }
    real_clocks::forbid(vdso);
    trap::install();
    forward::request(request::START, arguments as u64);
    if user_program::is_running() {
        openssl::replace_generator();
    }
}

/// The stack limit decides the size of thread stacks and the layout of memory, so a process that has inherited an unusual
/// one starts again. Setting it earlier would need a `fork` of rcsim, which is slow.
///
/// # Safety
/// The arguments must be valid for `execve`.
unsafe fn restart_with_usual_stack_limit(arguments: *const *const c_char, environment: *const *const c_char) {
    const RLIMIT_STACK: u64 = 3;
    let mut limits = [STACK_LIMIT; 2];
    // SAFETY: the array has the layout of `rlimit`, and the caller vouches for the rest.
    unsafe {
        system_call(linux::GETRLIMIT, [RLIMIT_STACK, &raw mut limits as u64]);
        let usual = [STACK_LIMIT, limits[1]];
        if limits != usual && system_call(linux::SETRLIMIT, [RLIMIT_STACK, usual.as_ptr() as u64]) == 0 {
            system_call(
                linux::EXECVE,
                [auxiliary_value(environment, AT_EXECFN), arguments as u64, environment as u64],
            );
        }
    }
}

/// Replaces the values that differ from run to run in the C library: they appear in crash reports.
fn replace_real_thread_state() {
    unsafe extern "C" {
        static environ: *const *const c_char;
    }
    // SAFETY: the address lies in glibc's control block. The ID is replaced only if it is found there. The two secrets
    // are replaced only if the C library has not been initialised, so that nothing has used them yet.
    unsafe {
        let id = processor::thread_id_address();
        if i64::from(*id) == system_call(linux::GETPID, []) {
            *id = with_mailbox(|mailbox| mailbox.process_id) as u32;
        }
        if environ.is_null() {
            processor::set_secrets([0x5ca1_ab1e_c0ff_ee00, 0x0ddb_a115_0dec_ade5]);
        }
    }
}

/// # Safety
/// `environment` must end with a null pointer.
unsafe fn count_variables(environment: *const *const c_char) -> usize {
    // SAFETY: the caller vouches for the array.
    (0..).take_while(|&index| !unsafe { *environment.add(index) }.is_null()).count()
}

/// An entry of the auxiliary vector, or 0.
///
/// # Safety
/// `environment` must be the array on the initial stack, which the vector follows.
unsafe fn auxiliary_value(environment: *const *const c_char, key: u64) -> u64 {
    // SAFETY: a null pointer ends the environment, and the key 0 ends the vector.
    unsafe {
        let vector = environment.add(count_variables(environment) + 1).cast::<[u64; 2]>();
        let mut entries = (0..).map(|index| *vector.add(index)).take_while(|entry| entry[0] != 0);
        entries.find(|entry| entry[0] == key).map_or(0, |entry| entry[1])
    }
}
