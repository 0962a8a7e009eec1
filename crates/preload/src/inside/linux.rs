//! The parts of the x86-64 Linux ABI that the library needs, and its only way to the real kernel.

use core::arch::naked_asm;

pub(super) const READ: i64 = 0;
pub(super) const WRITE: i64 = 1;
pub(super) const OPEN: i64 = 2;
pub(super) const CLOSE: i64 = 3;
pub(super) const STAT: i64 = 4;
pub(super) const FSTAT: i64 = 5;
pub(super) const LSTAT: i64 = 6;
pub(super) const POLL: i64 = 7;
pub(super) const MMAP: i64 = 9;
pub(super) const MPROTECT: i64 = 10;
pub(super) const MUNMAP: i64 = 11;
pub(super) const BRK: i64 = 12;
pub(super) const RT_SIGACTION: i64 = 13;
pub(super) const RT_SIGPROCMASK: i64 = 14;
pub(super) const RT_SIGRETURN: i64 = 15;
pub(super) const IOCTL: i64 = 16;
pub(super) const PREAD: i64 = 17;
pub(super) const PWRITE: i64 = 18;
pub(super) const READV: i64 = 19;
pub(super) const WRITEV: i64 = 20;
pub(super) const ACCESS: i64 = 21;
pub(super) const SELECT: i64 = 23;
pub(super) const MREMAP: i64 = 25;
pub(super) const MADVISE: i64 = 28;
pub(super) const NANOSLEEP: i64 = 35;
pub(super) const SETITIMER: i64 = 38;
pub(super) const GETPID: i64 = 39;
pub(super) const SENDFILE: i64 = 40;
pub(super) const SOCKET: i64 = 41;
pub(super) const CONNECT: i64 = 42;
pub(super) const ACCEPT: i64 = 43;
pub(super) const SENDTO: i64 = 44;
pub(super) const RECVFROM: i64 = 45;
pub(super) const SENDMSG: i64 = 46;
pub(super) const RECVMSG: i64 = 47;
pub(super) const BIND: i64 = 49;
pub(super) const GETSOCKNAME: i64 = 51;
pub(super) const GETPEERNAME: i64 = 52;
pub(super) const SETSOCKOPT: i64 = 54;
pub(super) const GETSOCKOPT: i64 = 55;
pub(super) const CLONE: i64 = 56;
pub(super) const FORK: i64 = 57;
pub(super) const VFORK: i64 = 58;
pub(super) const EXECVE: i64 = 59;
pub(super) const EXIT: i64 = 60;
pub(super) const FCNTL: i64 = 72;
pub(super) const TRUNCATE: i64 = 76;
pub(super) const CHDIR: i64 = 80;
pub(super) const RENAME: i64 = 82;
pub(super) const MKDIR: i64 = 83;
pub(super) const RMDIR: i64 = 84;
pub(super) const LINK: i64 = 86;
pub(super) const UNLINK: i64 = 87;
pub(super) const SYMLINK: i64 = 88;
pub(super) const READLINK: i64 = 89;
pub(super) const CHMOD: i64 = 90;
pub(super) const GETTIMEOFDAY: i64 = 96;
pub(super) const GETRLIMIT: i64 = 97;
pub(super) const GETPPID: i64 = 110;
pub(super) const RT_SIGTIMEDWAIT: i64 = 128;
pub(super) const RT_SIGSUSPEND: i64 = 130;
pub(super) const SIGALTSTACK: i64 = 131;
pub(super) const PRCTL: i64 = 157;
pub(super) const ARCH_PRCTL: i64 = 158;
pub(super) const SETRLIMIT: i64 = 160;
pub(super) const TIME_IN_SECONDS: i64 = 201;
pub(super) const FUTEX: i64 = 202;
pub(super) const TIMER_CREATE: i64 = 222;
pub(super) const TIMER_SETTIME: i64 = 223;
pub(super) const CLOCK_GETTIME: i64 = 228;
pub(super) const CLOCK_GETRES: i64 = 229;
pub(super) const CLOCK_NANOSLEEP: i64 = 230;
pub(super) const EXIT_GROUP: i64 = 231;
pub(super) const EPOLL_WAIT: i64 = 232;
pub(super) const EPOLL_CTL: i64 = 233;
pub(super) const OPENAT: i64 = 257;
pub(super) const MKDIRAT: i64 = 258;
pub(super) const NEWFSTATAT: i64 = 262;
pub(super) const UNLINKAT: i64 = 263;
pub(super) const RENAMEAT: i64 = 264;
pub(super) const LINKAT: i64 = 265;
pub(super) const SYMLINKAT: i64 = 266;
pub(super) const READLINKAT: i64 = 267;
pub(super) const FCHMODAT: i64 = 268;
pub(super) const FACCESSAT: i64 = 269;
pub(super) const PSELECT: i64 = 270;
pub(super) const PPOLL: i64 = 271;
pub(super) const UTIMENSAT: i64 = 280;
pub(super) const EPOLL_PWAIT: i64 = 281;
pub(super) const TIMERFD_SETTIME: i64 = 286;
pub(super) const ACCEPT4: i64 = 288;
pub(super) const DUP3: i64 = 292;
pub(super) const PREADV: i64 = 295;
pub(super) const PWRITEV: i64 = 296;
pub(super) const PRLIMIT: i64 = 302;
pub(super) const GETCPU: i64 = 309;
pub(super) const SECCOMP: i64 = 317;
pub(super) const GETRANDOM: i64 = 318;
pub(super) const CLOSE_RANGE: i64 = 436;

pub(super) const PR_SET_PDEATHSIG: u64 = 1;

pub(super) const ENOENT: i64 = 2;
pub(super) const EINTR: i64 = 4;
pub(super) const E2BIG: i64 = 7;
pub(super) const EAGAIN: i64 = 11;
pub(super) const ENOMEM: i64 = 12;
pub(super) const EEXIST: i64 = 17;
pub(super) const EINVAL: i64 = 22;

/// The registers that a signal has interrupted: the beginning of `ucontext_t`.
#[repr(C)]
pub(super) struct Context {
    flags_link_and_stack: [u64; 5],
    pub(super) registers: [u64; 23],
    rest: [u64; 10],
}

impl Context {
    pub(super) const EMPTY: Self = Self { flags_link_and_stack: [0; 5], registers: [0; 23], rest: [0; 10] };
    /// The indices of rdi, rsi, rdx, r10, r8 and r9.
    pub(super) const ARGUMENTS: [usize; 6] = [8, 9, 12, 2, 0, 1];
    pub(super) const RDX: usize = 12;
    pub(super) const RAX: usize = 13;
    pub(super) const RCX: usize = 14;
    pub(super) const RSP: usize = 15;
    pub(super) const RIP: usize = 16;
    pub(super) const FLAGS: usize = 17;
}

/// `siginfo_t`.
#[repr(C, align(8))]
pub(super) struct SignalInfo {
    pub(super) number: i32,
    pub(super) errno: i32,
    pub(super) code: i32,
    /// The second element is `si_pid`.
    pub(super) fields: [i32; 29],
}

/// Makes a real system call; missing arguments are 0. An error is a negative `errno`.
///
/// # Safety
/// The arguments must be valid for the call.
pub(super) unsafe fn system_call<const N: usize>(number: i64, arguments: [u64; N]) -> i64 {
    // SAFETY: the caller vouches for the arguments.
    unsafe { enter_kernel(number, &pad(arguments)) }
}

pub(super) fn pad<const N: usize>(arguments: [u64; N]) -> [u64; 6] {
    core::array::from_fn(|index| arguments.get(index).copied().unwrap_or(0))
}

/// The address after the one `syscall` instruction that the seccomp filter accepts from the library.
pub(super) fn permitted_address() -> u64 {
    enter_kernel as *const () as u64 + 32
}

#[unsafe(naked)]
unsafe extern "C" fn enter_kernel(number: i64, arguments: &[u64; 6]) -> i64 {
    naked_asm!(
        ".cfi_startproc",
        "2:",
        "mov rax, rdi",
        "mov rdi, [rsi]",
        "mov rdx, [rsi + 16]",
        "mov r10, [rsi + 24]",
        "mov r8, [rsi + 32]",
        "mov r9, [rsi + 40]",
        "mov rsi, [rsi + 8]",
        // Padding puts the end of the next instruction at the offset that `permitted_address` expects.
        ".org 2b + 30, 0x90",
        "syscall",
        "ret",
        ".cfi_endproc",
    )
}

/// Sets an attribute of the process with `prctl`, and returns whether that worked.
pub(super) fn set_attribute(option: u64, value: u64) -> bool {
    // SAFETY: the options that the library uses take a number, or a string that they only read.
    unsafe { system_call(PRCTL, [option, value]) == 0 }
}

/// Ends the process; the driver shows the message.
pub(super) fn fail(message: &str) -> ! {
    loop {
        // SAFETY: the pointer and the length describe `message`.
        unsafe {
            system_call(WRITE, [2, message.as_ptr() as u64, message.len() as u64]);
            system_call(EXIT_GROUP, [127]);
        }
    }
}

/// The `errno` of the current thread.
pub(super) fn errno() -> *mut i32 {
    #[link(name = "c")]
    unsafe extern "C" {
        safe fn __errno_location() -> *mut i32;
    }
    __errno_location()
}
