//! The library that is preloaded into a server binary and forwards its system calls.
//!
//! **This crate is internal to `rcsim`.**
//!
//! It is compiled twice. As an ordinary dependency of the crate `processes` it provides [`channel`], the layout of the
//! memory that both sides share, and `LIBRARY`. Those bytes are the second compilation (see `build.rs`): a shared
//! library without `std`, in which the module `inside` is active.

#![no_std]

pub mod channel;
// Public, so that the ordinary compilation checks this code and does not consider it dead.
#[cfg(supported)]
#[doc(hidden)]
// Raw system calls, stack switches and the server's memory cannot be reached otherwise.
#[allow(unsafe_code)]
pub mod inside;

/// The shared library as an ELF file.
#[cfg(all(supported, not(preloaded)))]
pub static LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/preload.so"));
