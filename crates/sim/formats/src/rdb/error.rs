//! Errors in loading an RDB file.

/// An error in an RDB file, with its position. Redis exits on any of these (RB-6).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{fault} at byte {offset}")]
pub struct RdbError {
    /// The byte offset at which the error was detected.
    pub offset: u64,
    /// The kind of error.
    pub fault: RdbFault,
}

/// What is wrong with a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RdbFault {
    /// The file ends too early.
    #[error("the snapshot ends too early")]
    Truncated,
    /// The file does not begin with a signature that this server knows.
    #[error("Wrong signature trying to load DB from file")]
    Signature,
    /// The file has an RDB version that this server cannot read.
    #[error("Can't handle RDB format version {0}")]
    Version(i64),
    /// The stored checksum does not match the content.
    #[error("the checksum is {expected:016x}, that of the content is {actual:016x}")]
    Checksum {
        /// The checksum stored in the file.
        expected: u64,
        /// The checksum computed from the content.
        actual: u64,
    },
    /// A value of a type that Redis 7.0 does not know.
    #[error("value type {0} is unknown")]
    UnknownType(u8),
    /// A value of a type that the server knows and rcsim does not: of a module, or one that a later version added.
    #[error("value type {0} is not modelled: it is that of a module, or one that a later version added")]
    UnmodelledType(u8),
    /// A section that rcsim does not model: data of modules.
    #[error("section {0:#04x} is not modelled")]
    UnmodelledSection(u8),
    /// A function library with missing or invalid metadata; holds the server's message.
    #[error("Failed creating functions library: {0}")]
    Library(String),
    /// The record of a running slot import is malformed.
    #[error("a slot import has an invalid name or range")]
    SlotImport,
    /// A database that the node does not have.
    #[error("database {0} does not exist on this cluster node")]
    Database(u64),
    /// A key appears twice.
    #[error("the key {:?} is there twice", String::from_utf8_lossy(.0))]
    DuplicateKey(Vec<u8>),
    /// An invalid length encoding.
    #[error("a length has an unknown form")]
    Length,
    /// A string has an unknown encoding, or does not decompress to its stated length.
    #[error("a string has an unknown or broken encoding")]
    StringEncoding,
    /// The content of a collection is malformed.
    #[error("the inside of a collection is damaged")]
    Inside,
    /// The content needs more memory than the reader may use.
    #[error("the content is too large")]
    TooLarge,
}
