//! Closes the two ways to real time that need no system call: the vDSO and the processor's timestamp counter.

use core::ffi::CStr;
use core::slice;

use super::forward::Interruption;
use super::linux::{self, Context, SignalInfo, system_call};
use super::{Global, forward, pages, processor, user_program};
use crate::channel::request;

/// The address and the size of the vDSO.
static VDSO: Global<(u64, u64)> = Global::new((0, 0));

/// Makes the vDSO at an address, and the counter, raise SIGSEGV. Trapping the counter slows every context switch down, but
/// a server could read it at any time.
pub(super) fn forbid(vdso: u64) {
    const PR_SET_TSC: u64 = 26;
    const PR_TSC_SIGSEGV: u64 = 2;
    const PROT_READ: u64 = 1;
    // On arm64 this needs Linux 6.12. The driver warns of an older one.
    let traps_counter = linux::set_attribute(PR_SET_TSC, PR_TSC_SIGSEGV);
    if vdso != 0 {
        // SAFETY: the address comes from Linux. The section headers are the end of the file.
        let size = unsafe { sections(vdso) }.as_ptr_range().end as u64 - vdso;
        VDSO.set((vdso, size.next_multiple_of(pages::size())));
        // Some kernels seal the vDSO and refuse this. Then its use of the counter reveals it.
        // SAFETY: the pages stay readable, for unwinders and debuggers.
        if unsafe { system_call(linux::MPROTECT, [vdso, VDSO.get().1, PROT_READ]) } != 0 && !traps_counter {
            linux::fail("this kernel cannot hide its real clocks; use Linux 6.12 or later");
        }
    }
}

/// Emulates a function of the vDSO, or a read of the counter, which has 1 GHz. Returns `false` for other faults.
///
/// # Safety
/// The arguments must be those of a signal handler.
pub(super) unsafe fn handle_fault(info: &SignalInfo, context: &mut Context) -> bool {
    const SI_KERNEL: i32 = 0x80;
    let address = context.registers[Context::PROGRAM_COUNTER];
    let (vdso, size) = VDSO.get();
    if (vdso..vdso + size).contains(&address) {
        // SAFETY: the caller vouches for the registers.
        unsafe { emulate_vdso(address - vdso, context) };
        return true;
    }
    // SAFETY: this code means that the processor has fetched the instruction.
    info.code == SI_KERNEL && unsafe { processor::emulate_counter(context) }
}

/// Makes the system call that corresponds to the function at an offset of the vDSO, and returns from that function.
///
/// # Safety
/// The context must be that of a thread that has just called that function.
unsafe fn emulate_vdso(offset: u64, context: &mut Context) {
    let number = system_call_at(offset).unwrap_or(request::REAL_CLOCK);
    let (_, arguments) = context.system_call();
    let call = if user_program::is_running() { user_program::call } else { forward::call };
    // SAFETY: the first three arguments of the function are those of the call, and the function has not begun.
    unsafe {
        context.registers[Context::RESULT] = call(number, arguments, Interruption::NONE) as u64;
        context.return_to_caller();
    }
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
        let offset = *((vdso + 0x28) as *const u64);
        let count = *((vdso + 0x3c) as *const u16);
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
            processor::VDSO_FUNCTIONS.iter().find(|(known, _)| *known == name).map(|(_, number)| *number)
        })
    }
}
