//! Closes the two ways to real time that need no system call: the vDSO and the processor's timestamp counter.

use core::ffi::CStr;
use core::slice;

use super::baton::with_mailbox;
use super::forward::Interruption;
use super::linux::{self, Context, SignalInfo, system_call};
use super::{Global, forward, user_program};
use crate::channel::request;

/// The functions of the vDSO, with the system calls that do the same.
const VDSO_FUNCTIONS: [(&CStr, i64); 6] = [
    (c"__vdso_clock_gettime", linux::CLOCK_GETTIME),
    (c"__vdso_clock_getres", linux::CLOCK_GETRES),
    (c"__vdso_gettimeofday", linux::GETTIMEOFDAY),
    (c"__vdso_time", linux::TIME_IN_SECONDS),
    (c"__vdso_getcpu", linux::GETCPU),
    (c"__vdso_getrandom", linux::GETRANDOM),
];

/// The address and the size of the vDSO.
static VDSO: Global<(u64, u64)> = Global::new((0, 0));

/// Makes the vDSO at an address, and the counter, raise SIGSEGV. Trapping the counter slows every context switch down, but
/// a server could read it at any time.
pub(super) fn forbid(vdso: u64) {
    const PR_SET_TSC: u64 = 26;
    const PR_TSC_SIGSEGV: u64 = 2;
    const PAGE: u64 = 4096;
    const PROT_READ: u64 = 1;
    linux::set_attribute(PR_SET_TSC, PR_TSC_SIGSEGV);
    if vdso != 0 {
        // SAFETY: the address comes from Linux. The section headers are the end of the file.
        let size = unsafe { sections(vdso) }.as_ptr_range().end as u64 - vdso;
        VDSO.set((vdso, size.next_multiple_of(PAGE)));
        // Some kernels seal the vDSO and refuse this. Then its use of the counter reveals it.
        // SAFETY: the pages stay readable, for unwinders and debuggers.
        unsafe { system_call(linux::MPROTECT, [vdso, VDSO.get().1, PROT_READ]) };
    }
}

/// Emulates a function of the vDSO, or `rdtsc` or `rdtscp` with a counter of 1 GHz. Returns `false` for other faults.
///
/// # Safety
/// The arguments must be those of a signal handler.
pub(super) unsafe fn handle_fault(info: &SignalInfo, Context { registers, .. }: &mut Context) -> bool {
    const SI_KERNEL: i32 = 0x80;
    let (address, (vdso, size)) = (registers[Context::RIP], VDSO.get());
    if (vdso..vdso + size).contains(&address) {
        // SAFETY: the caller vouches for the registers.
        unsafe { emulate_vdso(address - vdso, registers) };
        return true;
    }
    if info.code != SI_KERNEL {
        return false;
    }
    // SAFETY: this code means that the processor has fetched the instruction. Each byte is read only if the bytes before
    // it show that the instruction continues.
    let byte = |offset: u64| unsafe { *((address + offset) as *const u8) };
    let length = match byte(0) {
        0x0f if byte(1) == 0x31 => 2,
        0x0f if byte(1) == 0x01 && byte(2) == 0xf9 => 3,
        _ => return false,
    };
    let ticks = with_mailbox(|mailbox| mailbox.monotonic_ns);
    (registers[Context::RDX], registers[Context::RAX]) = (ticks >> 32, ticks & 0xffff_ffff);
    if length == 3 {
        registers[Context::RCX] = 0;
    }
    registers[Context::RIP] += length;
    true
}

/// Makes the system call that corresponds to the function at an offset of the vDSO, and returns from that function.
///
/// # Safety
/// The registers must be those of a thread that has just called that function.
unsafe fn emulate_vdso(offset: u64, registers: &mut [u64; 23]) {
    let number = system_call_at(offset).unwrap_or(request::REAL_CLOCK);
    let arguments = Context::ARGUMENTS.map(|index| registers[index]);
    let call = if user_program::is_running() { user_program::call } else { forward::call };
    // SAFETY: the first three arguments of the function are those of the call, and the stack has the return address.
    unsafe {
        registers[Context::RAX] = call(number, arguments, Interruption::NONE) as u64;
        registers[Context::RIP] = *(registers[Context::RSP] as *const u64);
    }
    registers[Context::RSP] += 8;
}

/// `Elf64_Shdr`.
#[repr(C)]
struct Section {
    name: u32,
    kind: u32,
    flags_and_address: [u64; 2],
    offset: u64,
    size: u64,
    link: u32,
    rest: [u32; 5],
}

/// `Elf64_Sym`.
#[repr(C)]
struct Symbol {
    name: u32,
    kind_and_section: u32,
    value: u64,
    size: u64,
}

/// # Safety
/// The address must be that of the vDSO, which is a whole ELF file.
unsafe fn sections(vdso: u64) -> &'static [Section] {
    // SAFETY: `e_shoff` and `e_shnum` locate the section headers.
    unsafe {
        let (offset, count) = (*((vdso + 0x28) as *const u64), *((vdso + 0x3c) as *const u16));
        slice::from_raw_parts((vdso + offset) as *const Section, count.into())
    }
}

fn system_call_at(offset: u64) -> Option<i64> {
    const SHT_DYNSYM: u32 = 11;
    let (vdso, _) = VDSO.get();
    // SAFETY: the vDSO is readable, and its section headers describe its symbols and their names.
    unsafe {
        let sections = sections(vdso);
        let table = sections.iter().find(|section| section.kind == SHT_DYNSYM)?;
        let names = vdso + sections.get(table.link as usize)?.offset;
        let count = table.size as usize / size_of::<Symbol>();
        let symbols = slice::from_raw_parts((vdso + table.offset) as *const Symbol, count);
        symbols.iter().filter(|symbol| symbol.value == offset).find_map(|symbol| {
            let name = CStr::from_ptr((names + u64::from(symbol.name)) as *const _);
            VDSO_FUNCTIONS.iter().find(|(known, _)| *known == name).map(|(_, number)| *number)
        })
    }
}
