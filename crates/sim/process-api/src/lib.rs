//! The interface between a simulated host and the process of a real server binary.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! Behind this interface a real server is a state machine, like the model: [`Input`]s go in, and [`Output`]s come out.
//! The same [`Launch`], inputs and clock readings always give the same outputs. The crate `processes` implements the
//! traits with processes of the operating system; this crate has no I/O, so the world can use it on every platform.

mod coverage;
mod error;
mod file;
mod host_files;
mod process;
mod program;
mod query;
mod socket;

pub use coverage::{CodeLine, Coverage, SourceFile};
pub use error::BinaryError;
pub use file::{DATA_DIRECTORY, FileAnswer, FileError, FileId, FileRequest, OpenMode, RequestId};
pub use host_files::{HostFiles, LeftFiles};
pub use process::{
    BUS_PROTECTION, Binary, BinaryProcess, Clock, Exit, HANG_STACK, Identity, Input, Launch, LoopStep,
    Output, SANITIZER_END, STACK_OVERFLOW, Task, Wait,
};
pub use program::{
    Awaited, Dependency, FilesRead, Invocation, Launcher, Note, OutputWatcher, Reporters, Written,
};
pub use query::Query;
pub use socket::{SocketError, SocketId, TcpOptions, Tuning};
