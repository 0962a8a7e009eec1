//! Seeded entropy for one thread.
//!
//! On Linux, `HashMap` and the crate `getrandom` (from 0.3 on), and so `rand`, get their seeds from libc's `getrandom`. A
//! definition in the executable takes precedence. They keep their state for each thread, so a case needs a fresh one.

use std::cell::RefCell;
use std::ffi::{c_uint, c_void};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

thread_local! {
    static GENERATOR: RefCell<Option<ChaCha8Rng>> = const { RefCell::new(None) };
}

pub(crate) fn seed_thread(seed: u64) {
    // Its callers refer to it weakly or by name, which would not keep it in the executable.
    std::hint::black_box(getrandom as *const ());
    GENERATOR.set(Some(ChaCha8Rng::seed_from_u64(seed)));
}

/// # Safety
/// As for getrandom(2): `buffer` must be valid for writes of `length` bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize {
    let seeded = GENERATOR.try_with(|generator| {
        let mut generator = generator.try_borrow_mut().ok()?;
        let generator = generator.as_mut()?;
        for index in 0..length {
            // SAFETY: the index is within the caller's buffer, which need not be initialised for a write.
            unsafe { buffer.cast::<u8>().add(index).write(generator.next_u32() as u8) };
        }
        Some(length as isize)
    });
    // SAFETY: this is the system call behind libc's function, with the caller's arguments.
    seeded
        .ok()
        .flatten()
        .unwrap_or_else(|| unsafe { libc::syscall(libc::SYS_getrandom, buffer, length, flags) as isize })
}
