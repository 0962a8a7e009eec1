//! `vfork` and `execve` in a user's program.
//!
//! The child of `vfork` is an ordinary fork, for which its parent waits. It shares no memory, but `posix_spawn` reports
//! its errors in the parent's stack frame, so the changes to that frame are copied back.

use core::ffi::{CStr, c_char};

use super::forward::{self, Interruption};
use super::linux::{self, Context, pad};
use super::{Global, inputs, trap};
use crate::channel::{Area, CallHeader, STACK_LIMIT, request};

const CLONE_VM: u64 = 0x100;
const CLONE_VFORK: u64 = 0x4000;
/// The bytes that Linux allows for the arguments and the environment.
const LONGEST_STRINGS: usize = STACK_LIMIT as usize / 4;

/// The innermost part of a stack.
type Frame = [u32; 192];

/// In a child with a stack of its own: where the parent's stack ends, and what was there at the fork.
static PARENT_FRAME: Global<Option<(u64, Frame)>> = Global::new(None);

/// Whether a call creates a process in another way than the C library's `fork`.
pub(super) fn is_special_fork(number: i64, arguments: &[u64; 6]) -> bool {
    matches!(number, linux::FORK | linux::VFORK) || number == linux::CLONE && arguments[0] & CLONE_VFORK != 0
}

/// # Safety
/// The arguments must be valid for the call, and the context must be that of its signal.
pub(super) unsafe fn fork(number: i64, arguments: &[u64; 6], context: *mut Context) -> i64 {
    const SIGCHLD: u64 = 17;
    let mut arguments = match number {
        linux::FORK => pad([SIGCHLD]),
        linux::VFORK => pad([SIGCHLD | CLONE_VFORK]),
        _ => *arguments,
    };
    arguments[0] &= !CLONE_VM;
    // SAFETY: the caller vouches for the arguments. The frames of a thread's callers, and its storage or the process's
    // arguments above them, are larger than a `Frame`.
    unsafe {
        let id = trap::finish_clone(
            forward::call(linux::CLONE, arguments, Interruption::NONE),
            &arguments,
            context,
        );
        // On arm64, `vfork` passes the stack that it is on.
        if id == 0 && ![0, (*context).registers[Context::STACK_POINTER]].contains(&arguments[1]) {
            let address = core::mem::replace(&mut (*context).registers[Context::STACK_POINTER], arguments[1]);
            PARENT_FRAME.set(Some((address, (address as *const Frame).read_unaligned())));
        }
        while id > 0 && forward::request(request::AWAIT_EXEC, id as u64) == -linux::EINTR {}
        id
    }
}

/// Must precede the end of the process.
pub(super) fn copy_frame_to_parent() {
    let Some((start, frame)) = PARENT_FRAME.take() else { return };
    for (address, old) in (start..).step_by(size_of::<u32>()).zip(frame) {
        // SAFETY: `fork` has read the same memory, and the request writes only to the parent's.
        unsafe {
            let new = (address as *const u32).read_unaligned();
            if new != old {
                forward::call(request::WRITE_TO_PARENT, pad([address, new.into()]), Interruption::NONE);
            }
        }
    }
}

/// # Safety
/// The arguments must be valid for `execve`.
pub(super) unsafe fn is_too_long(arguments: &[u64; 6]) -> bool {
    // SAFETY: the caller vouches for the arrays.
    let all = unsafe { strings(arguments[1]).chain(strings(arguments[2])) };
    all.map(|string| string.len() + size_of::<usize>()).sum::<usize>() > LONGEST_STRINGS
}

/// The second input has the arguments and then the variables, each with its zero byte. Argument 3 counts the former.
///
/// # Safety
/// The arguments must be valid for `execve`.
pub(super) unsafe fn append_execve(calls: &mut Area, mut header: CallHeader) {
    let [_, words, variables, ..] = header.arguments;
    // SAFETY: the caller vouches for the path and the arrays.
    unsafe {
        let [path, _] = inputs::of_call(linux::EXECVE, &header.arguments);
        let all = || strings(words).chain(strings(variables));
        header.arguments[3] = strings(words).count() as u64;
        header.input_lengths = [path.len(), all().map(<[u8]>::len).sum()];
        calls.push_all([&header.encode()[..], path]);
        calls.push_all(all());
    }
}

/// # Safety
/// The address must be 0, or that of an array of strings which ends with a null pointer.
unsafe fn strings(array: u64) -> impl Iterator<Item = &'static [u8]> {
    // SAFETY: the caller vouches for the array.
    (0..).map_while(move |index| unsafe {
        let string = *(array as *const *const c_char).wrapping_add(index).as_ref()?;
        (!string.is_null()).then(|| CStr::from_ptr(string).to_bytes_with_nul())
    })
}
