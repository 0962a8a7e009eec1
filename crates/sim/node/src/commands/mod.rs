//! Command dispatch, and the handlers that need the whole node.
//!
//! A handler that needs only one part and the parts below it is a method of that part. The functions here change
//! several parts, or run further commands, and use the parts through their methods alone.

pub(crate) mod cluster;
pub(crate) mod config;
pub(crate) mod debug;
pub(crate) mod dispatch;
pub(crate) mod migrate;
pub(crate) mod publish;
pub(crate) mod replication;
pub(crate) mod scan;
pub(crate) mod scripts;
pub(crate) mod shutdown;
mod standalone;
