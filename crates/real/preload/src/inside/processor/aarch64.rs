//! What the library needs to know of arm64.

use core::arch::{asm, naked_asm};
use core::ffi::{CStr, c_void};

use super::debugging::{self, _Unwind_Backtrace, _Unwind_GetIP, CONTINUE, STOP};
use super::linux::system_call;
use super::{Global, clock, pages};

/// The processor's name in a seccomp filter.
pub(super) const AUDIT_ARCHITECTURE: u32 = 0xc000_00b7;
/// The real call that this module makes under the filter.
pub(super) const OWN_CALL: i64 = calls::SETITIMER;
pub(super) const EPOLL_EVENT_SIZE: u64 = 16;
/// The address of AddressSanitizer's description of the memory.
pub(super) const SHADOW_START: u64 = 1 << 36;
/// An address above that description.
pub(super) const FIRST_MAPPING: u64 = 0x2100_0000_0000;
/// `R_AARCH64_GLOB_DAT` and `R_AARCH64_JUMP_SLOT`.
pub(super) const IMPORT_RELOCATIONS: [u32; 2] = [1025, 1026];
/// `mov w0, 0; ret`.
pub(super) const RETURN_0: [u8; 8] = 0xd65f_03c0_5280_0000_u64.to_le_bytes();

/// The functions of the vDSO, with the system calls that do the same.
pub(super) const VDSO_FUNCTIONS: [(&CStr, i64); 4] = [
    (c"__kernel_clock_gettime", calls::CLOCK_GETTIME),
    (c"__kernel_clock_getres", calls::CLOCK_GETRES),
    (c"__kernel_gettimeofday", calls::GETTIMEOFDAY),
    (c"__kernel_getrandom", calls::GETRANDOM),
];

/// The length of each instruction in bytes.
const INSTRUCTION: u64 = 4;

/// The registers that a signal has interrupted: the beginning of `ucontext_t`.
#[repr(C, align(16))]
pub(super) struct Context {
    flags_to_fault_address: [u64; 23],
    /// x0 to x30, sp, pc and pstate.
    pub(super) registers: [u64; 34],
    /// Zeros here end the list of further registers.
    rest: [u64; 3],
}

impl Context {
    pub(super) const EMPTY: Self = Self { flags_to_fault_address: [0; _], registers: [0; _], rest: [0; _] };
    pub(super) const RESULT: usize = 0;
    pub(super) const STACK_POINTER: usize = 31;
    pub(super) const PROGRAM_COUNTER: usize = 32;
    const RETURN_ADDRESS: usize = 30;
    const STATE: usize = 33;

    /// The number and the arguments. Those of `clone` get the order that they have on x86-64.
    pub(super) fn system_call(&self) -> (i64, [u64; 6]) {
        let [a, b, c, d, e, f, _, _, number, ..] = self.registers;
        match i64::from(number as i32) {
            calls::CLONE => (calls::CLONE, [a, b, c, e, d, f]),
            number => (number, [a, b, c, d, e, f]),
        }
    }

    /// # Safety
    /// The thread must be at the first instruction of a function.
    pub(super) unsafe fn return_to_caller(&mut self) {
        /// Set by an indirect call. With branch protection, the next instruction would have to be a function's first.
        const BRANCH_TYPE: u64 = 3 << 10;
        self.registers[Self::PROGRAM_COUNTER] = self.registers[Self::RETURN_ADDRESS];
        self.registers[Self::STATE] &= !BRANCH_TYPE;
    }
}

/// The address of a symbol, or 0 if no loaded object has it.
macro_rules! weak_symbol {
    ($name:literal) => {{
        let address: usize;
        core::arch::asm!(
            concat!(".weak ", $name),
            concat!("adrp {0}, :got:", $name),
            concat!("ldr {0}, [{0}, :got_lo12:", $name, "]"),
            out(reg) address,
            options(nostack, readonly),
        );
        address
    }};
}
pub(super) use weak_symbol;

/// The address after the one `svc` instruction that the seccomp filter accepts from the library.
pub(super) fn permitted_address() -> u64 {
    enter_kernel as *const () as u64 + 5 * INSTRUCTION
}

/// # Safety
/// The arguments must be valid for the call.
#[unsafe(naked)]
pub(super) unsafe extern "C" fn enter_kernel(number: i64, arguments: &[u64; 6]) -> i64 {
    naked_asm!(
        ".cfi_startproc",
        "mov x8, x0",
        "ldp x4, x5, [x1, 32]",
        "ldp x2, x3, [x1, 16]",
        "ldp x0, x1, [x1]",
        "svc 0",
        "ret",
        ".cfi_endproc",
    )
}

/// A handler that the C library installs would return through the vDSO, which may not be executed.
///
/// # Safety
/// The handler and the flags must be valid for `sigaction`.
pub(super) unsafe fn set_handler(signal: i32, handler: u64, flags: u64) {
    const SA_RESTORER: u64 = 0x400_0000;
    let action = [handler, flags | SA_RESTORER, return_from_signal as *const () as u64 + INSTRUCTION, 0];
    // SAFETY: the array has the layout of the kernel's `sigaction`, with a mask of 8 bytes.
    unsafe { system_call(calls::RT_SIGACTION, [signal as u64, action.as_ptr() as u64, 0, 8]) };
}

/// Unwinders know a signal frame by the last two instructions, if no unwind table covers the one before them.
#[unsafe(naked)]
unsafe extern "C" fn return_from_signal() {
    naked_asm!("nop", "mov x8, {}", "svc 0", const calls::RT_SIGRETURN)
}

/// The base of the current thread-local storage.
pub(super) fn storage() -> u64 {
    let base;
    // SAFETY: any program may read this register.
    unsafe { asm!("mrs {}, tpidr_el0", out(reg) base, options(nostack, readonly)) };
    base
}

/// # Safety
/// The C library must have prepared the storage.
pub(super) unsafe fn set_storage(base: u64) {
    // SAFETY: the caller vouches for the storage.
    unsafe { asm!("msr tpidr_el0, {}", in(reg) base, options(nostack)) };
}

/// Where glibc's control block has the ID of the current thread. The block ends at the storage, and its size varies.
pub(super) fn thread_id_address() -> *mut u32 {
    unsafe extern "C" {
        safe fn pthread_self() -> u64;
    }
    (pthread_self() + 0xd0) as *mut u32
}

/// Replaces glibc's stack canary and its pointer guard.
///
/// # Safety
/// Nothing may have used them yet.
pub(super) unsafe fn set_secrets(secrets: [u64; 2]) {
    // SAFETY: both are variables of one word, in pages without code.
    unsafe {
        let addresses = [weak_symbol!("__stack_chk_guard"), weak_symbol!("__pointer_chk_guard")];
        for (address, secret) in addresses.into_iter().zip(secrets) {
            if address != 0 && pages::unprotect(address as u64, size_of::<u64>()) {
                (address as *mut u64).write(secret);
            }
        }
    }
}

/// Returns a stack pointer with which [`switch_stack`] continues as the child does after `clone`. The C library passes
/// the thread's function in a register.
///
/// # Safety
/// The memory below `top` must be an unused stack.
pub(super) unsafe fn prepare_thread(top: u64, parent: &Context) -> u64 {
    /// What [`switch_stack`] restores, and then what [`begin_thread`] does.
    #[repr(C)]
    struct Frame {
        x19_to_x29: [u64; 11],
        return_address: u64,
        d8_to_d15: [u64; 8],
        x1_to_x16: [u64; 16],
        entry: u64,
        x30: u64,
    }
    let address = top - size_of::<Frame>() as u64;
    let registers = &parent.registers;
    let frame = Frame {
        x19_to_x29: core::array::from_fn(|index| registers[19 + index]),
        return_address: begin_thread as *const () as u64,
        d8_to_d15: [0; _],
        x1_to_x16: core::array::from_fn(|index| registers[1 + index]),
        entry: registers[Context::PROGRAM_COUNTER],
        x30: registers[Context::RETURN_ADDRESS],
    };
    // SAFETY: the caller vouches for the memory.
    unsafe { (address as *mut Frame).write(frame) };
    address
}

/// Returns a stack pointer with which [`switch_stack`] calls a function.
///
/// # Safety
/// The memory below `top` must be an unused stack.
pub(super) unsafe fn prepare_call(top: u64, function: extern "C" fn() -> !) -> u64 {
    let mut context = Context::EMPTY;
    context.registers[Context::PROGRAM_COUNTER] = function as *const () as u64;
    // SAFETY: the caller vouches for the memory.
    unsafe { prepare_thread(top, &context) }
}

/// Unlike `br`, `ret` may lead into the middle of a function that has branch protection.
#[unsafe(naked)]
unsafe extern "C" fn begin_thread() {
    naked_asm!(
        "ldp x1, x2, [sp, 0]; ldp x3, x4, [sp, 16]; ldp x5, x6, [sp, 32]",
        "ldp x7, x8, [sp, 48]; ldp x9, x10, [sp, 64]; ldp x11, x12, [sp, 80]",
        "ldp x13, x14, [sp, 96]; ldp x15, x16, [sp, 112]; ldp x17, x30, [sp, 128]",
        "add sp, sp, 144",
        "mov x0, 0",
        "ret x17",
    )
}

/// Saves the registers that a function must preserve, and restores those of another stack.
///
/// # Safety
/// `target` must come from [`prepare_thread`] or from an earlier `saved`, and may be used only once.
#[unsafe(naked)]
pub(super) unsafe extern "C" fn switch_stack(saved: *mut u64, target: u64) {
    naked_asm!(
        "sub sp, sp, 160",
        "stp x19, x20, [sp, 0]; stp x21, x22, [sp, 16]; stp x23, x24, [sp, 32]",
        "stp x25, x26, [sp, 48]; stp x27, x28, [sp, 64]; stp x29, x30, [sp, 80]",
        "stp d8, d9, [sp, 96]; stp d10, d11, [sp, 112]; stp d12, d13, [sp, 128]",
        "stp d14, d15, [sp, 144]",
        "mov x2, sp; str x2, [x0]",
        "mov sp, x1",
        "ldp x19, x20, [sp, 0]; ldp x21, x22, [sp, 16]; ldp x23, x24, [sp, 32]",
        "ldp x25, x26, [sp, 48]; ldp x27, x28, [sp, 64]; ldp x29, x30, [sp, 80]",
        "ldp d8, d9, [sp, 96]; ldp d10, d11, [sp, 112]; ldp d12, d13, [sp, 128]",
        "ldp d14, d15, [sp, 144]",
        "add sp, sp, 160",
        "ret",
    )
}

/// Emulates a read of the counter or of its frequency. Returns `false` for other instructions.
///
/// A server can be built to use the counter as its monotonic clock, so a loop that watches it must see time pass.
///
/// # Safety
/// The interrupted instruction must be readable.
pub(super) unsafe fn emulate_counter(Context { registers, .. }: &mut Context) -> bool {
    /// The bits of `mrs` that name the register for the result.
    const DESTINATION: u32 = 31;
    const CNTFRQ: u32 = 0xd53b_e000;
    const CNTVCT: u32 = 0xd53b_e040;
    const CNTVCTSS: u32 = 0xd53b_e0c0;
    // SAFETY: the caller vouches for the instruction.
    let instruction = unsafe { *(registers[Context::PROGRAM_COUNTER] as *const u32) };
    let value = match instruction & !DESTINATION {
        CNTFRQ => Some(1_000_000_000),
        CNTVCT | CNTVCTSS => clock::read(clock::MONOTONIC, registers[Context::STACK_POINTER] as usize),
        _ => None,
    };
    let Some(value) = value else { return false };
    // The last number stands for no register.
    if let index @ ..DESTINATION = instruction & DESTINATION {
        registers[index as usize] = value as u64;
    }
    registers[Context::PROGRAM_COUNTER] += INSTRUCTION;
    true
}

/// Makes the processor fetch changed instructions anew.
pub(super) fn publish_code(address: u64, length: usize) {
    for address in (address..address + length as u64).step_by(INSTRUCTION as usize) {
        // SAFETY: this only affects caches.
        unsafe {
            asm!("dc cvau, {0}; dsb ish; ic ivau, {0}; dsb ish; isb", in(reg) address, options(nostack))
        };
    }
}

/// A process cannot step through its own instructions here. So a step ends at a breakpoint where the interrupted function
/// returns to the program. That of the loop never does, and a timer repeats the watchdog's signal.
pub(super) fn trap_after_step(context: &mut Context) {
    const BREAKPOINT: [u8; 4] = 0xd420_0000_u32.to_le_bytes();
    const ITIMER_VIRTUAL: u64 = 1;
    /// An `itimerval` of half a second.
    static TIMER: [u64; 4] = [0, 500_000, 0, 500_000];
    static REPLACED: Global<Option<(u64, [u8; 4])>> = Global::new(None);
    // SAFETY: a return address is that of an instruction, which is put back before it runs.
    unsafe {
        match REPLACED.take() {
            Some((address, instruction)) => _ = pages::write_code(address, instruction),
            None => _ = system_call(calls::SETITIMER, [ITIMER_VIRTUAL, TIMER.as_ptr() as u64]),
        }
        if let Some(address) = next_return_address(context) {
            REPLACED.set(Some((address, *(address as *const [u8; 4]))));
            pages::write_code(address, BREAKPOINT);
        }
    }
}

/// The innermost return address in the program that differs from the interrupted instruction.
fn next_return_address(context: &Context) -> Option<u64> {
    struct Search {
        interrupted: u64,
        found: Option<u64>,
    }
    impl Search {
        fn offer(&mut self, address: u64) {
            let (base, end) = debugging::program();
            if address != self.interrupted && (base + 1..end).contains(&(address as usize)) {
                self.found.get_or_insert(address);
            }
        }
    }
    unsafe extern "C" fn visit(frame: *mut c_void, search: *mut c_void) -> i32 {
        // SAFETY: the unwinder passes a valid frame, and the search below.
        let (address, search) = unsafe { (_Unwind_GetIP(frame), &mut *search.cast::<Search>()) };
        search.offer(address as u64);
        if search.found.is_some() { STOP } else { CONTINUE }
    }
    let mut search = Search { interrupted: context.registers[Context::PROGRAM_COUNTER], found: None };
    // SAFETY: `visit` gets the search that it expects.
    unsafe { _Unwind_Backtrace(visit, (&raw mut search).cast()) };
    // The stubs that lead to libraries have no unwind table.
    search.offer(context.registers[Context::RETURN_ADDRESS]);
    search.found
}

/// The numbers of system calls.
pub(super) mod calls {
    pub(crate) const EPOLL_CTL: i64 = 21;
    pub(crate) const EPOLL_PWAIT: i64 = 22;
    pub(crate) const DUP3: i64 = 24;
    pub(crate) const FCNTL: i64 = 25;
    pub(crate) const IOCTL: i64 = 29;
    pub(crate) const MKDIRAT: i64 = 34;
    pub(crate) const UNLINKAT: i64 = 35;
    pub(crate) const SYMLINKAT: i64 = 36;
    pub(crate) const LINKAT: i64 = 37;
    pub(crate) const RENAMEAT: i64 = 38;
    pub(crate) const TRUNCATE: i64 = 45;
    pub(crate) const FACCESSAT: i64 = 48;
    pub(crate) const CHDIR: i64 = 49;
    pub(crate) const FCHMODAT: i64 = 53;
    pub(crate) const OPENAT: i64 = 56;
    pub(crate) const CLOSE: i64 = 57;
    pub(crate) const READ: i64 = 63;
    pub(crate) const WRITE: i64 = 64;
    pub(crate) const READV: i64 = 65;
    pub(crate) const WRITEV: i64 = 66;
    pub(crate) const PREAD: i64 = 67;
    pub(crate) const PWRITE: i64 = 68;
    pub(crate) const PREADV: i64 = 69;
    pub(crate) const PWRITEV: i64 = 70;
    pub(crate) const SENDFILE: i64 = 71;
    pub(crate) const PSELECT: i64 = 72;
    pub(crate) const PPOLL: i64 = 73;
    pub(crate) const READLINKAT: i64 = 78;
    pub(crate) const NEWFSTATAT: i64 = 79;
    pub(crate) const FSTAT: i64 = 80;
    pub(crate) const TIMERFD_SETTIME: i64 = 86;
    pub(crate) const UTIMENSAT: i64 = 88;
    pub(crate) const EXIT: i64 = 93;
    pub(crate) const EXIT_GROUP: i64 = 94;
    pub(crate) const FUTEX: i64 = 98;
    pub(crate) const NANOSLEEP: i64 = 101;
    pub(crate) const SETITIMER: i64 = 103;
    pub(crate) const TIMER_CREATE: i64 = 107;
    pub(crate) const TIMER_SETTIME: i64 = 110;
    pub(crate) const CLOCK_GETTIME: i64 = 113;
    pub(crate) const CLOCK_GETRES: i64 = 114;
    pub(crate) const CLOCK_NANOSLEEP: i64 = 115;
    pub(crate) const SIGALTSTACK: i64 = 132;
    pub(crate) const RT_SIGSUSPEND: i64 = 133;
    pub(crate) const RT_SIGACTION: i64 = 134;
    pub(crate) const RT_SIGPROCMASK: i64 = 135;
    pub(crate) const RT_SIGTIMEDWAIT: i64 = 137;
    pub(crate) const RT_SIGRETURN: i64 = 139;
    pub(crate) const GETRLIMIT: i64 = 163;
    pub(crate) const SETRLIMIT: i64 = 164;
    pub(crate) const PRCTL: i64 = 167;
    pub(crate) const GETTIMEOFDAY: i64 = 169;
    pub(crate) const GETPID: i64 = 172;
    pub(crate) const GETPPID: i64 = 173;
    pub(crate) const SOCKET: i64 = 198;
    pub(crate) const BIND: i64 = 200;
    pub(crate) const ACCEPT: i64 = 202;
    pub(crate) const CONNECT: i64 = 203;
    pub(crate) const GETSOCKNAME: i64 = 204;
    pub(crate) const GETPEERNAME: i64 = 205;
    pub(crate) const SENDTO: i64 = 206;
    pub(crate) const RECVFROM: i64 = 207;
    pub(crate) const SETSOCKOPT: i64 = 208;
    pub(crate) const GETSOCKOPT: i64 = 209;
    pub(crate) const SENDMSG: i64 = 211;
    pub(crate) const RECVMSG: i64 = 212;
    pub(crate) const BRK: i64 = 214;
    pub(crate) const MUNMAP: i64 = 215;
    pub(crate) const MREMAP: i64 = 216;
    pub(crate) const CLONE: i64 = 220;
    pub(crate) const EXECVE: i64 = 221;
    pub(crate) const MMAP: i64 = 222;
    pub(crate) const MPROTECT: i64 = 226;
    pub(crate) const MADVISE: i64 = 233;
    pub(crate) const ACCEPT4: i64 = 242;
    pub(crate) const PRLIMIT: i64 = 261;
    pub(crate) const SECCOMP: i64 = 277;
    pub(crate) const GETRANDOM: i64 = 278;
    pub(crate) const CLOSE_RANGE: i64 = 436;

    /// arm64 has only the successors of the calls below. Their numbers match no call, because those have 32 bits.
    const ABSENT: i64 = 1 << 32;
    pub(crate) const OPEN: i64 = ABSENT + 1;
    pub(crate) const STAT: i64 = ABSENT + 2;
    pub(crate) const LSTAT: i64 = ABSENT + 3;
    pub(crate) const POLL: i64 = ABSENT + 4;
    pub(crate) const ACCESS: i64 = ABSENT + 5;
    pub(crate) const SELECT: i64 = ABSENT + 6;
    pub(crate) const FORK: i64 = ABSENT + 7;
    pub(crate) const VFORK: i64 = ABSENT + 8;
    pub(crate) const RENAME: i64 = ABSENT + 9;
    pub(crate) const MKDIR: i64 = ABSENT + 10;
    pub(crate) const RMDIR: i64 = ABSENT + 11;
    pub(crate) const LINK: i64 = ABSENT + 12;
    pub(crate) const UNLINK: i64 = ABSENT + 13;
    pub(crate) const SYMLINK: i64 = ABSENT + 14;
    pub(crate) const READLINK: i64 = ABSENT + 15;
    pub(crate) const CHMOD: i64 = ABSENT + 16;
}
