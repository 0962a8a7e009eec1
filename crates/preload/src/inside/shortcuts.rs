//! Answers frequent calls without a round trip. The driver executes them later, and checks the predicted result.

use core::mem::take;
use core::ptr::copy_nonoverlapping;

use super::baton::with_mailbox;
use super::forward::{append, spare_room, write_length};
use super::{linux, queries};
use crate::channel::{Mailbox, Shortcut};

/// The result of a call, if a shortcut determines it.
///
/// # Safety
/// The arguments must be valid for the call.
pub(super) unsafe fn predict(number: i64, arguments: &[u64; 6]) -> Option<i64> {
    if queries::is_running() {
        return None;
    }
    with_mailbox(|mailbox| {
        // SAFETY: the caller vouches for the arguments.
        let length = matches!(number, linux::WRITE | linux::WRITEV)
            .then(|| unsafe { write_length(number, arguments) });
        let room = spare_room(&mailbox.calls)?;
        let result = match (number, length) {
            (_, Some(length)) if length <= room => write(shortcut(mailbox, arguments[0])?, length as u32),
            // SAFETY: as above.
            (linux::READ, _) => unsafe { read(mailbox, arguments) },
            (linux::EPOLL_CTL, _) => change_watch(mailbox, arguments),
            // SAFETY: as above.
            (linux::GETPEERNAME, _) => unsafe { peer_address(shortcut(mailbox, arguments[0])?, arguments) },
            (linux::SETSOCKOPT, _) => socket(mailbox, arguments[0]).map(|_| 0),
            (linux::CLOSE, _) => socket(mailbox, arguments[0]).map(take).map(|_| 0),
            _ => None,
        }?;
        // SAFETY: as above.
        unsafe { append(&mut mailbox.calls, number, arguments, result) };
        Some(result)
    })
}

fn shortcut(mailbox: &mut Mailbox, descriptor: u64) -> Option<&mut Shortcut> {
    mailbox.shortcuts.get_mut(..mailbox.shortcut_count)?.get_mut(descriptor as u32 as usize)
}

fn socket(mailbox: &mut Mailbox, descriptor: u64) -> Option<&mut Shortcut> {
    shortcut(mailbox, descriptor).filter(|shortcut| shortcut.flags & Shortcut::SOCKET != 0)
}

/// # Safety
/// The arguments must be valid for `getpeername`.
unsafe fn peer_address(shortcut: &Shortcut, &[_, buffer, length, ..]: &[u64; 6]) -> Option<i64> {
    let (length, needed) = (length as *mut u32, shortcut.peer.len() as u32);
    // SAFETY: `length` points to the size of the buffer.
    unsafe {
        if shortcut.flags & Shortcut::HAS_PEER == 0 || *length < needed {
            return None;
        }
        (buffer as *mut [u8; 16]).write(shortcut.peer);
        *length = needed;
    }
    Some(0)
}

fn write(shortcut: &mut Shortcut, length: u32) -> Option<i64> {
    shortcut.write_room = shortcut.write_room.checked_sub(length).filter(|_| length > 0)?;
    Some(length.into())
}

/// # Safety
/// The arguments must be valid for `read`.
unsafe fn read(mailbox: &mut Mailbox, &[descriptor, buffer, wanted, ..]: &[u64; 6]) -> Option<i64> {
    let shortcut = shortcut(mailbox, descriptor).filter(|_| wanted > 0)?;
    if shortcut.read_length == 0 {
        return (shortcut.flags & Shortcut::THEN_EMPTY != 0).then_some(-linux::EAGAIN);
    }
    if wanted > shortcut.read_length.into() && shortcut.flags & Shortcut::COMPLETE == 0 {
        return None;
    }
    let (start, length) = (shortcut.read_start, wanted.min(shortcut.read_length.into()) as u32);
    shortcut.read_start += length;
    shortcut.read_length -= length;
    let bytes = &mailbox.read_ahead.bytes()[start as usize..][..length as usize];
    // SAFETY: the buffer has room for `wanted` bytes.
    unsafe { copy_nonoverlapping(bytes.as_ptr(), buffer as *mut u8, bytes.len()) };
    Some(length.into())
}

fn change_watch(mailbox: &mut Mailbox, &[poller, operation, descriptor, ..]: &[u64; 6]) -> Option<i64> {
    let (before, after) = match operation {
        _ if poller != mailbox.poller => return None,
        1 => (Shortcut::UNWATCHED, Shortcut::WATCHED),
        2 => (Shortcut::WATCHED, Shortcut::UNWATCHED),
        3 => (Shortcut::WATCHED, Shortcut::WATCHED),
        _ => return None,
    };
    let shortcut = shortcut(mailbox, descriptor).filter(|shortcut| shortcut.flags & before != 0)?;
    shortcut.flags = shortcut.flags & !before | after;
    Some(0)
}
