//! Replaces `getaddrinfo` and `gethostbyname`, which would read files of the machine and ask its name servers.

use core::ffi::{CStr, c_char, c_void};
use core::mem::MaybeUninit;
use core::net::Ipv4Addr;
use core::ptr::null_mut;
use core::str::FromStr;

use super::Global;
use super::forward::{self, Interruption};
use crate::channel::request;

const AF_INET: u16 = 2;

/// `addrinfo`, followed by the memory for its socket address, as `freeaddrinfo` expects it.
#[repr(C)]
pub struct AddressInfo {
    flags: i32,
    family: i32,
    socket_type: i32,
    protocol: i32,
    address_length: u32,
    address: *mut [u16; 14],
    canonical_name: *mut c_char,
    next: *mut AddressInfo,
    storage: [u16; 14],
}

/// Gives one address for TCP.
///
/// # Safety
/// The arguments must be valid for the original.
#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn getaddrinfo(
    name: *const c_char,
    service: *const c_char,
    hints: *const [i32; 2],
    result: *mut *mut AddressInfo,
) -> i32 {
    const SOCK_STREAM: i32 = 1;
    const IPPROTO_TCP: i32 = 6;
    const EAI_MEMORY: i32 = -10;
    unsafe extern "C" {
        fn malloc(size: usize) -> *mut c_void;
    }
    let mut storage = [0_u16; 14];
    // SAFETY: `hints` is null or begins with the flags and the family, the strings are null or valid, and `storage` has
    // room for any IP socket address.
    unsafe {
        let [flags, family] = hints.as_ref().copied().unwrap_or_default();
        let arguments =
            [name as u64, service as u64, flags as u64, family as u64, &raw mut storage as u64, 0];
        let length = convert(name, service, family, &mut storage)
            .unwrap_or_else(|| forward::call(request::RESOLVE, arguments, Interruption::NONE));
        if length < 0 {
            return length as i32;
        }
        let info = malloc(size_of::<AddressInfo>()).cast::<AddressInfo>();
        if info.is_null() {
            return EAI_MEMORY;
        }
        info.write(AddressInfo {
            flags,
            family: storage[0].into(),
            socket_type: SOCK_STREAM,
            protocol: IPPROTO_TCP,
            address_length: length as u32,
            address: &raw mut (*info).storage,
            canonical_name: null_mut(),
            next: null_mut(),
            storage,
        });
        *result = info;
    }
    0
}

/// `hostent`.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct HostEntry {
    name: *mut c_char,
    aliases: *mut *mut c_char,
    family: i32,
    address_length: i32,
    addresses: *mut *mut c_char,
}

/// What a [`HostEntry`] points to. The name follows it.
#[repr(C)]
struct HostData {
    /// The list of addresses. Its end also serves as the empty list of aliases.
    addresses: [*mut c_char; 2],
    ip: [u8; 16],
}

/// Gives one address in an entry that the next call overwrites.
///
/// # Safety
/// The name must be a string.
#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn gethostbyname2(name: *const c_char, family: i32) -> *mut HostEntry {
    const ROOM: usize = 512;
    static BUFFER: Global<[u8; ROOM]> = Global::new([0; _]);
    static ENTRY: Global<MaybeUninit<HostEntry>> = Global::new(MaybeUninit::uninit());
    unsafe extern "C" {
        safe fn __h_errno_location() -> *mut i32;
    }
    let entry = ENTRY.as_ptr().cast();
    let buffer = BUFFER.as_ptr().cast();
    let mut result = null_mut();
    // SAFETY: the caller vouches for the name, and the other memory is ours.
    unsafe { gethostbyname2_r(name, family, entry, buffer, ROOM, &raw mut result, __h_errno_location()) };
    result
}

/// [`gethostbyname2`] for IPv4.
///
/// # Safety
/// The name must be a string.
#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn gethostbyname(name: *const c_char) -> *mut HostEntry {
    // SAFETY: the caller vouches for the name.
    unsafe { gethostbyname2(name, AF_INET.into()) }
}

/// [`gethostbyname2_r`] for IPv4.
///
/// # Safety
/// The arguments must be valid for the original.
#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn gethostbyname_r(
    name: *const c_char,
    entry: *mut HostEntry,
    buffer: *mut u8,
    room: usize,
    result: *mut *mut HostEntry,
    error: *mut i32,
) -> i32 {
    // SAFETY: the caller vouches for the arguments.
    unsafe { gethostbyname2_r(name, AF_INET.into(), entry, buffer, room, result, error) }
}

/// Gives one address in the caller's memory.
///
/// # Safety
/// The arguments must be valid for the original.
#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn gethostbyname2_r(
    name: *const c_char,
    family: i32,
    entry: *mut HostEntry,
    buffer: *mut u8,
    room: usize,
    result: *mut *mut HostEntry,
    error: *mut i32,
) -> i32 {
    const NETDB_INTERNAL: i32 = -1;
    const HOST_NOT_FOUND: i32 = 1;
    const ERANGE: i32 = 34;
    let mut address = [0_u8; 28];
    let padding = buffer.align_offset(align_of::<HostData>());
    let arguments = [name as u64, 0, 0, family as u64, &raw mut address as u64, 0];
    // SAFETY: the caller vouches for the arguments, `address` has room for any IP socket address, and the buffer is
    // checked to have room for the data and the name.
    unsafe {
        let name_length = CStr::from_ptr(name).count_bytes() + 1;
        *result = null_mut();
        if room < padding + size_of::<HostData>() + name_length {
            *error = NETDB_INTERNAL;
            return ERANGE;
        }
        if forward::call(request::RESOLVE, arguments, Interruption::NONE) < 0 {
            *error = HOST_NOT_FOUND;
            return 0;
        }
        let family = u16::from_ne_bytes([address[0], address[1]]);
        let found = if family == AF_INET { &address[4..8] } else { &address[8..24] };
        let mut ip = [0; 16];
        ip[..found.len()].copy_from_slice(found);
        let data = buffer.add(padding).cast::<HostData>();
        let copy = data.add(1).cast::<c_char>();
        let addresses = (&raw mut (*data).addresses).cast::<*mut c_char>();
        // The name may be that of the last result.
        copy.copy_from(name, name_length);
        data.write(HostData { addresses: [(&raw mut (*data).ip).cast(), null_mut()], ip });
        let family = family.into();
        let address_length = found.len() as i32;
        entry.write(HostEntry { name: copy, aliases: addresses.add(1), family, address_length, addresses });
        *result = entry;
    }
    0
}

/// Converts a numeric IPv4 address and port without a round trip, and returns the length of the result. A server does
/// this for every attempt to reach a node that is down.
///
/// # Safety
/// The strings must be null or valid.
unsafe fn convert(
    name: *const c_char,
    service: *const c_char,
    family: i32,
    storage: &mut [u16; 14],
) -> Option<i64> {
    // SAFETY: the caller vouches for the strings.
    let (ip, port): (Ipv4Addr, u16) = unsafe { (parse(name)?, parse(service)?) };
    if family != 0 && family != AF_INET.into() {
        return None;
    }
    let [a, b, c, d] = ip.octets();
    storage[..4].copy_from_slice(&[
        AF_INET,
        port.to_be(),
        u16::from_ne_bytes([a, b]),
        u16::from_ne_bytes([c, d]),
    ]);
    Some(16)
}

/// # Safety
/// The string must be null or valid.
unsafe fn parse<T: FromStr>(text: *const c_char) -> Option<T> {
    // SAFETY: the caller vouches for the string.
    (!text.is_null()).then(|| unsafe { CStr::from_ptr(text) })?.to_str().ok()?.parse().ok()
}
