//! What the library needs to know of x86-64.

use core::arch::{asm, naked_asm};
use core::ffi::CStr;
use core::ptr::null_mut;

use super::baton::with_mailbox;
use super::linux::system_call;

/// The processor's name in a seccomp filter.
pub(super) const AUDIT_ARCHITECTURE: u32 = 0xc000_003e;
/// The real call that this module makes under the filter.
pub(super) const OWN_CALL: i64 = calls::ARCH_PRCTL;
pub(super) const EPOLL_EVENT_SIZE: u64 = 12;
/// The address of AddressSanitizer's description of the memory.
pub(super) const SHADOW_START: u64 = 0x7fff_8000;
/// An address above that description.
pub(super) const FIRST_MAPPING: u64 = 0x2000_0000_0000;
/// `R_X86_64_GLOB_DAT` and `R_X86_64_JUMP_SLOT`.
pub(super) const IMPORT_RELOCATIONS: [u32; 2] = [6, 7];
/// `xor eax, eax; ret`.
pub(super) const RETURN_0: [u8; 3] = [0x31, 0xc0, 0xc3];

/// The functions of the vDSO, with the system calls that do the same.
pub(super) const VDSO_FUNCTIONS: [(&CStr, i64); 6] = [
    (c"__vdso_clock_gettime", calls::CLOCK_GETTIME),
    (c"__vdso_clock_getres", calls::CLOCK_GETRES),
    (c"__vdso_gettimeofday", calls::GETTIMEOFDAY),
    (c"__vdso_time", calls::TIME_IN_SECONDS),
    (c"__vdso_getcpu", calls::GETCPU),
    (c"__vdso_getrandom", calls::GETRANDOM),
];

/// The registers that a signal has interrupted: the beginning of `ucontext_t`.
#[repr(C)]
pub(super) struct Context {
    flags_link_and_stack: [u64; 5],
    pub(super) registers: [u64; 23],
    rest: [u64; 10],
}

impl Context {
    pub(super) const EMPTY: Self = Self { flags_link_and_stack: [0; 5], registers: [0; 23], rest: [0; 10] };
    pub(super) const RESULT: usize = 13;
    pub(super) const STACK_POINTER: usize = 15;
    pub(super) const PROGRAM_COUNTER: usize = 16;
    /// The indices of rdi, rsi, rdx, r10, r8 and r9.
    const ARGUMENTS: [usize; 6] = [8, 9, 12, 2, 0, 1];
    const RDX: usize = 12;
    const RCX: usize = 14;
    const FLAGS: usize = 17;

    /// The number and the arguments.
    pub(super) fn system_call(&self) -> (i64, [u64; 6]) {
        (self.registers[Self::RESULT] as i64, Self::ARGUMENTS.map(|index| self.registers[index]))
    }

    /// # Safety
    /// The thread must be at the first instruction of a function.
    pub(super) unsafe fn return_to_caller(&mut self) {
        // SAFETY: the stack has the return address.
        self.registers[Self::PROGRAM_COUNTER] =
            unsafe { *(self.registers[Self::STACK_POINTER] as *const u64) };
        self.registers[Self::STACK_POINTER] += 8;
    }
}

/// The address of a symbol, or 0 if no loaded object has it.
macro_rules! weak_symbol {
    ($name:literal) => {{
        let address: usize;
        core::arch::asm!(
            concat!(".weak ", $name),
            concat!("mov {}, [rip + ", $name, "@GOTPCREL]"),
            out(reg) address,
            options(nostack, readonly),
        );
        address
    }};
}
pub(super) use weak_symbol;

/// The address after the one `syscall` instruction that the seccomp filter accepts from the library.
pub(super) fn permitted_address() -> u64 {
    enter_kernel as *const () as u64 + 32
}

/// # Safety
/// The arguments must be valid for the call.
#[unsafe(naked)]
pub(super) unsafe extern "C" fn enter_kernel(number: i64, arguments: &[u64; 6]) -> i64 {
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

/// Uses the C library, whose signal frames unwinders and debuggers know.
///
/// # Safety
/// The handler and the flags must be valid for `sigaction`.
pub(super) unsafe fn set_handler(signal: i32, handler: u64, flags: u64) {
    /// `sigaction`: the handler, 16 words of mask, the flags, and the restorer.
    type Action = [u64; 19];
    unsafe extern "C" {
        // Sanitizers replace `sigaction`, and are not ready yet.
        fn __sigaction(signal: i32, action: *const Action, old: *mut Action) -> i32;
    }
    let mut action = [0; _];
    (action[0], action[17]) = (handler, flags);
    // SAFETY: the caller vouches for the action.
    unsafe { __sigaction(signal, &raw const action, null_mut()) };
}

/// The base of the current thread-local storage.
pub(super) fn storage() -> u64 {
    let base;
    // SAFETY: the ABI puts a pointer to the storage into its first word.
    unsafe { asm!("mov {}, fs:0", out(reg) base, options(nostack, readonly)) };
    base
}

/// # Safety
/// The C library must have prepared the storage.
pub(super) unsafe fn set_storage(base: u64) {
    const ARCH_SET_FS: u64 = 0x1002;
    // SAFETY: the caller vouches for the storage.
    unsafe { system_call(calls::ARCH_PRCTL, [ARCH_SET_FS, base]) };
}

/// Where glibc's control block has the ID of the current thread.
pub(super) fn thread_id_address() -> *mut u32 {
    (storage() + 0x2d0) as *mut u32
}

/// Replaces glibc's stack canary and its pointer guard.
///
/// # Safety
/// Nothing may have used them yet.
pub(super) unsafe fn set_secrets(secrets: [u64; 2]) {
    // SAFETY: the control block has them at this offset.
    unsafe { ((storage() + 0x28) as *mut [u64; 2]).write(secrets) };
}

/// Returns a stack pointer with which [`switch_stack`] continues as the child does after `clone`.
///
/// # Safety
/// The memory below `top` must be an unused stack.
pub(super) unsafe fn prepare_thread(top: u64, parent: &Context) -> u64 {
    // SAFETY: the caller vouches for the memory.
    unsafe { prepare_stack(top, parent.registers[Context::PROGRAM_COUNTER]) }
}

/// Returns a stack pointer with which [`switch_stack`] calls a function.
///
/// # Safety
/// The memory below `top` must be an unused stack.
pub(super) unsafe fn prepare_call(top: u64, function: extern "C" fn() -> !) -> u64 {
    // SAFETY: the caller vouches for the memory. A function expects rsp 8 bytes below a multiple of 16.
    unsafe { prepare_stack(top - 8, function as *const () as u64) }
}

/// Returns a stack pointer with which [`switch_stack`] jumps to `entry`, with `top` in rsp and 0 in rax.
///
/// # Safety
/// The memory below `top` must be an unused stack.
unsafe fn prepare_stack(top: u64, entry: u64) -> u64 {
    let frame = [0, 0, 0, 0, 0, 0, entry];
    let address = top - size_of_val(&frame) as u64;
    // SAFETY: the caller vouches for the memory.
    unsafe { (address as *mut [u64; 7]).write(frame) };
    address
}

/// Saves the registers that a function must preserve, and restores those of another stack.
///
/// # Safety
/// `target` must come from [`prepare_stack`] or from an earlier `saved`, and may be used only once.
#[unsafe(naked)]
pub(super) unsafe extern "C" fn switch_stack(saved: *mut u64, target: u64) {
    naked_asm!(
        "push rbp; push rbx; push r12; push r13; push r14; push r15",
        "mov [rdi], rsp",
        "mov rsp, rsi",
        "pop r15; pop r14; pop r13; pop r12; pop rbx; pop rbp",
        "xor eax, eax",
        "ret",
    )
}

/// Emulates `rdtsc` and `rdtscp`. Returns `false` for other instructions.
///
/// # Safety
/// The interrupted instruction must be readable.
pub(super) unsafe fn emulate_counter(Context { registers, .. }: &mut Context) -> bool {
    let address = registers[Context::PROGRAM_COUNTER];
    // SAFETY: the caller vouches for the instruction. Each byte is read only if the bytes before
    // it show that the instruction continues.
    let byte = |offset: u64| unsafe { *((address + offset) as *const u8) };
    let length = match byte(0) {
        0x0f if byte(1) == 0x31 => 2,
        0x0f if byte(1) == 0x01 && byte(2) == 0xf9 => 3,
        _ => return false,
    };
    let ticks = with_mailbox(|mailbox| mailbox.monotonic_ns);
    (registers[Context::RDX], registers[Context::RESULT]) = (ticks >> 32, ticks & 0xffff_ffff);
    if length == 3 {
        registers[Context::RCX] = 0;
    }
    registers[Context::PROGRAM_COUNTER] += length;
    true
}

/// The processor notices changed code by itself.
pub(super) fn publish_code(_address: u64, _length: usize) {}

/// A step is one instruction.
pub(super) fn trap_after_step(context: &mut Context) {
    const TRAP_FLAG: u64 = 0x100;
    context.registers[Context::FLAGS] |= TRAP_FLAG;
}

/// The numbers of system calls.
pub(super) mod calls {
    pub(crate) const READ: i64 = 0;
    pub(crate) const WRITE: i64 = 1;
    pub(crate) const OPEN: i64 = 2;
    pub(crate) const CLOSE: i64 = 3;
    pub(crate) const STAT: i64 = 4;
    pub(crate) const FSTAT: i64 = 5;
    pub(crate) const LSTAT: i64 = 6;
    pub(crate) const POLL: i64 = 7;
    pub(crate) const MMAP: i64 = 9;
    pub(crate) const MPROTECT: i64 = 10;
    pub(crate) const MUNMAP: i64 = 11;
    pub(crate) const BRK: i64 = 12;
    pub(crate) const RT_SIGACTION: i64 = 13;
    pub(crate) const RT_SIGPROCMASK: i64 = 14;
    pub(crate) const RT_SIGRETURN: i64 = 15;
    pub(crate) const IOCTL: i64 = 16;
    pub(crate) const PREAD: i64 = 17;
    pub(crate) const PWRITE: i64 = 18;
    pub(crate) const READV: i64 = 19;
    pub(crate) const WRITEV: i64 = 20;
    pub(crate) const ACCESS: i64 = 21;
    pub(crate) const SELECT: i64 = 23;
    pub(crate) const MREMAP: i64 = 25;
    pub(crate) const MADVISE: i64 = 28;
    pub(crate) const NANOSLEEP: i64 = 35;
    pub(crate) const SETITIMER: i64 = 38;
    pub(crate) const GETPID: i64 = 39;
    pub(crate) const SENDFILE: i64 = 40;
    pub(crate) const SOCKET: i64 = 41;
    pub(crate) const CONNECT: i64 = 42;
    pub(crate) const ACCEPT: i64 = 43;
    pub(crate) const SENDTO: i64 = 44;
    pub(crate) const RECVFROM: i64 = 45;
    pub(crate) const SENDMSG: i64 = 46;
    pub(crate) const RECVMSG: i64 = 47;
    pub(crate) const BIND: i64 = 49;
    pub(crate) const GETSOCKNAME: i64 = 51;
    pub(crate) const GETPEERNAME: i64 = 52;
    pub(crate) const SETSOCKOPT: i64 = 54;
    pub(crate) const GETSOCKOPT: i64 = 55;
    pub(crate) const CLONE: i64 = 56;
    pub(crate) const FORK: i64 = 57;
    pub(crate) const VFORK: i64 = 58;
    pub(crate) const EXECVE: i64 = 59;
    pub(crate) const EXIT: i64 = 60;
    pub(crate) const FCNTL: i64 = 72;
    pub(crate) const TRUNCATE: i64 = 76;
    pub(crate) const CHDIR: i64 = 80;
    pub(crate) const RENAME: i64 = 82;
    pub(crate) const MKDIR: i64 = 83;
    pub(crate) const RMDIR: i64 = 84;
    pub(crate) const LINK: i64 = 86;
    pub(crate) const UNLINK: i64 = 87;
    pub(crate) const SYMLINK: i64 = 88;
    pub(crate) const READLINK: i64 = 89;
    pub(crate) const CHMOD: i64 = 90;
    pub(crate) const GETTIMEOFDAY: i64 = 96;
    pub(crate) const GETRLIMIT: i64 = 97;
    pub(crate) const GETPPID: i64 = 110;
    pub(crate) const RT_SIGTIMEDWAIT: i64 = 128;
    pub(crate) const RT_SIGSUSPEND: i64 = 130;
    pub(crate) const SIGALTSTACK: i64 = 131;
    pub(crate) const PRCTL: i64 = 157;
    pub(crate) const ARCH_PRCTL: i64 = 158;
    pub(crate) const SETRLIMIT: i64 = 160;
    pub(crate) const TIME_IN_SECONDS: i64 = 201;
    pub(crate) const FUTEX: i64 = 202;
    pub(crate) const TIMER_CREATE: i64 = 222;
    pub(crate) const TIMER_SETTIME: i64 = 223;
    pub(crate) const CLOCK_GETTIME: i64 = 228;
    pub(crate) const CLOCK_GETRES: i64 = 229;
    pub(crate) const CLOCK_NANOSLEEP: i64 = 230;
    pub(crate) const EXIT_GROUP: i64 = 231;
    pub(crate) const EPOLL_CTL: i64 = 233;
    pub(crate) const OPENAT: i64 = 257;
    pub(crate) const MKDIRAT: i64 = 258;
    pub(crate) const NEWFSTATAT: i64 = 262;
    pub(crate) const UNLINKAT: i64 = 263;
    pub(crate) const RENAMEAT: i64 = 264;
    pub(crate) const LINKAT: i64 = 265;
    pub(crate) const SYMLINKAT: i64 = 266;
    pub(crate) const READLINKAT: i64 = 267;
    pub(crate) const FCHMODAT: i64 = 268;
    pub(crate) const FACCESSAT: i64 = 269;
    pub(crate) const PSELECT: i64 = 270;
    pub(crate) const PPOLL: i64 = 271;
    pub(crate) const UTIMENSAT: i64 = 280;
    pub(crate) const EPOLL_PWAIT: i64 = 281;
    pub(crate) const TIMERFD_SETTIME: i64 = 286;
    pub(crate) const ACCEPT4: i64 = 288;
    pub(crate) const DUP3: i64 = 292;
    pub(crate) const PREADV: i64 = 295;
    pub(crate) const PWRITEV: i64 = 296;
    pub(crate) const PRLIMIT: i64 = 302;
    pub(crate) const GETCPU: i64 = 309;
    pub(crate) const SECCOMP: i64 = 317;
    pub(crate) const GETRANDOM: i64 = 318;
    pub(crate) const CLOSE_RANGE: i64 = 436;
}
