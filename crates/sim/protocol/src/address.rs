//! The address of a node (rule ND-15).

use std::fmt;
use std::net::IpAddr;

/// Maximum length of a node's IP or host name, in bytes; on the wire a final NUL follows (rule WR-1).
pub const MAX_HOST_LEN: usize = 45;

/// The host of a node: an IP address, or the text that it announces instead, such as a host name (rule CF-13).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum NodeHost {
    /// An IP address.
    Ip(IpAddr),
    /// Any other text, such as a host name. Each node resolves it by itself.
    Text(HostText),
}

/// A short text. Shorter ones are padded with NUL, so equal texts are equal bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HostText([u8; MAX_HOST_LEN]);

impl HostText {
    fn bytes(&self) -> &[u8] {
        let end = self.0.iter().position(|byte| *byte == 0).unwrap_or(MAX_HOST_LEN);
        &self.0[..end]
    }
}

impl NodeHost {
    /// The host that this text names; `None` if it is empty. As in Redis the text ends at the first NUL, and is cut off if it
    /// is too long.
    pub fn from_bytes(bytes: &[u8]) -> Option<NodeHost> {
        let mut text = [0; MAX_HOST_LEN];
        let kept = bytes.iter().take(MAX_HOST_LEN).take_while(|byte| **byte != 0);
        text.iter_mut().zip(kept).for_each(|(place, byte)| *place = *byte);
        let text = HostText(text);
        let ip = std::str::from_utf8(text.bytes()).ok().and_then(|text| text.parse::<IpAddr>().ok());
        match ip {
            // An IP in another spelling (`::0001`) remains a text. The parser accepts only one spelling of IPv4.
            Some(ip) if ip.is_ipv4() || ip.to_string().as_bytes() == text.bytes() => Some(NodeHost::Ip(ip)),
            _ => (!text.bytes().is_empty()).then_some(NodeHost::Text(text)),
        }
    }

    /// The text as it stands on the wire, without its final NUL.
    pub fn to_bytes(&self) -> Vec<u8> {
        match self {
            NodeHost::Ip(ip) => ip.to_string().into_bytes(),
            NodeHost::Text(text) => text.bytes().to_vec(),
        }
    }

    /// The IP address, if it is one.
    pub fn ip(&self) -> Option<IpAddr> {
        match self {
            NodeHost::Ip(ip) => Some(*ip),
            NodeHost::Text(text) => std::str::from_utf8(text.bytes()).ok()?.parse().ok(),
        }
    }
}

impl From<IpAddr> for NodeHost {
    fn from(ip: IpAddr) -> NodeHost {
        NodeHost::Ip(ip)
    }
}

impl fmt::Display for NodeHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            // Quicker than the standard library: each line of each nodes.conf has one.
            NodeHost::Ip(IpAddr::V4(ip)) if f.width().is_none() => {
                let mut digits = itoa::Buffer::new();
                let separators = ["", ".", ".", "."];
                let mut octets = separators.into_iter().zip(ip.octets());
                octets.try_for_each(|(dot, octet)| {
                    f.write_str(dot).and_then(|()| f.write_str(digits.format(octet)))
                })
            }
            NodeHost::Ip(ip) => ip.fmt(f),
            NodeHost::Text(text) => String::from_utf8_lossy(text.bytes()).fmt(f),
        }
    }
}

impl fmt::Debug for NodeHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Debug for HostText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&String::from_utf8_lossy(self.bytes()), f)
    }
}

/// The address of a node as its peers know it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeAddress {
    /// The node's IP address, or the text that it announces instead; `None` while unknown, and after an id mismatch wiped
    /// it (rules HS-7, HS-10).
    pub ip: Option<NodeHost>,
    /// Client port; 0 while unknown.
    pub port: u16,
    /// Bus port; 0 while unknown.
    pub cport: u16,
    /// The plaintext client port where `port` is a TLS port; else 0.
    pub pport: u16,
}

impl NodeAddress {
    /// The address of a node that listens for clients on `port` and for the bus on `port + 10000` (rule CF-4).
    pub const fn new(ip: IpAddr, port: u16) -> NodeAddress {
        NodeAddress { ip: Some(NodeHost::Ip(ip)), port, cport: port.wrapping_add(10000), pport: 0 }
    }

    /// The IP as text; empty while unknown.
    pub fn ip_text(&self) -> String {
        self.ip.map(|ip| ip.to_string()).unwrap_or_default()
    }

    /// The IP address; `None` if it is unknown, or a host name.
    pub fn literal_ip(&self) -> Option<IpAddr> {
        self.ip.and_then(|host| host.ip())
    }

    /// Whether IP, client port and bus port are equal, as rules GS-10 and HS-9 compare them.
    pub fn same_place(&self, other: &NodeAddress) -> bool {
        (self.port, self.cport) == (other.port, other.cport) && self.ip == other.ip
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cf_13_any_text_may_stand_in_the_place_of_an_ip() {
        let shown = |text: &str| NodeHost::from_bytes(text.as_bytes()).map(|host| host.to_string());
        for text in ["10.0.0.1", "::1", "::0001", "redis-1.example", "some host", "10.1"] {
            assert_eq!(shown(text).as_deref(), Some(text));
        }
        assert_eq!((shown(""), shown("\0x")), (None, None));
        assert_eq!(shown(&"x".repeat(60)), Some("x".repeat(MAX_HOST_LEN)), "46 bytes with the final NUL");
        assert_eq!(NodeHost::from_bytes(b"::0001").and_then(|host| host.ip()), "::1".parse().ok());
        assert_eq!(NodeHost::from_bytes(b"redis-1").and_then(|host| host.ip()), None);
    }
}
