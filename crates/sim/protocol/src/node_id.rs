//! Node ids: 40 characters that identify a node permanently (rule ND-2).

use std::fmt;
use std::str::FromStr;

use thiserror::Error;

const HEX: &[u8; 16] = b"0123456789abcdef";

/// The id of a node: 40 characters. A node chooses random hex digits for itself. Of received ids only the length is
/// checked (rule GS-13), and ids in commands may use `[a-z0-9]` (rule ND-2).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId([u8; 40]);

/// A text that is not 40 characters of `[a-z0-9]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("a node id is 40 characters of a-z and 0-9")]
pub struct InvalidNodeId;

impl NodeId {
    /// Forty zero bytes: no node, in a header's `slaveof` field (rule WR-2).
    pub const NOBODY: NodeId = NodeId([0; 40]);

    /// Creates an id from its raw bytes in a message.
    pub const fn from_bytes(bytes: [u8; 40]) -> NodeId {
        NodeId(bytes)
    }

    /// The raw bytes, as in a message.
    pub const fn as_bytes(&self) -> &[u8; 40] {
        &self.0
    }

    /// The id of 40 lower-case hex digits that these 160 bits give.
    pub fn from_random(bits: [u64; 3]) -> NodeId {
        let mut text = [0; 40];
        for (index, character) in text.iter_mut().enumerate() {
            *character = HEX[(bits[index / 16] >> (index % 16 * 4) & 15) as usize];
        }
        NodeId(text)
    }

    /// Another id that follows from this one, where a server draws one without a meaning. Different ids of hex digits give
    /// different ones.
    pub fn derived(&self) -> NodeId {
        let mut text = self.0;
        for (index, character) in text.iter_mut().enumerate() {
            let letters_behind_digits = if character.is_ascii_alphabetic() { 9 } else { 0 };
            *character = HEX[(usize::from(*character) + letters_behind_digits + 7 * index) % 16];
        }
        NodeId(text)
    }

    /// The first eight characters of the ID, for reports.
    pub fn short(&self) -> String {
        String::from_utf8_lossy(&self.0[..8]).into_owned()
    }
}

impl FromStr for NodeId {
    type Err = InvalidNodeId;

    fn from_str(text: &str) -> Result<NodeId, InvalidNodeId> {
        let bytes: [u8; 40] = text.as_bytes().try_into().map_err(|_| InvalidNodeId)?;
        let legal = bytes.iter().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit());
        if legal { Ok(NodeId(bytes)) } else { Err(InvalidNodeId) }
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match std::str::from_utf8(&self.0) {
            Ok(text) => f.pad(text),
            Err(_) => f.pad(&String::from_utf8_lossy(&self.0)),
        }
    }
}

impl fmt::Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodeId({self})")
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn different_ids_have_different_derived_ids() {
        let ids = HEX.iter().map(|digit| NodeId([*digit; 40]));
        assert_eq!(ids.map(|id| id.derived()).collect::<BTreeSet<_>>().len(), HEX.len());
    }
}
