//! The address under which clients reach the nodes, where it is not the one that the gateway listens on.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::str::FromStr;

use rcsim_protocol::settings::BUS_PORT_DISTANCE;

/// The longest host name that a server accepts.
const MAX_HOST_NAME: usize = 255;

/// The host and the ports that nodes announce to clients, for a gateway in a container with mapped ports.
///
/// It is written `HOST`, `HOST:PORT` or `HOST:PORT,PORT,…`, with an IPv6 address in brackets. The ports stand for those
/// of the gateway in their order, and continue from the last one. Without any, the real ports are announced.
///
/// ```
/// let announcement: rcsim_gateway::Announcement = "localhost:17000".parse()?;
/// # Ok::<(), String>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Announcement {
    host: String,
    ports: Vec<u16>,
}

impl FromStr for Announcement {
    type Err = String;

    fn from_str(text: &str) -> Result<Announcement, String> {
        let (host, ports) = match text.rsplit_once(':') {
            Some((host, ports)) if !host.contains(':') || host.ends_with(']') => (host, Some(ports)),
            _ => (text, None),
        };
        let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
        let is_name = (1..=MAX_HOST_NAME).contains(&host.len())
            && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte));
        if !host.parse().map_or(is_name, is_one_host) {
            return Err(format!("\"{host}\" is not the name or the IP address of one host"));
        }
        let mut announcement = Announcement { host: host.to_owned(), ports: Vec::new() };
        for word in ports.into_iter().flat_map(|ports| ports.split(',')) {
            let port = word.parse().ok().filter(|port| *port > 0);
            announcement.ports.push(port.ok_or(format!("\"{word}\" is not a port: ports are 1 to 65535"))?);
        }
        Ok(announcement)
    }
}

impl fmt::Display for Announcement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') { write!(f, "[{}]", self.host) } else { f.write_str(&self.host) }?;
        let mut ports = self.ports.iter().enumerate();
        ports.try_for_each(|(index, port)| write!(f, "{}{port}", if index == 0 { ':' } else { ',' }))
    }
}

impl Announcement {
    /// The real ports at this address.
    pub(crate) fn of_ip(ip: IpAddr) -> Announcement {
        Announcement { host: ip.to_string(), ports: Vec::new() }
    }

    /// `None` if the host has a name instead.
    pub(crate) fn ip(&self) -> Option<IpAddr> {
        self.host.parse().ok()
    }

    /// `None` if the host has an IP address instead.
    pub(crate) fn host_name(&self) -> Option<&str> {
        self.ip().is_none().then_some(&self.host)
    }

    /// The port that clients dial for the `real` port with this index; `None` if it would be above 65535.
    pub(crate) fn port(&self, index: usize, real: u16) -> Option<u16> {
        let Some(last) = self.ports.len().checked_sub(1) else { return Some(real) };
        self.ports[index.min(last)].checked_add(index.saturating_sub(last).try_into().ok()?)
    }

    /// `host:port`
    pub(crate) fn endpoint(&self, port: u16) -> String {
        let host = &self.host;
        if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
    }
}

/// Whether a client can connect to this address.
pub(crate) fn is_one_host(ip: IpAddr) -> bool {
    let plain = ip.to_canonical();
    !(plain.is_unspecified() || plain.is_multicast() || plain == Ipv4Addr::BROADCAST)
}

/// The cluster bus port of a simulated node. Where it would be too high, it wraps around.
pub(crate) fn bus_port(port: u16) -> u16 {
    port.checked_add(BUS_PORT_DISTANCE).unwrap_or_else(|| port - (u16::MAX - BUS_PORT_DISTANCE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn announced_ports_follow_the_list_and_continue_from_its_end() {
        let endpoints = |text: &str| {
            let it: Announcement = text.parse().expect(text);
            [0, 1, 2].map(|index| {
                it.port(index, 7000 + index as u16).map(|port| it.endpoint(port)).unwrap_or_default()
            })
        };
        assert_eq!(endpoints("cache"), ["cache:7000", "cache:7001", "cache:7002"]);
        assert_eq!(endpoints("::1"), ["[::1]:7000", "[::1]:7001", "[::1]:7002"]);
        assert_eq!(endpoints("[::1]:900,80"), ["[::1]:900", "[::1]:80", "[::1]:81"]);
        assert_eq!(endpoints("127.0.0.1:65535"), ["127.0.0.1:65535", "", ""]);
    }

    #[test]
    fn what_no_client_can_dial_is_refused() {
        for text in
            ["", ":7000", "0.0.0.0", "[::]:1", "::ffff:0.0.0.0", "224.0.0.1", "a b", "a:0", "a:", "a:1,x"]
        {
            assert!(text.parse::<Announcement>().is_err(), "{text}");
        }
    }
}
