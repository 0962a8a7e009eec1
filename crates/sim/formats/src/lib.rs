//! The formats in which Redis servers write their data and their logs.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! | Module | Contents |
//! |---|---|
//! | [`value`] | the values of keys, with their digests; function libraries |
//! | [`rdb`], [`listpack`] | snapshots, and the payloads of DUMP |
//! | [`logs`] | the wording of log messages |
//! | [`numbers`] | integers and floating-point numbers as text |

pub mod listpack;
pub mod logs;
pub mod numbers;
pub mod rdb;
pub mod value;
