//! Socket addresses in the layout of Linux, and name resolution.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4};

use libc::{AF_INET, AF_INET6};
use rcsim_process_api::Output;

use super::Kernel;
use super::call::{Call, CallResult, Stores, fail, field};
use super::scheduler::Answer;

pub(super) fn family_of(ip: IpAddr) -> i32 {
    if ip.is_ipv4() { AF_INET } else { AF_INET6 }
}

pub(super) fn unspecified(family: i32) -> IpAddr {
    if family == AF_INET6 { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() }
}

fn loopback(family: i32) -> IpAddr {
    if family == AF_INET6 { Ipv6Addr::LOCALHOST.into() } else { Ipv4Addr::LOCALHOST.into() }
}

/// The address that a socket of a family is given.
pub(super) fn decode_for(family: i32, bytes: &[u8]) -> CallResult<SocketAddr> {
    let port = u16::from_be_bytes(field(bytes, 2));
    match u16::from_ne_bytes(field(bytes, 0)).into() {
        _ if bytes.len() < if family == AF_INET6 { 24 } else { 16 } => fail(libc::EINVAL),
        AF_INET if family == AF_INET => Ok((field::<4>(bytes, 4), port).into()),
        AF_INET6 if family == AF_INET6 => Ok((field::<16>(bytes, 8), port).into()),
        _ => fail(libc::EAFNOSUPPORT),
    }
}

fn encode(address: SocketAddr) -> Vec<u8> {
    match address {
        SocketAddr::V4(address) => encode_v4(address).to_vec(),
        SocketAddr::V6(address) => {
            let head = [(AF_INET6 as u16).to_ne_bytes(), address.port().to_be_bytes()];
            [head.as_flattened(), &[0; 4], &address.ip().octets(), &[0; 4]].concat()
        }
    }
}

fn encode_v4(address: SocketAddrV4) -> [u8; 16] {
    let mut bytes = [0; _];
    bytes[..2].copy_from_slice(&(AF_INET as u16).to_ne_bytes());
    bytes[2..4].copy_from_slice(&address.port().to_be_bytes());
    bytes[4..8].copy_from_slice(&address.ip().octets());
    bytes
}

/// Returns an address from a call whose arguments 1 and 2 are a buffer and its length.
pub(super) fn store(address: SocketAddr, call: &Call<'_>, stores: &mut Stores) {
    store_bytes(&encode(address), call, stores);
}

pub(super) fn store_bytes(bytes: &[u8], call: &Call<'_>, stores: &mut Stores) {
    let capacity = u32::from_ne_bytes(field(call.inputs[0], 0));
    stores.put(call.arguments[1], &bytes[..bytes.len().min(capacity as usize)]);
    stores.put_int(call.arguments[2], bytes.len() as i32);
}

impl Kernel {
    /// `getaddrinfo`. Its errors are negative results, not values of `errno`.
    pub(super) fn resolve(&mut self, call: &Call<'_>) -> CallResult {
        const EAI_ADDRFAMILY: i64 = -9;
        let [name, service] = call.inputs.map(String::from_utf8_lossy);
        let flags = call.int(2);
        let family = call.int(3);
        let Ok(port) = (if service.is_empty() { Ok(0) } else { service.parse() }) else {
            return Ok(libc::EAI_SERVICE.into());
        };
        let ip = match (name.parse(), self.threads.take_answer()) {
            (Ok(ip), _) | (_, Some(Answer::Address(Some(ip)))) => ip,
            _ if call.arguments[0] == 0 && flags & libc::AI_PASSIVE != 0 => unspecified(family),
            _ if call.arguments[0] == 0 => loopback(family),
            (_, answer) if answer.is_some() || name.is_empty() || flags & libc::AI_NUMERICHOST != 0 => {
                return Ok(libc::EAI_NONAME.into());
            }
            _ if name == "localhost" => loopback(family),
            _ if self.is_user_program() && name == self.machine.host_name() => self.network.own_ip(),
            _ => return self.ask_host(|request| Output::Resolve(request, name.into_owned())),
        };
        if family != libc::AF_UNSPEC && family != family_of(ip) {
            return Ok(EAI_ADDRFAMILY);
        }
        let bytes = encode(SocketAddr::new(ip, port));
        self.stores.put(call.arguments[4], &bytes);
        Ok(bytes.len() as i64)
    }
}
