//! What the driver needs to know of x86-64.

/// The constants of the C library, with a number for each call in the kernel's tables.
pub(super) use libc as abi;

pub(super) const ELF_MACHINE: u16 = elf::abi::EM_X86_64;
pub(super) const OTHER_MACHINE: &str = "it is built for another architecture; use a build for x86-64";
/// O_LARGEFILE, which Linux sets on every file, and the C library defines as 0.
pub(super) const LARGE_FILE: i32 = 0o100_000;
/// The files below `/proc` that servers need only on this processor.
pub(super) const SERVER_FILES: &[(&str, &str)] = &[];
pub(super) const REAL_COUNTER: &str = "this kernel cannot make the processor's counter (rdtsc) virtual";

/// The words of `stat` between the inode number and the size.
pub(super) fn status_words(links: u64, mode: u64, owner: u64) -> [u64; 4] {
    [links, owner << 32 | mode, owner, 0]
}

/// Whether a server with this code takes its time from the counter. Here it first asks `/proc/cpuinfo`, which says no.
pub(super) fn needs_counter(_code: &[u8]) -> bool {
    false
}
