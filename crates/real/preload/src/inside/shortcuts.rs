//! Answers frequent calls without a round trip. The driver executes them later, and checks the predicted result.

use core::mem::take;
use core::ptr::copy_nonoverlapping;

use super::baton::with_mailbox;
use super::forward::{append, spare_room, write_length};
use super::{linux, queries};
use crate::channel::{Endpoint, Mailbox, Shortcut};

const AF_INET: u16 = 2;
const SOL_SOCKET: u32 = 1;
const IPPROTO_TCP: u32 = 6;
const O_NONBLOCK: u32 = 0o4000;
const O_CLOEXEC: u32 = 0o200_0000;
/// The size of a `sockaddr_in`.
const ADDRESS_SIZE: u32 = 16;

/// The result of a call, if a shortcut determines it.
///
/// # Safety
/// The arguments must be valid for the call.
pub(super) unsafe fn predict(number: i64, arguments: &[u64; 6]) -> Option<i64> {
    if queries::is_running() {
        // A snapshot sleeps after each key if the server has such a delay, but no time passes in a query.
        let is_sleep = matches!(number, linux::NANOSLEEP | linux::CLOCK_NANOSLEEP);
        return (is_sleep && queries::is_taking_snapshot()).then_some(0);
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
            (linux::GETPEERNAME, _) => unsafe {
                store_address(connection(mailbox, arguments[0])?.peer, arguments)
            },
            // SAFETY: as above.
            (linux::GETSOCKNAME, _) => unsafe {
                store_address(connection(mailbox, arguments[0])?.local, arguments)
            },
            // SAFETY: as above.
            (linux::GETSOCKOPT, _) => unsafe { take_error(socket(mailbox, arguments[0])?, arguments) },
            (linux::SOCKET, _) => create_socket(mailbox, arguments),
            (linux::ACCEPT4, _) => accept_nothing(mailbox, arguments),
            // SAFETY: as above.
            (linux::SETSOCKOPT, _) if !unsafe { is_plain_option(arguments) } => None,
            (linux::SETSOCKOPT, _) => socket(mailbox, arguments[0]).map(|_| 0),
            (linux::FCNTL, _) => status_flags(shortcut(mailbox, arguments[0])?, arguments),
            // SAFETY: as above.
            (linux::CONNECT, _) => unsafe { connect(shortcut(mailbox, arguments[0])?, arguments) },
            (linux::CLOSE, _) => socket(mailbox, arguments[0]).map(close),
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

fn connection(mailbox: &mut Mailbox, descriptor: u64) -> Option<&mut Shortcut> {
    shortcut(mailbox, descriptor).filter(|shortcut| shortcut.flags & Shortcut::HAS_PEER != 0)
}

/// The descriptor that the next new file gets.
fn free_descriptor(mailbox: &Mailbox) -> Option<usize> {
    let mut shortcuts = mailbox.shortcuts.get(..mailbox.shortcut_count)?.iter();
    shortcuts.position(|it| it.flags == Shortcut::FREE).filter(|&it| (it as u64) < mailbox.descriptor_limit)
}

fn create_socket(mailbox: &mut Mailbox, &[family, kind, protocol, ..]: &[u64; 6]) -> Option<i64> {
    const SOCK_STREAM: u32 = 1;
    let is_tcp = family as u32 == AF_INET.into()
        && kind as u32 & !(O_NONBLOCK | O_CLOEXEC) == SOCK_STREAM
        && matches!(protocol as u32, 0 | IPPROTO_TCP);
    let descriptor = free_descriptor(mailbox)?;
    if !is_tcp {
        return None;
    }
    let mode = if kind as u32 & O_NONBLOCK == 0 { 0 } else { Shortcut::NONBLOCKING };
    mailbox.shortcuts[descriptor].flags =
        Shortcut::SOCKET | Shortcut::UNWATCHED | Shortcut::PRIVATE | Shortcut::UNUSED | mode;
    Some(descriptor as i64)
}

fn close(shortcut: &mut Shortcut) -> i64 {
    *shortcut = Shortcut { flags: Shortcut::FREE, ..Shortcut::default() };
    0
}

/// A server accepts until no connection is left. Without a free descriptor, the error would be EMFILE.
fn accept_nothing(mailbox: &mut Mailbox, &[listener, _, _, flags, ..]: &[u64; 6]) -> Option<i64> {
    const NEEDED: u32 = Shortcut::NOTHING_TO_ACCEPT | Shortcut::NONBLOCKING;
    if flags as u32 & !(O_NONBLOCK | O_CLOEXEC) != 0 {
        return None;
    }
    free_descriptor(mailbox)?;
    (shortcut(mailbox, listener)?.flags & NEEDED == NEEDED).then_some(-linux::EAGAIN)
}

/// # Safety
/// The arguments must be valid for `getpeername`.
unsafe fn store_address(end: Endpoint, &[_, buffer, length, ..]: &[u64; 6]) -> Option<i64> {
    let mut address = [0; ADDRESS_SIZE as usize];
    let length = length as *mut u32;
    address[..2].copy_from_slice(&AF_INET.to_ne_bytes());
    address[2..4].copy_from_slice(&end.port);
    address[4..8].copy_from_slice(&end.ip);
    // SAFETY: `length` points to the size of the buffer.
    unsafe {
        if *length < ADDRESS_SIZE {
            return None;
        }
        (buffer as *mut [u8; _]).write(address);
        *length = ADDRESS_SIZE;
    }
    Some(0)
}

/// SO_ERROR, from which a server learns how a `connect` has ended.
///
/// # Safety
/// The arguments must be valid for `getsockopt`.
unsafe fn take_error(shortcut: &mut Shortcut, &[_, level, name, value, length, _]: &[u64; 6]) -> Option<i64> {
    const SO_ERROR: u32 = 4;
    // SAFETY: `length` points to the size of the value.
    unsafe {
        if (level as u32, name as u32) != (SOL_SOCKET, SO_ERROR) || *(length as *const u32) != 4 {
            return None;
        }
        (value as *mut i32).write_unaligned(take(&mut shortcut.error));
    }
    Some(0)
}

/// Whether an option is one that servers set on each connection, with a value that Linux accepts.
///
/// # Safety
/// The arguments must be valid for `setsockopt`.
unsafe fn is_plain_option(&[_, level, name, value, length, _]: &[u64; 6]) -> bool {
    const SO_SNDBUF: u32 = 7;
    const TCP_KEEPCNT: u32 = 6;
    const TCP_SYNCNT: u32 = 7;
    if value == 0 || (length as u32) < 4 {
        return false;
    }
    // SAFETY: the value has at least 4 bytes.
    match (level as u32, name as u32, unsafe { (value as *const i32).read_unaligned() }) {
        // This option changes the room for writes.
        (SOL_SOCKET, SO_SNDBUF, _) => false,
        (IPPROTO_TCP, TCP_KEEPCNT | TCP_SYNCNT, count) => (1..=127).contains(&count),
        (IPPROTO_TCP, _, number) => (1..=32_767).contains(&number),
        _ => true,
    }
}

/// F_GETFL and F_SETFL, with which a server makes each socket non-blocking.
fn status_flags(shortcut: &mut Shortcut, &[_, command, flags, ..]: &[u64; 6]) -> Option<i64> {
    const F_GETFL: u32 = 3;
    const F_SETFL: u32 = 4;
    const O_RDWR: u32 = 2;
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
    const EINPROGRESS: i64 = 115;
    let is_whole = address != 0 && length as u32 == ADDRESS_SIZE;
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
    if length == 0 {
        return None;
    }
    shortcut.write_room = shortcut.write_room.checked_sub(length)?;
    Some(length.into())
}

/// # Safety
/// The arguments must be valid for `read`.
unsafe fn read(mailbox: &mut Mailbox, &[descriptor, buffer, wanted, ..]: &[u64; 6]) -> Option<i64> {
    let shortcut = shortcut(mailbox, descriptor)?;
    if wanted == 0 {
        return None;
    }
    if shortcut.read_length == 0 && shortcut.flags & Shortcut::THEN_END != 0 {
        return Some(0);
    }
    if shortcut.read_length == 0 {
        return (shortcut.flags & Shortcut::THEN_EMPTY != 0).then_some(-linux::EAGAIN);
    }
    if wanted > shortcut.read_length.into() && shortcut.flags & Shortcut::COMPLETE == 0 {
        return None;
    }
    let start = shortcut.read_start;
    let length = wanted.min(shortcut.read_length.into()) as u32;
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
