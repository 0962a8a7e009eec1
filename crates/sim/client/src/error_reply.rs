//! Interprets error replies to operations (RD-2, RD-6, RD-8, RD-12).

use std::net::SocketAddr;
use std::sync::Arc;

use rcsim_protocol::Slot;

use crate::slot_map::endpoint_ip;

/// An error reply, interpreted by the client. Each of them proves that the command had no effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ErrorReply {
    /// The slot belongs to another node.
    Moved(Slot, SocketAddr),
    /// The next command goes to another node, preceded by ASKING. The slot map stays.
    Ask(SocketAddr),
    /// Any other error, with its text.
    Other(Arc<str>),
}

impl ErrorReply {
    /// Interprets an error reply of the node `asked`.
    pub(crate) fn read(text: &str, asked: SocketAddr) -> ErrorReply {
        let refused = || ErrorReply::Other(text.into());
        match text.split_ascii_whitespace().next().unwrap_or_default() {
            "MOVED" => {
                redirection(text, asked).map_or_else(refused, |(slot, to)| ErrorReply::Moved(slot, to))
            }
            "ASK" => redirection(text, asked).map_or_else(refused, |(_, to)| ErrorReply::Ask(to)),
            _ => refused(),
        }
    }
}

/// Parses the slot and the address in `MOVED 3999 127.0.0.1:6381`; an IPv6 address has no brackets.
fn redirection(text: &str, asked: SocketAddr) -> Option<(Slot, SocketAddr)> {
    let mut words = text.split_ascii_whitespace().skip(1);
    let slot = words.next()?.parse().ok().and_then(Slot::new)?;
    let (endpoint, port) = words.next()?.rsplit_once(':')?;
    Some((slot, SocketAddr::new(endpoint_ip(endpoint, asked)?, port.parse().ok()?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> ErrorReply {
        let asked = "10.0.0.9:7009".parse().expect("an address");
        ErrorReply::read(text, asked)
    }

    #[test]
    fn rd_16_redirections_name_a_node_in_three_ways() {
        let slot = Slot::new(3999).expect("a slot");
        let moved = |text: &str| ErrorReply::Moved(slot, text.parse().expect("an address"));
        assert_eq!(read("MOVED 3999 10.0.0.1:6381"), moved("10.0.0.1:6381"));
        assert_eq!(read("MOVED 3999 ::1:6381"), moved("[::1]:6381"));
        assert_eq!(read("MOVED 3999 :6381"), moved("10.0.0.9:6381"));
    }

    #[test]
    fn a_redirection_without_a_node_is_an_ordinary_error() {
        assert_eq!(read("MOVED nowhere"), ErrorReply::Other("MOVED nowhere".into()));
    }
}
