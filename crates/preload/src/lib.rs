//! The library that is preloaded into a server binary and forwards its system calls.

#![no_std]
