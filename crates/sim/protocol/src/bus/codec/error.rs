//! The errors of the codec.

use thiserror::Error;

/// The bytes are not the beginning of a packet: the link must be closed (rule WR-13).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum FrameError {
    /// The first four bytes, which are not `RCmb`.
    #[error("a packet begins with \"RCmb\", not with \"{}\"", .0.escape_ascii())]
    Signature([u8; 4]),
    /// The packet would be shorter than a header.
    #[error("a packet has at least 2256 bytes, not {0}")]
    Length(u32),
}

/// The packet must be ignored (rules PK-2 … PK-6 and the deviations of [the codec](super)).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// The bytes are not a packet at all.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// The packet says that it has `says` bytes, and has `has` (rule PK-3).
    #[error("the packet says that it has {says} bytes, and has {has}")]
    Truncated {
        /// The length in its header.
        says: u32,
        /// The length of the bytes given.
        has: usize,
    },
    /// A version of the protocol other than 1 (rule PK-4).
    #[error("the version must be 1, not {0}")]
    Version(u16),
    /// A type that does not exist in 7.0 (rule PK-6).
    #[error("packet types are 0 to 10, not {0}")]
    UnknownType(u16),
    /// The packet's length does not fit its type and contents (rule PK-6).
    #[error("a packet with these contents has not {0} bytes")]
    Length(u32),
    /// An extension whose length is no multiple of 8, below 8, or beyond the end (rules WR-6, PK-6).
    #[error("an extension has a multiple of 8 bytes, at least 8 and within the packet, not {0}")]
    ExtensionLength(u32),
    /// Extensions are announced without the flag for them (rule WR-7).
    #[error("{0} extensions without the flag that announces them")]
    UnflaggedExtensions(u16),
    /// The hostname has no final NUL or is not UTF-8.
    #[error("a hostname is UTF-8 and ends with a NUL")]
    BadHostname,
}
