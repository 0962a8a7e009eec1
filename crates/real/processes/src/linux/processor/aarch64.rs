//! What the driver needs to know of arm64.

pub(super) const ELF_MACHINE: u16 = elf::abi::EM_AARCH64;
pub(super) const OTHER_MACHINE: &str = "it is built for another architecture; use a build for arm64";
/// O_LARGEFILE, which Linux sets on every file, and the C library defines as 0.
pub(super) const LARGE_FILE: i32 = 0o400_000;
/// The files below `/proc` that servers need only on this processor. They test for a bug of old kernels, and refuse to
/// start unless a forked child sees a dirty page as shared.
pub(super) const SERVER_FILES: &[(&str, &str)] =
    &[("/proc/self/smaps", "0-ffffffffffffffff rw-p 00000000 00:00 0\nShared_Dirty: 64 kB\n")];
pub(super) const REAL_COUNTER: &str =
    "before Linux 6.12, the processor's counter (cntvct_el0) cannot be made virtual";

/// The words of `stat` between the inode number and the size.
pub(super) fn status_words(links: u64, mode: u64, owner: u64) -> [u64; 4] {
    [links << 32 | mode, owner << 32 | owner, 0, 0]
}

/// Whether a server with this code takes its time from the counter. For that it must read the counter's frequency.
pub(super) fn needs_counter(code: &[u8]) -> bool {
    /// `mrs` from `cntfrq_el0`, to any register.
    const READ_FREQUENCY: std::ops::Range<u32> = 0xd53b_e000..0xd53b_e020;
    code.as_chunks().0.iter().any(|instruction| READ_FREQUENCY.contains(&u32::from_le_bytes(*instruction)))
}

/// The constants of the C library, with a number for each call in the kernel's tables.
// They have the names of the calls.
#[allow(non_upper_case_globals)]
pub(super) mod abi {
    pub(crate) use libc::*;

    pub(crate) const SYS_renameat: i64 = 38;
    pub(crate) const SYS_sync_file_range: i64 = 84;
    pub(crate) const SYS_getrlimit: i64 = 163;
    pub(crate) const SYS_setrlimit: i64 = 164;
    /// The kernel ignores the arguments of both.
    pub(crate) const SYS_chown: i64 = SYS_fchownat;

    /// arm64 has only the successors of the calls below. Their numbers match no call, because those have 32 bits.
    const ABSENT: i64 = 1 << 32;
    pub(crate) const SYS_access: i64 = ABSENT + 1;
    pub(crate) const SYS_alarm: i64 = ABSENT + 2;
    pub(crate) const SYS_chmod: i64 = ABSENT + 3;
    pub(crate) const SYS_dup2: i64 = ABSENT + 4;
    pub(crate) const SYS_epoll_create: i64 = ABSENT + 5;
    pub(crate) const SYS_epoll_wait: i64 = ABSENT + 6;
    pub(crate) const SYS_getpgrp: i64 = ABSENT + 7;
    pub(crate) const SYS_lchown: i64 = ABSENT + 8;
    pub(crate) const SYS_link: i64 = ABSENT + 9;
    pub(crate) const SYS_lstat: i64 = ABSENT + 10;
    pub(crate) const SYS_mkdir: i64 = ABSENT + 11;
    pub(crate) const SYS_open: i64 = ABSENT + 12;
    pub(crate) const SYS_pause: i64 = ABSENT + 13;
    pub(crate) const SYS_pipe: i64 = ABSENT + 14;
    pub(crate) const SYS_poll: i64 = ABSENT + 15;
    pub(crate) const SYS_readlink: i64 = ABSENT + 16;
    pub(crate) const SYS_rename: i64 = ABSENT + 17;
    pub(crate) const SYS_rmdir: i64 = ABSENT + 18;
    pub(crate) const SYS_select: i64 = ABSENT + 19;
    pub(crate) const SYS_stat: i64 = ABSENT + 20;
    pub(crate) const SYS_symlink: i64 = ABSENT + 21;
    pub(crate) const SYS_time: i64 = ABSENT + 22;
    pub(crate) const SYS_unlink: i64 = ABSENT + 23;
}
