//! The calls with several buffers on a Unix socket, where one call is one message and can carry descriptors.

use core::ptr::copy_nonoverlapping;

use super::forward::{self, Interruption};
use super::linux::{self, pad, system_call};
use super::{inputs, memory};
use crate::channel::{LARGEST_TRANSFER, request};

/// `msghdr`.
#[repr(C)]
pub(super) struct Message {
    pub(super) name: u64,
    pub(super) name_length: u32,
    pub(super) vectors: u64,
    pub(super) vector_count: u64,
    pub(super) control: u64,
    pub(super) control_length: u64,
    pub(super) flags: u32,
}

/// `None` for other calls and other files, and for a message that is a plain write.
///
/// # Safety
/// The arguments must be valid for the call.
pub(super) unsafe fn call(number: i64, arguments: [u64; 6], interruption: Interruption) -> Option<i64> {
    const EAFNOSUPPORT: i64 = 97;
    let [descriptor, second, third, ..] = arguments;
    let message = second as *const Message;
    // SAFETY: the caller vouches for the arguments, and the requests name the same memory.
    let result = unsafe {
        let receive = |arguments| forward::call(request::RECEIVE_MESSAGE, arguments, interruption);
        match number {
            linux::READV if third as u32 > 1 => receive(pad([descriptor, second, third])),
            linux::RECVMSG => {
                receive(pad([descriptor, (*message).vectors, (*message).vector_count, third, second]))
            }
            linux::SENDMSG if (*message).name != 0 || (*message).control_length != 0 => {
                send(descriptor, &*message, third, interruption)
            }
            _ => return None,
        }
    };
    (result != -EAFNOSUPPORT).then_some(result)
}

/// Joins the parts in memory of its own, because other threads may send while this one waits.
///
/// # Safety
/// The arguments must be valid for `sendmsg`.
unsafe fn send(descriptor: u64, message: &Message, flags: u64, interruption: Interruption) -> i64 {
    const READ_AND_WRITE: u64 = 3;
    const PRIVATE: u64 = 2 | memory::MAP_ANONYMOUS;
    let room = LARGEST_TRANSFER as u64;
    let vectors = pad([0, message.vectors, message.vector_count]);
    // SAFETY: the caller vouches for the parts, and no more than `room` bytes are copied to the new mapping.
    unsafe {
        let buffer = memory::map([0, room, READ_AND_WRITE, PRIVATE, u64::MAX, 0]);
        if buffer < 0 {
            return buffer;
        }
        let buffer = buffer as u64;
        let mut length = 0;
        let mut append = |[address, wanted]: [u64; 2]| {
            let part = inputs::bytes(address, wanted.min(room - length));
            copy_nonoverlapping(part.as_ptr(), (buffer + length) as *mut u8, part.len());
            length += part.len() as u64;
            part.len() as u64
        };
        let name = append([message.name, message.name_length.into()]);
        let control = append([message.control, message.control_length]);
        forward::vectors(&vectors).iter().for_each(|&vector| _ = append(vector));
        let result = forward::call(
            request::SEND_MESSAGE,
            [descriptor, buffer, length, flags, name, control],
            interruption,
        );
        system_call(linux::MUNMAP, [buffer, room]);
        result
    }
}
