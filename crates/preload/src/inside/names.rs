//! Replaces `getaddrinfo` and `gethostbyname`, which would read files of the machine and ask its name servers.

use core::ffi::{CStr, c_char};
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
        safe fn malloc(size: usize) -> *mut AddressInfo;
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
        let info = malloc(size_of::<AddressInfo>());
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

/// Gives one IPv4 address in a `hostent`, which the next call overwrites.
///
/// # Safety
/// The name must be a string.
#[cfg_attr(preloaded, unsafe(no_mangle))]
pub unsafe extern "C" fn gethostbyname(name: *const c_char) -> *mut [u64; 4] {
    static ADDRESS: Global<[u32; 4]> = Global::new([0; _]);
    static LIST: Global<[u64; 2]> = Global::new([0; _]);
    static ENTRY: Global<[u64; 4]> = Global::new([0; _]);
    let (address, list) = (ADDRESS.as_ptr() as u64, LIST.as_ptr() as u64);
    // SAFETY: the caller vouches for the name, and `ADDRESS` has the size of a `sockaddr_in`.
    if unsafe {
        forward::call(request::RESOLVE, [name as u64, 0, 0, AF_INET.into(), address, 0], Interruption::NONE)
    } < 0
    {
        return null_mut();
    }
    let (ip, no_aliases, length_and_family) = (address + 4, list + 8, 4 << 32 | u64::from(AF_INET));
    LIST.set([ip, 0]);
    ENTRY.set([name as u64, no_aliases, length_and_family, list]);
    ENTRY.as_ptr()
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
