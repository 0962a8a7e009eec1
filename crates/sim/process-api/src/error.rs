//! The reasons why a binary cannot be simulated.

/// A binary cannot be simulated, or not any further. A server that crashes is not an error but an [`Exit`](crate::Exit).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum BinaryError {
    /// The file, the platform or a setting is not supported. The text names the cause and the next step.
    #[error("{0}")]
    Unsupported(String),
    /// The server made a system call that the simulation does not provide.
    #[error(
        "the server made the system call {0}, which is not simulated; please report this with the server's version"
    )]
    UnsimulatedCall(String),
    /// The operating system refused something that the simulation needs, such as a new process.
    #[error("{0}")]
    System(String),
}
