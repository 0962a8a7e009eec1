//! The seccomp filter and the handlers of real signals.
//!
//! The server's own signal handlers and masks exist only in the driver, so it cannot block or replace these handlers.

use super::forward::{self, Interruption};
use super::linux::{self, Context, SignalInfo, system_call};
use super::{baton, processor};
use super::{clock, counters, hang, memory, queries, real_clocks, subprocesses, threads, user_program};
use crate::channel::{CHANNEL_DESCRIPTOR, HANG_SIGNAL, request};

const SIGSYS: i32 = 31;
/// SIGILL, SIGTRAP, SIGBUS, SIGFPE and SIGSEGV.
const FAULTS: [i32; 5] = [4, 5, 7, 8, 11];

/// Calls that only concern the memory of the process, and whose result is the same on every machine.
const HARMLESS: [i64; 6] =
    [linux::RT_SIGRETURN, linux::MADVISE, linux::MUNMAP, linux::MPROTECT, linux::MREMAP, linux::BRK];

/// From here on, no system call of the server reaches Linux.
pub(super) fn install() {
    const SIG_SETMASK: u64 = 2;

    set_handler(SIGSYS, on_system_call);
    FAULTS.into_iter().for_each(|signal| set_handler(signal, on_fault));
    set_handler(HANG_SIGNAL, hang::start_stepping);
    let empty_mask = 0_u64;
    // SAFETY: the pointer is valid for the 8 bytes of a mask.
    unsafe { system_call(linux::RT_SIGPROCMASK, [SIG_SETMASK, &raw const empty_mask as u64, 0, 8]) };

    install_filter();
}

fn set_handler(signal: i32, handler: extern "C" fn(i32, *mut SignalInfo, *mut Context)) {
    const SA_SIGINFO: u64 = 4;
    // Handlers nest, and switch to other threads.
    const SA_NODEFER: u64 = 0x4000_0000;
    // Only the threads of a user's program have a stack for signals.
    const SA_ONSTACK: u64 = 0x800_0000;
    // SAFETY: the handler has the signature that SA_SIGINFO asks for.
    unsafe {
        processor::set_handler(signal, handler as *const () as u64, SA_SIGINFO | SA_NODEFER | SA_ONSTACK)
    };
}

/// An instruction of a classic BPF program: the operation, two relative jumps, and a constant.
#[derive(Clone, Copy)]
#[repr(C)]
struct Instruction(u16, u8, u8, u32);

const LOAD: u16 = 0x20;
const JUMP_IF_EQUAL: u16 = 0x15;
const JUMP_IF_SET: u16 = 0x45;
const RETURN: u16 = 0x06;
const ALLOW: Instruction = Instruction(RETURN, 0, 0, 0x7fff_0000);
const TRAP: Instruction = Instruction(RETURN, 0, 0, 0x3_0000);
const KILL: Instruction = Instruction(RETURN, 0, 0, 0x8000_0000);

/// The index of an argument, a jump instruction, and its constant.
type ArgumentTest = (u32, u16, u64);

/// The real calls of the library, each with a test of one argument. It makes no others, unless a stray write has changed
/// its variables; then a call such as `kill` or `unlink` must not reach the machine.
const OWN_CALLS: [(i64, Option<ArgumentTest>); 9] = [
    (linux::FUTEX, None),
    (processor::OWN_CALL, None),
    (linux::SIGALTSTACK, None),
    (linux::GETPPID, None),
    (linux::EXIT_GROUP, None),
    (linux::MMAP, Some((3, JUMP_IF_SET, memory::MAP_ANONYMOUS))),
    (linux::CLONE, Some((0, JUMP_IF_EQUAL, baton::FORK_FLAGS))),
    (linux::PRCTL, Some((0, JUMP_IF_EQUAL, linux::PR_SET_PDEATHSIG))),
    (linux::WRITE, Some((0, JUMP_IF_EQUAL, 2))),
];

/// The further ones that copy a user's program.
const BRANCH_CALLS: [(i64, Option<ArgumentTest>); 3] = [
    (linux::OPENAT, Some((0, JUMP_IF_EQUAL, super::branch::NO_FOLDER))),
    (linux::DUP3, Some((1, JUMP_IF_EQUAL, CHANNEL_DESCRIPTOR as u64))),
    (linux::CLOSE, None),
];

/// Returns the program and its length.
fn filter_program() -> ([Instruction; 96], usize) {
    // The offsets in `seccomp_data`.
    const NUMBER: u32 = 0;
    const ARCHITECTURE: u32 = 4;
    const ADDRESS: u32 = 8;
    const ARGUMENTS: u32 = 16;

    let mut program = [KILL; _];
    let mut length = 0;
    let mut append = |instructions: &[Instruction]| {
        program[length..][..instructions.len()].copy_from_slice(instructions);
        length += instructions.len();
    };
    let load = |offset: u32| Instruction(LOAD, 0, 0, offset);
    let require = |offset: u32, test: u16, value: u32, otherwise: Instruction| {
        [load(offset), Instruction(test, 1, 0, value), otherwise]
    };
    // Under `int 0x80` the numbers of the harmless calls mean `unlink` and `execve`.
    append(&require(ARCHITECTURE, JUMP_IF_EQUAL, processor::AUDIT_ARCHITECTURE, KILL));
    append(&[load(NUMBER)]);
    if user_program::is_running() {
        // A copy needs all memory. So MADV_DONTFORK is ignored, and MADV_WIPEONFORK is unknown, as before Linux 4.14.
        let answer = |errno: i64| Instruction(RETURN, 0, 0, 0x5_0000 | errno as u32);
        append(&[Instruction(JUMP_IF_EQUAL, 0, 6, linux::MADVISE as u32), load(ARGUMENTS + 8 * 2)]);
        append(&[Instruction(JUMP_IF_EQUAL, 0, 1, 10), answer(0)]);
        append(&[Instruction(JUMP_IF_EQUAL, 0, 1, 18), answer(linux::EINVAL), ALLOW]);
    }
    for number in HARMLESS {
        append(&[Instruction(JUMP_IF_EQUAL, 0, 1, number as u32), ALLOW]);
    }
    let address = linux::permitted_address();
    append(&require(ADDRESS, JUMP_IF_EQUAL, address as u32, TRAP));
    append(&require(ADDRESS + 4, JUMP_IF_EQUAL, (address >> 32) as u32, TRAP));
    append(&[load(NUMBER)]);
    if user_program::is_running() {
        // A user's program's shared mappings of files are parts of the channel's file.
        append(&[Instruction(JUMP_IF_EQUAL, 0, 3, linux::MMAP as u32), load(ARGUMENTS + 8 * 4)]);
        append(&[Instruction(JUMP_IF_EQUAL, 0, 1, CHANNEL_DESCRIPTOR as u32), ALLOW, load(NUMBER)]);
    }
    let branch_calls = if user_program::is_running() { &BRANCH_CALLS[..] } else { &[] };
    for &(number, condition) in OWN_CALLS.iter().chain(branch_calls) {
        append(&[Instruction(JUMP_IF_EQUAL, 0, if condition.is_some() { 4 } else { 1 }, number as u32)]);
        if let Some((index, test, value)) = condition {
            append(&require(ARGUMENTS + 8 * index, test, value as u32, KILL));
        }
        append(&[ALLOW]);
    }
    append(&[KILL]);
    (program, length)
}

fn install_filter() {
    const PR_SET_NO_NEW_PRIVS: u64 = 38;
    const SET_MODE_FILTER: u64 = 1;
    // The filter is no security boundary, so it need not turn on the slow mitigations of speculative execution.
    const SPEC_ALLOW: u64 = 4;

    let (program, length) = filter_program();
    let description = [length as u64, program.as_ptr() as u64];
    linux::set_attribute(PR_SET_NO_NEW_PRIVS, 1);
    // SAFETY: `description` has the layout of `sock_fprog`.
    if unsafe { system_call(linux::SECCOMP, [SET_MODE_FILTER, SPEC_ALLOW, description.as_ptr() as u64]) } != 0
    {
        linux::fail("cannot install a seccomp filter; it needs Linux 4.17 or later, and no emulator");
    }
}

extern "C" fn on_system_call(_: i32, info: *mut SignalInfo, context: *mut Context) {
    // SAFETY: while the mailbox is lent, only a sanitizer makes system calls, for its fatal report.
    unsafe { baton::reclaim_mailbox() };
    // SAFETY: Linux passes a valid context.
    let (number, arguments) = unsafe { (*context).system_call() };
    // SAFETY: the server has made this call with these arguments.
    let forward = || unsafe { forward::call(number, arguments, Interruption { info, context }) };
    let result = match number {
        linux::FUTEX if hang::is_unwinding() => 0,
        // SAFETY: as above.
        linux::MMAP if arguments[3] & memory::MAP_ANONYMOUS != 0 => unsafe { memory::map(arguments) },
        // SAFETY: as above.
        _ if user_program::is_running() && subprocesses::is_special_fork(number, &arguments) => unsafe {
            subprocesses::fork(number, &arguments, context)
        },
        // SAFETY: as above.
        linux::CLONE => unsafe { finish_clone(forward(), &arguments, context) },
        linux::EXIT => {
            threads::clear_id();
            forward()
        }
        // SAFETY: the program has made this call with these arguments.
        _ if user_program::is_running() => unsafe {
            user_program::call(number, arguments, Interruption { info, context })
        },
        _ => forward(),
    };
    // SAFETY: Linux passes a valid context.
    unsafe { (*context).registers[Context::RESULT] = result as u64 };
}

/// Creates the thread or the process that the driver has granted.
///
/// # Safety
/// The arguments must be valid for `clone`, and the context must be that of its signal.
pub(super) unsafe fn finish_clone(result: i64, arguments: &[u64; 6], context: *const Context) -> i64 {
    const CLONE_THREAD: u64 = 0x1_0000;
    const CLONE_CHILD_SETTID: u64 = 0x100_0000;
    if result < 0 {
        return result;
    }
    let place = (result >> 32) as usize;
    let id = result as u32;
    if arguments[0] & CLONE_THREAD != 0 {
        // SAFETY: the caller vouches for the arguments.
        unsafe { threads::create(place, arguments, &*context) };
    } else if baton::fork(place) {
        if arguments[0] & CLONE_CHILD_SETTID != 0 {
            // SAFETY: as above.
            unsafe { (arguments[3] as *mut u32).write(id) };
        }
        clock::end_iteration();
        counters::clear();
        return 0;
    }
    id.into()
}

extern "C" fn on_fault(signal: i32, info: *mut SignalInfo, context: *mut Context) {
    // SAFETY: while the mailbox is lent, this is an invalid pointer, or a step of a hung process.
    unsafe { baton::reclaim_mailbox() };
    // SAFETY: Linux passes valid pointers.
    if unsafe { hang::handle_step(signal, &mut *context) || real_clocks::handle_fault(&*info, &mut *context) }
    {
        return;
    }
    if queries::is_running() {
        queries::abandon();
    }
    // SAFETY: no argument is a pointer.
    unsafe { forward::call(request::FAULT, linux::pad([signal as u64]), Interruption { info, context }) };
}
