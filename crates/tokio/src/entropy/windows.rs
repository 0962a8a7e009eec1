//! Redirects `ProcessPrng` in the executable's table of imported addresses.
//!
//! Defining the symbol instead would depend on the order of linking: each crate that calls the function brings an import
//! library that defines it too.

use std::ffi::c_void;
use std::ptr::null;
use std::sync::atomic::{AtomicPtr, Ordering};
use std::sync::{Once, OnceLock};

use windows_sys::Win32::System::Diagnostics::Debug::{IMAGE_DIRECTORY_ENTRY_IAT, ImageDirectoryEntryToData};
use windows_sys::Win32::System::LibraryLoader::{GetModuleHandleA, GetProcAddress};
use windows_sys::Win32::System::Memory::{PAGE_READWRITE, VirtualProtect};
use windows_sys::s;

type ProcessPrng = unsafe extern "system" fn(*mut u8, usize) -> i32;
type Import = AtomicPtr<c_void>;

static ORIGINAL: OnceLock<ProcessPrng> = OnceLock::new();

/// A failure shows in [`super::works`].
pub(super) fn replace() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| _ = redirect_imports());
}

fn redirect_imports() -> Option<()> {
    // SAFETY: both names end with a zero, and the type is the documented one.
    let original = unsafe {
        let found = GetProcAddress(GetModuleHandleA(s!("bcryptprimitives.dll")), s!("ProcessPrng"))?;
        std::mem::transmute::<unsafe extern "system" fn() -> isize, ProcessPrng>(found)
    };
    ORIGINAL.set(original).ok()?;
    for import in imports()?.iter().filter(|it| it.load(Ordering::Relaxed) == original as *mut c_void) {
        let place = import.as_ptr().cast();
        let size = size_of::<Import>();
        let mut protection = 0;
        // SAFETY: the page holds data and stays readable. Other threads call either function, and both are valid.
        unsafe {
            if VirtualProtect(place, size, PAGE_READWRITE, &mut protection) != 0 {
                import.store(process_prng as *mut c_void, Ordering::SeqCst);
                VirtualProtect(place, size, protection, &mut protection);
            }
        }
    }
    Some(())
}

fn imports() -> Option<&'static [Import]> {
    let mut bytes = 0;
    // SAFETY: the executable stays mapped, and its table is an array of addresses with the returned size.
    unsafe {
        let table = ImageDirectoryEntryToData(
            GetModuleHandleA(null()),
            true.into(),
            IMAGE_DIRECTORY_ENTRY_IAT,
            &mut bytes,
        );
        let table = Some(table.cast::<Import>()).filter(|it| !it.is_null() && it.is_aligned())?;
        Some(std::slice::from_raw_parts(table, bytes as usize / size_of::<Import>()))
    }
}

/// # Safety
/// `buffer` must be valid for writes of `length` bytes.
unsafe extern "system" fn process_prng(buffer: *mut u8, length: usize) -> i32 {
    // SAFETY: both have the same condition.
    unsafe { if super::fill_seeded(buffer, length) { 1 } else { ORIGINAL.wait()(buffer, length) } }
}
