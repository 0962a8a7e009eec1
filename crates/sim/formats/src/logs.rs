//! The wording of the servers' log messages, which both the reader of logs and the inspector of binaries recognise.

pub mod message;
pub mod pattern;
