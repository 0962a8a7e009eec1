//! What can be wrong with a snapshot, and where.

/// Why bytes are no snapshot that can be loaded; Redis ends its process on any of these (RB-6).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{fault} at byte {offset}")]
pub struct RdbError {
    /// How many bytes were read before the fault was met.
    pub offset: u64,
    /// What is wrong there.
    pub fault: RdbFault,
}

/// What is wrong with a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RdbFault {
    /// The bytes end before the data does.
    #[error("the snapshot ends too early")]
    Truncated,
    /// It does not begin with a name that this server knows.
    #[error("Wrong signature trying to load DB from file")]
    Signature,
    /// It has a version that this server does not read.
    #[error("Can't handle RDB format version {0}")]
    Version(i64),
    /// The checksum at the end is not that of the content.
    #[error("the checksum is {expected:016x}, that of the content is {actual:016x}")]
    Checksum {
        /// The one at the end.
        expected: u64,
        /// The one of the content.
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
    /// A database other than 0, which a cluster node does not have.
    #[error("database {0} does not exist: a cluster node has 0 only")]
    Database(u64),
    /// A key that is there twice.
    #[error("the key {:?} is there twice", String::from_utf8_lossy(.0))]
    DuplicateKey(Vec<u8>),
    /// An invalid length encoding.
    #[error("a length has an unknown form")]
    Length,
    /// A string whose encoding does not exist, or that does not expand to what it says.
    #[error("a string has an unknown or broken encoding")]
    StringEncoding,
    /// A collection whose inside is damaged.
    #[error("the inside of a collection is damaged")]
    Inside,
}
