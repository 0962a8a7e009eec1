//! The memory allocator of the `rcsim` command.
//!
//! Every allocation passes through functions that the compiler generates in the crate which names the allocator. The
//! command's own crate is not optimised, so the allocator has this one.

/// mimalloc is faster than the system's allocator for small objects, and asks for huge pages, which large clusters need.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
