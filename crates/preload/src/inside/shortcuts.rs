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
            // SAFETY: as above.
            (linux::SETSOCKOPT, _) if !unsafe { is_plain_option(arguments) } => None,
            (linux::SETSOCKOPT, _) => socket(mailbox, arguments[0]).map(|_| 0),
            (linux::FCNTL, _) => status_flags(shortcut(mailbox, arguments[0])?, arguments),
            // SAFETY: as above.
            (linux::CONNECT, _) => unsafe { connect(shortcut(mailbox, arguments[0])?, arguments) },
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

/// Whether an option is one that servers set on each connection, with a value that Linux accepts.
///
/// # Safety
/// The arguments must be valid for `setsockopt`.
unsafe fn is_plain_option(&[_, level, name, value, length, _]: &[u64; 6]) -> bool {
    const SOL_SOCKET: u32 = 1;
    const SO_SNDBUF: u32 = 7;
    const IPPROTO_TCP: u32 = 6;
    const TCP_KEEPCNT: u32 = 6;
    if value == 0 || (length as u32) < 4 {
        return false;
    }
    // SAFETY: the value has at least 4 bytes.
    match (level as u32, name as u32, unsafe { (value as *const i32).read_unaligned() }) {
        // It changes the room for writes.
        (SOL_SOCKET, SO_SNDBUF, _) => false,
        (IPPROTO_TCP, TCP_KEEPCNT, count) => (1..=127).contains(&count),
        (IPPROTO_TCP, _, number) => (1..=32_767).contains(&number),
        _ => true,
    }
}

/// F_GETFL and F_SETFL, with which a server makes each socket non-blocking.
fn status_flags(shortcut: &mut Shortcut, &[_, command, flags, ..]: &[u64; 6]) -> Option<i64> {
    const F_GETFL: u32 = 3;
    const F_SETFL: u32 = 4;
    const O_RDWR: u32 = 2;
    const O_NONBLOCK: u32 = 0o4000;
    match command as u32 {
        _ if shortcut.flags & Shortcut::PRIVATE == 0 => None,
        F_GETFL if shortcut.flags & Shortcut::NONBLOCKING == 0 => Some(O_RDWR.into()),
        F_GETFL => Some((O_RDWR | O_NONBLOCK).into()),
        F_SETFL if flags as u32 == O_RDWR | O_NONBLOCK => {
            shortcut.flags |= Shortcut::NONBLOCKING;
            Some(0)
        }
        _ => None,
    }
}

/// A server connects to each node that is down ten times a second.
///
/// # Safety
/// The arguments must be valid for `connect`.
unsafe fn connect(shortcut: &mut Shortcut, &[_, address, length, ..]: &[u64; 6]) -> Option<i64> {
    const NEEDED: u32 = Shortcut::PRIVATE | Shortcut::NONBLOCKING | Shortcut::UNUSED;
    const AF_INET: u16 = 2;
    const EINPROGRESS: i64 = 115;
    let is_whole = address != 0 && length as u32 as usize == shortcut.peer.len();
    // SAFETY: an address begins with its family.
    if shortcut.flags & NEEDED != NEEDED
        || !is_whole
        || unsafe { (address as *const u16).read_unaligned() } != AF_INET
    {
        return None;
    }
    shortcut.flags &= !Shortcut::UNUSED;
    Some(-EINPROGRESS)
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
